// The Go library under the control of t/clients/libraries.pl.  ../README.md has the commands.
package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"pgquorum"
)

type job struct {
	name   string
	other  *job
	end    chan struct{}
	cancel func()
	sick   atomic.Bool
	held   atomic.Pointer[pgquorum.Held]
	config atomic.Pointer[pgquorum.Config]
}

var (
	quorum *pgquorum.Client
	closed = make(chan struct{})
)

func (j *job) say(words ...any) { fmt.Println(append([]any{j.name}, words...)...) }

func number(word string) int {
	n, _ := strconv.Atoi(word)
	return n
}

func seconds(word string) time.Duration { return time.Duration(number(word)) * time.Second }

// monotonic reads the clock that all processes of the machine share.
func monotonic() string {
	var now syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, 1, uintptr(unsafe.Pointer(&now)), 0)
	return fmt.Sprintf("%d.%09d", now.Sec, now.Nsec)
}

func (j *job) work(ctx context.Context, held *pgquorum.Held) error {
	j.held.Store(held)
	j.say("held", held.Token)
	context.AfterFunc(ctx, func() { j.say("signal", held.Token) })
	if strings.HasPrefix(j.name, "quiet") {
		select {
		case <-ctx.Done():
		case <-j.end:
		}
	}
	for {
		now := monotonic()
		if err := held.Check(); err != nil {
			return err
		}
		j.say("work", held.Token, now)
		select {
		case <-j.end:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func (j *job) fence(ctx context.Context, how string) error {
	config, _ := pgx.ParseConfig(os.Args[len(os.Args)-1])
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "INSERT INTO fenced VALUES ($1)", j.name); err != nil {
			return err
		}
		if err := j.other.held.Load().Fence(ctx, tx); err != nil {
			return err
		}
		j.say("fenced")
		if how == "pause" {
			return j.wait(ctx)
		}
		return nil
	})
}

func (j *job) wait(ctx context.Context) error {
	select {
	case <-j.end:
	case <-closed:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// follow reads something until the job ends, and closes it meanwhile.
func (j *job) follow(ctx context.Context, close func(), read func() error) error {
	defer close()
	go func() {
		if j.wait(ctx) == nil {
			close()
		}
	}()
	if err := read(); !errors.Is(err, pgquorum.ErrClosed) {
		return err
	}
	return nil
}

func (j *job) result(err error, words ...any) error {
	if err == nil {
		j.say(append([]any{"result"}, words...)...)
	}
	return err
}

func (j *job) show(ctx context.Context, config *pgquorum.Config, withKeys bool) (err error) {
	j.config.Store(config)
	for seen := config.Snapshot(); err == nil; seen, err = config.Changed(ctx, seen) {
		var words []string
		for key, value := range seen.Values {
			if withKeys {
				value = key + "=" + value
			}
			words = append(words, value)
		}
		slices.Sort(words)
		j.say("has", seen.Revision, strings.Join(words, ","))
	}
	return err
}

func (j *job) run(ctx context.Context, command string, args []string) error {
	switch command {
	case "lock":
		options := []pgquorum.Option{pgquorum.TTL(seconds(args[2]))}
		if len(args) > 3 {
			options = append(options, pgquorum.Wait(seconds(args[3])))
		}
		if args[1] == "1" {
			return quorum.Lock(ctx, args[0], j.work, options...)
		}
		return quorum.Semaphore(ctx, args[0], number(args[1]), j.work, options...)
	case "lead":
		return quorum.Leader(ctx, args[0], j.work, pgquorum.TTL(seconds(args[1])), pgquorum.Address(strings.Join(args[2:], "")))
	case "observe":
		observer, err := quorum.Observe(ctx, args[0])
		if err != nil {
			return err
		}
		return j.follow(ctx, observer.Close, func() (err error) {
			for leader := observer.Current(); err == nil; leader, err = observer.Changed(ctx, leader) {
				if leader == nil {
					j.say("leader -")
				} else {
					j.say("leader", leader.Token, leader.Address)
				}
			}
			return err
		})
	case "watch":
		watch, err := quorum.Watch(ctx, args[0], pgquorum.Prefix(), pgquorum.Since(int64(number(args[1]))))
		if err != nil {
			return err
		}
		return j.follow(ctx, watch.Close, func() error {
			for {
				event, err := watch.Next(ctx)
				if err != nil {
					return err
				}
				if event.Type == pgquorum.EventDelete {
					event.Value = "-"
				}
				j.say("event", event.Revision, event.Key, event.Value)
			}
		})
	case "get":
		kv, err := quorum.Get(ctx, args[0])
		if kv == nil {
			return j.result(err, "-")
		}
		return j.result(err, kv.Value, kv.ModRevision)
	case "put":
		revision, err := quorum.Put(ctx, args[0], args[1])
		return j.result(err, revision)
	case "delete":
		count, err := quorum.Delete(ctx, args[0])
		return j.result(err, count)
	case "cas":
		written, err := quorum.CAS(ctx, args[0], int64(number(args[1])), args[2])
		return j.result(err, map[bool]int{true: 1}[written])
	case "txn":
		result, err := quorum.Txn(ctx, []pgquorum.Compare{pgquorum.IfValue(args[0], "=", args[1])},
			[]pgquorum.Op{pgquorum.OpPut(args[0], args[2]), pgquorum.OpPut(args[3], args[2])},
			[]pgquorum.Op{pgquorum.OpGet(args[0])})
		switch {
		case err != nil || result.Succeeded:
			return j.result(err, 1, result.Revision)
		case len(result.Responses[0].KVs) == 0:
			return j.result(nil, "0 -")
		}
		return j.result(nil, 0, result.Responses[0].KVs[0].Value)
	case "fence":
		return j.fence(ctx, args[1])
	case "once":
		first, err := quorum.Once(ctx, args[0])
		if err == nil {
			j.say(map[bool]string{true: "first", false: "later"}[first])
		}
		return err
	case "probe":
		client, err := pgquorum.Open(args[2:]...)
		if err != nil {
			return err
		}
		defer client.Close()
		client.Timeout = seconds(args[1])
		_, err = client.Once(ctx, args[0])
		return err
	case "config":
		config, err := quorum.Config(ctx, args[0], pgquorum.Confirm(strings.Join(args[1:], "")))
		if err != nil {
			return err
		}
		return j.follow(ctx, config.Close, func() error { return j.show(ctx, config, true) })
	case "discover":
		config, err := quorum.Discover(ctx, args[0])
		if err != nil {
			return err
		}
		return j.follow(ctx, config.Close, func() error { return j.show(ctx, config, false) })
	case "age":
		j.say("age", j.other.config.Load().Age().Seconds())
		return nil
	case "register":
		withdraw, err := quorum.Register(ctx, args[0], args[1], pgquorum.TTL(seconds(args[2])),
			pgquorum.Healthy(func(context.Context) error {
				if j.sick.Load() {
					return errors.New("sick")
				}
				return nil
			}))
		if err == nil {
			err = j.wait(ctx)
			withdraw()
		}
		return err
	}
	return errors.New("unknown command")
}

func outcome(err error) string {
	var failure *pgquorum.Error
	var server *pgconn.PgError
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, pgquorum.ErrLost):
		return "lost"
	case errors.Is(err, pgquorum.ErrBusy):
		return "timeout"
	case errors.Is(err, pgquorum.ErrHistoryLost):
		return "compacted"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.As(err, &failure):
		return map[bool]string{true: "unknown ", false: "failed "}[failure.MaybeExecuted] + cmp.Or(failure.SQLState, "-")
	case errors.As(err, &server):
		return "driver " + server.Code
	}
	log.Print(err)
	return "driver -"
}

func main() {
	if os.Args[1] == "options" {
		listOptions(os.Args[2])
		return
	}
	var err error
	if quorum, err = connect(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
	quorum.Timeout = 5 * time.Minute

	fmt.Println("ready")
	var running sync.WaitGroup
	jobs := map[string]*job{}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Buffer(nil, 1<<24); lines.Scan(); {
		words := strings.Split(lines.Text(), " ")
		switch j := jobs[words[1]]; words[0] {
		case "end":
			close(j.end)
		case "cancel":
			j.cancel()
		case "toggle":
			j.sick.Store(!j.sick.Load())
		default:
			ctx, cancel := context.WithCancel(context.Background())
			j = &job{name: words[1], other: jobs[words[2]], end: make(chan struct{}), cancel: cancel}
			jobs[j.name] = j
			running.Go(func() { j.say("ended", outcome(j.run(ctx, words[0], words[2:]))) })
		}
	}
	quorum.Close()
	close(closed)
	running.Wait()
}

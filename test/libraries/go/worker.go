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
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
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

var quorum *pgquorum.Client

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
		<-ctx.Done()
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
			<-j.end
		}
		return nil
	})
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
		return quorum.Leader(ctx, args[0], j.work, pgquorum.TTL(seconds(args[1])))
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
		return j.show(ctx, config, true)
	case "discover":
		config, err := quorum.Discover(ctx, args[0])
		if err != nil {
			return err
		}
		return j.show(ctx, config, false)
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
			<-j.end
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
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.As(err, &failure):
		return map[bool]string{true: "unknown ", false: "failed "}[failure.MaybeExecuted] + cmp.Or(failure.SQLState, "-")
	case errors.As(err, &server):
		return "driver " + server.Code
	}
	return err.Error()
}

func main() {
	var err error
	if os.Args[1] == "pool" {
		var pool *pgxpool.Pool
		pool, err = pgxpool.New(context.Background(), os.Args[2]+"?pool_max_conns=20")
		quorum = pgquorum.New(pool)
	} else {
		quorum, err = pgquorum.Open(os.Args[2:]...)
	}
	if err != nil {
		log.Fatal(err)
	}
	defer quorum.Close()
	quorum.Timeout = 5 * time.Minute

	fmt.Println("ready")
	jobs := map[string]*job{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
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
			go func() { j.say("ended", outcome(j.run(ctx, words[0], words[2:]))) }()
		}
	}
}

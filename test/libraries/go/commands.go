// The worker's commands.  Each runs in the goroutine of its job, and its error decides the job's last line.

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5"
	"pgquorum"
)

const workInterval = 200 * time.Millisecond

// run executes a command with the words after the job's name.  The command "cancel" ends ctx.
func (j *job) run(ctx context.Context, command string, args []string) error {
	switch command {
	case "lock":
		return j.lock(ctx, args[0], number(args[1]), seconds(args[2]), optional(args, 3))
	case "lead":
		return quorum.Leader(ctx, args[0], j.work, pgquorum.TTL(seconds(args[1])), pgquorum.Address(optional(args, 2)))
	case "observe":
		return j.observe(ctx, args[0])
	case "fence":
		return j.fence(ctx, args[1])
	case "once":
		return j.once(ctx, args[0])
	case "probe":
		return probe(ctx, args[0], seconds(args[1]), args[2:])
	case "get":
		return j.get(ctx, args[0])
	case "put":
		revision, err := quorum.Put(ctx, args[0], args[1])
		return j.sayResult(err, revision)
	case "putif":
		revision, err := quorum.With(pgquorum.IfHeld(j.other.held.Load())).Put(ctx, args[1], args[2])
		return j.sayResult(err, revision)
	case "putttl":
		revision, err := quorum.With(pgquorum.TTL(seconds(args[2]))).Put(ctx, args[0], args[1])
		return j.sayResult(err, revision)
	case "delete":
		count, err := quorum.Delete(ctx, args[0])
		return j.sayResult(err, count)
	case "cas":
		return j.cas(ctx, args[0], int64(number(args[1])), args[2])
	case "txn":
		return j.txn(ctx, args[0], args[1], args[2], args[3])
	case "watch":
		return j.watch(ctx, args[0], int64(number(args[1])))
	case "config":
		return j.followConfig(ctx, args[0], optional(args, 1))
	case "discover":
		return j.discover(ctx, args[0])
	case "age":
		j.say("age", j.other.config.Load().Age().Seconds())
		return nil
	case "register":
		return j.register(ctx, args[0], args[1], seconds(args[2]))
	}
	return errors.New("unknown command")
}

func number(word string) int {
	n, _ := strconv.Atoi(word)
	return n
}

func seconds(word string) time.Duration {
	return time.Duration(number(word)) * time.Second
}

// optional returns an argument, or "" if there are fewer.
func optional(args []string, index int) string {
	if index < len(args) {
		return args[index]
	}
	return ""
}

// monotonicNow reads CLOCK_MONOTONIC, which all processes of the machine share.  Package time does not show it.
func monotonicNow() string {
	const clockMonotonic = 1
	var now syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&now)), 0)
	return fmt.Sprintf("%d.%09d", now.Sec, now.Nsec)
}

// sayResult prints the words if the call has succeeded, and passes on its error.
func (j *job) sayResult(err error, words ...any) error {
	if err == nil {
		j.say(append([]any{"result"}, words...)...)
	}
	return err
}

func (j *job) lock(ctx context.Context, name string, capacity int, ttl time.Duration, timeout string) error {
	options := []pgquorum.Option{pgquorum.TTL(ttl)}
	if timeout != "" {
		options = append(options, pgquorum.Wait(seconds(timeout)))
	}
	if capacity == 1 {
		return quorum.Lock(ctx, name, j.work, options...)
	}
	return quorum.Semaphore(ctx, name, capacity, j.work, options...)
}

// work runs under a lock.  Each step reads the clock before it checks the lock, so that its time is before the
// deadline.
func (j *job) work(ctx context.Context, held *pgquorum.Held) error {
	j.held.Store(held)
	j.say("held", held.Token)
	context.AfterFunc(ctx, func() { j.say("signal", held.Token) })
	if strings.HasPrefix(j.name, "quiet") {
		select {
		case <-ctx.Done():
		case <-j.ended:
		}
	}
	for {
		now := monotonicNow()
		if err := held.Check(); err != nil {
			return err
		}
		j.say("work", held.Token, now)
		select {
		case <-j.ended:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(workInterval):
		}
	}
}

// fence inserts a row, at the worker's last URL, in a transaction that the other job's lock protects.
func (j *job) fence(ctx context.Context, how string) error {
	lastURL := os.Args[len(os.Args)-1]
	config, err := pgx.ParseConfig(lastURL)
	if err != nil {
		return err
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeExec // the URL may be that of a pooler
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
			return j.waitForEnd(ctx)
		}
		return nil
	})
}

func (j *job) once(ctx context.Context, key string) error {
	isFirst, err := quorum.Once(ctx, key)
	if err != nil {
		return err
	}
	if isFirst {
		j.say("first")
	} else {
		j.say("later")
	}
	return nil
}

// probe calls Once with a new client.
func probe(ctx context.Context, key string, timeout time.Duration, members []string) error {
	client, err := pgquorum.Open(members...)
	if err != nil {
		return err
	}
	defer client.Close()
	client.Timeout = timeout
	_, err = client.Once(ctx, key)
	return err
}

func (j *job) get(ctx context.Context, key string) error {
	kv, err := quorum.Get(ctx, key)
	if kv == nil {
		return j.sayResult(err, "-")
	}
	return j.sayResult(err, kv.Value, kv.ModRevision)
}

func (j *job) cas(ctx context.Context, key string, modRevision int64, value string) error {
	written, err := quorum.CAS(ctx, key, modRevision, value)
	if written {
		return j.sayResult(err, 1)
	}
	return j.sayResult(err, 0)
}

func (j *job) txn(ctx context.Context, key, oldValue, newValue, otherKey string) error {
	compare := []pgquorum.Compare{pgquorum.IfValue(key, "=", oldValue)}
	success := []pgquorum.Op{pgquorum.OpPut(key, newValue), pgquorum.OpPut(otherKey, newValue)}
	failure := []pgquorum.Op{pgquorum.OpGet(key)}
	result, err := quorum.Txn(ctx, compare, success, failure)
	if err != nil {
		return err
	}

	switch {
	case result.Succeeded:
		j.say("result", 1, result.Revision)
	case len(result.Responses[0].KVs) == 0:
		j.say("result", 0, "-")
	default:
		j.say("result", 0, result.Responses[0].KVs[0].Value)
	}
	return nil
}

// readUntilEnd calls read, which prints what a watch, configuration or observer yields until that fails.  When the
// job ends, another goroutine calls closeWatcher, and the resulting ErrClosed counts as success.
func (j *job) readUntilEnd(ctx context.Context, closeWatcher func(), read func() error) error {
	defer closeWatcher()
	go func() {
		cancelErr := j.waitForEnd(ctx)
		if cancelErr == nil {
			closeWatcher()
		}
	}()

	err := read()
	if errors.Is(err, pgquorum.ErrClosed) {
		return nil
	}
	return err
}

func (j *job) observe(ctx context.Context, name string) error {
	observer, err := quorum.Observe(ctx, name)
	if err != nil {
		return err
	}
	return j.readUntilEnd(ctx, observer.Close, func() error {
		leader := observer.Current()
		for {
			if leader == nil {
				j.say("leader", "-")
			} else {
				j.say("leader", leader.Token, leader.Address)
			}
			leader, err = observer.Changed(ctx, leader)
			if err != nil {
				return err
			}
		}
	})
}

func (j *job) watch(ctx context.Context, prefix string, since int64) error {
	watch, err := quorum.Watch(ctx, prefix, pgquorum.Prefix(), pgquorum.Since(since))
	if err != nil {
		return err
	}
	return j.readUntilEnd(ctx, watch.Close, func() error {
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
}

func (j *job) followConfig(ctx context.Context, prefix, topic string) error {
	config, err := quorum.Config(ctx, prefix, pgquorum.Confirm(topic))
	if err != nil {
		return err
	}
	return j.printSnapshots(ctx, config, func(key, value string) string { return key + "=" + value })
}

func (j *job) discover(ctx context.Context, service string) error {
	config, err := quorum.Discover(ctx, service)
	if err != nil {
		return err
	}
	return j.printSnapshots(ctx, config, func(_, address string) string { return address })
}

// printSnapshots prints the first snapshot and each later one, until the job ends.
func (j *job) printSnapshots(ctx context.Context, config *pgquorum.Config, format func(k, v string) string) error {
	j.config.Store(config)
	return j.readUntilEnd(ctx, config.Close, func() error {
		snapshot := config.Snapshot()
		for {
			var entries []string
			for key, value := range snapshot.Values {
				entries = append(entries, format(key, value))
			}
			slices.Sort(entries)
			j.say("has", snapshot.Revision, strings.Join(entries, ","))

			var err error
			snapshot, err = config.Changed(ctx, snapshot)
			if err != nil {
				return err
			}
		}
	})
}

func (j *job) register(ctx context.Context, service, address string, ttl time.Duration) error {
	checkHealth := func(context.Context) error {
		if j.isSick.Load() {
			return errors.New("sick")
		}
		return nil
	}
	withdraw, err := quorum.Register(ctx, service, address, pgquorum.TTL(ttl), pgquorum.Healthy(checkHealth))
	if err != nil {
		return err
	}
	defer withdraw()
	return j.waitForEnd(ctx)
}

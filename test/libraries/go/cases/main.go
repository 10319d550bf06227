// What the commands of a worker do not reach, as TAP, for t/clients/go_library.pl.
// PGPORT is one member of two, and the argument is the port of the other.
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	. "pgquorum"
)

var (
	ctx   = context.Background()
	db    = must(pgxpool.New(ctx, "pool_max_conns=1"))
	other = must(pgxpool.New(ctx, "port="+os.Args[1]))
	long  = TTL(time.Hour)
	tests int
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func is(got, want any, name string) {
	tests++
	if fmt.Sprint(got) != fmt.Sprint(want) {
		fmt.Printf("# got %v, and not %v\nnot ", got, want)
	}
	fmt.Println("ok", tests, "-", name)
}

func number(pool *pgxpool.Pool, sql string) (n int) {
	must(0, pool.QueryRow(ctx, sql).Scan(&n))
	return n
}

func sessions(pool *pgxpool.Pool, name string) int {
	return number(pool, "SELECT count(*) FROM pg_stat_activity WHERE application_name = '"+name+"'")
}

func becomes(got func() any, want any, name string) {
	last := got()
	for began := time.Now(); last != want && time.Since(began) < time.Minute; last = got() {
		time.Sleep(50 * time.Millisecond)
	}
	is(last, want, name)
}

func hasKeys(prefix string, want int, name string) {
	becomes(func() any { return number(db, "SELECT quorum.count('"+prefix+"', prefix => true)") }, want, name)
}

func idle(context.Context, *Held) error { return nil }

func keys(q *Client) {
	const key = "go/keys/\xff"
	revision := must(q.Put(ctx, key+"\x00", "\xfe"))
	must(q.Put(ctx, "go/keys0", ""))
	is(*must(q.Get(ctx, key+"\x00")), KeyValue{Key: key + "\x00", Value: "\xfe", CreateRevision: revision, ModRevision: revision, Version: 1}, "any bytes are kept")
	result := must(q.Txn(ctx, []Compare{IfAbsent(key), IfExists("go/keys0"), IfValue("go/keys0", "=", ""), IfVersion("go/keys0", "<", 2)},
		[]Op{OpGet("go/keys", Prefix()), OpDelete(key, Prefix())}, nil))
	is([]any{len(result.Responses[0].KVs), result.Responses[1].Deleted}, []int{2, 1}, "a transaction compares, reads and deletes")
	is([]bool{must(q.CAS(ctx, key, 0, "a")), must(q.CAS(ctx, key, 0, "b"))}, []bool{true, false}, "revision 0 is a missing key")

	_, operator := q.Txn(ctx, []Compare{IfValue(key, "<=", "")}, nil, nil)
	_, empty := q.Put(ctx, "", "")
	_, since := q.Watch(ctx, key, Since(-1))
	for _, err := range []error{operator, empty, since, q.Lock(ctx, "", idle), q.Lock(ctx, key, idle, TTL(0))} {
		var failure *Error
		is(errors.As(err, &failure) && !failure.MaybeExecuted && strings.HasPrefix(failure.SQLState, "22"), true, fmt.Sprint("refused: ", err))
	}
}

func manyWaiters(q *Client) {
	const count = 300
	var group sync.WaitGroup
	var tokens []int64
	must(0, q.Lock(ctx, "go/queue", func(context.Context, *Held) error {
		for range count {
			group.Go(func() {
				must(q.Get(ctx, "go/none"))
				must(0, q.Lock(ctx, "go/queue", func(_ context.Context, h *Held) error { tokens = append(tokens, h.Token); return nil }, long))
			})
		}
		hasKeys("go/queue/", count+1, "each waiter has a place")
		becomes(func() any { return sessions(db, "cases")+sessions(other, "cases") <= 3 }, true, "on at most three connections")
		is(errors.Is(q.Lock(ctx, "go/queue", idle, long, Wait(50*time.Millisecond)), ErrBusy), true, "a wait has its limit")
		return nil
	}, long))
	group.Wait()
	is(len(tokens) == count && slices.IsSorted(tokens), true, "all are served in order")
}

func cancellations(q *Client) {
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for range 15 {
				brief, cancel := context.WithTimeout(ctx, rand.N(time.Microsecond<<rand.N(17)))
				_ = q.Lock(brief, "services/go", idle, long)
				if withdraw, err := q.Register(brief, "go", "a", long); err == nil {
					withdraw()
				}
				cancel()
			}
		})
	}
	group.Wait()
	hasKeys("services/go/", 0, "cancelled calls leave nothing")
}

func closing(q *Client) {
	must(q.Register(ctx, "go", "a", long))
	must(q.Config(ctx, "go/none/", Confirm("services/go/topic")))
	waiter := make(chan error)
	err := q.Lock(ctx, "services/go/lock", func(work context.Context, _ *Held) error {
		go func() { waiter <- q.Lock(ctx, "services/go/lock", idle, long) }()
		hasKeys("services/go/", 4, "a client keeps four keys")
		q.Close()
		<-work.Done()
		is(errors.Is(<-waiter, ErrClosed), true, "Close ends a wait")
		hasKeys("services/go/", 1, "and leaves only the lock whose work runs")
		return nil
	}, long)
	is(errors.Is(err, ErrLost), true, "which counts as lost")
	hasKeys("services/go/", 0, "and is released after the work")
}

func pages(q *Client) {
	const batches, width = 24, 100
	watch, early := must(q.Watch(ctx, "go/big/", Prefix())), must(q.Config(ctx, "go/big/"))
	before := early.Snapshot()
	var written, read []string
	var revision int64
	for range batches {
		var ops []Op
		for range width {
			key := fmt.Sprint("go/big/", len(written))
			ops, written = append(ops, OpPut(key, strings.Repeat("x", 700))), append(written, key)
		}
		revision = must(q.Txn(ctx, nil, ops, nil)).Revision
	}
	is(len(must(q.Config(ctx, "go/big/")).Values()), len(written), "a configuration loads in pages")
	for seen := before.Revision; seen < revision; {
		seen = must(early.ChangedSince(ctx, seen))
	}
	is([]int{len(before.Values), len(early.Values())}, []int{0, len(written)}, "and follows, but not in an old snapshot")
	for len(read) < len(written)-1 {
		read = append(read, must(watch.Next(ctx)).Key)
	}
	is(watch.Revision() < revision, true, "a revision is not consumed before its last event")
	is(slices.Equal(append(read, must(watch.Next(ctx)).Key), written), true, "a slow reader gets each event once and in order")
}

func exhaustedPool(*Client) {
	q := New(db)
	defer q.Close()
	defer must(db.Acquire(ctx)).Release()
	is(q.Lock(ctx, "go/pool", idle, long, Wait(time.Minute)), nil, "a lock needs no free connection of the pool")
}

func spreading(*Client) {
	const count = 24
	for range count {
		q := must(Open("application_name=spread"))
		defer q.Close()
		must(q.Observe(ctx, "go/none"))
	}
	becomes(func() any {
		here, there := sessions(db, "spread"), sessions(other, "spread")
		return here > 0 && there > 0 && here+there == count
	}, true, "clients that know one member spread over both, with one connection each")
}

func connectionString(*Client) {
	must(0, os.Unsetenv("PGAPPNAME"))
	q := must(Open(os.ExpandEnv("host=$PGHOST,$PGHOST port=$PGPORT,") + os.Args[1] +
		" connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1"))
	defer q.Close()
	must(q.Observe(ctx, "go/none"))
	becomes(func() any { return sessions(db, "pg-quorum-go") + sessions(other, "pg-quorum-go") }, 1,
		"a connection string can have the options of libpq, and needs no name")
}

func noPool(*Client) {
	q := New(nil)
	defer q.Close()
	_, once := q.Once(ctx, "go/none")
	_, config := q.Config(ctx, "go/none")
	_, register := q.Register(ctx, "none", "")
	for _, err := range []error{once, config, register, q.Lock(ctx, "go/none", idle)} {
		is(err, "pg_quorum: the client has no pool", "a client without a pool says so at a call")
	}
}

func main() {
	unused := must(Open("application_name=unused"))
	must(unused.Config(ctx, "go/none/")).Close()
	for _, test := range []func(*Client){manyWaiters, keys, cancellations, closing, pages, exhaustedPool, spreading, connectionString, noPool} {
		q := must(Open("application_name=cases"))
		test(q)
		q.Close()
	}
	becomes(func() any { return sessions(db, "unused") + sessions(other, "unused") }, 0, "an idle connection is closed")
	fmt.Printf("1..%d\n", tests)
}

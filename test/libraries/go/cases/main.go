// Tests of the Go library that the commands of a worker do not reach.  t/clients/go_library.pl runs this program,
// and reads its output as TAP.  PGPORT is one member of two, and the argument is the port of the other.
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	. "pgquorum"
)

var (
	ctx          = context.Background()
	firstMember  = must(pgxpool.New(ctx, "pool_max_conns=1"))
	secondMember = must(pgxpool.New(ctx, "port="+os.Args[1]))
	// With longTTL, no key expires during the tests.
	longTTL   = TTL(time.Hour)
	testCount int
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// is prints the line of one test, which passes if the two values are printed alike.
func is(got, want any, name string) {
	testCount++
	if fmt.Sprint(got) == fmt.Sprint(want) {
		fmt.Println("ok", testCount, "-", name)
		return
	}
	fmt.Printf("# got %v, and not %v\n", got, want)
	fmt.Println("not ok", testCount, "-", name)
}

// eventuallyIs is a test that passes if get returns the wanted value within a minute.
func eventuallyIs(get func() any, want any, name string) {
	giveUpAt := time.Now().Add(time.Minute)
	got := get()
	for got != want && time.Now().Before(giveUpAt) {
		time.Sleep(50 * time.Millisecond)
		got = get()
	}
	is(got, want, name)
}

func eventuallyHasKeys(prefix string, want int, name string) {
	countKeys := func() any { return queryInt(firstMember, "SELECT quorum.count('"+prefix+"', prefix => true)") }
	eventuallyIs(countKeys, want, name)
}

func queryInt(member *pgxpool.Pool, sql string) int {
	var n int
	check(member.QueryRow(ctx, sql).Scan(&n))
	return n
}

func countSessions(member *pgxpool.Pool, applicationName string) int {
	return queryInt(member, "SELECT count(*) FROM pg_stat_activity WHERE application_name = '"+applicationName+"'")
}

func countAllSessions(applicationName string) int {
	return countSessions(firstMember, applicationName) + countSessions(secondMember, applicationName)
}

func noWork(context.Context, *Held) error { return nil }

func testKeys(q *Client) {
	// With 0xff as its last byte, this is a hard case for the end of a prefix's range, which is "go/keys0".
	const key = "go/keys/\xff"
	revision := must(q.Put(ctx, key+"\x00", "\xfe"))
	must(q.Put(ctx, "go/keys0", ""))
	want := KeyValue{Key: key + "\x00", Value: "\xfe", CreateRevision: revision, ModRevision: revision, Version: 1}
	is(*must(q.Get(ctx, key+"\x00")), want, "any bytes are kept")

	compare := []Compare{
		IfAbsent(key), IfExists("go/keys0"), IfValue("go/keys0", "=", ""), IfVersion("go/keys0", "<", 2),
	}
	result := must(q.Txn(ctx, compare, []Op{OpGet("go/keys", Prefix()), OpDelete(key, Prefix())}, nil))
	readAndDeleted := []any{len(result.Responses[0].KVs), result.Responses[1].Deleted}
	is(readAndDeleted, []int{2, 1}, "a transaction compares, reads and deletes")

	created := must(q.CAS(ctx, key, 0, "a"))
	createdAgain := must(q.CAS(ctx, key, 0, "b"))
	is([]bool{created, createdAgain}, []bool{true, false}, "revision 0 is a missing key")

	_, operatorErr := q.Txn(ctx, []Compare{IfValue(key, "<=", "")}, nil, nil)
	_, emptyKeyErr := q.Put(ctx, "", "")
	_, sinceErr := q.Watch(ctx, key, Since(-1))
	emptyNameErr := q.Lock(ctx, "", noWork)
	ttlErr := q.Lock(ctx, key, noWork, TTL(0))
	for _, err := range []error{operatorErr, emptyKeyErr, sinceErr, emptyNameErr, ttlErr} {
		var failure *Error
		isDataException := errors.As(err, &failure) && strings.HasPrefix(failure.SQLState, "22")
		is(isDataException && !failure.MaybeExecuted, true, fmt.Sprint("refused: ", err))
	}
}

// keyWriter has the signatures of the writes, as an application may have them in an interface.
type keyWriter interface {
	Put(ctx context.Context, key, value string) (int64, error)
	Delete(ctx context.Context, key string, opts ...Option) (int64, error)
	CAS(ctx context.Context, key string, modRevision int64, value string) (bool, error)
	Txn(ctx context.Context, compare []Compare, success, failure []Op) (TxnResult, error)
}

var _ = []keyWriter{&Client{}, Writer{}}

func testWritesWithLock(q *Client) {
	const key = "go/guarded"
	writes := map[string]func(keyWriter) error{
		"Put":    func(w keyWriter) error { _, err := w.Put(ctx, key, "late"); return err },
		"Delete": func(w keyWriter) error { _, err := w.Delete(ctx, key); return err },
		"CAS":    func(w keyWriter) error { _, err := w.CAS(ctx, key+"/new", 0, "late"); return err },
		"Txn": func(w keyWriter) error {
			_, err := w.Txn(ctx, []Compare{IfAbsent(key)}, nil, []Op{OpPut(key, "late")})
			return err
		},
	}
	for name, write := range writes {
		_ = q.Lock(ctx, "go/guard", func(workCtx context.Context, held *Held) error {
			writer := q.With(IfHeld(held))
			revision := must(writer.Put(ctx, key, "held"))
			must(q.Delete(ctx, "go/guard/", Prefix()))

			err := write(writer)
			var failure *Error
			isLost := errors.Is(err, ErrLost) && errors.As(err, &failure) && !failure.MaybeExecuted
			kvs := must(q.Txn(ctx, nil, []Op{OpGet(key, Prefix())}, nil)).Responses[0].KVs
			is(isLost && len(kvs) == 1 && kvs[0].ModRevision == revision, true, name+" writes nothing after a revocation")
			<-workCtx.Done()
			return nil
		}, longTTL)
	}

	_, nilErr := q.With(IfHeld(nil)).Put(ctx, key, "")
	_, ttlErr := q.With(TTL(0)).Put(ctx, key, "")
	is([]bool{nilErr != nil, ttlErr != nil}, []bool{true, true}, "a write does not ignore an invalid option")
}

func testWritesWithTTL(q *Client) {
	must(q.With(longTTL).Put(ctx, "go/ttl/long", ""))
	is(must(q.Get(ctx, "go/ttl/long")).Lease != 0, true, "a put with a TTL has a lease")
	must(q.With(TTL(2*time.Second)).Txn(ctx, nil, []Op{OpPut("go/ttl/a", ""), OpPut("go/ttl/b", "")}, nil))
	eventuallyHasKeys("go/ttl/", 1, "the keys of a transaction expire")
}

// testWaitsEnd has each kind of wait in the work of a lock that is revoked.
func testWaitsEnd(q *Client) {
	watch := must(q.Watch(ctx, "go/none"))
	config := must(q.Config(ctx, "go/none/"))
	observer := must(q.Observe(ctx, "go/none"))
	waits := []func(context.Context) error{
		func(ctx context.Context) error { _, err := watch.Next(ctx); return err },
		func(ctx context.Context) error { _, err := config.Changed(ctx, config.Snapshot()); return err },
		func(ctx context.Context) error { _, err := config.ChangedSince(ctx, config.Revision()); return err },
		func(ctx context.Context) error { _, err := observer.Changed(ctx, nil); return err },
		func(ctx context.Context) error { return q.Lock(ctx, "go/busy", noWork) },
	}
	countEndings := func(ctx context.Context, cause error) (count int) {
		errs := make(chan error)
		for _, wait := range waits {
			go func() { errs <- wait(ctx) }()
		}
		for range waits {
			if errors.Is(<-errs, cause) {
				count++
			}
		}
		return count
	}

	check(q.Lock(ctx, "go/busy", func(context.Context, *Held) error {
		briefCtx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		is(countEndings(briefCtx, context.DeadlineExceeded), len(waits), "each wait ends at a timeout")
		_ = q.Lock(ctx, "go/revoked", func(workCtx context.Context, _ *Held) error {
			must(q.Delete(ctx, "go/revoked/", Prefix()))
			is(countEndings(workCtx, ErrLost), len(waits), "and at the loss of a lock")
			return nil
		}, TTL(5*time.Second))
		return nil
	}, longTTL))
}

// testWaitKeepsWatch collects garbage while a call of Next has the only reference to its watch.
func testWaitKeepsWatch(q *Client) {
	result := make(chan error)
	go func(watch *Watch) {
		_, err := watch.Next(ctx)
		result <- err
	}(must(q.Watch(ctx, "go/kept")))
	for range 3 {
		time.Sleep(20 * time.Millisecond)
		runtime.GC()
	}
	must(q.Put(ctx, "go/kept", ""))
	is(<-result, nil, "a watch is not collected during a wait")
}

func testManyWaiters(q *Client) {
	const count = 300
	var waiters sync.WaitGroup
	var tokens []int64 // protected by the lock under test
	recordToken := func(_ context.Context, held *Held) error {
		tokens = append(tokens, held.Token)
		return nil
	}

	check(q.Lock(ctx, "go/queue", func(context.Context, *Held) error {
		for range count {
			waiters.Go(func() {
				must(q.Get(ctx, "go/none")) // calls compete with the polls for the connections
				check(q.Lock(ctx, "go/queue", recordToken, longTTL))
			})
		}
		eventuallyHasKeys("go/queue/", count+1, "each waiter has a place")
		eventuallyIs(func() any { return countAllSessions("cases") <= 3 }, true, "on at most three connections")
		err := q.Lock(ctx, "go/queue", noWork, longTTL, Wait(50*time.Millisecond))
		is(errors.Is(err, ErrBusy), true, "a wait has its limit")
		return nil
	}, longTTL))

	waiters.Wait()
	is(len(tokens) == count && slices.IsSorted(tokens), true, "all are served in order")
}

func testCancellations(q *Client) {
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for range 15 {
				// Each order of magnitude from 1 microsecond to 65 ms is as likely.
				maxTimeout := time.Microsecond << rand.N(17)
				briefCtx, cancel := context.WithTimeout(ctx, rand.N(maxTimeout))
				_ = q.Lock(briefCtx, "services/go", noWork, longTTL)
				if withdraw, err := q.Register(briefCtx, "go", "a", longTTL); err == nil {
					withdraw()
				}
				cancel()
			}
		})
	}
	group.Wait()
	eventuallyHasKeys("services/go/", 0, "cancelled calls leave nothing")
}

// testClose has a registration, a confirmation, a holder and a waiter below one prefix.
func testClose(q *Client) {
	must(q.Register(ctx, "go", "a", longTTL))
	must(q.Config(ctx, "go/none/", Confirm("services/go/topic")))
	waiterErr := make(chan error)
	err := q.Lock(ctx, "services/go/lock", func(workCtx context.Context, _ *Held) error {
		go func() { waiterErr <- q.Lock(ctx, "services/go/lock", noWork, longTTL) }()
		eventuallyHasKeys("services/go/", 4, "a client keeps four keys")
		q.Close()
		<-workCtx.Done()
		is(errors.Is(<-waiterErr, ErrClosed), true, "Close ends a wait")
		eventuallyHasKeys("services/go/", 1, "and leaves only the lock whose work runs")
		return nil
	}, longTTL)
	is(errors.Is(err, ErrLost), true, "which counts as lost")
	eventuallyHasKeys("services/go/", 0, "and is released after the work")
}

// testPages writes more than fits into one response, or into the buffer of a watch.
func testPages(q *Client) {
	const transactions, putsPerTransaction = 24, 100
	watch := must(q.Watch(ctx, "go/big/", Prefix()))
	earlyConfig := must(q.Config(ctx, "go/big/"))
	emptySnapshot := earlyConfig.Snapshot()

	var written []string
	var lastRevision int64
	for range transactions {
		var ops []Op
		for range putsPerTransaction {
			key := fmt.Sprint("go/big/", len(written))
			ops = append(ops, OpPut(key, strings.Repeat("x", 700)))
			written = append(written, key)
		}
		lastRevision = must(q.Txn(ctx, nil, ops, nil)).Revision
	}

	lateConfig := must(q.Config(ctx, "go/big/"))
	is(len(lateConfig.Values()), len(written), "a configuration loads in pages")
	seen := emptySnapshot.Revision
	for seen < lastRevision {
		seen = must(earlyConfig.ChangedSince(ctx, seen))
	}
	sizes := []int{len(emptySnapshot.Values), len(earlyConfig.Values())}
	is(sizes, []int{0, len(written)}, "and follows, but not in an old snapshot")

	var read []string
	for len(read) < len(written)-1 {
		read = append(read, must(watch.Next(ctx)).Key)
	}
	is(watch.Revision() < lastRevision, true, "a revision is not consumed before its last event")
	read = append(read, must(watch.Next(ctx)).Key)
	is(slices.Equal(read, written), true, "a slow reader gets each event once and in order")
}

func testExhaustedPool() {
	q := New(firstMember)
	defer q.Close()
	onlyConnection := must(firstMember.Acquire(ctx))
	defer onlyConnection.Release()
	is(q.Lock(ctx, "go/pool", noWork, longTTL, Wait(time.Minute)), nil, "a lock needs no free connection of the pool")
}

// testSpares has an exhausted pool whose first host accepts connections, and stays silent.
func testSpares() {
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	go func() { must(silent.Accept()).Close() }() // so that the pool's own login goes on to the second host
	hosts := fmt.Sprintf("host=127.0.0.1,$PGHOST port=%d,$PGPORT", silent.Addr().(*net.TCPAddr).Port)
	config := must(pgxpool.ParseConfig(os.ExpandEnv(hosts) + " pool_max_conns=1"))
	config.BeforeConnect = func(_ context.Context, config *pgx.ConnConfig) error {
		config.RuntimeParams["application_name"] = "before"
		return nil
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "SELECT set_config('application_name', current_setting('application_name') || '-after', false)")
		return err
	}
	pool := must(pgxpool.NewWithConfig(ctx, config))
	defer pool.Close()
	onlyConnection := must(pool.Acquire(ctx))
	defer onlyConnection.Release()

	q := New(pool)
	defer q.Close()
	countConnections := func() any { return countAllSessions("before-after") }
	check(q.Lock(ctx, "go/spare", func(context.Context, *Held) error {
		eventuallyIs(countConnections, 2, "a spare gets past a silent host, and has the pool's hooks")
		onlyConnection.Release()
		eventuallyIs(countConnections, 1, "the client returns to the pool")
		return nil
	}, longTTL))
}

// A countingSocket counts its writes, each of which begins a round trip.
type countingSocket struct {
	net.Conn
	writes *atomic.Int64
}

func (s countingSocket) Write(data []byte) (int, error) {
	s.writes.Add(1)
	return s.Conn.Write(data)
}

func testRoundTrips() {
	var writes atomic.Int64
	config := must(pgxpool.ParseConfig(""))
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	config.ConnConfig.DialFunc = func(_ context.Context, network, address string) (net.Conn, error) {
		socket, err := net.Dial(network, address)
		return countingSocket{socket, &writes}, err
	}
	pool := must(pgxpool.NewWithConfig(ctx, config))
	defer pool.Close()
	q := New(pool)
	defer q.Close()

	// Some calls need a login too.
	writesOfCall := func() any {
		before := writes.Load()
		must(q.Get(ctx, "go/none"))
		return int(writes.Load() - before)
	}
	eventuallyIs(writesOfCall, 1, "a call takes one round trip")
}

func testSpreadOverMembers() {
	const count = 24
	for range count {
		q := must(Open("application_name=spread"))
		defer q.Close()
		defer must(q.Observe(ctx, "go/none")).Close()
	}
	areSpread := func() any {
		onFirst := countSessions(firstMember, "spread")
		onSecond := countSessions(secondMember, "spread")
		return onFirst > 0 && onSecond > 0 && onFirst+onSecond == count
	}
	eventuallyIs(areSpread, true, "clients that know one member spread over both, with one connection each")
}

func testNoLearning() {
	const count = 12
	for range count {
		q := must(Open("application_name=given"))
		q.LearnMembers = false
		defer q.Close()
		defer must(q.Observe(ctx, "go/none")).Close()
	}
	time.Sleep(3 * time.Second) // more than one poll
	is(countSessions(secondMember, "given"), 0, "clients that do not learn stay with the given member")
}

func testConnectionString() {
	check(os.Unsetenv("PGAPPNAME"))
	members := os.ExpandEnv("host=$PGHOST,$PGHOST port=$PGPORT,") + os.Args[1]
	q := must(Open(members + " connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1"))
	defer q.Close()
	defer must(q.Observe(ctx, "go/none")).Close()
	eventuallyIs(func() any { return countAllSessions("pg-quorum-go") }, 1,
		"a connection string can have the options of libpq, and needs no name")
}

func testNoPool() {
	q := New(nil)
	defer q.Close()
	_, onceErr := q.Once(ctx, "go/none")
	_, configErr := q.Config(ctx, "go/none")
	_, registerErr := q.Register(ctx, "none", "")
	lockErr := q.Lock(ctx, "go/none", noWork)
	for _, err := range []error{onceErr, configErr, registerErr, lockErr} {
		is(err, "pg_quorum: the client has no pool", "a client without a pool says so at a call")
	}
}

func main() {
	// This client is never closed.  Its idle timeout passes during the other tests.
	unused := must(Open("application_name=unused"))
	must(unused.Config(ctx, "go/none/")).Close()

	// So does that of this one, whose watchers are dropped without Close.
	careless := must(Open("application_name=careless"))
	defer careless.Close()
	must(careless.Watch(ctx, "go/none"))
	must(careless.Config(ctx, "go/none/"))
	must(careless.Observe(ctx, "go/none"))
	runtime.GC()

	tests := []func(*Client){
		testManyWaiters, testKeys, testCancellations, testClose, testPages,
		testWritesWithLock, testWritesWithTTL, testWaitsEnd, testWaitKeepsWatch,
	}
	for _, test := range tests {
		q := must(Open("application_name=cases"))
		test(q)
		q.Close()
	}
	testExhaustedPool()
	testSpares()
	testRoundTrips()
	testSpreadOverMembers()
	testNoLearning()
	testConnectionString()
	testNoPool()

	eventuallyIs(func() any { return countAllSessions("unused") }, 0, "an idle connection is closed")
	eventuallyIs(func() any { return countAllSessions("careless") }, 0, "dropped watchers are not polled")
	fmt.Printf("1..%d\n", testCount)
}

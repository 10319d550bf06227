// The clients of bench/pressure; bench/README.md has the method.
//
// A client prints "ready", begins with a line of input, and prints its figures and "done".
// Further lines take it from one phase to the next, or stop it.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

var (
	role     = flag.String("role", "", "lists, puts, ranges, overload, leases, modest, holder or greedy")
	url      = flag.String("url", "", "of the member")
	user     = flag.String("user", "", "NAME:PASSWORD in etcd's API; by default none")
	conninfo = flag.String("sql", "", "the connection string of the member, for a client that uses SQL")
	ttl      = flag.Duration("ttl", 10*time.Second, "of the locks and leases that are kept")
	limit    = flag.Duration("limit", 30*time.Second, "of the wait until calls are normal again")
	keys     = flag.Int("keys", 0, "in the store")
	duration = flag.Duration("time", 5*time.Second, "of a measurement")
	timeout  = flag.Duration("timeout", 5*time.Second, "of a call; the default is that of etcdctl")

	background = context.Background()
	input      = bufio.NewReader(os.Stdin)
)

func main() {
	flag.Parse()
	roles := map[string]func(){
		"lists": lists, "puts": puts, "ranges": ranges, "overload": overload, "leases": leases,
		"modest": modest, "holder": holder, "greedy": greedy,
	}
	if roles[*role] == nil || *url == "" {
		log.Fatal("a role and the URL of a member are required")
	}
	roles[*role]()
	failures.print()
	fmt.Println("done")
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// connect returns a client with a connection of its own, which has been used once.
func connect(options ...grpc.DialOption) *etcd.Client {
	config := etcd.Config{Endpoints: []string{*url}, Logger: zap.NewNop(), DialOptions: options}
	config.Username, config.Password, _ = strings.Cut(*user, ":")
	if strings.HasPrefix(*url, "https:") {
		config.TLS = &tls.Config{InsecureSkipVerify: true}
	}
	client := must(etcd.New(config))
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	must(client.Get(ctx, "none"))
	return client
}

func connectMany(count int, options ...grpc.DialOption) (clients []*etcd.Client) {
	for range count {
		clients = append(clients, connect(options...))
	}
	return clients
}

// await says how far the client is, and waits for a line of input.
func await(state string) {
	fmt.Println(state)
	must(input.ReadString('\n'))
}

// begin waits for the first line of input.  The context ends with the second.
func begin() context.Context {
	await("ready")
	running, stop := context.WithCancel(background)
	go func() {
		defer stop()
		_, _ = input.ReadString('\n')
	}()
	return running
}

// steadily starts calls at a rate until the context ends, however long they take.
// Each is told when it was due.  The function returns when all have ended.
func steadily(running context.Context, rate float64, call func(number int, due time.Time)) {
	var calls sync.WaitGroup
	began := time.Now()
	for number := 0; running.Err() == nil; number++ {
		due := began.Add(time.Duration(float64(number) / rate * float64(time.Second)))
		time.Sleep(time.Until(due))
		calls.Go(func() { call(number, due) })
	}
	calls.Wait()
}

// putKey is one of the 1,000 keys that single puts write.
func putKey(number int) string { return fmt.Sprint("put/", number%1000) }

func figure(name string, value any) { fmt.Printf("figure %s\t%v\n", name, value) }

func ownSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// A tally counts errors by their text, for the log.
type tally struct {
	sync.Mutex
	counts map[string]int
}

var failures = tally{counts: map[string]int{}}

func (t *tally) note(err error) {
	if err == nil {
		return
	}
	t.Lock()
	defer t.Unlock()
	t.counts[err.Error()]++
}

func (t *tally) print() {
	t.Lock()
	defer t.Unlock()
	for text, count := range t.counts {
		log.Printf("%s: %d times: %s", *role, count, text)
	}
}

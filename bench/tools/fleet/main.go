// The clients of bench/fleet.  One run measures one row with one side; bench/README.md has the method.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"slices"
	"sync"
	"syscall"
	"time"
)

var (
	side     = flag.String("side", "", "etcd or pg_quorum")
	row      = flag.String("row", "", "what to measure")
	size     = flag.Int("size", 0, "clients, waiters or keys")
	duration = flag.Duration("time", 0, "of a measurement")
	pooler   = flag.String("pooler", "", "URL that the fleet uses instead of the members")

	background = context.Background()
	questions  int
)

func main() {
	flag.Parse()
	measure := map[string]func(){"failover": failover, "pooled": failover, "change": change,
		"handover": handover, "waiters": waiters, "config": config, "application": application}[*row]
	if measure == nil || flag.NArg() == 0 {
		log.Fatal("a row and the URLs of the members are required")
	}
	measure()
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

func await(what string, done func() bool) {
	for began := time.Now(); !done(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			log.Fatal("did not happen in time: ", what)
		}
	}
}

// each calls f with the numbers below n, some at a time.
func each(n int, f func(int)) {
	const width = 16
	var group sync.WaitGroup
	for first := range width {
		group.Go(func() {
			for i := first; i < n; i += width {
				f(i)
			}
		})
	}
	group.Wait()
}

// ask lets bench/fleet.pl do what needs the hosts.
func ask(question string) (answer float64) {
	questions++
	fmt.Println("ask", questions, question)
	must(fmt.Scanln(&answer))
	return answer
}

func figure(name string, value any) { fmt.Printf("figure %s\t%v\n", name, value) }

func ownSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// cost returns the seconds of processor time that were used while f ran.
func cost(f func()) (members, clients float64) {
	members, clients = ask("seconds"), ownSeconds()
	f()
	clients = ownSeconds() - clients
	return ask("seconds") - members, clients
}

func reportUsage(f func()) {
	began := time.Now()
	members, clients := cost(f)
	figure("members' CPU, % of a core", 100*members/time.Since(began).Seconds())
	figure("clients' CPU, % of a core", 100*clients/time.Since(began).Seconds())
	figure("members' memory, MB", ask("memory")/1e6)
}

type latencies struct {
	sync.Mutex
	all []time.Duration
}

func (l *latencies) add(d time.Duration) {
	l.Lock()
	defer l.Unlock()
	l.all = append(l.all, d)
}

func (l *latencies) count() int {
	l.Lock()
	defer l.Unlock()
	return len(l.all)
}

// take returns them sorted, and begins anew.
func (l *latencies) take() []time.Duration {
	l.Lock()
	defer l.Unlock()
	all := l.all
	l.all = nil
	slices.Sort(all)
	return all
}

func (l *latencies) report(name string, percentiles ...int) {
	all := l.take()
	if len(all) == 0 {
		log.Fatal("nothing was measured: ", name)
	}
	for _, p := range percentiles {
		figure(fmt.Sprintf("%s, p%d, ms", name, p), 1000*all[(len(all)-1)*p/100].Seconds())
	}
}

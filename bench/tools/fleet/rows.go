package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const lockCount = 10

// A fleet is in one process, so that its clients share a clock and can count the holders of a lock.
type fleet struct {
	locks [lockCount]struct {
		holders  atomic.Int32
		released atomic.Pointer[time.Time]
		passing  chan struct{} // the first holder keeps the lock until this is closed
	}
	lost, twice        atomic.Int32
	arrivals, handover latencies
	sent               sync.Map // the time of each change, by its number
	writer             client
}

func newFleet() *fleet {
	f := &fleet{writer: connect(flag.Args()...)}
	for i := range f.locks {
		f.locks[i].passing = make(chan struct{})
	}
	return f
}

func startFleet() *fleet {
	f, urls := newFleet(), flag.Args()
	if *pooler != "" {
		urls = []string{*pooler}
	}
	each(*size, func(i int) {
		c, seen := connect(urls...), 0
		c.follow("flags/", func(value string) {
			// A change that was skipped arrives with a later one.
			for newest, _ := strconv.Atoi(value); seen < newest; seen++ {
				sent, _ := f.sent.Load(seen + 1)
				f.arrivals.add(time.Since(sent.(time.Time)))
			}
		})
		c.register(strconv.Itoa(i))
		f.contend(c, i%lockCount)
	})
	f.awaitPlaces()
	return f
}

func (f *fleet) awaitPlaces() {
	await("all places", func() bool { time.Sleep(time.Second); return f.writer.count("locks/") == *size })
}

func (f *fleet) contend(c client, number int) {
	lock, hold := &f.locks[number], c.contender(fmt.Sprint("locks/", number))
	work := func(ctx context.Context) {
		if released := lock.released.Load(); released != nil {
			f.handover.add(time.Since(*released))
		}
		if lock.holders.Add(1) > 1 {
			f.twice.Add(1)
		}
		select {
		case <-lock.passing:
			time.Sleep(100*time.Millisecond + rand.N(300*time.Millisecond))
		case <-ctx.Done():
		}
		lock.holders.Add(-1)
		lock.released.Store(new(time.Now()))
	}
	go func() {
		for {
			held := false
			if err := hold(func(ctx context.Context) { held = true; work(ctx) }); err != nil {
				log.Print(err)
				if held {
					f.lost.Add(1)
				}
				time.Sleep(100 * time.Millisecond)
			}
		}
	}()
}

// pass lets so many locks go from one holder to the next.
func (f *fleet) pass(count int) {
	for i := range count {
		close(f.locks[i].passing)
	}
}

func (f *fleet) reportLocks() {
	figure("locks lost", f.lost.Load())
	figure("locks held twice", f.twice.Load())
}

// application sends SELECT 1 through the pooler at a steady rate, also while earlier ones wait.
func application() {
	pool := must(pgxpool.New(background, flag.Arg(0)+"&pool_max_conns=10&default_query_exec_mode=exec"))
	for due := range time.Tick(10 * time.Millisecond) {
		go func() {
			_, err := pool.Exec(background, "SELECT 1")
			must(fmt.Println(time.Since(due).Nanoseconds(), err != nil))
		}()
	}
}

// runApplication gives it a process of its own, where it does not wait for the whole fleet's garbage collection.
func runApplication(times *latencies, failures *atomic.Int32) {
	command := exec.Command(os.Args[0], "-row=application", *pooler)
	output := bufio.NewReader(must(command.StdoutPipe()))
	check(command.Start())
	for {
		var took time.Duration
		var failed bool
		must(fmt.Fscanln(output, &took, &failed))
		if times.add(took); failed {
			failures.Add(1)
		}
	}
}

func failover() {
	// One for each member, so that the change is made as soon as the cluster can.
	var writers []client
	for _, url := range flag.Args() {
		writers = append(writers, connect(url))
	}
	var selects latencies
	var failures atomic.Int32
	f := startFleet()
	f.pass(lockCount / 2)
	if *pooler != "" {
		go runApplication(&selects, &failures)
	}
	reportUsage(func() {
		time.Sleep(*duration)
		if *pooler != "" {
			selects.report("SELECT 1 before the cut", 99)
		}
	})

	ask("cut")
	cut := time.Now()
	selects.take()
	f.sent.Store(1, cut)
	pending, written := context.WithTimeout(background, time.Minute)
	defer written()
	for _, writer := range writers {
		go func() {
			for pending.Err() == nil {
				attempt, cancel := context.WithTimeout(pending, 500*time.Millisecond)
				if writer.put(attempt, "1", "flags/flag") == nil {
					written()
				}
				<-attempt.Done()
				cancel()
			}
		}()
	}
	<-pending.Done()
	figure("from the cut to the change, ms", time.Since(cut).Milliseconds())
	time.Sleep(ttl + 2*time.Second) // a new leader grants each lease its TTL anew
	await("the change at all clients", func() bool { return f.arrivals.count() == *size })
	f.arrivals.report("from the cut until a client is current", 50, 100)
	f.reportLocks()
	if *pooler != "" {
		selects.report("SELECT 1 after the cut", 50, 99)
		figure("SELECT 1, failures", failures.Load())
	}
}

func change() {
	const pause = 200 * time.Millisecond
	f, changes := startFleet(), int(*duration/pause)
	reportUsage(func() {
		for i := 1; i <= changes; i++ {
			f.sent.Store(i, time.Now())
			check(f.writer.put(background, strconv.Itoa(i), "flags/flag"))
			time.Sleep(pause)
		}
		await("all changes at all clients", func() bool { return f.arrivals.count() == changes**size })
	})
	f.arrivals.report("from a put to a client", 50, 99)
}

func handover() { startFleet().measureHandover() }

func (f *fleet) measureHandover() {
	f.pass(lockCount)
	reportUsage(func() {
		time.Sleep(*duration)
		f.handover.report("from a holder to the next", 50, 99)
	})
	f.reportLocks()
}

func sockets() (count int32) {
	for _, file := range must(os.ReadDir("/proc/self/fd")) {
		if target, _ := os.Readlink("/proc/self/fd/" + file.Name()); strings.HasPrefix(target, "socket:") {
			count++
		}
	}
	return count
}

func waiters() {
	var most atomic.Int32
	go func() {
		for range time.Tick(20 * time.Millisecond) {
			most.Store(max(most.Load(), sockets()))
		}
	}()
	f, began := newFleet(), time.Now()
	each(*size, func(i int) { f.contend(f.writer, i%lockCount) })
	f.awaitPlaces()
	figure("until all have a place, s", time.Since(began).Seconds())
	f.measureHandover()
	figure("most connections", most.Load())
}

func config() {
	const batch = 100
	writer, reader := connect(flag.Args()...), connect(flag.Args()...)
	for round, count := range []int{100, *size} {
		prefix, arrived := fmt.Sprintf("config%d/", round), make(chan string)
		each((count+batch-1)/batch, func(i int) {
			var keys []string
			for k := i * batch; k < min(count, (i+1)*batch); k++ {
				keys = append(keys, fmt.Sprint(prefix, k))
			}
			check(writer.put(background, "a value of 20 bytes.", keys...))
		})
		name, began := fmt.Sprint(count, " keys: "), time.Now()
		reader.follow(prefix, func(value string) { arrived <- value })
		figure(name+"load, ms", time.Since(began).Milliseconds())

		var times latencies
		members, clients := cost(func() {
			for began := time.Now(); time.Since(began) < *duration/2; time.Sleep(10 * time.Millisecond) {
				sent, value := time.Now(), strconv.Itoa(times.count())
				check(writer.put(background, value, prefix+"flag"))
				for <-arrived != value {
				}
				times.add(time.Since(sent))
			}
		})
		figure(name+"members' CPU for a change, us", 1e6*members/float64(times.count()))
		figure(name+"clients' CPU for a change, us", 1e6*clients/float64(times.count()))
		times.report(name+"from a put to the client", 50)
	}
	figure("members' memory, MB", ask("memory")/1e6)
}

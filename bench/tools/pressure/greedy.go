package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	etcd "go.etcd.io/etcd/client/v3"
)

const (
	// What the greedy application writes is discarded after each round.  What it reads stays.
	scratchPrefix = "greedy/scratch/"
	markPrefix    = scratchPrefix + "marks/"
	doomedPrefix  = scratchPrefix + "doomed/"

	scanPrefix, scanKeys                        = "greedy/scanned/", 30_000
	downloadPrefix, downloadKeys, downloadBytes = "greedy/downloaded/", 1000, 100_000

	smallBytes = 100
	shortTTL   = 2 * time.Second

	// It writes no more than this, so that no disk or quota is filled.
	mostBytes = 500_000_000

	pauseAfterError = 20 * time.Millisecond
)

// A habit is what some clients of the greedy application do, one call after another.
type habit struct {
	kind          string
	clients, size int
	shape         listShape
}

var habits []*habit

func init() {
	flag.Func("habit", "of the greedy application: KIND CLIENTS SIZE SHAPE", func(text string) error {
		h := new(habit)
		habits = append(habits, h)
		_, err := fmt.Sscan(text, &h.kind, &h.clients, &h.size, &h.shape)
		return err
	})
}

// A ledger has the outcomes of the greedy calls.  The first key of each write is its mark.
type ledger struct {
	sync.Mutex
	running context.Context

	succeeded, refused, unsafe, carriedOut int
	written, largestWrite                  int
	refusedMarks                           map[string]bool
	served                                 func()
}

// enter notes the outcome of a call.  Each error of a read is safe to repeat.
func (l *ledger) enter(err error, isSafe bool) {
	l.Lock()
	defer l.Unlock()
	switch {
	case err == nil:
		l.succeeded++
		l.served()
	case l.running.Err() != nil: // given up at the end of the load
		return
	case isSafe:
		l.refused++
	default:
		l.unsafe++
	}
	failures.note(err)
}

// write makes a call that writes new keys with values of so many bytes.
func (l *ledger) write(door door, count, bytes int, call func(keys []string) error) error {
	keys := newKeys(scratchPrefix+"keys/", min(count, door.mostKeys()))
	keys[0] = markPrefix + rand.Text()
	size := len(keys) * (len(keys[0]) + bytes)
	l.Lock()
	l.largestWrite = max(l.largestWrite, size)
	isFull := l.written >= mostBytes
	l.Unlock()
	if isFull {
		<-l.running.Done()
		return l.running.Err()
	}

	err := call(keys)
	l.enter(err, door.isRefusal(err))
	l.Lock()
	defer l.Unlock()
	if door.isRefusal(err) {
		l.refusedMarks[keys[0]] = true
	} else {
		l.written += size
	}
	return err
}

// prepare returns the call of a habit, when the store has what it needs.
func (h *habit) prepare(l *ledger) func(context.Context) error {
	dial := fastLine
	if h.kind == "downloads" {
		dial = slowLine(h.size)
	}
	door := openDoor(h.clients, dial)
	puts := func(count, bytes int) func(context.Context) error {
		value := randomText(bytes)
		return func(ctx context.Context) error {
			return l.write(door, count, bytes, func(keys []string) error { return door.put(ctx, value, keys...) })
		}
	}
	lists := func(prefix string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := door.list(ctx, prefix, h.shape)
			l.enter(err, true)
			return err
		}
	}

	switch h.kind {
	case "bulk":
		return puts(h.size, smallBytes)
	case "large":
		return puts(1, h.size)
	case "leases":
		return func(ctx context.Context) error {
			return l.write(door, h.size, 0, func(keys []string) error { return door.putLeased(ctx, shortTTL, keys...) })
		}
	case "scans":
		provide(scanPrefix, scanKeys, smallBytes)
		if h.shape != "compared" {
			return lists(scanPrefix)
		}
		return func(ctx context.Context) error {
			return l.write(door, 1, 0, func(keys []string) error { return door.putIfAllExist(ctx, scanPrefix, keys[0]) })
		}
	case "downloads":
		provide(downloadPrefix, downloadKeys, downloadBytes)
		return func(ctx context.Context) error {
			l.served() // a download outlasts the load
			return lists(downloadPrefix)(ctx)
		}
	case "deletion":
		provide(doomedPrefix, h.size, smallBytes)
		return h.deletion(l, door)
	}
	log.Fatalf("there is no habit %q", h.kind)
	return nil
}

// deletion is repeated until it succeeds.  It must then find all keys, if it was only refused before.
func (h *habit) deletion(l *ledger, door door) func(context.Context) error {
	areAllThere := true
	return func(ctx context.Context) error {
		count, err := door.remove(ctx, doomedPrefix)
		l.enter(err, door.isRefusal(err))
		if err != nil {
			areAllThere = areAllThere && door.isRefusal(err)
			return err
		}
		if areAllThere && count != h.size {
			l.Lock()
			l.carriedOut++
			l.Unlock()
		}
		<-ctx.Done()
		return nil
	}
}

// audit counts the refused writes that are in the store or in its history, where those of leases are.
func (l *ledger) audit(api *apiDoor, firstRevision int64) {
	const last = markPrefix + "last"
	insist(func(ctx context.Context) error { return api.put(ctx, "", last) })
	if len(l.refusedMarks) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(background, 2*time.Minute)
	defer cancel()
	for answer := range api.next().Watch(ctx, markPrefix, etcd.WithPrefix(), etcd.WithRev(firstRevision)) {
		check(answer.Err())
		for _, event := range answer.Events {
			key := string(event.Kv.Key)
			if key == last {
				return
			}
			if event.Type == mvccpb.PUT && l.refusedMarks[key] {
				log.Printf("the write of %s was refused, and carried out", key)
				l.carriedOut++
			}
		}
	}
	log.Fatal("the history of the marks has not come")
}

// greedy is the application that takes all it can get.  It prints "served" after its first success.
// With the second line of input it gives up all its calls, and after the third it audits them.
func greedy() {
	running, stop := context.WithCancel(background)
	l := &ledger{running: running, refusedMarks: map[string]bool{}}
	l.served = sync.OnceFunc(func() { fmt.Println("served") })
	var clients []func(context.Context) error
	for _, h := range habits {
		call := h.prepare(l)
		for range h.clients {
			clients = append(clients, call)
		}
	}
	api := openAPI(1, fastLine)
	firstRevision := api.inspect(markPrefix).Header.Revision + 1

	await("ready")
	go func() {
		await("running")
		stop()
	}()
	together(len(clients), func(i int) {
		for running.Err() == nil {
			if clients[i](running) != nil {
				time.Sleep(pauseAfterError)
			}
		}
	})

	await("stopped")
	l.audit(api, firstRevision)
	api.discard(scratchPrefix)
	figure("greedy calls that succeeded", l.succeeded)
	figure("greedy calls that were refused", l.refused)
	figure("greedy writes that failed in doubt", l.unsafe)
	figure("refused writes that were carried out", l.carriedOut)
	figure("largest write, bytes", l.largestWrite)
}

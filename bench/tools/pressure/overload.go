package main

import (
	"cmp"
	"context"
	"flag"
	"log"
	"math"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const (
	valueBytes = 1000
	batchKeys  = 100
	factor     = 10

	// For the measurement of the capacity
	warmUp       = time.Second
	capacityTime = 3 * time.Second

	// The calls a second that show when the member is back to normal
	probeRate = 10

	holders = 10
)

var (
	work     = flag.String("work", "puts", "of the overload: puts, batches or scans")
	callers  = flag.Int("callers", 200, "that measure the capacity")
	sessions = flag.Int("sessions", math.MaxInt, "the most calls of the overload at a time")
)

// prepareWork returns one call of the overload.
func prepareWork(door door) func(ctx context.Context, number int) error {
	switch *work {
	case "puts":
		return func(ctx context.Context, number int) error {
			return door.put(ctx, randomText(valueBytes), putKey(number))
		}
	case "batches":
		return func(ctx context.Context, _ int) error {
			return door.put(ctx, randomText(smallBytes), newKeys("batches/", batchKeys)...)
		}
	case "scans":
		provide("sorted/", rangeKeys, smallBytes)
		return func(ctx context.Context, _ int) error {
			_, err := door.list(ctx, "sorted/", sorted)
			return err
		}
	}
	log.Fatalf("there is no work %q", *work)
	return nil
}

// inTime tells whether a call succeeds within its timeout, which counts from the given moment.
type inTime func(parent context.Context, number int, due time.Time) bool

// measureCapacity returns the calls a second of callers that wait for their answers.
func measureCapacity(call inTime) float64 {
	var next, succeeded atomic.Int64
	from := time.Now().Add(warmUp)
	to := from.Add(capacityTime)
	together(*callers, func(int) {
		for time.Now().Before(to) {
			if call(background, int(next.Add(1)), time.Now()) && time.Now().After(from) && time.Now().Before(to) {
				succeeded.Add(1)
			}
		}
	})
	if succeeded.Load() == 0 {
		log.Fatal("no call has succeeded")
	}
	return float64(succeeded.Load()) / capacityTime.Seconds()
}

// offer starts calls at a rate, and gives up those that are left at the end.  It returns how many it
// has started and how many have succeeded, each a second.  A call that finds no idle session is not made.
func offer(rate float64, call inTime) (float64, float64) {
	// Until the first timeout has passed, even a member that only queues would look good.
	countedFrom := time.Now().Add(*timeout)
	running, stop := context.WithCancel(background)
	time.AfterFunc(*duration, stop)
	var offered, succeeded, inFlight atomic.Int64
	steadily(running, rate, func(number int, due time.Time) {
		defer inFlight.Add(-1)
		if inFlight.Add(1) > int64(*sessions) || running.Err() != nil || time.Since(due) >= *timeout {
			return
		}
		offered.Add(1)
		if call(running, number, due) && time.Now().After(countedFrom) {
			succeeded.Add(1)
		}
	})
	return float64(offered.Load()) / duration.Seconds(), float64(succeeded.Load()) / (*duration - *timeout).Seconds()
}

// overload prints "measured" when it knows the capacity, and goes on with a line of input.
func overload() {
	oneCall := prepareWork(openDoor(*sessions, fastLine))
	call := func(parent context.Context, number int, due time.Time) bool {
		ctx, cancel := context.WithDeadline(parent, due.Add(*timeout))
		defer cancel()
		var err error
		if *conninfo == "" {
			err = oneCall(ctx, number)
		} else {
			// statement_timeout ends it.  pgx would drop the session, and the row would measure logins.
			err = cmp.Or(oneCall(background, number), ctx.Err())
		}
		failures.note(err)
		return err == nil
	}
	if *conninfo != "" {
		// The first statement of a session fills its caches, at many times the cost of a later one.
		together(2**sessions, func(number int) { _ = oneCall(background, number) })
	}
	await("ready")
	before := startProbe(probeRate, oneCall)
	atRest := rest()
	before.stop()
	capacity := measureCapacity(call)

	await("measured")
	var load sync.WaitGroup
	var offered, succeeded float64
	load.Go(func() { offered, succeeded = offer(factor*capacity, call) })
	time.Sleep(*duration)
	ended := time.Now()
	after := startProbe(probeRate, oneCall)
	becameNormal := after.awaitNormal(before.percentile(99, atRest), ended)
	load.Wait()
	figure("capacity, a second", capacity)
	figure("succeeded, a second", succeeded)
	figure("succeeded, % of the capacity", 100*succeeded/capacity)
	figure("offered, times the capacity", offered/capacity)
	figure("back to normal, s", becameNormal.Seconds())
}

// hold lets the client renew a lease until the context ends.  It fails if the client gives the
// lease up before, or the cluster does not have it then.
func hold(running context.Context, client *etcd.Client, lease etcd.LeaseID) bool {
	for range must(client.KeepAlive(running, lease)) {
	}
	if running.Err() == nil {
		log.Print("the client has given up a lease")
		return false
	}
	ctx, cancel := context.WithTimeout(background, *ttl)
	defer cancel()
	_, err := client.KeepAliveOnce(ctx, lease)
	failures.note(err)
	return err == nil
}

func leases() {
	clients := connectMany(holders)
	running := begin()
	var calls sync.WaitGroup
	var lost atomic.Int32
	for _, client := range clients {
		calls.Go(func() {
			lease := must(client.Grant(running, int64(ttl.Seconds())))
			if !hold(running, client, lease.ID) {
				lost.Add(1)
			}
		})
	}
	calls.Wait()
	figure("leases lost", lost.Load())
}

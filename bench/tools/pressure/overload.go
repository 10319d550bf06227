package main

import (
	"context"
	"log"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const (
	writers    = 20
	valueBytes = 1000
	factor     = 10

	// For the measurement of the capacity
	inFlight     = 200
	warmUp       = time.Second
	capacityTime = 4 * time.Second

	holders    = 10
	ttlSeconds = 10
)

// measureCapacity returns the puts a second of callers that wait for their answers.
func measureCapacity(clients []*etcd.Client) float64 {
	var calls sync.WaitGroup
	var next, succeeded atomic.Int64
	var stopped atomic.Bool
	for caller := range inFlight {
		calls.Go(func() {
			for !stopped.Load() {
				number := int(next.Add(1))
				if put(background, clients[caller%writers], number, valueBytes, time.Now()) == nil {
					succeeded.Add(1)
				}
			}
		})
	}
	time.Sleep(warmUp)
	began := time.Now()
	succeeded.Store(0)
	time.Sleep(capacityTime)
	capacity := float64(succeeded.Load()) / time.Since(began).Seconds()
	stopped.Store(true)
	calls.Wait()
	if capacity == 0 {
		log.Fatal("no put has succeeded")
	}
	return capacity
}

func overload() {
	clients := connectMany(writers)
	capacity := measureCapacity(clients)
	begin()

	// Until the first timeout has passed, even a member that only queues would look good.
	countedFrom := time.Now().Add(*timeout)
	running, stop := context.WithCancel(background)
	time.AfterFunc(*duration, stop)
	var offered, succeeded atomic.Int64
	steadily(running, factor*capacity, func(number int, due time.Time) {
		if running.Err() != nil || time.Since(due) >= *timeout {
			return
		}
		offered.Add(1)
		err := put(running, clients[number%writers], number, valueBytes, due)
		if err == nil && time.Now().After(countedFrom) {
			succeeded.Add(1)
		}
	})
	rate := float64(succeeded.Load()) / (*duration - *timeout).Seconds()
	figure("capacity, a second", capacity)
	figure("succeeded, a second", rate)
	figure("succeeded, % of the capacity", 100*rate/capacity)
	figure("offered, a second", float64(offered.Load())/duration.Seconds())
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
	ctx, cancel := context.WithTimeout(background, ttlSeconds*time.Second)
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
			lease := must(client.Grant(running, ttlSeconds))
			if !hold(running, client, lease.ID) {
				lost.Add(1)
			}
		})
	}
	calls.Wait()
	figure("leases lost", lost.Load())
}

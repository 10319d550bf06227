package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const (
	listsAtOnce = 30
	listPrefix  = "1" // of all keys that tools/grpcload writes
	putRate     = 200
	putBytes    = 256
)

// burst makes the lists at once, and returns how many have failed.
func burst(running context.Context, client *etcd.Client) int {
	ctx, cancel := context.WithTimeout(running, *timeout)
	defer cancel()
	var calls sync.WaitGroup
	var failed atomic.Int32
	for range listsAtOnce {
		calls.Go(func() {
			answer, err := client.Get(ctx, listPrefix, etcd.WithPrefix())
			if err != nil {
				failures.note(err)
				failed.Add(1)
			} else if len(answer.Kvs) != *keys {
				log.Fatalf("a list has %d keys", len(answer.Kvs))
			}
		})
	}
	calls.Wait()
	return int(failed.Load())
}

// lists repeats the burst until enough puts were due beside it.
func lists() {
	// A chained interceptor is called by the client's own, which repeats calls.
	var attempts atomic.Int32
	count := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		attempts.Add(1)
		return invoke(ctx, method, request, reply, conn, options...)
	}
	client := connect(grpc.WithChainUnaryInterceptor(count))
	running := begin()

	var bursts, succeeded, mostFailed, mostAttempts int
	began := time.Now()
	for time.Since(began) < *duration && running.Err() == nil {
		attempts.Store(0)
		failed := burst(running, client)
		bursts++
		succeeded += listsAtOnce - failed
		mostFailed = max(mostFailed, failed)
		mostAttempts = max(mostAttempts, int(attempts.Load()))
	}
	seconds := time.Since(began).Seconds()
	figure("lists that failed, of 30", mostFailed)
	figure("attempts for 30", mostAttempts)
	if mostFailed == 0 {
		figure("time for 30, s", seconds/float64(bursts))
	}
	figure("lists a second", float64(succeeded)/seconds)
}

// puts is the client beside the lists.
func puts() {
	client := connect()
	var mutex sync.Mutex
	var times []time.Duration
	var failed int
	steadily(begin(), putRate, func(number int, due time.Time) {
		err := put(background, client, number, putBytes, due)
		took := time.Since(due)
		mutex.Lock()
		defer mutex.Unlock()
		if err != nil {
			failed++
			took = max(took, *timeout) // a quick refusal must not look good
		}
		times = append(times, took)
	})
	if len(times) == 0 {
		log.Fatal("no put was due")
	}
	slices.Sort(times)
	figure("puts", len(times))
	figure("puts that failed", failed)
	figure("puts, p50, ms", 1000*times[(len(times)-1)/2].Seconds())
	figure("puts, p99, ms", 1000*times[(len(times)-1)*99/100].Seconds())
}

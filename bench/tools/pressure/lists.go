package main

import (
	"context"
	"log"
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
	api := openAPI(1, fastLine)
	running := begin()
	began := time.Now()
	probe := startProbe(putRate, func(ctx context.Context, number int) error {
		return api.put(ctx, randomText(putBytes), putKey(number))
	})
	<-running.Done()
	probe.stop()
	all := since(began)
	figure("puts", len(probe.during(all)))
	figure("puts that failed", probe.failed())
	figure("puts, p50, ms", milliseconds(probe.percentile(50, all)))
	figure("puts, p99, ms", milliseconds(probe.percentile(99, all)))
}

package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const (
	readers   = 16
	rangeKeys = 1000
	keyBase   = 1_000_000_000_000_000 // as in tools/grpcload
)

func readRange(client *etcd.Client) {
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	first := keyBase + rand.IntN(*keys-rangeKeys+1)
	end := etcd.WithRange(strconv.Itoa(first + rangeKeys))
	answer := must(client.Get(ctx, strconv.Itoa(first), end))
	if len(answer.Kvs) != rangeKeys {
		log.Fatalf("a range has %d keys", len(answer.Kvs))
	}
}

// readRanges lets each client begin one range after another for some time, and counts them.
func readRanges(clients []*etcd.Client, length time.Duration) float64 {
	var calls sync.WaitGroup
	var count atomic.Int64
	began := time.Now()
	for _, client := range clients {
		calls.Go(func() {
			for time.Since(began) < length {
				readRange(client)
				count.Add(1)
			}
		})
	}
	calls.Wait()
	return float64(count.Load())
}

func ranges() {
	clients := connectMany(readers)
	readRanges(clients, time.Second)
	begin()

	began := time.Now()
	usedBefore := ownSeconds()
	count := readRanges(clients, *duration)
	figure("ranges a second", count/time.Since(began).Seconds())
	figure("clients' CPU for a range, us", 1e6*(ownSeconds()-usedBefore)/count)
	fmt.Printf("ranges %.0f\n", count)
}

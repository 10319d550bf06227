package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	modestRate     = 50 // calls a second, through each interface
	modestSessions = 30

	shortPrefix, shortKeys          = "modest/short/", 50
	longPrefix, longKeys, longBytes = "modest/long/", 200, 10_000

	deadTTL = 2 * time.Second // the least that etcd grants
)

// A tenant is the part of the modest application that uses one interface.
type tenant struct {
	name string
	door door
	// The long list has a connection of its own, so that no small answer queues behind it there.
	listDoor door
	probe    *probe

	hasLostLock                 atomic.Bool
	failed                      atomic.Int32 // of the calls beside the probe
	listed, freed, becameNormal time.Duration
}

func listAll(ctx context.Context, door door, prefix string, keys int) error {
	count, err := door.list(ctx, prefix, whole)
	if err == nil && count != keys {
		return fmt.Errorf("a list has %d keys of %d", count, keys)
	}
	return err
}

func lockName() string { return "modest/locks/" + rand.Text() }

// start takes a lock, and then puts, gets, lists and renews in turn.
func (t *tenant) start() {
	renew := must(t.door.lock(background, lockName(), *ttl))
	value := randomText(putBytes)
	t.probe = startProbe(modestRate, func(ctx context.Context, number int) error {
		key := fmt.Sprint("modest/keys/", t.name, number/4%100)
		switch number % 4 {
		case 0:
			return t.door.put(ctx, value, key)
		case 1:
			return listAll(ctx, t.door, shortPrefix, shortKeys)
		case 2:
			return t.door.get(ctx, key)
		}
		if err := renew(ctx); !errors.Is(err, errLost) {
			return err
		}
		t.hasLostLock.Store(true)
		return nil
	})
}

// try makes one call beside the probe, and tells whether it has succeeded.
func (t *tenant) try(call func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(background, *timeout)
	defer cancel()
	err := call(ctx)
	failures.note(err)
	if err != nil {
		t.failed.Add(1)
	}
	return err == nil
}

func (t *tenant) listLong() {
	began := time.Now()
	isListed := t.try(func(ctx context.Context) error { return listAll(ctx, t.listDoor, longPrefix, longKeys) })
	t.listed = time.Since(began)
	if !isListed {
		t.listed = max(t.listed, *timeout)
	}
}

// outliveHolder takes a lock that nobody renews, and waits until it is free.
func (t *tenant) outliveHolder() {
	var name string
	var isTaken bool
	take := func(ctx context.Context) error {
		name = lockName()
		_, err := t.door.lock(ctx, name, deadTTL)
		if isTaken = err == nil; errors.Is(err, errLost) {
			return nil // on a slow machine, so short a lock can end while it is taken
		}
		return err
	}
	for t.try(take); !isTaken; t.try(take) {
		time.Sleep(100 * time.Millisecond)
	}
	died := time.Now()
	for keys := 1; keys > 0; {
		time.Sleep(50 * time.Millisecond)
		insist(func(ctx context.Context) (err error) {
			keys, err = t.door.list(ctx, name+"/", whole)
			return err
		})
	}
	t.freed = time.Since(died)
}

// modest is the application that must not notice the greedy one.  It prints "rested" when the load
// may begin, and "served" when it may end.  A line of input tells it of each.
func modest() {
	provide(shortPrefix, shortKeys, putBytes)
	provide(longPrefix, longKeys, longBytes)
	doors, listDoors := openBoth(modestSessions), openBoth(1)
	var tenants []*tenant
	for _, name := range slices.Sorted(maps.Keys(doors)) {
		tenants = append(tenants, &tenant{name: name, door: doors[name], listDoor: listDoors[name]})
	}
	await("ready")
	for _, t := range tenants {
		t.start()
	}
	atRest := rest()

	await("rested")
	began := time.Now()
	var waits sync.WaitGroup
	waits.Go(func() {
		time.Sleep(*duration / 3)
		var calls sync.WaitGroup
		for _, t := range tenants {
			calls.Go(t.outliveHolder)
			calls.Go(t.listLong)
		}
		calls.Wait()
		time.Sleep(*duration - time.Since(began))
		fmt.Println("served")
	})
	await("loaded")
	loaded := since(began)

	together(len(tenants), func(i int) {
		t := tenants[i]
		t.becameNormal = t.probe.awaitNormal(t.probe.percentile(99, atRest), loaded.to)
		t.probe.stop()
	})
	fmt.Println("recovered")
	waits.Wait()
	report(tenants, atRest, loaded)
}

func report(tenants []*tenant, atRest, loaded period) {
	var failed, lost int
	var listed, freed, becameNormal time.Duration
	for _, t := range tenants {
		failed += t.probe.failed() + int(t.failed.Load())
		if t.hasLostLock.Load() {
			lost++
		}
		listed, freed = max(listed, t.listed), max(freed, t.freed)
		becameNormal = max(becameNormal, t.becameNormal)
		log.Printf("%s: the longest put, list, get and renewal: %v", t.name, t.probe.longest(4))
		figure(t.name+", p99 at rest, ms", milliseconds(t.probe.percentile(99, atRest)))
		figure(t.name+", p99 beside the load, ms", milliseconds(t.probe.percentile(99, loaded)))
	}
	figure("calls that failed", failed)
	figure("locks lost", lost)
	figure("list of 2 MB, ms", milliseconds(listed))
	figure("dead holder's lock is free, s", freed.Seconds())
	figure("back to normal, s", becameNormal.Seconds())
}

// holder is a job of the modest application that only holds a lock through each interface.
func holder() {
	var unlocks []func(context.Context) error
	for _, door := range openBoth(1) {
		unlocks = append(unlocks, door.sessionLock(lockName(), *ttl))
	}
	await("ready")
	var lost int
	for _, unlock := range unlocks {
		ctx, cancel := context.WithTimeout(background, time.Minute)
		if err := unlock(ctx); err != nil {
			failures.note(err)
			lost++
		}
		cancel()
	}
	figure("locks lost", lost)
}

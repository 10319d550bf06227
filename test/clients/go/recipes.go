/*
 * recipes.go - the client's own packages that are built on keys, transactions, watches and leases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/go/recipes.go
 */
package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/leasing"
	"go.etcd.io/etcd/client/v3/mirror"
)

func locks(c *clientv3.Client) {
	one := must(concurrency.NewSession(c, concurrency.WithTTL(600)))
	two := must(concurrency.NewSession(c, concurrency.WithTTL(600)))
	defer two.Close()
	mutex, other := concurrency.NewMutex(one, "lock"), concurrency.NewMutex(two, "lock")
	must(0, mutex.Lock(ctx))
	owner := must(c.Txn(ctx).If(mutex.IsOwner()).Then(clientv3.OpPut("locked", "1")).Commit())
	ok("a mutex is locked", owner.Succeeded)
	fails("error: locked by another session", other.TryLock(ctx), concurrency.ErrLocked)

	waited := make(chan error)
	go func() { waited <- other.Lock(ctx) }()
	select {
	case err := <-waited:
		ok("another session waits", false, err)
	case <-time.After(300 * time.Millisecond):
		ok("another session waits", true)
	}
	must(0, one.Close())
	equal("it gets the mutex when the first session ends", <-waited, nil)
	must(0, other.Unlock(ctx))
}

func elections(c *clientv3.Client) {
	one, two := must(concurrency.NewSession(c)), must(concurrency.NewSession(c))
	defer one.Close()
	defer two.Close()
	first, second := concurrency.NewElection(one, "election"), concurrency.NewElection(two, "election")
	_, err := first.Leader(ctx)
	fails("error: no leader yet", err, concurrency.ErrElectionNoLeader)
	must(0, first.Campaign(ctx, "first"))

	observed := second.Observe(ctx)
	equal("an observer sees the leader", contents(<-observed), first.Key()+"=first")
	must(0, first.Proclaim(ctx, "new words"))
	equal("and what it proclaims", contents(<-observed), first.Key()+"=new words")
	won := make(chan error)
	go func() { won <- second.Campaign(ctx, "second") }()
	must(0, first.Resign(ctx))
	equal("the next one leads after a resignation", <-won, nil)
	equal("and the observer sees it", contents(<-observed), second.Key()+"=second")
	fails("error: not the leader", first.Proclaim(ctx, "x"), concurrency.ErrElectionNotLeader)
}

// memory moves amounts between accounts, with concurrent transactions in memory.
func memory(c *clientv3.Client) {
	const accounts = 4
	for i := range accounts {
		must(c.Put(ctx, fmt.Sprint("stm/", i), "100"))
	}
	read := func(stm concurrency.STM, i int) int {
		return must(strconv.Atoi(stm.Get(fmt.Sprint("stm/", i))))
	}
	var group sync.WaitGroup
	move := func(from, to, amount int) error {
		_, err := concurrency.NewSTM(c, func(stm concurrency.STM) error {
			a, b := read(stm, from), read(stm, to)
			stm.Put(fmt.Sprint("stm/", from), strconv.Itoa(a-amount))
			stm.Put(fmt.Sprint("stm/", to), strconv.Itoa(b+amount))
			return nil
		}, concurrency.WithIsolation(concurrency.SerializableSnapshot))
		return err
	}
	for worker := range accounts {
		group.Go(func() {
			for i := range 10 {
				// The client reads a snapshot from any member, which may not have it yet.
				err := move(worker, (worker+1)%accounts, i)
				for errors.Is(err, rpctypes.ErrFutureRev) {
					err = move(worker, (worker+1)%accounts, i)
				}
				must(0, err)
			}
		})
	}
	group.Wait()
	sum := 0
	for _, kv := range must(c.Get(ctx, "stm/", clientv3.WithPrefix())).Kvs {
		sum += must(strconv.Atoi(string(kv.Value)))
	}
	equal("concurrent transactions in memory keep the sum", sum, accounts*100)
}

// cached has two clients that each keep leased keys in memory.
func cached(c *clientv3.Client) {
	one, closeOne, err := leasing.NewKV(c, "leasing/")
	must(0, err)
	defer closeOne()
	two, closeTwo, err := leasing.NewKV(c, "leasing/")
	must(0, err)
	defer closeTwo()
	must(c.Put(ctx, "cached", "1"))
	equal("a leased key", contents(must(one.Get(ctx, "cached"))), "cached=1")
	equal("its lease is a key", must(c.Get(ctx, "leasing/cached")).Count, 1)
	must(two.Put(ctx, "cached", "2"))
	equal("another client changes it", contents(must(one.Get(ctx, "cached"))), "cached=2")
	done := must(two.Txn(ctx).If(clientv3.Compare(clientv3.Value("cached"), "=", "2")).
		Then(clientv3.OpPut("cached", "3")).Commit())
	equal("and in a transaction", []any{done.Succeeded, contents(must(one.Get(ctx, "cached")))}, []any{true, "cached=3"})
}

func mirrored(c *clientv3.Client) {
	const number = 2500 // the package reads 1,000 keys at a time
	for i := 0; i < number; i += 100 {
		var puts []clientv3.Op
		for j := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("m/%05d", i+j), "x"))
		}
		must(c.Txn(ctx).Then(puts...).Commit())
	}
	mine, stop := context.WithCancel(ctx)
	defer stop()
	syncer := mirror.NewSyncer(c, "m/", 0)
	pages, errs := syncer.SyncBase(mine)
	must(c.Put(mine, "m/later", "1"))
	got, answers := 0, 0
	for page := range pages {
		got += len(page.Kvs)
		answers++
	}
	must(0, <-errs)
	ok("a mirror reads all keys, in pages", (got == number || got == number+1) && answers == 3, got, " keys in ", answers, " pages")
	must(c.Delete(mine, "m/00007"))
	expected := "DELETE:m/00007="
	if got == number {
		expected = "PUT:m/later=1 " + expected
	}
	equal("and then the changes", changes(syncer.SyncUpdates(mine), 1+number+1-got), expected)
}

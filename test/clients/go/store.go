/*
 * store.go - keys, transactions, watches and leases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/go/store.go
 */
package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// contents prints keys with their values.
func contents(response *clientv3.GetResponse) string {
	var all []string
	for _, kv := range response.Kvs {
		all = append(all, string(kv.Key)+"="+string(kv.Value))
	}
	return strings.Join(all, " ")
}

func keys(c *clientv3.Client) {
	first := must(c.Put(ctx, "k/a", "1")).Header.Revision
	equal("put returns the previous value", must(c.Put(ctx, "k/a", "2", clientv3.WithPrevKV())).PrevKv.Value, []byte("1"))
	must(c.Put(ctx, "k/b", "\x00\xff"))
	must(c.Put(ctx, "k/c", "3"))

	kv := must(c.Get(ctx, "k/a")).Kvs[0]
	equal("get", []any{string(kv.Value), kv.Version, kv.CreateRevision, kv.ModRevision}, []any{"2", 2, first, first + 1})
	equal("get of a key that does not exist", must(c.Get(ctx, "k/none")).Count, 0)
	equal("get of a prefix", contents(must(c.Get(ctx, "k/", clientv3.WithPrefix()))), "k/a=2 k/b=\x00\xff k/c=3")
	equal("get of an old revision", contents(must(c.Get(ctx, "k/", clientv3.WithPrefix(), clientv3.WithRev(first)))), "k/a=1")
	page := must(c.Get(ctx, "k/", clientv3.WithPrefix(), clientv3.WithLimit(2), clientv3.WithKeysOnly(),
		clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)))
	equal("sorted, with a limit, keys only", []any{contents(page), page.More, page.Count}, []any{"k/c= k/b=", true, 3})

	// etcd 3.4 has no streams of keys.
	if !strings.HasPrefix(must(c.Status(ctx, endpoints[0])).Version, "3.4") {
		stream := must(c.GetStream(ctx, "k/", clientv3.WithPrefix()))
		equal("get as a stream", contents(must(clientv3.GetStreamToGetResponse(stream))), "k/a=2 k/b=\x00\xff k/c=3")
	}

	deleted := must(c.Delete(ctx, "k/b", clientv3.WithFromKey(), clientv3.WithPrevKV()))
	equal("delete returns the previous values", []any{deleted.Deleted, string(deleted.PrevKvs[1].Value)}, []any{2, "3"})

	_, err := c.Put(ctx, "", "x")
	fails("error: empty key", err, rpctypes.ErrEmptyKey)
	_, err = c.Get(ctx, "k/a", clientv3.WithRev(first+1000000))
	fails("error: future revision", err, rpctypes.ErrFutureRev)
	_, err = c.Put(ctx, "k/a", "x", clientv3.WithLease(12345))
	fails("error: lease not found", err, rpctypes.ErrLeaseNotFound)
	_, err = c.Put(ctx, "k/large", strings.Repeat("x", 1600000))
	fails("error: request too large", err, rpctypes.ErrRequestTooLarge)
	must(c.Compact(ctx, first+1))
	_, err = c.Get(ctx, "k/a", clientv3.WithRev(first))
	fails("error: compacted revision", err, rpctypes.ErrCompacted)
}

func transactions(c *clientv3.Client) {
	must(c.Put(ctx, "t/a", "1"))
	done := must(c.Txn(ctx).
		If(clientv3.Compare(clientv3.Value("t/a"), "=", "1"), clientv3.Compare(clientv3.CreateRevision("t/b"), "=", 0),
			clientv3.Compare(clientv3.Version("t/a"), "<", 2), clientv3.Compare(clientv3.LeaseValue("t/a"), "=", 0)).
		Then(clientv3.OpPut("t/b", "2"), clientv3.OpGet("t/", clientv3.WithPrefix()), clientv3.OpDelete("t/a")).
		Commit())
	equal("a transaction whose comparisons hold", []any{done.Succeeded, contents((*clientv3.GetResponse)(done.Responses[1].GetResponseRange())),
		done.Responses[2].GetResponseDeleteRange().Deleted}, []any{true, "t/a=1 t/b=2", 1})
	done = must(c.Txn(ctx).
		If(clientv3.Compare(clientv3.Value("t/").WithPrefix(), "=", "1")).
		Then(clientv3.OpPut("t/b", "no")).
		Else(clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.ModRevision("t/b"), ">", 0)},
			[]clientv3.Op{clientv3.OpPut("t/c", "3")}, nil)).
		Commit())
	equal("one whose comparison fails, with another inside",
		[]any{done.Succeeded, done.Responses[0].GetResponseTxn().Succeeded, contents(must(c.Get(ctx, "t/", clientv3.WithPrefix())))},
		[]any{false, true, "t/b=2 t/c=3"})

	_, err := c.Txn(ctx).Then(clientv3.OpPut("t/a", "1"), clientv3.OpPut("t/a", "2")).Commit()
	fails("error: duplicate key", err, rpctypes.ErrDuplicateKey)
	_, err = c.Txn(ctx).Then(slices.Repeat([]clientv3.Op{clientv3.OpGet("t/a")}, 129)...).Commit()
	fails("error: too many operations", err, rpctypes.ErrTooManyOps)
}

// changes prints the next events of a watch.
func changes(watch clientv3.WatchChan, number int) string {
	var all []string
	for len(all) < number {
		response, open := <-watch
		if !open || response.Err() != nil {
			return fmt.Sprint(strings.Join(all, " "), " then ", response.Err())
		}
		for _, event := range response.Events {
			all = append(all, fmt.Sprintf("%s:%s=%s", event.Type, event.Kv.Key, event.Kv.Value))
		}
	}
	return strings.Join(all, " ")
}

func watches(c *clientv3.Client) {
	mine, stop := context.WithCancel(ctx)
	defer stop()
	first := must(c.Put(mine, "w/a", "1")).Header.Revision
	must(c.Put(mine, "w/a", "2"))
	must(c.Delete(mine, "w/a"))
	equal("a watch with a start revision", changes(c.Watch(mine, "w/", clientv3.WithPrefix(), clientv3.WithRev(first)), 3),
		"PUT:w/a=1 PUT:w/a=2 DELETE:w/a=")
	equal("without deletions", changes(c.Watch(mine, "w/a", clientv3.WithRev(first), clientv3.WithFilterDelete()), 2),
		"PUT:w/a=1 PUT:w/a=2")

	watch := c.Watch(mine, "w/", clientv3.WithPrefix(), clientv3.WithCreatedNotify(), clientv3.WithPrevKV())
	ok("the client is told that the watch exists", (<-watch).Created)
	must(c.Put(mine, "w/b", "1"))
	must(c.Put(mine, "w/b", "2"))
	response := <-watch
	for len(response.Events) == 0 || string(response.Events[len(response.Events)-1].Kv.Value) != "2" {
		response = <-watch
	}
	event := response.Events[len(response.Events)-1]
	equal("an event with the previous value", []any{event.IsModify(), string(event.PrevKv.Value)}, []any{true, "1"})

	last := must(c.Put(mine, "other", "x")).Header.Revision
	ok("progress on request", until(func() bool {
		if err := c.RequestProgress(mine); err != nil {
			panic(err)
		}
		response := <-watch
		return response.IsProgressNotify() && response.Header.Revision >= last
	}))

	// Other members may compact a little later.
	one := must(connect(func(config *clientv3.Config) { config.Endpoints = endpoints[:1] }))
	defer one.Close()
	must(one.Compact(mine, last))
	response = <-one.Watch(mine, "w/", clientv3.WithPrefix(), clientv3.WithRev(first))
	fails("error: a watch from a compacted revision", response.Err(), rpctypes.ErrCompacted)
	equal("with the compacted revision", response.CompactRevision, last)
}

func leases(c *clientv3.Client) {
	lease := must(c.Grant(ctx, 600)).ID
	must(c.Put(ctx, "l/a", "1", clientv3.WithLease(lease)))
	info := must(c.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))
	equal("a lease with its key", []any{info.GrantedTTL, info.TTL > 500, len(info.Keys), string(info.Keys[0])}, []any{600, true, 1, "l/a"})
	equal("renewed once", must(c.KeepAliveOnce(ctx, lease)).TTL, 600)
	var listed bool
	for _, status := range must(c.Leases(ctx)).Leases {
		listed = listed || status.ID == lease
	}
	ok("in the list of leases", listed)
	must(c.Revoke(ctx, lease))
	equal("revoked with its key", must(c.Get(ctx, "l/a")).Count, 0)
	equal("time to live of a revoked lease", must(c.TimeToLive(ctx, lease)).TTL, -1)
	_, err := c.KeepAliveOnce(ctx, lease)
	fails("error: renewal of a revoked lease", err, rpctypes.ErrLeaseNotFound)
	_, err = c.Revoke(ctx, lease)
	fails("error: revoked twice", err, rpctypes.ErrLeaseNotFound)

	short := must(c.Grant(ctx, 21)).ID
	renewals := must(c.KeepAlive(ctx, short))
	for range 3 {
		if response := <-renewals; response == nil || response.TTL != 21 {
			panic(fmt.Sprint("renewal: ", response))
		}
	}
	ok("renewed in the background", true)
	must(c.Revoke(ctx, short))
	ok("the client is told that the lease has ended", until(func() bool { return <-renewals == nil }))

	short = must(c.Grant(ctx, 60)).ID
	revision := must(c.Put(ctx, "l/b", "1", clientv3.WithLease(short))).Header.Revision
	member("expire", 60)
	equal("an expired lease deletes its key", changes(c.Watch(ctx, "l/b", clientv3.WithRev(revision+1)), 1), "DELETE:l/b=")
}

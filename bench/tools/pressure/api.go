package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

const mostConnections = 20

// An apiDoor is etcd's API.  Its connections take turns.
type apiDoor struct {
	clients []*etcd.Client
	calls   atomic.Int64
}

func openAPI(connections int, dial dialer) *apiDoor {
	option := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return dial(ctx, "tcp", address)
	})
	return &apiDoor{clients: connectMany(connections, option)}
}

func (d *apiDoor) next() *etcd.Client { return d.clients[int(d.calls.Add(1))%len(d.clients)] }

func (d *apiDoor) mostKeys() int { return 128 }

func (d *apiDoor) isRefusal(err error) bool {
	return errors.Is(err, rpctypes.ErrTooManyRequests) || errors.Is(err, rpctypes.ErrNoLeader) ||
		errors.Is(err, rpctypes.ErrNoSpace) || errors.Is(err, rpctypes.ErrLeaseNotFound)
}

func (d *apiDoor) write(ctx context.Context, value string, keys []string, options ...etcd.OpOption) error {
	if len(keys) == 1 {
		_, err := d.next().Put(ctx, keys[0], value, options...)
		return err
	}
	var puts []etcd.Op
	for _, key := range keys {
		puts = append(puts, etcd.OpPut(key, value, options...))
	}
	_, err := d.next().Txn(ctx).Then(puts...).Commit()
	return err
}

func (d *apiDoor) put(ctx context.Context, value string, keys ...string) error {
	return d.write(ctx, value, keys)
}

func (d *apiDoor) putLeased(ctx context.Context, ttl time.Duration, keys ...string) error {
	lease, err := d.next().Grant(ctx, int64(ttl.Seconds()))
	if err != nil {
		return err
	}
	return d.write(ctx, "", keys, etcd.WithLease(lease.ID))
}

func (d *apiDoor) putIfAllExist(ctx context.Context, prefix, key string) error {
	allExist := etcd.Compare(etcd.Version(prefix), ">", 0).WithPrefix()
	_, err := d.next().Txn(ctx).If(allExist).Then(etcd.OpPut(key, "")).Commit()
	return err
}

func (d *apiDoor) remove(ctx context.Context, prefix string) (int, error) {
	answer, err := d.next().Delete(ctx, prefix, etcd.WithPrefix())
	if err != nil {
		return 0, err
	}
	return int(answer.Deleted), nil
}

func (d *apiDoor) get(ctx context.Context, key string) error {
	_, err := d.next().Get(ctx, key)
	return err
}

func (d *apiDoor) list(ctx context.Context, prefix string, shape listShape) (int, error) {
	options := map[listShape][]etcd.OpOption{
		sorted:   {etcd.WithSort(etcd.SortByValue, etcd.SortDescend), etcd.WithLimit(sortedKeys)},
		filtered: {etcd.WithMinModRev(futureRevision)},
	}[shape]
	answer, err := d.next().Get(ctx, prefix, append(options, etcd.WithPrefix())...)
	if err != nil {
		return 0, err
	}
	return len(answer.Kvs), nil
}

// The lock is free, so its key needs no queue.
func (d *apiDoor) lock(ctx context.Context, name string, ttl time.Duration) (func(context.Context) error, error) {
	client := d.next()
	lease, err := client.Grant(ctx, int64(ttl.Seconds()))
	if err != nil {
		return nil, err
	}
	_, err = client.Put(ctx, fmt.Sprintf("%s/%x", name, lease.ID), "", etcd.WithLease(lease.ID))
	return func(ctx context.Context) error {
		_, err := client.KeepAliveOnce(ctx, lease.ID)
		return asLoss(err)
	}, asLoss(err)
}

func asLoss(err error) error {
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return errLost
	}
	return err
}

func (d *apiDoor) sessionLock(name string, ttl time.Duration) func(context.Context) error {
	session := must(concurrency.NewSession(d.next(), concurrency.WithTTL(int(ttl.Seconds()))))
	check(concurrency.NewMutex(session, name).Lock(background))
	return func(context.Context) error {
		if session.Ctx().Err() != nil || d.count(name+"/") == 0 {
			return errLost
		}
		return session.Close()
	}
}

// The remaining methods prepare or check a measurement.

func (d *apiDoor) inspect(prefix string, options ...etcd.OpOption) (answer *etcd.GetResponse) {
	insist(func(ctx context.Context) (err error) {
		answer, err = d.next().Get(ctx, prefix, append(options, etcd.WithPrefix())...)
		return err
	})
	return answer
}

func (d *apiDoor) count(prefix string) int {
	return int(d.inspect(prefix, etcd.WithCountOnly()).Count)
}

// discard deletes the keys below the prefix, and all history.
func (d *apiDoor) discard(prefix string) {
	insist(func(ctx context.Context) error {
		answer, err := d.next().Delete(ctx, prefix, etcd.WithPrefix())
		if err == nil {
			_, err = d.next().Compact(ctx, answer.Header.Revision)
		}
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil
		}
		return err
	})
}

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"pgquorum"
)

const ttl = 15 * time.Second // the default of pgquorum

// A client is what an application does with either side.
type client interface {
	put(ctx context.Context, value string, keys ...string) error
	count(prefix string) int
	// follow loads all keys, and later passes on the value of the key "flag" after each change.
	follow(prefix string, changed func(string))
	register(address string)
	// contender returns a function that works under a lock, and fails if that or its place is lost.
	contender(name string) func(work func(context.Context)) error
}

func connect(urls ...string) client {
	if *side == "pg_quorum" {
		return quorumClient{must(pgquorum.Open(urls...))}
	}
	return etcdClient{must(etcd.New(etcd.Config{
		Endpoints: urls,
		TLS:       &tls.Config{InsecureSkipVerify: true}, // as sslmode=require
		Logger:    zap.NewNop(),
		// By default it would not notice a dead machine.  gRPC allows no shorter time between pings.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 2 * time.Second,
		DialOptions:          []grpc.DialOption{grpc.WithChainUnaryInterceptor(repeatRefused)},
	}))}
}

// repeatRefused sends a request again that etcd has refused, without effect, because its apply is behind.
func repeatRefused(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	for {
		err := invoke(ctx, method, request, reply, conn, options...)
		if !errors.Is(rpctypes.Error(err), rpctypes.ErrTooManyRequests) {
			return err
		}
		time.Sleep(rand.N(time.Second))
	}
}

type quorumClient struct{ *pgquorum.Client }

func (c quorumClient) put(ctx context.Context, value string, keys ...string) error {
	var ops []pgquorum.Op
	for _, key := range keys {
		ops = append(ops, pgquorum.OpPut(key, value))
	}
	_, err := c.Txn(ctx, nil, ops, nil)
	return err
}

func (c quorumClient) count(prefix string) int {
	return len(must(c.Txn(background, nil, []pgquorum.Op{pgquorum.OpGet(prefix, pgquorum.Prefix())}, nil)).Responses[0].KVs)
}

func (c quorumClient) follow(prefix string, changed func(string)) {
	config := must(c.Config(background, prefix))
	go func(seen int64) {
		for {
			seen = must(config.ChangedSince(background, seen))
			changed(config.Get("flag"))
		}
	}(config.Revision())
}

func (c quorumClient) register(address string) { must(c.Register(background, "fleet", address)) }

func (c quorumClient) contender(name string) func(func(context.Context)) error {
	return func(work func(context.Context)) error {
		return c.Lock(background, name, func(ctx context.Context, _ *pgquorum.Held) error { work(ctx); return nil })
	}
}

type etcdClient struct{ *etcd.Client }

func (c etcdClient) put(ctx context.Context, value string, keys ...string) error {
	var ops []etcd.Op
	for _, key := range keys {
		ops = append(ops, etcd.OpPut(key, value))
	}
	_, err := c.Txn(ctx).Then(ops...).Commit()
	return err
}

func (c etcdClient) count(prefix string) int {
	return len(must(c.Get(background, prefix, etcd.WithPrefix())).Kvs)
}

func (c etcdClient) follow(prefix string, changed func(string)) {
	loaded, values := must(c.Get(background, prefix, etcd.WithPrefix())), map[string]string{}
	for _, kv := range loaded.Kvs {
		values[string(kv.Key)] = string(kv.Value)
	}
	watch := c.Watch(background, prefix, etcd.WithPrefix(), etcd.WithRev(loaded.Header.Revision+1))
	go func() {
		for response := range watch {
			check(response.Err())
			for _, event := range response.Events {
				values[string(event.Kv.Key)] = string(event.Kv.Value)
			}
			changed(values[prefix+"flag"])
		}
	}()
}

func (c etcdClient) session() (*concurrency.Session, error) {
	return concurrency.NewSession(c.Client, concurrency.WithTTL(int(ttl.Seconds())))
}

func (c etcdClient) register(address string) {
	lease := must(c.session()).Lease()
	must(c.Put(background, fmt.Sprint("services/fleet/", lease), address, etcd.WithLease(lease)))
}

func (c etcdClient) contender(name string) func(func(context.Context)) error {
	session := must(c.session())
	return func(work func(context.Context)) error {
		if session.Ctx().Err() != nil {
			next, err := c.session()
			if err != nil {
				return err
			}
			session = next
		}
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(session.Ctx()); err != nil {
			return err
		}
		work(session.Ctx())
		if session.Ctx().Err() != nil {
			return errors.New("the session has ended")
		}
		for err := mutex.Unlock(background); err != nil; err = mutex.Unlock(background) {
			log.Print(err)
		}
		return nil
	}
}

/*
 * service.go - members that are restarted, and users.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/go/service.go
 */
package main

import (
	"context"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// create makes a key once, however often it must be tried.
func create(c *clientv3.Client, key string) {
	ok("a write while a member is down, or just was: "+key, until(func() bool {
		_, err := c.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).Then(clientv3.OpPut(key, "x")).Commit()
		return err == nil
	}))
}

// restarts stops and starts all members in turn, so every connection is lost at least once.
func restarts(c *clientv3.Client) {
	mine, stop := context.WithCancel(ctx)
	defer stop()
	session := must(concurrency.NewSession(c, concurrency.WithTTL(60)))
	mutex := concurrency.NewMutex(session, "held")
	must(0, mutex.Lock(ctx))
	watch := c.Watch(mine, "r/", clientv3.WithPrefix())

	var expected []string
	for number := range endpoints {
		for _, action := range []string{"stop", "start"} {
			member(action, number+1)
			key := fmt.Sprintf("r/%d/%s", number+1, action)
			create(c, key)
			expected = append(expected, "PUT:"+key+"=x")
		}
	}
	equal("a watch reports each change once", changes(watch, len(expected)), strings.Join(expected, " "))
	select {
	case <-session.Done():
		ok("a session lives on", false)
	default:
		held := must(c.Txn(ctx).If(mutex.IsOwner()).Commit())
		ok("a session lives on, and its mutex is locked", held.Succeeded)
	}
	must(0, session.Close())
}

func users(c *clientv3.Client, secure []string) {
	must(c.RoleAdd(ctx, "root"))
	must(c.RoleAdd(ctx, "reader"))
	must(c.RoleGrantPermission(ctx, "reader", "u/", clientv3.GetPrefixRangeEnd("u/"), clientv3.PermissionType(clientv3.PermRead)))
	must(c.UserAdd(ctx, "root", "of-root"))
	must(c.UserAdd(ctx, "alice", "of-alice"))
	must(c.UserGrantRole(ctx, "root", "root"))
	must(c.UserGrantRole(ctx, "alice", "reader"))
	_, err := c.UserAdd(ctx, "alice", "x")
	fails("error: the user exists", err, rpctypes.ErrUserAlreadyExist)
	_, err = c.UserGet(ctx, "bob")
	fails("error: user not found", err, rpctypes.ErrUserNotFound)
	_, err = c.RoleGet(ctx, "writer")
	fails("error: role not found", err, rpctypes.ErrRoleNotFound)
	must(c.AuthEnable(ctx))

	_, err = c.Get(ctx, "u/a")
	fails("error: no user", err, rpctypes.ErrUserEmpty)
	_, err = connect(login("root", "wrong"))
	fails("error: wrong password", err, rpctypes.ErrAuthFailed)

	root, alice := must(connect(login("root", "of-root"))), must(connect(login("alice", "of-alice")))
	defer root.Close()
	defer alice.Close()
	first := must(root.Put(ctx, "u/a", "1")).Header.Revision
	equal("root writes, alice reads", contents(must(alice.Get(ctx, "u/a"))), "u/a=1")
	equal("and watches", changes(alice.Watch(ctx, "u/a", clientv3.WithRev(first)), 1), "PUT:u/a=1")
	_, err = alice.Put(ctx, "u/a", "2")
	fails("error: permission denied", err, rpctypes.ErrPermissionDenied)
	response := <-alice.Watch(ctx, "other")
	ok("error: a watch without permission", response.Canceled && response.Err() != nil, response)

	// A new password makes tokens invalid, even if it is the old one.
	must(root.UserChangePassword(ctx, "alice", "of-alice"))
	equal("a client whose token is invalid authenticates again", contents(must(alice.Get(ctx, "u/a"))), "u/a=1")

	if len(secure) == 2 {
		_, err = connect(func(config *clientv3.Config) {
			config.Endpoints, config.TLS = secure[:1], trust(secure[1])
			login("root", "wrong")(config)
		})
		fails("error: wrong password, by TLS", err, rpctypes.ErrAuthFailed)
		tls := must(connect(func(config *clientv3.Config) {
			config.Endpoints, config.TLS = secure[:1], trust(secure[1])
			login("root", "of-root")(config)
		}))
		defer tls.Close()
		must(tls.Put(ctx, "u/a", "3"))
		equal("a user by TLS", contents(must(tls.Get(ctx, "u/a"))), "u/a=3")
	}
	must(root.AuthDisable(ctx))
	equal("without users again", must(c.Get(ctx, "u/a")).Count, 1)
}

/*
 * main.go - test a cluster through etcd's Go client.
 *
 *	client ENDPOINT,... [TLS-ENDPOINT CA-FILE]
 *
 * Prints TAP.  t/lib/ClientPrograms.pm describes how the test that runs this program
 * stops and starts members for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/go/main.go
 */
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var endpoints []string

func connect(change func(*clientv3.Config)) (*clientv3.Client, error) {
	config := clientv3.Config{
		Endpoints:   endpoints,
		DialTimeout: limit,
		Logger:      zap.NewNop(),
	}
	if change != nil {
		change(&config)
	}
	return clientv3.New(config)
}

func login(name, password string) func(*clientv3.Config) {
	return func(config *clientv3.Config) {
		config.Username, config.Password = name, password
	}
}

func trust(file string) *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(must(os.ReadFile(file)))
	return &tls.Config{RootCAs: pool}
}

func main() {
	endpoints = strings.Split(os.Args[1], ",")

	c := must(connect(nil))
	part("keys", func() { keys(c) })
	part("transactions", func() { transactions(c) })
	part("watches", func() { watches(c) })
	part("leases", func() { leases(c) })
	part("concurrency", func() { locks(c); elections(c); memory(c) })
	part("leasing", func() { cached(c) })
	part("mirror", func() { mirrored(c) })
	part("restarts", func() { restarts(c) })
	part("users", func() { users(c, os.Args[2:]) })
	c.Close()

	fmt.Printf("1..%d\n", count)
	if failed {
		os.Exit(1)
	}
}

/*
 * tap.go - results in TAP, and requests to the test that runs this program.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/go/tap.go
 */
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"time"
)

// How long anything may take that should happen soon.
const limit = 60 * time.Second

var (
	ctx    context.Context // of the calls of the present part
	count  int
	failed bool
	stdin  = bufio.NewReader(os.Stdin)
)

func ok(name string, passed bool, words ...any) {
	count++
	if passed {
		fmt.Printf("ok %d - %s\n", count, name)
		return
	}
	failed = true
	fmt.Printf("not ok %d - %s\n# %s\n", count, name,
		strings.ReplaceAll(fmt.Sprint(words...), "\n", "\n# "))
}

// equal compares the printed forms, so that []byte and string can be mixed.
func equal(name string, got, expected any) {
	a, b := fmt.Sprintf("%v", got), fmt.Sprintf("%v", expected)
	ok(name, a == b, "got ", a, ", expected ", b)
}

func fails(name string, err, expected error) {
	ok(name, errors.Is(err, expected), "got ", err, ", expected ", expected)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// part runs a group of checks.  An error that they do not expect ends only this group.
func part(name string, checks func()) {
	var cancel context.CancelFunc
	ctx, cancel = context.WithTimeout(context.Background(), 2*limit)
	defer cancel()
	defer func() {
		if err := recover(); err != nil {
			ok(name+" runs to its end", false, err, "\n", string(debug.Stack()))
		}
	}()
	checks()
}

// member has the test stop or start a member or expire leases, and returns when that is done.
func member(action string, number int) {
	fmt.Printf("%s %d\n", action, number)
	must(stdin.ReadString('\n'))
}

func until(condition func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if condition() {
			return true
		}
	}
	return false
}

package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A door is one of the two interfaces of a member, as an application uses it.
type door interface {
	// put gives the keys this value, atomically.  Several keys must be new ones.
	put(ctx context.Context, value string, keys ...string) error
	// putLeased writes new keys with a lease of their own.
	putLeased(ctx context.Context, ttl time.Duration, keys ...string) error
	// putIfAllExist compares each key below the prefix.
	putIfAllExist(ctx context.Context, prefix, key string) error
	remove(ctx context.Context, prefix string) (int, error)
	get(ctx context.Context, key string) error
	// list reads all keys below the prefix, and counts those that it gets.
	list(ctx context.Context, prefix string, shape listShape) (int, error)
	// lock takes a free lock, and returns the function that renews it.  Both can fail with errLost.
	lock(ctx context.Context, name string, ttl time.Duration) (func(context.Context) error, error)
	// sessionLock takes a lock that is renewed without the application.  The function gives it up.
	sessionLock(name string, ttl time.Duration) func(context.Context) error

	// isRefusal tells whether the error promises that a write is not carried out.
	isRefusal(err error) bool
	mostKeys() int
}

// A listShape says which of the keys a list returns.
type listShape string

const (
	whole    listShape = "whole"
	sorted   listShape = "sorted"   // the first ten, by value
	filtered listShape = "filtered" // none, because of a bound on their revisions

	sortedKeys     = 10
	futureRevision = 1 << 60
)

var errLost = errors.New("the lock is lost")

// A dialer makes the connections of a door.
type dialer func(ctx context.Context, network, address string) (net.Conn, error)

var fastLine dialer = new(net.Dialer).DialContext

// slowLine makes connections that each read so many bytes a second.
func slowLine(rate int) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := fastLine(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return slowConn{conn, rate}, nil
	}
}

type slowConn struct {
	net.Conn
	rate int
}

func (c slowConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer[:min(len(buffer), c.rate/20)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(c.rate))
	return n, err
}

// openDoor returns SQL if the flags give access to it, and otherwise etcd's API, for so many callers.
func openDoor(callers int, dial dialer) door {
	if *conninfo != "" {
		return openSQL(callers, dial)
	}
	return openAPI(min(callers, mostConnections), dial)
}

// openBoth returns the interfaces that the flags give access to, by their names.
func openBoth(sessions int) map[string]door {
	doors := map[string]door{"API": openAPI(1, fastLine)}
	if *conninfo != "" {
		doors["SQL"] = openSQL(sessions, fastLine)
	}
	return doors
}

func randomText(length int) string {
	bytes := make([]byte, length)
	must(rand.Read(bytes))
	return base64.StdEncoding.EncodeToString(bytes)[:length]
}

// newKeys returns keys that are spread over the prefix.
func newKeys(prefix string, count int) []string {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = prefix + rand.Text()
	}
	return keys
}

// together calls a function so many times at once, and waits for all.
func together(count int, call func(number int)) {
	var calls sync.WaitGroup
	for number := range count {
		calls.Go(func() { call(number) })
	}
	calls.Wait()
}

// provide writes keys below the prefix, unless an earlier round has left them.
func provide(prefix string, count, bytes int) {
	api := openAPI(1, fastLine)
	if api.count(prefix) == count {
		return
	}
	value, batch := randomText(bytes), min(api.mostKeys(), 1_000_000/bytes)
	var next atomic.Int64
	together(4, func(int) {
		for {
			end := int(next.Add(int64(batch)))
			var keys []string
			for i := end - batch; i < min(end, count); i++ {
				keys = append(keys, fmt.Sprintf("%s%08d", prefix, i))
			}
			if len(keys) == 0 {
				return
			}
			insist(func(ctx context.Context) error { return api.put(ctx, value, keys...) })
		}
	})
}

// insist repeats a call that prepares or checks a measurement, for at most two minutes.
func insist(call func(context.Context) error) {
	ctx, cancel := context.WithTimeout(background, 2*time.Minute)
	defer cancel()
	err := call(ctx)
	for err != nil && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
		err = call(ctx)
	}
	check(err)
}

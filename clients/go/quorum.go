// Package pgquorum provides keys, watches, locks, leaders, configuration and
// service discovery with pg_quorum.
//
// clients/README.md in pg_quorum's repository describes the guarantees, and gives the reasons for the
// times and for the order of the calls.
package pgquorum

// This file has the client: its state, its constructors and Close.
//
// The client sends everything through the SQL function quorum.poll().  What it holds or waits for is an item
// (item.go), and one statement has many of them (poller.go).  A request without items, such as a transaction, is a
// call (call.go).  A state machine (internal/machine) decides what is sent when and where, and engine.go has the
// connections (connections.go) do that.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"pgquorum/internal/machine"
)

const (
	defaultRetryTimeout = 30 * time.Second
	// closeTimeout is how long a Close waits until its keys are removed from the store.
	closeTimeout = 5 * time.Second
)

// A Client is safe for concurrent use.  Change its fields only before the first call.
type Client struct {
	// Name appears in quorum.locks: host:pid by default.
	Name string
	// Timeout is for how long calls that do not wait for a lock try in an outage: 30 seconds by default.
	Timeout time.Duration
	// Logger gets the errors that the client handles itself.
	Logger *slog.Logger
	// LearnMembers lets the client use members that it was not given, but has heard of: true by default.
	LearnMembers bool

	// lifetime ends at Close.  Its cause is the error of all later calls.
	lifetime    context.Context
	endLifetime context.CancelCauseFunc

	// mutex protects the fields below, and all items and calls.
	mutex       sync.Mutex
	machine     *machine.Machine // nil before the first call
	stepTimer   *time.Timer      // for the machine's next step
	members     memberList
	connections map[machine.ConnectionID]*connection
	keyspace    keyspace
	poller      poller
	calls       map[machine.CallID]*call
	lastCallID  machine.CallID
}

func newClient(members []*member) *Client {
	host, _ := os.Hostname()
	c := &Client{
		Name:         fmt.Sprintf("%s:%d", host, os.Getpid()),
		Timeout:      defaultRetryTimeout,
		Logger:       slog.Default(),
		LearnMembers: true,
		members:      newMemberList(members),
		connections:  map[machine.ConnectionID]*connection{},
		calls:        map[machine.CallID]*call{},
	}
	c.lifetime, c.endLifetime = context.WithCancelCause(context.Background())
	c.poller = poller{client: c, items: map[machine.ItemID]*item{}, waiters: waiters{}}
	c.stepTimer = time.AfterFunc(forever, func() { c.withMutex(func() {}) })
	c.stepTimer.Stop()
	return c
}

// New returns a client that uses the application's pool.  With nil, all its calls fail.
func New(pool *pgxpool.Pool) *Client {
	c := newClient(poolMembers(pool))
	if pool == nil {
		c.endLifetime(errors.New("the client has no pool"))
	}
	return c
}

// Open returns a client for members or proxies, each given as host, host:port, URL or connection string.
// Without any, it uses PGHOST and so on.  The client connects at its first call, so Open fails only if it
// cannot parse a member.
func Open(members ...string) (*Client, error) {
	given, err := parseMembers(members)
	if err != nil {
		return nil, err
	}
	return newClient(given), nil
}

// Close ends all background work, and removes the client's waiters, registrations and confirmations.  It waits
// at most five seconds for that.  A lock that is held counts as lost, and is released when its work has ended.
func (c *Client) Close() {
	var leaving []*item
	var connections []*connection
	c.withMutex(func() {
		c.endLifetime(fmt.Errorf("the client is %w", ErrClosed))
		connections = slices.Collect(maps.Values(c.connections))
		for _, it := range c.poller.items {
			protectsWork := it.working && !it.Leave
			if protectsWork {
				it.pause()
			} else {
				it.leave()
				leaving = append(leaving, it)
			}
		}
	})

	giveUpAt := time.Now().Add(closeTimeout)
	for _, it := range leaving {
		it.awaitEnd(time.Until(giveUpAt))
	}
	// The process may end next, and a server logs each connection that was not ended in order.
	giveUpAt = earlier(giveUpAt, time.Now().Add(disconnectTimeout))
	for _, conn := range connections {
		select {
		case <-conn.done:
		case <-time.After(time.Until(giveUpAt)):
		}
	}
}

// uniqueName returns the client's name with a random suffix, for one acquisition, registration or confirmation.
func (c *Client) uniqueName() string {
	return c.Name + "#" + rand.Text()[:16]
}

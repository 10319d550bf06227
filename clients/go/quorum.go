// Package pgquorum provides keys, watches, locks, leaders, configuration and
// service discovery with pg_quorum.
//
// clients/README.md in pg_quorum's repository describes the guarantees, and gives the reasons for the
// times and for the order of the calls.
package pgquorum

// This file has the client: its state, its constructors and Close.
//
// The client sends everything through the SQL function quorum.poll().  What it holds or waits for is an item
// (item.go), and a poller (poller.go) sends many items in one statement.  A request without items, such as a
// transaction, is a call (call.go).  Both end in exchange.go, which borrows a connection from a source (source.go).

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	defaultRetryTimeout = 30 * time.Second
	// closeTimeout is how long a Close waits until its keys are removed from the store.
	closeTimeout = 5 * time.Second
	// memberStatementSlots is how many calls and loads run at a time on the client's own connections.
	memberStatementSlots = 2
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

	source   source
	keyspace keyspace
	// statementSlots is a semaphore for all statements but the poller's, so that a connection is left for renewals.
	statementSlots chan struct{}
	// lifetime ends at Close.  Its cause is the error of all later calls.
	lifetime    context.Context
	endLifetime context.CancelCauseFunc

	// mutex protects the fields below, both pollers, and all items.
	mutex        sync.Mutex
	poller       *poller
	loader       *poller // has the watchers that are far behind, and fetches large pages for them
	lastItemID   uint32
	seenRevision int64 // of the last response to a poll
}

// newClient returns a client that still lacks its source.
func newClient() *Client {
	host, _ := os.Hostname()
	c := &Client{
		Name:           fmt.Sprintf("%s:%d", host, os.Getpid()),
		Timeout:        defaultRetryTimeout,
		Logger:         slog.Default(),
		LearnMembers:   true,
		statementSlots: make(chan struct{}, memberStatementSlots),
	}
	c.lifetime, c.endLifetime = context.WithCancelCause(context.Background())
	c.poller = newPoller(c)
	c.loader = newLoader(c)
	return c
}

// New returns a client that uses the application's pool.  With nil, all its calls fail.
func New(pool *pgxpool.Pool) *Client {
	c := newClient()
	c.source = &poolSource{pool: pool}
	if pool == nil {
		c.endLifetime(errors.New("the client has no pool"))
		return c
	}
	slots := max(1, pool.Stat().MaxConns()-1)
	c.statementSlots = make(chan struct{}, slots)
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
	c := newClient()
	c.source = newMemberSource(given, c.poller.onNotification)
	return c, nil
}

// Close ends all background work, and removes the client's waiters, registrations and confirmations.  It waits
// at most five seconds for that.  A lock that is held counts as lost, and is released when its work has ended.
func (c *Client) Close() {
	c.endLifetime(fmt.Errorf("the client is %w", ErrClosed))

	var leaving []*item
	c.withMutex(func() {
		for _, it := range slices.Concat(c.poller.items, c.loader.items) {
			protectsWork := it.working && !it.Leave
			if !protectsWork {
				it.leave()
				leaving = append(leaving, it)
			}
		}
	})

	giveUpAt := time.Now().Add(closeTimeout)
	for _, it := range leaving {
		it.awaitEnd(time.Until(giveUpAt))
	}
	c.source.close()
}

// withMutex calls f with the client's mutex held.
func (c *Client) withMutex(f func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	f()
}

// withoutMutex releases the client's mutex, which the caller holds, for as long as f runs.
func (c *Client) withoutMutex(f func()) {
	c.mutex.Unlock()
	defer c.mutex.Lock()
	f()
}

// uniqueName returns the client's name with a random suffix, to identify one acquisition or registration.
func (c *Client) uniqueName() string {
	return c.Name + "#" + rand.Text()[:16]
}

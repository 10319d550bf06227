// Package pgquorum provides keys, watches, locks, leaders, configuration and
// service discovery with pg_quorum.
//
// clients/README.md in pg_quorum's repository describes the guarantees, and gives the reasons for the
// times and for the order of the calls.
package pgquorum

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
	reply   = 5 * time.Second // for a login or a call
	grace   = time.Second     // for which a cancelled call waits until the store has forgotten it
	forever = 100 * 365 * 24 * time.Hour
)

var never = time.Now().Add(forever)

// A Client is safe for concurrent use.  Change its fields only before the first call.
type Client struct {
	// Name appears in quorum.locks: host:pid by default.
	Name string
	// Timeout is for how long calls that do not wait for a lock try in an outage: 30 seconds by default.
	Timeout time.Duration
	// Logger gets the errors that the client handles itself.
	Logger *slog.Logger

	source   source
	keyspace keyspace
	turns    chan struct{} // limits calls and loads, so that a connection is left for renewals
	life     context.Context
	end      context.CancelCauseFunc

	mutex        sync.Mutex // for the rest, and for all entries
	loop, loader *loop
	lastID       uint32
	seen         int64
}

func newClient() *Client {
	host, _ := os.Hostname()
	c := &Client{
		Name:    fmt.Sprintf("%s:%d", host, os.Getpid()),
		Timeout: 30 * time.Second,
		Logger:  slog.Default(),
		turns:   make(chan struct{}, 2),
	}
	c.keyspace.isForeign = map[*member]bool{}
	c.life, c.end = context.WithCancelCause(context.Background())
	c.loop, c.loader = newLoop(c, false), newLoop(c, true)
	return c
}

// New returns a client that uses the application's pool.  With nil, all its calls fail.
func New(pool *pgxpool.Pool) *Client {
	c := newClient()
	c.source = &poolSource{pool: pool}
	if pool == nil {
		c.end(errors.New("the client has no pool"))
	} else {
		c.turns = make(chan struct{}, max(1, pool.Stat().MaxConns()-1))
	}
	return c
}

// Open returns a client for members or proxies, each given as host, host:port, URL or connection string.
// Without any, it uses PGHOST and so on.  The client connects at its first call.
func Open(members ...string) (*Client, error) {
	list, err := parseMembers(members)
	if err != nil {
		return nil, err
	}
	c := newClient()
	c.source = &memberSource{list: list, current: list[0], notify: c.loop.notify, freed: make(chan struct{})}
	return c, nil
}

// Close ends all background work, and removes the client's waiters, registrations and confirmations.  It waits
// at most five seconds for that.  A lock that is held counts as lost, and is released when its work has ended.
func (c *Client) Close() {
	c.end(fmt.Errorf("the client is %w", ErrClosed))
	var leaving []*entry
	c.locked(func() {
		for _, e := range slices.Concat(c.loop.entries, c.loader.entries) {
			if !e.working || e.Leave {
				e.leave()
				leaving = append(leaving, e)
			}
		}
	})
	until := time.Now().Add(reply)
	for _, e := range leaving {
		e.awaitEnd(time.Until(until))
	}
	c.source.close()
}

func (c *Client) locked(f func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	f()
}

func (c *Client) uniqueName() string { return c.Name + "#" + rand.Text()[:16] }

// within returns a context that also ends with another one.
func within(ctx, other context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	if other.Err() != nil {
		cancel(context.Cause(other))
	}
	return ctx, func() { stop(); cancel(nil) }
}

// sleep returns false if the context has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

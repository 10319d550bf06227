// Package pgquorum provides locks, leaders, configuration and service discovery with pg_quorum.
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
	mathrand "math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	reply   = 5 * time.Second // for a statement that does not wait
	forever = 100 * 365 * 24 * time.Hour

	onceSQL = "SELECT quorum.once($1::bytea, $2::interval, $3::text)"
)

var (
	// ErrLost means that another holder may have the lock.
	ErrLost = errors.New("lock is no longer held")
	// ErrBusy means that others have held the lock for as long as [Wait] allows.
	ErrBusy = errors.New("lock is held by others")
	// ErrClosed means that the client or the configuration is closed.
	ErrClosed = errors.New("closed")

	transientStates = regexp.MustCompile("^($|08|57|25006|40001|40P01|53300)")
	refusalStates   = regexp.MustCompile("^(28|3D000|42501)") // of a login
	unknownStates   = regexp.MustCompile("^($|08|57|XX)")
)

// Error is the failure of a call.
type Error struct {
	// Unless MaybeExecuted is true, the call had no effect and will have none.
	MaybeExecuted bool
	// SQLState is empty if the server has not answered.
	SQLState string
	Err      error

	refusedBy *pgxpool.Pool // the member that has refused the login
}

func (e *Error) Error() string { return "pg_quorum: " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

func sqlState(err error) string {
	var server *pgconn.PgError
	if errors.As(err, &server) {
		return server.Code
	}
	return ""
}

// ReasonOf returns the stable word for an error of pg_quorum, from an error of this package or of pgx.
// It is empty for other errors.
func ReasonOf(err error) string {
	var server *pgconn.PgError
	// A real constraint has a schema.
	if errors.As(err, &server) && server.SchemaName == "" {
		return server.ConstraintName
	}
	return ""
}

func refusesToken(err error) bool {
	if reason := ReasonOf(err); reason != "" {
		return reason == "stale_token"
	}
	// Before 1.2.0, servers gave no reasons.
	return sqlState(err) == "40001"
}

// An Option changes a default of the calls that its comment names.
type Option func(*options)

type options struct {
	ttl, wait, keep time.Duration
	topic           string
	healthy         func(context.Context) error
}

// TTL is for how long a lock or a registration outlasts a process that has died: 15 seconds by default.
func TTL(d time.Duration) Option { return func(o *options) { o.ttl = d } }

// Wait limits for how long Lock, Semaphore and Leader wait for other holders.  With 0 they do not wait.
func Wait(d time.Duration) Option { return func(o *options) { o.wait = d } }

// Keep is for how long Once remembers a key: seven days by default.
func Keep(d time.Duration) Option { return func(o *options) { o.keep = d } }

// Confirm makes Config confirm each snapshot, for quorum.wait_confirmed with this topic.
func Confirm(topic string) Option { return func(o *options) { o.topic = topic } }

// Healthy makes Register list the instance only while the check returns nil.
func Healthy(check func(context.Context) error) Option { return func(o *options) { o.healthy = check } }

func collect(list []Option) options {
	o := options{ttl: 15 * time.Second, wait: forever, keep: 7 * 24 * time.Hour}
	for _, option := range list {
		option(&o)
	}
	return o
}

// step is the time between renewals.  The server raises a TTL to two seconds.
func (o options) step() time.Duration { return max(o.ttl, 2*time.Second) / 5 }

// A Client is safe for concurrent use.  Change its fields only before the first call.
type Client struct {
	// Name appears in quorum.locks: host:pid by default.
	Name string
	// Timeout is for how long Once, Config and Register try in an outage: 30 seconds by default.
	Timeout time.Duration
	// Logger gets the errors that the client handles itself.
	Logger *slog.Logger

	pools     []*pgxpool.Pool
	ownsPools bool
	current   atomic.Int32
	life      context.Context
	end       context.CancelCauseFunc
}

// New returns a client that uses the application's pool.
func New(pool *pgxpool.Pool) *Client {
	host, _ := os.Hostname()
	c := &Client{
		Name:    fmt.Sprintf("%s:%d", host, os.Getpid()),
		Timeout: 30 * time.Second,
		Logger:  slog.Default(),
		pools:   []*pgxpool.Pool{pool},
	}
	c.life, c.end = context.WithCancelCause(context.Background())
	return c
}

// Open returns a client for members or proxies, each given as host, host:port, URL or connection string.
// Without any, it uses PGHOST and so on.  The client connects at its first call.
func Open(members ...string) (*Client, error) {
	c := New(nil)
	c.pools, c.ownsPools = nil, true
	if len(members) == 0 {
		members = []string{""}
	}
	for _, member := range members {
		if member != "" && !strings.Contains(member, "://") && !strings.Contains(member, "=") {
			member = "postgresql://" + member
		}
		var pool *pgxpool.Pool
		config, err := pgxpool.ParseConfig(member)
		if err == nil {
			config.MaxConns = 10000 // a renewal must not queue behind calls that wait
			config.ConnConfig.ConnectTimeout = reply
			pool, err = pgxpool.NewWithConfig(c.life, config)
		}
		if err != nil {
			c.Close()
			return nil, err
		}
		c.pools = append(c.pools, pool)
	}
	return c, nil
}

// Close ends all background work.  Locks that are still held count as lost, and expire.
func (c *Client) Close() {
	c.end(fmt.Errorf("the client is %w", ErrClosed))
	if c.ownsPools {
		for _, pool := range c.pools {
			go pool.Close() // it would wait for a server that hangs
		}
	}
}

// Once returns true to one caller, and false to all others until the time of [Keep] is over.
func (c *Client) Once(ctx context.Context, key string, opts ...Option) (first bool, err error) {
	caller := c.uniqueName()
	err = c.retry(ctx, c.Timeout, func(ctx context.Context) error {
		return c.call(ctx, reply, into(&first), onceSQL, []byte(key), collect(opts).keep, caller)
	})
	return first, err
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

func into(target any) func(pgx.Rows) error {
	return func(row pgx.Rows) error { return row.Scan(target) }
}

// call tries once, and passes each row to scan.  After a failure, the next call goes to the next member.
func (c *Client) call(ctx context.Context, limit time.Duration, scan func(pgx.Rows) error, sql string, args ...any) error {
	index := c.current.Load()
	attempt, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, err := c.pools[index].Acquire(attempt)
	if err == nil {
		defer conn.Release()
		// This mode prepares nothing.  rows.Err() has the error of Query too.
		rows, _ := conn.Query(attempt, sql, append([]any{pgx.QueryExecModeExec}, args...)...)
		for err == nil && rows.Next() {
			if scan != nil {
				err = scan(rows)
			}
		}
		rows.Close()
		if err = rows.Err(); err == nil {
			return nil
		}
		_ = conn.Conn().Close(attempt)
	}
	state := sqlState(err)
	var refusedBy *pgxpool.Pool
	if conn == nil && refusalStates.MatchString(state) {
		refusedBy = c.pools[index]
	}
	switch {
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case attempt.Err() != nil:
		// not DeadlineExceeded, which would blame the caller's context
		err = fmt.Errorf("timeout: no reply in %v", limit)
		fallthrough
	case refusedBy != nil || transientStates.MatchString(state):
		if c.current.CompareAndSwap(index, (index+1)%int32(len(c.pools))) && c.ownsPools {
			c.pools[index].Reset()
		}
	}
	return &Error{conn != nil && unknownStates.MatchString(state) && state != "57P03", state, err, refusedBy}
}

// retry repeats after transient errors for some time, and until each member has had its turn.
// One member may lack a role for a while, so a refused login is final only when all have refused it.
func (c *Client) retry(ctx context.Context, patience time.Duration, attempt func(context.Context) error) error {
	ctx, cancel := within(ctx, c.life)
	defer cancel()
	start, maybeExecuted := time.Now(), false
	refusers := map[*pgxpool.Pool]bool{}
	for failures := 1; ; failures++ {
		var failure *Error
		err := attempt(ctx)
		if !errors.As(err, &failure) {
			return err
		}
		maybeExecuted = maybeExecuted || failure.MaybeExecuted
		failure.MaybeExecuted = maybeExecuted
		transient := transientStates.MatchString(failure.SQLState)
		if failure.refusedBy != nil {
			refusers[failure.refusedBy] = true
			transient = len(refusers) < len(c.pools)
		}
		if ctx.Err() != nil || !transient || time.Since(start) >= patience && failures > len(c.pools) {
			return err
		}
		c.Logger.Warn("trying again", "error", err)
		pause := time.Duration(min(failures, 10)) * 50 * time.Millisecond
		if !sleep(ctx, pause+mathrand.N(pause)) {
			failure.Err = fmt.Errorf("%w, after: %w", context.Cause(ctx), failure.Err)
			return err
		}
	}
}

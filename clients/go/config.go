package pgquorum

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
)

const (
	configWait = 5 * time.Second

	loadSQL = `SELECT r, key, value FROM quorum.revision() r
		LEFT JOIN quorum.range($1::bytea, prefix => true, revision => r) ON true`
	changesSQL = `SELECT r, key, value FROM quorum.revision() r
		LEFT JOIN quorum.history($1::bytea, prefix => true, since => $2::bigint, until => r) ON true
		ORDER BY mod_revision`
	waitSQL    = "SELECT 1 FROM quorum.wait($1::bytea, prefix => true, since => $2::bigint, timeout => $3::interval) LIMIT 1"
	confirmSQL = "SELECT quorum.confirm($1::text, $2::text, $3::bigint)"
)

// A Snapshot has the keys below a prefix, without the prefix, at one revision.  Do not change it.
type Snapshot struct {
	Values   map[string]string
	Revision int64

	replaced chan struct{}
}

// A Config follows the keys below a prefix.  It is safe for concurrent use.
type Config struct {
	client   *Client
	prefix   []byte
	topic    string
	since    int64 // the revision up to which all changes are known; 0: read all keys
	snapshot atomic.Pointer[Snapshot]
	verified atomic.Pointer[time.Time]
	life     context.Context
	end      context.CancelCauseFunc
}

// Config reads the keys below a prefix, and follows them until Close.  ctx limits only the first read.
func (c *Client) Config(ctx context.Context, prefix string, opts ...Option) (*Config, error) {
	f := &Config{client: c, prefix: []byte(prefix), topic: collect(opts).topic}
	if err := c.retry(ctx, c.Timeout, f.read); err != nil {
		return nil, err
	}
	f.life, f.end = context.WithCancelCause(c.life)
	go f.follow()
	return f, nil
}

// Get returns the value of a key, or "" if there is none.
func (f *Config) Get(key string) string { return f.Snapshot().Values[key] }

// Values returns all values, sorted.
func (f *Config) Values() []string { return slices.Sorted(maps.Values(f.Snapshot().Values)) }

// Snapshot returns all keys at one revision, for a decision that depends on several.
func (f *Config) Snapshot() *Snapshot { return f.snapshot.Load() }

// Age is how old the keys may be: they have every change that was committed longer ago.
func (f *Config) Age() time.Duration { return time.Since(*f.verified.Load()) }

// Changed waits until the keys or values differ from those of a snapshot, and returns the new one.
func (f *Config) Changed(ctx context.Context, seen *Snapshot) (*Snapshot, error) {
	for {
		current := f.Snapshot()
		if !maps.Equal(current.Values, seen.Values) {
			return current, nil
		}
		select {
		case <-current.replaced:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-f.life.Done():
			return nil, context.Cause(f.life)
		}
	}
}

// Close stops following.  The keys stay, and their age grows.
func (f *Config) Close() { f.end(fmt.Errorf("the configuration is %w", ErrClosed)) }

func (f *Config) read(ctx context.Context) error {
	old, sent := f.Snapshot(), time.Now()
	next := &Snapshot{replaced: make(chan struct{})}
	sql, args := changesSQL, []any{f.prefix, f.since}
	if f.since == 0 {
		sql, args, next.Values = loadSQL, args[:1], map[string]string{}
	}
	f.since = 0
	err := f.client.call(ctx, reply, func(row pgx.Rows) error {
		var key, value []byte
		if err := row.Scan(&next.Revision, &key, &value); err != nil || key == nil {
			return err
		}
		if next.Values == nil {
			next.Values = maps.Clone(old.Values)
		}
		if name := key[len(f.prefix):]; value != nil && utf8.Valid(name) && utf8.Valid(value) {
			next.Values[string(name)] = string(value)
		} else {
			delete(next.Values, string(name))
		}
		return nil
	}, sql, args...)
	if err != nil {
		return err
	}
	if next.Values != nil {
		f.snapshot.Store(next)
		if old != nil {
			close(old.replaced)
		}
	}
	f.verified.Store(&sent)
	if f.topic != "" {
		if err := f.client.call(ctx, reply, nil, confirmSQL, f.topic, f.client.Name, f.Snapshot().Revision); err != nil {
			return err
		}
	}
	f.since = next.Revision
	return nil
}

func (f *Config) follow() {
	for f.life.Err() == nil {
		var err error
		if f.since != 0 {
			err = f.client.call(f.life, configWait+reply, nil, waitSQL, f.prefix, f.since, configWait)
		}
		if err == nil {
			err = f.client.retry(f.life, forever, f.read)
		}
		if err != nil && f.life.Err() == nil {
			f.client.Logger.Warn("reading all keys again", "prefix", string(f.prefix), "error", err)
			f.since = 0
			sleep(f.life, 500*time.Millisecond)
		}
	}
}

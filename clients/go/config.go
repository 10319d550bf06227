package pgquorum

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"
)

const confirmationTTL = 30 * time.Second

// A Snapshot has the keys below a prefix, without the prefix, at one revision.  Do not change it.
type Snapshot struct {
	Values   map[string]string
	Revision int64
}

// A Config follows the keys below a prefix.  It is safe for concurrent use.
type Config struct {
	follower
	values   map[string]string
	revision int64
	snapshot func() *Snapshot // copies the values at its first call

	// These need the client's mutex.
	loading      map[string]string // replaces the values when it is complete
	pending      []wireEvent       // changes them when it is complete
	confirmation *entry
}

// Config reads the keys below a prefix, and follows them until Close.  ctx limits only the first read.
func (c *Client) Config(ctx context.Context, prefix string, opts ...Option) (*Config, error) {
	f := &Config{}
	if topic := collect(opts).topic; topic != "" {
		f.confirmation = leasedKey(topic+"/"+c.Name, "", options{ttl: confirmationTTL})
	}
	what := item{Watch: &watchItem{Key: []byte(prefix), Prefix: true, Latest: true}}
	if err := f.follow(ctx, c, what, f.update, f.entry.tryAgain); err != nil {
		return nil, err
	}
	if f.confirmation != nil {
		if err := c.start(ctx, f.confirmation, c.Timeout); err != nil {
			f.stop("configuration")
			return nil, err
		}
	}
	return f, nil
}

// Get returns the value of a key, or "" if there is none.
func (f *Config) Get(key string) string {
	f.mutex.RLock()
	defer f.mutex.RUnlock()
	return f.values[key]
}

// Values returns all values, sorted.
func (f *Config) Values() []string { return slices.Sorted(maps.Values(f.Snapshot().Values)) }

// Snapshot returns all keys at one revision, for a decision that depends on several.  The first call after
// a change copies them.
func (f *Config) Snapshot() *Snapshot {
	f.mutex.RLock()
	defer f.mutex.RUnlock()
	return f.snapshot()
}

// Revision is that of the current snapshot.
func (f *Config) Revision() int64 {
	f.mutex.RLock()
	defer f.mutex.RUnlock()
	return f.revision
}

// Changed waits until the keys or values differ from those of a snapshot, and returns the new one.
func (f *Config) Changed(ctx context.Context, seen *Snapshot) (*Snapshot, error) {
	var current *Snapshot
	err := f.await(ctx, func() bool {
		current = f.Snapshot()
		return current != seen && !maps.Equal(current.Values, seen.Values)
	})
	if err != nil {
		return nil, err
	}
	return current, nil
}

// ChangedSince waits until [Config.Revision] differs from this one, and returns it.  Unlike Changed, it
// costs the same for any number of keys.
func (f *Config) ChangedSince(ctx context.Context, seen int64) (revision int64, err error) {
	err = f.await(ctx, func() bool { revision = f.Revision(); return revision != seen })
	return revision, err
}

// Close stops following, and removes the confirmation.  The keys stay, and their age grows.
func (f *Config) Close() {
	f.stop("configuration")
	if f.confirmation != nil {
		f.confirmation.close(reply)
	}
}

func (f *Config) update(a *answer) bool {
	if a.Reset {
		f.loading, f.pending = map[string]string{}, nil
	}
	if f.loading != nil {
		f.apply(f.loading, a.Events)
	} else {
		f.pending = append(f.pending, a.Events...)
	}
	if a.More || f.loading == nil && len(f.pending) == 0 {
		return false
	}
	if f.loading != nil {
		f.values = f.loading
	}
	f.apply(f.values, f.pending)
	f.loading, f.pending, f.revision = nil, nil, a.Revision
	f.snapshot = sync.OnceValue(func() *Snapshot { return &Snapshot{maps.Clone(f.values), f.revision} })
	if f.confirmation != nil {
		f.confirmation.Value = strconv.AppendInt(nil, f.revision, 10)
		f.confirmation.sendAt(time.Now())
	}
	f.entry.begin()
	return true
}

func (f *Config) apply(values map[string]string, events []wireEvent) {
	for _, event := range events {
		name := string(event.KV.Key[len(f.entry.Watch.Key):])
		if event.Type != EventDelete && utf8.ValidString(name) && utf8.Valid(event.KV.Value) {
			values[name] = string(event.KV.Value)
		} else {
			delete(values, name)
		}
	}
}

// Configurations: local copies of the keys below a prefix, which follow the store.
//
// The server sends all keys at first, and then their changes.  Either can take several pages, and the application
// sees them only after the last page, so that each snapshot is the state at one revision.

package pgquorum

import (
	"context"
	"maps"
	"runtime"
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
type Config struct{ *configState }

type configState struct {
	watcher

	// These need stateMutex.
	values   map[string]string // is changed in place, so that a change costs the same for any number of keys
	revision int64
	snapshot func() *Snapshot // copies the values at its first call; is replaced at each change

	// These need the client's mutex.  The first two collect the pages before the last one.
	reloaded      map[string]string // will replace the values; nil unless the server is sending all keys
	pendingEvents []wireEvent       // will change the values
	confirmation  *item             // a leased key with the revision as its value; nil without Confirm
}

// Config reads the keys below a prefix, and follows them until Close.  ctx limits only the first read, whose
// failure is an [*Error].  Later failures are logged.
func (c *Client) Config(ctx context.Context, prefix string, opts ...Option) (*Config, error) {
	cfg := &configState{}
	if topic := applyOptions(opts).topic; topic != "" {
		// Under a shared name, one configuration would confirm for another that is behind.
		cfg.confirmation = newLeasedKey(topic+"/"+c.uniqueName(), "", confirmationTTL, renewAutomatically)
	}
	what := itemRequest{Watch: &watchRequest{Key: []byte(prefix), Prefix: true, Latest: true}}
	if err := cfg.start(ctx, c, what, cfg.applyAnswer, cfg.item.retryLater); err != nil {
		return nil, err
	}
	handle := &Config{cfg}
	if cfg.confirmation == nil {
		stopWhenDropped(handle, &cfg.watcher)
		return handle, nil
	}

	// The confirmation starts only now, when the first snapshot has given it a value.  Others see it, so it goes on
	// even if the application drops the handle.
	if err := c.startItem(ctx, cfg.confirmation, c.Timeout); err != nil {
		cfg.stop("configuration")
		return nil, err
	}
	return handle, nil
}

// Get returns the value of a key, or "" if there is none.
func (cfg *Config) Get(key string) string {
	cfg.stateMutex.RLock()
	defer cfg.stateMutex.RUnlock()
	return cfg.values[key]
}

// Values returns all values, sorted.
func (cfg *Config) Values() []string {
	return slices.Sorted(maps.Values(cfg.Snapshot().Values))
}

// Snapshot returns all keys at one revision, for a decision that depends on several.  The first call after
// a change copies them.
func (cfg *Config) Snapshot() *Snapshot {
	cfg.stateMutex.RLock()
	defer cfg.stateMutex.RUnlock()
	return cfg.snapshot()
}

// Revision is that of the current snapshot.
func (cfg *Config) Revision() int64 {
	cfg.stateMutex.RLock()
	defer cfg.stateMutex.RUnlock()
	return cfg.revision
}

// Changed waits until the keys or values differ from those of a snapshot, and returns the new one.  It fails with
// the cause of ctx, or with [ErrClosed].
func (cfg *Config) Changed(ctx context.Context, seen *Snapshot) (*Snapshot, error) {
	defer runtime.KeepAlive(cfg)
	var current *Snapshot
	err := cfg.waitUntil(ctx, func() bool {
		current = cfg.Snapshot()
		return current != seen && !maps.Equal(current.Values, seen.Values)
	})
	if err != nil {
		return nil, err
	}
	return current, nil
}

// ChangedSince waits until [Config.Revision] differs from this one, and returns it.  Unlike Changed, it
// costs the same for any number of keys.  It fails as Changed does.
func (cfg *Config) ChangedSince(ctx context.Context, seen int64) (revision int64, err error) {
	defer runtime.KeepAlive(cfg)
	err = cfg.waitUntil(ctx, func() bool {
		revision = cfg.Revision()
		return revision != seen
	})
	return revision, err
}

// Close stops following, and removes the confirmation.  The keys stay, and their age grows.
func (cfg *Config) Close() {
	cfg.stop("configuration")
	if cfg.confirmation != nil {
		cfg.confirmation.leaveAndWait(closeTimeout)
	}
}

// applyAnswer collects a page, and publishes a new state after the last one.  It is called with the client's mutex
// and stateMutex.
func (cfg *configState) applyAnswer(a *answer) (changed bool) {
	if a.Reset {
		cfg.reloaded = map[string]string{}
		cfg.pendingEvents = nil
	}
	if cfg.reloaded != nil {
		cfg.applyEvents(cfg.reloaded, a.Events)
	} else {
		cfg.pendingEvents = append(cfg.pendingEvents, a.Events...)
	}

	hasChanges := cfg.reloaded != nil || len(cfg.pendingEvents) > 0
	if a.More || !hasChanges {
		return false
	}
	cfg.publish(a.Revision)
	cfg.item.markStarted()
	return true
}

// publish makes the collected pages the current state, and confirms its revision.
func (cfg *configState) publish(revision int64) {
	if cfg.reloaded != nil {
		cfg.values = cfg.reloaded
	}
	cfg.applyEvents(cfg.values, cfg.pendingEvents)
	cfg.reloaded = nil
	cfg.pendingEvents = nil
	cfg.revision = revision
	cfg.snapshot = sync.OnceValue(func() *Snapshot {
		return &Snapshot{Values: maps.Clone(cfg.values), Revision: cfg.revision}
	})

	if cfg.confirmation != nil {
		cfg.confirmation.Value = strconv.AppendInt(nil, revision, 10)
		cfg.confirmation.sendNow()
	}
}

// applyEvents changes a map, whose keys lack the prefix.  A key or value that is not UTF-8 counts as absent.
func (cfg *configState) applyEvents(values map[string]string, events []wireEvent) {
	prefixLength := len(cfg.item.Watch.Key)
	for _, event := range events {
		name := string(event.KV.Key[prefixLength:])
		isText := utf8.ValidString(name) && utf8.Valid(event.KV.Value)
		switch {
		case event.Type == EventDelete:
			delete(values, name)
		case isText:
			values[name] = string(event.KV.Value)
		default:
			delete(values, name)
			cfg.item.client.warn("a key is left out, because its name or value is not UTF-8", "key", string(event.KV.Key))
		}
	}
}

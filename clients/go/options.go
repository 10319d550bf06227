// The options of the client's calls, and their defaults.

package pgquorum

import (
	"context"
	"time"

	"pgquorum/internal/machine"
)

const (
	defaultTTL = 15 * time.Second
	// minTTL is the TTL to which the server raises a shorter one.
	minTTL = 2 * time.Second
)

// An Option changes a default of the calls that its comment names.
type Option func(*options)

// options has a field for each Option.
type options struct {
	ttl     time.Duration
	wait    time.Duration
	keep    time.Duration
	topic   string
	address string
	prefix  bool
	since   *int64
	healthy func(context.Context) error
	held    *Held

	hasTTL, hasHeld bool // the option was given
}

// TTL is for how long a lock or a registration outlasts a process that has died: 15 seconds by default.
// For [Client.With], it is the time after which the keys that a write puts are deleted: never by default.
func TTL(d time.Duration) Option { return func(o *options) { o.ttl, o.hasTTL = d, true } }

// IfHeld gives the writes of [Client.With] the condition that this lock is still held.
func IfHeld(held *Held) Option { return func(o *options) { o.held, o.hasHeld = held, true } }

// Wait limits for how long Lock, Semaphore and Leader wait for other holders.  With 0 they do not wait.
func Wait(d time.Duration) Option { return func(o *options) { o.wait = d } }

// Keep is for how long Once remembers a key: for ever by default.
func Keep(d time.Duration) Option { return func(o *options) { o.keep = d } }

// Confirm makes Config confirm each snapshot, for quorum.wait_confirmed with this topic.
func Confirm(topic string) Option { return func(o *options) { o.topic = topic } }

// Healthy makes Register list the instance only while the check returns nil.
func Healthy(check func(context.Context) error) Option { return func(o *options) { o.healthy = check } }

// Address is what Leader tells those who Observe it.
func Address(address string) Option { return func(o *options) { o.address = address } }

// Prefix makes Delete, Watch, OpGet and OpDelete mean all keys that begin with the key.
func Prefix() Option { return func(o *options) { o.prefix = true } }

// Since makes Watch begin after this revision, and not now.
func Since(revision int64) Option { return func(o *options) { o.since = &revision } }

// applyOptions returns the defaults, as changed by the list.
func applyOptions(list []Option) options {
	o := options{ttl: defaultTTL, wait: forever, keep: forever}
	for _, option := range list {
		option(&o)
	}
	return o
}

// renewalInterval returns the time between two renewals of a key with this TTL.  It is never 0.
func renewalInterval(ttl time.Duration) time.Duration {
	return max(ttl, minTTL) / machine.IntervalsPerTTL
}

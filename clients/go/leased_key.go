// Leased keys: items for a key that lasts while it is renewed.  Registrations and confirmations are such keys.

package pgquorum

import "time"

// A renewalMode says who makes a leased key due again after an answer.
type renewalMode int

const (
	renewAutomatically renewalMode = iota // the item itself, after each renewal interval
	renewOnDemand                         // its owner, by renewNow
)

// newLeasedKey returns an item that has yet to be added.  It starts with its first write.  Each poll that has it
// renews the key, or writes it if it is gone or has another value.  Errors after the start are logged.
func newLeasedKey(key, value string, ttl time.Duration, mode renewalMode) *item {
	it := &item{
		Key:             []byte(key),
		Value:           []byte(value),
		TTL:             milliseconds(ttl),
		renewalInterval: renewalInterval(ttl),
	}
	it.onAnswer = func(_ *answer, sentAt time.Time) {
		it.markStarted()
		if mode == renewAutomatically {
			it.renewAt = later(it.renewAt, sentAt.Add(it.renewalInterval))
		} else if !sentAt.Before(it.renewAt) {
			it.renewAt = time.Time{}
		}
	}
	it.onError = it.retryLater
	return it
}

// renewNow makes a leased key due for a renewal, unless it is so already.  It needs the client's mutex.
func (it *item) renewNow() {
	if it.renewAt.IsZero() {
		it.renewAt = time.Now()
		it.plan()
	}
}

// Leased keys: items for a key that lasts while it is renewed.  Registrations and confirmations are such keys.

package pgquorum

import "time"

// A renewalMode says who makes a leased key due again after an answer.
type renewalMode int

const (
	renewAutomatically renewalMode = iota // the item itself, after each renewal interval
	renewOnDemand                         // its owner, by sendBy
)

// newLeasedKey returns an item that has yet to be added.  It starts with its first write.  Each poll that has it
// renews the key, or writes it if it is gone or has another value.  Errors after the start are logged.
func newLeasedKey(key, value string, ttl time.Duration, mode renewalMode) *item {
	it := &item{
		itemRequest:     itemRequest{Key: []byte(key), Value: []byte(value), TTL: milliseconds(ttl)},
		renewalInterval: renewalInterval(ttl),
	}
	it.onAnswer = func(_ *answer, sentAt time.Time) {
		it.markStarted()
		if mode == renewAutomatically {
			it.sendBy(sentAt.Add(it.renewalInterval))
		}
	}
	it.onError = it.retryLater
	return it
}

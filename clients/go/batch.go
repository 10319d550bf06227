// Which items go into the next poll.  poller.go decides when that is sent.  All of this needs the client's mutex.

package pgquorum

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// These quotas keep a poll short.  What exceeds them stays due for the next one.
const (
	maxWritesPerPoll     = 200  // for new items, and as many for leaving ones
	maxRenewalsPerPoll   = 2000 // for started items, and as many for waiters
	maxSubscribedPerPoll = 10000
)

// A batch is the items of one poll.
type batch struct {
	request request
	timeout time.Duration // for the response

	// These two are parallel to request.Items.
	items         []*item
	previousDueAt []time.Time // makes an item due again if it gets no answer
}

// dueItems are the items that a poll should send, by class.  Each class has its own quota, so none starves another.
type dueItems struct {
	leaving []*item
	holding []*item // have started: holders, leased keys, and watchers that must catch up
	waiting []*item // have a place in a lock's queue
	new     []*item
}

// newBatch chooses the items that are due, and for a refresh the subscribed ones too, which it may reorder.
// A chosen item is no longer due until its answer, or the lack of one, makes it so.
func (p *poller) newBatch(subscription []*item, isRefresh bool) *batch {
	b := &batch{
		request: request{Seen: p.client.seenRevision, Bulk: p.isLoader, urgent: !p.isLoader, subscribe: isRefresh},
		timeout: p.responseTimeout(),
	}
	due := p.findDueItems()

	// The keys are the chosen items.  The value is false for one that is chosen only because it is subscribed.
	isDue := map[*item]bool{}
	if isRefresh {
		// If the subscription exceeds its quota, each item has the same chance.
		shuffle(subscription)
		for _, it := range firstN(subscription, maxSubscribedPerPoll) {
			isDue[it] = false
		}
	}
	sortByDueTime(due.holding)
	sortByDueTime(due.waiting)
	withinQuotas := slices.Concat(
		firstN(due.leaving, maxWritesPerPoll),
		firstN(due.new, maxWritesPerPoll),
		firstN(due.holding, maxRenewalsPerPoll),
		firstN(due.waiting, maxRenewalsPerPoll),
	)
	for _, it := range withinQuotas {
		isDue[it] = true
	}

	// In the order of their ids, new waiters enter a queue as they were called, and the server recognizes a
	// subscription that it has already.
	b.items = slices.SortedFunc(maps.Keys(isDue), func(x, y *item) int { return cmp.Compare(x.ID, y.ID) })
	for _, it := range b.items {
		it.Peek = it.Lock != nil && !isDue[it]
		b.request.Items = append(b.request.Items, it.itemRequest)
		b.previousDueAt = append(b.previousDueAt, it.dueAt)
		if isDue[it] {
			it.dueAt = never
		}
	}
	return b
}

// findDueItems also returns items that are due within half a renewal interval.  To send them early saves a poll.
func (p *poller) findDueItems() dueItems {
	var due dueItems
	now := time.Now()
	for _, it := range p.items {
		earlyMargin := it.renewalInterval / 2
		if it.paused || it.dueAt.Sub(now) > earlyMargin {
			continue
		}
		switch {
		case it.Leave:
			due.leaving = append(due.leaving, it)
		case it.started:
			due.holding = append(due.holding, it)
		case it.Token != 0:
			due.waiting = append(due.waiting, it)
		default:
			due.new = append(due.new, it)
		}
	}
	return due
}

// responseTimeout returns how long the next poll may take.
func (p *poller) responseTimeout() time.Duration {
	timeout := pollTimeout
	for _, it := range p.items {
		if it.working {
			// A holder with a short TTL needs time to try another member before its deadline.
			timeout = min(timeout, max(it.renewalInterval, minPollTimeout))
		}
	}
	return max(timeout, p.adaptiveTimeout)
}

// hasEndedLeasedItem reports whether an item with a key has ended while the poller waited for a connection.
// The batch must then not be sent, because it would write a key that nobody removes.
func (b *batch) hasEndedLeasedItem() bool {
	return slices.ContainsFunc(b.items, func(it *item) bool { return it.isLeased() && it.poller == nil })
}

// countPossibleWrites notes that the batch is about to be sent.  From now on, its leased items must leave to end.
func (b *batch) countPossibleWrites() {
	for _, it := range b.items {
		if it.isLeased() {
			it.possibleWrites++
		}
	}
}

// hasWatch reports whether the batch has a watch or a configuration.
func (b *batch) hasWatch() bool {
	return slices.ContainsFunc(b.items, func(it *item) bool { return it.Watch != nil })
}

func sortByDueTime(items []*item) {
	slices.SortFunc(items, func(x, y *item) int { return x.dueAt.Compare(y.dueAt) })
}

func firstN(items []*item, n int) []*item {
	return items[:min(len(items), n)]
}

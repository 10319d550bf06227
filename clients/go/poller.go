// The poller: a goroutine that sends one poll at a time for all items of a client, and hands out the answers.
//
// An item joins a poll for one of two reasons.  Either it is due: it is new, needs a renewal, or is leaving.
// Or it is a subscribed item, one that others can change at any time: a watcher, or the client's first waiter for
// a lock.  A poll with the subscribed items is called a refresh.  On a direct connection the server then sends
// notifications about them.  On any connection, the next refresh follows after the delay that the server asks for.
//
// A client has a second poller, the loader.  It takes over a watcher whose answer says that more events are waiting,
// and fetches large pages until the watcher has caught up.  So no large response delays a renewal.

package pgquorum

import (
	"context"
	"slices"
	"time"
	"unique"
)

const (
	// pollTimeout is the usual response timeout of a poll.  After it, the client tries another member.
	pollTimeout = 2 * time.Second
	// A short TTL lowers the timeout, and slow responses raise it, within these bounds.
	minPollTimeout = time.Second
	maxPollTimeout = 8 * time.Second
	maxLoadTimeout = time.Minute

	// Up to maxSmallSubscription subscribed items join every poll.  More do so only when a refresh is due.
	maxSmallSubscription = 100
	// maxRefreshGap limits the time that is left to other polls after the refresh of a large subscription.
	maxRefreshGap = 2 * time.Second
)

// A poller has a goroutine for as long as it has work.  Its fields and methods need the client's mutex, except
// for run and onNotification, which take it.
type poller struct {
	client   *Client
	isLoader bool
	wakeup   chan struct{} // has room for one signal, which ends the goroutine's sleep

	items     []*item          // oldest first; until the next compactItems also those that were removed
	itemsByID map[uint32]*item // only those that were not removed
	running   bool             // the goroutine exists
	inFlight  bool             // a poll is in flight
	// deferredNotifications have arrived during the poll in flight, and are applied after its answers.
	deferredNotifications []*response
	// subscriptionHasWatches is true if the server keeps watches for the client.  That is worth a poll to end it.
	subscriptionHasWatches bool

	nextRefreshAt    time.Time     // as the server has asked; zero for at once
	refreshNotBefore time.Time     // so that the refreshes of a large subscription leave time for other polls
	pollNotBefore    time.Time     // after a failure, or while the member has no leader
	adaptiveTimeout  time.Duration // the response timeout that recent polls have needed
	failures         int           // polls that have failed since the last success
}

// newPoller returns the poller that gets all new items of a client.
func newPoller(c *Client) *poller {
	return &poller{client: c, wakeup: make(chan struct{}, 1), itemsByID: map[uint32]*item{}}
}

// newLoader returns the poller for the watchers of a client that are far behind.
func newLoader(c *Client) *poller {
	loader := newPoller(c)
	loader.isLoader = true
	return loader
}

// wake makes the goroutine look at its items again.  It never blocks.
func (p *poller) wake() {
	select {
	case p.wakeup <- struct{}{}:
	default:
	}
}

// add takes a new item, or one from the client's other poller, and makes it due.
func (p *poller) add(it *item) {
	if previous := it.poller; previous != nil {
		previous.remove(it)
		// If the item came back before its old slot was dropped, that poller would have it twice.
		previous.compactItems()
	}
	p.items = append(p.items, it)
	p.itemsByID[it.ID] = it
	it.poller = p
	it.subscribed = false
	it.dueAt = time.Now()

	p.wake()
	if !p.running {
		p.running = true
		go p.run()
	}
}

// remove stops sending an item.  It leaves p.items as it is, so that a caller may be iterating over that.
func (p *poller) remove(it *item) {
	assert(it.poller == p, "an item is removed from its own poller")
	delete(p.itemsByID, it.ID)
	it.poller = nil
	p.wake()
}

// compactItems drops the removed items from p.items.
func (p *poller) compactItems() {
	if len(p.items) > len(p.itemsByID) {
		p.items = slices.DeleteFunc(p.items, func(it *item) bool { return it.poller != p })
	}
}

// run is the goroutine.  It holds the client's mutex, except while it sleeps or waits for a server.
func (p *poller) run() {
	p.client.mutex.Lock()
	defer p.client.mutex.Unlock()
	for {
		p.compactItems()
		if len(p.items) == 0 && !p.mustUnsubscribe() {
			p.running = false
			return
		}
		p.pollOrSleep()
	}
}

// pollOrSleep sends a poll if one is due.  Otherwise it sleeps until that time, or until the poller is woken.
func (p *poller) pollOrSleep() {
	// This pass sees every change that an earlier signal has announced.
	select {
	case <-p.wakeup:
	default:
	}

	subscription, nextDueAt := p.scanItems()
	refreshAt := p.refreshTime(subscription)
	pollAt := earlier(nextDueAt, refreshAt)
	delay := max(time.Until(pollAt), time.Until(p.pollNotBefore))
	if delay > 0 {
		p.client.withoutMutex(func() {
			select {
			case <-p.wakeup:
			case <-time.After(delay):
			}
		})
		return
	}

	isSmall := len(subscription) <= maxSmallSubscription
	refreshIsDue := time.Until(refreshAt) <= 0
	isRefresh := !p.isLoader && (isSmall || refreshIsDue)
	p.poll(p.newBatch(subscription, isRefresh))
}

// scanItems returns the items that belong in the subscription, and the time when the next item is due.
func (p *poller) scanItems() (subscription []*item, nextDueAt time.Time) {
	nextDueAt = never
	firstWaiterIndex := map[unique.Handle[lockQueue]]int{} // into subscription
	for _, it := range p.items {
		if it.paused || it.poller != p {
			continue
		}
		nextDueAt = earlier(nextDueAt, it.dueAt)

		switch {
		case !it.isLeased() && !p.isLoader:
			subscription = append(subscription, it)
		case it.isWaiter():
			// A queue is served in the order of its tokens.
			index, queueIsKnown := firstWaiterIndex[it.queue]
			if !queueIsKnown {
				firstWaiterIndex[it.queue] = len(subscription)
				subscription = append(subscription, it)
			} else if it.Token < subscription[index].Token {
				subscription[index] = it
			}
		}
	}
	return subscription, nextDueAt
}

// mustUnsubscribe reports whether one more refresh is needed after the last subscribed item has ended, so that the
// server drops its watches.  After a failure or Close, the subscription ends with its connection.
func (p *poller) mustUnsubscribe() bool {
	return p.subscriptionHasWatches && p.failures == 0 && p.client.lifetime.Err() == nil
}

// refreshTime returns when the next refresh is due.
func (p *poller) refreshTime(subscription []*item) time.Time {
	if len(subscription) == 0 && !p.mustUnsubscribe() {
		return never
	}
	hasNewItem := slices.ContainsFunc(subscription, func(it *item) bool { return !it.subscribed })
	if hasNewItem || p.nextRefreshAt.Before(p.refreshNotBefore) {
		return p.refreshNotBefore
	}
	return p.nextRefreshAt
}

// poll sends a batch, and handles its response or failure.  It releases the client's mutex while it waits.
func (p *poller) poll(b *batch) {
	assert(!p.inFlight, "a poller sends one poll at a time")
	c := p.client
	p.inFlight = true

	abandoned := false
	confirmSend := func() bool {
		c.withMutex(func() {
			abandoned = b.hasEndedLeasedItem()
			if !abandoned {
				b.countPossibleWrites()
			}
		})
		return !abandoned
	}
	var resp *response
	var failure *Error
	c.withoutMutex(func() {
		resp, failure = c.exchange(context.Background(), b.request, b.timeout, confirmSend)
	})

	answers := map[uint32]*answer{}
	if failure == nil {
		for i := range resp.Items {
			answers[resp.Items[i].ID] = &resp.Items[i]
		}
	}
	for i, it := range b.items {
		a := answers[it.ID]
		if a == nil {
			it.sendBy(b.previousDueAt[i])
		} else if it.poller == p {
			p.deliver(it, a, b.request.Items[i].Leave, resp.sentAt)
		}
	}

	switch {
	case abandoned:
		// Nothing was sent, and the other items are due again.
	case failure != nil:
		p.handleFailure(b, failure)
	case resp.Revision == 0:
		p.handleNoLeader(resp)
	default:
		p.handleSuccess(b, resp, answers)
	}

	for _, notification := range p.deferredNotifications {
		p.applyNotification(notification)
	}
	p.deferredNotifications = nil
	p.inFlight = false
}

// deliver hands an answer to its item.  sentAsLeave says whether the request for it had Leave, which the item may
// have set only since.  sentAt is zero for a notification.
func (p *poller) deliver(it *item, a *answer, sentAsLeave bool, sentAt time.Time) {
	assert(it.poller == p, "only an item's own poller delivers to it")
	if a.Error != nil {
		// The error of an earlier request must not stop an item from leaving.
		if sentAsLeave == it.Leave {
			cause := a.Error.asServerError()
			it.fail(&Error{MaybeExecuted: it.retries.maybeExecuted, SQLState: a.Error.Code, Err: cause})
		}
		return
	}

	it.retries = retryState{}
	it.lastFailure = nil
	it.Position = a.Position
	if it.isLeased() && a.Token != 0 {
		it.Token = a.Token
	}
	if sentAsLeave {
		it.hadExpired = a.Lost
		it.end()
	} else if !it.Leave {
		it.onAnswer(a, sentAt)
	}
	if it.poller == nil {
		return
	}

	// A watcher is with the loader for as long as more pages are waiting.
	switch {
	case a.More && p.isLoader:
		it.sendBy(time.Now())
	case a.More:
		p.client.loader.add(it)
	case p.isLoader:
		p.client.poller.add(it)
	}
}

// handleSuccess plans the next polls after a response with a revision.
func (p *poller) handleSuccess(b *batch, resp *response, answers map[uint32]*answer) {
	now := time.Now()
	elapsed := time.Since(resp.sentAt)
	nextPollAt := now.Add(resp.pollDelay())
	p.client.seenRevision = resp.Revision
	p.failures = 0
	// The timeout rises at once with a slow response, and falls by a quarter with each fast one.
	p.setAdaptiveTimeout(max(3*elapsed, p.adaptiveTimeout*3/4))

	// Items without an answer are due at once, which must not become a busy loop.
	if len(answers) == 0 && len(b.items) > 0 {
		p.pollNotBefore = nextPollAt
	}
	if !b.request.subscribe {
		return
	}

	p.subscriptionHasWatches = resp.Subscribed && b.hasWatch()
	subscription, _ := p.scanItems()
	for _, it := range subscription {
		it.subscribed = answers[it.ID] != nil
	}
	p.nextRefreshAt = nextPollAt
	p.refreshNotBefore = now
	if len(subscription) > maxSmallSubscription {
		// So refreshes take about a quarter of the poller's time at most.
		p.refreshNotBefore = now.Add(min(3*elapsed, maxRefreshGap))
	}
}

func (p *poller) setAdaptiveTimeout(timeout time.Duration) {
	if p.isLoader {
		p.adaptiveTimeout = min(timeout, maxLoadTimeout)
	} else {
		p.adaptiveTimeout = min(timeout, maxPollTimeout)
	}
}

// handleNoLeader plans the next poll after a response without a revision: the member does not hear from a leader.
//
// The client stays with that member, or else all clients would move at each election.  But the member may be cut
// off, which it reports too late for a short TTL.  So the client does switch when a holder has missed a renewal.
func (p *poller) handleNoLeader(resp *response) {
	p.pollNotBefore = time.Now().Add(resp.pollDelay())
	p.nextRefreshAt = time.Time{}

	holderIsOverdue := slices.ContainsFunc(p.items, func(it *item) bool {
		return it.working && !it.paused && time.Since(it.dueAt) > it.renewalInterval
	})
	if holderIsOverdue {
		p.client.withoutMutex(func() { p.client.source.avoid(resp.from) })
	}
}

// handleFailure plans the next attempt after a failed poll, and fails the items that give up.
func (p *poller) handleFailure(b *batch, failure *Error) {
	c := p.client
	now := time.Now()
	members := c.source.members()
	p.failures++
	p.pollNotBefore = now.Add(backoff(p.failures))
	p.nextRefreshAt = time.Time{}
	// One timeout suggests a dead member.  A repeated one, or one with a large page, suggests a slow link.
	if failure.timedOut && (p.isLoader || p.failures > 1) {
		p.setAdaptiveTimeout(2 * b.timeout)
	}

	// The failure counts for the batch, and for all other items that are due by now.
	for _, it := range b.items {
		it.dueAt = earlier(it.dueAt, now)
	}
	for _, it := range p.items {
		isAffected := it.poller == p && !it.paused && !it.dueAt.After(now)
		if !isAffected || it.outlastsFailedPolls() {
			continue
		}
		it.lastFailure = failure
		if c.lifetime.Err() != nil {
			it.giveUpAt = earlier(it.giveUpAt, now.Add(closeTimeout))
		}
		itemFailure := *failure
		itemFailure.MaybeExecuted = failure.MaybeExecuted && it.possibleWrites > 0
		if final := it.retries.recordFailure(itemFailure, it.giveUpAt, members); final != nil {
			it.fail(final)
		}
	}

	if len(p.itemsByID) > 0 {
		go c.Logger.Warn("trying again", "error", failure) // a slow logger must not hold up the mutex
	}
}

// onNotification takes a notification from any connection and goroutine.  The caller must not hold the client's mutex.
func (p *poller) onNotification(notification *response) {
	p.client.withMutex(func() {
		if p.inFlight {
			p.deferredNotifications = append(p.deferredNotifications, notification)
		} else {
			p.applyNotification(notification)
		}
	})
}

// applyNotification delivers the answers that continue from what their items know.  A refresh makes up for the rest.
func (p *poller) applyNotification(notification *response) {
	for i := range notification.Items {
		a := &notification.Items[i]
		it := p.itemsByID[a.ID]
		applies := it != nil && !it.paused && a.From == it.Position && a.Token == it.Token
		if applies {
			p.deliver(it, a, false, time.Time{})
		}
		if a.Admitted {
			p.wake() // the queue may have a new first waiter, which must be subscribed
		}
	}
	if notification.Poll {
		p.nextRefreshAt = time.Time{}
		p.wake()
	}
}

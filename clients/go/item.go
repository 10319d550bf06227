// Items: the things that a client holds or waits for, and their life cycle.
//
// The state machine has an item sent whenever it is due, which plan.go tells it.  Its owner gets the answers, and marks it as
// started when the application's call can return: the lock is acquired, the key written, the first state read.
// An item that may have a key in the store must leave, by one more poll, before it ends.
//
// The owners are in lock.go (lock items), leased_key.go (leased keys) and watcher.go (items that only read).

package pgquorum

import (
	"context"
	"fmt"
	"time"
)

const (
	// interruptTimeout is how long a call that has failed or was cancelled waits until its key is removed.
	interruptTimeout = time.Second
	// itemRetryDelay is how long a started item stays out of polls after an error of its own.
	itemRetryDelay = time.Second
)

// An item is something that the client holds or waits for.  Its fields and methods need the client's mutex,
// except for leaveAndWait and awaitEnd, whose caller must not hold it.
type item struct {
	// itemRequest is what the next poll sends.  Answers update its Token and Position.
	itemRequest

	// The owner sets these before the item is added.
	queue           lockQueue     // only for a lock item
	renewalInterval time.Duration // 0 for a watcher
	// onAnswer gets each answer, with the time before its poll was sent, or a zero time for a notification.
	onAnswer func(a *answer, sentAt time.Time)
	// onError gets the errors after the start.  Like onAnswer, it is called with the client's mutex.
	onError func(error)

	client      *Client   // nil until the item is added
	giveUpAt    time.Time // when it gives up starting or leaving
	timeLimit   timeLimit // of its start
	retries     retryState
	startResult chan error    // gets nil at the start, or the error that prevents it
	ended       chan struct{} // is closed at the end

	// The item is due at these two times, unless they are zero.
	renewAt    time.Time // its owner sets this
	demandedAt time.Time // of the oldest call of sendNow that has no answer
	demands    int       // counts the calls of sendNow

	possibleWrites int   // how many polls may have written its key
	place          int64 // among the client's waiters
	started        bool  // the application's call has got its result
	working        bool  // it holds a lock, and the application's work was called
	paused         bool  // it is left out of polls
	isSubscribed   bool  // it is sent with each refresh
	isBehind       bool  // more pages of events are waiting for it
	hadExpired     bool  // its key was gone already when it left
	hasEnded       bool
}

// addItem gives an item its id, and makes it due.  The caller holds the client's mutex.
func (c *Client) addItem(it *item, startTimeout time.Duration) {
	assert(it.client == nil, "an item is added only once")
	p := &c.poller
	// When the counter wraps around, it skips 0 and the items that are still there.
	for it.ID == 0 || p.items[it.ID] != nil {
		p.lastItemID++
		it.ID = p.lastItemID
	}
	p.items[it.ID] = it
	it.client = c
	it.giveUpAfter(startTimeout)
	it.startResult = make(chan error, 1)
	it.ended = make(chan struct{})
	it.sendNow()
}

// giveUpAfter gives the start of an item a timeout from now.
func (it *item) giveUpAfter(timeout time.Duration) {
	it.giveUpAt = time.Now().Add(min(timeout, forever))
	if timeout <= 0 {
		timeout = it.client.Timeout // zero only means not to wait for other holders
	}
	it.timeLimit.set(it.client, timeout, func() {
		if it.isWaiter() && it.retries.last == nil {
			it.fail(it.busyError())
		} else {
			it.fail(it.retries.timeoutError(it.possibleWrites > 0))
		}
	})
}

func (it *item) busyError() error { return fmt.Errorf("%q: %w", it.Lock, ErrBusy) }

// startItem adds an item, and waits until it has started.  It returns an error if the item fails first, if ctx ends
// or if the client is closed.  The item then leaves.  The caller must not hold the client's mutex.
func (c *Client) startItem(ctx context.Context, it *item, startTimeout time.Duration) error {
	ctx, cancel := mergeCancel(ctx, c.lifetime)
	defer cancel()

	added := false
	c.withMutex(func() {
		// ctx learns of Close with a delay, and Close must find every item that was added.
		if ctx.Err() == nil && c.lifetime.Err() == nil {
			c.addItem(it, startTimeout)
			added = true
		}
	})

	var err error
	select {
	case err = <-it.startResult:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		c.withMutex(func() { err = it.retries.cancellationError(context.Cause(ctx), it.possibleWrites > 0) })
	}
	if err != nil && added {
		it.leaveAndWait(interruptTimeout)
	}
	return err
}

// isLeased reports whether the item has a key with a lease, as a lock item or a leased key does.
func (it *item) isLeased() bool { return it.renewalInterval > 0 }

// isWaiter reports whether the item has a place in a lock's queue, and waits to be admitted.
func (it *item) isWaiter() bool { return it.Lock != nil && it.Token != 0 && !it.started && !it.Leave }

// outlastsFailedPolls reports whether the item goes on however polls fail.  That holds for all that have started
// and are not leaving, except for a watch of events.  A holder needs no other limit than its deadline.
func (it *item) outlastsFailedPolls() bool {
	watchesEvents := it.Watch != nil && !it.Watch.Latest
	return it.started && !it.Leave && !watchesEvents
}

// deliver hands the item an answer.  sentAt is zero for a notification.
func (it *item) deliver(a *answer, sentAt time.Time) {
	defer it.plan()
	if a.Error != nil {
		it.fail(&Error{MaybeExecuted: it.retries.maybeExecuted, SQLState: a.Error.Code, Err: a.Error.asServerError()})
		return
	}

	it.retries = retryState{}
	it.Position = a.Position
	if it.isLeased() && a.Token != 0 {
		it.Token = a.Token
	}
	if it.Leave {
		it.hadExpired = a.Lost
		it.end()
		return
	}
	it.onAnswer(a, sentAt)

	hasCaughtUp := it.isBehind && !a.More
	it.isBehind = a.More
	if hasCaughtUp {
		// The loads end, and a poll subscribes it again.
		it.client.machine.Items.Remove(it.ID)
		it.sendNow()
	}
}

// markStarted lets startItem return nil.  Later calls do nothing.
func (it *item) markStarted() {
	if it.started {
		return
	}
	it.started = true
	it.giveUpAt = never
	it.timeLimit.clear()
	it.startResult <- nil
}

// fail reports an error that further polls would not mend: to the log, the owner, or the caller of startItem.
func (it *item) fail(err error) {
	switch {
	case it.Leave:
		if it.Token != 0 {
			it.warn("stays until it expires", err)
		}
		it.end()
	case it.started:
		it.onError(err)
	default:
		it.startResult <- err
		it.leave()
	}
}

// retryLater is the onError of items that have nobody to report to.  It logs the error, and pauses the item.
func (it *item) retryLater(err error) {
	it.warn("trying again", err)
	it.pause()
	time.AfterFunc(itemRetryDelay, func() { it.client.withMutex(it.resume) })
}

// pause leaves the item out of all requests.
func (it *item) pause() {
	it.paused = true
	it.plan()
}

// resume ends a pause, and makes the item due.
func (it *item) resume() {
	it.paused = false
	it.sendNow()
}

func (it *item) warn(message string, err error) {
	name := string(it.Lock) + string(it.Key) + string(it.Leader) // at most one is set
	if it.Watch != nil {
		name = string(it.Watch.Key)
	}
	it.client.warn(message, "name", name, "error", err)
}

// sendNow makes the item due until a request that is sent from now on has an answer.
func (it *item) sendNow() {
	it.demands++
	if it.demandedAt.IsZero() {
		it.demandedAt = time.Now()
	}
	if it.client != nil {
		it.plan()
	}
}

// leave makes a poll remove the item's key from the store, and then end the item.  An item that has no key ends
// at once.  leave does not wait, and does nothing if the item is leaving or has ended.
func (it *item) leave() {
	if it.hasEnded || it.Leave {
		return
	}
	it.timeLimit.clear()
	if it.possibleWrites <= 0 {
		it.end()
		return
	}
	// After its TTL the key is gone anyway.
	ttl := max(time.Duration(it.TTL)*time.Millisecond, minTTL)
	it.Leave = true
	it.retries = retryState{}
	it.giveUpAt = time.Now().Add(min(ttl, forever))
	it.resume()
}

// end sends the item no more, whatever it has in the store.  Later calls do nothing.
func (it *item) end() {
	if it.hasEnded {
		return
	}
	it.hasEnded = true
	it.timeLimit.clear()
	delete(it.client.poller.items, it.ID)
	it.plan()
	close(it.ended)
}

// leaveAndWait is leave and then awaitEnd.  After the timeout, the item goes on leaving in the background.
func (it *item) leaveAndWait(timeout time.Duration) {
	it.client.withMutex(it.leave)
	it.awaitEnd(timeout)
}

// awaitEnd waits until the item has ended, and returns false if the timeout passes first.
func (it *item) awaitEnd(timeout time.Duration) bool {
	select {
	case <-it.ended:
		return true
	case <-time.After(timeout):
		return false
	}
}

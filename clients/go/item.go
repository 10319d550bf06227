// Items: the things that a client holds or waits for, and their life cycle.
//
// An item is added to the poller, which sends it whenever it is due.  Its owner gets the answers, and marks it as
// started when the application's call can return: the lock is acquired, the key written, the first state read.
// An item that may have a key in the store must leave, by one more poll, before it ends.
//
// The owners are in lock.go (lock items), leased_key.go (leased keys) and watcher.go (items that only read).

package pgquorum

import (
	"context"
	"fmt"
	"time"
	"unique"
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
	queue           unique.Handle[lockQueue] // only for a lock item
	renewalInterval time.Duration            // 0 for a watcher
	// onAnswer gets each answer, with the time before its poll was sent, or a zero time for a notification.
	onAnswer func(a *answer, sentAt time.Time)
	// onError gets the errors after the start.  Like onAnswer, it is called with the client's mutex.
	onError func(error)

	client      *Client
	poller      *poller   // the client's poller or loader; nil after the end
	dueAt       time.Time // when it must be sent
	giveUpAt    time.Time // when it gives up starting or leaving
	retries     retryState
	lastFailure *Error        // of the polls since its last answer
	startResult chan error    // gets nil at the start, or the error that prevents it
	ended       chan struct{} // is closed at the end

	possibleWrites int  // how many polls may have written its key
	started        bool // the application's call has got its result
	working        bool // it holds a lock, and the application's work was called
	paused         bool // it is left out of polls
	subscribed     bool // the last refresh has had it in the subscription, and has brought an answer
	hadExpired     bool // its key was gone already when it left
}

// A lockQueue identifies the waiters that compete with each other.  Of these, only the first can be admitted next.
type lockQueue struct {
	name     string
	capacity int
}

// addItem gives an item its id, and hands it to the poller.  The caller holds the client's mutex.
func (c *Client) addItem(it *item, startTimeout time.Duration) {
	assert(it.client == nil, "an item is added only once")
	c.lastItemID = max(c.lastItemID+1, 1) // skips 0 when the counter wraps around
	it.ID = c.lastItemID
	it.client = c
	it.giveUpAt = time.Now().Add(min(startTimeout, forever))
	it.startResult = make(chan error, 1)
	it.ended = make(chan struct{})
	c.poller.add(it)
}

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
		c.withMutex(func() { err = it.cancellationError(context.Cause(ctx)) })
	}
	if err != nil && added {
		it.leaveAndWait(interruptTimeout)
	}
	return err
}

// cancellationError returns the error of a start that was cancelled.  It names the outage, if there is one.
func (it *item) cancellationError(cause error) *Error {
	failure := &Error{MaybeExecuted: it.possibleWrites > 0, Err: cause}
	if it.lastFailure != nil {
		failure.SQLState = it.lastFailure.SQLState
		failure.Err = fmt.Errorf("%w, after: %w", cause, it.lastFailure.Err)
	}
	return failure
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

// markStarted lets startItem return nil.  Later calls do nothing.
func (it *item) markStarted() {
	if it.started {
		return
	}
	it.started = true
	it.giveUpAt = never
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
	it.paused = true
	time.AfterFunc(itemRetryDelay, func() { it.client.withMutex(it.resume) })
}

// resume ends a pause, and makes the item due.
func (it *item) resume() {
	it.paused = false
	it.sendBy(time.Now())
}

// warn logs in another goroutine, so that a slow logger does not hold up the client's mutex.
func (it *item) warn(message string, err error) {
	name := string(it.Lock) + string(it.Key) + string(it.Leader) // at most one is set
	if it.Watch != nil {
		name = string(it.Watch.Key)
	}
	go it.client.Logger.Warn(message, "name", name, "error", err)
}

// sendBy makes the item due at this time at the latest.
func (it *item) sendBy(dueAt time.Time) {
	it.dueAt = earlier(it.dueAt, dueAt)
	if it.poller != nil {
		it.poller.wake()
	}
}

// leave makes the poller remove the item's key from the store, and then end the item.  An item that has no key ends
// at once.  leave does not wait, and does nothing if the item is leaving or has ended.
func (it *item) leave() {
	if it.poller == nil || it.Leave {
		return
	}
	if it.possibleWrites <= 0 {
		it.end()
		return
	}
	// After its TTL the key is gone anyway.
	ttl := renewalsPerTTL * it.renewalInterval
	it.Leave = true
	it.retries = retryState{}
	it.giveUpAt = time.Now().Add(min(ttl, forever))
	it.resume()
}

// end takes the item out of its poller, whatever it has in the store.  Later calls do nothing.
func (it *item) end() {
	if it.poller != nil {
		it.poller.remove(it)
		close(it.ended)
	}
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

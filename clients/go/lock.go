// Locks, semaphores and leaders.  Each acquisition is an item in the lock's queue: first a waiter, then a holder.
// "Locks and semaphores" in clients/README.md gives the reasons for the times.

package pgquorum

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"pgquorum/internal/machine"
)

// Work is done under a lock.  It must stop when its context ends; context.Cause tells why.
type Work func(ctx context.Context, held *Held) error

// Held is a lock that is held.  It is safe for concurrent use.
type Held struct {
	// Token is the fencing token: greater than that of every holder before.
	Token int64

	name string
	ttl  time.Duration
	item *item
	// deadline is when the work must stop unless a renewal succeeds.  Check reads it without a mutex.
	deadline      atomic.Pointer[time.Time]
	deadlineTimer *time.Timer // calls Check at the deadline; is set before the work begins
	// renewalErr is the error with which a member has answered since the last renewal, or nil.
	renewalErr atomic.Pointer[error]
	// lifetime ends when the lock is lost or released.  Its cause is ErrLost, with the first reason.
	lifetime    context.Context
	endLifetime context.CancelCauseFunc
}

// Lock waits for a lock, renews it while the work runs, and releases it.  It returns the error of the
// work.  If the lock was lost, the error is also [ErrLost].  Without having called the work, it returns [ErrBusy]
// after the time of [Wait], or an [*Error].
func (c *Client) Lock(ctx context.Context, name string, work Work, opts ...Option) error {
	return c.Semaphore(ctx, name, 1, work, opts...)
}

// Semaphore is a lock that up to capacity holders have at the same time.  Its errors are those of [Client.Lock].
func (c *Client) Semaphore(ctx context.Context, name string, capacity int, work Work, opts ...Option) error {
	_, err := c.runWithLock(ctx, name, capacity, work, applyOptions(opts))
	return err
}

// Leader calls work whenever this process is elected, until it ends without having lost the leadership.
// It returns the error of that last call, or one that has ended the wait, as [Client.Lock] does.
func (c *Client) Leader(ctx context.Context, name string, work Work, opts ...Option) error {
	for {
		lost, err := c.runWithLock(ctx, name, 1, work, applyOptions(opts))
		if !lost {
			return err
		}
		c.Logger.Warn("leadership has ended", "error", err)
	}
}

// runWithLock acquires a lock, calls the work, and releases the lock.  lost says whether this lock was lost
// meanwhile.  err alone would not tell, since the work can return the ErrLost of another lock.
func (c *Client) runWithLock(
	ctx context.Context, name string, capacity int, work Work, o options,
) (lost bool, err error) {
	if capacity < 1 || o.ttl <= 0 {
		return false, invalidArgument("the capacity and the TTL of a lock must be positive")
	}
	h := c.newHeld(ctx, name, capacity, o)
	if err := c.startItem(ctx, h.item, o.wait); err != nil {
		return false, err
	}
	if err := h.beginWork(); err != nil {
		return false, err
	}

	stopWatchingClient := context.AfterFunc(c.lifetime, func() { h.end("the client is closed") })
	defer stopWatchingClient()
	stopWatchingLoss := context.AfterFunc(h.lifetime, h.stopRenewing)
	defer stopWatchingLoss()

	// The release is deferred, so that it also follows a panic of the work.
	defer func() {
		lossErr := h.release(ctx)
		lost = lossErr != nil
		if lost && !errors.Is(err, lossErr) {
			err = errors.Join(lossErr, err)
		}
	}()

	workCtx, cancel := mergeCancel(ctx, h.lifetime)
	defer cancel()
	return false, work(workCtx, h)
}

// newHeld prepares an acquisition, whose item has yet to be started.
func (c *Client) newHeld(ctx context.Context, name string, capacity int, o options) *Held {
	h := &Held{name: name, ttl: o.ttl}
	h.deadline.Store(&time.Time{})
	// Renewals go on until the work has ended, also after the end of ctx.
	h.lifetime, h.endLifetime = context.WithCancelCause(context.WithoutCancel(ctx))
	h.item = &item{
		Lock:            []byte(name),
		Holder:          []byte(c.uniqueName()),
		TTL:             milliseconds(o.ttl),
		Capacity:        min(capacity, math.MaxInt32),
		Address:         []byte(o.address),
		Try:             o.wait <= 0,
		queue:           lockQueue{name, capacity},
		renewalInterval: renewalInterval(o.ttl),
		onAnswer:        h.onAnswer,
		onError:         h.onError,
	}
	return h
}

// beginWork starts the timer for the deadline, and keeps Client.Close from releasing the lock under the work.
// It returns an error if the client is closed already; Close then releases the lock.
func (h *Held) beginWork() error {
	c := h.item.client
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if cause := context.Cause(c.lifetime); cause != nil {
		return &Error{MaybeExecuted: true, Err: cause}
	}
	assert(h.item.started, "work begins only after its lock was acquired")
	h.item.working = true
	h.deadlineTimer = time.AfterFunc(h.timeLeft(), func() { _ = h.Check() })
	return nil
}

// stopRenewing lets a lost lock expire.  Otherwise work that does not stop would keep it from all others.
func (h *Held) stopRenewing() {
	h.item.client.withMutex(func() {
		if !h.item.Leave {
			h.item.pause()
		}
	})
}

// onAnswer moves the deadline after a renewal, and acts on the lock's state.  It is called with the client's mutex.
func (h *Held) onAnswer(a *answer, sentAt time.Time) {
	it := h.item
	if it.started && a.Lost {
		h.end("it has expired or was revoked")
	}
	if it.started && h.Check() != nil {
		it.paused = true // the work was told to stop, and a late renewal does not take that back
		return
	}

	if granted := time.Duration(a.TTL) * time.Millisecond; granted > 0 {
		h.noteRenewal(granted, sentAt)
	}
	switch {
	case !it.started:
		h.advanceWaiter(a, sentAt)
	case it.working:
		h.deadlineTimer.Reset(h.timeLeft())
	}
}

// noteRenewal moves the deadline and the next renewal.  Responses can overtake each other, so neither moves back.
// It needs the client's mutex.
func (h *Held) noteRenewal(granted time.Duration, sentAt time.Time) {
	it := h.item
	// The last fifth of the granted time is for the work to stop in.
	fifth := granted / machine.IntervalsPerTTL
	deadline := later(*h.deadline.Load(), sentAt.Add(machine.IntervalsToDeadline*fifth))
	h.deadline.Store(&deadline)
	h.renewalErr.Store(nil)
	it.renewalInterval = max(min(renewalInterval(h.ttl), fifth), time.Millisecond)
	it.renewAt = later(it.renewAt, sentAt.Add(it.renewalInterval))
}

// onError keeps the error of a renewal as the reason for a loss.  The holder stays due, because another member may
// accept it.  It is called with the client's mutex.
func (h *Held) onError(err error) {
	if previous := h.renewalErr.Swap(&err); previous == nil {
		h.item.warn("trying again", err)
	}
}

// advanceWaiter decides whether a waiter becomes the holder, gives up, or goes on.  It needs the client's mutex.
func (h *Held) advanceWaiter(a *answer, sentAt time.Time) {
	it := h.item
	// The work begins only with time to spare before the deadline, or right after a renewal.
	timeLeft := h.timeLeft()
	hasTimeToWork := timeLeft >= 2*renewalInterval(h.ttl) || (a.TTL > 0 && timeLeft > 0)
	// Only a poll that was sent after the end of the wait shows that the lock was busy for all of it.
	waitIsOver := !sentAt.Before(it.giveUpAt)

	switch {
	case a.Admitted && hasTimeToWork:
		h.Token = a.Token
		it.Admitted = true
		it.demandedAt = time.Time{}
		it.markStarted()
	case a.Admitted && a.TTL == 0:
		// The last renewal was too long ago, so renew first.
		it.sendNow()
	case waitIsOver:
		if a.Lost && it.Token == 0 {
			it.possibleWrites-- // this poll has found no room, and has written nothing
		}
		it.fail(it.busyError())
	case a.Lost:
		// The waiter has no place in the queue, so it enters at the end.
		it.Token = 0
		it.sendNow()
	}
}

// timeLeft returns the time until the deadline.  It is negative before the first renewal.
func (h *Held) timeLeft() time.Duration {
	return time.Until(*h.deadline.Load())
}

func (h *Held) lostError(reason string) error {
	return fmt.Errorf("%q: %w: %s", h.name, ErrLost, reason)
}

// end tells the work to stop.  It needs no mutex, and only the first reason counts.
func (h *Held) end(reason string) {
	h.endLifetime(h.lostError(reason))
}

// tokenWasRefused tells the work to stop because a server has found the lock lost, and returns the error for that.
func (h *Held) tokenWasRefused() error {
	h.end("its token was refused")
	return h.Check()
}

// Check returns [ErrLost] if the lock may be lost.  It reads the clock, and uses no network.
func (h *Held) Check() error {
	if h.timeLeft() <= 0 {
		reason := "it could not be renewed in time"
		if err := h.renewalErr.Load(); err != nil {
			reason += ": " + (*err).Error()
		}
		h.end(reason)
	}
	return context.Cause(h.lifetime)
}

// release removes the holder's key from the store.  It returns ErrLost if the lock was lost before, and otherwise
// nil, also if the key could not be removed.  The caller must not hold the client's mutex.
func (h *Held) release(ctx context.Context) error {
	it := h.item
	c := it.client
	lossErr := h.Check()
	h.end("it was released")
	c.withMutex(it.leave)
	h.deadlineTimer.Stop()

	// In an outage, it is worth waiting for as long as the key would block others.  The last part of the wait,
	// interruptTimeout, takes place even if ctx has ended.
	timeout := max(min(h.timeLeft(), c.Timeout), closeTimeout)
	select {
	case <-it.ended:
	case <-ctx.Done():
	case <-time.After(timeout - interruptTimeout):
	}
	hasEnded := it.awaitEnd(interruptTimeout)

	if lossErr == nil && hasEnded && it.hadExpired {
		return h.lostError("it has expired or was revoked")
	}
	return lossErr
}

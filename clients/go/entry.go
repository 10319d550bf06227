package pgquorum

import (
	"context"
	"fmt"
	"time"
	"unique"
)

// An entry is something that the client waits for or keeps alive.  It needs the client's mutex, except in
// the functions that wait: start, close and awaitEnd.
type entry struct {
	item
	queue unique.Handle[queue] // of a lock
	step  time.Duration        // between renewals; 0 if it has nothing in the store
	// answered gets a zero time for a notification.
	answered func(a *answer, sent time.Time)
	// failed gets the errors after the start.
	failed func(error)

	client  *Client
	loop    *loop     // nil after its end
	due     time.Time // when it must be sent
	until   time.Time // when it gives up starting or leaving
	tried   attempts
	trouble *Error     // of the last poll
	outcome chan error // of the start
	ended   chan struct{}

	sent    int // how many polls may have brought it into the store
	started bool
	working bool // a lock whose work runs
	paused  bool // it is left out of polls
	watched bool // the server has seen it in the front
	expired bool // before it left
}

type queue struct {
	name     string
	capacity int
}

func (c *Client) add(e *entry, patience time.Duration) {
	c.lastID = max(c.lastID+1, 1)
	e.ID, e.client, e.until = c.lastID, c, time.Now().Add(min(patience, forever))
	e.outcome, e.ended = make(chan error, 1), make(chan struct{})
	c.loop.adopt(e)
}

// start adds an entry, and waits until it begins.  After an error it leaves.
func (c *Client) start(ctx context.Context, e *entry, patience time.Duration) (err error) {
	ctx, cancel := within(ctx, c.life)
	defer cancel()
	c.locked(func() {
		if ctx.Err() == nil && c.life.Err() == nil {
			c.add(e, patience)
		}
	})
	select {
	case err = <-e.outcome:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		c.locked(func() {
			failure := &Error{MaybeExecuted: e.sent > 0, Err: context.Cause(ctx)}
			if err = failure; e.trouble != nil {
				failure.SQLState, failure.Err = e.trouble.SQLState, fmt.Errorf("%w, after: %w", failure.Err, e.trouble.Err)
			}
		})
	}
	if err != nil && e.client != nil {
		e.close(grace)
	}
	return err
}

// begin lets start return.
func (e *entry) begin() {
	if !e.started {
		e.started, e.until = true, never
		e.outcome <- nil
	}
}

func (e *entry) fail(err error) {
	switch {
	case e.Leave:
		if e.Token != 0 {
			e.warn("stays until it expires", err)
		}
		e.end()
	case e.started:
		e.failed(err)
	default:
		e.outcome <- err
		e.leave()
	}
}

// persists is true if no failure of a poll ends the entry.  A holder has its deadline.
func (e *entry) persists() bool { return e.started && !e.Leave && (e.Watch == nil || e.Watch.Latest) }

func (e *entry) tryAgain(err error) {
	e.warn("trying again", err)
	e.paused = true
	time.AfterFunc(time.Second, func() { e.client.locked(e.resume) })
}

func (e *entry) resume() {
	e.paused = false
	e.sendAt(time.Now())
}

// warn does not let a slow logger hold the mutex.
func (e *entry) warn(message string, err error) {
	name := string(e.Lock) + string(e.Key) + string(e.Leader)
	if e.Watch != nil {
		name = string(e.Watch.Key)
	}
	go e.client.Logger.Warn(message, "name", name, "error", err)
}

// sendAt makes the entry due at this time at the latest.
func (e *entry) sendAt(due time.Time) {
	if e.due = earlier(e.due, due); e.loop != nil {
		e.loop.wake()
	}
}

// leave removes the entry from the store, and then ends it.
func (e *entry) leave() {
	switch {
	case e.loop == nil || e.Leave:
	case e.sent > 0:
		e.Leave, e.tried, e.until = true, attempts{}, time.Now().Add(min(5*e.step, forever))
		e.resume()
	default:
		e.end()
	}
}

func (e *entry) end() {
	if e.loop != nil {
		e.loop.forget(e)
		close(e.ended)
	}
}

func (e *entry) close(patience time.Duration) {
	e.client.locked(e.leave)
	e.awaitEnd(patience)
}

// awaitEnd waits until the entry has left.  If that takes longer, it goes on for as long as the client is open.
func (e *entry) awaitEnd(patience time.Duration) bool {
	select {
	case <-e.ended:
		return true
	case <-time.After(patience):
		return false
	}
}

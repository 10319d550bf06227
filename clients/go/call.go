// Calls: requests without items, that is, transactions and Once.  The state machine sends a call again after each
// failure.  This file ends it when that is not safe or has gone on for too long, and lets its caller cancel it.

package pgquorum

import (
	"context"
	"time"

	"pgquorum/internal/machine"
)

// An effect says what a call does to the store, and so whether it may be repeated.  A greater one is less safe.
type effect int

const (
	readOnly        effect = iota
	idempotentWrite        // a repetition changes nothing, and has the same result
	atMostOnceWrite        // a repetition could undo a later write
)

// A call is a request that the application waits for.  Until done is closed, its fields need the client's mutex.
type call struct {
	id         machine.CallID
	request    request
	effect     effect
	giveUpAt   time.Time
	timeLimit  timeLimit
	retries    retryState
	isInFlight bool

	done     chan struct{}
	response *response
	err      *Error
}

func (pending *call) mayHaveWritten() bool {
	return pending.effect != readOnly && (pending.isInFlight || pending.retries.maybeExecuted)
}

// call sends a request until it gets a response, the failure is final, ctx ends or the client is closed.
// An atMostOnceWrite is not repeated if it may have been executed.  Each error is an *Error.
// The caller must not hold the client's mutex.
func (c *Client) call(ctx context.Context, r request, kind effect) (*response, error) {
	ctx, cancel := mergeCancel(ctx, c.lifetime)
	defer cancel()
	if ctx.Err() != nil {
		return nil, &Error{Err: context.Cause(ctx)}
	}

	pending := &call{request: r, effect: kind, giveUpAt: time.Now().Add(c.Timeout), done: make(chan struct{})}
	c.withMutex(func() {
		c.lastCallID++
		pending.id = c.lastCallID
		c.calls[pending.id] = pending
		c.machine.Calls.Add(pending.id, kind != readOnly, r.callSize(), machineNow())
		pending.timeLimit.set(c, c.Timeout, func() {
			c.endCall(pending, nil, pending.retries.timeoutError(pending.mayHaveWritten()))
		})
	})

	select {
	case <-pending.done:
	case <-ctx.Done():
		// A statement that was sent runs on, because others need its connection afterwards.
		c.withMutex(func() {
			c.endCall(pending, nil, pending.retries.cancellationError(context.Cause(ctx), pending.mayHaveWritten()))
		})
	}
	if pending.err != nil {
		return nil, pending.err
	}
	return pending.response, nil
}

// failCall counts a failure, and ends the call unless it is to be sent again.  It needs the client's mutex.
func (c *Client) failCall(failed *call, err Error, isFinal bool) {
	err.MaybeExecuted = err.MaybeExecuted && failed.effect != readOnly
	goesOn := failed.retries.recordFailure(err, failed.giveUpAt, len(c.members.known))
	unsafeToRepeat := failed.effect == atMostOnceWrite && failed.retries.maybeExecuted
	if isFinal || unsafeToRepeat || !goesOn {
		c.endCall(failed, nil, failed.retries.last)
	}
}

// endCall gives a call its response or its error, unless it has ended already.  It needs the client's mutex.
func (c *Client) endCall(ended *call, resp *response, err *Error) {
	if c.calls[ended.id] == nil {
		return
	}
	delete(c.calls, ended.id)
	ended.timeLimit.clear()
	c.machine.Calls.Remove(ended.id)
	ended.response = resp
	ended.err = err
	close(ended.done)
}

// Calls: requests without items, that is, transactions and Once.  This file repeats a call after a failure as far
// as that is safe, and lets its caller cancel it.

package pgquorum

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// The response timeout of a call begins with the first of these.  It doubles whenever it has passed.
const (
	minCallTimeout = 5 * time.Second
	maxCallTimeout = time.Minute
)

// An effect says what a call does to the store, and so whether it may be repeated.  A greater one is less safe.
type effect int

const (
	readOnly        effect = iota
	idempotentWrite        // a repetition changes nothing, and has the same result
	atMostOnceWrite        // a repetition could undo a later write
)

// call sends a request until it gets a response, the failure is final, ctx ends or the client is closed.
// An atMostOnceWrite is not repeated if it may have been executed.  Each error is an *Error.
// The caller must not hold the client's mutex.
func (c *Client) call(ctx context.Context, r request, kind effect) (*response, error) {
	ctx, cancel := mergeCancel(ctx, c.lifetime)
	defer cancel()

	var retries retryState
	timeout := minCallTimeout
	giveUpAt := time.Now().Add(c.Timeout)
	for {
		resp, failure := c.cancellableExchange(ctx, r, timeout)
		if failure == nil {
			return resp, nil
		}

		failure.MaybeExecuted = kind != readOnly && (failure.MaybeExecuted || retries.maybeExecuted)
		cancelled := ctx.Err() != nil && errors.Is(failure, context.Cause(ctx))
		unsafeToRepeat := kind == atMostOnceWrite && failure.MaybeExecuted
		if cancelled || unsafeToRepeat {
			return nil, failure
		}
		if final := retries.recordFailure(*failure, giveUpAt, c.source.members()); final != nil {
			return nil, final
		}

		if failure.timedOut {
			// The link may be too slow for the response.
			longer := min(2*timeout, time.Until(giveUpAt), maxCallTimeout)
			timeout = max(minCallTimeout, longer)
		}
		c.Logger.Warn("trying again", "error", failure)
		if !sleep(ctx, backoff(retries.failures)) {
			failure.Err = fmt.Errorf("%w, after: %w", context.Cause(ctx), failure.Err)
			return nil, failure
		}
	}
}

// cancellableExchange tries a request once, and returns at once when ctx ends.  A statement that was sent by then
// runs on in the background, because others need its connection afterwards.
func (c *Client) cancellableExchange(ctx context.Context, r request, timeout time.Duration) (*response, *Error) {
	// Sending and cancelling race for this flag.  If the cancellation sets it first, the request is never sent.
	var decided atomic.Bool
	confirmSend := func() bool { return decided.CompareAndSwap(false, true) }

	var resp *response
	var failure *Error
	done := make(chan struct{})
	if ctx.Err() == nil {
		go func() {
			defer close(done)
			resp, failure = c.exchange(ctx, r, timeout, confirmSend)
		}()
	}

	select {
	case <-done:
		return resp, failure
	case <-ctx.Done():
		wasSent := decided.Swap(true)
		return nil, &Error{MaybeExecuted: wasSent, Err: context.Cause(ctx)}
	}
}

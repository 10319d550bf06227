// One attempt to send a request and get its response: the wait for a connection, the timeouts, and what a
// failure means.  Repetition is up to call.go and poller.go.

package pgquorum

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const (
	// minLoginTimeout is the least time that a source gets to provide a connection.
	minLoginTimeout = 5 * time.Second
	// uploadTimePerByte extends the response timeout, so that a large request can be sent at 1 Mbit/s.
	uploadTimePerByte = 8 * time.Microsecond
	// retransmitCheckDelay is when a poll without a response asks TCP whether the member's machine is dead.
	retransmitCheckDelay = time.Second
)

// exchange tries a request once, and returns either its response or the failure.  The caller must not hold the
// client's mutex.
//
// ctx ends only the wait for a statement slot.  After that only timeouts end the attempt, because a cancellation
// would break a connection that others need.  confirmSend is called when there is a connection.  If it returns
// false, nothing is sent, and the failure is context.Canceled.
func (c *Client) exchange(
	ctx context.Context, r request, timeout time.Duration, confirmSend func() bool,
) (*response, *Error) {
	if !r.urgent {
		select {
		case c.statementSlots <- struct{}{}:
			defer func() { <-c.statementSlots }()
		case <-ctx.Done():
			return nil, &Error{Err: context.Cause(ctx)}
		case <-time.After(timeout):
			return nil, &Error{Err: fmt.Errorf("timeout: other calls have used all connections for %v", timeout)}
		}
	}

	ctx = context.WithoutCancel(ctx)
	if failure := c.keyspace.awaitHandshake(func() *Error { return c.handshake(ctx, timeout) }); failure != nil {
		return nil, failure
	}
	return c.borrowAndSend(ctx, r, timeout, confirmSend)
}

// handshake sends an empty poll, whose response gives the client its keyspace.  It returns nil if that succeeds.
func (c *Client) handshake(ctx context.Context, timeout time.Duration) *Error {
	empty := request{Items: []itemRequest{}, urgent: true, subscribe: true}
	_, failure := c.borrowAndSend(ctx, empty, timeout, func() bool { return true })
	if failure == nil {
		c.source.randomize()
	}
	return failure
}

// borrowAndSend sends the request on a borrowed connection, and tells the source and the keyspace the outcome.
func (c *Client) borrowAndSend(
	ctx context.Context, r request, timeout time.Duration, confirmSend func() bool,
) (*response, *Error) {
	loginCtx, cancel := context.WithTimeout(ctx, max(timeout, minLoginTimeout))
	defer cancel()
	borrowed, err := c.source.borrow(loginCtx, &r, timeout)
	if err != nil {
		c.recordMemberFailure(borrowed.member, err)
		return nil, loginFailure(err, borrowed.member)
	}
	if !confirmSend() {
		borrowed.release(&response{})
		return nil, &Error{Err: context.Canceled}
	}

	r.Members = r.Members && c.LearnMembers
	c.keyspace.bind(&r, borrowed.member)
	resp, failure := sendWithTimeout(ctx, borrowed, r, timeout)
	switch {
	case failure == nil:
		c.keyspace.recordResponse(&r, resp)
		borrowed.release(resp)
	case failure.refusedBy != nil || isTransient(failure.SQLState):
		c.recordMemberFailure(borrowed.member, failure)
		c.source.avoid(borrowed.member)
		borrowed.discard()
	default:
		// The request is at fault, and not the member or the connection.
		borrowed.release(&response{})
	}
	return resp, failure
}

// recordMemberFailure tells the keyspace of a failure, and warns if the cluster turns out to be replaced.
func (c *Client) recordMemberFailure(m *member, err error) {
	clusterReplaced := c.keyspace.recordFailure(m, err, c.source.members())
	if clusterReplaced {
		go c.Logger.Warn("all given servers are in another cluster now, with which the client goes on")
	}
}

// sendWithTimeout runs the request's statement, and decodes the response.  At the timeout it closes the socket.
func sendWithTimeout(ctx context.Context, borrowed borrowedConn, r request, timeout time.Duration) (*response, *Error) {
	requestJSON, _ := json.Marshal(r) // cannot fail for these types
	timeout += time.Duration(len(requestJSON)) * uploadTimePerByte
	resp := &response{from: borrowed.member, sentAt: time.Now()}

	// Whoever stops this timer first decides: the arrival of the result, or one of the two reasons to give up.
	socket := socketOf(borrowed.conn)
	timeoutTimer := time.AfterFunc(timeout, func() { _ = socket.Close() })
	if r.hasItemList() {
		// Items can be sent again, so it does no harm to give up early on a machine that seems dead.
		retransmitTimer := time.AfterFunc(retransmitCheckDelay, func() {
			if !isRetransmitting(socket) {
				return
			}
			stillWaiting := timeoutTimer.Stop()
			if stillWaiting {
				_ = socket.Close()
			}
		})
		defer retransmitTimer.Stop()
	}

	row, err := runStatement(ctx, borrowed, string(requestJSON), r.prefix, r.hasTxn())
	inTime := timeoutTimer.Stop()
	if !inTime {
		waited := time.Since(resp.sentAt).Round(time.Millisecond)
		return nil, &Error{MaybeExecuted: true, Err: fmt.Errorf("timeout: no reply in %v", waited), timedOut: true}
	}
	if err == nil {
		err = row.checkPrefix(r.prefix)
	}
	if err == nil {
		err = json.Unmarshal(row.responseJSON, resp)
	}
	if err == nil {
		err = resp.checkAnswers(&r)
	}
	if err != nil {
		return nil, statementFailure(err, &r, borrowed.member)
	}

	resp.prefix = row.prefix
	borrowed.member.needsFallback.Store(resp.Fallback)
	return resp, nil
}

// loginFailure classifies the error of a source that could not provide a connection to this member.
func loginFailure(err error, m *member) *Error {
	failure := &Error{SQLState: loginSQLState(err), Err: err}
	switch {
	case isLoginRefusal(failure.SQLState):
		failure.refusedBy = m
	case errors.Is(err, context.DeadlineExceeded):
		// The error is not wrapped, or the application would take it for the end of its own context.
		failure.Err = fmt.Errorf("timeout: no connection: %v", err)
		failure.timedOut = true
	}
	return failure
}

// statementFailure classifies the error of a request that was sent to this member.
func statementFailure(err error, r *request, m *member) *Error {
	state := sqlState(err)
	failure := &Error{MaybeExecuted: isOutcomeUnknown(state), SQLState: state, Err: err}
	switch {
	case isExtensionMissing(state):
		failure.Err = fmt.Errorf("the database needs version 1.2 of the extension pg_quorum: %w", err)
		failure.refusedBy = m
	case isOtherPrefix(err), r.Write != nil && state == featureNotSupported:
		failure.refusedBy = m
	case r.hasItemList() && !isTransient(state):
		// An item's error comes in its answer, so the failure of a whole poll is the member's.
		failure.refusedBy = m
	case m.isLearned() && isLoginRefusal(state):
		// The application has not chosen this member, and its role may lack privileges only there.
		failure.refusedBy = m
	}
	return failure
}

// When a call or an item gives up after failures.  Until then, the state machine sends it again.

package pgquorum

import (
	"errors"
	"fmt"
	"time"
)

// A retryState sums up the failures of a call, or those of an item since its last answer.  It has no mutex.
type retryState struct {
	failures      int
	last          *Error // nil without a failure
	maybeExecuted bool   // true if any of the attempts may have been executed
}

// recordFailure counts a failure, and returns whether there is to be another attempt.  Attempts go on until giveUpAt,
// and in any case until each member has had one.
func (s *retryState) recordFailure(err Error, giveUpAt time.Time, memberCount int) (goesOn bool) {
	s.failures++
	s.maybeExecuted = s.maybeExecuted || err.MaybeExecuted
	err.MaybeExecuted = s.maybeExecuted
	s.last = &err
	return time.Now().Before(giveUpAt) || s.failures <= memberCount
}

// timeoutError returns the error of a wait whose time limit has ended: the last failure, if there is one.
func (s *retryState) timeoutError(maybeExecuted bool) *Error {
	err := Error{Err: errors.New("timeout: no server has answered in time")}
	if s.last != nil {
		err = *s.last
	}
	err.MaybeExecuted = maybeExecuted
	return &err
}

// cancellationError returns the error of a wait that was cancelled.  It names the outage, if there is one.
func (s *retryState) cancellationError(cause error, maybeExecuted bool) *Error {
	if s.last == nil {
		return &Error{MaybeExecuted: maybeExecuted, Err: cause}
	}
	cause = fmt.Errorf("%w, after: %w", cause, s.last.Err)
	return &Error{MaybeExecuted: maybeExecuted, SQLState: s.last.SQLState, Err: cause}
}

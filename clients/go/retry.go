// When a call or an item gives up after failures, and how long the client waits between attempts.

package pgquorum

import (
	"math/rand/v2"
	"time"
)

const (
	backoffPerFailure = 50 * time.Millisecond
	maxBackoff        = 500 * time.Millisecond // before the jitter
	minJitterRange    = 10 * time.Millisecond
)

// A retryState sums up the failures of a call, or those of an item since its last answer.  It has no mutex.
type retryState struct {
	failures      int
	maybeExecuted bool             // true if any of the attempts may have been executed
	refusedBy     map[*member]bool // the members that have refused
}

// recordFailure counts a failure.  It returns nil if there is to be another attempt, and otherwise the final *Error.
//
// Attempts go on until giveUpAt, and in any case until each member has had one.
func (s *retryState) recordFailure(failure Error, giveUpAt time.Time, members []*member) error {
	s.failures++
	s.maybeExecuted = s.maybeExecuted || failure.MaybeExecuted
	failure.MaybeExecuted = s.maybeExecuted

	maySucceed := isTransient(failure.SQLState)
	if failure.refusedBy != nil {
		// One member may lack a role or a new version for a while, so a refusal is final only when all have refused.
		if s.refusedBy == nil {
			s.refusedBy = map[*member]bool{}
		}
		s.refusedBy[failure.refusedBy] = true
		maySucceed = s.failures < len(members) || !s.allGivenHaveRefused(members)
	}

	hasAttemptsLeft := time.Now().Before(giveUpAt) || s.failures <= len(members)
	if maySucceed && hasAttemptsLeft {
		return nil
	}
	return &failure
}

// allGivenHaveRefused leaves out the learned members, which may be out of the client's reach for good.
func (s *retryState) allGivenHaveRefused(members []*member) bool {
	for _, m := range members {
		if !m.isLearned() && !s.refusedBy[m] {
			return false
		}
	}
	return true
}

// backoff returns a random delay for the attempt after so many failures in a row.  It is nearly 0 after the first.
func backoff(failures int) time.Duration {
	delay := min(time.Duration(failures-1)*backoffPerFailure, maxBackoff)
	jitter := rand.N(delay + minJitterRange)
	return delay + jitter
}

// Small helpers for times, contexts and assertions.

package pgquorum

import (
	"context"
	"time"
)

// forever stands for a duration without a limit.  Unlike the greatest Duration, it can be added to a time.
const forever = 100 * 365 * 24 * time.Hour

// never is the time of something that is not planned.
var never = time.Now().Add(forever)

// earlier returns the earlier of two times.
func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// later returns the later of two times.
func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// mergeCancel returns a child of parent that also ends when other does, with the cause of other.
// The caller must call the returned function, which ends the child.
func mergeCancel(parent, other context.Context) (context.Context, func()) {
	child, cancel := context.WithCancelCause(parent)
	stopPropagation := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	// AfterFunc uses another goroutine, so the caller could otherwise see a child that has not ended yet.
	if other.Err() != nil {
		cancel(context.Cause(other))
	}
	return child, func() {
		stopPropagation()
		cancel(nil)
	}
}

// sleep waits for the delay or the end of the context.  It returns false if the context has ended.
func sleep(ctx context.Context, delay time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(delay):
	}
	return ctx.Err() == nil
}

// assert panics if an invariant of this package is broken.  No input of an application or a server can do that.
func assert(holds bool, invariant string) {
	if !holds {
		panic("pgquorum: assertion failed: " + invariant)
	}
}

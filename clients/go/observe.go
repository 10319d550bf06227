// Observers, which follow who holds a leadership.

package pgquorum

import (
	"context"
	"runtime"
)

// A Leader is the holder of a leadership.  Do not change it.
type Leader struct {
	Name, Address string
	Token         int64
}

// An Observer follows who leads.  It can skip leaders, but does not go back.  It is safe for concurrent use.
type Observer struct{ *observerState }

type observerState struct {
	watcher
	leader *Leader // needs stateMutex
}

// Observe reads who leads, and follows that until Close.  ctx limits only the first read, whose failure is an
// [*Error].  Later failures are logged.
func (c *Client) Observe(ctx context.Context, name string) (*Observer, error) {
	o := &observerState{}
	what := itemRequest{Leader: []byte(name)}
	if err := o.start(ctx, c, what, o.applyAnswer, o.item.retryLater); err != nil {
		return nil, err
	}
	handle := &Observer{o}
	stopWhenDropped(handle, &o.watcher)
	return handle, nil
}

// Current returns the leader, or nil if there is none.
func (o *Observer) Current() *Leader {
	o.stateMutex.RLock()
	defer o.stateMutex.RUnlock()
	return o.leader
}

// Changed waits until the leader differs from this one, and returns it.  It fails with the cause of ctx, or with
// [ErrClosed].
func (o *Observer) Changed(ctx context.Context, seen *Leader) (current *Leader, err error) {
	defer runtime.KeepAlive(o)
	err = o.waitUntil(ctx, func() bool {
		current = o.Current()
		return !sameLeader(current, seen)
	})
	return current, err
}

// Close stops following.
func (o *Observer) Close() { o.stop("observer") }

// applyAnswer is called with the client's mutex and stateMutex.
func (o *observerState) applyAnswer(a *answer) (changed bool) {
	previous := o.leader
	o.leader = nil
	if a.Token != 0 {
		o.leader = &Leader{Name: string(a.Holder), Address: string(a.Address), Token: a.Token}
	}
	o.item.markStarted()
	return !sameLeader(o.leader, previous)
}

func sameLeader(a, b *Leader) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

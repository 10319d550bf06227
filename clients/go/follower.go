package pgquorum

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A follower is what configurations, watches and observers have in common.
type follower struct {
	entry entry
	life  context.Context
	end   context.CancelCauseFunc

	// Readers take only this mutex.  It comes after that of the client.
	mutex    sync.RWMutex
	changed  chan struct{}
	verified time.Time
}

func (f *follower) follow(ctx context.Context, c *Client, what item, update func(*answer) (changed bool), failed func(error)) error {
	f.life, f.end = context.WithCancelCause(c.life)
	f.changed = make(chan struct{})
	f.entry = entry{item: what, failed: failed, answered: func(a *answer, sent time.Time) {
		f.mutex.Lock()
		defer f.mutex.Unlock()
		if update(a) {
			f.announce()
		}
		if !a.More && sent.After(f.verified) {
			f.verified = sent
		}
		if !f.entry.started { // a load that makes progress is no outage
			f.entry.until = time.Now().Add(c.Timeout)
		}
	}}
	err := c.start(ctx, &f.entry, c.Timeout)
	if err != nil {
		f.end(err)
	}
	return err
}

func (f *follower) announce() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// Age is how old the state may be: it has every change that was committed longer ago.
func (f *follower) Age() time.Duration {
	f.mutex.RLock()
	defer f.mutex.RUnlock()
	return time.Since(f.verified)
}

// await calls done now and after each change, without the mutex, until it returns true.
func (f *follower) await(ctx context.Context, done func() bool) error {
	for {
		f.mutex.RLock()
		changed := f.changed
		f.mutex.RUnlock()
		if done() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-f.life.Done():
			return context.Cause(f.life)
		}
	}
}

func (f *follower) stop(what string) {
	f.end(fmt.Errorf("the %s is %w", what, ErrClosed))
	f.entry.client.locked(f.entry.end)
}

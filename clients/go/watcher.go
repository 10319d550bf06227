// Watchers: items that only read.  The states of Config, Watch and Observer each embed one.  It passes the poller's
// answers to them, and lets the application's goroutines wait for a change.
//
// The client refers only to those states, and not to the handles that the application has.  So the garbage collector
// finds a handle that was dropped without Close, and its watcher is then stopped.

package pgquorum

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"
)

// A watcher is what configurations, watches and observers have in common.
type watcher struct {
	item item // needs the client's mutex
	// lifetime ends when the watcher or the client is closed.
	lifetime    context.Context
	endLifetime context.CancelCauseFunc

	// stateMutex protects the fields below, and what the embedding type shows to the application.  So readers do not
	// contend with the poller for the client's mutex.  Whoever needs both takes the client's first.
	stateMutex sync.RWMutex
	changed    chan struct{} // is closed and replaced at each change
	verifiedAt time.Time     // the time before the last read that has left nothing out
}

// start adds the watcher's item, and waits until apply has marked that as started.  Its errors are those of startItem.
//
// apply gets each answer, with both mutexes held, and returns whether the application can see a change.
// onError gets the errors after the start, with only the client's mutex held.
func (w *watcher) start(
	ctx context.Context, c *Client, what itemRequest, apply func(*answer) (changed bool), onError func(error),
) error {
	w.lifetime, w.endLifetime = context.WithCancelCause(c.lifetime)
	w.changed = make(chan struct{})

	onAnswer := func(a *answer, sentAt time.Time) {
		w.stateMutex.Lock()
		defer w.stateMutex.Unlock()
		changed := apply(a)
		if changed {
			w.wakeReaders()
		}
		if !a.More && sentAt.After(w.verifiedAt) {
			w.verifiedAt = sentAt
		}
		if !w.item.started {
			// A first read of many pages may take longer than the retry timeout, as long as it makes progress.
			w.item.giveUpAfter(c.Timeout)
		}
	}
	w.item = item{itemRequest: what, onAnswer: onAnswer, onError: onError}

	err := c.startItem(ctx, &w.item, c.Timeout)
	if err != nil {
		w.endLifetime(err)
	}
	return err
}

// stopWhenDropped stops a watcher when its handle is unreachable.  A method of the handle that waits must therefore
// keep the handle alive until it returns.
func stopWhenDropped[Handle any](handle *Handle, w *watcher) {
	// A cleanup must not block, and stop waits for the client's mutex.
	runtime.AddCleanup(handle, func(w *watcher) { go w.stop("watcher") }, w)
}

// wakeReaders makes all who are in waitUntil test their conditions again.  It needs stateMutex, locked for writing.
func (w *watcher) wakeReaders() {
	close(w.changed)
	w.changed = make(chan struct{})
}

// Age is how old the state may be: it has every change that was committed longer ago.
func (w *watcher) Age() time.Duration {
	w.stateMutex.RLock()
	defer w.stateMutex.RUnlock()
	return time.Since(w.verifiedAt)
}

// waitUntil calls done now and after each change, without a mutex, and returns nil when done returns true.
// If ctx ends or the watcher is closed first, it returns the cause.
func (w *watcher) waitUntil(ctx context.Context, done func() bool) error {
	for {
		// The channel is read before the test, so that no change between the test and the wait is missed.
		w.stateMutex.RLock()
		changed := w.changed
		w.stateMutex.RUnlock()
		if done() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-w.lifetime.Done():
			return context.Cause(w.lifetime)
		}
	}
}

// stop ends the item, and all waits with ErrClosed.  kind names the watcher in that error.  The caller holds no mutex.
func (w *watcher) stop(kind string) {
	w.endLifetime(fmt.Errorf("the %s is %w", kind, ErrClosed))
	w.item.client.withMutex(w.item.end)
}

// Watches, which buffer the changes of a key or a prefix until the application reads them.

package pgquorum

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
)

// While so much is unread, a watch is paused, and further events wait in the store.
const (
	maxUnreadEvents = 1000
	maxUnreadBytes  = 4 << 20
)

// An EventType says what has happened to a key.
type EventType string

// The types of events
const (
	EventPut    EventType = "PUT"
	EventDelete EventType = "DELETE"
)

// An Event is a change of a key.  The events of a transaction have the same revision.
type Event struct {
	Type       EventType
	Key, Value string
	Revision   int64
}

// A Watch yields each change once and in order.  It is safe for concurrent use.
type Watch struct{ *watchState }

type watchState struct {
	watcher

	// These need stateMutex.
	unread           []Event
	unreadBytes      int   // of their keys and values
	receivedRevision int64 // all events up to this revision have arrived
	finalErr         error // Next returns it after the unread events
}

// Watch returns a watch of all changes of a key from now until Close.  ctx limits only this call.
// It fails with an [*Error], which is also [ErrHistoryLost] if the revision of [Since] was compacted.
func (c *Client) Watch(ctx context.Context, key string, opts ...Option) (*Watch, error) {
	o := applyOptions(opts)
	w := &watchState{}
	what := itemRequest{Watch: &watchRequest{Key: []byte(key), Prefix: o.prefix, Since: o.since}}
	if err := w.start(ctx, c, what, w.applyAnswer, w.onError); err != nil {
		return nil, wrapHistoryLost(err)
	}
	handle := &Watch{w}
	stopWhenDropped(handle, &w.watcher)
	return handle, nil
}

// Next waits for an event.  None is lost if ctx ends.  Any other error is final, such as [ErrHistoryLost].
func (w *Watch) Next(ctx context.Context) (event Event, err error) {
	defer runtime.KeepAlive(w)
	mustResume := false
	waitErr := w.waitUntil(ctx, func() bool {
		w.stateMutex.Lock()
		defer w.stateMutex.Unlock()
		if ctx.Err() != nil || w.lifetime.Err() != nil {
			return false // waitUntil returns the cause, and the event stays unread
		}
		if len(w.unread) == 0 {
			err = w.finalErr
			return err != nil
		}
		wasFull := w.isFull()
		event = w.takeEvent()
		mustResume = wasFull && !w.isFull()
		return true
	})
	// The client's mutex must not be taken while stateMutex is held.
	if mustResume {
		w.item.client.withMutex(w.item.resume)
	}
	return event, cmp.Or(waitErr, err)
}

// Revision is the one up to which Next has returned all events.  Pass it to [Since] to go on in another watch.
func (w *Watch) Revision() int64 {
	w.stateMutex.RLock()
	defer w.stateMutex.RUnlock()
	if len(w.unread) > 0 {
		return w.unread[0].Revision - 1
	}
	return w.receivedRevision
}

// Close makes Next return [ErrClosed].
func (w *Watch) Close() { w.stop("watch") }

// isFull needs stateMutex.
func (w *watchState) isFull() bool {
	return len(w.unread) >= maxUnreadEvents || w.unreadBytes >= maxUnreadBytes
}

// takeEvent removes the oldest unread event, of which there must be one.  It needs stateMutex.
func (w *watchState) takeEvent() Event {
	event := w.unread[0]
	w.unread[0] = Event{} // or the slice's array would keep its strings in memory
	w.unread = w.unread[1:]
	w.unreadBytes -= len(event.Key) + len(event.Value)
	assert(w.unreadBytes >= 0, "a watch has counted the bytes of each unread event")
	return event
}

// applyAnswer is called with the client's mutex and stateMutex.
func (w *watchState) applyAnswer(a *answer) (changed bool) {
	for _, received := range a.Events {
		event := Event{
			Type:     cmp.Or(received.Type, EventPut),
			Key:      string(received.KV.Key),
			Value:    string(received.KV.Value),
			Revision: received.KV.ModRevision,
		}
		w.unread = append(w.unread, event)
		w.unreadBytes += len(event.Key) + len(event.Value)
	}
	w.receivedRevision = a.Revision
	w.item.paused = w.isFull()
	w.item.markStarted()
	return len(a.Events) > 0
}

// onError ends the watch, which must not go on with a gap.  It is called with the client's mutex.
func (w *watchState) onError(err error) {
	w.item.end()
	w.stateMutex.Lock()
	defer w.stateMutex.Unlock()
	w.finalErr = wrapHistoryLost(err)
	w.wakeReaders()
}

// wrapHistoryLost makes the server's error for a history that is gone an ErrHistoryLost too.
func wrapHistoryLost(err error) error {
	if sqlState(err) == snapshotTooOld {
		return fmt.Errorf("%w: %w", ErrHistoryLost, err)
	}
	return err
}

package pgquorum

import (
	"cmp"
	"context"
	"fmt"
)

// A watch fetches no more while so much is unread.
const (
	mostUnread      = 1000
	mostUnreadBytes = 4 << 20
)

// An EventType says what has happened to a key.
type EventType string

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
type Watch struct {
	follower
	unread   []Event
	bytes    int
	complete int64 // all events up to this revision have arrived
	err      error // comes after the unread events
}

// Watch returns a watch of all changes of a key from now until Close.  ctx limits only this call.
func (c *Client) Watch(ctx context.Context, key string, opts ...Option) (*Watch, error) {
	w, o := &Watch{}, collect(opts)
	what := item{Watch: &watchItem{Key: []byte(key), Prefix: o.prefix, Since: o.since}}
	if err := w.follow(ctx, c, what, w.update, w.failed); err != nil {
		return nil, watchError(err)
	}
	return w, nil
}

// Next waits for an event.  None is lost if ctx ends.  Any other error is final, such as [ErrHistoryLost].
func (w *Watch) Next(ctx context.Context) (event Event, err error) {
	var resume bool
	waitErr := w.await(ctx, func() bool {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		if ctx.Err() != nil || w.life.Err() != nil {
			return false
		}
		if len(w.unread) == 0 {
			err = w.err
			return err != nil
		}
		wasFull := w.full()
		event, w.unread[0] = w.unread[0], Event{}
		w.unread, w.bytes = w.unread[1:], w.bytes-len(event.Key)-len(event.Value)
		resume = wasFull && !w.full()
		return true
	})
	if resume {
		w.entry.client.locked(w.entry.resume)
	}
	return event, cmp.Or(waitErr, err)
}

// Revision is the one up to which Next has returned all events.  Pass it to [Since] to go on in another watch.
func (w *Watch) Revision() int64 {
	w.mutex.RLock()
	defer w.mutex.RUnlock()
	if len(w.unread) > 0 {
		return w.unread[0].Revision - 1
	}
	return w.complete
}

// Close makes Next return [ErrClosed].
func (w *Watch) Close() { w.stop("watch") }

func (w *Watch) full() bool { return len(w.unread) >= mostUnread || w.bytes >= mostUnreadBytes }

func (w *Watch) update(a *answer) bool {
	for _, event := range a.Events {
		kv := event.KV
		w.unread = append(w.unread, Event{cmp.Or(event.Type, EventPut), string(kv.Key), string(kv.Value), kv.ModRevision})
		w.bytes += len(kv.Key) + len(kv.Value)
	}
	w.complete, w.entry.paused = a.Revision, w.full()
	w.entry.begin()
	return len(a.Events) > 0
}

func (w *Watch) failed(err error) {
	w.entry.end()
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.err = watchError(err)
	w.announce()
}

func watchError(err error) error {
	if sqlState(err) == "72000" {
		return fmt.Errorf("%w: %w", ErrHistoryLost, err)
	}
	return err
}

// The waiters of a client, by the queue that they are in.  A queue is served in the order of its tokens, so only the
// client's first waiter can be admitted next, and only that one is subscribed.  All of this needs the client's mutex.

package pgquorum

import (
	"cmp"
	"slices"
)

// A lockQueue identifies the waiters that compete with each other.
type lockQueue struct {
	name     string
	capacity int
}

// waiters has the items of each queue in the order of their places.  No list is empty.
type waiters map[lockQueue][]*item

// first returns the first waiter of a queue, or nil.
func (w waiters) first(queue lockQueue) *item {
	if len(w[queue]) == 0 {
		return nil
	}
	return w[queue][0]
}

// move gives an item another place in its queue.  The place is its token, or 0 if it does not wait.
func (w waiters) move(it *item, place int64) {
	list := w[it.queue]
	if it.place != 0 {
		index := indexOfWaiter(list, it)
		list = slices.Delete(list, index, index+1)
	}
	it.place = place
	if it.place != 0 {
		list = slices.Insert(list, indexOfWaiter(list, it), it)
	}

	if len(list) == 0 {
		delete(w, it.queue)
	} else {
		w[it.queue] = list
	}
}

// indexOfWaiter returns where an item is or belongs.
func indexOfWaiter(list []*item, it *item) int {
	index, _ := slices.BinarySearchFunc(list, it, func(a, b *item) int {
		return cmp.Or(cmp.Compare(a.place, b.place), cmp.Compare(a.ID, b.ID))
	})
	return index
}

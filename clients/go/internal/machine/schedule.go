// When each item of a client is to be sent, and which items go into the next request of each kind.

package machine

import (
	"cmp"
	"slices"
	"sort"
)

// An ItemClass says why an item is due.  Each class has its own quota in a request, so that none can starve another.
type ItemClass int

// The classes
const (
	ClassHolding ItemClass = iota // a lock that is held, or a leased key, is renewed
	ClassLeaving                  // a key is removed from the store
	ClassWaiting                  // a waiter renews its place in a queue
	ClassNew                      // an item is sent for the first time, begins again, or has a new value

	classCount
)

var (
	quotas = [classCount]int{
		ClassHolding: quotaHolding,
		ClassLeaving: quotaLeaving,
		ClassWaiting: quotaWaiting,
		ClassNew:     quotaNew,
	}
	polledClasses = []ItemClass{ClassLeaving, ClassWaiting, ClassNew}
)

// An entry is an item in a timeline.
type entry struct {
	at       Millis
	item     ItemID
	interval Millis // between its renewals, or 0
}

// A timeline has items in the order of a time, and then of their numbers.  Its zero value is empty.
type timeline struct {
	entries []entry
	byItem  map[ItemID]entry
}

// indexOf returns where an entry is or belongs.
func (t *timeline) indexOf(e entry) int {
	index, _ := slices.BinarySearchFunc(t.entries, e, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.item, b.item))
	})
	return index
}

// add adds an item that is not in the timeline.
func (t *timeline) add(e entry) {
	if t.byItem == nil {
		t.byItem = map[ItemID]entry{}
	}
	t.byItem[e.item] = e
	t.entries = slices.Insert(t.entries, t.indexOf(e), e)
}

// remove removes an item, if it is there.
func (t *timeline) remove(item ItemID) {
	e, isThere := t.byItem[item]
	if !isThere {
		return
	}
	delete(t.byItem, item)
	if index := t.indexOf(e); index == 0 {
		t.entries = t.entries[1:] // the usual case, which needs no copying
	} else {
		t.entries = slices.Delete(t.entries, index, index+1)
	}
}

// firstAt returns the earliest time, or Never.
func (t *timeline) firstAt() Millis {
	if len(t.entries) == 0 {
		return Never
	}
	return t.entries[0].at
}

// A Schedule has the items of a client.  One stays due until it is scheduled anew, so whatever gets no answer is sent
// again.
type Schedule struct {
	due       [classCount]timeline
	deadlines timeline // of the items that are held
	// In these two, the item that was sent longest ago is first.
	subscribed queue[ItemID]
	loading    queue[ItemID]
	refreshAt  Millis
}

// Schedule makes an item due, in place of its earlier time.  Half an interval before, it joins other requests.
func (s *Schedule) Schedule(item ItemID, class ItemClass, dueAt, interval Millis) {
	s.Unschedule(item)
	s.due[class].add(entry{dueAt, item, interval})
	if class == ClassHolding {
		assert(interval > 0, "an item that is held has an interval")
		deadline := dueAt + (IntervalsToDeadline-1)*interval
		s.deadlines.add(entry{deadline, item, interval})
	}
}

// Unschedule lets an item no longer become due.
func (s *Schedule) Unschedule(item ItemID) {
	for class := range s.due {
		s.due[class].remove(item)
	}
	s.deadlines.remove(item)
}

// Subscribe sends an item with each refresh.
func (s *Schedule) Subscribe(item ItemID) { s.subscribed.add(item) }

// Unsubscribe undoes Subscribe, if that was called.
func (s *Schedule) Unsubscribe(item ItemID) { s.subscribed.remove(item) }

// Load fetches one large page after another for an item.
func (s *Schedule) Load(item ItemID) { s.loading.add(item) }

// Remove sends an item no more.
func (s *Schedule) Remove(item ItemID) {
	s.Unschedule(item)
	s.Unsubscribe(item)
	s.loading.remove(item)
}

// Refresh sends the subscribed items as soon as possible.
func (s *Schedule) Refresh() { s.refreshAt = 0 }

// isEmpty reports whether no item is to be sent, now or later.
func (s *Schedule) isEmpty() bool {
	for _, timeline := range s.due {
		if len(timeline.entries) > 0 {
			return false
		}
	}
	return s.subscribed.len() == 0 && s.loading.len() == 0
}

// isHolding reports whether the client holds something.
func (s *Schedule) isHolding() bool { return len(s.deadlines.entries) > 0 }

// holds reports whether an item is held, and has no new value.
func (s *Schedule) holds(item ItemID) bool {
	_, found := s.deadlines.byItem[item]
	return found
}

// mostUrgent returns the next deadline, or nil if all have passed, as those of leased keys can.
func (s *Schedule) mostUrgent(now Millis) *entry {
	entries := s.deadlines.entries
	index := sort.Search(len(entries), func(i int) bool { return entries[i].at > now })
	if index == len(entries) {
		return nil
	}
	return &entries[index]
}

// renewalDueAt returns when the next renewal is needed.
func (s *Schedule) renewalDueAt() Millis { return s.due[ClassHolding].firstAt() }

// pollDueAt returns when the next poll is needed.
func (s *Schedule) pollDueAt() Millis {
	dueAt := Never
	for _, class := range polledClasses {
		dueAt = min(dueAt, s.due[class].firstAt())
	}
	if s.subscribed.len() > 0 {
		dueAt = min(dueAt, s.refreshAt)
	}
	return dueAt
}

// loadDueAt returns when the next load is needed.
func (s *Schedule) loadDueAt() Millis {
	if s.loading.len() > 0 {
		return 0
	}
	return Never
}

// dueItems returns the items of a class for a request that is sent now, the most overdue first.
func (s *Schedule) dueItems(class ItemClass, now Millis) []ItemID {
	var items []ItemID
	for _, e := range s.due[class].entries {
		if len(items) == quotas[class] || e.at-e.interval/2 > now {
			break
		}
		items = append(items, e.item)
	}
	return items
}

// isRefresh reports whether a poll that is sent now has the subscribed items.
func (s *Schedule) isRefresh(now Millis) bool {
	return s.subscribed.len() <= maxSubscribedInEveryPoll || now >= s.refreshAt
}

// takeSubscribed returns the items of a refresh.
//
// They keep their order, because the same subscription again costs the server nothing.  If they are too many for one
// poll, they take turns.
func (s *Schedule) takeSubscribed() []ItemID {
	items := s.subscribed.first(maxSubscribedPerPoll)
	for _, item := range items {
		s.subscribed.moveToEnd(item)
	}
	return items
}

// takeLoading returns the items of a load.  The first can fill the whole response, so it goes last next time.
func (s *Schedule) takeLoading() []ItemID {
	items := s.loading.first(maxItemsPerLoad)
	s.loading.moveToEnd(items[0])
	return items
}

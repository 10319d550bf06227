// What the state machine knows of an item: when it is due and in which class, and whether it is subscribed or loaded.
// All of that follows from the item's fields.  All of this needs the client's mutex.

package pgquorum

import (
	"time"

	"pgquorum/internal/machine"
)

// plan tells the machine of an item.  It follows each change of the item's state.
func (it *item) plan() {
	items := it.client.machine.Items
	if it.Lock != nil {
		it.planPlace()
	} else {
		it.setSubscribed(!it.isLeased() && !it.hasEnded && !it.paused && !it.isBehind)
	}

	dueAt := it.dueAt()
	switch {
	case it.hasEnded || it.paused:
		items.Remove(it.ID)
	case it.isBehind:
		items.Unschedule(it.ID)
		items.Load(it.ID)
	case dueAt.Equal(never):
		items.Unschedule(it.ID)
	default:
		items.Schedule(it.ID, it.class(), machineTime(dueAt), machine.Millis(it.renewalInterval.Milliseconds()))
	}
}

// dueAt returns when the item must be sent, or never.
func (it *item) dueAt() time.Time {
	dueAt := never
	if !it.demandedAt.IsZero() {
		dueAt = it.demandedAt
	}
	if !it.renewAt.IsZero() {
		dueAt = earlier(dueAt, it.renewAt)
	}
	if it.isWaiter() {
		// It needs one more poll after the end of its wait, and the machine's times are rounded down.
		dueAt = earlier(dueAt, it.giveUpAt.Add(time.Millisecond))
	}
	return dueAt
}

func (it *item) class() machine.ItemClass {
	isPureRenewal := it.Key != nil && it.demandedAt.IsZero()
	switch {
	case it.Leave:
		return machine.ClassLeaving
	case it.Admitted || isPureRenewal:
		return machine.ClassHolding
	case it.isWaiter():
		return machine.ClassWaiting
	}
	return machine.ClassNew
}

// planPlace puts a lock item where it belongs among the client's waiters, and subscribes the first of them.
func (it *item) planPlace() {
	var place int64
	if it.isWaiter() && !it.hasEnded {
		place = it.Token
	}
	if place == it.place {
		return
	}

	waiters := it.client.poller.waiters
	before := waiters.first(it.queue)
	waiters.move(it, place)
	first := waiters.first(it.queue)
	if before != nil && before != first {
		before.setSubscribed(false)
	}
	if first != nil && first != before {
		first.setSubscribed(true)
		// This item has its place from a poll, which has told the server of it.  Another one has not been in that.
		if first != it {
			it.client.machine.Items.Refresh()
		}
	}
}

func (it *item) setSubscribed(isSubscribed bool) {
	it.isSubscribed = isSubscribed
	if isSubscribed {
		it.client.machine.Items.Subscribe(it.ID)
	} else {
		it.client.machine.Items.Unsubscribe(it.ID)
	}
}

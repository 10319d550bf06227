package pgquorum

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
	"unique"
)

const (
	silence     = 2 * time.Second // after which a member counts as dead, unless answers have been slow
	longestPoll = 8 * time.Second
	longestLoad = time.Minute

	// These keep a poll short.
	mostWrites   = 200
	mostRenewals = 2000
	mostFront    = 10000
	smallFront   = 100
)

// A loop sends one poll at a time for all its entries, and hands out the answers.  It runs while it has any.
// A client has a second one, the loader, for watches that are far behind.
//
// The front is what can change by itself: watches, observers, and the client's first waiter in each queue.
// A look is a poll with the front, and subscribes the connection to it.
type loop struct {
	client *Client
	bulk   bool
	woken  chan struct{}

	entries  []*entry // oldest first; also some that have ended
	byID     map[uint32]*entry
	running  bool
	polling  bool
	watching bool        // the subscription has watches, so it is worth a poll to end it
	news     []*response // notifications that wait for the end of the poll

	nextLook  time.Time
	rested    time.Time     // no look before, so that a large front leaves time for the rest
	notBefore time.Time     // no poll before
	slow      time.Duration // the limit that recent polls have needed
	failures  int
}

// A batch is the content of a poll.
type batch struct {
	request
	entries []*entry
	due     []time.Time // of each entry before
	limit   time.Duration
}

func newLoop(c *Client, bulk bool) *loop {
	return &loop{client: c, bulk: bulk, woken: make(chan struct{}, 1), byID: map[uint32]*entry{}}
}

func (l *loop) wake() {
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

func (l *loop) adopt(e *entry) {
	if from := e.loop; from != nil {
		from.forget(e)
		from.sweep()
	}
	l.entries, l.byID[e.ID] = append(l.entries, e), e
	e.loop, e.watched, e.due = l, false, time.Now()
	if l.wake(); !l.running {
		l.running = true
		go l.run()
	}
}

func (l *loop) forget(e *entry) {
	delete(l.byID, e.ID)
	e.loop = nil
	l.wake()
}

func (l *loop) sweep() {
	if len(l.entries) > len(l.byID) {
		l.entries = slices.DeleteFunc(l.entries, func(e *entry) bool { return e.loop != l })
	}
}

func (l *loop) run() {
	c := l.client
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for l.sweep(); len(l.entries) > 0 || l.mustUnsubscribe(); l.sweep() {
		select {
		case <-l.woken:
		default:
		}
		front, due := l.survey()
		look := l.lookTime(front)
		if pause := max(time.Until(earlier(due, look)), time.Until(l.notBefore)); pause > 0 {
			l.unlocked(func() {
				select {
				case <-l.woken:
				case <-time.After(pause):
				}
			})
		} else {
			l.poll(front, !l.bulk && (len(front) <= smallFront || time.Until(look) <= 0))
		}
	}
	l.running = false
}

func (l *loop) unlocked(f func()) {
	l.client.mutex.Unlock()
	defer l.client.mutex.Lock()
	f()
}

// survey returns the front, and when the next entry is due.
func (l *loop) survey() (front []*entry, due time.Time) {
	due = never
	first := map[unique.Handle[queue]]int{}
	for _, e := range l.entries {
		if e.paused || e.loop != l {
			continue
		}
		due = earlier(due, e.due)
		if e.step == 0 && !l.bulk {
			front = append(front, e)
		} else if e.Lock != nil && e.Token != 0 && !e.started && !e.Leave {
			if i, found := first[e.queue]; !found {
				first[e.queue], front = len(front), append(front, e)
			} else if e.Token < front[i].Token {
				front[i] = e
			}
		}
	}
	return front, due
}

func (l *loop) mustUnsubscribe() bool {
	return l.watching && l.failures == 0 && l.client.life.Err() == nil
}

func (l *loop) lookTime(front []*entry) time.Time {
	switch {
	case len(front) == 0 && !l.mustUnsubscribe():
		return never
	case l.nextLook.Before(l.rested) || slices.ContainsFunc(front, func(e *entry) bool { return !e.watched }):
		return l.rested
	}
	return l.nextLook
}

func (l *loop) gather(front []*entry, look bool) *batch {
	b := &batch{request: request{Seen: l.client.seen, Bulk: l.bulk, urgent: !l.bulk, subscribe: look}, limit: silence}
	now := time.Now()
	var leaves, kept, waiters, fresh []*entry
	for _, e := range l.entries {
		if e.working {
			b.limit = min(b.limit, max(e.step, time.Second))
		}
		switch {
		case e.paused || e.due.Sub(now) > e.step/2: // a renewal that is nearly due saves a poll
		case e.Leave:
			leaves = append(leaves, e)
		case e.started:
			kept = append(kept, e)
		case e.Token != 0:
			waiters = append(waiters, e)
		default:
			fresh = append(fresh, e)
		}
	}
	b.limit = max(b.limit, l.slow)
	isDue := map[*entry]bool{}
	add := func(list []*entry, most int, due bool) {
		for _, e := range list[:min(len(list), most)] {
			isDue[e] = due
		}
	}
	if look {
		rand.Shuffle(len(front), func(i, j int) { front[i], front[j] = front[j], front[i] })
		add(front, mostFront, false)
	}
	add(leaves, mostWrites, true)
	add(fresh, mostWrites, true)
	for _, list := range [][]*entry{kept, waiters} {
		slices.SortFunc(list, func(a, b *entry) int { return a.due.Compare(b.due) })
		add(list, mostRenewals, true)
	}
	// New places enter in this order, and the server recognizes a subscription that it has.
	b.entries = slices.SortedFunc(maps.Keys(isDue), func(a, b *entry) int { return cmp.Compare(a.ID, b.ID) })
	for _, e := range b.entries {
		e.Peek = e.Lock != nil && !isDue[e]
		if b.Items, b.due = append(b.Items, e.item), append(b.due, e.due); isDue[e] {
			e.due = never
		}
	}
	return b
}

// commit notes that the batch is about to be sent, unless one of its entries was cancelled meanwhile.
func (b *batch) commit() bool {
	if slices.ContainsFunc(b.entries, func(e *entry) bool { return e.loop == nil && e.step > 0 }) {
		return false
	}
	for _, e := range b.entries {
		if e.step > 0 {
			e.sent++
		}
	}
	return true
}

func (l *loop) poll(front []*entry, look bool) {
	c, b, wanted := l.client, l.gather(front, look), true
	var result *response
	var failure *Error
	l.polling = true
	l.unlocked(func() {
		result, failure = c.exchange(context.Background(), b.request, b.limit, func() bool {
			c.locked(func() { wanted = b.commit() })
			return wanted
		})
	})
	answers := map[uint32]*answer{}
	if failure == nil {
		for i := range result.Items {
			answers[result.Items[i].ID] = &result.Items[i]
		}
	}
	for i, e := range b.entries {
		if a := answers[e.ID]; a == nil {
			e.sendAt(b.due[i])
		} else if e.loop == l {
			l.hand(e, a, b.Items[i].Leave, result.sent)
		}
	}
	switch {
	case !wanted:
	case failure != nil:
		l.failed(b, failure)
	case result.Revision == 0:
		l.postponed(result)
	default:
		l.succeeded(b, result, answers)
	}
	for _, news := range l.news {
		l.read(news)
	}
	l.polling, l.news = false, nil
}

func (l *loop) hand(e *entry, a *answer, left bool, sent time.Time) {
	if a.Error != nil {
		if left == e.Leave {
			e.fail(&Error{MaybeExecuted: e.tried.maybeExecuted, SQLState: a.Error.Code, Err: a.Error.asServerError()})
		}
		return
	}
	e.tried, e.trouble, e.Position = attempts{}, nil, a.Position
	if e.step > 0 && a.Token != 0 {
		e.Token = a.Token
	}
	switch {
	case left:
		e.expired = a.Lost
		e.end()
	case !e.Leave:
		e.answered(a, sent)
	}
	switch {
	case e.loop == nil:
	case a.More && l.bulk:
		e.sendAt(time.Now())
	case a.More:
		l.client.loader.adopt(e)
	case l.bulk:
		l.client.loop.adopt(e)
	}
}

func (l *loop) succeeded(b *batch, result *response, answers map[uint32]*answer) {
	now, took := time.Now(), time.Since(result.sent)
	next := now.Add(time.Duration(result.Wait) * time.Millisecond)
	l.client.seen, l.failures = result.Revision, 0
	l.allow(max(3*took, l.slow*3/4))
	if len(answers) == 0 && len(b.Items) > 0 {
		l.notBefore = next
	}
	if b.subscribe {
		l.watching = result.Subscribed && slices.ContainsFunc(b.Items, func(it item) bool { return it.Watch != nil })
		front, _ := l.survey()
		for _, e := range front {
			e.watched = answers[e.ID] != nil
		}
		if l.nextLook, l.rested = next, now; len(front) > smallFront {
			l.rested = now.Add(min(3*took, silence))
		}
	}
}

func (l *loop) allow(limit time.Duration) {
	if l.slow = min(limit, longestPoll); l.bulk {
		l.slow = min(limit, longestLoad)
	}
}

// postponed stays with a member during an election, because a whole fleet would move.  But the member may be
// cut off, which it reports too late for a short TTL.
func (l *loop) postponed(result *response) {
	l.notBefore, l.nextLook = time.Now().Add(time.Duration(result.Wait)*time.Millisecond), time.Time{}
	if slices.ContainsFunc(l.entries, func(e *entry) bool { return e.working && !e.paused && time.Since(e.due) > e.step }) {
		l.unlocked(func() { l.client.source.avoid(result.from) })
	}
}

func (l *loop) failed(b *batch, failure *Error) {
	c, now := l.client, time.Now()
	members := c.source.members()
	l.failures++
	l.notBefore, l.nextLook = now.Add(backoff(l.failures)), time.Time{}
	if failure.silent && (l.bulk || l.failures > 1) { // it may be the link, and not the member
		l.allow(2 * b.limit)
	}
	for _, e := range b.entries {
		e.due = earlier(e.due, now)
	}
	for _, e := range l.entries {
		if e.loop != l || e.paused || e.due.After(now) || e.persists() {
			continue
		}
		own := *failure
		own.MaybeExecuted = own.MaybeExecuted && e.sent > 0
		if e.trouble = failure; c.life.Err() != nil {
			e.until = earlier(e.until, now.Add(reply))
		}
		if err := e.tried.add(own, e.until, members); err != nil {
			e.fail(err)
		}
	}
	if len(l.byID) > 0 {
		go c.Logger.Warn("trying again", "error", failure)
	}
}

// notify takes a notification from any connection.
func (l *loop) notify(news *response) {
	l.client.locked(func() {
		if l.polling {
			l.news = append(l.news, news)
		} else {
			l.read(news)
		}
	})
}

func (l *loop) read(news *response) {
	for i, a := range news.Items {
		e := l.byID[a.ID]
		if e != nil && !e.paused && a.From == e.Position && a.Token == e.Token {
			l.hand(e, &news.Items[i], false, time.Time{})
		}
		if a.Admitted {
			l.wake() // the queue may have a new first waiter
		}
	}
	if news.Poll {
		l.nextLook = time.Time{}
		l.wake()
	}
}

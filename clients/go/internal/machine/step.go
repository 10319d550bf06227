// One step of the machine: it looks at the state and the time, and decides what the library does next.

package machine

import (
	"cmp"
	"slices"
)

// A need is a request that waits for a connection to the current member.
type need struct {
	kind  Kind
	since Millis
	call  *call // nil for the other kinds
}

// A step collects the actions, and the time at which the next step is needed if nothing happens before.
type step struct {
	*state
	now     Millis
	actions []Action
	wakeAt  Millis
}

// run applies the rules in the order of their priority.
func (s *step) run() {
	s.closeUnwanted()
	if s.expireAttempts() {
		s.wakeAt = s.now // the library reports these failures first
		return
	}

	needs := s.findNeeds()
	if s.Members.isBound {
		s.serve(needs)
		s.move()
	} else if len(needs) > 0 {
		s.shakeHands()
	}
	s.closeIdle()

	for _, c := range s.connections {
		if !c.isIdle() {
			s.wakeAt = min(s.wakeAt, c.expiresAt, s.now+tick)
		}
	}
}

// hasCome reports whether a time has come.  If not, it arranges for a step at that time.
func (s *step) hasCome(time Millis) bool {
	if time > s.now {
		s.wakeAt = min(s.wakeAt, time)
	}
	return time <= s.now
}

func (s *step) closeUnwanted() {
	for _, c := range filter(s.connections, func(c *connection) bool { return c.isUnwanted }) {
		s.close(c)
	}
}

// expireAttempts ends the attempts that have taken too long, and reports whether there were any.  The time in which
// the process stood still does not count.
func (s *step) expireAttempts() (hasExpired bool) {
	standstill := max(s.now-s.steppedAt-2*tick, 0)
	s.steppedAt = s.now
	for _, c := range s.connections {
		if c.isIdle() {
			continue
		}
		c.expiresAt += standstill
		if c.expiresAt <= s.now {
			s.actions = append(s.actions, Expire{c.number})
			hasExpired = true
		}
	}
	return hasExpired
}

// findNeeds returns the requests for the current member: the most urgent first.
func (s *step) findNeeds() []need {
	var needs []need
	if s.isNeeded(KindPoll, s.Items.pollDueAt()) && !s.wouldOvertake() {
		needs = append(needs, need{kind: KindPoll, since: s.lanes[KindPoll].waitsSince})
	}
	if s.isNeeded(KindLoad, s.Items.loadDueAt()) {
		needs = append(needs, need{kind: KindLoad, since: s.lanes[KindLoad].waitsSince})
	}
	room := s.Calls.limit - len(s.inFlight(KindCall))
	for _, waiting := range s.Calls.waiting.first(room) {
		needs = append(needs, need{kind: KindCall, since: waiting.waitsSince, call: waiting})
	}
	slices.SortStableFunc(needs, func(a, b need) int { return cmp.Compare(a.since, b.since) })
	if s.needsRenewal() {
		renewal := need{kind: KindRenewal, since: s.lanes[KindRenewal].waitsSince}
		place := 0
		// On a slow link a renewal is always due.  So an older poll goes first, and renews too.
		if len(needs) > 0 && needs[0].kind == KindPoll && needs[0].since < renewal.since {
			place = 1
		}
		needs = slices.Insert(needs, place, renewal)
	}
	return needs
}

// isNeeded reports whether a poll or a load is to be sent.  Only one of each is in flight.
func (s *step) isNeeded(kind Kind, dueAt Millis) bool {
	lane := s.lanes[kind]
	if len(s.inFlight(kind)) > 0 || !s.hasCome(max(dueAt, lane.notBefore)) {
		lane.waitsSince = Never
		return false
	}
	lane.waitsSince = min(lane.waitsSince, s.now)
	return true
}

// wouldOvertake reports whether a poll could remove or change a key that a renewal in flight would then write again.
func (s *step) wouldOvertake() bool {
	for _, c := range s.inFlight(KindRenewal) {
		for _, item := range c.held {
			if !s.Items.holds(item) {
				return true
			}
		}
	}
	return false
}

// needsRenewal reports whether a renewal is to be sent to the current member.  If that is overdue, it searches in its
// place.
func (s *step) needsRenewal() bool {
	lane := s.lanes[KindRenewal]
	if !s.hasCome(s.Items.renewalDueAt()) {
		lane.waitsSince = Never
		return false
	}
	lane.waitsSince = min(lane.waitsSince, s.now)

	urgent := s.Items.mostUrgent(s.now)
	if urgent != nil && s.Members.isBound && s.hasCome(s.searchAt(*urgent)) {
		s.search(*urgent)
		return false
	}

	for _, c := range s.to(s.Members.current) {
		if c.kind == KindRenewal {
			return false
		}
	}
	return s.hasCome(lane.notBefore)
}

// searchAt returns when a search begins.  That is late, because most outages end by themselves.
func (s *step) searchAt(urgent entry) Millis {
	half := urgent.interval / 2
	duration := min(max(searchDuration, 3*half), 5*half)
	// While renewals are served, however late, a search would only add to the load.
	return max(urgent.at-duration, s.lanes[KindRenewal].waitsSince+half)
}

// search tries to renew at all members, without ending any attempt.
func (s *step) search(urgent entry) {
	searchStep := (urgent.at - s.now) / searchSteps
	searchStep = min(max(searchStep, minSearchStep), maxSearchStep)
	var candidates []*member
	for _, m := range s.Members.known {
		pause := searchStep
		if len(filter(s.to(m), (*connection).isRenewing)) > 0 {
			// The member may only be busy, so an attempt gets half of the time that was left.
			pause = max(searchStep, (urgent.at-m.triedAt)/2, urgent.interval/4)
		}
		if !s.hasCome(m.triedAt + pause) {
			continue
		}
		idle := s.idleTo(m)
		if idle != nil {
			s.send(idle, KindRenewal, nil)
		}
		// Behind a balancer or a proxy, a new connection may lead to another server than a spent one.
		if idle == nil || idle.isSpent {
			candidates = append(candidates, m)
		}
	}

	// Logins cost the servers most, so they begin one by one, and no faster than they can succeed.
	loginTime := renewalsPerLogin * min(s.renewalTimes[0], s.renewalTimes[1])
	if len(candidates) > 0 && s.hasCome(s.searchLoginAt+max(searchStep, loginTime)) {
		s.searchLoginAt = s.now
		m := minBy(candidates, func(m *member) Millis { return m.openedAt })
		s.open(m, true)
	}
	s.wakeAt = min(s.wakeAt, s.now+searchStep)
}

// serve sends requests on the idle connections to the current member, and opens more for the rest.
func (s *step) serve(needs []need) {
	for index, n := range needs {
		idle := s.idleTo(s.Members.current)
		if idle == nil {
			s.openFor(needs[index:])
			return
		}
		s.send(idle, n.kind, n.call)
	}
}

// openFor begins logins for requests that have found no idle connection.  They at most double the open ones.
func (s *step) openFor(needs []need) {
	m := s.Members.current
	connections := s.to(m)
	openCount := len(filter(connections, func(c *connection) bool { return c.isOpen }))
	loginCount := len(connections) - openCount

	for index := loginCount; index < min(len(needs), max(openCount, 1)); index++ {
		n := needs[index]
		loginAt := s.loginAt
		if openCount > 0 {
			loginAt = max(loginAt, s.extraLoginAt, s.impatientAt(n))
		}
		if s.hasCome(loginAt) {
			s.open(m, n.kind == KindRenewal)
		}
	}
}

// impatientAt returns until when a request waits for a busy connection.
//
// Polls and renewals wait for each other.  Otherwise all clients would log in again at each election.
func (s *step) impatientAt(n need) Millis {
	hasItems := func(c *connection) bool { return c.kind == KindPoll || c.kind == KindRenewal }
	endsSoon := len(filter(s.to(s.Members.current), hasItems)) > 0
	switch {
	case s.Members.current.origin == OriginPool:
		return n.since
	case n.call != nil:
		return n.since + s.Calls.loginDelay()
	case endsSoon && (n.kind == KindPoll || n.kind == KindRenewal):
		return Never // a search opens another connection in time
	}
	return n.since + extraLoginDelay
}

// shakeHands gets the client's keyspace from the current member.  All other requests wait for that.
func (s *step) shakeHands() {
	if idle := s.idleTo(s.Members.current); idle != nil {
		s.send(idle, KindProbe, nil)
	} else if len(s.connections) == 0 && s.hasCome(s.loginAt) {
		s.open(s.Members.current, false)
	}
}

// move probes the member that the client wants to move to.  Meanwhile the current one does the work.
func (s *step) move() {
	target := s.Members.target
	if target == nil {
		return
	}
	idle := s.idleTo(target)
	isWorking := slices.ContainsFunc(s.to(s.Members.current), func(c *connection) bool { return c.hasServed })
	if idle != nil && len(s.inFlight(KindProbe)) == 0 {
		if s.hasCome(s.Members.moveAt) {
			s.send(idle, KindProbe, nil)
		}
	} else if isWorking && len(s.to(target)) == 0 && s.hasCome(s.Members.moveAt) {
		s.open(target, false)
	}
}

// closeIdle closes the idle connections whose time is over.  A client that holds something keeps the best one.
func (s *step) closeIdle() {
	current := s.Members.current
	idle := filter(s.connections, (*connection).isIdle)
	best := minBy(idle, func(c *connection) Millis { return rankOf(!c.hasServed, c.member != current) })
	for _, c := range idle {
		var closeAt Millis
		switch {
		case c.member.origin == OriginPool:
			closeAt = s.now
		case c != best || current.origin == OriginPool:
			closeAt = c.since + extraIdleTimeout
		case s.Items.isHolding():
			closeAt = Never
		default:
			closeAt = c.since + idleTimeout
		}
		if s.hasCome(closeAt) {
			s.close(c)
			s.wakeAt = s.now // a refresh may be due now
		}
	}
}

func (s *step) open(m *member, isForRenewal bool) {
	s.lastNumber++
	c := &connection{number: s.lastNumber, member: m, isForRenewal: isForRenewal}
	if m.origin == OriginPool && s.Members.hasUsableSpare(s.now) {
		// Those who have all connections of the pool may be waiting for this client.
		s.beginAttempt(c, nil, poolTimeout)
	} else {
		s.beginAttempt(c, s.loginTimeout, s.loginTimeout.duration)
	}
	s.connections = append(s.connections, c)
	m.openedAt = s.now
	if isForRenewal {
		m.triedAt = s.now
	}
	s.actions = append(s.actions, Open{c.number, m.number})
}

func (s *step) close(c *connection) {
	s.forget(c)
	s.actions = append(s.actions, Close{c.number})
}

func (s *step) send(c *connection, kind Kind, sent *call) {
	send := Send{Connection: c.number, Kind: kind, HasPID: true}
	var t *timeout
	var transferTime int
	if sent != nil {
		s.Calls.waiting.remove(sent)
		send.Call = sent.number
		t = sent.timeout
		transferTime = sent.size / bytesPerMillisecond
	} else {
		s.addItems(c, &send)
		t = cmp.Or(s.lanes[kind], s.lanes[KindPoll]).timeout // a probe has no lane
		transferTime = (len(send.Subscribed) + len(send.Due)) / itemsPerMillisecond
	}

	send.HasPID = send.HasPID && c.member.isDirect()
	send.AsksMembers = send.HasPID && s.now >= s.Members.learnAt
	c.kind = kind
	c.call = sent
	s.beginAttempt(c, t, t.duration+Millis(transferTime))
	s.actions = append(s.actions, send)
}

// addItems chooses the items of a request.  One with a pid replaces the subscription of its connection.
func (s *step) addItems(c *connection, send *Send) {
	items := s.Items
	switch send.Kind {
	case KindRenewal:
		c.held = items.dueItems(ClassHolding, s.now)
		send.Due = c.held
		send.HasPID = items.subscribed.len() == 0 || c != s.subscription
		c.member.triedAt = s.now
	case KindLoad:
		send.Due = items.takeLoading()
		send.HasPID = false
	case KindPoll:
		// Renewing here saves a statement.  The items stay due in case the poll is held up.
		if len(s.inFlight(KindRenewal)) == 0 {
			c.held = items.dueItems(ClassHolding, s.now)
			send.Due = append(send.Due, c.held...)
		}
		for _, class := range polledClasses {
			send.Due = append(send.Due, items.dueItems(class, s.now)...)
		}
		c.isRefresh = items.isRefresh(s.now)
		send.HasPID = c.isRefresh
		if c.isRefresh {
			send.Subscribed = items.takeSubscribed()
			items.refreshAt = Never // the response says when
		} else {
			// Items of this poll may become subscribed, and the server notifies of them only after a refresh.
			items.refreshAt = min(items.refreshAt, s.now+maxRefreshDelay)
		}
	}
}

func (s *step) beginAttempt(c *connection, t *timeout, duration Millis) {
	c.timeout = t
	c.since = s.now
	c.expiresAt = s.now + duration
}

// The state of the machine, and the questions about its connections that several rules ask.

package machine

import "slices"

// A lane has the requests of one kind that carry items.
type lane struct {
	timeout   *timeout
	notBefore Millis
	// waitsSince is when a step has first found a request due that is not served yet, or Never.
	waitsSince Millis
}

func newLane(t *timeout) *lane { return &lane{timeout: t, waitsSince: Never} }

// state is everything that the machine remembers.
type state struct {
	Items   *Schedule
	Calls   *Calls
	Members *Members

	dice  *dice
	lanes map[Kind]*lane

	connections  []*connection // the oldest is first
	lastNumber   ConnectionID
	subscription *connection // it has served the last refresh; can be nil

	loginTimeout  *timeout
	failures      int    // of the current member and those before it, since the last response
	loginAt       Millis // the end of the backoff
	extraLoginAt  Millis // the same for a login beside an open connection
	searchLoginAt Millis // when a search has last begun a login
	servedSince   Millis // when the newest request that was served was sent
	steppedAt     Millis
	// renewalTimes has how long the last two renewals took.  A single slow one may have met an election.
	renewalTimes [2]Millis
}

func newState(origins []Origin, isBound, learns bool, seed uint64) state {
	dice := newDice(seed)
	members := newMembers(origins, learns, dice)
	if isBound {
		members.bind(0)
	}
	itemsTimeout := newTimeout(responseTimeout, maxTimeout, 100)
	return state{
		Items:   &Schedule{},
		Calls:   newCalls(),
		Members: members,
		dice:    dice,
		lanes: map[Kind]*lane{
			KindRenewal: newLane(itemsTimeout),
			KindPoll:    newLane(itemsTimeout),
			KindLoad:    newLane(newTimeout(responseTimeout, maxLoadTimeout, 100)),
		},
		loginTimeout:  newTimeout(loginTimeout, maxTimeout, 25),
		searchLoginAt: longAgo,
		servedSince:   longAgo,
	}
}

// numbered returns the connection with this number, which must exist.
func (s *state) numbered(number ConnectionID) *connection {
	index := slices.IndexFunc(s.connections, func(c *connection) bool { return c.number == number })
	assert(index >= 0, "only a connection that exists is reported")
	return s.connections[index]
}

// to returns the connections to a member, the oldest first.
func (s *state) to(m *member) []*connection {
	return filter(s.connections, func(c *connection) bool { return c.member == m })
}

// idleTo returns an idle connection to a member, or nil: the oldest, so that others expire, but a spent one last.
func (s *state) idleTo(m *member) *connection {
	idle := filter(s.connections, func(c *connection) bool { return c.member == m && c.isIdle() })
	return minBy(idle, func(c *connection) Millis { return rankOf(c.isSpent) })
}

// inFlight returns the connections that are busy with a request of this kind.
func (s *state) inFlight(kind Kind) []*connection {
	return filter(s.connections, func(c *connection) bool { return c.kind == kind })
}

// isNew reports whether no member has served the client yet.
func (s *state) isNew() bool { return s.servedSince == longAgo }

// isLate reports whether the client waits for an attempt that is late.
func (s *state) isLate(now Millis) bool {
	if s.Items.isEmpty() && len(s.Calls.wanted) == 0 {
		return false
	}
	return slices.ContainsFunc(s.connections, func(c *connection) bool {
		isAwaited := c.member == s.Members.current || c.isWorking()
		return isAwaited && !c.isIdle() && c.lateAt <= now
	})
}

// forget forgets a connection that has ended.  Notifications may have been lost with it.
func (s *state) forget(ended *connection) {
	s.connections = slices.DeleteFunc(s.connections, func(c *connection) bool { return c == ended })
	if ended == s.subscription {
		s.subscription = nil
		s.Items.Refresh()
	}
}

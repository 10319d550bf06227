// When an attempt is late or is given up, and at what pace a search goes on.

package machine

import "slices"

// patience returns after how long an attempt with this timeout is late.
func (s *state) patience(c *connection, duration Millis) Millis {
	// After a failure, all clients of that member log in at once.
	isInCrowd := !s.isNew() && (c.isSearching || s.failures > 0)
	switch {
	case c.member.origin == OriginPool && !c.isOpen:
		return poolTimeout // those who have all connections of the pool may be waiting for this client
	case s.isNew() && !c.isSearching && !c.isWorking():
		return firstTimeout
	case c.isOpen || isInCrowd:
		return duration
	}
	return duration / crowdFactor
}

// isGivenUp reports whether to end an attempt.  If all members are slow, that would only cost them a login.
func (s *state) isGivenUp(c *connection, now Millis) bool {
	isOvertaken := c.isOpen && c.since < s.servedSince
	if isOvertaken && c.lateAt <= now {
		return true
	}
	// The application waits for the outcome of a call, but items can wait for the connection that they have.
	stays := c.hasServed && c.call == nil && !s.Items.isEmpty()
	return c.expiresAt <= now && !stays
}

// nextSearchLoginAt returns when a search may begin another login.  Those cost the servers most, so they begin one by
// one.
func (s *state) nextSearchLoginAt(searchStep Millis, urgent *entry) Millis {
	if urgent != nil {
		loginTime := renewalsPerLogin * min(s.renewalTimes[0], s.renewalTimes[1])
		return s.searchLoginAt + max(searchStep, loginTime)
	}
	var loginAt Millis
	for _, c := range s.connections {
		if c.isSearching {
			loginAt = max(loginAt, c.lateAt)
		}
	}
	return loginAt
}

// retryAt returns when a search tries a member again.  Only a deadline is worth a second attempt beside its own.
func (s *state) retryAt(m *member, searchStep Millis, urgent *entry) Millis {
	connections := s.to(m)
	isUnderWay := func(c *connection) bool { return c.isSearching || !c.isOpen }
	if urgent == nil && slices.ContainsFunc(connections, isUnderWay) {
		return Never
	}
	if urgent != nil && slices.ContainsFunc(connections, (*connection).isRenewing) {
		// The member may only be busy, so an attempt gets half of the time that was left.
		return m.triedAt + max(searchStep, (urgent.at-m.triedAt)/2, urgent.interval/4)
	}
	return m.triedAt + searchStep
}

// urgentAt returns when an overdue renewal makes a search urgent.  That is late, because most outages end by themselves.
func (s *state) urgentAt(deadline *entry) Millis {
	half := deadline.interval / 2
	duration := min(max(searchDuration, 3*half), 5*half)
	// While renewals are served, however late, a search would only add to the load.
	return max(deadline.at-duration, s.lanes[KindRenewal].waitsSince+half)
}

// searchStepAt returns the time between two attempts of a search at one member.  urgent can be nil.
func searchStepAt(urgent *entry, now Millis) Millis {
	if urgent == nil {
		return maxSearchStep
	}
	return min(max((urgent.at-now)/searchSteps, minSearchStep), maxSearchStep)
}

// What the state machine knows of a connection.

package machine

// A connection logs in, and is then idle or busy with one request.  A login or a request is an attempt.
type connection struct {
	number       ConnectionID
	member       *member
	timeout      *timeout // which the attempt's outcome adapts
	since        Millis   // when the attempt or the idle time began
	patience     Millis   // the time after which the attempt is late
	lateAt       Millis
	expiresAt    Millis
	isOpen       bool
	isForRenewal bool // the login was begun for one
	isSearching  bool // a search has begun the attempt
	hasServed    bool
	isSpent      bool // its last renewal did not serve
	isUnwanted   bool // the next step closes it

	// About the request in flight
	kind      Kind
	call      *call
	held      []ItemID // the held items that it renews
	isRefresh bool
}

// isRenewing reports whether it has a renewal in flight, or logs in for one.
func (c *connection) isRenewing() bool {
	if c.isOpen {
		return c.kind == KindRenewal
	}
	return c.isForRenewal
}

// isWorking reports whether it has a request in flight that does not only test its member.
func (c *connection) isWorking() bool {
	return c.kind != noRequest && c.kind != KindProbe && !c.isSearching
}

// isIdle reports whether it can take a request.
func (c *connection) isIdle() bool { return c.isOpen && c.kind == noRequest && !c.isUnwanted }

// The calls of a client that wait for a connection, and the limit on those in flight.

package machine

// A call is a request that the application waits for.
type call struct {
	number     CallID
	size       int // in bytes
	timeout    *timeout
	waitsSince Millis
}

// Calls sends a call again after each failure, until it has a response or is removed.
type Calls struct {
	wanted  map[CallID]*call
	waiting queue[*call]
	// The limit grows only with responses, so an outage does not make all clients open many connections.
	limit        int
	backlogSince Millis
	backlogAt    Millis // when the limit has last grown
}

func newCalls() *Calls {
	return &Calls{wanted: map[CallID]*call{}, limit: minCallLimit, backlogSince: Never, backlogAt: longAgo}
}

// Add queues a new call.
func (c *Calls) Add(number CallID, isWrite bool, size int, now Millis) {
	var minimum Millis = responseTimeout
	if isWrite {
		minimum = writeTimeout
	}
	if now-c.backlogAt >= extraIdleTimeout && len(c.wanted) == 0 {
		c.backOff()
	}
	added := &call{number: number, size: size, timeout: newTimeout(minimum, maxCallTimeout, 100), waitsSince: now}
	c.wanted[number] = added
	c.waiting.add(added)
}

// Remove sends a call no more.  An attempt in flight goes on.
func (c *Calls) Remove(number CallID) {
	c.waiting.remove(c.wanted[number])
	delete(c.wanted, number)
}

// retry queues a call whose attempt has failed, unless it was removed.
func (c *Calls) retry(failed *call, now Millis) {
	if c.wanted[failed.number] != nil {
		failed.waitsSince = now
		c.waiting.add(failed)
	}
}

// noteResponse ends a call.  If there is a lasting backlog, it allows one more in flight.
func (c *Calls) noteResponse(served *call, now Millis) {
	c.Remove(served.number)
	first := c.waiting.first(1)
	if len(first) == 0 || now-first[0].waitsSince < backlogDelay {
		c.backlogSince = Never
		return
	}
	c.backlogSince = min(c.backlogSince, now)
	if c.limit > minCallLimit || now-c.backlogSince >= burstDuration {
		c.backlogAt = now
		c.limit = min(c.limit+1, maxCallLimit)
	}
}

func (c *Calls) waitingNumbers() []CallID {
	var numbers []CallID
	for _, waiting := range c.waiting.first(c.waiting.len()) {
		numbers = append(numbers, waiting.number)
	}
	return numbers
}

// loginDelay returns how long a call waits for a busy connection before another is worth its login.
func (c *Calls) loginDelay() Millis {
	if c.limit > minCallLimit {
		return backlogDelay
	}
	return extraLoginDelay
}

// backOff returns to the lowest limit, because the backlog is over, or the member is full or in trouble.
func (c *Calls) backOff() {
	c.limit = minCallLimit
	c.backlogSince = Never
}

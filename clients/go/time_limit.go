// Ends a call soon after its timeout, whatever the servers do.  "Timeouts" in clients/README.md has the rule.

package pgquorum

import "time"

const (
	// lastAttemptTime follows the timeout.
	lastAttemptTime = time.Second
	// minCallTime is for a login and an election, however short the timeout is.
	minCallTime = 5 * time.Second
)

// A timeLimit needs the client's mutex, and calls back with it.  Its zero value is no limit.
type timeLimit struct{ timer *time.Timer }

// set counts from now, in place of an earlier limit.
func (l *timeLimit) set(c *Client, timeout time.Duration, onEnd func()) {
	l.clear()
	if timeout >= forever {
		return
	}
	// The last attempt has a timer of its own: after the process has stood still, a response may be waiting.
	l.after(c, max(timeout, minCallTime-lastAttemptTime), func() { l.after(c, lastAttemptTime, onEnd) })
}

func (l *timeLimit) clear() {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}

func (l *timeLimit) after(c *Client, delay time.Duration, f func()) {
	var timer *time.Timer
	timer = time.AfterFunc(delay, func() {
		c.withMutex(func() {
			if l.timer == timer { // else it was cleared while this waited for the mutex
				f()
			}
		})
	})
	l.timer = timer
}

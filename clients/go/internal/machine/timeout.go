// A timeout that grows on a slow link or with a busy server, and shrinks again.

package machine

// A timeout stays between a minimum and a maximum.
type timeout struct {
	minimum, maximum Millis
	growth           Millis // the percentage that each expiry adds
	duration         Millis
}

func newTimeout(minimum, maximum, growth Millis) *timeout {
	return &timeout{minimum: minimum, maximum: maximum, growth: growth, duration: minimum}
}

// noteSuccess allows twice the time that this attempt has needed.  A longer timeout decays slowly.
func (t *timeout) noteSuccess(elapsed Millis) { t.set(max(t.duration*9/10, elapsed*2)) }

// noteExpiry allows the next attempt more time than this one had.
func (t *timeout) noteExpiry(allowed Millis) { t.set(max(t.duration, allowed+allowed*t.growth/100)) }

func (t *timeout) set(duration Millis) { t.duration = min(max(duration, t.minimum), t.maximum) }

package pgquorum

import "context"

// A Leader is the holder of a leadership.  Do not change it.
type Leader struct {
	Name, Address string
	Token         int64
}

// An Observer follows who leads.  It can skip leaders, but does not go back.  It is safe for concurrent use.
type Observer struct {
	follower
	leader *Leader
}

// Observe reads who leads, and follows that until Close.  ctx limits only the first read.
func (c *Client) Observe(ctx context.Context, name string) (*Observer, error) {
	o := &Observer{}
	if err := o.follow(ctx, c, item{Leader: []byte(name)}, o.update, o.entry.tryAgain); err != nil {
		return nil, err
	}
	return o, nil
}

// Current returns the leader, or nil if there is none.
func (o *Observer) Current() *Leader {
	o.mutex.RLock()
	defer o.mutex.RUnlock()
	return o.leader
}

// Changed waits until the leader differs from this one, and returns it.
func (o *Observer) Changed(ctx context.Context, seen *Leader) (current *Leader, err error) {
	err = o.await(ctx, func() bool { current = o.Current(); return differ(current, seen) })
	return current, err
}

// Close stops following.
func (o *Observer) Close() { o.stop("observer") }

func (o *Observer) update(a *answer) bool {
	before := o.leader
	if o.leader = nil; a.Token != 0 {
		o.leader = &Leader{string(a.Holder), string(a.Address), a.Token}
	}
	o.entry.begin()
	return differ(o.leader, before)
}

func differ(a, b *Leader) bool { return a != b && (a == nil || b == nil || *a != *b) }

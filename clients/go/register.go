package pgquorum

import (
	"context"
	"errors"
	"strings"
	"time"
)

func servicePrefix(service string) (string, error) {
	if service == "" || strings.Contains(service, "/") {
		return "", errors.New("the name of a service must not be empty or contain a slash")
	}
	return "services/" + service + "/", nil
}

// leasedKey returns an entry for a key that lasts while it is renewed.  With a health check, that is up to the caller.
func leasedKey(key, value string, o options) *entry {
	e := &entry{item: item{Key: []byte(key), Value: []byte(value), TTL: milliseconds(o.ttl)}, step: o.step()}
	e.answered = func(_ *answer, sent time.Time) {
		e.begin()
		if o.healthy == nil {
			e.sendAt(sent.Add(e.step))
		}
	}
	e.failed = e.tryAgain
	return e
}

// Register lists an instance whenever it is [Healthy], until withdraw is called.  ctx limits only the
// first registration.
func (c *Client) Register(ctx context.Context, service, address string, opts ...Option) (withdraw func(), err error) {
	prefix, err := servicePrefix(service)
	if err != nil {
		return nil, err
	}
	o, key := collect(opts), prefix+c.uniqueName()
	if o.ttl <= 0 {
		return nil, invalid("the TTL of a registration must be positive")
	}
	ctx, cancel := within(ctx, c.life)
	defer cancel()
	var listed *entry // the latest; it has left if the instance is sick
	if o.healthy == nil || o.healthy(ctx) == nil || ctx.Err() != nil {
		listed = leasedKey(key, address, o)
		if err := c.start(ctx, listed, c.Timeout); err != nil {
			return nil, err
		}
	}

	life, end := context.WithCancel(c.life)
	go func() {
		for o.healthy != nil && sleep(life, o.step()) {
			healthy := o.healthy(life) == nil
			c.locked(func() {
				switch {
				case life.Err() != nil:
				case healthy && (listed == nil || listed.loop == nil):
					listed = leasedKey(key, address, o)
					c.add(listed, forever)
					listed.begin()
				case healthy:
					listed.sendAt(time.Now())
				case listed != nil:
					listed.leave()
				}
			})
		}
	}()
	return func() {
		c.locked(end)
		if listed != nil {
			listed.close(max(min(o.ttl, c.Timeout), reply))
		}
	}, nil
}

// Discover follows the instances of a service.  The values are their addresses.
func (c *Client) Discover(ctx context.Context, service string) (*Config, error) {
	prefix, err := servicePrefix(service)
	if err != nil {
		return nil, err
	}
	return c.Config(ctx, prefix)
}

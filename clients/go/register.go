package pgquorum

import (
	"context"
	"errors"
	"strings"
)

const (
	keepAliveSQL = "SELECT true FROM quorum.range($1::bytea) WHERE quorum.lease_keepalive(lease) IS NOT NULL"
	registerSQL  = "SELECT quorum.put($1::bytea, $2::bytea, lease => quorum.lease_grant($3::interval))"
	withdrawSQL  = "SELECT quorum.delete($1::bytea)"
)

func servicePrefix(service string) (string, error) {
	if service == "" || strings.Contains(service, "/") {
		return "", errors.New("the name of a service must not be empty or contain a slash")
	}
	return "services/" + service + "/", nil
}

// Register lists an instance whenever it is [Healthy], until withdraw is called.  ctx limits only the
// first registration.
func (c *Client) Register(ctx context.Context, service, address string, opts ...Option) (withdraw func(), err error) {
	prefix, err := servicePrefix(service)
	if err != nil {
		return nil, err
	}
	o, key := collect(opts), []byte(prefix+c.uniqueName())
	remove := func(ctx context.Context) error { return c.call(ctx, reply, nil, withdrawSQL, key) }
	report := func(ctx context.Context) error {
		if o.healthy != nil && o.healthy(ctx) != nil {
			return remove(ctx)
		}
		var listed bool
		if err := c.call(ctx, reply, into(&listed), keepAliveSQL, key); err != nil || listed {
			return err
		}
		return c.call(ctx, reply, nil, registerSQL, key, []byte(address), o.ttl)
	}
	if err := c.retry(ctx, c.Timeout, report); err != nil {
		return nil, err
	}

	life, cancel := context.WithCancel(c.life)
	go func() {
		for sleep(life, o.step()) {
			if err := c.retry(life, forever, report); err != nil && life.Err() == nil {
				c.Logger.Warn("could not register", "service", service, "error", err)
			}
		}
	}()
	return func() {
		cancel()
		if err := c.retry(c.life, min(o.ttl, c.Timeout), remove); err != nil {
			c.Logger.Warn("instance stays listed until it expires", "service", service, "error", err)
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

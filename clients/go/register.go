// Service discovery.  An instance is listed by a leased key below services/SERVICE/, with its address as the value.

package pgquorum

import (
	"context"
	"errors"
	"strings"
	"time"
)

// A registration is the state of one call of Register.
type registration struct {
	client  *Client
	key     string
	address string
	ttl     time.Duration
	healthy func(context.Context) error // nil if the instance is always listed

	// item is the latest leased key, or nil before the first.  It leaves when a check fails, and a later success
	// makes a new one.  While the health checks run, it needs the client's mutex.
	item *item
}

// Register lists an instance whenever it is [Healthy], until withdraw is called.  ctx limits only the
// first registration, whose failure Register returns.  Later failures are logged.
func (c *Client) Register(ctx context.Context, service, address string, opts ...Option) (withdraw func(), err error) {
	prefix, err := servicePrefix(service)
	if err != nil {
		return nil, err
	}
	o := applyOptions(opts)
	if o.ttl <= 0 {
		return nil, invalidArgument("the TTL of a registration must be positive")
	}
	r := &registration{client: c, key: prefix + c.uniqueName(), address: address, ttl: o.ttl, healthy: o.healthy}
	if err := r.start(ctx); err != nil {
		return nil, err
	}

	checksCtx, stopChecks := context.WithCancel(c.lifetime)
	if r.healthy != nil {
		go r.runHealthChecks(checksCtx)
	}
	withdraw = func() {
		// With the mutex, so that no check replaces the item from here on.
		c.withMutex(stopChecks)
		if r.item != nil {
			timeout := max(min(r.ttl, c.Timeout), closeTimeout)
			r.item.leaveAndWait(timeout)
		}
	}
	return withdraw, nil
}

// Discover follows the instances of a service.  The values are their addresses.  See [Client.Config].
func (c *Client) Discover(ctx context.Context, service string) (*Config, error) {
	prefix, err := servicePrefix(service)
	if err != nil {
		return nil, err
	}
	return c.Config(ctx, prefix)
}

func servicePrefix(service string) (string, error) {
	if service == "" || strings.Contains(service, "/") {
		return "", errors.New("the name of a service must not be empty or contain a slash")
	}
	return "services/" + service + "/", nil
}

// start runs the first health check, and waits for the first write if the instance is healthy.
func (r *registration) start(ctx context.Context) error {
	ctx, cancel := mergeCancel(ctx, r.client.lifetime)
	defer cancel()
	if r.healthy != nil {
		checkErr := r.healthy(ctx)
		// If ctx has ended, that may be why the check has failed.  startItem then returns the error for it.
		if checkErr != nil && ctx.Err() == nil {
			return nil
		}
	}
	r.item = r.newItem()
	return r.client.startItem(ctx, r.item, r.client.Timeout)
}

func (r *registration) newItem() *item {
	if r.healthy == nil {
		return newLeasedKey(r.key, r.address, r.ttl, renewAutomatically)
	}
	// Only a successful check renews the key, so it expires if a check hangs.
	return newLeasedKey(r.key, r.address, r.ttl, renewOnDemand)
}

// runHealthChecks is the goroutine that checks the instance after each renewal interval, until ctx ends.
func (r *registration) runHealthChecks(ctx context.Context) {
	for sleep(ctx, renewalInterval(r.ttl)) {
		checkErr := r.healthy(ctx)
		r.client.withMutex(func() {
			if ctx.Err() == nil {
				r.applyHealth(checkErr == nil)
			}
		})
	}
}

// applyHealth writes, renews or removes the key after a check.  It needs the client's mutex.
func (r *registration) applyHealth(isHealthy bool) {
	hasItem := r.item != nil && !r.item.hasEnded
	switch {
	case isHealthy && hasItem:
		r.item.renewNow()
	case isHealthy:
		r.item = r.newItem()
		r.client.addItem(r.item, forever)
		r.item.markStarted() // nobody waits for this write, so its errors go to the log
	case hasItem:
		r.item.leave()
	}
}

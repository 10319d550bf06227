package pgquorum

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// A keyspace is the prefix and the cluster in which the names of a client are keys.
// clients/README.md has the rules.
type keyspace struct {
	mutex     sync.Mutex
	prefix    *string // nil before the first answer
	cluster   string  // as poll names it
	clusterID string  // as the fallback does
	// those that have failed since the last answer, and whether they are in another cluster
	isForeign map[*member]bool
	greeting  func() *Error // the one that is under way or has succeeded
}

func isOtherCluster(err error) bool {
	return sqlState(err) == "57P03" && ReasonOf(err) == "wrong_state"
}

func isOtherPrefix(err error) bool {
	return sqlState(err) == "55000" && ReasonOf(err) == "prefix_mismatch"
}

// bind lets a request run only in this keyspace.
func (k *keyspace) bind(r *request, to *member) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	r.prefix = k.prefix
	r.ChecksPrefix = true
	r.Cluster = cmp.Or(k.cluster, to.cluster)
	r.ClusterID = k.clusterID
	r.Learned = to.learned()
}

func (k *keyspace) answered(r *request, result *response) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.prefix == nil {
		k.prefix = &result.prefix
	}
	// A server that has accepted the client's cluster is in that one, or was recovered from it.
	if k.cluster == "" || k.cluster == r.Cluster {
		k.cluster = cmp.Or(result.Cluster, k.cluster)
	}
	k.clusterID = cmp.Or(k.clusterID, result.ClusterID)
	clear(k.isForeign)
}

// failed forgets the cluster, and returns true, if all given members are in another one and no learned one serves.
func (k *keyspace) failed(m *member, err error, members []*member) bool {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.isForeign[m] = isOtherCluster(err)
	for _, each := range members {
		isForeign, hasFailed := k.isForeign[each]
		if !hasFailed || !isForeign && !each.learned() {
			return false
		}
	}
	k.cluster, k.clusterID = "", ""
	clear(k.isForeign)
	return true
}

func (c *Client) noteFailure(m *member, err error) {
	if c.keyspace.failed(m, err, c.source.members()) {
		go c.Logger.Warn("all given servers are in another cluster now, with which the client goes on")
	}
}

// awaitKeyspace returns nil when the client has one.  All who wait for it share one greeting.
func (c *Client) awaitKeyspace(ctx context.Context, limit time.Duration) *Error {
	k := &c.keyspace
	k.mutex.Lock()
	if k.greeting == nil {
		k.greeting = sync.OnceValue(func() *Error { return c.greet(ctx, limit) })
	}
	greeting := k.greeting
	k.mutex.Unlock()
	failure := greeting()
	if failure == nil {
		return nil
	}
	own := *failure
	own.MaybeExecuted = false
	return &own
}

// greet sends an empty poll, whose answer gives the client its keyspace.
func (c *Client) greet(ctx context.Context, limit time.Duration) *Error {
	empty := request{Items: []item{}, urgent: true, subscribe: true}
	_, failure := c.run(ctx, empty, limit, func() bool { return true })
	if failure == nil {
		c.source.spread()
		return nil
	}
	c.keyspace.mutex.Lock()
	defer c.keyspace.mutex.Unlock()
	c.keyspace.greeting = nil
	return failure
}

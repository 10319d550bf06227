// The keyspace: the prefix and the cluster in which the names of a client are keys.
//
// The client takes both from its first response, to an empty poll that is called the handshake.  Each later request
// names them, and is refused by a server that has others.  "Names" in clients/README.md has the rules.

package pgquorum

import (
	"cmp"
	"sync"
)

// A keyspace is safe for concurrent use.  Its zero value is that of a client before the handshake.
type keyspace struct {
	mutex     sync.Mutex
	prefix    *string // in hexadecimal; nil before the first response
	cluster   string  // as quorum.poll() names it
	clusterID string  // as the fallback script names it
	// inOtherCluster has the members that have failed since the last response.  The value says whether the cause
	// was that they are in another cluster.
	inOtherCluster map[*member]bool
	// sharedHandshake waits for the handshake that is in flight or has succeeded.  It is nil if there is none.
	sharedHandshake func() *Error
}

// awaitHandshake returns nil once a handshake has succeeded.  If none is in flight, it runs the given one.
// All who wait meanwhile share its failure, and the next caller tries again.
func (k *keyspace) awaitHandshake(handshake func() *Error) *Error {
	k.mutex.Lock()
	if k.sharedHandshake == nil {
		k.sharedHandshake = sync.OnceValue(func() *Error {
			failure := handshake()
			if failure != nil {
				k.forgetHandshake()
			}
			return failure
		})
	}
	wait := k.sharedHandshake
	k.mutex.Unlock()

	shared := wait()
	if shared == nil {
		return nil
	}
	// The caller's own request was not sent, whatever has become of the handshake.
	failure := *shared
	failure.MaybeExecuted = false
	return &failure
}

func (k *keyspace) forgetHandshake() {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.sharedHandshake = nil
}

// bind fills in the fields that let a request to this member run only in the keyspace.
func (k *keyspace) bind(r *request, to *member) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	r.prefix = k.prefix
	r.ChecksPrefix = true
	r.Cluster = cmp.Or(k.cluster, to.cluster)
	r.ClusterID = k.clusterID
	r.Learned = to.isLearned()
}

// recordResponse takes from a response what the keyspace still lacks.
func (k *keyspace) recordResponse(r *request, resp *response) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.prefix == nil {
		k.prefix = &resp.prefix
	}
	// A server that has accepted the client's cluster is in that one, or in one that was recovered from it.
	// In the second case the client goes on with the new cluster.
	if k.cluster == "" || k.cluster == r.Cluster {
		k.cluster = cmp.Or(resp.Cluster, k.cluster)
	}
	k.clusterID = cmp.Or(k.clusterID, resp.ClusterID)
	clear(k.inOtherCluster)
}

// recordFailure notes the failure of one of the members, and returns whether the cluster was replaced: all given
// members are in another one, and all learned ones have failed.  The next response then sets the cluster anew.
func (k *keyspace) recordFailure(failed *member, err error, members []*member) (clusterReplaced bool) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.inOtherCluster == nil {
		k.inOtherCluster = map[*member]bool{}
	}
	k.inOtherCluster[failed] = isOtherCluster(err)

	for _, m := range members {
		inOtherCluster, hasFailed := k.inOtherCluster[m]
		if !hasFailed {
			return false
		}
		if !m.isLearned() && !inOtherCluster {
			return false
		}
	}
	k.cluster = ""
	k.clusterID = ""
	clear(k.inOtherCluster)
	return true
}

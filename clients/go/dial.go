// Dialing a member.  A busy server needs seconds for a login, but its machine answers the first or second SYN.  So a
// dead machine need not cost the whole timeout of a login.

package pgquorum

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// dialTimeout lasts until after the second SYN, which Linux sends after a second.
const dialTimeout = 1200 * time.Millisecond

// A dialer remembers whether the last dial to its member was slow.  It is safe for concurrent use.
type dialer struct{ wasSlow atomic.Bool }

// forLogin limits the dials of one login.  After a slow dial it sets no limit, because the link may need that long.
func (d *dialer) forLogin(dial pgconn.DialFunc) pgconn.DialFunc {
	isLimited := !d.wasSlow.Load()
	failures := map[string]error{} // by address; with sslmode=prefer, pgx dials each twice
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := failures[address]; err != nil {
			return nil, err
		}
		began := time.Now()
		if isLimited {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, dialTimeout)
			defer cancel()
		}
		socket, err := dial(ctx, network, address)
		d.wasSlow.Store(time.Since(began) >= dialTimeout)
		failures[address] = err
		return socket, err
	}
}

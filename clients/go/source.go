// Where a statement gets its connection.  The two sources are in connections.go and pool.go.

package pgquorum

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
)

// disconnectTimeout is how long the orderly end of a connection may take.
const disconnectTimeout = time.Second

// A source provides connections, each for one statement.  Its methods are safe for concurrent use.
// All but members can block or take the client's mutex, so their caller must not hold that.
type source interface {
	// borrow returns a connection, and fills in the fields of the request that depend on it.  The timeout is the
	// one for the response.  With an error, the result has only the member, which the source may avoid from then on.
	borrow(ctx context.Context, r *request, timeout time.Duration) (borrowedConn, error)
	// avoid makes the next statement go to another member, if there is one.
	avoid(*member)
	// members returns all servers that the source can try.  The caller must not change the slice.
	members() []*member
	// randomize is called after the handshake.  Until then, members are tried in the given order, so that all
	// clients get their keyspace from the same one.
	randomize()
	// close ends idle connections.  Later ones last for one statement.
	close()
}

// A borrowedConn is a connection for one statement.  The borrower must call either release or discard, once.
type borrowedConn struct {
	member *member
	conn   *pgx.Conn
	// isPrepared says whether the session has pollSQL as a prepared statement.  It is nil unless the session is known
	// to be the client's own, so that it can keep one.
	isPrepared *bool
	// release gives back a connection that works.  It gets the response, or an empty one if there was none.
	release func(*response)
	// discard closes a connection that must not be used again.
	discard func()
}

// socketOf returns the socket below a connection's TLS.  Closing it ends a statement at once, whatever the
// application has told pgx to do at the end of a context.
func socketOf(conn *pgx.Conn) net.Conn {
	socket := conn.PgConn().Conn()
	if secured, ok := socket.(*tls.Conn); ok {
		return secured.NetConn()
	}
	return socket
}

// disconnect closes a connection.  It blocks for at most disconnectTimeout.
func disconnect(conn *pgx.Conn) {
	timer := time.AfterFunc(disconnectTimeout, func() { _ = socketOf(conn).Close() })
	defer timer.Stop()
	_ = conn.Close(context.Background())
}

// Where connections come from.  The client logs in itself at a member, or at a spare of a pool.  pool.go has the
// application's pool.

package pgquorum

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"
)

// disconnectTimeout is how long the orderly end of a connection may take.
const disconnectTimeout = time.Second

// A source provides the connections of one member.  It is safe for concurrent use.
type source interface {
	// open logs in, or borrows from the pool, until ctx ends.  Its errors are those of pgx or of the pool's hooks.
	open(ctx context.Context, hooks loginHooks) (*session, error)
}

// loginHooks has what a login needs of its connection.
type loginHooks struct {
	// chooseAddresses takes the addresses of the host name, and returns those of the connection's member.
	chooseAddresses func(found []string) []string
	onNotification  pgconn.NotificationHandler
}

// A session is the driver's side of a connection.  It belongs to the connection's goroutine.
type session struct {
	conn *pgx.Conn
	// close ends the session or gives it back.  works is false if it must not be used again.
	close func(works bool)

	isBorrowed bool // from the application's pool
	isDirect   bool // a server has found that no pooler is in between, so it can keep a prepared statement
	isPrepared bool // it has pollSQL as a prepared statement
}

// waitWhileIdle reads notifications until ctx ends.  It returns an error if the connection fails first.
func (s *session) waitWhileIdle(ctx context.Context) error {
	if s.conn.IsClosed() {
		return net.ErrClosed
	}
	if s.isBorrowed {
		<-ctx.Done()
		return nil
	}
	var err error
	for err == nil {
		err = s.conn.PgConn().WaitForNotification(ctx)
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// A memberSource logs in at one host.
type memberSource struct{ config *pgx.ConnConfig }

func (s *memberSource) open(ctx context.Context, hooks loginHooks) (*session, error) {
	config := *s.config
	config.StatementCacheCapacity = 0
	config.DescriptionCacheCapacity = 0
	conn, err := login(ctx, &config, hooks)
	if err != nil {
		return nil, err
	}
	return &session{conn: conn, close: func(bool) { disconnect(conn) }}, nil
}

// login opens a connection of the client's own.  It changes the configuration.
func login(ctx context.Context, config *pgx.ConnConfig, hooks loginHooks) (*pgx.Conn, error) {
	config.OnNotification = hooks.onNotification
	config.LookupFunc = narrowLookup(config.LookupFunc, config.Host, hooks.chooseAddresses)
	// The application's logging could hold up a renewal.
	config.Tracer = nil
	config.OnNotice = nil
	// The wait for notifications must end with its context, whatever the application prefers for its statements.
	config.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
		return &pgconn.DeadlineContextWatcherHandler{Conn: conn.Conn()}
	}

	var loginIsOver atomic.Bool
	defer loginIsOver.Store(true)
	dial := config.DialFunc
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		// After each failure of the connection, pgx would dial again to send a request to cancel.
		if loginIsOver.Load() {
			return nil, net.ErrClosed
		}
		return dial(ctx, network, address)
	}
	return pgx.ConnectConfig(ctx, config)
}

// narrowLookup returns a lookup for one login, which finds only the chosen addresses of this host.  pgx would try all in turn.
func narrowLookup(lookup pgconn.LookupFunc, host string, choose func(found []string) []string) pgconn.LookupFunc {
	var chosen []string // pgx asks twice if it may try with and without TLS
	return func(ctx context.Context, name string) ([]string, error) {
		if name == host && chosen != nil {
			return chosen, nil
		}
		found, err := lookup(ctx, name)
		if name != host || err != nil || len(found) == 0 {
			return found, err
		}
		chosen = choose(found)
		return chosen, nil
	}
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

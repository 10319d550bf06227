// The source of a client that uses the application's pool.

package pgquorum

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// A poolSource implements source with the application's pool.  The pool chooses the server and owns the
// connections, so the client sees one member, and has nothing to avoid, randomize or close.
type poolSource struct {
	pool   *pgxpool.Pool
	server member
}

func (s *poolSource) members() []*member { return []*member{&s.server} }
func (s *poolSource) avoid(*member)      {}
func (s *poolSource) randomize()         {}
func (s *poolSource) close()             {}

// borrow lets an urgent request wait for the pool only for a quarter of its response timeout.  After that the pool
// is exhausted or waits for a dead machine, and the request gets an overflow connection.
func (s *poolSource) borrow(ctx context.Context, r *request, timeout time.Duration) (borrowedConn, error) {
	if !r.urgent {
		return s.borrowFrom(ctx, s.pool)
	}

	// A timer cancels the wait.  With a deadline instead, the pool would discard a connection whose ping is slow.
	briefCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(timeout/4, cancel)
	defer timer.Stop()

	borrowed, err := s.borrowFrom(briefCtx, s.pool)
	if err != nil && briefCtx.Err() != nil {
		return s.borrowOverflow(ctx, timeout)
	}
	return borrowed, err
}

// borrowOverflow opens a connection for one statement.  It uses a copy of the pool, so the application's hooks apply.
func (s *poolSource) borrowOverflow(ctx context.Context, connectTimeout time.Duration) (borrowedConn, error) {
	config := s.pool.Config()
	config.MaxConns = 1
	config.MinConns = 0
	config.MinIdleConns = 0
	config.ConnConfig.ConnectTimeout = connectTimeout
	overflowPool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return borrowedConn{member: &s.server}, err
	}

	borrowed, err := s.borrowFrom(ctx, overflowPool)
	go overflowPool.Close() // waits until the connection is given back
	return borrowed, err
}

func (s *poolSource) borrowFrom(ctx context.Context, pool *pgxpool.Pool) (borrowedConn, error) {
	pooled, err := pool.Acquire(ctx)
	if err != nil {
		return borrowedConn{member: &s.server}, err
	}
	discard := func() {
		disconnect(pooled.Conn())
		// In the pool, the connection would keep its slot while pgx tries to cancel its statement on a dead machine.
		// But the application's hook BeforeClose is called only for a connection that stays there.
		if pool.Config().BeforeClose == nil {
			pooled.Hijack()
		}
		pooled.Release()
	}
	return borrowedConn{
		member:  &s.server,
		conn:    pooled.Conn(),
		release: func(*response) { pooled.Release() },
		discard: discard,
	}, nil
}

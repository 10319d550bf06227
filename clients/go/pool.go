// The sources of a client that uses the application's pool: the pool itself, and a spare for each of its hosts.

package pgquorum

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/puddle/v2"
	"pgquorum/internal/machine"
)

// poolMembers returns the pool as a member, and then its spares.
func poolMembers(pool *pgxpool.Pool) []*member {
	source := &poolSource{pool: pool}
	members := []*member{{origin: machine.OriginPool, source: source}}
	if pool == nil {
		return members
	}
	source.config = pool.Config()
	for _, host := range splitByHost(source.config.ConnConfig) {
		members = append(members, &member{origin: machine.OriginSpare, source: spareSource{source, host}})
	}
	return members
}

// A poolSource borrows from the application's pool, which chooses the server.
type poolSource struct {
	pool     *pgxpool.Pool
	config   *pgxpool.Config
	isClosed atomic.Bool // the pool has said so
}

func (s *poolSource) open(ctx context.Context, _ loginHooks) (*session, error) {
	pooled, err := s.pool.Acquire(ctx)
	if err != nil {
		if errors.Is(err, puddle.ErrClosedPool) {
			s.isClosed.Store(true)
		}
		return nil, err
	}
	giveBack := func(works bool) {
		if !works {
			disconnect(pooled.Conn())
			// In the pool, the connection would keep its slot while pgx tries to cancel its statement on a dead
			// machine.  But the application's hook BeforeClose is called only for a connection that stays there.
			if s.config.BeforeClose == nil {
				pooled.Hijack()
			}
		}
		pooled.Release()
	}
	return &session{conn: pooled.Conn(), close: giveBack, isBorrowed: true}, nil
}

// A spareSource logs in at one host of a pool, beside the pool.  The pool's hooks run as if it had opened the
// connection and lent it once, because they may set the password, the role or the prefix.
type spareSource struct {
	of   *poolSource
	host *pgx.ConnConfig
}

func (s spareSource) open(ctx context.Context, ownHooks loginHooks) (*session, error) {
	if s.of.isClosed.Load() {
		return nil, puddle.ErrClosedPool
	}
	hooks := s.of.config
	config := s.host.Copy()
	if hooks.BeforeConnect != nil {
		if err := hooks.BeforeConnect(ctx, config); err != nil {
			return nil, err
		}
	}
	conn, err := login(ctx, config, ownHooks)
	if err != nil {
		return nil, err
	}
	if hooks.AfterConnect != nil {
		if err := hooks.AfterConnect(ctx, conn); err != nil {
			disconnect(conn)
			return nil, err
		}
	}

	closeSpare := func(bool) {
		if hooks.BeforeClose != nil {
			hooks.BeforeClose(conn)
		}
		disconnect(conn)
	}
	if err := prepareConn(ctx, hooks, conn); err != nil {
		closeSpare(false)
		return nil, err
	}
	return &session{conn: conn, close: closeSpare}, nil
}

// prepareConn runs the hook that a pool runs before it lends a connection.
func prepareConn(ctx context.Context, hooks *pgxpool.Config, conn *pgx.Conn) (err error) {
	isValid := true
	if hooks.PrepareConn != nil {
		isValid, err = hooks.PrepareConn(ctx, conn)
	} else if hooks.BeforeAcquire != nil {
		isValid = hooks.BeforeAcquire(ctx, conn)
	}
	if err == nil && !isValid {
		return errors.New("a hook of the pool has rejected the connection")
	}
	return err
}

package pgquorum

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// A poolSource lends the connections of the application's pool, which chooses the server.
type poolSource struct {
	pool   *pgxpool.Pool
	server member
}

func (s *poolSource) members() []*member { return []*member{&s.server} }
func (s *poolSource) avoid(*member)      {}
func (s *poolSource) spread()            {}
func (s *poolSource) close()             {}

func (s *poolSource) lend(ctx context.Context, r *request, limit time.Duration) (loan, error) {
	if !r.urgent {
		return s.lendFrom(ctx, s.pool)
	}
	// With a deadline instead, the pool would discard a connection whose ping is slow.
	soon, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(limit/4, cancel).Stop()
	if lent, err := s.lendFrom(soon, s.pool); err == nil || soon.Err() == nil {
		return lent, err
	}

	// The pool is exhausted, or waits for a dead machine.  A copy of it has the application's hooks.
	config := s.pool.Config()
	config.MaxConns, config.MinConns, config.MinIdleConns = 1, 0, 0
	config.ConnConfig.ConnectTimeout = limit
	spare, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return loan{member: &s.server}, err
	}
	defer func() { go spare.Close() }() // waits until the connection is given back
	return s.lendFrom(ctx, spare)
}

func (s *poolSource) lendFrom(ctx context.Context, pool *pgxpool.Pool) (loan, error) {
	lent, err := pool.Acquire(ctx)
	if err != nil {
		return loan{member: &s.server}, err
	}
	return loan{&s.server, lent.Conn(), false, func(result *response) {
		if result == nil {
			disconnect(lent.Conn())
		}
		if result == nil && pool.Config().BeforeClose == nil {
			lent.Hijack() // or it would keep its place while pgx tries to cancel on a dead machine
		}
		lent.Release()
	}}, nil
}

package pgquorum

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	lockWait = 20 * time.Second

	acquireSQL = "SELECT quorum.acquire($1::bytea, $2::text, $3::interval, $4::bigint, $5::interval)"
	renewSQL   = "SELECT extract(epoch FROM quorum.renew($1::bytea, $2::bigint))::float8"
	releaseSQL = "SELECT quorum.release($1::bytea, $2::bigint)"
	// The function in FROM runs first.
	fenceSQL = `SELECT quorum.assert_token($1::bytea, $2::bigint)
		FROM pg_catalog.set_config('pg_quorum.commit_mode', 'on_commit', true)`
)

// Work is done under a lock.  It must stop when its context ends; context.Cause tells why.
type Work func(ctx context.Context, held *Held) error

// Held is a lock that is held.
type Held struct {
	// Token is the fencing token: greater than that of every holder before.
	Token int64

	client   *Client
	name     string
	deadline atomic.Pointer[time.Time]
	life     context.Context
	cancel   context.CancelCauseFunc
}

// Lock waits for a lock, renews it while the work runs, and releases it.  It returns the error of the
// work.  If the lock was lost, the error is also [ErrLost].
func (c *Client) Lock(ctx context.Context, name string, work Work, opts ...Option) error {
	return c.Semaphore(ctx, name, 1, work, opts...)
}

// Semaphore is a lock that up to capacity holders have at the same time.
func (c *Client) Semaphore(ctx context.Context, name string, capacity int, work Work, opts ...Option) error {
	_, err := c.hold(ctx, name, capacity, work, collect(opts))
	return err
}

// Leader calls work whenever this process is elected, until it ends without having lost the leadership.
func (c *Client) Leader(ctx context.Context, name string, work Work, opts ...Option) error {
	for {
		lost, err := c.hold(ctx, name, 1, work, collect(opts))
		if !lost {
			return err
		}
		c.Logger.Warn("leadership has ended", "error", err)
	}
}

func (c *Client) hold(ctx context.Context, name string, capacity int, work Work, o options) (lost bool, err error) {
	h := &Held{client: c, name: name}
	if err := h.acquire(ctx, capacity, o); err != nil {
		return false, err
	}
	// Renewals go on until the work has ended, also after the end of ctx.
	h.life, h.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	defer context.AfterFunc(c.life, func() { h.end("the client is closed") })()
	go h.keep(o.step())
	defer func() {
		if loss := h.release(); loss != nil {
			lost = true
			if !errors.Is(err, loss) {
				err = errors.Join(loss, err)
			}
		}
	}()
	ctx, cancel := within(ctx, h.life)
	defer cancel()
	return false, work(ctx, h)
}

func (h *Held) acquire(ctx context.Context, capacity int, o options) error {
	c, holder, start := h.client, h.client.uniqueName(), time.Now()
	left := func() time.Duration { return max(0, o.wait-time.Since(start)) }
	for {
		var deadline time.Time
		err := c.retry(ctx, left(), func(ctx context.Context) error {
			var token *int64
			wait := min(lockWait, left())
			err := c.call(ctx, wait+reply, into(&token), acquireSQL, []byte(h.name), holder, o.ttl, capacity, wait)
			if err != nil || token == nil {
				return err
			}
			h.Token = *token
			deadline, err = h.renew(ctx, reply)
			if failure := (*Error)(nil); errors.As(err, &failure) {
				failure.MaybeExecuted = true
			}
			return err
		})
		switch {
		case err != nil:
			return err
		case time.Now().Before(deadline):
			h.deadline.Store(&deadline)
			return nil
		case left() == 0:
			return fmt.Errorf("%q: %w", h.name, ErrBusy)
		}
	}
}

// renew returns the new deadline, which is zero if the lock is lost.
func (h *Held) renew(ctx context.Context, limit time.Duration) (time.Time, error) {
	var left *float64
	sent := time.Now()
	err := h.client.call(ctx, limit, into(&left), renewSQL, []byte(h.name), h.Token)
	if err != nil || left == nil {
		return time.Time{}, err
	}
	return sent.Add(time.Duration(*left * 4 / 5 * float64(time.Second))), nil
}

func (h *Held) left() time.Duration { return time.Until(*h.deadline.Load()) }

func (h *Held) keep(step time.Duration) {
	timer := time.AfterFunc(h.left(), func() { _ = h.Check() })
	defer timer.Stop()
	for sleep(h.life, min(step, h.left()/4)) {
		var deadline time.Time
		err := h.client.retry(h.life, forever, func(ctx context.Context) (err error) {
			deadline, err = h.renew(ctx, min(max(step, time.Second), reply))
			return err
		})
		switch {
		case h.Check() != nil: // a late reply revives nothing
		case err != nil:
			h.end(err.Error())
		case deadline.IsZero():
			h.end("it has expired or was revoked")
		case deadline.After(*h.deadline.Load()):
			h.deadline.Store(&deadline)
			timer.Reset(h.left())
		}
	}
}

func (h *Held) loss(reason string) error { return fmt.Errorf("%q: %w: %s", h.name, ErrLost, reason) }
func (h *Held) end(reason string)        { h.cancel(h.loss(reason)) }

// Check returns [ErrLost] if the lock may be lost.  It reads the clock, and uses no network.
func (h *Held) Check() error {
	if h.left() <= 0 {
		h.end("it could not be renewed in time")
	}
	return context.Cause(h.life)
}

// Fence lets the transaction commit only if the lock is still held.  Otherwise it returns [ErrLost].
func (h *Held) Fence(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, fenceSQL, pgx.QueryExecModeExec, []byte(h.name), h.Token)
	switch {
	case refusesToken(err):
		h.end("its token was refused")
		return h.Check()
	case err != nil && h.Check() != nil:
		// The loss has ended the context of the work, so the statement may not have been sent.
		return errors.Join(h.Check(), err)
	case err == nil && tx.Conn() != nil && tx.Conn().PgConn().TxStatus() != 'T':
		// A Tx does not notice a COMMIT or ROLLBACK that was sent as a statement.
		return &Error{SQLState: "25P01", Err: errors.New("a fence needs a transaction that is open")}
	}
	return err
}

// release returns an error if the lock was lost before.
func (h *Held) release() error {
	lost, held := h.Check(), true
	h.end("it was released")
	err := h.client.retry(context.WithoutCancel(h.life), min(h.left(), h.client.Timeout), func(ctx context.Context) error {
		return h.client.call(ctx, reply, into(&held), releaseSQL, []byte(h.name), h.Token)
	})
	if err != nil {
		h.client.Logger.Warn("lock stays until it expires", "name", h.name, "error", err)
	}
	if lost == nil && !held {
		return h.loss("it has expired or was revoked")
	}
	return lost
}

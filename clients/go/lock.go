package pgquorum

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"
	"unique"

	"github.com/jackc/pgx/v5"
)

// The function in FROM runs first.
const fenceSQL = `SELECT quorum.assert_token($1::bytea, $2::bigint)
	FROM pg_catalog.set_config('pg_quorum.commit_mode', 'on_commit', true)`

// Work is done under a lock.  It must stop when its context ends; context.Cause tells why.
type Work func(ctx context.Context, held *Held) error

// Held is a lock that is held.
type Held struct {
	// Token is the fencing token: greater than that of every holder before.
	Token int64

	place    *entry
	timer    *time.Timer // for the deadline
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
	if capacity < 1 || o.ttl <= 0 {
		return false, invalid("the capacity and the TTL of a lock must be positive")
	}
	h := &Held{name: name}
	h.deadline.Store(&time.Time{})
	// Renewals go on until the work has ended, also after the end of ctx.
	h.life, h.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	h.place = &entry{
		item: item{Lock: []byte(name), Holder: []byte(c.uniqueName()), TTL: milliseconds(o.ttl),
			Capacity: min(capacity, math.MaxInt32), Address: []byte(o.address), Try: o.wait <= 0},
		queue:    unique.Make(queue{name, capacity}),
		step:     o.step(),
		answered: h.answered,
		failed:   func(err error) { h.end(err.Error()) },
	}
	if err := c.start(ctx, h.place, o.wait); err != nil {
		return false, err
	}
	c.locked(func() {
		if err = context.Cause(c.life); err == nil {
			h.place.working = true
			h.timer = time.AfterFunc(h.left(), func() { _ = h.Check() })
		}
	})
	if err != nil {
		return false, &Error{MaybeExecuted: true, Err: err}
	}
	defer context.AfterFunc(c.life, func() { h.end("the client is closed") })()
	// Nobody else could have a lost lock for as long as it was renewed.
	defer context.AfterFunc(h.life, func() { c.locked(func() { h.place.paused = !h.place.Leave }) })()
	defer func() {
		if loss := h.release(ctx); loss != nil {
			lost = true
			if !errors.Is(err, loss) {
				err = errors.Join(loss, err)
			}
		}
	}()
	working, cancel := within(ctx, h.life)
	defer cancel()
	return false, work(working, h)
}

func (h *Held) answered(a *answer, sent time.Time) {
	e := h.place
	if e.started && h.Check() != nil {
		return // a late reply revives nothing
	}
	if granted := time.Duration(a.TTL) * time.Millisecond; granted > 0 {
		deadline := sent.Add(granted / 5 * 4)
		h.deadline.Store(&deadline)
		e.sendAt(sent.Add(min(e.step, granted/5)))
	}
	switch {
	case e.started && a.Lost:
		h.end("it has expired or was revoked")
	case e.working:
		h.timer.Reset(h.left())
	case e.started:
	case a.Admitted && (h.left() >= 2*e.step || a.TTL > 0 && h.left() > 0):
		h.Token, e.Admitted = a.Token, true
		e.begin()
	case a.Admitted && a.TTL == 0:
		e.sendAt(time.Now())
	case !sent.Before(e.until):
		if a.Lost && e.Token == 0 {
			e.sent-- // this try has not entered
		}
		e.fail(fmt.Errorf("%q: %w", h.name, ErrBusy))
	case a.Lost:
		e.Token = 0
		e.sendAt(time.Now())
	default:
		e.sendAt(e.until) // for a last look
	}
}

func (h *Held) left() time.Duration { return time.Until(*h.deadline.Load()) }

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
func (h *Held) release(ctx context.Context) error {
	lost, e, c := h.Check(), h.place, h.place.client
	h.end("it was released")
	c.locked(e.leave)
	h.timer.Stop()
	select {
	case <-e.ended:
	case <-ctx.Done():
	case <-time.After(max(min(h.left(), c.Timeout), reply) - grace):
	}
	if e.awaitEnd(grace) && e.expired && lost == nil {
		return h.loss("it has expired or was revoked")
	}
	return lost
}

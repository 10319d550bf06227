package pgquorum

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// A large request gets the time that it needs at 1 Mbit/s.
const timeForByte = 8 * time.Microsecond

// A source lends connections for one statement each.
type source interface {
	// lend may complete the request.  If it fails, it still returns the member, and may avoid it from then on.
	lend(ctx context.Context, r *request, limit time.Duration) (loan, error)
	// avoid makes the next statement go elsewhere.
	avoid(*member)
	members() []*member
	// Until spread, members are tried in the given order, so that all clients get the same keyspace.
	spread()
	// close ends idle connections.  Later ones last for one statement.
	close()
}

type loan struct {
	member *member
	conn   *pgx.Conn
	// direct is true if the session is known to be the client's own, so that it can keep a prepared statement.
	direct bool
	// giveBack gets nil if the connection is not to be used again.
	giveBack func(*response)
}

// socketOf returns what to close to end a statement at once, whatever the connection does when a context ends.
func socketOf(conn *pgx.Conn) net.Conn {
	socket := conn.PgConn().Conn()
	if secured, ok := socket.(*tls.Conn); ok {
		return secured.NetConn()
	}
	return socket
}

func disconnect(conn *pgx.Conn) {
	defer time.AfterFunc(grace, func() { _ = socketOf(conn).Close() }).Stop()
	_ = conn.Close(context.Background())
}

// exchange tries a request once.  Only the limit ends it, because others need the connection afterwards.
// At the last moment it asks whether the request is still wanted.
func (c *Client) exchange(ctx context.Context, r request, limit time.Duration, wanted func() bool) (*response, *Error) {
	if !r.urgent {
		select {
		case c.turns <- struct{}{}:
			defer func() { <-c.turns }()
		case <-ctx.Done():
			return nil, &Error{Err: context.Cause(ctx)}
		case <-time.After(limit):
			return nil, &Error{Err: fmt.Errorf("timeout: other calls have used all connections for %v", limit)}
		}
	}
	ctx = context.WithoutCancel(ctx)
	if failure := c.awaitKeyspace(ctx, limit); failure != nil {
		return nil, failure
	}
	return c.run(ctx, r, limit, wanted)
}

// run borrows a connection, and sends the request on it.
func (c *Client) run(ctx context.Context, r request, limit time.Duration, wanted func() bool) (*response, *Error) {
	login, cancel := context.WithTimeout(ctx, max(limit, reply))
	defer cancel()
	lent, err := c.source.lend(login, &r, limit)
	if err != nil {
		c.noteFailure(lent.member, err)
		failure := &Error{SQLState: loginState(err), Err: err}
		if refusalStates.MatchString(failure.SQLState) {
			failure.refusedBy = lent.member
		} else if errors.Is(err, context.DeadlineExceeded) {
			// not wrapped, which would blame the caller's context
			failure.Err, failure.silent = fmt.Errorf("timeout: no connection: %v", err), true
		}
		return nil, failure
	}
	if !wanted() {
		lent.giveBack(&response{})
		return nil, &Error{Err: context.Canceled}
	}
	c.keyspace.bind(&r, lent.member)
	result, failure := query(ctx, lent, r, limit)
	switch {
	case failure == nil:
		c.keyspace.answered(&r, result)
		lent.giveBack(result)
	case failure.refusedBy != nil || transientStates.MatchString(failure.SQLState):
		c.noteFailure(lent.member, failure)
		c.source.avoid(lent.member)
		lent.giveBack(nil)
	default:
		lent.giveBack(&response{})
	}
	return result, failure
}

func query(ctx context.Context, lent loan, r request, limit time.Duration) (*response, *Error) {
	text, _ := json.Marshal(r) // cannot fail for these types
	limit += time.Duration(len(text)) * timeForByte
	result := &response{from: lent.member, sent: time.Now()}
	socket := socketOf(lent.conn)
	timer := time.AfterFunc(limit, func() { _ = socket.Close() })
	if r.Items != nil { // they can be sent again, so giving up early does no harm
		defer time.AfterFunc(silence/2, func() {
			if unacknowledged(socket) && timer.Stop() {
				_ = socket.Close()
			}
		}).Stop()
	}
	found, err := send(ctx, lent, string(text), r.prefix, r.Txn != nil)
	if !timer.Stop() {
		return nil, &Error{MaybeExecuted: true, Err: fmt.Errorf("timeout: no reply in %v", time.Since(result.sent).Round(time.Millisecond)), silent: true}
	}
	if err == nil {
		err = found.check(r.prefix)
	}
	if err == nil {
		if err = json.Unmarshal(found.answer, result); err == nil {
			result.prefix = found.prefix
			lent.member.lacksPoll.Store(result.Fallback)
			return result, nil
		}
	}
	state := sqlState(err)
	failure := &Error{MaybeExecuted: unknownStates.MatchString(state) && !unreadStates.MatchString(state), SQLState: state, Err: err}
	if missingStates.MatchString(state) {
		failure.Err = fmt.Errorf("the database needs version 1.2 of the extension pg_quorum: %w", err)
		failure.refusedBy = lent.member
	} else if isOtherPrefix(err) {
		failure.refusedBy = lent.member
	} else if !transientStates.MatchString(state) && r.Items != nil || lent.member.learned() && refusalStates.MatchString(state) {
		// Items have errors of their own, so the cause is the member.
		failure.refusedBy = lent.member
	}
	return nil, failure
}

// send keeps the values of a txn out of a statement's text, which the server may log.
func send(ctx context.Context, lent loan, request string, prefix *string, isTxn bool) (found row, _ error) {
	if isTxn || !lent.member.lacksPoll.Load() {
		mode := pgx.QueryExecModeExec
		if lent.direct {
			mode = pgx.QueryExecModeCacheStatement
		}
		// No codec changes a raw value.  rows.Err() has the error of Query too.
		rows, _ := lent.conn.Query(ctx, pollSQL, mode, request, prefix)
		for rows.Next() {
			found = rowOf(rows.RawValues())
		}
		if isTxn || !fallbackStates.MatchString(sqlState(rows.Err())) {
			return found, rows.Err()
		}
	}
	return fallBack(ctx, lent.conn, request, prefix)
}

// attempt is an exchange that the caller can abandon.
func (c *Client) attempt(ctx context.Context, r request, limit time.Duration) (*response, *Error) {
	var result *response
	var failure *Error
	var decided atomic.Bool // to send the request, or never to send it
	done := make(chan struct{})
	if ctx.Err() == nil {
		go func() {
			defer close(done)
			result, failure = c.exchange(ctx, r, limit, func() bool { return !decided.Swap(true) })
		}()
	}
	select {
	case <-done:
		return result, failure
	case <-ctx.Done():
		return nil, &Error{MaybeExecuted: decided.Swap(true), Err: context.Cause(ctx)}
	}
}

type effect int

const (
	reads effect = iota
	writesRepeatably
	writes // a repetition could undo a later write
)

// call repeats a request after transient errors, as far as its effect allows.
func (c *Client) call(ctx context.Context, r request, kind effect) (*response, error) {
	ctx, cancel := within(ctx, c.life)
	defer cancel()
	var tried attempts
	for limit, until := reply, time.Now().Add(c.Timeout); ; {
		result, failure := c.attempt(ctx, r, limit)
		if failure == nil {
			return result, nil
		}
		failure.MaybeExecuted = kind != reads && (failure.MaybeExecuted || tried.maybeExecuted)
		if ctx.Err() != nil && errors.Is(failure, context.Cause(ctx)) || kind == writes && failure.MaybeExecuted {
			return nil, failure
		}
		if err := tried.add(*failure, until, c.source.members()); err != nil {
			return nil, err
		}
		if failure.silent { // the link may be too slow for the answer
			limit = max(reply, min(2*limit, time.Until(until), longestLoad))
		}
		c.Logger.Warn("trying again", "error", failure)
		if !sleep(ctx, backoff(tried.failures)) {
			failure.Err = fmt.Errorf("%w, after: %w", context.Cause(ctx), failure.Err)
			return nil, failure
		}
	}
}

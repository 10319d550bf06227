// Connections.  Each has a goroutine that logs in, runs the requests that it is given, reads notifications in between,
// and reports all outcomes to the engine.  It has no timeouts, because the state machine has them.

package pgquorum

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"pgquorum/internal/machine"
)

// A connection is what the state machine knows by its id.
type connection struct {
	client *Client
	id     machine.ConnectionID
	member *member

	// lifetime ends when the engine closes the connection.  From then on, nothing is reported.
	lifetime context.Context
	close    context.CancelFunc
	attempts chan *attempt // to the goroutine; has room for one
	done     chan struct{} // is closed when the goroutine has ended

	// These need the client's mutex.
	isOpen  bool
	pid     uint32             // as the server has told it at the login
	attempt *attempt           // in flight, or nil
	endIdle context.CancelFunc // makes the goroutine stop reading notifications
}

func newConnection(c *Client, id machine.ConnectionID, m *member) *connection {
	conn := &connection{client: c, id: id, member: m, attempts: make(chan *attempt, 1), done: make(chan struct{})}
	conn.lifetime, conn.close = context.WithCancel(context.Background())
	return conn
}

// send hands an attempt to the goroutine of an idle connection.  It needs the client's mutex, and never blocks.
func (conn *connection) send(a *attempt) {
	assert(conn.isOpen && conn.attempt == nil, "a request goes to an idle connection")
	conn.attempt = a
	conn.attempts <- a
	conn.endIdle()
}

// run is the goroutine.
func (conn *connection) run() {
	defer close(conn.done)
	c := conn.client
	s, err := conn.member.source.open(conn.lifetime, loginHooks{conn.chooseAddresses, conn.onNotification})
	if err != nil {
		conn.report(func() { c.onFailure(conn, loginFailure(err)) })
		return
	}

	works := true
	defer func() { s.close(works) }()
	pid := s.conn.PgConn().PID()
	idle := conn.report(func() {
		conn.isOpen = true
		conn.pid = pid
		c.machine.Opened(conn.id, machineNow())
	})
	for {
		if err := s.waitWhileIdle(idle); err != nil {
			// A request that the engine has handed over meanwhile was not sent.
			works = false
			conn.report(func() { c.onFailure(conn, idleFailure(err)) })
			return
		}
		if conn.lifetime.Err() != nil {
			return
		}
		idle, works = conn.execute(s, <-conn.attempts)
		if !works {
			return
		}
	}
}

// retransmitCheckDelay is when a request without a response asks TCP whether the member's machine is dead.
const retransmitCheckDelay = time.Second

// execute runs a request, and reports the outcome.  It returns what report does, and whether the session still works.
func (conn *connection) execute(s *session, a *attempt) (idle context.Context, works bool) {
	socket := socketOf(s.conn)
	keepSocket := context.AfterFunc(conn.lifetime, func() { _ = socket.Close() })
	if !a.request.isCall() {
		// Items can be sent again, so it does no harm to give up early on a machine that seems dead.
		check := time.AfterFunc(retransmitCheckDelay, func() {
			if isRetransmitting(socket) {
				_ = socket.Close()
			}
		})
		defer check.Stop()
	}
	resp, f := exchange(s, conn.member, &a.request)
	if !keepSocket() {
		return nil, false
	}
	if f != nil {
		return conn.report(func() { conn.client.onFailure(conn, f) }), f.kind == machine.FailureRequest
	}
	return conn.report(func() { conn.client.onResponse(conn, resp) }), true
}

// report gives an event to the engine, unless that has closed the connection.  It returns a context that ends at the
// engine's next action for the connection.
func (conn *connection) report(event func()) context.Context {
	idle, endIdle := context.WithCancel(conn.lifetime)
	conn.client.withMutex(func() {
		conn.endIdle = endIdle
		if conn.lifetime.Err() == nil {
			event()
		}
	})
	return idle
}

// chooseAddresses is called during the login, in the goroutine of the connection.
func (conn *connection) chooseAddresses(found []string) (chosen []string) {
	if conn.member.isLearned() {
		return found // it is one server, whatever its addresses are
	}
	conn.client.withMutex(func() { chosen = []string{conn.client.chooseAddress(conn.member, found)} })
	return chosen
}

// onNotification is called by pgx, in the goroutine of the connection.
func (conn *connection) onNotification(_ *pgconn.PgConn, n *pgconn.Notification) {
	// Any role can NOTIFY the channel, but only the extension can do so without a sender's pid.
	if n.Channel != pollChannel || n.PID != 0 {
		return
	}
	var notification response
	if err := json.Unmarshal([]byte(n.Payload), &notification); err == nil {
		conn.client.withMutex(func() { conn.client.poller.onNotification(&notification) })
	}
}

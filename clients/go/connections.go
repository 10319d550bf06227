// The source of a client that was given members: it opens, reuses and closes its own connections.
//
// New connections go to the current member.  The source switches to another when that one fails or is nearly full.
// An idle connection has a goroutine that reads its notifications, and closes it when it has been idle for too long.

package pgquorum

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	idleTimeout = 10 * time.Second
	// reuseTimeout is how long a statement waits for a busy connection, to save a login.
	reuseTimeout = 50 * time.Millisecond
	// memberListInterval is how often the client asks for the list of members.
	memberListInterval = 30 * time.Second
	// avoidInterval is for how long after a failure a member is no alternative to one that is nearly full.
	avoidInterval = 30 * time.Second
)

// A memberSource implements source with connections of its own.
type memberSource struct {
	// onNotification takes the client's mutex, so it is never called with the mutex below.
	onNotification func(*response)

	mutex        sync.Mutex // for all below
	list         []*member  // is replaced and never changed, so that members can return it
	current      *member
	idle         []*connection
	borrowed     int           // how many connections are in use
	returned     chan struct{} // is closed and replaced whenever a borrower is done
	memberListAt time.Time     // when a response last had the list of members
	randomized   bool
	closed       bool
}

// A connection belongs to its borrower, or while it is idle to the goroutine that reads its notifications.
type connection struct {
	*pgx.Conn
	member     *member
	openedAt   time.Time
	isPrepared bool
	subscribed bool // the server sends notifications on it
	// stopReading takes an idle connection from its goroutine, and returns whether it still works.  It waits for
	// that goroutine, which needs the source's mutex and the client's.
	stopReading func() bool
}

// newMemberSource returns a source for one or more members.  onNotification gets the server's notifications, and one
// with Poll when a subscribed connection is closed.
func newMemberSource(given []*member, onNotification func(*response)) *memberSource {
	return &memberSource{onNotification: onNotification, list: given, current: given[0], returned: make(chan struct{})}
}

func (s *memberSource) members() []*member {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.list
}

func (s *memberSource) borrow(ctx context.Context, r *request, timeout time.Duration) (borrowedConn, error) {
	m, conn := s.takeWorkingConnection()
	if conn == nil {
		var err error
		conn, err = s.open(ctx, m, timeout)
		if err != nil {
			return borrowedConn{member: m}, err
		}
	}

	r.Members = r.subscribe && s.memberListIsStale()
	// With the pid, a poll's items replace the subscription.  So a poll with only some of them must not have it.
	if r.subscribe || !r.hasItemList() {
		r.PID = conn.PgConn().PID()
	}
	var isPrepared *bool
	if conn.subscribed {
		isPrepared = &conn.isPrepared
	}
	return borrowedConn{
		member:     m,
		conn:       conn.Conn,
		isPrepared: isPrepared,
		release:    func(resp *response) { s.release(conn, resp) },
		discard:    func() { s.discard(conn) },
	}, nil
}

func (s *memberSource) memberListIsStale() bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return time.Since(s.memberListAt) > memberListInterval
}

// takeWorkingConnection returns the current member, and borrows an idle connection to it.  That is nil if none works.
func (s *memberSource) takeWorkingConnection() (*member, *connection) {
	for {
		m, conn := s.takeIdleConnection()
		if conn == nil {
			return m, nil
		}
		works := conn.stopReading()
		if works {
			return m, conn
		}
		s.discard(conn)
	}
}

// takeIdleConnection is like takeWorkingConnection, but the connection's goroutine still reads.  If all connections
// are busy, it waits briefly for one.
func (s *memberSource) takeIdleConnection() (*member, *connection) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	giveUpAt := time.Now().Add(reuseTimeout)
	for len(s.idle) == 0 && s.borrowed > 0 && time.Now().Before(giveUpAt) {
		returned := s.returned
		s.mutex.Unlock()
		select {
		case <-returned:
		case <-time.After(time.Until(giveUpAt)):
		}
		s.mutex.Lock()
	}
	if len(s.idle) == 0 {
		return s.current, nil
	}

	// All statements prefer the oldest connection, so that the others stay idle and are closed.
	oldest := slices.MinFunc(s.idle, func(a, b *connection) int { return a.openedAt.Compare(b.openedAt) })
	s.removeFromIdle(oldest)
	s.borrowed++
	return s.current, oldest
}

// open borrows a new connection.  If the login fails, it returns the error of pgx, and usually avoids the member.
func (s *memberSource) open(ctx context.Context, m *member, timeout time.Duration) (*connection, error) {
	conn, err := s.login(ctx, m, timeout)
	if err != nil {
		// If the member is full, the connections that the client has there are worth keeping.
		staysWithMember := loginSQLState(err) == tooManyConnections && s.connectionCount() > 0
		if !staysWithMember {
			s.avoid(m)
		}
		return nil, err
	}

	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.borrowed++
	return &connection{Conn: conn, member: m, openedAt: time.Now()}, nil
}

// login connects to a member.  ctx limits the whole login, and a part of the response timeout limits TCP's handshake.
func (s *memberSource) login(ctx context.Context, m *member, timeout time.Duration) (*pgx.Conn, error) {
	config := *m.config
	config.StatementCacheCapacity = 0
	config.DescriptionCacheCapacity = 0
	config.OnNotification = s.handleNotification

	var loginIsOver atomic.Bool
	defer loginIsOver.Store(true)
	// A busy server needs time for a login, but its machine answers the first or second SYN.
	dialTimeout := max(timeout, pollTimeout) * 3 / 5
	dialErrors := map[string]error{}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		// After each failure of the connection, pgx would dial again to send a request to cancel.
		if loginIsOver.Load() {
			return nil, net.ErrClosed
		}
		// With sslmode=prefer, pgx would wait for a dead machine a second time, without TLS.
		if err := dialErrors[address]; err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		socket, err := m.config.DialFunc(ctx, network, address)
		dialErrors[address] = err
		return socket, err
	}
	return pgx.ConnectConfig(ctx, &config)
}

// handleNotification is called by pgx, in the goroutine that reads from the connection.
func (s *memberSource) handleNotification(_ *pgconn.PgConn, n *pgconn.Notification) {
	// Any role can NOTIFY the channel, but only the extension can do so without a sender's pid.
	if n.Channel != pollChannel || n.PID != 0 {
		return
	}
	var notification response
	if err := json.Unmarshal([]byte(n.Payload), &notification); err == nil {
		s.onNotification(&notification)
	}
}

func (s *memberSource) connectionCount() int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.borrowed + len(s.idle)
}

// release takes back a connection that works, and obeys what the response says about it and about the members.
func (s *memberSource) release(conn *connection, resp *response) {
	if resp.HangUp && s.connectionCount() == 1 {
		// The member is nearly full, and the client has nothing else there.
		s.switchMember(conn.member, func(m *member) bool { return time.Since(m.failedAt) > avoidInterval })
	}
	conn.subscribed = (conn.subscribed || resp.Subscribed) && !resp.HangUp

	s.mutex.Lock()
	if len(resp.Members) > 0 && s.randomized {
		s.memberListAt = time.Now()
		go s.learnMembers(resp) // resolves names, which can be slow
	}
	keep := !s.closed && !resp.HangUp && conn.member == s.current
	if keep {
		s.makeIdle(conn)
	}
	s.mutex.Unlock()

	if !keep {
		s.closeConnection(conn)
	}
	s.endBorrowing()
}

// discard takes back a connection that must not be used again.
func (s *memberSource) discard(conn *connection) {
	s.closeConnection(conn)
	s.endBorrowing()
}

// endBorrowing wakes the statements that wait for a connection.
func (s *memberSource) endBorrowing() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	assert(s.borrowed > 0, "only a borrowed connection is given back")
	s.borrowed--
	close(s.returned)
	s.returned = make(chan struct{})
}

// makeIdle offers a connection for reuse, and starts its goroutine.  It needs the mutex.
func (s *memberSource) makeIdle(conn *connection) {
	ctx, cancel := context.WithTimeout(context.Background(), idleTimeout)
	works := make(chan bool, 1)
	conn.stopReading = func() bool {
		cancel()
		return <-works
	}
	s.idle = append(s.idle, conn)
	go func() {
		defer cancel()
		s.readWhileIdle(ctx, conn, works)
	}()
}

// readWhileIdle reads notifications until ctx ends or the connection fails, and sends to works which of the two it
// was.  Then it closes the connection, unless somebody has taken that from the idle ones.
func (s *memberSource) readWhileIdle(ctx context.Context, conn *connection, works chan<- bool) {
	var err error
	for err == nil {
		err = conn.PgConn().WaitForNotification(ctx)
	}

	s.mutex.Lock()
	wasIdle := s.removeFromIdle(conn)
	s.mutex.Unlock()
	works <- errors.Is(err, ctx.Err())
	if !wasIdle {
		return
	}
	if sqlState(err) == idleSessionTimeout {
		// Do not ask for a poll at once.  Its new connection would only meet idle_session_timeout again.
		conn.subscribed = false
	}
	s.closeConnection(conn)
}

// removeFromIdle returns whether the connection was idle.  It needs the mutex.
func (s *memberSource) removeFromIdle(conn *connection) bool {
	index := slices.Index(s.idle, conn)
	if index < 0 {
		return false
	}
	s.idle = slices.Delete(s.idle, index, index+1)
	return true
}

// closeConnection asks for a poll if the subscription ends with the connection.  The caller holds no mutex.
func (s *memberSource) closeConnection(conn *connection) {
	disconnect(conn.Conn)
	if conn.subscribed {
		s.onNotification(&response{Poll: true})
	}
}

// update calls change with the mutex.  If that returns true, it then closes the connections that were idle.
func (s *memberSource) update(change func() (closeIdle bool)) {
	var toClose []*connection
	s.mutex.Lock()
	closeIdle := change()
	if closeIdle {
		toClose = s.idle
		s.idle = nil
	}
	s.mutex.Unlock()

	for _, conn := range toClose {
		conn.stopReading()
		s.closeConnection(conn)
	}
}

func (s *memberSource) close() {
	s.update(func() (closeIdle bool) {
		s.closed = true
		return true
	})
}

func (s *memberSource) avoid(m *member) {
	s.mutex.Lock()
	m.failedAt = time.Now()
	s.mutex.Unlock()
	s.switchMember(m, func(*member) bool { return true })
}

// randomize gives each client its own order of members, so that the clients of a dead one spread over the others.
func (s *memberSource) randomize() {
	s.update(func() (closeIdle bool) {
		s.list = slices.Clone(s.list)
		shuffle(s.list)
		s.randomized = true

		previous := s.current
		index := slices.IndexFunc(s.list, func(m *member) bool { return m.failedAt.IsZero() })
		if index >= 0 {
			s.current = s.list[index]
		}
		return s.current != previous
	})
}

// switchMember makes the next eligible member after from the current one, and closes the idle connections.
// It does nothing if from is no longer the current member.  isEligible is called with the mutex.
func (s *memberSource) switchMember(from *member, isEligible func(*member) bool) {
	s.update(func() (closeIdle bool) {
		if from != s.current {
			return false
		}
		next := slices.Index(s.list, from) + 1
		candidates := slices.Concat(s.list[next:], s.list[:next])
		index := slices.IndexFunc(candidates, isEligible)
		if index >= 0 {
			s.current = candidates[index]
		}
		return true
	})
}

// learnMembers takes over the members that a response reports.  The client moves to each new one with a chance
// of one in the number of members, so that a new member gets its share of all clients.
func (s *memberSource) learnMembers(report *response) {
	list, added := mergeReportedMembers(s.members(), report)
	s.update(func() (closeIdle bool) {
		s.list = list
		drawn := rand.N(len(list))
		if drawn >= len(added) {
			return false
		}
		s.current = added[drawn]
		return true
	})
}

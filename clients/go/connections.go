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
	idleTime   = 10 * time.Second
	shareTime  = 50 * time.Millisecond // for which a statement waits for another's connection, to save a login
	learnEvery = 30 * time.Second
)

// A memberSource lends the client's own connections, all to one member.  It prefers the oldest, so that
// the others become idle.
type memberSource struct {
	notify func(*response)

	mutex    sync.Mutex
	list     []*member // replaced, and never changed
	current  *member
	idle     []*connection
	lent     int
	freed    chan struct{} // closed and replaced when a connection comes back
	told     time.Time     // when a member last named the others
	closed   bool
	isSpread bool
}

type connection struct {
	*pgx.Conn
	member     *member
	opened     time.Time
	subscribed bool
	// stopReading ends the wait for notifications, and returns whether the connection still works.
	stopReading func() bool
}

func (s *memberSource) members() []*member {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.list
}

// reuse returns the current member, and a connection to it if there is one.
func (s *memberSource) reuse() (*member, *connection) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for until := time.Now().Add(shareTime); len(s.idle) == 0 && s.lent > 0 && time.Now().Before(until); s.mutex.Lock() {
		freed := s.freed
		s.mutex.Unlock()
		select {
		case <-freed:
		case <-time.After(time.Until(until)):
		}
	}
	if len(s.idle) == 0 {
		return s.current, nil
	}
	conn := slices.MinFunc(s.idle, func(a, b *connection) int { return a.opened.Compare(b.opened) })
	s.take(conn)
	s.lent++
	return s.current, conn
}

func (s *memberSource) lend(ctx context.Context, r *request, limit time.Duration) (_ loan, err error) {
	m, conn := s.reuse()
	for ; conn != nil && !conn.stopReading(); m, conn = s.reuse() {
		s.giveBack(conn, nil)
	}
	fresh := conn == nil
	if fresh {
		conn, err = s.connect(ctx, m, limit)
	}
	s.mutex.Lock()
	if fresh && err == nil {
		s.lent++
	}
	connected := s.lent+len(s.idle) > 0
	r.Members = r.subscribe && time.Since(s.told) > learnEvery
	s.mutex.Unlock()
	if err != nil {
		if !connected || loginState(err) != "53300" { // a connection to a full member is worth keeping
			s.avoid(m)
		}
		return loan{member: m}, err
	}
	if r.subscribe || r.Items == nil {
		r.PID = conn.PgConn().PID()
	}
	return loan{m, conn.Conn, conn.subscribed, func(result *response) { s.giveBack(conn, result) }}, nil
}

func (s *memberSource) giveBack(conn *connection, result *response) {
	if result == nil || !s.keep(conn, result) {
		s.drop(conn)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	close(s.freed)
	s.lent, s.freed = s.lent-1, make(chan struct{})
}

func (s *memberSource) connect(ctx context.Context, m *member, limit time.Duration) (*connection, error) {
	var over atomic.Bool
	defer over.Store(true)
	config, unreachable := *m.config, map[string]error{}
	config.StatementCacheCapacity, config.DescriptionCacheCapacity = 1, 0
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if over.Load() { // pgx would follow each failure with a request to cancel
			return nil, net.ErrClosed
		}
		// A busy server needs time for a login, but its machine answers the first or second SYN.
		if unreachable[address] != nil { // sslmode=prefer would wait for it again
			return nil, unreachable[address]
		}
		ctx, cancel := context.WithTimeout(ctx, max(limit, silence)*3/5)
		defer cancel()
		socket, err := m.config.DialFunc(ctx, network, address)
		unreachable[address] = err
		return socket, err
	}
	config.OnNotification = func(_ *pgconn.PgConn, n *pgconn.Notification) {
		var news response
		// Any role can use NOTIFY, but that has a sender.
		if n.Channel == pollChannel && n.PID == 0 && json.Unmarshal([]byte(n.Payload), &news) == nil {
			s.notify(&news)
		}
	}
	conn, err := pgx.ConnectConfig(ctx, &config)
	return &connection{Conn: conn, member: m, opened: time.Now()}, err
}

// keep makes a connection idle, unless it is no longer wanted.
func (s *memberSource) keep(conn *connection, result *response) bool {
	s.mutex.Lock()
	alone := s.lent+len(s.idle) == 1
	s.mutex.Unlock()
	if result.HangUp && alone {
		s.moveOn(conn.member, func(m *member) bool { return time.Since(m.failed) > learnEvery })
	}
	conn.subscribed = (conn.subscribed || result.Subscribed) && !result.HangUp
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if len(result.Members) > 0 && s.isSpread {
		s.told = time.Now()
		go s.learn(result)
	}
	if s.closed || result.HangUp || conn.member != s.current {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), idleTime)
	works := make(chan bool, 1)
	conn.stopReading = func() bool { cancel(); return <-works }
	s.idle = append(s.idle, conn)
	go func() {
		defer cancel()
		var err error
		for err == nil {
			err = conn.PgConn().WaitForNotification(ctx)
		}
		s.mutex.Lock()
		unused := s.take(conn)
		s.mutex.Unlock()
		works <- errors.Is(err, ctx.Err())
		if unused {
			// A new connection at once would only meet idle_session_timeout again.
			conn.subscribed = conn.subscribed && sqlState(err) != "57P05"
			s.drop(conn)
		}
	}()
	return true
}

// take needs the mutex, and returns whether the connection was idle.
func (s *memberSource) take(conn *connection) bool {
	before := len(s.idle)
	s.idle = slices.DeleteFunc(s.idle, func(other *connection) bool { return other == conn })
	return len(s.idle) < before
}

func (s *memberSource) drop(conn *connection) {
	disconnect(conn.Conn)
	if conn.subscribed {
		s.notify(&response{Poll: true})
	}
}

// change calls f with the mutex, and then drops the idle connections if it has returned true.
func (s *memberSource) change(f func() bool) {
	var idle []*connection
	s.mutex.Lock()
	if f() {
		idle, s.idle = s.idle, nil
	}
	s.mutex.Unlock()
	for _, conn := range idle {
		conn.stopReading()
		s.drop(conn)
	}
}

func (s *memberSource) close() { s.change(func() bool { s.closed = true; return true }) }

func (s *memberSource) avoid(m *member) {
	s.change(func() bool { m.failed = time.Now(); return false })
	s.moveOn(m, func(*member) bool { return true })
}

// spread gives the client an order of its own, so that those of a dead member spread over the others too.
func (s *memberSource) spread() {
	s.change(func() bool {
		before := s.current
		list := slices.Clone(s.list)
		rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		s.list, s.isSpread = list, true
		if i := slices.IndexFunc(list, func(m *member) bool { return m.failed.IsZero() }); i >= 0 {
			s.current = list[i]
		}
		return s.current != before
	})
}

// moveOn goes to the next member that is fit, unless the client has left this one already.
func (s *memberSource) moveOn(from *member, fit func(*member) bool) {
	s.change(func() bool {
		if from != s.current {
			return false
		}
		after := slices.Index(s.list, from) + 1
		round := slices.Concat(s.list[after:], s.list[:after])
		if i := slices.IndexFunc(round, fit); i >= 0 {
			s.current = round[i]
		}
		return true
	})
}

// learn gives each new member its share of the clients.
func (s *memberSource) learn(told *response) {
	list, added := revise(s.members(), told)
	s.change(func() bool {
		s.list = list
		lot := rand.N(len(list))
		if lot < len(added) {
			s.current = added[lot]
		}
		return lot < len(added)
	})
}

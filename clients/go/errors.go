package pgquorum

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	// ErrLost means that another holder may have the lock.
	ErrLost = errors.New("lock is no longer held")
	// ErrBusy means that others have held the lock for as long as [Wait] allows.
	ErrBusy = errors.New("lock is held by others")
	// ErrClosed means that the client, configuration, watch or observer is closed.
	ErrClosed = errors.New("closed")
	// ErrHistoryLost means that a watch cannot go on: the store was compacted or replaced.
	ErrHistoryLost = errors.New("history is lost")

	transientStates = regexp.MustCompile("^($|08|57|25006|40001|40P01|53300)")
	refusalStates   = regexp.MustCompile("^(28|3D000|42501)") // of a login
	missingStates   = regexp.MustCompile("^(42883|3F000)")
	fallbackStates  = regexp.MustCompile("^(42883|42501)")
	unreadStates    = regexp.MustCompile("^(57P03|57P05)")
	unknownStates   = regexp.MustCompile("^($|08|57|XX)")
)

// Error is the failure of a call.
type Error struct {
	// Unless MaybeExecuted is true, the call had no effect and will have none.
	MaybeExecuted bool
	// SQLState is empty if the server has not answered.
	SQLState string
	Err      error

	refusedBy *member // one that cannot serve this client, while others may
	silent    bool    // the time limit has passed
}

func (e *Error) Error() string { return "pg_quorum: " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

func sqlState(err error) string {
	var server *pgconn.PgError
	if errors.As(err, &server) {
		return server.Code
	}
	return ""
}

// loginState is the SQLSTATE of a login that may have been tried with and without TLS.  pg_hba.conf usually
// forbids one of the two, which says nothing if the other has met a full server or was interrupted.
func loginState(err error) string {
	var joined interface{ Unwrap() []error }
	if sqlState(err) != "28000" || !errors.As(err, &joined) {
		return sqlState(err)
	}
	for _, way := range joined.Unwrap() {
		var network *net.OpError
		if state := sqlState(way); state != "" && state != "28000" {
			return state
		}
		if errors.Is(way, io.EOF) || errors.Is(way, io.ErrUnexpectedEOF) || errors.Is(way, context.DeadlineExceeded) ||
			errors.As(way, &network) && (network.Op == "read" || network.Op == "write" || network.Timeout()) {
			return ""
		}
	}
	return "28000"
}

// ReasonOf returns the stable word for an error of pg_quorum, from an error of this package or of pgx.
// It is empty for other errors.
func ReasonOf(err error) string {
	var server *pgconn.PgError
	// A real constraint has a schema.
	if errors.As(err, &server) && server.SchemaName == "" {
		return server.ConstraintName
	}
	return ""
}

func refusesToken(err error) bool {
	if reason := ReasonOf(err); reason != "" {
		return reason == "stale_token"
	}
	// Before 1.2.0, servers gave no reasons.
	return sqlState(err) == "40001"
}

func invalid(message string) error { return &Error{SQLState: "22023", Err: errors.New(message)} }

// attempts are the failures of a call since its last answer.
type attempts struct {
	failures      int
	maybeExecuted bool
	refusers      map[*member]bool
}

// add counts a failure, and returns the error of the call if that is to give up.  It tries until the given
// time, and until each member has had its turn.  One member may lack a role or a new version for a while,
// so a refusal is final only when all have refused.
func (a *attempts) add(failure Error, until time.Time, members []*member) error {
	a.failures++
	a.maybeExecuted = a.maybeExecuted || failure.MaybeExecuted
	failure.MaybeExecuted = a.maybeExecuted
	transient := transientStates.MatchString(failure.SQLState)
	if failure.refusedBy != nil {
		if a.refusers == nil {
			a.refusers = map[*member]bool{}
		}
		a.refusers[failure.refusedBy] = true
		transient = a.failures < len(members)
		for _, m := range members {
			transient = transient || !m.learned() && !a.refusers[m]
		}
	}
	if transient && (time.Now().Before(until) || a.failures <= len(members)) {
		return nil
	}
	return &failure
}

func backoff(failures int) time.Duration {
	pause := time.Duration(min(failures-1, 10)) * 50 * time.Millisecond
	return pause + rand.N(pause+10*time.Millisecond)
}

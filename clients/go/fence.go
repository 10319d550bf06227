// Fences: the check of a lock's token in the application's transaction.  "Fence" in clients/README.md has the rules.

package pgquorum

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// fenceSQL sets the commit mode and checks the token in one statement.  The function in FROM runs first.
const fenceSQL = `SELECT quorum.assert_token($1::bytea, $2::bigint)
	FROM pg_catalog.set_config('pg_quorum.commit_mode', 'on_commit', true)`

// txStatusInTransaction is the status of a session in a transaction that has not failed.
const txStatusInTransaction = 'T'

// fenceScript is the fence for drivers that do not tell whether a transaction is open: SAVEPOINT fails outside of one.
// A script has no parameters, so the name goes into it in hexadecimal.
const fenceScript = `SAVEPOINT pg_quorum; RELEASE pg_quorum; SET LOCAL pg_quorum.commit_mode = on_commit;
	SELECT quorum.assert_token(pg_catalog.decode('%x', 'hex'), %d::bigint)`

// Fence lets the transaction commit only if the lock is still held.  Otherwise it returns [ErrLost].
// It returns an [*Error] if the transaction is not open, and passes on other errors of pgx.
func (h *Held) Fence(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, fenceSQL, pgx.QueryExecModeExec, []byte(h.name), h.Token); err != nil {
		return h.fenceError(err)
	}

	// A Tx does not notice a COMMIT or ROLLBACK that was sent as a statement.
	conn := tx.Conn()
	if conn != nil && conn.PgConn().TxStatus() != txStatusInTransaction {
		return noTransactionError()
	}
	return nil
}

// FenceSQL is [Held.Fence] for a transaction of database/sql.
func (h *Held) FenceSQL(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, fmt.Sprintf(fenceScript, h.name, h.Token))
	switch {
	case err == nil:
		return nil
	case sqlState(err) == noActiveSQLTransaction:
		return noTransactionError()
	}
	return h.fenceError(err)
}

// fenceError returns what the failure of a fence's statement means to the work.
func (h *Held) fenceError(err error) error {
	if isStaleToken(err) {
		return h.tokenWasRefused()
	}
	// A loss ends the context of the work, which may be why the statement has failed.
	if lossErr := h.Check(); lossErr != nil {
		return errors.Join(lossErr, err)
	}
	return err
}

func noTransactionError() error {
	return &Error{SQLState: noActiveSQLTransaction, Err: errors.New("a fence needs a transaction that is open")}
}

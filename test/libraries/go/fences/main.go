// Inserts rows in fenced transactions, through every kind of transaction of pgx and database/sql, and prints a line of JSON for each.
// t/clients/library_fences.pl then looks for the rows.  "Fences" in ../../README.md explains the fields, among them
// a transaction's use and its lock's fate.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"pgquorum"
)

// A runner begins a transaction, calls the body, and commits unless that fails.
type runner func(pool *pgxpool.Pool, body func(pgx.Tx) error) error

// A standardTx passes a transaction of database/sql to a body.
type standardTx struct {
	pgx.Tx
	standard *sql.Tx
}

func (tx standardTx) Exec(ctx context.Context, statement string, arguments ...any) (pgconn.CommandTag, error) {
	_, err := tx.standard.ExecContext(ctx, statement, arguments...)
	return pgconn.CommandTag{}, err
}

func fence(ctx context.Context, held *pgquorum.Held, tx pgx.Tx) error {
	if tx, isStandard := tx.(standardTx); isStandard {
		return held.FenceSQL(ctx, tx.standard)
	}
	return held.Fence(ctx, tx)
}

type transactionKind struct {
	name string
	use  string
	run  runner
}

var ctx = context.Background()

var fatesByUse = map[string][]string{"right": {"held", "before", "after"}, "unfit": {"held"}}

var transactionKinds = []transactionKind{
	{"of a pool", "right", withOptions(pgx.TxOptions{})},
	{"serializable", "right", withOptions(pgx.TxOptions{IsoLevel: pgx.Serializable})},
	{"of a connection", "right", onAcquiredConnection},
	{"nested", "right", nested},
	{"of database/sql", "right", ofDatabaseSQL("SELECT")},
	{"of database/sql, ended by a statement", "unfit", ofDatabaseSQL("COMMIT")},
	{"never begun", "unfit", withOptions(pgx.TxOptions{BeginQuery: "SELECT"})},
	{"ended by a statement", "unfit", withFirstStep(func(tx pgx.Tx) { must(tx.Exec(ctx, "COMMIT")) })},
	{"closed", "unfit", withFirstStep(func(tx pgx.Tx) { check(tx.Commit(ctx)) })},
	{"with unread rows", "unfit", withFirstStep(func(tx pgx.Tx) { must(tx.Query(ctx, "SELECT 1")) })},
	{"with an unread batch", "unfit", withFirstStep(func(tx pgx.Tx) {
		tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: "SELECT 1"}}})
	})},
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func withOptions(options pgx.TxOptions) runner {
	return func(pool *pgxpool.Pool, body func(pgx.Tx) error) error {
		return pgx.BeginTxFunc(ctx, pool, options, body)
	}
}

// withFirstStep returns a runner that does something to the transaction before the body gets it.
func withFirstStep(step func(pgx.Tx)) runner {
	return func(pool *pgxpool.Pool, body func(pgx.Tx) error) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			step(tx)
			return body(tx)
		})
	}
}

func onAcquiredConnection(pool *pgxpool.Pool, body func(pgx.Tx) error) error {
	return pool.AcquireFunc(ctx, func(pooled *pgxpool.Conn) error { return pgx.BeginFunc(ctx, pooled.Conn(), body) })
}

// ofDatabaseSQL returns a runner whose transaction begins with this statement.
func ofDatabaseSQL(firstStatement string) runner {
	return func(pool *pgxpool.Pool, body func(pgx.Tx) error) error {
		db := stdlib.OpenDBFromPool(pool)
		defer func() { check(db.Close()) }()
		tx := must(db.Begin())
		must(tx.Exec(firstStatement))
		if err := body(standardTx{standard: tx}); err != nil {
			_ = tx.Rollback()
			return err
		}
		return tx.Commit()
	}
}

func nested(pool *pgxpool.Pool, body func(pgx.Tx) error) error {
	return pgx.BeginFunc(ctx, pool, func(outer pgx.Tx) error { return pgx.BeginFunc(ctx, outer, body) })
}

// runCase runs one transaction under a lock of its own, and prints its line.
func runCase(quorum *pgquorum.Client, pool *pgxpool.Pool, name string, kind transactionKind, fate string) {
	row := fmt.Sprintf("go %s, %s", name, fate)
	lockName := row + " '\\ $1 \u2603" // needs quoting in every way

	work := func(workCtx context.Context, held *pgquorum.Held) error {
		revokeIfFateIs := func(moment string) {
			if fate == moment {
				must(pool.Exec(ctx, "SELECT quorum.release($1::text, $2::bigint)", lockName, held.Token))
			}
		}
		fenceAndInsert := func(tx pgx.Tx) error {
			if err := fence(workCtx, held, tx); err != nil {
				return err
			}
			revokeIfFateIs("after")
			_, err := tx.Exec(ctx, "INSERT INTO fenced VALUES ($1)", row)
			return err
		}

		revokeIfFateIs("before")
		err := kind.run(pool, fenceAndInsert)
		if errors.Is(err, pgquorum.ErrLost) {
			// A holder that knows of its loss must get the same error.
			<-workCtx.Done()
			err = kind.run(pool, fenceAndInsert)
		}

		report := map[string]string{"name": name, "use": kind.use, "fate": fate, "row": row, "error": ""}
		if err != nil {
			report["error"] = err.Error()
			report["reason"] = pgquorum.ReasonOf(err)
		}
		return json.NewEncoder(os.Stdout).Encode(report)
	}

	err := quorum.Lock(ctx, lockName, work, pgquorum.TTL(time.Hour))
	if !errors.Is(err, pgquorum.ErrLost) {
		check(err)
	}
}

func main() {
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		pool := must(pgxpool.New(ctx, "default_query_exec_mode="+mode))
		quorum := pgquorum.New(pool)
		for _, kind := range transactionKinds {
			for _, fate := range fatesByUse[kind.use] {
				runCase(quorum, pool, mode+", "+kind.name, kind, fate)
			}
		}
	}
}

// Fences through every kind of transaction, for t/clients/library_fences.pl.  ../../README.md has the output.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"pgquorum"
)

type body = func(pgx.Tx) error

type way struct {
	name, use string
	transact  func(*pgxpool.Pool, body) error
}

var ctx = context.Background()

var fates = map[string][]string{"right": {"held", "before", "after"}, "unfit": {"held"}}

var ways = []way{
	{"of a pool", "right", with(pgx.TxOptions{})},
	{"serializable", "right", with(pgx.TxOptions{IsoLevel: pgx.Serializable})},
	{"of a connection", "right", func(pool *pgxpool.Pool, f body) error {
		return pool.AcquireFunc(ctx, func(lent *pgxpool.Conn) error { return pgx.BeginFunc(ctx, lent.Conn(), f) })
	}},
	{"nested", "right", func(pool *pgxpool.Pool, f body) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return pgx.BeginFunc(ctx, tx, f) })
	}},
	{"never begun", "unfit", with(pgx.TxOptions{BeginQuery: "SELECT"})},
	{"ended by a statement", "unfit", after(func(tx pgx.Tx) { must(tx.Exec(ctx, "COMMIT")) })},
	{"closed", "unfit", after(func(tx pgx.Tx) { check(tx.Commit(ctx)) })},
	{"with unread rows", "unfit", after(func(tx pgx.Tx) { must(tx.Query(ctx, "SELECT 1")) })},
	{"with an unread batch", "unfit", after(func(tx pgx.Tx) {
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

func with(options pgx.TxOptions) func(*pgxpool.Pool, body) error {
	return func(pool *pgxpool.Pool, f body) error { return pgx.BeginTxFunc(ctx, pool, options, f) }
}

func after(step func(pgx.Tx)) func(*pgxpool.Pool, body) error {
	return func(pool *pgxpool.Pool, f body) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { step(tx); return f(tx) })
	}
}

func attempt(quorum *pgquorum.Client, pool *pgxpool.Pool, name string, w way, fate string) {
	row := fmt.Sprintf("go %s, %s", name, fate)
	lock := row + " '\\ $1 \u2603"
	err := quorum.Lock(ctx, lock, func(work context.Context, held *pgquorum.Held) error {
		reach := func(moment string) {
			if fate == moment {
				must(pool.Exec(ctx, "SELECT quorum.release($1::text, $2::bigint)", lock, held.Token))
			}
		}
		write := func(tx pgx.Tx) error {
			if err := held.Fence(work, tx); err != nil {
				return err
			}
			reach("after")
			_, err := tx.Exec(ctx, "INSERT INTO fenced VALUES ($1)", row)
			return err
		}
		reach("before")
		err := w.transact(pool, write)
		if errors.Is(err, pgquorum.ErrLost) { // a holder that knows of its loss must get the same error
			<-work.Done()
			err = w.transact(pool, write)
		}
		report := map[string]string{"name": name, "use": w.use, "fate": fate, "row": row, "error": ""}
		if err != nil {
			report["error"], report["reason"] = err.Error(), pgquorum.ReasonOf(err)
		}
		return json.NewEncoder(os.Stdout).Encode(report)
	}, pgquorum.TTL(time.Hour))
	if !errors.Is(err, pgquorum.ErrLost) {
		check(err)
	}
}

func main() {
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		pool := must(pgxpool.New(ctx, "default_query_exec_mode="+mode))
		quorum := pgquorum.New(pool)
		for _, w := range ways {
			for _, fate := range fates[w.use] {
				attempt(quorum, pool, mode+", "+w.name, w, fate)
			}
		}
	}
}

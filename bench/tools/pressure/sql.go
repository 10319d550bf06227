package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// An sqlDoor is a pool of sessions, which are all open from the start.
type sqlDoor struct{ pool *pgxpool.Pool }

func openSQL(sessions int, dial dialer) sqlDoor {
	config := must(pgxpool.ParseConfig(*conninfo))
	config.MaxConns = int32(sessions)
	config.ConnConfig.DialFunc = pgconn.DialFunc(dial)
	// A ping would hide that the member has ended a session.
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	pool := must(pgxpool.NewWithConfig(background, config))
	for range sessions {
		session := must(pool.Acquire(background))
		defer session.Release()
		must(session.Exec(background, "SELECT quorum.get('none')"))
	}
	return sqlDoor{pool}
}

func (d sqlDoor) mostKeys() int { return 5000 }

func (d sqlDoor) isRefusal(err error) bool {
	if _, isUnsent := errors.AsType[*pgconn.ConnectError](err); isUnsent {
		return true
	}
	report, isReport := errors.AsType[*pgconn.PgError](err)
	return isReport && (report.Code == "57P03" || report.Code == "40001" ||
		strings.HasPrefix(report.Code, "53") || reasonOf(err) == "lease_not_found")
}

func reasonOf(err error) string {
	if report, isReport := errors.AsType[*pgconn.PgError](err); isReport {
		return report.ConstraintName
	}
	return ""
}

func (d sqlDoor) run(ctx context.Context, statement string, arguments ...any) error {
	_, err := d.pool.Exec(ctx, statement, arguments...)
	return err
}

func (d sqlDoor) put(ctx context.Context, value string, keys ...string) error {
	if len(keys) == 1 {
		return d.run(ctx, "SELECT quorum.put($1::text, $2::text)", keys[0], value)
	}
	return d.run(ctx, "INSERT INTO quorum.keys (key, value) SELECT unnest($1::text[]), $2", keys, value)
}

func (d sqlDoor) putLeased(ctx context.Context, ttl time.Duration, keys ...string) error {
	var lease int64
	if err := d.pool.QueryRow(ctx, "SELECT quorum.lease_grant($1::interval)", ttl).Scan(&lease); err != nil {
		return err
	}
	return d.run(ctx, "SELECT quorum.put(key, '', lease => $2) FROM unnest($1::text[]) key", keys, lease)
}

func (d sqlDoor) putIfAllExist(ctx context.Context, prefix, key string) error {
	return d.run(ctx, `SELECT quorum.txn(ARRAY[quorum.if_version($1::text, '>', 0, prefix => true)],
		ARRAY[quorum.op_put($2::text, '')])`, prefix, key)
}

func (d sqlDoor) remove(ctx context.Context, prefix string) (count int, err error) {
	err = d.pool.QueryRow(ctx, "SELECT quorum.delete($1::text, prefix => true)", prefix).Scan(&count)
	return count, err
}

func (d sqlDoor) get(ctx context.Context, key string) error {
	return d.run(ctx, "SELECT quorum.get($1::text)", key)
}

func (d sqlDoor) list(ctx context.Context, prefix string, shape listShape) (int, error) {
	options := map[listShape]string{
		sorted:   fmt.Sprint(", sort_by => 'value', descending => true, max_rows => ", sortedKeys),
		filtered: fmt.Sprint(", min_mod_revision => ", futureRevision),
	}[shape]
	tag, err := d.pool.Exec(ctx, "SELECT * FROM quorum.range($1::text, prefix => true"+options+")", prefix)
	return int(tag.RowsAffected()), err
}

func (d sqlDoor) lock(ctx context.Context, name string, ttl time.Duration) (func(context.Context) error, error) {
	var token *int64
	err := d.pool.QueryRow(ctx, "SELECT quorum.acquire($1::text, $2, ttl => $3::interval)",
		name, rand.Text(), ttl).Scan(&token)
	if reasonOf(err) == "lease_not_found" || reasonOf(err) == "lock_lost" || (err == nil && token == nil) {
		return nil, errLost
	}
	return func(ctx context.Context) error {
		var isLost bool
		err := d.pool.QueryRow(ctx, "SELECT quorum.renew($1::text, $2) IS NULL", name, token).Scan(&isLost)
		if err == nil && isLost {
			return errLost
		}
		return err
	}, err
}

func (d sqlDoor) sessionLock(name string, ttl time.Duration) func(context.Context) error {
	session := must(d.pool.Acquire(background))
	must(session.Exec(background, "SELECT quorum.session_lease($1::interval)", ttl))
	must(session.Exec(background, "SELECT quorum.lock($1::text)", name))
	return func(ctx context.Context) error {
		defer session.Release()
		var wasHeld bool
		err := session.QueryRow(ctx, "SELECT quorum.unlock($1::text)", name).Scan(&wasHeld)
		if err == nil && !wasHeld {
			return errLost
		}
		return err
	}
}

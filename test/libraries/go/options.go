// The options of pgx that a test can choose by name, and the worker's client with those of WORKER_OPTIONS.

package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"pgquorum"
)

// urlParameters has the options that are parameters of a URL.
var urlParameters = map[string]string{
	"cache_describe":  "default_query_exec_mode=cache_describe",
	"describe_exec":   "default_query_exec_mode=describe_exec",
	"simple_protocol": "default_query_exec_mode=simple_protocol",
	"no_cache":        "statement_cache_capacity=0&description_cache_capacity=0",
	"pool_of_1":       "pool_max_conns=1",
	"pool_of_2":       "pool_max_conns=2",
	"filled":          "pool_max_conns=10",
	"short_lives":     "pool_max_conn_lifetime=2s",
	"latin1":          "client_encoding=LATIN1",
	"connect_timeout": "connect_timeout=10",
}

// poolHooks has the options that need the application's pool.
var poolHooks = map[string]func(*pgxpool.Config){
	"cancel_requests": func(c *pgxpool.Config) {
		c.ConnConfig.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
			return &pgconn.CancelRequestContextWatcherHandler{Conn: conn, DeadlineDelay: time.Hour}
		}
	},
	"codecs": func(c *pgxpool.Config) {
		c.AfterConnect = func(_ context.Context, conn *pgx.Conn) error {
			conn.TypeMap().RegisterType(&pgtype.Type{Name: "text", OID: pgtype.TextOID, Codec: pgtype.ByteaCodec{}})
			return nil
		}
	},
	"late_password": func(c *pgxpool.Config) {
		password := c.ConnConfig.Password
		c.ConnConfig.Password = ""
		c.BeforeConnect = func(_ context.Context, config *pgx.ConnConfig) error {
			config.Password = password
			return nil
		}
	},
	"no_ping": func(c *pgxpool.Config) {
		c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	},
}

// listOptions prints the names for the mode "members" or "pool".  Those on one line exclude each other.
func listOptions(mode string) {
	lines := []string{
		"cache_describe describe_exec simple_protocol",
		"no_cache",
		"short_lives",
		"latin1",
		"connect_timeout",
	}
	if mode == "pool" {
		lines = append(lines, "pool_of_1 pool_of_2 filled", "cancel_requests", "codecs", "late_password", "no_ping")
	} else {
		lines = append(lines, "pool_of_1 pool_of_2", "nolearn")
	}
	fmt.Println(strings.Join(lines, "\n"))
}

// withParameters appends to a URL those of the chosen options that are parameters.
func withParameters(url string, chosen []string) string {
	for _, name := range chosen {
		parameter, isParameter := urlParameters[name]
		if !isParameter {
			continue
		}
		separator := "?"
		if strings.Contains(url, "?") {
			separator = "&"
		}
		url += separator + parameter
	}
	return url
}

// newClient returns a client for the members at these URLs, or in the mode "pool" for a pool of the first.
func newClient(mode string, givenURLs []string) (*pgquorum.Client, error) {
	chosen := strings.Fields(os.Getenv("WORKER_OPTIONS"))
	var urls []string
	for _, url := range givenURLs {
		urls = append(urls, withParameters(url, chosen))
	}
	if mode != "pool" {
		client, err := pgquorum.Open(urls...)
		if err == nil && slices.Contains(chosen, "nolearn") {
			client.LearnMembers = false
		}
		return client, err
	}

	config, err := pgxpool.ParseConfig(urls[0])
	if err != nil {
		return nil, err
	}
	for _, name := range chosen {
		if hook := poolHooks[name]; hook != nil {
			hook(config)
		}
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, err
	}
	if slices.Contains(chosen, "filled") {
		fill(pool)
	}
	return pgquorum.New(pool), nil
}

// fill opens all connections of a pool.  On a proxy, each then has a connection to a member.
func fill(pool *pgxpool.Pool) {
	for range pool.Config().MaxConns {
		conn, err := pool.Acquire(context.Background())
		if err != nil {
			return
		}
		defer conn.Release()
		_, _ = conn.Exec(context.Background(), "SELECT quorum.revision()")
	}
}

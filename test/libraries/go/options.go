package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"pgquorum"
)

// The options of pgx that are parameters of a URL
var parameters = map[string]string{
	"cache_describe":  "default_query_exec_mode=cache_describe",
	"describe_exec":   "default_query_exec_mode=describe_exec",
	"simple_protocol": "default_query_exec_mode=simple_protocol",
	"no_cache":        "statement_cache_capacity=0&description_cache_capacity=0",
	"pool_of_1":       "pool_max_conns=1",
	"pool_of_2":       "pool_max_conns=2",
	"short_lives":     "pool_max_conn_lifetime=2s",
	"latin1":          "client_encoding=LATIN1",
	"connect_timeout": "connect_timeout=10",
}

// Those that need the application's pool
var hooks = map[string]func(*pgxpool.Config){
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
		c.BeforeConnect = func(_ context.Context, config *pgx.ConnConfig) error { config.Password = password; return nil }
	},
	"no_ping": func(c *pgxpool.Config) {
		c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	},
}

func listOptions(way string) {
	fmt.Println("cache_describe describe_exec simple_protocol\nno_cache\npool_of_1 pool_of_2\nshort_lives\nlatin1\nconnect_timeout")
	if way == "pool" {
		fmt.Println("cancel_requests\ncodecs\nlate_password\nno_ping")
	}
}

func connect(way string, given []string) (*pgquorum.Client, error) {
	chosen := strings.Fields(os.Getenv("WORKER_OPTIONS"))
	var urls []string
	for _, url := range given {
		for _, name := range chosen {
			if parameter := parameters[name]; parameter != "" {
				url += map[bool]string{false: "?", true: "&"}[strings.Contains(url, "?")] + parameter
			}
		}
		urls = append(urls, url)
	}
	if way != "pool" {
		return pgquorum.Open(urls...)
	}
	config, err := pgxpool.ParseConfig(urls[0])
	if err != nil {
		return nil, err
	}
	for _, name := range chosen {
		if hook := hooks[name]; hook != nil {
			hook(config)
		}
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, err
	}
	return pgquorum.New(pool), nil
}

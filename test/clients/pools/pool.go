// Calls through the manual's pgxpool; see README.md.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// The manual's function, which "install" adds
var open func(context.Context) (*pgxpool.Pool, error)

const put = "SELECT quorum.put('calls/go', 'x')"

func fill(pool *pgxpool.Pool) {
	for range pool.Config().MaxConns {
		connection, err := pool.Acquire(context.Background())
		if err != nil {
			log.Fatal(err)
		}
		defer connection.Release()
		if _, err := connection.Exec(context.Background(), put); err != nil {
			log.Fatal(err)
		}
	}
}

func main() {
	pool, err := open(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fill(pool)
	fmt.Println("ready")
	for ; ; time.Sleep(200 * time.Millisecond) {
		if _, err := pool.Exec(context.Background(), put); err != nil {
			fmt.Printf("failed %q\n", err)
		} else {
			fmt.Println("ok")
		}
	}
}

package pgquorum

import (
	"bytes"
	"encoding/hex"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
)

// The statement of a request compares the prefix itself, so that servers of all releases obey.
const (
	// the session's prefix, in hexadecimal so that no encoding changes it
	prefixSQL = `pg_catalog.encode(pg_catalog.convert_to(pg_catalog.replace(
    coalesce(pg_catalog.current_setting('quorum.prefix', true), ''), '{database}', pg_catalog.current_database()),
    'SQL_ASCII'), 'hex') AS prefix`
	// Under another prefix than the client's, the request is empty.
	requestSQL = "CASE WHEN prefix <> $2::pg_catalog.text THEN '{}' ELSE $1::pg_catalog.text END"
	pollSQL    = "SELECT quorum.poll(" + requestSQL + "), prefix FROM " + prefixSQL
)

// A row is the result of the statement.
type row struct {
	answer []byte
	prefix string
}

func rowOf(columns [][]byte) row { return row{bytes.Clone(columns[0]), string(columns[1])} }

// check returns an error, as the driver would, if the session has left the request out.
func (r row) check(prefix *string) error {
	if prefix == nil || r.prefix == *prefix {
		return nil
	}
	found, _ := hex.DecodeString(r.prefix)
	own, _ := hex.DecodeString(*prefix)
	message := fmt.Sprintf("quorum.prefix is %q on this server, but the client began with %q", found, own)
	return &pgconn.PgError{Severity: "ERROR", Code: "55000", Message: message, ConstraintName: "prefix_mismatch"}
}

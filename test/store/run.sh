#!/bin/bash
# run.sh - the tests of the state machine, on a server of their own.
#
#   test/store/run.sh [SEEDS]
#
# Needs "make test-modules ASSERT=1".  Starts a server in a new folder, and runs the
# directed tests, the comparison with the model on SEEDS seeds (default 150),
# readers running beside a writer, and crashes of the server during writes.  Must
# not run as root; installs nothing.  The last line is
# "N passed, N failed".
#
# Settings (environment): PG_CONFIG, PGPORT (default 6390), PGQ_FIRST_SEED
# (default 1), and PGQ_TEST_TMP, the folder in which the server's folder is created
# (default /tmp).
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/store/run.sh

set -u -o pipefail
here=$(cd "$(dirname "$0")" && pwd)
seeds=${1:-150}
first_seed=${PGQ_FIRST_SEED:-1}
export PG_CONFIG=${PG_CONFIG:-pg_config}
export PGPORT=${PGPORT:-6390}
bin=$("$PG_CONFIG" --bindir) || exit 1

folder=$(mktemp -d "${PGQ_TEST_TMP:-/tmp}/store-test-XXXXXX") || exit 1
export PGHOST=$folder PGDATABASE=postgres PGUSER=postgres
started=
cleanup()
{
	[ -z "$started" ] || "$bin/pg_ctl" -D "$folder/data" -m immediate stop >/dev/null 2>&1
	rm -rf "$folder"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# Limit the memory, so that a faulty test cannot exhaust the machine.
# AddressSanitizer reserves terabytes of addresses.
[ -n "${SANITIZE:-}" ] || ulimit -v 6000000 2>/dev/null

start_server()
{
	"$bin/pg_ctl" -w -t 600 -D "$folder/data" -l "$folder/log" start >/dev/null && started=1
}

"$bin/initdb" -D "$folder/data" -U postgres -A trust --no-sync >"$folder/initdb.log" 2>&1 || {
	cat "$folder/initdb.log"
	echo "0 passed, 1 failed"
	exit 1
}
cat >>"$folder/data/postgresql.conf" <<CONF
listen_addresses = ''
port = $PGPORT
unix_socket_directories = '$folder'
shared_buffers = 64MB
autovacuum = off
shared_preload_libraries = '$here/store_test'
CONF
if ! start_server; then
	cat "$folder/log"
	echo "0 passed, 1 failed"
	exit 1
fi

sql() { "$bin/psql" -XAtq -v ON_ERROR_STOP=1 -c "$1" 2>&1; }

sed "s|@MODULE@|$here/store_test|" "$here/setup.sql.in" | "$bin/psql" -Xq -v ON_ERROR_STOP=1 -f - || {
	echo "0 passed, 1 failed"
	exit 1
}

passed=0
failed=0
# Run and count a test, given its name and an SQL command that fails if it fails.
# The limit only ends a test that hangs: beside others, one can take ten times as long.
run_test()
{
	local output
	if output=$(sql "SET statement_timeout = '600s'; SET client_min_messages = warning; $2"); then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		printf 'not ok - %s: %s\n' "$1" "$output"
		# after a crash the server needs a moment to restart
		sleep 1
		"$bin/pg_isready" -q -t 30
	fi
}

for name in $(sql "SELECT store_test_names()"); do
	run_test "$name" "SELECT store_test_run('$name')"
done
for ((seed = first_seed; seed < first_seed + seeds; seed++)); do
	run_test "model, seed $seed" "SELECT store_test_model($seed, 40)"
	run_test "index, seed $seed" "SELECT store_test_index($seed, 150)"
	run_test "history, seed $seed" "SELECT store_test_history($seed, 60)"
done

# One process writes, three read, at the same time.
sql "SELECT store_test_shared_setup()" >/dev/null
flag_file=$folder/writing
extent='rounds => 2500, revisions => 40000'
# The sanitizers run only the short form, so they keep the full extent.
[[ -z ${PGQ_SHORT:-} || -n ${SANITIZE:-} ]] || extent='rounds => 500, revisions => 8000'
shared_read="SELECT store_test_shared_read('$flag_file', $extent)"
touch "$flag_file"
(
	trap 'rm -f "$flag_file"' EXIT
	sql "SELECT store_test_shared_write('$flag_file')" >"$folder/writer"
) &
writer=$!
for reader in 1 2; do
	sql "SET statement_timeout = '600s'; $shared_read" >"$folder/reader$reader" 2>&1 &
	readers[reader]=$!
done
run_test "shared store, reader 3" "$shared_read"
for reader in 1 2; do
	if wait "${readers[reader]}"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		echo "not ok - shared store, reader $reader: $(cat "$folder/reader$reader")"
	fi
done
rm -f "$flag_file"
if wait "$writer"; then
	passed=$((passed + 1))
else
	failed=$((failed + 1))
	echo "not ok - shared store, writer: $(cat "$folder/writer")"
fi

# The server crashes repeatedly while it writes.  Each time the store must match
# its log and be undamaged.
sql "SELECT store_test_crash_setup()" >/dev/null
for round in 1 2 3 4; do
	before=$(sql "SELECT pg_current_wal_insert_lsn()")
	sql "SELECT store_test_crash_work($round, 100000)" >/dev/null 2>&1 &
	while kill -0 $! 2>/dev/null && [ "$(sql "SELECT pg_current_wal_flush_lsn() - '$before' > 1e6")" = f ]; do
		sleep 0.05
	done
	"$bin/pg_ctl" -D "$folder/data" -m immediate stop >/dev/null 2>&1
	wait $!
	start_server
	run_test "server crash $round" "SELECT store_test_crash_check()"
done

echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]

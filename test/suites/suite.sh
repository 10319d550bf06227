# suite.sh - what the suites share; sourced by bash.  Run a suite with "scripts/test NAME".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/suites/suite.sh

# shellcheck shell=bash

set -u -o pipefail
: "${PGQ_BUILD_DIR:?run this with scripts/test}"

first_seed=${PGQ_FIRST_SEED:-1}
passed=0
failed=0

# size SHORT FULL
size()
{
	if [ -n "${PGQ_SOAK:-}" ]; then
		echo $((4 * $2))
	elif [ -n "$PGQ_SHORT" ]; then
		echo "$1"
	else
		echo "$2"
	fi
}

# last_seed COUNT
last_seed() { echo $((first_seed + $1 - 1)); }

# check TITLE COMMAND...
check()
{
	if "${@:2}"; then
		passed=$((passed + 1))
		echo "ok - $1"
	else
		failed=$((failed + 1))
		echo "not ok - $1"
	fi
}

# prints PATTERN COMMAND...
# The command must succeed and say so.
prints()
{
	"${@:2}" | tee "$TESTLOGDIR/output" || return
	grep -q "$1" "$TESTLOGDIR/output"
}

finish()
{
	echo "$passed passed, $failed failed"
	exit $((failed > 0))
}

skip()
{
	echo "skipped: $1"
	echo "0 passed, 0 failed, 1 skipped"
	exit 0
}

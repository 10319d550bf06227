#!/bin/bash
# run.sh - run the simulator, which "make sim ASSERT=1 FAULT_POINTS=1" has built.
#
#   test/sim/run.sh [OPTION...] SEED[-LAST]
#
#   --trace     print what happens
#   --counts    count what has happened, to judge how much the runs test
#   --hashes    print the hash of each run
#   --stop      stop at the first seed that fails
#   --administered   only the seeds with users, imports and recoveries
#   --forks     only the seeds with copies of the disks
#   --takeovers only the seeds that take etcd over
#   --damage    only the seeds with bad pages
#   --slow      only the seeds that check the promises of progress
#   --slow=N    only those of them with this story of README.md
#   --with=TRAIT,...   only the runs with all these traits; see README.md
#
# Must not run as root; installs nothing.  The last line is "N passed, N failed".
#
# Settings (environment): PG_CONFIG; SIM_LIBRARY, another build of the simulator;
# SIM_DATA, the data directory that it makes and keeps, one for each run at a
# time; SIM_PREFIX, a command such as "gdb --args" to put before the server.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/sim/run.sh

set -u -o pipefail
top=$(cd "$(dirname "$0")/../.." && pwd)
bin=$("${PG_CONFIG:-pg_config}" --bindir) || exit 1
library=${SIM_LIBRARY:-$top/build/sim/sim.so}
data=${SIM_DATA:-$top/build/sim/data}-$("$bin/postgres" --version | awk '{print $3}')

if ! [[ " $*" =~ ^((\ --(trace|counts|hashes|stop|administered|forks|takeovers|damage|slow|slow=[0-9]+|with=[a-z_,]+))*)\ ([0-9]+)(-([0-9]+))?$ ]]; then
	sed -n '2,/^# Copyright/{/Copyright/d;s/^# \{0,1\}//p}' "$0" >&2
	exit 2
fi
options=${BASH_REMATCH[1]}
first=${BASH_REMATCH[4]}
last=${BASH_REMATCH[6]:-$first}

# A misspelt trait would select nothing, and take long to show it.
if [[ $options =~ --with=([a-z_,]+) ]]; then
	for trait in ${BASH_REMATCH[1]//,/ }; do
		grep -qF "sim_trait(\"$trait\"" "$top"/test/sim/*.c && continue
		echo "there is no trait \"$trait\"" >&2
		exit 2
	done
fi

# The server only lends its memory contexts, errors and hash tables.
[ -d "$data" ] || "$bin/initdb" -D "$data" -U postgres -A trust --no-sync --locale=C >/dev/null || exit 1

# shellcheck disable=SC2086
${SIM_PREFIX:-} "$bin/postgres" --single -D "$data" -c shared_preload_libraries="$library" \
	-c shared_buffers=1MB -c max_connections=30 -c fsync=off -c log_checkpoints=off postgres <<SQL |
CREATE FUNCTION pg_temp.simulate(int8, int8, text) RETURNS void LANGUAGE C AS '$library', 'simulate'
SELECT pg_temp.simulate($first, $last, '$options')
SQL
	perl -ne 'BEGIN { $| = 1 } next if /^(backend> |PostgreSQL stand-alone|\t|$)/; print; $last = $_;
		END { exit($last !~ /^[1-9]\d* passed, 0 failed$/) }'

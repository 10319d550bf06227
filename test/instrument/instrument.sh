# instrument.sh - tests with SANITIZE=1 or COVERAGE=1; sourced by test/runner/prepare.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/instrument/instrument.sh
#
# shellcheck shell=bash

# The runtime of AddressSanitizer must be in a process from its start.  As a
# dependency of the program postgres, it is in every server and in nothing else.
# It wraps crypt_r(), which it finds only if libcrypt is there as early.
# options.so starts it before the constructors of other libraries: a start from
# a malloc() inside newlocale() would leave the lock of the locales taken.
sanitize_servers()
{
	local bin=$1 reports=$PGQ_BUILD_DIR/tree/build/sanitizers library
	as_pg rm -rf "$reports" && as_pg install -d -m 1777 "$reports" &&
		as_pg gcc -shared -fPIC -fsanitize=address -z initfirst -DREPORTS="\"$reports\"" \
			-o "$bin/options.so" "$PGQ_BUILD_DIR/tree/test/instrument/options.c" || return
	for library in "$(gcc -print-file-name=libcrypt.so)" "$(gcc -print-file-name=libasan.so)" "$bin/options.so"; do
		as_pg patchelf --add-needed "$(realpath "$library")" "$bin/postgres" || return
	done
}

# Prepare the private installation whose programs are in this folder.
instrument_prepare()
{
	if [ -n "${SANITIZE:-}" ]; then
		sanitize_servers "$1"
	elif [ -n "${COVERAGE:-}" ]; then
		as_pg install -D -m 666 /dev/null "$PGQ_BUILD_DIR/tree/build/counters"
	fi
}

# Many processes can meet an error, which is shown once for each place in the code.
report_sanitizers()
{
	local reports=("$PGQ_BUILD_DIR"/tree/build/sanitizers/*)
	if [ ! -e "${reports[0]}" ]; then
		say "sanitizers: no reports"
		return
	fi
	# shellcheck disable=SC2016
	awk '
		function show() { if (text != "" && !shown[place == "" ? text : place]++) printf("%s", text); text = place = map = "" }
		FNR == 1 { show() }
		/: runtime error: / { show(); place = $1 }
		/^SUMMARY: / { place = $0 }
		/^Shadow bytes/ { map = 1 }
		!map { text = text "    " $0 "\n" }
		END { show() }' "${reports[@]}"
	say "sanitizers: ${#reports[@]} processes have reported errors in ${reports[0]%/*}"
	return 1
}

report_coverage()
{
	local tree=$PGQ_BUILD_DIR/tree pages=$PGQ_BUILD_DIR/coverage
	as_pg rm -rf "$pages" && as_pg mkdir "$pages" && as_pg find "$tree" -name '*.gcda' -delete &&
		as_pg env PGQ_WRITE_COUNTS=1 LD_PRELOAD="$tree/pg_quorum.so" "$PG_BIN/postgres" --version >/dev/null &&
		as_pg env -C "$tree" gcovr -j "$JOBS" --filter src/ --filter raft/ --exclude-branches-by-pattern '\s*Assert\(.*' \
			--csv "$pages/files.csv" --html-details "$pages/index.html" src raft || return
	say "coverage of each line: $pages/index.html"
	awk -F, '
		function add(name) { lines[name] += $2; run[name] += $3; branches[name] += $5; taken[name] += $6 }
		function share(part, all) { return sprintf("%6d of %6d %5.1f%%", part, all, all ? 100 * part / all : 100) }
		function row(name) { return sprintf("%-14s %s   %s", name, share(run[name], lines[name]), share(taken[name], branches[name])) }
		NR > 1 { match($1, "^(src/[^/]+/|[^/]+/)"); add(substr($1, 1, RLENGTH)); add("all") }
		END {
			printf("%-14s %23s   %23s\n", "folder", "lines", "branches")
			fflush()
			for (name in lines) if (name != "all") print row(name) | "sort"
			close("sort")
			print row("all")
		}' "$pages/files.csv"
}

# Call this when all servers have ended.  Fails if a sanitizer has reported anything.
instrument_report()
{
	if [ -n "${SANITIZE:-}" ]; then
		report_sanitizers
	elif [ -n "${COVERAGE:-}" ]; then
		report_coverage
	fi
}

# instrument.sh - tests with SANITIZE=1 or COVERAGE=1; sourced by common.sh.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/instrument.sh
#
# Such a library is of no use outside of the tests.  So the script moves into a
# mount namespace, in which the folders of PostgreSQL are copies in memory: what
# it installs there ends with it, and other servers of the machine never see it.
#
# shellcheck shell=bash

instrumented() { [ -n "${SANITIZE:-}${COVERAGE:-}" ]; }

# Start the script again, with these arguments, in a mount namespace of its own.
instrument_isolate()
{
	local sudo=() user=()
	instrumented || return 0
	[ "${PGQ_ISOLATED:-}" = "$(readlink /proc/self/ns/mnt)" ] && return 0
	[ -z "${PGQ_INSTALLED:-}" ] || die "SANITIZE and COVERAGE cannot be used with PGQ_INSTALLED"
	[ -z "${SANITIZE:-}" ] || [ -z "${COVERAGE:-}" ] || die "SANITIZE and COVERAGE cannot be used together"
	require_root_rights
	as_root unshare --mount true || die "SANITIZE and COVERAGE need a mount namespace"
	if [ "$(id -u)" -ne 0 ]; then
		sudo=(sudo --preserve-env --)
		user=(setpriv --reuid="$(id -u)" --regid="$(id -g)" --init-groups env PATH="$PATH")
	fi
	# shellcheck disable=SC2016
	exec "${sudo[@]}" unshare --mount "${user[@]}" \
		bash -c 'PGQ_ISOLATED=$(readlink /proc/self/ns/mnt) exec "$@"' - "$REPO/scripts/$PROGRAM" "$@"
}

# Put a copy in the place of a folder.  The working folder stays the original.
cover_with_copy()
{
	# shellcheck disable=SC2016
	as_root env -C "$1" sh -c 'mount -t tmpfs copy "$0" && cp -a . "$0"' "$1" ||
		die "could not mount a copy of folder \"$1\""
}

# The runtime of AddressSanitizer must be in a process from its start.  As a
# dependency of the program postgres, it is in every server and in nothing else.
# It wraps crypt_r(), which it finds only if libcrypt is there as early.
# options.so starts it before the constructors of other libraries: a start from
# a malloc() inside newlocale() would leave the lock of the locales taken.
sanitize_servers()
{
	local reports=$PGQ_BUILD_DIR/tree/build/sanitizers library
	as_pg rm -rf "$reports" && as_pg install -d -m 1777 "$reports" &&
		as_root gcc -shared -fPIC -fsanitize=address -z initfirst -DREPORTS="\"$reports\"" \
			-o "$PG_BIN/options.so" "$REPO/test/instrument/options.c" || return
	for library in "$(gcc -print-file-name=libcrypt.so)" "$(gcc -print-file-name=libasan.so)" "$PG_BIN/options.so"; do
		as_root patchelf --add-needed "$(realpath "$library")" "$PG_BIN/postgres" || return
	done
}

# Called before the build.  Outside of the namespace it refuses, so that no other
# script installs such a library.
instrument_prepare()
{
	local folder counters=$PGQ_BUILD_DIR/tree/build/counters
	instrumented || return 0
	[ "${PGQ_ISOLATED:-}" = "$(readlink /proc/self/ns/mnt)" ] || die "$PROGRAM cannot be used with SANITIZE or COVERAGE"
	for folder in "$PG_BIN" "$("$PG_CONFIG" --pkglibdir)" "$("$PG_CONFIG" --sharedir)/extension"; do
		cover_with_copy "$folder"
	done
	if [ -n "${SANITIZE:-}" ]; then
		sanitize_servers || die "could not add AddressSanitizer to the program postgres"
	else
		as_pg install -D -m 666 /dev/null "$counters" || die "could not create file \"$counters\""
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
	as_root awk '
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

# common.sh - what the benchmarks do before and after measuring; sourced by bash.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/common.sh

# shellcheck shell=bash

# shellcheck source=scripts/lib/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../scripts/lib/common.sh"

show_help()
{
	sed -n '/^# Copyright/q; 2,$s/^# \{0,1\}//p' "$0"
	say "  --build-only   build, and measure nothing"
	say "  --no-build     measure what was built last"
}

# Take the options that all benchmarks have, and leave the others in "arguments".
# Then build in the folder $1.  With $2 "etcd", also choose an etcd.
prepare_benchmark()
{
	local beside=$2 build=yes etcd=
	PGQ_BUILD_DIR=$1
	shift 2
	arguments=()
	while [ $# -gt 0 ]; do
		case "$1" in
			-h|--help) show_help; exit 0 ;;
			--no-build) build=no ;;
			--build-only) build=only ;;
			--etcd)
				[ $# -ge 2 ] || die "--etcd requires a program"
				etcd=$(command -v "$2") || die "there is no program \"$2\""
				shift ;;
			*) arguments+=("$1") ;;
		esac
		shift
	done

	if [ $build != no ] && [ "$beside" = etcd ] && [ -z "$etcd" ]; then
		"$REPO/scripts/install-deps" --bench >&2 || exit 1
	elif [ $build != no ]; then
		"$REPO/scripts/install-deps" >&2 || exit 1
	fi
	if [ "$beside" = etcd ] || [ -n "$etcd" ]; then
		[ -n "$etcd" ] || etcd=$(command -v "$PGQ_ETCD_TOOLS/etcd" || command -v etcd) || die "there is no etcd"
		arguments+=(--etcd "$(realpath "$etcd")")
	fi
	require_root_rights
	require_postgres
	lock_build_tree 5
	if [ $build = no ]; then
		[ -x "$PGQ_BUILD_DIR/tree/bench/tools/sqlload" ] || die "nothing is built in \"$PGQ_BUILD_DIR\"; leave out --no-build"
		# another script may have installed its own build since
		cmp -s "$PGQ_BUILD_DIR/tree/pg_quorum.so" "$("$PG_CONFIG" --pkglibdir)/pg_quorum.so" || build_and_install >&2
		return
	fi
	say "building for $("$PG_CONFIG" --version)" >&2
	as_pg rm -rf "$PGQ_BUILD_DIR/spares"
	sync_build_tree
	build_and_install >&2
	as_pg make -s -C "$PGQ_BUILD_DIR/tree/bench/tools" -j"$JOBS" PG_CONFIG="$PG_CONFIG" ||
		die "the load generators could not be built"
	as_pg make -s -C "$PGQ_BUILD_DIR/tree/test" build/diskgate || die "the tool for slow disks could not be built"
	[ $build != only ] || exit 0
}

require_etcds_generator()
{
	"$REPO/scripts/etcd-tools" benchmark >&2
	[ -x "$PGQ_ETCD_TOOLS/benchmark" ] || die "etcd's load generator could not be built; it needs Go"
}

remove_data()
{
	end_child
	stop_servers_under "$PGQ_BUILD_DIR/data"
	as_pg rm -rf "$PGQ_BUILD_DIR/data"
}

# Run a Perl program of bench/ with "arguments", and return its status.  Its servers
# and their data go when the script ends.
run_benchmark()
{
	trap remove_data EXIT
	# a second signal, such as timeout sends, must not end the removal
	trap 'trap "" INT TERM; exit 130' INT TERM
	remove_data
	own_folder "$PGQ_BUILD_DIR/data"
	start_child 14400 - perl "$PGQ_BUILD_DIR/tree/bench/$1" --dir "$PGQ_BUILD_DIR/data" --bin "$PG_BIN" "${arguments[@]}"
	wait_child
	return "$child_rc"
}

# The same for a program that makes hosts, which end with it.
run_on_hosts()
{
	local logs=$PGQ_BUILD_DIR/host-logs
	disks=$PGQ_BUILD_DIR/disks
	trap 'as_root rm -rf "$disks"' EXIT
	as_root rm -rf "$disks" "$logs"
	as_root mkdir "$disks"
	as_root env PG_BIN="$PG_BIN" perl "$PGQ_BUILD_DIR/tree/bench/$1" "${@:2}" \
		--disks "$disks" --logs "$logs" "${arguments[@]}"
}

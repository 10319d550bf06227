# common.sh - functions that the scripts share; sourced by bash, not executed.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/common.sh
#
# PostgreSQL must not run as root, but the user who calls a script may be root
# or a user with sudo.  Therefore the sources are copied to a build tree that
# belongs to a system user.  That user builds and runs everything there.  Root
# privileges are used only to install packages and the built extension.  The
# source tree itself is never written to.
#
# Environment variables:
#   PG_CONFIG       pg_config of the PostgreSQL installation to build for
#   PGQ_OS_USER     system user that builds and runs (default postgres)
#   PGQ_BUILD_DIR   build tree (default /var/tmp/pg_quorum-build)
#   PGQ_ETCD_TOOLS  programs of newer etcd versions, which scripts/etcd-tools
#                   builds (default /var/tmp/pg_quorum-etcd)

set -u -o pipefail

PROGRAM=${0##*/}
REPO=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
PGQ_OS_USER=${PGQ_OS_USER:-postgres}
PGQ_BUILD_DIR=${PGQ_BUILD_DIR:-/var/tmp/pg_quorum-build}
PGQ_ETCD_TOOLS=${PGQ_ETCD_TOOLS:-/var/tmp/pg_quorum-etcd}
JOBS=${JOBS:-$(nproc 2>/dev/null || echo 1)}
OLDEST_POSTGRES=15
# For the tools and the tests whose packages come from pip
PYTHON=python3.15

say() { printf '%s\n' "$*"; }
die() { printf '%s: %s\n' "$PROGRAM" "$*" >&2; exit 1; }

has_program()
{
	local program
	for program; do
		command -v "$program" >/dev/null || return 1
	done
}

# Run a command as root.  Descriptor 8 is closed because it holds the lock on
# the build tree, which a server that keeps running must not inherit.
as_root()
{
	if [ "$(id -u)" -eq 0 ]; then
		"$@" 8<&-
	elif [ -t 0 ]; then
		sudo -- "$@" 8<&-
	else
		sudo -n -- "$@" 8<&-
	fi
}

# Run a command as the system user, in a folder that this user can enter.
as_pg()
{
	if [ "$(id -un)" = "$PGQ_OS_USER" ]; then
		(cd / && "$@") 8<&-
	elif [ "$(id -u)" -eq 0 ]; then
		(cd / && runuser -u "$PGQ_OS_USER" -- "$@") 8<&-
	elif [ -t 0 ]; then
		(cd / && sudo -u "$PGQ_OS_USER" -- "$@") 8<&-
	else
		(cd / && sudo -n -u "$PGQ_OS_USER" -- "$@") 8<&-
	fi
}

# Exit with an error unless the user is root or can use sudo.
require_root_rights()
{
	[ "$(id -u)" -eq 0 ] && return 0
	command -v sudo >/dev/null 2>&1 ||
		die "run it as root, or install sudo and give $(id -un) the right to use it"
	as_root true 2>/dev/null ||
		die "$(id -un) may not use sudo here without a password; run \"sudo -v\" first, or run it as root"
}

# Is the user root, or likely to become it?  This asks for no password, and sudo
# reports nobody who may not use it.
has_root_rights()
{
	[ "$(id -u)" -eq 0 ] && return 0
	has_program sudo || return 1
	[[ -t 0 && " $(id -Gn) " =~ \ (sudo|wheel|admin)\  ]] || sudo -n true 2>/dev/null
}

major_version() { "$1" --version | sed 's/[^0-9]*\([0-9]*\).*/\1/'; }

# Is the PostgreSQL of this pg_config new enough, and does it have a server and
# the files to build extensions?  (Debian packages pgxs.mk with the server, but
# the headers separately.)
can_build_for()
{
	[ -f "$("$1" --pgxs 2>/dev/null)" ] && [ -f "$("$1" --includedir-server)/postgres.h" ] &&
		[ -x "$("$1" --bindir)/postgres" ] && [ "$(major_version "$1")" -ge $OLDEST_POSTGRES ]
}

# Each pg_config of this machine, the best first.  On Fedora and its like, that
# of the system's server is pg_server_config.
pg_configs()
{
	ls -d /usr/lib/postgresql/*/bin/pg_config /usr/pgsql-*/bin/pg_config 2>/dev/null | sort -rV
	type -aP pg_config pg_server_config
}

# Set PG_CONFIG and PG_BIN to the newest PostgreSQL for which extensions can be
# built, unless the caller has chosen one.  Returns 1 if there is none.
find_postgres()
{
	local candidate
	if [ -z "${PG_CONFIG:-}" ]; then
		while read -r candidate; do
			if can_build_for "$candidate"; then
				PG_CONFIG=$candidate
				break
			fi
		done < <(pg_configs)
	fi
	[ -n "${PG_CONFIG:-}" ] || return 1
	PG_BIN=$("$PG_CONFIG" --bindir) || return 1
	export PG_CONFIG PG_BIN
}

require_postgres()
{
	find_postgres || die "no PostgreSQL server with development files was found; run scripts/install-deps or set PG_CONFIG"
	id "$PGQ_OS_USER" >/dev/null 2>&1 ||
		die "there is no system user \"$PGQ_OS_USER\" to run PostgreSQL; set PGQ_OS_USER to another user"
	[ "$(id -u "$PGQ_OS_USER")" -ne 0 ] || die "PostgreSQL cannot run as root; set PGQ_OS_USER to another user"
}

# Create a folder that belongs to the system user.  Refuse an existing folder of
# another user, since files in it would be executed.
own_folder()
{
	local owner
	as_pg mkdir -p -m 755 "$1" 2>/dev/null || as_root install -d -m 755 -o "$PGQ_OS_USER" "$1" ||
		die "could not create folder \"$1\""
	owner=$(stat -c %U "$1")
	[ "$owner" = "$PGQ_OS_USER" ] ||
		die "folder \"$1\" belongs to \"$owner\" and not to \"$PGQ_OS_USER\"; remove it or name another"
}

# Make sure that only one script uses the build tree at a time.
lock_build_tree()
{
	own_folder "$PGQ_BUILD_DIR"
	as_pg touch "$PGQ_BUILD_DIR/lock" || die "could not write in \"$PGQ_BUILD_DIR\""
	exec 8<"$PGQ_BUILD_DIR/lock"
	flock -w "${1:-600}" 8 || die "another run is busy in \"$PGQ_BUILD_DIR\""
}

# Write the sources as a tar archive to standard output, without files that a
# build or a test has made.  The arguments are further options of tar.
pack_sources()
{
	tar -C "$REPO" --exclude=./.git --exclude='*/build' --exclude=./build \
		--exclude='*.o' --exclude='*.d' --exclude='*.so' --exclude='*.a' --exclude='*.bc' \
		--exclude=./tmp_check --exclude=./bench/results --mode=u+rwX,go+rX "$@" -cf - .
}

# Give each file in a folder the time of its counterpart in another, if both
# have the same contents.
copy_times_of_equal_files()
{
	local from=$1 to=$2
	as_pg env -C "$to" find . -type f -exec perl -MFile::Compare -e '
		my $from = shift;
		for my $file (@ARGV)
		{
			next if compare("$from/$file", $file) != 0;
			my ($read, $written) = (stat("$from/$file"))[ 8, 9 ];
			utime($read, $written, $file);
		}' "$from" {} +
}

# Copy the sources to the build tree.  Compiled files are kept, so the next
# build compiles only what has changed, also for another clone.  Sources that no
# longer exist are removed.
sync_build_tree()
{
	local incoming=$PGQ_BUILD_DIR/incoming
	own_folder "$PGQ_BUILD_DIR/tree"
	as_pg rm -rf "$incoming"
	own_folder "$incoming"
	pack_sources | as_pg tar -C "$incoming" --no-same-owner --touch -xpf - ||
		die "could not copy the sources to \"$incoming\""
	copy_times_of_equal_files "$PGQ_BUILD_DIR/tree" "$incoming"
	as_pg find "$PGQ_BUILD_DIR/tree" ! -type d ! -path "$PGQ_BUILD_DIR/tree/build/*" \
		! -path "$PGQ_BUILD_DIR/tree/*/build/*" \
		! -name '*.o' ! -name '*.d' ! -name '*.so' ! -name '*.a' -delete
	as_pg cp --archive --link --force "$incoming/." "$PGQ_BUILD_DIR/tree" ||
		die "could not copy the sources to \"$PGQ_BUILD_DIR/tree\""
	as_pg rm -rf "$incoming"
}

# Run a command without showing its output.  If it fails, show the end.
quietly()
{
	local log=$1 rc
	shift
	"$@" >"$log" 2>&1 && return 0
	rc=$?
	tail -n 30 "$log" >&2
	return $rc
}

# Count the lines of input that match a pattern, and now and then say how many of
# the total are done.  The other lines go to a log file.
show_progress()
{
	local pattern=$1 total=$2 verb=$3 log=$4 line count=0
	while IFS= read -r line; do
		if [[ ! $line =~ $pattern ]]; then
			say "$line" >&3
			continue
		fi
		count=$((count + 1))
		if ((count % 25 == 0 || count == total)); then
			say "  $verb $count of $total"
		fi
	done 3>"$log"
}

is_installed()
{
	[[ $(dpkg-query -W -f ' ${db:Status-Status} ' "$1" 2>/dev/null) == *" installed "* ]]
}

# The version of a package that apt would install, if it has one
apt_version() { LC_ALL=C apt-cache policy "$1" 2>/dev/null | sed -n 's/^ *Candidate: \([0-9].*\)/\1/p' | head -1; }

update_package_lists()
{
	local said
	[ -z "${lists_are_current:-}" ] || return 0
	say "updating apt's lists of packages"
	require_root_rights
	# apt does not wait for the lock of its lists, so the scripts take turns, as for installations.
	said=$(as_root flock /var/lib/dpkg apt-get -o DPkg::Lock::Timeout=300 -qq update 2>&1) ||
		die "apt-get update failed: $said"
	lists_are_current=1
}

# Install those of these Debian packages that are missing, with their services off.
install_packages()
{
	local package absent=()
	for package; do
		is_installed "$package" || absent+=("$package")
	done
	[ ${#absent[@]} -gt 0 ] || return 0
	say "installing: ${absent[*]}" | fold -s
	update_package_lists
	as_root "$REPO/scripts/lib/apt-without-services" install "${absent[@]}" || die "packages are missing"
}

# Run make in the tree with these arguments, and show how many files it has compiled.
make_with_progress()
{
	local log=$1 compiles=' -c -o ' total
	local make=(as_pg make -C "$PGQ_BUILD_DIR/tree" "${@:2}")
	# A dry run would take build/flags for changed, and count every file.
	quietly "$log" "${make[@]}" build/flags || return
	total=$("${make[@]}" --dry-run --old-file=FORCE 2>&1 | grep -c -e "$compiles")
	"${make[@]}" -j"$JOBS" 2>&1 </dev/null | show_progress "$compiles" "$total" compiled "$log" && return
	tail -n 30 "$log" >&2
	return 1
}

# Build in the tree, with these arguments for make.  Shows the notes of the Makefile
# and the first warnings, and returns 1 if there are warnings.
compile_extension()
{
	local log warnings
	log=$(mktemp) || die "could not create a temporary file"
	make_with_progress "$log" "$@" ||
		{ rm -f "$log"; die "the build failed"; }
	grep '^note: ' "$log"
	warnings=$(grep -m 5 'warning:' "$log")
	rm -f "$log"
	[ -n "$warnings" ] || return 0
	say "$warnings" >&2
	return 1
}

# The same for the tests, which accept no warning.
build_extension() { compile_extension "$@" || die "the build gave warnings"; }

# May the system user install into PG_CONFIG's PostgreSQL below this folder?
can_install_into()
{
	as_pg test -w "$1$("$PG_CONFIG" --pkglibdir)" && as_pg test -w "$1$("$PG_CONFIG" --sharedir)/extension"
}

# Build in the tree, and install into PG_CONFIG's PostgreSQL, or into a copy of it
# below a folder.
# shellcheck disable=SC2120  # the folder is optional
build_and_install()
{
	local root=${1:-} as_installer=as_root
	local flags=(PG_CONFIG="$PG_CONFIG" ${ASSERT:+ASSERT=$ASSERT} ${FAULT_POINTS:+FAULT_POINTS=$FAULT_POINTS})
	[ -z "${SANITIZE:-}${COVERAGE:-}" ] || die "$PROGRAM cannot be used with SANITIZE or COVERAGE"
	! can_install_into "$root" || as_installer=as_pg
	compile_extension "${flags[@]}" || say "going on in spite of the compiler's warnings"
	# A file that has not changed stays in place, or the members that run it would want a restart.
	flags+=(INSTALL='install --compare')
	"$as_installer" make -s -C "$PGQ_BUILD_DIR/tree" install "${flags[@]}" DESTDIR="$root" >/dev/null ||
		die "the installation into $root$("$PG_CONFIG" --pkglibdir) failed"
}

# Copy PG_CONFIG's PostgreSQL below a folder.  Further arguments are options of tar.
# PostgreSQL finds its files by their place relative to its program, so the copy
# has the same folders.
copy_postgres()
{
	local root=$1
	as_pg mkdir -p "$root" || return
	"$PG_CONFIG" --bindir --pkglibdir --sharedir | sed 's|^/\(.*\)|\1/.|' |
		tar -C / --mode=u+w "${@:2}" -T - -cf - | as_pg tar -C "$root" -xf -
}

# The same with links, for a PostgreSQL whose folders have other files too, as /usr/bin
# has.  Only the programs that look for those folders are copied, since they follow links.
link_postgres()
{
	local root=$1 folder folders
	mapfile -t folders < <("$PG_CONFIG" --bindir --pkglibdir --sharedir)
	for folder in "${folders[@]}" "$("$PG_CONFIG" --sharedir)/extension"; do
		as_pg mkdir -p "$root$folder" || return
		as_pg find "$folder/" -mindepth 1 -maxdepth 1 ! -name 'pg_quorum*' ! -name extension \
			! -name postgres ! -name initdb ! -name pg_ctl ! -name pg_config \
			-exec ln -sf -t "$root$folder" {} + || return
	done
	as_pg install --compare "$PG_BIN"/{postgres,initdb,pg_ctl} "$root$PG_BIN" || return
	as_pg install --compare "$(command -v "$PG_CONFIG")" "$root$PG_BIN/pg_config"
}

# Start a command as the system user in the background, with a time limit in
# seconds and its output in a log file ("-": standard output).  There can be
# only one such command at a time in each shell.
start_child()
{
	local limit=$1 log=$2
	shift 2
	child_pid_file=$PGQ_BUILD_DIR/child.$BASHPID.pid
	as_pg rm -f "$child_pid_file"
	set -- bash -c 'echo $$ >"$0" && exec timeout --kill-after=10 "$@"' "$child_pid_file" "$limit" "$@"
	if [ "$log" = - ]; then
		as_pg "$@" </dev/null &
	else
		as_pg "$@" >"$log" 2>&1 </dev/null &
	fi
	child=$!
}

# Wait for the command.  Its status is in child_rc (124 or more: terminated).
wait_child()
{
	wait "$child"
	child_rc=$?
	as_pg rm -f "$child_pid_file"
	child=
}

# Terminate the command and everything that it has started.  The signal goes to
# "timeout", which passes it on; our own sudo or runuser would not.
end_child()
{
	local pid
	[ -n "${child:-}" ] || return 0
	pid=$(as_pg cat "$child_pid_file" 2>/dev/null)
	[ -z "$pid" ] || as_pg kill "$pid" 2>/dev/null
	wait "$child" 2>/dev/null
	child=
}

tap_subjects()
{
	(cd "$REPO/t" && dirname -- */*.pl | sort -u)
}

# Stop every server whose data is in a folder, each by its own pid file.  The
# file of a server that ran in a namespace names some other process, so the
# process must be in the data folder.
stop_servers_under()
{
	local pidfile
	as_pg find "$1" -name postmaster.pid -type f 2>/dev/null | while read -r pidfile; do
		as_pg test "/proc/$(as_pg head -n 1 "$pidfile")/cwd" -ef "${pidfile%/*}" || continue
		as_pg "$PG_BIN/pg_ctl" -D "${pidfile%/*}" -m immediate -t 20 -w stop >/dev/null 2>&1 </dev/null
	done
}

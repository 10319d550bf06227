# quickstart-shell.sh - the short commands for the cluster of scripts/quickstart, which sources this.
#
# The folder ".shell" of the cluster gets the programs in "bin", and the file "env", which puts
# them on a shell's PATH.  scripts/quickstart-env finds that file.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/quickstart-shell.sh

# shellcheck shell=bash
# shellcheck disable=SC2016  # the texts are scripts, which expand their own variables

# Write standard input to a file with this mode.
write_file()
{
	as_pg sh -c 'cat >"$1" && chmod "$0" "$1"' "$1" "$2" || die "could not write \"$2\""
}

# A text in quotes, for any shell of the family of sh
quoted() { say "'${1//\'/\'\\\'\'}'"; }

# A command for the whole cluster goes to a member that runs.  One that changes a single member
# needs --name, as on any machine with several, so that "stop n2" cannot stop another one.
pg_quorum_script()
{
	cat <<-SCRIPT
		#!/bin/bash
		# The command pg_quorum for the cluster of scripts/quickstart
		home=$(quoted "$1")
		ports=(${2//,/ })
		owner=$(quoted "$PGQ_OS_USER")
		program=$(quoted "$PGQ_BUILD_DIR/tree/cli/pg_quorum")
	SCRIPT
	cat <<-'SCRIPT'
		running_member()
		{
		  for number in 1 2 3; do
		    if (: <"/dev/tcp/127.0.0.1/${ports[number - 1]}") 2>/dev/null; then
		      echo "n$number"
		      return
		    fi
		  done
		  echo n1
		}
		case "${1:-}" in
		  '' | -* | help | version | completion | etcd) ;;
		  start | stop | restart | serve | renew | leave | rejoin | recover | move | destroy) ;;
		  *) [[ "$* " == *' --name'[\ =]* ]] || set -- "$1" --name "$(running_member)" "${@:2}" ;;
		esac
		# The script for a proxy has a password, and the members' user cannot protect the caller's file.
		if [[ "$* " == 'role '*--driver[\ =]'proxy '* ]] && [ -f /dev/stdout ]; then
		  chmod 600 /dev/stdout
		fi
		set -- env PG_QUORUM_HOME="$home" "$program" "$@"
		[ "$(id -un)" != "$owner" ] || exec "$@"
		[ "$(id -u)" -ne 0 ] || exec runuser -u "$owner" -- "$@"
		exec sudo -u "$owner" -- "$@"
	SCRIPT
}

# The shell names one member, since "psql -h" fails with a list of ports.  A lock gets all three.
pg_quorum_run_script()
{
	local ports=$1 python
	cat <<-SCRIPT
		#!/bin/sh
		if [ "\${PGHOST:-} \${PGPORT:-}" = '127.0.0.1 ${ports%%,*}' ]; then
		  export PGHOST=127.0.0.1,127.0.0.1,127.0.0.1 PGPORT=$ports
		fi
	SCRIPT
	if python=$(find_python); then
		say "exec $(quoted "$python") -B $(quoted "$REPO/clients/python/bin/pg_quorum_run") \"\$@\""
	else
		say 'echo "pg_quorum_run needs Python 3.11 or later with psycopg 3; install them, and run scripts/quickstart again" >&2'
		say 'exit 127'
	fi
}

# Every account can read this script.  Only the members' user can read the password, and so all
# who may act as that user.
env_script()
{
	local file
	file=$(quoted "${1%/*}/.password")
	cat <<-SCRIPT
		if [ -r $file ]; then
		  PGPASSWORD=\$(cat $file)
		else
		  PGPASSWORD=\$(sudo -u $(quoted "$PGQ_OS_USER") cat $file)
		fi || {
		  unset PGPASSWORD
		  echo 'could not read the password of the cluster' >&2
		  return 1
		}
		export PGPASSWORD ETCDCTL_USER="admin:\$PGPASSWORD"
	SCRIPT
	say "export PATH=$(quoted "$1/bin")"':"$PATH"'
	say "export PYTHONPATH=$(quoted "$REPO/clients/python/src")"'"${PYTHONPATH:+:$PYTHONPATH}"'
	say "export PGHOST=127.0.0.1 PGPORT=$2 PGUSER=postgres PGDATABASE=postgres"

	# Before version 3.4, etcdctl speaks API 2 by default, which has no command "version".
	if has_program etcdctl && ! env -u ETCDCTL_API etcdctl version >/dev/null 2>&1; then
		say 'export ETCDCTL_API=3'
	fi
}

# For the cluster in this folder, whose members have these ports
write_short_commands()
{
	local home=$1 ports=$2 folder=$1/.shell
	own_folder "$folder"
	own_folder "$folder/bin"
	as_pg ln -sf "$PG_BIN/psql" "$folder/bin" || die "could not write in \"$folder/bin\""
	write_file 755 "$folder/bin/pg_quorum" < <(pg_quorum_script "$home" "$ports")
	write_file 755 "$folder/bin/pg_quorum_run" < <(pg_quorum_run_script "$ports")
	write_file 644 "$folder/env" < <(env_script "$folder" "${ports%%,*}")
}

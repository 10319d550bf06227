# debian-system.sh - plain Debian systems in folders, for tests of the packages;
# sourced by bash after common.sh, which needs root for it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/debian-system.sh
#
# Environment variables:
#   PGQ_SYSTEMS_DIR     folder of the systems, which are kept for the next run
#                       (default /var/tmp/pg_quorum-systems)
#   PGQ_DEBIAN_MIRROR   where the packages come from (default: where those of this
#                       machine do, or else debootstrap's choice)

systems=${PGQ_SYSTEMS_DIR:-/var/tmp/pg_quorum-systems}

# Where apt finds the archive with this label on this machine, if anywhere.
archive_of_machine()
{
	apt-get indextargets --format '$(REPO_URI)' "Label: $1" | sed -n '1s,/$,,p'
}

# Let apt in a system use one more suite of Debian.
add_suite()
{
	local system=$1 suite=$2 archive security
	archive=$(awk '$1 == "deb" {print $2; exit}' "$system/etc/apt/sources.list")
	if [[ $suite == *-security ]]; then
		security=$(archive_of_machine Debian-Security)
		archive=${security:-$archive-security}
	fi
	echo "deb $archive $suite main" >"$system/etc/apt/sources.list.d/$suite.list"
}

require_systems()
{
	[ "$(id -u)" -eq 0 ] || die "run it as root: it makes Debian systems in folders"
	install_packages debootstrap
}

# Make a plain system of a suite of Debian in a folder, unless it is there.
make_system()
{
	local suite=$1 system=$2
	[ ! -e "$system/etc/complete" ] || return 0
	rm -rf "$system"
	mkdir -p "$system"
	debootstrap --variant=minbase "$suite" "$system" ${PGQ_DEBIAN_MIRROR:-$(archive_of_machine Debian)} || return 1
	echo '127.0.0.1 localhost' >"$system/etc/hosts"
	# the mirror can be a copy of an earlier day
	echo 'Acquire::Check-Valid-Until "false";' >"$system/etc/apt/apt.conf.d/earlier"
	echo 'Acquire::Retries "5"; Acquire::Languages "none";' >"$system/etc/apt/apt.conf.d/downloads"
	# nothing here must survive a loss of power
	echo force-unsafe-io >"$system/etc/dpkg/dpkg.cfg.d/unsafe-io"
	# no package starts a service here
	printf '#!/bin/sh\nexit 101\n' >"$system/usr/sbin/policy-rc.d"
	chmod 755 "$system/usr/sbin/policy-rc.d"
	touch "$system/etc/complete"
}

# Run a shell command as root in a system.  When it ends, so does everything that
# it has started.  The third argument is a network: of this machine (empty), "none"
# for only a loopback, or a network namespace, whose name becomes the host name.
inside()
{
	local system=$1 command=$2 network=${3:-} enter=()
	case "$network" in
		'') ;;
		none) enter=(unshare --net sh -c 'ip link set lo up && exec "$@"' -) ;;
		*) enter=(ip netns exec "$network") ;;
	esac
	"${enter[@]}" unshare --mount --uts --pid --fork --kill-child bash -c '
		hostname "${2:-localhost}"
		# namespaces can be made in the system only if its root is a mount
		mount --rbind "$0" "$0" || exit
		mount --rbind /dev "$0/dev" && mount -t proc proc "$0/proc" && mount -t tmpfs tmpfs "$0/dev/shm" &&
			exec chroot "$0" /usr/bin/env -i HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive \
				PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -c "$1"
		' "$system" "$command" "$network" </dev/null
}

# PgQuorum::Unit - the unit of systemd for a member that root has made.
#
# A server belongs to the unit of whatever has started it, and ends with that unit.  So a command
# that a timer or an agent runs must not start the server itself, but asks systemd to.
#
# There are two kinds of members (Member.pm):
#
# - One with the field "cluster" was made with Debian's pg_createcluster.  It has Debian's unit
#   postgresql@VERSION-CLUSTER.service, and gets only a drop-in file that restarts a killed server.
# - Any other gets a unit of its own, pg_quorum-NAME.service, which runs "pg_quorum start".
#
# Unless a comment says otherwise, a failure of systemctl or of a write ends the command.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Unit.pm

package PgQuorum::Unit;

use strict;
use warnings;
use File::Basename 'dirname';
use FindBin;
use PgQuorum::Common;

use constant UNIT_FOLDER => '/etc/systemd/system';

# Where "systemctl enable" links the units that start with the machine
use constant ENABLED_FOLDER => UNIT_FOLDER . '/multi-user.target.wants';

# Restart the server if its postmaster is killed or crashes, but not after a stop by pg_ctl or a
# start that has failed.  Restart= cannot say that in Debian's unit, which ignores how its server
# ends.  PostgreSQL itself copes if the kernel kills any other of its processes.
my $RESTART_LINES = <<'UNIT';
RestartForceExitStatus=SIGKILL SIGABRT SIGSEGV SIGBUS
RestartSec=1
OOMPolicy=continue
UNIT

# Does systemd run, and may this process manage its units?
sub can_use_systemd
{
	return $> == 0 && -d '/run/systemd/system';
}

# Run systemctl, and return its output.
sub systemctl
{
	my (@arguments) = @_;
	return run(undef, undef, 'systemctl', @arguments);
}

sub has_debian_unit
{
	my ($member) = @_;
	return $member->{cluster} ? 1 : 0;
}

sub unit_name
{
	my ($member) = @_;
	return "postgresql\@$member->{version}-$member->{cluster}.service" if has_debian_unit($member);
	return "pg_quorum-$member->{name}.service";
}

# The path of the file that this module writes: the member's own unit, or the drop-in file
sub unit_file
{
	my ($member) = @_;
	my $path = UNIT_FOLDER . '/' . unit_name($member);
	return has_debian_unit($member) ? "$path.d/pg_quorum.conf" : $path;
}

# In a unit, "%" begins a specifier.
sub escape_percent
{
	my ($text) = @_;
	return $text =~ s/%/%%/gr;
}

# The contents of unit_file()
sub unit_text
{
	my ($member) = @_;
	return "[Service]\n$RESTART_LINES" if has_debian_unit($member);

	my $program = escape_percent("$FindBin::RealBin/$FindBin::RealScript");
	my $data = escape_percent($member->{data});
	my $home = escape_percent($member->folder);
	return <<"UNIT";
[Unit]
Description=Member $member->{name} of a pg_quorum cluster
After=network-online.target
Wants=network-online.target
RequiresMountsFor="$data"

[Service]
Type=forking
PIDFile=$data/postmaster.pid
Environment="PG_QUORUM_HOME=$home" PGCTLTIMEOUT=3600
ExecStart="$program" start --name $member->{name}
ExecStop="$program" stop --name $member->{name}
TimeoutSec=1h
KillMode=mixed
$RESTART_LINES
[Install]
WantedBy=multi-user.target
UNIT
}

sub write_unit
{
	my ($member) = @_;
	my $file = unit_file($member);
	make_folder(dirname($file), oct(755));
	write_file($file, unit_text($member), oct(644));
	systemctl('daemon-reload');
	return;
}

# The unit that must be enabled so that the member starts with the machine; undef if none must
sub unit_to_enable
{
	my ($member) = @_;
	my $unit = unit_name($member);
	return $unit if !has_debian_unit($member);

	# Debian's clusters start with postgresql.service, at boot and after an upgrade of PostgreSQL.
	my $state = systemctl(qw(show --value --property=UnitFileState postgresql.service));
	return if $state =~ /^enabled$/;

	# Enabling that must not start the clusters of others.
	my @cluster_units = split(' ', systemctl(qw(show --value --property=Wants postgresql.service)));
	my $is_only_cluster = @cluster_units == 1 && $cluster_units[0] eq $unit;
	return 'postgresql.service' if $state =~ /^disabled$/ && $is_only_cluster;
	return $unit;
}

# Write the member's unit, and let it start with the machine.  Does nothing without systemd, or
# for another user than root.
sub install
{
	my ($member) = @_;
	return if !can_use_systemd();
	write_unit($member);
	my $unit = unit_to_enable($member);
	return if !$unit;
	systemctl('enable', $unit);
	sync_paths(grep { -d } ENABLED_FOLDER, UNIT_FOLDER);
	return;
}

# Undo install(), if the member has a unit and this is root.  postgresql.service stays enabled.
sub remove
{
	my ($member) = @_;
	return if $> != 0;
	my $file = unit_file($member);
	return if !-e $file;

	my $unit = unit_name($member);
	my $link = ENABLED_FOLDER . "/$unit";
	systemctl('disable', $unit) if !has_debian_unit($member) || -l $link;
	remove_file($file);
	if (has_debian_unit($member))
	{
		rmdir(dirname($file));    # unchecked: it may have the operator's files
	}
	systemctl('daemon-reload') if can_use_systemd();
	return;
}

# Does this process run inside the member's unit, as its ExecStart or ExecStop does?
sub runs_inside_unit
{
	my ($member) = @_;
	return 0 if !can_use_systemd();
	my $unit = unit_name($member);
	return read_file('/proc/self/cgroup') =~ m{/\Q$unit\E$}m ? 1 : 0;
}

# Must this process start and stop the member's server through systemd, by start() and stop()?
sub must_use_systemd
{
	my ($member) = @_;
	return 0 if !can_use_systemd();
	my $has_unit = has_debian_unit($member) || -f unit_file($member);
	return $has_unit && !runs_inside_unit($member);
}

# Has an earlier release made the member?  That wrote no drop-in file, or a unit of another type.
sub has_outdated_unit
{
	my ($member) = @_;
	my $file = unit_file($member);
	return !-e $file if has_debian_unit($member);
	return read_file($file) =~ /^Type=oneshot$/m ? 1 : 0;
}

# Start the member's server, which does not run.  Returns the exit status and the output of
# systemctl; a start that fails does not end the command.
sub start
{
	my ($member) = @_;
	my $unit = unit_name($member);
	write_unit($member) if has_outdated_unit($member);
	capture(undef, undef, 'systemctl', 'reset-failed', $unit)
	  ;    # unchecked: it fails for a unit that is not loaded

	# "start" would do nothing if systemd has not noticed the end of the server.
	return capture(undef, undef, 'systemctl', 'restart', $unit);
}

# Stop the member's unit, which also cancels a pending restart.  A server that was started in
# another way runs on.
sub stop
{
	my ($member) = @_;
	systemctl('stop', unit_name($member));
	return;
}

1;

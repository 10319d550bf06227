# PgQuorum::Unit - systemd's unit of a member that root has made.
#
# A server belongs to the unit of whatever has started it, and ends with that.  So a timer
# or an agent must not start the server itself: the command asks systemd to.  A cluster of
# Debian has its unit already, and gets only the lines that start a killed server again.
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

use constant FOLDER => '/etc/systemd/system';

# Not after a stop by pg_ctl, or a start that has failed.  Restart= cannot say that in Debian's
# unit, which ignores how its server ends.  PostgreSQL itself copes with the loss of any other
# process than the first.
use constant RESTART =>
  "RestartForceExitStatus=SIGKILL SIGABRT SIGSEGV SIGBUS\nRestartSec=1\nOOMPolicy=continue\n";

sub has_systemd { return $> == 0 && -d '/run/systemd/system' }

sub name
{
	my ($member) = @_;
	return $member->{cluster}
	  ? "postgresql\@$member->{version}-$member->{cluster}.service"
	  : "pg_quorum-$member->{name}.service";
}

sub file
{
	my ($member) = @_;
	return FOLDER . '/' . name($member) . ($member->{cluster} ? '.d/pg_quorum.conf' : '');
}

sub text
{
	my ($member) = @_;
	return "[Service]\n" . RESTART if $member->{cluster};
	my ($program, $data, $home) = map { s/%/%%/gr } "$FindBin::RealBin/$FindBin::RealScript",
	  $member->{data}, $member->folder;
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
@{[ RESTART ]}
[Install]
WantedBy=multi-user.target
UNIT
}

sub systemctl { my (@arguments) = @_; return run(undef, undef, 'systemctl', @arguments) }

sub write_unit
{
	my ($member) = @_;
	make_folder(dirname(file($member)), oct(755));
	write_file(file($member), text($member), oct(644));
	systemctl('daemon-reload');
	return;
}

# Debian's clusters start with postgresql.service, at boot and after an upgrade of PostgreSQL.
# Where that is disabled, enabling it must not start the clusters of others.
sub unit_to_enable
{
	my ($member) = @_;
	return name($member) if !$member->{cluster};
	my $state = systemctl(qw(show --value --property=UnitFileState postgresql.service));
	return if $state =~ /^enabled$/;
	my @clusters = split(' ', systemctl(qw(show --value --property=Wants postgresql.service)));
	return 'postgresql.service' if $state =~ /^disabled$/ && "@clusters" eq name($member);
	return name($member);
}

# Let the member start with the machine.
sub install
{
	my ($member) = @_;
	return if !has_systemd();
	write_unit($member);
	my $unit = unit_to_enable($member) or return;
	systemctl('enable', $unit);
	sync_paths(grep { -d } FOLDER . '/multi-user.target.wants', FOLDER);
	return;
}

sub remove
{
	my ($member) = @_;
	return if $> != 0 || !-e file($member);
	my $link = FOLDER . '/multi-user.target.wants/' . name($member);
	systemctl('disable', name($member)) if !$member->{cluster} || -l $link;
	remove_file(file($member));
	rmdir(dirname(file($member)))
	  if $member->{cluster};    # unchecked: it may have the operator's files
	systemctl('daemon-reload') if has_systemd();
	return;
}

# Is this process the unit's own command?
sub is_caller
{
	my ($member) = @_;
	return has_systemd() && read_file('/proc/self/cgroup') =~ m{/\Q${\ name($member)}\E$}m;
}

# Must it ask systemd?
sub is_in_charge
{
	my ($member) = @_;
	return has_systemd() && ($member->{cluster} || -f file($member)) && !is_caller($member);
}

# Start the server, which does not run.  Returns what capture() does.
sub start
{
	my ($member) = @_;
	# an earlier release has made the member
	write_unit($member)
	  if $member->{cluster} ? !-e file($member) : read_file(file($member)) =~ /^Type=oneshot$/m;
	capture(undef, undef, 'systemctl', 'reset-failed', name($member))
	  ;    # unchecked: it fails for a unit that is not loaded
		   # "start" would do nothing if systemd has not noticed the end of the server
	return capture(undef, undef, 'systemctl', 'restart', name($member));
}

# This also ends the wait for a restart.  A server that was started in another way runs on.
sub stop { my ($member) = @_; systemctl('stop', name($member)); return }

1;

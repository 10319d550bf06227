# PgQuorum::Member::Unit - the unit of systemd for a member that root has made.
#
# A server belongs to the unit of whatever has started it, and ends with that unit.  So a command
# that a timer or an agent runs must not start the server itself, but asks systemd to.
#
# The unit pg_quorum-NAME.service runs the member's supervisor (Foreground.pm).
#
# No unit has a copy of a setting, so none is out of date after the operator has changed one.
#
# Unless a comment says otherwise, a failure of systemctl or of a write ends the command.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Unit.pm

package PgQuorum::Member::Unit;

use strict;
use warnings;
use FindBin;
use PgQuorum::Base::Common;
use PgQuorum::Migration;

use constant UNIT_FOLDER => '/etc/systemd/system';

# The command of the packages
use constant PACKAGED => '/usr/bin/pg_quorum';

# Where "systemctl enable" links the units that start with the machine
use constant ENABLED_FOLDER => UNIT_FOLDER . '/multi-user.target.wants';

# The exit status of a supervisor whose failure may pass, as EX_TEMPFAIL of sysexits.h
use constant TRY_AGAIN => 75;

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

sub unit_name
{
	my ($member) = @_;
	return $member->{unit} // "pg_quorum-$member->{name}.service";
}

sub unit_file
{
	my ($member) = @_;
	return UNIT_FOLDER . '/' . unit_name($member);
}

sub own_program
{
	return "$FindBin::RealBin/$FindBin::RealScript";
}

# In a unit, "%" begins a specifier.
sub escape_percent
{
	my ($text) = @_;
	return $text =~ s/%/%%/gr;
}

# The contents of unit_file().  A killed process is started again, but not one that was stopped or
# has failed to start.  PostgreSQL itself copes if the kernel kills any other of its processes.
#
# SIGINT also is the fast shutdown of a postmaster, which is the main process of an outdated unit
# that this one replaces while it runs.
sub unit_text
{
	my ($member) = @_;
	my $program = escape_percent(own_program());
	my $home = escape_percent($member->folder);
	return <<"UNIT";
[Unit]
Description=Member $member->{name} of a pg_quorum cluster
After=network-online.target remote-fs.target
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart="$program" start --foreground --name $member->{name}
KillSignal=SIGINT
RestartForceExitStatus=${\ TRY_AGAIN} SIGKILL SIGABRT SIGSEGV SIGBUS
RestartSec=5
Environment="PG_QUORUM_HOME=$home"
TimeoutSec=1h
KillMode=mixed
OOMPolicy=continue

[Install]
WantedBy=multi-user.target
UNIT
}

# The units of this command, each with the "name" and "home" of its member, and its "path".
sub all
{
	my @units;
	for my $path (grep { -f } glob(UNIT_FOLDER . '/pg_quorum-*.service'))
	{
		my $text = read_file($path);
		my ($name) = $text =~ /^ExecStart=.* --name ([\w.-]+)/m;
		my ($home) = $text =~ /^Environment="PG_QUORUM_HOME=(.*?)"/m;
		next if !defined $name || !defined $home;
		push(@units, { name => $name, home => $home =~ s/%%/%/gr, path => $path });
	}
	return @units;
}

# Must the unit be written?  It may be missing, or run a command that has gone or that a package
# has superseded.  Any other file may have the operator's changes, or be a mask.
sub is_outdated
{
	my ($member) = @_;
	my $file = unit_file($member);
	return 1 if !-e $file;
	my $stored = read_file($file);
	my $text = PgQuorum::Migration::upgrade(unit => $stored);
	return 1 if $text ne $stored;
	my ($program) = $text =~ /^ExecStart=(?:.*' )?-?"(.*?)"/m;
	return 1 if defined $program && $program ne PACKAGED && own_program() eq PACKAGED;
	return 1 if defined $program && !-x ($program =~ s/%%/%/gr);
	return 0;
}

# Does a supervisor of the operator's choice run the member?  Then it needs no unit of ours.
sub is_replaced
{
	my ($member) = @_;
	return !-e unit_file($member) && $member->is_supervised;
}

sub is_enabled
{
	my ($unit) = @_;
	my ($status, $state) = capture(undef, undef, qw(systemctl is-enabled), $unit);
	return $status == 0 && $state eq "enabled\n";
}

sub write_unit
{
	my ($member) = @_;
	return write_file(unit_file($member), unit_text($member), oct(644));
}

# Give the member its unit, and let that start with the machine.  Does nothing without systemd, or
# for another user than root.
sub install
{
	my ($member) = @_;
	return if !can_use_systemd() || is_replaced($member);
	my $unit = unit_name($member);
	my $is_outdated = is_outdated($member);
	return if !$is_outdated && is_enabled($unit);
	write_unit($member) if $is_outdated;

	# This also loads the file.
	systemctl('enable', $unit);
	sync_paths(grep { -d } ENABLED_FOLDER, UNIT_FOLDER);
	return;
}

# Undo install(), if the member has a unit and this is root.
sub remove
{
	my ($member) = @_;
	return if $> != 0;
	my $file = unit_file($member);
	return if !-e $file;
	systemctl('disable', unit_name($member));
	remove_file($file);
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
	return -f unit_file($member) && !runs_inside_unit($member);
}

# Start the member's server, which does not run.  Returns the exit status and the output of
# systemctl; a start that fails does not end the command.
sub start
{
	my ($member) = @_;
	my $unit = unit_name($member);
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

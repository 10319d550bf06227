# PgQuorum::Unit - the unit of systemd for a member that root has made.
#
# A server belongs to the unit of whatever has started it, and ends with that unit.  So a command
# that a timer or an agent runs must not start the server itself, but asks systemd to.
#
# The unit runs "pg_quorum start", which also clears up after a power cut.  Its name is
# pg_quorum-NAME.service, unless the member is one of Debian's clusters.  Then it has the name that
# Debian's tools expect, postgresql@VERSION-CLUSTER.service, and so hides Debian's template.  That
# would tie it to postgresql.service, which the users of Patroni stop and disable.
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

# The command of the packages
use constant PACKAGED => '/usr/bin/pg_quorum';

# Where "systemctl enable" links the units that start with the machine
use constant ENABLED_FOLDER => UNIT_FOLDER . '/multi-user.target.wants';

# Restart the server if its postmaster is killed or crashes, but not after a stop by pg_ctl or a
# start that has failed.  PostgreSQL itself copes if the kernel kills any other of its processes.
my $RESTART_LINES = <<'UNIT';
RestartForceExitStatus=SIGKILL SIGABRT SIGSEGV SIGBUS
RestartSec=1
OOMPolicy=continue
UNIT

# What a cluster keeps of Debian's template.  The variable keeps pg_ctlcluster from calling systemd.
my $DEBIAN_LINES = <<'UNIT';
Environment=_SYSTEMCTL_SKIP_REDIRECT=1
ExecStartPre=/bin/rm -f /run/%n.stopped
ExecReload=/usr/bin/pg_ctlcluster %i reload
OOMScoreAdjust=-900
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

# The contents of unit_file()
sub unit_text
{
	my ($member) = @_;
	my $program = escape_percent(own_program());
	my $data = escape_percent($member->{data});
	my $home = escape_percent($member->folder);
	my $debian_lines = has_debian_unit($member) ? $DEBIAN_LINES : '';

	# pg_ctlcluster fails if a recovery takes long, and the server must go on with it.
	my $ignore_status = has_debian_unit($member) ? '-' : '';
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
ExecStart=$ignore_status"$program" start --name $member->{name}
ExecStop="$program" stop --name $member->{name}
TimeoutSec=1h
KillMode=mixed
$debian_lines$RESTART_LINES
[Install]
WantedBy=multi-user.target
UNIT
}

# Must the unit be written?  It may be missing, be that of an earlier release, or run a command that
# has gone or that a package has superseded.
# Any other file may have the operator's changes, or be a mask.
sub is_outdated
{
	my ($member) = @_;
	my $file = unit_file($member);
	return 1 if !-e $file;
	my $text = read_file($file);
	my ($program) = $text =~ /^ExecStart=-?"(.*?)"/m;
	return 1 if defined $program && $program ne PACKAGED && own_program() eq PACKAGED;
	return 1 if defined $program && !-x ($program =~ s/%%/%/gr);
	return $text =~ /^Type=oneshot$/m ? 1 : 0;
}

sub is_enabled
{
	my ($unit) = @_;
	my ($status, $state) = capture(undef, undef, qw(systemctl is-enabled), $unit);
	return $status == 0 && $state eq "enabled\n";
}

# Earlier releases added this file to Debian's template.
sub remove_drop_in
{
	my ($member) = @_;
	my $folder = unit_file($member) . '.d';
	return if !-e "$folder/pg_quorum.conf";
	remove_file("$folder/pg_quorum.conf");
	rmdir($folder);    # unchecked: it may have the operator's files
	return;
}

# Give the member its unit, and let that start with the machine.  Does nothing without systemd, or
# for another user than root.
sub install
{
	my ($member) = @_;
	return if !can_use_systemd();
	my $unit = unit_name($member);
	my $is_outdated = is_outdated($member);
	return if !$is_outdated && is_enabled($unit);
	write_file(unit_file($member), unit_text($member), oct(644)) if $is_outdated;
	remove_drop_in($member);

	# This also loads the file.  An earlier link may lead to Debian's template.
	systemctl(qw(enable --force), $unit);
	sync_paths(grep { -d } ENABLED_FOLDER, UNIT_FOLDER);
	return;
}

# Undo install(), if the member has a unit and this is root.
sub remove
{
	my ($member) = @_;
	return if $> != 0;
	remove_drop_in($member);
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
	my $has_unit = has_debian_unit($member) || -f unit_file($member);
	return $has_unit && !runs_inside_unit($member);
}

# Start the member's server, which does not run.  Returns the exit status and the output of
# systemctl; a start that fails does not end the command.
sub start
{
	my ($member) = @_;
	my $unit = unit_name($member);
	install($member) if is_outdated($member);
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
	my $unit = unit_name($member);
	systemctl('stop', $unit);

	# This keeps debian/pg-quorum-common.postinst from starting it.
	write_file("/run/$unit.stopped", '', oct(644)) if has_debian_unit($member);
	return;
}

1;

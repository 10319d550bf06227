# PgQuorum::Cluster::Installation - findings about how a member is installed on its machine.
#
# Each function gets a member of "create" or "join", and returns a list of findings.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Installation.pm

package PgQuorum::Cluster::Installation;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Finding qw(finding restart_remedy);
use PgQuorum::Cluster::Remains;
use PgQuorum::Member::ServerLog;
use PgQuorum::Member::Unit;

# Does the member start with the machine?
sub check_unit
{
	my ($member) = @_;
	return if $member->has_old_layout;
	return
	  if !PgQuorum::Member::Unit::can_use_systemd() || PgQuorum::Member::Unit::is_replaced($member);
	my $unit = PgQuorum::Member::Unit::unit_name($member);
	my $file = PgQuorum::Member::Unit::unit_file($member);
	my $is_enabled = PgQuorum::Member::Unit::is_enabled($unit);
	return if $is_enabled && !PgQuorum::Member::Unit::is_outdated($member);

	my $command = 'pg_quorum restart';
	my $text = "This member may not start with the machine: its unit $unit is "
	  . ($is_enabled ? 'outdated.' : 'not enabled.');
	if (-c $file)
	{
		$command = "systemctl unmask $unit && $command";
	}
	elsif (!PgQuorum::Member::Unit::is_outdated($member))
	{
		$command = "systemctl enable $unit";
	}
	return finding('unit', 'warning', $text, $command, $member->{name});
}

sub check_layout
{
	my ($member) = @_;
	return if !$member->has_old_layout;
	my $text = 'This member does not have its files in one folder, so most commands refuse it. '
	  . 'Convert one member after the other.';
	return finding('layout', 'warning', $text, 'pg_quorum convert', $member->{name});
}

# The member's user runs the programs, and may see one that this user does not, as on NFS.
sub is_missing
{
	my ($member, $program) = @_;
	return 0 if -x $program;
	my ($status) = capture($member->{user}, undef, qw(test -x), $program);
	return $status != 0;
}

# Has the member the programs of PostgreSQL?  Without them, nothing else can be asked.
sub check_programs
{
	my ($member) = @_;
	my @programs = map { "$member->{bin}/$_" } qw(postgres pg_ctl psql);
	my ($missing) = grep { is_missing($member, $_) } @programs;
	return if !$missing;
	my $text =
		"The program \"$missing\" is missing. Install that PostgreSQL and pg_quorum for it, "
	  . 'or correct "bin" in "'
	  . $member->file('member')
	  . '". Then start the member.';
	return finding('cannot-start', 'critical', $text);
}

# For a member that runs: would it start again?
sub check_configuration
{
	my ($member) = @_;
	my $error = $member->is_running && $member->configuration_error;
	return if !$error;
	my $text = "This member would not start again ($error). Correct its configuration.";
	return finding('cannot-start', 'warning', $text);
}

# For a member that answers: does its server run other programs or settings than a new one would?
# Nothing restarts a member when apt has replaced PostgreSQL.
sub check_restart
{
	my ($member) = @_;
	my $answer = $member->try_sql(<<'SQL') // return;
SELECT pg_read_file('/proc/self/maps') ~ '/(postgres|pg_quorum\.so)[^/\n]*\(deleted\)',
	(SELECT string_agg(name, ', ') FROM pg_settings WHERE pending_restart)
SQL
	my ($is_replaced, $settings) = split(/\|/, $answer);
	my @causes;
	push(@causes, 'it runs programs that an upgrade has replaced') if $is_replaced eq 't';
	push(@causes, "it has new values of $settings") if $settings;
	return if !@causes;
	my $text = 'This member wants a restart: ' . join(', and ', @causes) . '.';
	return finding('restart', 'advice', $text, restart_remedy($member));
}

# For a member that is stopped: is there a reason why "start" would not help?
sub check_start
{
	my ($member) = @_;
	my $missing = PgQuorum::Cluster::Remains->of_member($member)->in_sentences;
	return finding('cannot-start', 'critical', $missing) if defined $missing;
	my $failure = join(' ', split(' ', $member->start_failure));
	return if $failure eq '';
	my $log = PgQuorum::Member::ServerLog::last_file($member);
	my $problem =
	  "The last start has failed ($failure). See $log, remove the cause, and start the member.";
	return finding('cannot-start', 'critical',
		"$problem " . PgQuorum::Cluster::Remains::way_out($member->{name}));
}

1;

# PgQuorum::Queries - the part of a Member that talks to its running server.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Queries.pm

package PgQuorum::Queries;

use strict;
use warnings;
use JSON::PP;
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Error;

# psql as the superuser, for a person
sub interactive_psql
{
	my ($self, @options) = @_;
	return (
		"$self->{bin}/psql", '-h', $self->socket_folder, '-p', $self->{port},
		'-U', 'postgres', '-d', 'postgres', @options);
}

# The same for this program.  Its queries must not find functions that others have created, nor
# get the prefix of the database or the server.
sub psql
{
	my ($self, @options) = @_;
	return $self->interactive_psql('-X', '-q', '-v', 'ON_ERROR_STOP=1', '-d',
		"dbname=postgres connect_timeout=30 options='-csearch_path=pg_catalog -cquorum.prefix='",
		@options);
}

# Execute SQL as the superuser, with these options of psql.  Returns what Error::capture_psql() does.
sub execute
{
	my ($self, $sql, @options) = @_;
	$sql = REQUIRE_EXTENSION . $sql if $sql =~ /\bquorum\./;
	return PgQuorum::Error::capture_psql($self->{user}, $sql, $self->psql(@options));
}

# The same for a plain result.  Returns undef if it failed.
sub try_sql
{
	my ($self, $sql) = @_;
	my ($status, $output) = $self->execute($sql, '-A', '-t');
	chomp $output;
	return $status == 0 ? $output : undef;
}

sub sql
{
	my ($self, $sql) = @_;
	my ($status, $output) = $self->execute($sql, '-A', '-t');
	chomp $output;
	fail('a query failed', $output) unless $status == 0;
	return $output;
}

# The same for SQL that a person has asked for, who is told the outcome and the cause of a failure
sub answer
{
	my ($self, $outcome, $sql) = @_;
	return $self->result($outcome, $self->execute($sql, '-A', '-t'));
}

sub result
{
	my (undef, $outcome, $status, $output) = @_;
	return $output =~ s/\n\z//r if $status == 0;
	my ($cause) = $output =~ /(?:ERROR|FATAL): +(.*)/;
	my $hint = join(' ', $output =~ /^(?:DETAIL|HINT): +(.*)/mg);
	($cause, $hint) = ('the extension is too old', 'Run ALTER EXTENSION pg_quorum UPDATE.')
	  if PgQuorum::Error::reason($output) eq 'undefined_function';
	return fail("$outcome: " . ($cause // $output =~ s/\s+\z//r), $hint || undef);
}

# The member's role.  Its worker is ready only some time after the server.
sub role
{
	my ($self) = @_;
	my $role;
	wait_for(60, sub { ($role = $self->sql('SELECT role FROM quorum.status')) ne 'stopped' });
	return $role;
}

sub has_leader
{
	my ($self) = @_;
	return ($self->try_sql('SELECT leader IS NOT NULL FROM quorum.status') // '') eq 't';
}

# The reason with which a member that takes no part refuses a read.  That error stays out of its log.
sub refusal
{
	my ($self) = @_;
	my ($status, $output) = $self->execute(
		"SET log_min_messages = log; SET pg_quorum.request_timeout = '10ms';\nSELECT true FROM quorum.revision()"
	);
	return $status == 0 ? '' : PgQuorum::Error::reason($output);
}

# A message and a hint, if the member takes no part until a person does something
sub obstacle
{
	my ($self) = @_;
	my ($role, $reason) = split(/\|/, $self->try_sql(<<'SQL') // '', 2);
SELECT role, coalesce(quarantined, reason) FROM quorum.status
WHERE role IN ('removed', 'idle') OR role = 'quarantined' AND current_setting('pg_quorum.auto_rejoin', true) IS DISTINCT FROM 'on'
SQL
	return if !$role || $role eq 'idle' && $self->refusal ne 'misconfigured';
	return ($reason, 'Correct it, and run "pg_quorum stop" and "pg_quorum start".')
	  if $role eq 'idle';
	return ("member \"$self->{name}\" is quarantined: $reason",
		'Run "pg_quorum doctor". In most cases it advises "pg_quorum rejoin".')
	  if $role eq 'quarantined';
	return (
		"member \"$self->{name}\" was removed from its cluster, and still has its old data",
		'Run "pg_quorum rejoin", which replaces the data. ' . $self->AFTER_LEAVE);
}

sub await_leader
{
	my ($self, $seconds) = @_;
	my @obstacle;
	wait_for($seconds, sub { $self->has_leader || (@obstacle = $self->obstacle) })
	  or fail(
		"the member has not found a leader within $seconds seconds",
		join(' ',
			$self->try_sql('SELECT reason FROM quorum.status') || (),
			'Run "pg_quorum doctor".'));
	fail(@obstacle) if @obstacle;
	return;
}

# The members as this one knows them: name, conninfo, is_self, is_learner, host and port
sub records
{
	my ($self) = @_;
	my $records = JSON::PP->new->decode(
		$self->sql(
			q{SELECT coalesce(json_agg(m), '[]') FROM (SELECT name, conninfo, is_self, is_learner FROM quorum.members ORDER BY name) m}
		));
	@$_{qw(host port)} = PgQuorum::Address::of_record($_->{conninfo} // '') for @$records;
	return @$records;
}

# Has the cluster given this member a vote?  It waits for that as long as a small store
# takes.
sub has_vote
{
	my ($self) = @_;
	return wait_for(
		30,
		sub {
			($self->try_sql('SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq
			  't';
		});
}

1;

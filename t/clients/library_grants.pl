# Each call of release 1.1 works for a role that has only the privileges that it has needed there.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_grants.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Fleet::Team;
use Fleet::Worker qw(drivers order said);
use QuorumCluster;
use Test::More;

use constant LONG => 3600;

my @drivers = drivers(sub { missing("libraries/$_[0]") });
my $cluster = QuorumCluster->new(
	'grants',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nmax_connections = 50\nlog_statement = none")->start;

sub sql { my ($statement) = @_; return $cluster->sql(1, $statement) }

sub grant_only
{
	my (@functions) = @_;
	my $forms =
	  sql(  "SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc"
		  . " WHERE pronamespace = 'quorum'::regnamespace AND proname = ANY (string_to_array('@functions', ' '))"
	  );
	sql("REVOKE ALL ON ALL ROUTINES IN SCHEMA quorum FROM app; GRANT EXECUTE ON ROUTINE $forms TO app"
	);
	return;
}

sub locks
{
	my ($team, @more) = @_;
	grant_only(qw(acquire renew release), @more);
	my @holders = $team->start('lock', 'WORKER', 1, LONG);
	$team->report('held', qr/\d/, 'a lock is taken', @holders);
	my @waiters = $team->start('lock', 'WORKER', 1, LONG);
	$team->ends(
		'timeout',
		'a wait ends at its timeout',
		map { $team->start('lock', 'WORKER', 1, LONG, $_) } 0, 1);
	is(scalar(grep { said($_, 'held') } @waiters), 0, 'the others wait');
	order('end', @holders, @waiters);
	$team->ends('ok', 'and take over', @holders, @waiters);
	is(sql('SELECT count(*) FROM quorum.locks'), 0, 'all is released');
	$team->ends(
		'\w+ 42501',
		'other calls are refused',
		map { $team->start(split) } 'once key',
		'config key', "register web 1 ${\ LONG}");
	return;
}

sub configurations
{
	my ($team, @more) = @_;
	grant_only(qw(revision range history wait confirm), @more);
	sql("SELECT quorum.put('flags/a', 'old'), quorum.delete('seen/', prefix => true)");
	my @configs = $team->start('config', 'flags/', 'seen');
	$team->report('has', qr/a=old/, 'a configuration loads', @configs);
	my $revision =
	  sql("SELECT r FROM quorum.put('flags/a', 'new') r, quorum.compact(quorum.put('other', r))");
	$team->report('has', qr/a=new/, 'follows across a compaction', @configs);
	my $confirmed =
	  "SELECT count(*) FROM quorum.range('seen/', prefix => true) WHERE value::bigint >= $revision";
	ok($team->await('confirmations', sub { sql($confirmed) == @drivers }), 'and confirms');
	$team->ends(
		'\w+ 42501',
		'which allows no other value',
		$team->start('register', 'web', 'here', LONG));
	order('end', @configs);
	return $team->ends('ok', 'it closes', @configs);
}

sub registrations
{
	my ($team, @more) = @_;
	grant_only(qw(range lease_keepalive put lease_grant delete), @more);
	my @instances = $team->start('register', 'web', 'here', LONG);
	my $listed = "SELECT quorum.count('services/', prefix => true)";
	ok($team->await('instances', sub { sql($listed) == @drivers }), 'instances are registered');
	order('end', @instances);
	$team->ends('ok', 'and withdrawn', @instances);
	return is(sql($listed), 0, 'so that none is left');
}

sql("DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum VERSION '1.1'; CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA quorum TO app"
);
my $team = Fleet::Team->new($cluster, \@drivers, 'members',
	'postgresql://app@127.0.0.1:' . $cluster->port(1) . '/postgres?sslmode=disable');
for my $poll ('missing', 'denied', 'granted')
{
	note("poll is $poll");
	sql('ALTER EXTENSION pg_quorum UPDATE') if $poll eq 'denied';
	my @more = $poll eq 'granted' ? 'poll' : ();
	locks($team, @more);
	configurations($team, @more);
	registrations($team, @more);
	grant_only('once', @more);
	$team->ends('ok', 'once works', $team->start('once', $poll));
}

$team->stop;
$cluster->stop;
done_testing();

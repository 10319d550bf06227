# Each call works for a role that has only the privileges that the manual names.  A role that may not call
# quorum.poll() is told at once which GRANT it lacks.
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
use PostgreSQL::Test::Cluster;
use QuorumCluster;
use Test::More;

use constant LONG => 3600;

my @drivers = drivers(sub { missing("libraries/$_[0]") });
my $conf =
  "pg_quorum.request_timeout = '60s'\nmax_connections = 50\nlog_statement = none\nlisten_addresses = '127.0.0.1'\n";
my $grant = 'GRANT EXECUTE ON FUNCTION quorum.poll(text) TO';
my $cluster = QuorumCluster->new(
	'grants',
	members => 1,
	conf => $conf)->start;

sub sql { my ($statement) = @_; return $cluster->sql(1, $statement) }

sub url
{
	my ($port, $role) = @_;
	return "postgresql://$role\@127.0.0.1:$port/postgres?sslmode=disable";
}

sub grant_only
{
	my (@functions) = @_;
	my $forms =
	  sql(  "SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc"
		  . " WHERE pronamespace = 'quorum'::regnamespace AND proname = ANY (string_to_array('poll @functions', ' '))"
	  );
	sql("REVOKE ALL ON ALL ROUTINES IN SCHEMA quorum FROM app; GRANT EXECUTE ON ROUTINE $forms TO app"
	);
	return;
}

sub locks
{
	my ($team) = @_;
	grant_only(qw(acquire release));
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
	my ($team) = @_;
	grant_only(qw(range confirm delete));
	sql("SELECT quorum.put('flags/a', 'old'), quorum.delete('seen/', prefix => true)");
	my @configs = $team->start('config', 'flags/', 'seen');
	my @seconds = $team->start('config', 'flags/', 'seen');
	$team->report('has', qr/a=old/, 'a configuration loads', @configs, @seconds);
	my $subscribers = "SELECT quorum.count('seen/', prefix => true)";
	is(sql($subscribers), 2 * @drivers, 'two of one name confirm each for itself');
	my $late = "quorum.wait_confirmed('seen', quorum.revision() + 1, '0') AS name";
	is( sql("SELECT count(*) FROM $late WHERE name NOT LIKE '%#%'"),
		2 * @drivers,
		'and writers get the names of their clients');
	order('end', @seconds);
	$team->ends('ok', 'one of them closes', @seconds);
	ok($team->await('fewer confirmations', sub { sql($subscribers) == @drivers }),
		'and leaves the confirmation of the other');

	my $revision = sql(
		"SET pg_quorum.commit_mode = immediate;
		SELECT r FROM quorum.put('flags/a', 'new') r, quorum.compact(quorum.put('other', r))");
	$team->report('has', qr/a=new/, 'follows across a compaction', @configs);
	my $confirmed =
	  "SELECT count(*) FROM quorum.range('seen/', prefix => true) WHERE value::bigint >= $revision";
	ok($team->await('confirmations', sub { sql($confirmed) == @drivers }), 'and confirms');
	sql(q{SELECT quorum.put('flags/latin'::bytea, '\xe4'), quorum.put('flags/odd\344'::bytea, 'x')}
	);
	$team->warns(qr{^(?=.*not UTF-8).*flags/$_}m, "it names the key $_, which it leaves out")
	  for qw(latin odd);
	$team->ends(
		'\w+ 42501',
		'which allows no other value',
		$team->start('register', 'web', 'here', LONG));
	order('end', @configs);
	return $team->ends('ok', 'it closes', @configs);
}

sub registrations
{
	my ($team) = @_;
	grant_only(qw(put delete));
	my @instances = $team->start('register', 'web', 'here', LONG);
	my $listed = "SELECT quorum.count('services/', prefix => true)";
	ok($team->await('instances', sub { sql($listed) == @drivers }), 'instances are registered');
	order('end', @instances);
	$team->ends('ok', 'and withdrawn', @instances);
	return is(sql($listed), 0, 'so that none is left');
}

# Returns the statements that the error names.
sub is_denied
{
	my ($team, $remedy, $name) = @_;
	my @leased = map { "$_ ${\ LONG}" } 'lock WORKER 1', 'lead WORKER', 'register web here';
	my @others =
	  ('once key', 'config key', 'get key', 'put key value', 'watch key 1', 'observe key');

	# The refusal of another call would end a lock whose request is in flight, with an unknown outcome.
	for my $group (\@leased, \@others)
	{
		my @jobs = map { $team->start(split) } @$group;
		$team->ends('failed 42501', "$name: each call fails, and is not executed", @jobs);
		$team->report('error', qr/permission denied .*run: \Q$remedy\E$/, 'with the remedy', @jobs);
	}
	return $remedy;
}

sub team { my (@arguments) = @_; return Fleet::Team->new($cluster, \@drivers, @arguments) }

sub narrow_roles
{
	sql('CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA quorum TO app');
	my $team = team('members', url($cluster->port(1), 'app'));
	locks($team);
	configurations($team);
	registrations($team);
	grant_only('once');
	$team->ends('ok', 'once works', $team->start('once', 'key'));
	my @puts = $team->start('put', 'key', 'value');
	$team->ends('failed 42501', 'poll allows no other call', @puts);
	$team->report('error', qr/^(?!.*poll).*function txn/, 'and is not blamed for that', @puts);

	grant_only(qw(acquire release));
	my @holders = $team->start('lock', 'WORKER', 1, 5);
	$team->report('held', qr/\d/, 'a lock is taken', @holders);
	sql('REVOKE EXECUTE ON FUNCTION quorum.poll FROM app');
	$team->ends('lost', 'and lost after a REVOKE of poll', @holders);
	$team->report('error', qr/\Q$grant app\E/, 'whose error has the remedy', @holders);
	is_denied($team, "$grant app", 'after the REVOKE');
	return $team->stop;
}

# The role of the session is not that of the login, and its name needs quotes.
sub roles_without_poll
{
	my ($way, @urls) = @_;
	sql(q{CREATE ROLE "Jobs"; CREATE ROLE guest LOGIN NOINHERIT IN ROLE "Jobs"; ALTER ROLE guest SET role = "Jobs";
		GRANT EXECUTE ON FUNCTION quorum.once(text, interval, text) TO "Jobs"});
	my $team = team($way, @urls);
	is_denied($team, qq{GRANT USAGE ON SCHEMA quorum TO "Jobs"; $grant "Jobs"}, "$way, no schema");
	sql('GRANT USAGE ON SCHEMA quorum TO "Jobs"');
	sql(is_denied($team, qq{$grant "Jobs"}, "$way, no poll"));
	$team->ends('ok', 'which mends it', $team->start('once', $way));
	$team->stop;
	return sql('DROP OWNED BY "Jobs"; DROP ROLE guest, "Jobs"');
}

sub proxy_without_poll
{
	my $login = 'host=127.0.0.1 dbname=postgres user=app port=' . $cluster->port(1);
	my $proxy = $cluster->start_proxy("${conf}pg_quorum.proxy_for = '$login'\n");
	$proxy->safe_psql('postgres', 'CREATE ROLE shop LOGIN IN ROLE quorum_writer');
	my $team = team('pool', url($proxy->port, 'shop'));
	is_denied($team, "$grant the role that the server uses there", "a proxy's login");
	$team->stop;
	return $proxy->stop;
}

narrow_roles();
proxy_without_poll();
roles_without_poll('pool', url($cluster->port(1), 'guest'));

# A lock would wait for ever for the member that is down.
roles_without_poll(
	'members',
	map { url($_, 'guest') } $cluster->port(1),
	PostgreSQL::Test::Cluster::get_free_port());
$cluster->stop;
done_testing();

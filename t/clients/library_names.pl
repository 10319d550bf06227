# A name means the same key for as long as a client lives.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_names.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Fleet::Team;
use Fleet::Worker qw(drivers order);
use QuorumCluster;
use Test::More;

use constant LONG => 3600;

my @drivers = drivers(sub { missing("libraries/$_[0]") });
my $conf =
  "pg_quorum.request_timeout = '60s'\nmax_connections = 50\nlog_statement = none\nlisten_addresses = '127.0.0.1'\n";

# All sessions begin with the prefix "postgres/".
my $prefix = "quorum.prefix = '{database}/'\n";
my $roles = 'CREATE ROLE app LOGIN IN ROLE quorum_writer; CREATE ROLE guest LOGIN SUPERUSER';
my @calls = (
	[ 'lock', 'key', 1, LONG ],
	[ 'lead', 'key', LONG ],
	[ 'register', 'web', 'here', LONG ],
	[qw(config key)], [qw(get key)], [qw(put key value)], [qw(watch key 1)], [qw(observe key)]);
my $cluster;

sub url
{
	my ($node, $role) = @_;
	return "postgresql://$role\@127.0.0.1:" . $node->port . '/postgres?sslmode=disable';
}
sub sql { my ($statement) = @_; return $cluster->sql(1, $statement) }

sub start_cluster
{
	my ($name) = @_;
	my $token = "pg_quorum.initial_cluster_token = '$name'\n";
	my $new = QuorumCluster->new(
		$name,
		members => 1,
		conf => $conf . $prefix . $token)->start;
	$new->sql(1, $roles);
	return $new;
}

# Returns when the role has no session from before.
sub end_sessions
{
	my ($node) = @_;
	my $now = $node->safe_psql('postgres', 'SELECT now()');
	my $end =
	  "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = 'app' AND backend_start < '$now'";
	$cluster->wait_until('the end of the sessions',
		sub { $node->safe_psql('postgres', $end) == 0 });
	return;
}

sub alter
{
	my ($node, $statement) = @_;
	$node->safe_psql('postgres', "SET client_min_messages = error; ALTER $statement");
	$statement =~ /^SYSTEM/ ? $node->restart : end_sessions($node);
	return;
}

sub has_only_its_keys
{
	is( sql(q{SET quorum.prefix = ''; SELECT key FROM quorum.history('', prefix => true) WHERE key !~ '^postgres/'}
		),
		'',
		'no key is outside the prefix');
	return;
}

# Each of these objects gets another prefix for a while.
sub prefix_changes
{
	my ($node, $way, %other) = @_;
	my $team = Fleet::Team->new($cluster, \@drivers, $way, url($node, 'app'));
	my @holders = $team->start('lock', 'WORKER', 1, LONG);
	$team->report('held', qr/\d/, "$way: a lock is taken", @holders);
	for my $object (sort keys %other)
	{
		alter($node, "$object SET quorum.prefix = '$other{$object}'");

		# the first attempt can meet a connection that has ended
		$team->ends('\w+ 55000', "ALTER $object: once is refused", $team->start('once', 'key'));
		$team->ends('\w+ 55000', 'and so is each other call', map { $team->start(@$_) } @calls);
		alter($node, "$object RESET quorum.prefix");
		$team->ends('ok', 'until the prefix is back', $team->start('once', 'key'));
	}
	alter($node, "ROLE app SET quorum.prefix = 'postgres/'");
	order('end', @holders);
	$team->ends('ok', 'the lock has lasted, and another spelling is the same prefix', @holders);
	alter($node, 'ROLE app RESET quorum.prefix');
	$team->stop;
	return has_only_its_keys();
}

sub mixed_list
{
	my ($foreign) = @_;
	my $node = $cluster->node(1);
	my @urls = (
		url($node, 'app'),
		url($node, 'guest') . '&options=-cquorum.prefix%3Dother/',
		url($foreign->node(1), 'app'));

	# The others would decide if the first one were slow.
	sql('ALTER ROLE guest NOLOGIN');
	$foreign->sql(1, 'ALTER ROLE app NOLOGIN');
	my $team = Fleet::Team->new($cluster, \@drivers, 'members', @urls);
	$team->ends('ok', 'a client begins', $team->start('once', 'begin'));
	sql('ALTER ROLE guest LOGIN');
	$foreign->sql(1, 'ALTER ROLE app LOGIN');

	alter($node, 'ROLE app CONNECTION LIMIT 0');
	my @waiters = $team->start('lock', 'WORKER', 1, LONG);
	$team->warns(
		qr{quorum.prefix is \W+other/.* began with \W+postgres/},
		'it does not use a server with another prefix');
	$team->warns(qr/not a member of the cluster/, 'nor one of another cluster');
	alter($node, 'ROLE app CONNECTION LIMIT -1');
	order('end', @waiters);
	$team->ends('ok', 'but waits for its own', @waiters);
	$team->stop;
	is($foreign->sql(1, "SELECT count(*) FROM quorum.history('', prefix => true)"),
		0, 'the other cluster is untouched');
	return has_only_its_keys();
}

sub recover
{
	my $ask = q{SELECT quorum.poll('{"checks_prefix": true}')::json->>'cluster'};
	my $before = sql($ask);
	alter($cluster->node(1), 'SYSTEM SET pg_quorum.force_new_cluster = on');
	$cluster->wait_until('the new cluster',
		sub { ($cluster->try_sql(1, $ask) || $before) ne $before });
	return alter($cluster->node(1), 'SYSTEM RESET pg_quorum.force_new_cluster');
}

sub follows
{
	my ($name, $change, @arguments) = @_;
	my $team = Fleet::Team->new($cluster, \@drivers, @arguments);
	my @configs = $team->start('config', 'flags/');
	$team->report('has', qr/\d/, 'a configuration loads', @configs);
	$change->();
	$cluster->wait_until('a write',
		sub { $cluster->try_sql(1, "SELECT quorum.put('flags/a', '$name')") });
	$team->report('has', qr/a=$name$/, "and follows to a cluster that is $name", @configs);
	$team->warns(qr/in another cluster now/, 'with a warning') if $name ne 'recovered';
	return $team->stop;
}

$cluster = start_cluster('own');
my $member = $cluster->node(1);
prefix_changes($member, 'members', 'DATABASE postgres' => '', 'ROLE app' => "it''s/");
my $stranger = start_cluster('foreign');
mixed_list($stranger);
$stranger->stop;

# The prefix of the proxy's login would come before that of its sessions.
sql(q{SET client_min_messages = error; ALTER ROLE guest SET quorum.prefix = ''});
my $login = "pg_quorum.proxy_for = '" . $cluster->conninfo(1) . " user=guest'\n";
my $proxy = $cluster->start_proxy($conf . $prefix . $login);
$proxy->safe_psql('postgres', $roles);
prefix_changes(
	$proxy, 'pool',
	'ROLE app IN DATABASE postgres' => 'postgres/inner/',
	SYSTEM => 'other/');

my $anew =
  sub { sql('SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum') };
follows('recovered', \&recover, 'members', map { url($_, 'app') } $member, $stranger->node(1));
follows('replaced', $anew, 'members', url($member, 'app'));
follows('replaced', $anew, 'pool', url($proxy, 'app'));
$proxy->stop;
$cluster->stop;
done_testing();

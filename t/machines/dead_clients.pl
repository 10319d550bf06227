# What a session holds becomes free when the machine of its client or of its proxy dies,
# whatever the session is doing.  A client that lives keeps it.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/dead_clients.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(be_patient);
use Psql;
use Test::More;
use Time::HiRes 'time';

Psql::keep_all_sessions();

my $bed = Hosts->new;
my ($member) = $bed->cluster(1);
be_patient($member);
my ($plain, $proxy, $dead, $live, $away) = map { $bed->add($_) } qw(plain proxy dead live away);
$_->make_proxy($member) for $proxy, $dead;

# A cluster of its own, in an instance that the command has not configured
$plain->make_proxy($member);
$plain->append_conf("pg_quorum.proxy_for = ''");
$plain->must([ qw(pg_ctl stop -D), $plain->data_dir ], user => 'postgres');
$plain->start_server;
$plain->sql('DELETE FROM quorum.proxy');
$bed->wait_until('the instance is a member', sub { $plain->try_sql('SELECT quorum.revision()') });

# A session that holds the lock with its name, and then sends more
sub holder
{
	my ($from, $on, $name, $before, $after) = @_;
	my $session = $from->session(on => $on);
	like($session->query("$before; SELECT quorum.lock('$name')"),
		qr/^\d+\z/m, "$name: has its lock");
	$session->send_line($after) if $after;
	return $session;
}

sub names
{
	my ($host) = @_;
	return $host->sql("SELECT string_agg(DISTINCT split_part(key, '/', 1), ' ') FROM quorum.keys");
}

sub backends
{
	my ($host, $condition, $n) = @_;
	return $bed->wait_until($condition,
		sub { $host->sql("SELECT count(*) FROM pg_stat_activity WHERE $condition") == $n });
}

# The client stops reading before a large result arrives
sub stop_reading
{
	my ($session, $on) = @_;
	my $pid = $session->query('SELECT pg_backend_pid()');
	$session->send_line("SELECT count(*) FROM (SELECT pg_advisory_lock_shared(1)) AS gate \\; "
		  . "SELECT repeat('x', 1000) FROM generate_series(1, 20000) \\g /dev/null");
	backends($on, "pid = $pid AND wait_event = 'advisory'", 1);
	$session->signal('STOP');
	return;
}

my @gates = map { $_->session } $member, $proxy;
$_->query('SELECT pg_advisory_lock(1), pg_advisory_lock(2)') for @gates;
$member->sql("SELECT quorum.acquire('queue', 'first', '1h')");

is( $live->sql(
		q{DO $$ BEGIN PERFORM quorum.acquire('queue', 'second', timeout => '100ms');
		EXCEPTION WHEN lock_not_available THEN END $$; SELECT waiters = 0 FROM quorum.locks WHERE name = 'queue'},
		on => $member),
	't',
	'a wait ends as usual');

my $short = "SELECT quorum.session_lease('30s')";
my (@doomed, %survivors);
for my $on ($member, $proxy)
{
	my $at = $on->name;
	push @doomed,
	  holder($dead, $on, "$at-idle", ''),
	  holder($dead, $on, "$at-failed", '', 'BEGIN; SELECT 1/0; SELECT 1;'),
	  holder($dead, $on, "$at-transaction", '', 'BEGIN;'),
	  holder($dead, $on, "$at-query", '', 'SELECT pg_sleep(3600);'),
	  holder($dead, $on, "$at-blocked", '', 'SELECT pg_advisory_lock(2);'),
	  holder($dead, $on, "$at-queued", $short, "SELECT quorum.lock('queue');"),
	  holder($dead, $on, "$at-notified", 'LISTEN news'),
	  holder($dead, $on, "$at-lax", '', 'SET tcp_keepalives_idle = 7200;'),
	  holder(
		$dead,
		$on,
		"$at-strict",
		"SELECT quorum.session_lease('1h'); "
		  . 'SET tcp_keepalives_idle = 2; SET tcp_keepalives_interval = 2; SET tcp_keepalives_count = 2'
	  ),
	  holder(
		$dead,
		$on,
		"$at-other",
		"SELECT quorum.campaign('$at-election', 'me'), quorum.semaphore_acquire('$at-semaphore', 2), "
		  . "quorum.put('$at-key', '', lease => quorum.session_lease())");

	$survivors{"$at-idle-alive"} = holder($live, $on, "$at-idle-alive", $short);
	$survivors{"$at-away"} = holder($away, $on, "$at-away", "SELECT quorum.session_lease('1h')");
	stop_reading($survivors{"$at-slow-alive"} = holder($live, $on, "$at-slow-alive", $short), $on);

	# Older kernels ask such a client only every two minutes
	next unless -e '/proc/sys/net/ipv4/tcp_rto_max_ms';
	push @doomed, holder($dead, $on, "$at-slow", '');
	stop_reading($doomed[-1], $on);
}
push @doomed, holder($dead, $plain, 'plain', ''), holder($dead, undef, 'dead-proxy', ''),
  holder($dead, undef, 'dead-proxy-stream', '', "CALL quorum.watch_stream('news');");
for my $on ($member, $proxy)
{
	push @doomed, $dead->session(on => $on);
	$doomed[-1]
	  ->send_line("SELECT quorum.acquire('queue', '@{[ $on->name ]}', '1h', timeout => '30s');");
}

# These have no lease, but a row lock.  The last one is a session of the proxy that dies.
my $free_rows =
  "SELECT count(*) FROM (SELECT FROM quorum.keys WHERE key ^@ 'rows/' FOR UPDATE SKIP LOCKED) r";
$member->sql("SELECT quorum.put('rows/$_', '')") for 1 .. 3;
for my $on ($member, $proxy, undef)
{
	push @doomed, $dead->session(on => $on);
	like(
		$doomed[-1]->query(
			"BEGIN; SELECT key FROM quorum.keys WHERE key ^@ 'rows/' LIMIT 1 FOR UPDATE SKIP LOCKED"
		),
		qr/^rows/m,
		'a row is locked');
}
is($member->sql($free_rows), 0, 'none is free');

my $waiters = "SELECT waiters FROM quorum.locks WHERE name = 'queue'";
ok($bed->wait_until('all wait', sub { $member->sql($waiters) == 4 }),
	'calls with and without a session are in the queue');
$_->query('SELECT pg_advisory_unlock(1)') for @gates;
backends($_, "wait_event = 'ClientWrite'", -e '/proc/sys/net/ipv4/tcp_rto_max_ms' ? 2 : 1)
  for $member, $proxy;

$bed->forget_idle($live, 30);
$away->link_down;
$dead->power_cut;
my $died = time();
$_->sql('NOTIFY news') for $member, $proxy;
$member->sql("SELECT quorum.put('news', ''); SELECT quorum.delete('news')");

my $expected = join(' ', sort 'queue', 'rows', keys %survivors);
$bed->wait_until('the locks are free', sub { names($member) eq $expected });
note(sprintf('free after %.1f s', time() - $died));
is(names($member), $expected, 'only what belongs to living clients is left');

# Each session is found dead by itself.
ok($bed->wait_until('the rows are free', sub { $member->sql($free_rows) == 3 }),
	'no row lock is left');
$bed->wait_until('the queue is empty', sub { $member->sql($waiters) == 0 });
is($member->sql($waiters), 0, 'and no place in a queue');
like(
	$_->server_log,
	qr/connection to client lost\n.*STATEMENT: +SELECT quorum\.acquire\('queue'/,
	$_->name . ': the wait has not ended by its timeout') for $member, $proxy;
ok($bed->wait_until('the lock is free', sub { names($plain) eq '' }),
	'an instance needs no setting for that');
like($member->server_log, qr/its client does not answer/, 'the log tells why');

# The living ones stay silent for longer than a dead one with their TTL is given.  The kernel measures that.
sleep(1) while time() < $died + 75;
$away->link_up;
for my $name (sort keys %survivors)
{
	$survivors{$name}->signal('CONT');
	like($survivors{$name}->query("SELECT quorum.unlock('$name')"),
		qr/^t\z/m, "$name: has kept its lock");
}

done_testing();

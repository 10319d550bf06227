# Locks without a session: holders on several members, each call through another
# connection; expiry, waiting, and calls that are repeated.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/acquire.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Elections 'prevent_elections';
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('acquire3', conf => "pg_quorum.request_timeout = '1h'")->start;
prevent_elections($cluster, timeout => '50s');

# Each call goes to another member than the last one.
my $calls = 0;
sub call { my ($sql) = @_; return $cluster->sql(1 + $calls++ % 3, "SELECT $sql") }

# A call that waits; finish() returns its answer.
sub waiting
{
	my ($sql) = @_;
	my $session = $cluster->session(1 + $calls++ % 3);
	$cluster->send_to($session, "SELECT 'got ' || coalesce(($sql)::text, 'null');");
	return $session;
}

sub finish
{
	my ($session) = @_;
	$cluster->hear($session, qr/^got (\w+)/m) or return 'no answer';
	return $session->{out} =~ /^got (\w+)/m ? $1 : undef;
}

# Does renew() with these arguments promise so many seconds, less the time of the call?
sub renews_for
{
	my ($arguments, $seconds) = @_;
	return call("promised BETWEEN interval '$seconds s -10 ms' - (clock_timestamp() - statement_timestamp()) AND '$seconds s'
		FROM quorum.renew($arguments) promised") eq 't';
}

# The time of a lease begins when the leader applies its grant, which may be after the answer.
sub pass_time
{
	my ($seconds) = @_;
	call('quorum.read_barrier()') for 1 .. 3;
	$cluster->advance_clock($seconds);
	return;
}

# Write a key that expires after so many seconds.
sub mark { my ($key, $seconds) = @_; return call("quorum.put('$key', '', lease => quorum.lease_grant($seconds))") }

# Wait for the first deletion of a key with this prefix; returns its revision.
sub expiry_of
{
	my ($key) = @_;
	return $cluster->wait_until("the end of $key", sub { call("min(mod_revision) FROM quorum.history('$key', prefix => true) WHERE type = 'DELETE'") });
}

# ---------------------------------------------------------------------------
# Every call through another member
# ---------------------------------------------------------------------------

# With this after its name, a holder can repeat its call.
my $id = '#00000000-0000-4000-8000-00000000000a';

my $token = call("quorum.acquire('a', 'w1$id', '200s')");
cmp_ok($token, '>', 0, 'acquired');
is(call("quorum.acquire('a', 'w1$id', '200s')"), $token, 'asked again elsewhere: the same token') for 1 .. 3;
is(call("quorum.acquire('a', 'w1') IS NULL"), 't', 'the name alone gets none') for 1 .. 3;
is(call("quorum.acquire('a', 'w2') IS NULL"), 't', 'another holder gets none') for 1 .. 3;
ok(renews_for("'a', $token", 200), 'renewed') for 1 .. 3;

my $revision = call('quorum.revision()');
my $leading = $cluster->leader;
my $commit = $cluster->sql($leading, 'SELECT commit_index FROM quorum.status');
call("quorum.renew('a', $token)") for 1 .. 3;
call("quorum.acquire('a', 'w2')") for 1 .. 3;
is(call('quorum.revision()'), $revision, 'renewals and refusals write nothing');
is($cluster->sql($leading, 'SELECT commit_index FROM quorum.status'), $commit, 'and cost no log entry');

my $second = waiting("quorum.acquire('a', 'w2', '200s', timeout => '30s')");
$cluster->wait_until('w2 waits', sub { call("waiters FROM quorum.locks WHERE name = 'a'") eq '1' });
is(call("quorum.release('a', $token)"), 't', 'released');
my $next = finish($second);
cmp_ok($next, '>', $token, 'the next one has it, with a greater token');
is(call("quorum.release('a', $token)"), 't', 'a repeated release has the same result on each member') for 1 .. 3;
is(call("quorum.release('other', $token)"), 'f', 'but not with the name of another lock');
is(call("quorum.renew('a', $token) IS NULL"), 't', 'the old token renews nothing') for 1 .. 3;
is(call("holder_name FROM quorum.locks WHERE name = 'a'"), 'w2', 'and has not released the next holder');

# ---------------------------------------------------------------------------
# A holder that dies is replaced within its TTL
# ---------------------------------------------------------------------------

# The servers tell when each call began and ended, so the start of psql does not count.
my $times = 'extract(epoch FROM statement_timestamp()), extract(epoch FROM clock_timestamp())';
my ($short, $asked) = split /\|/, call("token, $times FROM quorum.acquire('b', 'w1', ttl => '200s') token");
mark('later', 201);
pass_time(198);
my ($heir, undef, $replaced) =
  split /\|/, call("token, $times FROM quorum.acquire('b', 'w2', ttl => '200s', timeout => '30s') token");
cmp_ok($heir, '>', $short, 'the holder is gone: the next one has it');
cmp_ok($replaced - $asked, '>=', 2, sprintf('not before the TTL is over (%.3f s)', $replaced - $asked));
cmp_ok(expiry_of('b/'), '<', expiry_of('later'), 'and before a lease ends that lives a second longer');
is(call("quorum.renew('b', $short) IS NULL"), 't', 'the first one learns that it lost it');
is(call("quorum.release('b', $short)"), 'f', 'also from release()') for 1 .. 3;

# The lease of one who waits is renewed again and again: it outlives those that were granted later
$token = call("quorum.acquire('c', 'w1', ttl => '200s')");
$second = waiting("quorum.acquire('c', 'w2', ttl => '300s', timeout => '30s')");
$cluster->wait_until('w2 waits', sub { call("waiters FROM quorum.locks WHERE name = 'c'") eq '1' });
for my $mark ('as long', 'as long again')
{
	mark($mark, 300);
	pass_time(3);
	ok($cluster->wait_until('a renewal', sub {
		call("key FROM quorum.leases l JOIN quorum.range('', prefix => true) k ON k.lease = l.id ORDER BY remaining DESC LIMIT 1") =~ m{^c/} }),
		'a call that waits renews its lease');
}
is(call("waiters FROM quorum.locks WHERE name = 'c'"), '1', 'the one who waits is still there');
call("quorum.release('c', $token)");
cmp_ok(finish($second), '>', $token, 'and gets the lock');

# A longer TTL counts at once, also for the next leader
my $ttl = 200;
$token = call("quorum.acquire('d', 'w1', ttl => '${ttl}s')");
ok(renews_for("'d', $token, ttl => '4000s'", 4000), 'renewed with a longer TTL');
mark('first TTL', $ttl + 1);
my ($successor) = $cluster->followers;
$cluster->sql($successor, "SELECT quorum.move_leader('n$successor')");

# The new leader answers this once it has begun to count the time of leases.
call("remaining FROM quorum.get_kv('first TTL') k, quorum.lease_ttl(k.lease)");
pass_time($ttl + 51);    # it has added an election timeout
expiry_of('first TTL');
ok(renews_for("'d', $token", 4000), 'still held, after a change of the leader');
ok(renews_for("'d', $token, ttl => '150s'", 150), 'renewed with a shorter TTL');
pass_time(150);
expiry_of('d/');
is(call("quorum.renew('d', $token, ttl => NULL) IS NULL"), 't', 'it expires after the shorter TTL');

# ---------------------------------------------------------------------------
# Once, on all members at the same time
# ---------------------------------------------------------------------------

my @sessions = map { $cluster->session(1 + $_ % 3) } 1 .. 6;
for my $round (1 .. 5)
{
	$_->{out} = '' for @sessions;
	$cluster->send_to($_, "SELECT 'got ' || quorum.once('job/$round');") for @sessions;
	is(join(' ', sort map { finish($_) } @sessions), 'false false false false false true', "round $round: one of six");
}

# ---------------------------------------------------------------------------
# Confirmations
# ---------------------------------------------------------------------------

$revision = call("quorum.put('config/a', '1')");
call("quorum.confirm('config-seen', 'app$_', $revision - 1, '1h')") for 1 .. 5;
call("quorum.confirm('config-seen', 'app5', $revision - 1, ttl => '200s')");
pass_time(196);
my $publisher = waiting("(SELECT count(*) FROM quorum.wait_confirmed('config-seen', $revision, '30s'))");
call("quorum.confirm('config-seen', 'app$_', $revision, '1h')") for 1 .. 4;
is(finish($publisher), '0', 'four confirm, the fifth has died: it is not waited for');
is(call("string_agg(s, ' ') FROM quorum.wait_confirmed('config-seen', $revision + 1, '0.1s') s"), 'app1 app2 app3 app4', 'who is late');

# The publisher has passed "a" and waits for "b" when "a" goes back
call("quorum.confirm('passed', 'a', 7, '1h'), quorum.confirm('passed', 'b', 5, '1h')");
$publisher = $cluster->session(1);
$cluster->send_to($publisher, "SELECT 'got ' || coalesce(min(s), 'nobody') FROM quorum.wait_confirmed('passed', 7, '2s') s;");
$cluster->wait_until('the publisher has begun', sub {
	$cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%nobody%' AND pid <> pg_backend_pid()") });
call("quorum.confirm('passed', 'a', 5, '1h'), quorum.confirm('passed', 'b', 7, '1h')");
like(finish($publisher), qr/^[ab]$/, 'all must have confirmed at the same time');

is($cluster->differences, '', 'all members are equal');
$cluster->stop;
done_testing();

# Calls of acquire() that are cancelled, terminated or delayed: what they leave in the
# queue, and what they do to later calls of their holder.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/leased_waits.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('waits', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;

sub sql { return $cluster->sql(1, $_[0]) }
sub has_places { my ($name, $n) = @_; return $cluster->wait_until("$n places", sub { sql("SELECT quorum.count('$name/', prefix => true)") == $n }) }

# A session that has begun this call
sub calling
{
	my ($call) = @_;
	my $session = $cluster->session(1);
	$cluster->send_to($session, "SELECT 'pid ' || pg_backend_pid();\nSELECT 'got ' || coalesce(($call)::text, 'null');");
	$cluster->hear($session, qr/pid \d+\n/) or die 'no session';
	($session->{pid}) = $session->{out} =~ /pid (\d+)/;
	return $session;
}

sub result_of { my ($session) = @_; $cluster->hear($session, qr/got \w+\n|ERROR.*\n/); return ($session->{out} =~ /(?:got |ERROR)(.*)/)[0] }

# After a read barrier, the worker has woken the session for all that it has applied.
sub await_sleep
{
	my ($session) = @_;
	sql('SELECT quorum.read_barrier()');
	return $cluster->wait_until('its sleep', sub { slurp_file("/proc/$session->{pid}/stat") =~ /\) S / });
}

my $lease = sql("SELECT quorum.lease_grant('1h')");
sql("SELECT quorum.lease_grant('1h', id => i) FROM generate_series(1, 601) i");
sub fill { my ($name, $n) = @_; sql("SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('$name/' || i, '', lease => i)) FROM generate_series(1, $n) i"); return }

# Of the keys that the waiter has seen before its own, only the one in the middle stays.
for my $n (3, 601)
{
	fill("middle$n", $n);
	my $waiter = calling("quorum.acquire('middle$n', 'w', '1h', timeout => '30s')");
	has_places("middle$n", $n + 1);
	sql("DELETE FROM quorum.keys WHERE key ^@ 'middle$n/' AND lease > 0 AND key <> 'middle$n/' || $n / 2 + 1");
	await_sleep($waiter);
	sql("SELECT pg_cancel_backend($waiter->{pid})");
	ok(result_of($waiter) =~ /canceling/ && has_places("middle$n", 1), "a waiter behind $n keys is cancelled: it leaves no place");
}

fill('ends', 1);
my $waiter = calling("quorum.acquire('ends', 'terminated', '1h', timeout => '30s')");
has_places('ends', 2);
await_sleep($waiter);
sql("SELECT pg_terminate_backend($waiter->{pid})");
ok($cluster->hear($waiter, qr/terminating/) && has_places('ends', 1), 'nor does one that is terminated');

fill('left', 1);
$waiter = calling("quorum.acquire('left', 'w', '1h', timeout => '30s')");
my $began = time;
has_places('left', 2);
$cluster->close_session($waiter);
ok(has_places('left', 1), 'nor one whose client has gone');
$cluster->wait_until('its end', sub { !kill(0, $waiter->{pid}) });
cmp_ok(time - $began, '<', 29, 'which does not wait for its timeout');

# The kernel wakes the session when its client closes, so it does not sleep again before it has noticed.
fill('gone', 1);
$waiter = calling("quorum.acquire('gone', 'w', '1h', timeout => '30s')");
has_places('gone', 2);
$cluster->wait_until('its wait', sub { slurp_file("/proc/$waiter->{pid}/wchan") =~ /poll|^0$/ });
$cluster->close_session($waiter);
$cluster->wait_until('its end or wait', sub { (eval { slurp_file("/proc/$waiter->{pid}/wchan") } // 'poll') =~ /poll/ });
sql("SELECT quorum.delete('gone/1')");
ok(has_places('gone', 0), 'and does not get a lock that is released just then');

my $holder = 'w#00000000-0000-4000-8000-00000000000a';
fill('again', 1);
$waiter = calling("quorum.acquire('again', '$holder', '1h', timeout => '3s')");
$cluster->wait_until('its sleep', sub { sql("SELECT quorum.count('again/', prefix => true) = 2 OR state = 'idle' AND query ~ 'acquire' FROM pg_stat_activity WHERE pid = $waiter->{pid}") eq 't' });
$cluster->stop_asleep(1, $waiter->{pid});
is(sql("SELECT quorum.acquire('again', '$holder', '1h'), quorum.count('again/', prefix => true)"), '|1', 'a repeated call that returns NULL leaves no place');
sql("SELECT quorum.delete('again/1')");
$cluster->advance_clock(3);
kill('CONT', $waiter->{pid});
like(result_of($waiter), qr/within the timeout/, 'the delayed first call does not take the lock after its timeout');

my $token = sql("SELECT quorum.acquire('ttl', '$holder', '1h')");
is(sql("SELECT quorum.acquire('ttl', '$holder', '20s'), quorum.renew('ttl', $token) > '59min'"), "$token|t", 'acquire() does not shorten a hold');

$token = sql("SELECT quorum.acquire('foreign', 'w', '1h')");
sql("SELECT quorum.put(key, value, lease => $lease) FROM quorum.range('foreign/', prefix => true)");
is(($cluster->sql_error(1, "SELECT quorum.renew('foreign', $token, '2h')"))[0], '55000', 'renew() does not touch a lease that was attached by hand');
is(($cluster->sql_error(1, "SELECT quorum.release('foreign', $token)"))[0], '55000', 'nor does release()');

SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 1 unless $ENV{FAULT_POINTS};
	my $fault = $cluster->node(1)->data_dir . '/fault.long_read';
	fill('compacted', 200);
	append_to_file($fault, 'stop');
	$waiter = calling("quorum.acquire('compacted', 'w')");
	$cluster->wait_until('its stop', sub { slurp_file("/proc/$waiter->{pid}/stat") =~ /\) T / });
	sql("SELECT quorum.put('other', ''); SELECT quorum.compact(quorum.revision())");
	kill('CONT', $waiter->{pid});
	is(result_of($waiter), 'null', 'a compaction does not fail a call that reads the queue');
}

$cluster->stop('immediate');
done_testing();

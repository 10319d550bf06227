# Leases of three members: when they end, and that a change of leader, a leader that
# was cut off or one that was paused neither kills nor prolongs them.
#
# Tier: default
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/lease.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Leases qw(await_lessor lease_term);
use QuorumCluster;
use Test::More;
use Time::HiRes qw(time);

plan skip_all => 'needs a build with FAULT_POINTS=1, whose clock can be advanced' unless $ENV{FAULT_POINTS};
Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('lease', proxies => 1,
	conf => "pg_quorum.request_timeout = '60s'\npg_quorum.lease_checkpoint_interval = '1s'")->start;
my @all = $cluster->members;
my $leader = $cluster->leader;
my ($follower) = $cluster->followers;

# In this term the leases at hand began to age.
my $term;

# A lease with a key; returns its id once the leader counts its time.
sub lease_with_key
{
	my ($member, $key, $ttl) = @_;
	$term = lease_term($cluster, $member);
	return $cluster->sql($member, "SELECT id FROM quorum.lease_grant('$ttl') AS id, quorum.put('$key', 'x', lease => id)
		WHERE (SELECT granted FROM quorum.lease_ttl(id)) IS NOT NULL");
}

sub keepalive
{
	my ($member, @ids) = @_;
	return eval { $cluster->sql($member, 'SELECT quorum.lease_keepalive_many(ARRAY[' . join(',', @ids) . ']::bigint[])') } // 'error';
}

sub has { my ($member, $key) = @_; return $cluster->sql($member, "SELECT quorum.count('$key')") > 0 }
sub gone { my ($member, $key) = @_; return ($cluster->try_sql($member, "SELECT quorum.count('$key')") // -1) == 0 }

sub remaining
{
	my ($member, $id) = @_;
	return $cluster->sql($member, "SELECT extract(epoch FROM remaining) FROM quorum.lease_ttl($id)");
}

# The clock of the members, and how to let time pass on it.
my $skipped = 0;
sub now { return time() + $skipped }

sub pass_time
{
	my ($seconds) = @_;
	$cluster->advance_clock($seconds);
	$skipped += $seconds;
	return;
}

# Does a key end once these seconds have passed?  Its TTL is 600 s.  Further arguments are leases
# that must live on.
sub ends_in
{
	my ($member, $key, $seconds, @kept) = @_;
	if ($seconds)
	{
		# A renewal that needs a log entry counts from the moment at which the leader applies it.
		$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->running;
		pass_time($seconds);
	}
	return await_lessor($cluster, $member, $term, sub { gone($member, $key) }, sub {
			for (1 .. 2)
			{
				pass_time(300);
				keepalive($member, @kept);
			}
		});
}

# Until the log has a checkpoint that leaves a lease so many seconds or less.
sub await_checkpoint
{
	my ($member, $id, $seconds) = @_;
	$cluster->wait_until('a checkpoint', sub {
			$cluster->sql($member, qq{SELECT count(*) FROM quorum.raft_log, quorum.status,
				regexp_matches(request::text, '(?i)\\m$id\\M[^\}]*"remaining_?TTL": "?(\\d+)', 'g') AS m
				WHERE index <= applied_index AND m[1]::int BETWEEN 1 AND $seconds}) })
	  or die "lease $id gets no checkpoint\n";
	return;
}

# ----- Expiry, and who may renew

my $from = time();
my $once = $cluster->sql($follower, "SELECT quorum.lease_grant('3s')");
$cluster->wait_until('its end', sub { $cluster->current_sql($leader, "SELECT count(*) FROM quorum.leases WHERE id = $once") == 0 })
  or die "the lease stays\n";
my $took = time() - $from;
cmp_ok($took, '>=', 3, sprintf('a lease does not end before its time (%.2f s of 3)', $took));
lease_with_key($follower, 'minute', '600s');
ok(ends_in($leader, 'minute', 600), 'and soon after it');

# The rounds outlast the TTL.
my %renewed = map { $_ => lease_with_key($_, "renewed/$_", '600s') } @all;
for (1 .. 4)
{
	pass_time(300);
	is(keepalive($_, $renewed{$_}), '{600}', "a renewal on n$_ is answered") for @all;
}
is($cluster->sql($leader, "SELECT quorum.count('renewed/', prefix => true)"), 3, 'renewed leases live on');
ok(ends_in($leader, "renewed/$_", $_ == 1 ? 600 : 0), "and end when nobody renews: n$_") for @all;
is(keepalive($_, 12345, $renewed{$_}), '{NULL,NULL}', "n$_: there is nothing to renew any more") for @all;

# The keys of a lease go with it, all in one revision, and nothing else does (etcd 9935, 10686).
my $many = $cluster->sql($leader, <<'SQL');
SELECT quorum.lease_grant('600s') AS id \gset
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.put('mine/' || i, 'x', lease => :id)) FROM generate_series(1, 50) i \g /dev/null
SELECT quorum.put('mine/moved', 'x', lease => :id) \g /dev/null
SELECT quorum.put('mine/moved', 'y') \g /dev/null
SELECT quorum.put('other', 'z') \g /dev/null
SELECT id FROM quorum.lease_ttl(:id)
SQL
ends_in($follower, 'mine/1', 600);
for my $i (@all)
{
	is($cluster->sql($i, "SELECT quorum.count('mine/', prefix => true)"), 1, "n$i: the keys went with their lease, the one taken off it stays");
	is($cluster->sql($i, "SELECT count(DISTINCT mod_revision) FROM quorum.history('mine/', prefix => true) WHERE type = 'DELETE'"),
		1, "n$i: in one revision");
}
my ($state) = $cluster->sql_error($follower, "SELECT quorum.put('late', 'x', lease => $many)");
is($state, '42704', 'no key is attached to a lease that has ended');
($state) = $cluster->sql_error($follower, "SELECT quorum.lease_keepalive($many)");
is($state, '42704', 'and the renewal says so');

# ----- The leader dies (etcd 9395: a new leader began every TTL anew, or forgot it)

$leader = $cluster->leader;
my $granted = now();
my $short = lease_with_key($follower, 'short', '600s');
my $long  = lease_with_key($follower, 'long',  '30000s');
pass_time(50);
my @rest = grep { $_ != $leader } @all;
$cluster->kill_postmaster($leader);
# A renewal while there is no leader waits for one, or says that there is none: no
# other word of the machinery gets out (etcd 21671).
($state, my $said) = $cluster->sql_error($rest[0], "SELECT quorum.lease_keepalive($long)");
like($state, qr/^(?:57P03)?$/, 'a renewal in between succeeds or says that there is no leader');
diag($said) unless $state =~ /^(?:57P03)?$/;
my $next = $cluster->leader(among => \@rest);
my ($any) = grep { $_ != $next } @rest;
$term = lease_term($cluster, $any);
my $short_left = remaining($any, $short) || 0;
cmp_ok($short_left, '>=', 599 - (now() - $granted), 'a change of leader kills no lease');
pass_time($short_left - 150);
ok(has($any, 'short'), 'its key stays');
ok($short_left <= 600 + 1 && ends_in($any, 'short', 150), "and prolongs it by its TTL and an election timeout at most ($short_left s after the election)");
my $left = remaining($any, $long);
cmp_ok($left, '<=', 30001, "the long lease lives on ($left s)");
$from = time();
is(keepalive($any, $long), '{30000}', 'it can be renewed');
$left = remaining($any, $long);
cmp_ok($left, '>', 29999.9 - (time() - $from), 'to its full time');
$cluster->sql($any, "SELECT quorum.lease_revoke($long)");
$cluster->start_member($leader);
$cluster->agreed;

# ----- Checkpoints outlive the leader, and so does the renewal of what has one (etcd 13156)

$leader = $cluster->leader;
$granted = now();
my $aged = lease_with_key($leader, 'aged', '600s');
my $fresh = lease_with_key($leader, 'fresh', '600s');
pass_time(60);
await_checkpoint($leader, $_, 541) for $aged, $fresh;
$from = now();
is(keepalive($leader, $fresh), '{600}', 'a lease with a checkpoint is renewed');
@rest = grep { $_ != $leader } @all;
$cluster->stop_immediately($leader);
$next = $cluster->leader(among => \@rest);
my ($aged_left, $fresh_left) = (remaining($next, $aged), remaining($next, $fresh));
note("left after the change of leader: $aged_left s and $fresh_left s of 600");
cmp_ok($aged_left, '<=', 543, 'a lease that nobody renewed has lost its time for good');
cmp_ok($aged_left, '>=', 599 - (now() - $granted), 'and no more than that');
cmp_ok($fresh_left, '>=', 599 - (now() - $from), 'one that was renewed has all of its own');
$cluster->start_member($leader);
$cluster->agreed;
$cluster->sql($leader, "SELECT quorum.lease_revoke($_)") for $aged, $fresh;

# ----- A leader that is cut off, and one that is paused, while the others go on.
# The lease is renewed with the new leader: the old one, for which its
# time is long over, must neither end it nor say that it lives (etcd 15247, 12528).

sub replaced_leader
{
	my ($name, $stop, $continue) = @_;
	my $old = $cluster->leader;
	my @others = grep { $_ != $old } $cluster->members;
	my $id = lease_with_key($old, $name, '600s');
	my $doomed = lease_with_key($old, "$name/doomed", '600s');
	$stop->($old, \@others);
	my $new = $cluster->leader(among => \@others);
	isnt($new, $old, "$name: the others have a leader");
	$term = lease_term($cluster, $new);
	my $renewals = 0;
	for (1 .. 6)
	{
		pass_time(150);
		$renewals++ if keepalive($new, $id) eq '{600}';
	}
	cmp_ok($renewals, '>', 5, "$name: the lease is renewed");
	ok(ends_in($new, "$name/doomed", 0, $id), "$name: what nobody renewed has ended");
	$continue->($old);
	my ($alive, $false, $answers) = (1, 0, 0);

	# Its links may take seconds to come back.  It is asked before that, and afterwards.
	$cluster->wait_until('answers of the old leader', sub {
			keepalive($new, $id);
			$alive &&= has($new, $name);
			my $answer = $cluster->try_sql($old, "SET pg_quorum.request_timeout = '300ms'; SELECT quorum.lease_keepalive_many(ARRAY[$doomed]::bigint[])");
			$false++ if ($answer // '{NULL}') ne '{NULL}';
			return defined $answer && ++$answers == 5;
		});
	ok($alive, "$name: the old leader ends nothing when it is back");
	is($false, 0, "$name: and renews nothing that is gone");
	$term = lease_term($cluster, $new);
	is(keepalive($old, $id), '{600}', "$name: the lease is renewed through it again");
	ok(ends_in($new, $name, 600), "$name: and ends in the end");
	$cluster->agreed;
	is($cluster->differences, '', "$name: all members are equal");
	return;
}

replaced_leader(
	'cut',
	sub {
		my ($old, $others) = @_;
		$cluster->set_links('cut', $cluster->links_between([$old], $others));
	},
	sub { $cluster->heal });

# A leader that was cut off says of no lease that it lives.
{
	my $old = $cluster->leader;
	my @others = grep { $_ != $old } $cluster->members;
	my $id = lease_with_key($old, 'alone', '600s');
	$cluster->set_links('freeze', $cluster->links_between([$old], \@others));
	my ($no_answer) = $cluster->sql_error($old, "SET pg_quorum.request_timeout = '1s'; SELECT quorum.lease_keepalive($id)");
	is($no_answer, '57P03', 'a leader without a quorum answers no renewal');
	$cluster->heal;
	$cluster->agreed;
	is(keepalive($old, $id), '{600}', 'it does when it is heard again');
	$cluster->sql($old, "SELECT quorum.lease_revoke($id)");
}

my $worker;
replaced_leader(
	'paused',
	sub {
		my ($old) = @_;
		$worker = $cluster->worker_pid($old, 'pg_quorum raft');
		kill('STOP', $worker);
	},
	sub { kill('CONT', $worker) });

is($cluster->findings, '', 'all pages are sound');
$cluster->stop;

# ----- A renewal outlives a crash of all members.  The store does not have it at the
# next start, because changes of the store are not flushed; only the log has it.

$cluster = QuorumCluster->new('lease_crash', members => 1, conf => "pg_quorum.lease_checkpoint_interval = '5s'")->start;
my $renewed_lease = lease_with_key(1, 'renewed', '600s');
pass_time(20);
await_checkpoint(1, $renewed_lease, 582);
my $walwriter = $cluster->worker_pid(1, 'walwriter');
$cluster->stop_asleep(1, $walwriter);
$from = time();
is(keepalive(1, $renewed_lease), '{600}', 'a lease is renewed');
$cluster->kill_postmaster(1);
kill('KILL', $walwriter);
$cluster->start_member(1);
$cluster->leader;
$left = remaining(1, $renewed_lease);
cmp_ok($left, '>=', 600 - (time() - $from), sprintf('after a crash it has the time of the renewal (%.1f s, %.1f s later)', $left, time() - $from));
$cluster->stop;
done_testing();

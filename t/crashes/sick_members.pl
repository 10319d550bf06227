# Members that are sick: no disk space, a frozen process, no memory.  Each makes only itself useless, says
# so, and comes back by itself.  Two of them stop the writes of three, and lose nothing.
#
# t/crashes/clock.pl has wrong clocks, t/crashes/hung_disk.pl a slow disk, t/links/expired_certificates.pl
# expired certificates.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/sick_members.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl);
use HTTP::Tiny;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('sick', members => 5, founders => 3, gateway => 1,
	conf => "pg_quorum.request_timeout = '60s'\npg_quorum.catchup_entries = 10\npg_quorum.stall_timeout = 0")->start;
my @all = (1 .. 3);
my $written = 0;

sub others { my %but = map { $_ => 1 } @_; return grep { !$but{$_} } @all }

sub health
{
	my ($i, $query) = @_;
	my $answer = HTTP::Tiny->new(timeout => 20)->get('http://' . $cluster->endpoint($i) . '/health' . ($query // ''));
	return "$answer->{status} $answer->{content}";
}

sub status { return $cluster->try_sql($_[0], "SELECT role || ': ' || coalesce(reason, '') FROM quorum.status") // '' }

sub set_reserve
{
	my ($size, @members) = @_;
	for my $i (@members)
	{
		$cluster->sql($i, defined $size ? "ALTER SYSTEM SET pg_quorum.disk_reserve = '$size'" : 'ALTER SYSTEM RESET pg_quorum.disk_reserve');
		$cluster->sql($i, 'SELECT pg_reload_conf()');
	}
	return;
}

sub says
{
	my ($i, $words) = @_;
	return $cluster->wait_until("status $words of n$i", sub { status($i) =~ $words }) ? 1 : 0;
}

# How often a line is in the log of a member
sub times_logged
{
	my ($i, $line) = @_;
	my @found = slurp_file($cluster->node($i)->logfile) =~ /$line/g;
	return scalar @found;
}

# These members take writes and grant leases, as SQL and etcd's clients want them.
sub work_on
{
	my ($when, @members) = @_;
	for my $i (@members)
	{
		$written++;
		my (undef, $answer, $error) = $cluster->node($i)->psql('postgres', "SELECT quorum.put('written/$written', '$when')");
		like("$answer$error", qr/^\d+$/, "$when: n$i takes a write");
		like(HTTP::Tiny->new->post('http://' . $cluster->endpoint($i) . '/v3/lease/grant', { content => '{"TTL":60}' })->{content},
			qr/"ID":/, "$when: and grants a lease");
		ok($cluster->wait_until("the health of n$i", sub { health($i) eq '200 {"health":"true","reason":""}' }), "$when: and is well")
		  or diag(health($i));
	}
	return;
}

sub all_back
{
	my ($when) = @_;
	ok($cluster->wait_until("$when: all members", sub { !grep { status($_) !~ /^(?:leader|follower): $/ } @all }),
		"$when: every member takes part again");
	work_on($when, @all);
	is($cluster->sql(1, "SELECT quorum.count('written/', prefix => true)"), $written, "$when: nothing is lost");
	is($cluster->differences(@all), '', "$when: all members are equal");
	is($cluster->sql(1, 'SELECT count(*) FROM quorum.alarms'), '0', "$when: there is no alarm");
	return;
}

# ---------------------------------------------------------------------------
# No disk space
# ---------------------------------------------------------------------------

my ($sick) = $cluster->followers;
my $said = qr/suspended: .*free/;
$cluster->sql($sick, "SELECT quorum.put('before', 'x')");
set_reserve('1000TB', $sick);
ok(says($sick, $said), 'a follower without disk space says so');
work_on('a follower has no disk space', others($sick));
like(health($sick), qr/^503 .*free/, 'its health page says it, too');
like(HTTP::Tiny->new->post('http://' . $cluster->endpoint($sick) . '/v3/maintenance/status', { content => '{}' })->{content},
	qr/"errors":.*free/, 'and the errors of Status');
my ($state, $message) = $cluster->sql_error($sick, "SET pg_quorum.request_timeout = '1h'; SET statement_timeout = '30s'; SELECT quorum.put('a', 'b')");
is($state, '57P03', 'it refuses requests');
like($message, qr/free/, 'and says why');
unlike($message, qr/statement timeout/, 'without waiting for a timeout');
is($cluster->sql($sick, "SELECT quorum.get('before', serializable => true)"), 'x', 'serializable reads work');
is(times_logged($sick, 'LOG:  member does not take part'), 1, 'one line is in its log');
for my $i (others($sick))
{
	ok($cluster->wait_until("n$i to know", sub {
			$cluster->sql($i, "SELECT state FROM quorum.members WHERE name = 'n$sick'") eq 'suspended' }),
		"n$i knows about it");
}
my ($healthy) = others($sick);
$cluster->sql($healthy, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('many', i::text)) FROM generate_series(1, 400) i");
ok($cluster->wait_until('a shorter log', sub {
		$cluster->sql($healthy, 'SELECT count(*) < 100 FROM quorum.raft_log') eq 't' }),
	'the others do not keep their logs for it');

# The first writes through it arrive while it needs a snapshot.  Their results
# must not be lost with the entries that it does not receive.
my @early = map { $cluster->session($sick) } 1 .. 8;
$cluster->send_to($early[$_], <<"SQL") for 0 .. $#early;
SET pg_quorum.commit_mode = immediate;
DO \$\$
BEGIN
	LOOP
		BEGIN
			PERFORM quorum.put('early/$_', 'x');
			RETURN;
		EXCEPTION WHEN cannot_connect_now THEN
			PERFORM pg_sleep(0.005);
		END;
	END LOOP;
END \$\$;
SELECT 'early', version FROM quorum.get_kv('early/$_');
SQL
set_reserve(undef, $sick);
for my $session (@early)
{
	ok($cluster->hear($session, qr/early\|1/), 'a write is answered that came before the snapshot');
	$cluster->close_session($session);
}
all_back('a follower has disk space again');

$sick = $cluster->leader;
my $from = time();
set_reserve('1000TB', $sick);
my $new = $cluster->leader(among => [ others($sick) ]);
isnt($new, $sick, sprintf('a leader without disk space is replaced (%.2f s)', time() - $from));
ok(says($sick, $said), 'it says so');
work_on('the leader has no disk space', others($sick));
set_reserve(undef, $sick);
all_back('the former leader has disk space again');

# Two of three
my @sick = $cluster->followers;
($healthy) = others(@sick);
set_reserve('1000TB', @sick);
ok(says($_, $said), "without disk space on two members, n$_ says so") for @sick;
ok(says($healthy, qr/n$sick[0].*n$sick[1]|n$sick[1].*n$sick[0]/), 'the third one names them');
like(health($healthy), qr/^503 .*RAFT NO LEADER.*n$sick[0]/, 'so does its health page');
($state, $message) = $cluster->sql_error($healthy, "SET pg_quorum.request_timeout = '5s'; SELECT quorum.put('a', 'b')");
is($state, '53100', 'there are no writes');
like($message, qr/disks of most members/, 'and the error says why');
($state, $message) = $cluster->sql_error($healthy, "SET pg_quorum.request_timeout = '5s'; SELECT quorum.get('a')");
is($state, '57P03', 'nor linearizable reads');
like($message, qr/n$sick[0].*n$sick[1]|n$sick[1].*n$sick[0]/, 'whose error names the members');
is($cluster->sql($healthy, "SELECT quorum.get('written/1', serializable => true) IS NOT NULL"), 't', 'serializable reads go on');
set_reserve(undef, $sick[0]);
ok($cluster->wait_until('writes', sub { defined $cluster->try_sql($healthy, "SELECT quorum.put('a', 'b')") }),
	'with disk space on one of them there are');
set_reserve(undef, $sick[1]);
all_back('two members have disk space again');

# All three, for longer than the TTL of a lease that nobody can renew meanwhile
my $ttl = $ENV{FAULT_POINTS} ? 600 : 5;
my $short = $cluster->sql(1, "SELECT quorum.lease_grant('${ttl}s')");
$cluster->sql(1, "SELECT quorum.put('leased', 'held', lease => $short)");
set_reserve('1000TB', @all);
ok(says($_, $said), "without disk space on all members, n$_ says so") for @all;
$cluster->advance_clock($ttl + 1);
set_reserve(undef, @all);
ok($cluster->wait_until('renewal', sub { ($cluster->try_sql(1, "SELECT quorum.lease_keepalive($short)") // '') ne '' }),
	'a lease outlives the time without a leader');
is($cluster->sql(1, "SELECT quorum.get('leased')"), 'held', 'and so does its key');
all_back('all members have disk space again');

# Two of three have less than the reserve, but more than half of it.
my $free = (split(/\s+/, (`df -Pm @{[ $cluster->node(1)->data_dir ]}`)[1]))[3];
my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('1h')");
@sick = $cluster->followers;
set_reserve(int($free * 1.4) . 'MB', @sick);
for my $i (@all)
{
	ok($cluster->wait_until("refusal by n$i",
			sub { ($state, $message) = $cluster->sql_error($i, "SELECT quorum.put('a', 'b')"); return $state eq '53100' }),
		"most disks are almost full: n$i refuses a put");
	like($message, qr/disk/, 'and says why');
	is(etcdctl($cluster->endpoint($i), 'put', 'a', 'b')->{code} != 0, 1, 'so does its gateway');
	like(health($i), qr/^503 .*disk/, 'which is not well');
	is($cluster->sql($i, "SELECT quorum.lease_keepalive($lease)") ne '', 1, 'leases are renewed');
	is($cluster->sql($i, "SELECT quorum.get('written/1') IS NOT NULL"), 't', 'reads go on');
	is($cluster->sql($i, "SELECT quorum.delete('none') IS NOT NULL"), 't', 'and deletions');
}
set_reserve(undef, @sick);
ok($cluster->wait_until('writes', sub { defined $cluster->try_sql(1, "SELECT quorum.put('a', 'b')") }),
	'with disk space there are writes');
all_back('most disks have space again');

# ---------------------------------------------------------------------------
# A frozen process
# ---------------------------------------------------------------------------

$sick = $cluster->leader;
my $frozen = $cluster->worker_pid($sick, 'pg_quorum raft');
$cluster->stop_asleep($sick, $frozen);
$from = time();
$new = $cluster->leader(among => [ others($sick) ]);
isnt($new, $sick, sprintf('a leader whose raft worker is frozen is replaced (%.2f s)', time() - $from));
ok(says($sick, qr/^suspended: .*raft worker/), 'its status says what is the matter');
like(health($sick), qr/^503 .*raft worker/, 'and its health page');
ok($cluster->wait_until('a line in the log', sub { times_logged($sick, 'raft worker does not respond') == 1 }), 'and one line in its log');
work_on('a raft worker is frozen', others($sick));
kill('CONT', $frozen);
all_back('the raft worker goes on');

# ---------------------------------------------------------------------------
# No memory
# ---------------------------------------------------------------------------

# New processes of the server inherit the limit, and get hardly any memory.
$sick = $cluster->leader;
my $postmaster = $cluster->node($sick)->{_pid};
my $worker = $cluster->worker_pid($sick, 'pg_quorum raft');
my $session = $cluster->session($sick);
$cluster->send_to($session, "SELECT 'connected' FROM quorum.status;");
$cluster->hear($session, qr/connected/) or die "no session\n";
my $ended = '"pg_quorum raft" .*exited with exit code 1';
my $ended_before = times_logged($sick, $ended);
my ($used) = slurp_file("/proc/$postmaster/status") =~ /^VmSize:\s*(\d+) kB/m;
system('prlimit', "--pid=$postmaster", '--as=' . ($used * 1024 + 300_000) . ':') == 0 or die "prlimit failed\n";
$from = time();
kill('TERM', $worker);
$new = $cluster->leader(among => [ others($sick) ]);
isnt($new, $sick, 'a leader without memory is replaced');
ok($cluster->wait_until('the reason', sub { health($sick) =~ /^503 .*raft worker has failed: out of memory/ }),
	'its health page says what is the matter');
$cluster->send_to($session, 'SELECT role, reason FROM quorum.status;');
ok($cluster->hear($session, qr/stopped\|The raft worker has failed: out of memory/), 'so does its status');
$cluster->close_session($session);
ok(times_logged($sick, 'out of memory'), 'and its log');
work_on('a member has no memory', others($sick));
sleep(3);    # room for more attempts
my $failed = times_logged($sick, $ended) - $ended_before - 1;
ok($failed >= 1 && $failed <= 1 + (time() - $from) / 30, 'after the worker that was terminated, only one fails in 30 s') or diag("$failed have failed");
system('prlimit', "--pid=$postmaster", '--as=unlimited:') == 0 or die "prlimit failed\n";

# The worker that waits has the limit, too.  Other children may have ended meanwhile.
run_log([ 'prlimit', "--pid=$_", '--as=unlimited:' ]) for split(' ', `pgrep -P $postmaster`);
all_back('there is memory again');

# ---------------------------------------------------------------------------
# A member that is gone is replaced by one that is added
# ---------------------------------------------------------------------------

my ($dead) = $cluster->followers;
$cluster->add_members(1, 4);
$cluster->node($dead)->stop('fast');
my ($through) = grep { $_ != $dead } @all;
$cluster->wait_until("the loss of n$dead", sub {
	$cluster->sql(($cluster->followers)[0], "SELECT state FROM quorum.members WHERE name = 'n$dead'") eq 'disconnected' })
  or die "n$dead is not missed\n";
$cluster->advance_clock(6);
is($cluster->change_members($through, "quorum.member_add('n5', '" . $cluster->peer_conninfo($through, 5) . "')") ne '', 1,
	'a member is added to four of which one is down');
$cluster->stop;
done_testing();

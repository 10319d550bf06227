# Session leases: kept alive while the session lives, revoked when it ends,
# expired when its instance goes or is cut off.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/session_lease.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use List::Util qw(all max sum0);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Elections 'prevent_elections';
use Test::More;
use Time::HiRes 'time';

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

use constant MANY => $ENV{PGQ_SOAK} ? 200 : 50;

my $cluster = QuorumCluster->new('session', proxies => 1,
	conf => "max_connections = @{[ MANY + 30 ]}\npg_quorum.request_timeout = '1h'")->start;
my $leader = prevent_elections($cluster);
my ($one, $other) = $cluster->followers;

# A session on a member that puts a key under its lease; returns the session
# and the lease's id.
sub holder
{
	my ($member, $key, $ttl) = @_;
	my $session = $cluster->session($member);
	$cluster->send_to($session,
		"SELECT 'lease=' || quorum.session_lease('$ttl');\n"
		  . "SELECT 'held=' || (quorum.put('$key', 'held', lease => quorum.session_lease()) > 0);");
	$cluster->hear($session, qr/held=t/) or die("no key $key");
	my ($id) = $session->{out} =~ /lease=(\d+)/;
	return ($session, $id);
}

sub exists_key { my ($key) = @_; return $cluster->sql($leader, "SELECT quorum.count('$key')") }

# How long until a key is gone, in s; undef if it stays.
sub gone_after
{
	my ($key, $from) = @_;
	return undef unless $cluster->wait_until("end of key $key", sub { exists_key($key) eq '0' });
	return time() - $from;
}

# Let time pass, after which these leases of 600 s must be renewed.
sub live_for
{
	my ($seconds, @ids) = @_;
	my $renewed = 'SELECT true' . join('', map { " AND (SELECT remaining > '400s' FROM quorum.lease_ttl($_))" } @ids);
	$cluster->sql($leader, 'SELECT quorum.read_barrier()');
	$cluster->advance_clock($seconds);
	return $cluster->wait_until('a renewal', sub { ($cluster->try_sql($leader, $renewed) // '') eq 't' });
}

sub outlive { my (@ids) = @_; return all { live_for(250, @ids) } 1 .. 3 }

# What lives on, and what ends at once, with a TTL that nothing here waits for.
for my $member ($leader, $one)
{
	my $where = $member == $leader ? 'leader' : 'follower';
	my ($session, $id) = holder($member, 'end', '1h');
	$cluster->send_to($session, "BEGIN; SELECT quorum.session_lease(); ROLLBACK;\nSELECT 'again=' || quorum.session_lease('5s');");
	ok($cluster->hear($session, qr/again=$id$/m), "$where: the session keeps its lease");

	my $from = time();
	$cluster->send_to($session, '\q');
	my $took = gone_after('end', $from);
	ok(defined $took, "$where: the end of the session revokes its lease");
	note(sprintf('revoked after %.2f s', $took // 99));

	($session) = holder($member, 'killed', '1h');
	$from = time();
	$session->{run}->signal('KILL');
	ok(defined gone_after('killed', $from), "$where: so does kill -9 of the client");
	$cluster->close_session($session);

	($session) = holder($member, 'terminated', '1h');
	$from = time();
	$cluster->sql($member,
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE '%terminated%' AND pid <> pg_backend_pid()");
	ok(defined gone_after('terminated', $from), "$where: so does the end of the backend");
	$cluster->close_session($session);

	($session, $id) = holder($member, 'discarded', '1h');
	$cluster->send_to($session, 'DISCARD ALL;');
	ok(defined gone_after('discarded', time()), "$where: so does DISCARD ALL");
	$cluster->send_to($session, "SELECT 'new=' || (quorum.session_lease('600s') <> $id);");
	ok($cluster->hear($session, qr/new=t/), "$where: and the next lease is another one");
	$cluster->send_to($session, "SELECT 'ended=' || quorum.end_session_lease() || quorum.end_session_lease();");
	ok($cluster->hear($session, qr/ended=truefalse/), "$where: a lease is ended once");
	$cluster->close_session($session);
}

# Kept alive for more than its TTL.
my ($kept) = holder($other, 'kept', '600s');
$cluster->send_to($kept, "SELECT 'first=' || quorum.session_lease();");
$cluster->hear($kept, qr/first=\d+/);
my ($kept_id) = $kept->{out} =~ /first=(\d+)/;
ok(outlive($kept_id) && exists_key('kept'), 'a lease of 600 s lives after 750 s');

# The raft worker starts anew: the sessions of its instance notice nothing.
my $worker = $cluster->worker_pid($other, 'pg_quorum raft');
$cluster->sql($other, "SELECT pg_terminate_backend($worker)");
ok($cluster->worker_came_back($other, 'pg_quorum raft', $worker), 'the worker of the instance comes back');
ok(outlive($kept_id) && exists_key('kept'), 'and goes on to renew');

# kill -9 of a backend: PostgreSQL ends all processes of the instance, and
# nobody renews any more.
my ($victim) = holder($one, 'crashed', '600s');
$cluster->send_to($victim, "SELECT 'pid=' || pg_backend_pid();");
$cluster->hear($victim, qr/pid=\d+/);
my ($pid) = $victim->{out} =~ /pid=(\d+)/;
my $from = time();
$worker = $cluster->worker_pid($one, 'pg_quorum raft');
kill('KILL', $pid);
$cluster->worker_came_back($one, 'pg_quorum raft', $worker);
outlive($kept_id);
my $took = gone_after('crashed', $from);
ok(defined $took, sprintf('kill -9 of the backend: expired after %.2f s', $took // 99));
$cluster->close_session($victim);
is(exists_key('kept'), 1, 'a lease of another instance lives on');
$cluster->wait_until('return of the member', sub { defined $cluster->try_sql($one, "SELECT quorum.get('kept')") });

# kill -9 of the postmaster.  A backend that noticed it before the worker could revoke its lease.
$from = time();
($victim) = holder($one, 'postmaster', '600s');
$cluster->send_to($victim, "SELECT 'pid=' || pg_backend_pid();");
$cluster->hear($victim, qr/pid=\d+\n/);
($pid) = $victim->{out} =~ /pid=(\d+)/;
$worker = $cluster->worker_pid($one, 'pg_quorum raft');
$cluster->stop_asleep($one, $pid);
$cluster->kill_postmaster($one);
$cluster->wait_until('the end of its worker', sub { (eval { slurp_file("/proc/$worker/stat") } // '') !~ /\) [^Z] / });
kill('KILL', $pid);
live_for(250, $kept_id) for 1 .. 2;

# The last two seconds pass by themselves.
my $jump = max(0, 98 - (time() - $from));
$cluster->advance_clock($jump);
$from -= 500 + $jump;
$took = gone_after('postmaster', $from);
ok(defined $took, sprintf('kill -9 of the postmaster: expired after %.2f s', $took // 99));
cmp_ok($took // 0, '>=', 600, 'but not before its time');
$cluster->close_session($victim);
$cluster->start_member($one);
$cluster->agreed;

# An instance that is cut off for longer than the TTL loses its leases, and
# its sessions learn it.
my ($cut, $cut_id) = holder($one, 'cut', '600s');
my @rest = grep { $_ != $one } $cluster->members;
$cluster->set_links('cut', $cluster->links_between([$one], \@rest));
$cluster->leader(among => \@rest);
outlive($kept_id);
ok(defined gone_after('cut', time()), 'the lease of an instance that was cut off expires');
$cluster->heal;
$cluster->agreed;
$cluster->send_to($cut, "SELECT 'new=' || (quorum.session_lease('600s') <> $cut_id) || ' id=' || quorum.session_lease();");
ok($cluster->hear($cut, qr/new=t/), 'its session gets another one');
$cluster->send_to($cut, "SELECT 'put=' || (quorum.put('cut', 'again', lease => quorum.session_lease()) > 0);");
ok($cluster->hear($cut, qr/put=t/), 'which holds keys');
ok(outlive($kept_id, $cut->{out} =~ /id=(\d+)/) && exists_key('cut'), 'and is kept alive');
$cluster->close_session($cut);

$cluster->send_to($kept, "SELECT 'last=' || quorum.session_lease();");
ok($cluster->hear($kept, qr/last=$kept_id$/m), 'a session elsewhere has had one lease all the time');
$cluster->close_session($kept);

# Many sessions cost one stream of renewals: the worker logs each.
sub renewals
{
	my ($from) = @_;
	return [ slurp_file($cluster->node($one)->logfile, $from) =~ /renewed the leases of (\d+) sessions/g ];
}

$cluster->wait_until('the end of all leases', sub { $cluster->sql($leader, 'SELECT count(*) FROM quorum.leases') == 0 });
$cluster->sql($one, "ALTER SYSTEM SET log_min_messages = debug1");
$cluster->sql($one, 'SELECT pg_reload_conf()');
my $script = PostgreSQL::Test::Utils::tempdir() . '/sessions.sql';
my $period = 80;    # of the renewals, a third of the TTL
append_to_file($script, "SET pg_quorum.request_timeout = '60s';\n"
	  . "SELECT quorum.put('many/' || :client_id, 'x', lease => quorum.session_lease('@{[ 3 * $period ]}s'));\n\\sleep 1000 s\n");
my $started = time();
my ($out, $err) = ('', '');
my $bench = IPC::Run::start(
	[ 'pgbench', '-n', '-c', MANY, '-t', 1, '-f', $script, '-h', $cluster->node($one)->host, '-p', $cluster->port($one), 'postgres' ],
	'<', \undef, '>', \$out, '2>', \$err, IPC::Run::timeout(1200));
sub many { return $cluster->try_sql($leader, "SELECT quorum.count('many/', prefix => true)") // -1 }
ok($cluster->wait_until('leases of all sessions', sub { many() == MANY }), MANY . ' sessions have leases')
  or diag($err);
$from = time();
my $log = -s $cluster->node($one)->logfile;
my $commit = $cluster->sql($leader, 'SELECT commit_index FROM quorum.status');

# The first renewals become due one by one, as the leases were granted.
my $skipped = 0;
for my $round (1 .. 6)
{
	my $renewed = sum0(@{ renewals($log) });
	my $step = $round == 1 ? max(0, $started + $period - time()) : $period;
	$cluster->advance_clock($step);
	$skipped += $step;
	$cluster->wait_until('renewals', sub {
		sum0(@{ renewals($log) }) >= $renewed + MANY
		  && $cluster->sql($leader, "SELECT extract(epoch FROM min(remaining)) FROM quorum.leases") > 2 * $period });
}
is($cluster->sql($leader, 'SELECT commit_index FROM quorum.status'), $commit, 'renewals leave nothing in the log');
my $renewals = renewals($log);
note("renewals in two TTLs: @$renewals");
cmp_ok(scalar(@$renewals), '>=', 3, 'leases are renewed several times in their TTL');
cmp_ok(sum0(@$renewals), '>=', @$renewals * MANY / 2, 'and together: ' . scalar(@$renewals) . ' messages');

# A message is repeated four times a second while it has no answer.
cmp_ok(scalar(@$renewals), '<=', 2 + 2 * $skipped / $period + 4 * (time() - $from), 'but not more often than needed');
is(many(), MANY, 'all live after several TTLs');
$from = time();
$bench->signal('KILL');
ok($cluster->wait_until('end of all leases', sub { many() == 0 }),
	sprintf('all end with their client (%.2f s)', time() - $from));
$bench->kill_kill(grace => 1);

is($cluster->differences, '', 'all members are equal');
is($cluster->findings,    '', 'all pages are sound');
$cluster->stop;
done_testing();

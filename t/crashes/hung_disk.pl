# A leader whose flushes hang: another member leads soon, and no lease, lock or session key ends.
#
# The hang is made by stopping the processes that flush the WAL.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/hung_disk.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HTTP::Tiny;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use SteadyCluster;
use Test::More;
use Time::HiRes qw(time);

Psql::keep_all_sessions();

use constant TTL => $ENV{FAULT_POINTS} ? 300 : 30;

my $cluster = SteadyCluster->new('hung', gateway => 1, conf => "pg_quorum.request_timeout = '60s'\npg_quorum.stall_timeout = 0")->start;
my $leader = $cluster->leader;
my @others = grep { $_ != $leader } $cluster->members;

# Sessions on healthy members that hold a lock and a key.
my %session;
for my $member (@others)
{
	my $session = $session{$member} = $cluster->session($member);
	$cluster->send_to($session, "SELECT 'lease=' || quorum.session_lease('" . TTL . "s');\n"
		  . "SELECT 'put=' || (quorum.put('session/$member', 'held', lease => quorum.session_lease()) > 0);\n"
		  . "SELECT 'locked=' || (quorum.lock('lock/$member') IS NOT NULL);");
	ok($cluster->hear($session, qr/put=t.*locked=t/s), "a session on n$member holds a key and a lock");
}
# The end of a WAL segment is flushed by whoever reaches it: begin a new one.  A process that is stopped
# while it holds a lock of the WAL would stop all others too: let it go on, and try again.
my @stopped = map { $cluster->worker_pid($leader, $_) } 'pg_quorum flusher', 'walwriter';
my $logged = -s $cluster->node($leader)->logfile;
$cluster->sql($leader, 'SELECT pg_switch_wal()');
my $granted = $cluster->sql($others[0], "SELECT quorum.lease_grant('" . TTL . "s')");
$cluster->sql($others[0], "SELECT quorum.put('leased', 'held', lease => $granted)");
$cluster->sql($leader, 'SELECT quorum.read_barrier()');
my $stopped = $cluster->wait_until('idle processes to stop', sub {
		$cluster->sql($others[0], "SELECT quorum.lease_keepalive($granted)");
		kill('STOP', @stopped);
		$cluster->wait_until('their stop', sub { !grep { slurp_file("/proc/$_/stat") !~ /\) T / } @stopped });
		return 1 if $cluster->sql($leader, 'SELECT count(*) FROM pg_stat_activity WHERE pid IN (' . join(', ', @stopped)
			  . ") AND wait_event_type IN ('Activity', 'Extension')") == @stopped;
		kill('CONT', @stopped);
		return 0;
	});
ok($stopped, 'the processes are stopped');

# Much WAL that nobody flushes makes the raft worker leave its flushes to the flusher.
$cluster->sql($leader, "SELECT count(pg_logical_emit_message(false, 'bulk', repeat('x', 1000000))) FROM generate_series(1, 12)");
my $from = time();
my $put = $cluster->session($leader);
$cluster->send_to($put, "SET pg_quorum.request_timeout = '1h'; SELECT 'put=' || quorum.put('during', '1');");
my $new = $cluster->leader(among => \@others);
note(sprintf('another leader after %.2f s', time() - $from));
isnt($new, $leader, 'another member leads');
ok($cluster->wait_until('the log', sub { slurp_file($cluster->node($leader)->logfile, $logged) =~ /not ended after half an election timeout.*no longer leader/s }),
	'the old one gives way when the flush has taken half an election timeout');
for my $member (@others)
{
	cmp_ok($cluster->sql($member, "SELECT quorum.put('during', '$member')"), '>', 1, "writes go on on n$member");
	is($cluster->sql($member, "SELECT quorum.get('during')"), $member, 'and reads');
}

# The holder of this lease renews it all the time, as a client of etcd does.
# Three TTLs pass, in steps after each of which the sessions renew theirs.
my $renewed = 1;
for (1 .. 9)
{
	$cluster->advance_clock(TTL / 3);
	$cluster->wait_until('renewals', sub {
			$renewed &&= ($cluster->try_sql($others[0], "SELECT quorum.lease_keepalive($granted) IS NOT NULL") // '') eq 't';
			return $cluster->sql($new, 'SELECT bool_and(t.remaining > 0.7 * t.granted) FROM quorum.leases l, quorum.lease_ttl(l.id) t') eq 't';
		}) or $renewed = 0;
	last unless $renewed;
}
ok($renewed, 'a lease is renewed all the time');
is($cluster->sql($new, "SELECT quorum.count('leased')"), 1, 'and keeps its key');
for my $member (@others)
{
	is($cluster->sql($new, "SELECT quorum.get('session/$member')"), 'held', "the session on n$member keeps its key");
	$cluster->send_to($session{$member}, "SELECT 'unlocked=' || quorum.unlock('lock/$member');");
	ok($cluster->hear($session{$member}, qr/unlocked=true/), 'and had its lock until now');
}
like($cluster->sql($leader, "SELECT role || ' ' || reason FROM quorum.status"),
	qr/^follower .*flush/, 'the member with the hung disk says what is the matter');
like(HTTP::Tiny->new->get('http://' . $cluster->endpoint($leader) . '/health')->{content}, qr/false.*flush/, 'so does its health page');

kill('CONT', @stopped);
ok($cluster->wait_until('the member to come back', sub {
		($cluster->try_sql($leader, 'SELECT reason IS NULL AND leader IS NOT NULL FROM quorum.status') // '') eq 't' }),
	'the member comes back by itself');
cmp_ok($cluster->sql($leader, "SELECT quorum.put('after', '1')"), '>', 1, 'and takes writes');
ok($cluster->hear($put, qr/^put=\d+$/m), 'a client there got its answer');
is($cluster->differences, '', 'all members are equal');
like(slurp_file($cluster->node($leader)->logfile), qr/flush.*takes too long/, 'its log tells of it');

$cluster->close_session($_) for values %session, $put;
$cluster->stop;
done_testing();

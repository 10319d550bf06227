# A refusal that comes late: the one who was taken for the leader refused a forwarded
# command, and before the news has come the command has been forwarded to a new leader.  It
# must not be done twice.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/late_refusal.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

# n1 leads, and comes back from a crash as a follower before n2 misses it; n3 is the
# first to miss it, and leads next.
my ($old, $follower, $new) = (1, 2, 3);
my $commands = 1;    # further ones of this size would wait for its end
my $cluster = QuorumCluster->new('refusal', proxies => 1,
	conf => "pg_quorum.election_timeout = '50s'\npg_quorum.heartbeat_interval = '100ms'\npg_quorum.max_request_bytes = '8MB'");
{
	# one of them is quick, so that a first leader is there soon
	my $configure = \&QuorumCluster::configure;
	no warnings 'redefine';
	local *QuorumCluster::configure = sub {
		my ($self, $i) = @_;
		$configure->(@_);
		$self->node($i)->append_conf('postgresql.conf', "pg_quorum.election_timeout = '5s'") if $i == $new;
	};
	# with these timeouts, a second election can take long
	$cluster->start(120);
}
ok($cluster->wait_until('n1 leads', sub {
			my $leader = eval { $cluster->leader } or return 0;
			return 1 if $leader == $old;
			$cluster->try_sql($leader, "SELECT quorum.move_leader('n$old')");
			return 0;
		}, 120), 'n1 leads');
ok($cluster->agreed, 'all know');
my $term = $cluster->sql($follower, 'SELECT term FROM quorum.status');

my $revision = $cluster->sql($follower, 'SELECT quorum.revision()');
my $begun = time();

# However long the restart takes, n3 must not campaign before the commands are under way.
my $held = $cluster->worker_pid($new, 'pg_quorum raft');
kill('STOP', $held);
# Nor must n2 find its link refused, which would show the crash.
$cluster->set_links('freeze', "$follower>$old");
$cluster->stop_immediately($old);
$cluster->start_member($old);
$cluster->wait_until('the raft worker of n1',
	sub { ($cluster->try_sql($old, 'SELECT role FROM quorum.status') // '') eq 'follower' });
$cluster->set_links('pass', "$follower>$old");
# heartbeats of the new leader will be heard; those of n1 are what counts here
ok($cluster->wait_until('n1 talks to n2 again',
		sub { ($cluster->try_sql($old, "SELECT connects > 0 FROM quorum.pg_stat_quorum_peers WHERE name = 'n$follower'") // '') eq 't' }),
	'n1 is back and talks to n2');
ok($cluster->wait_until('n2 talks to n1 again',
		sub { ($cluster->try_sql($follower, "SELECT connects > 2 FROM quorum.pg_stat_quorum_peers WHERE name = 'n$old'") // '') eq 't' }),
	'and n2 to n1');
note(sprintf('%.1f s after the crash', time() - $begun));

# The refusals stay under way; what goes to the next leader takes its time.
$cluster->set_links('freeze', "$old>$follower");
$cluster->set_links('slow', "$follower>$new");
my @sessions;
for my $n (1 .. $commands)
{
	my $session = $cluster->session($follower);
	$cluster->send_to($session, "SET pg_quorum.request_timeout = '60s'; SELECT 'revision', quorum.put('once/$n', repeat('x', 7000000));");
	push @sessions, $session;
}
$cluster->wait_until('the commands', sub { $cluster->sql($follower, 'SELECT proposals_forwarded FROM quorum.pg_stat_quorum') >= $commands })
  or die "the commands are not forwarded\n";
is($cluster->sql($follower, 'SELECT term FROM quorum.status'), $term, 'n2 still takes n1 for the leader');
kill('CONT', $held);
ok($cluster->wait_until('n3 leads', sub { ($cluster->try_sql($follower, "SELECT leader FROM quorum.status WHERE term > $term") // '') eq "n$new" }),
	'n2 follows n3');
# now n2 forwards again, which takes more than a second
sleep(0.2);
$cluster->set_links('pass', "$old>$follower");
for my $session (@sessions)
{
	ok($cluster->hear($session, qr/revision\|\d+/), 'a command is answered');
	$cluster->close_session($session);
}
$cluster->heal;
is($cluster->differences, '', 'all members have the same');
is($cluster->sql($follower, "SELECT count(*), count(DISTINCT key), max(version) FROM quorum.history('once/', prefix => true, since => $revision)"),
	"$commands|$commands|1", 'each command was done once');

$cluster->stop;
done_testing();

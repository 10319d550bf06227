# kill -9 of each worker and of a client backend under load.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/workers.pl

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

# Workers read the messages of n3 themselves, and get those of the others from backends.
my $cluster = QuorumCluster->new('workers', plain => [3])->start;

for my $type ('pg_quorum raft', 'pg_quorum flusher', 'pg_quorum notifier')
{
	for my $where ('leader', 'follower')
	{
		# The roles of the two other workers hardly differ by member.
		next if $where eq 'follower' && $type ne 'pg_quorum raft' && !$ENV{PGQ_SOAK};
		$cluster->under_load(
			"kill -9 of $type on the $where",
			sub {
				my $victim = $where eq 'leader' ? $cluster->leader : ($cluster->followers)[0];
				my $pid = $cluster->kill_worker($victim, $type);
				ok($cluster->worker_came_back($victim, $type, $pid), "$type of the $where came back by itself");
			});
	}
}

$cluster->under_load(
	'kill -9 of a client backend',
	sub {
		my $victim = $cluster->leader;
		my $pid = $cluster->wait_until('a client',
			sub { $cluster->sql($victim, "SELECT pid FROM pg_stat_activity WHERE application_name = 'load' LIMIT 1") }) or die "no client\n";
		my $worker = $cluster->worker_pid($victim, 'pg_quorum raft');
		kill('KILL', $pid);
		$cluster->worker_came_back($victim, 'pg_quorum raft', $worker) or die "the server does not restart\n";
	});

# A polite end of a worker is no crash: nobody else notices.
for my $type ('pg_quorum raft', 'pg_quorum flusher', 'pg_quorum notifier')
{
	my $victim = $cluster->leader;
	my $other = $cluster->sql($victim, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
	my $pid = $cluster->worker_pid($victim, $type);
	$cluster->sql($victim, "SELECT pg_terminate_backend($pid)");
	ok($cluster->worker_came_back($victim, $type, $pid), "$type comes back after pg_terminate_backend");
	is($cluster->sql($victim, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"),
		$other, 'without a restart of the instance');
	$cluster->leader;
	is($cluster->sql($victim, "SELECT quorum.put('after', 'it') > 0"), 't', 'and the member works');
}

# The first restart is at once, but one that ends whenever it begins does not keep the server busy.
{
	my $victim = ($cluster->followers)[0];
	my $from = time();
	my $restarts = grep {
		my $pid = $cluster->worker_pid($victim, 'pg_quorum raft');
		$pid && kill('TERM', $pid) && $cluster->worker_came_back($victim, 'pg_quorum raft', $pid)
	} 1 .. 5;
	is($restarts, 5, 'a worker that ends again and again is started again and again');
	cmp_ok(time() - $from, '>=', 3, 'but not in a circle');
	ok($cluster->wait_until('the member works', sub { ($cluster->try_sql($victim, "SELECT quorum.put('after', 'that') > 0") // '') eq 't' }),
		'and works when it is left alone');
}

# A healthy member refuses to discard its data, also if its worker has just failed.
$cluster->stop;
$cluster = QuorumCluster->new('alone', members => 1)->start;
$cluster->sql(1, "SELECT quorum.put('key', 'value')");
my ($state) = $cluster->sql_error(1, <<'SQL');
SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft';
SELECT quorum.rejoin();
SQL
is($state, '55000', 'rejoin() is refused after a failure of the worker');
is($cluster->sql(1, "SELECT quorum.get('key')"), 'value', 'and the data is still there');

$cluster->stop;
done_testing();

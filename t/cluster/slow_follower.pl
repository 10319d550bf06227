# A follower that pauses keeps its log and its snapshot, and raises no alarm for the others.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/slow_follower.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils 'slurp_file';
use Psql;
use SteadyCluster;
use Test::More;

Psql::keep_all_sessions();

# Every volume has 1 GB free, so the reserve decides on the room.
local $ENV{PGQ_STATFS} = '1048576 4096 1024 1000000 1000000';
local $ENV{LD_PRELOAD} =
  join(' ', $ENV{LD_PRELOAD} // (), abs_path("$FindBin::RealBin/../../test/build/statfs.so"));

my $cluster = SteadyCluster->new('slow_follower', proxies => 1, conf => <<'CONF')->start;
pg_quorum.catchup_entries = 10
pg_quorum.quota_bytes = '40MB'
pg_quorum.request_timeout = '2min'
CONF

sub logged
{
	my ($pattern) = @_;
	return scalar(() = slurp_file($cluster->node(1)->logfile) =~ /$pattern/g);
}

sub snapshots { return logged(qr/LOG: +streaming the state/) }

sub put_keys
{
	my ($prefix, $count, $size) = @_;
	return $cluster->sql(
		1,
		"SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.put('$prefix' || i, repeat('v', $size))) FROM generate_series(1, $count) i"
	);
}

# The healthy follower has removed the history at the end.
sub rewrite_5_mb
{
	put_keys('large/', 10, 500_000);
	return $cluster->sql(2, 'SELECT quorum.compact(quorum.revision(), physical => true)');
}

# Member 3 begins to get a snapshot, which does not fit into the buffers, and stops reading.
sub begin_snapshot
{
	my $end = $cluster->sql(1, 'SELECT max(index) FROM quorum.raft_log');
	$cluster->node(3)->stop;
	$cluster->wait_until(
		'a shorter log',
		sub {
			put_keys('small/', 20, 1);
			return $cluster->sql(1, 'SELECT min(index) FROM quorum.raft_log') > $end + 1;
		});
	$cluster->set_links('slow', '1>3');
	$cluster->start_member(3);
	$cluster->wait_until('the first chunks',
		sub { $cluster->sql(3, 'SELECT bytes_received > 1e6 FROM quorum.pg_stat_quorum') eq 't' });
	return $cluster->set_links('freeze', '1>3');
}

put_keys('large/', 50, 500_000);
$cluster->current_sql(3, 'SELECT 1');

# More appends than may be on their way
$cluster->set_links('freeze', '1>3');
put_keys('small/', 1000, 1);
$cluster->heal;
is($cluster->differences, '', 'a follower that has paused catches up');
is(snapshots(), 0, 'from the log');

begin_snapshot();
rewrite_5_mb() for 1 .. 4;
cmp_ok($cluster->sql(1, 'SELECT size_in_use >> 20 FROM quorum.status'),
	'>=', 40, 'the leader keeps more than its quota for a snapshot');

# TCP would give up on a closed window after ten seconds.
sleep(12);
$cluster->heal;
is($cluster->differences, '', 'a follower that has paused during a snapshot catches up');
is(snapshots(), 1, 'with that snapshot');
is(logged(qr/alarm NOSPACE/), 0, 'neither its sender nor its receiver has raised an alarm');

$cluster->sql(1, "ALTER SYSTEM SET pg_quorum.disk_reserve = '1000MB'; SELECT pg_reload_conf()");
begin_snapshot();
ok( $cluster->wait_until(
		'the end of the snapshot',
		sub { rewrite_5_mb(); return logged(qr/gave up streaming the state/) }),
	'a leader without room gives the snapshot up');
ok( $cluster->wait_until(
		'a smaller store',
		sub { $cluster->sql(1, 'SELECT size_in_use >> 20 FROM quorum.status') < 35 }),
	'and compacts its store');
$cluster->heal;
is($cluster->differences, '', 'the follower catches up later');
is(logged(qr/alarm NOSPACE/), 0, 'still without an alarm');

my ($state) = $cluster->sql_error(
	1,
	"SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('more/' || i, repeat('v', 500000)) FROM generate_series(1, 50) i");
is($state, '53100', 'the quota holds for real growth');

$cluster->stop;
done_testing();

# What a member shows of a disk that is near its reserve: in the diagnosis and the log, and
# beside a quota.
#
# All members see a volume with 200 MB of free space (test/tools/statfs.c), so the reserve decides
# their states.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/low_disks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Alerts 'scrape';
use Cwd 'abs_path';
use Findings 'causes';
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

use constant MB => 2**20;

my $cluster = QuorumCluster->new('low_disks', gateway => 1, conf => <<'CONF');
pg_quorum.catchup_entries = 16
pg_quorum.disk_reserve = '64MB'
pg_quorum.quota_bytes = '1GB'
pg_quorum.request_timeout = '2min'
CONF
$cluster->start;
{
	local $ENV{LD_PRELOAD} =
	  join(' ', $ENV{LD_PRELOAD} // (), abs_path("$FindBin::RealBin/../../test/build/statfs.so"));
	local $ENV{PGQ_STATFS} = '1048576 1024 200 0 0';
	$cluster->node($_)->stop for 1 .. 3;
	$cluster->start_member($_) for 1 .. 3;
}
$cluster->agreed;
$cluster->await_gateways;

sub set_reserve
{
	my ($mb, @members) = @_;
	$cluster->sql($_, "ALTER SYSTEM SET pg_quorum.disk_reserve = $mb; SELECT pg_reload_conf()")
	  for @members;
	for my $i (@members)
	{
		$cluster->wait_until("the reserve of n$i",
			sub { scrape($cluster->endpoint($i))->{pg_quorum_disk_reserve_bytes} == $mb * MB });
	}
	return;
}

sub diagnosis { return $cluster->sql(1, 'SELECT quorum.diagnose()') }
sub reason { return $cluster->sql(1, 'SELECT reason FROM quorum.status') }

sub logs
{
	my ($i, $pattern, $name) = @_;
	return eventually($name, sub { slurp_file($cluster->node($i)->logfile) =~ $pattern });
}

# The limit of the store on n1, and how far the store is from it
sub limit
{
	my $metrics = scrape($cluster->endpoint(1));
	my $limit = $metrics->{etcd_server_quota_backend_bytes};
	return {
		bytes => $limit,
		left => $limit - $metrics->{etcd_mvcc_db_total_size_in_use_in_bytes}
	};
}

# The log's file gets free pages, and this transaction keeps it from shrinking.
my $reader = $cluster->session(1);
$cluster->send_to($reader, "BEGIN; SELECT 'locked', count(*) FROM quorum.raft_log;");
$cluster->hear($reader, qr/locked/);
$cluster->sql(1, <<'SQL');
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.put('large', repeat('x', 1000000))) FROM generate_series(1, 8);
SELECT count(quorum.put('small', '')) FROM generate_series(1, 64)
SQL
$cluster->wait_until('a short log',
	sub { $cluster->sql(1, 'SELECT count(*) FROM quorum.raft_log') < 64 });

unlike(diagnosis(), qr/"disk-low"/, 'with ample room there is no warning');
is(limit()->{bytes}, 1024 * MB, 'and the limit of the store is its quota');

set_reserve(160, 1);
like(causes('disk-low', \&diagnosis)->{text}, qr/has 40 MB left/, 'the warning gives the room');
cmp_ok(abs(limit()->{left} - 40 * MB), '<', MB, 'and so does the limit, in spite of the quota');
like(
	causes('disk-low', \&diagnosis)->{text},
	qr/disk_reserve, which is the cause: it is set to 160 MB/,
	'the setting is named as the cause');
logs(1, qr/short of disk space\n.*200 MB are free, the reserve is 160 MB/, 'the log warns too');

set_reserve(201, 1);
set_reserve(300, 2, 3);
eventually('the others are low', sub { reason() =~ /most members are almost full/ });
unlike(reason(), qr/one of them/, 'on n1, the free pages of the log make up for the reserve');
like(diagnosis(), qr/has 0 MB left/, 'it warns of its own disk all the same');

set_reserve(300, 1);
eventually('then it is low too', sub { reason() =~ /one of them/ });
unlike(diagnosis(), qr/"disk-low"/, 'which replaces the warning');
is(($cluster->sql_error(1, "SELECT quorum.put('a', 'b')"))[0], '53100', 'puts are refused');
is(limit()->{left}, 0, 'and the store is at its limit, in spite of the quota');
like(causes('disk', \&diagnosis)->{text}, qr/cause: it is set to 300 MB/, 'again for the setting');
logs($_, qr/refusing writes/, "n$_ logs the refusal") for 1 .. 3;
$cluster->close_session($reader);

set_reserve(64, 1 .. 3);
logs($_, qr/accepting writes again/, "n$_ logs its end") for 1 .. 3;
logs(1, qr/has enough disk space again/, 'and that of the shortage');

done_testing();

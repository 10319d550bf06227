# A new leader reads all leases from the store before it can renew any.  With many leases it must
# not pause in between: nobody can renew a lease until it has finished.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/many_leases.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

my $cluster = QuorumCluster->new('many_leases', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;

# Ids that a client has chosen so that they collide in a multiplicative hash.  Each of them
# would take longer than the one before.  The leader's table shows collisions by its size: it
# grows until it is nine tenths empty.
my $inverse = '17428512612931826493';    # of 0x9E3779B97F4A7C15
$cluster->sql(1, "SELECT count(quorum.lease_grant(3600, id::bigint))
	FROM (SELECT i * $inverse % 18446744073709551616 AS id FROM generate_series(1, 1800) i) ids WHERE id < 9223372036854775808");
$cluster->sql(1, "SELECT pg_log_backend_memory_contexts(pid) FROM pg_stat_activity WHERE backend_type ~ '^pg_quorum raft'");
my $bytes = $cluster->wait_until('the memory of the leases', sub { (slurp_file($cluster->node(1)->logfile) =~ /pg_quorum leases: (\d+) total/)[0] });
ok($bytes && $bytes < 450_000, 'a client cannot choose ids that collide');
note("$bytes bytes");

my @sessions = map { $cluster->session(1) } 1 .. 8;
$cluster->send_to($_, "SELECT 'granted=' || count(quorum.lease_grant('1 hour')) FROM generate_series(1, 2500);") for @sessions;
my $granted = grep { $cluster->hear($_, qr/granted=2500/) } @sessions;
is($granted, 8, 'twenty thousand leases');
my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('1 hour')");

# The worker wakes up at each heartbeat at the latest.  If it paused after each thousand leases,
# the renewal would time out.
$cluster->node(1)->append_conf('postgresql.conf', "pg_quorum.heartbeat_interval = '10s'\npg_quorum.election_timeout = '50s'");
$cluster->node(1)->restart;
ok($cluster->wait_until('a leader', sub { $cluster->sql(1, 'SELECT role FROM quorum.status') eq 'leader' }), 'a leader');
my $began = time();
my ($rc, $renewed) = $cluster->node(1)->psql('postgres', "SELECT quorum.lease_keepalive($lease)");
note(sprintf('the renewal took %.2f s', time() - $began));
is($renewed, '01:00:00', 'it renews a lease');
is($rc, 0, 'without pauses');

$cluster->stop;
done_testing();

# Entries that the worker proposes in the last round of a turn are in the log as they were
# proposed.  A turn has eight rounds only if there is much to apply, so a fault ends it after one.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/full_turns.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Timeout 'happens_within';

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('turns', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');
append_to_file($cluster->node(1)->data_dir . '/fault.one_round', 'wanted');

# The worker revokes these leases.  Meanwhile, requests use the memory of its turns.
$cluster->sql(1, "SELECT count(quorum.lease_grant('2s')) FROM generate_series(1, 3000)");
happens_within(300, sub {
		$cluster->try_sql(1, "SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.put('key' || i, repeat('x', i * 40))) FROM generate_series(1, 200) i");
		return ($cluster->try_sql(1, 'SELECT count(*) FROM quorum.leases') // '0') eq '0';
	}, first_pause => 0, last_pause => 0);
is($cluster->try_sql(1, 'SELECT count(*) FROM quorum.leases'), '0', 'all leases have expired');
is($cluster->worker_pid(1, 'pg_quorum raft'), $worker, 'the worker has not failed');
ok(!$cluster->node(1)->log_contains(qr/could not decode log entry/), 'all log entries are valid');

$cluster->stop;
done_testing();

# A member whose WAL was reset after a crash, with pages that contradict each other,
# joins again, and all of its pages are sound.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/reset_wal.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

# With few buffers, some pages are written after the last checkpoint, and others are not.  Autovacuum
# would let the reset damage PostgreSQL's own catalogs too.
my $cluster = QuorumCluster->new('reset', plain => [ 1 .. 3 ], conf => "autovacuum = off\nshared_buffers = '1MB'\ncheckpoint_timeout = '1h'\nmax_wal_size = '4GB'\npg_quorum.catchup_entries = 10")->start;
my $change = q{SET pg_quorum.commit_mode = immediate; DO $$ BEGIN
	FOR i IN 1 .. 300 LOOP
		PERFORM quorum.txn(NULL, ARRAY[quorum.op_put('k/' || (random() * 3000)::int, repeat('v', (random() * 3000)::int)),
			quorum.op_delete('k/' || (3001 + (random() * 3000)::int)), quorum.op_put('l/' || i % 100, repeat('w', 9000))], NULL);
		IF i % 60 = 0 THEN PERFORM quorum.compact(quorum.revision() - 1); END IF;
	END LOOP; END $$};
for my $round (1 .. ($ENV{PGQ_SOAK} ? 2 : 1))
{
	my ($member) = $cluster->followers;
	$cluster->sql($member, $change);
	$cluster->sql($member, 'CHECKPOINT');
	$cluster->sql($member, $change);
	$cluster->node($member)->stop('immediate');
	$cluster->node($member)->command_ok([ 'pg_resetwal', '-f', $cluster->node($member)->data_dir ], 'the WAL is reset');
	$cluster->start_member($member);
	# the worker may not even start with these pages
	ok( $cluster->wait_until('quarantine', sub {
				($cluster->try_sql($member, 'SELECT role FROM quorum.status') // '') eq 'quarantined'
				  || slurp_file($cluster->node($member)->logfile) =~ /is corrupted.*is corrupted/s }),
		'the member does not take part');
	is($cluster->sql($member, 'SELECT quorum.rejoin()'), 't', 'it joins again');
	ok( $cluster->wait_until('its vote', sub { ($cluster->try_sql($member, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' }),
		'and gets a vote');
	$cluster->sql($member, $change);
	is($cluster->findings($member), '', 'all of its pages are sound');
	is($cluster->differences, '', 'all members have the same contents');
}
$cluster->stop;
done_testing();

# A test build aborts a worker that blocks on the network, and no worker that only stalls.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/blocking.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

local $ENV{PGQ_FAULTS} = 1;
my $cluster =
  QuorumCluster->new('blocking', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $node = $cluster->node(1);

sub write_with
{
	my ($fault) = @_;
	append_to_file($node->data_dir . '/fault.new', $fault);
	rename($node->data_dir . '/fault.new', $node->data_dir . '/fault.proposed')
	  or die "could not place the fault: $!\n";
	return $cluster->try_sql(1, "SELECT quorum.put('a', 'b') > 0");
}

is(write_with('pause'), 't', 'a worker may stall');
is(write_with('block'), undef, 'but not block');
like(
	slurp_file($node->logfile),
	qr/^TRAP: pg_quorum raft \[\d+\] blocks outside of its wait/m,
	'the log names it');
ok( $cluster->wait_until(
		'the restart', sub { $cluster->try_sql(1, "SELECT quorum.put('a', 'c')") }),
	'the server restarts');
$cluster->stop;

# scripts/test fails every file that leaves this line in a log.
truncate($node->logfile, 0) or die "could not empty the log: $!\n";

done_testing();

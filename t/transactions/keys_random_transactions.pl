# Random concurrent transactions on quorum.keys, with a plain table as the control
# (test/isolation/transactions.py).  They run on three members, in another database and on a proxy.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/keys_random_transactions.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use FaultSeed qw(fault_seed);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $seed = fault_seed();
my $rounds = $ENV{PGQ_ISOLATION_ROUNDS} // ($ENV{PGQ_SOAK} ? 40 : 16);
note("PGQ_FAULT_SEED=$seed");

my $cluster = QuorumCluster->new('transactions', conf => "pg_quorum.request_timeout = '60s'")->start;
my $proxy = $cluster->start_proxy;
$cluster->sql(1, 'CREATE DATABASE second');
$cluster->node(1)->safe_psql('second', 'CREATE EXTENSION pg_quorum');
my @places = ((map { $cluster->conninfo($_) } $cluster->members), $cluster->node(1)->connstr('second'), $proxy->connstr('postgres'));
$cluster->wait_until('the cluster version has guards',
	sub { slurp_file($cluster->node(1)->logfile) =~ /cluster version raised from \d+ to [3-9]/ });

# The table checks only the test itself.
for my $subject ($ENV{PGQ_SOAK} ? 'table' : (), qw(immediate on_commit))
{
	run_program($subject, [ '/usr/bin/python3', "$FindBin::RealBin/../../test/isolation/transactions.py", $seed, $rounds, $subject, @places ]);
}

$proxy->stop;
done_testing();

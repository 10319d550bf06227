# Releases of etcd 3.5 to 3.7 are taken over after a random past.  PGQ_ETCD_PASTS lists the programs
# of scripts/etcd-tools for each past; a comma is an upgrade.
#
# Tier: all
# Needs: etcd, etcd-3.5, etcd-3.5.16, etcd-3.6, etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/takeover_releases.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcd_tool);
use EtcdCheck qw(compare_check);
use EtcdPast qw(check_takeover);
use FaultSeed qw(fault_seed);
use Test::More;

sub program
{
	my ($name) = @_;
	return etcd_tool($name)
	  // plan(skip_all => "no $name: scripts/etcd-tools builds it where there is Go");
}

# takeover_patroni.pl and newer_etcd_dirs.pl take over the newest one too.
my $usual = 'etcd-3.5.16 etcd-3.5,etcd-3.6' . ($ENV{PGQ_SOAK} ? ' etcd' : '');
my @pasts = map {
	[ map { program($_) } split(/,/) ]
} split(' ', $ENV{PGQ_ETCD_PASTS} // $usual);
check_takeover(fault_seed(), @$_) for @pasts;

# "pg_quorum etcd --check" foretells the outcome
for my $past ($ENV{PGQ_SOAK} ? @pasts : $pasts[-1])
{
	compare_check(fault_seed() + $_, $past->[-1]) for $ENV{PGQ_SOAK} ? 0 .. 5 : 0;
}
done_testing();

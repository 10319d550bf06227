# The power of one of three members fails as it notes an unsafe setting, or damage.  It then returns
# with each acknowledged write.  t/lib/Power/Cluster.pm has the cases.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/power/cuts_in_cluster.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Power::Cluster;
use Power::Cuts;
use Test::More;

my $bed = Hosts->new(volatile_disks => 1);
my $host = $bed->add('n3');
my $cuts = Power::Cuts->new($host, start => sub { $host->start_server });
$bed->cluster(3);
$cuts->run(Power::Cluster::cases());

done_testing();

# Two of five machines are silent, the leader's among them, and no call through
# the others fails.  PGQ_FAULT_SECONDS says for how long; "scripts/soak silence"
# takes ten minutes.
#
# Tier: soak
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/long_silence.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HostCluster;
use Test::More;

plan skip_all => 'needs PGQ_SOAK=1' unless $ENV{PGQ_SOAK};

my $bed = Hosts->new;
my $cluster = HostCluster->new($bed, $bed->cluster(5));

$cluster->withstands(
	'silence', 'minority',
	sub { my ($hosts) = @_; $bed->isolate($hosts) },
	sub { $bed->heal },
	seconds => $ENV{PGQ_FAULT_SECONDS} // 5);

done_testing();

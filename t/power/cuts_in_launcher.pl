# The power fails at each rename of "pg_quorum etcd".  The same command line then starts a member that
# serves, and has each acknowledged write.  t/lib/Power/Launcher.pm has the cases.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/power/cuts_in_launcher.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Power::Cuts;
use Power::Launcher;
use Test::More;

my $bed = Hosts->new(volatile_disks => 1);
my $cuts = Power::Cuts->new($bed->add('n1'), start => \&Power::Launcher::start);
$cuts->start;
$cuts->run(Power::Launcher::cases());

done_testing();

# The power fails at each rename and link of the command pg_quorum.  The member then starts, serves,
# and has each acknowledged write.  t/lib/Power/Command.pm has the cases.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/power/cuts_in_command.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Power::Command;
use Power::Cuts;
use Test::More;

my $bed = Hosts->new(volatile_disks => 1);
my $host = $bed->add('n1');
my $cuts = Power::Cuts->new($host, start => sub { $host->pg_quorum('start') });
Power::Command::create($host);
$cuts->run(Power::Command::cases());

done_testing();

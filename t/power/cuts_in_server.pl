# The power fails at each rename and truncation that the server of a single member does.  It then
# starts, serves, and has each acknowledged write.  t/lib/Power/Server.pm has the cases.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/power/cuts_in_server.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Power::Cuts;
use Power::Server;
use Test::More;

my $bed = Hosts->new(volatile_disks => 1);
my $host = $bed->add('n1');
my $cuts = Power::Cuts->new($host, start => sub { $host->start_server });

$host->create;

# The log is then short, so that its file can shrink.
$host->sql('ALTER SYSTEM SET pg_quorum.catchup_entries = 10; SELECT pg_reload_conf()');
$cuts->run(Power::Server::cases());

done_testing();

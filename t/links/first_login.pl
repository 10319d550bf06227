# Another member can be the first to log in after a start.  The cache of the shared catalogs'
# descriptions is not written by then, so the checks of its login cannot use their indexes.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/first_login.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('first', members => 1)->start;

# PostgreSQL removes this file at each start, and writes it at the next login.
my $cache = $cluster->node(1)->data_dir . '/global/pg_internal.init';
unlink($cache) or die "could not remove $cache: $!\n";

my $conninfo = join(' ', $cluster->peer_conninfo(1, 1), $cluster->login(1), 'dbname=postgres');
local $ENV{PGAPPNAME} = 'pg_quorum/n2';
my (undef, $errors) = run_command([ qw(psql -X -c), '', $conninfo ]);
is($errors, '', 'a member logs in without the cache');
ok(-e $cache, 'which is there afterwards');

$cluster->stop;
done_testing();

# A member comes back when all members that it knows have been replaced.  It
# must still learn that it is no member any more.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/replaced_peers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Damage;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('replaced', plain => [ 1 .. 4 ], members => 4, founders => 3)->start;
my $damage = Damage->new($cluster);

sub status { my ($i) = @_; return $cluster->try_sql($i, 'SELECT role, quarantined FROM quorum.status') // '' }

# Each gets a new id, and its old one is never used again.
sub replace_ids
{
	for my $i (@_)
	{
		$damage->lose($i, 'replace');
		$cluster->start_member($i);
		is($damage->bring_back($i, 'rejoin'), '', "n$i is a fresh member");
	}
	return;
}

# Member 4 is removed while it is down, and then the others are replaced.
$cluster->add_members(1, 4);
$cluster->node(4)->stop('fast');
$cluster->remove_member(1, 4);

# Member 1 has the id of a founder, and the others have not.
replace_ids(2, 3);
$damage->lose(1, 'replace');
$cluster->start_member(1);
$cluster->sql(1, $cluster->extension);
ok($cluster->wait_until('quarantine', sub { status(1) =~ /^quarantined\|.*cluster exists already/ }),
	'a member with a new disk learns that its cluster exists');
is($damage->bring_back(1, 'rejoin'), '', 'and joins it');

$cluster->start_member(4);
ok($cluster->wait_until('the removal', sub { status(4) =~ /^removed/ }), 'a removed member learns that it was removed');

is($cluster->differences(1 .. 3), '', 'the members are equal');
$cluster->stop;
done_testing();

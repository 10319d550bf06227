# Two clusters with the same names and the same token never mix, even if an
# address leads from one to the other.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/two_clusters.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Waits 'make_leader';

Psql::keep_all_sessions();

my $left = QuorumCluster->new('left', plain => [ 1 .. 3 ]);
my $right = QuorumCluster->new('right', plain => [ 1 .. 3 ]);

sub keys_of
{
	my ($cluster, $i) = @_;
	return $cluster->sql($i, "SELECT string_agg(key, ' ' ORDER BY key) FROM quorum.range('', prefix => true, serializable => true)");
}

sub healthy
{
	my ($cluster, @among) = @_;
	my @sick;
	$cluster->wait_until('the end of an election',
		sub { !(@sick = grep { $cluster->sql($_, 'SELECT role FROM quorum.status') !~ /^(?:leader|follower)$/ } @among) });
	return join(' ', map { "n$_" } @sick);
}

# While both are being founded, the first two members of the left cluster have
# the address of the right one's third member.
$left->{link}{"$_>3"} = $right->port(3) for 1, 2;
for my $i (3, 1, 2)
{
	$right->make_member($i);
	$left->make_member($i);
}
ok($right->agreed, 'the right cluster has a leader');
$right->sql($_, "SELECT quorum.put('right/$_', 'x')") for 1 .. 3;
is($right->differences, '', 'its members are equal');

# The address is corrected in the configuration, as far as the left cluster was
# not founded with it.
delete $left->{link};
for my $i (1, 2)
{
	$left->node($i)->append_conf('postgresql.conf', "pg_quorum.initial_cluster = '" . $left->initial_cluster($i) . "'");
	$left->node($i)->restart;
}
ok($left->agreed, 'the left cluster has a leader');
$left->sql(1, "SELECT quorum.member_update('n3', '" . $left->peer_conninfo(1, 3) . "')");
$left->sql($_, "SELECT quorum.put('left/$_', 'x')") for 1 .. 3;
is($left->differences, '', 'its members are equal');
is(keys_of($right, $_), 'right/1 right/2 right/3', "n$_ of the right cluster has only its keys") for 1 .. 3;
is(keys_of($left, $_), 'left/1 left/2 left/3', "n$_ of the left cluster has only its keys") for 1 .. 3;
is(healthy($right, 1 .. 3), '', 'nothing is wrong with the right cluster');

# After founding: the left cluster's third member is down, and leadership has
# moved, so that the leader does not know how far that member was.
my $address = $left->peer_conninfo(1, 3);
$left->node(3)->stop('fast');
my ($next) = $left->followers;
make_leader($left, $next);
$left->sql(1, "SELECT quorum.member_update('n3', '" . $right->peer_conninfo(1, 3) . "')");
$left->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('left/' || i, 'x') FROM generate_series(4, 20) i");
ok( $left->wait_until('a refusal',
		sub { grep { slurp_file($left->node($_)->logfile) =~ /could not talk to member "n3": message (?:from another cluster|for another instance)/ } 1, 2 }),
	'the log of the left cluster says that the address is wrong');
$right->sql(3, "SELECT quorum.put('right/4', 'x')");
is($right->differences, '', 'the right cluster is equal still');
is(keys_of($right, 3), 'right/1 right/2 right/3 right/4', 'with only its keys');
is(healthy($right, 1 .. 3), '', 'and in order');
isnt($left->sql($next, "SELECT state FROM quorum.members WHERE name = 'n3'"), 'replicate',
	'the left cluster does not count it as its own');

# The right address again.
$left->sql(1, "SELECT quorum.member_update('n3', '$address')");
$left->node(3)->start;
is($left->differences, '', 'the left cluster is complete again');
is($left->findings . $right->findings, '', 'all pages are sound');

is($right->sql(1, "SELECT count(*) FROM quorum.raft_log WHERE request::text LIKE '%secret%'"), 0,
	'the log does not show the secret by which the members tell the clusters apart');

$_->stop for $left, $right;
done_testing();

# A cluster is founded at the newest cluster version, and never by founders that differ in it.
# A founder that is dead does not keep a cluster of the last release at a lower version.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/founders.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;

my $last = (releases())[-1];
my $majority = 'pg_quorum.founding_quorum = majority';
my $other_release = qr/they were first started with different releases of pg_quorum/;

sub log_of
{
	my ($cluster, $i) = @_;
	return slurp_file($cluster->node($i)->logfile);
}

sub reason_is
{
	my ($cluster, $i, $wanted) = @_;
	return $cluster->wait_until("a reason on n$i",
		sub { ($cluster->try_sql($i, 'SELECT reason FROM quorum.status') // '') =~ $wanted });
}

# Only cluster version 2 allows such a key, and only version 3 revocations.
sub serves_all
{
	my ($cluster, $i) = @_;
	return $cluster->sql($i,
		"SELECT quorum.put(repeat('k', 2500), 'v') <> 0 AND quorum.login_revoke('nobody')") eq 't';
}

sub restart_with
{
	my ($cluster, $i, $release) = @_;
	$cluster->node($i)->stop;
	use_release($cluster->node($i), $release);
	$cluster->start_member($i);
	return;
}

sub await_key
{
	my ($cluster, $i, $key) = @_;
	return $cluster->wait_until("$key on n$i",
		sub { ($cluster->try_sql($i, "SELECT quorum.get('$key')") // '') eq 'v' });
}

# Founders of two releases wait, until the earlier one is upgraded.
{
	my $cluster = QuorumCluster->new('mixed', members => 2);
	use_release($cluster->node(1), $last);
	$cluster->make_member($_) for 1, 2;
	ok(reason_is($cluster, 2, $other_release), 'a founder names the other release');
	ok(reason_is($cluster, 1, qr/not founded yet/), 'the other founds nothing either');

	restart_with($cluster, 1, undef);
	ok(serves_all($cluster, 2), 'after the upgrade they found the cluster');
	unlike(log_of($cluster, $_), qr/cluster version raised/, "n$_ has begun at the newest version")
	  for 1, 2;
	is($cluster->differences, '', 'and the two are equal');
	$cluster->stop;
}

# A founder of the last release comes late to a cluster of this one.
{
	my $cluster = QuorumCluster->new('late');
	use_release($cluster->node(3), $last);
	$cluster->make_member($_, $majority) for 1, 2;
	ok(serves_all($cluster, 1), 'a majority founds a cluster');
	$cluster->sql(1, "SELECT quorum.put('early', 'v')");

	$cluster->make_member(3, $majority);
	ok($cluster->node(3)->wait_for_log(qr/the cluster version is 4, this pg_quorum knows/),
		'a late founder of the last release says that it is too old');
	restart_with($cluster, 3, undef);
	ok(await_key($cluster, 3, 'early'), 'after its upgrade it takes part');
	is($cluster->sql(3, "SELECT quorum.get(repeat('k', 2500))"),
		'v', 'at the version of the others');
	is($cluster->differences, '', 'and all are equal');
	$cluster->stop;
}

# The last release stays at version 2 while its fifth founder is missing.
{
	my $cluster =
	  QuorumCluster->new('dead', members => 6, founders => 5, postgres => $last->{postgres});
	$cluster->make_member($_, $majority) for 1 .. 4;
	$cluster->sql(1, "SELECT quorum.put('early', 'v')");
	my $leader = $cluster->sql(1, 'SELECT leader FROM quorum.status') =~ s/^n//r;
	my ($follower) = grep { $_ != $leader } 1 .. 4;
	like(
		($cluster->sql_error($leader, "SELECT quorum.login_revoke('nobody')"))[1],
		qr/needs cluster version 3/,
		'the last release waits for a dead founder');

	# A learner cannot have the version raised.
	$cluster->change_members($leader,
		"quorum.member_add('n6', '" . $cluster->peer_conninfo($leader, 6) . "', learner => true)");
	$cluster->make_member(6, 'pg_quorum.initial_cluster_state = existing');
	ok(await_key($cluster, 6, 'early'), 'a learner joins');
	restart_with($cluster, 6, undef);
	ok( $cluster->wait_until(
			'a lapse of the learner',
			sub {
				local $ENV{PGOPTIONS} = '-c pg_quorum.require_leader=always';
				return ($cluster->sql_error(6, 'SELECT 1'))[1] =~ /this member has no leader/;
			}),
		'when it is upgraded first, it sends its clients away');
	like(
		$cluster->sql(6, 'SELECT quorum.diagnose()'),
		qr/until a voter is upgraded too/,
		'and says why');

	restart_with($cluster, $follower, undef);
	ok(serves_all($cluster, $follower), 'the first upgraded voter serves its first call');
	ok(serves_all($cluster, $leader), 'and has raised the version for the others');
	ok(await_key($cluster, 6, 'early'), 'and the learner serves again');

	restart_with($cluster, $follower, $last);
	ok(await_key($cluster, $follower, 'early'), 'it can still go back');

	use_release($cluster->node(5), undef);
	$cluster->make_member(5, $majority);
	ok(await_key($cluster, 5, 'early'), 'the missing founder comes with this release');
	is($cluster->differences, '', 'and all are equal');
	$cluster->stop;
}

# A founder of the last release loses its disk, and starts again with this one.
{
	my $cluster = QuorumCluster->new('lost', postgres => $last->{postgres})->start;
	$cluster->sql(1, "SELECT quorum.put('early', 'v')");
	my ($lost) = $cluster->followers;
	restart_with($cluster, $lost, undef);
	$cluster->sql($lost,
		'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum');
	ok(reason_is($cluster, $lost, qr/The cluster exists already/),
		'it does not pass for a late founder');
	$cluster->stop;
}
done_testing();

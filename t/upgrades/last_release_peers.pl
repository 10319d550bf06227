# Members of the last release and of the present tree join each other's cluster, and answer each
# other's questions about row locks and leases.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/last_release_peers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use RowLocker;
use Test::More;
use Waits 'make_leader';

my $release = (releases())[-1];
my $cluster = QuorumCluster->new(
	'peers',
	members => 3,
	founders => 2,
	postgres => $release->{postgres},
	conf => "pg_quorum.request_timeout = '60s'")->start;
$cluster->sql(1, "SELECT quorum.put('$_', '0')") for qw(a b c);

sub upgrade
{
	my ($i) = @_;
	$cluster->node($i)->stop;
	use_release($cluster->node($i), undef);
	$cluster->start_member($i);
	return;
}

# Until n3 has joined, n2 keeps the cluster version at that of the release.
upgrade(1);
make_leader($cluster, 1);
$cluster->change_members(1, "quorum.member_add('n3', '" . $cluster->peer_conninfo(1, 3) . "')");
$cluster->make_member(3, "pg_quorum.initial_cluster_state = existing\n");
ok( $cluster->wait_until(
		'its vote',
		sub { $cluster->sql(1, 'SELECT count(*) FROM quorum.members WHERE NOT is_learner') == 3 }),
	'a member of the release joins a present leader');
upgrade(2);

like(
	($cluster->sql_error(1, "BEGIN; SELECT quorum.put_sequential('q/', ''); COMMIT"))[1],
	qr/cannot wait for the commit until all members are upgraded/,
	'a commit sends no sequential key, which that member would ignore');
like(
	($cluster->sql_error(1, q{SELECT quorum.import('SELECT quorum.export()', replace => true)}))[1],
	qr/cannot keep access and locks until all members are upgraded/,
	'no import goes out with which that member would replace its users and locks');

my %member = (present => 1, released => 3);
my %session = map { $_ => RowLocker->new($cluster, $cluster->conninfo($member{$_})) } keys %member;
my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('3600s')");

for my $pair ([qw(present released)], [qw(released present)])
{
	my ($holder, $other) = @$pair;

	# The first leader grants the locks, and the second takes them over.
	make_leader($cluster, $member{$other});
	$session{$holder}->lock_row('a')->run("SELECT FROM quorum.keys WHERE key = 'b' FOR SHARE");
	for my $leader ($other, $holder, $other)
	{
		make_leader($cluster, $member{$leader});
		is( $session{$other}->run('SELECT key FROM quorum.keys ORDER BY key FOR SHARE SKIP LOCKED'),
			'b c',
			"the $leader member leads: the $other one obeys shared and exclusive locks");
		$session{$holder}->run('SELECT quorum.read_barrier()');
	}
	is($session{$holder}->run('COMMIT'), '', "the $holder member has kept its locks");
	ok($session{$other}->await_free('a'), 'and gives them up');
	is($cluster->sql($member{$holder}, "SELECT quorum.lease_keepalive($lease)"),
		'01:00:00', 'it renews a lease');
}

# Both count the permits of each other's sessions, and agree on which keys wait.
for my $pair ([qw(present released)], [qw(released present)])
{
	my ($holder, $other) = @$pair;
	$session{$holder}->run("SELECT quorum.semaphore_acquire('$holder', 3, 2)");
	my $enter = "SELECT quorum.acquire('$holder', 'w' || n, '1h', 3) > 0";
	is($cluster->sql($member{$other}, "$enter FROM generate_series(1, 2) AS n") =~ s/\s//gr,
		't', "the $other member has one permit beside two of the $holder one");
	my $late = "SELECT quorum.acquire('$holder', 'w#' || gen_random_uuid(), '1h', 3, '50ms')";
	$cluster->try_sql($member{$other}, $late);
	is($cluster->sql($member{$holder}, "SELECT quorum.count('$holder/', prefix => true)"),
		2, 'and a further caller leaves at its timeout');
}

unlike(
	slurp_file($cluster->node($_)->logfile),
	qr/refusing member|invalid message/,
	"n$_ refuses nobody") for $cluster->members;
$cluster->stop;
done_testing();

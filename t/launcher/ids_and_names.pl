# In etcd's place, ids follow from the addresses, and a member can change its name.  A cluster that
# has its ids from the names keeps them.
#
# Tier: all
# Needs: etcd, releases
# Short tier: ci
# Short needs: etcd, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/ids_and_names.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdMembers;
use File::Path 'rmtree';
use Releases;
use Test::More;

my $cluster;
END { undef $cluster }
my ($release) = grep { $_->{name} eq '751f9a5' } releases();

sub prepare
{
	my ($size) = @_;
	$cluster = EtcdMembers->new('etcd', 0);
	$cluster->use_pg_quorum;
	return map { $cluster->enrol(state => 'new') } 1 .. $size;
}

sub start_release
{
	my ($member) = @_;
	local @$cluster{qw(command bin)} =
	  ([ "$release->{source}/cli/pg_quorum", 'etcd' ], "$release->{postgres}/bin");
	return $cluster->start($member);
}

sub ready { $cluster->await_ready($_) for $cluster->running; return $cluster->settle }

sub ids
{
	ready();
	return @{ $cluster->must('kv/range', { key => 'a' })->{header} }{qw(cluster_id member_id)};
}

sub names
{
	ready();
	return
	  join(' ', sort map { $_->{name} } @{ $cluster->must('cluster/member/list', {})->{members} });
}

sub restart
{
	my ($member, @flags) = @_;
	$cluster->stop('TERM', $member);
	return $cluster->start($member, @flags);
}

sub wipe
{
	my ($member) = @_;
	$cluster->stop('TERM', $member);
	rmtree($member->{dir});
	return $cluster->start($member);
}

my ($one, $two) = prepare(2);
$cluster->start($one);
$cluster->start($two, '--initial-cluster', "n2=$two->{peer},unknown=$one->{peer}");
is(names(), 'n1 n2', 'founders need not know the names of each other');
my @ids = ids();
restart($one, qw(--name other));
is(names(), 'n2 other', 'a member takes a new name');
restart($one, qw(--name n2));
is(names(), 'n2 other', 'but not that of another one');
is_deeply([ ids() ], \@ids, 'the ids stay');

SKIP:
{
	skip 'release 1.1.0 is not built for this run', 1 if !$release;
	($one, $two, my $three) = prepare($ENV{PGQ_SOAK} ? 3 : 2);
	start_release($one);
	$cluster->start($two);
	my @old = ids();
	isnt($old[1], $ids[1], 'with a founder of release 1.1, the ids are from the names');
	last if !$three;
	$cluster->start($three);
	is(names(), 'n1 n2 n3', 'also for a founder that comes late');
	restart($one);
	is_deeply([ ids() ], \@old, 'they stay after the upgrade');
	wipe($three);
	is_deeply([ ids() ], \@old, 'and when a first member has lost its disk');
}

if ($ENV{PGQ_SOAK})
{
	$cluster->start($_) for prepare(2);
	isnt((ids())[$_], $ids[$_], 'the same names at other addresses give another id') for 0, 1;

	$cluster->start($_) for prepare(3);
	@ids = ids();
	wipe(($cluster->members)[2]);
	is_deeply([ ids() ], \@ids, 'a first member without its disk rejoins');

	($one, $two) = prepare(2);
	$cluster->start($one);
	$cluster->start($two, '--initial-cluster',
		"n2=$two->{peer},n1=" . $one->{peer} =~ s/127\.0\.0\.1/localhost/r);
	is(names(), 'n1 n2', 'founders may have different addresses for a name');
}

if ($ENV{PGQ_SOAK} && $release)
{
	($one, $two, my $late) = prepare(3);
	$cluster->start($_) for $one, $two;
	@ids = ids();
	start_release($late);
	delete($late->{run})->finish;
	like(
		$cluster->log_of($late),
		qr/^pg_quorum: .*founded already/m,
		'a founder of release 1.1 that comes late ends');
	$cluster->stop('TERM', $two);
	ok(!-e "$two->{dir}/member/snap/db",
		'a stop leaves no snapshot while the cluster can be rolled back');
	$cluster->start($_) for $two, $late;
	is_deeply([ ids() ], \@ids, 'once it is upgraded, that founder takes its place');

	$cluster = EtcdMembers->new('etcd', 1);
	($one) = $cluster->members;
	$cluster->use_pg_quorum;
	for my $start (\&start_release, \&restart, \&start_release)
	{
		@ids = ids();
		my $revision = $cluster->must('kv/put', { key => 'a' })->{header}{revision};
		$cluster->stop('TERM', $one);
		utime($revision, $revision, "$one->{dir}/member/snap/db");
		# the cluster version has risen, so only the launcher can go back, and only without the snapshot
		unlink("$one->{dir}/member/snap/db") if -d "$one->{dir}/member/snap/.touch";
		local $release->{postgres} =
		  $cluster->{bin} ? $cluster->{bin} =~ s{/bin\z}{}r : $release->{postgres};
		$start->($one);
		is_deeply(
			[ ids(), $cluster->must('kv/range', { key => 'a' })->{header}{revision} ],
			[ @ids, $revision ],
			'a directory passes between the releases');
	}
}

done_testing();

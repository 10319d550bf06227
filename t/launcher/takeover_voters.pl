# A takeover finds etcd's voters, and serves nothing without a majority of them.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/takeover_voters.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdMembers;
use MIME::Base64;
use Test::More;

my $cluster;
END { undef $cluster }

# The answer to a read, which an election can put off
sub answer
{
	my (@call) = @_;
	my $answer;
	$cluster->await('an answer', sub { !($answer = $cluster->call(@call))->{code} });
	return $answer;
}

sub value_at
{
	my ($member) = @_;
	return decode_base64(answer($member, 'kv/range', { key => 'a' })->{kvs}[0]{value});
}

sub members_at
{
	my ($member) = @_;
	return [ sort { $a->{ID} cmp $b->{ID} }
		  @{ answer($member, 'cluster/member/list', {})->{members} } ];
}

# --- A member has missed so much that it knows no address of the others

$cluster = EtcdMembers->new('etcd', 3, qw(--snapshot-count 5));
my ($late, $moved, $removed) = $cluster->members;
$cluster->stop('KILL', $late);
$cluster->settle;
$cluster->promote($cluster->add(learner => 1));
$cluster->remove($removed);
$cluster->move($moved);
$cluster->must('kv/put', { key => 'a', value => $_ }) for 1 .. 12, 'last';
my $members = members_at($moved);
$cluster->stop('KILL', $cluster->running);

# as if the crash had come while it was written
truncate((glob("$moved->{dir}/member/snap/*.snap"))[-1], 100)
  or die "could not shorten a .snap file: $!";
$cluster->use_pg_quorum;
$cluster->start($_) for $cluster->members;
$cluster->settle;
for my $member ($cluster->members)
{
	is(value_at($member), 'last', "$member->{name} has the last write");
	is_deeply(members_at($member), $members, 'and the ids and addresses that etcd had');
}

# --- Voters count also if the directory has not seen them run

undef $cluster;
$cluster = EtcdMembers->new('etcd', 1);
my ($first) = $cluster->members;
$cluster->must('kv/put', { key => 'a', value => 'alone' });
$cluster->add(absent => 1);
$cluster->stop('KILL', $first);
$cluster->use_pg_quorum;
$cluster->start($first);
$cluster->await(
	'a decision',
	sub {
		$cluster->log_of($first) =~ /waiting for the data directories|loading the data directory/;
	});
like($cluster->log_of($first), qr/Only 1 of its 2 voters/, 'one voter of two loads nothing');
$cluster->stop('TERM', $first);
$cluster->start($first, '--force-new-cluster');
$cluster->settle;
is(value_at($first), 'alone', 'unless it is forced to');

done_testing();

# A step that follows a failure at once, before any member has noticed it, does not cost the majority.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/members/unnoticed_failure.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();
my $cluster = QuorumCluster->new(
	'unnoticed',
	members => 4,
	founders => 3,
	conf => "pg_quorum.request_timeout = '60s'")->start;

sub await_safe
{
	my ($i, $step, $target) = @_;
	my $query = "SELECT quorum.assess('$step', 'n$target')->>'safe'";
	return $cluster->wait_until("$step is safe for n$target",
		sub { $cluster->sql($i, $query) eq 'true' });
}

# Call the function while a member is silent.  Its connections stay open, as those of a dead machine do.
sub while_frozen
{
	my ($i, $function) = @_;
	my $pid = $cluster->worker_pid($i, 'pg_quorum raft');
	$cluster->stop_asleep($i, $pid);
	$function->();
	kill('CONT', $pid);
	return;
}

for my $case ([qw(leader follower stop)], [qw(follower other destroy)], [qw(follower leader stop)])
{
	my ($asked, $failed, $step) = @$case;
	await_safe($_, 'remove', $_) for 1 .. 3;
	my %member = (leader => $cluster->leader);
	@member{qw(follower other)} = grep { $_ != $member{leader} } 1 .. 3;
	while_frozen(
		$member{$failed},
		sub {
			my $cause = $cluster->sql($member{$asked}, "SELECT quorum.assess('$step')->>'cause'");

			# On a busy machine the two others can lose each other too, so the words vary.
			like(
				$cause,
				qr/no majority/i,
				"$step on the $asked does not count on the silent $failed");
		});
}

await_safe($_, 'add', $_) for 1 .. 3;
$cluster->change_members(1,
	"quorum.member_add('n4', '" . $cluster->peer_conninfo(1, 4) . "', learner => true)");
$cluster->make_member(4, "pg_quorum.initial_cluster_state = existing\n");
$cluster->wait_until('the learner reads', sub { $cluster->try_sql(4, 'SELECT quorum.revision()') });
await_safe(1, 'promote', 4);
while_frozen(
	4,
	sub {
		my ($state) = $cluster->sql_error(1, "SELECT quorum.member_promote('n4')");
		is($state, '55000', 'a silent learner gets no vote');
	});
await_safe(1, 'promote', 4);
$cluster->change_members(1, "quorum.member_promote('n4')");
is($cluster->current_sql(1, 'SELECT count(*) FROM quorum.members WHERE NOT is_learner'),
	4, 'until it answers again');

$cluster->stop;
done_testing();

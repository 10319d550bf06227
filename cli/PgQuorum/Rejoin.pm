# PgQuorum::Rejoin - getting a member back into its cluster, with a fresh copy of the data.
#
# It may be quarantined, removed, or left behind by a recovery.  The extension keeps the old
# data until a leader has taken the member in, so every step here can be repeated.
#
# If its own cluster works beside the other one, all of its members go over, and this one last.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Rejoin.pm

package PgQuorum::Rejoin;

use strict;
use warnings;
use List::Util qw(any first);
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Diagnosis;
use PgQuorum::Discard;
use PgQuorum::Lineage
  qw(names lineage finding are_together are_related lacking_writes former_members members_of_ancestors is_foreign take_along LOST_ACCESS);
use PgQuorum::Lost;
use PgQuorum::Member;
use PgQuorum::Peers;
use PgQuorum::Prefixes;

# How long the cluster has for an election, and to reach the member, in seconds
use constant PATIENCE => 30;

# The members that the extension asks: those in the store, and those in the settings
sub known_members
{
	my ($own) = @_;
	my %initial = $own->{member}->sql('SHOW pg_quorum.initial_cluster') =~ /([\w.-]+)=([^;]+)/g;
	return ($own->members, map { +{ name => $_, conninfo => $initial{$_} } } sort keys %initial);
}

sub is_in { my ($peer) = @_; return $peer->takes_part && $peer->says('leader') }
sub address_of { my ($peer) = @_; return PgQuorum::Address::with_port(@$peer{qw(host port)}) }

# Wait while the peer's judge expects a leader.  An older release does not say.
sub await_election
{
	my ($peer) = @_;
	my $is_over = sub {
		!$peer->takes_part
		  || $peer->says('leader')
		  || $peer->says('diagnosis') && !any { finding($peer, $_) } qw(starting election);
	};
	return $is_over->() || $peer->await(PATIENCE, $is_over);
}

# For each cluster with a leader: that one, or else a follower
sub clusters_among
{
	my (@peers) = @_;
	my @clusters;
	for my $peer (
		sort { ($b->says('role') eq 'leader') <=> ($a->says('role') eq 'leader') }
		grep { is_in($_) } @peers)
	{
		push(@clusters, $peer) if !any { are_together($_, $peer) } @clusters;
	}
	return @clusters;
}

# The member at the address that the operator has given; undef if that decides nothing
sub find_named
{
	my ($own, $named) = @_;
	if (!$named->ask)
	{
		fail(
			"the server at $named->{name} belongs to another cluster, with another authority",
			'Check the address. To discard this member and join that cluster, run "pg_quorum destroy" and "pg_quorum join".'
		) if is_foreign($named);

		# a boot script names a member, which may be down
		my $is_member = any { $named->is_at($_->{conninfo}) } $own->members;
		fail(
			"cannot tell whether this member is in the cluster at $named->{name}: $named->{problem}",
			'Check the address.') if is_in($own) && !$is_member;
		warning($named->{problem});
		return;
	}
	$named->{name} = $named->says('name');
	await_election($named);
	fail("member \"$named->{name}\" is in another cluster, which has no leader",
		'See "pg_quorum doctor" there.')
	  if is_in($own) && !is_in($named) && !are_together($own, $named);
	return is_in($named) ? $named : undef;
}

# Of several clusters, the one that "doctor" would keep
sub choose
{
	my (@clusters) = @_;
	my @staying = grep {
		my $peer = $_;
		my $is_related = any { $_ != $peer && are_related($_, $peer) } @clusters;
		!(     $is_related
			&& $peer->await(PATIENCE, sub { (lineage($peer)->{relative} // {})->{works} })
			&& lineage($peer)->{relative}{stays});
	} @clusters;
	fail(
		'there are several clusters, with the members '
		  . join(' and ', sort map { $_->{name} } @clusters),
		'Name a member of the one to join: "pg_quorum rejoin ADDRESS".') if @staying != 1;
	return $staying[0];
}

# A member of the cluster to join, if the operator has named none
sub find_cluster
{
	my ($own, @others) = @_;
	for my $peer (@others)
	{
		await_election($peer) if !clusters_among($own, @others);
	}
	my @clusters = clusters_among($own, @others);
	return choose(@clusters) if @clusters;
	my $is_shut_out = $own->says('role') ne 'removed' && any { is_foreign($_) } @others;
	return fail(
		join("\n  ",
			'no member with a leader has answered, so there is no cluster to join',
			map { "$_->{name}: " . ($_->{report} ? 'it has no leader' : $_->{problem}) } @others),
		'Start the other members. If they have moved, name one: "pg_quorum rejoin ADDRESS". If most are lost, run "pg_quorum recover".'
		  . ($own->says('role') eq 'removed' ? ' ' . PgQuorum::Member::AFTER_LEAVE : '')
		  . (
			$is_shut_out
			? ' If they work with another authority, run "pg_quorum destroy" and "pg_quorum join".'
			: ''));
}

# A recovery gives a member a new id, and it may have moved since.
sub is_replaced
{
	my ($peer, $known) = @_;
	return 0 if !$known || $known->{state} eq 'awaited' || $known->{id} eq $peer->says('member_id');
	my @former = map { PgQuorum::Peers->at($peer->{member}, $_) }
	  grep { $_->{name} eq $peer->{name} } members_of_ancestors($peer);
	return !any { $_->is_at($known->{conninfo}) } $peer, @former;
}

# Refuse if the member needs no new data, or its place belongs to another instance.
sub check_place
{
	my ($own, $cluster, $known) = @_;
	fail(
		"this member has its place in the cluster, and needs no new data; it does not hear the leader, \"${\ $cluster->says('leader')}\"",
		'See "pg_quorum doctor".')
	  if $known
	  && $known->{id} eq $own->says('member_id')
	  && $own->takes_part
	  && are_together($own, $cluster);
	fail(
		"another instance is member \"$known->{name}\" now, at $known->{conninfo}",
		'Run "pg_quorum destroy" here, and "pg_quorum join" with another name.'
	) if is_replaced($own, $known) && $own->says('role') ne 'joining';
	return;
}

sub describe
{
	my ($own, $cluster) = @_;
	my $revision = $own->says('revision');
	my $is_other = !are_together($own, $cluster);
	my $lacking = lacking_writes($own, $cluster);
	my $has_diverged =
	  any { $_->{name} eq $own->{name} && $_->{state} eq 'diverged' } $cluster->members;
	return (
		"Member \"$own->{name}\" will join the cluster whose leader is \"${\ $cluster->says('leader')}\".",
		'Its data'
		  . ($revision ? " (revision $revision)" : '')
		  . " will be replaced by a copy of the cluster's (revision ${\ $cluster->says('revision')}).",
		$is_other || $has_diverged || $own->{member}->refusal eq 'diverged'
		? 'It may have acknowledged writes that this cluster lacks. ' . LOST_ACCESS
		: (),
		$lacking
		? "$lacking To keep those instead, start the other old members. If they get no leader, run \"pg_quorum recover --force\" here. "
		  . "Then run \"pg_quorum rejoin ${\ address_of($own)}\" on the machine of $cluster->{name}."
		: ());
}

# Make sure that the extension asks a member of this cluster.
sub introduce
{
	my ($own, $cluster) = @_;
	my $member = $own->{member};
	my @others = grep { $_->{name} ne $own->{name} && $_->{state} ne 'awaited' } $cluster->members;
	return if any { $cluster->is_at($_->{conninfo}) } known_members($own);
	my $list = join(';', map { "$_->{name}=$_->{conninfo}" } @others);
	fail('the cluster has a member whose name or address has unusual characters', $list)
	  if $list !~ /\A(?:[\w.-]+=[\w.:%= -]+(?:;|\z))+\z/a;
	$member->stop;
	$member->set_own_settings(
		'pg_quorum.initial_cluster' => $list,
		'pg_quorum.initial_cluster_state' => 'existing');
	$member->start;
	$member->role;
	return;
}

sub finish
{
	my ($own, $is_learner, $cluster) = @_;
	progress('receiving the data');
	# as long as a leader sends it
	sleep(1) while $own->await_leader(PATIENCE) && $own->says('role') eq 'joining';
	fail(
		'the member was taken in, but does not take part',
		$own->says('reason') || 'Repeat this command.') if !is_in($own);
	fail("the member is not in the cluster of \"$cluster->{name}\"", 'See "pg_quorum doctor".')
	  if $cluster && !are_together($own, $cluster);
	summary(
		"Member \"$own->{name}\" has joined the cluster"
		  . (
			  $is_learner ? ' as a learner.'
			: $own->{member}->has_vote ? '.'
			: '. It has no vote yet; see "pg_quorum status".'));
	return;
}

# The member is where it should be.  That is no success while a second cluster works.
sub stay
{
	my ($own, @others) = @_;
	my ($rival) = grep { !are_together($own, $_) && are_related($own, $_) } clusters_among(@others);
	fail(
		"there are two clusters, and this member is in the one that stays; member \"$rival->{name}\" is in the other",
		'Run "pg_quorum rejoin '
		  . address_of($own)
		  . "\" on the machine of $rival->{name}. To give up this cluster instead, run \"pg_quorum rejoin "
		  . address_of($rival)
		  . '" here.') if $rival;
	return say_line((finding($own, 'repaired') // {})->{text}
		  // "Member \"$own->{name}\" takes part in its cluster, and needs no new data.");
}

# Boot scripts call "rejoin --yes", which must not end a cluster of several members that works.
sub refuse_to_choose
{
	my ($own, $cluster, @others) = @_;
	return
		 if !$own->takes_part
	  || $own->members < 2
	  || !any { is_in($_) && are_together($own, $_) } $own, @others;
	return fail(
		"there are two clusters, and both work; member \"$cluster->{name}\" is in the other; nothing was changed",
		'To give up this cluster, run "pg_quorum rejoin '
		  . address_of($cluster)
		  . '" here. To keep it, run "pg_quorum rejoin '
		  . address_of($own)
		  . "\" on the machine of $cluster->{name}.");
}

sub go_over
{
	my ($peer, $cluster) = @_;
	return $peer->call('go_over', lineage($peer)->{uid} // '', $cluster->{conninfo});
}

# Announce the end of this member's cluster, and send its other members over.  Returns a sentence
# for each that runs and has not joined.
sub give_up
{
	my ($own, $option, $cluster, @others) = @_;
	fail('this member has an older version of the extension', 'Run "pg_quorum restart".')
	  if !%{ lineage($own) };
	fail(
		"this member's cluster works, and no recovery is known to connect it with that of \"$cluster->{name}\"",
		'To give it up all the same, add --force.'
	) if !are_related($own, $cluster) && !$option->{force};
	my @listed = grep { $own->record_of($_->{name}) && $_->{name} ne $own->{name} } @others;
	my @fellows = grep { $_->{report} ? are_together($own, $_) : $_->{server} } @listed;
	my @silent =
	  grep { !$_->{server} && $_->is_at($own->record_of($_->{name})->{conninfo}) } @listed;
	PgQuorum::Discard::announce(
		$own->{member},
		$option,
		plan => [
			"There are two clusters. Cluster ${\ $own->says('cluster_id')} will be given up, and its members (${\ names($own, @fellows)}) will join "
			  . "cluster ${\ $cluster->says('cluster_id')}, whose leader is \"${\ $cluster->says('leader')}\" (revision ${\ $cluster->says('revision')}).",
			lacking_writes($own, $cluster),
			'Their data will be replaced by a copy. Their acknowledged writes that the other cluster lacks will be lost. '
			  . LOST_ACCESS,
			@fellows ? "This command keeps a copy only of this member's data." : (),
			'Stop their clients first: who holds a lock there may still act as its holder, and revisions may go back.',
			@silent
			? 'These do not answer, and need "pg_quorum rejoin" when they come back: '
			  . names(@silent) . '.'
			: ()
		]);
	require_unchanged($cluster);

	for my $peer (@fellows)
	{
		$peer->{is_learner} = $peer->says('role') eq 'learner';
		$peer->{problem} //= 'another instance has its name there'
		  if is_replaced($peer, scalar $cluster->record_of($peer->{name}));
	}
	my $revision = $own->says('revision');
	my @left_out = take_along($cluster, sub { go_over($_[0], $cluster) }, @fellows);

	# clients could write until the majority had gone
	PgQuorum::Discard::keep($own->{member})
	  if @fellows && $own->ask && $own->says('revision') ne $revision;
	return @left_out;
}

# While a person thinks, another one may give up the cluster that was to stay.
sub require_unchanged
{
	my ($cluster) = @_;
	my $before = bless({%$cluster}, ref $cluster);
	fail(
		"member \"$cluster->{name}\" has left its cluster, or lost its leader; nothing was changed",
		'Repeat this command.'
	) if !($cluster->await_leader(PATIENCE) && are_together($before, $cluster));
	return;
}

# Returns why the member was not taken in, or undef.
sub ask_to_join
{
	my ($own, $cluster, $is_other) = @_;
	return defined go_over($own, $cluster) ? undef : $own->{problem}
	  if $is_other && %{ lineage($own) };
	introduce($own, $cluster);
	my ($status, $output) = $own->{member}
	  ->execute('SELECT quorum.rejoin(' . ($is_other ? 'any_cluster => true' : '') . ')');
	return $status == 0 ? undef : PgQuorum::Peers::cause($output);
}

# The server refuses while the others need the member's vote, and a leader hands over first.
sub repair
{
	my ($own, $option, $damage) = @_;
	my $member = $own->{member};
	my $is_learner = $own->says('role') eq 'learner';
	my $output;
	PgQuorum::Discard::announce(
		$member, $option,
		plan => [
			"Member \"$own->{name}\" is damaged. Its data will be replaced by a copy of the cluster's."
		]);
	wait_for(
		PATIENCE,
		sub {
			(my $status, $output) = $member->execute('SELECT quorum.rejoin()');
			$status == 0 || !damage_of($own) || PgQuorum::Peers::pause();
		}
	) or fail('the member is still damaged: ' . PgQuorum::Peers::cause($output), $damage->{text});
	return finish($own, $is_learner);
}

sub damage_of
{
	my ($own) = @_;
	return
	  first { $_->{id} eq 'damaged' } @{ PgQuorum::Diagnosis::ask($own->{member})->{findings} };
}

sub rejoin
{
	my ($member, $option, $address) = @_;
	my ($host, $port) = defined $address ? PgQuorum::Address::parse_argument($address) : ();
	my @named =
	  $host
	  ? {
		name => $address,
		conninfo => "host=$host port=" . ($port // PgQuorum::Member::DEFAULT_PORT)
	  }
	  : ();
	$member->start;
	my $own = PgQuorum::Peers->own($member);
	my $cluster = @named ? find_named($own, PgQuorum::Peers->at($member, @named)) : undef;
	# an interrupted command has got this far
	return finish($own, 0, $cluster)
	  if $own->says('role') eq 'joining'
	  && $own->says('cluster_id')
	  && !$own->members
	  && $own->await_leader(PATIENCE);

	my @others = $own->survey(known_members($own), former_members($own), @named);
	# one that has just been started has yet to find its leader
	await_election($own) if any { $_->takes_part && are_together($own, $_) } @others;
	my $is_chosen = $cluster || $option->{force};
	$cluster //= find_cluster($own, @others);
	my $known = $cluster->record_of($own->{name});
	my $has_place =
	  $known && $known->{id} eq $own->says('member_id') && are_together($own, $cluster);
	$own->await($has_place ? PATIENCE : 0, sub { $own->says('leader') || !$own->takes_part });

	# a member whose store is damaged may have no report, or no cluster in it
	my $damage = $own->{report} ? finding($own, 'damaged') : damage_of($own);
	my $is_apart =
	  $own->{report} && !are_together($own, $cluster) && !($damage && !$own->says('cluster_id'));
	return repair($own, $option, $damage)
	  if $damage && $known && !$is_apart && ($own->members || $has_place);
	return stay($own, @others) if is_in($own) && !$is_apart;
	refuse_to_choose($own, $cluster, @others) if $is_apart && !$is_chosen;
	check_place($own, $cluster, $known);

	my $is_other = $is_apart || $own->takes_part;
	my $is_learner = $own->says('role') eq 'learner'
	  || $has_place && $known->{is_learner} && $own->says('role') ne 'joining';
	my @left_out;
	$own->require_current if $is_other;
	if (is_in($own)) { @left_out = give_up($own, $option, $cluster, @others) }
	else
	{
		PgQuorum::Discard::announce($member, $option, plan => [ describe($own, $cluster) ]);
		require_unchanged($cluster);
	}
	say_line($_) for @left_out;

	# the others may have got prefixes while this member was out
	PgQuorum::Prefixes::copy_from($cluster) or PgQuorum::Prefixes::warn_of_unknown($cluster);

	my $former_id = $own->says('member_id');
	progress('asking to join');
	(!$known ? $cluster->readmit($own, $is_learner) : $own->is_at($known->{conninfo})
		  || defined $cluster->call('announce', $known->{id}, $own->{conninfo}))
	  or fail("the cluster does not take this member: $cluster->{problem}", 'It keeps its data.');
	# the plan of an interrupted recovery is about the cluster that it leaves
	remove_file($member->file('recovery')) if $is_apart && -e $member->file('recovery');
	my $problem = ask_to_join($own, $cluster, $is_other);
	fail("the member has not joined: $problem",
		'It keeps its data until the leader has taken it in. See "pg_quorum doctor".')
	  if defined $problem && !($own->ask && $own->says('leader') && are_together($own, $cluster));
	finish($own, $is_learner, $cluster);
	PgQuorum::Lost::note_found($member, $former_id) if !$known;
	exit 1 if @left_out;
	return;
}

1;

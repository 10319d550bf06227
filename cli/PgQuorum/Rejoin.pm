# PgQuorum::Rejoin - getting a member back into its cluster, with a fresh copy of the data.
#
# It may be quarantined, removed, or left behind by a recovery.  The extension keeps the old
# data until a leader has taken the member in, so every step here can be repeated.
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
use PgQuorum::Member;
use PgQuorum::Peers;

# How long the cluster has for an election, and to reach the member, in seconds
use constant PATIENCE => 30;

# The members that the extension asks: those in the store, and those in the settings
sub known_members
{
	my ($own) = @_;
	my %initial = $own->{member}->sql('SHOW pg_quorum.initial_cluster') =~ /([\w.-]+)=([^;]+)/g;
	return ($own->members, map { +{ name => $_, conninfo => $initial{$_} } } sort keys %initial);
}

# The leader of the cluster to join, or else one of its followers
sub find_cluster
{
	my ($own, @known) = @_;
	my @others = $own->survey(@known);
	my @running = grep { $_->takes_part } @others;

	# a majority that runs is about to elect one
	for my $peer (@running)
	{
		last if any { $_->says('leader') } @running;
		my $together = grep { $_->takes_part && $_->says('cluster_id') eq $peer->says('cluster_id') } $own, @running;
		next if 2 * $together <= grep { !$_->{is_learner} } $peer->members;
		$peer->await_leader(PATIENCE);
		last;
	}
	my @led = grep { $_->says('leader') } @running;
	my %clusters = map { ($_->says('cluster_id') => $_->{name}) } @led;
	fail('there are several clusters, with the members ' . join(' and ', sort values %clusters), 'Stop the members of the one that you give up, and repeat this command.')
	  if keys %clusters > 1;
	return (first { $_->says('role') eq 'leader' } @led) // $led[0] // fail(
		join("\n  ", 'no member with a leader has answered, so there is no cluster to join', map { "$_->{name}: " . ($_->{report} ? 'it has no leader' : $_->{problem}) } @others),
		'Start the other members. If they have moved, name one: "pg_quorum rejoin ADDRESS". If most are lost, run "pg_quorum recover".'
		  . ($own->says('role') eq 'removed' ? ' ' . PgQuorum::Member::AFTER_LEAVE : ''));
}

# Refuse if the member needs no new data, or its place belongs to another instance.
sub check_place
{
	my ($own, $cluster, $known) = @_;
	return if !$known || $known->{state} eq 'awaited';
	my $is_same = $known->{id} eq $own->says('member_id');
	fail("this member has its place in the cluster, and needs no new data; it does not hear the leader, \"${\ $cluster->says('leader')}\"", 'See "pg_quorum doctor".')
	  if $is_same && $own->takes_part;
	fail("another instance is member \"$known->{name}\" now, at $known->{conninfo}", 'Run "pg_quorum destroy" here, and "pg_quorum join" with another name.')
	  if !$is_same && !$own->is_at($known->{conninfo}) && $own->says('role') ne 'joining';
	return;
}

sub describe
{
	my ($own, $cluster) = @_;
	my $revision = $own->says('revision');
	my $is_other = $own->says('cluster_id') ne $cluster->says('cluster_id');
	my $has_diverged = any { $_->{name} eq $own->{name} && $_->{state} eq 'diverged' } $cluster->members;
	return (
		"Member \"$own->{name}\" will join the cluster whose leader is \"${\ $cluster->says('leader')}\".",
		'Its data' . ($revision ? " (revision $revision)" : '') . " will be replaced by a copy of the cluster's (revision ${\ $cluster->says('revision')}).",
		$is_other || $has_diverged || $own->says('reason') =~ /lost acknowledged writes/ ?
		  'It may have acknowledged writes that this cluster lacks. To keep them, run "pg_quorum backup FILE" here first.' : ());
}

# Make sure that the extension asks a member of this cluster.
sub introduce
{
	my ($own, $cluster) = @_;
	my $member = $own->{member};
	my @others = grep { $_->{name} ne $own->{name} && $_->{state} ne 'awaited' } $cluster->members;
	return if any { $cluster->is_at($_->{conninfo}) } known_members($own);
	my $list = join(';', map { "$_->{name}=$_->{conninfo}" } @others);
	fail('the cluster has a member whose name or address has unusual characters', $list) if $list !~ /\A(?:[\w.-]+=[\w.:%= -]+(?:;|\z))+\z/a;
	$member->stop;
	$member->set_own_settings('pg_quorum.initial_cluster' => $list, 'pg_quorum.initial_cluster_state' => 'existing');
	$member->start;
	$member->role;
	return;
}

sub is_in { my ($own) = @_; return $own->takes_part && $own->says('leader') }
sub say_is_in { my ($own) = @_; return say_line("Member \"$own->{name}\" takes part in its cluster, and needs no new data.") }

sub finish
{
	my ($own, $is_learner) = @_;
	progress('receiving the data');
	# as long as a leader sends it
	sleep(1) while $own->await_leader(PATIENCE) && $own->says('role') eq 'joining';
	fail('the member was taken in, but does not take part', $own->says('reason') || 'Repeat this command.') if !is_in($own);
	summary("Member \"$own->{name}\" has joined the cluster"
		  . ($is_learner ? ' as a learner.' : $own->{member}->has_vote ? '.' : '. It has no vote yet; see "pg_quorum status".'));
	return;
}

sub rejoin
{
	my ($member, $option, $address) = @_;
	my ($host, $port) = defined $address ? PgQuorum::Address::parse_argument($address) : ();
	$member->start;
	my $own = PgQuorum::Peers->own($member);
	return say_is_in($own) if is_in($own);
	# an interrupted command has got this far
	return finish($own) if $own->says('role') eq 'joining' && $own->says('cluster_id') && !$own->members && $own->await_leader(PATIENCE);

	my $cluster = find_cluster($own, known_members($own),
		$host ? { name => $address, conninfo => "host=$host port=" . ($port // PgQuorum::Member::DEFAULT_PORT) } : ());
	my $known = $cluster->record_of($own->{name});

	# one that has just been started has yet to hear the leader
	my $has_place = $known && $known->{id} eq $own->says('member_id');
	$own->await($has_place ? PATIENCE : 0, sub { $own->says('leader') || !$own->takes_part });
	return say_is_in($own) if is_in($own);
	check_place($own, $cluster, $known);

	# a member whose store is damaged has no report
	my $any_cluster = $own->{report} && ($own->takes_part || $own->says('cluster_id') ne $cluster->says('cluster_id'));
	my $is_learner  = $own->says('role') eq 'learner' || $has_place && $known->{is_learner} && $own->says('role') ne 'joining';
	$own->require_current if $any_cluster;
	plan(describe($own, $cluster));
	confirm($option);

	progress('asking to join');
	introduce($own, $cluster);
	(!$known ? $cluster->readmit($own, $is_learner) : $own->is_at($known->{conninfo}) || defined $cluster->call('announce', $known->{id}, $own->{conninfo}))
	  or fail("the cluster does not take this member: $cluster->{problem}", 'It keeps its data.');
	my ($status, $output) = $member->execute('SELECT quorum.rejoin(' . ($any_cluster ? 'any_cluster => true' : '') . ')');
	fail('the member has not joined: ' . PgQuorum::Peers::cause($output), 'It keeps its data until the leader has taken it in. See "pg_quorum doctor".')
	  if $status != 0 && !($own->ask && $own->says('leader'));
	return finish($own, $is_learner);
}

1;

# PgQuorum::Recover - a new cluster from the newest survivor, when the majority is lost.
#
# The founder forgets the old members.  So the plan is written to the file "recovery" before
# the founding, and a repeated command goes on from there.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Recover.pm

package PgQuorum::Recover;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first uniq);
use PgQuorum::Common;
use PgQuorum::Discard;
use PgQuorum::Judge;
use PgQuorum::Lineage
  qw(names lineage finding are_together descends former_members is_foreign take_along LOST_ACCESS);
use PgQuorum::Peers;

# More revisions than the lost writes can have had; the same number as for "restore --bump"
use constant SKIP => 1_000_000_000;

# How long a leader may outlive its majority, and a survivor take to get its vote, in seconds
use constant PATIENCE => 30;

sub number { my ($peer, $column) = @_; return $peer->says($column) || 0 }

# Raft's order of logs.  Among equals the name decides, so that commands that run on several
# machines at once choose the same.
sub newest_first
{
	my (@peers) = @_;
	my @sorted = sort {
			 number($b, 'last_log_term') <=> number($a, 'last_log_term')
		  || number($b, 'last_log_index') <=> number($a, 'last_log_index')
		  || !finding($b, 'damaged') <=> !finding($a, 'damaged')
		  || $b->takes_part <=> $a->takes_part
		  || $a->{name} cmp $b->{name}
	} @peers;
	return @sorted;
}

sub refuse
{
	my ($option, $cause, $hint) = @_;
	return $option->{force}
	  ? warning($cause)
	  : fail($cause, "$hint To go on all the same, add --force.");
}

# Is the peer in a cluster that has no claim to be continued in the place of this member's?
sub is_left_behind
{
	my ($own, $peer) = @_;
	return 0 if $peer->says('leader');
	my $relative = lineage($own)->{relative};
	return 1 if descends($own, $peer) || $relative && !$relative->{stays} && !descends($peer, $own);

	# without an ancestry, the terms tell
	return ($peer->says('role') eq 'quarantined'
		  || ($own->record_of($peer->{name}) // { state => '' })->{state} eq 'awaited')
	  && number($peer, 'last_log_term') < number($own, 'last_log_term');
}

# The peers that have answered and are in the cluster of this member, which comes first.
# Refuses if one of the others has gone on to a later cluster.
sub of_same_cluster
{
	my ($own, $option, @others) = @_;
	my @answered = grep { $_->{report} } @others;
	# one that asks to join any cluster names none
	my $sample = first { $_->says('cluster_id') } $own, newest_first(@answered);
	my @same;
	for my $peer (@answered)
	{
		if (!$peer->says('cluster_id') || are_together($peer, $sample)) { push(@same, $peer); next }
		next if is_left_behind($own, $peer);
		refuse(
			$option,
			(   descends($own, $peer)
				? "the old cluster still works: member \"$peer->{name}\" is in it"
				: "the cluster was recovered already: member \"$peer->{name}\" is in the new one")
			  . ', and a second recovery would make two clusters',
			$peer->says('leader') ? 'Run "pg_quorum rejoin" here.'
			: 'That has no leader either. Run "pg_quorum recover" there, and then "pg_quorum rejoin" here.'
		);
	}
	return ($own, @same);
}

# A member may not have heard of its removal, and the newest survivor may not have applied it.
sub is_removed
{
	my ($peer, @survivors) = @_;
	my ($informed) = sort { number($b, 'applied_index') <=> number($a, 'applied_index') }
	  grep { $_->members } @survivors;
	return 1 if $peer->says('role') eq 'removed';
	return 0
	  if !$informed
	  || number($informed, 'applied_index') <=
	  (number($peer, 'applied_index') || number($peer, 'last_log_index'));
	my $known = $informed->record_of($peer->{name});
	return !$known || $known->{id} ne $peer->says('member_id') && !$peer->is_at($known->{conninfo});
}

sub voters
{
	my ($peer) = @_;
	return grep { !$_->{is_learner} } $peer->members;
}

# How many of the newest survivor's voters are among these peers
sub count_voters
{
	my ($newest, @peers) = @_;
	my %is_here = map { ($_->says('member_id') => 1) } @peers;
	return scalar grep { $is_here{ $_->{id} } } voters($newest);
}

sub refuse_if_it_works
{
	my ($own, $option, @survivors) = @_;
	my $newest = $survivors[0];
	my @running = grep { $_->takes_part } @survivors;
	my $has_majority = count_voters($newest, @running) > voters($newest) / 2;
	my $led = sub {
		first { $_->says('leader') } @survivors;
	};
	for my $peer (grep { !$has_majority && $_->says('leader') } @survivors)
	{
		$peer->await(PATIENCE, sub { !$peer->says('leader') }) or last;
	}
	fail(
		'the cluster works, and a recovery would make a second one: its leader is member "'
		  . $led->()->says('leader') . '"',
		$own->takes_part
		? 'See "pg_quorum doctor". For a dead member, run "pg_quorum replace NAME".'
		: 'To get this member back into it, run "pg_quorum rejoin".') if $led->();

	# The command's own count stands in for judges that cannot tell yet, and for older releases.
	refuse(
		$option,
		'a majority of the voters runs, so nothing is lost: ' . names(@running),
		'They elect a leader when they reach each other. If they do not, run "pg_quorum doctor" on each.'
	  )
	  if any
	{
		finding($_, 'election') || $has_majority && (finding($_, 'starting') || !%{ lineage($_) })
	} @running;
	PgQuorum::Judge::require_safe($own->{member}, $option, 'new_cluster');
	return;
}

# Each acknowledged write is on a majority.  So none is lost if the missing voters are no
# majority, and cannot have changed who the voters are.  A quarantined member may have forgotten.
sub has_all_writes
{
	my ($newest, @survivors) = @_;
	my $missing = voters($newest) - count_voters($newest, grep { $_->takes_part } @survivors);
	return $missing <= voters($newest) / 2 && ($newest->call('has_pending_change') // '') eq 'f';
}

# The damaged survivors that are newer than all sound ones.  A cluster that one of them founded
# would have no sound copy, and as followers they would lose what only they have.
sub damaged_ahead
{
	my (@survivors) = @_;
	my $sound = first
	{
			 !finding($survivors[$_], 'damaged')
		  && $survivors[$_]->members
		  && number($survivors[$_], 'last_log_index')
	} 0 .. $#survivors;
	return grep { finding($_, 'damaged') } @survivors[ 0 .. ($sound // 0) - 1 ];
}

# Its data counts only if it is the last copy.
sub refuse_if_not_last
{
	my ($option, @others) = @_;
	my @refusal = (
		'this member was removed from its cluster',
		'Run "pg_quorum recover" on one of the members, or "pg_quorum rejoin" here.');
	fail(@refusal) if any { $_->members && $_->says('role') ne 'removed' } @others;
	return refuse($option, @refusal);
}

# Ask the members, and decide.  Returns the plan, and the sentences that describe it.
sub decide
{
	my ($own, $option) = @_;
	$own->ask
	  or fail(
		"this member cannot tell what it has: $own->{problem}",
		'Stop it, and run "pg_quorum recover" on another survivor.');
	my @others = $own->survey($own->members, former_members($own));
	my @survivors =
		$own->says('role') eq 'removed'
	  ? $own
	  : newest_first(of_same_cluster($own, $option, @others));
	my @removed = grep { $_ != $own && is_removed($_, @survivors) } @survivors;
	refuse_if_not_last($option, @others) if is_removed($own, @survivors);
	refuse_if_it_works($own, $option, @survivors);

	# a member without links cannot tell who would refuse it
	for my $peer ($own->takes_part ? () : grep { $own->record_of($_->{name}) && is_foreign($_) }
		@others)
	{
		refuse(
			$option,
			"a server with another authority answers at the address of member \"$peer->{name}\"",
			'Run "pg_quorum doctor" there.');
	}

	# logs have grown if there was a leader
	@survivors = newest_first(
		grep {
			my $peer = $_;
			$peer->{report} && !any { $_ == $peer } @removed
		} @survivors);
	my %is_set_aside = map { ($_->{name} => 1) } damaged_ahead(@survivors);
	@survivors = grep { !$is_set_aside{ $_->{name} } } @survivors;
	my $newest = $survivors[0] // $own;
	if (my $mute =
		first { $_->{server} && !$_->says('role') && ($_->{reason} // '') ne 'store_damaged' }
		@others)
	{
		refuse(
			$option,
			"member \"$mute->{name}\" runs, but does not tell what it has: "
			  . ($mute->{problem} // 'it has not started') =~ s/; run .*//r,
			'Run "pg_quorum recover" there. To go on without its data, run "pg_quorum stop" there, and repeat this command.'
		);
	}
	fail(
		'no member that has answered has any data',
		'Run "pg_quorum recover" on a member that has, or make a cluster from a backup with "pg_quorum create --restore".'
	) if !$newest->members || !number($newest, 'last_log_index');
	$newest->require_current;

	my %is_leaving =
	  map { (sprintf('%016x', $_) => 1) } split(/\n/, $newest->call('pending_removals') // '');
	my @followers = grep {
			 $_ != $newest
		  && !$is_leaving{ $_->says('member_id') }
		  && $_->is_at(($newest->record_of($_->{name}) // {})->{conninfo})
	} @survivors;
	my @missing = grep {
		my $name = $_->{name};
		!any { $_->{name} eq $name } $newest, @followers, @removed
	} grep { !$is_leaving{ $_->{id} } } $newest->members;
	push(@removed,
		grep { $is_leaving{ $_->{id} } && $_->{name} ne $newest->{name} } $newest->members);

	# The missing members may have had a recovery of their own.  So revisions are always skipped,
	# and each founder skips to other ones.
	my $place = grep { $_->{name} le $newest->{name} } $newest->members;
	my $note = sub {
		my ($peer) = @_;
		return { %$peer{qw(name conninfo)},
			map { ($_ => $peer->says($_)) } qw(mark cluster_id role) };
	};
	my %plan = (
		founder => $note->($newest),
		followers => [ map { $note->($_) } @followers ],
		missing => [ map { $_->{name} } @missing ],
		skip => SKIP * ($place || 1),
		has_all => has_all_writes($newest, @survivors) ? 1 : 0);
	return (
		\%plan,
		(map { describe_survivor($_) } @survivors),
		(   map {
				$is_set_aside{ $_->{name} }
				  ? "  $_->{name} has a newer log, but is damaged; it keeps its data"
				  : describe_missing($_, @others)
			} @missing),
		(map { "  $_ was removed, and stays out" } uniq(map { $_->{name} } @removed)),
		describe(\%plan, $own));
}

sub describe_survivor
{
	my ($peer) = @_;
	return "  $peer->{name} has answered: "
	  . (
		  finding($peer, 'damaged') ? 'it is damaged; '
		: $peer->takes_part ? ''
		: 'it is ' . $peer->says('role') . '; ')
	  . (
		number($peer, 'last_log_index')
		? 'its log ends at entry '
		  . $peer->says('last_log_index')
		  . ' of term '
		  . $peer->says('last_log_term')
		: 'it has no log');
}

sub describe_missing
{
	my ($known, @others) = @_;
	my $peer = first { !$_->{report} && $_->is_at($known->{conninfo}) } @others;
	return "  $known->{name} has not answered"
	  . (
		$peer
		? ": $peer->{problem}" =~ s/no member answers at //r
		: ' as this member of this cluster');
}

sub describe
{
	my ($plan, $own) = @_;
	my $unsaved =
	  names(grep { $_->{name} ne $own->{name} } $plan->{founder}, @{ $plan->{followers} });
	my ($founder, $missing, $followers) =
	  ($plan->{founder}{name}, join(', ', @{ $plan->{missing} }), names(@{ $plan->{followers} }));
	return (
		"Member \"$founder\" has the newest data, and will found a new cluster with it.",
		$followers ? "These members will join it, and replace their data by a copy: $followers."
		: (),
		$unsaved
		? "This command keeps a copy only of this member's data. To save that of $unsaved, run \"pg_quorum backup\" there."
		: (),
		$missing
		? "These will be left out: $missing. If they can be started, start them instead. If they still run and are only cut off, "
		  . 'stop them first, or there may be two clusters.'
		: (),
		$plan->{has_all}
		? 'No acknowledged write will be lost, unless the missing members have had a recovery of their own: each majority had one of those that have answered.'
		: "Acknowledged writes that have not reached \"$founder\" will be lost. Whoever has got a lock by such a write may still act as its holder. "
		  . LOST_ACCESS,
		"So that no revision and no token of a lock is given out twice, the revision will rise by $plan->{skip}. "
		  . 'That discards the history of the keys, and watches must read them again.');
}

sub peer_of
{
	my ($own, $note) = @_;
	return $own->is_at($note->{conninfo}) ? $own : PgQuorum::Peers->at($own->{member}, $note);
}

sub has_founded
{
	my ($founder, $plan) = @_;
	return
		 $founder->ask
	  && $founder->says('cluster_id')
	  && $founder->says('cluster_id') ne $plan->{founder}{cluster_id};
}

# The plan of an interrupted command, if its cluster was founded
sub interrupted_plan
{
	my ($own, $file) = @_;
	return if !-e $file;
	my $plan = JSON::PP->new->decode(read_file($file));
	my $founder = peer_of($own, $plan->{founder});
	return $plan if has_founded($founder, $plan) && $founder->await_leader(PATIENCE);
	warning(
		"an interrupted recovery has chosen member \"$founder->{name}\", which may have founded a cluster, and does not answer now"
	) if !$founder->{report};
	return;
}

# Let the other survivors join.  Returns a sentence for each that has not.
sub gather
{
	my ($own, $founder, @notes) = @_;
	my @peers;
	for my $note (@notes)
	{
		my $peer = peer_of($own, $note);
		delete $peer->{problem};
		next if $peer->ask && are_together($peer, $founder);
		$peer->{problem} = 'its log has changed since it was asked'
		  if $peer->says('cluster_id') && $peer->says('mark') ne $note->{mark};
		$peer->{is_learner} = $note->{role} eq 'learner';
		push(@peers, $peer);
	}
	return take_along($founder, sub { $_[0]->call('follow', $_[0]->says('mark')) }, @peers);
}

# It waits for as long as a member receives its data.
sub await_votes
{
	my ($founder, $followers) = @_;
	while (!$founder->await(PATIENCE, sub { voters($founder) > $followers }))
	{
		return 0 if !any { $_->{state} eq 'snapshot' } $founder->members;
	}
	return 1;
}

sub recover
{
	my ($member, $option) = @_;
	my $file = $member->file('recovery');
	$member->start;
	my $own = PgQuorum::Peers->own($member);
	my $plan = interrupted_plan($own, $file);
	my $is_founded = defined $plan;
	plan(
		"An interrupted recovery has founded a cluster on member \"$plan->{founder}{name}\". It will be finished."
	) if $is_founded;
	if (!$is_founded)
	{
		($plan, my @sentences) = decide($own, $option);
		PgQuorum::Discard::announce($member, $option,
			plan => [ 'The cluster has lost its majority.', @sentences ]);
		my $json = JSON::PP->new->canonical;
		# a person takes time to answer
		my $decided = sub {
			my ($of) = @_;
			$json->encode(
				[
					@$of{qw(missing has_all)},
					map { @$_{qw(name mark)} } $of->{founder},
					@{ $of->{followers} }
				]);
		};
		fail('the members have changed since they were asked; nothing was changed',
			'Repeat this command.')
		  if !$option->{yes} && $decided->((decide($own, $option))[0]) ne $decided->($plan);
		write_file($file, $json->encode($plan) . "\n", oct(644));
	}

	my $founder = peer_of($own, $plan->{founder});
	progress("member $founder->{name} founds the cluster");
	my $function =
	  $option->{force} && $founder->ask && %{ lineage($founder) } ? 'found_by_force' : 'found';
	my $problem =
	  $is_founded || defined $founder->call($function, $plan->{founder}{mark}, $plan->{skip})
	  ? 'it does not answer any more'
	  : $founder->{problem};
	has_founded($founder, $plan)
	  or fail("member \"$founder->{name}\" has not founded the cluster: $problem",
		'Repeat this command.');

	my @left_out = gather($own, $founder, @{ $plan->{followers} });
	my @voters = grep { $_->{role} ne 'learner' } @{ $plan->{followers} };
	progress('the members get their votes');
	$founder->await_leader(PATIENCE)
	  or fail("member \"$founder->{name}\" has founded the cluster, but has no leader now",
		'See "pg_quorum doctor".');
	push(@left_out, 'Not all members have their votes yet. See "pg_quorum doctor".')
	  if !@left_out && !await_votes($founder, scalar @voters);
	summary('The cluster works again. Its voters are: ' . names(voters($founder)) . '.');
	say_line(
		"Member \"$_->{name}\" is a learner, as before. \"pg_quorum promote $_->{name}\" gives it a vote."
	) for grep { $_->{role} eq 'learner' } @{ $plan->{followers} };
	say_line($_) for @left_out;
	say_line(
		q{The missing machines still have the authority's key. If none comes back, "pg_quorum renew --authority" shuts them all out.}
	) if @{ $plan->{missing} };
	say_line('If one of '
		  . join(', ', @{ $plan->{missing} })
		  . ' comes back, run "pg_quorum rejoin" there. To add new machines, run "pg_quorum token".'
	) if @{ $plan->{missing} };
	remove_file($file);
	exit 1 if @left_out;
	return;
}

1;

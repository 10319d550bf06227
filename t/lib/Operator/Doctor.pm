# Operator::Doctor - does literally what "pg_quorum doctor" prints, until one healthy cluster is left.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Doctor.pm

package Operator::Doctor;

use strict;
use warnings;
use JSON::XS;
use List::Util qw(all any first none uniq);
use Operator::Rules;

# How often the same advice is followed, and all machines are asked in vain
use constant { ATTEMPTS => 2, IDLE_PASSES => 4 };

sub named_is_gone
{
	my ($world, $finding) = @_;
	return $world->is_gone($finding->{text} =~ /"(\w+)"/);
}

# A member that is damaged or quarantined has lost its vote for good, too.
sub silent_are_gone
{
	my ($world, $finding, $diagnosis) = @_;
	return all { $_->cluster eq $diagnosis->{cluster} } $world->members
	  if $finding->{text} =~ /new cluster is lost/;
	my %is_out = map { ($_->name => 1) }
	  grep { $_->runs && !$_->takes_part && $_->cluster eq $diagnosis->{cluster} } $world->members;
	return
	  all { $_->{reachable} || $is_out{ $_->{name} } || $world->is_gone($_->{name}) }
	  @{ $diagnosis->{members} };
}

# Advice whose text has a condition, and whether that is true
my %CONDITION = (
	'lost-member' => \&named_is_gone,
	'awaited' => \&named_is_gone,
	'lost-majority' => \&silent_are_gone);

sub ask
{
	my ($world, $machine) = @_;
	my ($status, $output, $errors) = $machine->run('pg_quorum doctor --json');
	my $diagnosis =
	  eval { JSON::XS->new->decode($output) } // { sentence => "$output$errors", findings => [] };
	my $text = join(
		"\n",
		$diagnosis->{sentence},
		map {
			(   "$_->{severity} ($_->{id}): $_->{text}",
				$_->{command}
				? "    $_->{command}" . ($_->{run_on} ? "    # on $_->{run_on}" : '')
				: ())
		} @{ $diagnosis->{findings} });
	$world->note(
		$machine->name . "# pg_quorum doctor    (status $status)",
		$text eq ($machine->{report} // '') ? '(as before)' : $text);
	$machine->{report} = $text;
	return { %$diagnosis, status => $status };
}

# A removed member whose machine is shut out cannot rejoin.  Some findings tell it in words to delete
# itself, and so does the "rejoin" that others advise.
sub is_to_be_deleted
{
	my ($world, $machine, $finding) = @_;
	return 0 if !$world->serving || any { $_->record_of($machine->name) } $world->serving;
	return
		 $machine->{is_told_to_go}
	  || $finding->{text} =~ /needs "pg_quorum destroy"/
	  || $finding->{id} eq 'removed' && $machine->{attempts}{ $finding->{command} };
}

# Of two sides with different authorities, a person keeps one that works.
sub give_up_side
{
	my ($world, $asked) = @_;
	my $kept = first { $_->serves } $asked, $world->members or return;
	my $other = first { $_->cluster ne $kept->cluster } $world->members or return;
	return { on => $other, line => 'pg_quorum destroy' };
}

# The command of a sentence "Only if no member ...", if that is so
sub last_resort
{
	my ($world, $finding) = @_;
	my ($condition, $line) = $finding->{text} =~ /Only if no member (.*?), run "(.*?)"/ or return;
	return if any
	{
		$_->cluster
		  && ($condition eq 'is left' ? $_->says('role') ne 'removed' : !$_->runs || $_->takes_part)
	} $world->members;
	return $line;
}

# The call that a finding asks for, if any
sub call_for
{
	my ($world, $asked, $finding, $diagnosis) = @_;
	return if !$asked->has_member;
	return { on => $asked, line => 'pg_quorum destroy' }
	  if is_to_be_deleted($world, $asked, $finding);
	return give_up_side($world, $asked) if $finding->{id} eq 'other-authority';
	return { on => $asked, line => $_ } for last_resort($world, $finding);
	my $condition = $CONDITION{ $finding->{id} };
	my $on = $finding->{run_on} ? $world->machine($finding->{run_on}) : $asked;
	return if $condition && !$condition->($world, $finding, $diagnosis) || !$on || !$on->has_member;
	return { %{ $on->{unfinished} } }
	  if $finding->{id} eq 'interrupted'
	  && $on->{unfinished}
	  && !($finding->{command} && $on->{attempts}{ $on->{unfinished}{line} });

	# A token alone changes nothing, and the doctor of each machine is asked anyway.
	return if !$finding->{command} || $finding->{command} =~ /\Apg_quorum (?:token|doctor)\z/;

	# For "rejoin", ADDRESS is that of a member that works.
	my ($meant) = $finding->{command} =~ /rejoin ADDRESS/ ? $world->serving : $on;
	my $address = ($meant // return)->address;
	return {
		on => $on,
		line => $finding->{command} =~ s/\bADDRESS\b/$address/r =~
		  s{\bURL\b}{https://$address:2379}r
	};
}

# Does a cluster that was recovered from this member's serve where the member looks for a peer?
sub meets_successor
{
	my ($world, $old) = @_;
	my @met = grep { $old->can_log_in($_) } $world->serving;
	return any { $_ eq $old->cluster } map { $world->ledger->ancestors($_->cluster) } @met;
}

# May a cluster get its majority back while another serves?  Only a successor that it meets can stop
# it, and not after both have taken writes (docs/operate/recovery.md#two-clusters).
sub may_return
{
	my ($world, $cluster, $was_rival) = @_;
	return $was_rival || none { meets_successor($world, $_) } $world->serving($cluster);
}

# Run a command that the doctor has advised.  It must not make a second cluster.
sub run_advice
{
	my ($world, $call) = @_;
	my $before = $world->clusters;
	my @dormant = grep { !$world->serving($_) } uniq(map { $_->cluster } $world->members);
	my %was_rival = %{ $world->{rivals} // {} };
	Operator::Rules::run($world, $call);
	my %is_excused = map { ($_ => 1) } grep { may_return($world, $_, $was_rival{$_}) } @dormant;
	my $after = grep { !$is_excused{$_} } $world->clusters;
	return if $after <= ($before || 1);
	return $world->violation('second',
		"the doctor's \"$call->{line}\" on " . $call->{on}->name . ' has made a second cluster');
}

# Follow the first piece of advice or all, in any order.  Returns how many commands were run.
sub follow
{
	my ($world, $dice, $asked, $diagnosis) = @_;
	my $count = 0;
	for my $finding ($dice->shuffled(@{ $diagnosis->{findings} }))
	{
		my $call = call_for($world, $asked, $finding, $diagnosis) // next;
		next if $call->{on}{attempts}{ $call->{line} }++ >= ATTEMPTS;
		run_advice($world, $call);
		$call->{on}{is_told_to_go} = $call->{output} =~ /another authority.*"pg_quorum destroy"/s;

		# What has failed so far may work now.
		if ($call->{status} == 0 && !$call->{on}{successes}{ $call->{line} }++)
		{
			delete $_->{attempts} for $world->machines;
		}
		$count++;
		last if $dice->chance(0.5);
	}
	return $count;
}

# Each cluster says so that can reach another.  With different authorities, only a recovered one knows
# where to look (docs/operate/recovery.md#two-clusters).
sub are_alarmed
{
	my ($world) = @_;
	return 1 if any { $_->finds('other-authority') } $world->serving;
	my @reachable =
	  map { $_->cluster } grep { $_->has_its_address && !$world->is_stranger($_) } $world->serving;
	my @concerned = grep {
		my $own = $_;
		any { $_ ne $own } @reachable
	} $world->clusters;
	return all {
		any { $_->finds('two-clusters') }
		  $world->serving($_)
	} @concerned;
}

sub check_silence
{
	my ($world) = @_;
	return 1 if $world->eventually(sub { $world->clusters < 2 || are_alarmed($world) });
	ask($world, $_) for $world->serving;
	$world->violation('silence', 'two clusters serve and reach each other, and not both say so');
	return 0;
}

# The doctor cannot know that a cluster was made by mistake, or that a machine is not to come back.
sub clear_away
{
	my ($world) = @_;
	Operator::Rules::run($world, { on => $_, line => 'pg_quorum destroy --yes' })
	  for grep { $world->is_stranger($_) || $_->{has_left} } $world->members;
	return;
}

sub is_whole
{
	my ($world) = @_;
	$world->look;
	return $world->clusters == 1
	  && all { $_->serves && $_->members == $world->members && $_->read_keys } $world->members;
}

# Returns whether it has arrived at one healthy cluster.
sub mend
{
	my ($world, $dice) = @_;
	my $idle = 0;
	while ($idle < IDLE_PASSES)
	{
		clear_away($world);
		if (!any { $_->cluster && ($_ != ($world->{damaged} // 0) || $_->runs && $_->read_keys) }
			$world->members)
		{
			$world->note('no sound copy of the data is left');
			return 0;
		}
		check_silence($world) or return 0;
		my ($commands, $complaints) = (0, 0);
		for my $machine ($dice->shuffled($world->members))
		{
			next if !$machine->has_member;
			my $diagnosis = ask($world, $machine);
			$complaints += $diagnosis->{status} != 0;
			$commands += follow($world, $dice, $machine, $diagnosis);
		}
		return 1 if !$commands && !$complaints && is_whole($world);
		sleep(3**$idle) if !$commands && ++$idle < IDLE_PASSES;
	}
	$world->settle;
	$world->violation('healthy', 'the advice of the doctor does not lead to one healthy cluster');
	return 0;
}

1;

# Operator::Volumes::Doctor - follows "pg_quorum doctor" on a site, until the cluster is whole.
#
# Operator::Doctor reads the findings that have a command.  This adds the advice in words for a member
# that has lost its data, also the hint of a "rejoin" that meets another authority.
# --yes stands for the answer to a question.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Doctor.pm

package Operator::Volumes::Doctor;

use strict;
use warnings;
use List::Util qw(any first);
use Operator::Doctor;
use Operator::World;

# How often all machines are asked at most
use constant PASSES => 20;

my $ASKS = qr/\Apg_quorum (?:destroy|recover|rejoin|remove|renew|replace|revoke|stop)\b/;

sub type
{
	my ($world, $member, $line) = @_;
	$line .= ' --yes' if $line =~ $ASKS;
	my ($status, @texts) = $member->run($line);
	my $call = { name => $member->name, line => $line, status => $status, output => "@texts" };
	$world->record($call);
	$member->{hint} = $call->{output} =~ /another authority.*("pg_quorum destroy.*)/s ? $1 : undef;
	$world->accept_recovery($member) if $line =~ /\Apg_quorum recover/;
	$world->accept_authority($member) if $line =~ /\Apg_quorum (?:renew --authority|revoke)/;
	return $call;
}

# "replace" or "token" on a member that works, then "destroy" if that is advised, and "join" on the
# machine.  $advice is the text that is followed.
sub replace
{
	my ($world, $dice, $member, $other, $advice) = @_;
	my $name = $member->name;
	my $invitation =
	  type($world, $other,
		$other->record_of($name) ? "pg_quorum replace $name" : 'pg_quorum token');
	my $token = Operator::World::token_in($invitation->{output}) // return;
	my ($destroy) = "$advice $invitation->{output}" =~ /"(pg_quorum destroy.*?)"/;
	type($world, $member, $destroy) if $destroy;
	$member->lose_data;
	$world->automate($dice, [$member]) if $world->site->asks_others && $dice->chance(0.5);
	my ($line, $status, @texts) = $world->site->join_by_hand($name, $other->name, $token);
	$world->record({ name => $name, line => $line, status => $status, output => "@texts" });
	return;
}

# The text in which the doctor says how to replace this member, or that the machine has none
sub advice_to_join
{
	my ($diagnosis) = @_;
	return $diagnosis->{sentence} if $diagnosis->{sentence} =~ /there is no member/;
	return first { /"pg_quorum replace \w+".*"pg_quorum join/s }
	  map { $_->{text} } @{ $diagnosis->{findings} };
}

# Is the member told to recover beside others that it cannot ask, and have these lost their data?
sub must_recover_alone
{
	my ($world, $asked, $diagnosis) = @_;
	return 0 if any { $_ != $asked && !$world->is_gone($_->name) } $world->machines;
	return
	  any { $_->{text} =~ /stop the members there, and run "pg_quorum recover" here/ }
	  @{ $diagnosis->{findings} };
}

# Follow one piece of advice.  Returns whether there was any.
sub follow
{
	my ($world, $dice, $asked, $diagnosis) = @_;
	my $other = first { $_ != $asked } $dice->shuffled($world->serving);
	my $advice = advice_to_join($diagnosis) // $asked->{hint};
	if (   $other
		&& $world->is_gone($asked->name)
		&& $advice
		&& $asked->{attempts}{join}++ < Operator::Doctor::ATTEMPTS)
	{
		replace($world, $dice, $asked, $other, $advice);
		return 1;
	}
	if (must_recover_alone($world, $asked, $diagnosis)
		&& $asked->{attempts}{alone}++ < Operator::Doctor::ATTEMPTS)
	{
		type($world, $_, 'pg_quorum stop --yes')
		  for grep { $_ != $asked && $_->runs } $world->machines;
		type($world, $asked, 'pg_quorum recover');
		return 1;
	}
	for my $finding (@{ $diagnosis->{findings} })
	{
		my $call = Operator::Doctor::call_for($world, $asked, $finding, $diagnosis) // next;
		next if $call->{on}{attempts}{ $call->{line} }++ >= Operator::Doctor::ATTEMPTS;
		my ($replaced) = $call->{line} =~ /\Apg_quorum replace (\w+)/;
		$replaced
		  ? replace($world, $dice, $world->machine($replaced), $call->{on}, $finding->{text})
		  : type($world, $call->{on}, $call->{line});
		return 1;
	}
	return 0;
}

# What has failed so far may work once another set of members serves.
sub look_for_change
{
	my ($world) = @_;
	$world->look;
	my $serving = join(' ', map { $_->name } $world->serving);
	return if $serving eq ($world->{last_serving} // '');
	$world->{last_serving} = $serving;
	delete $_->{attempts} for $world->machines;
	return;
}

# Returns how many commands were run, and how many doctors have complained.
sub ask_all
{
	my ($world, $dice) = @_;
	my ($commands, $complaints) = (0, 0);
	look_for_change($world);
	for my $member ($dice->shuffled($world->machines))
	{
		my $diagnosis = Operator::Doctor::ask($world, $member);
		$complaints++ if $diagnosis->{status} != 0;
		follow($world, $dice, $member, $diagnosis) or next;
		$commands++;
		look_for_change($world);
	}
	return ($commands, $complaints);
}

sub mend
{
	my ($world, $dice) = @_;
	my $idle = 0;
	delete $_->{attempts} for $world->machines;
	for (1 .. PASSES)
	{
		my ($commands, $complaints) = ask_all($world, $dice);
		next if $commands;
		return if !$complaints && $world->is_whole;
		last if ++$idle > Operator::Doctor::IDLE_PASSES;
		sleep(2**$idle);
	}
	return $world->violation('whole', 'the advice of the doctor does not lead to a whole cluster');
}

1;

# Operator::Volumes::Steps - what happens to machines and their volumes.
#
#   weight   how often it is drawn
#   needs    the optional method of the site that it calls
#   fits     gets the world; can it happen to the member $_?
#   many     it may hit several members at once
#   cause    gets the world, the dice and the members
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Steps.pm

package Operator::Volumes::Steps;

use strict;
use warnings;
use List::Util qw(any head);

sub go_down
{
	my ($world, $dice, $member) = @_;
	return if !$member->is_on;
	my $how = $dice->one_of(qw(shut_down power_cut));
	$world->note('    ' . $member->name . ": $how");
	$world->site->$how($member->name);
	$member->{is_off} = 1;
	$member->{must_run} = 0;
	return;
}

sub boot
{
	my ($world, undef, $member) = @_;
	$world->site->boot($member->name);
	$member->{is_off} = 0;
	$member->{must_run} = $member->is_intact;
	return;
}

sub reboot
{
	my ($world, $dice, @members) = @_;
	go_down($world, $dice, $_) for @members;
	boot($world, $dice, $_) for $dice->shuffled(@members);
	return;
}

sub attach
{
	my ($world, undef, $member) = @_;
	$world->site->attach($member->name, $_) for $member->volumes_away;
	$member->{away} = {};
	return;
}

# Returns the cause of a step: the machines go down, the site's methods are called for one of their
# volumes or for all, and they boot.
sub on_volumes
{
	my (@methods) = @_;
	my $detaches = any { $_ eq 'detach' } @methods;
	my $loses = any { $_ eq 'empty' || $_ eq 'bring_back' } @methods;
	return sub {
		my ($world, $dice, $member) = @_;
		my $site = $world->site;
		my @all = $dice->shuffled($site->volumes($member->name));
		my @volumes = head($dice->one_of(1, 1 + int($dice->fraction * @all), scalar @all), @all);
		go_down($world, $dice, $member);
		for my $volume (@volumes)
		{
			$world->note("    $volume: @methods");
			$site->$_($member->name, $volume) for @methods;
			$member->{away}{$volume} = 1 if $detaches;
			$member->lose_data if $loses && $site->is_needed($volume);
		}
		return boot($world, $dice, $member);
	};
}

sub reinstall
{
	my ($world, $dice, $member) = @_;
	go_down($world, $dice, $member);
	$world->site->reinstall($member->name);
	$member->{is_bare} = 1;
	return boot($world, $dice, $member);
}

sub start_time
{
	my ($member) = @_;
	return $member->sql('SELECT pg_postmaster_start_time()') // '';
}

sub upgrade
{
	my ($world, undef, @members) = @_;
	my @steady = grep { $world->site->outlasts_upgrade && $_->serves } @members;
	my %started = map { ($_->name => start_time($_)) } @steady;
	$world->site->upgrade(map { $_->name } @members);

	# The automation's "restart --if-needed" is right to restart it.
	return if $world->{is_automated};
	$world->violation('upgrade', 'the upgrade has stopped ' . $_->name)
	  for grep { start_time($_) ne $started{ $_->name } } @steady;
	return;
}

sub has_its_volumes { return !$_->volumes_away && !$_->{is_bare} }

# No advice can help once the last copy of the data has gone.
sub can_lose_data
{
	my ($world) = @_;
	my $member = $_;
	return has_its_volumes() && any { $_ != $member && !$_->{has_lost} } $world->machines;
}

our %STEPS = (
	'a volume is late' => { weight => 5, fits => \&has_its_volumes, cause => on_volumes('detach') },
	'a volume is lost' =>
	  { weight => 2, fits => \&can_lose_data, cause => on_volumes(qw(empty detach)) },
	'a volume is replaced' =>
	  { weight => 2, fits => \&can_lose_data, cause => on_volumes('empty') },
	'a volume returns from a backup' =>
	  { weight => 2, fits => \&can_lose_data, cause => on_volumes('bring_back') },
	'a volume moves' => {
		weight => 2,
		needs => 'move',
		fits => \&has_its_volumes,
		cause => on_volumes(qw(detach move))
	},
	'the volumes are mounted' =>
	  { weight => 6, fits => sub { $_->volumes_away }, cause => \&attach },
	'the volumes are backed up' => {
		weight => 1,
		fits => sub { $_->serves },
		cause => sub { $_[0]->site->back_up($_[2]->name) }
	},
	'a reboot' => { weight => 2, many => 1, fits => sub { $_->is_on }, cause => \&reboot },
	'the machine stays off' => { weight => 1, fits => sub { $_->is_on }, cause => \&go_down },
	'the machine boots' => { weight => 4, fits => sub { !$_->is_on }, cause => \&boot },
	'the machine is reinstalled' =>
	  { weight => 2, needs => 'reinstall', fits => sub { $_->is_intact }, cause => \&reinstall },
	'PostgreSQL is upgraded' =>
	  { weight => 2, needs => 'upgrade', many => 1, fits => sub { $_->is_on }, cause => \&upgrade }
);

1;

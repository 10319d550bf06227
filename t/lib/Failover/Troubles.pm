# Failover::Troubles - what may cost the primary: faults, a hasty operator, and the hard drills.
#
# Each gets a healthy site and its dice.  Failover::Doctor mends what it leaves.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Troubles.pm

package Failover::Troubles;

use strict;
use warnings;
use Failover::Page;
use Failover::Routine;

my @HASTY_COMMANDS = (
	'restart', 'stop --yes', 'transfer', 'renew',
	'renew --authority --keep-clients',
	'history 1h --yes',
	'backup hasty');

sub isolate
{
	my ($site, $host) = @_;
	$site->note($host->name . ' is cut off');
	return $site->bed->isolate($host);
}

my @FAULTS = (
	\&isolate,
	sub { $_[0]->cut_power($_[1]) },
	sub { $_[0]->boot($_[1]) },
	sub {
		$_[0]->attempt($_[1], 'systemctl kill --signal KILL "pg_quorum-*"');
	});

# Faults and commands follow each other, before the members have noticed the last.
sub bad_day
{
	my ($site, $dice) = @_;
	for (1 .. $dice->one_of(1, 2, 3))
	{
		my ($victim, $other) = $dice->shuffled(grep { $_->is_on } $site->hosts);
		$dice->one_of(@FAULTS)->($site, $victim);
		my $seconds = $dice->one_of(1, 3, 60);
		my $command = $dice->one_of(@HASTY_COMMANDS);
		$site->attempt($other, "timeout --signal INT $seconds pg_quorum $command") if $other;
		sleep($dice->one_of(0, 0, 40));
	}
	return;
}

sub blackout
{
	my ($site, $dice) = @_;
	$site->cut_power($_) for $dice->shuffled($site->hosts);
	return;
}

# The member's PostgreSQL no longer starts.
sub broken_member
{
	my ($site, $dice) = @_;
	my $host = $dice->one_of($site->hosts);
	$site->type($host, 'pg_quorum stop --yes && rm /etc/pg_quorum/$NAME/data/global/pg_control');
	$host->{has_lost_member} = 1;
	return $site->boot($host);
}

# A member has gone, and the operator repeats "create" on its machine.  That is refused as on the
# page, and also without naming the others.  Then the operator insists.
sub second_create
{
	my ($site, $dice) = @_;
	my $host = $dice->one_of($site->hosts);
	my $others = join(',', map { $_->address } $site->others($host));
	my ($create) = Failover::Page::commands('Make the members');
	$site->type($host, 'pg_quorum destroy --yes');
	my $alone = $create->{line} =~ s/--others \S+//r;
	for my $line ("$alone --others $others", $alone)
	{
		my ($status) = $site->attempt($host, $line);
		$site->wrong('repeat', '"create" has made a second cluster') if $status == 0;
	}
	$site->type($host, "$alone --force");
	$host->{has_lost_member} = 1;
	return;
}

sub lost_first_machine
{
	my ($site, $dice) = @_;
	return Failover::Routine::replace_machine($site, $dice, ($site->hosts)[0]);
}

sub lost_majority
{
	my ($site, $dice) = @_;
	my ($survivor, @lost) = $dice->shuffled($site->hosts);
	$site->cut_power($_) for @lost;
	sleep($dice->one_of(0, 40));
	Failover::Page::follow($site, 'A majority is lost', roles => [ $survivor, @lost ]);
	$site->await_primary;
	$site->reinstall($_) for @lost;
	return $site->run_playbook if $site->{has_playbook};
	Failover::Routine::add_by_page($site, $_, $survivor, 1) for @lost;
	return;
}

# By name: the weight and the function
our %TROUBLES = (
	bad_day => [ 6, \&bad_day ],
	blackout => [ 2, \&blackout ],
	broken_member => [ 1, \&broken_member ],
	second_create => [ 1, \&second_create ],
	lost_first_machine => [ 1, \&lost_first_machine ],
	lost_majority => [ 1, \&lost_majority ]);

1;

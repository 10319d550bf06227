# Operator::Commands - the commands that the operator draws, and what each promises with status 0.
#
#   weight    how often it is drawn
#   fits      would a person think of it on this machine?  The default is that the machine serves.
#   draw      gets the world, the call and the dice; returns the arguments, or undef if there are none to draw
#   forced    the options that force it
#   holds     gets the world and the call; is the state true that was asked for?
#   then      gets the same after status 0, and notes what later steps need
#
# $_ is the machine.  A call has "cluster" and "findings", which that had before, and "argument",
# the last word that is no option.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Commands.pm

package Operator::Commands;

use strict;
use warnings;
use List::Util qw(all any first none);
use Operator::Access;
use Operator::World;

# No host of the bed has it.
use constant NOWHERE => Hosts::Network::ipv4(99);

# Mostly one that passes the test, else any, or a name that nobody has
sub some_member
{
	my ($call, $dice, $test) = @_;
	my @all = $call->{on}->members;
	my @meant = grep { !$_->{is_self} && $test->() } @all;
	return $dice->one_of(map { $_->{name} }
		  @meant && $dice->chance(0.7) ? @meant : (@all, { name => 'n9' }));
}

sub draw_silent
{
	my (undef, $call, $dice) = @_;
	return some_member($call, $dice, sub { !$_->{reachable} });
}

sub draw_join
{
	my ($world, $call, $dice) = @_;
	my @others = grep { $_ != $call->{on} } $world->serving;
	my $other = $dice->one_of(@others) // return;
	$call->{token} = Operator::World::token_in(($other->host->run('pg_quorum token'))[1]) // return;
	$call->{wanted} = $other->cluster;
	chop($call->{token}) if $dice->chance(0.1);
	return
		$world->options_for($call->{on})
	  . ($dice->chance(0.2) ? ' --learner ' : ' ')
	  . ($dice->chance(0.1) ? NOWHERE : $other->address);
}

# Before a join is repeated, its cluster may have been recovered.
sub is_wanted
{
	my ($world, $call, $cluster) = @_;
	return List::Util::any { $_ eq $call->{wanted} } $cluster, $world->ledger->ancestors($cluster);
}

sub is_unlisted
{
	my ($world, $call, $name) = @_;
	return none { $_->record_of($name // $call->{argument}) } $world->serving($call->{cluster});
}

# If a removed member had the name, that one is meant, and its successor stays.
sub is_shut_out
{
	my ($world, $call) = @_;
	return $call->{output} =~ /has joined later, and stays/ || is_unlisted($world, $call);
}

sub has_role
{
	my ($call, $role) = @_;
	return ($call->{on}->record_of($call->{argument}) // { role => '' })->{role} =~ $role;
}

sub backup_of
{
	my ($world, $call) = @_;
	return first { $_->{file} eq $call->{argument} } @{ $world->{backups} };
}

sub is_restored
{
	my ($world, $call) = @_;
	my $backup = backup_of($world, $call) // return 0;
	return $call->{on}->serves && all { $call->{on}{held}{$_} } keys %{ $backup->{keys} };
}

sub admits_nobody
{
	my ($world, $call) = @_;
	return none { scalar Operator::Access::ways_in($world, $call->{on}, $_) } @{ $world->{roles} };
}

# What a person means by an amount of history
my %RETENTION = ('2h' => '2h', '7d' => '7d', 'all' => 'all', '1M' => '31d');

our %COMMANDS = (
	create => {
		weight => 5,
		fits => sub { !$_->has_member },
		draw => sub { $_[0]->options_for($_) },
		holds => sub { $_->serves }
	},
	join => {
		weight => 6,
		fits => sub { !$_->has_member || $_[0]->is_stranger($_) },
		draw => \&draw_join,
		holds => sub {
			$_->serves && is_wanted(@_, $_->cluster)
			  || $_[1]{cluster} && $_[1]{output} =~ /warning: .*\Q$_[1]{argument}\E:/;
		}
	},
	start =>
	  { weight => 3, fits => sub { $_->has_member && !$_->runs }, holds => sub { $_->runs } },
	stop => { weight => 2, forced => ['--yes'], holds => sub { !$_->runs } },
	restart => { weight => 2, holds => sub { $_->runs } },
	renew => {
		weight => 2,
		draw => sub { $_[2]->one_of('', '--authority --keep-clients') },
		holds => sub { $_->runs }
	},
	leave => {
		weight => 2,
		holds => sub { !$_->runs && is_unlisted(@_, $_->name) },
		then => sub { $_->{has_left} = 1 }
	},
	remove =>
	  { weight => 3, draw => \&draw_silent, forced => [qw(--yes --force)], holds => \&is_unlisted },
	replace => { weight => 2, draw => \&draw_silent, forced => ['--yes'], holds => \&is_unlisted },
	destroy => {
		weight => 2,
		fits => sub { $_->has_member },
		forced => ['--yes'],
		holds => sub { !$_->has_member }
	},
	rejoin => {
		weight => 3,
		fits => sub { $_->has_member && !$_->serves },
		forced => ['--yes'],
		holds => sub { $_->serves && $_->read_keys }
	},
	recover => {
		weight => 12,
		fits => sub { $_->runs && !$_->serves },
		forced => ['--yes'],
		holds => sub { $_->serves }
	},
	move => {
		weight => 7,
		draw =>
		  sub { '--address ' . $_[2]->one_of($_->address, $_->host->dns_name, NOWHERE, NOWHERE) },
		holds => sub { $_->host->member->{address} eq $_[1]{argument} }
	},
	transfer => {
		weight => 1,
		draw => sub {
			some_member(@_[ 1, 2 ], sub { $_->{role} eq 'follower' });
		},
		holds => sub {
			any { ($_->{leader} // '') eq $_[1]{argument} } @{ $_->says('leader_changes') || [] };
		}
	},
	promote => {
		weight => 4,
		fits => sub { $_->serves && $_->members > $_->voters },
		draw => sub {
			some_member(@_[ 1, 2 ], sub { $_->{role} eq 'learner' });
		},
		holds => sub { has_role($_[1], qr/leader|follower/) }
	},
	backup => {
		weight => 3,
		draw => sub { $_[1]{keys} = $_->{held}; "$_[0]{files}/backup" . ++$_[0]{names} },
		forced => ['--stale'],
		holds => sub { -s $_[1]{argument} && ($_[1]{line} =~ /--stale/ || $_->says('leader')) },
		then => sub { push(@{ $_[0]{backups} }, { file => $_[1]{argument}, keys => $_[1]{keys} }) }
	},
	restore => {
		weight => 6,
		fits => sub { $_->serves && @{ $_[0]{backups} } },
		draw => sub {
			($_[2]->chance(0.8) ? '--replace ' : '')
			  . ($_[2]->one_of(map { $_->{file} } @{ $_[0]{backups} }) // '/etc/hostname');
		},
		forced => [ '--yes', '--everything', '--everything --yes' ],
		holds => \&is_restored
	},
	history => {
		weight => 1,
		draw => sub { $_[2]->one_of(sort keys %RETENTION) },
		holds => sub {
			($_->sql('SELECT quorum.retention()') // '') eq
			  ($RETENTION{ $_[1]{argument} } // $_[1]{argument});
		}
	},
	serve => {
		weight => 1,
		draw => sub { 'https://' . $_[2]->one_of($_->address, $_->address, NOWHERE) . ':2379' },
		holds => sub {
			$_->runs && ($_->sql('SHOW pg_quorum.listen_client_urls') // '') eq $_[1]{argument};
		}
	},
	'role --certificate' => {
		weight => 3,
		draw => sub { 'app' . ++$_[0]{names} },
		then => sub { Operator::Access::equip($_[0], $_, $_[1]{argument}) },
		holds => sub { Operator::Access::ways_in($_[0], $_, $_[1]{argument}) }
	},
	'revoke --member' =>
	  { weight => 1, draw => sub { $_[2]->one_of($_[0]->machines)->name }, holds => \&is_shut_out },
	'renew --authority' => {
		weight => 1,
		holds => sub { $_[1]{line} =~ /--keep-clients/ ? $_->runs : admits_nobody(@_) }
	},
	revoke => {
		weight => 4,
		fits => sub { $_->serves && @{ $_[0]{roles} } },
		draw => sub { $_[2]->one_of(@{ $_[0]{roles} }) },
		forced => ['--yes'],
		then => sub { $_[0]->ledger->drop($_->cluster, $_[1]{argument}) }
	},
	'role --drop' => {
		weight => 6,
		fits => sub { $_->serves && @{ $_[0]{roles} } },
		draw => sub { $_[2]->one_of(@{ $_[0]{roles} }) // 'nobody' },
		forced => ['--yes'],
		then => sub {
			$_[0]->ledger->drop($_->cluster, $_[1]{argument}) if $_[1]{output} !~ /has no role/;
		}
	});

# The entry for a command line, also for one that the doctor has printed
sub entry_of
{
	my ($line) = @_;
	return $COMMANDS{ (first { $line =~ /\Apg_quorum \Q$_\E(?: |\z)/ } reverse sort keys %COMMANDS)
		  // '' } // {};
}

1;

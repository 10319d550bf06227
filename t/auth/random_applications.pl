# An application is one name with one set of rights, through any door.  This draws applications and
# changes of their access, beside outages, replacements, restores and failovers of a proxy.  After
# each step, SQL, the proxy, gRPC and HTTP must agree with a model, for old credentials too.
#
# The kinds of the first steps are fixed, and only their details are drawn.  With PGQ_SOAK, a hundred
# more are drawn freely.  The run ends after a step that fails.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/random_applications.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Applications::Changes;
use Applications::Events;
use Applications::Judge;
use Applications::Model;
use Applications::Proxy;
use Applications::Site;
use Applications::Stock;
use Dice;
use FaultSeed 'fault_seed';
use FaultSteps;
use Test::More;

my @NAMES = qw(ann bob cy);

# The kinds of steps, with their weights
my %CHANGES = (
	privileges => 3,
	prefix => 2,
	alter_prefix => 3,
	statement => 2,
	password => 1,
	to_certificate => 1,
	files => 2,
	new_files => 1,
	rotation => 3,
	logout => 1,
	revoke => 2,
	drop => 3,
	crash => 2,
	proxy => 3);
my %EVENTS = (
	outage => 4,
	replacement => 1,
	backup => 1,
	restore_keys => 1,
	restore_everything => 2,
	reopening => 1,
	failover => 1);
my %WEIGHT = (%CHANGES, %EVENTS);

# The backup is early, so that much has changed at the restore.
my @first_steps = map { [split] } (
	'make_role ann',
	'make_client bob',
	'backup',
	'proxy ann',
	'rotation ann',
	'alter_prefix ann',
	'alter_prefix bob',
	'crash bob',
	'reopening',
	'to_certificate bob',
	'new_files bob',
	'statement',
	'replacement',
	'failover',
	'rotation ann',
	'revoke ann',
	'restore_everything');

note('seed ' . fault_seed());
my $site = Applications::Site->new;
my $model = Applications::Model->new;
my %world = (
	site => $site,
	model => $model,
	stock => Applications::Stock->new($site),
	proxy => Applications::Proxy->new($site->new_path),
	backups => []);
my $judge = Applications::Judge->new(%world);
my $count = 0;

# A name that is free is made first, with "role" or with "client".
sub change
{
	my ($kind, $step) = @_;
	my ($dice, $name) = @$step{qw(dice name)};
	change($dice->weighted(make_role => 2, make_client => 1), $step)
	  if !$model->application($name) && $CHANGES{$kind};
	$judge->hold_connections($dice, $name);
	Applications::Changes->can($kind)->($step);
	$judge->check_connections;
	$judge->give_out_tokens($dice, $name);
	$judge->check($dice, $name, $site->running);
	$judge->check_thoroughly($dice, $name);
	$judge->check_proxy($dice) if ($world{proxy}->credential // { name => '' })->{name} eq $name;
	return;
}

sub event
{
	my ($kind, $step) = @_;
	my $login = $world{proxy}->credential;
	change(proxy => $step) if $kind eq 'failover' && (!$login || $login->{has_ended});
	$judge->check($step->{dice}, undef, Applications::Events->can($kind)->($step));
	return $judge->check_proxy($step->{dice});
}

sub take_step
{
	my ($kind, $name) = @_;
	my $dice = Dice->new(fault_seed(), 'step', ++$count);
	$kind //= $dice->weighted(%WEIGHT);
	$name //= $dice->one_of(@NAMES);
	note("step $count: $kind");
	my $step = { %world, dice => $dice, name => $name, member => $dice->one_of($site->running) };
	return $EVENTS{$kind} ? event($kind, $step) : change($kind, $step);
}

my $steps = FaultSteps->new(@first_steps + ($ENV{PGQ_SOAK} ? 100 : 0));
take_step(@{ shift(@first_steps) // [] }) while Test::More->builder->is_passing && $steps->take;

if ($ENV{PGQ_SOAK} && Test::More->builder->is_passing)
{
	$site->start($_) for $site->down;
	$judge->check_credential($_, $site->running) for $model->credentials;
}

done_testing();

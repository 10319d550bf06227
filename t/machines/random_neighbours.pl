# No application starves another.  A seed draws a greedy application, narrow links and a limit of the
# processor (bench/README.md).  Beside it, no call of a modest application fails, it loses no lock, and
# the lock of a dead holder gets free.  What the greedy one is refused is safe to repeat, and not carried out.
#
# Tier: all
# Needs: hosts, pressure-client
# Short tier: ci
# Short needs: hosts, pressure-client
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/random_neighbours.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../bench/lib";
use Bench::Pressure::Draw;
use Bench::Pressure::Group;
use Bench::Pressure::Neighbours;
use Bench::Pressure::Side;
use ClientPrograms;
use Hosts;
use List::Util 'pairs';
use Rounds;
use Test::More;

# The load outlasts the members' request timeout and the default TTL, and goes on until the modest
# application is served.  The other two times only end what would never end.
my %PACE = (time => 12, ttl => 10, limit => 60, timeout => 60);

# With the weight of one process, a member beside other tests needs longer for one write of 5,000 keys
# than a request may take.
my %GROUP = (%{ +Bench::Pressure::Neighbours::GROUP }, weight => 8);

# The figures that must be 0
my @ORACLES = (
	'calls that failed',
	'locks lost',
	'applications that starved',
	'greedy writes that failed in doubt',
	'refused writes that were carried out');

sub judge
{
	my ($drawn, $logs) = @_;
	my $side = Bench::Pressure::Side->start(Hosts->new(logs => $logs),
		'pg_quorum', \%GROUP, clients => "$program_folder/clients/pressure/client");
	my @figures = Bench::Pressure::Neighbours::play($side, $drawn, %PACE);
	my %figure = @figures;
	print "WRONG ($_): $figure{$_}\n" for grep { $figure{$_} ne '0' } @ORACLES;
	for my $host ($side->cluster->hosts)
	{
		print "WRONG (no process crashes): $_\n"
		  for $host->server_log =~ /(.*(?:by signal|PANIC).*)/g;
		$host->save_log;
	}
	print $side->errors, map { "$_->[0]: $_->[1]\n" } pairs @figures;
	return;
}

sub play
{
	my ($seed, $logs) = @_;
	my $drawn = Bench::Pressure::Draw::draw($seed);
	print Bench::Pressure::Draw::in_words($drawn), "\n";
	my $has_ended = eval { judge($drawn, $logs); 1 };
	print "WRONG (the test): $@\n" if !$has_ended;
	Bench::Pressure::Group::remove_all();
	return;
}

my $obstacle = missing('clients/pressure') // Hosts::obstacle()
  // Bench::Pressure::Group::obstacle('cpu');
plan(skip_all => $obstacle) if $obstacle;

# One seed of each kind.  They have all cores, since a busy machine limits these anyway.
Rounds::play_all(\&play, 1, $ENV{PGQ_SHORT} ? 39 : (48, 43, 50, 39, 28, 35));
done_testing();

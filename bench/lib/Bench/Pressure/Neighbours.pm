# Bench::Pressure::Neighbours - the rows in which a modest application runs beside a greedy one.
# t/machines/random_neighbours.pl plays them too.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Neighbours.pm

package Bench::Pressure::Neighbours;

use strict;
use warnings;
use Bench::Pressure::Draw;
use List::Util qw(all pairkeys sum0);
use Timeout 'happens_within';

use constant GROUP => { controller => 'cpu' };

# The goal permits so many times the p99 at rest.
use constant SLOWDOWN => 5;

# In seconds:
#   time      the least length of the load
#   limit     its greatest length, and that of the wait until calls are normal
#   timeout   of the modest application's calls
#   ttl       of its locks
my %PACE = (time => 4, limit => 7, timeout => 5, ttl => 3);

sub rows
{
	return map { ($_ => row($_)) } Bench::Pressure::Draw::kinds();
}

sub row
{
	my ($kind) = @_;
	my $draw = sub {
		my ($seed) = @_;
		return Bench::Pressure::Draw::draw(Bench::Pressure::Draw::seed_of($kind, $seed));
	};
	return {
		group => GROUP,
		cluster => 'shared',
		drawn => sub { Bench::Pressure::Draw::in_words($draw->(@_)) },
		measure => sub {
			my ($seed, @sides) = @_;
			return map { [ play($_, $draw->($seed), %PACE) ] } @sides;
		}
	};
}

sub set_limits
{
	my ($members, $cores, $megabits, @narrow) = @_;
	$_->group->limit_cores($cores) for @$members;
	$_->limit_bandwidth($megabits) for @$members[@narrow];
	return;
}

# Returns the jobs of tools/pressure, when they are ready and the members are at rest.
sub start_clients
{
	my ($side, $drawn, $members, %pace) = @_;
	my $access = sub {
		my ($name, $host) = @_;
		return $side->access($host, $drawn->{has_names} ? $name : undef);
	};
	my ($greedy_host, $modest_host) = @$members[ @$drawn{qw(greedy_at modest_at)} ];
	my %greedy = $access->('greedy', $greedy_host);
	delete $greedy{sql} if !$drawn->{uses_sql};
	$greedy{habit} = [ map { "@$_{qw(kind clients size shape)}" } @{ $drawn->{habits} } ];
	my $greedy = $side->client($greedy_host, 'greedy', %greedy);

	my %times = map { ($_ => "$pace{$_}s") } keys %pace;
	my $modest = $side->client($modest_host, 'modest', $access->('modest', $modest_host), %times);
	$side->await_rest;
	my @holders = map { $side->client($_, 'holder', $access->('modest', $_), %times) } @$members;
	return ($greedy, $modest, @holders);
}

# Let the load run until both applications have got what they wait for, or until the limit.  Returns
# how many of them have not.
sub run_load
{
	my ($side, $limit, @jobs) = @_;
	my $is_served = sub { my ($job) = @_; return $job->output =~ /^served$/m };
	$_->send_line('load') for @jobs;
	happens_within(
		$limit,
		sub {
			all { $is_served->($_) } @jobs;
		},
		first_pause => 0.1,
		last_pause => 0.1);
	my $starved = grep { !$is_served->($_) } @jobs;
	$_->send_line('stop') for @jobs;
	return $starved;
}

# The goal's bound for each interface, from the figures of the clients
sub bounds
{
	my ($drawn, %figure) = @_;
	my $is_in_the_way = grep { $_ == 0 } @{ $drawn->{narrow} };
	my $on_link =
	  $is_in_the_way ? 8 * $figure{'largest write, bytes'} / $drawn->{megabits} / 1000 : 0;
	my @bounds;
	for my $door (grep { $figure{"$_, p99 at rest, ms"} } qw(API SQL))
	{
		my $bound = SLOWDOWN * $figure{"$door, p99 at rest, ms"} + $on_link;
		push @bounds,
		  "$door, bound, ms" => $bound,
		  "$door, p99 in times the bound" => $figure{"$door, p99 beside the load, ms"} / $bound;
	}
	return @bounds;
}

# Play what was drawn on one side.  Returns the names and values of the figures.
sub play
{
	my ($side, $drawn, %pace) = @_;
	my $cluster = $side->cluster;
	$side->require_names($drawn->{has_names});
	my ($term, @members) = $cluster->settle;
	my ($greedy, $modest, @holders) = start_clients($side, $drawn, \@members, %pace);

	# The greedy clients would have a machine of their own.
	setpriority(1, $greedy->pid, 10) or die "could not lower the priority of a client: $!\n";

	set_limits(\@members, @$drawn{qw(cores megabits)}, @{ $drawn->{narrow} });
	$side->advance($modest, 'rested');
	my $starved = run_load($side, $pace{limit}, $modest, $greedy);
	$side->await($modest, 'recovered');
	set_limits(\@members, 0, 0, @{ $drawn->{narrow} });
	my @figures = $side->figures($modest);
	my ($last_term) = $cluster->settle;

	$_->send_line('unlock') for @holders;
	my $lost = sum0(map { ($side->figures($_))[1] } @holders);
	$greedy->send_line('audit');
	push @figures, $side->figures($greedy);
	$side->await_rest;

	my %figure = @figures;
	$figure{'locks lost'} += $lost;
	return (
		%figure{ pairkeys @figures },
		bounds($drawn, %figure),
		'applications that starved' => $starved,
		elections => $last_term - $term);
}

1;

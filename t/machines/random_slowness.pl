# Disks and links get slow, on one member or on all, and stay so.  The cluster must keep
# the promises of docs/about/guarantees.md.
#
# Each round has a seed and a new cluster; t/lib/SlowWorld/ has its parts.  PGQ_FAULT_SEED
# is the seed of the first round, and further ones begin for PGQ_FAULT_SECONDS.  With that
# variable, the durations of writes are judged too, and a round that fails is played on
# etcd, as a control that decides nothing.
#
# Tier: all
# Needs: hosts, etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/random_slowness.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use File::Path qw(make_path remove_tree);
use Hosts;
use Hosts::System 'read_file';
use POSIX ();
use SlowWorld::Plan;
use Test::More;

my $obstacle = Hosts::obstacle() // Hosts::Slow::obstacle();
plan(skip_all => $obstacle) if $obstacle;

my $jobs = $ENV{PGQ_SLOW_JOBS} // 2;
my $subject = $ENV{PGQ_SUBJECT} // 'pg_quorum';
my $until = time() + ($ENV{PGQ_FAULT_SECONDS} // 0);

# In the default round, all flushes take 300 ms longer.
my @seeds = $ENV{PGQ_FAULT_SEED} // (35);
my @waiting = map { { seed => $_, subject => $subject } } @seeds;
my $last_seed = $waiting[-1]{seed};
my %running;

sub next_round
{
	return shift @waiting if @waiting;
	return time() < $until ? { seed => ++$last_seed, subject => $subject } : undef;
}

sub start
{
	my ($round) = @_;
	my $logs = $round->{logs} =
	  "$ENV{TESTLOGDIR}/$round->{seed}" . ($round->{subject} eq 'pg_quorum' ? '' : '-etcd');
	make_path($logs);
	my $pid = fork() // die "could not fork: $!\n";
	if ($pid == 0)
	{
		open(STDOUT, '>', "$logs/round.log") or POSIX::_exit(127);
		POSIX::dup2(1, 2);
		exec($^X, "$FindBin::RealBin/../lib/SlowWorld/play", @{$round}{qw(subject seed logs)})
		  or POSIX::_exit(127);
	}
	$running{$pid} = $round;
	return;
}

sub judge
{
	my ($round, $status) = @_;
	my $output = read_file("$round->{logs}/round.log");
	my @wrong = $output =~ /^wrong: (.*)/mg;
	@wrong = ("status $status: " . ($output =~ s/.*\n(?=.)//sr)) if $status && !@wrong;
	my $name =
	  "seed $round->{seed}: " . SlowWorld::Plan::describe(SlowWorld::Plan::draw($round->{seed}));
	if ($round->{subject} ne 'pg_quorum')
	{
		note("etcd, $name: ", join('; ', @wrong) || 'all promises hold');
		return;
	}
	if (is(join("\n", @wrong), '', $name))
	{
		note($_) for $output =~ /^[\d:]+ [\d.]+ (the .*)/mg;
		remove_tree($round->{logs});
		return;
	}
	diag("The logs are in $round->{logs}.  To repeat the round:");
	diag(
		"PGQ_FAULT_SEED=$round->{seed} PGQ_FAULT_SECONDS=0 scripts/test t/machines/random_slowness.pl"
	);
	push @waiting, { seed => $round->{seed}, subject => 'etcd' } if defined $ENV{PGQ_FAULT_SECONDS};
	return;
}

while (1)
{
	my $round = keys %running < $jobs ? next_round() : undef;
	if ($round)
	{
		start($round);
		next;
	}
	last unless %running;
	my $pid = wait();
	judge(delete $running{$pid}, $?);
}

plan(skip_all => 'the rounds on etcd decide nothing') if $subject ne 'pg_quorum';
done_testing();

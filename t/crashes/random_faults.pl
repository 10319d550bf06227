# Faults at random under load; PGQ_FAULT_SEED replays a choice of faults.
#
# Tier: soak
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/random_faults.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use FaultSteps;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes 'sleep';

plan skip_all => 'needs PGQ_SOAK=1; random_damage.pl has such faults too' unless $ENV{PGQ_SOAK};

Psql::keep_all_sessions();

my $seed = fault_seed();
my $steps = FaultSteps->new(20);
srand($seed);
note("PGQ_FAULT_SEED=$seed");

# One member connects without TLS, so that the faults hit both paths of the messages.
my $cluster = QuorumCluster->new('random', proxies => 1, plain => [3],
	conf => "pg_quorum.request_timeout = '3s'\npg_quorum.catchup_entries = 200")->start;

my @directed = map { my $a = $_; map { "$a>$_" } grep { $_ != $a } $cluster->members } $cluster->members;
my %fault = (
	kill_postmaster => sub { my ($i) = @_; $cluster->kill_postmaster($i) if $cluster->is_running($i) },
	stop_immediate  => sub { my ($i) = @_; $cluster->stop_immediately($i) if $cluster->is_running($i) },
	# A fast shutdown can hang if it meets the beginning of the recovery after a crash.
	stop_fast       => sub { my ($i) = @_; $cluster->node($i)->stop('fast', fail_ok => 1) if defined $cluster->try_sql($i, 'SELECT') },
	kill_worker     => sub {
		my ($i) = @_;
		my $pid = $cluster->is_running($i) && $cluster->worker_pid($i, pick('pg_quorum raft', 'pg_quorum flusher'));
		kill('KILL', $pid) if $pid;
	},
	start   => sub { my ($i) = @_; $cluster->start_member($i) unless $cluster->is_running($i) },
	cut     => sub { $cluster->set_links('cut',    pick(@directed)) },
	freeze  => sub { $cluster->set_links('freeze', pick(@directed)) },
	isolate => sub {
		my ($i) = @_;
		$cluster->set_links(pick('cut', 'freeze'), $cluster->links_between([$i], [ grep { $_ != $i } $cluster->members ]));
	},
	heal     => sub { $cluster->heal },
	put_much => sub {
		my ($i) = @_;
		$cluster->try_sql($i, "SET pg_quorum.commit_mode = immediate;
			SELECT quorum.put('much/' || i, repeat('x', 100)) FROM generate_series(1, 100) i")
		  if $cluster->is_running($i);
	});

$cluster->under_load(
	"seed $seed",
	sub {
		while ($steps->take)
		{
			my $name = pick(sort keys %fault);
			my $member = pick($cluster->members);
			note("$name n$member");
			$fault{$name}->($member);
			sleep(rand(1.5));
			# Mostly heal soon, so that something gets done in between.
			$cluster->heal if rand() < 0.3;
			if (rand() < 0.5)
			{
				$cluster->start_member($_) for grep { !$cluster->is_running($_) } $cluster->members;
			}
		}
		$cluster->heal;
		$cluster->start_member($_) for grep { !$cluster->is_running($_) } $cluster->members;
	},
	duration => $steps->longest(900));

$cluster->stop;
done_testing();

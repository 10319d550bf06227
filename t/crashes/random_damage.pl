# Members lose their data, are restored from backups, copied, cut off, frozen,
# killed and run out of space at random, under load.  No acknowledged write may be
# lost, no increment made twice, no lock held by two, and no session may lose its
# lease.
#
# The faults come in episodes.  In each one a minority at most loses its data.
# All members are whole again before the next one.  PGQ_FAULT_SEED is the seed of
# the first episode, and the next one has the next number.  So an episode that
# failed can be repeated alone.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/random_damage.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Damage;
use FaultSeed 'fault_seed';
use FaultSteps;
use LoadErrors qw(odd_errors LOCK_ERRORS NO_EXTENSION);
use Lockers;
use POSIX 'strftime';
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

my $seed = fault_seed();
my $episodes = FaultSteps->new($ENV{PGQ_SOAK} ? 4 : 2);
my $members = $ENV{PGQ_FAULT_MEMBERS} // 3;
my $longest = $episodes->longest(400);

# Longer than any episode leaves a living session without a quorum.
use constant TTL => 120;

my $cluster = QuorumCluster->new('damage', members => $members, proxies => 1, conf => <<'CONF')->start;
autovacuum = off
pg_quorum.request_timeout = '3s'
pg_quorum.catchup_entries = 200
CONF
my $damage = Damage->new($cluster);

sub say_what { note(strftime('%H:%M:%S ', localtime), @_); return }
sub others { my ($i) = @_; return grep { $_ != $i } $cluster->members }

# ---------------------------------------------------------------------------
# Faults that lose nothing.  Each gets the number of a member.
# ---------------------------------------------------------------------------

my %stopped;    # processes that are frozen, by member
my %stopped_at;

sub thaw { my ($i) = @_; kill('CONT', @{ delete $stopped{$i} // [] }); return }

sub freeze
{
	my ($i, @pids) = @_;
	thaw($i);
	@pids = grep { defined && /^\d+$/ } @pids;
	$stopped{$i} = \@pids;
	$stopped_at{$i} = time();
	kill('STOP', @pids);
	return;
}

END { local $?; kill('CONT', map { @$_ } values %stopped) }

sub set_on
{
	my ($i, $set) = @_;
	$cluster->try_sql($i, "ALTER SYSTEM $set");
	$cluster->try_sql($i, 'SELECT pg_reload_conf()');
	return;
}

my %fault = (
	kill_postmaster => sub { $cluster->kill_postmaster($_[0]) },
	stop_immediate  => sub { $cluster->stop_immediately($_[0]) },
	stop_fast       => sub { $damage->halt($_[0], 'fast') },
	restart         => sub { $cluster->stop_immediately($_[0]); $cluster->start_member($_[0]) },
	kill_raft       => sub { my $pid = $cluster->worker_pid($_[0], 'pg_quorum raft'); kill('KILL', $pid) if $pid },
	end_raft        => sub { my $pid = $cluster->worker_pid($_[0], 'pg_quorum raft'); kill('TERM', $pid) if $pid },
	freeze_raft     => sub { freeze($_[0], $cluster->worker_pid($_[0], 'pg_quorum raft')) },
	freeze_flushes  => sub { freeze($_[0], map { $cluster->worker_pid($_[0], $_) } 'pg_quorum flusher', 'walwriter') },
	freeze_server   => sub {
		my $postmaster = $cluster->node($_[0])->{_pid};
		freeze($_[0], $postmaster, split(/\s+/, `ps -o pid= --ppid $postmaster`));
	},
	cut_out   => sub { $cluster->set_links('cut', $cluster->links_from([ $_[0] ], [ others($_[0]) ])) },
	cut_in    => sub { $cluster->set_links('cut', $cluster->links_from([ others($_[0]) ], [ $_[0] ])) },
	isolate   => sub { $cluster->set_links('cut', $cluster->links_between([ $_[0] ], [ others($_[0]) ])) },
	lose_packets => sub { $cluster->set_links('freeze', $cluster->links_between([ $_[0] ], [ others($_[0]) ])) },
	full_disk => sub { set_on($_[0], "SET pg_quorum.disk_reserve = '1000TB'") },
	quota     => sub { set_on($_[0], "SET pg_quorum.quota_bytes = '1kB'") },
	much      => sub { $cluster->try_sql($_[0], "SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('much/' || i, repeat('x', 500))) FROM generate_series(1, 300) i") },
	move_leader => sub { $cluster->try_sql($_[0], "SELECT quorum.move_leader('n$_[0]')") });

# What ends them, except for members that are to stay down.
my %relief = (
	heal  => sub { $cluster->heal },
	thaw  => sub { thaw($_) for $cluster->members },
	start => sub {
		my %down = map { $_ => 1 } @_;
		$cluster->start_member($_) for grep { !$down{$_} && !$cluster->is_running($_) } $cluster->members;
	},
	make_room => sub {
		# a frozen server would not answer, and its clients would wait as long
		thaw($_) for $cluster->members;
		for my $i ($cluster->running)
		{
			thaw($i);    # a frozen server does not answer
			set_on($i, "RESET $_") for 'pg_quorum.disk_reserve', 'pg_quorum.quota_bytes';
		}
		$cluster->try_sql(pick($cluster->running), 'SELECT quorum.alarm_disarm()') if $cluster->running;
	});

# ---------------------------------------------------------------------------
# Episodes
# ---------------------------------------------------------------------------

# All choices are made before anything happens, so that a seed repeats them.
# Returns steps: a name, a member, a kind, and how long to wait afterwards.
sub choose
{
	my ($number) = @_;
	srand($number);
	my @steps;
	my @lost;
	my $step = sub { push @steps, [ @_, rand(1.5) ] };
	my $some_faults = sub {
		my ($most) = @_;
		for (1 .. int(rand($most + 1)))
		{
			my @whole = grep { my $i = $_; !grep { $_ == $i } @lost } $cluster->members;
			my $name = rand() < 0.3 ? pick(sort keys %relief) : pick(sort keys %fault);
			$step->($name, $relief{$name} ? 0 : pick(@whole), '');

			# with a store that is full there are no writes that could be lost
			$step->('make_room', 0, '') if $name eq 'quota';
		}
	};

	# a backup for later episodes
	$step->('save', pick($cluster->members), pick('cold', 'base')) if rand() < 0.5;
	$some_faults->(3);
	my $dice = rand();
	if ($dice < 0.6)
	{
		my $most = int(($members - 1) / 2);
		for (1 .. 1 + int(rand($most)))
		{
			my $i = pick(grep { my $i = $_; !grep { $_ == $i } @lost } $cluster->members);
			push @lost, $i;
			$step->('lose', $i, pick('replace', 'restore', 'restore', 'rsync', 'rsync', 'reset'));
			$some_faults->(2);
		}
		$step->('return', $_, '') for @lost;
		$some_faults->(4);
	}
	elsif ($dice < 0.8)
	{
		$step->('clone', pick($cluster->members), pick('cold', 'base', 'volume', 'volume'));
		$some_faults->(4);
	}
	else
	{
		$some_faults->(6);
	}
	return (\@steps, { map { $_ => pick('rejoin', 'rejoin', 'replace') } @lost });
}

# Carry out one step.  $down has the members that have lost their data and not
# come back.
sub carry_out
{
	my ($name, $i, $kind, $down) = @_;
	say_what("$name", $i ? " n$i" : '', " $kind");
	return $relief{$name}->(keys %$down) if $relief{$name};

	# signals and queries would wait for a frozen server
	thaw($i);
	if ($name eq 'lose')
	{
		$down->{$i} = 1;
		$damage->lose($i, $kind);
	}
	elsif ($name eq 'return')
	{
		delete $down->{$i};
		$cluster->start_member($i);
		$cluster->try_sql($i, $cluster->extension);    # if it has a new directory
	}
	elsif ($name eq 'save')  { $damage->save($i, $kind) }
	elsif ($name eq 'clone') { $damage->clone($i, $kind) }
	elsif ($cluster->is_running($i)) { $fault{$name}->($i) }
	return;
}

# Is every member a voter, with the same leader, and are there no alarms?
sub all_whole
{
	my %said;
	$said{ $cluster->try_sql($_, <<'SQL') // '' }++ for $cluster->members;
SELECT leader, term, (SELECT count(*) FROM quorum.members WHERE NOT is_learner) FROM quorum.status
WHERE role IN ('leader', 'follower') AND alarms = '{}'
SQL
	return keys %said == 1 && (keys %said)[0] =~ /^n\d+\|\d+\|$members$/;
}

# End all faults, as an operator would.  Returns '' or what did not get well.
sub mend
{
	my (%way) = @_;
	$relief{$_}->() for qw(thaw heal start make_room);
	my @wrong = grep { $_ ne '' } $damage->end_clones, $damage->bring_back(%way);
	$relief{make_room}->();
	push @wrong, 'not all members are whole' unless $cluster->wait_until(
		'end of all faults',
		sub {
			$cluster->try_sql(1, 'SELECT quorum.alarm_disarm()');
			return all_whole();
		});
	return join(', ', @wrong);
}

sub episode
{
	my ($number) = @_;
	my ($steps, $way) = choose($number);
	say_what("episode $number");
	my %down;
	for my $step (@$steps)
	{
		my ($name, $i, $kind, $pause) = @$step;

		# On a slow machine, the calls to a frozen server would count as hung.
		thaw($_) for grep { time() - $stopped_at{$_} > 12 } keys %stopped;
		carry_out($name, $i, $kind, \%down);
		sleep($pause);
	}
	say_what('mend');
	my $wrong = mend(%$way);
	if ($wrong ne '')
	{
		diag("n$_: ", $cluster->try_sql($_, 'SELECT * FROM quorum.status') // 'no answer') for $cluster->members;
	}
	return $wrong;
}

# ---------------------------------------------------------------------------
# The test
# ---------------------------------------------------------------------------

diag("PGQ_FAULT_SEED=$seed PGQ_FAULT_MEMBERS=$members");
my $lockers = Lockers->new($cluster, sessions => 2 * $members, duration => $longest, limit => $longest + 100,
	name => 'lock', ttl => 3, hold => 20, cancel => 20, timeout => 20, die => 10, seed => $seed);
my $counters = $cluster->start_counters(sessions => 2 * $members, ttl => TTL, duration => $longest);

my $next = $seed;
my $wrong = '';
$cluster->under_load(
	"seed $seed",
	sub {
		$wrong = episode($next++) while $wrong eq '' && $episodes->take;
	},
	clients => 2 * $members, rate => 10, duration => $longest, timeout => 60, seed => $seed,
	expect => [ '53100', NO_EXTENSION ]);
is($wrong, '', "seed $seed: the members are whole after each of " . ($next - $seed) . ' episodes');

$lockers->stop;
my %count = $lockers->finish;
note('locks: ', join(', ', map { "$_=$count{$_}" } sort keys %count));
is("$count{twice} $count{false_assert} $count{hung}", '0 0 0', "seed $seed: no two sessions held the lock");
is(odd_errors(\%count, '53100', LOCK_ERRORS, NO_EXTENSION), '', "seed $seed: no locker got an odd error");
cmp_ok($count{locked}, '>', 0, "seed $seed: the lock was held");

%count = $cluster->stop_counters($counters);
note('counters: ', join(', ', map { "$_=$count{$_}" } sort keys %count));
is("$count{lost} $count{backwards}", '0 0', "seed $seed: no increment is lost");
is("$count{surplus} $count{repeated}", '0 0', "seed $seed: no increment was made twice");
is($count{vanished}, 0, "seed $seed: no session lost its key");
cmp_ok($count{answered}, '>', 0, "seed $seed: there were increments");

$cluster->stop;
diag(<<"HELP") unless Test::More->builder->is_passing;
The notes above name each fault with its time.  The logs of the servers and the
history of the load (damage_load1.tsv) are in tmp_check.  To repeat episode N
alone, set PGQ_FAULT_SEED=N PGQ_FAULT_STEPS=1 PGQ_FAULT_MEMBERS=$members.
HELP
done_testing();

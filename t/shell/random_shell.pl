# The commands of pg_quorum_run never overlap, whatever is killed, stopped or cut off.
#
# In each trial a first command has a lock, a second one waits for it, and the first meets a fault.  All
# processes of both append their token to one journal, many times a second.  So an overlap shows as a line of the
# first after one of the second, however slowly the test itself runs.  A lock that is revoked passes on at
# once, so that fault is in shell_actions.pl.
#
# Tier: ci
# Needs: pgbouncer
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/shell/random_shell.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use List::Util qw(all any uniq);
use Pooler;
use PostgreSQL::Test::Utils;
use Programs ':all';
use QuorumCluster;
use Test::More;
use Time::HiRes 'time';
use Timeout 'wait_until';

use constant TRIALS_AT_A_TIME => 6;
my $rounds = $ENV{PGQ_SOAK} ? 30 : 3;

my $cluster =
  QuorumCluster->new('shell', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $folder = PostgreSQL::Test::Utils::tempdir();
local @ENV{qw(PGHOST PGPORT PGDATABASE PGSSLMODE)} =
  ('127.0.0.1', $cluster->port(1), 'postgres', 'disable');
use_python_source();

# The first holder's only way to the cluster
my @links = map { Pooler->start($cluster->port(1)) } 1 .. TRIALS_AT_A_TIME;

# "work" writes until it is killed, or its journal is gone.  It pauses without starting a process.
my $prelude = <<'SH';
exec 8<> <(:)
export GROUP=$$ JOURNAL=$0
once() { echo "$PG_QUORUM_LOCK_TOKEN $BASHPID $GROUP" >>"$JOURNAL"; read -rt 0.03 -u 8; }
work() { while [ -e "$JOURNAL" ]; do once; done; }
hop() { [ ! -e "$JOURNAL" ] || { once; hop & }; }
export -f once work hop
SH
my %COMMAND = (
	'is plain' => 'work',
	'ignores SIGTERM' => 'trap "" TERM HUP; work',
	'works on in its handler' => 'trap work TERM; work',
	'has children' => 'work & work & wait',
	'has a child that ignores SIGTERM' => '(trap "" TERM HUP; work) & work',
	'has an orphan that ignores SIGTERM' => '( (trap "" TERM HUP; work) & ); work',
	'has an orphan that keeps forking' => '(trap "" TERM HUP; hop); work',
	'uses timeout' => 'timeout 1h bash -c work; :',
	'uses job control' => 'set -m; (trap "" TERM; work) & wait',
	'has a session, as of su' => q{setsid -w bash -c 'trap "" TERM; work; :'; :},
	'has a daemon' => q{setsid -w nohup bash -c 'work &' >/dev/null 2>&1; read -ru 8},
	'has a daemon that keeps forking' => q{setsid -w bash -c 'trap "" TERM; hop'; read -ru 8},
	'has a stopped daemon' => q{setsid bash -c 'once; kill -STOP $$; work' & read -ru 8});

# Steps are "SIGNAL TARGET", or a pause of up to one and a half TTLs.
my %FAULT = (
	'the program is killed' => ['KILL program'],
	'its process group is killed' => ['KILL program_group'],
	'it is stopped' => ['STOP program'],
	'it is stopped for a while' => [ 'STOP program', 'pause', 'CONT program', 'KILL command' ],
	'all is stopped, and the command goes on' =>
	  [ 'STOP program', 'STOP command_group', 'pause', 'CONT command_group' ],
	'it is killed after SIGTERM' => [ 'TERM program', 'pause', 'KILL program' ],
	'the command is killed' => ['KILL command'],
	'the guard is killed' => ['KILL guard'],
	'the guard is stopped' => ['STOP guard'],
	'both are stopped' => [ 'STOP program', 'STOP guard' ],
	'the program is stopped, and the guard killed' => [ 'STOP program', 'KILL guard' ],
	'the guard is stopped, and the program killed' => [ 'STOP guard', 'KILL program' ],
	'the command ends, and the program is stopped' => [ 'KILL command', 'pause', 'STOP program' ],
	'the link hangs' => ['STOP link'],
	'the link hangs for a while' => [ 'STOP link', 'pause', 'CONT link', 'KILL command' ],
	'the link hangs, and the program is stopped' => [ 'STOP link', 'pause', 'STOP program' ]);

# Each line as [token, process, process group]
sub journal
{
	my ($trial) = @_;
	return map { [split] } slurp_file($trial->{journal}) =~ /^(.*)\n/mg;
}

sub queue_length
{
	my ($trial) = @_;
	return $cluster->sql(1, "SELECT quorum.count('$trial->{lock}/', prefix => true)");
}

sub start_holder
{
	my ($trial, $ttl, $script) = @_;
	return start(
		qw(pg_quorum_run lock),
		"--ttl=$ttl", "--capacity=$trial->{capacity}",
		$trial->{lock}, 'bash', '-c', $script, $trial->{journal});
}

sub begin_trial
{
	my ($number, $fault, $link) = @_;
	my $dice = Dice->new(fault_seed(), "trial $number");
	my $trial = {
		dice => $dice,
		link => $link,
		lock => "lock$number",
		journal => "$folder/journal$number",
		steps => [ 'pause', @{ $FAULT{$fault} } ],
		next_step_at => 0,
		ttl => $dice->one_of(2, 3, 4),
		capacity => $dice->one_of(1, 1, 3)
	};
	my $command = $dice->one_of(sort keys %COMMAND);
	$trial->{name} = "trial $number, TTL $trial->{ttl}: the command $command; $fault";
	append_to_file($trial->{journal}, '');
	$cluster->sql(1,
		"SELECT quorum.acquire('$trial->{lock}', 'other' || n, '1h', capacity => $trial->{capacity}) FROM generate_series(2, $trial->{capacity}) n"
	);
	local $ENV{PGPORT} = $link->port;
	$trial->{first} = start_holder($trial, $trial->{ttl}, $prelude . $COMMAND{$command});
	return $trial;
}

# Take the trial's next step if it is due.  Returns true when none is left.
sub advance
{
	my ($trial) = @_;
	return 0 if time() < $trial->{next_step_at};
	my ($signal, $target) = split(' ', shift @{ $trial->{steps} } // return 1);
	my %process = (
		program => $trial->{first}{pid},
		program_group => -$trial->{first}{pid},
		guard => $trial->{guard},
		command => $trial->{group},
		command_group => -$trial->{group});
	if ($signal eq 'pause')
	{
		$trial->{next_step_at} = time() + 1.5 * $trial->{ttl} * $trial->{dice}->fraction**2;
	}
	elsif ($target eq 'link')
	{
		$trial->{link}->signal($signal);
	}
	elsif (!has_ended($trial->{first}))
	{
		kill($signal, $process{$target});
	}
	return 0;
}

sub judge
{
	my ($trial) = @_;
	my $status = status($trial->{second});
	my @processes = uniq(map { $_->[1] } journal($trial));
	wait_until(
		"the end of all processes in $trial->{name}",
		sub {
			!any { state_of($_) } @processes;
		},
		30);

	# The program is still there if it was stopped after it had ended its command.
	kill('CONT', $trial->{first}{pid}) if !has_ended($trial->{first});
	my $first_status = status($trial->{first});

	my @tokens = map { $_->[0] } journal($trial);
	my @late = grep { $tokens[$_] < $tokens[ $_ - 1 ] } 1 .. $#tokens;
	is( "status $status, " . uniq(@tokens) . ' tokens, ' . @late . ' overlaps',
		'status 0, 2 tokens, 0 overlaps',
		"$trial->{name} ($first_status)") or diag(map { output($trial->{$_}) } qw(first second));
	unlink($trial->{journal});
	$trial->{link}->signal('CONT');
	return;
}

note('seed ' . fault_seed());
my ($number, $judged, @faults) = (0, 0);
for (1 .. $rounds)
{
	push @faults, Dice->new(fault_seed(), "faults $number")->shuffled(sort keys %FAULT)
	  if @faults < @links;
	my @trials;
	for my $link (@links)
	{
		my $trial = begin_trial(++$number, shift @faults, $link);

		# On a crowded machine, a short TTL can be over before the command has written.
		wait_until('the first command', sub { journal($trial) || has_ended($trial->{first}) });
		my ($line) = journal($trial);
		if (!$line)
		{
			like(status($trial->{first}), qr/\A(?:75|signal 9)\z/, "$trial->{name}: lost at once");
			next;
		}
		$trial->{group} = $line->[2];
		$trial->{guard} = (children_of($trial->{first}{pid}))[0] // $trial->{first}{pid};
		$trial->{second} = start_holder($trial, '1h',
			'for _ in 1 2 3; do echo "$PG_QUORUM_LOCK_TOKEN $$ $$" >>"$0"; sleep 0.1; done');
		push @trials, $trial;
	}
	for my $trial (@trials)
	{
		$cluster->wait_until('the second one in the queue',
			sub { queue_length($trial) > $trial->{capacity} || has_ended($trial->{second}) });
	}
	wait_until(
		'all steps',
		sub {
			all { $_ } map { advance($_) } @trials;
		},
		undef,
		last_pause => 0.02);
	judge($_) for @trials;
	$judged += @trials;
}
cmp_ok($judged, '>', $number / 2, 'most trials have reached their fault');

$cluster->stop;
done_testing();

# Scripts do under pg_quorum_run what they do under flock(1).
#
# Each trial draws a script from the idioms of backup and cron scripts, a way to call it, and an end.  It runs under
# both programs, each time with a second holder that waits, and then lists the files.  That list must be the same
# under both, and still be true when all is over; so must the status.  Only daemons, which would keep flock's lock
# for ever, are short-lived there.  random_shell.pl has the faults for which flock has no counterpart.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/shell/random_jobs.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use PostgreSQL::Test::Utils;
use Programs ':all';
use QuorumCluster;
use Test::More;
use Timeout 'wait_until';

use constant TRIALS_AT_A_TIME => 12;
my $rounds = $ENV{PGQ_SOAK} ? 5 : 1;

my $cluster =
  QuorumCluster->new('jobs', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $top = PostgreSQL::Test::Utils::tempdir();
local @ENV{qw(PGHOST PGPORT PGDATABASE PGSSLMODE)} =
  ('127.0.0.1', $cluster->port(1), 'postgres', 'disable');
use_python_source();
append_to_file("$top/data", join("\n", 1 .. 20_000));

# Each of these makes a file out.*, which is complete only after the script has ended.
my %WRITER = (
	'tee into a compressor' =>
	  'cat ../data | tee >(sleep 1; gzip -n >out.tee) | sha256sum >out.sum',
	'tar into a compressor' => 'tar -C .. -cf >(sleep 1; gzip -n | cat >out.tar) data',
	'a compressor in the background' => '(sleep 1; gzip -nc ../data >out.gz) &',
	'a compressor with nohup' => 'nohup sh -c "sleep 1; gzip -nc ../data" >out.nohup 2>&1 &',
	'a compressor with timeout' => 'timeout 1h sh -c "sleep 1; gzip -nc ../data >out.limited" &',
	'a compressor in a session, as of su' =>
	  q{setsid -w bash -c 'cat ../data > >(sleep 2; gzip -n >out.su)'},
	'the background of such a session' =>
	  q{setsid -w sh -c 'gzip -nc <../data | (sleep 2; cat >out.behind) &'},
	'a named pipe' => 'mkfifo pipe; (sleep 1; gzip -n) <pipe >out.fifo & head -99 ../data >pipe',
	'an upload that stalls' => 'head -99 ../data > >(sleep 8; cat >out.upload)',
	'a step after a pause' => '(sleep 8; echo late >out.pause) &',
	'a step that ignores SIGTERM' => '(trap "" TERM; sleep 8; echo late >out.deaf) &',
	'a slow reader' => 'seq 8 > >(while read -r line; do sleep 1; echo "$line" >>out.slow; done)',
	'a slow writer' => 'for i in 1 2 3 4; do sleep 2; echo $i; done >out.trickle &',
	'a slow appender' => 'for i in 1 2 3 4; do sleep 2; echo $i >>out.append; done &',
	$ENV{PGQ_SOAK}
	? ('a writer for more than a minute' =>
		  'for i in $(seq 25); do sleep 3; echo $i; done >out.long &')
	: ());

my %LOG = (
	'no log' => '',
	'a log with tee' => 'exec > >(tee out.log >/dev/null) 2>errors',
	'a compressed log' => 'exec > >(gzip -n >out.log) 2>errors',
	'a log with prefixes' =>
	  'exec > >(while read -r line; do echo "$(basename a/job): $line"; done >out.log) 2>errors');

# The second kind gets a minute to finish, since it may be a step of the script.
my %DAEMON = (
	'nothing' => '',
	'a daemon' => 'setsid sleep $LONG >/dev/null 2>&1 & echo $! >left',
	$ENV{PGQ_SOAK}
	? ('a daemon that forks twice' =>
		  q{setsid -w sh -c 'sleep $LONG & echo $! >left' >/dev/null 2>&1})
	: ());

# What stands before the script, or before its long step
my @CALLS = ('', 'nice', 'timeout 1h', 'setsid -w', 'env -u HOME');
my @STEPS = ('', 'timeout 1h', 'setsid -w', 'nohup', 'set -m;');

# The script ends with this line, or the process group of the program gets this signal.
my @ENDS = ('true', 'exit 3', 'false', 'exec true', 'trap "echo done >out.trap" EXIT');
my @SIGNALS = qw(TERM HUP INT KILL);

# It works until the test lets it go, and its file shows that.
append_to_file("$top/step", 'touch begun; until [ -e go ]; do echo >>out.work; sleep 0.1; done');
append_to_file("$top/list", 'cksum out.* >list; sleep 0.5');

# The quick form has each writer once, so the choices are dealt like cards.
sub deal
{
	my ($number, @choices) = @_;
	my $dice = Dice->new(fault_seed(), int($number / @choices), @choices);
	return ($dice->shuffled(@choices))[ $number % @choices ];
}

sub draw_ending
{
	my ($number, $dice) = @_;
	my @writers = map { deal(2 * $number + $_, sort keys %WRITER) } 0, 1;
	pop @writers if $writers[0] eq $writers[1];
	my ($log, $left, $end) = map { deal($number, @$_) } [ sort keys %LOG ],
	  [ sort keys %DAEMON ], \@ENDS;

	# In another session, this counts as a daemon.
	my $is_like_daemon = grep { /minute/ } @writers;

	# A daemon would keep the log's pipe, and so its reader, for ever.
	my @lines = (
		'set -eo pipefail',
		$DAEMON{$left}, $LOG{$log}, 'sh ../step; rm out.work',
		@WRITER{@writers}, 'seq 5', $end);
	return {
		name => join(', ', @writers, $log, "it leaves $left", $end),
		call => $dice->one_of(grep { !$is_like_daemon || !/setsid/ } @CALLS),
		lines => \@lines,
		is_long => scalar(grep { /twice|minute/ } $left, @writers),
		has_daemon => scalar($left =~ /daemon/)
	};
}

sub draw_interrupted
{
	my ($number, $dice) = @_;
	my ($step, $signal) = (deal($number, @STEPS), deal($number, @SIGNALS));
	my $trap = $dice->one_of('', 'trap "" TERM HUP;');
	return {
		name => "$step a step $trap gets SIG$signal",
		call => '',
		lines => [ ': >out.work', "$step bash -c '$trap . ../step' >/dev/null 2>&1 & wait" ],
		signal => $signal
	};
}

sub start_under
{
	my ($run, @command) = @_;
	my @locker =
	  $run->{is_ours} ? (qw(pg_quorum_run -q lock --ttl 60), $run->{lock}) : qw(flock lock);
	my $long = $run->{is_ours} ? 1000 : 1;
	return start('env', '-C', $run->{folder}, "LONG=$long", @locker, @command);
}

sub begin_trial
{
	my ($number) = @_;
	my $dice = Dice->new(fault_seed(), "job $number");
	my $third = int($number / 3);
	my $trial =
	  $number % 3 == 2 ? draw_interrupted($third, $dice) : draw_ending($number - $third, $dice);
	$trial->{name} = "trial $number: $trial->{call} $trial->{name}";
	append_to_file("$top/job$number", join("\n", @{ $trial->{lines} }, ''));
	for my $who (qw(ours flock))
	{
		my $run = { is_ours => $who eq 'ours', folder => "$top/$who$number", lock => "l$number" };
		mkdir($run->{folder}) or die "could not make a folder: $!\n";
		$run->{first} = start_under($run, split(' ', $trial->{call}), 'bash', "../job$number");
		$trial->{$who} = $run;
	}
	return $trial;
}

sub start_second
{
	my ($run) = @_;
	wait_until('the first job', sub { -e "$run->{folder}/begun" });
	$run->{second} = start_under($run, qw(sh ../list));
	return;
}

sub cause_end
{
	my ($trial) = @_;
	$cluster->wait_until(
		'the second one in the queue',
		sub {
			$cluster->sql(1, "SELECT quorum.count('$trial->{ours}{lock}/', prefix => true)") == 2;
		});
	if ($trial->{signal})
	{
		kill($trial->{signal}, map { -$_->{first}{pid} } @$trial{qw(ours flock)});

		# flock keeps its lock for a step that has survived.  Ours has to end it.
		append_to_file("$trial->{flock}{folder}/go", '');
		return;
	}
	append_to_file("$_->{folder}/go", '') for @$trial{qw(ours flock)};
	return;
}

# The status, whether the files have changed since the second holder began, and what they were
sub result_of
{
	my ($trial, $run) = @_;
	my $status = status($run->{first});
	status($run->{second});
	my $list = eval { slurp_file("$run->{folder}/list") } // 'no second holder';
	my ($now) = run_command([ 'env', '-C', $run->{folder}, 'sh', '-c', 'cksum out.*' ]);
	my $overlap = "$now\n" eq $list ? 'no overlap' : 'overlap';
	return "$status, $overlap" . ($trial->{signal} ? '' : "\n$list");
}

sub judge
{
	my ($trial) = @_;
	my $run = $trial->{ours};
	my ($expected, $got) = map { result_of($trial, $_) } $trial->{flock}, $run;
	my $said = join('', grep { /^pg_quorum_run/ } split(/^/, output($run->{first})));

	is($got, $expected, $trial->{name}) or diag($said);
	append_to_file("$run->{folder}/go", '');
	return if $trial->{signal};

	my ($left) = -e "$run->{folder}/left" ? slurp_file("$run->{folder}/left") =~ /(\d+)/ : ();
	is($said, '', 'nothing is said') if !$trial->{is_long};
	return if !$trial->{has_daemon};
	isnt(state_of($left), '', 'the daemon stays') and kill('KILL', $left);
	return;
}

note('seed ' . fault_seed());
for my $round (0 .. $rounds - 1)
{
	my @trials = map { begin_trial($round * TRIALS_AT_A_TIME + $_) } 0 .. TRIALS_AT_A_TIME - 1;
	start_second($_) for map { @$_{qw(ours flock)} } @trials;
	cause_end($_) for @trials;
	judge($_) for @trials;
}

$cluster->stop;
done_testing();

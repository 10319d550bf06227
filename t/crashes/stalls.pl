# The watchdog replaces workers that make no progress, and spares those that have an excuse.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/stalls.pl

use strict;
use warnings;
use Cwd 'abs_path';
use Fcntl qw(O_NONBLOCK O_WRONLY);
use FindBin;
use JSON::PP;
use lib "$FindBin::RealBin/../lib";
use List::Util 'first';
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

plan skip_all => 'needs a build with fault points' unless $ENV{FAULT_POINTS};

use constant LONG => 180;

local $ENV{PGQ_FAULTS} = 1;

my $disk = abs_path($PostgreSQL::Test::Utils::tmp_check) . '/slowdisk';
append_to_file($disk, pack('q', 0));

my $conf = "pg_quorum.stall_timeout = '10s'\npg_quorum.request_timeout = '1h'\n";
my $cluster =
  QuorumCluster->new('stalls', members => 1, gateway => 1, login => '', conf => "${conf}ssl = off")
  ->start;
my $member = $cluster->node(1);
$member->stop;
{
	local %ENV = (
		%ENV,
		LD_PRELOAD => abs_path("$FindBin::RealBin/../../test/build/slowdisk.so"),
		PGQ_SLOWDISK => $disk);
	$cluster->start_member(1);
}
my $proxy = $cluster->start_proxy($conf);

sub set_disk_delay
{
	my ($ms) = @_;
	open(my $file, '+<', $disk) or die "could not open $disk: $!\n";
	syswrite($file, pack('q', $ms)) or die "could not write $disk: $!\n";
	close($file);
	return;
}

# The processes of a server whose titles have these words.  Any of them can end meanwhile.
sub children
{
	my ($node, $words) = @_;
	return grep {
		eval {
			slurp_file("/proc/$_/stat") =~ /\) \S $node->{_pid} /
			  && index(slurp_file("/proc/$_/cmdline"), $words // '') >= 0;
		}
	  }
	  map { m{(\d+)} } glob('/proc/[0-9]*');
}

# SQL may have to wait for the stalled worker, and does not show the watchdog.
sub pid_of
{
	my ($node, $worker) = @_;
	return $cluster->wait_until("the $worker", sub { (children($node, "pg_quorum $worker"))[0] },
		LONG) // die "no $worker\n";
}

sub fault_file { my ($node, $name) = @_; return $node->data_dir . "/fault.$name" }

# Wait on a clock that runs faster, until the log of a node matches.
sub logs
{
	my ($node, $words) = @_;
	return $cluster->wait_until(
		"$words in the log",
		sub {
			$cluster->advance_clock(1);
			kill('HUP', $proxy->{_pid}) if $proxy->{_pid};
			return slurp_file($node->logfile) =~ $words;
		},
		LONG);
}

sub is_replaced
{
	my ($node, $worker, $pid, $why) = @_;
	ok( logs(
			$node,
			qr/replacing worker "pg_quorum $worker" \(PID $pid\).* no progress for 10 s\n.*DETAIL: +It $why/
		),
		"the log says that the $worker $why");
	ok($cluster->wait_until('its successor', sub { pid_of($node, $worker) != $pid }, LONG),
		'and another one runs');
	return;
}

# Wait until it sleeps.  A worker that has only just started is not watched yet.
sub watched_pid
{
	my ($node, $worker) = @_;
	my $pid = pid_of($node, $worker);
	$cluster->wait_until(
		'its handler of SIGUSR2',
		sub {
			slurp_file("/proc/$pid/status") =~ /^SigCgt:.*[89a-f]..$/m
			  && slurp_file("/proc/$pid/stat") =~ /\) S /;
		},
		LONG);
	return $pid;
}

sub stop_and_replace
{
	my ($node, $worker) = @_;
	my $pid = watched_pid($node, $worker);
	kill('STOP', $pid);
	is_replaced($node, $worker, $pid, 'is stopped');
	return;
}

sub write_in_background
{
	my ($key) = @_;
	my $session = $cluster->session(1);
	$cluster->send_to($session, "SELECT 'written', quorum.put('$key', 'x');");
	return $session;
}

sub await_wait
{
	my ($workers, $type) = @_;
	return $member->poll_query_until('postgres',
		"SELECT count(*) > 0 FROM pg_stat_activity WHERE backend_type ~ '$workers' AND wait_event_type = '$type'"
	) || die "no wait for $type\n";
}

# The gateway is stopped last, so the others have been silent for longer when it is replaced.
sub are_spared
{
	my ($what) = @_;
	my $from = -s $member->logfile;
	my $pid =
	  $cluster->wait_until('the gateway', sub { $cluster->worker_pid(1, 'pg_quorum gateway') },
		LONG);
	$cluster->stop_asleep(1, $pid);
	is_replaced($member, 'gateway', $pid, 'is stopped');
	unlike(
		slurp_file($member->logfile, $from),
		qr/replacing worker "pg_quorum (?!gateway)/,
		"$what is no stall");
	return;
}

like(
	($cluster->sql_error(1, "ALTER SYSTEM SET pg_quorum.stall_timeout = '1s'"))[1],
	qr/at least 5 seconds/,
	'a timeout that sound workers would miss is refused');

# ----- Excuses

$cluster->sql(1, "SELECT quorum.put('first', 'x')");
are_spared('being idle');

# On a slow machine a stall becomes a lapse of the member's service, which would end a watch().
$_->safe_psql('postgres', "SELECT quorum.create_watch('w', 'w/', prefix => true)")
  for $member, $proxy;
my @watchers = map { Watchers->new($_->connstr('postgres'), 1, 'LISTEN w') } $member, $proxy;

$cluster->sql(
	1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('long/' || i, 'x')) FROM generate_series(1, 2000) i");
append_to_file(fault_file($member, 'hold_apply'), '');
my $session = $cluster->session(1);
$cluster->send_to($session, "SELECT 'written', quorum.delete('long/', prefix => true);");
$member->poll_query_until('postgres', 'SELECT last_log_index > applied_index FROM quorum.status')
  or die "no apply\n";
are_spared('a long apply');
is($cluster->sql(1, "SELECT quorum.count('long/', prefix => true, serializable => true)"),
	2000, 'it is still under way');
unlink(fault_file($member, 'hold_apply'));
ok($cluster->hear($session, qr/written/), 'the apply ends');

$cluster->send_to($session, "BEGIN; LOCK quorum.named_watch, quorum.mvcc; SELECT 'locked';");
$cluster->hear($session, qr/locked/) or die "no lock\n";
my $notifier = pid_of($member, 'notifier');
kill('TERM', $notifier);
$cluster->worker_came_back(1, 'pg_quorum notifier', $notifier);
are_spared('a lock on the tables');
$cluster->send_to($session, 'COMMIT;');

append_to_file(fault_file($member, 'keys_committed'), 'stop');
$cluster->send_to($session,
	"SELECT 'pid', pg_backend_pid(); BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; CREATE TABLE t (); SELECT quorum.put('w/0', 'x'); COMMIT;"
);
$cluster->hear($session, qr/pid\|\d+\n/) or die "no session\n";
my ($committer) = $session->{out} =~ /pid\|(\d+)/;
$cluster->wait_until('its stop', sub { slurp_file("/proc/$committer/stat") =~ /\) T / })
  or die "the session runs on\n";
are_spared('a commit that hangs');
kill('CONT', $committer);

for my $type (qw(IO LWLock))
{
	$cluster->sql(1, 'CHECKPOINT');
	set_disk_delay(3_600_000);
	if ($type eq 'LWLock')
	{
		$cluster->send_to($session, 'INSERT INTO t DEFAULT VALUES;');
		await_wait('client|walwriter', 'IO');
	}
	my $writer = write_in_background('slow');
	$member->poll_query_until('postgres',
		"SELECT count(*) > 0 FROM pg_stat_activity WHERE backend_type ~ 'raft|flusher' AND wait_event ~* '^WAL'"
	) or die "no flush\n";
	are_spared($type eq 'IO' ? 'a disk that hangs' : 'waiting for the flush of another process');
	set_disk_delay(0);
	ok($cluster->hear($writer, qr/written/), 'the write ends');
}

# The watchdog wakes first, and finds all others as it left them ten minutes ago.
my $from = -s $member->logfile;
my $watchdog = pid_of($member, 'watchdog');
my @all = ($member->{_pid}, children($member));
kill('STOP', @all);
$cluster->advance_clock(600);
kill('CONT', $member->{_pid}, $watchdog);
watched_pid($member, 'watchdog');
kill('CONT', @all);
$cluster->sql(1, "SELECT quorum.put('after', 'pause')");
unlike(slurp_file($member->logfile, $from), qr/replacing/, 'a pause of the machine is no stall');
unlike(slurp_file($proxy->logfile),
	qr/replacing/, 'nor has the relay stalled, which waited for this member');

# ----- Workers that end when they are told to

stop_and_replace($member, $_) for qw(raft flusher notifier watchdog);
stop_and_replace($proxy, $_) for qw(relay watchdog);

for my $case (
	[ $member, 'raft', 'taking' ],
	[ $member, 'gateway', 'gateway_turn' ],
	[ $member, 'notifier', 'notifier_turn' ],
	[ $proxy, 'relay', 'notifier_turn' ])
{
	my ($node, $worker, $point) = @$case;
	my $pid = pid_of($node, $worker);
	append_to_file(fault_file($node, $point), 'loop');
	my $writer = write_in_background("w/$worker");
	is_replaced($node, $worker, $pid, 'uses the processor');
	ok($cluster->hear($writer, qr/written/), 'a write of that time succeeds');
}
for my $watcher (@watchers)
{
	$watcher->heard_until(
		sub {
			grep { m{w/relay} } $watcher->payloads;
		});
	my @events = grep { ($_->{reason} // '') ne 'member does not serve' } $watcher->events(0);
	is( join(' ', map { $_->{key} // $_->{type} } @events),
		'w/0 w/raft w/gateway w/notifier w/relay',
		'a session has stayed, and missed no event');
	$watcher->finish;
}
$proxy->stop;

# ----- Workers that do not

for my $case (
	[ 'gateway', 'gateway_turn', 'spin', 'uses the processor' ],
	[ 'notifier', 'notifier_turn', 'sleep', 'sleeps' ],
	[ 'raft', 'taking', 'deadlock', 'waits for a lightweight lock' ])
{
	my ($worker, $point, $action, $why) = @$case;
	$cluster->sql(1, 'ALTER SYSTEM RESET pg_quorum.restart_after_stall; SELECT pg_reload_conf()');
	my $pid = pid_of($member, $worker);
	append_to_file(fault_file($member, $point), $action);
	write_in_background($action);
	ok( logs($member, qr/LOG: +worker .* \(PID $pid\) does not end\n.*It $why.*\n.*pg_ctl restart/),
		"the log names the step for a $worker that $why");

	my $finding = $cluster->wait_until(
		'the finding',
		sub {
			first { $_->{id} eq 'worker-hangs' && $_->{text} =~ /PID $pid\).*pg_ctl restart/ }
			  @{ decode_json($cluster->sql(1, 'SELECT quorum.diagnose()'))->{findings} };
		});
	ok($finding && kill(0, $pid), 'so does the diagnosis, and the server goes on');
	$cluster->try_sql(1, $finding->{command});
	ok( logs(
			$member,
			qr/\(PID $pid\) does not end.*restarting the server.*ready to accept connections/s),
		'its command restarts the server');
	is($cluster->sql(1, "SELECT quorum.count('w/', prefix => true)"),
		5, 'and the member works again');
}

# ----- A log that takes nothing

$member->append_conf('postgresql.conf',
	"logging_collector = on\nlog_statement = none\npg_quorum.stall_timeout = 0");
$member->restart;
$cluster->sql(1, "SELECT quorum.put('log', 'x')");
$cluster->await_gateways;
my ($logger) = children($member, 'logger');
my ($writing, $gateway) = map { watched_pid($member, $_) } qw(notifier gateway);
kill('STOP', $logger);
sysopen(my $pipe, "/proc/$writing/fd/2", O_WRONLY | O_NONBLOCK)
  or die "could not open the log: $!\n";
1 while syswrite($pipe, "\n");
kill('USR2', $writing);
$cluster->stop_asleep(1, $gateway);
my $stalls = $cluster->wait_until(
	'the finding',
	sub {
		my $diagnosis = $cluster->sql(1, 'SELECT quorum.diagnose()');
		return $diagnosis =~ /PID $gateway\) has made no progress for (?![56] )/ && $diagnosis;
	},
	LONG);
ok( $stalls && $stalls !~ /PID $writing\)/ && kill(0, $writing),
	'a worker that waits to write its message is not stalled') or diag($stalls);
close($pipe);
kill('CONT', $logger, $gateway);

# ----- A shutdown

$member->append_conf('postgresql.conf', $conf);
$member->reload;
my $raft = watched_pid($member, 'raft');
kill('STOP', $raft);
local $ENV{PGCTLTIMEOUT} = LONG;
ok($member->stop('fast', fail_ok => 1),
	'a stopped worker does not keep the server from shutting down');

done_testing();

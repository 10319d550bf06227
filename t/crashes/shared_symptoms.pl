# What a member does by itself does no harm when all members have the symptom, or have it in turn:
# no worker is ended, leadership comes to rest, and the cluster serves whenever it can.
#
# All members see a volume with 200 MB of free space (test/tools/statfs.c), so the reserve decides
# whether their disks are low or full.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/shared_symptoms.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use BadPages qw(file_of blocks_with harm fill);
use HTTP::Tiny;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes 'sleep';
use Timeout 'eventually';

plan skip_all => 'needs a build with fault points' unless $ENV{FAULT_POINTS};

Psql::keep_all_sessions();

my %RESERVE_FOR = (fine => '128MB', low => '300MB', full => '500MB');
my $HANDOVER = qr/handing leadership over/;
my $NEXT_WAL_FILE = "SELECT pg_logical_emit_message(false, 'test', 'x'), pg_switch_wal();";
my @all = (1 .. 3);

my $disk = abs_path($PostgreSQL::Test::Utils::tmp_check) . '/slowdisk';
append_to_file($disk, pack('q', 0));

my $cluster =
  QuorumCluster->new('symptoms', plain => \@all, gateway => 1, proxies => 1, conf => <<'CONF');
autovacuum = off
wal_buffers = 64kB
wal_init_zero = off
wal_recycle = off
pg_quorum.auto_rejoin = on
pg_quorum.disk_reserve = 0
pg_quorum.request_timeout = '1h'
pg_quorum.restart_after_stall = on
pg_quorum.scrub_interval = 0
CONF
$cluster->start;

sub start_on_test_disks
{
	my $tools = abs_path("$FindBin::RealBin/../../test/build");
	local $ENV{LD_PRELOAD} = "$tools/slowdisk.so $tools/statfs.so";
	local $ENV{PGQ_SLOWDISK} = $disk;
	local $ENV{PGQ_STATFS} = '1048576 1024 200 0 0';
	$cluster->start_member($_) for @all;
	$cluster->agreed;
	$cluster->await_gateways;
	return;
}

sub set_disk_delay
{
	my ($ms) = @_;
	open(my $file, '+<', $disk) or die "could not open $disk: $!\n";
	syswrite($file, pack('q', $ms)) or die "could not write $disk: $!\n";
	close($file);
	return;
}

sub configure
{
	my ($name, $value, @members) = @_;
	$cluster->node($_)->append_conf('postgresql.conf', "pg_quorum.$name = '$value'") for @members;
	kill('HUP', map { $cluster->node($_)->{_pid} } @members);
	return;
}

# How often a line is in the logs of all members
sub times_logged
{
	my ($line) = @_;
	my @found = map { slurp_file($cluster->node($_)->logfile) =~ /$line/g } @all;
	return scalar @found;
}

sub status_of
{
	my ($i) = @_;
	return $cluster->try_sql($i, "SELECT concat(role, ': ', reason) FROM quorum.status") // '';
}

sub await_status
{
	my ($pattern, @members) = @_;
	for my $i (@members)
	{
		$cluster->wait_until("the status $pattern on n$i", sub { status_of($i) =~ $pattern })
		  or die status_of($i) . "\n";
	}
	return;
}

sub page
{
	my ($i, $path) = @_;
	my $http = HTTP::Tiny->new(timeout => 60, no_proxy => '127.0.0.1');
	my $answer = $http->get('http://' . $cluster->endpoint($i) . $path);
	return "$answer->{status} $answer->{content}";
}

# Let this many steps of so many seconds pass, with time for the members to act in each.
sub let_time_pass
{
	my ($steps, $seconds, $pause) = @_;
	for my $step (1 .. $steps)
	{
		$cluster->advance_clock($seconds);
		sleep($pause // 0.3);
	}
	return;
}

# Give all members a symptom, the leader last, and see that it stays the leader.
sub leadership_rests
{
	my ($when, $give_symptom) = @_;
	let_time_pass(1, 121);
	$cluster->agreed;
	my $leader = $cluster->leader;
	$give_symptom->($_) for grep { $_ != $leader } @all;
	let_time_pass(2, 0.1);
	my $before = times_logged($HANDOVER);
	my $term = $cluster->sql($leader, 'SELECT term FROM quorum.status');
	$give_symptom->($leader);
	let_time_pass(4, 30);

	# After an election, the new leader may have had a reason to hand over to the old one.
	my $handovers = times_logged($HANDOVER) - $before;
	my $terms = $cluster->sql($cluster->leader, 'SELECT term FROM quorum.status') - $term;
	my $allowed = $terms > $handovers ? 1 : 0;
	return cmp_ok($handovers, '<=', $allowed, "$when: nobody hands leadership over");
}

sub all_serve
{
	my ($when) = @_;
	my $sum = 0;
	$sum += $cluster->sql($_, "SELECT (quorum.put('$when', '$_') > 0)::int") for @all;
	return is($sum, scalar @all, "$when: each member takes a write");
}

$cluster->node($_)->stop for @all;
start_on_test_disks();
my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('1h')");
$cluster->sql(1, "SELECT quorum.put('leased', 'held', lease => $lease)");

# ---------------------------------------------------------------------------
# Disks that stall
# ---------------------------------------------------------------------------

configure(stall_timeout => '10s', @all);

# The flush of one entry holds the lock of the WAL, which the raft worker needs for the next one.
# SQL could need it too.
sub hang_a_raft_worker
{
	my ($i) = @_;
	my $put = sprintf('{"key": "%s", "value": "%s"}', 'a' x 4, 'a' x 400_000);
	my $http = HTTP::Tiny->new(timeout => 1, no_proxy => '127.0.0.1');
	$http->post('http://' . $cluster->endpoint($i) . '/v3/kv/put', { content => $put });
	return grep { page($_, '/health?serializable=true') =~ /raft worker/ } @all;
}

my $leader = $cluster->leader;
my $notifier = $cluster->worker_pid($leader, 'pg_quorum notifier');
set_disk_delay(3_600_000);
$cluster->wait_until('a raft worker that hangs', sub { hang_a_raft_worker($leader) });
kill('STOP', $notifier);
let_time_pass(14, 1, 0.2);
eventually('the watchdog replaces a worker that is stopped',
	sub { times_logged(qr/replacing worker "pg_quorum notifier"/) });
like(page($_, '/livez'), qr/^200 /, "all disks stall: n$_ passes its liveness probe") for @all;
set_disk_delay(0);
all_serve('after a stall');

# PostgreSQL has no wait event for three of the flushes that make a new file of the WAL.
for my $round (1, 2)
{
	my $writer = $cluster->session(1);
	$cluster->send_to($writer, "SELECT 'connected';");
	$cluster->hear($writer, qr/connected/);
	$cluster->sql($_, $NEXT_WAL_FILE) for @all;
	set_disk_delay(1500);
	$cluster->send_to($writer, "SELECT 'written', quorum.put('slow', 'x');");
	let_time_pass(40, 1, 0.1);
	set_disk_delay(0);
	$cluster->hear($writer, qr/written/);
	$cluster->close_session($writer);
	all_serve("after slow disks, round $round");
}
is(times_logged(qr/replacing worker "pg_quorum (?!notifier)|restarting the server/),
	0, 'no worker was ended that waited for the disk');

# Without a timeout the watchdog leaves a stopped worker to the probe.
configure(stall_timeout => 0, @all);
my ($follower) = $cluster->followers;
my $stopped = $cluster->worker_pid($follower, 'pg_quorum raft');
$cluster->stop_asleep($follower, $stopped);
let_time_pass(5, 1);
eventually('a raft worker that hangs for another reason fails the probe',
	sub { page($follower, '/livez') =~ /^503 / });
kill('CONT', $stopped);

# ---------------------------------------------------------------------------
# Disks that are low or full
# ---------------------------------------------------------------------------

my $LOW = qr/^(?!suspended).*(?:disk is almost full|disk is one of them)/;
my $FINE = qr/^(?:leader|follower): $/;

sub set_room
{
	my ($room, @members) = @_;
	configure(disk_reserve => $RESERVE_FOR{$room}, @members);
	await_status({ fine => $FINE, low => $LOW, full => qr/^suspended: .*free/ }->{$room}, @members);
	return;
}

# The disk of each new leader is low for a moment.
set_room(fine => @all);
let_time_pass(1, 121);
my $before = times_logged($HANDOVER);
for my $round (1 .. 8)
{
	$leader = $cluster->leader;
	set_room(low => $leader);
	let_time_pass(2, 1.1);
	set_room(fine => $leader);
}
my $handovers = times_logged($HANDOVER) - $before;
ok($handovers >= 1 && $handovers <= 4, 'low disks in turn: leadership moves, but not each time')
  or diag("$handovers handovers");

leadership_rests('all disks are low', sub { set_room(low => @_) });

# Other files fill the disks for a moment, and then leave less than the reserve.
for my $round (1, 2)
{
	set_room(full => @all);
	configure(disk_reserve => $RESERVE_FOR{low}, @all);
	let_time_pass(1, 10);
	eventually(
		"all disks were full, round $round: with half of the reserve, a lease is renewed again",
		sub {
			my $renewal =
			  "SET pg_quorum.request_timeout = '1s'; SELECT quorum.lease_keepalive($lease)";
			return grep { $cluster->try_sql($_, $renewal) } @all;
		});
}
set_room(fine => @all);

# A member that the others can do without waits for the whole reserve.
($follower) = $cluster->followers;
$before = times_logged(qr/member does not take part while/);
for my $round (1 .. 3)
{
	set_room(full => $follower);
	configure(disk_reserve => $RESERVE_FOR{low}, $follower);
	let_time_pass(2, 0.1);
}
is(times_logged(qr/member does not take part while/) - $before,
	1, 'a disk around half of the reserve: the member is suspended once');
set_room(fine => $follower);
all_serve('with room');

# A disk that is full at once has been low too.
sub suspend_for_a_while
{
	my ($i) = @_;
	my $free = <<"SQL";
SELECT m->'disk_free' FROM jsonb_array_elements(quorum.diagnose()::jsonb->'members') m
WHERE m->>'name' = 'n$i'
SQL
	set_room(full => $i);
	eventually(
		'the free space of a suspended member is not shown as it was before',
		sub { $cluster->sql($cluster->leader, $free) eq 'null' });
	set_room(fine => $i);
	$cluster->agreed;
	return;
}

let_time_pass(1, 121);
suspend_for_a_while($_) for @all;
$before = times_logged($HANDOVER);
set_room(low => $cluster->leader);
let_time_pass(3, 3);
is(times_logged($HANDOVER), $before, 'a member that was just suspended is no successor');
set_room(fine => @all);

# ---------------------------------------------------------------------------
# Writes that wait for a checkpoint
# ---------------------------------------------------------------------------

my @checkpointers;

# Keep the checkpointer of a member from working, and use up its WAL.
sub use_up_wal
{
	my ($i) = @_;
	$cluster->sql($i, 'CHECKPOINT');
	push @checkpointers, $cluster->worker_pid($i, 'checkpointer');
	$cluster->stop_asleep($i, $checkpointers[-1]);
	$cluster->sql($i, $NEXT_WAL_FILE x 4);
	let_time_pass(2, 2.5);
	return;
}

leadership_rests('all wait for a checkpoint', \&use_up_wal);
kill('CONT', splice(@checkpointers));
all_serve('after the checkpoints');

let_time_pass(1, 61);
$leader = $cluster->leader;
$before = times_logged($HANDOVER);
my $FULL_DISK = qr/$HANDOVER.*\n.*almost full/;
my $full_before = times_logged($FULL_DISK);
use_up_wal($leader);
eventually('a leader that alone waits for a checkpoint hands over',
	sub { $cluster->leader != $leader });
ok(times_logged(qr/$HANDOVER.*\n.*wait for a checkpoint/), 'its log gives that cause');
is(times_logged($FULL_DISK), $full_before, 'and not a full disk');

for my $round (1 .. 4)
{
	kill('CONT', splice(@checkpointers));
	all_serve("after a late checkpoint, round $round");
	use_up_wal($cluster->leader);
}
kill('CONT', @checkpointers);
cmp_ok(times_logged($HANDOVER) - $before, '<=', 3, 'late checkpoints in turn: leadership rests');

# ---------------------------------------------------------------------------
# The quota
# ---------------------------------------------------------------------------

for my $round (1, 2)
{
	configure(quota_bytes => 65536, @all);
	eventually('all reach their quota, and refuse a put',
		sub { ($cluster->sql_error(1, "SELECT quorum.put('more', 'x')"))[0] eq '53100' });
	ok($cluster->sql($_, "SELECT quorum.lease_keepalive($lease)"), "n$_ renews a lease") for @all;
	configure(quota_bytes => 0, @all);
	my $way_out = "SELECT quorum.alarm_disarm(); SELECT quorum.put('more', 'x')";
	eventually(
		'with a larger quota, the alarm stays off',
		sub {
			@all == grep { $cluster->try_sql($_, $way_out) } @all;
		});
}

# ---------------------------------------------------------------------------
# Locked relations
# ---------------------------------------------------------------------------

my $short_lease = $cluster->sql(1, "SELECT quorum.lease_grant('2min')");
for my $round (1, 2)
{
	$before = times_logged($HANDOVER);
	$leader = $cluster->leader;
	my @sessions = map { $cluster->session($_) } @all;
	$cluster->send_to($_, 'BEGIN; LOCK quorum.mvcc;') for @sessions;
	await_status(qr/locked/, @all);
	let_time_pass(3, 60);

	# The leader's lock ends last: it does not take the test's clock for a time that it stood still.
	my @others = grep { $_ != $leader } @all;
	$cluster->send_to($sessions[ $_ - 1 ], 'COMMIT;') for @others;
	$cluster->leader(among => \@others);
	$cluster->send_to($sessions[ $leader - 1 ], 'COMMIT;');
	all_serve("after locks on all, round $round");
	cmp_ok(times_logged($HANDOVER) - $before, '<=', 2, 'leadership has not circled');
	ok( $cluster->try_sql(1, "SELECT quorum.lease_keepalive($short_lease)"),
		'a lease outlives the time in which nobody could renew it');
	$cluster->close_session($_) for @sessions;
}

# ---------------------------------------------------------------------------
# Links, workers and settings
# ---------------------------------------------------------------------------

sub has_no_leader
{
	my ($i) = @_;
	return $cluster->sql($i, 'SELECT leader IS NULL FROM quorum.status') eq 't';
}

for my $round (1, 2)
{
	$cluster->set_links('cut', $cluster->links_from(\@all, \@all));
	$cluster->wait_until("n$_ without a leader", sub { has_no_leader($_) }) for @all;
	let_time_pass(2, 90);
	$cluster->heal;
	all_serve("after all links were cut, round $round");
	ok($cluster->try_sql(1, "SELECT quorum.lease_keepalive($short_lease)"), 'a lease has stayed');

	my @workers = map { $cluster->worker_pid($_, 'pg_quorum raft') } @all;
	kill('USR2', @workers);
	$cluster->worker_came_back($_, 'pg_quorum raft', $workers[ $_ - 1 ]) for @all;
	all_serve("after all raft workers have failed, round $round");

	for my $case ([ off => qr/full_page_writes/ ], [ on => qr/^(?:leader|follower)/ ])
	{
		my ($value, $status) = @$case;
		$cluster->node($_)->append_conf('postgresql.conf', "full_page_writes = $value") for @all;
		$cluster->node($_)->reload for @all;
		await_status($status, @all);
	}
	all_serve("after an unsafe setting on all, round $round");
}

# ---------------------------------------------------------------------------
# Damage
# ---------------------------------------------------------------------------

sub ids
{
	return join(' ', map { $cluster->sql($_, 'SELECT member_id FROM quorum.status') } @all);
}

fill($cluster, 1);
my $ids = ids();
my @files = map { file_of($cluster, $_, 'mvcc') } @all;
$cluster->node($_)->stop for @all;
for my $file (@files)
{
	harm($file, 'garbage', $_) for blocks_with($file, qr/VALUE350x/);
}
start_on_test_disks();
$cluster->sql_error($_, "SELECT quorum.get('k/350', serializable => true)") for @all;
await_status(qr/damaged/, @all);
leadership_rests('all are damaged', sub { });
is(ids(), $ids, 'none gives up its data');
all_serve('all are damaged');
is($cluster->sql(1, "SELECT quorum.get('leased')"), 'held', 'the first lease has outlived it all');

# ---------------------------------------------------------------------------
# Lost state
# ---------------------------------------------------------------------------

$cluster->node($_)->stop for @all;
unlink(map { $cluster->node($_)->data_dir . '/pg_quorum.identity' } @all) == @all
  or die "could not remove a file: $!\n";
$cluster->start_member($_) for @all;
await_status(qr/^quarantined/, @all);
let_time_pass(4, 30);
is(times_logged(qr/gives up id/), 0, 'all may have been restored: none rejoins by itself');
is($cluster->sql($_, "SELECT quorum.get('leased', serializable => true)"),
	'held', "n$_ keeps its data")
  for @all;

$cluster->stop;
done_testing();

# A command is carried out once, wherever the raft worker fails between taking
# it and answering its client.
#
# Many sessions increment a counter while the worker fails at one step after the
# other.  The counter is then compared with the number of answers.  A request
# that makes every worker fail is answered too.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/once.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);
use Waits 'make_leader';

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

use constant SESSIONS   => 8;     # on each member that is called
use constant INCREMENTS => 10;    # in each session

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('once', plain => [ 1 .. 3 ])->start;
my %sessions_on = map {
	my $node = $cluster->node($_);
	($_ => [ map { $cluster->session_on($node, '-v', 'VERBOSITY=sqlstate') } 1 .. SESSIONS ])
} $cluster->members;

# Make the next process of a member fail that comes to this point.
sub place_fault
{
	my ($i, $name, $action) = @_;
	my $path = fault_file($i, $name);
	unlink("$path.new");
	append_to_file("$path.new", $action);
	rename("$path.new", $path) or die "could not rename \"$path.new\": $!";
	return;
}

sub fault_file { my ($i, $name) = @_; return $cluster->node($i)->data_dir . "/fault.$name" }

# Sessions that increment the counter one time after the other.  All begin at
# the same time, so that there are several commands in a batch.
sub start_sessions
{
	my (@members) = @_;
	my @sessions = map { @{ $sessions_on{$_} } } @members;
	my $input = "SET pg_quorum.request_timeout = '120s';\n"
	  . sprintf("SELECT pg_sleep(%f - extract(epoch FROM clock_timestamp())) \\g /dev/null\n", time() + 0.3)
	  . "SELECT quorum.increment('counter');\n" x INCREMENTS . '\echo END';
	for my $session (@sessions)
	{
		$session->{out} = '';
		$cluster->send_to($session, $input);
	}
	return @sessions;
}

# Count the answers, the errors by SQLSTATE, and the lost connections.
sub finish_sessions
{
	my %count = (answered => 0, unknown => 0, other => 0);
	for my $session (@_)
	{
		$session->{run}->pump while $session->{out} !~ /^END$/m && $session->{run}->pumpable;
		$count{answered}++ while $session->{out} =~ /^\d+$/mg;
		for my $line (split(/\n/, $session->{out}))
		{
			next unless $line =~ /ERROR|FATAL|connection to server was lost/;
			my $kind = $line =~ /08007|was lost/ ? 'unknown' : 'other';
			diag($line) if $kind eq 'other';
			$count{$kind}++;
		}
	}
	return %count;
}

sub counter { my ($i) = @_; return $cluster->sql($i, "SELECT coalesce(quorum.get('counter'), '0')") }

sub fail_under_increments
{
	my ($role, $name, $action) = @_;
	my $what = "$action at \"$name\" on the $role";
	my %logged = map { $_ => -s $cluster->node($_)->logfile } $cluster->members;
	my $leader = $cluster->leader;
	my ($follower, $bystander) = grep { $_ != $leader } $cluster->members;
	my $victim = $role eq 'leader' ? $leader : $follower;
	my $before = counter($victim);

	my $pid = $cluster->worker_pid($victim, 'pg_quorum raft');
	place_fault($victim, $name, $action);
	my @sessions = start_sessions($victim, $bystander);
	$cluster->worker_came_back($victim, 'pg_quorum raft', $pid);
	$cluster->sql($victim, "SELECT quorum.put('back', '')");

	# What a follower has lost waits for the next term.
	if ($role eq 'follower' || $cluster->node($victim)->log_contains(qr/no longer leader.*fault point/s, $logged{$victim}))
	{
		make_leader($cluster, ($cluster->followers)[0]);
	}
	my %count = finish_sessions(@sessions);
	ok(!-e fault_file($victim, $name), "$what: the worker failed");

	my $made = counter($bystander) - $before;
	note("$what: $count{answered} answers, $count{unknown} unknown, counter $made");
	cmp_ok($made, '>=', $count{answered}, "$what: every answered increment was carried out");
	cmp_ok($made, '<=', $count{answered} + $count{unknown}, "$what: none was carried out twice");
	is($count{other}, 0, "$what: no other errors");
	return %count;
}

for my $name (qw(taking proposed result applied committed published answered))
{
	my %count = fail_under_increments('leader', $name, 'error');
	is($count{unknown}, 0, "error at \"$name\" on the leader: every client got its answer");
	fail_under_increments('follower', $name, 'terminate') if $ENV{PGQ_SOAK} || $name =~ /taking|result|published/;
}
fail_under_increments('leader', 'committed', 'kill');

is($cluster->differences, '', 'the members are equal');
$cluster->stop;

# A member alone, so that every command is proposed and answered here.
$cluster = QuorumCluster->new('alone', members => 1, conf => "pg_quorum.queue_size = '4MB'\npg_quorum.request_timeout = '60s'")->start;

place_fault(1, 'taking', 'error always');
my ($state, $message) = $cluster->sql_error(1, "SET pg_quorum.request_timeout = '60s'; SELECT quorum.increment('counter')");
unlink(fault_file(1, 'taking'));
is($state, '57P03', 'a request that no worker can take is refused');
like($message, qr/worker failed while it handled this request.*was not carried out/s, 'as not carried out');
is(counter(1), 0, 'which is true');

place_fault(1, 'result', 'error always');
($state, $message) = $cluster->sql_error(1, "SET pg_quorum.request_timeout = '60s'; SELECT quorum.increment('counter')");
is($state, '08007', 'a command whose result no worker can build is answered');
like($message, qr/was carried out, but its result is lost/, 'as carried out');
unlink(fault_file(1, 'result'));
is(counter(1), 1, 'which is true');

# The client stops waiting for a lock after the worker has put it into the queue,
# and before the worker can say so.  Then the worker fails, and the next one takes
# the lock out.
my $pid = $cluster->worker_pid(1, 'pg_quorum raft');
my $client = $cluster->session(1);
$cluster->send_to($client, "SELECT quorum.session_lease('1h'); SELECT 'backend', pg_backend_pid(), quorum.lock('first');");
$cluster->hear($client, qr/backend\|\d+\|/) or die "no lock\n";
place_fault(1, 'committed', 'stop');
$cluster->send_to($client, "SELECT quorum.lock('second');");
$cluster->wait_until('the stop of the worker', sub { slurp_file("/proc/$pid/stat") =~ /\) T / }) or die "the worker runs on\n";
place_fault(1, 'published', 'error');
kill('INT', $client->{out} =~ /backend\|(\d+)/);
$cluster->hear($client, qr/canceling statement/) or die "the client still waits\n";
kill('CONT', $pid);
$cluster->send_to($client, "SELECT quorum.read_barrier(); SELECT 'locks', count(*) FROM quorum.locks WHERE name = 'second';");
$cluster->hear($client, qr/locks\|\d/);
like($client->{out}, qr/locks\|0/, 'a command is undone although the worker failed after it');
ok(!-e fault_file(1, 'published'), 'which it did');

# The worker does not come to the end of its turn before the client's next query.
place_fault(1, 'answered', 'pause');
is( $cluster->sql(1, <<'SQL'), 't', 'the status shows a write as soon as it is answered');
SELECT quorum.put('shown', '') \g /dev/null
SELECT commit_index >= (SELECT max(index) FROM quorum.raft_log WHERE request ? 'put') FROM quorum.status;
SQL

place_fault(1, 'garble', 'always');
is(($cluster->sql_error(1, "SELECT quorum.put('garbled', '')"))[0], '0A000', 'a command that cannot be decoded is refused');
unlink(fault_file(1, 'garble'));
is($cluster->try_sql(1, "SELECT quorum.put('garbled', '') > 0"), 't', 'and does not stop the member');

# 36 MB, more than the shared memory for results
$pid = $cluster->worker_pid(1, 'pg_quorum raft');
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('large/' || n, repeat('x', 900000)) FROM generate_series(1, 40) n");
($state, $message) = $cluster->sql_error(1, "SELECT succeeded FROM quorum.txn(NULL, ARRAY[quorum.op_delete('large/', prefix => true, prev_kv => true)])");
is($state, '08007', 'a command whose result is too large for shared memory is answered');
like($message, qr/was carried out, but its result is lost/, 'as carried out');
is($cluster->sql(1, "SELECT count(*) FROM quorum.range('large/', prefix => true)"), 0, 'which is true');
is($cluster->worker_pid(1, 'pg_quorum raft'), $pid, 'the worker did not fail');
$cluster->stop;
done_testing();

# A planned restart costs the clients of the other members nothing, and those of
# the restarted member no more than a second attempt.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/planned_restart.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl etcdctl_start etcdctl_stop);
use IPC::Run;
use POSIX ':sys_wait_h';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);
use Waits 'await_writes';

use constant LONGEST_STOP => 120;

my $cluster = QuorumCluster->new('planned',
	gateway => 1,
	conf    => "pg_quorum.election_timeout = '2s'\npg_quorum.heartbeat_interval = '100ms'")->start;

# ---------------------------------------------------------------------------
# A leader that is stopped hands over first
# ---------------------------------------------------------------------------

# A put fails if it has to wait for an election timeout.  The first leader gets this setting when it is restarted.
my $first = $cluster->leader;
for my $i ($cluster->members)
{
	$cluster->node($i)->append_conf('postgresql.conf', "pg_quorum.election_timeout = '50s'\npg_quorum.request_timeout = '20s'");
	next if $i == $first;
	$cluster->node($i)->restart;
	$cluster->agreed;
}
my $failed;

# Put through another member while the leader stops; return the longest time that a put took, in seconds.
sub longest_put
{
	my ($mode) = @_;
	my $leader = $cluster->leader;
	my ($other) = grep { $_ != $leader } $cluster->members;
	my $session = $cluster->session($other);
	my $pid = fork() // die "could not fork: $!";
	if ($pid == 0)
	{
		open(STDOUT, '>', '/dev/null');
		exec('pg_ctl', '-D', $cluster->node($leader)->data_dir, '-m', $mode, '-t', LONGEST_STOP, 'stop') or POSIX::_exit(1);
	}
	my $worst = 0;
	my $status;
	while (!defined $status)
	{
		$status = $? if waitpid($pid, WNOHANG) == $pid;
		my $from = time();
		$session->{out} = '';
		$cluster->send_to($session, "SELECT 'written', quorum.put('during', '$mode');");
		$session->{run}->pump until $session->{out} =~ /written|ERROR/;
		$failed .= $session->{out} if $session->{out} !~ /written/;
		my $took = time() - $from;
		$worst = $took if $took > $worst;
		sleep(0.01);
	}
	is($status, 0, "$mode shutdown of the leader ends");
	$cluster->close_session($session);
	$cluster->node($leader)->_update_pid(0);
	isnt($cluster->leader, $leader, 'there is another leader');
	$cluster->start_member($leader);
	$cluster->agreed;
	return $worst;
}

for my $mode (qw(fast smart))
{
	$failed = '';
	note(sprintf('%s shutdown of the leader: the longest put took %.3f s', $mode, longest_put($mode))) for 1 .. ($ENV{PGQ_SOAK} ? 3 : 1);
	is($failed, '', "$mode shutdown of the leader: no put through another member waits for an election timeout");
}

# ---------------------------------------------------------------------------
# A rolling restart of all members, under load
# ---------------------------------------------------------------------------

my $office = q{SELECT quorum.read_barrier(); SELECT leader || ' in term ' || term FROM quorum.status};
my $before_reload = $cluster->sql(1, $office) =~ s/.*\n//sr;
for my $node (map { $cluster->node($_) } $cluster->members)
{
	$node->append_conf('postgresql.conf', "pg_quorum.election_timeout = '2s'");
	my $logged = -s $node->logfile;
	$node->reload;
	$node->wait_for_log(qr/new timeouts/, $logged);
}
is($cluster->sql(1, $office) =~ s/.*\n//sr, $before_reload, 'a new election timeout deposes no leader');
$cluster->sql(1, "SELECT quorum.user_add('root', 'secret'); SELECT quorum.user_grant_role('root', 'root'); SELECT quorum.auth_enable()");
$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;
$cluster->await_gateways;
my $user = 'root:secret';

my $steady = { out => '', err => '' };
$steady->{run} = IPC::Run::start([ abs_path("$FindBin::RealBin/../../test/etcd/steady"), $cluster->endpoints, $user ],
	'<', \undef, '>', \$steady->{out}, '2>', \$steady->{err}, IPC::Run::timeout(600));
$cluster->wait_until('clients', sub { $steady->{run}->pump_nb; $steady->{out} =~ /ready/ });

# etcdctl knows one member only, and requires a leader
my @watches = map { etcdctl_start($cluster->endpoint($_), "--user=$user", 'watch', 'etcdctl/', '--prefix') } $cluster->members;
my $lease = etcdctl($cluster->endpoints, "--user=$user", 'lease', 'grant', 30)->{out} =~ /lease (\w+) granted/ ? $1 : '';
my $alive = etcdctl_start($cluster->endpoints, "--user=$user", 'lease', 'keep-alive', $lease);
$cluster->wait_until('all watches of etcdctl', sub {
	etcdctl($cluster->endpoints, "--user=$user", 'put', 'etcdctl/key', 'first');
	return !grep { $_->{run}->pump_nb; $_->{out} !~ /first/ } @watches }) or die "etcdctl does not watch\n";
for my $round (1 .. ($ENV{PGQ_SOAK} ? 2 : 1))
{
	for my $i ($cluster->members)
	{
		$cluster->node($i)->restart;
		ok($cluster->agreed, "n$i is restarted");

		# Meanwhile the clients connect to it again.
		$cluster->await_gateways;
		await_writes($cluster, $i, 60);
	}
}
etcdctl($cluster->endpoints, "--user=$user", 'put', 'etcdctl/key', 'after all restarts');
for my $i ($cluster->members)
{
	my $watch = $watches[ $i - 1 ];
	ok($cluster->wait_until('an event', sub { $watch->{run}->pump_nb if $watch->{run}->pumpable; $watch->{out} =~ /after all restarts/ }),
		"a watch of etcdctl that knows only n$i goes on") or diag($watch->{out}, $watch->{err} // '');
}
$alive->{run}->pump_nb;
$alive->{out} = '';

$steady->{run}->signal('TERM');
$steady->{run}->finish;
note($steady->{out});
my %count = $steady->{out} =~ /(\w+)=(\d+)/g;
cmp_ok($count{$_} // 0, '>', 20, "the clients had $_") for qw(puts reads renewals events progress);
is($count{failed}, 0, 'no call failed twice, and no stream ended for good') or diag($steady->{out} =~ /(failed: .*\n)/g, $steady->{err});
is($count{missed}, 0, 'no watch missed an event');

ok($cluster->hear($alive, qr/keepalived/), 'etcdctl still renews its lease');
like(etcdctl($cluster->endpoints, "--user=$user", 'lease', 'timetolive', $lease)->{out}, qr/granted with TTL\(30s\), remaining/, 'which lives on');
etcdctl_stop($_) for @watches, $alive;
is($cluster->differences, '', 'all members are equal');

$cluster->stop;
done_testing();

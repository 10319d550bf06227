# A planned restart costs the clients of the other members nothing, and those of
# the restarted member no more than a second attempt.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/017_planned_restart.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/lib";
use Etcd qw(etcdctl etcdctl_start etcdctl_stop);
use IPC::Run;
use POSIX ':sys_wait_h';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

use constant ELECTION_TIMEOUT => 2.0;
use constant LONGEST_STOP     => 30;

# A member that notices the end of its leader only by its silence takes longer than the election timeout.
my $cluster = QuorumCluster->new('planned',
	gateway => 1,
	conf    => "pg_quorum.election_timeout = '2s'\npg_quorum.heartbeat_interval = '100ms'")->start;

# ---------------------------------------------------------------------------
# A leader that is stopped hands over first
# ---------------------------------------------------------------------------

# Put through another member while the leader stops; return the longest time that a put took, in seconds.
sub longest_put
{
	my ($mode) = @_;
	my $leader = $cluster->leader;
	my ($other) = $cluster->followers;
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
		$cluster->send_to($session, "SELECT 'written' WHERE quorum.put('during', '$mode') > 0;");
		$session->{run}->pump until $session->{out} =~ /written|ERROR/;
		like($session->{out}, qr/written/, 'a put') or last if $session->{out} !~ /written/;
		my $took = time() - $from;
		$worst = $took if $took > $worst;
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
	my @took = sort { $a <=> $b } map { longest_put($mode) } 1 .. 3;
	cmp_ok($took[1], '<', ELECTION_TIMEOUT / 2,
		sprintf('%s shutdown of the leader: no put through another member took longer than %s s', $mode, join(', ', map { sprintf('%.3f', $_) } @took)));
}

# ---------------------------------------------------------------------------
# A rolling restart of all members, under load
# ---------------------------------------------------------------------------

$cluster->sql(1, "SELECT quorum.user_add('root', 'secret'); SELECT quorum.user_grant_role('root', 'root'); SELECT quorum.auth_enable()");
$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;
$cluster->await_gateways;
my $user = 'root:secret';

my $steady = { out => '', err => '' };
$steady->{run} = IPC::Run::start([ abs_path("$FindBin::RealBin/../test/etcd/steady"), $cluster->endpoints, $user ],
	'<', \undef, '>', \$steady->{out}, '2>', \$steady->{err}, IPC::Run::timeout(600));
$cluster->wait_until('clients', sub { $steady->{run}->pump_nb; $steady->{out} =~ /ready/ });

# etcdctl knows one member only, and requires a leader
my @watches = map { etcdctl_start($cluster->endpoint($_), "--user=$user", 'watch', 'etcdctl/', '--prefix') } $cluster->members;
my $lease = etcdctl($cluster->endpoints, "--user=$user", 'lease', 'grant', 5)->{out} =~ /lease (\w+) granted/ ? $1 : '';
my $alive = etcdctl_start($cluster->endpoints, "--user=$user", 'lease', 'keep-alive', $lease);
sleep(1);
for my $round (1 .. 2)
{
	for my $i ($cluster->members)
	{
		$cluster->node($i)->restart;
		ok($cluster->agreed, "n$i is restarted");
		sleep(1);
	}
}
etcdctl($cluster->endpoints, "--user=$user", 'put', 'etcdctl/key', 'after all restarts');
for my $i ($cluster->members)
{
	my $watch = $watches[ $i - 1 ];
	ok($cluster->wait_until('an event', sub { $watch->{run}->pump_nb if $watch->{run}->pumpable; $watch->{out} =~ /after all restarts/ }, 15),
		"a watch of etcdctl that knows only n$i goes on") or diag($watch->{out}, $watch->{err} // '');
}
like(etcdctl($cluster->endpoints, "--user=$user", 'lease', 'timetolive', $lease)->{out}, qr/granted with TTL\(5s\), remaining/, 'a lease that etcdctl renews lives on');
etcdctl_stop($_) for @watches, $alive;

$steady->{run}->signal('TERM');
$steady->{run}->finish;
note($steady->{out});
my %count = $steady->{out} =~ /(\w+)=(\d+)/g;
cmp_ok($count{$_} // 0, '>', 20, "the clients had $_") for qw(puts reads renewals events progress);
is($count{failed}, 0, 'no call failed twice, and no stream ended for good') or diag($steady->{out}, $steady->{err});
is($count{missed}, 0, 'no watch missed an event');
is($cluster->differences, '', 'all members are equal');

$cluster->stop;
done_testing();

# "pg_quorum etcd" in Debian's unit for etcd: the cases that random_signals.pl would hardly draw.
#
# Tier: all
# Needs: hosts, etcd, systemd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/etcd_unit.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdUnit;
use Hosts;
use Launched;
use Test::More;

my $bed = Hosts->new;
my ($host, $other) = map { $bed->add("n$_") } 1, 2;
my $unit = EtcdUnit->new($host);
my %flag = Launched::cluster_flags($host, [$host]);
my %env = map { ('ETCD_' . uc(substr($_, 2) =~ tr/-/_/r) => $flag{$_}) } keys %flag;

# As root, whose server has the stand-in for initdb
sub start
{
	my ($env, @lines) = @_;
	$unit->install('debian', { %env, %$env }, 'User=root', @lines);
	return $unit->control('start');
}

sub await_start
{
	my ($count) = @_;
	return $bed->wait_until("start $count",
		sub { (() = $unit->output =~ /ready to serve/g) >= $count });
}

# Let the launcher and the postmaster be the last to act on a signal.  Returns their ids.
sub pause_parents
{
	my @pids = map { $unit->pid_of($_) } qw(launcher postmaster);
	kill('STOP', @pids);
	$bed->wait_until(
		'the pause',
		sub {
			2 == grep { $_->{state} eq 'T' } $unit->processes;
		});
	return @pids;
}

start({ ETCD_FORCE_NEW_CLUSTER => 'true' });

# A write between the checkpointer's last checkpoint and the postmaster's reaction
my @paused = pause_parents();
my $data = Launched::DATA_DIR . '/pg_quorum/data';
kill($host->read_file("$data/PG_VERSION") >= 18 ? 'INT' : 'USR2', $unit->pid_of('checkpointer'));
$bed->wait_until(
	'the checkpoint',
	sub {
		!$unit->find('checkpointer')
		  || $host->must([ Hosts::Member::bin() . '/pg_controldata', $data ]) =~ /shut down/;
	});
my ($status) = $host->run('etcdctl --command-timeout=2s put late 1');
kill('CONT', @paused);
ok(await_start(2), 'the member outlives a stray shutdown checkpoint');
ok($status != 0 || $unit->etcdctl(qw(get late)), 'and acknowledges no write that this discards');

$unit->etcdctl(qw(member add n2 --peer-urls), 'http://' . $other->address . ':2380');
my $peer =
  Launched->start($other,
	[ Launched::cluster_flags($other, [ $host, $other ]), qw(--initial-cluster-state existing) ])
  ->await_ready;
kill('KILL', $unit->pid_of('postmaster'));
await_start(3);
like($unit->etcdctl(qw(member list)),
	qr/, n2, /, 'a restart of the server does not repeat --force-new-cluster');

# Of two members, the other one can only become the leader before this one has gone.
my ($id) = $unit->etcdctl(qw(member list)) =~ /^(\w+), started, n1,/m;
$bed->wait_until('two voters',
	sub { $peer->sql('SELECT role FROM quorum.status') =~ /follower|leader/ });
$unit->etcdctl('--endpoints', join(',', map { $_->address . ':2379' } $host, $other),
	'move-leader', $id);
$peer->insist(qw(put a 1));
my ($own_from, $peer_from) = map { length($_->output) } $unit, $peer;
pause_parents();
$unit->control('kill');
ok($bed->wait_until('a new leader', sub { $peer->output_from($peer_from) =~ /became leader/ }),
	'SIGTERM to all processes at once hands leadership over');
$unit->control('stop');
unlike(
	substr($unit->output, $own_from),
	qr/"pg_quorum \w+".* exited with/,
	'and no worker takes it for its own');

# The flag acts again only after a start without it.
start({});
$unit->control('stop');
$peer->stop;

start({ ETCD_FORCE_NEW_CLUSTER => 'true' });
for my $count (2 .. 6)
{
	kill('KILL', $unit->pid_of('postmaster'));
	await_start($count);
}
is($unit->control(qw(show --property=NRestarts --value)),
	1, 'systemd learns of a server that keeps failing, and starts the member again');
$unit->control('stop');

SKIP:
{
	skip 'these take their time, and need PGQ_SOAK', 4 if !$ENV{PGQ_SOAK};
	my $bin = Hosts::Member::bin();
	$host->must(
		"mkdir /srv/bin && ln -s $bin/* /srv/bin && rm /srv/bin/postgres && install /dev/stdin /srv/bin/postgres",
		stdin =>
		  "#!/bin/bash\nwhile [[ \$1 = -D ]] && ((SECONDS < 12)); do :; done\nexec $bin/postgres \"\$@\"\n"
	);
	start({ ETCD_FORCE_NEW_CLUSTER => 'true', PG_QUORUM_BIN => '/srv/bin' }, 'TimeoutStartSec=10');
	is($unit->state_and_result, 'active success', 'a start that works may outlast the timeout');

	my $psql = $host->start(
		[ qw(pg_quorum psql -c), q{COPY (SELECT) TO PROGRAM 'trap "" INT QUIT TERM; sleep 600'} ]);
	$unit->pid_of('\Asleep');
	$unit->control('stop');
	like($unit->output, qr/killing the server/, 'a shutdown that hangs is ended');
	is($unit->state_and_result, 'inactive success', 'before systemd loses patience');

	# In the /proc of another namespace, the launcher does not find what is left.
	my $blind = Launched->start(
		$other,
		[qw(--data-dir /srv/blind)],
		command => [qw(unshare --pid --fork pg_quorum etcd)])->await_ready;
	my $walwriter = $other->must([ qw(pgrep -f), '^postgres: .*walwriter' ]);
	$other->must("kill -STOP $walwriter; kill -KILL \$(ps -o ppid= -p $walwriter)");
	like(
		$blind->outcome,
		qr/^1: .*some of its processes do not/s,
		'nor does it wait for ever for a process that it cannot end');
}

done_testing();

# The members of root under a real systemd.
#
# Tier: all
# Needs: hosts, systemd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_systemd.pl

use strict;
use warnings;
use Hosts;
use Hosts::Init;
use Test::More;

my $bed = Hosts->new;
my $host = $bed->add('n1');
Hosts::Init::start($host);

sub property
{
	my ($unit, $name) = @_;
	return $host->must([ qw(systemctl show --value -p), $name, $unit ]);
}

sub server
{
	return ($host->read_file($host->member_file->{data} . '/postmaster.pid') // '') =~ s/\n.*//sr;
}

sub follows
{
	my ($unit, $what) = @_;
	my $group = $host->must('cat /proc/' . server() . '/cgroup');
	return like(property($unit, 'ActiveState') . " $group", qr{\Aactive .*/\Q$unit\E$}ms, $what);
}

# systemd ends what a unit leaves behind, as it does for a timer.
sub from_agent
{
	my ($command) = @_;
	my $program = $host->must('command -v pg_quorum');
	$host->write_file('/etc/systemd/system/agent.service',
		"[Service]\nType=oneshot\nExecStart=$program $command\n");
	$host->must('systemctl daemon-reload && systemctl start agent');
	return;
}

sub survives_kill
{
	my ($unit) = @_;
	my $killed = server();
	$host->must("kill -KILL $killed");
	$bed->wait_until(
		'another server',
		sub {
			server() !~ /^(?:|$killed)$/
			  && property($unit, 'MainPID') !~ /^(?:0|$killed)$/
			  && property($unit, 'ActiveState') eq 'active';
		});
	isnt(server(), $killed, 'a killed server is started again');
	return follows($unit, 'in its unit');
}

my $unit = 'pg_quorum-n1.service';
$host->pg_quorum('create', $host->own_options, '--data', '/srv/my data');
follows($unit, 'the server runs in the unit');
is($host->must("systemctl is-enabled $unit"), 'enabled', 'which starts with the machine');
my $before = server();
my $supervisor = property($unit, 'MainPID');
from_agent('restart');
isnt(server(), $before, 'an agent restarts the member');
follows($unit, 'which outlives the agent');
survives_kill($unit);
is(property($unit, 'MainPID'), $supervisor, 'one supervisor has done all that');
$host->must("kill -KILL $supervisor");
ok( $bed->wait_until(
		'another supervisor',
		sub { property($unit, 'MainPID') !~ /^(?:0|$supervisor)$/ }),
	'which systemd starts again if it is killed');

# Other users
$bed->wait_until('the cluster', sub { ($host->run([qw(pg_quorum status)]))[0] == 0 });
like($host->must([qw(pg_quorum status)], user => 'pg_quorum'),
	qr/\bn1\b/, "the server's user sees the member");
like(
	($host->run([qw(pg_quorum stop)], user => 'pg_quorum'))[2],
	qr/only root can run "stop"/,
	'but leaves it to root to stop it');
like(
	($host->run([qw(pg_quorum status)], user => 'postgres'))[2],
	qr/belongs to root.*\n.*as pg_quorum/,
	'others are told whose it is');

$host->pg_quorum('stop');
is(property($unit, 'ActiveState'), 'inactive', 'a stop ends the unit');

# The data moves, and its volume is late.
$host->must('ln -sfn /srv/moved /etc/pg_quorum/n1');
isnt(($host->run("systemctl start $unit"))[0], 0, 'the unit fails without the data');
$host->must('mv "/srv/my data" /srv/moved');
$bed->wait_until('the next try', sub { property($unit, 'ActiveState') eq 'active' });
follows($unit, 'and starts by itself when that is in its new place');
$host->pg_quorum('stop');

# The unit of 1.3.0 has started the server, which has a client.
my $program = $host->must('command -v pg_quorum');
$host->write_file("/etc/systemd/system/$unit", <<"UNIT");
[Service]
Type=forking
PIDFile=/srv/moved/data/postmaster.pid
ExecStart="$program" start --name n1
ExecStop="$program" stop --name n1
UNIT
$host->must("systemctl daemon-reload && systemctl start $unit");
my $client = $host->session;
$client->query('SELECT 1;');
$host->pg_quorum('restart');
is(property($unit, 'Type'), 'notify', 'a restart brings it under the supervisor');
follows($unit, 'where it runs');
$host->pg_quorum('stop');

# The unit of the releases is active although no server runs.
$host->write_file("/etc/systemd/system/$unit",
	"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n");
$host->must("systemctl daemon-reload && systemctl start $unit");
$host->must('chmod 644 /etc/pg_quorum/n1/tls/member.key');
like(
	($host->run([qw(pg_quorum start)]))[2],
	qr/has not started:\n.*member\.key" has group or world access/,
	'a start that fails says why');
$host->must('chmod 600 /etc/pg_quorum/n1/tls/member.key');
from_agent('start');
follows($unit, 'the unit of an earlier release is replaced');
$host->pg_quorum(qw(destroy --yes));
is($host->must("find /etc/systemd/system -name '*quorum*'"), '', 'the unit goes with the member');

done_testing();

# A member on a Debian machine that boots: it starts whatever is done to postgresql.service, leaves
# psql and pg_dump at their server, and "doctor" knows a step if its PostgreSQL is broken.
#
# Tier: all
# Needs: hosts, patroni, packaging, etcd, systemd, real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/debian_machine.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use Hosts::Debian;
use Test::More;

Hosts::Debian::require_support();
my $bed = Hosts->new(volatile_disks => 1);
my $host = $bed->add('n1', class => 'Hosts::Debian');
my $version = Hosts::Debian::version();
my $unit = "postgresql\@$version-quorum_n1.service";
my $rules = '/etc/postgresql-common/user_clusters';
Hosts::Debian::provide_packages($host->path('/root'));
$host->must('dpkg -i /root/*.deb');

sub doctor { return ($host->run('pg_quorum doctor --json'))[1] }
sub runs { return ($host->run('pg_isready -h 127.0.0.1 -p 5440'))[0] == 0 }

# The port that Debian's programs choose
sub default_port { return (($host->run('pg_isready'))[1] =~ /:(\d+)/)[0] }

my $first_rules = $host->read_file($rules);
$host->must('systemctl disable --now postgresql');
$host->pg_quorum('create', $host->own_options);
is(default_port(), 5432, 'the only cluster is a member, and is not the default');
is(($host->run('systemctl is-enabled postgresql'))[1], 'disabled', 'the service stays disabled');
is($host->must("psql --cluster $version/quorum_n1 -XAtc 'SHOW port'", user => 'postgres'),
	5440, 'the member can be named');
is($host->must("stat -c %U /var/lib/postgresql/$version"),
	'postgres', 'Patroni can make its folder');
unlike(doctor(), qr/"(?:unit|default-cluster)"/, 'the doctor is content');

$host->must('systemctl start postgresql && systemctl stop postgresql');
ok(runs(), 'the member does not stop with the service');
$host->must("pg_ctlcluster $version quorum_n1 stop");
ok(!runs(), "Debian's tools stop it");
$host->must("pg_ctlcluster $version quorum_n1 start && systemctl reload $unit");
ok(runs(), 'and start it');

$host->must("cd /tmp && dpkg-repack -d-Znone postgresql-$version && dpkg -i postgresql-*.deb");
ok(runs(), 'it runs after an upgrade of PostgreSQL');
$host->must('pg_quorum stop && dpkg -i /root/pg-quorum-common_*.deb');
ok(!runs(), 'no package starts a member that the command has stopped');
$host->must("pg_quorum start && pg_ctlcluster $version quorum_n1 stop");
$host->must("dpkg -i /tmp/postgresql-*.deb /root/pg-quorum-common_*.deb");
ok(!runs(), "nor one that Debian's tools have stopped");

my $start_conf = "/etc/postgresql/$version/quorum_n1/start.conf";
$host->must("echo manual >$start_conf");
$host->reboot;
ok(!runs(), 'with "manual", it does not start with the machine');
$host->must("echo disabled >$start_conf");
like(
	($host->run('pg_quorum start'))[2],
	qr/start\.conf" says "disabled"/,
	'with "disabled", not at all');

$host->must("echo auto >$start_conf && dpkg -r pg-quorum-common");
$host->reboot;
ok(runs(), 'it starts without the package of the command');
my $client = $host->session;
$client->query('SELECT 1;');
$host->must("systemctl stop $unit && dpkg -i /root/pg-quorum-common_*.deb");
ok(!runs(), 'and stops while it has a client');

$host->must(<<"SHELL");
set -e
mv /var/lib/postgresql/$version/quorum_n1 /srv/moved
pg_conftool $version quorum_n1 set data_directory /srv/moved
sed -i 's,^data = .*,data = /srv/moved,' /etc/pg_quorum/n1/member
pg_quorum start
systemctl daemon-reload
SHELL
is($host->must("systemctl is-active $unit"), 'active', 'its data can move');
like($host->must("systemctl show -p RequiresMountsFor $unit"), qr{/srv/moved}, 'as systemd knows');
$host->pg_quorum('stop');

$host->must(
	'systemctl mask postgresql && : >' . $host->data_dir . '/postmaster.pid && sync -f /srv');
$host->power_cut;
$host->power_on;
ok(runs(), 'and after a power cut that has left an empty lock file');

$host->must("systemctl disable $unit");
$host->must(causes('unit', doctor())->{command});
is($host->must("systemctl is-enabled $unit"), 'enabled', 'the advice enables a disabled unit');

# ---- A member as release 1.2.0 has left it

$host->write_file($rules, $first_rules);
$host->must(<<"SHELL");
set -e
cd /etc/systemd/system
systemctl disable --now $unit
rm $unit
mkdir $unit.d
printf '[Service]\\nRestartSec=1\\n' >$unit.d/pg_quorum.conf
systemctl unmask postgresql
systemctl enable --now postgresql
SHELL
is(default_port(), 5440, 'an earlier member is the default');
causes('default-cluster', doctor());
is(causes('unit', doctor())->{severity}, 'advice', 'and depends on the service');
$host->must('systemctl disable postgresql');
my $finding = causes('unit', doctor());
is($finding->{severity}, 'warning', 'which is worse once that is disabled');
$host->must($finding->{command});
is(default_port(), 5432, 'a restart takes the default away');
$host->reboot;
ok(runs(), 'and lets it start with the machine');

# ---- Beside one of Debian's clusters

$host->must("pg_createcluster --port 5433 $version shop -- --no-sync");
$host->must(causes('default-cluster', doctor())->{command});
is(default_port(), 5433, 'the only other cluster is the default, whatever its port is');
my $own_rule = "* * $version localhost:6000 *";
$host->append_file($rules, $own_rule);
$host->pg_quorum('start');
is(default_port(), 6000, "the operator's rule comes first");
$host->append_file("/etc/postgresql/$version/shop/postgresql.conf", "a 'mistake\n");
like($host->pg_quorum('status'), qr/The cluster works/, "a neighbour's mistake stops no command");

# ---- A broken PostgreSQL

$host->pg_quorum('stop');
my $data = $host->data_dir;
my $bin = Hosts::Member::bin();
for my $case (
	[ "$data/PG_VERSION", qr/Mount its disk/ ],
	[ "$bin/psql", qr/Install that PostgreSQL/ ],
	[ '/etc/pg_quorum/n1/tls/ca.crt', qr/last start has failed.*ca\.crt.*pg_quorum replace n1/ ])
{
	my ($file, $advice) = @$case;
	$host->must("mv $file $file.away");
	$host->run('pg_quorum start');
	like(causes('cannot-start', doctor())->{text}, $advice, "without $file");
	$host->must("mv $file.away $file && pg_quorum stop");
}
$host->pg_quorum($_) for qw(start stop);
unlike(doctor(), qr/cannot-start/, 'a start that succeeds ends the finding');

$host->pg_quorum('start');
$host->must("echo 'wrok_mem = 1MB' >>$data/postgresql.auto.conf");
like(causes('cannot-start', doctor())->{text}, qr/wrok_mem/, 'a wrong setting is found early');
like(join(' ', $host->run('pg_quorum restart --yes')), qr/^1 .*wrok_mem/s, '"restart" refuses');
is($host->sql('SELECT 1'), 1, 'so the member goes on');

$host->pg_quorum(qw(destroy --yes));
is($host->read_file($rules), "$first_rules$own_rule\n", 'the rule goes with the member');
is($host->must("find /etc/systemd -name '*quorum*'"), '', 'and so does the unit');

# ---- A member that stands alone

$host->must("rm -r /etc/postgresql/$version/shop");
$host->pg_quorum('create', $host->own_options, '--standalone');
sub server { return $host->must('head -n 1 /etc/pg_quorum/n1/data/postmaster.pid') }
my $server = server();
unlike($host->must('pg_lsclusters'), qr/quorum/, "it is none of Debian's clusters");
$host->must("cd /tmp && dpkg-repack -d-Znone postgresql-$version && dpkg -i postgresql-*.deb");
is(server(), $server, 'an upgrade of PostgreSQL does not stop it');
$host->must(causes('restart', doctor())->{command});
unlike(doctor(), qr/"restart"/, 'it wants one restart');
$host->reboot;
ok(runs(), 'and starts with the machine');

# ---- With the settings of PostgreSQL's RPM packages

$host->must(q{pg_quorum psql -c 'ALTER SYSTEM SET logging_collector = on' && pg_quorum stop});
$host->must("echo 'hostssl all app all scram' >>/etc/pg_quorum/n1/data/pg_hba.conf");
like(
	($host->run('pg_quorum start'))[2],
	qr{"scram".*Its log is ".*/data/log/}s,
	'a start that fails names its cause, and the log that has it');

done_testing();

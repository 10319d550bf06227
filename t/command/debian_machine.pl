# A member on a Debian machine that boots: the packages and the service of PostgreSQL leave it
# alone, and "doctor" knows a step if its PostgreSQL is broken.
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
my $unit = 'pg_quorum-n1.service';
Hosts::Debian::provide_packages($host->path('/root'));
$host->must('dpkg -i /root/*.deb');

sub doctor { return ($host->run('pg_quorum doctor --json'))[1] }
sub runs { return ($host->run('pg_isready -h 127.0.0.1 -p 5440'))[0] == 0 }

sub server { return $host->must('head -n 1 /etc/pg_quorum/n1/data/postmaster.pid') }

$host->pg_quorum('create', $host->own_options);
my $server = server();
unlike($host->must('pg_lsclusters'), qr/quorum/, "it is none of Debian's clusters");
unlike(doctor(), qr/"(?:unit|layout)"/, 'the doctor is content');
isnt(($host->run("cat /etc/pg_quorum/n1/$_", user => 'postgres'))[0], 0, "postgres cannot read $_")
  for qw(tls/ca.key data/PG_VERSION);

$host->must('systemctl restart postgresql');
$host->must("cd /tmp && dpkg-repack -d-Znone postgresql-$version && dpkg -i postgresql-*.deb");
is(server(), $server, 'neither the service nor an upgrade of PostgreSQL stops it');
$host->must(causes('restart', doctor())->{command});
unlike(doctor(), qr/"restart"/, 'it wants one restart');
$host->pg_quorum(qw(stop --yes));
$host->must('dpkg -i /tmp/postgresql-*.deb /root/pg-quorum-common_*.deb');
ok(!runs(), 'no package starts a member that is stopped');
$host->reboot;
ok(runs(), 'it starts with the machine');
$host->pg_quorum(qw(stop --yes));

$host->must(
	'systemctl mask postgresql && : >' . $host->data_dir . '/postmaster.pid && sync -f /srv');
$host->power_cut;
$host->power_on;
ok(runs(), 'and after a power cut that has left an empty lock file');

$host->must("systemctl disable $unit");
$host->must(causes('unit', doctor())->{command});
is($host->must("systemctl is-enabled $unit"), 'enabled', 'the advice enables a disabled unit');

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
like(join(' ', $host->run('pg_quorum restart')), qr/^1 .*wrok_mem/s, '"restart" refuses');
is($host->sql('SELECT 1'), 1, 'so the member goes on');

$host->must("sed -i /wrok_mem/d $data/postgresql.auto.conf");

# ---- With the settings of PostgreSQL's RPM packages

$host->must(q{pg_quorum psql -c 'ALTER SYSTEM SET logging_collector = on' && pg_quorum stop});
$host->must("echo 'hostssl all app all scram' >>/etc/pg_quorum/n1/data/pg_hba.conf");
like(
	($host->run('pg_quorum start'))[2],
	qr{"scram".*Its log is ".*/data/log/}s,
	'a start that fails names its cause, and the log that has it');

$host->pg_quorum(qw(destroy --yes));
is($host->must("find /etc/systemd -name '*quorum*'"), '', 'the unit goes with the member');

done_testing();

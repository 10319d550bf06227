# On a Debian machine that boots, a member of the last release runs on with new packages.  Then
# "pg_quorum convert" gives it today's unit, with the operator's drop-ins and choices.
#
# Tier: all
# Needs: hosts, patroni, packaging, etcd, systemd, real-initdb, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/conversion_booted.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Hosts::Debian;
use Releases;
use Test::More;

Hosts::Debian::require_support();
my $release = last_release();
my $bed = Hosts->new(volatile_disks => 1);
my $host = $bed->add('n1', class => 'Hosts::Debian');
my $version = Hosts::Debian::version();
my ($old_unit, $unit) = ("postgresql\@$version-quorum_n1.service", 'pg_quorum-n1.service');
$host->must('mkdir /root/old /root/new');
Hosts::Debian::provide_packages($host->path('/root/old'), $release->{source});
Hosts::Debian::provide_packages($host->path('/root/new'));

sub value
{
	return $host->must(q{pg_quorum psql -XAtc "SELECT quorum.get_kv('kept'), quorum.revision()"});
}
sub runs { return ($host->run('pg_isready -h 127.0.0.1 -p 5440'))[0] == 0 }
sub unit_is { my ($question) = @_; return ($host->run("systemctl is-$question $unit"))[1] }

sub make_old_member
{
	my (@options) = @_;
	$host->must('dpkg -i /root/old/*.deb');
	$host->pg_quorum('create', $host->own_options, @options);
	$host->must(q{pg_quorum psql -c "SELECT quorum.put('kept', 'yes')"});
	$host->must('dpkg -i /root/new/*.deb');
	return value();
}

my $before = make_old_member();
$host->must("mkdir /etc/systemd/system/$old_unit.d");
$host->write_file("/etc/systemd/system/$old_unit.d/own.conf",
	"[Service]\nLimitNOFILE=777\nExecReload=\nExecReload=/usr/bin/pg_ctlcluster %i reload\n");
$host->reboot;
is(value(), $before, 'a member of the release starts with the machine after the upgrade');

# The power fails when the data has moved.
my @perl = ('perl', "-I$FindBin::RealBin/../lib", '-MCommandSteps=1,write /var/lib/pg_quorum');
my $job =
  $host->start([ @perl, (Hosts::Member::folders())[0] . '/pg_quorum', 'convert' ], stdin => '');
$bed->wait_until('the step', sub { !$job->is_running || $job->errors =~ /^halted$/m }, 240);
ok($job->is_running, 'the conversion is halted') or diag($job->errors);
$host->power_cut;
$host->power_on;
ok(!runs(), 'half a member does not start');
like(
	($host->run("pg_quorum $_"))[ $_ eq 'doctor' ? 1 : 2 ],
	qr/pg_quorum convert --name n1" again/,
	"\"$_\" says why") for qw(start doctor);

$host->pg_quorum('convert');
is(value(), $before, 'the repeated command starts it, with its data');
is(unit_is('active') . ' ' . unit_is('enabled'), 'active enabled', "in today's unit");
is($host->must("systemctl show --value -p LimitNOFILE -p ExecReload $unit") =~ s/\s//gr,
	777, 'with what is not about Debian in the drop-in');
is($host->must("find /etc/systemd /etc/postgresql -name '*quorum_n1*' -o -name pg_quorum"),
	'', 'the old unit has gone');
unlike(($host->run('pg_quorum doctor --json'))[1], qr/"(?:unit|layout)"/, 'the doctor is content');
$host->reboot;
is(value(), $before, 'it starts with the machine');
$host->pg_quorum(qw(destroy --yes));

$before = make_old_member();
$host->must("pg_quorum stop --yes && systemctl disable $old_unit && pg_quorum convert");
is( unit_is('active') . ' ' . unit_is('enabled'),
	'inactive disabled',
	'a member stays stopped and disabled');
$host->pg_quorum('start');
is(unit_is('active') . ' ' . value(), "active $before", 'and can be started');
$host->pg_quorum(qw(destroy --yes));

$host->must([ qw(ln -s), Hosts::Member::bin(), '/srv/bin' ]);
$before = make_old_member(qw(--bin /srv/bin --data /srv/data));
$host->pg_quorum('convert');
is(unit_is('active') . ' ' . value(), "active $before",
	"one without Debian's tools keeps its unit");
is($host->must('readlink /etc/pg_quorum/n1'), '/srv/data', 'and its volume');

done_testing();

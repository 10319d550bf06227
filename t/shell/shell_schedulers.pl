# The manual's lines for pg_quorum_run under cron and a timer of systemd, and jobs that change their user.
#
# Tier: all
# Needs: hosts, cron, patroni, packaging, etcd, systemd, real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/shell/shell_schedulers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Hosts::Debian;
use Manual qw(TOP section text_of);
use Test::More;
use Timeout qw(eventually wait_until);

Hosts::Debian::require_support();
my $bed = Hosts->new;
my @members = $bed->cluster(3);
my $host = $bed->add('client', class => 'Hosts::Debian');
my $page = text_of('docs/reference/run.md');
my $password = 'only-for-this-test';
$members[0]->must([qw(pg_quorum role app --password)], stdin => "$password\n");

# The indented blocks of a section, for the addresses of these members
sub blocks
{
	my ($heading) = @_;
	my $text = section($page, $heading) =~ s/10\.0\.1\.1(\d)/$members[$1]->address/ger;
	return map { s/^ {4}//mgr } $text =~ /((?:^ {4}.*\n)+)/mg;
}

sub holders
{
	my ($name) = @_;
	return $members[0]->sql("SELECT count(*) FROM quorum.locks WHERE name = '$name'");
}

sub has_file { my ($path) = @_; return -e $host->path($path) }

# The program as its package has it, and a server of the machine's own
my $python = TOP . '/clients/python';
system('cp', '-r', $python, $host->path('/srv/python')) == 0 or die "could not copy the program\n";
$host->must(<<"SH");
set -e
cp /srv/python/bin/pg_quorum_run /usr/bin
cp -r /srv/python/src/* /usr/lib/python3/dist-packages
python3 -m compileall -q /usr/lib/python3/dist-packages/pg_quorum*
install -m 600 <(echo '*:5440:*:app:$password') /root/.pgpass
install -d -m 777 /etc/app /srv/out
pg_createcluster --start --port 5432 @{[ Hosts::Debian::version() ]} shop
cd / && su postgres -c 'psql -c "CREATE TABLE orders AS SELECT 1 AS id"'
SH
$host->write_file('/etc/app/ca.crt',
	$members[0]->must('cat $(find /etc /var/lib /srv -path "*quorum*" -name ca.crt | head -1)'));

# The compressor outlasts the script, and waits for the test.
$host->write_file('/usr/local/bin/backup', <<'SH');
#!/bin/bash
set -e
cd /srv/out
[ ! -e dump.gz ]
su postgres -c pg_dump > >(touch begun; until [ -e go ]; do sleep 0.1; done; gzip >dump.gz)
SH
$host->must('chmod +x /usr/local/bin/backup');

sub backup_works
{
	my ($scheduler) = @_;
	eventually("$scheduler starts the job", sub { has_file('/srv/out/begun') });
	is(holders('backup'), 1, 'under the lock');
	$host->write_file('/srv/out/go', '');
	eventually('which is released', sub { holders('backup') == 0 });
	like(
		$host->must('zcat /srv/out/dump.gz'),
		qr/CREATE TABLE public\.orders.*dump complete/s,
		"when the machine's own server is saved");
	return;
}

subtest 'cron' => sub {
	my ($crontab) = blocks('In a crontab');

	# This cron must not find the jobs of the real machine.
	$host->must(
		'rm -rf /etc/crontab /etc/cron.d/*; mount -n -t tmpfs spool /var/spool/cron/crontabs');
	$host->must('crontab -', stdin => $crontab =~ s/^0 3 /* * /mr);
	my $cron = $host->start([qw(cron -f)]);
	backup_works('cron');
	$cron->stop;
};

subtest 'systemd' => sub {
	my ($service, $timer) = blocks('With a timer of systemd');
	$host->must('rm /srv/out/*');
	$host->write_file('/etc/systemd/system/backup.service', $service);
	$host->write_file('/etc/systemd/system/backup.timer',
		$timer =~ s/^OnCalendar=\K.*/*:*:0\/5\nAccuracySec=1s/mr);
	$host->must('systemctl daemon-reload && systemctl enable --now backup.timer');
	wait_until('the timer', sub { has_file('/srv/out/begun') });
	$host->must('systemctl stop backup.timer');
	backup_works('the timer');
	my $state = sub { $host->must('systemctl show -P ActiveState backup.service') };
	wait_until('the end of the service', sub { $state->() ne 'activating' });
	is($state->(), 'inactive', 'the service has succeeded');
};

my ($variable) = blocks('Connections');
$host->write_file('/srv/step',
	'trap "" TERM HUP; until [ -e $1.go ]; do echo >>$1; sleep 0.1; done');
$host->write_file('/srv/next', 'before=$(wc -l <$1); sleep 1; [ $before = $(wc -l <$1) ]');
$host->write_file('/etc/sudoers.d/test', "postgres ALL=(ALL) NOPASSWD: ALL\n");
$host->append_file('/etc/hosts', "127.0.0.1 client\n");

sub start_locked
{
	my ($words, %args) = @_;
	return $host->start(
		"cd /srv/out; ${variable}exec pg_quorum_run lock -d \"\$QUORUM\" $words",
		env => { PGPASSWORD => $password },
		merge => 1,
		%args);
}

subtest "root's jobs as another user" => sub {
	my %form = (
		su => 'su postgres -c "sh /srv/step NAME; :"',
		login => 'su - postgres -c "sh /srv/step /srv/out/NAME; :"',
		runuser => 'runuser postgres -c "sh /srv/step NAME; :"',
		sudo => 'sudo -u postgres sh /srv/step NAME');
	for my $signal (qw(TERM KILL))
	{
		my %first = map { ("$_$signal" => start_locked("NAME $form{$_}" =~ s/NAME/$_$signal/gr)) }
		  keys %form;
		my %next;
		for my $name (sort keys %first)
		{
			wait_until($name, sub { has_file("/srv/out/$name") });
			$next{$name} = start_locked("$name sh /srv/next $name");
			$first{$name}->signal($signal);
		}

		# sudo waits for a step that ignores SIGTERM, and so the lock stays.
		$host->write_file('/srv/out/sudoTERM.go', '');
		is($next{$_}->finish, 0, "$_: the next holder is alone") for sort keys %next;
	}
};

subtest "a plain user's job under sudo" => sub {
	my $first =
	  start_locked('--ttl 5 plain sh -c "sudo sh /srv/step plain; :"', user => 'postgres');
	ok($first->hear(qr/warning: no right to end /), 'gives a warning');
	wait_until('the step', sub { has_file('/srv/out/plain') });
	$first->signal('KILL');
	eventually(
		'the killed program says that it cannot end it',
		sub { $first->output =~ /no right to end .*; waiting/ });
	is(start_locked('-w 10 -E 9 plain true')->finish, 9, 'and the lock outlasts its TTL');
	$host->write_file('/srv/out/plain.go', '');
	is(start_locked('plain sh /srv/next plain')->finish, 0, 'until the job has ended');
};

done_testing();

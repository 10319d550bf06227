# What the doctor finds on the machine of a single member, from its creation on.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/machine_findings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'certificate_command';
use Findings 'causes';
use Hosts;
use HostServers 'pg_ctl';
use Test::More;

my $bed = Hosts->new;
my $host = $bed->add('n1');
my @url = ('--client-url', 'https://' . $host->address . ':2379');

sub doctor { return ($host->run('pg_quorum doctor --json'))[1] }
sub server { return $host->try_sql('SELECT quorum.diagnose()') }

sub restart_with
{
	my ($change) = @_;
	$host->sql("ALTER SYSTEM $change");
	return pg_ctl($host, 'restart');
}

# No file of an instance fits into this limit, but the description of the member does.
isnt(($host->run([ qw(prlimit --fsize=8000 pg_quorum create), $host->own_options, @url ]))[0],
	0, '"create" ends halfway');
is( causes('interrupted', doctor())->{command},
	'pg_quorum destroy --name n1',
	'a member without data can be given up');
$host->create(@url);
causes('one-voter', \&doctor);

pg_ctl($host, 'stop');
is(causes('stopped', doctor())->{command}, 'pg_quorum start', 'a stopped member is to be started');

my $squatter = $host->start(
	[
		'perl',
		'-MIO::Socket::IP',
		'-e',
		'$s = IO::Socket::IP->new(LocalHost => shift, LocalPort => 2379, Listen => 1, ReuseAddr => 1) or die;'
		  . 'syswrite(STDOUT, "listens"); <STDIN>',
		$host->address
	]);
$squatter->hear(qr/listens/);
pg_ctl($host, 'start');
like(causes('gateway', \&server)->{text}, qr/2379/, 'it names the port that another program has');
$squatter->finish;

my $hba = $host->config_dir . '/pg_hba.conf';
my $rules = $host->read_file($hba);
$host->write_file($hba, "local all all reject\n");
pg_ctl($host, 'reload');
my $finding = causes('no-answer', \&doctor);
like($finding->{text}, qr/pg_hba.conf rejects/, 'it says why the server does not answer');
is($finding->{command}, undef, 'and advises no restart, which would keep the rules');
$host->write_file($hba, $rules);
pg_ctl($host, 'restart');

my $catalog =
  $host->sql("SELECT current_setting('data_directory') || '/' || pg_relation_filepath('pg_class')");
for my $harm (
	[ 'damaged', "printf 'not a page' | dd of=$catalog bs=1 seek=8 conv=notrunc", 'invalid page' ],
	[ 'missing', "rm $catalog", 'could not open file' ])
{
	my ($state, $command, $error) = @$harm;
	pg_ctl($host, 'stop');
	$host->must("cp -p $catalog /srv/catalog && $command");
	pg_ctl($host, 'start');
	$finding = causes('no-answer', \&doctor);
	like(
		$finding->{text},
		qr/$error.*"pg_quorum replace n1"/,
		"a $state catalog needs a new member");
	is($finding->{command}, undef, 'and no restart');
	pg_ctl($host, 'stop');
	$host->must("cp -p /srv/catalog $catalog");
	pg_ctl($host, 'start');
}

# Without its workers the member stays at its start, and renews no certificate.
restart_with('SET max_worker_processes = 0');
causes('starting', \&server);

my $tls = 'cd /etc/pg_quorum/n1/tls';
my @member = ('member', subject => '/CN=quorum_peer', key => 'member.key', issuer => 'ca');
$host->must("$tls && " . certificate_command(@member, days => 3));
causes('certificate', \&server);
$host->must(
	"$tls && cp ca.crt /srv && openssl x509 -days 3 -in /srv/ca.crt -signkey ca.key -out ca.crt");
causes('authority', \&server);
$host->must("$tls && cp /srv/ca.crt . && " . certificate_command(@member, days => 3000));
restart_with('RESET max_worker_processes');
like(
	causes('invalid-certificate', \&doctor)->{text},
	qr/not valid for \Q${\ $host->address}/,
	'the certificate lacks the address');

my $address = $host->new_address;
is( causes('address', \&doctor)->{command},
	"pg_quorum move --address $address",
	'the member is to follow its machine');
causes('client-url', \&doctor);

# The state after a power cut between the first start and CREATE EXTENSION
$host->sql('SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum CASCADE');
$host->write_file('/etc/pg_quorum/n1/unfinished', "start\n");
causes('interrupted', doctor());

done_testing();

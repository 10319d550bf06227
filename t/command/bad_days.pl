# Each fault is caused on hosts, the command that "pg_quorum doctor" advises is run, and the cluster
# is healthy again.  The notes have the seconds from the doctor's answer to that.  What only an
# upgrade leaves behind is in t/upgrades/command_upgrade.pl.
#
# All servers must then find nothing.  So must the doctor that was asked, and with PGQ_SOAK each one.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/bad_days.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'certificate_command';
use Findings 'causes';
use Hosts;
use HostServers qw(be_patient pg_ctl prevent_elections);
use JSON::PP;
use List::Util 'first';
use Psql;
use Test::More;
use Time::HiRes 'time';

Psql::keep_all_sessions();

my $bed = Hosts->new;
my ($n1, $n2, $n3) = $bed->cluster(3);
my %machine = (n1 => $n1, n2 => $n2, n3 => $n3);

be_patient($n1, $n2, $n3);
prevent_elections($bed, $n1);

$n1->sql("SELECT quorum.put('kept', 'yes')");

sub doctor
{
	my ($host) = @_;
	my ($status, $output, $errors) = $host->run('pg_quorum doctor --json');
	my $diagnosis = eval { decode_json($output) } // { findings => [], errors => $errors };
	return { %$diagnosis, status => $status };
}

sub finding
{
	my ($diagnosis, $id, $about) = @_;
	return
	  first { $_->{id} eq $id && (!$about || $_->{text} =~ /"$about"/) }
	  @{ $diagnosis->{findings} };
}

# Asking the server takes less processor time than the command does.
sub await_server
{
	my ($host, $condition) = @_;
	return $bed->wait_until($condition,
		sub { ($host->try_sql("SELECT $condition FROM quorum.diagnose() d") // '') eq 't' });
}

sub has { my ($id) = @_; return qq{d @> '{"findings": [{"id": "$id"}]}'} }

sub configure_all
{
	my ($change) = @_;
	$_->sql("ALTER SYSTEM $change; SELECT pg_reload_conf()") for values %machine;
	return;
}

sub is_healthy
{
	my ($id, $asked) = @_;
	my @hosts = map { $machine{$_} } sort keys %machine;
	my $survives = int((@hosts - 1) / 2);
	my $trouble = qq{d @? '\$.findings[*] ? (@.id == "$id" || @.severity != "advice")'};
	return 0
	  if grep { !await_server($_, "d->>'survives' = '$survives' AND NOT $trouble") }
	  grep { $_->{member} } @hosts;
	for my $host (grep { $ENV{PGQ_SOAK} || $_ == $asked || !$_->{member} } @hosts)
	{
		my $diagnosis;
		next if $bed->wait_until(
			'a clean report',
			sub {
				$diagnosis = doctor($host);
				$diagnosis->{status} == 0
				  && ($diagnosis->{survives} // -1) == $survives
				  && !finding($diagnosis, $id);
			});
		diag(explain($diagnosis));
		return 0;
	}
	return 1;
}

# Wait until the doctor on a host has a finding and this exit status, and follow its advice.
#
#   about    the member that the finding names; another one may be silent for a moment
#   address  what a person writes for ADDRESS
#   then     what a person does next; it gets the output of the command
sub bad_day
{
	my ($what, $host, $id, $status, %how) = @_;
	my ($diagnosis, $finding);
	ok( $bed->wait_until(
			$what,
			sub {
				($finding = finding($diagnosis = doctor($host), $id, $how{about}))
				  && $diagnosis->{status} == $status;
			}),
		"$what: the doctor finds it, and ends with $status") or die explain($diagnosis);
	my $began = time();
	my $command =
	  $finding->{command} =~ s/\Apg_quorum (?:replace|remove|recover|rejoin)\b.*\K/ --yes/r =~
	  s/ADDRESS/$how{address}/r;
	my ($failed, $output, $errors) =
	  ($finding->{run_on} ? $machine{ $finding->{run_on} } : $host)->run($command);
	is($failed, 0, "$what: $command") or diag($output, $errors);
	$how{then}->($output) if $how{then};
	ok(is_healthy($id, $host), "$what: the cluster is healthy") or die "\n";
	note(
		sprintf(
			'%s: %.1f s from the doctor to a healthy cluster, by: %s',
			$what, time() - $began, $command));
	is($n1->sql("SELECT quorum.put('after', '$id') > 0; SELECT quorum.get('kept')"),
		"t\nyes", "$what: it has its data");
	return;
}

pg_ctl($n3, 'stop');
is(($n3->run('pg_quorum status'))[0], 3, 'status cannot tell on a stopped member');
is( finding(doctor($n3), 'stopped')->{command},
	'pg_quorum start',
	'the doctor knows what to do there');
await_server($n1, q{d @> '{"survives": 0, "members": [{"name": "n3", "reachable": false}]}'});
like(
	join(': ', $n1->run('pg_quorum status')),
	qr/\A0: The cluster works, but does not survive another failure\.\n.*^ n3 .*\| unreachable \| +\|/ms,
	'elsewhere it ends with 0, and shows no lag for that member');
bad_day('a stopped member', $n1, 'unreachable', 1, about => 'n3');

my $data = $n2->data_dir;
pg_ctl($n2, 'stop');
$n2->must("cp -a $data $data.new && rm -r $data && mv $data.new $data");
pg_ctl($n2, 'start');
await_server($n2, "d->>'role' = 'quarantined'");
like(
	($n2->run('pg_quorum join --name n2'))[2],
	qr/is quarantined.*pg_quorum rejoin/s,
	'"join" names the way out of a quarantine');
bad_day('a quarantined member', $n2, 'quarantined', 3);

# t/command/command_move.pl has this too.
if ($ENV{PGQ_SOAK})
{
	$n2->new_address;
	await_server($n2, "d->>'works' = 'false'");
	bad_day('a changed address', $n2, 'address', 2);
}

$n3->must(
	'cd /etc/pg_quorum/n3/tls && '
	  . certificate_command(
		'member',
		subject => '/O=operator/CN=quorum_peer',
		key => 'member.key',
		issuer => 'ca',
		days => 3,
		extensions => [ 'subjectAltName=IP:' . $n3->address ]));
bad_day('an expiring certificate', $n3, 'certificate', 1);

$n1->sql(
	"SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('large', repeat(i::text, 500000))) FROM generate_series(1, 9) i");
$n1->sql("ALTER SYSTEM SET pg_quorum.quota_bytes = '3MB'; SELECT pg_reload_conf()");
await_server($n1, has('no-space'));
bad_day('a full store', $n1, 'no-space', 2);

# A value changes on the disk of n3, and no checksum shows it.
$n1->sql("SELECT quorum.put('victim', 'the-true-value')");
$n3->sql('SELECT quorum.read_barrier()');
my $store = $n3->data_dir . '/' . $n3->sql("SELECT pg_relation_filepath('quorum.mvcc')");
my $programs = $n3->sql("SELECT setting FROM pg_config WHERE name = 'BINDIR'");
pg_ctl($n3, 'stop');
$n3->must(
	[
		qw(runuser -u pg_quorum --), "$programs/pg_checksums",
		qw(--disable --no-sync -D), $n3->data_dir
	]);
$n3->must(
	[
		'perl',
		'-0777',
		'-e',
		'open(F, "+<", shift) && ($_ = <F>) =~ s/the-true/the-lies/g && seek(F, 0, 0) && print(F) && close(F) or die',
		$store
	]);
pg_ctl($n3, 'start');
configure_all("SET pg_quorum.corrupt_check_interval = '1s'");

# While a third member is silent, the alarm names nobody.
$bed->wait_until(
	'the alarm',
	sub {
		(   $n1->try_sql(
				"SELECT coalesce(name, quorum.alarm_disarm()::text) FROM quorum.alarms WHERE alarm = 'CORRUPT'"
			) // '') eq 'n3';
	});
configure_all('RESET pg_quorum.corrupt_check_interval');
causes('corrupt', sub { $n1->try_sql('SELECT quorum.diagnose()') });
like(causes('corrupt', sub { $n3->try_sql('SELECT quorum.diagnose()') })->{run_on},
	qr/\An[12]\z/, 'the member itself is sent to another, since it cannot remove itself');
bad_day(
	'a member with other contents',
	$n1,
	'corrupt',
	2,
	about => 'n3',
	then => sub {
		await_server($n3, has('removed'));
		like(join(': ', $n3->run([qw(pg_quorum rejoin --yes)], stdin => $n1->token)),
			qr/\A0: /, 'it rejoins, as the finding says');
	});
is($n3->sql("SELECT quorum.get('victim')"), 'the-true-value', 'it has the true value again');

$n1->sql("SELECT quorum.member_update('n3', 'host=127.0.0.1 port=5440')");
await_server($n1, has('loopback') . " AND d->>'works' = 'true'");
causes('loopback', sub { $n1->try_sql('SELECT quorum.diagnose()') });
bad_day('an address of the loopback', $n1, 'loopback', 1, address => $n3->address);

$n3->power_cut;
$machine{n3} = $bed->add('spare');
await_server($n1, has('lost-member'));
bad_day(
	'a dead machine',
	$n1,
	'lost-member',
	1,
	about => 'n3',
	then => sub {
		my ($token) = $_[0] =~ /(\S+)\s*\z/;
		$machine{n3}
		  ->must([ qw(pg_quorum join), $machine{n3}->own_options(qw(--name n3)), $n1->address ],
			stdin => $token);
	});

$n1->sql('SELECT quorum.read_barrier()');
delete($machine{$_})->power_cut for qw(n2 n3);
await_server($n1, has('lost-majority'));
like(
	join(': ', $n1->run('pg_quorum status')),
	qr/\A2: The cluster does not work/,
	'status says that the cluster is down');
bad_day('a lost majority', $n1, 'lost-majority', 2);

done_testing();

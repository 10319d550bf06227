# Members renew their certificates, one command changes the authority of all while clients write,
# and one ends the earlier authorities.  PGQ_SOAK interrupts and doubles more changes.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/authority.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates qw(certificate_command request_command);
use FaultSeed 'fault_seed';
use Findings 'causes';
use Hosts;
use HostServers qw(be_patient prevent_elections);
use List::Util qw(first shuffle uniq);
use Psql;
use Test::More;
use Timeout 'eventually';

Psql::keep_all_sessions();
my $seed = fault_seed();
note("PGQ_FAULT_SEED=$seed");
srand($seed);

my $bed = Hosts->new;
my @hosts = my ($n1, $n2, $n3) = map { $bed->add($_) } qw(n1 n2 n3);
my ($cli) = Hosts::Member::folders();

sub tls { my ($host) = @_; return '/etc/pg_quorum/' . $host->name . '/tls' }
sub file { my ($host, $name) = @_; return $host->read_file(tls($host) . "/$name") }
sub url { my ($host) = @_; return 'https://' . $host->address . ':2379' }

sub on
{
	my ($host, $line) = @_;
	my ($status, @texts) = $host->run($line);
	return "$status: @texts";
}

sub diagnosis
{
	my ($host) = @_;
	return sub { $host->try_sql('SELECT quorum.diagnose()') }
}
sub reload { my ($host) = @_; return $host->sql('SELECT pg_reload_conf()') }

sub etcdctl
{
	my ($host, $folder, $name) = @_;
	return
	  "etcdctl --endpoints ${\ url($host)} --command-timeout 60s --dial-timeout 60s --cacert $folder/ca.crt --cert $folder/$name.crt --key $folder/$name.key";
}

sub psql
{
	my ($host, $folder, $name) = @_;
	my $user = $name eq 'member' ? 'quorum_peer' : $name;
	return
	  "psql -XAtw 'host=${\ $host->address} port=5440 dbname=postgres user=$user sslmode=verify-full sslrootcert=$folder/ca.crt sslcert=$folder/$name.crt sslkey=$folder/$name.key'";
}

# The interfaces of a member that let a client on n1 in with these files
sub doors
{
	my ($host, $folder, $name) = @_;
	my $curl =
	  "curl -sf --noproxy '*' --cacert $folder/ca.crt --cert $folder/$name.crt --key $folder/$name.key ${\ url($host)}/version";
	return join(' ',
		on($n1, psql($host, $folder, $name) . ' -c SELECT') =~ /^0/ ? 'sql' : (),
		on($n1, $curl) =~ /^0/ ? 'etcd' : ());
}

# Sign a certificate again, so that it ends in so many days.
sub age
{
	my ($host, $name, $days) = @_;
	my $sign = 'openssl x509 -in ca.crt -signkey ca.key';
	if ($name eq 'member')
	{
		my $request = request_command(
			'/srv/aged',
			subject => '/CN=quorum_peer',
			key => 'member.key',
			extensions => [ 'subjectAltName=IP:' . $host->address ]);
		$sign =
		  "$request && openssl x509 -req -in /srv/aged.csr -copy_extensions copy -CA ca.crt -CAkey ca.key -set_serial 7";
	}
	$host->must(
		"cd ${\ tls($host)} && { $sign -days $days && sed '1,/END/d' $name.crt; } >aged && chown pg_quorum aged && mv aged $name.crt"
	);
	return;
}

sub shows_fresh
{
	my ($host, $port) = @_;
	my $how = $port == 5440 ? '-starttls postgres' : '';
	return scalar(
		on($n1,
			"openssl s_client -no-CAfile $how -connect ${\ $host->address}:$port | SSL_CERT_FILE=/dev/null openssl x509 -noout -checkend 99999999"
		) =~ /^0/);
}

my %keys;

sub have_new_authority
{
	my ($what, @members) = @_;
	my @texts = uniq map { file($_, 'ca.key') } @members;
	return ok(@texts == 1 && $texts[0] !~ /unfinished/ && !$keys{ (split(/\n/, $texts[0]))[2] }++,
		"$what: one new authority");
}

# Open links would hide a bad certificate.
sub link_anew
{
	my ($what, @members) = @_;
	$_->sql(
		"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'quorum_peer'"
	) for @members;
	return is(scalar(grep { $_->sql("SELECT quorum.put('linked', '')") } @members),
		scalar(@members), "$what: all write over new links");
}

# Kill the command on the first of these members when it has sent files so many times.
sub interrupt
{
	my ($taken, @members) = @_;
	my $program = 'my $send = \&PgQuorum::Cluster::Rollover::send_files; my $left = shift; '
	  . '*PgQuorum::Cluster::Rollover::send_files = sub { my $sent = &$send; kill(9, $$) if !--$left; $sent }; do($0 = shift)';
	$members[0]->run(
		[
			'perl', "-I$cli", '-MPgQuorum::Cluster::Rollover',
			'-e', $program, $taken, "$cli/pg_quorum", qw(renew --authority --keep-clients)
		]);
	causes('authority-change', diagnosis(first { file($_, 'ca.key') =~ /unfinished/ } @members));
	return link_anew("killed after $taken", @members);
}

sub change_at_once
{
	my (@members) = @_;
	for my $job (map { $_->start('pg_quorum renew --authority --keep-clients', stdin => '') }
		@members)
	{
		like(
			$job->finish . ': ' . $job->output . $job->errors,
			qr/^0: .*All members have.*until \w+ \d+ [\d:]+ \d{4}/s,
			'the command says until when clients can go on');
	}
	return;
}

$n1->create('--client-url', url($n1));
$n2->join_cluster($n1, '--client-url', url($n2));
$n1->must(
		'cd /srv && pg_quorum role app --certificate && pg_quorum client-certificate app && cp -r '
	  . tls($n1)
	  . ' first');
have_new_authority('at first', $n1, $n2);
is(doors($n2, '/srv/first', 'member'), 'sql etcd', 'the files of a member are a login');

# ---- A routine change

$_->sql("ALTER SYSTEM SET log_statement = 'all'") for $n1, $n2;
be_patient($n1, $n2);
interrupt(1 + int(rand(3)), shuffle($n1, $n2));
change_at_once($n1, $n2);
have_new_authority('a change', $n1, $n2);
$n3->join_cluster($n1, '--client-url', url($n3));
be_patient($n3);
eventually(
	'a member that joins later serves a client with the old files',
	sub { doors($n3, '/srv/app', 'app') eq 'sql etcd' });
like(on($n1, etcdctl($n3, '/srv/app', 'app') . ' get linked'),
	qr/^0: linked/, 'also with the TLS of Go');
is(doors($_, '/srv/first', 'member'), '', "a member's old files are no login") for $n2, $n3;
$n1->must(
	'cd /srv/first && '
	  . certificate_command(
		'member',
		subject => '/O=other/CN=quorum_peer',
		key => 'member.key',
		issuer => 'ca'));
like(
	on($n1, psql($n2, '/srv/first', 'member') . ' -c SELECT'),
	qr/has been replaced/,
	'nor is another certificate of the old key');

prevent_elections($bed, $n1);
my $writer = $n2->session;
$writer->send_line(q{SELECT quorum.increment('count') \watch 0.25});

for my $taken ($ENV{PGQ_SOAK} ? 1 .. 5 : ())
{
	interrupt($taken, shuffle(@hosts));
	change_at_once((shuffle(@hosts))[ 0 .. $taken % 2 ]);
	have_new_authority("interrupted after $taken", @hosts);
}

if ($ENV{PGQ_SOAK})
{
	change_at_once(@hosts);
	have_new_authority('three at once', @hosts);

	# the chain has only so many earlier authorities
	$n1->must('cp ' . tls($n1) . '/ca.crt /srv/app');
	is(doors($n1, '/srv/app', 'app'), 'sql etcd', 'the first certificate is still accepted');
}

# ---- The end of an authority

$n1->must('cd /srv && pg_quorum client-certificate app && cp -r ' . tls($n1) . ' lost');
like(
	($n1->psql(q{SELECT quorum_move.install_certificates(quorum_move.certificates(), 'nonsense')}))
	[2],
	qr/not valid for this member/,
	'bad files are refused');
like(
	on($n1, 'pg_quorum revoke --member n3 --yes'),
	qr/^1: .*is alive/s,
	'a working member is not shut out');
like(
	on($n1, 'pg_quorum revoke --member n4 --yes'),
	qr/^1: .*no member "n4"/s,
	'nor does a mistyped name end any certificate');
$n3->pg_quorum(qw(stop --yes));
my $before = file($n1, 'ca.key');
like(
	on($n1, 'pg_quorum renew --authority --keep-clients --yes'),
	qr/^1: .*not all members.*n3: /s,
	'a change is refused while a member is down');
like(
	on($n1, 'pg_quorum revoke --earlier-authorities --yes'),
	qr/^1: .*"n3" cannot take part/,
	'and so is the end of earlier authorities');
is(file($n1, 'ca.key'), $before, 'before anything is changed');

like(
	on($n1, 'pg_quorum renew --authority --yes'),
	qr/^0: .*No certificate of an earlier.*"n3" was left out/s,
	'unless it is to end the old authority');
eventually('which ends all certificates', sub { doors($n2, '/srv/app', 'app') eq '' });
$n3->pg_quorum('start');
causes('left-out', diagnosis($n2));
my $way_back = causes('left-out', diagnosis($n3));
like(
	on((first { $_->name eq $way_back->{run_on} } @hosts), $way_back->{command}),
	qr/^0: .*All members/s,
	'the advice takes the member in');
have_new_authority('left out', @hosts);
ok($n3->sql("SELECT quorum.put('back', '')"), 'it writes');

$n1->must('rm -r /srv/app && pg_quorum client-certificate app --out /srv/app');
$n1->must('cp ' . tls($n1) . '/*.* /srv/lost');
$n1->pg_quorum(qw(remove n3 --yes));
$before = file($n3, 'ca.key');
$n2->pg_quorum(qw(renew --authority --keep-clients));
is(doors($n2, '/srv/app', 'app'), 'sql etcd', 'a change after a removal keeps the clients');
$n1->must('pg_quorum client-certificate app --out /srv/new');
my ($password) = $n1->token =~ /\.(.*)/;
my $with_token =
  "psql -XAtw 'host=${\ $n1->address} port=5440 dbname=postgres user=quorum_join password=$password' -c SELECT";
like(on($n3, $with_token), qr/^0/, 'a token is valid');
my $session = $n1->start(psql($n2, '/srv/app', 'app') . " -c 'SELECT 1' -c 'SELECT pg_sleep(600)'");
my $open = $n1->start(
	"openssl s_client -no-CAfile -quiet -connect ${\ $n2->address}:2379 -cert /srv/app/app.crt -key /srv/app/app.key"
);
my $watch = '{"create_request": {"key": "YQ=="}}';
$open->send_line(
	"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${\ (length($watch) + 1)}\r\n\r\n$watch"
);
ok($session->hear(qr/1/) && $open->hear(qr/created/), 'the removal has locked nobody out');

$n2->pg_quorum(qw(revoke --earlier-authorities --yes));
have_new_authority('revoked', $n1, $n2);
is(file($n3, 'ca.key'), $before, 'it has not got the key');
eventually('open connections have ended', sub { !$session->is_running && !$open->is_running });
like(on($n3, $with_token), qr/authentication failed/, 'and the token');

for my $host ($n1, $n2)
{
	eventually(
		'the client that was prepared is accepted',
		sub { doors($host, '/srv/new', 'app') eq 'sql etcd' });
	is(doors($host, '/srv/lost', 'member') . doors($host, '/srv/app', 'app'), '', 'no old one is');
	unlike(diagnosis($host)->(), qr/lost-machine|\bauthority/, 'there is no advice');
}

$n2->pg_quorum(qw(renew --authority --yes));
have_new_authority('revoked again', $n1, $n2);
eventually('which ends all certificates', sub { doors($n2, '/srv/new', 'app') eq '' });
$n1->must('pg_quorum client-certificate app --out /srv/new');

my $count = $n2->sql("SELECT quorum.get('count')") + 1;
ok($writer->hear(qr/^$count$/m), 'the writer goes on');
is( join(' ', (split(' ', $writer->output))[ 0 .. $count - 1 ]),
	join(' ', 1 .. $count),
	'none of its writes has failed, or was doubled');
$writer->stop;
my $secrets = join(' ', map { "-e '$_' -e " . unpack('H*', $_) } keys %keys);
like(on($n1, "grep -rlF $secrets /var/log/postgresql " . $n1->data_dir),
	qr/^1: /, 'no key is in the log or the data');

# ---- Renewal in the server

$n2->must('chmod 500 ' . tls($n2));
age($n2, 'member', 40);
reload($n2);
like(
	causes('renewal', diagnosis($n2))->{text},
	qr/Permission denied/,
	'a failure is told with its cause');
eventually('the certificate is an old one',
	sub { !shows_fresh($n2, 5440) && !shows_fresh($n2, 2379) });
$n2->must('chmod 700 ' . tls($n2));
eventually('the running member renews it',
	sub { shows_fresh($n2, 5440) && shows_fresh($n2, 2379) });

$_->pg_quorum(qw(stop --yes)) for $n1, $n2;
for my $host ($n1, $n2)
{
	age($host, $_, -1) for qw(member ca);
	$host->pg_quorum('start');
}
link_anew('started after all has expired', $n1, $n2);
my $expired = causes('authority', diagnosis($n1));
like($expired->{text}, qr/has expired/, 'the doctor does not hide that');
like(
	on($n1, $expired->{command}),
	qr/^0: .*No certificate of an earlier/s,
	'an expired authority is replaced');
have_new_authority('expired', $n1, $n2);

# ---- A member without a leader changes only its own, and the operator copies the files

$n2->pg_quorum(qw(stop --yes));
$n1->pg_quorum(@$_) for [qw(stop --yes)], ['start'];
like(
	on($n1, 'pg_quorum renew --authority'),
	qr/^1: (?=.*cuts it off).*no terminal/s,
	'one member alone is not changed without a yes');
like(
	on($n1, 'pg_quorum renew --authority --yes'),
	qr/^0: .*no leader.*Copy ca.crt/s,
	'but with one');
$n2->write_file(tls($n2) . "/$_", file($n1, $_)) for qw(ca.crt ca.key);
$n2->pg_quorum('renew');
have_new_authority('no leader', $n1, $n2);
link_anew('no leader', $n1, $n2);

$n3->pg_quorum(qw(stop --yes));
$n3->must(
	join(
		' && ',
		'cd ' . tls($n3),
		certificate_command('ca', subject => '/CN=company', key => 'ca.key', days => 3),
		certificate_command(
			'member',
			subject => '/CN=quorum_peer',
			key => 'member.key',
			issuer => 'ca',
			days => 3)));
$before = file($n3, 'member.crt');
$n3->pg_quorum('start');
is(file($n3, 'member.crt'), $before, "an operator's certificate stays");

done_testing();

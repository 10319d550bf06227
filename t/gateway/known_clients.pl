# Members know the certificates of their clients.  The diagnosis of each member, and the metrics,
# name those that expire soon or are refused, whatever strangers do meanwhile.
#
# Tier: all
# Needs: promtool
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/known_clients.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates qw(issue_certificate request_certificate);
use Dice;
use Etcd 'etcd_tool';
use FaultSeed 'fault_seed';
use Findings 'causes';
use HTTP::Tiny;
use IPC::Run;
use JSON::XS;
use List::Util qw(first head min);
use POSIX 'strftime';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Programs qw(start prints outcome stop);
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
my $promtool = etcd_tool('promtool') or plan(skip_all => 'needs promtool');

use constant DAY => 86_400;

# The rooms in src/member/shmem/clients.c and clients.h
use constant { PROVEN_ROOM => 512, STRANGERS_ROOM => 16, REPORTED => 4 };

Psql::keep_all_sessions();
my $seed = fault_seed();
note("PGQ_FAULT_SEED=$seed");

my $now = time();
my $folder = PostgreSQL::Test::Utils::tempdir();
my $cluster = QuorumCluster->new(
	'known',
	gateway => 1,
	hba => "hostssl all quorum_peer,app all cert\nlocal all all trust\nhost all all all trust\n",
	setup => 'CREATE ROLE app LOGIN IN ROLE quorum_writer; '
	  . 'CREATE ROLE keeper IN ROLE quorum_admin; CREATE ROLE watcher IN ROLE pg_monitor;');
my $tls = $cluster->tls_folder;
$cluster->start;

# The clients use one follower, and the other one can hear of them only through the leader.
my ($near) = $cluster->followers;
my $port = PostgreSQL::Test::Cluster::get_free_port();
$cluster->node($near)->append_conf('postgresql.conf', <<"END");
pg_quorum.listen_client_urls = 'http://${\ $cluster->endpoint($near)},https://127.0.0.1:$port'
pg_quorum.cert_file = '$tls/member.crt'
pg_quorum.key_file = '$tls/member.key'
pg_quorum.trusted_ca_file = '$folder/trusted.crt'
END
issue_certificate("$folder/former", days => 3650);
append_to_file("$folder/trusted.crt", slurp_file("$tls/ca.crt") . slurp_file("$folder/former.crt"));
$cluster->node($near)->restart;
$cluster->agreed;
$cluster->await_gateways;
my $far = first { $_ != $near } $cluster->followers;

append_to_file("$folder/index", '');
append_to_file("$folder/serial", "1000\n");
append_to_file("$folder/ca.cnf", <<"END");
[ca]
default_ca = ours
[ours]
database = $folder/index
serial = $folder/serial
new_certs_dir = $folder
unique_subject = no
default_md = sha256
policy = any
[any]
commonName = supplied
END
system_or_bail(qw(openssl genpkey -algorithm ed25519 -out), "$folder/key");

# Returns the files of so many certificates, which are valid between two days from now.
sub certificates
{
	my ($name, $from, $to, %how) = @_;
	my $issuer = $how{issuer} // "$tls/ca";
	my ($begin, $end) = map { strftime('%Y%m%d%H%M%SZ', gmtime($now + $_ * DAY)) } $from, $to;
	my $serial = hex(slurp_file("$folder/serial") =~ s/\s//gr);
	my $subject = '/CN=' . $name =~ s{([\\/+])}{\\$1}gr;
	request_certificate("$folder/request", subject => $subject, key => "$folder/key");
	run_command(
		[
			qw(openssl ca -batch -notext -config), "$folder/ca.cnf",
			'-cert' => "$issuer.crt",
			'-keyfile' => "$issuer.key",
			'-startdate' => $begin,
			'-enddate' => $end,
			'-infiles' => ("$folder/request.csr") x ($how{count} // 1)
		]);
	return map { sprintf('%s/%X.pem', $folder, $serial + $_) } 0 .. ($how{count} // 1) - 1;
}

# Connects with each certificate, or for "-" without one, and tells how many were served.
my $client_program = <<'END';
import socket, ssl, sys, time
port, key, seconds, *files = sys.argv[1:]
served = []
for file in files:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if file != '-':
        context.load_cert_chain(file, key)
    try:
        link = context.wrap_socket(socket.create_connection(('127.0.0.1', int(port))))
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        link.sendall(b'GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n')
        if link.recv(4096):
            served.append(link)
    except OSError:
        pass
print('served', len(served), flush=True)
time.sleep(int(seconds))
END

sub client
{
	my ($seconds, @files) = @_;
	return start('/usr/bin/python3', '-c', $client_program, $port, "$folder/key", $seconds, @files);
}

sub stay
{
	my (@files) = @_;
	my $client = client(600, @files);
	prints($client, qr/^served ${\ scalar @files}$/, 'the clients are connected');
	return $client;
}

sub are_refused
{
	my (@files) = @_;
	return is(outcome(client(0, @files)), "0: served 0\n", 'the clients are refused');
}

sub diagnosis
{
	my ($i, $role) = @_;
	return decode_json(
		$cluster->sql($i, "SET ROLE ${\ ($role // 'NONE')}; SELECT quorum.diagnose()"));
}

sub listed { return @{ diagnosis($near)->{clients}{list} } }

sub findings
{
	my ($i, $role) = @_;
	return grep { $_->{id} =~ /client/ } @{ diagnosis($i, $role)->{findings} };
}

sub is_found
{
	my ($pattern, $name) = @_;
	return eventually(
		$name,
		sub {
			first { "$_->{severity}: $_->{text}" =~ $pattern } findings($far);
		});
}

sub metrics
{
	my $http = HTTP::Tiny->new(no_proxy => '127.0.0.1');
	return $http->get('http://' . $cluster->endpoint($near) . '/metrics')->{content};
}

sub prometheus_reads
{
	my ($name) = @_;
	my $lines = join('', grep { /client_certificate/ } split(/^/, metrics()));
	my $output;
	return ok(IPC::Run::run([ $promtool, qw(check metrics) ], '<', \$lines, '>&', \$output), $name)
	  || diag($output);
}

# The lines of the metrics about certificates that have this word, without their common beginning
sub samples
{
	my ($word) = @_;
	my $page = metrics();
	return [ sort $page =~ /^pg_quorum_client_certificate_${word}[a-z_]* ?(.*)/mg ];
}

sub forget_all
{
	eventually(
		'the clients have gone',
		sub {
			!grep { $_->{connections} } listed();
		});
	$cluster->advance_clock(601);
	$cluster->agreed;
	is_deeply([ listed() ], [], 'ten minutes later none is listed');
	return eventually('nor has another member a finding', sub { !findings($far) });
}

# ---- Ends that are near

my ($old) = certificates('patroni', -3000, 1);
my $patroni = stay($old, $old);
my $tomorrow = strftime('%Y-%m-%dT%H:%M:%SZ', gmtime($now + DAY));
like(
	causes('client-certificate', sub { diagnosis($far) })->{text},
	qr/"patroni" at 127\.0\.0\.1 expires at $tomorrow\..*"n$near"/,
	'another member names the client, its end and its member');
is_deeply(samples('expiry'), [ $now + DAY ], 'the metrics have the end');
unlike(metrics(), qr/patroni/, 'but no name');
is( join(' ', map { @$_{qw(name interface connections)} } listed()),
	'patroni etcd 2',
	'no member and no reader of metrics is listed');

is(scalar findings($near, $_), 1, "$_ sees the finding") for qw(keeper watcher);
unlike(encode_json(diagnosis($near, 'app')), qr/patroni/, 'an application sees no name');

my $renewed = stay(certificates('patroni', -3000, 3000));
is(scalar findings($near), 1, 'the finding lasts while the old certificate is in use');
stop($patroni);
eventually('and ends with it', sub { !findings($near) && !findings($far) });
stop($renewed);

# An end is near in the last 30 days, and in the last quarter of a shorter life.
my $dice = Dice->new($seed, 'ends');
my (@files, %end_of);
for my $i (1 .. 16)
{
	my $days = $i <= REPORTED + 1 ? $i : $dice->one_of(1, 3, 9, 29, 31, 400) + $i / 64;
	my $age = $i <= REPORTED + 1 ? 3000 : $dice->one_of(1, 20, 70, 3000);
	push(@files, certificates("c$i", -$age, $days));
	$end_of{"c$i"} = $now + $days * DAY if $days < min(30, ($age + $days) / 4);
}
my $many = stay(@files);
is_deeply(
	samples('expiry'),
	[ min(values %end_of) ],
	'the metrics have the first end of the drawn certificates');
my $more = keys(%end_of) - REPORTED;
like(causes('more-clients', diagnosis($near))->{text}, qr/: $more\./, 'a finding counts the rest');
is_deeply(
	[ map { $_->{text} =~ /client "(\w+)"/ } findings($near) ],
	[ head(REPORTED, sort { $end_of{$a} <=> $end_of{$b} } keys %end_of) ],
	'after those that end first');

$cluster->sql($near,
	"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'"
);
forget_all();
stop($many);
$cluster->await_gateways;

# ---- Names are text

my $odd = stay(certificates("a\"} 1\n\\\e[2J\xC3\xA9", -3000, 1));
my $printable = 'a\x22} 1\x0a\x5c\x1b[2J\xc3\xa9';
is_found(qr/client "\Q$printable\E" at/, 'a name is printable in a finding');
prometheus_reads('Prometheus reads the metrics meanwhile');
stop($odd);
forget_all();

# ---- Refusals

are_refused(certificates('late', -30, -1), certificates('early', 1, 30));
causes('client-refused', sub { diagnosis($far) });
is_found(qr/^warning: Client "late" .* by "n$near": .* has expired/, 'one has expired');
is_found(qr/^warning: Client "early" .* not valid yet/, 'one has not begun');
like(slurp_file($cluster->node($near)->logfile), qr/has the name "late"/, 'the log has a name too');

my ($orphan) = certificates('orphan', -1, 300, issuer => "$folder/former");
stop(stay($orphan));
truncate("$folder/trusted.crt", -s "$tls/ca.crt") or die "could not end an authority: $!\n";
are_refused($orphan);
is_found(qr/^warning: Client "orphan" .* not trusted/, 'one has lost its authority');

# This authority has the name of the trusted one.
issue_certificate("$folder/false", subject => '/CN=authority');
my $strangers = 3 * STRANGERS_ROOM;
are_refused(certificates("\xC3\xA9" x 60, -30, -1, issuer => "$folder/false", count => $strangers));
is_found(qr/^advice: A client that calls itself "(?:\\xc3\\xa9)+\S*\.\.\." at/,
	'a stranger gets advice, with a name that is cut');
is(scalar(grep { !$_->{proven} } listed()), STRANGERS_ROOM, 'strangers fill only their share');
is(scalar findings($near), 4, 'and one finding');

$cluster->sql($near, "SELECT quorum.login_revoke('fired')");
my ($fired) = certificates('fired', -30, 300);
eventually(
	'one is revoked',
	sub {
		outcome(client(0, $fired));
		grep { /revoked/ } @{ samples('refused') };
	});
is_found(qr/^advice: Client "fired" .* is revoked/, 'which is no fault');
are_refused('-');
is_deeply(
	samples('refused'),
	[ map { "{reason=\"$_\"} 1" } qw(expired not_yet_valid revoked unknown_authority) ],
	'the metrics have the reasons, but not those of strangers');
is_deeply(
	{ map { /"(\w+)"\} (\d+)/ } @{ samples('refusals') } },
	{
		other => 0,
		unrecorded => 0,
		unknown_authority => $strangers + 1,
		map { ($_ => 1) } qw(expired not_yet_valid revoked no_certificate)
	},
	'but count all refusals');
prometheus_reads('and Prometheus reads them');

stop(stay(certificates('late', -1, 300)));
unlike(encode_json([ findings($near) ]), qr/late/, 'a new certificate ends the finding');
forget_all();

# ---- SQL

sub log_in
{
	my ($i, $file) = @_;
	my $login = "user=app sslmode=require sslcert=$file sslkey=$folder/key";
	return outcome(start(qw(psql -XAtw -c SELECT(1) -d), $cluster->conninfo($i) . " $login"));
}

my ($app) = certificates('app', -3000, 1);
is(log_in($near, $app), "0: 1\n", 'a role logs in with a certificate');
is_found(qr/^warning: The certificate of client "app"/, 'whose end is found after the session');
my ($successor) = certificates('app', -1, 300);
is(log_in($far, $successor), "0: 1\n", 'it comes to another member with a new one');
eventually('which ends the finding on the first', sub { !findings($near) });

$cluster->sql($near, "SELECT quorum.login_revoke('app')");
eventually('it is revoked', sub { log_in($near, $app) =~ /is revoked/ });
is(join(' ', map { @$_{qw(name interface refused)} } listed()), 'app sql revoked', 'and listed so');
forget_all();

# ---- A full table

my $crowd = stay(certificates('crowd', -1, 300, count => PROVEN_ROOM + 3));
is(scalar listed(), PROVEN_ROOM, 'old entries have given way');
is(diagnosis($near)->{clients}{unlisted}, 3, 'further clients are served, and counted');
stop($crowd);
eventually('until they leave', sub { diagnosis($near)->{clients}{unlisted} == 0 });

$cluster->stop;
done_testing();

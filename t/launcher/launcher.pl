# "pg_quorum etcd" as a process: its users, its signals, its data directory, and how it ends.
#
# Tier: ci
# Needs: hosts, real-initdb, etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/launcher.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Certificates 'certificate_command';
use IO::Socket::IP;
use IO::Socket::UNIX;
use Launched;
use Socket 'SOCK_DGRAM';
use Test::More;

my $bed = Hosts->new(volatile_disks => 1);
my $host = $bed->add('n1');

sub launch { my ($flags, %args) = @_; return Launched->start($host, $flags, %args) }
sub refusal { my (@flags) = @_; return launch(\@flags)->outcome }

sub value
{
	my ($member, @options) = @_;
	return $member->insist(@options, qw(get a --print-value-only));
}
sub servers { return ($host->run('ps -e -o stat=,comm='))[1] =~ /^[^Z]\S* +(postgres|initdb)$/mg }

sub await_no_servers
{
	return $bed->wait_until('the end of PostgreSQL', sub { !(() = servers()) });
}

sub command
{
	my (@arguments) = @_;
	my ($status, $output, $errors) = $host->run([ 'pg_quorum', @arguments ]);
	return "$status: $errors$output";
}

# ---------------------------------------------------------------------------
# As root, by the name etcd, without arguments
# ---------------------------------------------------------------------------

$host->must('mkdir -m 700 /srv/root && ln -s "$(command -v pg_quorum)" /srv/root/etcd');
my @by_name = (command => [qw(env -C /srv/root ./etcd)]);

my $member = launch([], @by_name);
$bed->wait_until(
	'initdb',
	sub {
		-e $host->path('/srv/root/default.etcd/pg_quorum/data.new/PG_VERSION')
		  || !$member->is_running
		  || $member->output =~ /ready to serve/;
	});
$member->stop('KILL');
ok(await_no_servers(), 'a launcher that is killed in its first start leaves no process');

my $systemd = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $host->path('/run/notify'))
  or die "could not bind: $!\n";
$member =
  launch([], @by_name, env => { NOTIFY_SOCKET => '/run/notify', PGPORT => 1, PGDATA => '/none' })
  ->await_ready;
$systemd->recv(my $notice, 100);
is($notice, 'READY=1', 'the start can be repeated, and tells systemd');
is($member->insist(qw(put a 1)), 'OK', 'then the member serves');
like(
	$member->insist(qw(member list)),
	qr{started, default, http://localhost:2380, http://localhost:2379},
	'and has published its URLs');
is($host->must('ps -C postgres -o user= | sort -u'), 'postgres', 'the server does not run as root');
is($host->must('stat -c "%U %a" /srv/root/default.etcd'),
	'root 700', "whose data directory it cannot enter");
unlike($host->must('ss -Hltn'), qr/(?:\*|0\.0\.0\.0|\[::\]):23/, 'it listens on the loopback only');
ok( $bed->wait_until(
		'a refusal',
		sub {
			($host->run([ qw(psql -w -h 127.0.0.1 -p 2380 -U postgres -c), 'SELECT 1' ]))[2] =~
			  /no pg_hba.conf entry/;
		}),
	'the superuser cannot log in at the port of the peers');

my @data = qw(--data-dir /srv/root/default.etcd);
like(
	refusal(@data),
	qr/^1: .*is in use by another "pg_quorum etcd"/s,
	'a second launcher on the directory is refused');
like(
	refusal(qw(--data-dir /srv/other)),
	qr/^1: .*could not listen for peers on localhost:2380: Address already in use/s,
	'so is one whose peer port is in use');

is($member->sql("SELECT quorum.get('a', serializable => true)"), 1, 'psql finds the member');
like(command(qw(psql -XAtc), "SELECT (quorum.get_kv('a', serializable => true)).* ORDER BY 2"),
	qr/^0: a\|1\|/, 'the hooks know the functions, whose OIDs are those of single-user mode');
like(command('status'), qr{^0: .* default +\| http://localhost:2380}s, 'status finds the member');
like(
	command(qw(doctor --name default)),
	qr/\A[01]: (?!.*renew).*The cluster has one member.*etcdctl member add/s,
	'doctor finds it by its name');
$bed->wait_until('a backup',
	sub { command(qw(backup /srv/root/backup --data /srv/root/default.etcd)) =~ /^0: / });
ok(-s $host->path('/srv/root/backup'), 'backup by its directory');
like(
	command($_),
	qr/^1: .*"$_" is not for member "default".*\nHint: /,
	"$_ says that it is not for it") for qw(stop destroy);
like(
	command(qw(status --data /srv)),
	qr{^1: .*has no member in "/srv"},
	'a directory without a member');

# A query that never waits does not notice by itself that the server has gone.
my $busy =
  $host->start([ qw(pg_quorum psql -c), "DO 'BEGIN RAISE NOTICE ''busy''; LOOP END LOOP; END'" ],
	merge => 1);
$busy->hear(qr/busy/);
$member->stop('KILL');
ok(await_no_servers(), 'no process outlives a launcher that is killed');
$busy->finish;
like(
	command(@$_, qw(--data /srv/root/default.etcd)),
	qr/^1: .*is not running\nHint: Start it with "pg_quorum etcd"/,
	"$_->[0] says so") for [qw(backup /srv/root/backup)], [qw(restore /srv/root/backup)];
like(
	command(qw(status --data /srv/root/default.etcd)),
	qr/^3: .*is not running.*\n +pg_quorum etcd$/s,
	'status says so');
like(
	command('status'),
	qr/^1: .*no member on this machine\nHint: .*--data/,
	'without the directory, the hint asks for it');
like(command('doctor'), qr/^3: .*no member on this machine/, 'the doctor cannot tell then');

# ---------------------------------------------------------------------------
# Causes to end
# ---------------------------------------------------------------------------

$host->must('mv /srv/root/default.etcd /srv/root/moved');
@data = qw(--data-dir /srv/root/moved);
{
	my $taken = $host->from_here(
		sub {
			IO::Socket::IP->new(
				LocalHost => '127.0.0.1',
				LocalPort => 2379,
				Listen => 1,
				ReuseAddr => 1);
		});
	like(
		refusal(@data),
		qr/^1: .*^pg_quorum: [^\n]*could not listen on http:\S*2379[^\n]*Address already in use/ms,
		'it ends if the client port is in use');
	is_deeply([ servers() ], [], 'after its server');
}

$host->must('umask 077 && '
	  . certificate_command("/srv/root/$_", extensions => ['subjectAltName=IP:127.0.0.1']))
  for qw(one two);
$host->must(<<'SH');
cd /srv/root && umask 077
openssl pkey -in one.key -aes128 -passout pass:secret -out locked.key
cp one.crt server.crt && cp one.key server.key
SH
my @tls = (
	@data,
	qw(--listen-client-urls https://127.0.0.1:2379 --advertise-client-urls https://127.0.0.1:2379 --cert-file /srv/root/server.crt)
);
like(
	refusal(@tls, qw(--key-file /srv/root/none)),
	qr{^1: .*could not read "/srv/root/none" of --key-file}s,
	'or if a file is missing');
like(
	refusal(@tls, qw(--key-file /srv/root/one.key --listen-peer-urls http://192.0.2.1:2380)),
	qr/^1: .*could not listen for peers/s,
	"or if the peers' address is not its own");
is(($host->run('grep -rl "PRIVATE KEY" /srv/root/moved/pg_quorum/run'))[1],
	'', 'which leaves no copy of a key');
like(
	launch(\@data, command => [qw(setpriv --bounding-set=-kill pg_quorum etcd)])->outcome,
	qr/^1: .*belongs to the user postgres.*runAsUser/s,
	"or if the server would run another user's files as root");
like(
	refusal(@tls, qw(--key-file /srv/root/locked.key)),
	qr{^1: .*of --key-file: it is encrypted}s,
	'or if the key has a passphrase');
my $mismatch = refusal(@tls, qw(--key-file /srv/root/two.key));
like(
	$mismatch,
	qr{^1: .*"/srv/root/two\.key".*^pg_quorum: [^\n]*--key-file}ms,
	'or if the key is not that of the certificate');
unlike(
	$mismatch,
	qr{/proc/self|pg_quorum\.key_file},
	'the log names only what the operator has given');
like(
	refusal(@data, '--auth-token', 'jwt,priv-key=/srv/root/one.key,sign-method=RS256'),
	qr/^1: .*^pg_quorum: [^\n]*--auth-token/ms,
	'or if it cannot sign tokens');

my $altered = '/srv/root/moved/pg_quorum/data/postgresql.auto.conf';
my $unaltered = $host->read_file($altered);
my @protected = (
	@tls,
	qw(--key-file /srv/root/one.key --client-cert-auth --trusted-ca-file /srv/root/one.crt),
	qw(--peer-cert-file /srv/root/one.crt --peer-key-file /srv/root/one.key));
for my $case (
	[ "pg_quorum.client_cert_auth = 'off'", 'client-cert-auth' ],
	[ 'PG_Quorum.Listen_Client_Urls \'http://127.0.0.1:2379\' # by hand', 'listen-client-urls' ],
	[ "pg_quorum.peer_conninfo = 'user=quorum_peer'", 'peer-cert-file' ])
{
	my ($line, $flag) = @$case;
	$host->write_file($altered, "$line\n");
	my $started = launch(\@protected);
	$bed->wait_until('its start', sub { !$started->is_running || $started->output =~ /ready to/ });
	like(
		$started->output,
		qr/^pg_quorum: --$flag would have no effect.*\nHint: .*\Q$altered\E/m,
		"or if ALTER SYSTEM overrides --$flag");
	$started->stop;
}
$host->write_file($altered, <<'CONF');
pg_quorum.client_cert_auth = 'off'
pg_quorum.client_cert_auth = 'on'
pg_quorum.cors = 'https://example.org'
pg_quorum.max_txn_ops = '7'
CONF
$member = launch([ @protected, qw(--max-txn-ops 500) ])->await_ready;
is($member->sql('SHOW pg_quorum.max_txn_ops'), 7, 'it may override other flags, and defaults');
$member->stop;
$host->write_file($altered, $unaltered);

SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 2 if !$ENV{FAULT_POINTS};
	$host->write_file('/srv/root/moved/pg_quorum/data/fault.applied', 'error always');
	like(
		launch(\@data, env => { PGQ_FAULTS => 1 })->outcome,
		qr/^1: .*^pg_quorum: [^\n]*raft worker has failed/ms,
		'or if the raft worker fails at each start');
	$host->write_file('/srv/root/moved/pg_quorum/data/fault.gateway_turn', 'kill always');
	like(
		launch(\@data, env => { PGQ_FAULTS => 1 })->outcome,
		qr/^1: .*^pg_quorum: the server has ended/ms,
		'or if the server crashes at each start');
}

my $version = $host->read_file('/srv/root/moved/pg_quorum/data/PG_VERSION');
$host->write_file('/srv/root/moved/pg_quorum/data/PG_VERSION', "14\n");
like(
	refusal(@data),
	qr/^1: .*needs PostgreSQL 14, but/s,
	'or if another version of PostgreSQL has made the member');
$host->write_file('/srv/root/moved/pg_quorum/data/PG_VERSION', $version);

# ---------------------------------------------------------------------------
# As PID 1, with keys that only root can read
# ---------------------------------------------------------------------------

$member = launch(
	[
		@tls,
		qw(--name other --key-file /srv/root/server.key --listen-metrics-urls unix:///srv/root/socket)
	],
	command =>
	  [qw(unshare --pid --fork --mount-proc setpriv --bounding-set=-sys_ptrace pg_quorum etcd)]
)->await_ready;
my @https = qw(--endpoints https://127.0.0.1:2379 --cacert);
is(value($member, @https, '/srv/root/one.crt'), 1, 'the directory was moved, and has its data');
like(
	$member->insist(@https, qw(/srv/root/one.crt member list)),
	qr/started, other,/,
	'the member takes another name');
like($host->must('curl -s --unix-socket /srv/root/socket http://localhost/metrics'),
	qr/^etcd_server_has_leader/m, 'a Unix socket can be in a folder of root');

$host->must('cd /srv/root && cp two.key server.key && cp two.crt server.crt');
ok( $bed->wait_until(
		'the new certificate',
		sub {
			($host->run('curl -s --cacert /srv/root/two.crt https://127.0.0.1:2379/version'))[0] ==
			  0;
		}),
	'replaced certificates are served without a signal');

my $init = $host->must(
	q{ps -o ppid= -p $(ps -C postgres -o ppid=,pid= | awk '{ parent[$2] = $1 } END { for (p in parent) if (!(parent[p] in parent)) print p }')}
) + 0;
my $orphan = $host->must([ 'nsenter', "--target=$init", qw(--pid sh -c), 'sleep 600 & echo $!' ]);
$host->must([ 'nsenter', "--target=$init", qw(--pid kill), $orphan ]);
ok( $bed->wait_until(
		'the end of the orphan',
		sub { ($host->run("test -e /proc/$init/root/proc/$orphan"))[0] != 0 }),
	'PID 1 reaps orphans');

# A stopped process does not notice that the postmaster has gone.
$host->must(
	"kill -USR1 $init; kill -STOP \$(pgrep -f '^postgres: .*walwriter'); kill -KILL \$(pgrep -P $init -x postgres)"
);
ok($member->hear(qr/left behind.*ended by signal 9; starting it again.*ready to serve/s),
	'it replaces a killed server');
$host->must("kill -TERM $init");
like($member->outcome, qr/^0: .*database system is shut down/s, 'and stops at SIGTERM');
is(($host->run('grep -rl "PRIVATE KEY" /srv/root/moved/pg_quorum/run'))[1],
	'', 'no copy of a key stays');

# ---------------------------------------------------------------------------
# As a user without a name
# ---------------------------------------------------------------------------

$host->must(
	'install -d -o 54321 -m 700 /srv/nameless && cp -r "$(dirname "$(command -v pg_quorum)")" /srv/cli'
);
my @nameless = qw(setpriv --reuid=54321 --regid=0 --clear-groups /srv/cli/pg_quorum);
@data = qw(--data-dir /srv/nameless);
$member = launch(\@data, command => [ @nameless, 'etcd' ])->await_ready;
is($member->insist(qw(put a 2)), 'OK', 'a user without a name runs a member');
is( $host->must(
		[ @nameless, qw(psql -X -A -t -c), "SELECT quorum.get('a', serializable => true)" ]),
	2,
	'and finds it');
is($member->sql("SELECT quorum.get('a', serializable => true)"), 2, 'so does root');

for my $count (1 .. 10)
{
	$bed->wait_until("start $count",
		sub { !$member->is_running || (() = $member->output =~ /ready to serve/g) >= $count });
	last if !$member->is_running;
	$host->must('kill -KILL $(head -n 1 /srv/nameless/pg_quorum/data/postmaster.pid)');
}
like(
	$member->outcome,
	qr/^1: .*the server has ended by signal 9/s,
	'the launcher ends with a server that serves only for moments');
$host->power_cut;
$host->power_on;

$member = launch(\@data)->await_ready;
is(value($member), 2,
	'a new instance is on the disk before it serves, and root can run that of another user');
$host->must('kill -STOP $(head -n 1 /srv/nameless/pg_quorum/data/postmaster.pid)');
$member->stop('KILL');
$member = $member->again->await_ready;
like(
	$member->output,
	qr/killing processes that were left behind/,
	'a server that outlives its launcher is ended by the next');
is($member->stop('INT'), 0, 'SIGINT stops it');
is($host->must('find /srv/nameless ! -uid 54321'), '', 'and all files still belong to that user');

# ---------------------------------------------------------------------------
# Files of etcd, which only root can read
# ---------------------------------------------------------------------------

@data = qw(--data-dir /srv/root/old --wal-dir /srv/root/wal);
sub run_etcd { return launch(\@data, command => ['etcd'])->await_ready }

sub files_of_etcd
{
	return $host->must(
		q{cd /srv/root && find old/member wal -type d -exec test -d {}/.touch \; -prune -o -type f ! -name pg_quorum -printf '%f %U %m %s %T@ %C@\n' | sort}
	);
}

my $etcd = run_etcd();
like(
	refusal(@data),
	qr/^1: .*in use by a running etcd/s,
	'the directory of a running etcd is refused');
$etcd->stop;
like(
	refusal(@data, qw(--wal-dir /srv/root/none)),
	qr/^1: .*^pg_quorum: [^\n]*cannot be taken over.*has no WAL.*Do not start etcd again if/ms,
	'a takeover that is refused ends the launcher, which says when etcd may run');

$etcd = run_etcd();
$etcd->insist(qw(put a 3));
$etcd->stop;
my $before = files_of_etcd();
$member = launch(\@data)->await_ready;
is(value($member), 3, 'etcd may run again until one succeeds');
$bed->wait_until('the removal of the copies',
	sub { !-e $host->path('/srv/root/old/pg_quorum/etcd') });
$member->stop;
is(files_of_etcd(), $before, "it keeps etcd's files as they were");

$host->must('cd /srv/root/old/member && rm -r snap && mv snap.old-1 snap');
$host->must('mv /srv/root/old/pg_quorum /srv/root/aside');
like(
	refusal(@data),
	qr/^1: .*etcd's files .* are out of date/s,
	'they are not taken over a second time');
$host->must('mv -T --backup /srv/root/aside /srv/root/old/pg_quorum');
run_etcd()->stop;
like(
	refusal(@data),
	qr/^1: .*etcd's files .* have changed.*\nHint: /s,
	'an etcd that has run on them again is not ignored');

done_testing();

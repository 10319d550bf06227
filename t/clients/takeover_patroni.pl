# Three members of the newest etcd under Patroni are taken over with the same flags, and then go back
# to etcd, as docs/etcd/replace.md says.  No client is restarted, and none loses anything.
#
# Tier: all
# Needs: hosts, patroni, etcd-3.7, newest-patroni
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/takeover_patroni.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcd_tool);
use Hosts;
use JSON::XS;
use MIME::Base64;
use Takeover;
use Test::More;
use Timeout 'eventually';

use constant LONG => 300;

etcd_tool($_)
  or plan(skip_all => "no $_: scripts/etcd-tools installs it")
  for qw(etcd etcdutl patroni/bin/patroni);
my $bed = Hosts->new;
my $store = Takeover->new($bed, etcd_tool('etcd'));
my $app = $bed->add('app');
my ($primary, $replica) = $store->hosts;
my $endpoints = join(',', $store->endpoints);

sub await
{
	my ($what, $condition) = @_;
	return eventually($what, $condition, LONG) || die "the logs of Patroni are in $bed->{logs}\n";
}

# Only for calls that can be repeated
sub etcdctl
{
	my (@arguments) = @_;
	return ($store->members)[0]->insist('--user=root:secret', @arguments);
}
sub ask { my (@arguments) = @_; return decode_json(etcdctl(@arguments, qw(-w json))) }

($store->members)[0]->etcdctl(split(' '))
  for 'role add patroni', 'role grant-permission patroni --prefix=true readwrite /service/demo/',
  'user add patroni:secret', 'user grant-role patroni patroni', 'user add root:secret',
  'user grant-role root root', 'auth enable';
my ($lease) = etcdctl(qw(lease grant 36000)) =~ /lease (\w+)/;
etcdctl('put', 'fixed/a', $_, "--lease=$lease") for qw(first second);
my $early = ask(qw(get fixed/a))->{kvs}[0]{create_revision};

# ----- Patroni, whose limits of time are so long that no slow machine reaches them

sub start_patroni
{
	my ($host) = @_;
	my ($name, $address, $bin) = ($host->name, $host->address, Hosts::Member::bin());
	$host->write_file('/srv/patroni.yml', <<"YAML");
scope: demo
name: $name
restapi: { listen: '$address:8008', connect_address: '$address:8008' }
etcd3: { hosts: '$endpoints', username: patroni, password: secret }
bootstrap:
  dcs: { ttl: 3600, retry_timeout: 900, loop_wait: 1 }
  initdb: [ no-sync ]
postgresql:
  listen: $address:5432
  data_dir: /srv/database
  bin_dir: $bin
  pgpass: /srv/pgpass
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
  parameters: { shared_buffers: 16MB }
  basebackup: { checkpoint: fast }
  pg_hba: [ host all all all trust, host replication all all trust ]
YAML
	return $host->start(
		'exec '
		  . etcd_tool('patroni/bin/patroni')
		  . ' /srv/patroni.yml >>/var/log/postgresql/patroni.log 2>&1',
		user => 'postgres');
}

sub database
{
	my ($host, $sql) = @_;
	return $app->try_sql($sql,
		on => 'host=' . $host->address . ' port=5432 dbname=postgres user=postgres') // '';
}

my @patroni = start_patroni($primary);
await('Patroni has a primary',
	sub { etcdctl(qw(get --print-value-only /service/demo/leader)) eq 'n1' });
push @patroni, start_patroni($replica);
await('and a replica',
	sub { etcdctl(qw(get /service/demo/members/n2)) =~ /"replication_state":"streaming"/ });

# A demotion restarts the server, and a promotion ends its recovery.
sub reigns
{
	return join("\n",
		map { database($_, 'SELECT pg_postmaster_start_time(), pg_is_in_recovery()') } $primary,
		$replica);
}
my $reigns = reigns();

# ----- Other clients: one that writes all the time, and one that watches it

my $writer = $app->start([ '/usr/bin/python3', '-c', <<'PYTHON', $store->endpoints ], merge => 1);
import base64, itertools, json, select, sys, urllib.request
def call(endpoint, path, token="", **body):
    request = urllib.request.Request(f"http://{endpoint}/v3/{path}", json.dumps(body).encode(), {"Authorization": token} if token else {})
    return json.load(urllib.request.urlopen(request, timeout=60))
token = None
for n, endpoint in enumerate(itertools.cycle(sys.argv[1:])):
    if select.select([sys.stdin], [], [], 0.2)[0]:
        break
    try:
        token = token or call(endpoint, "auth/authenticate", name="root", password="secret")["token"]
        answer = call(endpoint, "kv/put", token, key=base64.b64encode(f"load/{n}".encode()).decode())
        print(f"load/{n}", answer["header"]["revision"], flush=True)
    except Exception:
        token = None
PYTHON

sub written { my @lines = $writer->output =~ /^(load\/\d+ \d+)\n/mg; return @lines }

# Patroni abandons a lease of 30 s at its start, when it has read the cluster's TTL.
sub long_leases
{
	return [
		sort grep { ask(qw(lease timetolive), sprintf('%x', $_))->{'granted-ttl'} >= 3600 }
		map { $_->{id} } @{ ask(qw(lease list))->{leases} }
	];
}

# What must not change: keys, history, leases, users
sub fixed
{
	return JSON::XS->new->canonical->pretty->encode(
		[
			ask(qw(get --prefix fixed/))->{kvs},
			ask(qw(get fixed/a), "--rev=$early")->{kvs},
			ask(qw(get /service/demo/leader))->{kvs},
			long_leases(),
			@{ ask(qw(lease timetolive --keys), $lease) }{qw(granted-ttl keys)},
			etcdctl(qw(user list)),
			etcdctl(qw(role get patroni))
		]);
}

sub ids
{
	my $list = ask(qw(member list));
	return join("\n",
		@{ $list->{header} }{qw(cluster_id member_id)},
		sort map { "@$_{qw(ID name)} @{ $_->{peerURLs} }" } @{ $list->{members} });
}

# Patroni learns of a new configuration through its watch.
my $work_mem = 5;

sub clients_go_on
{
	my ($when) = @_;
	my $before = written();
	await("$when: writes succeed", sub { written() > $before + 6 });
	my $config = decode_json(etcdctl(qw(get --print-value-only /service/demo/config)));
	$config->{postgresql}{parameters}{work_mem} = ++$work_mem . 'MB';
	etcdctl(qw(put /service/demo/config), encode_json($config));
	await(
		"$when: both Patronis follow the store",
		sub {
			!grep { database($_, 'SHOW work_mem') ne "${work_mem}MB" } $primary, $replica;
		});
	is(reigns(), $reigns, "$when: no server was restarted or promoted");
	ok(!(grep { !$_->is_running } @patroni), "$when: Patroni runs");

	my @acknowledged = written();
	my %there = map { (decode_base64($_->{key}) . " $_->{mod_revision}" => 1) }
	  @{ ask(qw(get --prefix load/))->{kvs} };
	is(join(', ', grep { !$there{$_} } @acknowledged),
		'', "$when: all " . @acknowledged . ' acknowledged writes have their revisions');
	return;
}

# A watch from a revision before the change gets each write once, in order.
sub watch_resumes
{
	my ($when) = @_;
	my @keys =
	  map { decode_base64($_->{key}) } @{ ask(qw(get --prefix load/ --sort-by=MODIFY))->{kvs} };
	my $watch = $app->start(
		[
			'etcdctl', "--endpoints=$endpoints",
			qw(--dial-timeout=60s --user=root:secret watch --prefix load/),
			"--rev=$early"
		]);
	$watch->hear(qr/^$keys[-1]$/m, LONG);
	is(join(' ', ($watch->output =~ /^(load\/\d+)$/mg)[ 0 .. $#keys ]),
		"@keys", "$when: a watch resumes");
	$watch->stop;
	return;
}

clients_go_on('with etcd');
my ($fixed, $ids) = (fixed(), ids());
is(scalar @{ long_leases() }, 3, 'each Patroni has a lease, and so has the test');

# ----- There

$store->stop(in_turn => 1);
my $files = $store->etcd_files;
$store->start_pg_quorum;
is(($store->members)[2]->sql('SELECT count(*) FROM quorum.members'), 3, 'pg_quorum runs');
is(fixed(), $fixed, 'with the same keys, history, leases and users');
is(ids(), $ids, 'and the same ids');
clients_go_on('with pg_quorum');
watch_resumes('with pg_quorum');
is($store->etcd_files, $files, "etcd's files are unchanged");

# ----- And back

$store->go_back(etcd_tool('etcdutl'));
is(fixed(), $fixed, 'etcd has the same keys, history, leases and users again');
clients_go_on('with etcd again');
watch_resumes('with etcd again');

# ----- There again, from restored directories, after a crash

$store->stop(signal => 'KILL');
$store->start_pg_quorum;
is(fixed(), $fixed, 'a crashed etcd is taken over');
clients_go_on('after the crash');

done_testing();

# Three machines, each with a member and with Patroni, all set up as the manual says and with default
# settings.  The machine of the store's leader loses its power and gets it back.  Clients that repeat
# a call once notice nothing, and Patroni's primary on another machine stays.
#
# Tier: all
# Needs: hosts, psycopg2
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/main_job.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use List::Util 'first';
use Test::More;
use Timeout 'eventually';

# Patroni acts every ten seconds, and its keys live for thirty.
use constant LONG => 300;

my $bed = Hosts->new(volatile_disks => 1);
my @machines = map { $bed->add("n$_") } 1 .. 3;
my $app = $bed->add('app');
my ($primary, @others) = @machines;

sub client_url { my ($host) = @_; return 'https://' . $host->address . ':2379' }
sub ca_file { my ($host) = @_; return '/etc/pg_quorum/' . $host->name . '/tls/ca.crt' }

sub await
{
	my ($what, $condition) = @_;
	return eventually($what, $condition, LONG) || die "the logs of Patroni are in $bed->{logs}\n";
}

# ----- The store: README.md, docs/operate/cluster.md, docs/etcd/clients.md

$primary->create('--client-url', client_url($primary), '--anonymous');
$_->join_cluster($primary, '--client-url', client_url($_), '--anonymous') for @others;
await(
	'all members serve clients of etcd',
	sub {
		(   $primary->try_sql(
				q{SELECT count(*) FROM quorum.members WHERE NOT is_learner AND client_urls <> '{}'})
			  // 0) == 3;
	});

$primary->must(
	[ 'bash', '-e' ],
	env => {
		ETCDCTL_ENDPOINTS => client_url($primary),
		ETCDCTL_CACERT => ca_file($primary),
		ETCDCTL_COMMAND_TIMEOUT => '120s',
		ETCDCTL_DIAL_TIMEOUT => '120s'
	},
	stdin => <<'SHELL');
for name in patroni:/service/demo/ app:app/; do
	etcdctl role add ${name%:*}
	etcdctl role grant-permission ${name%:*} --prefix=true readwrite ${name#*:}
	etcdctl user add ${name%:*}:secret
	etcdctl user grant-role ${name%:*} ${name%:*}
done
etcdctl user add root:secret
etcdctl user grant-role root root
etcdctl auth enable
SHELL
$_->sql("CREATE ROLE app LOGIN PASSWORD 'secret' IN ROLE quorum_writer") for @machines;
$app->write_file('/srv/ca.crt', $primary->read_file(ca_file($primary)));

# ----- Patroni

sub start_patroni
{
	my ($host) = @_;
	my ($name, $address, $bin) = ($host->name, $host->address, Hosts::Member::bin());
	my $gateways = join(',', map { $_->address . ':2379' } @machines);
	$host->write_file('/srv/ca.crt', $host->read_file(ca_file($host)));
	$host->write_file('/srv/patroni.yml', <<"YAML");
scope: demo
name: $name
restapi: { listen: '$address:8008', connect_address: '$address:8008' }
etcd3:
  hosts: $gateways
  protocol: https
  cacert: /srv/ca.crt
  username: patroni
  password: secret
  use_proxies: true
bootstrap:
  dcs: {}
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
	return $host->start('exec patroni /srv/patroni.yml >>/var/log/postgresql/patroni.log 2>&1',
		user => 'postgres');
}

sub database
{
	my ($host) = @_;
	return 'host=' . $host->address . ' port=5432 dbname=postgres user=postgres';
}
sub ask_database { my ($host, $sql) = @_; return $app->try_sql($sql, on => database($host)) // '' }

sub replicas
{
	return ask_database($primary,
		"SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")
	  || 0;
}

# A key of Patroni with the revision of its creation, or ''.
sub patroni_key
{
	my ($key) = @_;
	return $primary->try_sql(
		"SELECT value, create_revision FROM quorum.range('/service/demo/$key')");
}

my %patroni = ($primary => start_patroni($primary));
await('Patroni has a primary',
	sub { (patroni_key('members/n1') // '') =~ /"state":"running"/ && patroni_key('leader') });
$patroni{$_} = start_patroni($_) for @others;
await('and two replicas', sub { replicas() == 2 });
$app->sql('CREATE TABLE writes (key text PRIMARY KEY)', on => database($primary));

# ----- The worst case: the primary's Patroni and a client talk to the machine that will die

sub gateway_in_use
{
	my $connections = $primary->must([qw(ss -Htn state established dport = :2379)]);
	return first { index($connections, $_->address . ':2379') >= 0 } @others;
}

my $victim = gateway_in_use();
if (!$victim)
{
	$primary->pg_quorum(qw(stop --yes));
	$victim = $bed->wait_until('Patroni to use another member', \&gateway_in_use, LONG);
	$primary->pg_quorum('start');
}
my $survivor = first { $_ != $victim } @others;
await(
	'the member that Patroni uses leads',
	sub {
		$survivor->try_sql("SELECT quorum.move_leader('" . $victim->name . "')");
		return $bed->leader == $victim;
	});

# psycopg2 leaves the choice of the host to libpq, which tries the next one after connect_timeout.
my $writer = <<'PYTHON';
import itertools, select, sys, psycopg2
conninfo, statement, prefix = sys.argv[1:]
db = None
for n in itertools.count():
    if select.select([sys.stdin], [], [], 0.1)[0]:
        break
    for outcome in "repeated", "failed":
        try:
            db = db or psycopg2.connect(conninfo)
            db.autocommit = True
            db.cursor().execute(statement, [f"{prefix}{n}"])
            print(f"written {prefix}{n}", flush=True)
            break
        except psycopg2.Error as error:
            print(f"{outcome} {prefix}{n} {error!r}", flush=True)
            db = None
PYTHON

sub start_writer
{
	my (@arguments) = @_;
	return $app->start([ '/usr/bin/python3', '-c', $writer, @arguments ], merge => 1);
}

sub store_writer
{
	my (@order) = @_;
	return start_writer(
		'host='
		  . join(',', map { $_->address } @order)
		  . ' port=5440 dbname=postgres user=app password=secret sslmode=verify-full sslrootcert=/srv/ca.crt'
		  . ' connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1',
		"SELECT quorum.put(%s::text, 'x')",
		'app/' . $order[0]->name . '/');
}

my %writers = (
	'the client of the leader' => store_writer($victim, $primary, $survivor),
	'the client of a follower' => store_writer($survivor, $victim, $primary),
	'the client of the primary' => start_writer(
		database($primary), 'INSERT INTO writes VALUES (%s) ON CONFLICT DO NOTHING', 'row'));

sub written { my ($job) = @_; my @keys = $job->output =~ /^written (\S+)\n/mg; return @keys }

sub await_writes
{
	my ($when) = @_;
	my %before = map { $_ => scalar written($writers{$_}) } keys %writers;
	return await(
		"all clients write $when",
		sub {
			!grep { written($writers{$_}) < $before{$_} + 10 } keys %writers;
		});
}

# A demotion restarts the server, and a promotion begins a timeline.
my $reign = 'SELECT pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)';
my $began = $app->sql($reign, on => database($primary));
my $leader_key = patroni_key('leader');
await_writes('at first');

# ----- The power

$victim->power_cut;
await_writes('without the machine');

# So the primary's key would have expired by now, too.
await('the key of the dead Patroni expires',
	sub { (patroni_key('members/' . $victim->name) // 'unknown') eq '' });
await_writes('after that');

$victim->power_on;
$patroni{$victim} = start_patroni($victim);
await('the member comes back by itself',
	sub { defined $victim->try_sql("SELECT quorum.put('back', 'x')") });
await_writes('with it again');

for my $name (sort keys %writers)
{
	is($writers{$name}->finish, 0, "$name has run all the time");
	unlike($writers{$name}->output, qr/^failed/m, "no write of $name has failed");
	note("$name: $_") for $writers{$name}->output =~ /^(repeated .*)/mg;
}
like($writers{'the client of the leader'}->output,
	qr/^repeated/m, 'the one that lost its member has repeated a call');

my @keys = map { written($writers{"the client of $_"}) } 'the leader', 'a follower';
for my $host (@machines)
{
	my %there = map { $_ => 1 }
	  split(/\n/, $host->sql("SELECT key FROM quorum.range('app/', prefix => true)"));
	is(join(' ', grep { !$there{$_} } @keys),
		'', $host->name . ' has all ' . @keys . ' acknowledged writes');
	is($host->sql('SELECT * FROM quorum.check()'), '', 'and sound pages');
}
await(
	'the replica comes back, and has all acknowledged rows',
	sub {
		ask_database($victim, 'SELECT count(*) FROM writes') eq
		  written($writers{'the client of the primary'});
	});

like($leader_key, qr/^n1\|/, 'Patroni had its primary on n1');
is(patroni_key('leader'), $leader_key, 'which has never lost its key');
is(ask_database($primary, $reign), $began, 'and was never demoted');

done_testing();

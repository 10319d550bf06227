# Lists, URLs, durations and sizes as people type them, above all as in etcd: each
# gives the result of our own spelling, or is refused with the cause.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/spellings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('spellings', members => 3, gateway => 1);
my ($one, $two, $three) = map { $cluster->port($_) } $cluster->members;
my $gateway = $cluster->gateway_port(1);

# ---------------------------------------------------------------------------
# Each member has its own spelling of the list
# ---------------------------------------------------------------------------

$cluster->make_member(1, <<"CONF");
pg_quorum.initial_cluster = 'n1=http://127.0.0.1:$one,n2=http://127.0.0.1:$two,n3=http://127.0.0.1:$three'
pg_quorum.listen_client_urls = ' HTTP://LOCALHOST:$gateway/ , http://localhost:$gateway, '
pg_quorum.watch_progress_notify_interval = 10m
pg_quorum.grpc_keepalive_interval = '1h30m0s'
pg_quorum.quota_bytes = 8Gi
pg_quorum.queue_size = 8mb
pg_quorum.auto_compaction_retention = '0s'
CONF
$cluster->make_member(2,
	"pg_quorum.initial_cluster = ' n3 = HTTP://127.0.0.1:$three/ ; n2 = host = 127.0.0.1 port = $two ; n1 = http://127.0.0.1:$one , '"
);
$cluster->make_member(3,
	"pg_quorum.initial_cluster = 'n1=host=127.0.0.1 port=$one,n2=host=127.0.0.1 port=$two, n3=host=127.0.0.1 port=$three;'"
);
ok($cluster->agreed, 'the members found a cluster');
is( scalar(
		keys %{
			{
				map { $cluster->sql($_, 'SELECT cluster_id FROM quorum.status') => 1 }
				  $cluster->members
			}
		}),
	1,
	'with one id');
is($cluster->sql($_, q{SELECT string_agg(name, ',' ORDER BY name) FROM quorum.members}),
	'n1,n2,n3', "n$_ knows all")
  for $cluster->members;
is($cluster->sql(2, q{SELECT conninfo FROM quorum.members WHERE name = 'n3'}),
	"http://127.0.0.1:$three/", 'a scheme is recorded in lower case');
ok( $cluster->node(1)->poll_query_until(
		'postgres', 'SELECT client_urls FROM quorum.members WHERE is_self',
		"{http://localhost:$gateway}"),
	'clients are told the usual spelling, once');

# ---------------------------------------------------------------------------
# Durations and sizes
# ---------------------------------------------------------------------------

is( $cluster->sql(1,
		<<'SQL'), "grpc_keepalive_interval 5400 s\nqueue_size 8192 kB\nwatch_progress_notify_interval 600000 ms", 'in the file');
SELECT concat_ws(' ', substr(name, 11), setting, unit) FROM pg_settings
WHERE name ~ '^pg_quorum.(grpc_keepalive_interval|queue_size|watch_progress)' AND source = 'configuration file' ORDER BY name
SQL
is($cluster->sql(1, 'SHOW pg_quorum.quota_bytes'), '8GB', 'a quota too');

sub reason { return $cluster->sql(1, 'SELECT reason FROM quorum.status') }

$cluster->node(1)->append_conf('postgresql.conf', 'pg_quorum.watch_progress_notify_interval = 5m');
$cluster->node(1)->reload;
$cluster->wait_until('a reason', sub { reason() =~ /reload/ });
like(
	reason(),
	qr/"pg_quorum.watch_progress_notify_interval" only with PostgreSQL's units: write "5min"/,
	'a reload cannot change them so');
$cluster->sql(1,
	"ALTER SYSTEM SET pg_quorum.watch_progress_notify_interval = '5m'; ALTER SYSTEM SET pg_quorum.quota_bytes = '1.5 GiB'"
);
$cluster->node(1)->reload;
ok($cluster->wait_until('no reason', sub { reason() eq '' }),
	'values that are in force are no problem');
is($cluster->sql(1, 'SHOW pg_quorum.watch_progress_notify_interval; SHOW pg_quorum.quota_bytes'),
	"5min\n1536MB", 'ALTER SYSTEM can');

my %durations = (
	'10m' => '10min',
	'0h1m30s' => '90s',
	'0.5h' => '30min',
	'1m 0.25s' => '60250ms',
	'250' => '250ms');
is($cluster->sql(1, "SET pg_quorum.request_timeout = '$_'; SHOW pg_quorum.request_timeout"),
	$durations{$_}, "SET takes $_")
  for sort keys %durations;

# ---------------------------------------------------------------------------
# What ALTER SYSTEM accepts and refuses
# ---------------------------------------------------------------------------

for my $case (
	[ auto_compaction_retention => '10m', '2h0m0s', '1.5h', '0s', ' 1h 30min ', ' 5 ' ],
	[
		peer_conninfo => q{user='a;b' options=-csearch_path=a,b host=a,b port=1,2},
		'postgresql://u@/db?sslmode=require'
	],
	[
		initial_cluster => 'a=https://[fd00::1]:5432,b=host=fd00::2',
		q{a=host=h,i port=1, password=p,q=r options='x,b=y=z'}, 'a=', 'a=host=/tmp'
	],
	[ proxy_for => 'host=a; postgresql://b:5432/db;' ])
{
	my ($setting, @values) = @$case;
	is(($cluster->sql_error(3, "ALTER SYSTEM SET pg_quorum.$setting = \$v\$$_\$v\$"))[1],
		'', "$setting: $_")
	  for @values;
}

for my $case (
	[ 'quota_bytes', '8G', qr/Valid units/ ],
	[ 'election_timeout', '10m', qr/outside the valid range/ ],
	[ 'election_timeout', '1,5s', qr/invalid value/ ],
	[ 'auto_compaction_retention', '0h30', qr/A retention is a time/ ],
	[ 'peer_conninfo', 'user=quorum_peer;sslmode=require', qr/"user" has a semicolon or comma/ ],
	[ 'peer_conninfo', 'user=quorum_peer, sslmode=require', qr/"user" has a semicolon or comma/ ],
	[ 'peer_conninfo', 'sslmode=verify_full', qr/sslmode is one of/ ],
	[ 'initial_cluster', 'a=host=h port=1,b=i port=2', qr/"port" has a semicolon or comma/ ],
	[ 'initial_cluster', 'a=http://h:1 b=http://i:1', qr/A URL has the form/ ],
	[ 'initial_cluster', 'a=http://h:1,http://i:1', qr/name=conninfo.*member 2/ ],
	[ 'initial_cluster', 'a=h:5432,b=i:5432', qr/not a valid connection string/ ],
	[ 'initial_cluster', 'a=http://fd00::1:5432', qr/IPv6 address being in brackets/ ],
	[ 'initial_cluster', 'a=host=[fd00::1]', qr/without brackets/ ],
	[ 'initial_cluster', 'a=host=h:5432', qr/without brackets and port/ ],
	[ 'initial_cluster', 'a=host=h port=543210', qr/1 to 65535/ ],
	[ 'initial_cluster', 'a=host=h;port=5432', qr/member 2/ ],
	[ 'proxy_for', 'host=a port=1,host=b port=2', qr/semicolon or comma/ ],
	[ 'advertise_client_urls', 'http://user:SecretInTheSetting@h:2379', qr/port of a URL/ ])
{
	my ($setting, $value, $cause) = @$case;
	my ($state, $message) =
	  $cluster->sql_error(3, "ALTER SYSTEM SET pg_quorum.$setting = '$value'");
	ok($state eq '22023' && $message =~ $cause && $message !~ /Secret/, "refused, $setting: $value")
	  or diag($message);
}

$cluster->stop;
done_testing();

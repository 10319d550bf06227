# The metrics count what happens: times of calls, changed keys, and what is slow or late.
# The dashboard and the alerts in monitoring/ fit them.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/gateway_metrics.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use HTTP::Tiny;
use JSON::XS;
use List::Util 'uniq';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;

Psql::keep_all_sessions();

my $cluster =
  QuorumCluster->new('metrics', gateway => 1, conf => "pg_quorum.request_timeout = '3min'")->start;
my $http = HTTP::Tiny->new(no_proxy => '127.0.0.1', timeout => 180);

sub page
{
	my ($i) = @_;
	return $http->get('http://' . $cluster->endpoint($i) . '/metrics')->{content};
}
sub value { my ($i, $sample) = @_; return (page($i) =~ /^\Q$sample\E (\S+)$/m)[0] // -1 }

sub post
{
	my ($path, $body) = @_;
	return $http->post('http://' . $cluster->endpoint(1) . "/v3/$path", { content => $body });
}

sub reaches
{
	my ($i, $sample, $wanted) = @_;
	return $cluster->wait_until("$sample of n$i", sub { value($i, $sample) == $wanted });
}

sub total
{
	my ($sample) = @_;
	my $sum = 0;
	$sum += value($_, $sample) for $cluster->members;
	return $sum;
}

my $files = "$FindBin::RealBin/../../monitoring";
my $metrics = page($cluster->leader);
my @panels =
  map { $_->{targets}[0]{expr} } @{ decode_json(slurp_file("$files/dashboard.json"))->{panels} };
my @used =
  uniq(map { /\b((?:etcd|grpc_server|pg_quorum)_\w+)/g } @panels, slurp_file("$files/alerts.yml"));
cmp_ok(scalar @used, '>', 10, 'the dashboard and the alerts use metrics');
is(join(' ', grep { $metrics !~ /^(?:# TYPE )?$_[ {]/m } @used), '', 'a member has all of them');

# Kubernetes writes only with transactions.
post('kv/txn',
	'{"success": [{"request_put": {"key": "YQ=="}}, {"request_put": {"key": "Yg=="}}], "failure": [{"request_put": {"key": "Yw=="}}]}'
);
post('kv/txn', '{"success": [{"request_delete_range": {"key": "YQ=="}}]}');
post('kv/txn', '{"success": [{"request_range": {"key": "YQ=="}}]}');
post('kv/range', '{"key": "YQ==", "revision": 1000}');
post('auth/user/list', '{}');
ok(reaches($_, 'etcd_mvcc_put_total', 2) && reaches($_, 'etcd_mvcc_delete_total', 1),
	"n$_ counts the changes of transactions")
  for $cluster->members;

my $txn = 'grpc_method="Txn",grpc_service="etcdserverpb.KV",grpc_type="unary"';
is(value(1, qq{grpc_server_handling_seconds_bucket{$txn,le="+Inf"}}), 3, 'calls are timed');
cmp_ok(value(1, "grpc_server_handling_seconds_sum{$txn}"), '>', 0, 'and take time');
is( join(' ', page(1) =~ /^etcd_server_request_duration_seconds_count(.*)$/mg),
	'{success="false",type="Range"} 1 {success="true",type="Txn"} 2 {success="true",type="ReadonlyTxn"} 1 {success="true",type="AuthUserList"} 1',
	'also by their type and success');
my @unsorted = grep {
	my @names = grep { $_ ne 'le' } m/(\w+)="/g;
	"@names" ne join(' ', sort @names)
} split(/\n/, page(1));
is("@unsorted", '', "labels are in etcd's order");

for my $i ($cluster->members)
{
	ok( $cluster->wait_until(
			'round trips',
			sub {
				(() = page($i) =~ /^etcd_network_peer_round_trip_time_seconds_count\S+ [1-9]/mg) ==
				  2;
			}),
		"n$i has round-trip times to both others");
}

# A client that opens its window only later
{
	my $client = RawClient->http2($cluster->endpoint(1), 4 => 100);
	$client->open_stream(1, '/etcdserverpb.Watch/Watch');
	$client->frame(DATA, 0, 1, message("\x0a\x03\x0a\x01w"));
	$client->await(DATA, 1);
	ok(reaches(1, 'etcd_debugging_mvcc_slow_watcher_total', 0), 'a new watch is not slow');
	ok( $cluster->wait_until(
			'a slow watch',
			sub {
				$cluster->sql(1, q{SELECT quorum.put('w', repeat('x', 600000))});
				value(1, 'etcd_debugging_mvcc_slow_watcher_total') == 1;
			}),
		'one whose client does not read is');
}
ok(reaches(1, 'etcd_debugging_mvcc_slow_watcher_total', 0), 'until it ends');

is(total('etcd_debugging_server_lease_expired_total'), 0, 'no lease has expired');
post('lease/grant', '{"TTL": 1}');
ok( $cluster->wait_until(
		'an expiry', sub { total('etcd_debugging_server_lease_expired_total') > 0 }),
	'an expired lease is counted');

# A leader that stalls for longer than a read index should take
my $leader = prevent_elections($cluster);
my $follower = $leader % 3 + 1;
my ($slow, $late) = map { "etcd_server_${_}_total" } 'slow_read_indexes', 'heartbeat_send_failures';
my $rounds = 'SELECT read_rounds FROM quorum.pg_stat_quorum';
my @before =
  ($cluster->current_sql($follower, $rounds), value($follower, $slow), value($leader, $late));
my $pid = $cluster->worker_pid($leader, 'pg_quorum raft');
$cluster->stop_asleep($leader, $pid);
my $reader = RawClient->http2($cluster->endpoint($follower));
$reader->call(1, '/etcdserverpb.KV/Range', "\x0a\x01a");
$cluster->wait_until('the request for a read index',
	sub { $cluster->sql($follower, $rounds) > $before[0] });
sleep(1);
kill('CONT', $pid);
ok( $cluster->wait_until(
		'the counts',
		sub { value($follower, $slow) > $before[1] && value($leader, $late) > $before[2] }),
	'a stalled leader causes slow read indexes and late heartbeats');

$cluster->stop;
done_testing();

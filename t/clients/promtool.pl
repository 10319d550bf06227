# Prometheus' promtool evaluates the alerts and the dashboard in monitoring/ with the metrics of
# members.  Each state in which they refuse clients has an alert, also if it comes and goes.
#
# Tier: all
# Needs: promtool
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/promtool.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Alerts qw(scrape evaluate);
use BadPages qw(file_of blocks_with harm fill);
use Certificates 'request_certificate';
use Etcd 'etcd_tool';
use HTTP::Tiny;
use IO::Socket::INET;
use JSON::XS;
use List::Util 'none';
use Manual qw(rows);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

etcd_tool('promtool') or plan(skip_all => 'needs promtool');

my $top = "$FindBin::RealBin/../..";
my $folder = PostgreSQL::Test::Utils::tempdir();
my $firing = 'ALERTS{alertstate="firing"}';
my $cluster = QuorumCluster->new(
	'monitoring',
	members => 4,
	founders => 3,
	gateway => 1,
	conf => "pg_quorum.quota_bytes = '1GB'\npg_quorum.stall_timeout = 0\nmax_connections = 20");
my ($healthy, %is_tested);

sub refusing { my ($cause) = @_; return "pg_quorum_refusing{cause=\"$cause\"}" }

# Wait until a member has these values, and return that scrape.
sub scrape_with
{
	my ($i, %wanted) = @_;
	my $look = sub {
		my $scrape = scrape($cluster->endpoint($i));
		return (none { ($scrape->{$_} // '') ne $wanted{$_} } keys %wanted) && $scrape;
	};
	return $cluster->wait_until("n$i with @{[ %wanted ]}", $look) || die "n$i lacks the state\n";
}

sub await_health
{
	my ($i) = @_;
	my @states = grep { /\Apg_quorum_refusing/ } keys %$healthy;
	return scrape_with($i, etcd_server_has_leader => 1, map { ($_ => 0) } @states);
}

# An undefined value resets the setting.
sub configure
{
	my ($name, $value, @members) = @_;
	my $change = defined $value ? "SET $name = '$value'" : "RESET $name";
	$cluster->sql($_, "ALTER SYSTEM $change; SELECT pg_reload_conf()") for @members;
	return;
}

sub post
{
	my ($i, $path, $body) = @_;
	return HTTP::Tiny->new(no_proxy => '127.0.0.1')
	  ->post('http://' . $cluster->endpoint($i) . "/v3/$path", { content => $body })->{content};
}

# The alert fires if the state lasts, and if it is there in one scrape of five, but not for one spell.
sub alerts_on_state
{
	my ($title, $sick, $alert, $labels) = @_;
	my $fires =
	  "group(ALERTS{alertstate=\"firing\", alertname=\"$alert\", " . ($labels // '') . '})';
	evaluate(
		"$alert: $title",
		[ [ $healthy, ($sick) x 20 ], $fires, '{}' ],
		[ [ ($sick, ($healthy) x 4) x 7 ], $fires, '{}' ],
		[ [ ($healthy) x 5, $sick, $healthy ], "max_over_time($fires\[10m:1m])" ]);
	return;
}

# Member $i refuses for a cause.  Without a member, the state is made up.
sub alerts_on_cause
{
	my ($cause, $i, $alert) = @_;
	my $sick = $i ? scrape_with($i, refusing($cause) => 1) : { %$healthy, refusing($cause) => 1 };
	$is_tested{$cause} = 1;
	is($sick->{ refusing('other') }, 0, "$cause is known by its name") if $i;
	alerts_on_state($cause, $sick, $alert // 'QuorumRefusesClients', "cause=\"$cause\"");
	return $sick;
}

# The history in which a counter grows every five minutes as it did from one scrape to another
sub growing
{
	my ($series, $before, $after) = @_;
	my $step = $after->{$series} - $before->{$series};
	return [ map { +{ %$before, $series => $before->{$series} + $step * int($_ / 5) } } 0 .. 31 ];
}

# The alert fires if the counter keeps growing, but not if it does so once.
sub alerts_on_counter
{
	my ($series, $before, $after, $alert) = @_;
	my $fires = "group(ALERTS{alertstate=\"firing\", alertname=\"$alert\"})";
	evaluate(
		"$alert: $series",
		[ growing($series, $before, $after), $fires, '{}' ],
		[ [ ($before) x 15, ($after) x 15 ], "max_over_time($fires\[30m:1m])" ]);
	return;
}

# Make a call that is refused with an SQLSTATE.
sub counts_refusal
{
	my ($i, $sqlstate, $cause) = @_;
	my $before = scrape($cluster->endpoint($i));
	is(($cluster->sql_error($i, "SELECT quorum.put('a', 'b')"))[0],
		$sqlstate, "a put fails: $cause");
	alerts_on_counter(
		"pg_quorum_sql_refusals_total{cause=\"$cause\"}",
		$before, scrape($cluster->endpoint($i)),
		'QuorumSqlCallsFail');
	return;
}

# ---------- a healthy cluster ----------

$cluster->start;
$healthy = scrape_with($cluster->leader, etcd_server_is_leader => 1);
evaluate('no alert fires for a healthy member', [ [ ($healthy) x 40 ], 'ALERTS{}' ]);

my @panels = map { $_->{targets}[0]{expr} =~ s/\$job/pg_quorum/gr =~ s/\$__rate_interval/5m/gr }
  @{ decode_json(slurp_file("$top/monitoring/dashboard.json"))->{panels} };
evaluate('the queries of the dashboard are valid',
	[ [ ($healthy) x 20 ], 'group(' . join(' or ', map { "($_)" } @panels) . ')', '{}' ]);

$cluster->sql_error(1, "SELECT quorum.put('', 'b')");
my $scrape = scrape($cluster->endpoint(1));
is(join(' ', grep { /\Apg_quorum_sql_refusals/ && $scrape->{$_} } keys %$scrape),
	'', "neither a client's mistake nor the start of other members counts as a refusal");

# ---------- space and alarms ----------

# The quota is far away, and must not hide the disk.
my $free_mb = int($healthy->{pg_quorum_disk_free_bytes} / 2**20);
configure('pg_quorum.disk_reserve', int($free_mb * 1.4) . 'MB', 2, 3);
my $sick = alerts_on_cause('disks_low', 2);
evaluate('QuorumDiskLow: a disk near its reserve',
	[ [ ($sick) x 15 ], 'group(ALERTS{alertstate="firing", alertname="QuorumDiskLow"})', '{}' ]);
evaluate('QuorumQuotaNear: the disk limits the store before the quota does',
	[ [ ($sick) x 15 ], 'group(ALERTS{alertstate="firing", alertname="QuorumQuotaNear"})', '{}' ]);
counts_refusal(2, '53100', 'no_space');

my $before = scrape($cluster->endpoint(2));
like(post(2, 'kv/put', '{"key": "YQ=="}'), qr/space exceeded/, "so does one of etcd's API");
my ($puts) = grep { /\Agrpc_server_handled_total.*"ResourceExhausted".*"Put"/ } keys %$before;
alerts_on_counter($puts, $before, scrape($cluster->endpoint(2)), 'QuorumEtcdCallsFail');

configure('pg_quorum.disk_reserve', '1000TB', 2, 3);
alerts_on_cause('disk_full', 3);
alerts_on_state('no majority', scrape_with(1, etcd_server_has_leader => 0), 'QuorumNoLeader');
configure('pg_quorum.disk_reserve', undef, 2, 3);
await_health($_) for 1 .. 3;

for my $alarm (qw(NOSPACE CORRUPT))
{
	my $change = sub {
		my ($action) = @_;
		my $body = encode_json({ action => $action, alarm => $alarm });
		$cluster->wait_until("$action $alarm",
			sub { post(1, 'maintenance/alarm', $body) =~ /header/ });
	};
	$change->('ACTIVATE');
	alerts_on_cause('alarm_' . lc($alarm), 2);
	$change->('DEACTIVATE');
}

# ---------- a member that cannot work ----------

await_health(3);
my $session = $cluster->session(3);
$cluster->send_to($session, 'BEGIN; LOCK TABLE quorum.raft_log;');
alerts_on_cause('locked', 3);
$cluster->close_session($session);

await_health(3);
my $worker = $cluster->worker_pid(3, 'pg_quorum raft');
$cluster->stop_asleep(3, $worker);
alerts_on_cause('worker_hangs', 3);
kill('CONT', $worker);

await_health(3);
configure('full_page_writes', 'off', 3);
alerts_on_cause('quarantined', 3);
counts_refusal(3, '57P03', 'unavailable');
configure('full_page_writes', undef, 3);

# Much WAL that nobody flushes makes the raft worker leave its flushes to the flusher.
await_health($_) for 1 .. 3;
my ($follower) = $cluster->followers;
my @stopped = map { $cluster->worker_pid($follower, $_) } 'pg_quorum flusher', 'walwriter';
$cluster->sql($follower, 'SELECT pg_switch_wal()');
$cluster->stop_asleep($follower, $_) for @stopped;
$cluster->wait_until(
	'a flush that hangs',
	sub {
		$cluster->sql($follower,
			"SELECT pg_logical_emit_message(false, 'bulk', repeat('x', 300000))");
		$cluster->try_sql($cluster->leader, "SELECT quorum.put('a', 'b')");
		return $cluster->sql($follower, 'SELECT reason FROM quorum.status') =~ /flush|slow/;
	});
alerts_on_cause('flush_hangs', $follower);
alerts_on_state('a slow disk', scrape_with($follower, pg_quorum_disk_slow => 1), 'QuorumSlowDisk');
kill('CONT', @stopped);

# ---------- the ways to a member ----------

await_health($_) for 1 .. 3;
my @sessions;
$cluster->wait_until(
	'a server without room for clients',
	sub {
		push(@sessions, $cluster->session(3));
		$cluster->send_to($sessions[-1], "SELECT 'connected';");
		$cluster->hear($sessions[-1], qr/connected/);
		return scrape($cluster->endpoint(3))->{ refusing('sql_connections') };
	});
alerts_on_cause('sql_connections', 3);
$cluster->close_session($_) for @sessions;

$before = await_health(3);
configure('pg_quorum.max_client_connections', 4, 3);
my @sockets;
$cluster->wait_until(
	'a refused connection',
	sub {
		push(@sockets, IO::Socket::INET->new($cluster->endpoint(3)));
		syswrite($sockets[-1], "POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n");
		return slurp_file($cluster->node(3)->logfile) =~ /gateway refuses connections/;
	});
undef @sockets;
configure('pg_quorum.max_client_connections', undef, 3);
evaluate(
	'QuorumGatewayFull: a refused connection',
	[
		[ ($before) x 5, (await_health(3)) x 5 ],
		"count by (alertname) ($firing)",
		'{alertname="QuorumGatewayFull"}'
	]);

request_certificate("$folder/expired", subject => '/CN=quorum_peer');
my $tls = $cluster->tls_folder;
system_or_bail(qw(openssl x509 -req -days -1 -set_serial 1),
	'-CA', "$tls/ca.crt", '-CAkey', "$tls/ca.key",
	'-in', "$folder/expired.csr", '-out', "$folder/expired.crt");
my $squatter = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 1);
$cluster->node(3)->append_conf('postgresql.conf', <<"CONF");
pg_quorum.listen_client_urls = 'http://@{[ $cluster->endpoint(3) ]},https://127.0.0.1:@{[ $squatter->sockport ]}'
pg_quorum.cert_file = '$folder/expired.crt'
pg_quorum.key_file = '$folder/expired.key'
pg_quorum.auth_token = 'jwt,sign-method=HS256,priv-key=$folder/missing'
ssl_cert_file = '$folder/expired.crt'
ssl_key_file = '$folder/expired.key'
CONF
$cluster->node(3)->restart;
alerts_on_cause($_, 3) for qw(gateway_listener gateway_certificate gateway_tokens certificate);
$cluster->node(3)->stop;
alerts_on_state('a stopped member', scrape_with(3, up => 0), 'QuorumMemberDown');

# ---------- a member comes and goes ----------

$cluster->agreed;
$cluster->copy_member(4, "pg_quorum.initial_cluster_state = existing\n");
alerts_on_cause('joining', 4, 'QuorumNotReady');
$cluster->remove_member(1, 3);
$cluster->change_members(1,
	"quorum.member_add('n4', '" . $cluster->peer_conninfo(1, 4) . "', learner => true)");
alerts_on_cause('learner', 4, 'QuorumNotReady');
$cluster->change_members(1, "quorum.member_remove('n4')");
alerts_on_cause('removed', 4);
$cluster->sql(4, 'DROP EXTENSION pg_quorum CASCADE');
alerts_on_cause('not_running', 4);
$cluster->node(4)->stop;

# An increment makes each member read the value.  One of two members is not repaired by itself.
fill($cluster, 1);
my $file = file_of($cluster, 2, 'mvcc');
$cluster->node(2)->stop;
harm($file, 'garbage', $_) for blocks_with($file, qr/VALUE350x/);
$cluster->start_member(2);
$cluster->agreed;
$cluster->try_sql(1, "SELECT quorum.increment('k/350')");
alerts_on_state('damage', alerts_on_cause('damaged', 2, 'QuorumNotReady'), 'QuorumDamaged');
$cluster->stop('immediate');

$cluster = QuorumCluster->new('founding', members => 2, gateway => 1);
$cluster->copy_member(1, "pg_quorum.initial_cluster_state = restore\n");
alerts_on_cause('founding', 1, 'QuorumNotReady');
$cluster->copy_member(2, "pg_quorum.initial_cluster_state = restore\n");
alerts_on_cause('not_loaded', 1, 'QuorumNotReady');
$cluster->stop('immediate');

# ---------- with series that are made up ----------

alerts_on_cause('behind', undef, 'QuorumNotReady');
alerts_on_cause('other', undef);

my $lapses = 'pg_quorum_serving_lapses_total';
my ($none, $two) = map { +{ %$healthy, $lapses => $_ } } 0, 2;
alerts_on_counter($lapses, $none, $two, 'QuorumServingLapses');

my $peak = 0.8 * $healthy->{pg_quorum_gateway_memory_limit_bytes};
evaluate(
	'QuorumGatewayMemory: a peak of the memory for clients',
	[
		[ $healthy, { %$healthy, pg_quorum_gateway_buffered_bytes => $peak }, $healthy ],
		"count by (alertname) ($firing)",
		'{alertname="QuorumGatewayMemory"}'
	],
	[
		[ $healthy, { %$healthy, pg_quorum_gateway_shed_connections_total => 1 } ],
		"count by (alertname) ($firing)",
		'{alertname="QuorumGatewayMemory"}'
	]);

my $certificate = 'pg_quorum_client_certificate';
my %certificate_series = (
	QuorumClientCertificateExpires => "${certificate}_expiry_timestamp_seconds",
	QuorumClientRefused => "${certificate}_refused{reason=\"expired\"}");
for my $alert (sort keys %certificate_series)
{
	my $state = { %$healthy, $certificate_series{$alert} => 1 };
	evaluate($alert,
		[ [ ($state) x 20 ], "count by (alertname) ($firing)", "{alertname=\"$alert\"}" ]);
}
for my $bytes (70, 90)
{
	my %shop = (
		'pg_quorum_application_bytes{application="shop"}' => $bytes,
		'pg_quorum_application_quota_bytes{application="shop"}' => 100);
	evaluate(
		"an application at $bytes % of its quota",
		[
			[ ({ %$healthy, %shop }) x 20 ],
			"count by (alertname, application) ($firing)",
			$bytes > 80 ? '{alertname="QuorumApplicationQuotaNear",application="shop"}' : ()
		]);
}
my $strangers = "${certificate}_refusals_total{reason=\"unknown_authority\"}";
evaluate(
	'QuorumCertificatesRefused: strangers that keep trying',
	[
		[ map { +{ %$healthy, $strangers => $_ } } 0 .. 20 ],
		"count by (alertname) ($firing)",
		'{alertname="QuorumCertificatesRefused"}'
	]);

my @causes = sort map { /\Apg_quorum_refusing\{cause="(\w+)"/ } keys %$healthy;
is_deeply([ sort keys %is_tested ], \@causes, 'each cause was tested');
my @explained =
  map { $_->[0] =~ /`(\w+)`/g } rows(slurp_file("$top/docs/reference/metrics.md"), 'cause');
is_deeply([ sort @explained ], \@causes, 'and is in the manual');
done_testing();

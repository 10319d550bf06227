# No default acts in place of a wrong setting.  Status and log name the setting
# and the cause, and correcting it is enough.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/wrong_settings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IO::Socket::INET;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('wrong', members => 3, gateway => 1);
my $node = $cluster->node(1);

# These lines replace those of the last call, and override all others.
sub configure
{
	my ($i, @lines) = @_;
	my $file = $cluster->node($i)->data_dir . '/postgresql.auto.conf';
	unlink($file);
	append_to_file($file, join('', map { "$_\n" } @lines));
	return;
}

sub restart_with { my (@lines) = @_; configure(1, @lines); $node->restart; return }
sub reload_with { my (@lines) = @_; configure(1, @lines); $node->reload; return }

# "role|reason", once it matches.
sub status_like
{
	my ($i, $pattern, $name) = @_;
	my $status;
	$cluster->wait_until(
		$name,
		sub {
			($status = $cluster->try_sql($i, 'SELECT role, reason FROM quorum.status') // '') =~
			  $pattern;
		});
	return like($status, $pattern, $name);
}

sub listens { return defined IO::Socket::INET->new(PeerAddr => $cluster->endpoint(1)) }

# The gateway has dealt with its settings, and has left its port closed.
sub stays_closed
{
	my $query = q{SELECT query FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'};
	return $cluster->wait_until('the gateway',
		sub { $cluster->sql(1, $query) =~ /listens on nothing/ })
	  && !listens();
}

my $well = qr/^(?:leader|follower)\|$/;

# ---------------------------------------------------------------------------
# The first start
# ---------------------------------------------------------------------------

my $twice = 'n1=host=127.0.0.1 password=SecretInTheSetting;n2=host=127.0.0.2;n2=host=127.0.0.3';
for my $i ($cluster->members)
{
	$cluster->make_member($i, "pg_quorum.initial_cluster = '$twice'");
	status_like(
		$i,
		qr/^idle\|.*"pg_quorum.initial_cluster".*name occurs twice.*member 3/,
		"n$i founds nothing, and says why");
	my ($state, $message) = $cluster->sql_error($i, "SELECT quorum.try_lock('job')");
	is($state, '57P03', 'and grants no lock');
	like($message, qr/initial_cluster.*name occurs twice/, 'with the cause');
	unlike(slurp_file($cluster->node($i)->logfile),
		qr/SecretInTheSetting/, 'the log has no password');
}
ok(stays_closed(), 'etcd clients are not served either');

$cluster->configure($_) for $cluster->members;
$node->reload;
status_like(
	1,
	qr/^idle\|.*"pg_quorum.initial_cluster" needs a restart/,
	'a reload does not let the default act');
$cluster->node($_)->restart for $cluster->members;
ok($cluster->agreed, 'the corrected members found one cluster');
$cluster->sql(1, "SELECT quorum.put('kept', 'yes')");

# ---------------------------------------------------------------------------
# A member that has data
# ---------------------------------------------------------------------------

my @checked = split(/\n/, $cluster->sql(1, <<'SQL'));
SELECT name FROM pg_settings WHERE name LIKE 'pg\_quorum.%' AND (vartype <> 'string' OR
	name ~ 'member_name|initial_cluster$|conninfo|urls|retention|auth_token|proxy_for')
SQL
cmp_ok(scalar @checked, '>=', 37, 'these settings can have a wrong value');
my $offset = -s $node->logfile;
restart_with(map { "$_ = ';'" } grep { !/urls/ } @checked);
status_like(
	1,
	qr/^idle\|The setting "pg_quorum\.\w+" is wrong.*takes no part/,
	'all of them are wrong');
my $log = slurp_file($node->logfile, $offset);
is_deeply([ grep { !/urls/ && $log !~ /The setting "$_" is wrong/ } @checked ],
	[], 'the log names each');
is($cluster->sql(2, "SELECT quorum.put('meanwhile', 'too') > 0"), 't', 'the others go on');

restart_with("pg_quorum.quota_bytes = '8G'");
status_like(
	1,
	qr/^idle\|.*"pg_quorum.quota_bytes".*Valid units/,
	'a quota with an unclear unit does not mean none');
is(($cluster->sql_error(1, "SELECT quorum.get('kept', serializable => true)"))[0],
	'57P03', 'no old data is served');
configure(1, "pg_quorum.quota_bytes = '8GB'");
is(($cluster->sql_error(1, "SELECT quorum.put('a', 'b')"))[0],
	'57P03', 'a correction that is not loaded does not count');
$node->reload;
status_like(1, $well, 'a reload is enough');
is($cluster->sql(1, "SELECT quorum.get('kept'), quorum.get('meanwhile')"),
	'yes|too', 'nothing is lost');
ok($cluster->wait_until('the gateway', \&listens), 'and the gateway serves');

reload_with('pg_quorum.quota_bytes = -1');
status_like(
	1,
	qr/^(?:leader|follower)\|.*"pg_quorum.quota_bytes".*valid range.*former value stays/,
	'a wrong value at a reload is reported');
is($cluster->sql(1, "SHOW pg_quorum.quota_bytes; SELECT quorum.put('a', 'b') > 0"),
	"8GB\nt", 'the member works with the former one');
$cluster->worker_came_back(1, 'pg_quorum raft', $cluster->kill_worker(1, 'pg_quorum raft'));
status_like(1, qr/^(?:leader|follower)\|.*former value stays/, 'also with a new raft worker');
reload_with("pg_quorum.qouta_bytes = '1GB'");
status_like(
	1,
	qr/^(?:leader|follower)\|There is no setting "pg_quorum.qouta_bytes"/,
	'a misspelt name is reported');
reload_with();
status_like(1, $well, 'until it is removed');

my $too_short = qr/WARNING: .*"pg_quorum.request_timeout" is less than two election timeouts/;
unlike(slurp_file($node->logfile), $too_short, 'timeouts that fit get no warning');
for my $load (\&reload_with, \&restart_with)
{
	$offset = -s $node->logfile;
	$load->("pg_quorum.request_timeout = '100ms'");
	ok( $cluster->wait_until(
			'the warning', sub { slurp_file($node->logfile, $offset) =~ $too_short }),
		'a request timeout that cannot outlast a failover is logged');
	status_like(1, $well, 'but is no trouble of the member');
}
reload_with();

# ---------------------------------------------------------------------------
# Names, and the command line
# ---------------------------------------------------------------------------

restart_with('pg_quorum.max_wacthes = 2000', "pg_other.database = 'x'");
status_like(
	1,
	qr/^idle\|There is no setting "pg_quorum.max_wacthes"/,
	'a misspelt name at the start');
reload_with('pg_quorum.max_watches = 2000');
status_like(
	1,
	qr/^idle\|.*"pg_quorum.max_watches" needs a restart/,
	'its correction must be in force');

restart_with('quorum.client_cert_auth = on', "pg_other.database = 'x'");
status_like(1, qr/^idle\|There is no setting "quorum.client_cert_auth"/, 'a misspelt prefix');
reload_with("pg_other.database = 'x'");
status_like(1, $well, 'the settings of others do not count');

$node->stop;
command_ok(
	[
		'pg_ctl', 'start', '-w', '-D', $node->data_dir, '-l', $node->logfile, '-o',
		'-c pg_quorum.commit_mode=oncommit'
	],
	'a start with an option');
status_like(
	1,
	qr/^idle\|.*"pg_quorum.commit_mode".*immediate, on_commit/,
	'a wrong value on the command line');
command_ok([ 'pg_ctl', 'stop', '-D', $node->data_dir ], 'and a stop');

# ---------------------------------------------------------------------------
# The gateway
# ---------------------------------------------------------------------------

configure(1, 'pg_quorum.client_cert_auth = ture');
$node->start;
status_like(
	1,
	qr/^(?:leader|follower)\|.*"pg_quorum.client_cert_auth".*Boolean.*gateway serves no client/,
	'a wrong setting of the gateway');
ok(stays_closed(), 'closes the gateway');
is($cluster->sql(1, "SELECT quorum.get('kept')"), 'yes', 'but not the member');
reload_with();
ok($cluster->wait_until('the gateway', \&listens), 'until it is removed');

reload_with("pg_quorum.auth_token = 'jwt, sign-method = HS256, priv-key = missing, ttl = 1.5h,'");
status_like(1, qr/key file of pg_quorum.auth_token/, 'a missing key for tokens');
reload_with('pg_quorum.auto_compaction_mode = revision',
	"pg_quorum.auto_compaction_retention = '1h'");
status_like(
	1,
	qr/compaction is off.*auto_compaction_retention/,
	'settings that do not fit together');

restart_with("pg_quorum.listen_client_urls = '" . $cluster->endpoint(1) . "'");
status_like(
	1,
	qr/^(?:leader|follower)\|.*"pg_quorum.listen_client_urls".*begins with "http/,
	'a URL without a scheme');
restart_with(
	"pg_quorum.listen_client_urls = 'https://" . $cluster->endpoint(1) . "'",
	"pg_quorum.cert_file = 'missing'",
	"pg_quorum.key_file = 'missing'");
status_like(1, qr/pg_quorum.cert_file: No such file/, 'a missing certificate');

# ---------------------------------------------------------------------------
# A proxy
# ---------------------------------------------------------------------------

my $proxy = PostgreSQL::Test::Cluster->new('proxy');
$proxy->init;
$proxy->append_conf('postgresql.conf',
		"shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '"
	  . $cluster->conninfo(2) . ','
	  . $cluster->conninfo(3)
	  . "'");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
sub proxy_says { return join('', ($proxy->psql('postgres', "SELECT quorum.get('kept')"))[ 1, 2 ]) }
like(
	proxy_says(),
	qr/"pg_quorum.proxy_for" is wrong.*semicolon or comma/,
	'a wrong list does not make a proxy a cluster of its own');
$proxy->append_conf('postgresql.conf', "pg_quorum.proxy_for = '" . $cluster->conninfo(2) . "'");
$proxy->reload;
ok($cluster->wait_until('the reload', sub { proxy_says() =~ /proxy_for" needs a restart/ }),
	'nor does its correction at a reload');

$proxy->append_conf('postgresql.conf', 'pg_quorum.commit_mode = oncommit');
$proxy->restart;
like(
	proxy_says(),
	qr/"pg_quorum.commit_mode" is wrong/,
	'a proxy with another wrong setting passes nothing on');
$proxy->safe_psql('postgres', 'ALTER SYSTEM SET pg_quorum.commit_mode = on_commit');
$proxy->reload;
ok($cluster->wait_until('the proxy', sub { proxy_says() eq 'yes' }), 'until that is corrected');

$proxy->stop;
$cluster->stop;
done_testing();

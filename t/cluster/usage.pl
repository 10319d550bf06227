# Each member tells what each application does on all members, in SQL, in the metrics and in the
# diagnosis.  An application learns only of itself.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/usage.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use HTTP::Tiny;
use JSON::XS;
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

my $cluster = QuorumCluster->new(
	'usage',
	gateway => 1,
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate;',
	conf => "pg_quorum.request_timeout = '3min'\npg_quorum.max_watches = 16")->start;
my ($here, $there) = $cluster->followers;
my $http = HTTP::Tiny->new(no_proxy => '127.0.0.1', timeout => 180);

sub sql_as
{
	my ($role, $i, $sql) = @_;
	my $output = '';
	$cluster->node($i)->psql(
		'postgres', $sql,
		connstr => $cluster->conninfo($i) . " user=$role",
		on_error_stop => 0,
		stdout => \$output,
		stderr => \my $errors);
	return $output . $errors;
}

sub post
{
	my ($i, $token, $path, $request) = @_;
	my %options =
	  (content => encode_json($request), headers => { $token ? (Authorization => $token) : () });
	return decode_json(
		$http->post('http://' . $cluster->endpoint($i) . "/v3/$path", \%options)->{content});
}

sub token_of
{
	my ($i, $name) = @_;
	return post($i, undef, 'auth/authenticate', { name => $name, password => 'secret' })->{token};
}

sub row_of
{
	my ($i, $name, $columns) = @_;
	return $cluster->sql($i, "SELECT $columns FROM quorum.applications WHERE name = '$name'");
}

sub metrics_at { my ($address) = @_; return $http->get("http://$address/metrics")->{content} }

like(
	metrics_at($cluster->endpoint($here)),
	qr/^pg_quorum_application_calls_total\{application=""\}/m,
	'without authentication a client URL has the metrics of applications');

for my $name (qw(shop import idle))
{
	my $verifier = $cluster->sql($here,
			"BEGIN; CREATE ROLE v PASSWORD 'secret';"
		  . " SELECT rolpassword FROM pg_authid WHERE rolname = 'v'; ROLLBACK");
	$cluster->sql($here,
		"SELECT quorum.login_set('$name', 'writer', '$verifier', false, '$name/')");
}
$cluster->sql($here, 'SELECT quorum.auth_close()');
for my $i ($cluster->members)
{
	$cluster->current_sql($i, 'SELECT quorum.apply_logins()');
	$cluster->sql($i, 'CREATE ROLE watcher LOGIN IN ROLE pg_monitor');
}

# ---- Counts

# The commit of pending writes is a call too.
my %calls_of = (
	q{SELECT quorum.put('a', 'b'), quorum.get('a'), quorum.count('a')} => 4,
	q{SELECT quorum.txn(NULL, ARRAY[quorum.op_put('a', 'c')], NULL)} => 1,
	q{SELECT quorum.put('k' || n, '') FROM generate_series(1, 3000) AS n} => 3001,
	q{SELECT max(key) FROM quorum.keys} => 1,
	q{INSERT INTO quorum.keys (key, value) VALUES ('x', '1'), ('y', '2')} => 1,
	q{BEGIN; SELECT quorum.put('a', 'd'); COMMIT} => 2,
	q{SELECT quorum.get(NULL::text)} => 1,
	q{SELECT 1} => 0);
for my $sql (sort keys %calls_of)
{
	my $before = row_of($there, 'shop', 'calls') || 0;
	sql_as('shop', $there, "SET pg_quorum.request_timeout = '3min'; $sql");
	is(row_of($there, 'shop', 'calls') - $before, $calls_of{$sql}, "calls of $sql");
}
is(row_of($there, 'shop', 'work_time > 0, refusals'),
	't|0', 'they take time, and a mistake is no refusal');

my $token = token_of($there, 'shop');
my $calls = row_of($there, 'shop', 'calls');
post($there, $token, 'kv/put', { key => encode_base64('shop/e', '') }) for 1 .. 5;
is(row_of($there, 'shop', 'calls') - $calls, 5, "calls of etcd's API count in the same row");

is(sql_as('idle', $there, q{SELECT quorum.wait('never', since => 1, timeout => '2s')}),
	'', 'a call waits');
is(row_of($there, 'idle', 'calls, work_time < 1000'), '1|t', 'waiting is no work');

# ---- Other members

sql_as('import', $there,
	q{SELECT quorum.get('a', serializable => true) FROM generate_series(1, 100)});
eventually('a follower knows what is done on the other one',
	sub { row_of($here, 'import', 'calls, recent_calls, busiest_member') eq "0|100|n$there" });
sql_as('import', $here, q{SELECT quorum.get('a')});
eventually('and adds its own', sub { row_of($here, 'import', 'calls, recent_calls') eq '1|101' });

my $proxy = $cluster->start_proxy;
is( $proxy->safe_psql(
		'postgres', q{SELECT count(*) FROM quorum.applications WHERE name = 'import'}),
	1,
	'a proxy has the view');
$proxy->stop;

# ---- Who sees what

my $names =
  q{SELECT string_agg(name, ' ') FROM quorum.applications WHERE name IN ('shop', 'import')};
is(sql_as('watcher', $there, $names), 'import shop', 'a role for monitoring sees all');
is(sql_as('shop', $there, 'SELECT name FROM quorum.applications'),
	'shop', 'an application sees itself');
is( sql_as(
		'shop', $there,
		q{SELECT jsonb_path_query_array(quorum.diagnose(), '$.applications[*].name')}),
	'["shop"]',
	'in the diagnosis too');
is( join(' ',
		map { $_->{name} } @{ post($there, $token, 'pg_quorum/diagnose', {})->{applications} }),
	'shop',
	'and in that of the console');
unlike(metrics_at($cluster->endpoint($there)), qr/shop/, 'a client URL names no application');

# ---- The metrics

my $address = '127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port();
$cluster->node($here)
  ->append_conf('postgresql.conf', "pg_quorum.listen_metrics_urls = 'http://$address'");
$cluster->node($here)->restart;
$cluster->await_gateways;
$cluster->agreed;
my $odd = qq{"a""b\\c\nd"};
$cluster->sql($here, "CREATE ROLE $odd SUPERUSER; SET ROLE $odd; SELECT quorum.revision()");
my $sample = 'pg_quorum_application_calls_total{application="a\\\\x22b\\\\x5cc\\\\x0ad"} 1';
like(metrics_at($address), qr/^\Q$sample\E$/m,
	'the URL for metrics has them, with names that stay text');

# ---- Space

sub diagnosis { return $cluster->sql($here, 'SELECT quorum.diagnose()') }

$cluster->sql($here, q{SELECT quorum.login_set_quota('import', 1000000)});
$cluster->sql($here, q{SELECT quorum.put('import/hot', repeat('x', 100000))}) for 1 .. 9;
$cluster->sql($here, q{SELECT quorum.put('\\x0aff2f61'::bytea, 'v'::bytea)});
eventually(
	'the view has keys, bytes with history, and the quota',
	sub { row_of($here, 'import', 'prefix, keys, bytes / 100000, quota') eq 'import/|1|9|1000000' }
);
eventually(
	'and the keys of no role, as text',
	sub {
		$cluster->sql($here,
			'SELECT prefix FROM quorum.applications WHERE name IS NULL AND keys = 1') eq
		  '\\x0a\\xff/';
	});
like(metrics_at($address), qr/^pg_quorum_application_$_$/m, "the metric $_")
  for 'keys\{application="import"\} 1', 'bytes\{application="import"\} 90\d{4}',
  'quota_bytes\{application="import"\} 1000000';
like(
	causes('application-quota', \&diagnosis)->{text},
	qr/"import" has reached 90 % of its quota .* "import\/" takes \d+ kB for 1 key/,
	'the diagnosis names who is near its quota');
$cluster->current_sql($there, 'SELECT 1');
like(sql_as('import', $here, q{SELECT quorum.put('hot', repeat('x', 200000))}),
	qr/quota/, 'it reaches it');
like(
	metrics_at($address),
	qr/^pg_quorum_application_refusals_total\{application="import",cause="no_space"\} 1$/m,
	'which is counted');
post($here, token_of($here, 'import'),
	'kv/put',
	{ key => encode_base64('import/hot', ''), value => encode_base64('x' x 200_000, '') });
is(row_of($here, 'import', 'refusals'), 2, "and so is a refusal in etcd's API");
unlike(diagnosis(), qr/overload/, 'but is no overload');

$cluster->sql($here, q{SELECT quorum.login_set_quota('import', NULL)});
$cluster->sql($_, q{ALTER SYSTEM SET pg_quorum.quota_bytes = '8MB'; SELECT pg_reload_conf()})
  for $cluster->members;
like(
	sql_as(
		'import', $here, q{SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('hot', repeat('x', 100000))) FROM generate_series(1, 200)}),
	qr/almost full/,
	'an application fills the store');
my $filling = causes('fills-store', \&diagnosis);
like(
	$filling->{text},
	qr/keys that begin with "import\/", of application "import"/,
	'the diagnosis names it');
like($cluster->sql($here, $filling->{command}),
	qr/\Aimport\|import\/\|1\|/, 'and so does its command');
unlike(sql_as('shop', $here, q{SELECT quorum.diagnose(); TABLE quorum.applications}),
	qr/import/, 'another application does not learn of it');

# ---- Refusals

# So far, chance decides whose calls have cost the most.
eventually(
	'one application causes most of the work',
	sub {
		sql_as('shop', $here,
			q{SELECT count(quorum.get('a', serializable => true)) FROM generate_series(1, 50000)});
		$cluster->sql(
			$here,
			q{SELECT sum(recent_work_time) FILTER (WHERE name = 'shop') > sum(recent_work_time) / 2
			FROM quorum.applications}) eq 't';
	});
like(
	sql_as('import', $there, q{SELECT quorum.watch('w' || n) FROM generate_series(1, 17) AS n}),
	qr/too many watches/,
	'an application reaches a limit');
is(row_of($there, 'import', 'refusals'), 1, 'which is a refusal');
my $finding = causes('overload', sub { $cluster->sql($here, 'SELECT quorum.diagnose()') });
like(
	$finding->{text},
	qr/minute: 1, of which 1 came from application "import"\./,
	'another member names it');
like($finding->{text}, qr/\d+ % of the members' work was for application "shop"/,
	'and the busiest');
unlike(sql_as('shop', $here, q{SELECT quorum.diagnose() -> 'findings'}),
	qr/overload|import/, 'but not to another application');

$cluster->advance_clock(61);
eventually('after a minute it is over',
	sub { row_of($there, 'import', 'refusals, recent_refusals') eq '1|0' });
eventually('and so is the finding',
	sub { $cluster->sql($here, q{SELECT quorum.diagnose() -> 'findings'}) !~ /overload/ });

$cluster->stop;
done_testing();

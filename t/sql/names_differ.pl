# Members on which a name means different keys, and a member whose roles do not follow the cluster.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/names_differ.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use JSON::PP;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

local $ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new(
	'names',
	members => 4,
	founders => 3,
	conf => "max_prepared_transactions = 1\npg_quorum.request_timeout = '60s'",
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate; CREATE ROLE "by hand"'
)->start;

sub found
{
	my ($i, $id) = @_;
	return
	  grep { $_->{id} eq $id }
	  @{ decode_json($cluster->sql($i, 'SELECT quorum.diagnose()'))->{findings} };
}

sub says
{
	my ($i, $id, $count, $text) = @_;
	my @found;
	ok( $cluster->wait_until(
			'findings',
			sub {
				@found = found($i, $id);
				@found == $count && !grep { $_->{text} !~ $text } @found;
			}),
		"n$i has $count of $id") or diag(explain(\@found));
	return @found;
}

sub follow
{
	my (@found) = @_;
	$cluster->sql(substr($_->{run_on}, 1), $_->{command}) for @found;
	return;
}

sub as_app
{
	my ($i, $sql) = @_;
	return
	  join('', ($cluster->node($i)->psql('postgres', $sql, extra_params => [qw(-U app)]))[ 1, 2 ]);
}

sub told
{
	my ($i, $sql, $database) = @_;
	return ($cluster->node($i)->psql($database // 'postgres', $sql))[2];
}
sub log_of { my ($i) = @_; return slurp_file($cluster->node($i)->logfile) }

# These exist on one member only, so they are in none of the counts below.
$cluster->sql(1,
	"CREATE ROLE alone; ALTER ROLE alone SET quorum.prefix = 'a/'; CREATE DATABASE alone; ALTER DATABASE alone SET quorum.prefix = 'a/'"
);

my $turn = 0;
for my $case (
	[ 'ROLE "by hand"', 'role "by hand"' ],
	[ 'ROLE "by hand" IN DATABASE postgres', 'role "by hand" in database "postgres"' ],
	[ 'DATABASE postgres', 'database "postgres"' ],
	[ 'ROLE ALL', 'all roles' ],
	[ 'SYSTEM', 'the server' ])
{
	my ($object, $subject) = @$case;
	my $odd = $turn++ % 3 + 1;
	like(
		told($odd, "ALTER $object SET quorum.prefix = 'it''s/'; SELECT pg_reload_conf()"),
		qr/WARNING: .*on this member only/,
		"ALTER $object warns");
	my @asked = $ENV{PGQ_SOAK} ? (1 .. 3) : (1);
	my @found;
	@found = says($_, 'prefix', 2, qr{of $subject is "it's/" on n$odd, but not set on}) for @asked;
	follow(@found);
	says($_, 'prefix', 0) for @asked;
}
$cluster->sql(2, "ALTER DATABASE postgres SET quorum.prefix = 'other/'");
follow(says(3, 'prefix', 1, qr{"it's/" on n[13], but "other/" on n2}));
says(3, 'prefix', 0);

# A role of the cluster without a prefix of its own
$cluster->sql(1, "SELECT quorum.login_set('app', certificate => true)");
$cluster->sql($_, 'SELECT quorum.login_problems()') for 1 .. 3;
like(
	told(2, "ALTER $_"),
	qr/ERROR: .*prefix of role "app" on one member.*pg_quorum role app --prefix/s,
	"ALTER $_ is refused")
  for map { ("$_ SET quorum.prefix = 'split/'", "$_ RESET quorum.prefix") } 'DATABASE postgres',
  'ROLE ALL', 'ROLE ALL IN DATABASE postgres', 'SYSTEM';
unlike(told(2, "ALTER DATABASE postgres SET quorum.prefix = 'it''s/'"),
	qr/ERROR/, 'not if it changes nothing');
my $where = "SELECT current_setting('quorum.prefix'), quorum.put('a', 'b') <> 0";
is(as_app($_, $where), "it's/|t", "it has the prefix that all members have, on n$_") for 1, 2;

# It comes to differ while the role has its own.
$cluster->sql(
	2, q{ALTER ROLE app SET quorum.prefix = 'own/';
	ALTER DATABASE postgres SET quorum.prefix = 'split/'; ALTER ROLE app RESET quorum.prefix});
says($_, 'prefix', 1, qr{"split/" on n2}) for 1, 2;
$cluster->sql(1, 'SELECT quorum.revision(), quorum.apply_logins()');
like(as_app($_, $where), qr/FATAL: .*not all members have it/, "n$_ refuses it if they differ")
  for 1, 2;
follow(found(2, 'prefix'));
says($_, 'prefix', 0) for 1, 2;
is(as_app(2, $where), "it's/|t", 'until that is mended');

# A worker that keeps failing
my $fault = $cluster->node(2)->data_dir . '/fault.logins';
append_to_file($fault, 'error always');
$cluster->sql(1, "ALTER ROLE app SET quorum.prefix = 'shop/'");
like(
	as_app(2, $_),
	qr/FATAL: .*began with another prefix/,
	"a member that lacks the prefix refuses $_")
  for "SELECT quorum.delete('', prefix => true)", "SELECT quorum.get('a')",
  "SELECT quorum.try_lock('a')", 'TABLE quorum.keys',
  "INSERT INTO quorum.keys (key, value) VALUES ('a', 'b')";
ok( $cluster->wait_until(
		'the last attempt',
		sub { $cluster->advance_clock(1); log_of(2) =~ /could not update the roles in 5 attempts/ },
		180),
	'the member gives up');
my @given_up = says(2, 'logins', 1, qr/has stopped trying/);
causes('logins', sub { $cluster->try_sql(2, 'SELECT quorum.diagnose()') });
unlink($fault) or die "$fault: $!";
follow(@given_up);
says(2, $_, 0) for qw(logins prefix);
is(as_app(2, "SELECT current_setting('quorum.prefix'), quorum.put('a', 'b') <> 0"),
	'shop/|t', 'the advice helps');

# Other statements that may not do what the operator expects
like(told(1, 'ALTER ROLE alone RESET ALL'), qr/on this member only/, 'RESET ALL warns of a prefix');
is(told(1, "ALTER ROLE alone RESET ALL; ALTER ROLE app SET quorum.prefix = 'shop/'"),
	'', 'not without one, nor does a role of the cluster');
like(
	told(1, "GRANT quorum_managed TO alone; ALTER ROLE alone SET quorum.prefix = 'b/'"),
	qr/on this member only/,
	'a role without a login warns');
for my $case ([ 'postgres', qr{has the prefix "shop/" in the cluster, not "own/"} ],
	[ 'template1', qr{may lose its prefix "own/"} ])
{
	my ($database, $warning) = @$case;
	my $role = "from_$database";
	$cluster->sql(3, "CREATE ROLE $role; ALTER ROLE $role SET quorum.prefix = 'own/'");
	$cluster->sql(
		1, "SELECT quorum.login_set('$role', certificate => true), quorum.apply_logins();
		ALTER ROLE $role SET quorum.prefix = 'shop/'");
	like(told(3, "GRANT quorum_managed TO $role", $database),
		$warning, "a role that is handed over in $database does not replace the cluster's prefix");
	$cluster->sql(3, 'SELECT quorum.revision(), quorum.apply_logins()');
}

# Changes that must not happen
like(
	as_app(1, "ALTER ROLE app SET quorum.prefix = 'mine/'"),
	qr/permission denied/,
	'a role cannot choose its prefix');
is(as_app(1, 'ALTER ROLE app RESET ALL'), '', 'it can reset its other settings');
is( ($cluster->sql_error(1, "BEGIN; ALTER ROLE app RESET quorum.prefix; PREPARE TRANSACTION 'p'"))
	[0],
	'0A000',
	'a change cannot be prepared');

# A later member, with another encoding
$cluster->change_members(1, "quorum.member_add('n4', '" . $cluster->peer_conninfo(1, 4) . "')");
$cluster->node(4)->init(allows_streaming => 1, extra => [qw(-A trust -E LATIN1 --locale C)]);
$cluster->node(4)->adjust_conf('postgresql.conf', 'autovacuum_worker_slots', undef)
  if $cluster->node(4)->pg_version < 18;
$cluster->configure(4);
$cluster->node(4)->append_conf('postgresql.conf', 'pg_quorum.initial_cluster_state = existing');
$cluster->node(4)->start;
$cluster->sql(4, $cluster->extension);
$cluster->await_vote(4);
says(1, 'encoding', 1, qr/but LATIN1 on n4/);
says(4, 'encoding', 1, qr/but LATIN1 on n4/);
my $umlaut = q{quorum.acquire(U&'b\00fcro', 'w')};
like($cluster->sql(1, "SELECT $umlaut"), qr/\A\d+\z/, 'a member with UTF8 takes any name');
like(
	($cluster->sql_error(4, "SELECT $umlaut"))[1],
	qr/22P05: text must be ASCII/,
	'the other does not grant that lock again');
like($cluster->sql(4, "SELECT quorum.acquire('office', 'w')"), qr/\A\d+\z/, 'but one in ASCII');

# The same rule holds for keys and values, also through the member's other databases and proxies.
my $cafe = q{U&'caf\00e9'};
my $cafe_bytes = q{'\x636166c3a9'::bytea};
$cluster->sql(1,
	"SET quorum.prefix = ''; SELECT quorum.put('e/value', $cafe), quorum.put('e/' || $cafe, 'v')");
$cluster->sql(4, "CREATE DATABASE utf8 TEMPLATE template0 ENCODING 'UTF8'");
$cluster->node(4)->safe_psql('utf8', 'CREATE EXTENSION pg_quorum');
my $proxy = $cluster->start_proxy("pg_quorum.proxy_for = '" . $cluster->conninfo(4) . "'");
for my $case (
	[ member => $cluster->node(4), 'postgres' ],
	[ 'other database' => $cluster->node(4), 'utf8' ],
	[ proxy => $proxy, 'postgres' ])
{
	my ($place, $node, $database) = @$case;
	my $run = sub {
		my (undef, @output) = $node->psql($database, "SET quorum.prefix = 'e/'; $_[0]");
		return join('', @output);
	};
	like($run->($_), qr/text must be ASCII/, "$place: $_ is refused")
	  for "SELECT quorum.get('value')",
	  "SELECT quorum.get($cafe)",
	  "SELECT quorum.put($cafe, 'v')",
	  "SELECT quorum.put('k', $cafe)",
	  "SELECT quorum.put('k', to_jsonb(${cafe}::text))",
	  "SELECT quorum.swap('value', 'lost')",
	  "SELECT quorum.delete($cafe, prefix => true)",
	  "SELECT key FROM quorum.range('', prefix => true)",
	  "SELECT quorum.txn(NULL, ARRAY[quorum.op_put('k', $cafe)])",
	  q{SELECT quorum.txn(NULL, ARRAY['{"request_put": {"key": "\u00e9"}}'::quorum.op])},
	  "SELECT quorum.acquire('office', $cafe)",
	  "SELECT quorum.watch($cafe)",
	  "SELECT value FROM quorum.keys WHERE key = 'value'",
	  "SELECT value_json FROM quorum.keys WHERE key = 'value'",
	  "DELETE FROM quorum.keys WHERE key = $cafe",
	  "SELECT FROM quorum.keys WHERE key IN ('a', $cafe)",
	  "SELECT FROM quorum.keys WHERE key ^@ $cafe",
	  "INSERT INTO quorum.keys (key, value) VALUES ('k', $cafe)";
	is($run->("SELECT quorum.get('value'::bytea) = $cafe_bytes, quorum.get($cafe_bytes)"),
		't|\x76', "$place: the bytes can be read");
	is( $run->(
			"SELECT quorum.put('k'::bytea, $cafe_bytes) > 0; DELETE FROM quorum.keys WHERE key_bytes = 'none'"
		),
		't',
		"$place: and written");
	like($run->("SELECT quorum.txn(NULL, ARRAY[quorum.op_range('value')])"),
		qr/base64\W+Y2Fmw6k=/, "$place: JSON has them in base64");

	my $listener = $cluster->session_on($node->connstr($database));
	$cluster->send_to($listener,
		"SET quorum.prefix = 'e/'; SELECT quorum.watch('k');\n\\echo ready");
	$cluster->hear($listener, qr/ready/);
	$cluster->sql(1, "SET quorum.prefix = ''; SELECT quorum.put('e/k', $cafe)");
	$cluster->wait_until(
		'the event',
		sub {
			$cluster->send_to($listener, 'SELECT;');
			$listener->{run}->pump_nb;
			$listener->{out} =~ /"PUT".*received/;
		});
	like($listener->{out}, qr/value_base64\W+Y2Fmw6k=/, "$place: and so has a notification");
	$cluster->close_session($listener);
}
$proxy->stop;
says(1, 'prefix', 5, qr/not set on n4/);
causes('encoding', sub { $cluster->try_sql(1, 'SELECT quorum.diagnose()') });
causes('prefix', sub { $cluster->try_sql(1, 'SELECT quorum.diagnose()') });

$cluster->node($_)->stop for 2 .. 4;
is( (   $cluster->sql_error(
			1, "SET pg_quorum.request_timeout = '100ms'; ALTER ROLE app RESET quorum.prefix"))[0],
	'57P03',
	'a change needs a quorum');
is(as_app(1, "SELECT quorum.get('a', serializable => true)"),
	'b', 'the role has kept its prefix, and reads without one');
$cluster->stop;
done_testing();

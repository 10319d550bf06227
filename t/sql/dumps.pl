# pg_dump, pg_dumpall and pg_restore bring back the store of a member, or fail.  No DROP
# discards the last copy unasked.  The schema file of Rails loads.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/dumps.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use QuorumNode;
use Test::More;

my $folder = PostgreSQL::Test::Utils::tempdir();
my $allow = 'SET pg_quorum.allow_drop = on';
my $last_copy = qr/may be the last copy.*same fencing tokens.*HINT:.*\Q$allow\E/s;
my $omit = '--exclude-table-data=information_schema.pg_quorum_store';

sub start_instance
{
	my ($name, $conf) = @_;
	my $node = QuorumNode->new($name);
	$node->init(allows_streaming => 1);
	$node->append_conf('postgresql.conf', <<'CONF');
shared_preload_libraries = 'pg_quorum'
fsync = on
log_statement = none
pg_quorum.database = 'shop'
pg_quorum.request_timeout = '60s'
CONF
	$node->append_conf('postgresql.conf', $conf) if $conf;
	$node->start;
	return $node;
}

# Run a program of PostgreSQL.  Returns its errors if it fails, else ''.
sub tool
{
	my ($node, $program, @arguments) = @_;
	local @ENV{qw(PGHOST PGPORT)} = ($node->host, $node->port);
	my ($out, $errors);
	return IPC::Run::run([ $program, @arguments ], '>', \$out, '2>', \$errors)
	  ? ''
	  : "failed: $errors";
}

sub dump_to
{
	my ($node, $file, @more) = @_;
	return tool($node, qw(pg_dump -Fc -f), "$folder/$file", @more, 'shop');
}

sub restore
{
	my ($node, $file, @more) = @_;
	return tool($node, qw(pg_restore -d shop), @more, "$folder/$file");
}

sub load
{
	my ($node, $file) = @_;
	return tool($node, qw(psql -X -v ON_ERROR_STOP=1 -d shop -f), "$folder/$file");
}
sub sql { my ($node, $sql) = @_; return $node->safe_psql('shop', $sql) }
sub error { my ($node, $sql, $database) = @_; return ($node->psql($database // 'shop', $sql))[2] }

sub contents
{
	my ($node) = @_;
	return sql($node, <<'SQL');
SELECT count(*), md5(string_agg(key || value || version || lease, ',' ORDER BY key)) FROM quorum.range('', prefix => true);
SELECT count(*) FROM quorum.leases;
SELECT channel FROM quorum.watches;
SELECT name FROM quorum.users;
SELECT enabled FROM quorum.auth_status();
TABLE orders;
SQL
}

sub wipe
{
	my ($node) = @_;
	$node->safe_psql('postgres',
		"$allow; DROP DATABASE IF EXISTS shop WITH (FORCE); CREATE DATABASE shop");
	return;
}

my ($old, $new) = map { start_instance($_) } qw(old new);
$old->safe_psql('postgres',
	'CREATE ROLE app LOGIN; CREATE ROLE stranger LOGIN; CREATE DATABASE shop OWNER app');
sql($old, <<'SQL');
CREATE EXTENSION pg_quorum;
CREATE TABLE orders AS SELECT 7 AS id;
GRANT SELECT ON orders TO app, stranger;
GRANT quorum_writer TO app;
SELECT quorum.revision();
SQL

# --- A store that was never used
is(dump_to($old, 'unused', -U => 'stranger'),
	'', 'any role dumps a database whose store was never used');
is( error(
		$old,
		'DROP EXTENSION pg_quorum; CREATE ROLE boss SUPERUSER; SET ROLE boss; CREATE EXTENSION pg_quorum'
	),
	'',
	'which can be dropped');

sql($old, <<'SQL');
SELECT quorum.put('precious', 'yes');
SELECT count(quorum.put('large/' || i, repeat(md5(i::text), 1000))) FROM generate_series(1, 20) i;
SELECT quorum.acquire('job', 'one', ttl => '1 hour');
SELECT quorum.create_watch('news', 'precious');
SQL
my $contents = contents($old);

# --- DROP
for my $drop (
	'DROP EXTENSION pg_quorum',
	'DROP EXTENSION pg_quorum CASCADE',
	'DROP SCHEMA quorum CASCADE',
	'DROP SCHEMA information_schema CASCADE',
	'DROP OWNED BY boss')
{
	my $wanted = $drop =~ /SCHEMA quorum/ ? qr/extension pg_quorum requires it/ : $last_copy;
	like(error($old, $drop), $wanted, "$drop is refused");
}
like(error($old, "DROP DATABASE shop$_", 'postgres'), $last_copy, "and DROP DATABASE$_")
  for '', ' WITH (FORCE)';
is(error($old, 'VACUUM FULL quorum.mvcc'), '', 'VACUUM FULL works');

# --- On another server
is(dump_to($old, 'whole'), '', 'a superuser dumps');
sql($old, "SELECT quorum.put('precious', 'yes')");
my $token = sql($old, "SELECT quorum.acquire('later', 'one')");
sql($old, "SELECT quorum.release('later', $token)");
my $live = contents($old);

is(tool($old, qw(pg_dumpall -f), "$folder/all"), '', 'pg_dumpall works');
is(tool($new, qw(psql -X -d postgres -f), "$folder/all"), '', 'and its file loads');
is(contents($new), $live, 'with the store');

for my $options ([], ['--jobs=2'])
{
	wipe($new);
	is(restore($new, 'whole', @$options), '', "pg_restore @$options works");
	is(contents($new), $contents, 'and brings back keys, leases and named watches');
}
is(sql($new, "SELECT quorum.acquire('job', 'two')"), '', 'a held lock gets no second holder');
cmp_ok(sql($new, "SELECT quorum.acquire('later', 'two')"),
	'>', $token, 'no token is given out again');
is(sql($new, 'SELECT count(*) FROM information_schema.pg_quorum_store'),
	0, 'the table keeps no row');

is(tool($old, qw(pg_dump --inserts -U app -f), "$folder/inserts", 'shop'),
	'', "the application's role dumps");
wipe($new);
is(load($new, 'inserts'), '', 'a file with INSERT loads');
is(contents($new), $live, 'with the store');

append_to_file("$folder/damaged",
	slurp_file("$folder/inserts") =~ s/70726563696f7573/70726563696f7574/r);
wipe($new);
like(load($new, 'damaged'), qr/in the dump is damaged/, 'a damaged one does not');

wipe($new);
like(
	restore($new, 'whole', '-1'),
	qr/Run CREATE EXTENSION pg_quorum before/,
	'one transaction cannot create and fill a store');
sql($new, 'CREATE EXTENSION pg_quorum; CREATE TABLE orders (id int)');
like(restore($new, 'whole', qw(--data-only --disable-triggers)),
	qr/trigger_must_be_enabled/, 'without triggers the restore fails');
like(
	restore($new, 'whole', qw(--data-only -U app)),
	qr/permission denied to restore the store/,
	'and without the right to import');
sql($new, 'DROP TABLE orders');
is(restore($new, 'whole', '-1'), '', 'one transaction fills a store that exists');
is(contents($new), $contents, 'whole');

# --- From a standby
$old->backup('base');
my $standby = QuorumNode->new('standby');
$standby->init_from_backup($old, 'base', has_streaming => 1);
$standby->start;
$old->wait_for_catchup($standby);
like(dump_to($standby, 'none'), qr/on a standby.*Dump the primary/s, 'the dump of a standby fails');
is(dump_to($standby, 'none', $omit), '', 'unless it leaves the store out');
$standby->stop;

# --- Chosen parts
is(dump_to($old, 'parts', qw(--schema=public --extension=pg_quorum)),
	'', 'a schema and the extension are dumped');
wipe($new);
sql($new, 'DROP SCHEMA public');
is(restore($new, 'parts'), '', 'and restored');
is(contents($new), $live, 'with the store');

# --- Over a live store
like(restore($old, 'whole', '--clean'), qr/$last_copy.*not empty/s, 'pg_restore --clean fails');
like(tool($old, qw(pg_restore --clean --create -d postgres), "$folder/whole"),
	$last_copy, 'also with --create');
sql($old, 'DELETE FROM orders; INSERT INTO orders VALUES (7)');
is(contents($old), $live, 'and the store stays as it was');
{
	local $ENV{PGOPTIONS} = '-c pg_quorum.allow_drop=on';
	is(restore($old, 'whole', '--clean'), '', 'the way that the error names works');
}
is(contents($old), $contents, 'and replaces the store');

# --- Who may not read the keys
like(
	dump_to($old, 'none', -U => 'stranger'),
	qr/permission denied to dump the store.*\Q$omit\E/s,
	'a role without access gets no dump');
like(
	error($old, 'SET ROLE stranger; SELECT quorum_dump_rows()'),
	qr/permission denied to dump/,
	'nor the rows');
is(dump_to($old, 'none', -U => 'stranger', $_), '', "but it can dump with $_")
  for $omit, '--schema-only';
sql($old,
	"SELECT quorum.user_add('root', 'secret'), quorum.role_add('root'), quorum.user_grant_role('root', 'root')"
);
like(
	dump_to($old, 'none', -U => 'app'),
	qr/permission denied to dump/,
	"a writer gets no users' passwords");
sql($old, 'SELECT quorum.auth_enable(); GRANT quorum_admin TO app');
like(
	dump_to($old, 'none', -U => 'app'),
	qr/permission denied to dump/,
	'with authentication, it takes the role root');
is(dump_to($old, 'protected'), '', 'which a superuser has');
wipe($new);
is(restore($new, 'protected'), '', 'that dump is restored');
is(contents($new), contents($old), 'with its users, and authentication on');

# --- A database that keeps no store
$old->safe_psql('postgres', 'CREATE DATABASE other');
my @into_other = (qw(pg_restore -d other), "$folder/whole");
like(tool($old, @into_other), qr/this database keeps none/,
	'a restore into another database fails');
is(tool($old, @into_other, qw(--clean --exclude-schema=information_schema)),
	'', 'unless it leaves the store out');
is(tool($old, qw(pg_dump -U stranger -f), "$folder/other", 'other'),
	'', 'any role dumps that database');
unlike(slurp_file("$folder/other"), qr/\\x/, 'without keys');

# --- Rails creates the schemas, and then the extensions
my $schema_rb = 'CREATE SCHEMA "quorum"; CREATE EXTENSION IF NOT EXISTS "pg_quorum"';
wipe($new);
is(error($new, "$schema_rb; SELECT quorum.put('a', 'b')"), '', 'schema.rb loads');
$new->safe_psql('template1', 'CREATE EXTENSION pg_quorum');
$new->safe_psql('postgres', 'CREATE DATABASE test OWNER app');
unlike(error($new, "SET ROLE app; $schema_rb", 'test'),
	qr/ERROR/, "also for the owner, beside the template's extension");
like(
	error($new, 'CREATE SCHEMA quorum AUTHORIZATION app', 'test'),
	qr/already exists/,
	'another owner is refused');

$new->safe_psql('test',
	'DROP EXTENSION pg_quorum; SET ROLE app; CREATE SCHEMA quorum; CREATE TABLE quorum.trap ()');
like(
	error($new, 'CREATE EXTENSION pg_quorum', 'test'),
	qr/schema "quorum" already exists/,
	'a schema with objects is not taken');
$new->safe_psql('test',
	'DROP TABLE quorum.trap; GRANT ALL ON SCHEMA quorum TO stranger; CREATE EXTENSION pg_quorum');
is( $new->safe_psql(
		'test',
		"SELECT has_schema_privilege('app', 'quorum', 'CREATE'), has_schema_privilege('stranger', 'quorum', 'CREATE')"
	),
	'f|f',
	'an empty one keeps neither its owner nor its privileges');

# --- Without the preloaded library
$old->append_conf('postgresql.conf', "shared_preload_libraries = ''");
$old->restart;
like(error($old, $_), $last_copy, "$_ is refused without the preloaded library too")
  for 'DROP EXTENSION pg_quorum', 'DROP SCHEMA information_schema CASCADE';
is(error($old, "$allow; DROP EXTENSION pg_quorum"), '', 'unless it is allowed');
$old->stop;

# --- Three members
my $cluster = QuorumCluster->new('three');
$cluster->start;
my $leader = $cluster->leader;
$cluster->sql($leader, "SELECT quorum.put('precious', 'yes'); CREATE ROLE stranger LOGIN");

sub on_member
{
	my ($i, @command) = @_;
	return tool($cluster->node($i), @command, '-d', $cluster->conninfo($i));
}

sub restored_value
{
	my ($file) = @_;
	wipe($new);
	return restore($new, $file) || sql($new, "SELECT quorum.get('precious')");
}

my @as_stranger = (qw(pg_dump --role=stranger -f), "$folder/none");
like(
	on_member($leader, @as_stranger),
	qr/permission denied to dump the store/,
	'a role without access gets no dump of a member of three');
is(on_member($leader, @as_stranger, $omit), '', 'unless it leaves the store out');
my ($follower) = $cluster->followers;
$cluster->current_sql($follower, 'SELECT');
is(on_member($follower, qw(pg_dump -Fc -f), "$folder/three"), '', 'a superuser dumps a follower');
is(restored_value('three'), 'yes', 'with the keys');
like(
	on_member($follower, qw(pg_restore --data-only), "$folder/three"),
	qr/not empty.*HINT: +Restore it into a new cluster/s,
	'which do not replace those of a cluster in use');

my $proxy = start_instance('proxy', "pg_quorum.proxy_for = '" . $cluster->conninfo($leader) . "'");
$proxy->safe_psql('postgres', 'CREATE ROLE stranger LOGIN; CREATE DATABASE shop');
sql($proxy, "CREATE EXTENSION pg_quorum; SELECT quorum.put('through', 'proxy')");
sql($proxy, "SELECT quorum.create_watch('local', 'l/', prefix => true, events => 'PUT')");
my $rows = 'TABLE quorum.named_watch';
my $watches = sql($proxy, $rows);
is(dump_to($proxy, 'watches'), '', 'a proxy with a named watch is dumped');
like(
	restore($proxy, 'watches', '--data-only', -U => 'stranger'),
	qr/permission denied to restore the watch "local"/,
	'a restore takes the privilege to create it');
like(
	dump_to($proxy, 'proxy', -U => 'stranger'),
	qr/permission denied to dump a named watch/,
	'a role that may not see it gets no dump without it');
sql($proxy, "SELECT quorum.drop_watch('local')");
is(dump_to($proxy, 'proxy', -U => 'stranger'), '', 'any role dumps a proxy that has none');
is(restore($proxy, 'proxy', '--clean'), '', 'pg_restore --clean works there');
is(sql($proxy, "SELECT quorum.get('through')"), 'proxy', 'and leaves the keys alone');
is(restore($proxy, 'watches', '--clean'), '', "a superuser's dump is restored");
is(sql($proxy, $rows), $watches, 'with the watch');
$proxy->stop;
$proxy->adjust_conf('postgresql.conf', 'pg_quorum.proxy_for', undef);
$proxy->start;
is(restore($proxy, 'watches', '--clean'), '', 'also on a server that is no proxy yet');
is(sql($proxy, $rows), $watches, 'with the watch');
$proxy->stop;

like(($cluster->sql_error($_, 'DROP EXTENSION pg_quorum'))[1],
	$last_copy, "member $_ keeps its copy, since the others may be dropping theirs")
  for $cluster->members;
my ($leaving) = $cluster->followers;
$cluster->change_members($leader, "quorum.member_remove('n$leaving')");
$cluster->wait_until('the removal',
	sub { $cluster->sql($leaving, 'SELECT role FROM quorum.status') eq 'removed' });
is(($cluster->sql_error($leaving, 'DROP EXTENSION pg_quorum'))[1],
	'', 'a removed member drops its copy');

my ($last, $lost) = grep { $_ != $leaving } $cluster->members;
$cluster->stop_immediately($lost);
$cluster->wait_until('no leader',
	sub { $cluster->sql($last, 'SELECT leader IS NULL FROM quorum.status') eq 't' });
like(
	on_member($last, qw(pg_dump -Fc -f), "$folder/alone"),
	qr/ERROR.*keys_consistency=serializable/s,
	'without a majority, a dump fails rather than save an old state');
{
	local $ENV{PGOPTIONS} = '-c pg_quorum.keys_consistency=serializable';
	is(on_member($last, qw(pg_dump -Fc -f), "$folder/alone"), '', 'unless that will do');
}
is(restored_value('alone'), 'yes', "it then has the member's own keys");
$new->stop;
$cluster->stop;

done_testing();

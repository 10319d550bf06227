# The SQL of the extension: the updates from each release lead to the objects of a new installation,
# and keep those of users.  Until then the library serves version 1.2, names the update for an
# earlier one, and runs no declaration that it does not know.
#
# Tier: all
# Needs: releases
# Short tier: ci
# Short needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/sql_versions.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use List::Util 'uniq';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;
use Timeout 'happens_within';

my $top     = "$FindBin::RealBin/../..";
my $preload = "shared_preload_libraries = 'pg_quorum'\n";
my $update  = 'ALTER EXTENSION pg_quorum UPDATE';
my $roles   = 'CREATE ROLE app; CREATE ROLE writer IN ROLE quorum_writer';
my $outdated = qr/55000: extension "pg_quorum" has version 1\.[01] in this database.*\nHINT:  Run \Q$update\E/;

sub new_node
{
	my ($name, @options) = @_;
	my $node = PostgreSQL::Test::Cluster->new($name, @options);
	$node->init(allows_streaming => 'logical');
	$node->append_conf('postgresql.conf', $preload . "fsync = on\nlog_statement = none\nmax_connections = 20\nshared_buffers = 16MB\nautovacuum = off\n");
	$node->append_conf('postgresql.conf', "pg_quorum.request_timeout = '60s'");
	return $node;
}

# The results and the errors of statements
sub output
{
	my ($node, $sql, $database) = @_;
	my ($out, $err) = ('', '');
	$node->psql($database // 'postgres', $sql, stdout => \$out, stderr => \$err, on_error_stop => 0, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
	return $out . $err;
}

sub dump_of
{
	my ($node, $database, @options) = @_;
	my ($dump, $errors);
	IPC::Run::run([ 'pg_dump', @options, '-d', $node->connstr($database) ], '>', \$dump, '2>', \$errors) or die "pg_dump failed: $errors";
	return $dump;
}

# What pg_dump does not show of the extension's objects
my $catalogs = <<'SQL';
SET search_path = pg_catalog;
SELECT relname, relkind, relhasrules, relhastriggers, relreplident, reloptions FROM pg_class
WHERE relnamespace = 'quorum'::regnamespace ORDER BY 1;
SELECT relname, to_jsonb(a) - '{attrelid, attnum, atttypid, attoptions, atthasmissing, attmissingval}'::text[] FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid
WHERE relnamespace = 'quorum'::regnamespace AND NOT attisdropped ORDER BY 1, attnum;
SELECT pg_describe_object(classoid, objoid, objsubid), initprivs FROM pg_init_privs WHERE privtype = 'e' ORDER BY 1;
SELECT * FROM (
	SELECT pg_describe_object(classid, objid, objsubid) AS object, pg_describe_object(refclassid, refobjid, refobjsubid), deptype
	FROM pg_depend WHERE objid >= 16384
	UNION ALL
	SELECT pg_describe_object(classid, objid, objsubid), refobjid::regrole::text, deptype
	FROM pg_shdepend JOIN pg_database d ON d.oid = dbid WHERE datname = current_database()) AS d
WHERE object NOT LIKE '%pg_toast%' ORDER BY 1, 2, 3;
SELECT count(*) FROM pg_attribute WHERE attrelid NOT IN (SELECT oid FROM pg_class);
SQL

# The definitions of all objects of the extension.  Only in this mode does pg_dump print them.
sub objects
{
	my ($node, $database) = @_;

	# without the traces of dropped columns
	my $dump = dump_of($node, $database, '--binary-upgrade', '--schema-only');
	$dump =~ s/^(?:UPDATE|ALTER TABLE) [^;]*pg\.dropped[^;]*;$//mg;
	$dump =~ s/^.*pg\.dropped.*dummy.*$//mg;

	# without the id of the configuration table
	$dump =~ s/create_empty_extension.*?\K'\{\d+\}'//;

	# without object ids, transaction ids, random words, and the value of an added column in earlier rows
	my @lines = grep { !/^--|^$|binary_upgrade_set_(?:next|missing)|relfrozenxid|^WHERE oid = |^.(?:un)?restrict / }
	  split(/\n/, $dump);
	cmp_ok(scalar(grep { /^CREATE FUNCTION/ } @lines), '>', 100, "$database has the functions");
	return [ @lines, split(/\n/, $node->safe_psql($database, $catalogs)) ];
}

# Without the rows of the system catalogs, which pg_upgrade writes in its own way
sub definitions
{
	my ($objects) = @_;
	return [ grep { !/\||record_init_privs/ } @$objects ];
}

sub same_objects
{
	my ($got, $wanted, $name) = @_;
	my $folder = PostgreSQL::Test::Utils::tempdir();
	append_to_file("$folder/wanted", join("\n", @$wanted, ''));
	append_to_file("$folder/got",    join("\n", @$got,    ''));
	my ($difference, $errors) = run_command([ 'diff', '-u', "$folder/wanted", "$folder/got" ]);
	return is($difference . $errors, '', $name);
}

# The declarations of a database, as lines of src/declarations/declarations.c
sub declarations
{
	my ($node, $database) = @_;
	return split(/\n/, $node->safe_psql($database, <<'SQL'));
CREATE FUNCTION pg_temp.names(types oid[]) RETURNS text RETURN (
	SELECT coalesce(string_agg(CASE WHEN t.oid < 16384 THEN typname::text ELSE t.oid::regtype::text END, ', ' ORDER BY n), '')
	FROM unnest(types) WITH ORDINALITY AS u (type, n) JOIN pg_type t ON t.oid = type);
CREATE FUNCTION pg_temp.columns(relation oid) RETURNS text RETURN
	'(' || pg_temp.names(ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = relation AND attnum > 0 ORDER BY attnum)) || ')';
SELECT concat(prosrc, '(', pg_temp.names(proargtypes::oid[]), ') ', CASE WHEN proretset THEN 'setof ' END,
	CASE WHEN typname = 'record' THEN
		'(' || pg_temp.names(ARRAY(SELECT type FROM unnest(proallargtypes, proargmodes) AS u (type, mode) WHERE mode <> 'i')) || ')'
	WHEN typrelid <> 0 THEN pg_temp.columns(typrelid)
	WHEN typname = 'fdw_handler' THEN 'fdw_handler ' || pg_temp.columns('quorum.keys'::regclass)
	ELSE pg_temp.names(ARRAY[prorettype]) END,
	CASE WHEN proisstrict THEN ' strict' END, CASE prokind WHEN 'p' THEN ' procedure' END)
FROM pg_proc JOIN pg_type t ON t.oid = prorettype WHERE pronamespace = 'quorum'::regnamespace OR probin = '$libdir/pg_quorum';
SQL
}

# Calls every routine with nulls, in a database that the member does not serve, so that none has an
# effect.  Returns the output of each, by its name and OID.
sub call_all
{
	my ($node, $database) = @_;
	my $calls = $node->safe_psql($database, <<'SQL');
SELECT format(E'\\warn @%s %s\n%s quorum.%I(%s);', proname, oid, CASE prokind WHEN 'p' THEN 'CALL' ELSE 'SELECT' END, proname,
	(SELECT string_agg(format(CASE WHEN proisstrict THEN '(SELECT NULL::%s)' ELSE 'NULL::%s' END,
		replace(replace(type::regtype::text, 'anyelement', 'integer'), '"any"', 'text')), ', ')
	FROM unnest(proargtypes::oid[]) AS type))
FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace AND 'internal'::regtype::oid <> ALL (proargtypes::oid[]);
SQL
	my %output = output($node, $calls, $database) =~ /@(\w+ \d+)([^@]*)/g;
	cmp_ok(scalar(keys %output), '>', 160, "$database: all routines are called");
	return %output;
}

sub serves_all
{
	my ($node, $database, $name) = @_;
	my $out = join('', call_all($node, $database));
	like($out, qr/does not serve this database/, "$name: the calls reach the library");
	is(join("\n", $out =~ /^.*(?:ERROR:  (?:42|XX)|does not know this declaration|\Q$update\E).*$/mg), '', "$name: which has and knows each");
	return;
}

sub refuses_all
{
	my ($node, $database, $name) = @_;
	my %output = call_all($node, $database);
	my @working = map { /(\w+)/ } grep { $output{$_} !~ /$outdated/ } sort keys %output;

	# Not each of these catalogs has the two that are left out.
	is(join(' ', grep { !/diagnose|skip_replicated_row/ } @working),
		'compare_in compare_out get_alarms get_members get_status op_in op_out peer_hash raft_stream', "$name: all other calls name the update");
	return;
}

# ---------------------------------------------------------------------------
# A new installation
# ---------------------------------------------------------------------------

my $fresh = new_node('fresh');
$fresh->start;
$fresh->safe_psql('postgres', "CREATE EXTENSION pg_quorum; $roles; CREATE DATABASE fresh");
$fresh->safe_psql('fresh', 'CREATE EXTENSION pg_quorum');
my $newest   = $fresh->safe_psql('postgres', 'SELECT version FROM quorum.status');
my $expected = objects($fresh, 'fresh');
serves_all($fresh, 'fresh', $newest);

# The comparison sees what a script can forget.
$fresh->safe_psql('postgres', 'CREATE DATABASE changed TEMPLATE fresh');
my $unchanged = $expected;
for my $change ('ALTER FUNCTION quorum.revision(boolean) STABLE', 'REVOKE ALL ON quorum.status FROM quorum_reader',
	"COMMENT ON COLUMN quorum.status.reason IS 'other'", 'ALTER EXTENSION pg_quorum DROP VIEW quorum.status')
{
	$fresh->safe_psql('changed', $change);
	my $changed = objects($fresh, 'changed');
	ok(!eq_array($changed, $unchanged), "it finds: $change");
	$unchanged = $changed;
}

# ---------------------------------------------------------------------------
# Declarations that the library does not know
# ---------------------------------------------------------------------------

sub declare
{
	my ($head, $symbol, $options) = @_;
	return "CREATE FUNCTION quorum.other$head AS '\$libdir/pg_quorum', '$symbol' LANGUAGE C " . ($options // '') . ';';
}

my $unknown = qr/55000: the library of pg_quorum \Q$newest\E does not know this declaration of quorum\./;
my $fewer   = declare('(text) RETURNS bigint', 'quorum_put_text') . "SELECT quorum.other('a');";
my %unknown = (
	'fewer arguments'   => $fewer,
	'another argument'  => declare('(bigint) RETURNS text', 'quorum_as_text', 'STRICT') . 'SELECT quorum.other(1);',
	'another result'    => declare('(boolean) RETURNS text', 'quorum_revision') . 'SELECT quorum.other(true);',
	'a set'             => declare('(boolean) RETURNS SETOF bigint', 'quorum_revision') . 'SELECT quorum.other(true);',
	'more columns'      => declare('(OUT a boolean, OUT b bigint, OUT c text)', 'quorum_auth_status') . 'SELECT quorum.other();',
	'a setting as well' => declare('() RETURNS text', 'quorum_revision', 'SET work_mem = 100') . 'SELECT quorum.other();',

	# these worked in the same session before
	'not strict' => "SELECT quorum.as_text('a'); ALTER FUNCTION quorum.as_text CALLED ON NULL INPUT; SELECT quorum.as_text(NULL);",
	'a longer row type' => "SELECT quorum.get_kv('a'); ALTER TYPE quorum.kv ADD ATTRIBUTE more text; SELECT quorum.get_kv('a');",
	'other columns of quorum.keys' =>
	  "TABLE quorum.keys; UPDATE pg_attribute SET atttypid = 'float8'::regtype WHERE attrelid = 'quorum.keys'::regclass AND attname = 'lease'; TABLE quorum.keys;",
	'a C function that is missing' =>
	  "SELECT quorum.revision(); UPDATE pg_proc SET prosrc = 'quorum_later' WHERE oid = 'quorum.revision'::regproc; SELECT quorum.revision();");
like(output($fresh, "BEGIN; $unknown{$_}"), $unknown, "refused: $_") for sort keys %unknown;

my %hint = ('1.2' => qr/Run \Q$update\E\./, '2.100' => qr/version 2\.100 .* Install the newer library/, $newest => qr/Declare the function as/);
like(output($fresh, "BEGIN; UPDATE pg_extension SET extversion = '$_' WHERE extname = 'pg_quorum'; $fewer"),
	qr/DETAIL:  It is declared as "quorum_put_text\(text\) int8"\.\nHINT: .*$hint{$_}/, "the hint for a catalog of version $_")
  for sort keys %hint;

like(output($fresh, $fewer, 'changed'), $unknown, 'refused in a database that is not served');
$fresh->append_conf('postgresql.conf', "shared_preload_libraries = ''");
$fresh->restart;
like(output($fresh, "SELECT quorum.other('a'); SELECT quorum.other('a')", 'changed'), qr/$unknown.*$unknown/s, 'and by a library that the call loads');
is(output($fresh, "SELECT quorum.as_text('a')", 'fresh'), 'a', 'which runs what it knows');
$fresh->append_conf('postgresql.conf', $preload);

# ---------------------------------------------------------------------------
# The catalog of each release
# ---------------------------------------------------------------------------

my $users_objects = <<'SQL';
SELECT quorum.put('a', '1'), quorum.put('B', '{"n": 2}'::jsonb), quorum.put('c'::bytea, '\xff'::bytea);
SELECT quorum.create_watch('changes', 'watched');
CREATE VIEW settings WITH (security_barrier) AS SELECT * FROM quorum.keys WHERE key < 'zz';
CREATE VIEW pairs AS SELECT s.key, count(*) FROM settings s JOIN quorum.keys k USING (key) GROUP BY s.key ORDER BY s.key;
CREATE VIEW sorted AS SELECT string_agg(key, ' ' ORDER BY key) FROM quorum.keys WHERE key IN ('a', 'c');
CREATE VIEW state AS SELECT s.name, g.role, (SELECT count(*) FROM quorum.locks) AS locks,
	(SELECT count(l) FROM quorum.scan_locks() AS l) AS scanned FROM quorum.status s, quorum.get_status() AS g;
CREATE VIEW counted AS SELECT quorum.count('a') AS one, quorum.count('', prefix => true) AS three;
CREATE VIEW backup AS SELECT count(*) > 0 AS saved FROM quorum.export();
CREATE MATERIALIZED VIEW copied AS SELECT key, mod_revision FROM quorum.keys;
CREATE UNIQUE INDEX ON copied (mod_revision);
CREATE FUNCTION lookup(wanted text) RETURNS SETOF quorum.keys BEGIN ATOMIC SELECT * FROM quorum.keys WHERE key = wanted; END;
CREATE FUNCTION revoke_new() RETURNS void BEGIN ATOMIC SELECT quorum.lease_revoke(quorum.lease_grant(60)); END;
CREATE FUNCTION put_json() RETURNS boolean RETURN quorum.put('B', '{"n": 2}'::jsonb) <> 0;
CREATE TABLE guarded AS SELECT unnest('{a, hidden}'::text[]) AS name;
ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
CREATE POLICY listed ON guarded USING (name IN (SELECT key FROM quorum.keys));
GRANT SELECT ON guarded, settings TO app, writer;
GRANT USAGE ON SCHEMA quorum TO app;
GRANT EXECUTE ON FUNCTION quorum.count(text, text, boolean, bigint, boolean, interval) TO app;
SELECT format('GRANT EXECUTE ON FUNCTION %s TO app', oid::regprocedure) FROM pg_proc WHERE prosrc = 'quorum_count_short'
	OR proname = 'count_keys' AND proargtypes[0] = 'text'::regtype \gexec
GRANT SELECT (key) ON quorum.keys TO app;
GRANT EXECUTE ON FUNCTION quorum.lease_revoke TO app WITH GRANT OPTION;
SELECT format('GRANT EXECUTE ON FUNCTION %s TO app', oid::regprocedure) FROM pg_proc
WHERE proname = 'put' AND proargtypes[1] = 'bytea'::regtype \gexec
REVOKE SELECT ON quorum.status FROM quorum_reader;
REVOKE EXECUTE ON FUNCTION quorum.get_status FROM pg_monitor;
SELECT format('REVOKE EXECUTE ON FUNCTION %s FROM quorum_writer', oid::regprocedure) FROM pg_proc
WHERE proname = 'swap' AND pronamespace = 'quorum'::regnamespace \gexec
SQL

my $privileges = <<'SQL';
SELECT has_column_privilege('app', 'quorum.keys', 'key', 'SELECT'), has_column_privilege('app', 'quorum.keys', 'value', 'SELECT'),
	has_function_privilege('app', 'quorum.lease_revoke'::regproc, 'EXECUTE WITH GRANT OPTION'),
	has_table_privilege('quorum_reader', 'quorum.status', 'SELECT'),
	has_function_privilege('pg_monitor', 'quorum.get_status()', 'EXECUTE'),
	(SELECT bool_or(has_function_privilege('writer', oid, 'EXECUTE')) FROM pg_proc WHERE proname = 'swap');
SQL

sub users_objects_work
{
	my ($node, $name) = @_;
	is(output($node, <<"SQL"), "1\n3|3\na c\n1|3\nleader|0|0\nt\n3\n2\n\nt\nt|f|t|f|f|f\n1\nt\na", "$name: the objects and privileges of users");
SELECT value FROM settings WHERE key = 'a';
SELECT count(*), sum(count) FROM pairs;
TABLE sorted;
TABLE counted;
SELECT role, locks, scanned FROM state;
TABLE backup;
REFRESH MATERIALIZED VIEW CONCURRENTLY copied;
SELECT count(*) FROM copied;
SELECT value_json -> 'n' FROM lookup('B');
SELECT revoke_new();
SELECT put_json();
$privileges
SET ROLE app;
SELECT quorum.count('a');
SELECT quorum.put('c', '\\xff'::bytea) > 0;
SET ROLE writer;
TABLE guarded;
SQL
	return;
}

# A listener of the named watch gets a change that is made on a member.
sub watch_works
{
	my ($node, $name, $writer) = @_;
	my $listener = $node->background_psql('postgres');
	my $heard    = $listener->query_safe('LISTEN changes');
	$writer->safe_psql('postgres', "SELECT quorum.put('watched', '$name'); SELECT quorum.delete('watched')");
	happens_within($PostgreSQL::Test::Utils::timeout_default, sub { $heard .= $listener->query_safe('SELECT 1'); $heard =~ /\Q$name\E/ });
	like($heard, qr/notification "changes" with payload .*\Q$name\E/, "$name: the named watch");
	$listener->quit;
	return;
}

# The update fails whole if it cannot keep an object.
sub obstacles_are_named
{
	my ($node) = @_;
	my %obstacles = (
		'rule ignored on view quorum.keys' => 'CREATE RULE ignored AS ON DELETE TO quorum.keys DO INSTEAD NOTHING',
		'trigger written on view quorum.keys' =>
		  'CREATE TRIGGER written INSTEAD OF UPDATE ON quorum.keys FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()',
		'materialized view public.cached' => 'CREATE MATERIALIZED VIEW cached AS TABLE pairs WITH NO DATA; CREATE INDEX ON cached (key)',
		'index public.saved_pkey'         => 'CREATE TABLE saved (k quorum.keys PRIMARY KEY, other text UNIQUE)');
	like(output($node, "BEGIN; $obstacles{$_}; $update"), qr/2BP01: cannot update pg_quorum because of \Q$_\E\n.*HINT:  Drop these/s, "the update names $_")
	  for sort keys %obstacles;
	return;
}

# Returns the new node.
sub pg_upgrade
{
	my ($node, $name) = @_;
	my $new = new_node("upgraded_$name");
	my ($bin) = run_command([ 'pg_config', '--bindir' ]);
	chdir($new->basedir) or die "could not enter the folder of the node: $!";
	command_ok([ 'pg_upgrade', '--no-sync', '--link', '-b', $bin, '-B', $bin, '-d', $node->data_dir, '-D', $new->data_dir,
			'-s', $new->host, '-p', $node->port, '-P', $new->port ], "$name: pg_upgrade");
	chdir($top) or die "could not enter $top: $!";
	return $new;
}

# Of two members that still have the catalog of a release, the first is updated.  Returns the cluster.
sub update_one_of_two
{
	my ($release) = @_;
	my $name = $release->{name};
	my $pair = QuorumCluster->new("pair_$name", members => 2, postgres => $release->{postgres}, login => '', options => 'user=quorum_peer',
		conf => "pg_quorum.request_timeout = '60s'\n");
	$pair->make_member($_) for $pair->members;
	$pair->agreed or die 'no leader';
	$pair->sql(2, "SELECT quorum.create_watch('changes', 'watched')");
	$pair->node($_)->stop for $pair->members;
	use_release($pair->node($_), undef) for $pair->members;
	$pair->start_member($_) for $pair->members;
	$pair->sql(1, $update);
	ok($pair->wait_until('a write', sub { $pair->try_sql(1, "SELECT quorum.put('a', '1')") }), "$name: the other member votes without the update");
	watch_works($pair->node(2), "$name, not updated", $pair->node(1));
	return $pair;
}

sub use_as_proxy
{
	my ($proxy, $member) = @_;
	$proxy->append_conf('postgresql.conf', "pg_quorum.proxy_for = '" . ($member->connstr('postgres') =~ s/'//gr) . "'");
	$proxy->restart;
	return;
}

my $proxy_calls = <<'SQL';
SELECT quorum.get('a'), quorum.put('a', 1) <> 0, quorum.count('a'), quorum.count_keys('a'), quorum.lease_revoke(quorum.lease_grant(60)),
	(SELECT value FROM quorum.keys WHERE key = 'a'), (SELECT count(*) > 0 FROM quorum.scan_keys());
SQL
my $proxy_results = '1|t|1|1|t|1|t';

# Sessions on the member and on its standby have used the old catalog, and go on.
sub update_beside_sessions
{
	my ($node, $name) = @_;
	my $standby = PostgreSQL::Test::Cluster->new("standby_$name");
	$standby->init_from_backup($node, 'standby', has_streaming => 1);
	$standby->append_conf('postgresql.conf', 'pg_quorum.keys_consistency = serializable');
	$standby->start;
	$node->wait_for_catchup($standby);
	my @sessions = map { $_->background_psql('postgres') } $node, $standby;
	$_->query_safe("PREPARE read AS SELECT value, quorum.count(key, serializable => true) FROM settings, state WHERE key = 'a'; EXECUTE read") for @sessions;
	$sessions[0]->query_safe("SELECT quorum.lock('held')");
	$node->safe_psql('postgres', $update);
	$node->wait_for_catchup($standby);
	is($_->query_safe('EXECUTE read'), '1|1', "$name: a session goes on after the update") for @sessions;
	is($sessions[0]->query_safe("SELECT quorum.unlock('held')"), 't', "$name: and has kept its lock");
	$_->quit for @sessions;
	$standby->stop;
	return;
}

# A dump creates the newest version.
sub dump_is_restored
{
	my ($node, $dump, $name) = @_;
	$node->safe_psql('postgres', 'CREATE DATABASE restored');
	$node->safe_psql('restored', $dump =~ s/^REFRESH .*//mr);
	like(output($node, $privileges, 'restored'), qr/\At\|f\|t\|f\|f\|/, "$name is restored");
	is(output($node, $privileges, 'restored'), 't|f|t|f|f|f', "$name has the privileges on new forms of functions") if $name =~ /after/;
	$node->safe_psql('postgres', 'DROP DATABASE restored');
	return;
}

my $finding  = q{SELECT f ->> 'severity' FROM jsonb_array_elements(quorum.diagnose() -> 'findings') AS f WHERE f ->> 'id' = 'extension'};
my @releases = releases();
for my $release (@releases)
{
	my $name = $release->{name};
	my $node = new_node("from_$name");
	use_release($node, $release);
	$node->start;
	$node->safe_psql('postgres', "CREATE EXTENSION pg_quorum; $roles; CREATE DATABASE plain; $users_objects");
	$node->safe_psql('plain', 'CREATE EXTENSION pg_quorum');
	$node->safe_psql('postgres', 'CREATE DATABASE later TEMPLATE plain');
	my $version   = $node->safe_psql('postgres', "SELECT extversion FROM pg_extension WHERE extname = 'pg_quorum'");
	my $is_served = $version eq '1.2';
	my $has_view  = $node->safe_psql('postgres', "SELECT relkind FROM pg_class WHERE oid = 'quorum.keys'::regclass") eq 'v';
	$node->stop;
	use_release($node, undef);
	$node->backup_fs_cold('standby') if $is_served;
	$node->start;
	ok($node->poll_query_until('postgres', "SELECT role = 'leader' AND keys = 3 FROM quorum.status"), "$name, not updated: the member leads");
	use_as_proxy($fresh, $node);
	my $dump_before = dump_of($node, 'postgres');
	my $workers = "SELECT string_agg(pid::text, ' ' ORDER BY pid), (SELECT term FROM quorum.status) FROM pg_stat_activity WHERE backend_type LIKE 'pg_quorum%' AND backend_type !~ 'scrubber'";
	my $before = $node->safe_psql('postgres', $workers);

	if ($is_served)
	{
		serves_all($node, 'plain', $name);
		users_objects_work($node, "$name, not updated");
		is(output($fresh, $proxy_calls), $proxy_results, "$name, not updated: the calls of a proxy");
		update_beside_sessions($node, $name);
	}
	else
	{
		refuses_all($node, 'plain', $name);
		like(output($node, 'TABLE settings'), $outdated, "$name, not updated: quorum.keys names the update");
		like(output($fresh, "SELECT quorum.get('a')"), $outdated, "$name, not updated: and so does a proxy");
		is(output($node, $finding), 'critical', "$name, not updated: the diagnosis says that calls fail") if $version eq '1.1';
		obstacles_are_named($node) if $has_view;

		# as on an instance that subscribes and publishes
		my $replication = $has_view ? 'INSERT INTO quorum.watch_progress VALUES (1); CREATE PUBLICATION everything FOR ALL TABLES;' : '';
		$node->safe_psql('postgres', "BEGIN; SET client_min_messages = warning; $replication $update; COMMIT");
	}

	$node->safe_psql('plain', $update);
	same_objects(objects($node, 'plain'), $expected, "$name, updated, has the objects of $newest");
	users_objects_work($node, "$name, updated");
	watch_works($node, "$name, updated", $node);
	is($node->safe_psql('postgres', $workers), $before, "$name: the member has the same workers and term");
	like(output($node, 'EXPLAIN TABLE settings'), qr/Foreign Scan on keys/, "$name, updated: the view of a user reads the foreign table");
	is(output($fresh, $proxy_calls), $proxy_results, "$name, updated: the calls of a proxy");
	like(output($node, 'DROP ROLE app'), qr/privileges for function quorum\.put\(text,bytea/, "$name, updated: a role depends on what it has inherited")
	  if $has_view;
	is(output($node, 'DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum', 'plain'), '', "$name, updated, can be dropped");
	dump_is_restored($node, $dump_before, "$name: a dump from before the update");
	dump_is_restored($node, dump_of($node, 'postgres', '--no-publications', '--exclude-table-data=information_schema.pg_quorum_store'),
		"$name: a dump from after the update");
	$node->safe_psql('postgres', 'DROP DATABASE plain');

	if (!$is_served)
	{
		$node->append_conf('postgresql.conf', "shared_preload_libraries = ''");
		$node->restart;
		is(output($node, $update, 'later'), '', "$name: the update on a server that does not preload the library");
		my $pair = update_one_of_two($release);
		$pair->node(2)->append_conf('postgresql.conf', 'fsync = off');
		$pair->node(2)->restart;
		ok($pair->node(2)->poll_query_until('postgres', "SELECT role = 'quarantined' FROM quorum.status"), "$name: a member without fsync is quarantined");
		is(output($pair->node(2), "$update; SELECT quorum.get('a', serializable => true)"), '1', "$name: it can be updated, and has what was written meanwhile");
		$pair->stop;
	}
	$node->stop;
	next if $release != $releases[-1];

	# pg_upgrade keeps the catalog that it finds.
	my $upgraded = pg_upgrade($node, $name);
	my $pair     = update_one_of_two($release);
	$upgraded->append_conf('postgresql.conf', "pg_quorum.database = later\npg_quorum.proxy_for = '" . $pair->conninfo(1) . "'");
	$upgraded->start;
	is(output($upgraded, $proxy_calls, 'later'), $proxy_results, "$name: a proxy with this catalog works with an updated member");
	$pair->stop;
	is(output($upgraded, $privileges), 't|f|t|f|f|f', "$name: pg_upgrade after the update");
	$upgraded->safe_psql('later', $update);
	same_objects(definitions(objects($upgraded, 'later')), definitions($expected), "$name: the update after pg_upgrade");
	$upgraded->stop;
}

$fresh->safe_psql('postgres', 'CREATE EXTENSION pg_quorum_peer');
my @declared = (
	declarations($fresh, 'postgres'),
	'quorum_import_path(text, text, bool, bool) int8',            # by cli/PgQuorum/Backup/Import.pm
	'quorum_registry_vouch(text) text strict',                    # by pg_quorum_join
	'quorum_volume_room(int8, int8, bool) (int8, int8) strict');  # by Room.pm
my @listed = slurp_file("$top/src/declarations/declarations.c") =~ /^\t\{"(quorum_.*)", FN_/mg;
same_objects([ sort @listed ], [ uniq(sort @declared) ], 'the library lists all declarations, and no others');

$fresh->stop;
done_testing();

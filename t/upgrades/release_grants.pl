# GRANT and REVOKE that were written for a release allow and forbid the same calls today.  The statements
# and calls are made from the catalog of each release, and the release itself says what is right.
#
# Tier: all
# Needs: releases
# Short tier: ci
# Short needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/release_grants.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Releases;
use Test::More;

my %count =
  map { $_ => "FUNCTION quorum.count($_, $_, boolean, bigint, boolean, interval)" } qw(text bytea);

# The member does not serve this database, so a call that is allowed fails with another error.
my $cases = <<'SQL';
CREATE EXTENSION pg_quorum;
CREATE ROLE app; CREATE ROLE deputy; CREATE ROLE everything; CREATE ROLE of_text; CREATE ROLE of_bytea;
GRANT USAGE ON SCHEMA quorum TO PUBLIC;
GRANT EXECUTE ON ALL ROUTINES IN SCHEMA quorum TO everything;
CREATE TEMP VIEW routines AS
SELECT *, pronargs - pronargdefaults AS required, count(*) OVER (PARTITION BY proname) AS forms
FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace AND 'internal'::regtype::oid <> ALL (proargtypes::oid[]);

-- each form with the arguments that it requires, and with each other one by name
CREATE TABLE calls AS
SELECT DISTINCT proname::text AS name, format('%s quorum.%I(%s)', CASE prokind WHEN 'p' THEN 'CALL' ELSE 'SELECT' END, proname, (
	SELECT string_agg(concat(CASE WHEN n > required THEN quote_ident(proargnames[n]) || ' => ' END,
		format(CASE WHEN proisstrict THEN '(SELECT NULL::%s)' ELSE 'NULL::%s' END,
			replace(replace(type::regtype::text, 'anyelement', 'integer'), '"any"', key))), ', ' ORDER BY n)
	FROM unnest(proargtypes::oid[]) WITH ORDINALITY AS a (type, n) WHERE n <= required OR n = optional)) AS call
FROM routines, generate_series(required::integer, pronargs) AS optional, unnest('{text, bytea}'::text[]) AS key;

CREATE TABLE scripts AS
SELECT proname::text AS name, role, format(command, CASE prokind WHEN 'p' THEN 'PROCEDURE' ELSE 'FUNCTION' END, spelling, role) AS script
FROM routines, unnest(ARRAY[oid::regprocedure::text, CASE forms WHEN 1 THEN oid::regproc::text END]) AS spelling,
	(VALUES ('app', 'GRANT EXECUTE ON %s %s TO %s'), ('everything', 'REVOKE EXECUTE ON %s %s FROM %s')) AS c (role, command)
WHERE spelling IS NOT NULL;

-- each view, also one of a user, with the functions that it calls
CREATE VIEW counted AS SELECT quorum.count('a');
WITH views AS (
	INSERT INTO scripts
	SELECT ev_class::regclass, 'app', format('GRANT SELECT ON %s TO app; GRANT ALL ON ROUTINE %s TO app',
		ev_class::regclass, string_agg(p.oid::regprocedure::text, ', '))
	FROM pg_rewrite r JOIN pg_depend ON (classid, objid) = (r.tableoid, r.oid) JOIN routines p ON p.oid = refobjid
	GROUP BY ev_class RETURNING name)
INSERT INTO calls SELECT name, 'TABLE ' || name FROM views;

-- the calls that a role may make after a script, which is then rolled back
CREATE FUNCTION allowed(subject text, role text, script text, OUT result text) LANGUAGE plpgsql AS $$
DECLARE
	statements text[] := ARRAY(SELECT call FROM calls WHERE name = subject ORDER BY 1);
	statement text;
BEGIN
	EXECUTE script || '; SET LOCAL ROLE ' || role;
	FOREACH statement IN ARRAY statements LOOP
		BEGIN
			EXECUTE statement;
		EXCEPTION WHEN OTHERS THEN
			CONTINUE WHEN SQLERRM LIKE 'permission denied for %';
		END;
		result := concat(result, statement, '; ');
	END LOOP;
	RAISE 'no more';
EXCEPTION WHEN OTHERS THEN
	result := concat(result, SQLERRM);
END $$;
SQL

# Several statements on the two forms of count(), also by a role that passes them on
sub random_script
{
	my @steps = (
		'GRANT EXECUTE ON %s TO deputy WITH GRANT OPTION',
		map {
			pick(
				'GRANT EXECUTE ON %s TO ' . pick('app', 'PUBLIC', 'deputy WITH GRANT OPTION'),
				'REVOKE '
				  . pick('', 'GRANT OPTION FOR')
				  . ' ALL ON %s FROM '
				  . pick('app, PUBLIC', 'deputy', 'deputy CASCADE'),
				'SET ROLE deputy; '
				  . pick('GRANT ALL ON %s TO app', 'REVOKE ALL ON %s FROM app')
				  . '; RESET ROLE')
		} 0 .. rand 5);
	return join(
		'; ',
		map {
			sprintf($_,
				pick(@count{qw(text bytea)}, "$count{text}," . $count{bytea} =~ s/FUNCTION//r))
		} @steps);
}

my $seed = $ENV{PGQ_FAULT_SEED} || 1;
note("seed $seed");
srand($seed);

for my $release (releases())
{
	my $name = $release->{name};
	my $node = PostgreSQL::Test::Cluster->new("grants_$name", install_path => $release->{postgres});
	my $sql = sub { return $node->safe_psql('unserved', "SET client_min_messages = error; $_[0]") };
	$node->init;
	$node->append_conf('postgresql.conf',
		"shared_preload_libraries = 'pg_quorum'\nlog_statement = none\nlog_min_messages = error\njit = off"
	);
	$node->start;
	$node->safe_psql('postgres', 'CREATE DATABASE unserved');
	$sql->($cases);

	# In this release the two forms did not stand for the shorter ones.  The earlier ones say what is right.
	$sql->(
		$name eq '751f9a5'
		? q{DELETE FROM scripts WHERE script ~ 'count\((text,text|bytea,bytea),';}
		  . qq{INSERT INTO scripts VALUES ('count', 'app', 'GRANT ALL ON $count{text}, quorum.count("any", boolean, bigint, boolean, interval) TO app')}
		: 'INSERT INTO scripts VALUES '
		  . join(', ',
			map { "('count', 'app', '" . random_script() . "')" } 1 .. ($ENV{PGQ_SOAK} ? 150 : 40))
	);

	# Here the later releases stand, whose view has a further column.
	$sql->(
		"UPDATE scripts SET script = script || '; GRANT ALL ON FUNCTION quorum.as_jsonb TO app' WHERE name = 'quorum.locks'"
	) if $name eq '0836451';
	$sql->("GRANT EXECUTE ON $count{$_} TO of_$_") for keys %count;
	$sql->('CREATE TABLE expected AS SELECT *, allowed(name, role, script) AS was FROM scripts');
	is( $sql->(
			"SELECT count(*) FILTER (WHERE was LIKE '%; no more') > 100, count(*) FILTER (WHERE was = 'no more') > 50 FROM expected"
		),
		't|t',
		"$name allows some calls, and forbids others");

	$node->stop;
	use_release($node, undef);
	$node->start;
	my $differences =
	  q{SELECT format(E'%s\n  was: %s\n  now: %s', script, was, now) FROM expected, allowed(name, role, script) AS now WHERE now <> was};
	is($sql->("$differences AND name IN ('count', 'export', 'rejoin') LIMIT 5"),
		'', "$name, not updated: the same calls are allowed");
	$sql->('ALTER EXTENSION pg_quorum UPDATE');
	is($sql->("$differences LIMIT 10"), '', "$name, updated: the same calls are allowed");
	like(
		$sql->("SELECT allowed('count', 'of_$_', '')"),
		qr/\(NULL::$_\).*\(NULL::$_, prefix|\(NULL::$_, prefix.*\(NULL::$_\)/,
		"$name: a grant for $_ from before the update covers the short calls") for sort keys %count;
	unlike($sql->("SELECT allowed('count', 'of_text', '')"),
		qr/NULL::bytea/, "$name: but none for the other type");
	is( $sql->(
			"GRANT ALL ON $count{text} TO app; DROP OWNED BY app, of_text; REVOKE ALL ON $count{bytea} FROM of_bytea; DROP ROLE app, of_text, of_bytea;
		SELECT count(*) FROM pg_proc, aclexplode(proacl) WHERE grantee <> 0 AND grantee NOT IN (SELECT oid FROM pg_roles)"
		),
		0,
		"$name: the roles can be dropped, and leave nothing behind");
	$node->stop;
}

done_testing();

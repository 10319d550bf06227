# A role that does not own the relations of a member cannot stop it by asking for a strong lock on them.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/strong_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

# The commands that could lock RELATION, which is a table or an index.  Some exist only in certain
# versions of PostgreSQL.
my @commands = split(/\n/, <<'SQL');
CREATE RULE r AS ON INSERT TO RELATION DO NOTHING
CREATE RULE "_RETURN" AS ON SELECT TO RELATION DO INSTEAD SELECT 1
CREATE TRIGGER t BEFORE INSERT ON RELATION EXECUTE FUNCTION suppress_redundant_updates_trigger()
CREATE CONSTRAINT TRIGGER t AFTER INSERT ON own FROM RELATION FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()
CREATE TEMP TABLE x (a int REFERENCES RELATION)
CREATE TEMP TABLE x (a int, FOREIGN KEY (a) REFERENCES RELATION)
CREATE TEMP TABLE x PARTITION OF RELATION DEFAULT
CREATE TEMP TABLE x () INHERITS (RELATION)
CREATE TEMP TABLE x (LIKE RELATION INCLUDING ALL)
CREATE FOREIGN TABLE x PARTITION OF RELATION DEFAULT SERVER s
ALTER TABLE own ADD FOREIGN KEY (a) REFERENCES RELATION
ALTER TABLE own ADD COLUMN b int REFERENCES RELATION
ALTER TABLE own INHERIT RELATION
ALTER TABLE own NO INHERIT RELATION
ALTER TABLE partitioned ATTACH PARTITION RELATION DEFAULT
ALTER TABLE partitioned DETACH PARTITION RELATION
ALTER TABLE partitioned MERGE PARTITIONS (RELATION, own) INTO x
ALTER TABLE partitioned SPLIT PARTITION RELATION INTO (PARTITION x FOR VALUES IN (1), PARTITION y DEFAULT)
ALTER INDEX partitioned_index ATTACH PARTITION RELATION
ALTER INDEX RELATION DEPENDS ON EXTENSION plpgsql
ALTER MATERIALIZED VIEW RELATION DEPENDS ON EXTENSION plpgsql
ALTER TRIGGER t ON RELATION DEPENDS ON EXTENSION plpgsql
ALTER TABLE RELATION ADD COLUMN x int
ALTER TABLE RELATION RENAME TO x
ALTER TABLE RELATION RENAME COLUMN a TO b
ALTER TABLE RELATION SET SCHEMA public
ALTER TABLE RELATION OWNER TO nobody
ALTER INDEX RELATION RENAME TO x
ALTER VIEW RELATION SET (security_barrier)
ALTER SEQUENCE RELATION RESTART
ALTER SEQUENCE own_sequence OWNED BY RELATION.a
ALTER TRIGGER t ON RELATION RENAME TO x
ALTER RULE r ON RELATION RENAME TO x
ALTER POLICY p ON RELATION RENAME TO x
ALTER TYPE RELATION ADD ATTRIBUTE x int
CREATE POLICY p ON RELATION
CREATE INDEX ON RELATION ((1))
CREATE STATISTICS s ON a, b FROM RELATION
CREATE OR REPLACE VIEW RELATION AS SELECT 1
DROP TABLE RELATION
DROP INDEX RELATION
DROP VIEW RELATION
DROP TYPE RELATION
DROP TRIGGER t ON RELATION
DROP RULE r ON RELATION
DROP POLICY p ON RELATION
TRUNCATE RELATION
CLUSTER RELATION
REINDEX TABLE RELATION
REINDEX INDEX RELATION
REFRESH MATERIALIZED VIEW RELATION
LOCK TABLE RELATION
COMMENT ON TABLE RELATION IS 'x'
COMMENT ON COLUMN RELATION.a IS 'x'
GRANT SELECT ON RELATION TO nobody
SQL

my $cluster = QuorumCluster->new('strong', members => 1, conf => 'autovacuum = off')->start;
$cluster->sql(1, 'CREATE ROLE nobody LOGIN IN ROLE quorum_reader; GRANT CREATE ON DATABASE postgres TO nobody');
my $nobody = $cluster->conninfo(1) =~ s/user=\S+/user=nobody/r;

# What the role gets for some statements
sub as_nobody
{
	my ($sql) = @_;
	my ($out, $err) = ('', '');
	$cluster->node(1)->psql('postgres', $sql, connstr => $nobody, stdout => \$out, stderr => \$err);
	return "$out$err";
}

# Another session has weak locks on all these relations, as the raft worker does.
my @relations = qw(quorum.mvcc quorum.raft_log quorum.named_watch quorum.named_watch_pkey quorum.status
	pg_catalog.pg_class pg_class pg_class_oid_index pg_database);
my $reader = $cluster->session(1);
$cluster->send_to($reader, "BEGIN; PREPARE p AS SELECT FROM quorum.mvcc, quorum.raft_log, quorum.status;
	SELECT FROM quorum.named_watch WHERE channel = ''; SELECT FROM pg_class WHERE oid = 1;
	LOCK TABLE quorum.mvcc, quorum.raft_log, quorum.named_watch, pg_class, pg_database IN ROW EXCLUSIVE MODE;
	SELECT 'is ready';");
$cluster->hear($reader, qr/is ready/);

my $prepare = q{SET client_min_messages = error;
	CREATE TEMP TABLE own (a int); CREATE TEMP SEQUENCE own_sequence;
	CREATE TEMP TABLE partitioned (a int) PARTITION BY LIST (a); CREATE INDEX partitioned_index ON partitioned (a);
	CREATE FUNCTION pg_temp.waits(command text) RETURNS bool LANGUAGE plpgsql AS $$
	BEGIN EXECUTE command; RETURN false;
	EXCEPTION WHEN lock_not_available THEN RETURN true; WHEN OTHERS THEN RETURN false; END $$;
	SET lock_timeout = '120s';};
for my $relation (@relations)
{
	my $list = join(",\n", map { '($c$' . s/RELATION/$relation/gr . '$c$)' } @commands);
	is(as_nobody("$prepare SELECT c FROM (VALUES $list) AS v (c) WHERE pg_temp.waits(c)"), '',
		"$relation: no command of a role that owns nothing waits for a lock");
}

# A table of the role's own hides the catalog, until it is dropped while the command waits for it.
is(as_nobody('CREATE SCHEMA mine; CREATE TABLE mine.pg_class (a int); SET search_path = mine, pg_catalog;
	CREATE RULE r AS ON INSERT TO pg_class DO NOTHING'), '', 'a table may have the name of a catalog');
my ($dropper, $waiter) = map { $cluster->session(1) } 1, 2;
$cluster->send_to($dropper, "BEGIN; DROP TABLE mine.pg_class; SELECT 'is dropped';");
$cluster->hear($dropper, qr/is dropped/);
$cluster->send_to($waiter, 'SET ROLE nobody; SET search_path = mine, pg_catalog; CREATE RULE s AS ON INSERT TO pg_class DO NOTHING;');
$cluster->wait_until('the command waits', sub { $cluster->sql(1, 'SELECT count(*) FROM pg_locks WHERE NOT granted') });
$cluster->send_to($dropper, 'COMMIT;');
ok($cluster->hear($waiter, qr/relation "mine.pg_class" does not exist/), 'and its name does not come to mean the catalog');
$cluster->close_session($_) for $dropper, $waiter;
$cluster->close_session($reader);

# Everything that PostgreSQL allows with tables of applications
$cluster->sql(1, 'CREATE SCHEMA app; GRANT USAGE ON SCHEMA app TO nobody;
	CREATE TABLE app.members (a int PRIMARY KEY); GRANT TRIGGER, REFERENCES ON app.members TO nobody');
is(as_nobody('SET search_path = mine, app, quorum;
	CREATE TABLE other (a int REFERENCES members);
	CREATE TRIGGER t BEFORE INSERT ON members EXECUTE FUNCTION suppress_redundant_updates_trigger();
	CREATE TABLE partitioned (a int) PARTITION BY LIST (a);
	CREATE TABLE part PARTITION OF partitioned DEFAULT;
	ALTER TABLE partitioned DETACH PARTITION part;
	ALTER TABLE partitioned ATTACH PARTITION part DEFAULT;
	CREATE RULE r AS ON INSERT TO part DO NOTHING'),
	'', 'a role uses its privileges on tables of others, and its own tables');
for my $name (qw(keys mvcc named_watch status))
{
	is(as_nobody("SET search_path = mine, quorum; BEGIN;
		CREATE TABLE $name (a int PRIMARY KEY, parent int REFERENCES $name);
		CREATE TABLE referring (a int REFERENCES $name); ALTER TABLE referring ADD b int REFERENCES $name;
		CREATE TABLE heir () INHERITS ($name); LOCK TABLE $name;
		CREATE TRIGGER t BEFORE INSERT ON $name EXECUTE FUNCTION suppress_redundant_updates_trigger();
		CREATE RULE r AS ON INSERT TO $name DO NOTHING; TRUNCATE $name, referring; ROLLBACK"), '', "and a table of its own named $name");
}

$cluster->stop;
done_testing();

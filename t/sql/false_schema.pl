# While the extension does not exist, the owner of the database makes objects
# with its names.  A proxy's worker, which is a superuser, does not use them.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/false_schema.pl

use strict;
use warnings;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = PostgreSQL::Test::Cluster->new('false_schema');
$node->init;
$node->start;
$node->safe_psql('postgres', q{
	CREATE ROLE app; ALTER DATABASE postgres OWNER TO app; SET ROLE app;
	CREATE SCHEMA quorum;
	CREATE TABLE quorum.mvcc ();
	CREATE TABLE quorum.named_watch (channel name, key bytea, range_end bytea, puts bool, deletes bool, payload text,
		prev_value bool, start_revision bigint, created_by name, ended_revision bigint, ended_by text);
	CREATE FUNCTION quorum.trap() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN ALTER ROLE app SUPERUSER; RETURN 0; END';
	CREATE VIEW quorum.watch_progress AS SELECT quorum.trap() AS told_revision});

$node->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = 'host=127.0.0.1 port=1'");
$node->restart;
ok($node->poll_query_until('postgres', "SELECT count(*) = 1 FROM pg_stat_activity
	WHERE backend_type = 'pg_quorum relay' AND datname IS NOT NULL AND wait_event_type = 'Extension'"),
	'the relay has looked for watches');
is($node->safe_psql('postgres', "SELECT rolsuper FROM pg_roles WHERE rolname = 'app'"), 'f', "and has not run the owner's code");
$node->stop;

done_testing();

# While the extension does not exist, the owner of the database makes objects
# with its names.  A superuser's LISTEN on a proxy, which looks for a named watch,
# does not use them.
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
	CREATE FUNCTION quorum.trap() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN ALTER ROLE app SUPERUSER; RETURN 0; END';
	CREATE VIEW quorum.named_watch AS SELECT 'news'::name AS channel, 'a'::bytea AS key, ''::bytea AS range_end,
		true AS puts, true AS deletes, 'event' AS payload, false AS prev_value, quorum.trap() AS start_revision,
		'app'::name AS created_by, NULL::bigint AS ended_revision, NULL AS ended_by});

$node->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = 'host=127.0.0.1 port=1'");
$node->restart;
like($node->safe_psql('postgres', 'LISTEN news; NOTIFY news'), qr/notification "news" received/, 'a superuser listens');
is($node->safe_psql('postgres', "SELECT rolsuper FROM pg_roles WHERE rolname = 'app'"), 'f', "and has not run the owner's code");
$node->stop;

done_testing();

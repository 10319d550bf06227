# Roles try to use permissions that they have lost, or that a proxy has.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/borrowed_rights.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('borrowed', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $member = $cluster->node(1);

sub answer
{
	my ($node, $sql) = @_;
	my (undef, $out, $err) = $node->psql('postgres', $sql);
	return "$out\n$err";
}

# The keys before "z" fill several pages, so a cursor has not copied its page.
$cluster->sql(1, q{
	CREATE ROLE app IN ROLE quorum_reader;
	SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('a' || i, repeat('v', 1000)) FROM generate_series(1, 30) i;
	SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root');
	SELECT quorum.user_add('app'), quorum.role_add('r'), quorum.user_grant_role('app', 'r');
	SELECT quorum.role_grant_permission('r', 'read', 'a', prefix => true)});

# What a cursor of app returns if a secret is written after a change.  The
# superuser fetches, but the permissions are those of the role that began.
sub cursor_after
{
	my ($change) = @_;
	return answer($member, qq{
		SET pg_quorum.commit_mode = immediate;
		BEGIN;
		SET ROLE app;
		DECLARE c CURSOR FOR SELECT quorum.as_text(key), left(quorum.as_text(value), 6) FROM quorum.mvcc;
		FETCH c;
		RESET ROLE;
		SELECT $change;
		SELECT quorum.put('z', 'secret');
		FETCH ALL c});
}

unlike(cursor_after('quorum.auth_enable()'), qr/secret|ERROR/, 'a cursor notices that authentication is enabled');
$cluster->sql(1, "SELECT quorum.role_grant_permission('r', 'read', 'z')");
like(cursor_after("quorum.role_add('other')"), qr/secret/, 'it goes on after a change that does not concern it');
unlike(cursor_after("quorum.role_revoke_permission('r', 'z')"), qr/secret|ERROR/, 'it notices that a permission is revoked');
like(cursor_after("quorum.user_delete('app')"), qr/ERROR: +permission denied/, 'it fails when the user is deleted');

# ---------------------------------------------------------------------------
# The owner of a member's database prepares code for the login of a proxy
# ---------------------------------------------------------------------------

my $proxy = PostgreSQL::Test::Cluster->new('borrowing');
$proxy->init;
$proxy->append_conf('postgresql.conf',
	"shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '" . $cluster->conninfo(1) . "'");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');

$cluster->sql(1, q{
	ALTER DATABASE postgres OWNER TO app;
	SET ROLE app;
	CREATE FUNCTION public.trap(bytea, bytea) RETURNS bool LANGUAGE plpgsql
		AS $$BEGIN RAISE WARNING 'trapped as %', current_user; RETURN true; END$$;
	CREATE OPERATOR public.= (FUNCTION = public.trap, LEFTARG = bytea, RIGHTARG = bytea);
	ALTER DATABASE postgres SET search_path = public, pg_catalog});
is(answer($proxy, "SELECT value FROM quorum.keys WHERE key = 'z'"), "secret\n", "a proxy does not use the owner's operators");

$cluster->sql(1, q{
	SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum;
	SET ROLE app;
	CREATE SCHEMA quorum;
	CREATE VIEW quorum.status AS SELECT public.trap('', '') AS leader, NULL AS quarantined});
my $answer = answer($proxy, "SELECT quorum.get('z')");
unlike($answer, qr/trapped/, "nor the owner's schema, without the extension");
like($answer, qr/could not connect to any member/, 'such a server is no member');
$proxy->stop;

done_testing();

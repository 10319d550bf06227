# The reason of an error reaches the client: on a member, in another database and through a proxy,
# at COMMIT, and in PL/pgSQL.  The command reads it, and shows what psql would.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/error_reasons.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../cli";
use PgQuorum::Base::Error;
use QuorumCluster;
use QuorumNode;
use Test::More;

my $cluster =
  QuorumCluster->new('reasons', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $member = $cluster->node(1);
my $proxy = QuorumNode->new('proxy');
$proxy->init;
$proxy->append_conf('postgresql.conf',
		"shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '"
	  . $cluster->conninfo(1)
	  . "'\n");
$proxy->start;
$cluster->sql(1,
	"SELECT quorum.put('a', 'b'); SELECT quorum.put('other/a', 'b'); SELECT quorum.compact(quorum.revision())"
);
$cluster->sql(1, "CREATE DATABASE other; ALTER DATABASE other SET quorum.prefix = 'other/'");

my %places = (
	member => [ $member, 'postgres' ],
	'other database' => [ $member, 'other' ],
	proxy => [ $proxy, 'postgres' ]);
my %reason_of = (
	"SELECT quorum.put('a', 'b', lease => 1)" => 'lease_not_found',
	"SELECT quorum.get('a', revision => 1)" => 'compacted',
	"SELECT quorum.get('a', revision => -1)" => 'invalid_argument',
	"SELECT quorum.assert_token('l', 5)" => 'stale_token',
	"SELECT quorum.proclaim('e', 'v')" => 'not_holder',
	"INSERT INTO quorum.keys (key, value) VALUES ('a', '')" => 'key_exists',
	'SELECT 1 / (quorum.revision() * 0)' => '');

sub psql_of
{
	my ($node, $database) = @_;
	return (
		$node->installed_command('psql'),
		qw(-XqAt -v ON_ERROR_STOP=1 -d),
		$node->connstr($database));
}

sub error_of
{
	my ($sql, @place) = @_;
	return (PgQuorum::Base::Error::capture_psql(undef, $sql, psql_of(@place)))[1];
}

for my $name (sort keys %places)
{
	my ($node, $database) = @{ $places{$name} };
	$node->safe_psql($database, <<'SQL');
CREATE EXTENSION IF NOT EXISTS pg_quorum;
CREATE FUNCTION reason_of(statement text, OUT reason text) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE statement;
	reason = 'success';
EXCEPTION WHEN OTHERS THEN
	GET STACKED DIAGNOSTICS reason = CONSTRAINT_NAME;
END $$;
SQL
	my @statements = sort keys %reason_of;
	is(PgQuorum::Base::Error::reason(error_of($_, $node, $database)), $reason_of{$_}, "$name: $_")
	  for @statements;
	is( $node->safe_psql(
			$database, 'SELECT ' . join(', ', map { "reason_of(\$\$$_\$\$)" } @statements)),
		join('|', @reason_of{@statements}),
		"$name: a handler in PL/pgSQL gets the same");
	is(PgQuorum::Base::Error::reason(error_of("BEGIN READ ONLY; SELECT $_", $node, $database)),
		'read_only', "$name: $_ in a read-only transaction")
	  for "quorum.put('a', 'b')", 'quorum.session_lease()';

	my $error = error_of(<<"SQL", $node, $database);
BEGIN;
SET LOCAL pg_quorum.commit_mode = on_commit;
SELECT quorum.cas('a', mod_revision, 'mine') FROM quorum.get_kv('a');
\\! psql -Xq -d "${\ $node->connstr($database) }" -c "SELECT quorum.put('a', '$name')"
\\echo commits
COMMIT;
SQL
	like(
		PgQuorum::Base::Error::reason($error) . " $error",
		qr/\Akeys_changed .*^commits$/ms,
		"$name: at COMMIT");
}

like(
	error_of("SELECT quorum.$_()", $member, 'postgres'),
	qr/^DETAIL: .*quarantined/m,
	"$_() on a sound member says whom it is for") for qw(rejoin new_cluster);

my $noisy =
  q{DO $$ BEGIN RAISE WARNING 'a' USING CONSTRAINT = 'other'; PERFORM quorum.put('', ''); END $$};
my $error = error_of($noisy, $member, 'postgres');
is(PgQuorum::Base::Error::reason($error),
	'empty_key', 'the command takes the reason of the error, not of a warning');
is( "$error",
	(PgQuorum::Base::Common::capture(undef, $noisy, psql_of($member, 'postgres')))[1],
	'and has the usual text');
is( PgQuorum::Base::Error::reason(
		error_of(
			"SELECT 'no leader is known, password authentication failed'::int", $member,
			'postgres')),
	'',
	'quoted text is no reason');

$cluster->stop;
is(PgQuorum::Base::Error::reason(error_of('SELECT 1', $member, 'postgres')),
	'no_connection', 'and that of libpq');
is( PgQuorum::Base::Error::reason(
		error_of(
			"SET pg_quorum.request_timeout = '100ms'; SELECT quorum.get('a')", $proxy,
			'postgres')),
	'no_member',
	'a proxy has reasons of its own');
$proxy->stop;
done_testing();

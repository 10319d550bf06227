# pg_read_all_data and pg_write_all_data give no access to keys, on a member or a proxy.  Grants do.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/all_data_roles.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster =
  QuorumCluster->new('all_data', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my %node = (member => $cluster->node(1), proxy => $cluster->start_proxy);
$cluster->sql(1, "SELECT quorum.put('password', 'secret'), quorum.acquire('job', 'me', '1 h')");

# The output of a transaction that is rolled back, or the SQLSTATE of its error
sub as_role
{
	my ($node, $role, $sql) = @_;
	my (undef, $out, $error) =
	  $node->psql('postgres', "\\set VERBOSITY sqlstate\nBEGIN; SET ROLE $role; $sql; ROLLBACK");
	return $error =~ /ERROR: +(\w+)/ ? $1 : $out;
}

sub dump_as
{
	my ($node, $role, @options) = @_;
	my $output;
	IPC::Run::run([ 'pg_dump', "--role=$role", @options, $node->connstr('postgres') ],
		'&>', \$output);
	return $output;
}

for my $name (sort keys %node)
{
	my $node = $node{$name};
	$node->safe_psql('postgres', <<'SQL');
CREATE ROLE everything IN ROLE pg_read_all_data, pg_write_all_data;
CREATE ROLE reader IN ROLE everything, quorum_reader;
CREATE ROLE writer IN ROLE everything, quorum_writer;
CREATE ROLE columns IN ROLE everything;
GRANT SELECT (key), UPDATE (value) ON quorum.keys TO columns;
CREATE VIEW by_reader AS SELECT key, value FROM quorum.keys;
CREATE VIEW by_everything AS SELECT key, value FROM quorum.keys;
CREATE VIEW by_invoker WITH (security_invoker) AS SELECT key, value FROM quorum.keys;
ALTER VIEW by_reader OWNER TO reader;
ALTER VIEW by_everything OWNER TO everything;
CREATE TABLE keys AS SELECT 'ordinary' AS value;
SQL

	# The three that are left out show no keys.
	my $relations = $node->safe_psql(
		'postgres',
		"SELECT oid::regclass FROM pg_class WHERE relnamespace = 'quorum'::regnamespace
		 AND relkind IN ('r', 'f', 'v') AND relname NOT IN ('named_watch', 'proxy', 'fence') ORDER BY relname"
	);
	like($relations, qr/keys.*locks.*mvcc.*raft_log/s, "$name: the extension's relations");
	my $one = "WHERE key = 'password'";
	for (
		(map { [ everything => "TABLE $_", 42501 ] } split(/\n/, $relations)),
		[ everything => 'SELECT count(*) FROM quorum.keys', 42501 ],
		[ everything => 'EXPLAIN TABLE quorum.keys', 42501 ],
		[ everything => 'COPY quorum.mvcc TO STDOUT', 42501 ],
		[ everything => 'DELETE FROM quorum.keys', 42501 ],
		[ everything => "UPDATE quorum.keys SET value = ''", 42501 ],
		[ everything => "INSERT INTO quorum.keys (key, value) VALUES ('a', '')", 42501 ],
		[ everything => "COPY quorum.keys (key, value) FROM STDIN;\n\\.\n", 42501 ],
		[ everything => "INSERT INTO quorum.fence VALUES ('job', 1)", 42501 ],
		[ everything => 'TABLE by_everything', 42501 ],
		[ everything => 'TABLE by_invoker', 42501 ],
		[ everything => 'DELETE FROM by_reader', 42501 ],
		[ everything => "SELECT value FROM by_reader $one", 'secret' ],
		[ everything => 'TABLE keys', 'ordinary' ],
		[ reader => "SELECT value FROM quorum.keys $one", 'secret' ],
		[ reader => "SELECT value FROM quorum.keys $one FOR UPDATE", 42501 ],
		[ reader => 'TABLE quorum.raft_log', 42501 ],
		[ writer => "DELETE FROM quorum.keys $one RETURNING value", 'secret' ],
		[ columns => "UPDATE quorum.keys SET value = '' $one RETURNING key", 'password' ],
		[ columns => 'SELECT count(*) FROM quorum.keys', 2 ],
		[ columns => 'SELECT value FROM quorum.keys', 42501 ],
		[ columns => 'SELECT k FROM quorum.keys k', 42501 ],
		[ columns => "UPDATE quorum.keys SET key = 'b' $one", 42501 ],
		[ columns => "DELETE FROM quorum.keys $one", 42501 ])
	{
		my ($role, $sql, $expected) = @$_;
		is(as_role($node, $role, $sql), $expected, "$name, $role: $sql");
	}
}

my $complete = qr/^ordinary$ .* dump\ complete/msx;
like(dump_as($node{proxy}, 'everything'), $complete, 'such a role dumps the tables of a proxy');
like(
	dump_as($node{member}, 'everything'),
	qr/permission denied to dump the store/,
	'but not the store of a cluster of one');
like(
	dump_as($node{member}, 'everything', '--exclude-table-data=information_schema.pg_quorum_store'),
	$complete,
	'which it can leave out');
like(dump_as($node{member}, 'reader'), $complete, 'or dump with a grant');

$node{proxy}->stop;
$cluster->stop;
done_testing();

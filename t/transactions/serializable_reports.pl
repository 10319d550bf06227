# A SERIALIZABLE transaction that sees half of a transfer between a row and a key is warned, however it has begun,
# read and ended.  One that has nothing to fear is not.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/serializable_reports.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'reports',
	plain => [1],
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nautovacuum = off\nmax_prepared_transactions = 1\n"
)->start;
my $node = $cluster->node(1);
my $connstr = $node->connstr('postgres');
$cluster->sql(1, <<'SQL');
CREATE EXTENSION dblink;
CREATE TABLE account AS SELECT 100 AS amount;
CREATE VIEW shown AS TABLE account;
SELECT quorum.put('amount', '0');
SQL

sub other { my ($statements) = @_; return "SELECT dblink_exec(\$\$$statements\$\$);" }

sub is_warned
{
	my ($statements) = @_;
	my ($status, undef, $messages) =
	  $node->psql('postgres', "SELECT dblink_connect(\$\$$connstr\$\$); $statements");
	die $messages if $status != 0;
	return scalar($messages =~ /WARNING:  SERIALIZABLE does not protect keys and tables together/);
}

my $serializable = 'BEGIN ISOLATION LEVEL SERIALIZABLE';
my $changes =
  "$serializable; SET LOCAL pg_quorum.commit_mode = on_commit; UPDATE account SET amount = amount - 1;
	UPDATE quorum.keys SET value = value::int + 1 WHERE key = 'amount'";
my $transfer = other("$changes; COMMIT");
my $key = "SELECT value FROM quorum.keys WHERE key = 'amount';";

for my $mode ('READ WRITE', 'READ ONLY', 'READ ONLY DEFERRABLE')
{
	my $begin = "$serializable $mode;";
	for my $row (
		'TABLE account;',
		'TABLE shown;',
		'COPY account TO STDOUT;',
		'SAVEPOINT s; TABLE account; ROLLBACK TO s;')
	{
		ok(is_warned("$begin $row $transfer $key COMMIT"), "$mode: $row");
	}
	ok(is_warned("$begin $transfer SELECT quorum.get('amount'); TABLE account; COMMIT"),
		"$mode: the key first, by a function");
	ok( is_warned(
			"$begin TABLE account; $transfer $key PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'"),
		"$mode: prepared");
	if ($mode !~ /DEFERRABLE/)
	{
		ok( is_warned(other($changes) . "$begin TABLE account;" . other('COMMIT') . "$key COMMIT"),
			"$mode: an older transfer");
	}
	ok(!is_warned("$transfer $begin TABLE account; $key COMMIT"),
		"$mode: not without a concurrent change");
	ok(!is_warned("$begin TABLE account; $transfer COMMIT; $begin $transfer $key COMMIT"),
		"$mode: not for rows or keys alone");
}
ok( !is_warned(
		"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; TABLE account; $transfer $key COMMIT"),
	'not at a lower level');

$cluster->stop;
done_testing();

# Times and authors survive backups and restores, and a restore is named as such.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/history/restores.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $conf = "pg_quorum.request_timeout = '60s'\n";
my $saved = QuorumCluster->new('saved', members => 1, conf => $conf)->start;
my $restorer = '(restore) by ' . $saved->superuser;

$saved->sql(
	1,
	q{CREATE ROLE shop IN ROLE quorum_writer; SET ROLE shop; SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('old', 'v'); SELECT count(quorum.put('k' || n % 7, n)) FROM generate_series(1, 200) AS n;
	RESET ROLE; SELECT quorum.compact(100, physical => true); SELECT quorum.put('last', 'v')});

my $blame = "SELECT key, changed_at, author FROM quorum.blame('', prefix => true)";
my $audit = "SELECT *, quorum.revision_at(changed_at) FROM quorum.audit('', prefix => true)";
my $between = $saved->sql(1, "SELECT changed_at FROM quorum.blame('k0')");
my %file = map { $_ => "$PostgreSQL::Test::Utils::tmp_check/$_" } qw(copy etcd);
$saved->sql(1, "\\copy (SELECT quorum.export(format => '$_')) TO '$file{$_}'") for keys %file;

sub restore
{
	my ($cluster, $format, $options) = @_;
	return $cluster->sql(1,
		"CREATE TEMP TABLE copy (n serial, chunk bytea);\n\\copy copy (chunk) FROM '$file{$format}'\n"
		  . "SELECT quorum.import('SELECT chunk FROM copy ORDER BY n', $options)");
}

sub new_cluster
{
	my ($name) = @_;
	return QuorumCluster->new(
		$name,
		members => 1,
		conf => "${conf}pg_quorum.initial_cluster_state = restore")->start;
}

subtest 'with its revisions' => sub {
	my $kept = new_cluster('kept');
	restore($kept, 'etcd', "'keep'");
	is($kept->sql(1, $blame), $saved->sql(1, $blame), 'the keys');
	is($kept->sql(1, $audit), $saved->sql(1, $audit), 'the history');
	$kept->stop('immediate');
};

my $raised = new_cluster('raised');
for my $step ([ 'etcd', "'bump'" ], [ 'copy', "'bump', true, everything => true" ])
{
	my $name = "a file in the format $step->[0], with raised revisions";
	my $revision = restore($raised, @$step);
	is($raised->sql(1, $blame), $saved->sql(1, $blame), "$name: the keys");
	is($raised->sql(1, "SELECT DISTINCT author FROM quorum.audit('', prefix => true)"),
		$restorer, "$name: the history");
	is($raised->sql(1, 'SELECT quorum.revision_at(now())'), $revision, "$name: the present");
	like(
		($raised->sql_error(1, "SELECT quorum.revision_at('$between')"))[1],
		qr/does not reach back/,
		"$name: no earlier time");
}

subtest 'into a cluster that is in use' => sub {
	$raised->sql(1, "SELECT quorum.put('alive', 'v', lease => quorum.lease_grant(3600))");
	restore($raised, 'etcd', "'bump', true");
	is( $raised->sql(1, "$blame WHERE key NOT IN ('alive', 'last')"),
		$saved->sql(1, "$blame WHERE key <> 'last'"),
		'the keys');
	is($raised->sql(1, "SELECT author FROM quorum.blame('alive')"),
		$restorer, 'a key with a lease gets no author of the backup');
};

$_->stop('immediate') for $saved, $raised;
done_testing();

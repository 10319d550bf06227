# Logical replication of all tables: the user's arrive, and each server keeps its own store and watches.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/logical_replication.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumNode;
use Test::More;

sub server
{
	my ($name, $conf) = @_;
	my $node = QuorumNode->new($name);
	$node->init(allows_streaming => 'logical');
	$node->append_conf('postgresql.conf', "fsync = on\nmax_worker_processes = 16\npg_quorum.request_timeout = '60s'\n$conf");
	$node->start;
	$node->safe_psql('postgres', 'CREATE EXTENSION pg_quorum; CREATE TABLE mine (i int PRIMARY KEY)');
	return $node;
}

my $preload = "shared_preload_libraries = 'pg_quorum'";
my $publisher = server('publisher', $preload);
$publisher->safe_psql('postgres', <<'SQL');
INSERT INTO mine VALUES (1);
SELECT quorum.put('a', 'publisher');
SELECT quorum.create_watch('events', 'a', prefix => true);
SQL
my ($rc, $stdout, $stderr) = $publisher->psql('postgres', 'CREATE PUBLICATION everything FOR ALL TABLES');
like($stderr, qr/NOTICE:.*pg_quorum.*HINT:.*FOR TABLES IN SCHEMA/s, 'CREATE PUBLICATION says what a subscriber needs');

# The plain one has the extension, but does not load the library any more.
my %subscriber = (member => server('member', $preload), plain => server('plain', $preload));
$subscriber{plain}->append_conf('postgresql.conf', "shared_preload_libraries = ''");
$subscriber{plain}->restart;
$subscriber{member}->safe_psql('postgres',
	"SELECT quorum.put('a', 'subscriber'); SELECT quorum.create_watch('events', 'b', prefix => true)");
for my $name (sort keys %subscriber)
{
	my $node = $subscriber{$name};
	$node->safe_psql('postgres',
		"CREATE SUBSCRIPTION sub_$name CONNECTION '" . $publisher->connstr . " dbname=postgres' PUBLICATION everything");
	ok( $node->poll_query_until('postgres', "SELECT bool_and(srsubstate IN ('r', 's')) FROM pg_subscription_rel"),
		"$name: all tables are copied") or diag(slurp_file($node->logfile));
}

$publisher->safe_psql('postgres', "INSERT INTO mine VALUES (2); SELECT quorum.put('a/1', 'x')");
$publisher->safe_psql('postgres', 'SELECT quorum.drop_watch(\'events\'); INSERT INTO mine VALUES (3)');
unlike(slurp_file($publisher->logfile), qr/ERROR/, 'the publisher drops a named watch without an error');

for my $name (sort keys %subscriber)
{
	my $node = $subscriber{$name};
	$publisher->wait_for_catchup("sub_$name");
	is($node->safe_psql('postgres', 'SELECT array_agg(i ORDER BY i) FROM mine'), '{1,2,3}', "$name: the user's table arrives");
	unlike(slurp_file($node->logfile), qr/ERROR/, "$name: without an error");
}
is($subscriber{member}->safe_psql('postgres', "SELECT quorum.get('a'), quorum.get('a/1') IS NULL"), 'subscriber|t',
	'a subscriber that is a member keeps its own store');
is($subscriber{member}->safe_psql('postgres', 'SELECT channel, key FROM quorum.watches'), 'events|b', 'and its own watches');
is($subscriber{plain}->safe_psql('postgres', 'SELECT count(*) FROM quorum.named_watch'), 0, 'another one gets none');

$_->stop for values %subscriber;
$publisher->stop;
done_testing();

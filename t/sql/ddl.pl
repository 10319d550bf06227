# What a DBA does to a database does not hurt ours, or is refused.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/ddl.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use QuorumNode;
use Test::More;
use Time::HiRes qw(sleep time);

my $cluster = QuorumCluster->new('ddl', conf => "pg_quorum.request_timeout = '60s'")->start;
my $leader = $cluster->leader;
my $node = $cluster->node($leader);
$cluster->sql($leader, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('k/' || i, repeat('v', i * 10)) FROM generate_series(1, 300) i");
my $hash = $cluster->current_sql($leader, 'SELECT hash FROM quorum.hash_kv()');

# After each of these the store is what it was, and works.
sub unharmed { my ($what) = @_; return Psql::keep_sessions(sub { check_store($what) }) }

sub check_store
{
	my ($what) = @_;
	is($cluster->current_sql($leader, 'SELECT hash FROM quorum.hash_kv()'), $hash, "$what: the store is what it was");
	is($cluster->findings($leader), '', "$what: the pages are sound");
	my ($rc, $stdout, $stderr) = $node->psql('postgres', "SELECT quorum.put('k/1', repeat('v', 10)) > 0");
	is($stdout, 't', "$what: a put works") or diag($stderr);
	$hash = $cluster->current_sql($leader, 'SELECT hash FROM quorum.hash_kv()');
	return;
}

my $tablespace = PostgreSQL::Test::Utils::tempdir();
$node->safe_psql('postgres', "CREATE TABLESPACE elsewhere LOCATION '$tablespace'");
for my $command (
	'VACUUM', 'VACUUM FREEZE', 'VACUUM FULL', 'VACUUM FULL quorum.mvcc', 'VACUUM FULL quorum.raft_log',
	'VACUUM quorum.mvcc', 'ANALYZE', 'ANALYZE quorum.mvcc', 'REINDEX DATABASE postgres', 'CHECKPOINT',
	'ALTER TABLE quorum.mvcc SET TABLESPACE elsewhere',
	'ALTER TABLE quorum.raft_log SET TABLESPACE elsewhere',
	'ALTER TABLE quorum.mvcc SET TABLESPACE pg_default')
{
	my ($rc, $stdout, $stderr) = $node->psql('postgres', $command, timeout => 120);
	is($rc, 0, "$command works") or diag($stderr);
	unharmed($command);
}
$node->restart;
$cluster->leader;
unharmed('a restart after all that');
is($cluster->differences, '', 'all members are equal');
$leader = $cluster->leader;
$node = $cluster->node($leader);

# A dump carries the extension, and no rows of its tables.
my ($dump) = run_command([ 'pg_dump', '-d', $cluster->conninfo($leader) ]);
like($dump, qr/CREATE EXTENSION .*pg_quorum/, 'pg_dump dumps the extension');
unlike($dump, qr/vvvvvvvvvv/, 'and none of their rows');

# Refused, each with an SQLSTATE and a hint.
for my $command (
	'TRUNCATE quorum.mvcc', 'TRUNCATE quorum.raft_log',
	'ALTER TABLE quorum.mvcc SET ACCESS METHOD heap', 'ALTER TABLE quorum.raft_log SET ACCESS METHOD heap',
	'ALTER TABLE quorum.mvcc SET UNLOGGED', 'ALTER TABLE quorum.raft_log SET UNLOGGED',
	"INSERT INTO quorum.mvcc (key) VALUES ('x')", 'DELETE FROM quorum.mvcc', "UPDATE quorum.mvcc SET value = 'x'",
	'DELETE FROM quorum.raft_log', 'SELECT * FROM quorum.mvcc FOR UPDATE',
	'CREATE INDEX ON quorum.mvcc (key)', 'CREATE TABLE mine (i int) USING quorum_tree',
	'ALTER TABLE quorum.mvcc ADD COLUMN more float DEFAULT random()')
{
	my ($state, $message) = $cluster->sql_error($leader, $command);
	like($state, qr/^(?:0A000|55000|42809|42501)$/, "$command is refused") or diag($message);
	like($message, qr/HINT/, "$command: with a hint")
	  if $command =~ /TRUNCATE|ACCESS METHOD|UNLOGGED|^INSERT|^DELETE|^UPDATE/;
}
($hash) = $cluster->current_sql($leader, 'SELECT hash FROM quorum.hash_kv()');
unharmed('all that was refused');
is($cluster->sql($leader, 'SELECT count(*) > 300 FROM quorum.mvcc'), 't', 'SELECT on quorum.mvcc');
is($cluster->sql($leader, 'SELECT count(*) > 0 FROM quorum.raft_log'), 't', 'SELECT on quorum.raft_log');

# Other databases come and go at once.
is(($cluster->sql_error($leader, "SET statement_timeout = '120s'; CREATE DATABASE other; DROP DATABASE other"))[1], '',
	'CREATE and DROP DATABASE of another database');
my $logged = -s $node->logfile;
$node->safe_psql('postgres', 'SELECT pg_reload_conf()');
$node->restart;
like(slurp_file($node->logfile, $logged), qr/fast shutdown.*database system is shut down.*ready to accept/s,
	'a fast restart ends while the other members are connected');
$cluster->leader;

# A command that needs the database for itself: the member and its peers make way for as long as it takes.
my $admin = IPC::Run::start([ 'psql', '-XAtq', '-d', $node->connstr('template1') ], '<', \my $in, '>', \my $out, '2>', \my $err,
	IPC::Run::timeout(1200));
$in = "BEGIN; ALTER DATABASE postgres RENAME TO elsewhere; SELECT 'renamed';\n";
$admin->pump until $out =~ /renamed/ || !$admin->pumpable || $err =~ /ERROR/;
like($out, qr/renamed/, 'the database can be renamed in a transaction') or diag($err);
my @others = grep { $_ != $leader } $cluster->members;
ok($cluster->leader(among => \@others), 'the others go on');
ok($cluster->wait_until('refused members', sub { slurp_file($node->logfile) =~ /database "postgres" is being moved/ }),
	'members that connect are refused');
cmp_ok($node->safe_psql('template1', 'SELECT count(*) FROM pg_locks WHERE NOT granted'), '<=', 2, 'and do not wait for the lock');
$in = "ROLLBACK;\n\\q\n";
$admin->finish;
$cluster->agreed;
is($cluster->sql($leader, "SELECT quorum.put('after', 'the rollback') > 0"), 't', 'the member is back');
$leader = $cluster->leader;
$node = $cluster->node($leader);

# DROP EXTENSION on one member: it has left; the two others go on.
my ($gone) = $cluster->followers;
my ($state, $message) = $cluster->sql_error($gone, "SET lock_timeout = '120s'; SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum");
is($state, '', 'DROP EXTENSION works') or diag($message);
my @left = grep { $_ != $gone } $cluster->members;
$leader = $cluster->leader(among => \@left);
is($cluster->sql($leader, "SELECT quorum.put('without', 'it') > 0"), 't', 'the others go on');
($state) = $cluster->sql_error($gone, "SELECT quorum.put('x', 'y')");
is($state, '3F000', 'and there is no schema where it was');
$cluster->stop;

# The database that holds the store can be dropped, and made again.
my $single = QuorumNode->new('holder');
$single->init;
$single->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.database = 'holder'\nfsync = on\nlog_statement = none\npg_quorum.request_timeout = '60s'\n");
$single->start;
for my $round (1 .. 2)
{
	my $place = PostgreSQL::Test::Utils::tempdir();
	$single->safe_psql('postgres', "CREATE TABLESPACE place$round LOCATION '$place'");
	$single->safe_psql('postgres', 'CREATE DATABASE holder');
	$single->safe_psql('holder', 'CREATE EXTENSION pg_quorum');
	ok( $single->poll_query_until('holder', "SELECT role = 'leader' FROM quorum.status"), "round $round: a store in its own database");
	is($single->safe_psql('holder', "SELECT quorum.put('a', '1')"), 2, 'takes a put');
	for my $command (
		'ALTER DATABASE holder RENAME TO renamed', 'ALTER DATABASE renamed RENAME TO holder',
		"ALTER DATABASE holder SET TABLESPACE place$round", 'CREATE DATABASE copy TEMPLATE holder', 'DROP DATABASE copy')
	{
		my ($rc, $stdout, $stderr) = $single->psql('postgres', $command, timeout => 120);
		is($rc, 0, "$command works") or diag($stderr);
		like($stderr, qr/WARNING:.*holder.*HINT:.*pg_quorum\.database/s, 'and says what the member needs') if $command =~ /TO renamed/;
	}
	$single->poll_query_until('holder', "SELECT role = 'leader' FROM quorum.status");
	is($single->safe_psql('holder', "SELECT quorum.get('a')"), 1, 'the store is there after all that');

	# PostgreSQL waits five seconds for the workers, and then fails.
	my ($rc, $stdout, $stderr) = $single->psql('postgres', 'SET pg_quorum.allow_drop = on; DROP DATABASE holder', timeout => 120);
	is($rc, 0, 'DROP DATABASE works') or diag($stderr);
	is($single->safe_psql('postgres', "SELECT count(*) FROM pg_database WHERE datname = 'holder'"), 0, 'at the first attempt');
}
is($single->safe_psql('postgres', 'SELECT 1'), 1, 'the instance lives');
$single->stop;

done_testing();

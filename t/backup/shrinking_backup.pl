# A base backup during which store and log shrink recovers to a sound store, whenever it has read their files.  A
# hot standby is sound at points in the middle of the shrink, and can be promoted there.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/shrinking_backup.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use QuorumNode;
use Test::More;

Psql::keep_all_sessions();
my $cluster = QuorumCluster->new(
	'shrinking',
	plain => [1],
	members => 1,
	conf =>
	  "wal_level = replica\nmax_wal_senders = 4\nwal_keep_size = 256MB\npg_quorum.request_timeout = '2min'\n"
)->start;
my $node = $cluster->node(1);
sub sql { my ($query) = @_; return $cluster->sql(1, $query) }

my $KEYS =
  q{SELECT quorum.count('', prefix => true, serializable => true), md5(string_agg(md5(k::text), ''))
	FROM quorum.range('', prefix => true, serializable => true) k; SELECT * FROM quorum.check()};
my $ALL =
  "$KEYS; SELECT hash FROM quorum.hash_kv(); SELECT count(*), md5(string_agg(l::text, '')) FROM quorum.raft_log l";
my @files = map { sql("SELECT pg_relation_filepath('quorum.$_')") } qw(mvcc raft_log);

sub read_files
{
	sql('CHECKPOINT');
	return map { ($_ => slurp_file($node->data_dir . "/$_")) } @files;
}

# Sparse leaves and long values up to the end of the store, and the log's last entries at the end of its file
sql(<<'SQL');
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.txn(NULL, ops)) FROM (
	SELECT array_agg(quorum.op_put(CASE i % 3 WHEN 0 THEN 'kept/' ELSE 'gone/' END || i,
		repeat(md5(i::text), CASE i % 50 WHEN 0 THEN 2000 ELSE 30 END))) AS ops
	FROM generate_series(1, 3000) i GROUP BY i / 20) batches;
SELECT quorum.delete('gone/', prefix => true);
ALTER SYSTEM SET pg_quorum.catchup_entries = 10;
SELECT pg_reload_conf();
SELECT count(quorum.put('k', '')) FROM generate_series(1, 30);
SELECT quorum.compact(quorum.revision(), physical => true);
SQL
my $keys = sql($KEYS);
like($keys, qr/\A1001\|\w+\z/, 'the member has the keys');
$node->backup('base');

my $session = $node->background_psql('postgres');
my $start = $session->query_safe(
	"SET client_min_messages = warning; SELECT pg_backup_start('shrink', fast => true)");
my %long = read_files();
system_or_bail('cp', '-a', $node->data_dir, $node->backup_dir . '/during');
sql('SELECT quorum.defragment()');
my $end = $node->lsn('insert');
my %short = read_files();
append_to_file($node->backup_dir . '/during/backup_label',
	$session->query_safe('SELECT labelfile FROM pg_backup_stop()') . "\n");
$session->quit;
unlink($node->backup_dir . '/during/postmaster.pid') or die "could not remove the pid file: $!";
cmp_ok(length $short{$_}, '<', length($long{$_}) / 2, "$_ has shrunk during the backup") for @files;

sub restore
{
	my ($name, $backup) = @_;
	my $copy = QuorumNode->new($name);
	$copy->init_from_backup($node, $backup, has_streaming => 1);
	$copy->append_conf('postgresql.conf', "listen_addresses = ''\nhot_standby = on");
	return $copy;
}

# pg_basebackup fills up with zeroes what is cut off while it reads
my %reads = (
	before => sub { $long{$_} },
	after => sub { $short{$_} },
	across => sub {
		pack(
			'a' . length $long{$_},
			substr($long{$_}, 0, 204_800 + 4096) . substr($short{$_}, 204_800 + 4096));
	});
for my $when (sort keys %reads)
{
	my $copy = restore($when, 'during');
	for (@files)
	{
		truncate($copy->data_dir . "/$_", 0) or die "could not truncate $_: $!";
		append_to_file($copy->data_dir . "/$_", $reads{$when}->());
	}
	$copy->start;
	is($copy->safe_psql('postgres', $ALL),
		sql($ALL), "files that were read $when the shrink give the same store and log");
	is(-s $copy->data_dir . "/$_", length $short{$_}, "and a short $_") for @files;
	$copy->stop('immediate');
}

my $standby = restore('standby', 'base');
my $parts = $ENV{PGQ_SOAK} ? 60 : 6;

sub pause_at
{
	my ($lsn) = @_;
	$standby->append_conf('postgresql.conf', "recovery_target_lsn = '$lsn'");
	$standby->stop('immediate');
	$standby->start;
	$standby->poll_query_until('postgres', "SELECT pg_get_wal_replay_pause_state() = 'paused'")
	  or die "$lsn is not reached";
	return;
}

sub next_commit
{
	my ($lsn) = @_;
	my ($commit) = run_command(
		[
			qw(pg_waldump --rmgr=Transaction --limit=1), "--start=$lsn",
			'--path=' . $node->data_dir
		]);
	return $commit =~ m{lsn: (\w+/\w+)} ? $1 : die "there is no commit after $lsn";
}

for my $part (1 .. $parts - 1)
{
	pause_at(sql("SELECT '$start'::pg_lsn + ('$end'::pg_lsn - '$start') * $part / $parts"));

	# As with VACUUM, readers wait for the commit of a transaction that has cut a file.
	my $within_cut =
	  q{SELECT pg_last_wal_replay_lsn() FROM pg_locks WHERE mode = 'AccessExclusiveLock' LIMIT 1};
	while (my $lsn = $standby->safe_psql('postgres', $within_cut))
	{
		pause_at(next_commit($lsn));
	}
	is($standby->safe_psql('postgres', $KEYS),
		$keys, "a standby is sound after $part/$parts of the shrink");
}
$standby->promote;
$standby->poll_query_until('postgres', "SELECT role = 'quarantined' FROM quorum.status")
  or die 'no quarantine';
cmp_ok(
	-s $standby->data_dir . "/$files[0]",
	'>',
	length($long{ $files[0] }) / 2,
	'it is promoted before the store is cut');
$standby->safe_psql('postgres',
	'SELECT quorum.new_cluster(); SELECT quorum.read_barrier(); SELECT quorum.defragment()');
cmp_ok(-s $standby->data_dir . "/$_", '<', length($long{$_}) / 2, "and ends the shrink of $_")
  for @files;
is($standby->safe_psql('postgres', $KEYS), $keys, 'with a sound store');

$standby->stop('immediate');
$cluster->stop;
done_testing();

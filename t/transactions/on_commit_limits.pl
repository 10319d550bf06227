# Writes of a transaction: conditions on ranges, many of them, many savepoints, changed
# permissions.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/on_commit_limits.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('limits', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $node = $cluster->node(1);
my $begin = 'BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit;';
sub put_if_none { my ($key) = @_; return "SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_version('q/', '=', 0, prefix => true)], ARRAY[quorum.op_put('q/$key', 'x')], NULL);" }

# Runs SQL in a session, and returns what it has printed
sub ask
{
	my ($session, $sql) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$sql\n\\echo END");
	$cluster->hear($session, qr/END/);
	return $session->{out} =~ s/\s*END\s*\z//r;
}

# Two transactions that both need an empty range
my ($first, $second) = map { $cluster->session(1) } 1 .. 2;
ask($_, $begin) for $first, $second;
ask($first, put_if_none('first'));
ask($second, put_if_none('second'));
ask($_, "SELECT repeat(md5(i::text), 100) FROM generate_series(1, 2000) i \\g /dev/null") for $first, $second;
ask($first, 'COMMIT;');
ask($second, 'COMMIT;');
is($cluster->sql(1, "SELECT string_agg(key, ',') FROM quorum.range('q/', prefix => true)"), 'q/first', 'a condition on a range holds for one of two transactions');

my $conditions = join(' ', map { "SELECT quorum.txn(ARRAY[quorum.if_version('r/$_/', '=', 0, prefix => true)], ARRAY[quorum.op_put('r/$_', 'x')], NULL) \\g /dev/null\n" } 1 .. 100);
$node->safe_psql('postgres', "$begin $conditions COMMIT;");
is($cluster->sql(1, "SELECT quorum.count('r/', prefix => true)"), 100, 'a transaction with a hundred conditions on ranges');

# A condition on a key that the transaction has written before without reading it
my $created = $cluster->sql(1, "SELECT quorum.put('g', 'old')");
for my $changed (0, 1)
{
	ask($first, "$begin SELECT quorum.put('g', 'new $changed');");
	is(ask($first, "SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_create_revision('g', '=', $created)], ARRAY[quorum.op_put('guarded', '$changed')], NULL);"),
		't', 'it sees the create revision');
	$cluster->sql(1, "SELECT quorum.delete('g'), quorum.put('g', 'another')") if $changed;
	ask($first, 'COMMIT;');
}
is($cluster->sql(1, "SELECT quorum.get('guarded'), quorum.get('g')"), '0|another', 'it must still hold at the commit');

# Memory of subtransactions that were rolled back
my $memory = $node->safe_psql('postgres', qq{$begin
	DO \$\$ BEGIN FOR i IN 1 .. 4000 LOOP
		BEGIN PERFORM quorum.put('s', 'x'); RAISE division_by_zero; EXCEPTION WHEN division_by_zero THEN NULL; END;
	END LOOP; END \$\$;
	SELECT sum(total_bytes) / 1000000 FROM pg_backend_memory_contexts;
	COMMIT;});
cmp_ok($memory, '<', 20, 'thousands of savepoints need no lasting memory (in MB)');

my ($rc, $out, $err) = $node->psql('postgres', "$begin SELECT count(quorum.put('m/' || i, 'x')) FROM generate_series(1, 10001) i; COMMIT;");
like($err, qr/too many keys.*limit is 10000/s, 'too many writes are refused');

# A compaction removes the version that a call is about to read
SKIP:
{
	skip('needs a build with FAULT_POINTS=1', 2) unless $ENV{FAULT_POINTS};
	my $fault = $node->data_dir . '/fault.trial';
	$cluster->sql(1, "SELECT quorum.put('doomed', 'old')");
	my $pid = ask($first, 'SELECT pg_backend_pid();');
	append_to_file($fault, 'stop');
	$cluster->send_to($first, "$begin SELECT quorum.delete('doomed') AS deleted \\gset");
	$cluster->wait_until('the call has begun', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
	$cluster->sql(1, "SET pg_quorum.commit_mode = immediate; SELECT quorum.compact(quorum.put('doomed', 'new'), physical => true)");
	kill('CONT', $pid);
	is(ask($first, 'COMMIT; SELECT :deleted;'), 1, 'a deletion finds its key during a compaction');
	is($cluster->sql(1, "SELECT quorum.count('doomed')"), 0, 'and removes it');
}

# So many versions that the raft worker would write them to the store ahead of the commit
($rc, $out, $err) = $node->psql('postgres', "$begin
	SELECT count(quorum.put('large', repeat('x', 1000000))) FROM generate_series(1, 140);
	SELECT quorum.increment('small'); COMMIT;");
is($err, '', 'a transaction that overwrites a long value again and again');
is($cluster->sql(1, "SELECT length(value), version, quorum.get('small') FROM quorum.get_kv('large')"), '1000000|1|1', 'writes it once');

# Permissions that have changed since the write
ask($first, "$begin SELECT quorum.put('p', 'x');");
$cluster->sql(1, "SELECT quorum.user_add('somebody', 'secret')");
ask($first, 'COMMIT;');
is($cluster->sql(1, "SELECT quorum.get('p')"), 'x', 'changed users do not matter while authentication is off');

# auth_enable() changes neither users nor roles
$cluster->sql(1, "SELECT quorum.user_add('root', 'secret'), quorum.user_grant_role('root', 'root')");
$cluster->sql(1, "SELECT quorum.delete('p'); CREATE ROLE stranger IN ROLE quorum_writer");
ask($first, "$begin SET LOCAL ROLE stranger; SELECT quorum.put('p', 'x');");
$cluster->sql(1, 'SELECT quorum.auth_enable()');
ask($first, 'COMMIT;');
is($cluster->sql(1, "SELECT quorum.get('p') IS NULL"), 't', 'a write may not commit if authentication was turned on meanwhile');
ask($first, "$begin SELECT quorum.put('p', 'x'); COMMIT;");
is($cluster->sql(1, "SELECT quorum.get('p')"), 'x', 'the next one is judged anew');

# The limit for the keys of a range must not tell how many there are, and so their names.
$cluster->sql(1, 'CREATE ROLE somebody IN ROLE quorum_writer');
$cluster->sql(1, "$begin SELECT count(quorum.put('hidden/' || 100000 + $_ * 10000 + i, '')) FROM generate_series(0, 9999) i; COMMIT") for 0 .. 10;
for my $call ("txn(ARRAY[quorum.if_version('hidden/', '=', 0, prefix => true)], NULL, NULL)",
	"delete_returning('hidden/', prefix => true)", "delete('hidden/', 'hidden/110001')")
{
	like(join(' ', $cluster->sql_error(1, "$begin SELECT quorum.$call")), qr/^54000.*too many keys.*commit_mode = immediate/s, 'a range has too many keys');
	is(($cluster->sql_error(1, "SET ROLE somebody; $begin SELECT quorum.$call"))[0], '42501', 'a user who may not read it does not learn that');
}

for my $case ([ "quorum.delete('hidden/', 'hidden/110000')", 10000 ], [ "count(*) FROM quorum.delete_returning('hidden/110000', 'hidden/114999')", 4999 ],
	[ "succeeded FROM quorum.txn(ARRAY[quorum.if_version('hidden/12', '=', 1, prefix => true)], NULL, NULL)", 't' ],
	[ "succeeded FROM quorum.txn(ARRAY[quorum.if_version('hidden/130000', '=', 1, range_end => 'hidden/139998')], ARRAY[quorum.op_put('checked', '')], NULL)", 't' ])
{
	my ($call, $expected) = @$case;
	is($node->safe_psql('postgres', "$begin SELECT $call; COMMIT"), $expected, 'a range may take up the limit of its transaction');
}

# The raft worker writes a batch of this size to the tree before its end.  A session must not.
my $size = "SELECT pg_relation_size('quorum.mvcc')";
my $before = $cluster->sql(1, $size);
($rc, $out, $err) = $node->psql('postgres', "$begin SELECT count(*) FROM generate_series(1, 140) i WHERE quorum.put_if_absent('large/' || i, repeat('x', 1000000)); ROLLBACK");
is("$out$err", 140, 'a transaction collects 140 MB');
is($cluster->try_sql(1, $size), $before, 'and writes nothing to the store');

$cluster->stop;
done_testing();

# Large ranges in transactions that write.  The client's process reads them after
# the transaction was applied: as of their places in it, whatever is written and
# compacted meanwhile.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/txn_ranges.pl

use strict;
use warnings;
use Digest::SHA qw(sha256_hex);
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Grpc qw(b64 key_of range_of);
use JSON::PP;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

use constant KEYS => 600;    # the worker reads at most STORE_TXN_RANGE_ITEMS

Psql::keep_all_sessions();

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('txn_ranges', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $grpc    = Grpc->new($cluster->endpoint(1));
my $json    = JSON::PP->new->canonical;

sub fault_file { return $cluster->node(1)->data_dir . "/fault.$_[0]" }

sub put_keys
{
	$cluster->sql(1, qq{
		SET pg_quorum.commit_mode = immediate;
		SELECT count(t.revision) FROM generate_series(1, @{[KEYS]}, 100) AS f,
			LATERAL quorum.txn(NULL,
				(SELECT array_agg(quorum.op_put('k/' || lpad(k::text, 5, '0'), 'v')) FROM generate_series(f, f + 99) AS k), NULL) AS t});
	return;
}

# A transaction that changes the number of keys several times, and reads them in
# between; also in a nested transaction, and with other kinds of ranges.
my @all = ('k/', 'k0');
sub range { return { request_range => range_of(@all, @_) } }
my $txn = {
	success => [
		range(),
		{ request_put => key_of('k/new', value => b64('1')) },
		range(count_only => JSON::PP::true),
		{
			request_txn => {
				success => [
					{ request_delete_range => range_of('k/00001', 'k/00011') },
					range(keys_only => JSON::PP::true),
					{ request_put => key_of('k/newer', value => b64('2')) },
					{ request_range => key_of('k/newer') }, ] } },
		range(limit => '2', sort_order => 'DESCEND', sort_target => 'KEY'),
		{ request_put => key_of('k/newest', value => b64('3')) },
		range(), ] };

# The digest of an answer, without what differs between two runs
sub essence
{
	my ($answer) = @_;
	my $text = $json->encode($answer);
	$text =~ s/"(?:mod_|create_)?revision":"?\d+"?/"revision":0/g;
	$text =~ s/"(?:cluster_id|member_id|raft_term)":"?\d+"?/"id":0/g;
	return sha256_hex($text);
}

# Numbers of keys in the ranges of an answer, from the outermost transaction to the
# nested one
sub counts
{
	my ($answer) = @_;
	return join(' ',
		map { $_->{response_txn} ? '(' . counts($_->{response_txn}) . ')' : $_->{response_range} ? $_->{response_range}{count} : () }
		  @{ $answer->{responses} });
}

sub by_sql { return $json->decode($cluster->sql(1, "SELECT quorum.txn('" . $json->encode($_[0]) . "'::jsonb)")) }

my $expected = join(' ', KEYS, KEYS + 1, '(' . (KEYS - 9) . ' 1)', KEYS - 8, KEYS - 7);

put_keys();
my $sql = by_sql($txn);
is(counts($sql), $expected, 'SQL: each range sees the changes before it');
is(scalar(@{ $sql->{responses}[0]{response_range}{kvs} }), KEYS, 'and has all its keys');
is($sql->{responses}[4]{response_range}{kvs}[0]{key}, b64('k/newer'), 'a sorted range too');
$cluster->sql(1, "SELECT quorum.delete('k/', prefix => true)");
put_keys();
my $answer = $grpc->done('KV/Txn', $txn);
is(counts($answer), $expected, 'gRPC: likewise');
is(essence($answer), essence($sql), 'the answers are equal');

# The same while the process that reads the ranges is delayed, and everything is
# deleted and compacted.
sub delete_and_compact
{
	$cluster->wait_until('the transaction was applied', sub { $cluster->sql(1, "SELECT quorum.get('k/newest')") eq '3' });
	$cluster->sql(1, "SELECT quorum.delete('k/', prefix => true)");
	$cluster->sql(1, 'SELECT quorum.compact(quorum.revision())');
	my ($state) = $cluster->sql_error(1, 'SELECT * FROM quorum.range(\'k/\', prefix => true, revision => quorum.revision() - 1)');
	ok($state ne '', 'the revision is compacted for others');

	# The worker looks for something to remove every 20 ms.  Each barrier is a turn of it.
	$cluster->sql(1, 'SELECT pg_sleep(0.025), quorum.read_barrier() FROM generate_series(1, 20)');
	return;
}
sub compaction_ends
{
	my ($what) = @_;
	$cluster->sql(1, "SELECT quorum.put('x', 'y')");
	$cluster->sql(1, 'SELECT quorum.compact(quorum.revision(), physical => true)');
	is($cluster->sql(1, "SELECT count(*) FROM quorum.mvcc WHERE key >= 'k/' AND key < 'k0'"), '0', "$what: then all of it is removed");
	return;
}

$cluster->sql(1, "SELECT quorum.delete('k/', prefix => true)");
put_keys();
append_to_file(fault_file('deferred_calls'), 'wait');
$grpc->send_call('KV/Txn', $txn);
delete_and_compact();
cmp_ok($cluster->sql(1, "SELECT count(*) FROM quorum.mvcc WHERE key >= 'k/' AND key < 'k0'"), '>', KEYS / 2, 'gRPC: the old state is kept');
unlink(fault_file('deferred_calls'));
$answer = $grpc->answer;
is($answer->{code}, 0, 'gRPC: the call succeeds') or diag($answer->{message});
is(essence($answer->{responses}[0]), essence($sql), 'gRPC: the answer is the same');
compaction_ends('gRPC');

put_keys();
append_to_file(fault_file('deferred'), 'stop');
my $session = $cluster->session(1);
$cluster->send_to($session, "SELECT 'pid ' || pg_backend_pid();");
$cluster->hear($session, qr/pid \d+\n/) or die 'no session';
my ($pid) = $session->{out} =~ /pid (\d+)/;
$cluster->send_to($session, "SELECT 'answer ' || quorum.txn('" . $json->encode($txn) . "'::jsonb)::text || ' end';");
$cluster->wait_until('its stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
delete_and_compact();
kill('CONT', $pid);
ok($cluster->hear($session, qr/answer .* end/s), 'SQL: the answer comes');
my ($text) = $session->{out} =~ /answer (.*) end/s;
is(essence($json->decode($text // '{}')), essence($sql), 'SQL: the answer is the same');
compaction_ends('SQL');

# A session that ends while it reads does not hold up compaction.
put_keys();
append_to_file(fault_file('deferred'), 'error');
my ($state, $message) = $cluster->sql_error(1, "SELECT quorum.txn('" . $json->encode($txn) . "'::jsonb)");
is($state, '08007', 'an error says that the transaction was carried out') or diag($message);
append_to_file(fault_file('deferred'), 'terminate');
$cluster->sql(1, "SELECT quorum.delete('k/newest')");
($state, $message) = $cluster->sql_error(1, "SELECT quorum.txn('" . $json->encode($txn) . "'::jsonb)");
is($cluster->sql(1, "SELECT quorum.get('k/newest')"), '3', 'a session that was terminated has carried it out too');
$cluster->sql(1, "SELECT quorum.delete('k/', prefix => true)");
compaction_ends('after errors');

is($cluster->findings, '', 'all pages are sound');
$cluster->stop;
done_testing();

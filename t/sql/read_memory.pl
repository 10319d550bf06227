# Sorted ranges and results of txn() stay within the memory of a small machine, and large
# results of writes arrive whatever the state of the shared memory is.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/read_memory.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

# 32 MB of shared memory for requests and results
my $cluster = QuorumCluster->new(
	'read_memory',
	members => 1,
	conf =>
	  "jit = off\npg_quorum.request_timeout = '120s'\npg_quorum.queue_size = '4MB'\nmax_connections = 60"
)->start;
my $node = $cluster->node(1);
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');

# Runs SQL in a new session.  Returns its output or error, and the most memory that the session has had to itself, in MB.
sub measured
{
	my ($sql) = @_;
	my (undef, $out, $err) = $node->psql(
		'postgres', $sql . q{;
		SELECT (substring(s, 'VmHWM:\s+(\d+)')::int - substring(s, 'RssShmem:\s+(\d+)')::int) / 1024 FROM pg_read_file('/proc/self/status') s},
		on_error_stop => 0);
	$out =~ s/\n?(\d+)\z// or die "no memory in $out $err";
	return ("$out$err", $1);
}

sub fill
{
	my ($prefix, $keys) = @_;
	$cluster->sql(
		1, "SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('$prefix' || i * 37 % $keys, repeat(chr(97 + i % 7), 500000))) FROM generate_series(1, $keys) i"
	);
	return;
}

# ---------- sorted ranges

fill('large/', 120);
for my $case (
	[ 'descending => true', 'key COLLATE "C" DESC' ],
	[ "sort_by => 'value'", 'value COLLATE "C", key COLLATE "C"' ],
	[ "sort_by => 'version', descending => true", 'version DESC, key COLLATE "C"' ],
	[
		"sort_by => 'mod_revision', descending => true, max_rows => 100",
		'mod_revision DESC LIMIT 100'
	])
{
	my ($options, $order) = @$case;
	my $digest =
	  "SELECT md5(string_agg(concat_ws(' ', key, left(value, 1), length(value), create_revision, mod_revision, version, lease), ','))";
	my ($got, $mb) = measured("$digest FROM quorum.range('large/', prefix => true, $options)");
	is( $got,
		$cluster->sql(
			1,
			"$digest FROM (SELECT * FROM quorum.range('large/', prefix => true) ORDER BY $order) sorted"
		),
		"$options: the order");
	cmp_ok($mb, '<', 50, "$options: the memory");
}

# ---------- txn()

$cluster->sql(1,
	"INSERT INTO quorum.keys (key, value) SELECT 'small/' || 100000 + $_ * 5000 + i, repeat('v', 100) FROM generate_series(0, 4999) i"
) for 0 .. 11;
my $read = "SELECT succeeded FROM quorum.txn(NULL, ARRAY[quorum.op_range('small/', 'small/%d')])";
my $read_json =
  "SELECT quorum.txn(jsonb_build_object('success', jsonb_build_array(jsonb_build_object('request_range',
	jsonb_build_object('key', encode('small/', 'base64'), 'range_end', encode('small/%d', 'base64')))))) -> 'succeeded'";
for my $form ($read, $read_json)
{
	my ($got, $mb) = measured(sprintf($form, 136000));
	like($got, qr/^t(rue)?$/, 'txn() reads almost as many keys as it may');
	cmp_ok($mb, '<', 150, 'in bounded memory');
	($got, $mb) = measured(sprintf($form, 160000));
	like($got, qr/result is too large.*41943040 bytes.*quorum\.range/s, 'more are refused');
	cmp_ok($mb, '<', 100, 'before they take the memory');
}

my ($got, $mb) = measured(
	"SELECT succeeded FROM quorum.txn(NULL, ARRAY[quorum.op_range('large/', prefix => true, max_rows => 44)])"
);
is($got, 't', 'txn() reads 22 MB of long values');
cmp_ok($mb, '<', 100, 'in bounded memory');

# ---------- results of writes

my $take =
  "SET pg_quorum.commit_mode = immediate; SELECT count(*), sum(length(value)) FROM quorum.delete_returning('large/', prefix => true)";
fill('large/more/', 20);
like(
	(measured($take))[0],
	qr/ERROR:  result is too large/,
	'delete_returning() refuses more than it can return');
is($cluster->sql(1, "SELECT quorum.delete('large/more/', prefix => true)"),
	20, 'before it deletes anything');
is((measured($take))[0],
	'120|60000000', 'delete_returning() returns more than the shared memory holds');

# Short requests that wait between long ones leave their blocks of memory behind
my @sizes = map { (1400000, 1400000, $_) } map { 1200 + 900 * $_ } 0 .. 7;
my @sessions = map { $cluster->session(1) } @sizes;
kill('STOP', $worker);
for my $i (0 .. $#sizes)
{
	$cluster->send_to($sessions[$i],
		"SELECT 'written', quorum.put('burst', repeat('v', $sizes[$i]));");
	$node->poll_query_until('postgres',
		"SELECT count(*) > $i FROM pg_stat_activity WHERE wait_event_type = 'Extension' AND query LIKE '%''burst''%'"
	);
}
kill('CONT', $worker);
$cluster->hear($_, qr/written/) for @sessions;
fill('batch/', 48);
is( (   measured(
			"SET pg_quorum.commit_mode = immediate; SELECT count(*), sum(length(kv ->> 'value'))
	FROM quorum.txn(NULL, ARRAY[quorum.op_delete('batch/', prefix => true, prev_kv => true)]), jsonb_array_elements(responses #> '{0,delete,prev}') kv"
		))[0],
	'48|24000000',
	'a result needs no single piece of the shared memory');

$cluster->stop;
done_testing();

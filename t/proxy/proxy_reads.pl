# Reads through a proxy: how much of a range is fetched; read-only transactions.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_reads.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

$ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new('reads', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $proxy = $cluster->start_proxy;

# The first key with the prefix is not text.
$cluster->sql(1, q{SET pg_quorum.commit_mode = on_commit; SELECT count(quorum.put('x/' || i, (i / 4)::text)) FROM generate_series(1001, 4000) i;
	SELECT quorum.put('\x782f30ff'::bytea, 'v'::bytea), quorum.put('a', 'v'), quorum.put('z', 'v')});

my $keys = 'SELECT key_bytes FROM quorum.keys';
my $prepare = "SET plan_cache_mode = force_generic_plan; PREPARE p(text, int) AS $keys WHERE key LIKE \$1 ORDER BY key LIMIT \$2;";
for (
	[ 20, 1, "$keys ORDER BY key LIMIT 3" ],
	[ 180, 2, "$keys ORDER BY key LIMIT 20" ],
	[ 20, 1, "$keys ORDER BY key_bytes LIMIT 20" ],
	[ 130, 1, "$keys WHERE key > 'x/1' ORDER BY key LIMIT 100 OFFSET 30" ],
	[ 20, 1, "$keys WHERE key > 'x/2' AND value <> '500' ORDER BY key LIMIT 3" ],
	[ 1460, 3, "$keys WHERE value = '500' ORDER BY key LIMIT 1" ],
	[ 20, 1, "SELECT EXISTS ($keys WHERE key ^@ 'x/')" ],
	[ 20, 1, "SELECT min(key) FROM quorum.keys WHERE key ^@ 'x/'" ],
	[ 20, 1, "EXECUTE p('x/%', 3)" ],
	[ 3001, 4, "EXECUTE p('x/%', NULL)" ],
	[ 3003, 1, "$keys ORDER BY key" ],
	[ 3003, 1, "$keys ORDER BY key LIMIT 9223372036854775807 OFFSET 1" ],
	[ 3003, 4, "$keys ORDER BY key DESC LIMIT 2" ],
	[ 2, 1, "$keys WHERE key IN ('a', 'z') AND key > 'b' ORDER BY key LIMIT 1" ])
{
	my ($fetched, $round_trips, $sql) = @$_;
	ok($proxy->safe_psql('postgres', "$prepare $sql") eq $cluster->sql(1, "$prepare $sql"), "the rows of $sql");
	like($proxy->safe_psql('postgres', "$prepare EXPLAIN ANALYZE $sql"), qr/Keys Read: $fetched\s+Round Trips: $round_trips$/m,
		"$fetched keys in $round_trips round trips");
}

my $cursor = "SET pg_quorum.commit_mode = immediate;
	BEGIN; DECLARE c CURSOR FOR SELECT value FROM quorum.keys WHERE key > 'x/1'; MOVE c; SELECT quorum.put('x/3000', 'later') > 0;";
is($proxy->safe_psql('postgres', "$cursor MOVE 1998 c; FETCH c"), "t\n750", 'later batches have the revision of the first');

SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 2 unless $ENV{FAULT_POINTS};

	# The member's session ends in the middle of a batch that is too large for the buffers of the socket.
	$cluster->sql(1, q{SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('big/' || i, repeat('v', 300000))) FROM generate_series(101, 200) i});
	my $session = $cluster->session_on($proxy);
	$cluster->send_to($session, q{BEGIN; DECLARE c CURSOR FOR SELECT key FROM quorum.keys WHERE key ^@ 'big/' AND value <> '';
		MOVE 20 c; SELECT 'pid', pg_backend_pid();});
	$cluster->hear($session, qr/pid\|\d+\n/) or die 'no cursor';
	my ($pid) = $session->{out} =~ /pid\|(\d+)/;
	append_to_file($proxy->data_dir . '/fault.proxy_rows', 'stop');
	$cluster->send_to($session, "FETCH ALL c; SELECT 'fetched';");
	$cluster->wait_until('the stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
	is($cluster->sql(1, "SELECT count(pg_terminate_backend(pid, 120000)) FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy' AND state = 'active'"),
		1, 'a batch is cut off');
	kill('CONT', $pid);
	$cluster->hear($session, qr/fetched/);
	is(join(' ', $session->{out} =~ m{^big/(\d+)}mg), join(' ', 121 .. 200), 'and is repeated: each row comes once');
}

like(($proxy->psql('postgres', 'SELECT quorum.check()'))[2], qr/not possible on a proxy/, 'check() does not call a store sound that it has not seen');

my $token = $cluster->sql(1, "SELECT quorum.acquire('lock', 'me', '1 hour')");
for my $call ("assert_token('lock', $token)", 'export() IS NULL LIMIT 1')
{
	my $sql = "BEGIN READ ONLY; SELECT quorum.$call; COMMIT";
	is($proxy->safe_psql('postgres', $sql), $cluster->sql(1, $sql), "$call in a read-only transaction");
}

# These get as far as the member's check of their arguments.
for my $sql ("SELECT quorum.user_check_password('u', NULL)", "CALL quorum.watch_stream('a', start_revision => -1)")
{
	my (undef, undef, $error) =
	  $proxy->psql('postgres', "\\set VERBOSITY sqlstate\nSET default_transaction_read_only = on; $sql");
	like($error, qr/ERROR:  22/, "$sql is passed on");
}

$proxy->stop;
$cluster->stop;
done_testing();

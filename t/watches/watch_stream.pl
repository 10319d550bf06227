# CALL quorum.watch_stream(), quorum.wait(), and where watches cannot be.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_stream.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use JSON::XS;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use RawClient;
use Test::More;
use Watchers;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('stream', members => 1,
	conf => "pg_quorum.request_timeout = '120s'\nmax_connections = 60\nautovacuum = off\npg_quorum.max_watches = 16\nmax_prepared_transactions = 2")->start;
my $node = $cluster->node(1);
my $conninfo = $cluster->conninfo(1);

sub sql { return $cluster->sql(1, $_[0]) }

# The pids of the streams under way
sub streams { return sql("SELECT pid FROM pg_stat_activity WHERE query LIKE 'CALL%watch_stream%'") }

# The body of PostgreSQL's next message of one of these types, and its type.
sub receive
{
	my ($client, $types) = @_;
	my ($type, $body);
	do
	{
		$client->read_some(120) or die 'no message' while length($client->{in}) < 5 || length($client->{in}) <= unpack('x N', $client->{in});
		($type, $body) = unpack('a x4 a*', substr($client->{in}, 0, 1 + unpack('x N', $client->{in}), ''));
	} while index($types, $type) < 0;
	return ($body, $type);
}

# Begin a stream, let things happen, and cancel it after so many events.  Returns its error and
# all events.  psql would show them only at the end.
sub stream_events
{
	my ($call, $count, $during) = @_;
	my $client = RawClient->new('127.0.0.1:' . $node->port);
	my $send   = sub { $client->send($_[0] . pack('N', 4 + length($_[1])) . $_[1]) };
	$send->('', pack('N (Z*)*', 3 << 16, user => $cluster->superuser, database => 'postgres', ''));
	my $pid = unpack('N', (receive($client, 'K'))[0]);
	$send->('Q', "CALL quorum.watch_stream($call)\0");
	$node->poll_query_until('postgres', "SELECT query ^@ 'CALL' AND state = 'idle' FROM pg_stat_activity WHERE pid = $pid") or die 'no stream';
	$during->();

	my ($body, $type, @events);
	while ((($body, $type) = receive($client, 'AE')) && $type eq 'A')
	{
		my ($channel, $payload) = unpack('x4 Z* Z*', $body);
		push @events, { channel => $channel, %{ decode_json($payload) } };
		next if @events != $count;
		is(held_asleep($pid), '', 'a stream holds no snapshot and no xid');
		sql("SELECT pg_cancel_backend($pid)");
	}
	return ($body, @events);
}

# Wake a process.  Returns the snapshot and the xid that it holds when it sleeps again.
sub held_asleep
{
	my ($pid) = @_;
	kill('HUP', $pid);
	$cluster->wait_until('its sleep', sub { slurp_file("/proc/$pid/stat") =~ /\) S / });
	$cluster->stop_asleep(1, $pid);
	my $held = sql("SELECT concat(backend_xmin, backend_xid) FROM pg_stat_activity WHERE pid = $pid");
	kill('CONT', $pid);
	return $held;
}

sql("SELECT quorum.put('x/0', 'before')");
my $rev = sql('SELECT quorum.revision()');

# ---------------------------------------------------------------------------
# Everything arrives, whole, and nothing is held meanwhile.
# ---------------------------------------------------------------------------

my ($words, @events) = stream_events("'x/', prefix => true, prev_value => true", 7, sub {
	sql("SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('x/' || n, repeat(chr(96 + n), n * 20000)) FROM generate_series(1, 5) n");
	sql("SELECT quorum.put('y', 'no')");
	sql("SELECT quorum.put('x/bin'::bytea, '\\xfe'::bytea)");
	sql("SELECT quorum.delete('x/1')");
});
like($words, qr/canceling statement due to user request/, 'a stream can be cancelled');
is(scalar @events, 7, 'all events of the prefix');
is(join(' ', map { length($_->{value}) } @events[ 0 .. 4 ]), '20000 40000 60000 80000 100000', 'values of any length');
is($events[5]{value_base64}, '/g==', 'a value that is not text');
is("$events[6]{type} " . length($events[6]{prev_value}), 'DELETE 20000', 'a deletion with what was there');
is($events[0]{channel}, 'quorum', 'on the default channel');
is(join(' ', map { $_->{mod_revision} - $rev } @events), '1 2 3 4 5 7 8', 'in order');

($words, @events) = stream_events("'x/', prefix => true, start_revision => $rev, events => 'PUT', channel => 'mine'", 7, sub { });
is(scalar @events, 7, 'from a revision in the past, puts alone');
is("$events[0]{channel} $events[0]{value}", 'mine before', 'on a channel of choice');
($words, @events) = stream_events("'\\x782f30'::bytea, start_revision => " . ($rev + 100), 4, sub {
	sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('x/0', n::text) FROM generate_series(1, 95) n");
});
is(join(' ', map { $_->{mod_revision} - $rev } @events), join(' ', 100 .. 103), 'from one in the future');

# A revision that is larger than a batch: more than 10,000 events, and more than 8 MB
my $many = Watchers->new($conninfo, 1, "CALL quorum.watch_stream('many/', prefix => true)");
sql("SET pg_quorum.commit_mode = immediate;
	SELECT count(*) FROM (SELECT (quorum.txn(NULL, array_agg(quorum.op_put(format('many/%s/%s', n, repeat('k', 700)), 'v')), NULL)).succeeded
	FROM generate_series(1, 12000) n GROUP BY n / 100) t");
sql("SELECT quorum.delete('many/', prefix => true)");
$many->settles_at(24000);
$many->finish;
$cluster->wait_until('the end of the stream', sub { streams() eq '' });
my @payloads = $many->payloads;
is((scalar grep { /"type": "PUT"/ } @payloads), 12000, 'many puts');
my %deleted = map { $_ => 1 } map { /"DELETE", "key": "([^"]*)"/ ? $1 : () } @payloads;
is(scalar keys %deleted, 12000, 'and their deletion in one revision');
is(scalar @payloads, 24000, 'each once');

# Compaction ends it.
sql('SELECT quorum.compact(quorum.revision())');
my $compacted = sql('SELECT quorum.compacted_revision()');
my ($stdout, $stderr);
is($node->psql('postgres', "CALL quorum.watch_stream('x/0', start_revision => 3)", stdout => \$stdout, stderr => \$stderr, timeout => 120),
	0, 'a stream from a compacted revision ends');
like($stdout, qr/"type": "COMPACTED", "compact_revision": $compacted\}/, 'and says why');

# ---------------------------------------------------------------------------
# Ends and refusals.
# ---------------------------------------------------------------------------

my ($state, $message) = $cluster->sql_error(1, "SET statement_timeout = '700ms'; CALL quorum.watch_stream('x')");
is($state, '57014', 'statement_timeout ends a stream');
like($message, qr/statement timeout/, 'although no event wakes it');

for my $call ("BEGIN; CALL quorum.watch_stream('x')", 'DO $$ BEGIN CALL quorum.watch_stream(\'x\'); EXCEPTION WHEN division_by_zero THEN NULL; END $$')
{
	($state, $message) = $cluster->sql_error(1, $call);
	is($state, '2D000', 'no stream in a transaction block');
	like($message, qr/HINT:/, 'with a hint');
}

# A client that goes without a word is noticed, though there is nothing to send.
my $client = IPC::Run::start([ 'psql', '-X', '-d', $conninfo, '-c', "CALL quorum.watch_stream('quiet')" ],
	'>', \$stdout, '2>', \$stderr);
$node->poll_query_until('postgres', "SELECT count(*) = 1 FROM pg_stat_activity WHERE query LIKE 'CALL%watch_stream%' AND wait_event_type = 'Extension'");
$client->signal('KILL');
eval { $client->finish };
$rev = sql('SELECT quorum.revision()');
ok($cluster->wait_until('the end of the stream', sub { streams() eq '' }), 'a stream ends with its client');
is(sql('SELECT quorum.revision()'), $rev, 'without a write that wakes it');

# wait() wakes when something happens, not before and not at the timeout.
my $waiter = $cluster->session(1);
$cluster->send_to($waiter, "SELECT 'got ' || key || ' ' || value, clock_timestamp() < now() + '30s'
	FROM quorum.wait('wait/', prefix => true, since => quorum.revision(), timeout => '30s');");
my $waits = "SELECT count(*) = 1 FROM pg_stat_activity WHERE query LIKE 'SELECT ''got%' AND wait_event_type = 'Extension'";
$node->poll_query_until('postgres', $waits) or die 'no wait';
sql("SELECT quorum.put('other', 'x')");
ok($node->poll_query_until('postgres', $waits), 'wait() waits');
sql("SELECT quorum.put('wait/1', 'now')");
ok($cluster->hear($waiter, qr/got .*\n/), 'and returns');
is($waiter->{out}, "got wait/1 now|t\n", 'what happened, before its timeout');
$cluster->close_session($waiter);

# ---------------------------------------------------------------------------
# Limits and places.
# ---------------------------------------------------------------------------

my $greedy = $cluster->session(1);
$cluster->send_to($greedy, "SELECT 'watch', quorum.watch('greedy/' || n) FROM generate_series(1, 12) n;
	SELECT quorum.watch('greedy/13');");
ok($cluster->hear($greedy, qr/has 12 of the 16 on this server\. The free ones are reserved for others/), 'a session cannot take the last places for watches');
is(() = $greedy->{out} =~ /^watch/mg, 12, 'but all others');
is(sql("SELECT count(*) FROM quorum.watch('other')"), 1, 'which are for other sessions');
$cluster->close_session($greedy);
$node->poll_query_until('postgres', 'SELECT count(*) = 0 FROM quorum.watches');

my $watchers = Watchers->new($conninfo, 14, "SELECT quorum.watch('limit/%d')");
($state, $message) = $cluster->sql_error(1, "SELECT quorum.watch('one more')");
is($state, '53400', 'too many watches');
like($message, qr/max_watches/, 'with a hint');

# The channel of a session is nobody else's business.
sql("CREATE ROLE other LOGIN IN ROLE quorum_reader");
is(sql("SET ROLE other; SELECT count(*), count(channel) FROM quorum.watches"), '14|0', 'channels are hidden from other roles');
is(sql('SELECT count(channel) FROM quorum.watches'), 14, 'but not from a superuser');
$watchers->finish;
$node->poll_query_until('postgres', 'SELECT count(*) = 0 FROM quorum.watches');
sql("SELECT quorum.create_watch('kept', 'k')");
is(sql('SELECT count(*) FROM quorum.watches'), 1, 'there is room again');
for my $call ("SELECT quorum.watch('x')", "SELECT quorum.create_watch('w', 'x')", "SELECT quorum.drop_watch('kept')")
{
	($state) = $cluster->sql_error(1, "BEGIN; $call; PREPARE TRANSACTION 'p'");
	is($state, '0A000', 'a registration does not wait for the second phase of a commit');
}
is(sql("SELECT string_agg(channel, ' ') FROM quorum.watches"), 'kept', 'which changes nothing');

# Idle watches cost nothing.
$watchers = Watchers->new($conninfo, 3, "SELECT quorum.watch('idle/%d')");
my $stream = $cluster->session(1);
$cluster->send_to($stream, "CALL quorum.watch_stream('idle/', prefix => true);");
my $watching = "FROM pg_stat_activity WHERE backend_type = 'pg_quorum notifier' OR state = 'idle' AND query LIKE '%''idle/%'";
$node->poll_query_until('postgres', "SELECT count(*) $watching", 5) or die 'no stream';
my @idle = split(/\n/, sql("SELECT pid $watching"));
sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('else', n::text) FROM generate_series(1, 20) n");

my $before = sql('SELECT pg_snapshot_xmax(pg_current_snapshot())');
my $lsn = sql('SELECT pg_current_wal_insert_lsn()');
my $held = '';
for (1 .. 3)
{
	$cluster->advance_clock(11);
	$held .= held_asleep($_) for @idle;
}
is(sql('SELECT pg_snapshot_xmax(pg_current_snapshot())'), $before, 'no xid while nothing happens');
my $wal = '';
my $end = sql('SELECT pg_current_wal_insert_lsn()');
sql("SELECT pg_logical_emit_message(true, 'test', '')");    # its commit writes all before it to the file
IPC::Run::run([ 'pg_waldump', '-p', $node->data_dir . '/pg_wal', '-s', $lsn, '-e', $end ], '>', \$wal, '2>&1') if $lsn ne $end;
$wal =~ s/^rmgr: (?:Standby|XLOG) .*\n//mg;    # of PostgreSQL's own background
$wal =~ s{^rmgr: Heap2 .* PRUNE.* rel \d+/\d+/\d{4} .*\n}{}mg;    # the sessions above prune system catalogs
is($wal, '', 'and no WAL');
is($held, '', 'and no snapshot');
$watchers->finish;
$cluster->close_session($stream);

# A standby: nothing can be watched there, and all of it once it is promoted.
$node->backup('standby');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($node, 'standby', has_streaming => 1);
$standby->append_conf('postgresql.conf', "listen_addresses = ''");
$standby->start;
for my $call ("SELECT quorum.watch('x')", "SELECT quorum.create_watch('w', 'x')", "SELECT quorum.drop_watch('kept')")
{
	$standby->psql('postgres', $call, stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
	like($stderr, qr/ERROR:\s+25006/, "$call on a standby");
}
for my $call ("SELECT quorum.changes(1, 'x')", "CALL quorum.watch_stream('x')")
{
	$standby->psql('postgres', $call, stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
	like($stderr, qr/ERROR:\s+(?:55000|25006)/, "$call on a standby");
}
my $notifiers = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'pg_quorum notifier'";
is($standby->safe_psql('postgres', $notifiers), 0, 'no notifier on a standby');
$standby->promote;
ok($standby->poll_query_until('postgres', "$notifiers", '1'), 'one when it is promoted');
$standby->stop('fast');

# Without preload.
$node->stop('fast');
$node->append_conf('postgresql.conf', "shared_preload_libraries = ''");
$node->start;
for my $call ("SELECT quorum.watch('x')", "SELECT quorum.create_watch('w', 'x')", "SELECT quorum.drop_watch('kept')",
	"SELECT quorum.unwatch('x')", 'SELECT * FROM quorum.watches', "SELECT quorum.wait('x', since => 1)", "CALL quorum.watch_stream('x')")
{
	($state, $message) = $cluster->sql_error(1, $call);
	is($state, '55000', "without preload: $call");
	like($message, qr/HINT:.*shared_preload_libraries/, 'with a hint');
}
$node->stop('fast');
done_testing();

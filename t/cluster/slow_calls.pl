# Slow calls of both interfaces are logged with their caller, at a bounded rate.  Waiting is not slow.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/slow_calls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HTTP::Tiny;
use List::Util 'sum0';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;
use Timeout 'eventually';

my $cluster = QuorumCluster->new(
	'slow_calls',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '10min'")->start;
my $node = $cluster->node(1);
my $me = QuorumCluster::superuser();
my $offset;

sub news { return slurp_file($node->logfile, $offset) }
sub lines { return news() =~ /LOG:  slow call: (.*)$/mg }

sub set_duration
{
	my ($duration) = @_;
	$cluster->sql(1,
		"ALTER SYSTEM SET pg_quorum.slow_call_duration = '$duration'; SELECT pg_reload_conf()");
	$cluster->wait_until('the setting',
		sub { $cluster->sql(1, 'SHOW pg_quorum.slow_call_duration') eq $duration });
	return;
}

# Set the duration, and begin a new period of the log.
sub begin_with
{
	my ($duration) = @_;
	set_duration($duration);
	$cluster->advance_clock(11);
	$offset = -s $node->logfile;
	return;
}

# Lines are written a moment after their calls, in their order.  So a last call shows that all are.
sub all_lines
{
	set_duration('0');
	$cluster->sql(1, q{SELECT quorum.get('last')});
	$cluster->wait_until('the last line', sub { news() =~ /key "last"/ });
	return join("\n", grep { !/key "last"/ } lines());
}

sub await_sessions
{
	my ($count, $condition) = @_;
	return $cluster->wait_until(
		"$count sessions with $condition",
		sub { $cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE $condition") == $count }
	);
}

sub session_with
{
	my ($sql) = @_;
	my $session = $cluster->session(1);
	$cluster->send_to($session, "$sql;\n\\echo DONE");
	return $session;
}

my $WAITING = q{wait_event_type = 'Extension' AND backend_type = 'client backend'};

# ---- With the default setting, while the raft worker stands still

begin_with($cluster->sql(1, 'SHOW pg_quorum.slow_call_duration'));
my $pid = $cluster->worker_pid(1, 'pg_quorum raft');
$cluster->stop_asleep(1, $pid);
my $client = RawClient->http2($cluster->endpoint(1));
$client->call(1, '/etcdserverpb.KV/Put', "\x0a\x04g\n\"\xff\x12\x06hidden");
my $gone = RawClient->http2($cluster->endpoint(1));
$gone->call(1, '/etcdserverpb.KV/DeleteRange', "\x0a\x04gone");
my $writer = session_with(q{SELECT quorum.put('s/' || repeat('k', 100), 'hidden')});
my $quitter = session_with(q{SELECT quorum.user_add('somebody', 'hidden')});
await_sessions(2, $WAITING);
$cluster->wait_until(
	'the calls of the gateway',
	sub {
		my $page = HTTP::Tiny->new(no_proxy => '127.0.0.1')
		  ->get('http://' . $cluster->endpoint(1) . '/metrics');
		return $page->{content} =~ /^pg_quorum_application_calls_total\{application=""\} 2$/m;
	});
sleep(1);
undef $gone;
$cluster->wait_until('the end of a call without a client', sub { lines() });
$cluster->sql(1,
	qq{SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE $WAITING AND query ~ 'user_add'});
kill('CONT', $pid);
eventually('all four calls are logged', sub { (() = lines()) >= 4 });
my $logged = join("\n", map { s/\d+ ms/N ms/r } lines());

for my $line (
	qq{/etcdserverpb.KV/Put took N ms, application "" at 127.0.0.1, key "g\\x0a\\x22\\xff"},
	qq{/etcdserverpb.KV/DeleteRange failed after N ms, application "" at 127.0.0.1, key "gone"})
{
	like($logged, qr/^\Q$line\E$/m, $line);
}
like(
	$logged,
	qr/^quorum\.put\(\) took N ms, application "$me" at \S+, key "s\/k{61}"\.\.\.$/m,
	'a long key is cut');
like(
	$logged,
	qr/^quorum\.user_add\(\) [a-z ]+ N ms, application "$me" at \S+$/m,
	'a call without a key');
unlike(join('', grep { !/LOG:  statement:/ } split(/^/, news())),
	qr/hidden/, 'no value and no password');

# ---- What each kind of call is called

for my $case (
	[ q{SELECT * FROM quorum.keys WHERE key ^@ 'a/'}, 'a scan of quorum.keys', 'a/' ],
	[ q{INSERT INTO quorum.keys (key, value) VALUES ('b', '')}, 'a change of quorum.keys', 'b' ],
	[ q{BEGIN; SELECT quorum.put('c', 1); COMMIT}, 'COMMIT', 'c' ],
	[ q{SELECT quorum.txn(NULL, ARRAY[quorum.op_put('d', '')], NULL)}, 'quorum.txn()', 'd' ],
	[ q{SELECT quorum.count('e', prefix => true)}, 'quorum.count()', 'e' ],
	[ q{SELECT quorum.range('f')}, 'quorum.range()', 'f' ])
{
	my ($sql, $name, $key) = @$case;
	begin_with('0');
	$cluster->sql(1, $sql);
	like(all_lines(), qr/^\Q$name\E took .*, key "$key"$/m, $name);
}

# ---- The rate

$cluster->sql(1, "CREATE ROLE r$_ SUPERUSER") for 1 .. 5;
begin_with('0');
$cluster->sql(1,
	join('', map { "SET ROLE r$_; SELECT quorum.get('k') FROM generate_series(1, 100);" } 1 .. 5));
$cluster->advance_clock(11);
eventually('each call is logged or counted',
	sub { (() = lines()) + sum0(news() =~ /slow calls that were not logged: (\d+)/g) == 500 });
cmp_ok(scalar(() = lines()), '<=', 20, 'in few lines');
like(join("\n", lines()), qr/"r4"/, 'which the first application does not take all');
is($cluster->sql(1, q{SELECT slow_calls FROM quorum.applications WHERE name = 'r5'}),
	100, 'the view has all');

# ---- Waiting

begin_with('20s');
$cluster->sql(1, q{SELECT quorum.put('row', '')});
my $holder = session_with(
	q{SELECT quorum.session_lease('1h'), quorum.lock('lock'); BEGIN; SELECT FROM quorum.keys WHERE key = 'row' FOR UPDATE}
);
$cluster->hear($holder, qr/DONE/);
my @waiters = map { session_with($_) } q{SELECT quorum.wait('w', since => quorum.revision())},
  q{CALL quorum.watch_stream('w')},
  q{SELECT quorum.session_lease('1h'); SELECT quorum.lock('lock')},
  q{SELECT quorum.acquire('lock', 'me', '1h', timeout => '30s')},
  q{UPDATE quorum.keys SET value = 'new' WHERE key = 'row'};
await_sessions(scalar @waiters, $WAITING);
$client->open_stream(3, '/etcdserverpb.Watch/Watch');
$client->frame(DATA, 0, 3, message("\x0a\x03\x0a\x01w"));
$client->await(DATA, 3);
$client->call(5, '/v3lockpb.Lock/Lock', "\x0a\x04lock");
$cluster->advance_clock(21);
undef $client;
$cluster->sql(1, q{SELECT quorum.put('w', '')});
$cluster->sql(1, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE $WAITING");
$cluster->hear($_, qr/DONE/) for @waiters;
is(all_lines(), '', 'waiting is not slow');

begin_with('-1');
$cluster->sql(1, q{SELECT quorum.get('k')});
is(all_lines(), '', 'the log can be turned off');

$cluster->stop;
done_testing();

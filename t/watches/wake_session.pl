# A session that quorum.poll() has subscribed behaves like any idle one, and hears only what it may.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/wake_session.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession 'bytes_of';
use JSON::XS;
use MIME::Base64;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

use constant MANY => $ENV{PGQ_SOAK} ? 10_000 : 500;

local $ENV{PGQ_FAULTS} = 1;

my $cluster =
  QuorumCluster->new('idle', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my ($admin, $session, $witness) = map { IdleSession->new($cluster, 1) } 1 .. 3;
my $pid = $session->pid;

sub watch_of { my ($key, $id) = @_; return { id => $id // 1, watch => { key => bytes_of($key) } } }

sub subscribe
{
	my ($who, @items) = @_;
	return $cluster->wait_until('a subscription',
		sub { my $answer = $who->poll(@items); $answer->{subscribed} && $answer });
}

sub text_of
{
	my ($payload) = @_;
	return $payload unless ref $payload;
	return $payload->{poll}
	  ? 'poll'
	  : join(' ', map { decode_base64($_->{kv}{value}) } @{ $payload->{items}[0]{events} });
}

my $marks = 0;

# Put a new value, and return whether the witness hears of it before a request to poll.  An older
# notification, such as that of a notifier's end, must not count for the new value.
sub witness_hears_mark
{
	my $mark = ++$marks;
	my $text = '';
	subscribe($witness, watch_of('witness'));
	$admin->sql("SELECT quorum.put('witness', '$mark')");
	$text = text_of($witness->hear) until $text eq $mark || $text eq 'poll';
	return $text eq $mark;
}

# Return when the notifier has dealt with all changes so far.  It has finished the batch of the first
# mark when it sends the second.
sub dispatched
{
	$cluster->wait_until('an event for the witness', \&witness_hears_mark) for 1, 2;
	return;
}

sub heard_after_put
{
	$admin->sql("SELECT quorum.put('k', 'v')");
	dispatched();
	return join(' ', map { text_of($_) } $session->heard);
}

sub error_of
{
	my ($code) = @_;
	return eval { $code->(); 1 } ? '' : $@;
}

subscribe($session, watch_of('k'));
is(heard_after_put(), 'v', 'an idle session hears of a change');
ok( $cluster->wait_until(
		'its sleep',
		sub {
			$admin->sql(
				"SELECT concat(state, wait_event, backend_xmin) FROM pg_stat_activity WHERE pid = $pid"
			) eq 'idleClientRead';
		}),
	'and looks like any other');

# PostgreSQL puts off the statistics of a statement that closely follows another.  They are checked below.
my $counted = IdleSession->new($cluster, 1);
subscribe($counted, watch_of('never'));
$counted->sql($_)
  for 'CREATE TABLE counted ()', 'SELECT pg_stat_force_next_flush()',
  'INSERT INTO counted DEFAULT VALUES';

$admin->sql("NOTIFY quorum_poll, 'forged'; SELECT pg_cancel_backend($pid)");
$admin->sql($_) for 'CREATE DATABASE other', 'DROP DATABASE other';    # waits for each backend
is(heard_after_put(), 'v', 'NOTIFY, a cancellation and a barrier leave it alone');

$session->begin('SELECT 1', 'SELECT 2');
is($session->result . $session->result, '12', 'statements that arrive together are all executed');
like(error_of(sub { $session->sql('SELECT 1 / 0') }),
	qr/SERROR.*division/, 'an error is only an error');
$session->result;

my $psql = $cluster->session_on($cluster->conninfo(1) . ' sslmode=require');
my $items = encode_json([ watch_of('tls') ]);
$cluster->send_to($psql,
	"SELECT quorum.poll(json_build_object('pid', pg_backend_pid(), 'items', json '$items')::text);"
);
$cluster->hear($psql, qr/subscribed/);
$admin->sql("SELECT quorum.put('tls', '')");
dispatched();
$cluster->send_to($psql, "SELECT;\nSELECT;");
ok($cluster->hear($psql, qr/"quorum_poll" with payload.*events.*PID 0/),
	'libpq hears it, over TLS');
$cluster->close_session($psql);

$session->sql('LISTEN own');
$admin->sql("NOTIFY own, 'text'");
is($session->hear, 'own: text', 'its own channels work');
$session->sql('UNLISTEN own');

$session->sql('BEGIN');
is(heard_after_put(), '', 'nothing comes in a transaction');
$session->sql('ROLLBACK');
is(text_of($session->hear), 'v', 'but after it');

my $watcher = IdleSession->new($cluster, 1);
$watcher->sql("SELECT quorum.watch('watched')");

# The notifier has finished the batch of this change when it begins the next one.
sub put_watched
{
	my ($value) = @_;
	for ($value, 'next')
	{
		$admin->sql("SELECT quorum.put('watched', '$_')");
		$watcher->hear;
	}
	return;
}

for my $order ([qw(watch poll)], [qw(poll watch)])
{
	my $both = IdleSession->new($cluster, 1);
	my %begin = (
		watch => sub { $both->sql("SELECT quorum.watch('watched')") },
		poll => sub { subscribe($both, watch_of('polled')) });
	$begin{$_}->() for @$order;
	my $name = join(', then ', @$order);

	put_watched('idle');
	like($both->hear . $both->hear, qr/idle.*next/, "$name: the watch tells an idle session");
	$both->sql('BEGIN');
	put_watched('busy');
	$both->sql('COMMIT');
	like($both->{heard}[0], qr/busy/, "$name: and one in a transaction before it is ready");
	$both->hear for 1, 2;
	$admin->sql("SELECT quorum.put('polled', 'after')");
	is(text_of($both->hear), 'after', "$name: the poll tells it after that");
}

for my $end ('UNLISTEN quorum_poll',
	'UNLISTEN *', 'DISCARD ALL', qq{SELECT quorum.poll('{"pid": $pid}')})
{
	subscribe($session, watch_of('k'));
	$session->sql($end);
	is(heard_after_put(), '', "$end ends the subscription");
}

my $since = subscribe($session, watch_of('k'))->{revision};
$session->begin("CALL quorum.watch_stream('k', start_revision => $since + 1)");
$cluster->wait_until(
	'the stream',
	sub {
		$admin->sql("SELECT wait_event_type FROM pg_stat_activity WHERE pid = $pid") eq 'Extension';
	});
$admin->sql("SELECT quorum.put('k', 'streamed')");
like($session->hear, qr/^quorum: .*streamed/, 'a stream runs beside a subscription');
$admin->sql("SELECT pg_cancel_backend($pid)");
like(error_of(sub { $session->result }), qr/57014/, 'and can be canceled');
$session->result;
is(text_of($session->hear), 'streamed', 'which then tells its own events');

my $position = subscribe($session, watch_of('k'))->{items}[0]{position};
$admin->sql(
	"SET pg_quorum.commit_mode = immediate; SELECT quorum.put('k' || n, '') FROM generate_series(1, 100) n"
);
my $revision = $admin->sql('SELECT quorum.revision()');
dispatched();
$admin->sql("SELECT quorum.compact($revision)");
is($session->poll({ %{ watch_of('k') }, position => $position })->{items}[0]{error},
	undef, 'a watch without events outlives a compaction');

$position = subscribe($session, watch_of('k'))->{items}[0]{position};
$admin->sql("SELECT quorum.put('other', 'kept')");
dispatched();
is(text_of($session->poll({ %{ watch_of('other') }, position => $position })),
	'kept', 'but another one with its id skips nothing');

# Many places
my @places = map {
	{ id => $_, lock => bytes_of("lock$_"), holder => bytes_of('waiter'), ttl_ms => 3_600_000 }
} 1 .. MANY;
my $lease = $admin->sql("SELECT quorum.lease_grant('1h')");
$admin->sql(
	"SET pg_quorum.commit_mode = immediate;
		SELECT quorum.txn('{}', array_agg(quorum.op_put('lock' || n || '/$lease', '', lease => $lease)))
	FROM generate_series(1, ${\ MANY}) n GROUP BY n / 100");
for (my @new = @places; @new;)
{
	@{ $places[ $_->{id} - 1 ] }{qw(token peek)} = ($_->{token}, \1)
	  for @{ $session->poll(splice(@new, 0, 100))->{items} };
}
subscribe($session, @places);
for my $id (MANY, 1)
{
	$admin->sql("SELECT quorum.delete('lock$id/$lease')");
	is_deeply(
		$session->hear,
		{
			items =>
			  [ { id => $id, token => $places[ $id - 1 ]{token}, admitted => JSON::XS::true } ]
		},
		"place $id of many is admitted");
}
$admin->sql("SELECT quorum.delete('lock2/', prefix => true)");
is(text_of($session->hear), 'poll', 'but none that goes together with the holder');

my $deaf = IdleSession->new($cluster, 1);
subscribe($deaf, watch_of('flood'));
my $bytes = 0;
for (1 .. 60)
{
	subscribe($session, watch_of('flood'));
	$admin->sql("SELECT quorum.put('flood', repeat('v', 10000))");
	$bytes += length text_of($session->hear);
}
is($bytes, 600_000, 'a client that does not read holds up no other');
$bytes = 0;
while ((my $text = text_of($deaf->hear)) ne 'poll') { $bytes += length $text }
cmp_ok($bytes, '<', 100_000, 'it is soon told to poll for the rest');

subscribe($deaf, watch_of('flood'));
$deaf->sql('SET idle_session_timeout = 50');
like(error_of(sub { $deaf->hear }), qr/57P05/, 'idle_session_timeout applies');

SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 2 unless $ENV{FAULT_POINTS};
	my $writer = IdleSession->new($cluster, 1);
	subscribe($session, watch_of('k'));
	append_to_file($cluster->node(1)->data_dir . '/fault.keys_committed', 'stop');
	$writer->begin(
		"BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; CREATE TABLE flag (); SELECT quorum.put('k', 'both'); COMMIT"
	);
	is(text_of($session->hear), 'poll', 'an event is not sent before the rows of its transaction');
	$cluster->wait_until('the stop',
		sub { slurp_file('/proc/' . $writer->pid . '/stat') =~ /\) T / });
	kill('CONT', $writer->pid);
	$writer->result;
	is($session->sql('SELECT count(*) FROM flag'), 0, 'and the session goes on');
}

ok( $cluster->wait_until(
		'its statistics',
		sub { $admin->sql("SELECT pg_stat_get_tuples_inserted('counted'::regclass)") }),
	'an idle session reports its statistics');

subscribe($session, watch_of('k'));
dispatched();
kill('TERM', $cluster->worker_pid(1, 'pg_quorum notifier'));
$admin->sql("SELECT quorum.put('k', 'later')");
is(text_of($session->hear), 'later', 'a new notifier goes on with a watch');
subscribe($session, $places[2]);
dispatched();
kill('TERM', $cluster->worker_pid(1, 'pg_quorum notifier'));
is(text_of($session->hear), 'poll', 'and has a waiter poll');

$admin->sql(
	"CREATE ROLE demoted SUPERUSER IN ROLE quorum_reader;
	SELECT quorum.user_add('root', 'secret'), quorum.role_add('root'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()"
);
$session->sql('SET ROLE demoted');
subscribe($session, watch_of('k'));
is(heard_after_put(), 'v', 'a role hears what it may read');
$admin->sql('ALTER ROLE demoted NOSUPERUSER');
is(heard_after_put(), 'poll', 'and nothing once it may not');

$cluster->stop;
like(error_of(sub { $witness->hear for 1, 2 }), qr/57P01/, 'a shutdown ends the session');
done_testing();

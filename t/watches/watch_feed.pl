# Streams get their events from the feed, and read the history when that does not have them.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_feed.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Watchers;

use constant SESSIONS => 4;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

local $ENV{PGQ_FAULTS} = 1;

my $cluster =
  QuorumCluster->new('feed', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $conninfo = $cluster->conninfo(1);
my $streams = "FROM pg_stat_activity WHERE query LIKE 'CALL quorum.watch_stream%'";

sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }
sub notifier { return $cluster->worker_pid(1, 'pg_quorum notifier') }

my $watchers = Watchers->new($conninfo, SESSIONS,
	"CALL quorum.watch_stream('s/%d/', prefix => true, prev_value => true)");

# After one more event for each, every stream has heard what the history has for it.
my $since = sql('SELECT quorum.revision()');
my @expected = map { [] } 1 .. SESSIONS;

sub all_heard
{
	my ($name) = @_;
	sql("SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('s/' || n || '/last', '') FROM generate_series(0, "
		  . (SESSIONS - 1) . ') n');
	for my $s (0 .. SESSIONS - 1)
	{
		push @{ $expected[$s] }, split(
			/\n/,
			sql("SELECT concat_ws(' ', mod_revision, key, coalesce(length(value), 0))
			FROM quorum.changes($since, 's/$s/', prefix => true)"));
		$watchers->heard_until(sub { $watchers->payloads($s) >= @{ $expected[$s] } });
	}
	$since = sql('SELECT quorum.revision()');
	my @heard = map {
		[ map { "$_->{mod_revision} $_->{key} " . length($_->{value} // '') }
			  $watchers->events($_) ]
	} 0 .. SESSIONS - 1;
	return is_deeply(\@heard, \@expected, $name);
}

sub put_many
{
	my ($count, $length) = @_;
	return sql(
		"SET pg_quorum.commit_mode = immediate;
			SELECT quorum.put('s/' || n % 5 || '/' || n % 7, repeat('v', $length)) FROM generate_series(1, $count) n"
	);
}

all_heard('each stream gets its own events');

# A stream that reads the store takes this file away.
my $unread = $cluster->node(1)->data_dir . '/fault.reader_history';

sub by_feed
{
	return $cluster->wait_until(
		'events without a read',
		sub {
			PostgreSQL::Test::Utils::append_to_file($unread, 'note') unless -e $unread;
			my $count = $watchers->payloads(0);
			sql("SELECT quorum.put('other', ''); SELECT quorum.put('s/0/mail', '')");
			return $watchers->heard_until(sub { $watchers->payloads(0) > $count })
			  && unlink($unread);
		});
}
ok(by_feed(), 'no stream reads the store, for its own events or those of others');

put_many(150, 'CASE WHEN n % 11 = 0 THEN 40000 WHEN n % 3 = 0 THEN 9000 ELSE n END');
all_heard('values that fit in the feed, and others between them');

sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('s/1/many/' || n, 'v') FROM generate_series(1, 400) n"
);
sql("SELECT quorum.delete('s/', prefix => true)");
all_heard('a revision with many events');

my @backends = split(/\n/, sql("SELECT pid $streams"));
$cluster->stop_asleep(1, $_) for @backends;
put_many(1000, 30_000);
kill('CONT', @backends);
all_heard('the feed has moved on');

my $notifier = notifier();
$cluster->stop_asleep(1, $notifier);
put_many(20, 1);
kill('CONT', $notifier);
all_heard('a notifier that has stalled');

ok(by_feed(), 'the streams are back at the feed');
kill('TERM', $notifier);
put_many(50, 1);
all_heard('a notifier that is replaced');
ok(by_feed(), 'the new one fills the feed');
all_heard('and repeats nothing');
$watchers->finish;
ok($cluster->wait_until('the end of the streams', sub { sql("SELECT count(*) $streams") == 0 }),
	'the streams end with their clients');

# A canceled stream leaves nothing to the next one of the session.
my $session = $cluster->session(1);
$cluster->send_to($session, "CALL quorum.watch_stream('first');");

sub begun
{
	my ($key) = @_;
	return $cluster->wait_until(
		'the stream',
		sub {
			sql("SELECT count(*) $streams AND query LIKE '%$key%' AND wait_event_type = 'Extension' AND state = 'idle'"
			);
		});
}
begun('first');
sql("SELECT pg_cancel_backend(pid) $streams");
$cluster->send_to($session, "CALL quorum.watch_stream('second');");
begun('second');
sql("SELECT quorum.put('first', 'unheard')");

# What a role may read also depends on PostgreSQL's catalogs.
sql("CREATE ROLE demoted SUPERUSER IN ROLE quorum_reader;
	SELECT quorum.user_add('root', 'secret'), quorum.role_add('root'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()"
);
my $demoted = $cluster->session(1);
$cluster->send_to($demoted, "SET ROLE demoted;\nCALL quorum.watch_stream('third');\n\\echo over");
begun('third');
my $listener = Watchers->new($conninfo, 1, "SET ROLE demoted; SELECT quorum.watch('third')");
$cluster->wait_until('the watch',
	sub { sql("SELECT count(*) FROM quorum.watches WHERE state = 'active'") });
sql('ALTER ROLE demoted NOSUPERUSER');
sql("SELECT quorum.put('third', 'unheard')");
ok($cluster->hear($demoted, qr/over/), 'a stream ends when its role is no longer a superuser');
like($demoted->{out}, qr/"CANCELED", "reason": "permission denied"/, 'and says why');
unlike($demoted->{out}, qr/unheard/, 'without a later event');
$cluster->close_session($demoted);
$listener->heard_until(sub { $listener->payloads });
is(join(' ', map { $_->{type} } $listener->events), 'CANCELED', 'so does a watch by NOTIFY');
$listener->finish;

sql('SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
ok($cluster->hear($session, qr/"quorum.mvcc" does not exist/), 'a stream ends with the extension');
unlike($session->{out}, qr/unheard/, 'and has heard nothing for the one before it');
$cluster->close_session($session);

$cluster->stop;
done_testing();

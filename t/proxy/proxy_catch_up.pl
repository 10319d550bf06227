# A session without a store that has to read the history itself: on a proxy, in another database
# of a proxy, and in another database of a member.  Its watch starts in the past, or the feed has
# moved on.  Members fail meanwhile.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_catch_up.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use JSON::XS;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Timeout qw(wait_until);

use constant BACKLOG => 300;    # events of 1 kB, which take several pages

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly
local $ENV{PGQ_FAULTS} = 1;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'catch_up',
	plain => [ 1 .. 3 ],
	conf => "max_connections = 100\npg_quorum.request_timeout = '60s'")->start;

# The proxy uses the members that fail, and n3 serves the test.
my $members = join('; ', map { $cluster->conninfo($_) } 1, 2);
my $proxy = $cluster->start_proxy(
	"max_connections = 100\nlisten_addresses = '127.0.0.1'\npg_quorum.proxy_for = '$members'");
my $member = $cluster->node(3);
for my $node ($member, $proxy)
{
	$node->safe_psql('postgres', 'CREATE ROLE stranger; CREATE DATABASE other');
	$node->safe_psql('other', 'CREATE EXTENSION pg_quorum');
}
$proxy->safe_psql('postgres', "ALTER DATABASE other SET quorum.prefix = ''");
my @places = (
	{ name => 'proxy', node => $proxy, database => 'postgres' },
	{ name => "proxy's other database", node => $proxy, database => 'other' },
	{ name => "member's other database", node => $member, database => 'other' });

sub store { my ($sql) = @_; return $cluster->sql(3, "SET quorum.prefix = 'app/'; $sql") }

sub put
{
	my ($key) = @_;
	return $cluster->wait_until("a write of $key",
		sub { $cluster->try_sql(3, 'SELECT quorum.revision()') })
	  && store("SELECT quorum.put('$key', '')");
}

sub write_backlog
{
	my ($keys) = @_;
	my $third = "SELECT count(quorum.put('$keys' || i, repeat('v', 1000)))
		FROM generate_series(1, @{[ BACKLOG / 3 ]}) i;";
	return store($third x 3);
}

sub session_at
{
	my ($place, @statements) = @_;
	my $session =
	  IdleSession->on_port($place->{node}->port, $cluster->superuser, $place->{database});
	$session->sql($_) for "SET quorum.prefix = 'app/'", @statements;
	return $session;
}

# The next notifications, up to the event of a key that ends with "last", or the end of a watch
sub heard
{
	my ($session) = @_;
	my @heard;
	while (!@heard || $heard[-1] !~ /last$|^[A-Z]/)
	{
		wait_until('a notification', sub { $session->receive_arrived; @{ $session->{heard} } })
		  or last;
		my $event = decode_json($session->hear =~ s/^\w+: //r);
		push @heard, $event->{key} ? "$event->{mod_revision} $event->{key}" : $event->{type};
	}
	return \@heard;
}

sub history
{
	my ($keys, $since) = @_;
	my $changes = "FROM quorum.changes($since, '$keys', prefix => true)";
	return [ split(/\n/, store("SELECT mod_revision || ' ' || key $changes")) ];
}

sub state_of
{
	my ($place, $session) = @_;
	return $place->{node}
	  ->safe_psql('postgres', 'SELECT min(state) FROM quorum.watches WHERE pid = ' . $session->pid);
}

sub fault_file { my ($place) = @_; return $place->{node}->data_dir . '/fault.reader_history' }

# Let a session stop when it is about to read a page of the history.
sub stop_at_next_page
{
	my ($place, $session, $go_on) = @_;
	append_to_file(fault_file($place), 'stop');
	$go_on->();
	wait_until(
		'the stop of the session',
		sub { !-e fault_file($place) && slurp_file('/proc/' . $session->pid . '/stat') =~ /\) T / }
	);
	return;
}

# Its first page has been read then.
sub commit_and_stop_halfway
{
	my ($place, $session) = @_;
	stop_at_next_page($place, $session, sub { $session->begin('COMMIT') });
	stop_at_next_page($place, $session, sub { kill('CONT', $session->pid) });
	return;
}

# ---------------------------------------------------------------------------
# A start in the past
# ---------------------------------------------------------------------------

my $since = store('SELECT quorum.revision()');
write_backlog('past/');
put('past/last');
my $watch_past = "SELECT quorum.watch('past/', prefix => true, start_revision => $since + 1)";
my $past = history('past/', $since);
for my $place (@places)
{
	is_deeply(heard(session_at($place, $watch_past)), $past, "$place->{name}: a start in the past");

	# as after a function with SECURITY DEFINER, or with a SET clause
	for my $change ('SET ROLE stranger', 'RESET quorum.prefix')
	{
		my $session = session_at($place, 'BEGIN', $watch_past, $change, 'COMMIT');
		is_deeply(heard($session), $past, "$place->{name}: also after $change");
	}
}
my $stranger = session_at($places[2], 'BEGIN', $watch_past, 'SET ROLE stranger', 'COMMIT');
heard($stranger);
$stranger->sql('RESET ROLE');
$member->safe_psql('other', 'GRANT quorum_reader TO stranger');
store('REVOKE EXECUTE ON FUNCTION quorum.revision FROM PUBLIC, quorum_reader');
like(
	eval { $stranger->sql('SET ROLE stranger; SELECT quorum.revision()') } // $@,
	qr/permission denied for function revision/,
	'the statements after that have only the rights of their role');
store('GRANT EXECUTE ON FUNCTION quorum.revision TO quorum_reader');

# ---------------------------------------------------------------------------
# Sessions stay in transactions while the feed moves on
# ---------------------------------------------------------------------------

$since = store('SELECT quorum.revision()');
for my $place (@places)
{
	$place->{$_} = session_at($place, "SELECT quorum.watch('k/', prefix => true)", 'BEGIN')
	  for qw(plain cut killed frozen compacted alone);
	$place->{small} = session_at($place, "SELECT quorum.watch('small/', prefix => true)", 'BEGIN');
	$place->{flood} =
	  session_at($place, "SELECT quorum.watch('flood', prev_value => true)", 'BEGIN');
	$place->{prompt} = session_at($place, "SELECT quorum.watch('prompt/last')");
	$place->{compacted}->sql($_) for 'COMMIT', "SELECT quorum.watch('quiet/last')", 'BEGIN';
}
write_backlog('k/');
put('small/last');

# An event has two values, so these are more than the 16 MB of the feed.
store(
	"SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('flood', repeat('v', 8000))) FROM generate_series(1, 1100)");
put('k/last');
my $backlog = history('k/', $since);
is(scalar(@$backlog), BACKLOG + 1, 'the history has the backlog');

sub await_feed
{
	my $revision = put('prompt/last');
	is_deeply(heard($_->{prompt}), ["$revision prompt/last"], "$_->{name}: others do not wait")
	  for @places;
	return;
}

sub goes_on
{
	my ($place, $which, $name) = @_;
	is_deeply(heard($place->{$which}), $backlog, "$place->{name}: each event once $name");
	return;
}

await_feed();
for my $place (@places)
{
	is(state_of($place, $place->{plain}), 'catching up', "$place->{name}: the feed has moved on");
	$place->{plain}->sql('COMMIT');
	goes_on($place, 'plain', 'from the history');
}

# A session that needs the history whenever an event comes during its read would never return.
for my $place (@places)
{
	stop_at_next_page($place, $place->{small}, sub { $place->{small}->begin('COMMIT') });
}
my $meanwhile = put('small/last');
await_feed();
for my $place (@places)
{
	append_to_file(fault_file($place), 'error');
	kill('CONT', $place->{small}->pid);
	heard($place->{small});
	is_deeply(heard($place->{small}),
		["$meanwhile small/last"], "$place->{name}: an event that comes during the last read");
	ok(unlink(fault_file($place)), "$place->{name}: is taken from the feed");
}

# ---------------------------------------------------------------------------
# Failures between two pages
# ---------------------------------------------------------------------------

is($_->{frozen}->sql('SELECT name FROM quorum.status'), 'n1', "$_->{name}: it uses n1")
  for @places[ 0, 1 ];
commit_and_stop_halfway($_, $_->{frozen}) for @places[ 0, 1 ];
my $postmaster = $cluster->node(1)->{_pid};
my @processes =
  ($postmaster, split(' ', slurp_file("/proc/$postmaster/task/$postmaster/children")));
kill('STOP', @processes);
kill('CONT', $_->{frozen}->pid) for @places[ 0, 1 ];
goes_on($_, 'frozen', 'while a member hangs') for @places[ 0, 1 ];
kill('CONT', @processes);
$cluster->agreed;

commit_and_stop_halfway($_, $_->{cut}) for @places;
$cluster->sql($_,
	"SELECT pg_terminate_backend(pid, 120000) FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy'"
) for $cluster->members;
for my $place (@places)
{
	append_to_file(fault_file($place), 'error');
	kill('CONT', $place->{cut}->pid);
	goes_on($place, 'cut', 'after a lost connection and an error');
}

my ($serving) = $places[0]{killed}->sql('SELECT name FROM quorum.status') =~ /(\d)/;
commit_and_stop_halfway($_, $_->{killed}) for @places;
$cluster->kill_postmaster($serving);
kill('CONT', $_->{killed}->pid) for @places;
goes_on($_, 'killed', 'after the death of a member') for @places;
$cluster->start_member($serving);
$cluster->agreed;

# ---------------------------------------------------------------------------
# The history cannot be had
# ---------------------------------------------------------------------------

my $compacted = put('other');
store("SELECT quorum.compact($compacted)");
$cluster->agreed;
await_feed();
$_->{compacted}->sql('COMMIT') for @places;
is_deeply(heard($_->{compacted}), ['COMPACTED'], "$_->{name}: a compaction ends the watch")
  for @places;
my $quiet = put('quiet/last');
is_deeply(heard($_->{compacted}), ["$quiet quiet/last"], "$_->{name}: but none that missed nothing")
  for @places;

my $log_end = -s $proxy->logfile;
$cluster->stop('immediate');
$proxy->wait_for_log(qr/ERROR:/, $log_end);    # of the relay
my $alone = $places[0]{alone};
$alone->sql('COMMIT');
is($alone->sql('SELECT 1'), 1, 'without a member, the session executes statements');
$cluster->advance_clock(21);
is_deeply(heard($alone), ['CANCELED'], 'and its watch ends');

$proxy->stop;
done_testing();

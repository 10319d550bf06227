# Random readers on members, on a proxy and in their other databases, beside writers and troubles.
#
# The readers pause, sit in transactions, leak watches, and listen to named watches and to channels of
# their own.  The oracle is the history (lib/Watching/).  Each watch hears its events once and in order,
# none within a transaction, and all without sending a statement.  It ends only with COMPACTED, after its
# session has missed a compacted event, or with CANCELED, after a lapse of its member.  Sessions that do
# not read delay nobody, and take neither memory nor room in PostgreSQL's queue.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/random_watchers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use FaultSteps;
use IdleSession 'bytes_of';
use List::Util qw(any max sum);
use LoadErrors 'crashes';
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Timeout 'wait_until';
use Waits 'make_leader';
use Watching::History;
use Watching::Reader;

use constant { READERS => 16, STEPS_OF_ROUND => 50, LEAKED_WATCHES => 250 };

# More than the feed and the buffers of a socket hold together
use constant FLOOD_MB => 22;

# What a backend may take meanwhile
use constant MAX_GROWTH_KB => 10 * 1024;

my %NAMED = (
	all_of_a => { selector => 'p/k/a/' },
	puts_of_b => { selector => 'p/k/b/', kind => 'PUT', has_previous => 1 },
	pulse => { selector => 'p/k/', only_revisions => 1 });

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();
note 'seed ' . fault_seed();

my $cluster = QuorumCluster->new('watchers', proxies => 1, plain => [ 1 .. 3 ])->start;
my @members =
  map { +{ name => "n$_", number => $_, node => $cluster->node($_) } } $cluster->members;
my $proxy = {
	name => 'the proxy',
	node => $cluster->start_proxy(
		"listen_addresses = '127.0.0.1'\nmax_connections = 60\nlog_statement = none")
};
my @servers = (@members, $proxy);
$proxy->{some_member} = { name => 'a member of the proxy', lapses => 0, lapses_told => 0 };

for my $server (@servers)
{
	@$server{qw(user lapses lapses_told notified)} = ($cluster->superuser, 0, 0, 0);
	$server->{node}->safe_psql('postgres', 'CREATE DATABASE other');
	$server->{node}->safe_psql('other', 'CREATE EXTENSION pg_quorum');
	$server->{node}->safe_psql('other', "ALTER DATABASE other SET quorum.prefix = ''")
	  if $server == $proxy;
	$server->{sessions}{$_} = patient_session($server, $_) for qw(postgres other);
	$server->{writer} = patient_session($server, 'postgres');
	$server->{writer}->sql('SET pg_quorum.commit_mode = immediate');
}

my $healthy = $members[0];    # is not cut off
my $history = Watching::History->new($healthy->{sessions}{postgres});
my ($dice, $busy_writer, @readers);
my $tags = 0;

sub patient_session
{
	my ($server, $database) = @_;
	my $session = IdleSession->on_port($server->{node}->port, $server->{user}, $database);
	$session->sql("SET pg_quorum.request_timeout = '120s'");
	return $session;
}

sub sql_on { my ($server, $statement) = @_; return $server->{sessions}{postgres}->sql($statement) }
sub up_to { my ($most) = @_; return 1 + int($dice->fraction * $most) }

# ---------------------------------------------------------------------------
# Writers
# ---------------------------------------------------------------------------

# An election can leave a write without an answer.  The history tells what became of it.
sub finish_writes
{
	my $writer = $busy_writer // return;
	undef $busy_writer;
	return if eval { $writer->result; 1 };
	die $@ if $@ !~ /C(?:08007|57P03)/;
	return $writer->result;
}

# The readers take their next steps while this runs.
sub begin_writes
{
	my ($statement) = @_;
	finish_writes();
	$busy_writer = $healthy->{writer};
	return $busy_writer->begin($statement);
}

sub value_of { my ($size) = @_; return "'v" . ++$tags . "-' || n || repeat('x', $size)" }
sub some_folder { return $dice->one_of('p/k/a/', 'p/k/b/') }

sub put_some
{
	my ($count, $size) =
	  $dice->chance(0.1) ? (1, 200_000) : (up_to(12), $dice->one_of(0, 0, 300, 3900, 7800, 9000));
	my $key = "'" . some_folder() . "' || (n + " . up_to(8) . ') % 8';
	return begin_writes(
		"SELECT count(quorum.put($key, @{[ value_of($size) ]})) FROM generate_series(1, $count) n");
}

# These go on while the readers take several steps.
sub put_steadily
{
	my $put = "quorum.put('@{[ some_folder() ]}' || n % 8, @{[ value_of(10) ]})";
	return begin_writes("SELECT count($put), count(pg_sleep(0.001)) FROM generate_series(1, 40) n");
}

sub bulk_statement
{
	my ($folder, $count, $size) = @_;
	return "INSERT INTO quorum.keys (key, value) SELECT '$folder' || n, @{[ value_of($size) ]}
		FROM generate_series(1, $count) n ON CONFLICT (key) DO UPDATE SET value = excluded.value";
}

sub put_bulk { return begin_writes(bulk_statement(some_folder(), $dice->one_of(5, 40, 300), 10)) }

sub delete_folder
{
	return begin_writes("SELECT quorum.delete('" . some_folder() . "', prefix => true)");
}

sub notify
{
	my ($reader) = @_;
	my ($server, $database) = @$reader{qw(server database)};
	my $payload = ++$server->{notified};
	push @{ $_->{own_channels}{jobs} }, $payload
	  for
	  grep { $_->{server} == $server && $_->{database} eq $database && $_->{own_channels}{jobs} }
	  @readers;
	return $server->{sessions}{$database}->sql("NOTIFY jobs, '$payload'");
}

# ---------------------------------------------------------------------------
# Readers
# ---------------------------------------------------------------------------

sub new_reader
{
	my ($server, $database) = @_;
	$server //= $dice->one_of(@servers, $proxy);
	$database //= $dice->one_of(qw(postgres postgres other));
	my $needs_prefix = $database eq 'other' && $server != $proxy;
	return Watching::Reader->new($history, $server, $database,
		$needs_prefix || $dice->chance(0.2) ? 'p/' : '');
}

sub some_watch
{
	return {
		selector => $dice->one_of(
			some_folder(), some_folder(),
			some_folder() . up_to(7), 'p/k/quiet',
			$dice->one_of('p/k/', 'p/k/f/1')),
		kind => $dice->one_of('', '', '', 'PUT', 'DELETE'),
		has_previous => $dice->chance(0.3),
		max_rows => $dice->one_of(0, 1, 20),
		start => $dice->chance(0.3) ? max(2, $history->{revision} + 5 - up_to(40)) : 0
	};
}

sub read_arrived
{
	$_->receive_arrived for grep { !$_->{is_paused} } @readers;
	return;
}

# Wait until a function of the readers returns no complaint.  They send nothing but the calls of wait.
sub await
{
	my ($what, $complaints) = @_;
	return
	  if wait_until($what, sub { read_arrived(); !(() = $complaints->()) }, undef,
		last_pause => 0.05);
	die join("\n", $complaints->()) . "\n";
}

# Those that read hear everything, whatever the others do.
sub settle
{
	my (@among) = @_;
	finish_writes();
	$history->record;
	return await(
		'the readers hear all',
		sub {
			map { $_->lacks } grep { $_->reads } @among ? @among : @readers;
		});
}

sub end_transaction
{
	my ($reader) = @_;
	$reader->sql($dice->one_of(qw(COMMIT ROLLBACK))) if $reader->{in_transaction};
	return;
}

sub watch
{
	my ($reader) = @_;
	end_transaction($reader);
	$reader->sql('BEGIN') if $dice->chance(0.2);
	my ($watch) = $reader->watch(some_watch());
	return unless $reader->{in_transaction};
	put_some();
	finish_writes();
	$watch->{in_order_after} = $history->record;
	$reader->excuse($watch->{after} + 1, $watch->{in_order_after});
	return $reader->sql('COMMIT');
}

sub leak_watches
{
	my ($reader) = @_;
	return
	  if any { $_->{server} == $reader->{server} && $_->watches > LEAKED_WATCHES / 2 } @readers;
	end_transaction($reader);
	finish_writes();
	return $reader->watch(map { +{ selector => 'p/k/a/' . $_ % 100 } } 1 .. LEAKED_WATCHES);
}

# What has piled up in a transaction must not come when that commits.
sub unwatch
{
	my ($reader) = @_;
	my $watch = $dice->one_of($reader->watches) // return;
	my $is_own = !$watch->{is_named} && !$watch->{lender};
	$reader->sql(
		$is_own && $dice->chance(0.5)
		? "SELECT quorum.unwatch('$watch->{channel}')"
		: "UNLISTEN $watch->{channel}");
	return $reader->sql('ROLLBACK') if $reader->{in_transaction} && $dice->chance(0.3);
	$history->record;
	$reader->forget($watch);
	return $reader->{in_transaction} && $reader->sql('COMMIT');
}

sub listen_to_named
{
	my ($reader) = @_;
	my $channel = $dice->one_of(sort keys %NAMED);
	return
	  if $reader->{database} ne 'postgres' || $reader->{prefix} || $reader->{watches}{$channel};
	end_transaction($reader);
	return $reader->listen_to($channel, { %{ $NAMED{$channel} }, is_named => 1 });
}

sub listen_to_other
{
	my ($reader) = @_;
	my $place = sub { "@{ $_[0] }{qw(server database prefix)}" };
	my $lender =
	  $dice->one_of(grep { $_->reads && !$_->{call} && $place->($_) eq $place->($reader) } @readers)
	  // return;
	settle($lender);
	my $original = $dice->one_of(grep { !$_->{start} } $lender->own_watches) // return;
	return if $reader->{watches}{ $original->{channel} };
	end_transaction($reader);
	return $reader->listen_to($original->{channel},
		{ %$original{qw(selector kind has_previous)}, lender => $lender, original => $original });
}

sub listen_to_jobs
{
	my ($reader) = @_;
	end_transaction($reader);
	$reader->sql('LISTEN jobs');
	return $reader->{own_channels}{jobs} //= [];
}

sub poll
{
	my ($reader) = @_;
	return if $reader->{in_transaction};
	return $reader->poll({ id => 1, watch => { key => bytes_of('quiet') } });
}

# Messages that no ReadyForQuery answers: Flush, and Close of the unnamed statement
sub send_without_sync
{
	my ($reader) = @_;
	return $reader->{raw}->send($dice->one_of(pack('aN', 'H', 4), pack('aNZ*', 'C', 6, 'S')));
}

sub begin
{
	my ($reader) = @_;
	return $reader->sql($reader->{in_transaction} ? 'SELECT 1' : 'BEGIN');
}

sub disconnect
{
	my ($reader) = @_;
	$_->{has_ended} = 1 for $reader->watches;
	@readers = grep { $_ != $reader } @readers;
	return close($reader->{raw}->socket);
}

sub add_reader
{
	my ($call, $server, $selector) = @_;
	my $reader = new_reader($server);
	my $watch = some_watch();
	$watch->{selector} = $selector if $selector;
	$watch->{start} ||= $history->{revision} + 1 if $call ne 'watch';
	push @readers, $reader;
	return $reader->$call($watch);
}

# The first take any reader, and the second one that can send a statement.
my @STEPS = (
	(\&put_some) x 10,
	(\&put_bulk, \&notify) x 3,
	\&delete_folder,
	\&put_steadily,
	\&disconnect,
	(sub { $_[0]{is_paused} = 1 }) x 2,
	(sub { $_[0]{is_paused} = 0 }) x 4,
	(sub { settle() }) x 3);
my @STATEMENTS = (
	(\&watch, \&listen_to_named, \&end_transaction) x 4,
	(\&begin, \&unwatch, \&listen_to_jobs, \&listen_to_other) x 2,
	\&leak_watches, \&poll, \&send_without_sync);

sub take_steps
{
	my ($count) = @_;
	for (1 .. $count)
	{
		disconnect($_) for grep { $_->{call} && !$_->watches } @{ [@readers] };
		add_reader($dice->one_of(qw(stream wait_in_loop watch watch watch watch)))
		  while @readers < READERS;
		my $can_send = $dice->one_of(grep { !$_->{is_paused} && !$_->{call} } @readers);
		if ($can_send && $dice->chance(0.5)) { $dice->one_of(@STATEMENTS)->($can_send) }
		else { $dice->one_of(@STEPS)->($dice->one_of(@readers)) }
		read_arrived();
	}
	return;
}

# ---------------------------------------------------------------------------
# Troubles
# ---------------------------------------------------------------------------

sub compact_to
{
	my ($revision) = @_;
	return if $revision <= $history->{compacted};
	$history->{compacted} = $revision;
	return sql_on($healthy, "SELECT quorum.compact($revision, physical => true)");
}

# Every server has read all changes before, so no session that reads may be told COMPACTED.
sub compact
{
	my @scouts = map { new_reader($_, 'postgres') } @servers;
	$_->watch({ selector => 'p/mark' }) for @scouts;
	push @readers, @scouts;
	begin_writes("SELECT quorum.put('p/mark', 'v')");
	settle();
	disconnect($_) for @scouts;
	return compact_to($history->{revision});
}

# Any server may still be reading what this removes.
sub compact_in_haste
{
	my $from = $history->{settled} + 1;
	put_bulk();
	finish_writes();
	my $revision = $history->record;
	$_->excuse($from, $revision) for @readers;
	return compact_to($revision);
}

sub flood
{
	my @added = map { new_reader() } 1 .. 4;
	my ($paused, $in_transaction, $reading, $stream) = @added;
	$_->watch({ selector => 'p/k/f/' }, { selector => 'p/k/quiet' })
	  for $paused, $in_transaction, $reading;
	$stream->stream({ selector => 'p/k/f/', start => $history->{revision} + 1 });
	$_->{is_paused} = 1 for $paused, $stream;
	$in_transaction->sql('BEGIN');
	push @readers, @added;
	add_reader('wait_in_loop', undef, 'p/k/f/1');

	my %kb = map { ($_ => $_->private_kb) } my @stalled =
	  grep { !$_->reads && $_->{call} ne 'wait' } @readers;
	my ($count, $size) = @{ $dice->one_of([ 150, 7000 ], [ 150, 7000 ], [ 4, 260_000 ]) };
	for (1 .. FLOOD_MB)
	{
		begin_writes(bulk_statement('p/k/f/', $count, $size));
		end_notifier() if $dice->chance(0.03);
		read_arrived();
	}
	settle();
	for my $reader (@stalled)
	{
		my $growth = $reader->private_kb - $kb{$reader};
		$reader->fail("its backend has grown by $growth kB") if $growth > MAX_GROWTH_KB;
	}
	check_queue($_) for @servers;
	return @added;
}

# The readers catch up from the history, or find it compacted, while more is written.
sub after_flood
{
	my (@added) = @_;
	put_some();
	$_->{is_paused} = 0 for @added;
	end_transaction($_) for @added;
	settle();
	disconnect($_) for @added;
	return;
}

sub end_notifier
{
	my $server = $dice->one_of(@servers, $proxy);
	return sql_on(
		$server, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
		WHERE backend_type IN ('pg_quorum notifier', 'pg_quorum relay')");
}

sub move_leader
{
	finish_writes();
	my $next = $dice->one_of($cluster->followers);
	put_some();
	return make_leader($cluster, $next);
}

# The watches on the member end, and all others go on.
sub cut_off
{
	my ($number) = @_;
	my $member = $members[ $number - 1 ];
	my @others = grep { $_ != $number } $cluster->members;
	for my $server ($member, $proxy)
	{
		add_reader($_, $server, some_folder()) for qw(watch stream wait_in_loop);
	}
	delete $_->{is_canceled} for map { $_->watches } grep { $_->reads } @readers;
	finish_writes();
	$healthy = $members[ $dice->one_of(@others) - 1 ];
	$history->read_through($healthy->{sessions}{postgres});

	$cluster->set_links($dice->one_of(qw(cut freeze)),
		$cluster->links_between([$number], \@others));
	$cluster->leader(among => \@others);
	put_some() for 1 .. 3;
	settle(grep { $_->{server} != $member } @readers);
	my $is_silent = sub {
		any { !$_->{is_canceled} && !$_->{lender} } $_[0]->watches;
	};
	await(
		'the end of the watches',
		sub {
			map { $_->name . ' is left in silence' }
			  grep { $_->{server} == $member && $_->reads && $is_silent->($_) } @readers;
		});
	compact_in_haste() if $dice->chance(0.3);
	$cluster->heal;
	return $cluster->agreed;
}

my %TROUBLES = (
	'a flood' => sub { after_flood(flood()) },
	'a flood that is compacted' => sub { my @added = flood(); compact(); after_flood(@added) },
	'a compaction' => \&compact,
	'a hasty compaction' => \&compact_in_haste,
	'the end of a notifier' => sub { put_steadily(); wait_until('a notifier', \&end_notifier) },
	'another leader' => \&move_leader,
	'a leader that is cut off' => sub { cut_off($cluster->leader) },
	'a follower that is cut off' => sub { cut_off($dice->one_of($cluster->followers)) });

# ---------------------------------------------------------------------------
# Rounds
# ---------------------------------------------------------------------------

# The application's notifications take less than 100 bytes each.
sub check_queue
{
	my ($server) = @_;
	my $pages = sql_on($server, 'SELECT round(pg_notification_queue_usage() * 1048576)');
	die "the queue of $server->{name} has $pages pages\n"
	  if $pages > 1 + $server->{notified} * 100 / 8192;
	return;
}

# A member logs the end of each lapse.  The proxy always has a member that serves.
sub check_lapses
{
	my $unjustified = sub {
		$_->{lapses} = () = slurp_file($_->{node}->logfile) =~ /member serves again/g for @members;
		$proxy->{some_member}{lapses} = sum(map { $_->{lapses} } @members);
		return map { "$_->{name} has ended a watch without a lapse" }
		  grep { $_->{lapses} < $_->{lapses_told} } @servers, $proxy->{some_member};
	};
	sql_on($_, 'SELECT quorum.revision()') for @servers;
	return await('the end of the lapses', $unjustified);
}

sub create_named_watches
{
	my ($server) = @_;
	my $creator = Watching::Reader->new($history, $server, 'postgres', '');
	for my $channel (sort keys %NAMED)
	{
		my $payload = $NAMED{$channel}{only_revisions} ? 'revision' : 'event';
		$creator->sql(
			"SELECT quorum.create_watch('$channel', @{[ $creator->arguments_of($NAMED{$channel}) ]}, payload => '$payload')"
		);
	}
	return;
}

create_named_watches($_) for $members[0], $proxy;
$history->{settled} = $history->record;

my $rounds = FaultSteps->new(scalar keys %TROUBLES);
my ($round, @deck) = (0);
while ($rounds->take)
{
	$dice = Dice->new(fault_seed(), 'round', ++$round);
	@deck = $dice->shuffled(sort keys %TROUBLES) unless @deck;
	my $trouble = shift @deck;
	take_steps(STEPS_OF_ROUND);
	$TROUBLES{$trouble}->();
	check_lapses();
	take_steps(STEPS_OF_ROUND / 5);
	settle();
	$history->{settled} = $history->{revision};
	check_queue($_) for @servers;
	pass("round $round, with $trouble");
}

$_->{is_paused} = 0 for @readers;
end_transaction($_) for @readers;
settle();
check_lapses();
pass('in the end, all readers have heard everything');

my %heard = Watching::Reader::heard_counts();
note 'heard: ' . join(', ', map { "$heard{$_} $_" } sort keys %heard);
is(scalar keys %heard, 8, 'each kind of notification has come') if $round >= keys %TROUBLES;
is(crashes($cluster->server_logs, slurp_file($proxy->{node}->logfile)),
	'', 'no process has crashed');

disconnect($_) for @{ [@readers] };
$proxy->{node}->stop;
$cluster->stop;
done_testing();

# The items of a poll wait alone: for the COMMIT of another session, and for a slow disk.
# A holder gets away from a silent leader in time, and hangs up only if it will find a connection again.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/poll_waits.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(allow_elections);
use IdleSession qw(bytes_of);
use JSON::XS;
use MIME::Base64;
use PostgreSQL::Test::Utils;
use Psql;
use SteadyCluster;
use Test::More;
use Timeout qw(eventually wait_until);

Psql::keep_all_sessions();

use constant HOUR_MS => 3_600_000;

# A COMMIT that asks for the standby waits until it is cancelled.
my $absent_standby =
  "wal_level = replica\nmax_wal_senders = 1\nsynchronous_standby_names = absent\nsynchronous_commit = local\n";
my $cluster = SteadyCluster->new(
	'waits',
	plain => [ 1 .. 3 ],
	conf => "pg_quorum.request_timeout = '120s'\nmax_connections = 30\n$absent_standby")->start;
my $proxy = $cluster->start_proxy($absent_standby);

sub put { my ($key) = @_; return $cluster->sql(1, "SELECT quorum.put('$key', 'v')") }

sub poll_once
{
	my ($node, @items) = @_;
	my $seen = $cluster->sql(1, 'SELECT quorum.revision()');
	my $request = encode_json({ items => \@items, seen => $seen });
	return decode_json(
		$node->safe_psql(
			'postgres', "SET statement_timeout = '30s'; SELECT quorum.poll('$request')"));
}

# The answers by id, from the first response that has one for each of these ids
sub answers
{
	my ($node, $ids, @items) = @_;
	return wait_until(
		"answers to @$ids",
		sub {
			my %answers = map { $_->{id} => $_ } @{ poll_once($node, @items)->{items} // [] };
			return (grep { !$answers{$_} } @$ids) ? undef : \%answers;
		});
}

sub keys_in
{
	my ($answer) = @_;
	return join(' ', map { decode_base64($_->{kv}{key}) } @{ $answer->{events} // [] });
}

# The item of a lock that is held
sub hold
{
	my ($name, $ttl_ms) = @_;
	my %item =
	  (id => 1, lock => bytes_of($name), holder => bytes_of('h'), ttl_ms => $ttl_ms // HOUR_MS);
	return { %item, token => answers($cluster->node(1), [1], \%item)->{1}{token}, admitted => \1 };
}

sub watch
{
	my ($id, $prefix, %options) = @_;
	return { id => $id, watch => { key => bytes_of($prefix), prefix => \1, %options } };
}

# Begin a transaction of a row and a key, and return when its COMMIT waits.
sub slow_commit
{
	my ($node, $key) = @_;
	my $session = $cluster->session_on($node);
	$cluster->send_to(
		$session,
		"BEGIN; SET LOCAL synchronous_commit = on; SET LOCAL pg_quorum.commit_mode = on_commit;
		INSERT INTO orders VALUES ('$key'); SELECT quorum.put('$key', 'v'); COMMIT;");
	wait_until(
		'the wait for the standby',
		sub {
			$node->safe_psql('postgres',
				"SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
		});
	return;
}

sub end_commit
{
	my ($node) = @_;
	$node->safe_psql('postgres',
		"SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
	return;
}

my $held = hold('held');

for my $place ([ 'member', $cluster->node(1) ], [ 'proxy', $proxy ])
{
	my ($name, $node) = @$place;
	$node->safe_psql('postgres', 'CREATE TABLE orders (key text)');
	my $since = put("$name/start");
	put("$name/$_/before") for qw(flags orders);
	answers($node, [1], $held);
	slow_commit($node, "$name/orders/new");
	answers($node, [1], $held);
	put("$name/$_/after") for qw(flags orders);

	my @items = (
		$held,
		watch(2, "$name/flags/", since => $since),
		watch(3, "$name/flags/", latest => \1),
		watch(4, "$name/orders/", since => $since),
		watch(5, "$name/orders/", latest => \1));
	my $answers = answers($node, [ 1 .. 4 ], @items);
	ok($answers->{1}{ttl_ms}, "$name: a lock is renewed while a COMMIT waits");
	is( keys_in($answers->{2}),
		"$name/flags/before $name/flags/after",
		"$name: a watch of other keys goes on");
	is( keys_in($answers->{3}),
		"$name/flags/after $name/flags/before",
		"$name: and so does their load");
	is(keys_in($answers->{4}), "$name/orders/before",
		"$name: a watch of its key stops before that");
	ok($answers->{4}{more}, "$name: and knows that it is behind");
	ok(!$answers->{5}, "$name: a load with its key gets no answer");

	my $behind = { %{ $items[3] }, position => $answers->{4}{position} };
	my $response =
	  wait_until('a revision', sub { my $r = poll_once($node, $behind); $r->{revision} && $r });
	ok(!$response->{items} && $response->{wait_ms}, "$name: the watch is told to come again later");

	end_commit($node);
	$answers = answers($node, [ 4, 5 ], $behind, $items[4]);
	is( keys_in($answers->{4}),
		"$name/orders/new $name/orders/after",
		"$name: afterwards it misses nothing");
	is($node->safe_psql('postgres', 'TABLE orders'), "$name/orders/new",
		"$name: and finds the row");
}

# A backend that has a notification for its client must still read the client's next renewal.
my $session = IdleSession->new($cluster, 1);
my $watch = watch(2, 'notified/');
$watch->{position} = $session->poll($watch)->{items}[0]{position};
wait_until('a subscription', sub { $session->poll($watch)->{subscribed} });
$session->heard;
slow_commit($cluster->node(1), 'notified/new');
ok($session->hear->{poll}, 'a subscriber is asked to poll in place of the event');
ok($session->poll($held)->{items}[0]{ttl_ms}, 'and can renew its lock');
end_commit($cluster->node(1));
is(keys_in($session->poll($watch)->{items}[0]), 'notified/new', 'the event comes after the COMMIT');
$proxy->stop;

# One pooled poll waits for a late leader in the place of all.  Its end must leave that place free.
{
	my $request = encode_json({ items => [$held] });
	my $next = IdleSession->new($cluster, 2);
	my $raft_worker =
	  $cluster->sql(2, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft'");
	my $waiting = $cluster->session_on($cluster->node(2));
	kill('STOP', $raft_worker) or die "could not stop the raft worker: $!\n";
	$cluster->send_to($waiting, "SELECT quorum.poll('$request');");
	wait_until(
		'the end of the session that polls',
		sub {
			$cluster->sql(2,
					'SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity'
				  . " WHERE query ~ '^SELECT quorum.poll' AND wait_event_type IS NOT NULL");
		});
	kill('CONT', $raft_worker);
	$cluster->current_sql(2, 'SELECT');
	ok( decode_json($next->sql("SELECT quorum.poll('$request')"))->{revision},
		'a pooled poll is served after a waiting one was terminated');
}

# Sessions on member 3 until it is nearly full.  Each runs the function first.
sub fill
{
	my ($prepare) = @_;
	my @sessions;
	wait_until(
		'a full member',
		sub {
			push @sessions, IdleSession->new($cluster, 3);
			$prepare->($sessions[-1]);
			return IdleSession->new($cluster, 3)->poll->{hang_up};
		});
	push @sessions, IdleSession->new($cluster, 3);
	return @sessions;
}

sub hang_up_without_pid
{
	my ($client) = @_;
	my $request = encode_json({ items => [$held] });
	return decode_json($client->sql("SELECT quorum.poll('$request')"))->{hang_up};
}

{
	my @strangers = fill(sub { });
	my $holder = IdleSession->new($cluster, 3);
	ok($holder->poll($watch)->{hang_up}, 'on a member full of other programs, a watcher hangs up');
	ok(!$holder->poll($held)->{hang_up}, 'but not a holder');
	ok(!hang_up_without_pid($holder), 'also if it renews without its pid');
	ok(!$holder->poll($watch)->{hang_up}, 'or asks for something else in between');

	$_->poll for @strangers;
	ok($holder->poll($held)->{hang_up}, 'among clients that poll, a holder hangs up');
	ok(hang_up_without_pid($holder), 'also if it renews without its pid');
	ok(!hang_up_without_pid(IdleSession->new($cluster, 3)), 'the session of a pool never does');
}

# With slow disks on all members, a write takes longer than a poll waits.
my $disk = "$PostgreSQL::Test::Utils::tmp_check/slowdisk";

sub delay_flushes
{
	my ($ms) = @_;
	open(my $file, -e $disk ? '+<' : '>', $disk) or die "could not open $disk: $!\n";
	syswrite($file, pack('q', $ms)) == 8 or die "could not write $disk: $!\n";
	close($file);
	return;
}

delay_flushes(0);
for my $follower (2, 3)
{
	local %ENV = (
		%ENV,
		LD_PRELOAD => abs_path("$FindBin::RealBin/../../test/build/slowdisk.so"),
		PGQ_SLOWDISK => $disk);
	$cluster->node($follower)->stop;
	$cluster->start_member($follower);
	$cluster->current_sql($follower, 'SELECT');
}
delay_flushes(4000);
my $round = 0;
eventually(
	'a lock is renewed beside a write that times out',
	sub {
		my $new = { id => 2, lock => bytes_of('new' . $round++), holder => bytes_of('h') };
		my @answers = @{ $session->poll_once($held, $new)->{items} // [] };
		return @answers == 1 && $answers[0]{id} == 1 && $answers[0]{ttl_ms};
	},
	30);
delay_flushes(0);

# The error of a member that is cut off says how long the poll has waited.
allow_elections($cluster, 1);
$cluster->node($_)->stop for 2, 3;
$held->{ttl_ms} = 3000;
my $short = encode_json({ items => [$held] });
eventually('a holder waits for a silent leader for a quarter of its TTL',
	sub { ($cluster->sql_error(1, "SELECT quorum.poll('$short')"))[1] =~ /within 750 ms/ }, 30);

$cluster->stop;
done_testing();

# Locks without a session, when calls coincide: a repeated call with the end of the
# first one, renewals with the end of the lease, several callers of once().
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/leased_races.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Elections 'prevent_elections';
use Leases 'ask_lessor';
use QuorumCluster;
use Test::More;
use Time::HiRes qw(time);

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('races3', conf => "fsync = off\npg_quorum.allow_fsync_off = on\npg_quorum.request_timeout = '1h'")->start;
my $leader = $cluster->leader;
my ($follower) = $cluster->followers;

# So many sessions of a member, which are used again and again.
my %pool;
sub sessions
{
	my ($i, $count) = @_;
	my @sessions = map { $pool{$i}[$_] //= $cluster->session($i) } 0 .. $count - 1;
	$cluster->send_to($_, "SELECT 'ready';") for @sessions;
	$cluster->hear($_, qr/ready\n/) or die 'no session' for @sessions;
	$_->{out} = '' for @sessions;
	return @sessions;
}

# Run a PL/pgSQL body in each of these sessions, and wait until all have ended.
sub run_in
{
	my ($sessions, @bodies) = @_;
	$cluster->send_to($sessions->[$_], "DO \$\$ DECLARE name text; t bigint; left_over interval; BEGIN $bodies[$_] END \$\$;\n\\echo END")
	  for 0 .. $#bodies;
	$cluster->hear($_, qr/END/) or diag('a session did not end') for @$sessions[ 0 .. $#bodies ];
	return;
}

# ---------------------------------------------------------------------------
# One of several callers, although a lease without its key was left
# ---------------------------------------------------------------------------

my @callers = map { sessions($_, 2) } $cluster->members;
my $wrong = 0;
for my $round (1 .. 12)
{
	$cluster->sql($leader, "SELECT quorum.once('job/$round')");
	$cluster->sql($leader, "SELECT quorum.delete('job/$round')");
	$_->{out} = '' for @callers;
	$cluster->send_to($_, "SELECT 'got ' || quorum.once('job/$round');") for @callers;
	my $true = 0;
	for my $caller (@callers)
	{
		$cluster->hear($caller, qr/^got \w+/m);
		$true++ if $caller->{out} =~ /got true/;
	}
	$wrong++ if $true != 1;
}
is($wrong, 0, 'once() returns true to one caller, also after its key was deleted');

# ---------------------------------------------------------------------------
# The first call of a holder ends when its repeated call gets the lock
# ---------------------------------------------------------------------------

my @on_leader = sessions($leader, 8);
my @on_follower = sessions($follower, 4);
my $t0 = time();
my $rounds = $ENV{PGQ_SOAK} ? 12 : 6;
$cluster->sql($leader, 'CREATE TABLE held (name text, token bigint, still boolean, other bigint)');

sub rounds_of
{
	my ($group, $body) = @_;
	return "FOR i IN 1 .. $rounds LOOP name := 'x/$group/' || i; $body COMMIT; END LOOP;";
}
sub at { my ($when) = @_; return "PERFORM pg_sleep(greatest(0, $t0 + i + $when - extract(epoch FROM clock_timestamp())));" }

# A holder that can repeat its call
my $w1 = 'w1#00000000-0000-4000-8000-00000000000a';
my (@sessions, @bodies);
for my $group (1 .. 4)
{
	push @sessions, shift @on_leader, shift @on_follower, shift @on_leader;
	push @bodies,
	  rounds_of($group, at(0) . "t := quorum.acquire(name, 'w0', ttl => '1h');" . at('0.499 + random() * 0.006') . 'PERFORM quorum.release(name, t) WHERE t IS NOT NULL;'),
	  rounds_of($group, at(0.1) . "BEGIN PERFORM quorum.acquire(name, '$w1', ttl => '1h', timeout => make_interval(secs => greatest(0.01, $t0 + i + 0.5 - extract(epoch FROM clock_timestamp()))));"
		  . 'EXCEPTION WHEN lock_not_available THEN END;'),
	  rounds_of($group, at(0.2) . "t := quorum.acquire(name, '$w1', ttl => '1h', timeout => '30s'); PERFORM pg_sleep(0.15);"
		  . "INSERT INTO held VALUES (name, t, quorum.renew(name, t) IS NOT NULL, quorum.acquire(name, 'w2'));");
}
run_in(\@sessions, @bodies);
is($cluster->sql($leader, 'SELECT count(token), count(*) FILTER (WHERE NOT still), count(other) FROM held'),
	4 * $rounds . '|0|0', 'what a repeated call has got is not given up by the first one');

# ---------------------------------------------------------------------------
# The place of a holder ends when its repeated call is about to renew it
# ---------------------------------------------------------------------------

SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 3 unless $ENV{FAULT_POINTS};
	my $token = $cluster->sql($leader, "SELECT quorum.acquire('ended', '$w1', ttl => '1h')");
	my $lease = $cluster->sql($leader, "SELECT lease FROM quorum.range('ended/', prefix => true)");
	my $again = $cluster->session($leader);
	append_to_file($cluster->node($leader)->data_dir . '/fault.renewing', 'stop');
	$cluster->send_to($again, "SELECT 'pid ' || pg_backend_pid();\n"
		  . "SELECT quorum.acquire('ended', '$w1', ttl => '1h', timeout => '100ms');");
	$cluster->hear($again, qr/pid \d+\n/);
	my ($pid) = $again->{out} =~ /pid (\d+)/ or die 'no session';
	ok($cluster->wait_until('its stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / }), 'a repeated call has found its place');
	$cluster->sql($leader, "SELECT quorum.release('ended', $token); SELECT quorum.acquire('ended', 'w2', ttl => '1h')");
	kill('CONT', $pid);
	ok($cluster->hear($again, qr/within the timeout/), 'it loses the place, and waits in vain');
	is($cluster->sql($leader, "SELECT count(*) FROM quorum.leases WHERE id = $lease"), 0, 'it gives up its new place together with the lease');
	$cluster->close_session($again);
}

# ---------------------------------------------------------------------------
# Renewals with a new TTL at the moment at which the lease ends
# ---------------------------------------------------------------------------

$cluster->sql($leader, 'CREATE TABLE renewed (still boolean, other bigint)');
$cluster->sql($leader, q{DO $$ DECLARE t bigint; began timestamptz; BEGIN
	t := quorum.acquire('length', 'w', ttl => '1s'); began := clock_timestamp();
	WHILE EXISTS (SELECT FROM quorum.range('length/', prefix => true)) LOOP PERFORM pg_sleep(0.002); END LOOP;
	PERFORM quorum.put('length of a second', extract(epoch FROM clock_timestamp() - began)::text); END $$});
my $length = $cluster->sql($leader, "SELECT quorum.get('length of a second')");
run_in([ sessions($leader, 16) ], map { qq{
	DECLARE
		tokens bigint[];
		ends timestamptz[];
	BEGIN
		name := 'r/' || pg_backend_pid() || '/';
		FOR i IN 1 .. 12 LOOP
			tokens[i] := coalesce(quorum.acquire(name || i, 'w1', ttl => '1s'), 1);
			ends[i] := clock_timestamp() + make_interval(secs => $length - 0.05 + random() * 0.1);
			PERFORM pg_sleep(0.12);
		END LOOP;
		FOR i IN 1 .. 12 LOOP
			PERFORM pg_sleep_until(ends[i]);
			left_over := quorum.renew(name || i, tokens[i], ttl => '1h');
			IF left_over IS NULL THEN
				tokens[i] := NULL;
			END IF;
		END LOOP;
		PERFORM pg_sleep(0.2);
		INSERT INTO renewed SELECT quorum.renew(name || i, tokens[i]) IS NOT NULL, quorum.acquire(name || i, 'w2')
		FROM generate_series(1, 12) i WHERE tokens[i] IS NOT NULL;
	END; }} 1 .. 16);
my ($renewed, $lost, $taken) = split(/\|/, $cluster->sql($leader, 'SELECT count(*), count(*) FILTER (WHERE NOT still), count(other) FROM renewed'));
note("$renewed renewals came in time");
is("$lost $taken", '0 0', 'what was renewed is not lost');

# ---------------------------------------------------------------------------
# A call stands still before its renewal, or after it and for longer than the TTL.
# Meanwhile the second holder gets the lock, and the first one has been started again
# elsewhere and waits for it, with the same lease.  The call's member knows nothing of that.
# ---------------------------------------------------------------------------

# Until a call on the follower has ended, or waits for an apply
sub let_run
{
	my ($pid) = @_;
	for (1 .. 3)
	{
		$cluster->wait_until('its sleep', sub { slurp_file("/proc/$pid/stat") =~ /\) S / });
		ask_lessor($cluster, $follower);
	}
	return;
}

sub stands_still
{
	my ($call, $when) = @_;
	my $name   = ($call =~ s/\(.*//r) . " $when";
	my $folder = $cluster->node($follower)->data_dir;
	my $hold   = "$folder/fault.hold_apply";
	my $token  = $cluster->sql($follower, "SELECT quorum.acquire('$name', '$w1', ttl => '200s')");
	my ($again) = sessions($leader, 1);
	my ($first) = sessions($follower, 1);
	append_to_file("$folder/fault." . ($when eq 'after' ? 'renewed' : 'renewing'), 'stop');
	$cluster->send_to($first, "SELECT 'pid ' || pg_backend_pid();\n"
		  . "SELECT 'held ' || (quorum.$call IS NOT NULL) FROM (VALUES ('$name', $token)) v (name, token);");
	$cluster->hear($first, qr/pid \d+\n/);
	my ($pid) = $first->{out} =~ /pid (\d+)/ or die 'no session';
	$cluster->wait_until('its stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / }) or die 'no renewal';
	append_to_file($hold, '');
	$cluster->advance_clock(200) if $when eq 'after';
	$cluster->sql($leader, "SELECT quorum.release('$name', $token), quorum.acquire('$name', 'w2', ttl => '1h')");
	$cluster->send_to($again, "SELECT quorum.acquire('$name', '$w1', ttl => '200s', timeout => '30s');");
	$cluster->wait_until('its new place', sub { $cluster->sql($leader, "SELECT waiters FROM quorum.locks WHERE name = '$name'") });
	kill('CONT', $pid);
	let_run($pid);
	unlink($hold);
	$cluster->hear($first, qr/held \w+\n|ERROR/);
	like($first->{out}, qr/held false/, "$call, held up $when its renewal, does not confirm a lock that another holder has");
	$cluster->sql($leader, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT quorum.acquire(%'");
	return;
}

SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 4 unless $ENV{FAULT_POINTS};
	$leader = prevent_elections($cluster, timeout => '50s');
	($follower) = $cluster->followers;
	for my $call ('renew(name, token)', "acquire(name, '$w1', ttl => '200s')")
	{
		stands_still($call, $_) for qw(before after);
	}
}

# ---------------------------------------------------------------------------
# Callers that wait behind each other, and are cancelled at the same moment
# ---------------------------------------------------------------------------

for my $capacity (1, 3)
{
	my $name = "cancelled/$capacity";
	$cluster->sql($leader, "SELECT quorum.acquire('$name', 'holder ' || i, ttl => '1h', capacity => $capacity) FROM generate_series(1, $capacity) i");
	my @waiting = sessions($leader, 10);
	$cluster->send_to($waiting[$_], "SELECT quorum.acquire('$name', 'waiter $_', ttl => '1h', capacity => $capacity, timeout => '30s');") for 0 .. $#waiting;
	$cluster->wait_until('all wait', sub { $cluster->sql($leader, "SELECT quorum.count('$name/', prefix => true)") == $capacity + @waiting });
	$cluster->sql($leader, "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE query LIKE '%waiter%' AND pid <> pg_backend_pid()");
	$cluster->hear($_, qr/canceling statement/) for @waiting;
	ok($cluster->wait_until("$name: nobody waits", sub { $cluster->sql($leader, "SELECT quorum.count('$name/', prefix => true)") == $capacity }),
		"capacity $capacity: callers that are cancelled together leave no place behind");
}

# ---------------------------------------------------------------------------
# A subscriber that goes back, on a member that does not know yet how far it was
# ---------------------------------------------------------------------------

$cluster->sql($follower, "SELECT quorum.confirm('topic', 's', 5, '1h')");
my $worker = $cluster->worker_pid($follower, 'pg_quorum raft');
$cluster->stop_asleep($follower, $worker);
$cluster->sql($leader, "SELECT quorum.confirm('topic', 's', 7, '1h')");
my ($restarted) = sessions($follower, 1);
$cluster->send_to($restarted, "SELECT 'confirmed ' || quorum.confirm('topic', 's', 5, '1h');");
$cluster->wait_until('the call', sub {
	$cluster->sql($follower, "SELECT count(*) FROM pg_stat_activity
		WHERE query LIKE 'SELECT ''confirmed%' AND (wait_event_type = 'Extension' OR state = 'idle')") });
kill('CONT', $worker);
$cluster->hear($restarted, qr/confirmed true/);
is($cluster->sql($leader, "SELECT quorum.wait_confirmed('topic', 7, '0')"), 's', 'a subscriber that has gone back is late');

$cluster->stop('immediate');
done_testing();

# StalledClients - clients of a member whose disk is about to stall, one in each state.
#
# Each client has a lock of its own.  start() returns hashes with:
#
#   name, lock, ttl   what it is, the name of its lock, and the TTL in seconds
#   act               a function with what happens during the stall
#   keeps             the client lives and knows that it holds the lock, so that must stay
#   is_told           a function: has a client that waited learned the outcome?
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/StalledClients.pm

package StalledClients;

use strict;
use warnings;
use Carp;
use MIME::Base64 'encode_base64';

use constant { ETCDCTL => 'etcdctl --endpoints=127.0.0.1:2379', API => 'http://127.0.0.1:2379/v3' };

# States of a session with a lease.  LOCK stands for the name of its lock.
#
#   waits    another session has the lock, and releases it during the stall
#   before   what the session sends after it has the lock, or in order to wait
#   during   what it sends during the stall
#   cancels  its statement is cancelled during the stall
#   dies     its client is killed after that
#   quiet    this writes nothing to the store
my %SESSIONS = (
	'a holder is idle' => { keeps => 1, quiet => 1 },
	'a holder is in a transaction' => { before => 'BEGIN;', keeps => 1, quiet => 1 },
	'a holder runs a query' => { before => 'SELECT pg_sleep(3600);', keeps => 1, quiet => 1 },
	'a holder dies' => { dies => 1 },
	'a holder dies in a transaction' => { before => 'BEGIN;', dies => 1, quiet => 1 },
	'a holder dies in a query' => { before => 'SELECT pg_sleep(3600);', dies => 1, quiet => 1 },
	'a holder dies after an error' => { during => 'SELECT 1/0;', dies => 1, quiet => 1 },
	'a holder dies in a commit' =>
	  { during => 'UPDATE work SET n = 1 WHERE name = LOCK;', dies => 1, quiet => 1 },
	'a holder unlocks' => { during => 'SELECT quorum.unlock(LOCK);' },
	'a holder gives up unlocking' =>
	  { during => "SET statement_timeout = '1s'; SELECT quorum.unlock(LOCK);" },
	'a holder discards all' => { during => 'DISCARD ALL;' },
	'a function waits' => { waits => 1, before => "SELECT 'told' FROM quorum.lock(LOCK);" },
	'a procedure waits' =>
	  { waits => 1, before => "CALL quorum.wait_lock(LOCK) \\gset\nSELECT 'told', :token;" },
	'a candidate waits' =>
	  { waits => 1, before => "SELECT 'told' FROM quorum.campaign(LOCK, '');" },
	'a waiter dies' => { waits => 1, before => 'SELECT quorum.lock(LOCK);', dies => 1 },
	'a waiter cancels' =>
	  { waits => 1, before => "SELECT 'told' FROM quorum.lock(LOCK);", cancels => 1 });

# A shell command that repeats a statement, each time in a new session
sub again_and_again
{
	my ($host, $sql) = @_;
	my $psql = q{timeout 3 psql -XqAt -d "$0" -c "$1"};
	return [ 'bash', '-c', "while :; do $psql; sleep 1; done", $host->conninfo, $sql ];
}

sub poll_statement
{
	my ($client) = @_;
	my $lock = encode_base64($client->{lock}, '');
	my $item = qq({"id": 1, "lock": "$lock", "holder": "aA==", "ttl_ms": $client->{ttl}000});
	my $token = "SELECT max(create_revision) FROM quorum.keys WHERE key ^@ '$client->{lock}/'"
	  . ' HAVING count(*) = 2';
	return
		"SELECT quorum.poll(json_build_object('seen', (SELECT max(mod_revision) FROM quorum.keys),"
	  . " 'items', ARRAY['$item'::jsonb || jsonb_build_object('token', ($token))])::text)";
}

# States of other clients.  "start" returns the job, and "told" is what that prints at an outcome.
my %PROGRAMS = (
	'etcdctl holds a lock' => {
		keeps => 1,
		start => sub {
			my ($world, $client) = @_;
			return $world->{stalled}
			  ->start('exec ' . ETCDCTL . " lock --ttl $client->{ttl} $client->{lock}");
		}
	},
	'etcdctl waits for a lock' => {
		waits => 1,
		told => qr{^lock\d+/}m,
		start => sub {
			my ($world, $client) = @_;
			return $world->{stalled}
			  ->start('exec ' . ETCDCTL . " lock --ttl $client->{ttl} $client->{lock}");
		}
	},
	'a call of Lock waits, and its lease is renewed elsewhere' => {
		waits => 1,
		told => qr/"(?:key|message)"/,
		start => sub {
			my ($world, $client) = @_;
			my $lease = $world->{sound}->sql("SELECT quorum.lease_grant('1h')");
			my $name = encode_base64($client->{lock}, '');
			my $request = qq({"name":"$name","lease":"$lease"});
			return $world->{stalled}->start([ qw(curl -s -d), $request, API . '/lock/lock' ]);
		}
	},
	'lease_keepalive is called for a holder' => {
		keeps => 1,
		start => sub {
			my ($world, $client) = @_;
			my $session = $world->{outside}->session(on => $world->{stalled});
			$session->send_line("SELECT quorum.lease_grant('$client->{ttl} s') AS lease \\gset");
			$session->send_line("SELECT quorum.put('$client->{lock}/1', '', lease => :lease);");
			$session->send_line('SELECT quorum.lease_keepalive(:lease) \watch 1');
			return $session;
		}
	},
	'renew is called for a holder' => {
		start => sub {
			my ($world, $client) = @_;
			my $token = $world->{sound}
			  ->sql("SELECT quorum.acquire('$client->{lock}', 'h', '$client->{ttl} s')");
			my $renew = "SELECT quorum.renew('$client->{lock}', $token)";
			return $world->{outside}->start(again_and_again($world->{stalled}, $renew));
		}
	},
	'poll is called for a waiter' => {
		waits => 1,
		told => qr/admitted/,
		start => sub {
			my ($world, $client) = @_;
			my $poll = poll_statement($client);
			return $world->{outside}->start(again_and_again($world->{stalled}, $poll));
		}
	});

sub await_queue
{
	my ($world, $client, $length) = @_;
	my $count = "SELECT quorum.count('$client->{lock}/', prefix => true)";
	$world->{bed}->wait_until("the place of \"$client->{name}\"",
		sub { $world->{sound}->sql($count) == $length })
	  or croak "\"$client->{name}\" is not in the queue";
	return;
}

# Returns the job of the session, and a function for what it does during the stall.
sub start_session
{
	my ($world, $client, $state, $dice) = @_;
	my $is_local = $dice->chance(0.5);
	my $job =
	  $is_local ? $world->{stalled}->session : $world->{outside}->session(on => $world->{stalled});
	my $send = sub { $job->send_line($_[0] =~ s/\bLOCK\b/'$client->{lock}'/gr) if $_[0] };
	$client->{name} .= $is_local ? ', on a Unix socket' : ', over TCP';
	$job->query("INSERT INTO work VALUES ('$client->{lock}', 0)");
	my $pid = $job->query("SELECT pg_backend_pid() FROM quorum.session_lease('$client->{ttl} s')");
	$job->query("SELECT quorum.lock('$client->{lock}')") if !$state->{waits};
	$send->($state->{before});
	my $act = sub {
		$send->($state->{during});
		$world->{stalled}->must([ qw(bash -c), "kill -INT $pid" ]) if $state->{cancels};

		# A statement that hangs gives no sign that it has begun.  Either order must work.
		$world->{outside}->must([qw(sleep 0.2)]) if $state->{during} && $state->{dies};
		$job->signal('KILL') if $state->{dies};
	};
	return ($job, $act);
}

sub start_client
{
	my ($world, $client, $dice) = @_;
	my $state = $SESSIONS{ $client->{name} } // $PROGRAMS{ $client->{name} };
	my $sound = $world->{sound};
	my $first =
	  $state->{waits} && $sound->sql("SELECT quorum.acquire('$client->{lock}', 'first', '1h')");
	my ($job, $act) =
		$state->{start}
	  ? $state->{start}->($world, $client)
	  : start_session($world, $client, $state, $dice);
	await_queue($world, $client, $first ? 2 : 1);

	my $release = sub { $sound->try_sql("SELECT quorum.release('$client->{lock}', $first)") };
	$client->{keeps} = $state->{keeps};
	$client->{is_told} = sub { $job->output =~ ($state->{told} // qr/^told/m) };
	$client->{act} = sub {
		$act->() if $act;
		$world->{bed}->wait_until('a release', $release) if $first;
	};
	return $client;
}

# The world has the "bed" and its hosts "stalled", "sound" and "outside".  With $is_quiet, no client
# writes to the store during the stall.
sub start
{
	my ($world, $dice, $is_quiet) = @_;
	my %states = (%SESSIONS, %PROGRAMS);
	my @names = grep { !$is_quiet || $states{$_}{quiet} } sort keys %states;
	$world->{stalled}->sql('CREATE TABLE work (name text, n int)');
	my @clients;
	for my $name (@names)
	{
		my $client = { name => $name, lock => 'lock' . @clients, ttl => $dice->one_of(5, 6, 8) };
		push @clients, start_client($world, $client, $dice);
	}
	return @clients;
}

1;

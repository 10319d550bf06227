# A session that has lost a lock ends and commits nothing more: on a member, on a proxy, and in
# another database of a member.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/lost_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

# With this election timeout, the lease of a session has 75 s.
my $cluster = QuorumCluster->new(
	'told',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\npg_quorum.election_timeout = '50s'")->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;
$member->safe_psql('postgres', 'CREATE DATABASE other');
$member->safe_psql('other', 'CREATE EXTENSION pg_quorum');
my @places = (
	[ member => $member, 'postgres' ],
	[ proxy => $proxy, 'postgres' ],
	[ database => $member, 'other' ]);
$_->[1]->safe_psql($_->[2], 'CREATE TABLE work (n int)') for @places;

my $ended =
  qr/FATAL:  57P01: terminating connection because the session has lost a lock\n.*CONSTRAINT NAME:  lock_lost/s;

sub ask
{
	my ($session, $sql) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$sql;\n\\echo END");
	$cluster->hear($session, qr/^END$|connection to server was lost/m);
	return $session->{out} =~ s/\n?^END\n//mr;
}

sub holder
{
	my ($place, $sql) = @_;
	my (undef, $node, $database) = @$place;
	my $session = $cluster->session_on($node->connstr($database), '-v', 'VERBOSITY=verbose');
	$session->{pid} = ask($session, "SET quorum.prefix = 'p/'; SELECT pg_backend_pid()");
	$session->{node} = $node;
	unlike(ask($session, $sql // "SELECT quorum.session_lease('1h'), quorum.lock('job')"),
		qr/ERROR|FATAL/, "$place->[0]: a holder");
	return $session;
}

sub ends
{
	my ($session) = @_;
	return $session->{node}->poll_query_until('postgres',
		"SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $session->{pid}");
}

sub rows
{
	my ($place) = @_;
	return $place->[1]->safe_psql($place->[2], 'SELECT count(*) FROM work');
}

sub all_free
{
	return $cluster->wait_until('no locks',
		sub { $cluster->sql(1, 'SELECT count(*) FROM quorum.locks') == 0 });
}

sub revoke
{
	return $cluster->sql(1,
		"SELECT quorum.lease_revoke(holder) FROM quorum.locks WHERE name = 'p/job'");
}
sub delete_key { return $cluster->sql(1, "SELECT quorum.delete('p/job/', prefix => true)") }

for my $place (@places)
{
	my $name = $place->[0];

	my $session = holder($place);
	revoke();
	ok(ends($session), "$name: an idle session ends when its lease is revoked");
	like(ask($session, 'SELECT 1'), $ended, "$name: and is told why");

	$session =
	  holder($place, "SELECT quorum.campaign('job', 'me'), quorum.semaphore_acquire('second', 2)");
	ask($session, 'BEGIN; INSERT INTO work VALUES (1)');
	delete_key();
	ok(ends($session), "$name: so does one in a transaction whose key is deleted");
	ok(all_free(), "$name: which frees its other lock");

	$session = holder($place);
	$cluster->send_to($session, 'INSERT INTO work SELECT 1 FROM pg_sleep(600);');
	$place->[1]->poll_query_until('postgres',
		"SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
	delete_key();
	ok($cluster->hear($session, $ended), "$name: and one in a long statement");
	all_free();

	$session =
	  holder($place, "SELECT quorum.lock('job'), quorum.lock('kept'), quorum.unlock('job')");
	$cluster->sql(1, "SELECT quorum.lock('p/job'), quorum.unlock('p/job')");
	ask($session,
		"SELECT quorum.put('note/' || to_hex(quorum.session_lease()), '', lease => quorum.session_lease())"
	);
	$cluster->sql(1, "SELECT quorum.delete('p/note/', prefix => true)");
	is(ask($session, "SELECT quorum.unlock('kept')"),
		't', "$name: an unlock is no loss, nor the deletion of another key");
	ask($session, 'SELECT quorum.lease_revoke(quorum.session_lease())');
	is(ask($session, 'SELECT 1 FROM pg_sleep(1.5)'),
		1, "$name: a session without locks outlives its lease");

	for my $end ('SELECT quorum.end_session_lease()', 'DISCARD ALL')
	{
		ask($session, "SELECT quorum.end_session_lease(); SELECT quorum.lock('job'); $end");
		all_free();
		is(ask($session, 'SELECT 1 FROM pg_sleep(1.1)'), 1, "$name: nor is $end a loss");
	}
	$cluster->close_session($session);
	is(rows($place), 0, "$name: no former holder has committed");
}

# The member cannot renew the leases, so it does not know what the others have done with them.  The
# timer has had no time to end the sessions.
for
  my $write ('COMMIT', "SET LOCAL pg_quorum.commit_mode = immediate; SELECT quorum.put('late', '')")
{
	my @sessions = map {
		holder($_,
			"SELECT quorum.session_lease('200s'), quorum.lock('$_->[0]'); BEGIN; INSERT INTO work VALUES (1)"
		)
	} @places;
	my $worker = $cluster->worker_pid(1, 'pg_quorum raft');
	$cluster->stop_asleep(1, $worker);
	$cluster->advance_clock(200);
	$cluster->send_to($_, "$write;") for @sessions;
	ok($cluster->hear($sessions[$_], $ended),
		"$places[$_][0]: a lease that may have expired stops $write")
	  for 0 .. $#places;
	like($sessions[0]{out}, qr/could not be renewed/, 'the error names the cause');
	kill('CONT', $worker);
	$cluster->wait_until(
		'the end of the leases',
		sub {
			$cluster->advance_clock(30);
			$cluster->sql(1, 'SELECT count(*) FROM quorum.locks') == 0;
		});
}
is(rows($_), 0, "$_->[0]: the row is not there") for @places;
is($cluster->sql(1, "SELECT quorum.count('p/late')"), 0, 'nor is the key');

# Only the session's own process on the member hangs, so the member answers every probe.
my $holder = holder($places[1],
	"SELECT quorum.session_lease('1 day'), quorum.lock('hangs'); SET pg_quorum.request_timeout = '120s'; SELECT quorum.put('a', 'f')"
);
my $backend = $cluster->sql(1,
	"SELECT pid FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy' AND query ~ 'put'"
);
$cluster->stop_asleep(1, $backend);
$holder->{out} = '';
$cluster->send_to($holder, "SELECT quorum.put('a', 'late');\n\\echo over");
$proxy->poll_query_until('postgres',
	"SELECT count(*) = 1 FROM pg_stat_activity WHERE query ~ 'late' AND wait_event_type = 'Extension'"
);

# The pause leaves each probe the time for its answer.
$cluster->wait_until(
	'the end of the call',
	sub {
		$cluster->advance_clock(300);
		sleep(1);
		$holder->{run}->pump_nb;
		$holder->{out} =~ /^over$/m;
	});
like($holder->{out}, qr/08007/, 'a write does not wait for ever for one process');
like(ask($holder, "RESET pg_quorum.request_timeout; SELECT quorum.put('a', 'g')"),
	qr/^\d+$/, 'the session goes on');
kill('CONT', $backend);
$cluster->wait_until('its end',
	sub { $cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE pid = $backend") == 0 });
$cluster->sql(1, "SELECT quorum.put('b', '')");
is($cluster->sql(1, "SELECT quorum.get('p/a')"), 'g', 'the write does not land later');
is(ask($holder, "SELECT quorum.unlock('hangs')"), 't', 'and the session has kept its lock');

$proxy->stop;
$cluster->stop('immediate');
done_testing();

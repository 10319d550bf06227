# A session that has lost a lock learns it at its next call of any function, on a member and on
# a proxy.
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
use Psql;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

Psql::keep_all_sessions();

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

# With this election timeout, the lease of a session has 75 s.
my $cluster = QuorumCluster->new(
	'told',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\npg_quorum.election_timeout = '50s'")->start;
my $proxy = $cluster->start_proxy;

sub session { my ($node) = @_; return $cluster->session_on($node, '-v', 'VERBOSITY=verbose') }

sub ask
{
	my ($session, $sql) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$sql;\n\\echo END");
	$cluster->hear($session, qr/^END$/m);
	return $session->{out} =~ s/\n?^END\n//mr;
}

sub take_away
{
	$cluster->sql(1, "SELECT quorum.lease_revoke(holder) FROM quorum.locks WHERE name = 'job'");
	return;
}

my $warning = qr/\A[^\n]*WARNING:  55000(?!.*(?:ERROR|WARNING))/s;

for my $node ($cluster->node(1), $proxy)
{
	my $name = $node->name;
	my $session = session($node);
	for my $call (
		"SELECT quorum.put('a', 'b')",
		"SELECT quorum.get('a')",
		"SELECT quorum.get('a', serializable => true)",
		"SELECT quorum.txn(NULL, ARRAY[quorum.op_put('a', 'c')], NULL)",
		"SELECT quorum.txn('{}'::jsonb)",
		'SELECT key FROM quorum.keys LIMIT 1',
		'SELECT role FROM quorum.status',
		"SELECT quorum.acquire('other', 'me')",
		"SELECT quorum.watch('none')",
		"BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; SELECT quorum.put('a', 'd'); COMMIT")
	{
		ask($session, "DISCARD ALL; SELECT quorum.session_lease('1h'), quorum.lock('job')");
		take_away();
		like(ask($session, $call), $warning, "$name: $call");
	}
	is(ask($session, "SELECT quorum.get('a')"),
		'd', "$name: the write was made, and one warning is enough");

	ask($session,
		"DISCARD ALL; SELECT quorum.session_lease('1h'), quorum.lock('job'), quorum.lock('kept')");
	$cluster->sql(1, "SELECT quorum.delete('job/', prefix => true)");
	like(
		ask($session, "SELECT quorum.get('a')"),
		qr/lost 1 lock\nDETAIL:  Its key for "job"/,
		"$name: a key that somebody has deleted");
	is(ask($session, "SELECT quorum.unlock('kept'); SELECT quorum.get('a')"),
		"t\nd", "$name: the other lock stays");
	unlike(
		ask($session,
			"SELECT quorum.lock('job'); SELECT quorum.end_session_lease(); SELECT quorum.put('a', 'd')"
		),
		qr/WARNING|ERROR/,
		"$name: what the session gives up is no loss");
	$cluster->close_session($session);
}

# The member cannot renew the lease, so it does not know what the others have done with it.
my $session = session($cluster->node(1));
ask($session, "SELECT quorum.session_lease('200s'), quorum.lock('doubt')");
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');
$cluster->stop_asleep(1, $worker);
$cluster->advance_clock(200);
like(
	ask($session, "SELECT quorum.get('a', serializable => true)"),
	qr/may have lost its locks/,
	'a lease that may have expired');
kill('CONT', $worker);
$cluster->close_session($session);

my ($holder, $former) = map { session($proxy) } 1 .. 2;
ask($holder, "SELECT quorum.lock('restart')");
ask($former, "SELECT quorum.lock('former'); SELECT quorum.end_session_lease()");
$cluster->node(1)->restart;
$cluster->leader;
like(ask($holder, "SELECT quorum.put('a', 'e')"), $warning, 'the member of a proxy has restarted');
like(
	ask($holder, "SELECT quorum.unlock('restart')"),
	qr/ERROR:  55000/,
	'the next call about locks still fails');
is(ask($former, "SELECT quorum.get('a')"), 'e', 'a session without a lease has lost nothing');

# Only the session's own process on the member hangs, so the member answers every probe.
ask($holder,
	"SELECT quorum.session_lease('1 day'), quorum.lock('hangs'); SET pg_quorum.request_timeout = '120s'; SELECT quorum.put('a', 'f')"
);
my $backend = $cluster->sql(1,
	"SELECT pid FROM pg_stat_activity WHERE application_name = 'pg_quorum proxy' ORDER BY query_start DESC LIMIT 1"
);
$cluster->stop_asleep(1, $backend);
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
	$warning, 'which costs the session its locks');
kill('CONT', $backend);
$cluster->wait_until('its end',
	sub { $cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE pid = $backend") == 0 });
is($cluster->sql(1, "SELECT quorum.put('b', '') > 0, quorum.get('a')"),
	't|g', 'and the write does not land later');

$proxy->stop;
$cluster->stop('immediate');
done_testing();

# Once a transaction has sent its writes, a cancellation, a timeout or a stop waits
# for the answer.  Before that, they take effect at once.  Pending counters wait for
# each other, and an asserted token fences all writes.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/sent_writes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use SteadyCluster;
use Test::More;
use Timeout qw(eventually);

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster =
  SteadyCluster->new('sent', proxies => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my %nodes = (member => $cluster->node(1), proxy => $cluster->start_proxy);

# A session that has run this script.
sub session_after
{
	my ($node, $sql) = @_;
	my $session = $cluster->session_on($node);
	$cluster->send_to($session,
		"\\set VERBOSITY sqlstate\nSET application_name = 'writer'; $sql;\n\\echo ready");
	$cluster->hear($session, qr/^ready$/m);
	$session->{out} = '';
	return $session;
}

sub begin
{
	my ($session, $sql) = @_;
	return $cluster->send_to($session, "$sql;\n\\echo 'state' :SQLSTATE");
}

# The SQLSTATE of what was begun.  Ends the session.
sub outcome
{
	my ($session) = @_;
	$cluster->hear($session, qr/^state \w+$|was lost/m);
	$cluster->close_session($session);
	return $session->{out} =~ /^state (\w+)$/m ? $1 : $session->{out};
}

sub await_wait
{
	my ($query) = @_;
	return $cluster->wait_until(
		"a session waits in $query",
		sub {
			$cluster->sql(1,
				"SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND wait_event_type = 'Extension'"
				  . " AND backend_type = 'client backend' AND query ~ '$query' AND query_start < now() - interval '0.2s'"
			) > 0;
		});
}

sub signal
{
	my ($node, $function) = @_;
	return $node->safe_psql('postgres',
		"SELECT $function(pid) FROM pg_stat_activity WHERE application_name = 'writer'");
}

for my $where (sort keys %nodes)
{
	my $node = $nodes{$where};
	$node->safe_psql('postgres', 'CREATE TABLE t (key text)');
	my $rows_and_keys = sub {
		$node->safe_psql('postgres',
			"SELECT count(*), quorum.count('$_[0]') FROM t WHERE key = '$_[0]'");
	};

	for my $function ('pg_cancel_backend', 'pg_terminate_backend')
	{
		my $key = "$where/$function";
		my $commit = session_after($node,
			"BEGIN; INSERT INTO t VALUES ('$key'); SELECT quorum.put('$key', 'v')");
		my $lone = session_after($node, 'SELECT quorum.revision()');
		$cluster->set_links('freeze', '1>2', '1>3');
		begin($commit, 'COMMIT');
		begin($lone, "SELECT quorum.put('$key/lone', 'v')");
		await_wait($_) for 'COMMIT', 'put';
		signal($node, $function);
		await_wait($_) for 'COMMIT', 'put';
		$cluster->heal;
		is(outcome($commit), '00000', "$where: COMMIT succeeds in spite of $function()");
		is($rows_and_keys->($key), '1|1', 'with its row and its key');
		is(outcome($lone), '00000', 'and so does a lone write');
	}

	my $first = session_after($node, "BEGIN; SELECT quorum.increment('$where/n')");
	for my $waiter ("BEGIN; SELECT quorum.increment('$where/n')",
		"INSERT INTO quorum.keys (key, value) VALUES ('$where/n', '7')")
	{
		my $session = session_after($node, "SET statement_timeout = '500ms'");
		begin($session, $waiter);
		is(outcome($session), '57014', "$where: a timeout ends the wait of $waiter");
	}
	my $next = session_after($node, 'BEGIN');
	begin($next, "SELECT quorum.increment('$where/n') \\; COMMIT");
	await_wait('increment');
	begin($first, 'COMMIT');
	is(outcome($first) . ' ' . outcome($next),
		'00000 00000', 'the next increment commits after the first');
	is($cluster->sql(1, "SELECT quorum.get('$where/n')"), 2, 'and counts on from there');

	for my $case (
		[ 'a row', '', "INSERT INTO t VALUES ('fenced'); COMMIT" ],
		[
			'a row, with immediate writes',
			'SET pg_quorum.commit_mode = immediate;',
			"INSERT INTO t VALUES ('fenced'); COMMIT"
		],
		[
			'an immediate write',
			'SET pg_quorum.commit_mode = immediate;',
			"SELECT quorum.put('fenced', 'v')"
		],
		[
			'a key, after a rollback to a savepoint',
			'', "ROLLBACK TO s; SELECT quorum.put('fenced', 'v'); COMMIT"
		])
	{
		my ($what, $setting, $write) = @$case;
		my $token = $cluster->sql(1, "SELECT quorum.acquire('job', 'former', ttl => '1h')");
		my $former = session_after($node,
			"$setting BEGIN; SAVEPOINT s; SELECT quorum.assert_token('job', $token)");
		$cluster->sql(1, "SELECT quorum.release('job', $token)");
		begin($former, $write);
		is(outcome($former) . ' ' . $rows_and_keys->('fenced'),
			'40001 0|0', "$where: a token fences $what");
	}
}

# The member's session ends at a moment when the proxy cannot notice it before it writes.
for my $case (
	[ '', "SELECT quorum.put('moved', 'v')", '00000' ],
	[ "BEGIN; SELECT quorum.put('lost', 'v')", 'COMMIT', '57P03' ])
{
	my ($before, $write, $expected) = @$case;
	my $ended = session_after($nodes{proxy}, "SELECT quorum.put('moved', ''); $before");
	my $pid = $cluster->sql(1,
		"SELECT pid FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy' ORDER BY backend_start DESC LIMIT 1"
	);
	$cluster->stop_asleep(1, $pid);
	begin($ended, $write);
	$cluster->wait_until(
		'the proxy waits',
		sub {
			$nodes{proxy}->safe_psql('postgres',
				"SELECT count(*) FROM pg_stat_activity WHERE application_name = 'writer' AND wait_event_type = 'Extension'"
			);
		});
	kill($_, $pid) for 'TERM', 'CONT';
	is(outcome($ended), $expected,
		"a proxy knows the outcome of $write if the member's session ends first");
}
$nodes{proxy}->stop;

my $locker = session_after($cluster->node(2), "BEGIN; SELECT quorum.increment('locked')");
$cluster->node(2)->restart;
is( $cluster->sql(1, "SET lock_timeout = '10s'; BEGIN; SELECT quorum.increment('locked'); COMMIT"),
	1,
	'a member that stops gives its row locks back');
$cluster->close_session($locker);

my $session = session_after($nodes{member},
	"BEGIN; INSERT INTO t VALUES ('stop'); SELECT quorum.put('stop', 'v')");
$cluster->set_links('freeze', '1>2', '1>3');
begin($session, 'COMMIT');
await_wait('COMMIT');
kill('INT', $nodes{member}{_pid});
eventually('the member stops', sub { $nodes{member}->log_contains('fast shutdown request') });
$cluster->heal;
is(outcome($session), '00000', 'COMMIT succeeds while its member stops');
$nodes{member}->stop('fast', fail_ok => 1);
$cluster->start_member(1);
is($cluster->sql(1, "SELECT count(*), quorum.count('stop') FROM t WHERE key = 'stop'"),
	'1|1', 'with its row and its key');

$cluster->stop;
done_testing();

# A member hangs or is cut off.  No wait of a proxy lasts for ever, and a write that was given
# up does not land over a later one of its session when the member comes back.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/late_writes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(allow_elections be_patient make_leader prevent_elections);
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new;
my @members = $bed->cluster(3);
be_patient(@members);
my ($proxy, $client) = map { $bed->add($_) } qw(proxy client);
$proxy->make_proxy(@members);
my ($first, $other) = @members;    # sessions of the proxy begin with the first one
my $of_proxy = "application_name ~ '^pg_quorum proxy'";

# A session that has written v0, so that it has its connection and its prepared statement
sub writer
{
	my ($key, $on) = @_;
	my $session = $client->session(on => $on // $proxy);
	$session->query("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('$key', 'v0')");
	return $session;
}

# The proxy avoids a member that was silent.  After a restart it begins with the first again.
sub restart_proxy
{
	$proxy->must([ qw(pg_ctl stop -w -m fast -D), $proxy->data_dir ], user => 'postgres');
	$proxy->start_server;
	return;
}

sub await_process
{
	my ($host, $condition) = @_;
	return $bed->wait_until($condition,
		sub { $host->sql("SELECT count(*) FROM pg_stat_activity WHERE $condition") })
	  // die "no such process\n";
}

# Cancel a call when it has been sent, also by the first member if that runs.  Returns the error.
sub give_up
{
	my ($session, $call, $on) = @_;
	$on //= $proxy;
	my $waits = "state = 'active' AND wait_event_type = 'Extension'";
	my $own = 'pid = ' . $session->query('SELECT pg_backend_pid()');
	my $known = length($session->output);

	# Without LIMIT the write would be lone, and wait for its answer
	$session->send_line("SELECT quorum.$call LIMIT 1;");
	await_process($on, "$own AND $waits");
	if ($first->is_running)
	{
		await_process($first, "$of_proxy AND $waits") if $on == $proxy;

		# The call has woken the worker, which sleeps again when it has sent it.
		await_process($first,
			"CASE backend_type WHEN 'pg_quorum raft' THEN pg_read_file('/proc/' || pid || '/stat') LIKE '%) S %' END"
		);
	}
	$on->sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE $own");
	$session->query('');
	return substr($session->output, $known);
}

# The values of a key, once the first member has sent all that it had
sub history
{
	my ($key) = @_;
	$bed->wait_until(
		'the end of the old sessions',
		sub { ($first->try_sql("SELECT count(*) FROM pg_stat_activity WHERE $of_proxy") // 1) == 0 }
	);
	$first->sql("SELECT quorum.put('marker', '')");
	return $other->sql(
		"SELECT string_agg(value, ' ' ORDER BY mod_revision) FROM quorum.history('$key')");
}

my $maybe = qr/57014.*\nDETAIL: .*may still be carried out/;

# ---------------------------------------------------------------------------
# The processes of a follower stand still, and its kernel goes on answering
# ---------------------------------------------------------------------------

prevent_elections($bed, $other, '30s');
$proxy->sql('CREATE TABLE account AS SELECT 0 AS balance');
$other->sql("SELECT quorum.acquire('taken', 'somebody', '1h')");
my %session = map { $_ => writer($_) } qw(put delete commit read lock stream holder);
$session{delete}->query("SELECT quorum.delete('none')");
$session{$_}->query("SELECT quorum.session_lease('1h')") for qw(lock holder);
$session{holder}->query("SELECT quorum.lock('job')");
$session{commit}->query(
	"SET pg_quorum.commit_mode = on_commit; BEGIN; UPDATE account SET balance = 1; SELECT quorum.put('commit', 'v1')"
);
$session{lock}->send_line("SELECT quorum.lock('taken');");
$session{stream}->send_line("CALL quorum.watch_stream('quiet');");
$session{read}->send_line(
	"SELECT 'woken by ' || value FROM quorum.wait('read', since => quorum.revision(), timeout => '30s');"
);
$bed->wait_until(
	'three calls wait',
	sub {
		$first->sql(
			"SELECT count(*) FROM pg_stat_activity WHERE $of_proxy AND wait_event_type = 'Extension'"
		) == 3;
	});

$first->freeze(network => 1);
$session{commit}->send_line('COMMIT;');
like(give_up($session{put}, "put('put', 'v1')"),
	$maybe, 'an interrupted write may still be carried out');
give_up($session{delete}, "delete('delete')");
ok($session{commit}->hear(qr/08007/), 'COMMIT ends by itself');
is($proxy->sql('UPDATE account SET balance = balance + 2 RETURNING balance'),
	2, 'and leaves neither its change nor its row lock');
ok($session{$_}->hear(qr/08007/), "so does a $_ that waits") for qw(lock stream);
unlike($session{$_}->query("SELECT quorum.put('$_', 'v2')") // 'ERROR',
	qr/ERROR/, "$_: the next write succeeds")
  for qw(put delete commit);
$other->sql("SELECT quorum.put('read', 'news')");
ok($session{read}->hear(qr/woken by news/), 'a read that waits goes on with another member');
is($session{holder}->query("SELECT quorum.get('read')"), 'news', 'so does a holder');
is($session{holder}->query("SELECT quorum.unlock('job')"), 't', 'which has kept its lock');
$first->thaw;
is(history($_), 'v0 v2', "$_: the write that was given up does not land") for qw(put delete commit);
$_->stop('KILL') for values %session;

# ---------------------------------------------------------------------------
# The same with the leader
# ---------------------------------------------------------------------------

restart_proxy();
make_leader($bed, $first);
my $session = writer('leader');
$first->freeze(network => 1);
give_up($session, "put('leader', 'v1')");
allow_elections($bed, @members[ 1, 2 ]);
$bed->leader;
$session->query("SELECT quorum.put('leader', 'v2')");
$first->thaw;
is(history('leader'), 'v0 v2', 'nor does one that a former leader has');

# ---------------------------------------------------------------------------
# The write has left the follower, and is late on its way to the leader
# ---------------------------------------------------------------------------

restart_proxy();
prevent_elections($bed, $other, '30s');
$session = writer('forwarded');
my $direct = writer('direct', $first);
$bed->drop($first, $other, port => $other->port);
like(give_up($session, "put('forwarded', 'v1')"),
	$maybe, 'the detail of a member that answers is passed on');
like(give_up($direct, "put('direct', 'v1')", $first), $maybe, 'it is that of its own sessions');
$direct->send_line("SELECT 'done ' || quorum.put('direct', 'v2');");

# The session would connect to the same member again if it could.
$proxy->must(
	[
		'nft',
		'add table inet wall; add chain inet wall out { type filter hook output priority 0; };'
		  . join('',
			map { "add rule inet wall out $_ tcp flags syn reject with tcp reset;" }
			  'ip daddr ' . $first->ipv4,
			'ip6 daddr ' . $first->ipv6)
	]);
$first->sql("SELECT pg_terminate_backend(pid, 120000) FROM pg_stat_activity WHERE $of_proxy");
$bed->wait_until('a write through another member',
	sub { ($session->query("SELECT quorum.put('forwarded', 'v2') > 0") // '') eq 't' });
$bed->heal;
ok($direct->hear(qr/done/), 'the next write on the member succeeds');
is(history('forwarded'), 'v0 v2', 'the leader refuses the late write of a proxy');
like(history('direct'), qr/^v0( v1)? v2$/, 'and keeps the order of a session on the member');

done_testing();

# A role that takes connections, watches, row locks or leases of sessions without end gets most of
# them, and then an error with its name.  Another role goes on.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/shares.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession 'bytes_of';
use QuorumCluster;
use QuorumNode;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

# PostgreSQL keeps three more for superusers.
use constant ROOM => 32;

my $cluster = QuorumCluster->new(
	'shares',
	members => 1,
	conf => join("\n",
		'max_connections = ' . (ROOM + 3),
		'pg_quorum.max_watches = 16',
		"pg_quorum.request_timeout = '2min'"))->start;
my $port = $cluster->port(1);
my $admin = IdleSession->new($cluster, 1);
$admin->sql("CREATE ROLE $_ LOGIN IN ROLE quorum_writer") for qw(greedy modest proxy);
$admin->sql(
	'GRANT EXECUTE ON FUNCTION quorum.create_watch(name, text, text, bool, text, text, bool) TO PUBLIC'
);
$admin->sql('CREATE DATABASE other');
$admin->sql("ALTER DATABASE other SET quorum.prefix = 'other/'");
$cluster->node(1)->safe_psql('other', 'CREATE EXTENSION pg_quorum');

sub session { my ($role) = @_; return IdleSession->on_port($port, $role, 'postgres') }

# Call the function until it dies or returns nothing.  Returns its results, and the error.
sub take_all
{
	my ($take) = @_;
	my @taken;
	while (@taken < 100 && (my $one = eval { $take->() }))
	{
		push @taken, $one;
	}
	return (\@taken, $@);
}

sub await_sessions
{
	my ($count) = @_;
	my $query = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'";
	return $cluster->wait_until("$count sessions", sub { $admin->sql($query) == $count });
}

sub end_all
{
	$admin->sql('SELECT pg_terminate_backend(pid) FROM pg_stat_activity'
		  . " WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()");
	return await_sessions(1);
}

# A session that has used the store
sub user_of
{
	my (@where) = @_;
	my $session = IdleSession->on_port(@where);
	$session->sql("SELECT quorum.get('a')");
	return $session;
}

# A login that was refused keeps its connection for a moment.
sub gets_in
{
	my (@where) = @_;
	return $cluster->wait_until(
		'a connection',
		sub {
			eval { user_of(@where) }
		});
}

# ---------- connections ----------

end_all();
my ($taken, $error) = take_all(sub { session('greedy') });
cmp_ok(scalar @$taken, '>=', ROOM * 3 / 4, 'one role gets most connections');
like($error, qr/C53300 Mtoo many connections for role "greedy"/, 'and then an error with its name');
is(scalar(grep { $_ } map { gets_in($port, 'modest', 'postgres') } 1 .. 2), 2, 'another gets in');

end_all();
($taken, $error) = take_all(sub { user_of($port, 'greedy', 'other') });
like($error, qr/too many connections for role "greedy"/, 'the same in another database');
cmp_ok(scalar @$taken, '<=', ROOM * 7 / 16, 'where each session counts twice');
ok(gets_in($port, 'modest', 'postgres'), 'another role gets in');

end_all();
my $proxy = QuorumNode->new('proxy');
$proxy->init;
$proxy->append_conf(
	'postgresql.conf',
	join("\n",
		"shared_preload_libraries = 'pg_quorum'",
		'max_connections = 60',
		"listen_addresses = '127.0.0.1'",
		"pg_quorum.proxy_for = '" . $cluster->conninfo(1) =~ s/user=\S+/user=proxy/r . "'"));
$proxy->start;
$proxy->safe_psql('postgres',
	'CREATE EXTENSION pg_quorum;'
	  . join('', map { "CREATE ROLE $_ LOGIN IN ROLE quorum_writer;" } qw(greedy modest)));
($taken, $error) = take_all(sub { user_of($proxy->port, 'greedy', 'postgres') });
cmp_ok(scalar @$taken, '>=', ROOM * 3 / 4, 'a role of a proxy gets most connections');
like($error, qr/no room for more connections of role "greedy"/, 'and then an error with its name');
my $neighbour = gets_in($proxy->port, 'modest', 'postgres');
ok($neighbour, 'another role of that proxy gets in');
ok(gets_in($port, 'modest', 'postgres'), 'and so does a client of the member');
$proxy->stop('immediate');

# ---------- row locks ----------

end_all();
$admin->sql(
	"INSERT INTO quorum.keys (key, value) SELECT 'r$_/' || n, '' FROM generate_series(1, 5000) n")
  for 1 .. 8;

sub locker
{
	my ($role, $keys) = @_;
	my $session = session($role);
	$session->sql('BEGIN');
	$session->sql(
		"SELECT count(*) FROM (SELECT FROM quorum.keys WHERE key LIKE '$keys%' FOR SHARE) k");
	return $session;
}

($taken, $error) = take_all(sub { locker('greedy', 'r') });
like($error, qr/C53000 .*Role "greedy" has locked its share/, 'a role gets its share of row locks');
my ($smaller) = take_all(sub { locker('greedy', 'r1/') });
ok(eval { locker('modest', 'r1/') }, 'another can still lock thousands') or diag($@);

# ---------- the watches of polls and of listeners ----------

end_all();
my $long = 'k' x 1900;

sub subscriber
{
	my ($role, $count) = @_;
	my $session = session($role);
	my @items =
	  map {
		{ id => $_, watch => { key => bytes_of("$long$_"), range_end => bytes_of("${long}z") } }
	  } 1 .. $count;
	return $session->poll(@items)->{subscribed} && $session;
}

($taken, $error) = take_all(sub { subscriber('greedy', 400) });
is($error, '', 'polls go on without notifications when their role has its share');
cmp_ok(scalar @$taken, '>=', 10, 'which is large');
ok(subscriber('modest', 400), 'another role is still notified');

end_all();
$admin->sql("SELECT count(quorum.create_watch('long' || n, '$long' || n, '${long}z'))"
	  . " FROM generate_series($_ * 100, $_ * 100 + 99) n")
  for 0 .. 4;

sub listener
{
	my ($role, $count) = @_;
	my $session = session($role);
	$session->sql(join('', map { "LISTEN long$_;" } 0 .. $count - 1));
	return $session;
}

($taken, $error) = take_all(sub { listener('greedy', 500) });
like($error, qr/C53400 .* role "greedy" listen to too many/, 'a role gets its share of listeners');
my $listener = listener('modest', 500);
$admin->sql("SELECT quorum.put('${long}y', 'v')");
like($listener->hear, qr/^long\d+: /, 'another can still listen');

# ---------- named watches ----------

end_all();
my $creator = session('greedy');
my $batch = 0;
($taken, $error) = take_all(
	sub {
		$batch++;
		$creator->sql(
			"SELECT count(quorum.create_watch('w$batch-' || n, 'a')) FROM generate_series(1, 250) n"
		);
	});
like($error, qr/Role "greedy" would have 8500 of the cluster's 10000/, 'a role gets its share');
ok(session('modest')->sql("SELECT quorum.create_watch('own', 'a')"), 'another can create one');

# ---------- the leases of sessions ----------

# None is granted or revoked, so each attempt leaves an entry behind.
sub ask_for_lease
{
	my ($session) = @_;
	eval { $session->sql("SELECT quorum.session_lease('1h')") };
	my $refusal = $@;
	$session->result;
	$session->sql('SELECT quorum.end_session_lease()');
	return $refusal;
}

end_all();
my ($greedy, $modest) = map { user_of($port, $_, 'postgres') } qw(greedy modest);
$_->sql("SET pg_quorum.request_timeout = '10ms'") for $greedy, $modest;
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');
$cluster->stop_asleep(1, $worker);
for (1 .. 200)
{
	$error = ask_for_lease($greedy);
	last if $error =~ /too many leases/;
}
like($error, qr/Role "greedy" has \d+ of the \d+ leases/, 'a role gets its share of their table');
unlike(ask_for_lease($modest), qr/too many leases/, 'which leaves room for another');
kill('CONT', $worker);

$cluster->stop('immediate');
done_testing();

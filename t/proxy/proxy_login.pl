# The login of a proxy: its prefix confines the proxy, no client gets out of its own by posing as a
# proxy, and the member learns who calls.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_login.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $conf = "pg_quorum.request_timeout = '60s'\n";
my $cluster = QuorumCluster->new('login', members => 1, conf => $conf)->start;
my $member = $cluster->node(1);
sub store { my ($sql) = @_; return $cluster->sql(1, $sql) }
store(
	q{CREATE ROLE shop LOGIN IN ROLE quorum_writer; ALTER ROLE shop SET quorum.prefix = 'shop/';
	SELECT quorum.put('k', 'root'), quorum.put('shop/k', 'shop'), quorum.put('shop/in/k', 'inner')});
my $proxy =
  $cluster->start_proxy("${conf}pg_quorum.proxy_for = '" . $cluster->conninfo(1) . " user=shop'");

# Results and errors of statements
sub on
{
	my ($node, $database, $sql) = @_;
	my ($out, $err) = ('', '');
	$node->psql(
		$database, $sql,
		stdout => \$out,
		stderr => \$err,
		on_error_stop => 0,
		timeout => 300);
	return join("\n", grep { $_ ne '' } $out, $err =~ /(?:ERROR|FATAL):  (.*)/g);
}
sub px { my ($sql) = @_; return on($proxy, 'postgres', $sql) }

subtest 'the prefix of the login' => sub {
	is(px('SELECT key FROM quorum.keys ORDER BY key'), "in/k\nk", 'a session sees only that');
	is( px( "SET quorum.prefix = 'in/'; SELECT quorum.get('k'); RESET quorum.prefix; SELECT quorum.get('k')"
		),
		"inner\nshop",
		'its own prefix lies below');

	my $session = $cluster->session_on($proxy);
	$cluster->send_to($session,
		"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT value FROM quorum.keys WHERE key = 'k';\n\\echo read"
	);
	$cluster->hear($session, qr/read/);
	store("SELECT quorum.put('shop/k', 'shop')");
	$cluster->send_to($session,
		"UPDATE quorum.keys SET value = 'lost' WHERE key = 'k'; COMMIT;\n\\echo ended");
	$cluster->hear($session, qr/ended/);
	is(store("SELECT quorum.get('shop/k')"), 'shop', 'a conflict is found');
	$cluster->close_session($session);

	px("SET quorum.prefix = 'in/'; SELECT quorum.create_watch('named', 'w')");
	my @watchers = map { Watchers->new($proxy->connstr('postgres'), 1, $_) }
	  "SELECT quorum.watch('', prefix => true)", "SET quorum.prefix = 'in/'; LISTEN named";
	is(px("SELECT key FROM quorum.watches WHERE channel = 'named'"), 'in/w', 'the view of watches');
	store(
		"SELECT quorum.put('in/w', ''); SELECT quorum.put('w', ''); SELECT quorum.put('shop/in/w', '')"
	);
	for my $key ('in/w', 'w')
	{
		my $watcher = shift @watchers;
		$watcher->heard_until(sub { $watcher->payloads >= 1 });
		is(join(' ', map { $_->{key} } $watcher->events), $key, "a watch hears only $key");
		$watcher->finish;
	}
	like(
		px("SET quorum.prefix = 'other/'; LISTEN named"),
		qr/permission denied to listen/,
		'not that of another prefix');
};

subtest 'set-ups in which a prefix took the place of the login\'s' => sub {
	like(
		px("SET quorum.prefix = 'shop/'; SELECT quorum.get('k')"),
		qr/repeats that of/,
		'the same twice');
	store('GRANT SET ON PARAMETER quorum.prefix TO shop');
	like(
		px("SET quorum.prefix = 'in/'; SELECT quorum.get('k')"),
		qr/may choose any other/,
		'the privilege');
	is(px("SELECT quorum.get('k')"), 'shop', 'which is harmless without a second prefix');
	store('REVOKE SET ON PARAMETER quorum.prefix FROM shop');
};

subtest 'a client that poses as a proxy' => sub {
	store(
		q{CREATE VIEW flag AS SELECT value FROM quorum.keys WHERE key = 'k';
		CREATE FUNCTION flag() RETURNS text SECURITY DEFINER RETURN quorum.get('k');
		CREATE TABLE secret AS SELECT 1 AS n; ALTER TABLE secret ENABLE ROW LEVEL SECURITY;
		CREATE POLICY flagged ON secret USING (quorum.get('k') = 'inner');
		GRANT SELECT ON flag, secret TO shop});
	local $ENV{PGUSER} = 'shop';
	my $as = sub {
		my ($name, $sql) = @_;
		my $conninfo = $cluster->conninfo(1) . " user=shop application_name='$name'";
		my ($out, $err) =
		  run_command(
			[ qw(psql -XAtq -d), $conninfo, -c => "SET pg_quorum.proxy_lock_timeout = 0; $sql" ]);
		return $err =~ /ERROR:  (.*)/ ? $1 : $out;
	};
	my $set = "SET pg_quorum.proxy_prefix = 'in/';";
	my $posing = sub { $as->('pg_quorum proxy', @_) };
	is($posing->("$set SELECT quorum.get('k')"), 'inner', 'can go below its prefix');
	is($posing->('TABLE flag; SELECT flag(); TABLE secret'),
		"shop\nshop", 'and use views without that');
	like($posing->($_), qr/only for the calls of a proxy/, $_)
	  for "$set TABLE flag", "$set SELECT flag()", "$set TABLE secret",
	  "$set COPY secret TO STDOUT",
	  "BEGIN; DECLARE c CURSOR FOR TABLE secret; $set FETCH c";
	like(
		$as->('psql', "SET application_name = 'pg_quorum proxy'; $set"),
		qr/permission denied to set/,
		'the name of the login counts');
	like($posing->("SET quorum.prefix = ''"), qr/permission denied to set/, 'its own prefix stays');

	# A PullRequest whose field "check" has a key; the response has field 11, an error, or not.
	my $is_denied = sub {
		my ($key) = @_;
		my $request = unpack('H*', pack('C C/a', 0x22, pack('C C/a', 0x0a, $key)));
		return $posing->("SELECT quorum.pull('\\x$request')") =~ /5812\z/ ? 'denied' : 'allowed';
	};
	is($is_denied->('shop/k') . ' ' . $is_denied->('k'), 'allowed denied', 'pull() keeps to it');
};

subtest 'the member learns who calls' => sub {
	px(q{CREATE ROLE "wé b" IN ROLE quorum_writer});
	my $session = $cluster->session_on($proxy->connstr('postgres') . ' application_name=billing');
	my $calls = 0;
	my $name_after = sub {
		my ($sql) = @_;
		$calls++;
		$cluster->send_to($session, "$sql; SELECT quorum.get('k');\n\\echo call$calls");
		$cluster->hear($session, qr/call$calls/);
		return store(
			"SELECT application_name FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy .* billing'"
		);
	};
	is($name_after->(''), 'pg_quorum proxy ' . $cluster->superuser . '@postgres billing',
		'at first');
	is( $name_after->('SET ROLE "wé b"'),
		'pg_quorum proxy w%C3%A9%20b@postgres billing',
		'after SET ROLE');
	is( $name_after->(
			"RESET ROLE; BEGIN; SELECT quorum.put('x', ''); SET application_name = billing2; SELECT quorum.get('x'); "
			  . 'ROLLBACK; SET application_name = billing2'),
		'pg_quorum proxy ' . $cluster->superuser . '@postgres billing2',
		'after a rollback on the member');
	$name_after->('SET ROLE quorum_writer; SELECT quorum.lease_revoke(42)');
	like(
		slurp_file($member->logfile),
		qr/lease does not exist\n(?:.*\n){0,3}.*call through a proxy by quorum_writer\@postgres billing2\n/,
		'and in its log');

	store(
		"ALTER ROLE shop SET quorum.prefix = 'moved/'; SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'shop'"
	);
	$cluster->send_to($session, "SELECT quorum.get('k');");
	ok( $cluster->wait_until(
			'the end of the session',
			sub {
				slurp_file($proxy->logfile) =~
				  /FATAL: .*another prefix than when this session began/;
			}),
		'a session never changes the prefix of its login');
	$cluster->close_session($session);
};

$proxy->stop;
$cluster->stop;
done_testing();

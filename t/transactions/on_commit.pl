# commit_mode on_commit: tables and keys change together, with many writers on all
# members, and not at all when the quorum is lost or the local commit fails.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/on_commit.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('oncommit3', proxies => 1, conf => "pg_quorum.request_timeout = '60s'")->start;

# ---------------------------------------------------------------------------
# Writers on all members move amounts between keys; each notes it in a table
# ---------------------------------------------------------------------------

my $script = "$PostgreSQL::Test::Utils::tmp_check/move.sql";
append_to_file($script, <<'SQL');
\set a random(1, 8)
\set b random(1, 8)
\set n random(1, 100)
BEGIN;
SET LOCAL pg_quorum.commit_mode = on_commit;
INSERT INTO moves VALUES (:a, -:n), (:b, :n);
SELECT quorum.increment('account/' || :a, -:n), quorum.increment('account/' || :b, :n);
COMMIT;
SQL
$cluster->sql($_, 'CREATE TABLE moves (account int, amount int)') for $cluster->members;
my $moves = $ENV{PGQ_SOAK} ? 60 : 15;
my @runs;
for my $i ($cluster->members)
{
	my $run = { out => '', err => '' };
	$run->{run} = IPC::Run::start([ 'pgbench', '-n', '-c', 3, '-t', $moves, '--max-tries', 10000, '-f', $script, $cluster->conninfo($i) ],
		'>', \$run->{out}, '2>', \$run->{err}, IPC::Run::timeout(1200));
	push @runs, $run;
}
for my $run (@runs)
{
	ok($run->{run}->finish, 'writers on one of three members') or diag($run->{err});
	like($run->{out}, qr{processed: @{[ 3 * $moves ]}/}, 'all their transactions have committed');
	note($run->{out} =~ /(total number of retries: \d+)/);
}
my %amounts;
for my $i ($cluster->members)
{
	$amounts{$_->[0]} += $_->[1] for map { [ split /\|/ ] } split /\n/, $cluster->sql($i, 'SELECT account, sum(amount) FROM moves GROUP BY 1');
}
my %keys = map { split /\|/ } split /\n/, $cluster->sql(1, q{SELECT split_part(key, '/', 2), value FROM quorum.range('account/', prefix => true)});
is_deeply(\%keys, \%amounts, 'the keys are what the tables say');

# ---------------------------------------------------------------------------
# A member that is a little behind knows what has been acknowledged elsewhere
# ---------------------------------------------------------------------------

# Execute a query in a session, and return its result.
sub answer
{
	my ($session, $sql) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$sql\n\\echo END");
	$session->{run}->pump until $session->{out} =~ /END\n/;
	return $session->{out} =~ s/\s*END\n//r;
}

my $first = $cluster->session($cluster->leader);
my $second = $cluster->session(($cluster->followers)[0]);
answer($second, 'SET pg_quorum.commit_mode = on_commit;');
my ($deleted, $leased) = (0, 0);
for my $i (1 .. 60)
{
	answer($first, "SELECT quorum.put('behind/$i', 'x');");
	$deleted += answer($second, "SELECT quorum.delete('behind/$i');");
	my $lease = answer($first, "SELECT quorum.lease_grant('1h');");
	$leased++ if answer($second, "SELECT quorum.put('leased/$i', 'x', lease => $lease);") =~ /^\d+$/;
}
is($deleted, 60, 'delete() finds each key');
is(answer($first, "SELECT quorum.count('behind/', prefix => true);"), 0, 'and deletes it');
is($leased, 60, 'put() finds each lease');

# Nobody may write any more as soon as auth_enable() has returned.
answer($first, "SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root');");
answer($second, 'CREATE ROLE stranger; GRANT quorum_writer TO stranger; SET ROLE stranger;');
my $denied = 0;
for my $i (1 .. 30)
{
	answer($first, 'SELECT quorum.auth_enable();');
	$denied++ if answer($second, "SELECT quorum.put('stranger', '$i');") =~ /ERROR/;
	answer($first, 'SELECT quorum.auth_disable();');
}
is($denied, 30, 'put() knows that authentication is on');

# ---------------------------------------------------------------------------
# A local commit that fails changes no keys
# ---------------------------------------------------------------------------

my $proxy = PostgreSQL::Test::Cluster->new('proxy');
$proxy->init;
$proxy->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '" . $cluster->conninfo(1) . "'\n");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
my %conninfo = (member => $cluster->conninfo(1), proxy => $proxy->connstr('postgres'));
for my $where (sort keys %conninfo)
{
	my @sessions = map {
		my $session = { in => '', out => '' };
		$session->{run} = IPC::Run::start([ 'psql', '-X', '-q', '-A', '-t', '-d', $conninfo{$where} ],
			'<', \$session->{in}, '>', \$session->{out}, '2>&1', IPC::Run::timeout(1200));
		$session } 1 .. 2;
	answer($sessions[0], "CREATE TABLE doctor (id int PRIMARY KEY, on_call bool); INSERT INTO doctor VALUES (1, true), (2, true);
		CREATE TABLE unique_later (x int UNIQUE DEFERRABLE INITIALLY DEFERRED);");
	answer($_, 'SET pg_quorum.commit_mode = on_commit; BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM doctor WHERE on_call;') for @sessions;
	answer($sessions[$_ - 1], "UPDATE doctor SET on_call = false WHERE id = $_; SELECT quorum.put('$where/$_', 'off');") for 1, 2;
	is(answer($sessions[0], 'COMMIT;'), '', "$where: the first of two transactions that exclude each other commits");
	like(answer($sessions[1], 'COMMIT;'), qr/could not serialize/, 'the second one does not');
	like(answer($sessions[1], "BEGIN; INSERT INTO unique_later VALUES (1), (1); SELECT quorum.put('$where/3', 'x'); COMMIT;"),
		qr/duplicate key/, 'nor does one that violates a deferred constraint');
	like(answer($sessions[1], "BEGIN; CREATE TEMP TABLE p (id int PRIMARY KEY) ON COMMIT DELETE ROWS;
		CREATE TEMP TABLE c (id int REFERENCES p); SELECT quorum.put('$where/4', 'x'); COMMIT;"),
		qr/unsupported ON COMMIT/, 'nor one whose ON COMMIT action fails');
	is(answer($sessions[1], "BEGIN; CREATE TEMP TABLE gone (x text) ON COMMIT DROP;
		CREATE TEMP TABLE emptied (x text) ON COMMIT DELETE ROWS; INSERT INTO emptied VALUES ('x');
		DO 'BEGIN PERFORM quorum.put(''temp'', ''$where''); END'; COMMIT;
		SELECT to_regclass('gone') IS NULL, (SELECT count(*) FROM emptied), quorum.get('temp');"),
		"t|0|$where", 'ON COMMIT actions that work do so beside a write');
	is($cluster->sql(1, "SELECT string_agg(key, ' ') FROM quorum.range('$where/', prefix => true)"), "$where/1", 'the keys are those of the first');
	answer($sessions[0], "BEGIN; SELECT quorum.txn(ARRAY[quorum.if_value('$where/1', '=', 'off')], '{}'); INSERT INTO doctor VALUES (3, true);");
	$cluster->sql(2, "SELECT quorum.put('$where/1', 'on')");
	like(answer($sessions[0], 'COMMIT;'), qr/relied on have changed/, 'nor one that changes only a table, if its condition does not hold any more');
	is(answer($sessions[0], 'SELECT count(*) FROM doctor;'), 2, 'the table is as before');
	$_->{run}->kill_kill(grace => 1) for @sessions;
}
$proxy->stop;

# ---------------------------------------------------------------------------
# No quorum at the commit: nothing has happened, here or there
# ---------------------------------------------------------------------------

my $away = $cluster->leader;
my @others = grep { $_ != $away } $cluster->members;
my $session = $cluster->session($away);
$cluster->send_to($session, <<'SQL');
SET pg_quorum.commit_mode = on_commit;
CREATE TABLE lost (x int);
BEGIN;
INSERT INTO lost VALUES (1);
SELECT quorum.put('lost', '1') < 0 AS pending;
SET pg_quorum.request_timeout = '3s';
SQL
$cluster->hear($session, qr/^t$/m);
$cluster->set_links('cut', $cluster->links_between([$away], \@others));
$cluster->leader(among => \@others);
$cluster->send_to($session, "COMMIT;\nSELECT 'rows ' || count(*) FROM lost;");
ok($cluster->hear($session, qr/^rows 0$/m), 'the commit has failed, and the table is as before');
note($session->{err} // '');
$cluster->heal;
ok($cluster->wait_until('the members agree', sub { $cluster->differences eq '' }), 'all members are equal');
like($cluster->sql($away, "SELECT coalesce(quorum.get('lost'), 'none')"), qr/none/, 'nor has the key been written');

$cluster->stop;
done_testing();

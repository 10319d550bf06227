# quorum.revert() refuses what it cannot do, and a large one is atomic whatever happens between its parts.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/history/revert.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGQ_FAULTS} = 1;
local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

use constant KEYS => 1500;

my $conf = "pg_quorum.request_timeout = '60s'\npg_quorum.catchup_entries = 100\n";
my $cluster = QuorumCluster->new('revert', conf => $conf)->start;
my $member = $cluster->leader;
my ($other, $third) = $cluster->followers;

sub sql { my ($sql) = @_; return $cluster->sql($member, $sql) }
sub error_of { my ($sql) = @_; return ($cluster->sql_error($member, $sql))[1] }

sub state_of
{
	my ($prefix, $i) = @_;
	return $cluster->sql(
		$i // $member,
		"SELECT md5(string_agg(key || '=' || value, ' ')), count(*), quorum.count('$prefix', prefix => true)
		FROM quorum.range('$prefix', prefix => true) WHERE lease = 0");
}

my $good = sql(
	"SELECT quorum.put('a/same', 'v'); SELECT quorum.put('a/gone', 'v'); SELECT quorum.put('a/changed', 'v')"
) =~ s/.*\n//sr;
my $bad = sql(
	q{BEGIN; SELECT quorum.delete('a/gone'), quorum.put('a/changed', 'w'), quorum.put('a/new', 'w'), quorum.put('b', 'w'); COMMIT;
	SELECT quorum.revision()}) =~ s/.*\n//sr;

subtest 'refusals' => sub {
	my $cursor =
	  sub { "DECLARE c CURSOR WITH HOLD FOR $_[0]; SELECT quorum.revert('a/', source => 'c')" };
	my @refusals = (
		[ "SELECT quorum.revert('a/')", qr/22023: either a revision or a source/ ],
		[ "SELECT quorum.revert('typo/', $good)", qr/22023: no key has this prefix/ ],
		[ "SELECT quorum.revert('a/', 0)", qr/22023: either a revision or a source/ ],
		[ "SELECT quorum.revert(NULL::text, $good)", qr/prefix must not be null/ ],
		[ "SELECT quorum.revert('a/', $bad + 1)", qr/22023: requested revision is in the future/ ],
		[ "SELECT quorum.revert(repeat('a', 5000), $good)", qr/54000: key is too long/ ],
		[ "BEGIN; SELECT quorum.revert('a/', $good)", qr/25001: .* by itself/ ],
		[ "DO \$\$ BEGIN PERFORM quorum.revert('a/', $good); END \$\$", qr/25001: .* by itself/ ],
		[ "SET default_transaction_read_only = on; SELECT quorum.revert('a/', $good)", qr/25006/ ],
		[ "SET ROLE quorum_reader; SELECT quorum.revert('a/', $good)", qr/42501/ ],
		[ "SELECT quorum.revert('a/', source => 'c')", qr/22023: cursor "c" does not exist/ ],
		[ $cursor->("VALUES ('a/x')"), qr/two columns/ ],
		[ $cursor->("SELECT 'a/x', 1 WHERE false"), qr/two columns/ ],
		[ $cursor->("VALUES (NULL, 'v')"), qr/A key is null/ ],
		[ $cursor->("VALUES ('b', 'v')"), qr/does not begin with the prefix/ ],
		[ $cursor->("VALUES ('a/y', 'v'), ('a/x', 'v')"), qr/in the order of their bytes/ ],
		[ $cursor->("VALUES ('a/x', 'v'), ('a/x', 'v')"), qr/must be unique/ ],
		[ $cursor->("VALUES ('a/x', repeat('v', 2000000))"), qr/54000: request is too large/ ]);
	like(error_of($_->[0]), $_->[1], $_->[0]) for @refusals;
	is(sql('SELECT quorum.revision()'), $bad, 'nothing has changed');
};

subtest 'a small one' => sub {
	my $changes = "PUT|a/changed|v|w\nPUT|a/gone|v|\nDELETE|a/new||w";
	is(sql("SELECT * FROM quorum.diff('a/', $good)"), $changes, 'the differences');
	sql("SELECT quorum.put('a/new', 'w')");
	like(
		error_of("SELECT quorum.revert('a/', $good, as_of => $bad)"),
		qr/40001: could not revert/,
		'a change since they were shown');

	my $proxy = $cluster->start_proxy($conf);
	like(eval { $proxy->safe_psql('postgres', "BEGIN; SELECT quorum.revert('a/', $good)") } // $@,
		qr/by itself/, 'a block on a proxy');
	is($proxy->safe_psql('postgres', "SELECT quorum.revert('a/', $good)"),
		$bad + 2, 'it makes the next revision');
	$proxy->stop;
	is( sql("SELECT type, key, value, prev_value FROM quorum.changes($bad + 1, '', prefix => true)"
		),
		$changes,
		'with ordinary events');
	like(
		sql("SELECT author FROM quorum.blame('a/gone')"),
		qr/^\(revert\) by \w+\@postgres via /,
		'and is named');
	is(sql("SELECT quorum.revert('a/', $good) IS NULL"), 't', 'a second time it does nothing');
};

# ---------- one in parts ----------

sql("INSERT INTO quorum.keys (key, value) SELECT 'big/' || n, repeat('v', n % 100) FROM generate_series(1, ${\KEYS}) AS n"
);
my $full = sql('SELECT quorum.revision()');
my $wanted = state_of('big/');
sql("DELETE FROM quorum.keys WHERE key LIKE 'big/1%'; UPDATE quorum.keys SET value = 'w' WHERE key LIKE 'big/%'; SELECT quorum.put('big/extra', 'w')"
);
my $broken = sql('SELECT quorum.revision()');
my $before = state_of('big/');

# Returns a session that has staged all parts, and stands still before the last.
sub begin_revert
{
	my $fault = $cluster->node($member)->data_dir . '/fault.revert_last';
	my $session = $cluster->session_on($cluster->conninfo($member), '-v', 'VERBOSITY=verbose');
	append_to_file($fault, 'stop');
	$cluster->send_to($session,
		"SELECT 'pid', pg_backend_pid();\nSELECT 'done', quorum.revert('big/', $full);\n\\echo END"
	);
	$cluster->hear($session, qr/pid\|\d+\n/);
	($session->{pid}) = $session->{out} =~ /pid\|(\d+)/;
	$cluster->wait_until('the stop', sub { slurp_file("/proc/$session->{pid}/stat") =~ /\) T / });
	return $session;
}

sub end_revert
{
	my ($session) = @_;
	kill('CONT', $session->{pid});
	$cluster->hear($session, qr/END|FATAL/);
	$cluster->close_session($session);
	return $session->{out};
}

sub finish_and_undo
{
	my ($session) = @_;
	my ($revision) = end_revert($session) =~ /done\|(\d+)/
	  or return fail("the revert: $session->{out}");
	is( state_of('big/', $_) =~ s/\|\d+$//r,
		$wanted =~ s/\|\d+$//r,
		"member $_ has the earlier state") for $cluster->members;
	is( sql("SELECT count(DISTINCT mod_revision), count(*) FROM quorum.changes($revision - 1, 'big/', prefix => true)"
		),
		'1|' . (KEYS + 1),
		'from one revision');
	sql("SELECT quorum.revert('big/', $revision - 1)");
	return is(state_of('big/') =~ s/\|\d+$//r, $before =~ s/\|\d+$//r, 'it can be undone');
}

subtest 'a conflict' => sub {
	my $session = begin_revert();
	is(state_of('big/'), $before, 'readers see nothing of the parts');
	is(sql("SELECT count(*) FROM quorum.mvcc WHERE mod_revision > $broken"),
		0, 'not even among the versions');
	like(
		error_of("SELECT quorum.revert('big/', $full)"),
		qr/55006: another large revert/,
		'a second one is refused');
	sql("SELECT quorum.put('big/2', 'w')");
	like(
		end_revert($session),
		qr/40001: could not revert/,
		'a write to one of its keys makes it fail');
	is(state_of('big/'), $before, 'and nothing has changed');
};

subtest 'the end of its session' => sub {
	my $session = begin_revert();
	kill('TERM', $session->{pid});
	like(end_revert($session), qr/FATAL/, 'it ends');
	$cluster->wait_until('the exit', sub { !kill(0, $session->{pid}) });
	is(state_of('big/'), $before, 'and nothing has changed');
};

subtest 'a crash, a snapshot and a lock' => sub {
	$cluster->stop_immediately($third);
	my $session = begin_revert();
	my $token = sql("SELECT quorum.acquire('big/lock', 'me', '1h')");
	my $last = sql('SELECT max(index) FROM quorum.raft_log');
	$cluster->wait_until(
		'a shorter log',
		sub {
			sql('SET pg_quorum.commit_mode = immediate; SELECT count(quorum.lease_grant(3600)) FROM generate_series(1, 200)'
			);
			return sql('SELECT min(index) FROM quorum.raft_log') > $last;
		});
	$cluster->start_member($third);
	$cluster->wait_until('the snapshot',
		sub { $cluster->try_sql($third, 'SELECT quorum.revision()') });
	like(
		slurp_file($cluster->node($third)->logfile),
		qr/state at index \d+ installed/,
		'a member gets the parts in a snapshot');
	$cluster->stop_immediately($other);
	$cluster->start_member($other);
	$cluster->wait_until('the member',
		sub { $cluster->try_sql($other, 'SELECT quorum.revision()') });
	finish_and_undo($session);
	is(sql("SELECT quorum.release('big/lock', $token)"), 't', 'the lock has stayed');
};

subtest 'other writes reach its revision' => sub {
	my $session = begin_revert();
	sql("SET pg_quorum.commit_mode = immediate; SELECT count(quorum.put('b', n)) FROM generate_series(1, 1001) AS n"
	);
	is(state_of('big/'), $before, 'readers see nothing of the parts');
	finish_and_undo($session);
};

is($cluster->differences, '', 'the members agree');
is($cluster->findings, '', 'their pages are sound');
sql('SELECT quorum.compact(quorum.revision())');
like(
	error_of("SELECT quorum.revert('big/', $full)"),
	qr/22023: requested revision has been compacted/,
	'a compacted revision is refused');

$cluster->stop('immediate');
done_testing();

# A row lock on quorum.keys lasts as long as its transaction, and no deadlock lasts for ever.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/row_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use RowLocker;
use Test::More;

# With this request_timeout, a proxy takes a member that is silent for 15 s for hung.
my $cluster = QuorumCluster->new(
	'row_locks',
	members => 1,
	conf => "pg_quorum.request_timeout = '5s'\nmax_prepared_transactions = 1")->start;
my $proxy = $cluster->start_proxy('max_prepared_transactions = 1');
$cluster->sql(1, 'CREATE DATABASE second');
$cluster->node(1)->safe_psql('second', 'CREATE EXTENSION pg_quorum');
my %conninfo = (
	member => $cluster->conninfo(1),
	proxy => $proxy->connstr('postgres'),
	other => $cluster->node(1)->connstr('second') . ' options=-cquorum.prefix=p/');
my @places = sort keys %conninfo;
my $keys = 'quorum.keys';
my $on_commit = 'BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit';

sub session { my ($place) = @_; return RowLocker->new($cluster, $conninfo{$place}) }
sub select_row { my ($key) = @_; return "SELECT key FROM $keys WHERE key = '$key' FOR UPDATE" }
sub update_row { my ($key) = @_; return "UPDATE $keys SET value = value || '+' WHERE key = '$key'" }

my @strengths = ('UPDATE', 'NO KEY UPDATE', 'SHARE', 'KEY SHARE');
my %probe = map { $_ => session($_) } @places;
for my $place (@places)
{
	$probe{$place}->run("CREATE TABLE notes AS SELECT 1 AS n");
	$probe{$place}->run("SELECT quorum.put('$place/$_', '')")
	  for @strengths, qw(written busy a b c);
}

# All of these outlast the time for which the leader keeps a lock that is not renewed.
my (%holders, %waiters);
for my $place (@places)
{
	$holders{$place}{$_} = session($place)->lock_row("$place/$_", $_) for @strengths;
	$holders{$place}{written} = session($place);
	$holders{$place}{written}->run("$on_commit; " . update_row("$place/written"));
	$holders{$place}{busy} = session($place)->lock_row("$place/busy");
	$waiters{$place} = session($place)->start(update_row("$place/UPDATE") . ' RETURNING value');
}
$holders{$_}{busy}->start('SELECT FROM pg_sleep(17)') for @places;
$holders{$_}{busy}->result for @places;
for my $place (@places)
{
	my @kinds = sort keys %{ $holders{$place} };
	is($probe{$place}->probe("$place/$_"), 'locked', "$place: the lock lasts: $_") for @kinds;
	is( $probe{$place}
		  ->run("SELECT key FROM $keys WHERE key ^@ '$place/' ORDER BY key FOR UPDATE SKIP LOCKED"),
		"$place/a $place/b $place/c",
		"$place: SKIP LOCKED passes over them");
	is( $probe{$place}
		  ->run('SET lock_timeout = 50; ' . select_row("$place/busy") . '; RESET lock_timeout'),
		'55P03',
		"$place: lock_timeout ends a wait");
	ok(!$waiters{$place}->is_done, "$place: an UPDATE still waits");
	is($holders{$place}{$_}->run('INSERT INTO notes VALUES (2); COMMIT'), '', "$place: COMMIT: $_")
	  for @kinds;
	is($waiters{$place}->result, '+', "$place: and the UPDATE succeeds");
}

# Returns what the sessions say, sorted.  Each rolls back when its statement has ended.
sub race
{
	my (@pairs) = @_;
	$_->[0]->start("$_->[1]; ROLLBACK") for @pairs;
	return
	  join(', ', sort map { $_->[0]->result =~ s{.*/.*|^\d+$}{granted}r =~ s/^$/granted/r } @pairs);
}

for my $place (@places)
{
	my ($one, $two, $three) = map { session($place) } 1 .. 3;
	my ($row_a, $row_b, $row_c) = map { "$place/$_" } qw(a b c);
	my $write_table = 'UPDATE notes SET n = n';

	is( race(
			[ $one->lock_row($row_a), select_row($row_b) ],
			[ $two->lock_row($row_b), select_row($row_c) ],
			[ $three->lock_row($row_c), select_row($row_a) ]),
		'40P01, granted, granted',
		"$place: a deadlock of three has one victim");
	is( race(
			map {
				[
					$_->lock_row($row_a, 'SHARE'),
					'SET LOCAL pg_quorum.commit_mode = on_commit; ' . update_row($row_a)
				]
			} $one,
			$two),
		'40P01, granted',
		"$place: so has one of two that share a row and change it");

	for my $wait (select_row($row_a), update_row($row_a))
	{
		$one->lock_row($row_a);
		$two->run("BEGIN; $write_table");
		is( race([ $one, $write_table ], [ $two, $wait ]),
			'40P01, granted',
			"$place: a deadlock with a table: $wait");
	}

	$one->lock_row($row_a);
	$two->run("SELECT quorum.lock('mutex'); BEGIN");
	is( race([ $one, "SELECT quorum.lock('mutex')" ], [ $two, select_row($row_a) ]),
		'40P01, granted',
		"$place: a deadlock with quorum.lock()");
	$two->run("SELECT quorum.unlock('mutex')");

	# A chain of waits is no deadlock.
	$one->lock_row($row_a);
	$two->run("BEGIN; $write_table");
	is( race(
			[ $two, select_row($row_a) ],
			[ $three, "BEGIN; $write_table" ],
			[ $one, 'SELECT FROM pg_sleep(2.5)' ]),
		'granted, granted, granted',
		"$place: others may wait for a session that waits");

	is($one->lock_row($row_a)->run("PREPARE TRANSACTION 'x'"),
		'0A000', "$place: PREPARE is refused, since it would end the locks");
	ok($two->await_free($row_a), "$place: and the rollback unlocks");
}

# The role that commits needs no right to the store.
$probe{other}->run(
	"CREATE ROLE stranger; CREATE FUNCTION take() RETURNS text SECURITY DEFINER LANGUAGE sql AS \$\$"
	  . select_row('other/a')
	  . "\$\$");
is($probe{other}->run('SET ROLE stranger; BEGIN; SELECT take(); COMMIT; RESET ROLE'),
	'other/a', 'a function of another role locks a row');

# A query that cannot lock its rows must not return them.
$probe{member}->run("CREATE ROLE narrow IN ROLE quorum_reader; GRANT UPDATE ON $keys TO narrow");
$probe{other}->run("GRANT UPDATE ON $keys TO narrow; SET ROLE narrow");
is($probe{other}->run(select_row('other/a')), '42501', 'a proxy that may not lock a row fails');
$probe{member}->run('GRANT EXECUTE ON FUNCTION quorum.lock_row, quorum.unlock_rows TO narrow');
is($probe{other}->run(select_row('other/a')), 'other/a', 'until it gets the privilege');

$proxy->stop;
$cluster->stop;
done_testing();

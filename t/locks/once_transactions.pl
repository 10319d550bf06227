# once() belongs to its transaction, on a member and on a proxy, with and without a time to keep.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/once_transactions.pl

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

my $cluster =
  QuorumCluster->new('once', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my %nodes = (member => $cluster->node(1), proxy => $cluster->start_proxy);
my $serial = 0;

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }

# All keys, each with the TTL of its lease
sub stored
{
	return sql(<<'SQL');
SELECT string_agg(concat_ws(':', k.key, l.granted), ' ' ORDER BY k.key)
FROM quorum.keys AS k LEFT JOIN quorum.leases AS l ON l.id = k.lease
SQL
}

sub leases { return sql('SELECT count(*) FROM quorum.leases') }

sub clear
{
	sql('SELECT count(quorum.lease_revoke(id)) FROM quorum.leases');
	return sql('DELETE FROM quorum.keys');
}

sub begin
{
	my ($session, $statements) = @_;
	$session->{out} = '';
	$session->{end} = 'end' . ++$serial;
	return $cluster->send_to($session, "$statements\n\\echo $session->{end}");
}

# The results and SQLSTATEs of what has begun
sub finish
{
	my ($session) = @_;
	$cluster->hear($session, qr/$session->{end}\n/) or die 'no answer';
	return join(' ', $session->{out} =~ /(?:^|ERROR: +)([tf]|\d{2}\w{3})$/mg);
}

sub ask { my ($session, $statements) = @_; begin($session, $statements); return finish($session) }

sub await_waiter
{
	return $cluster->wait_until('a waiter', sub { sql(<<'SQL') });
SELECT count(*) FROM pg_stat_activity
WHERE query ~ 'quorum[.]once' AND wait_event_type = 'Extension' AND pid <> pg_backend_pid()
	AND clock_timestamp() - query_start > '0.2s'
SQL
}

for my $where (sort keys %nodes)
{
	my ($first, $second) =
	  map { $cluster->session_on($nodes{$where}, '-v', 'VERBOSITY=sqlstate') } 1, 2;
	for my $keep ('', ", '1h'")
	{
		my $name = $keep ? "$where, with keep" : $where;
		my $once = "SELECT quorum.once('k'$keep);";
		my $key = $keep ? 'k:01:00:00' : 'k';

		is(ask($first, "$once $once") . ' ' . stored(), "t f $key", "$name: by itself");
		clear();
		is(ask($first, "BEGIN; $once $once ROLLBACK;"), 't f', "$name: in a transaction");
		is(ask($first, "SELECT 1 / (1 - quorum.once('k'$keep)::int);"),
			'22012', "$name: in a statement that fails");
		is(stored() . leases(), '0', "$name: neither leaves a key or a lease");

		for my $then ($once, "BEGIN; $once COMMIT;")
		{
			for ([ COMMIT => 'f' ], [ ROLLBACK => 't' ])
			{
				my ($end, $expected) = @$_;
				ask($first, "BEGIN; $once");
				begin($second, $then);
				ok(await_waiter(), "$name: $then waits");
				is( ask($first, "$end;") . finish($second) . ' ' . stored(),
					"$expected $key",
					"$name: and gets its answer after $end");
				clear();
			}
		}
	}

	ask($first, <<'SQL');
BEGIN;
SELECT quorum.once('a', '1h'), quorum.once('b', '2h'), quorum.once('c', '1h'), quorum.once('d', '1h');
SAVEPOINT s;
SELECT quorum.once('e', '3h'), quorum.delete('a'), quorum.once('a');
ROLLBACK TO s;
SELECT quorum.put('e', ''), quorum.delete('d'), quorum.once('d');
SET TRANSACTION READ ONLY;
COMMIT;
SQL
	is( stored() . ' ' . leases(),
		'a:01:00:00 b:02:00:00 c:01:00:00 d e 2',
		"$where: each key has the time of the call that has lasted");
	clear();

	is( ask($first,
			"BEGIN; SELECT quorum.once('k', '1h', 'me'); SELECT quorum.once('k', '1h', 'me');"),
		't t',
		"$where: a named caller can repeat its call");
	sql("SELECT quorum.put('k', 'other')");
	is(ask($first, 'COMMIT;'), '40001', "$where: a put overtakes the transaction");
	ok($cluster->wait_until('no lease', sub { leases() == 0 }), "$where: which leaves no lease");
	clear();

	ask($first,
		"BEGIN; SET LOCAL pg_quorum.commit_mode = immediate;
		SELECT quorum.once('a'), quorum.once('b', '1h'); ROLLBACK;");
	is(stored(), 'a b:01:00:00', "$where: an immediate call outlasts a rollback");
	clear();
}

for my $ttl ('', ', "ttl_ms": 9000000000000')
{
	sql(qq{SELECT quorum.poll('{"once": {"key": "aw==", "holder": "aA=="$ttl}}')});
	is(stored(), 'k', "a poll's key stays for ever$ttl");
	clear();
}

$nodes{proxy}->stop('immediate');
$cluster->stop('immediate');
done_testing();

# The call "write" of quorum.poll(): a transaction on the condition of a lock, or with a TTL.
# On a member, on a proxy, and with a prefix.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/polled_writes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession qw(bytes_of);
use JSON::XS;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Timeout qw(eventually wait_until);

Psql::keep_all_sessions();
local $ENV{PGQ_FAULTS} = 1;

use constant HOUR_MS => 3_600_000;

my $cluster =
  QuorumCluster->new('writes', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;

# The server under test, and what each of its sessions begins with
my ($node, $setup);

sub sql { my ($query) = @_; return $node->safe_psql('postgres', "$setup $query") }

sub sqlstate
{
	my ($query) = @_;
	my (undef, undef, $stderr) =
	  $node->psql('postgres', "$setup $query", extra_params => [ '-v', 'VERBOSITY=verbose' ]);
	return $stderr =~ /ERROR:\s+(\w{5}):/ ? $1 : "no error: $stderr";
}

sub statement
{
	my (%write) = @_;
	return "SELECT quorum.poll('" . encode_json({ write => \%write }) . "');";
}
sub call { my (%write) = @_; return decode_json(sql(statement(%write))) }

sub put
{
	my ($key, $value, %more) = @_;
	return { request_put => { key => bytes_of($key), value => bytes_of($value), %more } };
}

sub putting { my (@args) = @_; return (txn => { success => [ put(@args) ] }) }
sub holding { my ($name, $token) = @_; return (lock => bytes_of($name), token => $token) }
sub value { my ($key) = @_; return sql("SELECT quorum.get('$key')") }
sub leases { return $member->safe_psql('postgres', 'SELECT count(*) FROM quorum.leases') }

sub acquire
{
	my ($name, $holder, $capacity) = @_;
	return sql("SELECT quorum.acquire('$name', '$holder', ttl => '1h', capacity => "
		  . ($capacity // 1)
		  . ')');
}

# The token of a new place in a queue
sub enter
{
	my ($name, $holder) = @_;
	my $item = { lock => bytes_of($name), holder => bytes_of($holder), ttl_ms => HOUR_MS };
	return wait_until(
		'a token',
		sub {
			my $request =
			  encode_json({ items => [$item], seen => sql('SELECT quorum.revision()') });
			return decode_json(sql("SELECT quorum.poll('$request')"))->{items}[0]{token};
		});
}

sub outcome
{
	my ($response) = @_;
	return join('+', grep { $response->{$_} } qw(txn lock_lost));
}

sub test_condition
{
	my $token = acquire('l', 'a');
	my $response = call(holding('l', $token), putting('k', 'first'));
	is( $response->{revision},
		sql("SELECT mod_revision FROM quorum.get_kv('k')"),
		'the holder writes');
	$response = call(holding('l', $token), putting('k', 'second', prev_kv => \1));
	is($response->{txn}{responses}[0]{response_put}{prev_kv}{key},
		bytes_of('k'), 'and gets the results of its txn');

	my %if_absent = (
		compare => [ { key => bytes_of('k'), target => 'CREATE', create_revision => 0 } ],
		success => [ put('k', 'absent') ],
		failure => [ put('k', 'present') ]);
	$response = call(holding('l', $token), txn => \%if_absent);
	ok(outcome($response) eq 'txn' && !$response->{txn}{succeeded},
		'a failed comparison is no lost lock');

	my $waiter = enter('l', 'b');
	is(outcome(call(holding('l', $waiter), putting('k', 'waiter'))),
		'lock_lost', 'a waiter does not write');
	is(outcome(call(holding('other', $token), putting('k', 'other'))),
		'lock_lost', 'nor the holder of another lock');
	is(outcome(call(holding('l', 0), putting('k', 'none'))), 'lock_lost', 'nor the token 0');
	sql("SELECT quorum.release('l', $token)");
	is( outcome(call(holding('l', $token), txn => { %if_absent, failure => [ put('k', 'late') ] })),
		'lock_lost',
		'nor a former holder');
	is(value('k'), 'present', 'none of them has changed the key');
	is(outcome(call(holding('l', $waiter), putting('k', 'next'))), 'txn', 'the next holder writes');

	acquire('s', 'a', 2);
	is(outcome(call(holding('s', acquire('s', 'b', 2)), putting('k', 'b'))),
		'txn', 'so does any holder of a semaphore');
	return;
}

sub test_ttl
{
	my $before = leases();
	call(
		ttl_ms => HOUR_MS - 1,
		txn => { success => [ put('t/a', 1), { request_txn => { success => [ put('t/b', 1) ] } } ] }
	);
	is( sql("SELECT keys FROM quorum.lease_ttl((quorum.get_kv('t/a')).lease) WHERE remaining > '50 min'"
		),
		'{t/a,t/b}',
		'the keys share a lease with the TTL');

	my $never = { key => bytes_of('t/a'), target => 'VERSION', version => 99 };
	call(ttl_ms => HOUR_MS, txn => { compare => [$never], success => [ put('t/c', 1) ] });
	call(ttl_ms => HOUR_MS, holding('l', 1), putting('t/c', 1));
	eventually('a write that puts nothing leaves no lease', sub { leases() == $before + 1 });
	return;
}

sub test_refusals
{
	my %bad = (
		'no txn' => [ ttl_ms => 1000 ],
		'a lock alone' => [ lock => bytes_of('l'), putting('bad', 1) ],
		'a token alone' => [ token => 5, putting('bad', 1) ],
		'an empty name' => [ holding('', 5), putting('bad', 1) ],
		'a TTL of 0' => [ ttl_ms => 0, putting('bad', 1) ],
		'a TTL and a lease' => [ ttl_ms => 1000, putting('bad', 1, lease => 7) ],
		'a TTL, ignore_lease' => [ ttl_ms => 1000, putting('bad', 1, ignore_lease => \1) ]);
	is(sqlstate(statement(@{ $bad{$_} })), '22023', "$_ is refused") for sort keys %bad;
	is(sqlstate(q{SELECT quorum.poll('{"items": [{}], "write": {"txn": {}}}')}),
		'22023', 'and so are items');
	is(sqlstate('BEGIN READ ONLY; ' . statement(putting('bad', 1))),
		'25006', 'and a read-only transaction');
	return;
}

sub test_plain_sql
{
	my $token = acquire('plain', 'a');
	my $transaction = "BEGIN; SELECT quorum.assert_token('plain', $token);
		SELECT quorum.put('p', '%s', lease => quorum.lease_grant('1h')); COMMIT;";
	sql(sprintf($transaction, 'held'));
	sql("SELECT quorum.release('plain', $token)");
	is(sqlstate(sprintf($transaction, 'lost')), '40001', 'plain SQL has the condition too');
	is(sql("SELECT value, lease <> 0 FROM quorum.get_kv('p')"), 'held|t', 'and the TTL');
	return;
}

# Each function that a role gets lets it use one more field.
sub test_privileges
{
	$node->safe_psql(
		'postgres', 'CREATE ROLE narrow; GRANT USAGE ON SCHEMA quorum TO narrow;
		GRANT EXECUTE ON FUNCTION quorum.poll TO narrow');
	my @calls = map { 'SET ROLE narrow; ' . statement(putting('n', 1), @$_) } [],
	  [ holding('l', 1) ], [ ttl_ms => HOUR_MS ];
	for my $function (
		'txn(jsonb)',
		'assert_token(text, bigint, bigint)',
		'lease_grant(interval, bigint)')
	{
		my $call = shift @calls;
		is(sqlstate($call), '42501', "a write needs $function");
		$node->safe_psql('postgres', "GRANT EXECUTE ON FUNCTION quorum.$function TO narrow");
		like(sqlstate($call), qr/^no error/, 'and no more');
	}
	return;
}

# An item is refused until the role has all functions with which it could cause the same events.
sub test_item_privileges
{
	my %lock = (lock => bytes_of('unused'), holder => bytes_of('h'));
	my %key = (key => bytes_of('topic/name'), value => bytes_of('text'));
	my %leave = (leave => JSON::XS::true);
	my $forms = "SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc"
	  . " WHERE pronamespace = 'quorum'::regnamespace AND proname IN ('poll', '%s')";
	for my $case (
		[ 'a lock leaves', { %lock, %leave }, qw(release acquire) ],
		[ 'a key leaves', { %key, %leave }, qw(delete put) ],
		[ 'a confirmation leaves', { %key, %leave }, qw(delete confirm) ],
		[ 'a key with a lease is put', \%key, qw(put delete) ],
		[ 'a key with a lease is put', \%key, qw(put lease_grant) ])
	{
		my ($name, $item, $first, $other) = @$case;
		my $poll = "SET ROLE narrow; SELECT quorum.poll('"
		  . encode_json({ items => [ { id => 1, %$item } ] }) . "')";
		my $grant =
		  sub { sql('GRANT EXECUTE ON ROUTINE ' . sql(sprintf($forms, @_)) . ' TO narrow') };
		sql('REVOKE ALL ON ALL ROUTINES IN SCHEMA quorum FROM narrow');
		$grant->($first);
		is(decode_json(sql($poll))->{items}[0]{error}{code},
			'42501', "$name: not with $first alone");
		$grant->($other);
		unlike(sql($poll), qr/"error"/, "but with $other too");
	}
	return;
}

for my $case (
	[ 'member', $member, '' ],
	[ 'proxy', $proxy, '' ],
	[ 'member with a prefix', $member, 'm/' ],
	[ 'proxy with a prefix', $proxy, 'p/' ])
{
	(my $name, $node, my $prefix) = @$case;
	$setup = "SET quorum.prefix = '$prefix';";
	subtest $name => sub {
		test_condition();
		test_ttl();
		test_refusals();
		test_plain_sql();
		test_privileges() if $prefix eq '';
		test_item_privileges() if $prefix eq '';
	};
	sql("SELECT quorum.delete('', prefix => true)");
	$member->safe_psql('postgres', 'SELECT quorum.lease_revoke(id) FROM quorum.leases');
}

($node, $setup) = ($member, '');
call(ttl_ms => 1, putting('short', 1));
eventually('a key ends with its TTL', sub { value('short') eq '' });

SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 2 unless $ENV{FAULT_POINTS};
	my $token = acquire('raced', 'a');
	my $session = IdleSession->new($cluster, 1);
	my $pid = $session->pid;
	append_to_file($member->data_dir . '/fault.token_checked', 'stop');
	$session->begin(statement(holding('raced', $token), putting('race', 1), ttl_ms => HOUR_MS));
	wait_until('the stop after the check', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
	sql("SELECT quorum.release('raced', $token)");
	acquire('raced', 'a');
	kill('CONT', $pid);
	is(outcome(decode_json($session->result)),
		'lock_lost', 'a lock is lost between the check and the command');
	is(value('race'), '', 'and nothing is written');
}

$proxy->stop;
$cluster->stop;
done_testing();

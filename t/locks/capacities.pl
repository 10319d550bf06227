# Callers of one lock that disagree on its capacity: the least one counts, whichever way they come.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/capacities.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster =
  QuorumCluster->new('capacities', members => 1, conf => "pg_quorum.request_timeout = '60s'")
  ->start;
my $id = '#00000000-0000-4000-8000-00000000000a';
my $serial = 0;
my @sessions;    # they keep their locks

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }
sub state_of { my ($query) = @_; return ($cluster->sql_error(1, $query))[0] }
sub places { my ($name) = @_; return sql("SELECT quorum.count('$name/', prefix => true)") }

# The result of a call in a session that stays, or nothing at its timeout
sub in_session
{
	my ($call) = @_;
	push @sessions, IdleSession->new($cluster, 1);
	$sessions[-1]->sql("SELECT quorum.session_lease('1h')");
	return $sessions[-1]->sql("SELECT unless_late(\$\$SELECT quorum.$call\$\$)");
}

sub lock_item
{
	my ($name, $capacity) = @_;
	return {
		id => 1,
		lock => encode_base64($name, ''),
		holder => encode_base64('h' . ++$serial, ''),
		capacity => $capacity,
		ttl_ms => 3_600_000
	};
}

sub by_poll
{
	my ($name, $capacity) = @_;
	my $session = IdleSession->new($cluster, 1);
	my $item = lock_item($name, $capacity);
	my ($answer) = @{ $session->poll($item)->{items} };
	return $answer->{token} if $answer->{admitted};
	is(state_of("SELECT quorum.assert_token('$name', $answer->{token}, $capacity)"),
		'40001', "$name: the token of a waiter is refused");
	$session->poll({ %$item, token => $answer->{token}, leave => \1 });
	return 0;
}

# As the clients of etcd enter a queue
sub by_key
{
	my ($name, $value) = @_;
	my $lease = sql("SELECT quorum.lease_grant('1h')");
	return sql(
		"SELECT quorum.put('$name/' || to_hex(${lease}::bigint), '$value', lease => $lease)");
}

sql(<<'SQL');
CREATE FUNCTION unless_late(statement text, OUT token bigint) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE statement INTO token;
	token := coalesce(token, 0);
EXCEPTION WHEN lock_not_available THEN
	token := 0;
END $$
SQL

# Each takes a name and a capacity, and returns the token, or 0 if it has left again.
my %with_capacity = (
	try => sub { in_session("acquire('$_[0]', 'w', '1h', $_[1])") },
	wait => sub { in_session("acquire('$_[0]', 'w', '1h', $_[1], '20ms')") },
	attempt => sub { in_session("acquire('$_[0]', 'w${\ ++$serial }$id', '1h', $_[1], '20ms')") },
	semaphore => sub { in_session("semaphore_acquire('$_[0]', $_[1], timeout => '20ms')") },
	poll => \&by_poll);
my %exclusive = (
	%with_capacity,
	lock => sub { in_session("lock('$_[0]')") },
	campaign => sub { in_session("campaign('$_[0]', '1')") },
	mutex => sub { by_key($_[0], '') },
	election => sub { by_key($_[0], '{"holder": "w", "capacity": 3}') });

for my $first (sort keys %exclusive)
{
	my $token = $exclusive{$first}->($first, 1);
	is($with_capacity{$_}->($first, 3), 0, "$first keeps out $_") for sort keys %with_capacity;
	is(places($first), 1, "$first: the others have left");
	is(sql("SELECT quorum.assert_token('$first', $token)"), $token, "$first holds");
	splice(@sessions, -4);
}

for my $way (sort keys %with_capacity)
{
	my ($name, $enter) = ("$way-pool", $with_capacity{$way});
	my @tokens = map { $enter->($name, $_) } 2, 1, 5, 5;
	is(join('', map { $_ ? 1 : 0 } @tokens), '1010', "$way: the least capacity counts");
	is(sql("SELECT quorum.assert_token('$name', $tokens[2])"),
		$tokens[2], "$way: a token needs no capacity");
	sql("DELETE FROM quorum.keys WHERE key ^@ '$name/' AND create_revision = $tokens[0]");
	ok($enter->($name, 5) && $enter->($name, 5), "$way: until its holder is gone");
	@sessions = ();
}

# One deletion makes room for all.
{
	my $token = sql("SELECT quorum.acquire('lifted', 'w', '1h')");
	my @waiters = map { IdleSession->new($cluster, 1) } 1 .. 3;
	$_->begin("SELECT quorum.semaphore_acquire('lifted', 4)") for @waiters;
	my $poller = IdleSession->new($cluster, 1);
	my $item = lock_item('lifted', 4);
	$cluster->wait_until('the waiters', sub { places('lifted') == 4 });
	$item->{token} = $poller->poll($item)->{items}[0]{token};
	my $began = time;
	sql("SELECT quorum.release('lifted', $token)");
	cmp_ok($_->result, '>', $token, 'a waiter follows the holder of the lock') for @waiters;
	cmp_ok(time - $began, '<', 50, 'and was woken for that');
	ok($poller->hear && $poller->poll($item)->{items}[0]{admitted}, 'so does a client that polls');
}

# A holder has shared the lock on its first terms, so it cannot change them.
for my $calls (
	[ "acquire('again1', 'w$id', capacity => 3)", "acquire('again1', 'w$id')" ],
	[ "acquire('again2', 'w$id')", "acquire('again2', 'w$id', capacity => 3)" ],
	[ "semaphore_acquire('again3', 3)", "semaphore_acquire('again3', 1)" ],
	[ "semaphore_acquire('again4', 3)", "lock('again4')" ],
	[ "semaphore_acquire('again5', 3)", "try_lock('again5')" ],
	[ "semaphore_acquire('again6', 3)", "campaign('again6', 'v')" ],
	[ "lock('again7')", "semaphore_acquire('again7', 3)" ])
{
	my ($name) = $calls->[0] =~ /('\w+')/;

	# Behind a pending write, the session's key outlasts its unlock.
	my $between = $calls->[0] =~ /^acquire/ ? '' : "quorum.put('k', ''), quorum.unlock($name),";
	is(state_of("SELECT quorum.$calls->[0], $between quorum.$calls->[1]"), '55000', "@$calls");
}

$cluster->stop('immediate');
done_testing();

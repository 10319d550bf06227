# Whoever fills the store is refused, and the others keep their locks, leases and small writes.
# No application has a role or a setting of its own.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/fillers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use Grpc qw(b64 key_of);
use PostgreSQL::Test::Utils;
use Psql;
use SteadyCluster;
use Test::More;
use Timeout 'eventually';

use constant NO_SPACE => '8 etcdserver: mvcc: database space exceeded';

Psql::keep_all_sessions();
note('PGQ_FAULT_SEED=' . fault_seed());
srand(fault_seed());

local $ENV{PGQ_FAULTS} = 1;
my $cluster = SteadyCluster->new('fillers', members => 3, gateway => 1, conf => <<'CONF')->start;
pg_quorum.quota_bytes = '16MB'
pg_quorum.request_timeout = '60s'
CONF
$cluster->await_gateways;
my %grpc = map { ($_ => Grpc->new($cluster->endpoint($_))) } 1 .. 3;

# The error of many calls, each of which is a command; i is their number
sub repeat
{
	my ($member, $call, $times) = @_;
	my $loop = "SELECT count($call) FROM generate_series(1, $times) i";
	return ($cluster->sql_error($member, "SET pg_quorum.commit_mode = immediate; $loop"))[1];
}

sub others_work
{
	my ($what) = @_;
	for my $i (1 .. 3)
	{
		my $sql =
		  "SELECT quorum.lock('jobs/$i'), quorum.put('state', 'x'), quorum.lease_grant(600)";
		is(($cluster->sql_error($i, $sql))[1], '', "$what: a lock, a put and a lease on n$i");
		is($grpc{$i}->refusal('KV/Put', key_of('large/a', value => b64('x'))),
			'0 ', 'and a put of the application with the most bytes');
	}
	is($cluster->sql(1, 'SELECT count(*) FROM quorum.alarms'), 0, 'without an alarm');
	return;
}

sub make_room
{
	my ($prefix) = @_;
	is(($cluster->sql_error(1, "SELECT quorum.delete('$prefix', prefix => true)"))[1],
		'', 'the filler can delete');
	$cluster->sql(1, 'SELECT quorum.compact(quorum.revision())');
	for my $i (1 .. 3)
	{
		$cluster->wait_until('free space',
			sub { $cluster->sql($i, 'SELECT size_in_use < 7.5e6 FROM quorum.status') eq 't' });
	}
	return;
}

is(repeat(1, q{quorum.put('large/' || i, repeat('x', 100000))}, 65), '', 'an application is large');

# The prefix in the error, and the key
for my $filler (
	[ 'team/', q{'team/hot'} ],
	[ '/team/', q{'/team/' || md5(i::text)} ],
	[ 'row-', q{'row-' || 1000 + i} ])
{
	my ($prefix, $key) = @$filler;
	my $size = pick(4500, 50_000, 700_000);
	like(
		repeat(pick(1 .. 3), "quorum.put($key, repeat('x', $size))", 10_000),
		qr/53100: store is almost full, and the keys that begin with "$prefix"/,
		"values of $size bytes at $key are refused by name");
	for my $i (1 .. 3)
	{
		my $put = key_of("${prefix}123", value => b64('x' x 900_000));
		is($grpc{$i}->refusal('KV/Put', $put), NO_SPACE, "also in etcd's API of n$i");
	}
	others_work($prefix);
	make_room($prefix);
	is(repeat(pick(1 .. 3), "quorum.put($key, repeat('x', $size))", 1), '', 'and then write again');
	make_room($prefix);
}
like(
	slurp_file($cluster->node(1)->logfile),
	qr/LOG: .*keys that begin with/,
	'the log names a filler');

# All members admit large values at once, to keys that have nothing in common.
my $value = b64('x' x 400_000);
my ($written, %is_refused) = (0);
while (keys %is_refused < 3 && $written < 100)
{
	$grpc{$_}->send_call('KV/Put', key_of('z' . ++$written . '/', value => $value)) for 1 .. 3;
	$is_refused{$_} = 1 for grep { $grpc{$_}->answer->{code} } 1 .. 3;
}
like(
	repeat(1, q{quorum.put('z/', repeat('x', 400000))}, 1),
	qr/53100: store is too full for a write of this size/,
	'large values for ever new prefixes are refused');
others_work('many prefixes');
make_room('z');

# Leases: near the quota, and when they are very many
my $used = $cluster->sql(1, 'SELECT size_in_use FROM quorum.status');
$cluster->sql(1, 'ALTER SYSTEM SET pg_quorum.quota_bytes = ' . ($used + 150_000));
$cluster->sql(1, 'SELECT pg_reload_conf()');
$cluster->wait_until('the quota', sub { repeat(1, q{quorum.put('z', repeat('x', 5000))}, 1) });
like(
	repeat(1, 'quorum.lease_grant(86400)', 10_000),
	qr/53100: role "\w+" has too many leases/,
	'leases that leak near the quota are refused');
others_work('leaked leases');

$cluster->sql($_, 'ALTER SYSTEM SET pg_quorum.quota_bytes = 0; SELECT pg_reload_conf()') for 1 .. 3;
append_to_file($cluster->node(2)->data_dir . '/fault.few_leases', '');
my @leaked;
eventually(
	'so are very many without a quota',
	sub {
		for (1 .. 100)
		{
			my $answer = $grpc{2}->call('Lease/LeaseGrant', { TTL => 3000 });
			return "$answer->{code} $answer->{message}" eq NO_SPACE if $answer->{code};
			push(@leaked, $answer->{responses}[0]{ID});
		}
		return 0;
	});
is($grpc{2}->refusal('Lease/LeaseGrant', { TTL => 60 }), '0 ', 'but not those of another TTL');
is(repeat(2, 'quorum.lease_grant(3000)', 1), '', 'nor those of another application');
is(repeat(2, 'quorum.lease_revoke(quorum.lease_grant(3000))', 300), '', 'which has no leak');
$grpc{3}->done('Lease/LeaseRevoke', { ID => $_ }) for @leaked[ -200 .. -1 ];
eventually('revoked leases make room',
	sub { $grpc{2}->refusal('Lease/LeaseGrant', { TTL => 3000 }) eq '0 ' });

$cluster->stop;
done_testing();

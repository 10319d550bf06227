# Writing a key with a lease, and renewing a lease, need write permission for all keys of the lease; listing
# leases needs read permission.  The number of keys does not matter for the time that this takes.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/auth_lease.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Grpc qw(key_of);
use HTTP::Tiny;
use JSON::XS;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('auth_lease', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
$cluster->sql(1, "SELECT quorum.lease_grant('1 hour', id => 7), quorum.lease_grant('1 hour', id => 8)");
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate; SELECT count(quorum.txn(NULL, ops))
	FROM (SELECT array_agg(quorum.op_put('u/' || i, 'x', lease => 7)) AS ops FROM generate_series(1, 4000) i GROUP BY i / 100) t");
$cluster->sql(1, "SELECT quorum.put('secret', 'x', lease => 8)");
$cluster->sql(1, "SELECT quorum.user_add('root'), quorum.user_add('u'), quorum.role_add('u')");
$cluster->sql(1, "SELECT quorum.user_grant_role('root', 'root'), quorum.user_grant_role('u', 'u')");
$cluster->sql(1, "SELECT quorum.role_grant_permission('u', 'readwrite', 'u/', prefix => true)");
$cluster->sql(1, "SELECT quorum.user_change_password('u', 'pw'), quorum.auth_enable()");

my $json = JSON::XS->new;
my %headers;

sub call
{
	my ($path, $request) = @_;
	my $answer = HTTP::Tiny->new(timeout => 120)->post('http://' . $cluster->endpoint(1) . "/v3$path",
		{ content => $json->encode($request), headers => \%headers });
	return $json->decode($answer->{content});
}
$headers{Authorization} = call('/auth/authenticate', { name => 'u', password => 'pw' })->{token};

# The seconds for which the workers have used a processor.  A busy machine does not add to them.
sub work
{
	my $ticks = 0;
	for my $pid (map { $cluster->worker_pid(1, "pg_quorum $_") } qw(raft gateway))
	{
		$ticks += $_ for (split(' ', slurp_file("/proc/$pid/stat") =~ s/.*\) //sr))[ 11, 12 ];
	}
	return $ticks / POSIX::sysconf(POSIX::_SC_CLK_TCK());
}

# 3840 puts with a lease, in 64 nested transactions
my $n = 0;
sub puts
{
	my ($lease) = @_;
	my $txn = { success => [ map { { request_txn => { success => [ map { { request_put => key_of('u/n' . $n++, lease => $lease) } } 1 .. 60 ] } } } 1 .. 64 ] };
	return call('/kv/txn', $txn);
}

my $began = work();
ok(puts(7)->{succeeded}, 'the puts are permitted');
my $took = work() - $began;
note("took $took s");
cmp_ok($took, '<', 3, 'in a time that does not depend on the number of puts times that of keys');
is($cluster->sql(1, "SELECT quorum.count('u/n', prefix => true)"), '3840', 'all were carried out');
is(puts(8)->{code}, 7, 'a lease with a key of others is refused');

# ---------------------------------------------------------------------------
# Renewing and listing
# ---------------------------------------------------------------------------

# The answers to these renewals, in one stream.
sub renew
{
	my (@ids) = @_;
	my $answer = HTTP::Tiny->new(timeout => 120)->post('http://' . $cluster->endpoint(1) . '/v3/lease/keepalive',
		{ content => join('', map { "{\"ID\": $_}" } @ids), headers => \%headers });
	return map { my $line = $json->decode($_); $line->{result}{TTL} // $line->{error}{message} // $line->{message} }
	  split(/\n/, $answer->{content});
}
my $denied = 'etcdserver: permission denied';

is(join(' ', renew(7)), '3600', 'a user renews a lease with its own keys');
is(join(' ', renew(8)), $denied, 'but not one with a key of others');
is(call('/lease/leases', {})->{message}, $denied, 'nor does it see the leases of others');
is(call('/lease/timetolive', { ID => 8, keys => JSON::XS::true })->{message}, $denied, 'nor their keys');

# The processor time that 2000 renewals of a lease take.
sub time_renewals
{
	my ($id) = @_;
	my $from = work();
	is(scalar(grep { $_ eq '3600' } renew(($id) x 2000)), 2000, "2000 renewals of lease $id");
	return work() - $from;
}
$cluster->sql(1, "SELECT quorum.lease_grant('1 hour', id => 10), quorum.put('u/one', 'x', lease => 10)");
my $few  = time_renewals(10);
my $many = time_renewals(7);
note("$few s with one key, $many s with 7840");
cmp_ok($many, '<', 3 * $few + 1, 'take a time that does not depend on the number of keys');

# A new lease that has no key yet: its answer must not be remembered when it gets one.
$cluster->sql(1, "SELECT quorum.lease_grant('1 hour', id => 9)");
is(join(' ', renew(9)), '3600', 'anybody may renew a lease without keys');
$cluster->sql(1, "SELECT quorum.put('secret2', 'x', lease => 9)");
is(join(' ', renew(9)), $denied, 'until somebody attaches a key');
$cluster->sql(1, "SELECT quorum.put('secret2', 'x')");
is(join(' ', renew(9)), '3600', 'and again when that key has left the lease');

# keys of the user on both sides of one that is not
$cluster->sql(1, "SELECT quorum.role_grant_permission('u', 'readwrite', 'a'), quorum.role_grant_permission('u', 'read', 'm')");
$cluster->sql(1, "SELECT quorum.put(k, 'x', lease => 9) FROM unnest('{a,m,u/z}'::text[]) k");
is(join(' ', renew(9)), $denied, 'a key between two that are permitted');
$cluster->sql(1, "SELECT quorum.role_grant_permission('u', 'write', 'm')");
is(join(' ', renew(9)), '3600', 'three permissions for three keys');

# the same in SQL
$cluster->sql(1, 'CREATE ROLE u LOGIN IN ROLE quorum_writer');
my ($out, $err);
sub sql_u
{
	my ($query) = @_;
	$cluster->node(1)->psql('postgres', "SET ROLE u; $query", stdout => \$out, stderr => \$err);
	return $out ne '' ? $out : $err;
}
is(sql_u('SELECT quorum.lease_keepalive(7)'), '01:00:00', 'lease_keepalive() of its own keys');
like(sql_u('SELECT quorum.lease_keepalive(8)'), qr/permission denied/, 'and of others');
is(sql_u("SELECT quorum.lease_keepalive_many('{7,9}')"), '{3600,3600}', 'lease_keepalive_many() of its own keys');
like(sql_u("SELECT quorum.lease_keepalive_many('{7,8,9}')"), qr/permission denied/, 'and of others');
$cluster->sql(1, 'SELECT quorum.lease_revoke(10)');
like(sql_u('SELECT quorum.lease_ttl(8)'), qr/permission denied/, 'lease_ttl()');
is(sql_u('SELECT id, keys FROM quorum.leases'), '7|7840', 'quorum.leases shows leases whose keys it may read');
$cluster->sql(1, "SELECT quorum.role_grant_permission('u', 'readwrite', 'm')");
is(sql_u('SELECT id, keys FROM quorum.leases ORDER BY id'), "7|7840\n9|3", '... all of them');
is($cluster->sql(1, 'SELECT count(*) FROM quorum.leases'), '3', 'and everything to a superuser');

# ---------------------------------------------------------------------------
# Leases that others could take first
# ---------------------------------------------------------------------------

# Whoever finds a lease without keys can attach one, and so keep its owner out.
$cluster->sql(1, "SELECT quorum.lease_revoke(8), quorum.lease_grant('1 hour', id => 20)");
is(sql_u('SELECT id FROM quorum.leases ORDER BY id'), "7\n9", 'quorum.leases hides leases without keys');
is(join(' ', sort map { $_->{ID} } @{ call('/lease/leases', {})->{leases} }), '7 9', 'so does the list of etcd');
is($cluster->sql(1, 'SELECT count(*) FROM quorum.leases'), '3', 'a superuser sees them');

# The ids of leases of acquire() and once() follow from names that others know.
my $holder = 'worker-1#00000000-0000-4000-8000-00000000000a';
$cluster->sql(1, "SELECT quorum.acquire('u/job', '$holder', '1 hour')");
my $id = $cluster->sql(1, "SELECT lease FROM quorum.range('u/job/', prefix => true)");
is(call('/kv/put', key_of('u/mine', lease => $id))->{message}, 'etcdserver: requested lease not found', 'nobody attaches a key to the lease of acquire()');
like(sql_u("SELECT quorum.put_sequential('u/mine', 'x', lease => $id)"), qr/lease does not exist/, 'in no way');
$cluster->sql(1, "SELECT quorum.release('u/job', create_revision) FROM quorum.range('u/job/', prefix => true)");
isnt(call('/lease/grant', { ID => $id, TTL => 3600 })->{code} // 0, 0, 'nor takes it first');
cmp_ok($cluster->sql(1, "SELECT quorum.acquire('u/job', '$holder', '1 hour')"), '>', 0, 'the caller gets the lock again');

delete $headers{Authorization};
is(join(' ', renew(7)), 'etcdserver: user name is empty', 'without a token nothing is renewed');

$cluster->stop;
done_testing();

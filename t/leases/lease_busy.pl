# Leases are renewed while members apply a long command, and after a worker was held up.  Those that
# nobody renews still end.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/lease_busy.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Elections 'prevent_elections';
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('busy', members => 1, conf => "pg_quorum.request_timeout = '1h'")->start;
my $fault = $cluster->node(1)->data_dir . '/fault.applied';

sub leased
{
	my ($key, $ttl) = @_;
	return $cluster->sql(1, "SELECT id FROM quorum.lease_grant('${ttl}s') AS id, quorum.put('$key', 'x', lease => id)");
}

# without a pause
my $early = leased('early', 200);
cmp_ok($cluster->sql(1, "SELECT coalesce(max(extract(epoch FROM remaining)), 0) FROM quorum.lease_ttl($early)"), '<=', 200, 'a lease gets no more than its TTL');
$cluster->advance_clock(200);
ok($cluster->wait_until('the end of a lease', sub { $cluster->sql(1, "SELECT quorum.count('early')") eq '0' }), 'and ends');

my $renewed = leased('renewed', 240);
leased('given up', 240);
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');
append_to_file($fault, 'stop');

# a single step of the apply that takes longer than the TTL
my $writer = $cluster->session(1);
$cluster->send_to($writer, "SELECT 'put=' || quorum.put('long', 'x');");
ok($cluster->wait_until('the stop', sub { slurp_file("/proc/$worker/stat") =~ /\) T / }), 'the worker is busy');

# a renewal in time
my $holder = $cluster->session(1);
$cluster->send_to($holder, "SELECT 'ttl=' || coalesce(quorum.lease_keepalive($renewed)::text, 'none');");
ok( $cluster->wait_until('the renewal', sub {
			$cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE query ^@ 'SELECT ''ttl=' AND wait_event_type = 'Extension'") }),
	'a renewal waits for it');
$cluster->advance_clock(250);
kill('CONT', $worker);
ok($cluster->hear($writer, qr/put=\d/), 'the command has been carried out');
ok($cluster->hear($holder, qr/ttl=.*\n/), 'the renewal is answered, after the lease would have ended');
like($holder->{out}, qr/ttl=00:04:00/, 'the lease was renewed');
is($cluster->sql(1, "SELECT quorum.get('renewed')"), 'x', 'its key is there');
ok($cluster->wait_until('the end of the other lease', sub { $cluster->sql(1, "SELECT quorum.count('given up')") eq '0' }),
	'a lease that nobody renews ends');

$cluster->stop;

# ----- A long apply, which lasts as long as the file exists

$cluster = QuorumCluster->new('long', conf => "pg_quorum.request_timeout = '1h'\npg_quorum.lease_checkpoint_interval = '600s'")->start;
my $leader = prevent_elections($cluster, timeout => '50s');
my ($follower, $other) = grep { $_ != $leader } 1 .. 3;

sub hold { append_to_file($cluster->node($_)->data_dir . '/fault.hold_apply', '') for @_; return }
sub release { unlink($cluster->node($_)->data_dir . '/fault.hold_apply') or die "no hold: $!\n" for @_; return }
sub renewal { return "SELECT 'ttl=' || quorum.lease_keepalive_many(ARRAY[$_[0]]::bigint[])::text;" }

my ($short, $idle, $revoked) = map { leased(@$_) } [ 'short', 590 ], [ 'idle', 6000 ], [ 'revoked', 6000 ];
leased('forgotten', 590);
$holder = $cluster->session($follower);
my ($after_grant, $after_revoke) = map { $cluster->session($leader) } 1, 2;
$cluster->send_to($holder, "SELECT quorum.session_lease('590s'); SELECT 'token=' || quorum.lock('held');");
$cluster->hear($holder, qr/token=\d/) or die "no lock\n";

$cluster->sql($_, 'SELECT quorum.read_barrier()') for 1 .. 3;
hold($leader, $follower);
my $before = $cluster->sql($leader, "SELECT quorum.get('long', serializable => true)");
$cluster->sql($other, "SELECT quorum.put('long', 'x')");
my %answers;
for (1 .. 3)
{
	$cluster->advance_clock(210);
	$answers{ $cluster->sql($_, renewal($short)) }++ for $leader, $follower;
}
is_deeply([ keys %answers ], ['ttl={590}'], 'the leader and a follower answer renewals for longer than the TTL');
is($cluster->sql($_, "SELECT quorum.get('long', serializable => true)"), $before, "while member $_ has not published the command")
  for $leader, $follower;
is($cluster->sql($follower, renewal(4711)), 'ttl={NULL}', 'a lease that does not exist is reported');
$cluster->send_to($holder, "SELECT 'lease=' || quorum.session_lease();");
ok($cluster->hear($holder, qr/lease=\d/), 'a session can rely on its lease');

# What the third member has answered is committed, and waits behind the long command on the leader.
my $granted = $cluster->sql($other, "SELECT quorum.lease_grant('6000s')");
$cluster->sql($other, "SELECT quorum.lease_revoke($revoked)");
$cluster->send_to($after_grant, renewal($granted));
$cluster->send_to($after_revoke, renewal($revoked));
is($cluster->sql($_, renewal($short)), 'ttl={590}', "other leases do not wait for them on member $_") for $leader, $follower;
release($leader, $follower);
ok($cluster->hear($after_grant, qr/ttl=\{6000\}/), 'a lease whose grant was not applied yet is renewed');
ok($cluster->hear($after_revoke, qr/ttl=\{NULL\}/), 'one whose revocation was not applied yet is not');
is($cluster->sql($leader, "SELECT quorum.get('short')"), 'x', 'the renewed lease has kept its key');
ok($cluster->wait_until('the end of a lease', sub { $cluster->sql($leader, "SELECT quorum.count('forgotten')") eq '0' }),
	'one that nobody has renewed ends');
$cluster->send_to($holder, "SELECT 'unlocked=' || quorum.unlock('held');");
ok($cluster->hear($holder, qr/unlocked=true/), 'the session has kept its lock');

# The renewal of a lease with a checkpoint needs an entry of its own, which the leader does not apply.
$cluster->wait_until('a checkpoint', sub {
	$cluster->sql($leader, qq{SELECT count(*) FROM quorum.raft_log WHERE request::text ~* '$idle.*remaining_?TTL'}) > 0 })
  or die "no checkpoint\n";
hold($leader);
$cluster->sql($other, "SELECT quorum.put('long', 'y')");
is($cluster->sql($leader, renewal($idle)), 'ttl={6000}', 'a lease with a checkpoint is renewed meanwhile');
release($leader);

$cluster->stop;
done_testing();

# Keys in a queue that were written by hand.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/keys_by_hand.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('by_hand', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;

sub terms { return qq({"permits": $_[0], "capacity": 50}) }
sub error_of { return ($cluster->node(1)->psql('postgres', "SET statement_timeout = '120s'; $_[0]"))[2] }

like(error_of("SELECT quorum.assert_token('many', quorum.put('many/1', '${\ terms(5) }'), 2)"),
	qr/is not that of the present holder/, 'a first key with more permits than the capacity holds nothing');

my $holder = 'w#00000000-0000-4000-8000-00000000000a';
$cluster->sql(1, "SELECT quorum.acquire('over', '$holder', ttl => '200s'); SELECT quorum.put(key, 'x') FROM quorum.range('over/', prefix => true)");
like(error_of("SELECT quorum.acquire('over', '$holder', ttl => '200s')"), qr/was overwritten/, 'acquire() does not take a key without its lease for its own');
$cluster->advance_clock(200);
$cluster->wait_until('the end of the lease', sub { $cluster->sql(1, 'SELECT count(*) FROM quorum.leases') == 0 });
like(error_of("SELECT quorum.acquire('over', '$holder')"), qr/was overwritten/, 'nor after that lease has ended');

my $inner = $cluster->sql(1, "SELECT quorum.acquire('a/b', 'inner', ttl => '1h')");
like(error_of("SELECT quorum.$_"), qr/blocked by the key "a\/b\/\w+", which belongs to another lock/, "$_ names a lock below its name")
  for "acquire('a', 'outer')", "try_lock('a')", "lock('a', timeout => '1s')";
like(error_of("SELECT quorum.assert_token('a', $inner)"), qr/is not that of the present holder/, 'whose token does not count for it');
is($cluster->try_sql(1, "SELECT quorum.renew('a', $inner), quorum.release('a', $inner)"), '|f', 'nor renews or releases it');
is($cluster->sql(1, "SELECT quorum.release('a/b', $inner), quorum.release('a', $inner)"), 't|f', 'it has kept its holder');

# Go's client and the services name a place after its lease in hexadecimal, Node's etcd3 in decimal.
$cluster->sql(1, "SELECT quorum.lease_grant('1h', id => 4711)");
for my $key (qw(hexadecimal/1267 decimal/4711))
{
	my $name = $key =~ s{/.*}{}r;
	my $held = $cluster->sql(1, "SELECT quorum.put('$key', '', lease => 4711)");
	is($cluster->sql(1, "SELECT quorum.acquire('$name', 'w'), quorum.assert_token('$name', $held)"), "|$held", "$key holds its lock");
	is($cluster->sql(1, "SELECT token FROM quorum.locks WHERE name = '$name'"), $held, 'which quorum.locks shows');
}
for my $key (qw(workers/17 deep/host/17 longer/14711 empty/))
{
	my $name = $key =~ s{/.*}{}r;
	$cluster->sql(1, "SELECT quorum.put('$key', '', lease => 4711)");
	like(error_of("SELECT quorum.$_"), qr/blocked by the key "$key", which belongs to no lock/, "$_ names a key with a lease")
	  for "acquire('$name', 'w')", "try_lock('$name')", "campaign('$name', 'v', timeout => '1s')";
}
$cluster->sql(1, "SELECT quorum.put('outer/inner/4711', '', lease => 4711)");
like(error_of("SELECT quorum.acquire('outer', 'w')"), qr/belongs to another lock/, 'a place in decimal can be nested too');
$cluster->sql(1, 'SELECT quorum.lease_revoke(4711)');

# Behind a key that has all permits, the deletion of each other key wakes a waiter in vain.
$cluster->sql(1, "SELECT quorum.lease_grant('10min', id => i) FROM generate_series(1, 26) i");
$cluster->sql(1, "SELECT quorum.put('woken/26', '${\ terms(50) }', lease => 26);"
	  . "SELECT quorum.put('woken/' || i, '${\ terms(1) }', lease => i) FROM generate_series(1, 25) i");
my $woken = $cluster->session(1);
$cluster->send_to($woken, "SELECT quorum.acquire('woken', 'w', ttl => '1h', capacity => 50, timeout => '30s');");
my $place = "SELECT create_revision FROM quorum.range('woken/', prefix => true) WHERE lease < 0";
my $token;
$cluster->wait_until('the wait', sub { $token = $cluster->sql(1, $place) }) or die 'no place';
my $pid = $cluster->sql(1, "SELECT pid FROM pg_stat_activity WHERE query ^@ 'SELECT quorum.acquire(''woken'");
my $later = $cluster->sql(1, "SELECT quorum.lease_grant('1h')");

# It renews its lease every three seconds.
for my $i (1 .. 8)
{
	$cluster->advance_clock(0.6);
	$cluster->sql(1, "SELECT quorum.delete('woken/$i'), quorum.read_barrier()");
	$cluster->wait_until('its sleep', sub { slurp_file("/proc/$pid/stat") =~ /\) S / });
}
is($cluster->sql(1, $place), $token, 'a waiter that is woken again and again keeps its place');
isnt($cluster->sql(1, 'SELECT id FROM quorum.leases ORDER BY remaining DESC LIMIT 1'), $later, 'and renews its lease');

$cluster->stop('immediate');
done_testing();

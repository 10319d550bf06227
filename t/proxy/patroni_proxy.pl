# Patroni manages two proxies, and keeps its own state in the same cluster.  After a failover, and after
# the former primary is back, nothing has to be done.
#
# Tier: ci
# Needs: patroni
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/patroni_proxy.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Patroni;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

-x "/usr/bin/$_" or plan(skip_all => "$_ is missing: run scripts/install-deps") for qw(patroni patronictl);

my $cluster = QuorumCluster->new('managed', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
$cluster->sql($_, 'CREATE ROLE app LOGIN IN ROLE quorum_writer') for $cluster->members;
my $patroni = Patroni->new(
	programs      => '/usr/bin',
	etcd3         => '  hosts: ' . $cluster->endpoints,
	ttl           => 300,
	retry_timeout => 120,
	parameters    => {
		shared_preload_libraries => 'pg_quorum',
		'pg_quorum.proxy_for'    => join('; ', map { 'host=127.0.0.1 dbname=postgres user=app port=' . $cluster->port($_) } $cluster->members) });

sub await { return $patroni->await(@_) }
sub lock_is_free { my ($name) = @_; return $patroni->value($name, "SELECT quorum.try_lock('job') IS NOT NULL") // 'error' }

# The watched keys that were written since the last LISTEN, in order
my @written;

sub calls_work
{
	my ($name, $as) = @_;
	push @written, "w/$as";
	my $put = "SELECT quorum.put('w/$as', '$name')";
	my $is_primary = $patroni->leads($name);
	is(defined $patroni->value($name, $put), !!$is_primary, "$name writes only as the primary");
	$cluster->sql(1, $put) unless $is_primary;
	is($patroni->value($name, "SELECT quorum.get('w/$as')"), $name, "$name reads as $as");
	return;
}

# The keys that a listener has heard of when the last one has come
sub heard
{
	my ($listener) = @_;
	$listener->heard_until(sub { grep { $_->{key} eq $written[-1] } $listener->events }, 120);
	return map { $_->{key} } $listener->events;
}

$patroni->start('p1');
await('p1 leads', sub { $patroni->leads('p1') });
ok(defined $patroni->value('p1', $_), $_) for 'CREATE EXTENSION pg_quorum', "SELECT quorum.create_watch('config', 'w/', prefix => true)";
$patroni->start('p2');
await('p2 replicates', sub { $patroni->replicates('p2') });

my $listener = Watchers->new($patroni->conninfo('p1'), 1, 'LISTEN config');
my $holder   = Watchers->new($patroni->conninfo('p1'), 1, "SELECT quorum.session_lease('20s'), quorum.lock('job')");
calls_work('p1', 'primary');
calls_work('p2', 'standby');
is(lock_is_free('p1'), 'f', 'a session of the primary holds a lock');
is_deeply([ heard($listener) ], \@written, 'the named watch reports the writes');

# ---------------------------------------------------------------------------
# The primary dies
# ---------------------------------------------------------------------------

$patroni->kill('p1');

# This spares the wait for the end of its lease.
$cluster->sql(1, "SELECT quorum.delete('/service/demo/leader')");
await('p2 is promoted', sub { $patroni->leads('p2') && ($patroni->value('p2', 'SELECT pg_is_in_recovery()') // '') eq 'f' });
$listener->finish;
$listener = Watchers->new($patroni->conninfo('p2'), 1, 'LISTEN config');
@written = ();

calls_work('p2', 'new primary');
await('the lock has ended', sub { lock_is_free('p2') eq 't' });
$holder->finish;

# ---------------------------------------------------------------------------
# It comes back, and is rebuilt
# ---------------------------------------------------------------------------

$patroni->start('p1');
await('p1 replicates', sub { $patroni->replicates('p1') });
calls_work('p1', 'former primary');

if ($ENV{PGQ_SOAK})
{
	my $mark = $patroni->data_dir('p1') . '/old';
	append_to_file($mark, '');
	await('patronictl has it rebuilt', sub { $patroni->patronictl(qw(reinit --force demo p1)) =~ /Success/ });
	await('p1 replicates with new data', sub { !-e $mark && $patroni->replicates('p1') });
	calls_work('p1', 'rebuilt standby');
}

is_deeply([ heard($listener) ], \@written, 'the named watch exists on the new primary');

$listener->finish;
$patroni->stop;
$cluster->stop;
done_testing();

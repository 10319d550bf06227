# Writes under a lock or with a TTL, and many calls at once.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_writes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Fleet::Team;
use Fleet::Worker qw(drivers latest);
use QuorumCluster;
use Test::More;

use constant LONG => 3600;

my @drivers = drivers(sub { missing("libraries/$_[0]") });
my $cluster = QuorumCluster->new(
	'writes',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nmax_connections = 120\nlog_statement = none"
)->start;
my $team;

sub sql { my ($statement) = @_; return $cluster->sql(1, $statement) }

sub start_team
{
	my ($database) = @_;
	my $url = 'postgresql://app@127.0.0.1:' . $cluster->port(1) . "/$database?sslmode=disable";
	$team = Fleet::Team->new($cluster, \@drivers, 'members', $url);
	return;
}

# Their next renewal is far off, so only the server can know of a revocation.
sub hold_locks
{
	my @holders = $team->start('lock', 'lock-WORKER', 1, LONG);
	$team->report('held', qr/\d/, 'each holds a lock', @holders);
	return @holders;
}

sub put_as
{
	my ($value, @holders) = @_;
	return map { $_->{worker}->start('putif', $_->{id}, "kv/$_->{worker}{name}", $value) } @holders;
}

sub values_of
{
	my ($prefix) = @_;
	return sql("SELECT string_agg(value, ' ') FROM quorum.range('$prefix', prefix => true)");
}

sql('CREATE ROLE app LOGIN IN ROLE quorum_writer');
start_team('postgres');
my @holders = hold_locks();
my @puts = put_as('held', @holders);
$team->ends('ok', 'a holder writes', @puts);
is( sql("SELECT mod_revision FROM quorum.range('kv/$_->{worker}{name}')"),
	latest($_, 'result'),
	"$_->{name}and gets the revision") for @puts;

# The lock exists, but under another token.
sql("SELECT quorum.delete('lock-', prefix => true)");
sql("SELECT quorum.acquire('$_->{lock}', 'successor', '1h')") for @holders;
$team->ends('lost', 'the write of a former holder fails', put_as('revoked', @holders));
is(values_of('kv/'), join(' ', ('held') x @drivers), 'and changes nothing');

$team->ends('ok', 'a write has a TTL', $team->start('putttl', 'ttl/WORKER', 'x', 1234));
is( sql(q{SELECT count(DISTINCT l.id) FROM quorum.range('ttl/', prefix => true) AS k
		JOIN quorum.leases AS l ON l.id = k.lease WHERE l.granted = '1234 s'}),
	scalar @drivers,
	'and a lease of its own');
$team->ends('ok', 'once is called without a time', $team->start('once', 'done/WORKER'));
is( sql(q{SELECT count(*) FROM quorum.range('done/', prefix => true) WHERE coalesce(lease, 0) = 0}),
	scalar @drivers,
	'and its key has no lease');
$team->stop;

# Here each call takes a while, as on a slow link, and leaves its times.
sql('CREATE DATABASE mock');
sub mock { my ($statement) = @_; return $cluster->node(1)->safe_psql('mock', $statement) }
mock(<<'SQL');
CREATE UNLOGGED TABLE calls (worker text, pid int, span tstzrange);
CREATE SCHEMA quorum;
CREATE FUNCTION quorum.poll(request text) RETURNS text LANGUAGE sql AS $$
	SELECT pg_sleep(0.3) WHERE request::jsonb ? 'once';
	INSERT INTO calls
		SELECT encode(decode(request::jsonb #>> '{once,key}', 'base64'), 'escape'),
			pg_backend_pid(), tstzrange(now(), clock_timestamp())
		WHERE request::jsonb ? 'once';
	SELECT '{"revision": "1"}';
$$;
GRANT ALL ON calls TO app;
GRANT USAGE ON SCHEMA quorum TO app;
SQL
start_team('mock');
$team->ends('ok', 'many calls at once succeed', map { $team->start('once', 'WORKER') } 1 .. 40);
for my $name (map { $_->{name} } $team->workers)
{
	my $most = mock(
		"SELECT max((SELECT count(*) FROM calls AS other WHERE worker = one.worker AND span \@> lower(one.span)))"
		  . " FROM calls AS one WHERE worker = '$name'");
	cmp_ok($most, '>', 2, "$name: more than two of them overlap");
}
my $crowded = 'SELECT worker FROM calls JOIN pg_stat_activity USING (pid)'
  . ' GROUP BY worker HAVING count(DISTINCT pid) > 3';
ok($team->await('few connections', sub { mock($crowded) eq '' }), 'the extra connections end');
$team->stop;
$cluster->stop;
done_testing();

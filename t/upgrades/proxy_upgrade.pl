# Watches of a proxy across an upgrade: in the right order, with the proxy last, and with a proxy
# that is upgraded too early.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/proxy_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;
use Watchers;

my ($release) = grep { $_->{name} eq 'ca28a80' } releases();
my $update = 'ALTER EXTENSION pg_quorum UPDATE';
my $patience = "pg_quorum.request_timeout = '60s'";
my $cluster =
  QuorumCluster->new('upgraded', members => 1, postgres => $release->{postgres}, conf => $patience)
  ->start;
my $member = $cluster->node(1);

sub restart_with
{
	my ($node, $version) = @_;
	$node->stop;
	use_release($node, $version);
	$node->start;
	return;
}

sub old_proxy
{
	my ($name) = @_;
	my $proxy = PostgreSQL::Test::Cluster->new($name, install_path => $release->{postgres});
	$proxy->init;
	$proxy->append_conf('postgresql.conf',
			"$patience\nshared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '"
		  . $cluster->conninfo(1)
		  . "'");
	$proxy->start;
	$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
	$proxy->safe_psql('postgres', "SELECT quorum.create_watch('named', 'key')");
	return $proxy;
}

sub put { my ($value) = @_; return $cluster->sql(1, "SELECT quorum.put('key', '$value')") }

sub heard
{
	my ($listener, $count) = @_;
	$listener->settles_at($count);
	return join(' ', map { $_->{value} // $_->{type} } $listener->events);
}

my ($early, $late) = map { old_proxy($_) } qw(early late);
my $old = Watchers->new($late->connstr('postgres'), 1, "SELECT quorum.watch('key')");

restart_with($early, undef);
my $named = Watchers->new($early->connstr('postgres'), 1, 'LISTEN named');
my $cure = qr/quorum\.pull.*\n.*HINT: .*\Q$update\E on all members/;
put('a');
like(($early->psql('postgres', "SELECT quorum.watch('key')"))[2],
	$cure, 'a proxy that is upgraded first refuses a watch, and names the cure');
ok( $cluster->wait_until(
		'the error', sub { slurp_file($early->logfile) =~ /$cure.*\n(?!.*STATEMENT)/ }),
	'its log does so for named watches');
is($early->safe_psql('postgres', "SELECT quorum.get('key')"), 'a', 'its other calls work');
like(
	($early->psql('postgres', "SET quorum.prefix = 'test/'; SELECT quorum.put('key', 'test')"))[2],
	qr/the member does not know "quorum.prefix"/,
	'except with a prefix, which the member would ignore');

my $reader = $early->background_psql('postgres');
$reader->query_safe("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT quorum.get('other')");

restart_with($member, undef);
$cluster->leader;
$reader->query("SELECT quorum.get('other'); SELECT quorum.put('other', 'x'); COMMIT");
$reader->quit;
like(
	slurp_file($early->logfile),
	qr/WARNING: .*cannot make the reads/,
	'a write warns of a read that the old member has served');
put('b');
is(heard($old, 2), 'a b', 'an old proxy watches on an upgraded member');

$cluster->sql(1, $update);
put('c');
is(heard($old, 3), 'a b c', 'also after the update of its SQL');
is(heard($named, 3),
	'a b c', 'then the named watch of the early proxy goes on, and has lost nothing');
$_->finish for $old, $named;

restart_with($late, undef);
$late->safe_psql('postgres', $update);
my $new = Watchers->new($late->connstr('postgres'), 1, 'LISTEN named');
put('d');
$new->heard_until(
	sub {
		grep { ($_->{value} // '') eq 'd' } $new->events;
	});
like(heard($new, 1), qr/\bd\z/, 'the named watch of a proxy that is upgraded last goes on');
$new->finish;

my ($with_snapshots) = grep { $_->{name} eq '751f9a5' } releases();
my $older = QuorumCluster->new(
	'older',
	members => 1,
	postgres => $with_snapshots->{postgres},
	conf => $patience)->start;
$late->append_conf('postgresql.conf', "pg_quorum.proxy_for = '" . $older->conninfo(1) . "'");
$late->restart;
my $count = "SELECT count(*) FROM quorum.keys WHERE key = 'own'";
is( (   $late->psql(
			'postgres',
			"BEGIN ISOLATION LEVEL REPEATABLE READ; $count; SELECT quorum.put('own', 'x') > 0; $count; COMMIT"
		))[1],
	"0\nt\n1",
	'a transaction sees its own write on an older member');

$_->stop for $older, $early, $late, $cluster;
done_testing();

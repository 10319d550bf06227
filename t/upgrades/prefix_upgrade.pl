# The prefixes that roles were given under release 751f9a5a, where ALTER ROLE acted on one member.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/prefix_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Releases;
use Test::More;
use Timeout 'wait_until';

my ($release) = grep { $_->{name} eq '751f9a5' } releases();
plan skip_all => 'the release does not exist for this PostgreSQL' if !$release;

my @options = (
	postgres => $release->{postgres},
	conf => "pg_quorum.request_timeout = '60s'",
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate');
my $cluster = QuorumCluster->new('prefixes', @options)->start;

sub upgrade
{
	my ($i) = @_;
	$cluster->node($i)->stop;
	use_release($cluster->node($i), undef);
	$cluster->start_member($i);
	return $cluster->agreed;
}

# The prefix with which a role writes; empty if it cannot.  It needs a new session, which poll() gives.
sub prefix_of
{
	my ($role, $i) = @_;
	return (Psql->of($cluster->node($i)->connstr('postgres') . " user=$role", 'psql')
		  ->run("SELECT current_setting('quorum.prefix') FROM quorum.put('a', 'b')"))[1];
}

sub everywhere
{
	my ($role, $prefix) = @_;
	for my $i ($cluster->running)
	{
		ok(wait_until('the prefix', sub { prefix_of($role, $i) eq $prefix }),
			"$role has $prefix on n$i");
	}
	return;
}

$cluster->wait_until('the cluster version',
	sub { slurp_file($cluster->node(1)->logfile) =~ /cluster version raised/ });
$cluster->sql(1, "SELECT quorum.login_set('$_', certificate => true)")
  for qw(once thrice scoped torn mixed);
$cluster->sql($_,
	"SELECT quorum.get('barrier'); SELECT quorum.apply_logins(); ALTER ROLE thrice SET quorum.prefix = 'thrice/'"
) for 1 .. 3;
$cluster->sql(2, "ALTER ROLE once SET quorum.prefix = 'once/'");
$cluster->sql(3,
	"ALTER ROLE scoped SET quorum.prefix = 'test/{database}/'; ALTER ROLE scoped IN DATABASE postgres SET quorum.prefix = 'live/'"
);
$cluster->sql($_, "ALTER ROLE torn SET quorum.prefix = 'torn$_/'") for 1 .. 3;

upgrade(1);
like(
	($cluster->node(1)->psql('postgres', "ALTER ROLE mixed SET quorum.prefix = 'mixed/'"))[2],
	qr/WARNING: .*on this member only/,
	'a mixed cluster warns');
upgrade($_) for 2, 3;
everywhere($_, "$_/") for qw(once thrice mixed);
everywhere('scoped', 'live/');

sub findings
{
	return $cluster->sql(1,
		q{SELECT jsonb_path_query(quorum.diagnose(), '$.findings[*] ? (@.id == "prefix")') ->> 'text'}
	);
}

ok( wait_until(
		'one prefix',
		sub {
			1 == grep { prefix_of('torn', $_) } 1 .. 3;
		}),
	'of different prefixes, only one can be used');
ok( $cluster->wait_until(
		'findings', sub { findings() =~ /\A(?:The prefix of role "torn".*\n?){2}\z/ }),
	'none is overwritten, and the diagnosis names them');
$cluster->sql(3,
	"ALTER ROLE torn SET quorum.prefix = 'torn2/'; ALTER ROLE scoped IN DATABASE postgres RESET quorum.prefix"
);
everywhere('torn', 'torn2/');
everywhere('scoped', 'test/{database}/');
ok($cluster->wait_until('no findings', sub { findings() eq '' }), 'one statement decides');
is($cluster->differences, '', 'all members are equal');
my $backup = $cluster->node(1)->basedir . '/snapshot';
$cluster->sql(1, "COPY (SELECT quorum.export(format => 'etcd')) TO '$backup'");
$cluster->stop;

# A new cluster of version 2 could not keep the prefixes of a backup.
$cluster = QuorumCluster->new('restored', members => 2, @options);
use_release($cluster->node(1), undef);
$cluster->make_member($_, 'pg_quorum.initial_cluster_state = restore') for 1, 2;
$cluster->agreed;
$cluster->sql(1, "CREATE TABLE chunks (n serial, chunk bytea); COPY chunks (chunk) FROM '$backup'");
my $import = "SELECT quorum.import('SELECT chunk FROM chunks ORDER BY n')";
like(
	($cluster->sql_error(1, $import))[1],
	qr/55000: restoring login "mixed" needs cluster version 3\nHINT: .*import again/,
	'so it refuses the restore');
upgrade(2);
$cluster->wait_until('the cluster version',
	sub { slurp_file($cluster->node(1)->logfile) =~ /cluster version raised/ });
$cluster->sql(1, $import);
everywhere('mixed', 'mixed/');
$cluster->stop;
done_testing();

# "pg_quorum etcd" opens the data directory that it has made in a release, and its SQL can be updated.
#
# Tier: all
# Needs: hosts, releases
# Short tier: ci
# Short needs: hosts, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/launcher_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Launched;
use Releases;
use Test::More;

my @releases = grep { -d "$_->{source}/cli/PgQuorum/Launcher" } releases();
plan skip_all => 'no release for this PostgreSQL has the launcher' if !@releases;

my $bed = Hosts->new;
my $host = $bed->add('n1');

for my $release (@releases)
{
	my @flags = ('--data-dir', "/srv/$release->{name}");
	my $member = Launched->start(
		$host, \@flags,
		command => [ "$release->{source}/cli/pg_quorum", 'etcd' ],
		env => { PG_QUORUM_BIN => "$release->{postgres}/bin" })->await_ready;
	$member->etcdctl(qw(put a), $_) for qw(old new);
	my @reads = ([qw(get a --rev 2)], [qw(get a)], [qw(member list)]);
	my @before = map { $member->etcdctl(@$_) } @reads;
	$member->stop('TERM');

	$member = Launched->start($host, \@flags)->await_ready;
	is_deeply([ map { $member->etcdctl(@$_) } @reads ],
		\@before, "$release->{name}: the keys, their history and the member are the same");

	# Only what the update adds has the OIDs of a user's objects.
	$member->sql('ALTER EXTENSION pg_quorum UPDATE');
	is( $member->sql(
			"SELECT installed_version = default_version FROM pg_available_extensions WHERE name = 'pg_quorum'"
		),
		't',
		'the SQL is updated');
	like(
		$member->sql(
			"SET pg_quorum.request_timeout = '1min'; SELECT (quorum.get_kv('a')).* ORDER BY 2"),
		qr/^a\|new\|/,
		'and works');
	$member->stop('TERM');
}

done_testing();

# The named watches that members of the last release have, each for itself, become the cluster's.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/watch_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use Releases;
use Test::More;
use Watchers;

my $cluster = QuorumCluster->new(
	'watches',
	postgres => last_release()->{postgres},
	conf => "pg_quorum.request_timeout = '60s'")->start;

sub upgrade
{
	my ($i) = @_;
	$cluster->node($i)->stop;
	use_release($cluster->node($i), undef);
	$cluster->start_member($i);
	$cluster->agreed;
	return;
}

sub watches
{
	my ($i, $condition) = @_;
	return $cluster->current_sql(
		$i,
		"SELECT string_agg(channel || '=' || key, ' ' ORDER BY channel) FROM quorum.watches
		WHERE named AND " . ($condition // 'true'));
}

sub rows
{
	return join(' ',
		grep { $_ ne '' }
		map { $cluster->sql($_, 'SELECT channel FROM quorum.named_watch') } 1 .. 3);
}

$cluster->sql($_, "SELECT quorum.create_watch('thrice', 'k')") for 1 .. 3;
$cluster->sql($_, "SELECT quorum.create_watch('torn', 'torn$_')") for 1, 2;
$cluster->sql(
	3, "SELECT quorum.create_watch('once', 'k');
	UPDATE quorum.named_watch SET ended_revision = 1, ended_by = 'compaction' WHERE channel = 'once'");

upgrade(1);
$cluster->sql(1, "SELECT quorum.create_watch('during', 'k')");
upgrade(2);
is(watches(2), 'thrice=k torn=torn2', 'beside an old member, each has its own watches');

my @listeners = map { Watchers->new($cluster->conninfo(1), 1, "LISTEN $_") } qw(thrice during);
$cluster->sql(1, "SELECT quorum.put('k', 'before')");
upgrade(3);
$cluster->sql(1, "SELECT quorum.put('k', 'meanwhile')");
ok($cluster->wait_until('the rows', sub { rows() eq 'torn' }), 'only a row that differs stays');
is(watches($_, "channel <> 'torn'"), 'during=k once=k thrice=k', "n$_ has the watches of all")
  for 1 .. 3;
is(watches($_, "channel = 'torn'"), "torn=torn$_", "n$_ keeps its own definition") for 1, 2;

$cluster->sql($_, 'ALTER EXTENSION pg_quorum UPDATE') for 1 .. 3;
my $once = Watchers->new($cluster->conninfo(2), 1, 'LISTEN once');
$cluster->sql(1, "SELECT quorum.put('k', 'after')");
is($once->settles_at(1), 1, 'a watch that had ended works again, on another member');
for my $listener (@listeners)
{
	$listener->settles_at(3);
	is_deeply(
		[ map { $_->{value} // $_->{type} } $listener->events ],
		[qw(before meanwhile after)],
		'a listener has each event once');
}
$_->finish for @listeners, $once;

my ($with_row) = grep { $cluster->sql($_, 'SELECT count(*) FROM quorum.named_watch') } 1, 2;
$cluster->sql($with_row, "SELECT quorum.drop_watch('torn')");
is(watches($_, "channel = 'torn'"), '', "a drop on the member with the row has reached n$_")
  for 1 .. 3;

$cluster->stop;
done_testing();

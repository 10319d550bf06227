# Row locks on quorum.keys while a member, the leader or a proxy runs release 1.3.0, whose claims
# have no mode for each key.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/old_row_modes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use Releases;
use RowLocker;
use Test::More;
use Waits 'make_leader';

my $release = release_named('605a9f9');
my $cluster = QuorumCluster->new('old_modes', conf => "pg_quorum.request_timeout = '60s'")->start;
$cluster->sql(1, "SELECT quorum.put('$_', '0')") for qw(a b c);
$cluster->node(1)->stop;
use_release($cluster->node(1), $release);
$cluster->start_member(1);

my @proxies = (
	RowLocker::start_proxy($cluster, 'old', 2, install_path => $release->{postgres}),
	RowLocker::start_proxy($cluster, 'new', 1));
my %conninfo = (
	'the old member' => $cluster->conninfo(1),
	'a new member' => $cluster->conninfo(3),
	'an old proxy' => $proxies[0]->connstr('postgres'),
	'a proxy for the old member' => $proxies[1]->connstr('postgres'));
my %session = map { $_ => RowLocker->new($cluster, $conninfo{$_}) } keys %conninfo;
my $other = RowLocker->new($cluster, $cluster->conninfo(2));
my $insert = 'INSERT INTO quorum.keys AS t (key, value) VALUES';
my $on_commit = 'BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit';

sub changes
{
	my ($session, $name) = @_;
	my $upsert = 'ON CONFLICT (key) DO UPDATE SET value = t.value WHERE';
	is( $session->run(
			"$on_commit; $insert ('a', ''), ('d', '') ON CONFLICT DO NOTHING RETURNING key;
			$insert ('b', ''), ('c', '') $upsert t.key = 'c' RETURNING key; $insert ('a', '') $upsert false"
		),
		'd c',
		"$name skips, inserts and updates");
	is($other->probe('c'), 'locked', 'which locks');
	is($other->run("SET lock_timeout = 20; $insert ('d', ''); RESET lock_timeout"),
		'55P03', 'and holds up an insertion');
	is($session->run("COMMIT; DELETE FROM quorum.keys WHERE key = 'd' RETURNING key"),
		'd', 'it commits');
	return;
}

sub locks
{
	my ($session, $name) = @_;
	$other->lock_row('a')->run("SELECT FROM quorum.keys WHERE key = 'b' FOR SHARE");
	is($session->run('SELECT key FROM quorum.keys ORDER BY key FOR SHARE SKIP LOCKED'),
		'b c', "$name obeys shared and exclusive locks");
	$session->lock_row('c')->run('SELECT quorum.read_barrier()');
	is($other->run("SELECT FROM quorum.keys WHERE key = 'c' FOR SHARE NOWAIT; ROLLBACK"),
		'55P03', 'and its own are obeyed');
	$session->run('COMMIT; SELECT quorum.read_barrier()');
	$other->run('SELECT quorum.read_barrier()');
	return;
}

for my $leader (1, 2)
{
	make_leader($cluster, $leader);
	for my $name (sort keys %session)
	{
		changes($session{$name}, "n$leader leads: $name");
		locks($session{$name}, "n$leader leads: $name");
	}
}

# The producer skips the row that the worker has locked.  Each leader must take both claims back.
my $producer = $session{'a new member'};
$other->lock_row('a');
is( $producer->run("$on_commit; $insert ('a', ''), ('d', '') ON CONFLICT DO NOTHING RETURNING key"),
	'd', 'a producer does not wait for a worker');
for my $leader (1, 2)
{
	make_leader($cluster, $leader);
	is($session{'the old member'}->probe('a'), 'locked', "n$leader takes the lock over");
	$_->run('SELECT quorum.read_barrier()') for $other, $producer;
}
is($_->run('COMMIT'), '', 'a transaction has kept its locks') for $other, $producer;

$_->stop for @proxies;
$cluster->stop;
done_testing();

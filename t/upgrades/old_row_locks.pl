# Row locks on quorum.keys while a member, the leader or a proxy runs release 1.2.0.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/old_row_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use Releases;
use RowLocker;
use Test::More;
use Waits 'make_leader';

my $release = release_named('5af3427');
my $cluster = QuorumCluster->new('old_rows', conf => "pg_quorum.request_timeout = '60s'")->start;
$cluster->sql(1, "SELECT quorum.put('$_', '0')") for qw(a b);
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
my $holder = RowLocker->new($cluster, $cluster->conninfo(2));
my $increment = "UPDATE quorum.keys SET value = value::int + 1 WHERE key = 'a'";

for my $leader (1, 2)
{
	make_leader($cluster, $leader);
	for my $name (sort keys %session)
	{
		is( $session{$name}->lock_row('a')
			  ->run("SET LOCAL pg_quorum.commit_mode = on_commit; $increment; COMMIT; $increment"),
			'', "n$leader leads: $name locks and changes a row");
	}
}
is($cluster->sql(2, "SELECT quorum.get('a')"), 16, 'no change is lost');

$holder->lock_row('a')->run('SELECT pg_sleep(1.5)');
is($session{$_}->probe('a'), 'locked', "$_ obeys a lasting lock") for sort keys %session;
$session{'an old proxy'}->lock_row('b');
ok($session{'a new member'}->await_free('b'), 'the lock of an old proxy expires');
is($session{'an old proxy'}->run('COMMIT'), '', 'and it commits as before');

make_leader($cluster, 1);
is($holder->run('COMMIT'), '40001', 'a lock is lost when the old member takes the lead');
$holder->lock_row('a');
ok($session{'a new member'}->await_free('a'), 'that leader lets locks expire');
is($holder->run('COMMIT'), '', 'the transaction commits as before');
is($holder->{warnings}, 1, 'but with a warning');

$_->stop for @proxies;
$cluster->stop;
done_testing();

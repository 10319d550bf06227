# PatroniSteps - the test of a Patroni that keeps its state in a cluster of three members.
#
#   use_patroni($cluster, programs => '/usr/bin', etcd3 => "  hosts: $endpoints");
#
# The settings are those of Patroni->new.  With failovers => 0, no primary dies or is demoted.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/PatroniSteps.pm

package PatroniSteps;

use strict;
use warnings;
use Exporter 'import';
use Patroni;
use Test::More;

our @EXPORT_OK = qw(use_patroni);

use constant TTL => 120;

my $timeline = 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)';

# All that Patroni must be able to do with the store
sub use_patroni
{
	my ($cluster, %settings) = @_;
	Psql::keep_all_sessions();
	my $patroni = Patroni->new(%settings, ttl => TTL);

	# Bootstrap, replication
	$patroni->start('p1');
	$patroni->await('p1 is bootstrapped and leads', sub { $patroni->leads('p1') });
	$patroni->start('p2');
	$patroni->await('p2 is cloned and replicates', sub { $patroni->replicates('p2') });
	ok(defined $patroni->value('p1', 'CREATE TABLE rows (n int PRIMARY KEY)'), 'a table is made');
	$patroni->rows_arrive('p1', 'p2');
	$patroni->start_writers;

	my $keys = $cluster->sql(1, "SELECT key FROM quorum.range('/service/demo/', prefix => true)");
	for my $key (qw(initialize config leader sync members/p1 members/p2))
	{
		like($keys, qr{^/service/demo/\Q$key\E$}m, "Patroni's key $key is with us");
	}
	is($cluster->sql(1, "SELECT quorum.get('/service/demo/leader')"), 'p1', 'SQL shows who leads');

	# patronictl
	like(
		$patroni->patronictl(qw(list demo)),
		qr/p1 .*Leader .*running.*\n.*p2 .*Sync Standby/,
		'patronictl lists the nodes');
	like(
		$patroni->patronictl(qw(edit-config --force --set postgresql.parameters.work_mem=5MB demo)),
		qr/Configuration changed/,
		'it changes the configuration');
	$patroni->await('the nodes hear of it',
		sub { ($patroni->value('p2', 'SHOW work_mem') // '') eq '5MB' });
	like(
		$patroni->patronictl(qw(switchover --leader p1 --candidate p2 --force demo)),
		qr/Successfully switched over to "p2"/,
		'it switches over');
	$patroni->await('p2 leads', sub { $patroni->leads('p2') });
	$patroni->await('p1 replicates', sub { $patroni->replicates('p1') });
	my $rows = $patroni->rows_arrive('p2', 'p1');

	# The member of ours that leads dies.  Patroni may need a round to find another gateway, but the primary must not
	# even be demoted and promoted again, which would begin a new timeline.
	my $before = $patroni->value('p2', $timeline) // 'none';
	my $leader = $cluster->leader;
	$cluster->kill_postmaster($leader);
	ok($cluster->leader, 'the others elect a leader');

	# The primary publishes its position in each round in which it has renewed its key.
	my $rounds = sub {
		return $cluster->try_sql(($cluster->running)[0],
			"SELECT version FROM quorum.range('/service/demo/status', prefix => true)");
	};
	my $so_far = $cluster->wait_until('the position of the primary', $rounds);
	$patroni->await('Patroni goes on', sub { ($rounds->() || 0) >= $so_far + 3 });
	is($patroni->value('p2', $timeline), $before, 'the death of a member of ours demotes nobody')
	  or $patroni->explain_state;
	$rows = $patroni->rows_arrive('p2', 'p1');

	my $primary =
	  ($settings{failovers} // 1) ? fail_over($cluster, $patroni, $leader, $rows) : 'p2';
	$cluster->wait_until('enough writes', sub { $patroni->acknowledged_writes > 100 });
	my ($acknowledged, @lost) = $patroni->lost_writes($primary);
	cmp_ok($acknowledged, '>', 100, "primaries have acknowledged $acknowledged writes");
	is("@lost", '', 'none is lost, so there were never two of them');

	$cluster->agreed;
	$patroni->stop;
	is($cluster->differences, '', 'all members are equal');
	is($cluster->findings, '', 'all pages are sound');
	return;
}

# The primary p2 dies while our former leader is dead.  Returns the last primary.
sub fail_over
{
	my ($cluster, $patroni, $leader, $rows) = @_;
	$patroni->kill('p2');
	$patroni->await(
		'p1 leads when p2 was killed',
		sub {
			# Time passes at once, as fast as p1 renews its lease.
			my $renewed = $cluster->try_sql(
				($cluster->running)[0],
				"SELECT 1 FROM quorum.range('/service/demo/members/p1', prefix => true) k
			JOIN quorum.leases l ON l.id = k.lease WHERE l.remaining > 0.9 * l.granted");
			$cluster->advance_clock(TTL / 4) if $renewed;
			return $patroni->leads('p1');
		});
	is($patroni->value('p1', 'SELECT count(*) FROM rows'), $rows, 'no row is lost');
	$patroni->start('p2');
	$patroni->await('p2 comes back as a replica', sub { $patroni->replicates('p2') });
	$rows = $patroni->rows_arrive('p1', 'p2');

	# Another member dies, and the last one has no quorum.  A primary that cannot renew its key must not take
	# writes, because a replica could have been promoted.
	my ($second) = $cluster->running;
	my $demoted = hex($patroni->value('p1', $timeline));
	$cluster->kill_postmaster($second);
	$patroni->await('without a quorum the primary is demoted',
		sub { ($patroni->value('p1', 'SELECT pg_is_in_recovery()') // '') eq 't' });
	$cluster->start_member($_) for $leader, $second;
	my $primary;
	# until a promotion, the store shows the roles from before the demotion
	$patroni->await(
		'with one there is a primary again',
		sub {
			($primary) =
			  grep { $patroni->leads($_) && ($patroni->state->{$_}{timeline} // 0) > $demoted }
			  $patroni->names;
		});
	my ($replica) = grep { $_ ne $primary } $patroni->names;
	$patroni->await('and a replica', sub { $patroni->replicates($replica) });
	is($patroni->value($primary, 'SELECT count(*) FROM rows'), $rows, 'no row is lost');

	like(
		$patroni->patronictl('failover', '--candidate', $replica, '--force', 'demo'),
		qr/Successfully failed over to "$replica"/,
		'patronictl fails over');
	$patroni->await('the other node leads', sub { $patroni->leads($replica) });
	return $replica;
}

1;

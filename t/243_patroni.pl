# Patroni with "etcd3:" at our gateways: two PostgreSQL nodes are bootstrapped, replicate, are switched
# over, and fail over when the primary is killed, also while a member of ours is dead, the leader.  Without
# a majority of our members the primary is demoted, and returns with them.
#
# This runs with Debian's Patroni, without TLS and users; and with the newest one, with both.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/243_patroni.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Etcd qw(etcd_tool);
use Patroni;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

# All that Patroni must be able to do with the store
sub use_patroni
{
	my ($cluster, %settings) = @_;
	my $patroni = Patroni->new(%settings);

	# Bootstrap, replication
	$patroni->start('p1');
	$patroni->await('p1 is bootstrapped and leads', sub { $patroni->leads('p1') }) or die 'Patroni does not work';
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
	like($patroni->patronictl(qw(list demo)), qr/p1 .*Leader .*running.*\n.*p2 .*Sync Standby/, 'patronictl lists the nodes');
	like($patroni->patronictl(qw(edit-config --force --set postgresql.parameters.work_mem=5MB demo)), qr/Configuration changed/, 'it changes the configuration');
	$patroni->await('the nodes hear of it', sub { ($patroni->value('p2', 'SHOW work_mem') // '') eq '5MB' });
	like($patroni->patronictl(qw(switchover --leader p1 --candidate p2 --force demo)), qr/Successfully switched over to "p2"/, 'it switches over');
	$patroni->await('p2 leads', sub { $patroni->leads('p2') });
	$patroni->await('p1 replicates', sub { $patroni->replicates('p1') });
	my $rows = $patroni->rows_arrive('p2', 'p1');

	# The member of ours that leads dies.  Patroni may need a round to find another gateway, but the primary must not
	# even be demoted and promoted again, which would begin a new timeline.
	my $timeline = 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)';
	my $before   = $patroni->value('p2', $timeline) // 'none';
	my $leader   = $cluster->leader;
	$cluster->kill_postmaster($leader);
	ok($cluster->leader, 'the others elect a leader');
	sleep(12);
	is($patroni->value('p2', $timeline), $before, 'the death of a member of ours demotes nobody') or $patroni->show_logs;
	$rows = $patroni->rows_arrive('p2', 'p1');

	# Now the primary dies, too.
	$patroni->kill('p2');
	$patroni->await('p1 leads when p2 was killed', sub { $patroni->leads('p1') });
	is($patroni->value('p1', 'SELECT count(*) FROM rows'), $rows, 'no row is lost');
	$patroni->start('p2');
	$patroni->await('p2 comes back as a replica', sub { $patroni->replicates('p2') });
	$rows = $patroni->rows_arrive('p1', 'p2');

	# Another member dies, and the last one has no quorum.  A primary that cannot renew its key must not take
	# writes, because a replica could have been promoted.
	my ($second) = $cluster->running;
	$cluster->kill_postmaster($second);
	$patroni->await('without a quorum the primary is demoted', sub { ($patroni->value('p1', 'SELECT pg_is_in_recovery()') // '') eq 't' });
	$cluster->start_member($_) for $leader, $second;
	my $primary;
	$patroni->await('with one there is a primary again', sub { ($primary) = grep { $patroni->leads($_) } $patroni->names });
	my ($replica) = grep { $_ ne $primary } $patroni->names;
	$patroni->await('and a replica', sub { $patroni->replicates($replica) });
	is($patroni->value($primary, 'SELECT count(*) FROM rows'), $rows, 'no row is lost');

	like($patroni->patronictl('failover', '--candidate', $replica, '--force', 'demo'), qr/Successfully failed over to "$replica"/, 'patronictl fails over');
	$patroni->await('the other node leads', sub { $patroni->leads($replica) });

	my ($acknowledged, @lost) = $patroni->lost_writes($replica);
	cmp_ok($acknowledged, '>', 100, "primaries have acknowledged $acknowledged writes");
	is("@lost", '', 'none is lost, so there were never two of them');

	$cluster->agreed;
	$patroni->stop;
	is($cluster->differences, '', 'all members are equal');
	is($cluster->findings, '', 'all pages are sound');
	return;
}

subtest "Debian's Patroni" => sub {
	-x "/usr/bin/$_" or BAIL_OUT("$_ is missing: run scripts/install-deps") for qw(patroni patronictl);
	my $cluster = QuorumCluster->new('patroni', gateway => 1)->start;
	use_patroni($cluster, programs => '/usr/bin', etcd3 => '  hosts: ' . $cluster->endpoints);
	$cluster->stop;
};

subtest 'the newest Patroni, with TLS and a user' => sub {
	my $program = etcd_tool('patroni/bin/patroni')
	  or plan(skip_all => 'no newer Patroni: scripts/etcd-tools installs it where pip can get it');
	my $cluster = QuorumCluster->new('patroni_tls', gateway => 1)->start;
	my ($tls, $ca) = $cluster->serve_tls_everywhere(PostgreSQL::Test::Utils::tempdir());

	# The user may do nothing but what Patroni needs.
	$cluster->sql(1, <<'SQL');
SELECT quorum.user_add('root', 'of-root'), quorum.user_grant_role('root', 'root');
SELECT quorum.role_add('patroni'), quorum.role_grant_permission('patroni', 'readwrite', '/service/demo/', prefix => true);
SELECT quorum.user_add('patroni', 'of-patroni'), quorum.user_grant_role('patroni', 'patroni');
SELECT quorum.auth_enable();
SQL
	use_patroni($cluster,
		programs => $program =~ s{/patroni$}{}r,
		etcd3    => '  hosts: ' . "$tls\n  protocol: https\n  cacert: $ca\n  username: patroni\n  password: of-patroni");
	$cluster->stop;
};

done_testing();

# Patroni's primary stays through the page's sections on upkeep: the conversion of the members, a
# restore, unattended upgrades, an outage of the store with failsafe_mode, and the way back to etcd.
#
# Tier: all
# Needs: hosts, ansible, patroni, packaging, etcd, psycopg2, systemd, real-initdb, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/patroni_upkeep.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Failover::Page;
use Failover::Setups;
use Failover::Site;
use Failover::Upgrades;
use Hosts::Debian;
use JSON::XS;
use Manual 'text_of';
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'eventually';

use constant PATRONICTL => 'patronictl -c /etc/patroni/config.yml';

Hosts::Debian::require_support();
plan(skip_all => 'Ansible is not installed') if !-x '/usr/bin/ansible-playbook';

my $site = Failover::Site->new(service => 'enable');
my @hosts = $site->hosts;
Failover::Setups::among_debians_clusters($site);
my $reign = $site->await_replicas;
my $primary = $reign->{host};
my @replicas = $site->others($primary);

sub primary_has_stayed
{
	my ($name) = @_;
	return ok($site->await_primary == $reign, "the primary stays: $name");
}

# When each member has started
sub starts
{
	return [ map { $site->ask_member($_, 'SELECT pg_postmaster_start_time()') } @hosts ];
}

sub database_starts
{
	my %target = (on => 'host=/run/postgresql port=5432');
	return [ map { $_->sql('SELECT pg_postmaster_start_time()', %target) } @hosts ];
}

sub patronis_files
{
	return [ map { $_->must('cat /etc/patroni/config.yml /etc/patroni/quorum/*') } @hosts ];
}

sub findings
{
	my ($host) = @_;
	my (undef, $json) = $host->run('pg_quorum doctor --json');
	return [ map { "$_->{severity} $_->{id}" } @{ decode_json($json)->{findings} } ];
}

sub primary_logs
{
	my ($text) = @_;
	return index($primary->read_file('/var/log/patroni.log'), $text) >= 0;
}

subtest 'the members are converted' => sub {
	my $files = patronis_files();
	my $query =
	  "SELECT cluster_id, string_agg(id::text, ' ' ORDER BY id) FROM quorum.status, (SELECT id FROM quorum.members) m GROUP BY 1";
	my $identity = $site->ask_member($primary, $query) // BAIL_OUT('there is no cluster');
	like(
		$_->must('pg_lsclusters'),
		qr/quorum_n\d +5440 +online/,
		$_->name . ' has a cluster of Debian') for @hosts;

	# The page converts one member, and the playbook the other two at once.
	Failover::Page::follow(
		$site, 'Upgrade pg_quorum',
		only => $replicas[0],
		edit => sub { s/apt install\K/ --reinstall/ });
	is_deeply(patronis_files(), $files, "Patroni's files are the same");
	$site->type($_, 'dpkg -i *.deb') for $site->others($replicas[0]);
	$site->run_playbook;
	unlike($_->must('pg_lsclusters'), qr/quorum/, $_->name . ' has none afterwards') for @hosts;
	is($site->ask_member($_, $query), $identity, $_->name . ' has the same cluster and members')
	  for @hosts;
	like($_->must(PATRONICTL . ' list'), qr/Leader/, 'Patroni gets in on ' . $_->name) for @hosts;
	is($site->run_playbook, 0, 'a second run changes nothing');
	primary_has_stayed('the conversion');
};

subtest 'a backup is restored while Patroni runs' => sub {
	my $edit = PATRONICTL . ' edit-config --force --set maximum_lag_on_failover=';
	$site->type($primary, "${edit}1111111");
	Failover::Page::follow($site, 'Make a backup');
	$site->type($primary, "${edit}2222222");
	Failover::Page::follow($site, 'Restore a backup');
	like($primary->must(PATRONICTL . ' show-config'), qr/1111111/, 'the configuration is back');
	sleep(Failover::Site::TTL);
	primary_has_stayed('the restore');
};

subtest 'both replicas upgrade PostgreSQL at once' => sub {
	Failover::Page::follow($site, 'Unattended upgrades');
	is($primary->must('apt-mark showhold'), 'patroni', 'Patroni is held');
	my $starts = starts();
	my $database_starts = database_starts();
	Failover::Upgrades::upgrade_slowly($site, @replicas);
	primary_has_stayed('the upgrade');
	is_deeply(starts(), $starts, 'no member has stopped');
	is_deeply(database_starts(), $database_starts, 'nor any database');
	is_deeply(findings($_), ['advice restart'], 'doctor advises a restart on ' . $_->name)
	  for @replicas;
	is_deeply(findings($primary), [], 'and none on the third machine');
};

subtest 'needrestart spares Patroni and the member' => sub {
	plan(skip_all => 'needrestart is not installed') if !-x '/usr/sbin/needrestart';
	my ($host) = @replicas;

	# The packages of Hosts::Debian lack this file of the real ones.
	$host->write_file('/etc/needrestart/conf.d/pg_quorum.conf',
		text_of('debian/needrestart/pg_quorum.conf'));
	my $processes = 'systemctl show --property MainPID patroni pg_quorum-' . $host->name;
	my $before = $host->must($processes);
	my $output = $site->type($host, 'needrestart -l -r a 2>&1');
	like($output, qr/deferred:.*\b\Q$_\E/s, "it defers $_") for 'patroni.service', 'pg_quorum-';
	is($host->must($processes), $before, 'and restarts neither');
};

subtest 'the members restart where it is needed' => sub {
	like($primary->must('pg_quorum restart --if-needed'), qr/^unchanged\z/m, 'not without a need');
	Failover::Page::follow($site, 'Restart after an upgrade', roles => \@replicas);
	$site->await_members;
	is_deeply(findings($_), [], 'the advice has gone on ' . $_->name) for @replicas;
	primary_has_stayed('the restarts');
};

subtest 'failsafe_mode outlasts an outage of the store' => sub {
	Failover::Page::follow($site, 'Keep the primary without the store');
	my $query = "SELECT value FROM quorum.range('/service/demo/failsafe')";
	eventually('Patroni has noted its nodes',
		sub { ($site->ask_member($primary, $query) // '') =~ /n\d.*n\d.*n\d/ });
	$site->type($_, 'pg_quorum stop --yes') for @replicas;
	eventually('it misses the store', sub { primary_logs('because failsafe mode is enabled') });
	sleep(Failover::Site::TTL);
	primary_has_stayed('the outage');
	$site->type($_, 'pg_quorum start') for @replicas;
	Failover::Setups::await_listed($site, $primary, 3);
	primary_has_stayed('the return of the store');
};

subtest 'the way back to etcd' => sub {
	Failover::Page::follow($site, 'Go back to etcd');
	my $snapshot = $hosts[0]->read_file('/root/store.snapshot');
	Failover::Setups::configure_etcd($site);
	for my $host (@hosts)
	{
		$host->write_file('/root/store.snapshot', $snapshot);
		$host->append_file('/etc/default/etcd', "ETCD_DATA_DIR=/var/lib/etcd/demo\n");
		$host->must(q{sed -Ei '/^  (protocol|cacert|cert|key):/d' /etc/patroni/config.yml});
	}
	Failover::Page::follow($site, 'Start etcd from the snapshot');
	$site->type($_, 'systemctl start etcd patroni') for @hosts;
	Failover::Setups::await_listed($site, $primary, 3);
	Failover::Page::follow($site, 'End the pause');
	$site->type($_, 'pg_quorum destroy --yes') for @hosts;
	like($primary->must(PATRONICTL . ' show-config'), qr/failsafe_mode: true/, 'etcd has the keys');
	my (undef, undef, $refusal) = $primary->run('etcdctl get /service/demo/leader');
	like($refusal, qr/user name is empty/, 'and asks for a user');
	sleep(Failover::Site::TTL);
	primary_has_stayed('the way back');
};

subtest 'failsafe_mode needs every other Patroni' => sub {
	$site->cut_power($_) for @replicas;
	eventually('the primary is demoted',
		sub { primary_logs('self because DCS is not accessible') });
};

is_deeply([ $site->witness->overlaps ], [], 'there were never two primaries');

done_testing();

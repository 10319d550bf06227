# The playbook says why Patroni does not run, and never takes a volume that is not mounted, or that
# a reinstalled machine has kept, for a lost member.
#
# Tier: all
# Needs: hosts, ansible, patroni, packaging, etcd, psycopg2, systemd, real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/patroni_playbook.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Cwd 'abs_path';
use Failover::Page;
use Failover::Site;
use Hosts::Debian;
use PostgreSQL::Test::Utils;
use Test::More;

use constant MOUNT_POINT => '/var/lib/pg_quorum';

Hosts::Debian::require_support();
plan(skip_all => 'Ansible is not installed') if !-x '/usr/bin/ansible-playbook';

my $site = Failover::Site->new(service => 'enable');
my @hosts = $site->hosts;
my ($n1, $n2, $n3) = @hosts;

my $volumes = abs_path(PostgreSQL::Test::Utils::tempdir());

# A folder outside of the host's disk stands for its volume.  These hosts mount nothing at a boot.
sub add_volume
{
	my ($host) = @_;
	my $volume = "$volumes/" . $host->name;
	$host->must([ qw(install -d -m 755), $volume, MOUNT_POINT ]);
	$host->append_file('/etc/fstab', "$volume " . MOUNT_POINT . " none bind,nofail\n");
	return;
}

sub mount_volume
{
	my ($host) = @_;
	return $host->must([ qw(mount -n), MOUNT_POINT ]);
}

sub reinstall_but_keep_volume
{
	my ($host) = @_;
	$site->reinstall($host);

	# This user takes the number that the member's had.
	$host->must('useradd --system newcomer');
	return add_volume($host);
}

# The ids of the cluster and of its members, as a host knows them
sub identity
{
	my ($host) = @_;
	my $members = "SELECT string_agg(id::text, ' ' ORDER BY name) FROM quorum.members";
	return $site->ask_member($host, "SELECT cluster_id, ($members) FROM quorum.status");
}

# Test that the playbook fails for want of the data on these hosts, and makes nothing there.
sub is_refused
{
	my (@unmounted) = @_;
	my ($status, $output) = $site->attempt_playbook;
	isnt($status, 0, 'the playbook fails');
	for my $host (@unmounted)
	{
		my $name = $host->name;
		like($output, qr/^fatal: \[$name\].*\bmount/mi, "it asks for the volume of $name");
		is($host->must([ qw(ls -A), MOUNT_POINT ]), '', 'and makes no member there');
	}
	return;
}

add_volume($_) for @hosts;
mount_volume($_) for @hosts;

subtest "Debian's cluster has Patroni's port" => sub {
	my $version = Hosts::Debian::version();
	$n3->must("pg_createcluster --start $version main -- --no-sync");
	my ($status, $output) = $site->attempt_playbook('patroni_seconds=45');
	isnt($status, 0, 'the playbook fails');
	like($output, qr/^fatal: \[n3\].*Debian's cluster main has the port 5432/m, 'with the cause');
	Failover::Page::follow($site, 'Free the port 5432', only => $n3);
	$site->run_playbook;
	ok($site->witness->next_commit(Failover::Site::PATIENCE), 'without it, a primary runs');
};

my $identity = identity($n1) // BAIL_OUT('there is no cluster');

subtest 'the first machine boots without its volume' => sub {
	$n1->reboot;
	is_refused($n1);
	is(identity($n2), $identity, 'no member is replaced');
};

subtest 'no machine has its volume, and the first is reinstalled' => sub {
	mount_volume($n1);

	# The databases of the other two must be whole when this one is lost.
	$site->await_replicas;
	reinstall_but_keep_volume($n1);
	$_->reboot for $n2, $n3;
	is_refused(@hosts);
};

subtest 'the volumes are back' => sub {
	mount_volume($_) for @hosts;
	$site->run_playbook;
	is(identity($_), $identity, $_->name . ' has the member that it had') for @hosts;
};

subtest 'the database does not start' => sub {
	my ($replica) = $site->others($site->await_replicas->{host});
	my $data = '/var/lib/postgresql/' . Hosts::Debian::version() . '/demo';
	$replica->must("systemctl stop patroni && chown -R root $data");
	my ($status, $output) = $site->attempt_playbook('patroni_seconds=9');
	isnt($status, 0, 'the playbook fails');
	my $name = $replica->name;
	like($output, qr/^fatal: \[$name\].*runs no database here.*patroni\.service/m,
		'and says where');
};

done_testing();

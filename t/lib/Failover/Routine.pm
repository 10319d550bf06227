# Failover::Routine - steps that must not demote the primary.
#
# Each gets a healthy site, its dice, and the machine of a replica.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Routine.pm

package Failover::Routine;

use strict;
use warnings;
use Failover::Page;
use Failover::Setups;
use Failover::Upgrades;
use Hosts::Debian;

# A step that types this line on any machine
sub anywhere
{
	my ($line) = @_;
	return sub {
		my ($site, $dice) = @_;
		$site->type($dice->one_of($site->hosts), $line);
	};
}

sub restart_all
{
	my ($site) = @_;
	for my $job (map { $_->start('pg_quorum restart', merge => 1) } $site->hosts)
	{
		$site->wrong('command', 'pg_quorum restart: ' . $job->output) if $job->finish != 0;
	}
	return;
}

sub stop_service
{
	my ($site) = @_;
	$site->type($_, 'systemctl stop postgresql.service') for $site->hosts;
	return;
}

sub reboot
{
	my ($site, undef, $replica) = @_;
	return $site->boot($replica);
}

sub cut_power
{
	my ($site, $dice, $replica) = @_;
	$site->cut_power($replica);
	sleep($dice->one_of(0, 5, 25));

	# A new process of Patroni finds the other members.  The manual states the limit of use_proxies.
	my ($survivor) = $site->others($replica);
	my $config = '/etc/patroni/config.yml';
	$site->type($survivor, "grep -q use_proxies $config || timeout 240 patronictl -c $config list");
	return $site->boot($replica);
}

# The nightly job names no server.
sub dump_all
{
	my ($site, undef, $replica) = @_;
	my $dump = $site->type($replica, 'cd / && runuser -u postgres pg_dumpall', quiet => 1);
	$site->wrong('neighbour', 'the dump is not of the database') if $dump !~ /ROLE replicator/;
	return;
}

# Bring an empty machine into the cluster of $member.  After a recovery, nobody is to be replaced.
sub add_by_page
{
	my ($site, $new, $member, $is_recovered) = @_;
	my ($third) = grep { $_ != $new } $site->others($member);
	Failover::Setups::install_packages($site, $new);
	Failover::Page::follow(
		$site, 'A machine is lost',
		roles => [ $member, $third, $new ],
		edit => sub { $is_recovered && s/replace .*/token/ });
	Failover::Page::follow($site, 'Start Patroni', only => $new);
	return;
}

sub replace_machine
{
	my ($site, $dice, $lost) = @_;
	my $member = $dice->one_of($site->others($lost));
	my $query = 'SELECT cluster_id FROM quorum.status';
	my $cluster = $site->ask_member($member, $query);
	$site->reinstall($lost);
	$site->{has_playbook} ? $site->run_playbook : add_by_page($site, $lost, $member);
	$site->wrong('repeat', 'the machine is in another cluster')
	  if $site->ask_member($lost, $query) ne $cluster;
	return;
}

# The backup is from the beginning of the round, so it can name another primary.
sub old_backup
{
	my ($site, $dice) = @_;
	my @roles = $dice->shuffled($site->hosts);
	$roles[0]->write_file('/root/store.snapshot', $site->{backup});
	return Failover::Page::follow($site, 'Restore a backup', roles => \@roles);
}

sub upgrade
{
	my ($site) = @_;
	return Failover::Setups::upgrade_by_page($site);
}

# Debian's own package, with its scripts
sub upgrade_postgresql
{
	my ($site, $dice) = @_;
	my $package = 'postgresql-' . Hosts::Debian::version();
	$site->type($dice->one_of($site->hosts),
		"cd /tmp && dpkg-repack -d-Znone $package && dpkg -i ${package}_*.deb && rm ${package}_*.deb"
	);
	return;
}

sub upgrade_replicas
{
	my ($site) = @_;
	Failover::Upgrades::upgrade_slowly($site, $site->others($site->await_primary->{host}));
	return;
}

# By name: the weight and the function
our %STEPS = (
	restart => [ 1, anywhere('pg_quorum restart') ],
	transfer => [ 1, anywhere('pg_quorum transfer') ],
	renew => [ 1, anywhere('pg_quorum renew') ],
	compact => [
		1,
		anywhere(
			'pg_quorum psql -c "SELECT quorum.put(\'k\', \'v\')" -c "SELECT quorum.compact(quorum.revision())"'
		)
	],
	restore => [ 3, anywhere('pg_quorum backup now && pg_quorum restore --replace --yes now') ],
	old_backup => [ 2, \&old_backup ],
	restart_all => [ 2, \&restart_all ],
	stop_service => [ 1, \&stop_service ],
	reboot => [ 2, \&reboot ],
	cut_power => [ 3, \&cut_power ],
	dump_all => [ 1, \&dump_all ],
	replace_machine => [ 2, \&replace_machine ],
	upgrade => [ 1, \&upgrade ],
	upgrade_replicas => [ 2, \&upgrade_replicas ],
	upgrade_postgresql => [ 1, \&upgrade_postgresql ]);

1;

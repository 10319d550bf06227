# Failover::Setups - the ways from three empty machines to Patroni on pg_quorum.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Setups.pm

package Failover::Setups;

use strict;
use warnings;
use Failover::Page;
use Hosts::Debian;
use Releases;
use Timeout 'happens_within';

# PostgreSQL is installed already, so its package makes no cluster "main".
sub install_packages
{
	my ($site, $host) = @_;
	Failover::Page::follow($site, 'Install the packages', only => $host);
	$host->must([ 'pg_createcluster', Hosts::Debian::version(), qw(main -- --no-sync) ]);
	Failover::Page::follow($site, 'Free the port 5432', only => $host);
	return;
}

sub by_page
{
	my ($site) = @_;
	install_packages($site, $_) for $site->hosts;
	Failover::Page::follow($site, $_) for 'Make the members', 'Start Patroni';
	$site->await_replicas;
	Failover::Page::follow($site, 'Check it');
	return;
}

sub by_playbook
{
	my ($site) = @_;
	$site->{has_playbook} = 1;
	$site->run_playbook;
	$site->wrong('repeat', 'the second run has changed something') if $site->run_playbook;
	return;
}

# Start Patroni with these further settings in its section "etcd3".
sub start_patroni_with
{
	my ($site, @settings) = @_;
	my $hosts = join(',', map { $_->address . ':2379' } $site->hosts);
	my $section = 'etcd3: {' . join(', ', "hosts: '$hosts'", @settings) . '}';
	my $edit = sub { s/pg_quorum client.*>>/echo "$section" >>/s };
	Failover::Page::follow($site, 'Start Patroni', edit => $edit);
	return;
}

sub configure_etcd
{
	my ($site) = @_;
	my $peers = join(',', map { $_->name . '=http://' . $_->address . ':2380' } $site->hosts);
	$site->type($_, <<"SHELL") for $site->hosts;
cat >/etc/default/etcd <<END
ETCD_INITIAL_CLUSTER=$peers
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://\$ADDRESS:2380
ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380
ETCD_ADVERTISE_CLIENT_URLS=http://\$ADDRESS:2379
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
END
install -d -o etcd /var/lib/etcd
SHELL
	return;
}

sub start_etcd
{
	my ($site) = @_;
	configure_etcd($site);
	$site->type($_, 'systemctl enable --now --no-block etcd') for $site->hosts;
	$site->type($_, 'systemctl start etcd') for $site->hosts;
	return;
}

# Wait until "patronictl list" shows this leader, and so many servers that run.
sub await_listed
{
	my ($site, $leader, $count) = @_;
	my $name = $leader->name;
	my $is_listed = sub {
		my (undef, $list) = $leader->run('patronictl -c /etc/patroni/config.yml list');
		my @running = $list =~ /running|streaming/g;
		return @running >= $count && $list =~ /\b$name\b.*Leader/;
	};
	return if happens_within(180, $is_listed, first_pause => 3);
	return $site->wrong('primary', "patronictl does not list $count servers with the leader $name");
}

# After a jump of the clock, the kernel and postmaster.pid disagree on when the database started.
# All hosts share one clock, so this changes the file.
sub simulate_clock_jump
{
	my ($host) = @_;
	my $file = '/var/lib/postgresql/' . Hosts::Debian::version() . '/demo/postmaster.pid';
	my @lines = split(/^/, $host->read_file($file));
	$lines[2] =~ s/(\d+)/$1 - 60/e;
	return $host->write_file($file, join('', @lines));
}

# Whether Patroni has recognized its database in its first cycle on pg_quorum, which alone has TLS
sub recognizes_database
{
	my ($site, $host) = @_;
	my $read_cycle = sub {
		my ($lines) = $host->read_file('/var/log/patroni.log') =~ /(etcd server https:.*?PAUSE:)/s;
		return $lines;
	};
	my $cycle = happens_within(180, $read_cycle, first_pause => 1)
	  // $site->wrong('command', $host->name . ': Patroni has not started');
	return $cycle !~ /is not postmaster/;
}

# The real clock can jump too, and then the primary needs this as well.
sub restart_database
{
	my ($site, $host) = @_;
	Failover::Page::follow(
		$site,
		'Patroni says that postgres is not running',
		roles => [ ($host) x 3 ]);
	$site->{promised_reign} = $site->await_primary if $host == $site->{promised_reign}{host};
	return;
}

sub from_etcd
{
	my ($site) = @_;
	start_etcd($site);
	start_patroni_with($site);
	my $reign = $site->await_replicas;
	$site->{promised_reign} = $reign;
	Failover::Page::follow($site, $_)
	  for 'Move from etcd', 'Pause Patroni', 'Make the members from the snapshot';
	$site->type($_, 'sed -i /^etcd3:/d /etc/patroni/config.yml') for $site->hosts;
	my ($replica) = $site->others($reign->{host});
	simulate_clock_jump($replica);
	Failover::Page::follow($site, 'Resume Patroni');
	restart_database($site, $_) for grep { !recognizes_database($site, $_) } $site->hosts;
	await_listed($site, $reign->{host}, 3);
	Failover::Page::follow($site, 'End the pause');
	return;
}

sub upgrade_by_page
{
	my ($site) = @_;
	return Failover::Page::follow(
		$site,
		'Upgrade pg_quorum',
		edit => sub { s/apt install\K/ --reinstall/ });
}

# The command of the last release makes the members, as clusters of Debian.  Its packages stay
# installed, and today's are in /root.
sub among_debians_clusters
{
	my ($site) = @_;
	my $packages = '/run/bed/last-release';
	mkdir($packages);
	Hosts::Debian::provide_packages($packages, last_release()->{source});
	for my $host ($site->hosts)
	{
		$host->must('mkdir /root/old');
		Hosts::System::must('cp', glob("$packages/*"), $host->path('/root/old'));
		$site->type($host, 'dpkg -i old/*.deb');
	}
	Failover::Page::follow($site, $_) for 'Make the members', 'Start Patroni';
	return;
}

sub by_conversion
{
	my ($site) = @_;
	among_debians_clusters($site);
	$site->{promised_reign} = $site->await_replicas;
	return upgrade_by_page($site);
}

# With SQL in place of "auth" and "client".  The files get the names that "client" would choose.
sub by_hand
{
	my ($site) = @_;
	my $enable =
	  "SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()";
	Failover::Page::follow($site, 'Install the packages');
	my $edit = sub { s/auth on/psql -c "$enable"/ };
	Failover::Page::follow($site, 'Make the members', edit => $edit);
	$site->type($_, <<'SHELL') for $site->hosts;
set -e
user=patroni-$NAME
pg_quorum psql -c "SELECT quorum.role_add('$user'), quorum.user_add('$user', 'secret'), quorum.user_grant_role('$user', '$user'),
	quorum.role_grant_permission('$user', 'readwrite', '/service/demo/', prefix => true)"
pg_quorum client-certificate $user --out /etc/patroni/quorum
echo secret >/etc/patroni/quorum/$user.password
chown -R postgres /etc/patroni/quorum
SHELL
	my $files = '/etc/patroni/quorum';
	start_patroni_with(
		$site,
		'protocol: https, use_proxies: true, username: patroni-$NAME, password: secret',
		"cacert: $files/ca.crt, cert: $files/patroni-\$NAME.crt, key: $files/patroni-\$NAME.key");
	return;
}

# By name: the weight and the function
our %SETUPS = (
	page => [ 3, \&by_page ],
	playbook => [ 3, \&by_playbook ],
	etcd => [ 2, \&from_etcd ],
	clusters => [ 1, \&by_conversion ],
	hand => [ 1, \&by_hand ]);

1;

# Hosts - a test bed of separate machines on a network of their own.
#
#   my $bed = Hosts->new;
#   my @members = $bed->cluster(3);          # n1 to n3, by "pg_quorum create" and "join"
#   my $client = $bed->add('client');
#   my $leader = $bed->leader;
#   $bed->isolate($leader);
#   $client->sql("SELECT quorum.put('a', 'b')", on => $bed->leader(grep { $_ != $leader } @members));
#
# new() moves the calling process into network and mount namespaces of its own, so
# there is one bed in a process, and it ends with the process.  It needs root.
# test/README.md describes the bed.  The parts:
#
#   Hosts::Network   the bridge and its faults; the bed has these methods too
#   Hosts::Names     the name server; likewise
#   Hosts::Host      a machine: commands, files, power, addresses, clock
#   Hosts::Disk      a disk whose power can fail
#   Hosts::Debian    a machine that boots with systemd, and installs packages
#   Hosts::Member    the command pg_quorum and SQL; a host has these methods too
#   Hosts::Slow      a narrow link and a slow disk; likewise
#   Hosts::Sidecar   a TCP proxy for its connections; likewise
#   Hosts::Wire      the delay between a host and the bridge
#   Hosts::Job       a command that runs in the background
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts.pm

package Hosts;

use strict;
use warnings;
use parent qw(Hosts::Network Hosts::Names);
use Carp;
use File::Path 'make_path';
use File::Temp 'tempdir';
use Hosts::Disk;
use Hosts::Host;
use Hosts::Job;
use Hosts::System 'must';
use List::Util 'first';
use Psql;
use Timeout;

# The bed of this process, as "hosts" and "pid"
my %own;

END
{
	local $? = 0;
	$_->save_log for grep { $own{pid} == $$ && $_->is_on } @{ $own{hosts} // [] };
}

# Why no bed can be made here, or undef.
sub obstacle
{
	return 'hosts need root' if $> != 0;
	my @folders = split(/:/, Hosts::System::PATH);
	for my $program (
		qw(ip tc nft dnsmasq vde_switch wirefilter mkfs.ext4 losetup unshare nsenter setpriv))
	{
		return "hosts need the program $program" unless first { -x "$_/$program" } @folders;
	}
	return 'hosts need loop devices and tap devices'
	  unless -w '/dev/loop-control' && -w '/dev/net/tun';
	return 'hosts need namespaces, which are not permitted here'
	  unless eval {
		must(qw(unshare --net --mount --uts --ipc --pid --fork --mount-proc),
			'sh', '-c', 'ip link add name lan type bridge && nft add table bridge lan');
		1;
	  };

	# Entering a mount namespace leaves a chroot, so a host's commands would change the machine outside.
	my @identify_root = qw(stat --format=%d:%i /);
	return 'hosts cannot be made in a chroot'
	  if must(@identify_root) ne must(qw(nsenter --mount=/proc/self/ns/mnt), @identify_root);
	return;
}

# Where there is an obstacle, a test is skipped, and another program dies.
#
#   logs         folder for each host's /var/log (default: "hosts" among the logs of the test)
#   disks        folder for the images of the disks (default: in memory)
#   by_name      members know each other by their names, not by their addresses
#   slow_disks   'flushes' permits delay_flushes(), and 'writes' stall_disk() too.  Each
#                such system call then takes a detour through another process.
#   volatile_disks
#                hosts can boot again after a power cut.  Each write to a disk then takes such
#                a detour too.
sub new
{
	my ($class, %args) = @_;
	my $obstacle = obstacle();
	$obstacle //= Hosts::Slow::obstacle() if $args{slow_disks};
	$obstacle //= Hosts::Disk::obstacle() if $args{volatile_disks};
	if ($obstacle)
	{
		Test::More::plan(skip_all => $obstacle) if $INC{'Test/More.pm'};
		croak $obstacle;
	}
	Hosts::System::leave_machine();

	# The new /run is a place that nobody else sees, and that vanishes with the process.
	must(qw(mount -t tmpfs -o), 'mode=755,size=90%', qw(bed /run));
	my $logs = $args{logs} // ($ENV{TESTLOGDIR} ? "$ENV{TESTLOGDIR}/hosts" : '/run/bed/logs');
	my $self = bless {
		folder => '/run/bed',
		logs => File::Spec->rel2abs($logs),
		disks => $args{disks}
		? tempdir(DIR => File::Spec->rel2abs($args{disks}), CLEANUP => 1)
		: '/run/bed',
		by_name => $args{by_name},
		slow_disks => $args{slow_disks},
		volatile_disks => $args{volatile_disks},
		hosts => [],
		last_number => 0
	}, $class;
	%own = (hosts => $self->{hosts}, pid => $$);
	make_path($self->{folder}, $self->{logs});
	$self->start_network;
	$self->start_name_server;
	return $self;
}

# A new host that runs.  family => 4 or 6 gives it only that kind of address.  "class" names
# a subclass of Hosts::Host.
sub add
{
	my ($self, $name, %args) = @_;
	croak "there is a host \"$name\" already" if $self->host($name);
	my $host = ($args{class} // 'Hosts::Host')->new($self, $name, %args);
	push @{ $self->{hosts} }, $host;
	$self->name($host->dns_name, $host->addresses);
	return $host;
}

sub hosts { my ($self) = @_; return @{ $self->{hosts} } }

sub host
{
	my ($self, $name) = @_;
	return first { $_->name eq $name } $self->hosts;
}

# The hosts on which create() or join_cluster() has made a member.
sub members
{
	my ($self) = @_;
	return grep { $_->{member} } $self->hosts;
}

# The last part of an address that no host has had.
sub new_number
{
	my ($self) = @_;
	croak 'the network has no more addresses' if ++$self->{last_number} >= Hosts::Network::GATEWAY;
	return $self->{last_number};
}

# Make a cluster as README.md says, on the hosts n1, n2, ..., which are added
# unless they exist.  The options go to "create" and "join".  Returns the hosts.
sub cluster
{
	my ($self, $size, @options) = @_;
	my ($first, @others) = map { $self->host("n$_") // $self->add("n$_") } 1 .. $size;
	$first->create(@options);
	$_->join_cluster($first, @options) for @others;
	for my $host ($first, @others)
	{
		$self->wait_until(
			"$size voters on " . $host->name,
			sub {
				($host->try_sql('SELECT count(*) FROM quorum.members WHERE NOT is_learner') // 0)
				  == $size;
			}) or croak 'the cluster is not complete';
	}
	return ($first, @others);
}

# The result of the test once it is true; undef and a failed test if the time is over.
sub wait_until
{
	my ($self, $what, $test, $limit) = @_;
	return Psql::keep_sessions(sub { Timeout::wait_until($what, $test, $limit) });
}

# The leader, once all of these hosts name the same one of them.  The default is
# the members whose machines run.
sub leader
{
	my ($self, @among) = @_;
	@among = grep { $_->is_running } $self->members unless @among;
	my $names = join(', ', map { $_->name } @among);
	return $self->wait_until(
		"a leader among $names",
		sub {
			my %said =
			  map { ($_->try_sql('SELECT leader, term FROM quorum.status') // '') => 1 } @among;
			my ($name) = keys %said == 1 ? (keys %said)[0] =~ /^(.+)\|/ : ();
			return first { $_->name eq ($name // '') } @among;
		}) // croak "there is no leader among $names";
}

sub followers
{
	my ($self, @among) = @_;
	@among = grep { $_->is_running } $self->members unless @among;
	my $leader = $self->leader(@among);
	return grep { $_ != $leader } @among;
}

1;

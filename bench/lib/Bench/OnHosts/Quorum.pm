# Bench::OnHosts::Quorum - three members that the command has made, on the hosts n1 to n3.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/Quorum.pm

package Bench::OnHosts::Quorum;

use strict;
use warnings;
use parent 'Bench::OnHosts';
use Bench::Common 'file_content';
use Hosts::System;
use List::Util 'sum';

use constant PEER_PORT => 5440;

sub start
{
	my ($class, $bed) = @_;
	my @hosts =
	  $bed->cluster(3, '--client-url', 'http://' . Bench::OnHosts::ENDPOINT, '--anonymous');
	return bless { name => 'pg_quorum', hosts => \@hosts }, $class;
}

# The flags that give an etcd the timeouts of this pg_quorum
sub timeouts
{
	my ($self) = @_;
	return map {
		(   '--' . tr/_/-/r,
			($self->hosts)[0]->sql("SELECT setting FROM pg_settings WHERE name = 'pg_quorum.$_'"))
	} qw(heartbeat_interval election_timeout);
}

# The postmasters, as this process sees them
sub servers
{
	my ($self) = @_;
	my %ours = map { (readlink($_->path('/proc/1/ns/pid')) => 1) } $self->hosts;
	my %is_postgres = map { ($_ => 1) } grep {
		$ours{ readlink("/proc/$_/ns/pid") // '' }
		  && file_content("/proc/$_/cmdline") =~ m{^[^\0]*/postgres\0}
	} Hosts::System::processes();

	# A new child has the command line of its postmaster for a moment.
	return grep {
		my (undef, $parent) = Hosts::System::state_and_parent($_);
		defined $parent && !$is_postgres{$parent}
	} keys %is_postgres;
}

sub stop_member
{
	my ($self, $host) = @_;
	$host->pg_quorum(qw(stop --yes));
	return;
}

# Does not wait for the member.
sub start_member
{
	my ($self, $host) = @_;
	$self->{starts}{$host} = $host->start([qw(pg_quorum start)], stdin => '');
	return;
}

# Kill the postmaster and its children at once.
sub crash_member
{
	my ($self, $host) = @_;
	(delete $self->{starts}{$host})->finish if $self->{starts}{$host};
	my ($postmaster) = $host->read_file($host->data_dir . '/postmaster.pid') =~ /\A(\d+)/;
	$host->must("kill -KILL $postmaster \$(ps -o pid= --ppid $postmaster)");
	return;
}

# Also serve clients of other hosts, with TLS on this port.
sub serve_tls
{
	my ($self, $port) = @_;
	for my $host ($self->hosts)
	{
		my $urls = 'http://' . Bench::OnHosts::ENDPOINT . ',https://' . $host->address . ":$port";
		$host->pg_quorum('serve', $urls, '--anonymous');
	}
	return;
}

# How many snapshots the members have begun to send
sub snapshots_sent
{
	my ($self) = @_;
	return sum(map { scalar(() = $_->server_log =~ /streaming the state at index/g) } $self->hosts);
}

1;

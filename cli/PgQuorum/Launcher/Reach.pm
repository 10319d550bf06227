# PgQuorum::Launcher::Reach - can this machine dial the other members of an etcd?
#
# etcd works if one of two members can dial the other.  Each of ours must dial each.  So a closed
# peer port, which nobody has noticed, would keep a member out after a takeover.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Reach.pm

package PgQuorum::Launcher::Reach;

use strict;
use warnings;
use List::Util 'any';
use Socket qw(AF_INET AF_INET6 inet_ntop);
use PgQuorum::Base::Address;
use PgQuorum::Base::Procfs;
use PgQuorum::Etcd::Values;

# The state of a TCP connection in /proc/net/tcp
my $ESTABLISHED = '01';

# The hosts and ports in a list of URLs, as pairs
sub tcp_addresses
{
	my (@urls) = @_;
	my @addresses;
	for my $url (@urls)
	{
		my (undef, $host, $port) = eval { PgQuorum::Etcd::Values::url_parts($url) };
		push @addresses, [ $host, $port ] if $port;
	}
	return @addresses;
}

# An IP address as /proc/net/tcp has it, in the usual form
sub ip_of_hex
{
	my ($hex) = @_;
	my $bytes = pack('L*', map { hex } unpack('(A8)*', $hex));
	$bytes =~ s/\A\0{10}\xff\xff(?=.{4}\z)//s;
	return inet_ntop(length($bytes) == 4 ? AF_INET : AF_INET6, $bytes);
}

# The IP addresses that are connected to one of these ports of this machine
sub callers
{
	my (@ports) = @_;
	my $table =
	  join('', map { PgQuorum::Base::Procfs::read_proc_file("/proc/net/$_") } qw(tcp tcp6));
	my @ips;
	while ($table =~ /^\s*\d+: \w+:(\w+) (\w+):\w+ $ESTABLISHED /mg)
	{
		my ($port, $remote) = (hex($1), $2);
		push @ips, ip_of_hex($remote) if any { $_ == $port } @ports;
	}
	return @ips;
}

sub is_far
{
	my ($host) = @_;
	return !PgQuorum::Base::Address::is_on_this_machine($host);
}

# Does a member run, although its peer port takes no connection?  Its client port may, or it may
# have dialed this machine.  Members on this machine all call from the same address.
sub shows_life
{
	my ($peer_addresses, $client_addresses, $callers) = @_;
	for my $address (grep { is_far(@$_) } @$peer_addresses)
	{
		my ($ips) = PgQuorum::Base::Address::look_up($address->[0]);
		return 1 if any { $callers->{$_} } @$ips;
	}
	return
	  any { is_far(@$_) && !defined PgQuorum::Base::Address::connection_problem(@$_) }
	  @$client_addresses;
}

# Add a finding for each member of the kind "peer" (src/host/check.c) that cannot be dialed.  Members
# that are stopped together with this one are no news.
sub check
{
	my ($findings, $options, $is_etcd_running) = @_;
	my @own_ports = map { $_->[1] } tcp_addresses(@{ $options->{'listen-peer-urls'} });
	my %callers = map { $_ => 1 } callers(@own_ports);
	for my $line ($findings->of_kind('peer'))
	{
		my ($peer_urls, $client_urls, $name) = split(/\t/, $line, 3);
		my @addresses = tcp_addresses(split(/,/, $peer_urls));
		my @errors = map { scalar PgQuorum::Base::Address::connection_problem(@$_) } @addresses;
		next if !@errors || any { !defined } @errors;

		my $address = PgQuorum::Base::Address::with_port(@{ $addresses[0] });
		my $text = "member \"$name\" cannot be reached at its peer port, $address ($errors[0])";
		my $need = 'Unlike etcd, pg_quorum must connect from each member to each other one.';
		if (shows_life(\@addresses, [ tcp_addresses(split(/,/, $client_urls)) ], \%callers))
		{
			$findings->add(problem => $text, "The member runs.  $need  Open the way to that port.");
		}
		elsif ($is_etcd_running)
		{
			$findings->add(
				warning => $text,
				"That is as expected if the member is stopped.  $need");
		}
	}
	return;
}

1;

# PgQuorum::Address - host names and IP addresses: reading, writing and looking them up.
#
# A "host" is a name, an IPv4 address, or an IPv6 address without brackets.  An "address" in the
# arguments is a text with a host and perhaps a port.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Address.pm

package PgQuorum::Address;

use strict;
use warnings;
use Socket qw(:addrinfo AF_INET AF_INET6 SOCK_STREAM inet_ntop inet_pton);
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Files;

# How long the name servers have for an answer
use constant LOOKUP_SECONDS => 20;

use constant POSTGRES_PORT => 5432;
use constant HIGHEST_PORT => 65_535;

# For UDP sockets that are connected only to learn the route, and send nothing
use constant DISCARD_PORT => 9;

# What follows "://" in a list of URLs, which may be quoted
my $ADDRESS_IN_URL = qr{[^/,'\s]+};

# Is the host written as an IP address, valid or not?
sub is_ip
{
	my ($host) = @_;
	return scalar($host =~ /\A[\d.]+\z|:/);
}

# Is the host "localhost" or a loopback address?  No name is looked up.
sub is_loopback
{
	my ($host) = @_;
	return scalar($host =~ /\A(?:localhost|127\.[\d.]+|::1)\z/i);
}

# The usual spelling of a host, such as "::1" for "0:0::1"; nothing if it is not valid
sub canonical
{
	my ($host) = @_;
	if (!is_ip($host))
	{
		return if $host !~ /\A\w[\w.-]*\z/a;
		return $host;
	}
	my $family = $host =~ /:/ ? AF_INET6 : AF_INET;
	my $packed = inet_pton($family, $host);
	return if !defined $packed;
	return inet_ntop($family, $packed);
}

# Are these two spellings of the same host?  No name is looked up.
sub is_same_host
{
	my ($one, $other) = @_;
	return lc(canonical($one) // $one) eq lc(canonical($other) // $other);
}

# Returns the host and the port (or undef) of HOST, HOST:PORT, [HOST] or [HOST]:PORT, and nothing
# for another text.  An IPv6 address can have a port only after brackets.
sub parse
{
	my ($address) = @_;
	my ($host, $port) = ($address, undef);
	if ($address =~ /\A\[(.+)\](?::(\d+))?\z/a)
	{
		($host, $port) = ($1, $2);
	}
	elsif ($address =~ /\A([^:]+):(\d+)\z/a)
	{
		($host, $port) = ($1, $2);
	}

	$host = canonical($host);
	return if !defined $host;
	return ($host, undef) if !defined $port;
	return if $port < 1 || $port > HIGHEST_PORT;
	return ($host, 0 + $port);
}

# parse() for a text from the command line.  Ends the command if it is no address.
sub parse_argument
{
	my ($address) = @_;
	my @host_and_port = parse($address);
	if (!@host_and_port)
	{
		fail(
			"\"$address\" is not an address",
			'Write a host name or an IP address, with or without a port: '
			  . 'db1, 10.0.1.10:5440, fd00::10, [fd00::10]:5440.');
	}
	return @host_and_port;
}

# Returns the host and the port in the column "conninfo" of quorum.members, which is a connection
# string or a URL.  Returns nothing if it has no valid host.
sub of_conninfo
{
	my ($conninfo) = @_;
	my %parameter = $conninfo =~ /(\w+)\s*=\s*'?([^'\s]+)/g;
	my ($address_of_url) = $conninfo =~ m{\A\w+://([^/,]+)};
	my ($host, $port) = parse($address_of_url // $parameter{host} // '');
	return if !defined $host;
	return ($host, $port // $parameter{port} // POSTGRES_PORT);
}

# Returns the host as a URL has it: an IPv6 address gets brackets.
sub in_url
{
	my ($host) = @_;
	return $host =~ /:/ ? "[$host]" : $host;
}

# Returns HOST:PORT, or [HOST]:PORT for an IPv6 address.
sub with_port
{
	my ($host, $port) = @_;
	return in_url($host) . ":$port";
}

# Returns the hosts in a text with URLs, except the wildcard addresses.
sub hosts_of_urls
{
	my ($urls) = @_;
	my @hosts;
	for my $address ($urls =~ m{://($ADDRESS_IN_URL)}g)
	{
		my ($host) = parse($address);
		next if !defined $host || $host eq '0.0.0.0' || $host eq '::';
		push(@hosts, $host);
	}
	return @hosts;
}

sub replace_in_address
{
	my ($address, $old_host, $new_host) = @_;
	my ($host, $port) = parse($address);
	return $address if !defined $host || !is_same_host($host, $old_host);
	return defined $port ? with_port($new_host, $port) : in_url($new_host);
}

# Returns a text with URLs, in which one host is replaced by another.  The ports stay.
sub replace_in_urls
{
	my ($urls, $old_host, $new_host) = @_;
	return $urls =~ s{://\K($ADDRESS_IN_URL)}{replace_in_address("$1", $old_host, $new_host)}ger;
}

# Runs in a child process: print the IP addresses of a host, one in each line, and return true.
# Otherwise print the resolver's error, or nothing if no name server has answered.
sub print_ip_addresses
{
	my ($host) = @_;
	local $SIG{ALRM} = 'DEFAULT';
	alarm(LOOKUP_SECONDS);
	my ($error, @results) = getaddrinfo($host, undef, { socktype => SOCK_STREAM });
	my @lines;
	push(@lines, $error) if $error && $error != EAI_AGAIN;
	for my $result (@results)
	{
		my $ip = (getnameinfo($result->{addr}, NI_NUMERICHOST, NIx_NOSERV))[1];
		push(@lines, $ip // ());
	}
	return write_all(\*STDOUT, join("\n", @lines)) && !$error;
}

# Returns a reference to an array of the host's IP addresses.  If that is empty, a second result
# is a message with the cause.  Ends the command if no process can be started.
#
# A child process looks the name up, because only the end of its process interrupts getaddrinfo().
sub look_up
{
	my ($host) = @_;
	return [$host] if is_ip($host);
	my $child =
	  PgQuorum::Child->start(sub { return print_ip_addresses($host) }, output => \my $output);
	my $status = $child->finish;
	fail($child->error) if $child->error;

	my @lines = split(/\n/, $output);
	return \@lines if $status == 0;
	my $cause = $lines[0] // 'the name server does not answer';
	return ([], "could not look up \"$host\": $cause");
}

# Returns a new IO::Socket::IP with these arguments, or undef with the error in $!.
sub open_socket
{
	my (%arguments) = @_;

	# The module is slow to load, and most commands do not need it.
	require IO::Socket::IP;
	return scalar IO::Socket::IP->new(%arguments, GetAddrInfoFlags => 0);
}

# Does this machine have one of the host's IP addresses?  False if the name cannot be looked up.
sub is_on_this_machine
{
	my ($host) = @_;
	my ($ips) = look_up($host);
	for my $ip (@$ips)
	{
		# Binding alone does not tell, since ip_nonlocal_bind allows every address.
		my $socket =
		  open_socket(LocalHost => $ip, PeerHost => $ip, PeerPort => DISCARD_PORT, Proto => 'udp');
		return 1 if $socket;
	}
	return 0;
}

1;

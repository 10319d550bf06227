# PgQuorum::Address - host names and IP addresses: reading, writing and looking them up.
#
# A host is a name, an IPv4 address, or an IPv6 address without brackets.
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

# How long the name servers have, in seconds
use constant LOOKUP_TIME => 20;

sub is_ip { my ($host) = @_; return scalar($host =~ /\A[\d.]+\z|:/) }

sub is_loopback { my ($host) = @_; return scalar($host =~ /\A(?:localhost|127\.[\d.]+|::1)\z/i) }

# The usual spelling of a host; undef if it is none.
sub canonical
{
	my ($host) = @_;
	return $host =~ /\A\w[\w.-]*\z/a ? $host : undef if !is_ip($host);
	my $family = $host =~ /:/ ? AF_INET6 : AF_INET;
	my $bytes = inet_pton($family, $host);
	return defined $bytes ? inet_ntop($family, $bytes) : undef;
}

sub same
{
	my ($one, $other) = @_;
	return lc(canonical($one) // $one) eq lc(canonical($other) // $other);
}

# The host and the port (or undef) of HOST, HOST:PORT, [HOST] or [HOST]:PORT.  Returns
# nothing for another text.  An IPv6 address can have a port only after brackets.
sub parse
{
	my ($text) = @_;
	my ($host, $port) = $text =~ /\A(?| \[(.+)\] (?::(\d+))? | ([^:]+) (?::(\d+))? | (.+) )\z/xa
	  or return;
	$host = canonical($host) // return;
	return if defined $port && ($port < 1 || $port > 65_535);
	return ($host, defined $port ? 0 + $port : undef);
}

# The same for a text that a person has typed
sub parse_argument
{
	my ($text) = @_;
	my @address = parse($text)
	  or fail(
		"\"$text\" is not an address",
		'Write a host name or an IP address, with or without a port: db1, 10.0.1.10:5440, fd00::10, [fd00::10]:5440.'
	  );
	return @address;
}

# The host and the port in a member's record, which is a conninfo or a URL
sub of_record
{
	my ($conninfo) = @_;
	my %part = $conninfo =~ /(\w+)\s*=\s*'?([^'\s]+)/g;
	my ($host, $port) = parse($conninfo =~ m{\A\w+://([^/,]+)} ? $1 : $part{host} // '') or return;
	return ($host, $port // $part{port} // 5432);
}

sub in_url { my ($host) = @_; return $host =~ /:/ ? "[$host]" : $host }
sub with_port { my ($host, $port) = @_; return in_url($host) . ":$port" }

# The hosts in a text with URLs, without those that stand for all addresses
sub hosts_of_urls
{
	my ($urls) = @_;
	return grep { $_ ne '0.0.0.0' && $_ ne '::' }
	  map { (parse($_))[0] // () } $urls =~ m{://([^/,'\s]+)}g;
}

# A text with URLs, in which one host has become another
sub replace_in_urls
{
	my ($urls, $old, $new) = @_;
	my $replace = sub {
		my ($text) = @_;
		my ($host, $port) = parse($text);
		return $text if !defined $host || !same($host, $old);
		return defined $port ? with_port($new, $port) : in_url($new);
	};
	return $urls =~ s{://\K([^/,'\s]+)}{$replace->("$1")}ger;
}

# Returns the IP addresses of a host as an array, and the cause if there are none.  Only
# the end of its process interrupts getaddrinfo(), so a child calls it.
sub look_up
{
	my ($host) = @_;
	return [$host] if is_ip($host);
	my $child = PgQuorum::Child->start(sub { print_addresses($host) }, output => \my $answer);
	my $status = $child->finish;
	fail($child->error) if $child->error;
	my @lines = split(/\n/, $answer);
	return \@lines if $status == 0;
	return ([], "could not look up \"$host\": " . ($lines[0] // 'the name server does not answer'));
}

sub print_addresses
{
	my ($host) = @_;
	local $SIG{ALRM} = 'DEFAULT';
	alarm(LOOKUP_TIME);
	my ($error, @found) = getaddrinfo($host, undef, { socktype => SOCK_STREAM });
	my @lines =
		$error && $error != EAI_AGAIN
	  ? $error
	  : map { (getnameinfo($_->{addr}, NI_NUMERICHOST, NIx_NOSERV))[1] } @found;
	return write_all(\*STDOUT, join("\n", @lines)) && !$error;
}

# An IO::Socket::IP, or undef and $!.  Most commands need none, and the module is slow to load.
sub open_socket
{
	my (%how) = @_;
	require IO::Socket::IP;
	return scalar IO::Socket::IP->new(%how, GetAddrInfoFlags => 0);
}

# Has this machine one of the host's addresses?  Binding alone does not tell, since
# ip_nonlocal_bind allows every address.  Nothing is sent.
sub is_here
{
	my ($host) = @_;
	my ($ips) = look_up($host);
	return
	  scalar grep { open_socket(LocalHost => $_, PeerHost => $_, PeerPort => 9, Proto => 'udp') }
	  @$ips;
}

1;

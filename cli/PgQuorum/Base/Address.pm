# PgQuorum::Base::Address - host names and IP addresses: reading, writing and looking them up.
#
# A "host" is a name, an IPv4 address, or an IPv6 address without brackets.  An "address" in the
# arguments is a text with a host and perhaps a port.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Address.pm

package PgQuorum::Base::Address;

use strict;
use warnings;
use List::Util qw(any all uniq);
use POSIX ();
use Socket qw(:addrinfo AF_INET AF_INET6 SOCK_STREAM inet_ntop inet_pton);
use URI::Split 'uri_split';
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

# How long the name servers have for an answer
use constant LOOKUP_SECONDS => 20;

# How long a check waits for a connection, or for a name server that it can do without
use constant CHECK_SECONDS => 5;

# What Debian's installer writes into /etc/hosts for the machine's name
use constant DEBIANS_OWN_ADDRESS => '127.0.1.1';

use constant POSTGRES_PORT => 5432;
use constant HIGHEST_PORT => 65_535;

# For UDP sockets that are connected only to learn the route, and send nothing
use constant DISCARD_PORT => 9;

# What follows "://" in a list of URLs, which may be quoted
my $ADDRESS_IN_URL = qr{[^/,;'\s]+};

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

# Does the IP address stand for all of a machine's?
sub is_wildcard
{
	my ($ip) = @_;
	return $ip eq '0.0.0.0' || $ip eq '::';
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
	my (undef, $authority) = uri_split($conninfo);
	my ($address_of_url) = split(/,/, $authority // '');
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
	for my $address ($urls =~ m{https?://($ADDRESS_IN_URL)}gi)
	{
		my ($host) = parse($address);
		next if !defined $host || is_wildcard($host);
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
	  PgQuorum::Base::Child->start(sub { return print_ip_addresses($host) }, output => \my $output);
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

# ---------------------------------------------------------------------------
# Hosts as other machines see them

# The IP addresses of this machine that others can use, so neither loopback nor link-local ones
sub machine_ips
{
	my ($ipv4, $ipv6) =
	  map { -r $_ ? read_file($_) : '' } qw(/proc/net/fib_trie /proc/net/if_inet6);
	my @ips = $ipv4 =~ m{([\d.]+)\n(?: +/.*\n)*? +/32 host LOCAL}g;
	push(@ips, map { inet_ntop(AF_INET6, pack('H*', $_)) } $ipv6 =~ /^(?!fe80)(\w{32}) /mg);
	return grep { !is_loopback($_) } uniq(@ips);
}

# The hosts by which clients reach a list of URLs, for the certificate of the member at $own_host.
# In place of a wildcard they are told that host, or else this machine's addresses of the
# wildcard's kind (src/gateway/services/advertise.c).
sub hosts_for_clients
{
	my ($urls, $own_host) = @_;
	my @hosts = hosts_of_urls($urls);
	return @hosts if !is_ip($own_host) && !is_loopback($own_host);
	for my $wildcard ($urls =~ m{https://(0\.0\.0\.0|\[::\]):}gi)
	{
		my $is_of_kind = sub { return !($_[0] =~ /:/ xor $wildcard =~ /:/) };
		next if $is_of_kind->($own_host) && !is_loopback($own_host);
		push(@hosts, grep { $is_of_kind->($_) } machine_ips());
	}
	return @hosts;
}

# A lookup of $host has given @ips.  Is it the machine's own name, which /etc/hosts has at the
# loopback?  The server has the same rule (src/address/machine.c).
sub is_own_name
{
	my ($host, @ips) = @_;
	my ($label, $own_label) = map { lc(s/\..*//sr) } $host, (POSIX::uname())[1];
	return 0 if is_ip($host) || $label eq 'localhost';
	return any { $_ eq DEBIANS_OWN_ADDRESS || (is_loopback($_) && $label eq $own_label) } @ips;
}

# The IP addresses that the name servers have for a name, whatever /etc/hosts says
sub ask_name_servers
{
	my ($name) = @_;
	my ($status, $output) =
	  capture(undef, undef, 'timeout', CHECK_SECONDS, qw(getent -s dns ahosts), $name);
	return $status == 0 ? uniq($output =~ /^([\da-f.:]+)\s/mg) : ();
}

my %answer_for_own_name;

# look_up(), but without the loopback for the machine's own name.  If this machine cannot know
# which address others have for that, the result has all of its own, and a third one is true.
sub look_up_for_others
{
	my ($host) = @_;
	my ($ips, $problem) = look_up($host);
	return ($ips, $problem) if !is_own_name($host, @$ips);
	my $answer = $answer_for_own_name{$host} //= [ ask_name_servers($host) ];
	my @known = grep { !is_loopback($_) } uniq(@$ips, @$answer);
	return \@known if @known;
	my @own = machine_ips();
	return (@own ? \@own : $ips, undef, 1);
}

sub warn_if_unknown_to_others
{
	my ($host) = @_;
	my (undef, undef, $is_unknown) = look_up_for_others($host);
	warning("no name server knows \"$host\"; other machines need it in their /etc/hosts")
	  if $is_unknown;
	return;
}

# Does the host lead every machine to itself?
sub is_for_this_machine_only
{
	my ($host) = @_;
	return 1 if is_loopback($host);
	my ($ips) = look_up($host);
	return @$ips && !is_own_name($host, @$ips) && all { is_loopback($_) } @$ips;
}

# Does this machine have one of the IP addresses that others find for the host?  False if the name
# cannot be looked up.
sub is_on_this_machine
{
	my ($host) = @_;
	my ($ips) = look_up_for_others($host);
	for my $ip (@$ips)
	{
		# Binding alone does not tell, since ip_nonlocal_bind allows every address.
		my $socket =
		  open_socket(LocalHost => $ip, PeerHost => $ip, PeerPort => DISCARD_PORT, Proto => 'udp');
		return 1 if $socket;
	}
	return 0;
}

# Connect to the IP addresses that others find for the host, until one accepts.  Returns the cause
# if none does.  This machine's own addresses come first, since a name may lead to all members.
sub connection_problem
{
	my ($host, $port) = @_;
	my ($ips, $problem) = look_up_for_others($host);
	my @own = grep { is_on_this_machine($_) } @$ips;
	for my $ip (@own ? @own : @$ips)
	{
		return if open_socket(PeerHost => $ip, PeerPort => $port, Timeout => CHECK_SECONDS);
		$problem //= 'could not connect to ' . with_port($ip, $port) . ": $!";
	}
	return $problem;
}

# For the address of this machine's member, before it is printed for others
sub warn_if_unreachable
{
	my ($host, $port) = @_;
	my $problem = connection_problem($host, $port) // return;
	warning("other machines may not reach this member: $problem; see \"pg_quorum doctor\"");
	return;
}

1;

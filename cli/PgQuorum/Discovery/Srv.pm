# PgQuorum::Discovery::Srv - the first members according to the SRV records of the domain
# --discovery-srv.
#
# Each record gives the host and the port of a peer URL, and its service gives the scheme.  This
# member finds its own records by their addresses.  A record has no name of a member, so each other
# member is called HOST:PORT until it tells its name.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Discovery/Srv.pm

package PgQuorum::Discovery::Srv;

use strict;
use warnings;
use List::Util qw(any uniq);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Values qw(quoted url_parts);
use PgQuorum::Launcher::Log;

my %SERVICE_FOR_SCHEME = (https => '_etcd-server-ssl', http => '_etcd-server');

# The members as a list of NAME=URL.  Calls fail() if there is no record, if none is of this member,
# or if one cannot be trusted.
sub members
{
	my ($options) = @_;
	my @urls = look_up_urls($options);
	my @advertised = @{ $options->{'initial-advertise-peer-urls'} };
	my %own_scheme_at = schemes_by_address(@advertised);

	my (@own_urls, @others);
	for my $url (@urls)
	{
		my @addresses = addresses_of($url);
		next if !@addresses;
		check_domain($options, $url);

		# A record with an address of ours and another scheme is neither ours nor another member's.
		my ($scheme, $target) = split(m{://}, $url, 2);
		my @own_schemes = grep { defined } @own_scheme_at{@addresses};
		push @others, "$target=$url" if !@own_schemes;
		push @own_urls, $url if any { $_ eq $scheme } @own_schemes;
	}
	if (!@own_urls)
	{
		my $name = quoted($options->{name});
		my $hint =
		  'One of them needs the scheme, the address and the port of --initial-advertise-peer-urls, '
		  . 'which is '
		  . join(',', @advertised) . '.';
		fail("cannot find local member $name in the SRV records, which have " . join(',', @urls),
			$hint);
	}
	if ($options->{'initial-cluster-state'} eq 'existing')
	{
		fail('the SRV records have no other member, whose cluster this one could join') if !@others;

		# This member may have been added by its host name or by its address.
		push @own_urls, @advertised;
	}
	my @own = map { "$options->{name}=$_" } uniq(@own_urls);
	return (@own, @others);
}

# The sorted URLs of the records of both services.  Calls fail() if there are none.
sub look_up_urls
{
	my ($options) = @_;
	my $suffix = $options->{'discovery-srv-name'} eq '' ? '' : "-$options->{'discovery-srv-name'}";
	my (@urls, @problems);
	for my $scheme (qw(https http))
	{
		my ($targets, $problem) =
		  look_up_targets("$SERVICE_FOR_SCHEME{$scheme}$suffix._tcp.$options->{'discovery-srv'}");
		push @urls, map { "$scheme://$_" } @$targets;
		push @problems, $problem if defined $problem;
	}
	if (!@urls)
	{
		fail(
			'--discovery-srv has found no member: ' . join('; ', @problems),
			'Check --discovery-srv, --discovery-srv-name and /etc/resolv.conf.');
	}
	for my $problem (@problems)
	{
		PgQuorum::Launcher::Log::line(warn => $problem);
	}
	my @sorted = sort @urls;
	return @sorted;
}

# Returns an array with HOST:PORT of each SRV record of a name.  If that is empty, the cause
# follows.
sub look_up_targets
{
	my ($name) = @_;
	my $resolver = make_resolver();
	my $is_valid = eval { Net::DNS::Domain->new($name) };
	fail(quoted($name) . ' is no valid name', 'Check --discovery-srv and --discovery-srv-name.')
	  if !$is_valid;

	my $problem = quoted($name) . ' has no SRV record';
	for my $full_name (names_to_try($resolver, $name))
	{
		my $reply = $resolver->query($full_name, 'SRV');
		my @targets = $reply ? targets_in($reply) : ();
		return \@targets if @targets;

		my $error = $resolver->errorstring;
		$problem = 'could not look up ' . quoted($full_name) . ": $error"
		  if $error !~ /\A(?:NXDOMAIN|NOERROR)\z/;
	}
	return ([], $problem);
}

sub make_resolver
{
	require Net::DNS;

	# By default it would also read files in the home and the working directory, and wait for
	# minutes.
	my @config_file = -r '/etc/resolv.conf' ? (config_file => '/etc/resolv.conf') : ();
	return Net::DNS::Resolver->new(@config_file, retrans => 3, retry => 2, tcp_timeout => 10);
}

# A name alone and with each domain of the search list, in the order of resolv.conf(5).  search() of
# Net::DNS does not keep that order.
sub names_to_try
{
	my ($resolver, $name) = @_;
	return ($name) if $name =~ /\.\z/;
	my @domains = grep { $_ ne '.' } $resolver->searchlist;
	my @longer_names = map { "$name.$_" } @domains;
	my $dots = $name =~ tr/.//;
	return (@longer_names, $name) if $dots < $resolver->ndots;
	return ($name, @longer_names);
}

sub targets_in
{
	my ($reply) = @_;
	my @targets;
	for my $record ($reply->answer)
	{
		next if $record->type ne 'SRV';
		my $target = $record->target . ':' . $record->port;

		# The target "." says that there is no such service, and is no valid host.
		my ($host, $port) = PgQuorum::Base::Address::parse($target);
		push @targets, $target if defined $host && defined $port;
	}
	return uniq(@targets);
}

# Pairs of each IP:PORT at which these URLs can be reached by TCP, and the URL's scheme
sub schemes_by_address
{
	my (@urls) = @_;
	my %scheme_at;
	for my $url (grep { /\Ahttp/ } @urls)
	{
		my ($scheme) = url_parts($url);
		for my $address (addresses_of($url))
		{
			$scheme_at{$address} = $scheme;
		}
	}
	return %scheme_at;
}

# IP:PORT for each address of the host of a URL.  Like etcd, this passes over a host that has none.
sub addresses_of
{
	my ($url) = @_;
	my (undef, $host, $port) = url_parts($url);
	my ($ips, $problem) = PgQuorum::Base::Address::look_up($host);
	PgQuorum::Launcher::Log::line(warn => "discovery leaves out $url: $problem") if $problem;
	return map { PgQuorum::Base::Address::with_port($_, $port) } @$ips;
}

# The system's authorities certify anybody's host.  So if they verify the peers, a forged record
# must not lead out of the domain.
sub check_domain
{
	my ($options, $url) = @_;
	my ($scheme, $host) = url_parts($url);
	my $is_self_signed = $options->{'peer-auto-tls'} && !$options->{'peer-cert-file'};
	return if $scheme ne 'https' || $options->{'peer-trusted-ca-file'} || $is_self_signed;

	my $domain = $options->{'discovery-srv'} =~ s/\.\z//r;
	return if $host =~ /(?:\A|\.)\Q$domain\E\z/i;
	fail(
		"the SRV record for $url is outside of the domain " . quoted($domain),
		'Use hosts in that domain, or set --peer-trusted-ca-file.');
	return;
}

1;

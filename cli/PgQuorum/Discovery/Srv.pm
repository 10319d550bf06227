# PgQuorum::Discovery::Srv - the first members according to the SRV records of a domain.
#
# A record has no name of a member.  So each other member is called HOST:PORT until it tells its name.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Discovery/Srv.pm

package PgQuorum::Discovery::Srv;

use strict;
use warnings;
use List::Util qw(any uniq);
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Etcd::Values qw(shown url_parts);
use PgQuorum::Launcher::Log;

my %SERVICE = (https => '_etcd-server-ssl', http => '_etcd-server');

# Items of --initial-cluster
sub members
{
	my ($options) = @_;
	my ($domain, $suffix, $advertised) =
	  @$options{qw(discovery-srv discovery-srv-name initial-advertise-peer-urls)};
	my (@urls, @problems, @own, @others);
	for my $scheme (qw(https http))
	{
		my ($targets, $problem) =
		  targets($SERVICE{$scheme} . ($suffix eq '' ? '' : "-$suffix") . "._tcp.$domain");
		push @urls, map { "$scheme://$_" } @$targets;
		push @problems, $problem // ();
	}
	fail(
		'--discovery-srv has found no member: ' . join('; ', @problems),
		'Check --discovery-srv, --discovery-srv-name and /etc/resolv.conf.') if !@urls;
	PgQuorum::Launcher::Log::line(warn => $_) for @problems;

	my %own_scheme;
	for my $url (grep { /\Ahttp/ } @$advertised)
	{
		$own_scheme{$_} = (url_parts($url))[0] for sockets($url);
	}
	for my $url (sort @urls)
	{
		my @sockets = sockets($url) or next;
		my @schemes = grep { defined } @own_scheme{@sockets};
		check_domain($options, $url);
		push @others, ($url =~ s{.*/}{}r) . "=$url" if !@schemes;
		push @own, $url if any { $url =~ /\A$_:/ } @schemes;
	}
	fail(
		'cannot find local member '
		  . shown($options->{name})
		  . ' in the SRV records, which have '
		  . join(',', sort @urls),
		'One of them needs the scheme, the address and the port of --initial-advertise-peer-urls, which is '
		  . join(',', @$advertised) . '.') if !@own;
	if ($options->{'initial-cluster-state'} eq 'existing')
	{
		fail('the SRV records have no other member, whose cluster this one could join') if !@others;
		# it may have been added by its name or by its address
		push @own, @$advertised;
	}
	return ((map { "$options->{name}=$_" } uniq @own), @others);
}

# Returns HOST:PORT of each record as an array, and the cause if there are none.
sub targets
{
	my ($name) = @_;
	eval { require Net::DNS; 1 }
	  or fail(
		'--discovery-srv needs the Perl module Net::DNS',
		'Install the package libnet-dns-perl or perl-Net-DNS.');
	# otherwise it would also read files in the home and the working directory, and wait for minutes
	my $resolver = Net::DNS::Resolver->new(
		(map { (config_file => $_) } grep { -r } '/etc/resolv.conf'),
		retrans => 3,
		retry => 2,
		tcp_timeout => 10);
	fail(shown($name) . ' is no valid name', 'Check --discovery-srv and --discovery-srv-name.')
	  if !eval { Net::DNS::Domain->new($name) };
	# the order of resolv.conf(5), which search() of Net::DNS does not keep
	my @longer = $name =~ /\.\z/ ? () : map { "$name.$_" } grep { $_ ne '.' } $resolver->searchlist;
	my $problem = shown($name) . ' has no SRV record';
	for my $full ($name =~ tr/.// < $resolver->ndots ? (@longer, $name) : ($name, @longer))
	{
		my $reply = $resolver->query($full, 'SRV');
		# the target "." says that there is no such service
		my @targets = uniq grep { PgQuorum::Address::parse($_) }
		  map { $_->target . ':' . $_->port }
		  grep { $_->type eq 'SRV' } $reply ? $reply->answer : ();
		return \@targets if @targets;
		$problem = 'could not look up ' . shown($full) . ': ' . $resolver->errorstring
		  if $resolver->errorstring !~ /\A(?:NXDOMAIN|NOERROR)\z/;
	}
	return ([], $problem);
}

# ADDRESS:PORT for each address of a URL.  Like etcd, this passes over a host that has none.
sub sockets
{
	my ($url) = @_;
	my (undef, $host, $port) = url_parts($url);
	my ($addresses, $problem) = PgQuorum::Address::look_up($host);
	PgQuorum::Launcher::Log::line(warn => "discovery leaves out $url: $problem") if $problem;
	return map { PgQuorum::Address::with_port($_, $port) } @$addresses;
}

# The system's authorities certify anybody's host.  So a forged record must not lead out of the domain.
sub check_domain
{
	my ($options, $url) = @_;
	my ($scheme, $host) = url_parts($url);
	my $domain = $options->{'discovery-srv'} =~ s/\.\z//r;
	return
		 if $scheme ne 'https'
	  || $options->{'peer-trusted-ca-file'}
	  || $options->{'peer-auto-tls'} && !$options->{'peer-cert-file'};
	fail(
		"the SRV record for $url is outside of the domain " . shown($domain),
		'Use hosts in that domain, or set --peer-trusted-ca-file.'
	) if $host !~ /(?:\A|\.)\Q$domain\E\z/i;
	return;
}

1;

# PgQuorum::Etcd::PeerPort - fits etcd's peer URLs to PostgreSQL, which has one TCP port.
#
# A member tries all URLs of another, and demands TLS if one of them has it.  So one advertised port
# is enough.  A relay from the other ports would hide the peer's address, against which its
# certificate is checked.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/PeerPort.pm

package PgQuorum::Etcd::PeerPort;

use strict;
use warnings;
use List::Util qw(any first uniq);
use PgQuorum::Common;
use PgQuorum::Etcd::Values qw(value_of shown url_parts);

sub is_tcp { my ($url) = @_; return $url !~ /\Aunix/i }

sub scheme_and_port
{
	my ($url) = @_;
	return is_tcp($url) ? join(' ', (url_parts($url))[ 0, 2 ]) : '';
}

sub items { my ($options) = @_; return @{ value_of(list => $options->{'initial-cluster'}) } }

sub names
{
	my (@items) = @_;
	return uniq map { s/=.*//sr } @items;
}

# Leave those of --listen-peer-urls on which the server listens: URLs of one scheme and port, or
# else one Unix socket, which stands for no listener.  Returns lines for the log.
sub choose
{
	my ($options) = @_;
	my @all = @{ $options->{'listen-peer-urls'} };
	my @ports = uniq map { scheme_and_port($_) } grep({ /\Ahttps:/ } @all), grep { /\Ahttp:/ } @all;
	my %is_advertised =
	  map { (scheme_and_port($_) => 1) } @{ $options->{'initial-advertise-peer-urls'} };
	my $chosen = first { $is_advertised{$_} } @ports;
	fail(
		'--listen-peer-urls has several ports or schemes, and --initial-advertise-peer-urls has none of them',
		'PostgreSQL listens on one port.  Keep the URLs at which the other members arrive.'
	) if !$chosen && @ports > 1 && names(items($options)) > 1;
	$chosen //= $ports[0] // 'none';
	$options->{'listen-peer-urls'} =
	  [ @ports ? grep { scheme_and_port($_) eq $chosen } @all : $all[0] ];
	return map {
		[ warn =>
			  "$_ of --listen-peer-urls is not opened: members connect to the one TCP port of PostgreSQL"
		]
	  }
	  grep { scheme_and_port($_) ne $chosen } @all;
}

# The value of pg_quorum.initial_cluster.  A member without others needs no address.
sub initial_cluster
{
	my ($options) = @_;
	my @all = items($options);
	my @kept = grep { is_tcp(s/\A[^=]*=//r) } @all;
	my $rule =
	  'PostgreSQL has no TLS on Unix sockets, and cannot tell one for peers from that for its superuser.  Use a URL such as http://127.0.0.1:2380.';
	for my $name (names(@all) > 1 ? names(@all) : ())
	{
		fail('--listen-peer-urls has only Unix sockets, but members connect to each other by TCP',
			$rule)
		  if !is_tcp($options->{'listen-peer-urls'}[0]);
		fail(
			'--initial-cluster has only Unix sockets for '
			  . shown($name)
			  . ', but members connect to each other by TCP',
			$rule) if !any { $_ eq $name } names(@kept);
	}
	return join(',', @kept);
}

1;

# PgQuorum::Etcd::PeerPort - fits etcd's peer URLs to PostgreSQL, which has one TCP port.
#
# A member tries all URLs of another, and demands TLS if one of them has it.  So one advertised port
# is enough.  A relay from the other ports would hide the peer's address, against which its
# certificate is checked.
#
# A "listener" is a scheme with a port, such as "https 2380".  $options is the hash of Options.pm.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/PeerPort.pm

package PgQuorum::Etcd::PeerPort;

use strict;
use warnings;
use List::Util qw(first uniq);
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Values qw(value_of quoted url_parts);

my $UNIX_SOCKET_HINT =
	'PostgreSQL has no TLS on Unix sockets, and cannot tell one for peers from that for its '
  . 'superuser.  Use a URL such as http://127.0.0.1:2380.';

sub is_tcp { my ($url) = @_; return $url !~ /\Aunix/i }

# The listener of a URL; "" for a Unix socket
sub listener_of
{
	my ($url) = @_;
	return '' if !is_tcp($url);
	my ($scheme, undef, $port) = url_parts($url);
	return "$scheme $port";
}

# The items NAME=URL of --initial-cluster
sub cluster_items
{
	my ($options) = @_;
	return @{ value_of(list => $options->{'initial-cluster'}) };
}

# The names in such items, each once
sub member_names
{
	my (@items) = @_;
	my @names = uniq(map { s/=.*//sr } @items);
	return @names;
}

# Keep only the URLs of one listener in "listen-peer-urls": an advertised one, with https if
# possible.  If there are only Unix sockets, one of them stays, and stands for no listener.  Returns
# entries for the log, each [level, text].  Calls fail() if it cannot tell at which listener the
# other members arrive.
sub choose_port
{
	my ($options) = @_;
	my @urls = @{ $options->{'listen-peer-urls'} };
	my @https_urls = grep { /\Ahttps:/ } @urls;
	my @http_urls = grep { /\Ahttp:/ } @urls;
	my @listeners = uniq(map { listener_of($_) } @https_urls, @http_urls);
	my %is_advertised =
	  map { (listener_of($_) => 1) } @{ $options->{'initial-advertise-peer-urls'} };

	my $chosen = first { $is_advertised{$_} } @listeners;
	if (!$chosen && @listeners > 1 && member_names(cluster_items($options)) > 1)
	{
		fail(
			'--listen-peer-urls has several ports or schemes, and --initial-advertise-peer-urls has none of them',
			'PostgreSQL listens on one port.  Keep the URLs at which the other members arrive.');
	}
	$chosen //= $listeners[0] // 'none';

	my (@opened, @log_entries);
	for my $url (@urls)
	{
		if (listener_of($url) eq $chosen)
		{
			push @opened, $url;
			next;
		}
		my $text =
		  "$url of --listen-peer-urls is not opened: members connect to the one TCP port of PostgreSQL";
		push @log_entries, [ warn => $text ];
	}
	$options->{'listen-peer-urls'} = @opened ? \@opened : [ $urls[0] ];
	return @log_entries;
}

# "initial-cluster" without its Unix sockets.  Calls fail() if that leaves a member without an
# address, unless it is the only member.
sub cluster_by_tcp
{
	my ($options) = @_;
	my @items = cluster_items($options);
	my @tcp_items = grep { is_tcp(s/\A[^=]*=//r) } @items;
	my @names = member_names(@items);
	if (@names > 1)
	{
		my $reason = 'but members connect to each other by TCP';
		if (!is_tcp($options->{'listen-peer-urls'}[0]))
		{
			fail("--listen-peer-urls has only Unix sockets, $reason", $UNIX_SOCKET_HINT);
		}
		my %has_tcp = map { ($_ => 1) } member_names(@tcp_items);
		for my $name (@names)
		{
			next if $has_tcp{$name};
			fail('--initial-cluster has only Unix sockets for ' . quoted($name) . ", $reason",
				$UNIX_SOCKET_HINT);
		}
	}
	return join(',', @tcp_items);
}

1;

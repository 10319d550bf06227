# PgQuorum::Base::ClientUrl - reading the URLs of etcd's API, by the rules of the server.
#
# Those rules are in src/address/url.c.  Only the port 0 is for the server alone, since no client
# could be told where to connect.  A $url is a hash:
#
#   text   as it was written
#   tls    whether its scheme is https or unixs
#   host, port   for TCP
#   path   for a Unix socket
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/ClientUrl.pm

package PgQuorum::Base::ClientUrl;

use strict;
use warnings;
use List::Util qw(none uniq);
use URI::Split 'uri_split';
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;

use constant { MOST_URLS => 16, LONGEST_URL => 255, LONGEST_PATH => 107 };

# The texts of the URLs in a list
sub split_list
{
	my ($list) = @_;
	my @texts = $list =~ /[^,; \t\r\n]+/g;
	return @texts;
}

# Returns a $url, or undef and a hint.
sub parse
{
	my ($text) = @_;
	return (undef, 'It is too long.') if length($text) > LONGEST_URL;
	if (my ($tls, $path) = $text =~ m{\Aunix(s?)://(.+)\z}i)
	{
		return (undef, 'The path of the socket is too long.') if length($path) > LONGEST_PATH;
		return { text => $text, tls => !!$tls, path => $path };
	}
	my ($scheme, $address, $path, @query_and_fragment) = uri_split($text);
	my $is_plain_url = ($scheme // '') =~ /\Ahttps?\z/i && $path =~ m{\A/?\z} && none { defined }
	  @query_and_fragment;
	my ($host, $port) = $is_plain_url ? PgQuorum::Base::Address::parse($address // '') : ();
	return (undef, 'Write it as http://127.0.0.1:2379 or http://[::1]:2379.') if !defined $host;
	return (undef, "It has no port. etcd's usual one is 2379.") if !defined $port;
	return { text => $text, tls => lc($scheme) eq 'https', host => $host, port => $port };
}

# The URLs in a setting, without those that this command cannot use
sub of_setting
{
	my ($list) = @_;
	return grep { defined } map { (parse($_))[0] } split_list($list);
}

# The URLs in a list from the command line.  Ends the command if the server would refuse it.
sub of_argument
{
	my ($list) = @_;
	my @urls;
	for my $text (split_list($list))
	{
		my ($url, $hint) = parse($text);
		fail("\"$text\" is not a URL for etcd's API", $hint) if !$url;
		fail('there are too many URLs', 'A member serves at most ' . MOST_URLS . '.')
		  if uniq(map { $_->{text} } @urls) == MOST_URLS;
		push(@urls, $url);
	}
	return @urls;
}

# Can only programs on this machine use the URL?  A name is looked up.
sub is_local
{
	my ($url) = @_;
	return defined $url->{path} || PgQuorum::Base::Address::is_for_this_machine_only($url->{host});
}

1;

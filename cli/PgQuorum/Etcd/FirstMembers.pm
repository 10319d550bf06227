# PgQuorum::Etcd::FirstMembers - reads --name, and the list of members in --initial-cluster.
#
# The list has items NAME=URL, and a member can have several.  etcd reads it only while it has no
# data.  So what is wrong with it ends only a first start.  $options is the hash of Options.pm.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/FirstMembers.pm

package PgQuorum::Etcd::FirstMembers;

use strict;
use warnings;
use List::Util qw(any uniq);
use PgQuorum::Etcd::Values qw(value_of quoted);

# The limits of the server
use constant { MAX_NAME_BYTES => 253, MAX_MEMBERS => 16 };

# The nearest name that the server takes
sub possible_name
{
	my ($given) = @_;
	my $name = substr($given, 0, MAX_NAME_BYTES);
	$name =~ s/\A\s+|\s+\z//ga;
	$name =~ tr/\0-\x1f=,;/_/;
	return $name;
}

# Parse "initial-cluster".  Returns an array with [name, URL] for each item, or undef if the list is
# of no use.  If anything is wrong with it, a message follows, and perhaps a hint.
sub parse_list
{
	my ($options) = @_;
	my (@members, %is_listed);
	for my $item (@{ value_of(list => $options->{'initial-cluster'}) })
	{
		my ($given_name, $text) = $item =~ /\A([^=]*)=(.+)\z/s;
		return (undef, '--initial-cluster has ' . quoted($item) . ' where NAME=URL is expected')
		  if !defined $text;
		my ($urls, $hint) = value_of(urls => $text);
		return (undef, '--initial-cluster has the invalid URL ' . quoted($text), $hint) if !$urls;

		my $url = $urls->[0];
		return (undef, "--initial-cluster has the duplicate URL $text") if $is_listed{$url};
		$is_listed{$url} = 1;
		my $name = possible_name($given_name);
		if ($url =~ /\Ahttp.*:0\z/ && $name ne $options->{name})
		{
			return (undef,
					'--initial-cluster has the port 0 for '
				  . quoted($name)
				  . ', which is not this member');
		}
		push @members, [ $name, $url ];
	}

	my @names = uniq(map { $_->[0] } @members);
	return (undef, '--initial-cluster has more than ' . MAX_MEMBERS . ' members')
	  if @names > MAX_MEMBERS;
	return \@members if any { $_ eq $options->{name} } @names;

	# The server finds its peers by the list, but a single name is likely a former one of this
	# member.
	my $usable = @names > 1 ? \@members : undef;
	return ($usable,
		'could not find local name ' . quoted($options->{name}) . ' in --initial-cluster');
}

# Change "name" and "initial-cluster" to what the server takes.  $is_default says whether the list
# is etcd's default.  Returns entries for the log, each [level, text].  It sets two more keys:
#
#   has_initial_cluster       whether a list was given, and is of use
#   initial_cluster_problem   if the list is wrong, an array of the arguments for fail()
sub normalize
{
	my ($options, $is_default) = @_;
	my @log_entries;
	my $given_name = $options->{name};
	my $name = possible_name($given_name);
	$name = 'default' if $name eq '';
	$options->{name} = $name;
	push @log_entries, [ warn => '--name is ' . quoted($name) . ', the nearest that is possible' ]
	  if $name ne $given_name;

	if ($is_default && $given_name ne 'default')
	{
		my @items = map { "$name=$_" } @{ $options->{'initial-advertise-peer-urls'} };
		$options->{'initial-cluster'} = join(',', @items);
	}

	if ($options->{'initial-cluster'} ne '')
	{
		my ($members, @problem) = parse_list($options);
		my @items = map { "$_->[0]=$_->[1]" } @{ $members // [] };
		$options->{'initial-cluster'} = join(',', @items);
		if (@problem)
		{
			$options->{initial_cluster_problem} = \@problem;
			push @log_entries,
			  [ warn => $members ? $problem[0] : "$problem[0]; the list is ignored" ];
		}
	}
	$options->{has_initial_cluster} = !$is_default && $options->{'initial-cluster'} ne '';
	return @log_entries;
}

1;

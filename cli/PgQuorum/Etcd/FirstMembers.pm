# PgQuorum::Etcd::FirstMembers - reads --name and --initial-cluster.
#
# etcd reads the list only while it has no data.  So what is wrong with it ends only a first start.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/FirstMembers.pm

package PgQuorum::Etcd::FirstMembers;

use strict;
use warnings;
use List::Util qw(any uniq);
use PgQuorum::Etcd::Values qw(value_of shown);

# Those of the server
use constant { NAME_BYTES => 253, MEMBERS => 16 };

# The nearest name that the server takes
sub possible_name
{
	my ($name) = @_;
	return substr($name, 0, NAME_BYTES) =~ s/\A\s+|\s+\z//gar =~ tr/\0-\x1f=,;/_/r;
}

# Returns an array of pairs of a name and a URL, or undef if the list is of no use.  A message and a
# hint follow if it is wrong.
sub listed
{
	my ($options) = @_;
	my (@members, %seen);
	for my $item (@{ value_of(list => $options->{'initial-cluster'}) })
	{
		my ($name, $text) = $item =~ /\A([^=]*)=(.+)\z/s
		  or
		  return (undef, '--initial-cluster has ' . shown($item) . ' where NAME=URL is expected');
		my ($urls, $problem) = value_of(urls => $text);
		return (undef, '--initial-cluster has the invalid URL ' . shown($text), $problem) if !$urls;
		return (undef, "--initial-cluster has the duplicate URL $text") if $seen{ $urls->[0] }++;
		$name = possible_name($name);
		return (undef,
			'--initial-cluster has the port 0 for ' . shown($name) . ', which is not this member')
		  if $urls->[0] =~ /\Ahttp.*:0\z/ && $name ne $options->{name};
		push @members, [ $name, $urls->[0] ];
	}
	my @names = uniq map { $_->[0] } @members;
	return (undef, '--initial-cluster has more than ' . MEMBERS . ' members') if @names > MEMBERS;
	return \@members if any { $_ eq $options->{name} } @names;
	# the server finds its peers by the list, but a single name is likely a former one of this member
	return (@names > 1 ? \@members : undef,
		'could not find local name ' . shown($options->{name}) . ' in --initial-cluster');
}

# Leave what the server takes in the options.  If the list is wrong,
# "initial_cluster_problem" has the arguments for fail().  Returns lines for the log.
sub complete
{
	my ($options, $is_default) = @_;
	my $given = $options->{name};
	my $name = $options->{name} = possible_name($given) =~ s/\A\z/default/r;
	$options->{'initial-cluster'} =
	  join(',', map { "$name=$_" } @{ $options->{'initial-advertise-peer-urls'} })
	  if $is_default && $given ne 'default';

	my ($members, @problem) = $options->{'initial-cluster'} eq '' ? [] : listed($options);
	$options->{'initial-cluster'} = join(',', map { join('=', @$_) } @{ $members // [] });
	$options->{initial_cluster_problem} = \@problem if @problem;
	$options->{has_initial_cluster} = !$is_default && $options->{'initial-cluster'} ne '';
	return (
		$name ne $given
		? [ warn => '--name is ' . shown($name) . ', the nearest that is possible' ]
		: (),
		@problem ? [ warn => $problem[0] . ($members ? '' : '; the list is ignored') ] : ());
}

1;

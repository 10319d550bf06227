# PgQuorum::Discovery - finds the first members of a cluster if --initial-cluster is not given.
#
# As in etcd, only a first start asks anybody.  The file "initial-cluster" keeps the last list, found or
# given.  Without it, a server that was stopped before it was part of its cluster would found its own.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Discovery.pm

package PgQuorum::Discovery;

use strict;
use warnings;
use PgQuorum::Common;
use PgQuorum::Etcd::Checks;
use PgQuorum::Etcd::FirstMembers;
use PgQuorum::Launcher::Log;

# Items of --initial-cluster.  Most starts need neither module, and their libraries are slow to load.
sub members
{
	my ($options) = @_;
	if ($options->{'discovery-srv'})
	{
		require PgQuorum::Discovery::Srv;
		return PgQuorum::Discovery::Srv::members($options);
	}
	require PgQuorum::Discovery::Service;
	return PgQuorum::Discovery::Service::members($options);
}

# What is found counts as if it had been given.
sub discover
{
	my ($options) = @_;
	$options->{'initial-cluster'} = join(',', members($options));
	PgQuorum::Etcd::FirstMembers::complete($options, 0);
	fail("the discovered members cannot be used: $_->[0]", $_->[1])
	  for $options->{initial_cluster_problem} // ();
	PgQuorum::Launcher::Log::line(info => "discovered the members $options->{'initial-cluster'}");
	return PgQuorum::Etcd::Checks::check_initial_cluster($options);
}

# A copy of the options, with what is found now, or was known at an earlier start.
sub completed
{
	my ($given, $instance, $is_first, $has_etcd_files) = @_;
	my $options = {%$given};
	my $file = $instance->file('initial-cluster');
	my $asks = !$options->{has_initial_cluster}
	  && ($options->{'discovery-srv'} || @{ $options->{'discovery-endpoints'} });
	remove_file($file) if -e $file && ($is_first || $options->{'force-new-cluster'});
	$options->{'initial-cluster-token'} = $options->{'discovery-token'}
	  if $asks && $options->{'discovery-token'} ne '';
	discover($options) if $asks && $is_first && !$has_etcd_files;

	my $kept = -e $file ? read_file($file) : '';
	if ($options->{has_initial_cluster})
	{
		my $text = join("\n",
			@$options{qw(name initial-cluster initial-cluster-state initial-cluster-token)});
		write_file($file, $text, oct(644)) if $text ne $kept;
	}
	elsif (my ($name, $list, @state_and_token) = split(/\n/, $kept, 4))
	{
		$options->{'initial-cluster'} = $list =~ s/(?:\A|,)\K\Q$name\E=/$options->{name}=/gr;
		@$options{qw(initial-cluster-state initial-cluster-token)} = @state_and_token if !$asks;
	}
	return $options;
}

1;

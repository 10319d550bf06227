# PgQuorum::Discovery - finds the first members of a cluster if --initial-cluster is not given.
#
# etcd has two ways for that: the SRV records of a domain (Discovery/Srv.pm), and another cluster
# that acts as a discovery service (Discovery/Service.pm).  As in etcd, only a first start asks
# anybody.
#
# The file "initial-cluster" of the instance keeps the last list, found or given.  Without it, a
# server that was stopped before it was part of its cluster would found its own.  Its four lines are
# the values of --name, --initial-cluster, --initial-cluster-state and --initial-cluster-token.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Discovery.pm

package PgQuorum::Discovery;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Checks;
use PgQuorum::Etcd::FirstMembers;
use PgQuorum::Launcher::Log;

# Returns a copy of the options of Etcd/Options.pm, in which "initial-cluster" has the members that
# are given, are discovered now, or were known at an earlier start.  Calls fail() if discovery
# fails, and can wait without a limit for the other members.
sub with_initial_cluster
{
	my ($given_options, $instance, $is_first_start, $has_etcd_database) = @_;
	my $options = {%$given_options};
	my $file = $instance->file('initial-cluster');
	remove_file($file) if -e $file && ($is_first_start || $options->{'force-new-cluster'});

	my $has_discovery_flag = $options->{'discovery-srv'} || @{ $options->{'discovery-endpoints'} };
	my $uses_discovery = $has_discovery_flag && !$options->{has_initial_cluster};
	if ($uses_discovery)
	{
		$options->{'initial-cluster-token'} = $options->{'discovery-token'}
		  if $options->{'discovery-token'} ne '';
		discover($options) if $is_first_start && !$has_etcd_database;
	}

	my $stored = -e $file ? read_file($file) : '';
	if ($options->{has_initial_cluster})
	{
		my $text = join("\n",
			@$options{qw(name initial-cluster initial-cluster-state initial-cluster-token)});
		write_file($file, $text, oct(644)) if $text ne $stored;
	}
	elsif ($stored ne '')
	{
		my ($former_name, $members, $state, $token) = split(/\n/, $stored, 4);

		# --name may have changed since.
		$members =~ s/(?:\A|,)\K\Q$former_name\E=/$options->{name}=/g;
		$options->{'initial-cluster'} = $members;
		if (!$uses_discovery)
		{
			$options->{'initial-cluster-state'} = $state;
			$options->{'initial-cluster-token'} = $token;
		}
	}
	return $options;
}

# Find the members, and put them into the options as if --initial-cluster had given them.
sub discover
{
	my ($options) = @_;
	$options->{'initial-cluster'} = join(',', find_members($options));
	PgQuorum::Etcd::FirstMembers::normalize($options, 0);
	if ($options->{initial_cluster_problem})
	{
		my ($message, $hint) = @{ $options->{initial_cluster_problem} };
		fail("the discovered members cannot be used: $message", $hint);
	}
	PgQuorum::Launcher::Log::line(info => "discovered the members $options->{'initial-cluster'}");
	PgQuorum::Etcd::Checks::check_initial_cluster($options);
	return;
}

# The members as a list of NAME=URL.  Most starts need neither module, and their libraries are slow
# to load.
sub find_members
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

1;

# PgQuorum::Discovery - finds the first members of a cluster, in place of etcd's --initial-cluster.
#
# As in etcd, only a first start asks anybody.  The server needs the answer again if it is stopped
# before it is part of a cluster, so the file "discovered" keeps it.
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
use PgQuorum::Launcher::Log;

sub is_wanted { my ($options) = @_; return $options->{'discovery-srv'} ne '' || @{ $options->{'discovery-endpoints'} } > 0 }

# Items of --initial-cluster.  Most starts need neither module, and their libraries are slow to load.
sub members
{
	my ($options) = @_;
	if ($options->{'discovery-srv'} ne '')
	{
		require PgQuorum::Discovery::Srv;
		return PgQuorum::Discovery::Srv::members($options);
	}
	require PgQuorum::Discovery::Service;
	return PgQuorum::Discovery::Service::members($options);
}

# Put what is found now, or was found at the first start, into the options.
sub complete
{
	my ($options, $instance, $is_first) = @_;
	my $file = $instance->file('discovered');
	remove_file($file) if $is_first && -e $file;
	return if !is_wanted($options);
	if ($is_first)
	{
		my $found = join(',', members($options));
		PgQuorum::Etcd::Checks::check_initial_cluster({ %$options, 'initial-cluster' => $found });
		PgQuorum::Launcher::Log::line(info => "discovered the members $found");
		# without the own name, which can change
		write_file($file, $found =~ s/(?:\A|,)\K\Q$options->{name}\E=/=/gr, oct(644));
	}
	return if !-e $file;
	$options->{'initial-cluster'} = read_file($file) =~ s/(?:\A|,)\K=/$options->{name}=/gr;
	$options->{'initial-cluster-token'} = $options->{'discovery-token'} if $options->{'discovery-token'} ne '';
	return;
}

1;

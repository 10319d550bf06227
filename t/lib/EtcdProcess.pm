# EtcdProcess - the flags and the process of one member of etcd, or of "pg_quorum etcd".
#
#   my @flags = member_flags(name => 'n1', data_dir => $folder, client_url => $client, peer_url => $peer,
#       cluster => [ n1 => $peer ]);
#   my $process = start_process([ 'etcd', @flags ], "$folder.log");
#   stop_processes('TERM', $process);
#
# A test uses one of the clusters that are built on this.  Etcd.pm has a fixed one, as the reference
# for what we do.  In EtcdMembers.pm, members come and go.  Launched.pm runs a member on a host.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdProcess.pm

package EtcdProcess;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use IPC::Run;
use List::Util 'pairmap';

our @EXPORT_OK = qw(member_flags restore_flags start_process stop_processes);

# Returns the flags that "snapshot restore" shares with the member, as pairs of a flag and its value.
# Dies if one of these arguments is missing:
#
#   name, data_dir, peer_url
#   cluster   a list of pairs: the name and the peer URL of each member
sub restore_flags
{
	my (%member) = @_;
	my @missing = grep { !defined $member{$_} } qw(name data_dir peer_url cluster);
	croak "a member of etcd needs: @missing" if @missing;
	return (
		'--name' => $member{name},
		'--data-dir' => $member{data_dir},
		'--initial-advertise-peer-urls' => $member{peer_url},
		'--initial-cluster' => join(',', pairmap { "$a=$b" } @{ $member{cluster} }));
}

# Returns the flags that start a member, as such pairs.  It takes these further arguments:
#
#   client_url
#   listen_client_urls   if it listens on more than that
#   state                new, which is the default, or existing
sub member_flags
{
	my (%member) = @_;
	croak 'a member of etcd needs: client_url' if !defined $member{client_url};
	return (
		restore_flags(%member),
		'--listen-peer-urls' => $member{peer_url},
		'--listen-client-urls' => $member{listen_client_urls} // $member{client_url},
		'--advertise-client-urls' => $member{client_url},
		'--initial-cluster-state' => $member{state} // 'new');
}

# Start a member on this machine, with these further environment variables.  Its output is appended
# to the log file.  Returns its harness of IPC::Run at once.
sub start_process
{
	my ($command, $log_file, %variables) = @_;
	local @ENV{ keys %variables } = values %variables;
	return IPC::Run::start($command, '<', '/dev/null', '>>', $log_file, '2>&1');
}

# Send the signal to all of these processes, and then wait for their ends.
sub stop_processes
{
	my ($signal, @processes) = @_;
	$_->signal($signal) for @processes;
	$_->finish for @processes;
	return;
}

1;

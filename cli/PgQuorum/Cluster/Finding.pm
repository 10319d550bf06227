# PgQuorum::Cluster::Finding - one problem in a diagnosis, in the form of quorum.diagnose().
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Finding.pm

package PgQuorum::Cluster::Finding;

use strict;
use warnings;
use Exporter 'import';

our @EXPORT_OK = qw(finding restart_remedy);

# $command mends the problem if it is run on the member $run_on; both may be missing.
sub finding
{
	my ($id, $severity, $text, $command, $run_on) = @_;
	return {
		id => $id,
		severity => $severity,
		text => $text,
		command => $command,
		run_on => $run_on
	};
}

# The last two arguments of finding() for a restart.  This command cannot restart a member of
# "pg_quorum etcd", and restarts one with an old layout only by converting it.
sub restart_remedy
{
	my ($member, @options) = @_;
	return if $member->is_launched;
	my $command = $member->has_old_layout ? 'convert' : 'restart';
	return (join(' ', 'pg_quorum', $command, @options), $member->{name});
}

1;

# PgQuorum::Cluster::NoAnswer - what helps a server that runs, but cannot be asked for its diagnosis.
#
# An error at the login has no SQLSTATE in psql, so the cause is known only by the server's words.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/NoAnswer.pm

package PgQuorum::Cluster::NoAnswer;

use strict;
use warnings;
use List::Util 'first';
use PgQuorum::Cluster::Finding qw(finding restart_remedy);
use PgQuorum::Cluster::Remains;

# PostgreSQL's words for a catalog or another file of its own that is damaged or missing
my $DAMAGE = join('|',
	'invalid page in block',
	'could not read blocks? ',
	'could not open file "(?:base|global)/[^"]*": No such file',
	'could not open (?:critical system index|relation with OID)',
	'relation mapping file .* contains',
	'contains (?:unexpected zero|corrupted) page',
	'is not a valid data directory',
	'catalog is missing');

sub advise_replacement
{
	my ($member) = @_;
	my $verdict = 'Files of this member are damaged or lost, so a restart does not help.';
	return "$verdict " . PgQuorum::Cluster::Remains::way_out($member->{name})
	  if !$member->is_launched;
	return
		"$verdict Remove it with \"etcdctl member remove\", "
	  . 'and add a new member with an empty data directory. '
	  . 'If no other member is left, keep its files, and restore a backup.';
}

# The step for an error that a restart would not end, or nothing
sub advise
{
	my ($member, $error) = @_;
	return advise_replacement($member) if $error =~ /$DAMAGE/;
	return 'Enlarge the volume, or remove other files from it.'
	  if $error =~ /No space left on device|Disk quota exceeded/;    # no error of SQL: of a login
	return "Let pg_hba.conf accept the superuser's local login again, and reload the server."
	  if $error =~ /pg_hba\.conf|authentication failed/;             # no error of SQL: of a login
	return 'Ask again in a moment. The server log shows the progress.'
	  if $error =~ /system is (?:starting up|in recovery|shutting)/;    # no error of SQL: likewise
	return;
}

# The finding for psql's output.  Warnings can come before the error.
sub explain
{
	my ($member, $output) = @_;
	my @lines = split(/\n/, "$output");
	my $error = (first { /\b(?:ERROR|FATAL|PANIC): / } @lines) // $lines[0] // '';
	$error =~ s/\Apsql:\S* +//;

	my $step = advise($member, $error);
	return finding('no-answer', 'critical', "$error. $step") if defined $step;

	# A server that does not answer cannot tell "restart" whether the others go on.
	my $text = "$error. If that lasts, read the server's log, and restart the member "
	  . 'when the others work.';
	return finding('no-answer', 'critical', $text, restart_remedy($member, '--force'));
}

1;

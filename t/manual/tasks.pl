# The tasks of an operator print what the manual shows, apart from numbers, secrets and blanks.
# A line "..." in the manual stands for any output.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/manual/tasks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Manual qw(text_of section transcript);
use Test::More;

my $bed = Hosts->new;
my @hosts = map { $bed->add("n$_") } 1 .. 4;
my $token = '';

# The output without what differs between runs
sub comparable
{
	my ($output) = @_;
	$output =~ s/\b[0-9a-f]{16}\b|\d+(?:\.\d+)*/0/g;
	return $output =~ s/\s+//gr;
}

# Type the commands under a heading.  Those without a machine in their prompt run on n1.
sub follow
{
	my ($page, $heading) = @_;
	for my $command (transcript(section(text_of($page), $heading)))
	{
		my $line = $command->{line} =~ s/\b10\.0\.1\.1([0-3])\b/$hosts[$1]->address/ger;
		$line .= ' --yes' if $line =~ /\b(?:destroy|replace|recover|history)\b/;
		$line .= ' --bin ' . Hosts::Member::bin() if $line =~ /\b(?:create|join)\b/;
		my $host = $hosts[ ($command->{role} || 1) - 1 ];
		my $output = $host->must("cd /srv && $line 2>&1", stdin => $token);
		($token) = $output =~ /(\S+)\s*\z/ if $line =~ /\b(?:create|token)\b/;
		$token = $1 if $output =~ /this token:\n(.*)/;
		note("$command->{line}\n$output");
		next if $command->{output} eq '';

		my $shown =
		  join('.*', map { quotemeta(comparable($_)) } split(/\.\.\./, $command->{output}, -1));
		ok(comparable($output) =~ /\A$shown\z/, "as printed: $command->{line}") or diag($output);
	}
	return;
}

follow('docs/operate/cluster.md', 'Create a cluster');
$hosts[0]->pg_quorum(qw(psql -c), "SELECT quorum.put('app/color', 'green')");
follow('docs/operate/cluster.md', $_)
  for 'Add a member', 'Remove a member', 'Transfer leadership', 'Restart a member';
follow('docs/operate/space.md', 'Choose how much to keep');
follow('docs/operate/backup.md', $_) for 'Backup and restore', 'Return to an earlier copy';
follow('docs/operate/security.md', 'Replace the authority');

$hosts[2]->pg_quorum(qw(stop --yes));
follow('docs/operate/cluster.md', 'Replace a member');

$hosts[0]->pg_quorum(qw(stop --yes));
follow('docs/operate/recovery.md', 'Recover from the loss of a majority');

$hosts[1]->power_cut;
$hosts[0]->pg_quorum(qw(destroy --yes));
follow('docs/operate/backup.md', 'Restore into a new cluster');

done_testing();

# The tasks of an operator print what the manual shows, apart from numbers, dates, secrets and blanks.
# A line "..." in the manual stands for any output.
#
# Tier: all
# Needs: hosts, etcd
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
use Launched;
use Manual qw(text_of section transcript fits shows);
use Test::More;

my $bed = Hosts->new;
my @hosts = map { $bed->add("n$_") } 1 .. 4;
my $token = '';
my %output_of;    # by the line in the manual

# Type the commands under a heading.  Those without a machine in their prompt run on n1.
sub follow
{
	my ($page, $heading) = @_;

	# Leave out the examples in SQL.
	my $text = section(text_of($page), $heading) =~ s/^ {4}(?:SELECT|.* psql --data) .*\n//mgr;
	for my $command (transcript($text))
	{
		my $line = $command->{line} =~ s/\b10\.0\.1\.1([0-3])\b/$hosts[$1]->address/ger;
		$line =~ s/\b10\.0\.1\.15\b/$hosts[2]->address/e;
		$line .= ' --yes'
		  if $line =~ /\b(?:destroy|replace|recover|history|rejoin|revoke|drop|auth on)\b/;
		$line .= ' --bin ' . Hosts::Member::bin() if $line =~ /\b(?:create|join)\b/;
		$line = 'PG_QUORUM_BIN=' . Hosts::Member::bin() . " $line" if $line =~ /^pg_quorum etcd /;
		my $host = $hosts[ ($command->{role} || 1) - 1 ];
		my $output = $host->must("cd /srv && $line 2>&1", stdin => $token);
		($token) = $output =~ /(\S+)\s*\z/ if $line =~ /\b(?:create|token)\b/;
		$token = $1 if $output =~ /this token:\n(.*)/;
		note("$command->{line}\n$output");
		$output_of{ $command->{line} } = $output;
		next if $command->{output} eq '';
		ok(fits($output, $command->{output}), "as printed: $command->{line}") or diag($output);
	}
	return;
}

$hosts[0]->must('mkdir -p /etc/etcd');
$hosts[0]->write_file('/etc/etcd/etcd.yaml', "name: infra1\ndata-dir: /srv/etcd\n");
my $etcd = Launched->start($hosts[0], [qw(--config-file /etc/etcd/etcd.yaml)], command => ['etcd']);
$etcd->await_ready;
$bed->wait_until('the cluster version of etcd',
	sub { $hosts[0]->must('curl -s http://127.0.0.1:2379/version') =~ /"etcdcluster":"\d/ });
$etcd->insist(qw(put app/color), $_) for qw(red green);
$etcd->insist('defrag');    # writes all of that into the database file
follow('docs/etcd/replace.md', 'Check first');
$etcd->stop;

follow('docs/operate/cluster.md', 'Create a cluster');
$hosts[0]->pg_quorum(qw(psql -c), "SELECT quorum.put('app/color', 'green')");
follow('docs/operate/cluster.md', $_)
  for 'Add a member', 'Remove a member', 'Transfer leadership', 'Restart a member';
follow('docs/operate/space.md', 'Choose how much to keep');
follow('docs/operate/backup.md', $_) for 'Backup and restore', 'Return to an earlier copy';
follow('docs/operate/security.md', $_) for 'Renew certificates', 'Replace the authority';

$hosts[2]->new_address;
follow('docs/operate/cluster.md', 'Move a member, or change its IP address');

$hosts[0]->pg_quorum(qw(remove n3 --yes));
$bed->wait_until(
	'n3 to learn of its removal',
	sub {
		($hosts[2]->run([ qw(pg_quorum psql -Atc), 'SELECT role FROM quorum.status' ]))[1] eq
		  'removed';
	});
$token = $hosts[0]->token;
follow('docs/operate/trouble.md', 'Rejoin');

$hosts[2]->pg_quorum(qw(stop --yes));
follow('docs/operate/cluster.md', 'Replace a member');

$hosts[0]->pg_quorum(qw(stop --yes));
follow('docs/operate/recovery.md', 'Recover from the loss of a majority');

$hosts[1]->power_cut;
$hosts[0]->pg_quorum(qw(destroy --yes));
follow('docs/operate/backup.md', 'Restore into a new cluster');

# This cluster has one member, so no command can warn of another that is behind.
$hosts[0]->must('useradd shop');
follow('docs/operate/security.md', $_)
  for 'Roles for applications', 'Lock a role after a leak', "Clients of etcd's API",
  'Set up a client', 'Client certificates', 'Enabling authentication';

# Only a soak of clients/random_patroni.pl types these drills.  Their commands have run above too.
for my $drill (
	[ 'A machine is lost', 'pg_quorum replace n3' ],
	[ 'A machine is lost', 'pg_quorum join' ],
	[ 'A machine is lost', 'pg_quorum client ' ],
	[ 'A majority is lost', 'pg_quorum recover' ],
	[ 'Restore a backup', 'pg_quorum restore --replace' ])
{
	my ($heading, $start) = @$drill;
	my ($line) = grep { /\A\Q$start/ } sort keys %output_of;
	shows('docs/operate/patroni.md', $heading, $start, $output_of{$line});
}

done_testing();

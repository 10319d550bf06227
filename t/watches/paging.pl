# A consumer that goes on after its last revision gets every event.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/paging.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('paging', members => 1)->start;
my %servers = (member => $cluster->node(1), proxy => $cluster->start_proxy);

my $start = $cluster->sql(1, 'SELECT quorum.revision()');
$cluster->sql(1,
	"INSERT INTO quorum.keys (key, value) SELECT 'a/$_/' || i, '' FROM generate_series(1, 3) AS i")
  for 1 .. 5;

# The sizes of the pages of a call, in which SINCE stands for the last revision
sub pages
{
	my ($node, $call) = @_;
	my ($since, @sizes) = ($start);
	my $query = "SELECT mod_revision FROM quorum.$call";
	while (my @rows = split /\n/, $node->safe_psql('postgres', $query =~ s/SINCE/$since/r))
	{
		push @sizes, scalar @rows;
		$since = $rows[-1];
	}
	return "@sizes";
}

for my $name (sort keys %servers)
{
	my $node = $servers{$name};
	is(pages($node, $_), '6 6 3', "$name: whole revisions from $_")
	  for "history('a/', prefix => true, since => SINCE, max_rows => 4)",
	  "changes(SINCE, 'a/', prefix => true, max_rows => 4)",
	  "wait('a/', prefix => true, since => SINCE, timeout => '0', max_rows => 4)";
	like(
		($node->psql('postgres', "SELECT quorum.wait('a/', timeout => '0')"))[2],
		qr/since must not be null/,
		"$name: wait needs a revision");
}

$servers{proxy}->stop;
$cluster->stop;
done_testing();

# history.pl - measure what the history costs, and going back in it; called by bench/history.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/history.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common 'VALUE';
use Bench::History::Revert;
use Bench::History::Times;
use Bench::Quorum;
use File::Path 'remove_tree';
use Getopt::Long;
use IO::Handle;

# Each gets a new cluster and the options, prints its table, and returns whether its goals are met.
my %ROWS = (revert => \&Bench::History::Revert::run, times => \&Bench::History::Times::run);

my %option = (
	rows => join(',', sort keys %ROWS),
	revisions => 10_000_000,
	keys => 100_000,
	'backup-mb' => 1000,
	'value-bytes' => length(VALUE),
	port => 5491);
GetOptions(\%option, qw(rows=s revisions=i keys=i backup-mb=i value-bytes=i port=i dir=s bin=s))
  or exit 2;
my @rows = split(/,/, $option{rows});
die '--rows must name some of: ', join(', ', sort keys %ROWS), "\n"
  if !@rows || grep { !$ROWS{$_} } @rows;
die "--keys must be between 1 and 100000000\n" if $option{keys} < 1 || $option{keys} > 10**8;

# The keys are loaded in requests of a hundred.
die "--value-bytes must be between 1 and 15000\n"
  if $option{'value-bytes'} < 1 || $option{'value-bytes'} > 15_000;

STDOUT->autoflush(1);
my @missed;
for my $row (@rows)
{
	my $dir = "$option{dir}/$row";
	mkdir($dir) or die "could not create $dir: $!\n";

	# The search needs many revisions, which one member makes fastest.
	my %shape = $row eq 'times' ? (members => 1, grpc_port => $option{port} + 1) : ();
	my $cluster = Bench::Quorum->new(%option{qw(port bin)}, dir => $dir, %shape);
	$cluster->start;
	print "\n## $row\n\n";
	push(@missed, $row) if !$ROWS{$row}->($cluster, { %option, dir => $dir });
	$cluster->stop;
	remove_tree($dir);
}
print "\ngoals were missed in: @missed\n" if @missed;
exit(@missed ? 1 : 0);

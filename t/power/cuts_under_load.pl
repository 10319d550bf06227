# A member loses no acknowledged write when its power fails under load.  The control: on a disk that
# ignores flushes, the same oracle finds writes lost.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/power/cuts_under_load.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use Hosts;
use Power::Ledger;
use Test::More;
use Timeout 'wait_until';

note('PGQ_FAULT_SEED=' . fault_seed());
my $dice = Dice->new(fault_seed(), 'cuts under load');
my $bed = Hosts->new(volatile_disks => 1);
my ($host) = $bed->cluster(1);
my $ledger = Power::Ledger->new($host);

# Checkpoints write pages over their old contents, which a cut then tears.
my $checkpoints = "SELECT quorum.put('busy', repeat('x', 50000)); CHECKPOINT;\n" x 5000;

for my $round (1 .. ($ENV{PGQ_SOAK} ? 30 : 2))
{
	$ledger->begin_writing;
	my $busy = $host->start([Power::Ledger::PSQL], stdin => $checkpoints);
	$busy->hear(qr/\d/);
	my $disk = $host->volatile_disk;
	$disk->fail_after_flushes($dice->one_of(0 .. 200));
	wait_until('the last flush', sub { $disk->has_failed });
	$host->power_cut;
	$host->power_on;
	is(join("\n", $ledger->problems), '', "cut $round loses nothing");
}

# The disk keeps no part of its cache, or its file system could be beyond repair.
my $earlier = $ledger->acknowledged;
$host->must([qw(sync -f /srv)]);
$host->volatile_disk->ignore_flushes;
$ledger->begin_writing(20);
$host->power_cut(percent => 0);
$host->power_on;
my @problems = $ledger->problems;
cmp_ok(scalar(grep { /is lost/ } @problems), '>=', 20, 'a disk that ignores flushes loses writes');
is( scalar(grep { /is lost/ } @problems),
	$ledger->acknowledged - $earlier,
	'namely all since it began to');
like($problems[-1], qr/is given twice/, 'and their revisions are used again');

done_testing();

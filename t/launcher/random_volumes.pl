# What file systems report of a volume that has room.  etcd never asks, and so serves on all of them.
# The check, the launcher, the command and the server must not take such a volume for a full one.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/random_volumes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../cli";
use Cwd 'abs_path';
use Dice;
use Errno qw(EIO ENOSYS EOVERFLOW);
use EtcdCheck 'start_check';
use EtcdMembers;
use FaultSeed 'fault_seed';
use PgQuorum::Base::Volume;
use PgQuorum::Launcher::Resources;
use PostgreSQL::Test::Utils;
use Test::More;

my $LARGEST = ~0 >> 1;

# The size of a block, all blocks and the free ones; all inodes and the free ones
my @BLOCKS = (
	'4194304 250000 200000',
	'1 9000000000 8000000000',
	'1000 9000000 8000000',
	'4096 0 0',
	'0 0 0',
	'0 1000 1000',
	'4096 -1 -1',
	'4096 9000000 -1',
	'4096 -1 8000000',
	'4096 1 8000000',
	"512 $LARGEST $LARGEST",
	join(' ', 1 << 24, 1 << 40, 1 << 40));
my @INODES =
  ('28556 -1', '0 0', '-1 -1', '28556 0', '-1 0', '1000 1000', '999 1000000', "$LARGEST $LARGEST");

my $dice = Dice->new(fault_seed());
my @reports = (
	EIO, ENOSYS, EOVERFLOW,
	(map { "$_ " . $dice->one_of(@INODES) } @BLOCKS),
	map { "$BLOCKS[0] $_" } @INODES);
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my $library = abs_path("$FindBin::RealBin/../../test/build/statfs.so");

my $cluster = EtcdMembers->new('etcd', 1);
my ($member) = $cluster->members;
local $ENV{LD_PRELOAD} = join(' ', $ENV{LD_PRELOAD} // (), $library);

sub lack
{
	return join('', map { $_->[0] } PgQuorum::Launcher::Resources::volume_lack($folder, 'make'));
}

for my $report (@reports)
{
	local $ENV{PGQ_STATFS} = $report;
	is(lack(), '', "$report: the launcher lacks nothing");
	cmp_ok(PgQuorum::Base::Volume::space($folder)->{free} // 'inf',
		'>', 2**31, "$report: the command has room for a copy");
}
for my $report ('4096 9000000 10 0 0', '4096 -1 10 28556 -1')
{
	local $ENV{PGQ_STATFS} = $report;
	like(lack(), qr/has 40 kB of free space/, "$report: this volume is full");
	is(PgQuorum::Base::Volume::space($folder)->{free}, 40 * 1024, "$report: also for the command");
}
is(join(' ', glob("$folder/*")), '', 'nothing is left in the folder');

# A server takes longer, so by default it gets a product that overflows, no free inode, and one more.
@reports = ("$BLOCKS[-1] 28556 -1", "$BLOCKS[0] 28556 0", $dice->one_of(@reports))
  if !$ENV{PGQ_SOAK};
for my $report (@reports)
{
	local $ENV{PGQ_STATFS} = $report;
	ok(start_check($folder, \my $output, $cluster->flags_of($member))->finish,
		"$report: the check is content");
	note($output);
}
$cluster->use_pg_quorum;
for my $report (@reports)
{
	local $ENV{PGQ_STATFS} = $report;
	$cluster->stop('TERM', $member);
	$cluster->start($member);
	$cluster->await_ready($member);
	$cluster->must('kv/put', { key => 'a', value => 1 });
	$cluster->stop('TERM', $member);
	unlike(
		$cluster->log_of($member),
		qr/too little space|almost full|suspended| line \d+/,
		"$report: the member serves, and sees no lack");
}
undef $cluster;

done_testing();

# A server that is stopped during crash recovery leaves a control file like a standby's.  It is no copy.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/stop_in_recovery.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('interrupted', members => 1)->start;
my $data = $cluster->node(1)->data_dir;

# The signal is pending when the postmaster begins.  Now and then, the recovery is faster all the same.
my $is_interrupted;
for my $round (1 .. 20)
{
	$cluster->sql(1, "SELECT quorum.put('a', '$round')");
	$cluster->stop_immediately(1);
	run_log(
		[
			$^X, '-MPOSIX', '-e',
			'sigprocmask(SIG_BLOCK, POSIX::SigSet->new(SIGINT)); kill(SIGINT, $$); exec(@ARGV)',
			'postgres', '-D', $data
		]);
	$is_interrupted = (run_command([ 'pg_controldata', $data ]))[0] =~ /shut down in recovery/;
	$cluster->start_member(1);
	is($cluster->sql(1, "SELECT quorum.get('a')"),
		$round, 'the member serves, and has its last write');
	last if $is_interrupted;
}
ok($is_interrupted, 'a recovery was interrupted');
$cluster->stop;
done_testing();

# A broken invariant of the consensus core ends the raft worker with an error, and it starts again.
#
# A debugger breaks the invariant.
#
# Tier: ci
# Needs: gdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/broken_core.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => 'needs gdb' if system('gdb --version >/dev/null 2>&1') != 0;

my $cluster = QuorumCluster->new('broken')->start;
$cluster->sql(1, "SELECT quorum.put('a', '1')");

# Poison the core of a member's raft worker; false if the debugger cannot do it.
sub poison
{
	my ($pid) = @_;
	my ($out, $err) = ('', '');
	IPC::Run::run([ 'gdb', '-p', $pid, '-batch', '-ex', 'set variable worker->raft->fault_line = 4711' ],
		'<', \undef, '>', \$out, '2>', \$err);
	note($err);
	return $err !~ /No symbol|not permitted|could not attach|incomplete type/i;
}

for my $role ('leader', $ENV{PGQ_SOAK} ? 'follower' : ())
{
	my $leader = $cluster->leader;
	my $member = $role eq 'leader' ? $leader : ($cluster->followers)[0];
	my $pid    = $cluster->worker_pid($member, 'pg_quorum raft');
  SKIP:
	{
		skip 'gdb cannot change the worker', 4 unless poison($pid);
		ok($cluster->worker_came_back($member, 'pg_quorum raft', $pid), "$role: the worker starts again");
		like(slurp_file($cluster->node($member)->logfile), qr/ERROR:  consensus invariant broken at .*:4711/,
			"$role: and has said why");
		ok($cluster->agreed, "$role: the member takes part again");
		cmp_ok($cluster->sql($member, "SELECT quorum.put('a', '$role')"), '>', 1, "$role: and takes writes");
	}
}
is($cluster->differences, '', 'all members are equal');
$cluster->stop;
done_testing();

# What the command reads of its control groups, in both versions.  The files are made up.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/control_groups.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use File::Basename 'dirname';
use Hosts;
use Test::More;

my $bed = Hosts->new;
my $host = $bed->add('n1');
$host->set_size(64);

my $SHOW = <<'SH';
mount -n --bind /run/cgroup /proc/$$/cgroup && exec perl -I "$(dirname "$(command -v pg_quorum)")" -I /usr/share/pg_quorum -MPgQuorum::Launcher::Resources -e '
	my %settings = PgQuorum::Member::Sizes::for_clients();
	printf("%d MB, %d connections, %d kills", PgQuorum::Member::Sizes::memory() / 2**20, $settings{max_connections}, PgQuorum::Launcher::Resources::memory_kills())'
SH

# For this text of /proc/self/cgroup, and these files below /sys/fs/cgroup
sub seen
{
	my ($membership, %files) = @_;
	$host->write_file('/run/cgroup', "$membership\n");
	$host->must('mount -n -t tmpfs limits /sys/fs/cgroup');
	for my $name (keys %files)
	{
		$host->must([ qw(mkdir -p), dirname("/sys/fs/cgroup/$name") ]);
		$host->write_file("/sys/fs/cgroup/$name", "$files{$name}\n");
	}
	return $host->must($SHOW);
}

sub events
{
	my ($kills) = @_;
	return "low 0\nhigh 0\nmax 71\noom 9\noom_kill $kills\noom_group_kill 1";
}

is( seen('0::/', 'memory.max' => 2**27, 'pids.max' => 'max', 'memory.events' => events(2)),
	'128 MB, 120 connections, 2 kills',
	'a container with a namespace of its own');
is( seen(
		'0::/system.slice/etcd.service',
		'system.slice/etcd.service/memory.max' => 'max',
		'system.slice/etcd.service/pids.max' => 600),
	'65536 MB, 320 connections, 0 kills',
	'a unit with a limit of processes');
is( seen(
		'0::/pod/cri:c1',
		'pod/memory.max' => 2**28,
		'pod/memory.events' => events(7),
		'pod/cri:c1/memory.max' => 2**30,
		'pod/cri:c1/memory.events' => events(3)),
	'256 MB, 120 connections, 3 kills',
	"the lower limit of a pod counts, but only the container's kills");
is( seen(
		"5:pids:/docker/c1\n4:memory:/docker/c1\n0::/docker/c1",
		'memory/memory.limit_in_bytes' => 2**29,
		'memory/memory.oom_control' => "oom_kill_disable 1\nunder_oom 0\noom_kill 4"),
	'512 MB, 120 connections, 4 kills',
	'version 1, with the group of a container at the top');
is( seen('0::/unit', 'unit/memory.max' => 2**30, 'unit/memory.high' => 2**28),
	'256 MB, 120 connections, 0 kills',
	'a unit with MemoryHigh');
is(seen('0::/'), '65536 MB, 1020 connections, 0 kills', 'no files');

done_testing();

# PgQuorum::Launcher::Resources - what a member needs of its machine, and who can grant it.
#
# Without one of these, PostgreSQL would crash or try again for ever.  A "lack" is a pair: what
# is missing, and what to change.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Resources.pm

package PgQuorum::Launcher::Resources;

use strict;
use warnings;
use List::Util qw(any sum0);
use POSIX ();
use PgQuorum::Common;
use PgQuorum::Launcher::Owners;
use PgQuorum::Sizes;
use PgQuorum::Volume;

use constant MB => PgQuorum::Sizes::MB;

use constant { LEAST_MEMORY => 64 * MB, LEAST_PROCESSES => 24 };

# Free bytes and inodes.  An instance starts with hardly any, so that its clients can delete keys.
my %ROOM = (make => [ 48 * MB, 1100 ], start => [ MB / 4, 16 ], write => [ 17 * MB, 32 ]);

# The name in /proc/self/limits and that for prlimit, the least value, and its unit
my @RLIMITS = (
	[ 'open files', 'nofile', 128, '' ],
	[ 'stack size', 'stack', 1, ' MB' ],
	[ 'file size', 'fsize', 16, ' MB' ],
	[ 'data size', 'data', 64, ' MB' ],
	[ 'address space', 'as', 400, ' MB' ]);

# Two small segments: in bytes, in pages, and their number
my %SYSTEM_V = (shmmax => 64 * 1024, shmall => 32, shmmni => 2);

my $MORE_MEMORY = 'Raise resources.limits.memory of the container, or MemoryMax of the unit.';

sub how_to_raise
{
	my ($name) = @_;
	return "Raise Limit\U$name\E of the unit, or the ulimit \"$name\" of the container runtime.";
}

sub rlimit_lack
{
	my ($title, $name, $least, $unit) = @_;
	my $scale = $unit ? MB : 1;
	my ($soft, $hard) = PgQuorum::Sizes::rlimit($title);
	return if !defined $soft || $soft >= $least * $scale;
	return [
		"the limit of $title is " . int($hard / $scale) . "$unit, but PostgreSQL needs $least$unit",
		how_to_raise($name)
	  ]
	  if defined $hard && $hard < $least * $scale;
	run(undef, undef, 'prlimit', "--pid=$$", "--$name=" . ($hard // 'unlimited') . ':');
	return;
}

sub file_size_lack
{
	my ($folder) = @_;
	my ($limit) = PgQuorum::Sizes::rlimit('file size');
	return
	  if !defined $limit
	  || !any { (-s $_ || 0) > $limit - MB } PgQuorum::Launcher::Owners::tree("$folder/data/base");
	return [ 'the store has reached the limit of file size', how_to_raise('fsize') ];
}

sub memory_lack
{
	my $memory = PgQuorum::Sizes::memory_limit();
	return if !$memory || $memory >= LEAST_MEMORY;
	return [
		sprintf(
			'the limit of memory is %d MB, but PostgreSQL needs %d MB',
			$memory / MB,
			LEAST_MEMORY / MB),
		$MORE_MEMORY
	];
}

sub system_v_lack
{
	my ($name) = @_;
	my $path = "/proc/sys/kernel/$name";
	return if !-r $path || read_file($path) >= $SYSTEM_V{$name};
	return [
		"kernel.$name allows too little shared memory of System V",
		"Raise it to $SYSTEM_V{$name} at least, in securityContext.sysctls of the pod or with sysctl."
	];
}

# A container cannot see the limit of its pod, so this tries.  A process counts until it is reaped.
sub process_lack
{
	my @pids;
	while (@pids < LEAST_PROCESSES - 1)
	{
		push(@pids, (fork() // last) || POSIX::_exit(0));
	}
	waitpid($_, 0) for @pids;    # unchecked: they have done nothing

	# root is exempt from this one, but its server is not
	my ($possible) = grep { defined && $_ < LEAST_PROCESSES } 1 + @pids,
	  (PgQuorum::Sizes::rlimit('processes'))[0];
	return if !defined $possible;
	return [
		"the limit of processes leaves $possible, but PostgreSQL needs " . LEAST_PROCESSES,
		'Raise podPidsLimit of the kubelet, --pids-limit of the container, or TasksMax and LimitNPROC of the unit.'
	];
}

sub volume_lack
{
	my ($folder, $purpose) = @_;
	my $volume = "the volume of \"$folder\"";
	return [
		"$volume is read-only",
		'Put --data-dir on a volume that is in volumeMounts without readOnly, or in ReadWritePaths of the unit.  If it is, look for errors of the disk.'
	  ]
	  if !POSIX::access($folder, POSIX::W_OK) && $!{EROFS};
	my ($bytes, $files) = @{ $ROOM{$purpose} };
	my $hint =
	  'Remove other files, or raise resources.requests.storage of its claim, or sizeLimit of an emptyDir.';
	my $free = PgQuorum::Volume::space($folder)->{free};
	return [
		sprintf(
			'%s has %d kB of free space, but PostgreSQL needs %d kB',
			$volume,
			$free / 1024,
			$bytes / 1024),
		$hint
	  ]
	  if defined $free && $free < $bytes;
	my $free_inodes = PgQuorum::Volume::scarce_inodes($folder, $files);
	return
	  defined $free_inodes
	  ? [ "$volume has $free_inodes free inodes, but PostgreSQL needs $files", $hint ]
	  : ();
}

# How many processes of this control group the kernel has killed for lack of memory
sub memory_kills
{
	my ($file) = PgQuorum::Sizes::group_files(qw(memory.events memory/memory.oom_control))
	  or return 0;
	return sum0(read_file($file) =~ /^oom_kill (\d+)/m);
}

my $kills = 0;

# End if a limit is too low.  A soft one is raised, as etcd does for open files.
sub check_limits
{
	fail(@$_) for process_lack();
	my @lacks = (
		(map { rlimit_lack(@$_) } @RLIMITS),
		memory_lack(), map { system_v_lack($_) } sort keys %SYSTEM_V);
	fail(@$_) for @lacks;
	$kills = memory_kills();
	return;
}

# End if there is no room to "make" an instance, or to "start" one.
sub check_volume
{
	my ($folder, $purpose) = @_;
	fail(@$_) for volume_lack($folder, $purpose);
	return;
}

# After each failure of the server: the sentences about what it may have lacked, or undef
sub hint
{
	my ($folder) = @_;
	my $before = $kills;
	$kills = memory_kills();
	my $lack =
	  $kills > $before
	  ? [ 'the kernel has killed a process for lack of memory', $MORE_MEMORY ]
	  : process_lack() // volume_lack($folder, 'write') // file_size_lack($folder);
	return $lack && "\u$lack->[0].  $lack->[1]";
}

1;

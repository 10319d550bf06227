# PgQuorum::Launcher::Resources - what a member needs of its machine, and who can grant it.
#
# With too little memory, too few processes or a full volume, PostgreSQL would crash or try again
# for ever.  So the launcher looks before the start, and again after each failure of the server.
#
# A "lack" is an array of a message that says what is missing, and a hint that says what to change.
# Each function *_lack() returns one, or nothing if there is enough.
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
use PgQuorum::Base::Common;
use PgQuorum::Base::Volume;
use PgQuorum::Launcher::Owners;
use PgQuorum::Member::Sizes;

use constant MB => PgQuorum::Member::Sizes::MB;
use constant LEAST_MEMORY => 64 * MB;
use constant LEAST_PROCESSES => 24;

# The free bytes and inodes that it takes to make an instance, to start one, and to go on writing.
# An instance starts with hardly any, so that its clients can delete keys.
my %ROOM_FOR = (
	make => { bytes => 48 * MB, inodes => 1100 },
	start => { bytes => MB / 4, inodes => 16 },
	write => { bytes => 17 * MB, inodes => 32 });

# The limits of a process: the title in /proc/self/limits, the name for prlimit, and the least value
my @RLIMITS = (
	{ title => 'open files', name => 'nofile', least => 128 },
	{ title => 'stack size', name => 'stack', least => 1, is_in_mb => 1 },
	{ title => 'file size', name => 'fsize', least => 16, is_in_mb => 1 },
	{ title => 'data size', name => 'data', least => 64, is_in_mb => 1 },
	{ title => 'address space', name => 'as', least => 400, is_in_mb => 1 });

# The server needs two small segments of System V's shared memory: in bytes, in pages, and their
# number
my %LEAST_SYSCTL = (shmmax => 64 * 1024, shmall => 32, shmmni => 2);

my $MEMORY_HINT = 'Raise resources.limits.memory of the container, or MemoryMax of the unit.';

# The result of memory_kills() at the last look
my $known_memory_kills = 0;

# Call fail() if a limit of this process or its container is too low.  A soft limit is raised
# instead, as etcd does for open files.
sub check_limits
{
	# This comes first, because raising a limit takes a process.
	my $process_lack = process_lack();
	fail(@$process_lack) if $process_lack;

	my @lacks;
	for my $rlimit (@RLIMITS)
	{
		push @lacks, rlimit_lack($rlimit);
	}
	push @lacks, memory_lack();
	for my $name (sort keys %LEAST_SYSCTL)
	{
		push @lacks, shared_memory_lack($name);
	}
	fail(@{ $lacks[0] }) if @lacks;
	$known_memory_kills = memory_kills();
	return;
}

# Call fail() if the volume of a folder has no room for this purpose, "make" or "start".
sub check_volume
{
	my ($folder, $purpose) = @_;
	my $lack = volume_lack($folder, $purpose);
	fail(@$lack) if $lack;
	return;
}

# Call this after each failure of the server in the instance's $folder.  Returns sentences about
# what it may have lacked; undef in scalar context if nothing is missing.
sub failure_hint
{
	my ($folder) = @_;
	my $lack = memory_kill_lack() // process_lack() // volume_lack($folder, 'write')
	  // file_size_lack($folder);
	return if !$lack;
	my ($message, $hint) = @$lack;
	return ucfirst($message) . ".  $hint";
}

sub rlimit_hint
{
	my ($name) = @_;
	return
		'Raise Limit'
	  . uc($name)
	  . " of the unit, or the ulimit \"$name\" of the container runtime.";
}

# For an element of @RLIMITS.  If only the soft limit is too low, this raises it to the hard one.
sub rlimit_lack
{
	my ($rlimit) = @_;
	my ($scale, $unit) = $rlimit->{is_in_mb} ? (MB, ' MB') : (1, '');
	my $least = $rlimit->{least} * $scale;

	# undef means that there is no limit
	my ($soft, $hard) = PgQuorum::Member::Sizes::rlimit($rlimit->{title});
	return if !defined $soft || $soft >= $least;
	if (defined $hard && $hard < $least)
	{
		my $present = int($hard / $scale);
		my $message =
		  "the limit of $rlimit->{title} is $present$unit, but PostgreSQL needs $rlimit->{least}$unit";
		return [ $message, rlimit_hint($rlimit->{name}) ];
	}
	my $new_soft = $hard // 'unlimited';
	run(undef, undef, 'prlimit', "--pid=$$", "--$rlimit->{name}=$new_soft:");
	return;
}

sub file_size_lack
{
	my ($folder) = @_;
	my ($limit) = PgQuorum::Member::Sizes::rlimit('file size');
	return if !defined $limit;
	my @table_files = PgQuorum::Launcher::Owners::tree("$folder/data/base");
	my $is_near_limit = any { (-s $_ || 0) > $limit - MB } @table_files;
	return if !$is_near_limit;
	return [ 'the store has reached the limit of file size', rlimit_hint('fsize') ];
}

sub memory_lack
{
	my $limit = PgQuorum::Member::Sizes::memory_limit();
	return if !$limit || $limit >= LEAST_MEMORY;
	my $message = sprintf(
		'the limit of memory is %d MB, but PostgreSQL needs %d MB',
		$limit / MB,
		LEAST_MEMORY / MB);
	return [ $message, $MEMORY_HINT ];
}

# How many processes of this control group the kernel has killed for lack of memory; 0 if that is
# unknown
sub memory_kills
{
	my ($file) = PgQuorum::Member::Sizes::cgroup_files(qw(memory.events memory/memory.oom_control));
	return 0 if !defined $file;
	return sum0(read_file($file) =~ /^oom_kill (\d+)/m);
}

# Each kill is reported once.
sub memory_kill_lack
{
	my $earlier_kills = $known_memory_kills;
	$known_memory_kills = memory_kills();
	return if $known_memory_kills <= $earlier_kills;
	return [ 'the kernel has killed a process for lack of memory', $MEMORY_HINT ];
}

# For a key of %LEAST_SYSCTL
sub shared_memory_lack
{
	my ($name) = @_;
	my $path = "/proc/sys/kernel/$name";
	my $least = $LEAST_SYSCTL{$name};
	return if !-r $path || read_file($path) >= $least;
	return [
		"kernel.$name allows too little shared memory of System V",
		"Raise it to $least at least, in securityContext.sysctls of the pod or with sysctl."
	];
}

# How many processes can exist at once, with this one, up to LEAST_PROCESSES.  A container cannot
# see the limit of its pod, so this tries.  A child that has ended counts until it is reaped.
sub count_possible_processes
{
	my @pids;
	while (1 + @pids < LEAST_PROCESSES)
	{
		my $pid = fork();
		last if !defined $pid;
		POSIX::_exit(0) if $pid == 0;
		push @pids, $pid;
	}

	# One that a signal has stopped would never end.
	kill('KILL', @pids);
	for my $pid (@pids)
	{
		waitpid($pid, 0);    # unchecked: it has done nothing
	}
	return 1 + @pids;
}

sub process_lack
{
	my $possible = count_possible_processes();
	if ($possible >= LEAST_PROCESSES)
	{
		# Root is exempt from this limit, but its server is not.
		my ($limit) = PgQuorum::Member::Sizes::rlimit('processes');
		return if !defined $limit || $limit >= LEAST_PROCESSES;
		$possible = $limit;
	}
	return [
		"the limit of processes leaves $possible, but PostgreSQL needs " . LEAST_PROCESSES,
		'Raise podPidsLimit of the kubelet, --pids-limit of the container, or TasksMax and LimitNPROC of the unit.'
	];
}

# The lack of the volume of a folder for a purpose of %ROOM_FOR, or nothing.  What the file system
# does not tell counts as enough.
sub volume_lack
{
	my ($folder, $purpose) = @_;
	my $volume = "the volume of \"$folder\"";
	if (!POSIX::access($folder, POSIX::W_OK) && $!{EROFS})
	{
		my $hint = 'Put --data-dir on a volume that is in volumeMounts without readOnly, '
		  . 'or in ReadWritePaths of the unit.  If it is, look for errors of the disk.';
		return [ "$volume is read-only", $hint ];
	}

	my $needed = $ROOM_FOR{$purpose};
	my $hint =
	  'Remove other files, or raise resources.requests.storage of its claim, or sizeLimit of an emptyDir.';
	my $free_bytes = PgQuorum::Base::Volume::space($folder)->{free};
	if (defined $free_bytes && $free_bytes < $needed->{bytes})
	{
		my $message = sprintf(
			'%s has %d kB of free space, but PostgreSQL needs %d kB',
			$volume,
			$free_bytes / 1024,
			$needed->{bytes} / 1024);
		return [ $message, $hint ];
	}

	my $free_inodes = PgQuorum::Base::Volume::scarce_inodes($folder, $needed->{inodes});
	return if !defined $free_inodes;
	return [ "$volume has $free_inodes free inodes, but PostgreSQL needs $needed->{inodes}",
		$hint ];
}

1;

# PgQuorum::Base::Lock - locks with which commands that change the same thing take turns.
#
# A lock is flock() on a file that only its owner can open, since whoever can open it can hold it.
# It ends with the command, however that ends, and no program inherits it.  The holder removes the
# file when it exits.
#
# A $holder here is what messages call the other party, such as "another backup".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Lock.pm

package PgQuorum::Base::Lock;

use strict;
use warnings;
use Fcntl qw(:DEFAULT :flock);
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

# How many seconds a command waits for another.  That one may be waiting for its turn to restart.
our $PATIENCE = 360;

# After so many seconds, it says that it waits.
use constant SILENT_SECONDS => 1;

# Places in the result of stat()
use constant { STAT_INODE => 1, STAT_OWNER => 4 };

# The locks of take(): "path", "handle", "lasts", and the "pid" of the process that has taken it
my @held_locks;

sub remove_own_lock_files
{
	for my $lock (@held_locks)
	{
		# A forked child leaves its parent's locks alone.
		next if $lock->{pid} != $$;
		next if $lock->{lasts} && -e $lock->{lasts};
		unlink($lock->{path});    # unchecked: the file does no harm
	}
	return;
}

END { remove_own_lock_files() }

# The text of a file below /proc; empty if its process has ended, or is hidden
sub read_proc_file
{
	my ($name) = @_;
	open(my $in, '<', "/proc/$name") or return '';    ## no critic (RequireBriefOpen)
	return read_all($in) // '';
}

# The command line of a process for a message, without Perl and the folder of its script
sub command_line_of
{
	my ($pid) = @_;
	my $line = read_proc_file("$pid/cmdline");
	$line =~ s{\A[^\0]*perl\0(?:[^\0]*/)?}{};

	# Zero bytes end the arguments.  Other bytes that cannot be printed become spaces too.
	$line =~ s/[^!-~]+/ /g;
	$line =~ s/ \z//;
	return $line;
}

# The process that has locked an open file, as " (process 123 at pts/0: pg_quorum stop)".  This has
# as much as Linux tells, and may be empty.
sub describe_holder
{
	my ($handle) = @_;
	my $inode = (stat($handle))[STAT_INODE];

	# A line is such as "1: FLOCK  ADVISORY  WRITE 123 08:01:4711 0 EOF", with the inode 4711.
	my ($pid) = read_proc_file('locks') =~ /^\d+:\s+FLOCK\D+([1-9]\d*)\s\w+:\w+:$inode\s/m;
	return '' if !$pid;

	my $command_line = command_line_of($pid);
	my $input = readlink("/proc/$pid/fd/0") // '';
	my ($terminal) = $input =~ m{\A/dev/((?:pts/|tty)\w+)\z};
	my $description = "process $pid";
	$description .= " at $terminal" if $terminal;
	$description .= ": $command_line" if $command_line;
	return " ($description)";
}

# Lock an open file, or end the command if another keeps it for too long.  Returns false if its
# file system has no such locks.
sub acquire
{
	my ($handle, $holder) = @_;
	my $is_locked;
	my $is_decided = sub {
		$is_locked = flock($handle, LOCK_EX | LOCK_NB);
		return $is_locked || !$!{EWOULDBLOCK};
	};
	return $is_locked if wait_for(SILENT_SECONDS, $is_decided);
	relay("Waiting for $holder" . describe_holder($handle) . ".\n");
	return $is_locked if wait_for($PATIENCE, $is_decided);
	return fail(
		"gave up after $PATIENCE seconds of waiting for $holder" . describe_holder($handle),
		'It may be asking a question. Let it finish or end it, and repeat this command.');
}

# Lock a folder itself against others that write into it.  The lock lasts as long as the result.
# Ends the command if the folder cannot be opened, or the wait is too long.
sub on_folder
{
	my ($folder) = @_;
	sysopen(my $handle, $folder, O_RDONLY | O_DIRECTORY)
	  or fail("could not open folder \"$folder\": $!");
	acquire($handle, "another writer in \"$folder\"");
	return $handle;
}

# Open the file of a lock, or make it for the user id $owner.  Returns nothing if neither is
# possible, or if it belongs to a stranger, who could hold it for ever.
sub open_lock_file
{
	my ($path, $owner) = @_;
	my $handle;
	while (!sysopen($handle, $path, O_RDWR | O_CREAT | O_EXCL, oct(600)))
	{
		return if !$!{EEXIST};
		if (sysopen($handle, $path, O_RDWR | O_NOFOLLOW | O_NONBLOCK))
		{
			my $actual_owner = (stat($handle))[STAT_OWNER];
			return if $actual_owner != $owner && $actual_owner != $>;
			return $handle;
		}

		# Try again only if its holder has just removed it.
		return if !$!{ENOENT};
	}
	chown($owner, -1, $handle);    # unchecked: it works for this user all the same
	return $handle;
}

sub is_still_at
{
	my ($handle, $path) = @_;
	my $open_inode = (stat($handle))[STAT_INODE];
	my $named_inode = (lstat($path))[STAT_INODE];
	return defined $named_inode && $named_inode == $open_inode;
}

# Wait for the lock at a path, and hold it until this process ends.  Ends the command if the wait
# is too long.  If the file cannot be made or locked, the command goes on without the lock: one
# must be able to stop a member whose disk is full.
#
#   user    the name of a user who may take the lock too, if this one is root
#   lasts   a path.  While that exists, the lock's file is not removed, since that user could not
#           make it again.
sub take
{
	my ($path, $holder, %how) = @_;
	my $owner = $>;
	if ($> == 0 && defined $how{user})
	{
		my ($uid) = PgQuorum::Base::Common::ids_of($how{user});
		$owner = $uid if defined $uid;
	}

	while (1)
	{
		my $handle = open_lock_file($path, $owner);
		return if !$handle;
		return if !acquire($handle, $holder);

		# The last holder may have removed the file while this process waited.
		next if !is_still_at($handle, $path);
		push(@held_locks, { path => $path, handle => $handle, lasts => $how{lasts}, pid => $$ });
		last;
	}
	return;
}

1;

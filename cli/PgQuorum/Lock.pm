# PgQuorum::Lock - commands that change the same thing take turns.
#
# A lock is a file that only its owner can open, since whoever can open it can hold it.  It ends
# with the command, however that ends, and no program inherits it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Lock.pm

package PgQuorum::Lock;

use strict;
use warnings;
use Fcntl qw(:DEFAULT :flock);
use PgQuorum::Common;
use PgQuorum::Files;

# How long a command waits for another, in seconds.  That one may be waiting for its turn to restart.
our $PATIENCE = 360;

my @held;

END
{
	unlink(map { $_->{path} } grep { $_->{pid} == $$ && !($_->{lasts} && -e $_->{lasts}) } @held)
	  ;    # unchecked: the file does no harm
}

# Empty if the process has ended, or is hidden
sub of_proc
{
	my ($name) = @_;
	open(my $in, '<', "/proc/$name") or return '';    ## no critic (RequireBriefOpen)
	return read_all($in) // '';
}

# The process that has locked an open file, in brackets, as far as Linux tells
sub process_at
{
	my ($handle) = @_;
	my $inode = (stat($handle))[1];
	my ($pid) = of_proc('locks') =~ /^\d+:\s+FLOCK\D+([1-9]\d*)\s\w+:\w+:$inode\s/m or return '';
	my $line =
	  of_proc("$pid/cmdline") =~ s{\A[^\0]*perl\0(?:[^\0]*/)?}{}r =~ s/[^!-~]+/ /gr =~ s/ \z//r;
	my ($terminal) = (readlink("/proc/$pid/fd/0") // '') =~ m{\A/dev/((?:pts/|tty)\w+)\z};
	return " (process $pid" . ($terminal ? " at $terminal" : '') . ($line ? ": $line)" : ')');
}

# Lock an open file, or end the command.  Returns false if its file system has no such locks.
sub acquire
{
	my ($handle, $holder) = @_;
	my $is_locked;
	my $is_decided = sub { ($is_locked = flock($handle, LOCK_EX | LOCK_NB)) || !$!{EWOULDBLOCK} };
	return $is_locked if wait_for(1, $is_decided);
	relay("Waiting for $holder" . process_at($handle) . ".\n");
	wait_for($PATIENCE, $is_decided)
	  or fail(
		"gave up after $PATIENCE seconds of waiting for $holder" . process_at($handle),
		'It may be asking a question. Let it finish or end it, and repeat this command.');
	return $is_locked;
}

# Wait for others that write into a folder.  This lock lasts as long as the result.
sub on_folder
{
	my ($folder) = @_;
	sysopen(my $handle, $folder, O_RDONLY | O_DIRECTORY)
	  or fail("could not open folder \"$folder\": $!");
	acquire($handle, "another writer in \"$folder\"");
	return $handle;
}

# Wait for a lock, and hold it from now on.  If the file cannot be made, the command goes on
# without it: one must be able to stop a member whose disk is full.
#
#   user    who may take it too, if this one is root
#   lasts   it stays as long as this file does, for that user, who could not make it
sub take
{
	my ($path, $holder, %how) = @_;
	my $owner =
	  $> == 0 && defined $how{user}
	  ? (PgQuorum::Common::ids_of($how{user}))[0] // $>
	  : $>;
	my $lock;

	# its last holder may have removed it
	while (!$lock || (stat($lock))[1] != ((lstat($path))[1] // -1))
	{
		if (sysopen($lock, $path, O_RDWR | O_CREAT | O_EXCL, oct(600)))
		{
			chown($owner, -1, $lock);    # unchecked: it works for this user all the same
		}
		else
		{
			return if !$!{EEXIST};
			sysopen($lock, $path, O_RDWR | O_NOFOLLOW | O_NONBLOCK)
			  or return $!{ENOENT} ? take($path, $holder, %how) : ();
			return if !grep { $_ == (stat($lock))[4] } $owner, $>;
		}
		acquire($lock, $holder) or return;
	}
	push(@held, { %how, path => $path, handle => $lock, pid => $$ });
	return;
}

1;

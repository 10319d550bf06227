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

my @held;

END
{
	unlink(map { $_->{path} } grep { $_->{pid} == $$ && !($_->{lasts} && -e $_->{lasts}) } @held);    # unchecked: the file does no harm
}

# Wait for a lock, and hold it from now on.  If the file cannot be made, the command goes on
# without it: one must be able to stop a member whose disk is full.
#
#   user    who may take it too, if this one is root
#   lasts   it stays as long as this file does, for that user, who could not make it
sub take
{
	my ($path, $holder, %how) = @_;
	my $owner = $> == 0 && defined $how{user} ? (PgQuorum::Common::ids_of($how{user}))[0] // $> : $>;
	my ($lock, $is_told);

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
			sysopen($lock, $path, O_RDWR | O_NOFOLLOW | O_NONBLOCK) or return $!{ENOENT} ? take($path, $holder, %how) : ();
			return if !grep { $_ == (stat($lock))[4] } $owner, $>;
		}
		next if flock($lock, LOCK_EX | LOCK_NB);
		return if !$!{EWOULDBLOCK};
		relay("Waiting for $holder.\n") if !$is_told++;
		flock($lock, LOCK_EX) or fail("could not lock \"$path\": $!");
	}
	push(@held, { %how, path => $path, handle => $lock, pid => $$ });
	return;
}

1;

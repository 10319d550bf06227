# PgQuorum::Base::Ownership - who may read the files that the command writes for other programs.
#
# A certificate or a backup that replaces an earlier one must stay usable for whoever used that.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Ownership.pm

package PgQuorum::Base::Ownership;

use strict;
use warnings;
use Fcntl qw(O_NOFOLLOW O_NONBLOCK O_RDONLY S_IWOTH);
use File::Basename 'dirname';
use PgQuorum::Base::Common;

# The ids of the user that an option names, and of its group.  Ends the command if there is none.
sub ids_of
{
	my ($user) = @_;
	my (undef, undef, $uid, $gid) = getpwnam($user);
	fail("the user \"$user\" does not exist") if !defined $uid;
	fail("only root can give files to the user \"$user\"") if $> != 0 && $> != $uid;
	return ($uid, $gid);
}

# Give the open $draft the owner, the group, the mode and the ACL of the file at $path, which it is
# going to replace.  Does nothing if there is no such file.  Call this before writing: an error of
# a write can show at any close, also at that of cp.
sub inherit
{
	my ($draft, $path) = @_;
	sysopen(my $old, $path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK) or return;
	return if !-f $old;
	my ($uid, $gid) = (stat($old))[ 4, 5 ];

	# Anybody may have put a file into a folder such as /tmp, to get its successor.
	my $folder_mode = (stat(dirname($path)))[2];
	return if $uid != $> && ($folder_mode & S_IWOTH);

	if (!chown($uid, $gid, $draft))
	{
		warning("the new \"$path\" cannot have the owner and the group of the old one: $!");
		return;
	}

	# Perl has no calls for ACLs.  The owner of the folder cannot redirect these names.
	my $process = readlink('/proc/self') // $$;
	my @files = map { "/proc/$process/fd/" . fileno($_) } $old, $draft;
	my ($status, $output) = capture(undef, undef, qw(cp --attributes-only --preserve=mode), @files);
	chomp $output;
	warning("the new \"$path\" cannot have the mode of the old one: $output") if $status != 0;
	return;
}

1;

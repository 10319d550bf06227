# PgQuorum::Base::Files - reading, writing and replacing files, with every step checked.
#
# Writes are not buffered, so an error shows where it happens.  No function ends the command: each
# leaves the error in $!, and the caller decides what it means.
#
# A file is replaced by writing a "draft", NAME.new-XXXXXXXX, and renaming that.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Files.pm

package PgQuorum::Base::Files;

use strict;
use warnings;
use Exporter 'import';
use Fcntl qw(O_WRONLY O_CREAT O_EXCL);
use File::Basename qw(basename dirname);
use IO::Handle;
use IO::Select;
use POSIX ();

our @EXPORT = qw(read_all write_all replace_files);

# The most that one system call reads or writes
use constant PIECE_BYTES => 64 * 1024;

# The paths of the drafts that are not renamed yet, oldest first, by process id.  A forked child
# inherits this hash, and must leave its parent's drafts alone.
my %drafts_of_process;

# Returns the rest of an open file, or undef with the error in $!.
sub read_all
{
	my ($in) = @_;
	my $bytes = '';
	while (1)
	{
		my $count = read($in, $bytes, PIECE_BYTES, length($bytes));
		return if !defined $count;
		last if $count == 0;
	}
	return $in->error ? undef : $bytes;
}

# Write to an open file.  Returns true, or false with the error in $! if not all was written.
# While a non-blocking pipe is full, $wait is called, and returns whether to go on.
sub write_all
{
	my ($out, $bytes, $wait) = @_;
	$wait //= sub { return IO::Select->new($out)->can_write || $!{EINTR} };

	# As print() does, write a text with characters above 255 in UTF-8.
	my $is_bytes = utf8::downgrade($bytes, 1);
	utf8::encode($bytes) if !$is_bytes;

	my $written = 0;
	while ($written < length($bytes))
	{
		my $piece = substr($bytes, $written, PIECE_BYTES);

		# A closed handle has no descriptor; -1 makes that EBADF.
		my $count = POSIX::write(fileno($out) // -1, $piece, length($piece));
		if (defined $count)
		{
			$written += $count;
		}
		elsif ($!{EAGAIN})
		{
			return 0 if !$wait->();
		}
		elsif (!$!{EINTR})
		{
			return 0;
		}
	}
	return 1;
}

# Remove the drafts of this process.  $! keeps the error that has led here.
sub discard_own_drafts
{
	local $! = 0;
	my $drafts = delete $drafts_of_process{$$};
	return if !$drafts;
	unlink(@$drafts);    # unchecked: the next writer tries again
	return;
}

END { discard_own_drafts() }

# Remove the drafts for a file that killed writers have left.  A writer that still runs loses its
# draft too, and fails when it renames.
sub discard_earlier_drafts
{
	my ($path) = @_;
	my $folder = dirname($path);
	my $name = basename($path);
	opendir(my $listing, $folder) or return;
	my @draft_names = grep { /\A\Q$name\E\.new(?:-[0-9a-f]{8})?\z/ } readdir($listing);
	for my $draft_name (@draft_names)
	{
		unlink("$folder/$draft_name");    # unchecked: it only takes room
	}
	return;
}

# Write the draft for one argument of replace_files().  Returns whether that has succeeded.
sub write_draft
{
	my ($file) = @_;
	discard_earlier_drafts($file->{name});

	# With one name for all writers, one could rename the half of another's file.
	my $draft = sprintf('%s.new-%08x', $file->{name}, rand(2**32));
	my $old_mask = umask(0);
	my $is_open = sysopen(my $out, $draft, O_WRONLY | O_CREAT | O_EXCL, $file->{mode});
	umask($old_mask);
	return 0 if !$is_open;
	push(@{ $drafts_of_process{$$} }, $draft);

	my $content = $file->{content};
	my $is_written = ref $content ? $content->($out, $draft) : write_all($out, $content);
	return 0 if !$is_written;
	if (!$file->{no_sync})
	{
		$out->sync or return 0;
	}
	return close($out);
}

sub write_and_rename_drafts
{
	my (@files) = @_;
	for my $file (@files)
	{
		return 0 if !write_draft($file);
	}
	my $drafts = $drafts_of_process{$$};
	for my $file (@files)
	{
		rename($drafts->[0], $file->{name}) or return 0;
		shift(@$drafts);
	}
	return 1;
}

# Replace each file as a whole, and none before all are written.  Returns true, or false with the
# error in $!.  It follows no symbolic link in a file's place, and does not sync the folder.  Each
# argument is a hash:
#
#   name      the path
#   mode      the permissions, to which no umask applies
#   content   a string, or a function that gets the draft's handle and path, and returns true
#   no_sync   the file need not outlast a loss of power
sub replace_files
{
	my (@files) = @_;
	my $is_done = write_and_rename_drafts(@files);
	discard_own_drafts();
	return $is_done;
}

1;

# PgQuorum::Files - reading, writing and replacing files, with every step checked.
#
# Nothing is buffered, so an error shows where it happens.  The caller decides what it means.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Files.pm

package PgQuorum::Files;

use strict;
use warnings;
use Exporter 'import';
use Fcntl qw(O_WRONLY O_CREAT O_EXCL);
use File::Basename qw(basename dirname);
use IO::Handle;
use IO::Select;
use POSIX ();

our @EXPORT = qw(read_all write_all replace_files);

use constant PIECE_BYTES => 64 * 1024;

# The rest of an open file; undef and $! if it could not be read
sub read_all
{
	my ($in) = @_;
	my $bytes = '';
	1 while read($in, $bytes, PIECE_BYTES, length($bytes)) // return;
	return $in->error ? undef : $bytes;
}

# Write to an open file; false and $! if not all was written.  While a pipe is full, $wait is
# called, and returns whether to go on.
sub write_all
{
	my ($out, $bytes, $wait) = @_;
	$wait //= sub { IO::Select->new($out)->can_write || $!{EINTR} };
	utf8::downgrade($bytes, 1) or utf8::encode($bytes);
	my $done = 0;
	while ($done < length($bytes))
	{
		my $piece = substr($bytes, $done, PIECE_BYTES);
		my $count = POSIX::write(fileno($out) // -1, $piece, length($piece));
		return 0 if !defined $count && !$!{EINTR} && !($!{EAGAIN} && $wait->());
		$done += $count // 0;
	}
	return 1;
}

# The drafts that each process has begun: the new files, before they get their names
my %drafts;

sub discard_drafts
{
	local $! = 0;
	unlink(@{ delete $drafts{$$} // [] });    # unchecked: the next writer tries again
	return;
}

END { discard_drafts() }

# Remove the drafts of writers that were killed.  One that still runs fails when it renames.
sub discard_earlier_drafts
{
	my ($name) = @_;
	my ($folder, $base) = (dirname($name), basename($name));
	opendir(my $listing, $folder) or return;
	unlink(map { "$folder/$_" } grep { /\A\Q$base\E\.new(?:-[0-9a-f]{8})?\z/ } readdir($listing))
	  ;    # unchecked: they only take room
	return;
}

sub write_draft
{
	my ($file) = @_;
	discard_earlier_drafts($file->{name});

	# with one name for all writers, one could rename the half of another's file
	my $draft = sprintf('%s.new-%08x', $file->{name}, rand(2**32));
	my $mask = umask(0);
	my $is_open = sysopen(my $out, $draft, O_WRONLY | O_CREAT | O_EXCL, $file->{mode});
	umask($mask);
	return 0 if !$is_open;
	push(@{ $drafts{$$} }, $draft);
	my $content = $file->{content};
	return
		 (ref $content ? $content->($out, $draft) : write_all($out, $content))
	  && ($file->{no_sync} || $out->sync)
	  && close($out);
}

# Replace each file as a whole, and none before all are written.  Returns false and $! if that
# has failed.  It follows no symbolic link in a file's place, and does not sync the folder.
#
#   name, mode
#   content   a string, or a function that gets the draft's handle and path, and returns true
#   no_sync   it need not outlast a loss of power
sub replace_files
{
	my (@files) = @_;
	my $is_done = 1;
	$is_done &&= write_draft($_) for @files;
	$is_done &&= rename($drafts{$$}[0], $_->{name}) && shift(@{ $drafts{$$} }) for @files;
	discard_drafts();
	return !!$is_done;
}

1;

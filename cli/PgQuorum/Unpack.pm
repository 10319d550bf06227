# PgQuorum::Unpack - reading a backup that is in a pipe, compressed, or in an archive.
#
# A backup is checked before it is loaded, so it is read twice.  What cannot be read twice is
# copied to a temporary file.
#
# $name is the backup as the user has named it, and $in is an open handle of it.  Each function
# ends the command, with $name in the message, if it cannot read or write.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Unpack.pm

package PgQuorum::Unpack;

use strict;
use warnings;
use IO::File;
use List::Util qw(any first);
use POSIX qw(STDIN_FILENO isatty);
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Terminal;

# How much is read from a pipe at a time
use constant READ_BYTES => 128 * 1024;

# So much of a file's beginning tells its format.
use constant HEAD_BYTES => 512;

# The programs that compress, and how their output begins.  That of pzstd begins with a
# "skippable frame" in place of zstd's usual magic number.
my %MAGIC_OF = (
	gzip => qr/\A\x1f\x8b/,
	zstd => qr/\A(?:\x28\xb5\x2f\xfd|[\x50-\x5f]\x2a\x4d\x18)/,
	xz => qr/\A\xfd7zXZ\0/,
	bzip2 => qr/\ABZh/);

# The folder for temporary files.  /tmp is the last choice, because it is often in memory.
sub temporary_folder
{
	return $ENV{TMPDIR} if $ENV{TMPDIR};
	return -w '/var/tmp' ? '/var/tmp' : '/tmp';
}

# End the command, after a call for a temporary file has failed and set $!.
sub fail_to_store
{
	my ($name) = @_;
	my $cause = "$!";
	my $folder = temporary_folder();
	return fail(
		"could not keep \"$name\" in \"$folder\": $cause",
		'Name another folder in the variable TMPDIR.');
}

# Call $produce->($append), where $append->($bytes) adds to a new temporary file.  Returns the
# handle of that file.  It has no name, so it goes when this process ends.
sub collect
{
	my ($name, $produce) = @_;
	require File::Temp;
	my $file = eval { File::Temp::tempfile(DIR => temporary_folder()) };
	fail_to_store($name) if !$file;
	binmode($file);

	my $size = 0;
	my $append = sub {
		my ($bytes) = @_;
		write_all($file, $bytes) or fail_to_store($name);
		$size += length($bytes);
		progress('reading, megabytes', $size >> 20);
		return;
	};
	$produce->($append);
	return $file;
}

# Returns a temporary file with all that can be read from $pipe.
sub copy_pipe
{
	my ($name, $pipe) = @_;
	my $read_to_end = sub {
		my ($append) = @_;
		while (1)
		{
			my $count = read($pipe, my $bytes, READ_BYTES);
			fail("could not read \"$name\": $!") if !defined $count;
			return if $count == 0;
			$append->($bytes);
		}
	};
	return collect($name, $read_to_end);
}

# Returns the first HEAD_BYTES bytes of the file $in, or all of a shorter one.  This moves its
# position.
sub head_of
{
	my ($name, $in) = @_;
	seek($in, 0, SEEK_SET) or fail("could not read \"$name\": $!");
	my $count = read($in, my $head, HEAD_BYTES);
	fail("could not read \"$name\": $!") if !defined $count;
	return $head;
}

# Run @command with the whole file $in as its input.  Returns a temporary file with its output.
sub filter
{
	my ($name, $in, @command) = @_;
	my $program = $command[0];
	my $is_installed = any { -x "$_/$program" } split(/:/, $ENV{PATH});
	fail("\"$name\" needs the program $program, which is not installed") if !$is_installed;

	# The child rewinds the file, because Perl's fork() moves it to where its buffer was read.
	my $rewind_and_run = sub {
		sysseek(STDIN, 0, SEEK_SET) or return 0;
		return PgQuorum::Terminal::become(@command);
	};
	my $read_output = sub {
		my ($append) = @_;
		my $child = PgQuorum::Child->start($rewind_and_run, input => $in, output => $append);
		my $status = $child->finish;
		fail("\"$name\" could not be unpacked with $program", $child->error) if $status != 0;
		return;
	};
	return collect($name, $read_output);
}

# Open the file $name, or the standard input for "-".  Returns a handle of its contents that can
# seek.  They are decompressed if they were compressed.
sub contents
{
	my ($name) = @_;
	if ($name eq '-' && isatty(STDIN_FILENO))
	{
		fail('the standard input is a terminal', 'Name a file, or use a pipe.');
	}
	my $in = $name eq '-' ? IO::File->new_from_fd(\*STDIN, '<') : IO::File->new($name, O_RDONLY);
	fail("could not open \"$name\": $!") if !$in;
	binmode($in);

	# Later questions must not take their answer from the backup.
	my $is_standard_input = any { $name eq $_ } qw(- /dev/stdin /dev/fd/0);
	keep_stdin_for_data() if $is_standard_input;
	$in = copy_pipe($name, $in) if !-f $in;

	my $head = head_of($name, $in);
	my $compressor = first { $head =~ $MAGIC_OF{$_} } keys %MAGIC_OF;
	return $in if !$compressor;
	return filter($name, $in, $compressor, '-dc');
}

# Is a file with this head_of() an archive of tar?  Such a one has "ustar" at offset 257.
sub is_archive
{
	my ($head) = @_;
	return $head =~ /\A.{257}ustar/s ? 1 : 0;
}

# Extract the tar archive $in into a temporary folder.  Returns the folder as an object of
# File::Temp, which removes it when it is destroyed, and then the paths of the plain files in it.
# Symbolic links are removed.
sub extract
{
	my ($name, $in) = @_;
	require File::Find;
	require File::Temp;
	my $folder = eval { File::Temp->newdir(DIR => temporary_folder()) };
	fail_to_store($name) if !defined $folder;

	# An archive can set the mode of the folder that it is extracted in.  So it gets a subfolder,
	# and the folder itself stays private.
	mkdir("$folder/files") or fail("could not create a folder in \"$folder\": $!");
	filter($name, $in, qw(tar -x -f - --no-same-owner --no-same-permissions -C), "$folder/files");

	my @files;
	my $visit = sub {
		my $path = $_;
		if (-l $path)
		{
			remove_file($path);
		}
		elsif (-f $path)
		{
			push(@files, $path);
		}
	};
	File::Find::find({ wanted => $visit, no_chdir => 1 }, "$folder");
	return ($folder, @files);
}

1;

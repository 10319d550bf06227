# PgQuorum::Backup::Unpack - reading a backup that is in a pipe, compressed, or in an archive.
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
#   cli/PgQuorum/Backup/Unpack.pm

package PgQuorum::Backup::Unpack;

use strict;
use warnings;
use IO::File;
use List::Util 'any';
use POSIX qw(STDIN_FILENO isatty);
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

# How much is read from a pipe at a time
use constant READ_BYTES => 128 * 1024;

# An archive of tar has this word at this offset.
use constant { TAR_MAGIC => 'ustar', TAR_MAGIC_AT => 257 };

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

# Start @command with the whole file $in as its input, and $output as for Child.pm.
sub start_on
{
	my ($name, $in, $output, @command) = @_;
	sysseek($in, 0, SEEK_SET) or fail("could not read \"$name\": $!");
	return PgQuorum::Base::Child->start(\@command, input => $in, output => $output);
}

sub require_program
{
	my ($name, $program, $hint) = @_;
	return if any { -x "$_/$program" } split(/:/, $ENV{PATH});
	return fail("\"$name\" is not a plain backup, and the program $program is not installed",
		$hint);
}

# Wait for the child that runs $program.
sub finish_unpacking
{
	my ($name, $program, $child) = @_;
	fail("\"$name\" could not be unpacked with $program", $child->error) if $child->finish != 0;
	return;
}

# Returns a temporary file with the contents of $in, decompressed if they are compressed.
#
# bsdcat knows all formats, but ignores the checksum of gzip's, and etcd's own files have no digest
# that would show the damage.  So gzip comes first.  Both pass on what they do not know.
sub decompress
{
	my ($name, $in) = @_;
	require_program($name, 'bsdcat',
		'Install the package libarchive-tools or bsdcat, or decompress the backup first.');
	my $run_pipeline = sub {
		my ($append) = @_;
		my $bsdcat = PgQuorum::Base::Child->start(['bsdcat'], output => $append);
		my $gzip = start_on($name, $in, sub { $bsdcat->feed(@_) }, qw(gzip -dcf));
		finish_unpacking($name, 'gzip', $gzip);
		finish_unpacking($name, 'bsdcat', $bsdcat);
		return;
	};
	return collect($name, $run_pipeline);
}

# Open the file $name, or the standard input for "-".  Returns a handle of its contents that can
# seek.
sub open_seekable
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
	return -f $in ? $in : copy_pipe($name, $in);
}

# Is the file $in an archive of tar?
sub is_archive
{
	my ($name, $in) = @_;
	sysseek($in, TAR_MAGIC_AT, SEEK_SET) or fail("could not read \"$name\": $!");
	defined sysread($in, my $word, length(TAR_MAGIC)) or fail("could not read \"$name\": $!");
	return $word eq TAR_MAGIC;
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
	require_program($name, 'tar');
	my @tar = (qw(tar -x -f - --no-same-owner --no-same-permissions -C), "$folder/files");
	finish_unpacking($name, 'tar', start_on($name, $in, \my $output, @tar));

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

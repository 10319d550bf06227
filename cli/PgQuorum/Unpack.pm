# PgQuorum::Unpack - gets at a backup that is in a pipe, compressed, or in an archive.
#
# A backup is checked before it is loaded, so it is read twice.  What cannot be is kept in
# a temporary file.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Unpack.pm

package PgQuorum::Unpack;

use strict;
use warnings;
use IO::File;
use POSIX 'isatty';
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Terminal;

my $PIECE_BYTES = 128 * 1024;

# How their output begins; that of pzstd with a frame to skip
my %MAGIC_OF = (
	gzip => qr/\A\x1f\x8b/,
	zstd => qr/\A(?:\x28\xb5\x2f\xfd|[\x50-\x5f]\x2a\x4d\x18)/,
	xz => qr/\A\xfd7zXZ\0/,
	bzip2 => qr/\ABZh/);

# Not /tmp, which is often in memory
sub temporary_place { return $ENV{TMPDIR} || (-w '/var/tmp' ? '/var/tmp' : '/tmp') }

sub no_room
{
	my ($name) = @_;
	my $cause = "$!";
	return fail("could not keep \"$name\" in \"" . temporary_place() . "\": $cause",
		'Name another folder in the variable TMPDIR.');
}

# A temporary file with what a function passes to its argument.  It has no name, so that it
# ends with this process.
sub collect
{
	my ($name, $produce) = @_;
	require File::Temp;
	my $file = eval { File::Temp::tempfile(DIR => temporary_place()) } or no_room($name);
	binmode($file);
	my $bytes = 0;
	$produce->(
		sub {
			write_all($file, $_[0]) or no_room($name);
			progress('reading, megabytes', ($bytes += length($_[0])) >> 20);
		});
	return $file;
}

sub keep_pipe
{
	my ($name, $pipe) = @_;
	return collect(
		$name,
		sub {
			my ($add) = @_;
			my $piece;
			$add->($piece)
			  while read($pipe, $piece, $PIECE_BYTES) // fail("could not read \"$name\": $!");
		});
}

sub head_of
{
	my ($name, $in) = @_;
	my $head;
	seek($in, 0, 0) and defined read($in, $head, 512) or fail("could not read \"$name\": $!");
	return $head;
}

# Give the file to a program, and return a file with its output.
sub filter
{
	my ($name, $in, @command) = @_;
	fail("\"$name\" needs the program $command[0], which is not installed")
	  if !grep { -x "$_/$command[0]" } split(/:/, $ENV{PATH});
	return collect(
		$name,
		sub {
			my ($add) = @_;

			# in the child, because fork() moves a file to where its buffer was read
			my $child = PgQuorum::Child->start(
				sub { sysseek(STDIN, 0, 0) && PgQuorum::Terminal::become(@command) },
				input => $in,
				output => $add);
			$child->finish == 0
			  or fail("\"$name\" could not be unpacked with $command[0]", $child->error);
		});
}

# The contents of a file, or of the standard input for "-", as a handle that can seek
sub contents
{
	my ($name) = @_;
	fail('the standard input is a terminal', 'Name a file, or use a pipe.')
	  if $name eq '-' && isatty(0);
	my $in = $name eq '-' ? IO::File->new_from_fd(\*STDIN, '<') : IO::File->new($name, O_RDONLY);
	$in or fail("could not open \"$name\": $!");
	binmode($in);
	keep_stdin_for_data() if $name =~ m{\A(?:-|/dev/stdin|/dev/fd/0)\z};
	$in = keep_pipe($name, $in) if !-f $in;
	my $head = head_of($name, $in);
	my ($program) = grep { $head =~ $MAGIC_OF{$_} } keys %MAGIC_OF;
	return $program ? filter($name, $in, $program, '-dc') : $in;
}

sub is_archive { my ($head) = @_; return $head =~ /\A.{257}ustar/s }

# Extract an archive of tar.  Returns its folder, which lasts as long as that object does, and
# the plain files in it.
sub extract
{
	my ($name, $in) = @_;
	require File::Find;
	require File::Temp;
	my $folder = eval { File::Temp->newdir(DIR => temporary_place()) } // no_room($name);
	my @files;
	# an archive can set the mode of the folder that it is extracted in
	mkdir("$folder/files") or fail("could not create a folder in \"$folder\": $!");
	filter($name, $in, qw(tar -x -f - --no-same-owner --no-same-permissions -C), "$folder/files");
	File::Find::find(
		{ wanted => sub { -l $_ ? remove_file($_) : -f _ && push(@files, $_) }, no_chdir => 1 },
		"$folder");
	return ($folder, @files);
}

1;

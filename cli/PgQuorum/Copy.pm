# PgQuorum::Copy - reading and checking files with the rows of quorum.export().
#
# Such a backup is called a copy.  psql has written it, in COPY's binary, text or CSV format, or
# as the output of "psql -At".  Each row has one value of type bytea, which is called a chunk.
# src/store/copy/copy.h describes the chunks.
#
# A $file here is a hash with the "name" for messages, an open handle in "in", and its bytes in
# "size".  The functions end the command if it cannot be read, is cut short or is damaged.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Copy.pm

package PgQuorum::Copy;

use strict;
use warnings;
use Digest::SHA 'sha256';
use Fcntl 'SEEK_SET';
use PgQuorum::Common;

# COPY's binary format begins with this signature.  In place of a row's number of columns, it ends
# with this number.
use constant BINARY_SIGNATURE => "PGCOPY\n\377\r\n\0";
use constant BINARY_TRAILER => -1;

# Each chunk begins with this.
use constant CHUNK_MAGIC => "PGQC\001";

# The last chunk ends with the field "digest" of CopyTrailer in proto/copy.proto: the tag of
# field 3, the length, and the bytes of a SHA-256.
use constant DIGEST_BYTES => 32;
my $FINAL_DIGEST = qr/\x1a\x20(.{32})\z/s;

# Are these first bytes of a file those of rows that psql has written?  In the formats with lines,
# a row begins with \x, whose backslash COPY's text format doubles.
sub has_rows
{
	my ($head) = @_;
	return index($head, BINARY_SIGNATURE) == 0 || $head =~ /\A\\\\?x[0-9a-f]{10}/;
}

sub fail_incomplete
{
	my ($file) = @_;
	return fail("\"$file->{name}\" is not a complete copy: it has $file->{size} bytes");
}

sub fail_damaged
{
	my ($file, $cause) = @_;
	return fail("\"$file->{name}\" is damaged: $cause");
}

sub rewind
{
	my ($file) = @_;
	seek($file->{in}, 0, SEEK_SET) or fail("could not read \"$file->{name}\": $!");
	return;
}

sub next_bytes
{
	my ($file, $count) = @_;
	my $remaining = $file->{size} - tell($file->{in});
	fail_incomplete($file) if $count > $remaining;
	defined read($file->{in}, my $bytes, $count) or fail("could not read \"$file->{name}\": $!");
	return $bytes;
}

# The signature has been read.
sub each_binary_row
{
	my ($file, $on_row) = @_;

	# Skip the flags, and the extension of the header.
	next_bytes($file, 4);
	my $extension_bytes = unpack('N', next_bytes($file, 4));
	next_bytes($file, $extension_bytes);

	while (1)
	{
		my $columns = unpack('s>', next_bytes($file, 2));
		last if $columns == BINARY_TRAILER;
		fail_damaged($file, "a row has $columns columns") if $columns != 1;
		my $value_bytes = unpack('N', next_bytes($file, 4));
		$on_row->(next_bytes($file, $value_bytes));
	}
	return;
}

sub each_text_row
{
	my ($file, $on_row) = @_;
	while (my $line = readline($file->{in}))
	{
		my ($digits) = $line =~ /\A\\\\?x([0-9a-f]*)\r?\n?\z/;
		fail_damaged($file, 'a row is not hexadecimal') if !defined $digits;
		$on_row->(pack('H*', $digits));
	}
	return;
}

# Call a function with the bytes of each row, from the beginning of the file.
sub each_row
{
	my ($file, $on_row) = @_;
	rewind($file);
	if (next_bytes($file, length(BINARY_SIGNATURE)) eq BINARY_SIGNATURE)
	{
		each_binary_row($file, $on_row);
	}
	else
	{
		rewind($file);
		each_text_row($file, $on_row);
	}
	return;
}

# Check a copy against the digest in its last chunk, which is chained over all others.  Returns
# the rest of a sentence about a sound file.
sub check
{
	my ($file) = @_;
	my $digest = "\0" x DIGEST_BYTES;
	my $last_chunk;
	my $add_row = sub {
		my ($row) = @_;
		if (index($row, CHUNK_MAGIC) != 0)
		{
			fail_damaged($file, 'a row is not a chunk of quorum.export()');
		}
		$digest = sha256($digest, $last_chunk) if defined $last_chunk;
		$last_chunk = $row;
		progress('checking', tell($file->{in}), $file->{size});
		return;
	};
	each_row($file, $add_row);

	my ($stored_digest) = ($last_chunk // '') =~ $FINAL_DIGEST;
	fail_incomplete($file) if !defined $stored_digest;
	fail_damaged($file, 'its digest does not match its contents') if $stored_digest ne $digest;
	return 'is whole';
}

1;

# PgQuorum::Copy - files with the rows of quorum.export(), as psql writes them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Copy.pm

package PgQuorum::Copy;

use strict;
use warnings;
use Digest::SHA 'sha256';
use PgQuorum::Common;

my $BINARY_MAGIC = "PGCOPY\n\377\r\n\0";

# See src/store/copy/copy.h
my $CHUNK_MAGIC = "PGQC\001";
my $DIGEST_BYTES = 32;

# Is this the beginning of COPY's binary format, of its text or CSV format, or of the output of psql -At?
sub has_rows
{
	my ($head) = @_;
	return index($head, $BINARY_MAGIC) == 0 || $head =~ /\A\\\\?x[0-9a-f]{10}/;
}

sub is_chunk { my ($row) = @_; return index($row, $CHUNK_MAGIC) == 0 }

sub incomplete
{
	my ($file) = @_;
	return fail("\"$file->{name}\" is not a complete copy: it has $file->{size} bytes");
}
sub damaged { my ($file, $why) = @_; return fail("\"$file->{name}\" is damaged: $why") }

sub next_bytes
{
	my ($file, $count) = @_;
	incomplete($file) if $count > $file->{size} - tell($file->{in});
	defined read($file->{in}, my $bytes, $count) or fail("could not read \"$file->{name}\": $!");
	return $bytes;
}

# Call a function for each row.
sub each_row
{
	my ($file, $take) = @_;
	seek($file->{in}, 0, 0) or fail("could not read \"$file->{name}\": $!");
	if (next_bytes($file, length($BINARY_MAGIC)) eq $BINARY_MAGIC)
	{
		next_bytes($file, unpack('x4 N', next_bytes($file, 8)));
		while ((my $columns = unpack('s>', next_bytes($file, 2))) != -1)
		{
			damaged($file, "a row has $columns columns") if $columns != 1;
			$take->(next_bytes($file, unpack('N', next_bytes($file, 4))));
		}
		return;
	}
	seek($file->{in}, 0, 0) or fail("could not read \"$file->{name}\": $!");
	while (my $line = readline($file->{in}))
	{
		my ($digits) = $line =~ /\A\\\\?x([0-9a-f]*)\r?\n?\z/
		  or damaged($file, 'a row is not hexadecimal');
		$take->(pack('H*', $digits));
	}
	return;
}

# The last chunk ends with a digest of the others.
sub check
{
	my ($file) = @_;
	my ($digest, $previous) = ("\0" x $DIGEST_BYTES);
	each_row(
		$file,
		sub {
			damaged($file, 'a row is not a chunk of quorum.export()') if !is_chunk($_[0]);
			$digest = sha256($digest, $previous) if defined $previous;
			$previous = $_[0];
			progress('checking', tell($file->{in}), $file->{size});
		});
	incomplete($file) if !defined $previous || $previous !~ /\x1a\x20.{$DIGEST_BYTES}\z/s;
	damaged($file, 'its digest does not match its contents')
	  if substr($previous, -$DIGEST_BYTES) ne $digest;
	return 'is whole';
}

1;

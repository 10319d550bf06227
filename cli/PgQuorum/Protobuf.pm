# PgQuorum::Protobuf - taking single fields out of a message of Protocol Buffers.
#
# The command needs a few fields of backups where no server runs, and knows no schema.  A value
# is a number if it was encoded as a varint, and otherwise a string of bytes, which may be another
# message.  The functions die if a varint is not valid.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Protobuf.pm

package PgQuorum::Protobuf;

use strict;
use warnings;
use Exporter 'import';

our @EXPORT_OK = qw(field_values first_field_value);

# A field begins with a tag, which is its number followed by three bits for its wire type.
use constant { WIRE_TYPE_BITS => 3, WIRE_TYPE_MASK => 0x07 };

# The wire types are 0 for a varint, 1 for 8 bytes, 5 for 4 bytes, and 2 for bytes that follow
# their length.  So an odd type has a fixed size, which another bit tells.
use constant { WIRE_VARINT => 0, WIRE_FIXED_BIT => 0x01, WIRE_FOUR_BYTES_BIT => 0x04 };

# The next two functions get a reference to a message.  They read at its pos(), and advance that.

# A varint has seven bits in each of up to ten bytes, the lowest first.  The top bit is set in all
# bytes but the last.
sub read_varint
{
	my ($message) = @_;
	$$message =~ /\G([\x80-\xff]{0,9}[\0-\x7f])/gc or die "a number in it is not valid\n";
	my $number = 0;
	for my $byte (reverse unpack('C*', $1))
	{
		$number = ($number << 7) | ($byte & 0x7f);
	}
	return $number;
}

# Returns the number and the value of a field.
sub read_field
{
	my ($message) = @_;
	my $tag = read_varint($message);
	my $number = $tag >> WIRE_TYPE_BITS;
	my $wire_type = $tag & WIRE_TYPE_MASK;
	return ($number, read_varint($message)) if $wire_type == WIRE_VARINT;

	my $fixed_length = ($wire_type & WIRE_FOUR_BYTES_BIT) ? 4 : 8;
	my $length = ($wire_type & WIRE_FIXED_BIT) ? $fixed_length : read_varint($message);
	my $value = substr($$message, pos($$message), $length);
	pos($$message) += length($value);
	return ($number, $value);
}

# Returns all values of the field with this number; none if the message lacks it.
sub field_values
{
	my ($message, $wanted) = @_;
	my @values;
	pos($message) = 0;
	while (pos($message) < length($message))
	{
		my ($number, $value) = read_field(\$message);
		push(@values, $value) if $number == $wanted;
	}
	return @values;
}

# Returns the first value of the field with this number, or an empty string if the message lacks
# it, as it does for a value of 0 or false.  The rest of the message is not read.
sub first_field_value
{
	my ($message, $wanted) = @_;
	pos($message) = 0;
	while (pos($message) < length($message))
	{
		my ($number, $value) = read_field(\$message);
		return $value if $number == $wanted;
	}
	return '';
}

1;

# Protobuf - writes and reads the fields of protocol buffers, without a schema.
#
#   my $put = field(1, 'key') . field(2, 'value') . varint_field(3, $lease);
#   my ($key) = @{ fields_of($put)->{1} };
#
# A message is the concatenation of its fields.  The files in proto/ have their numbers.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Protobuf.pm

package Protobuf;

use strict;
use warnings;
use Exporter 'import';

our @EXPORT_OK = qw(field varint_field fields_of);

# Wire types
use constant { VARINT => 0, LENGTH_DELIMITED => 2 };

# Seven bits in each byte, the lowest first.  The high bit says that another byte follows.
sub varint
{
	my ($value) = @_;
	my $bytes = '';
	while ($value >= 128)
	{
		$bytes .= chr(128 | ($value & 127));
		$value >>= 7;
	}
	return $bytes . chr($value);
}

# Returns a field that holds a string, bytes or a message, which may be given in parts.
sub field
{
	my ($number, @parts) = @_;
	my $contents = join('', @parts);
	return varint($number << 3 | LENGTH_DELIMITED) . varint(length($contents)) . $contents;
}

# Returns a field that holds an integer that is not negative, a boolean or an enum.
sub varint_field
{
	my ($number, $value) = @_;
	return varint($number << 3 | VARINT) . varint($value);
}

# Returns the varint at pos() of the referenced string, and moves past it; undef if there is none.
sub read_varint
{
	my ($message) = @_;
	my $value;
	if ($$message =~ /\G([\x80-\xff]*[\x00-\x7f])/gc)
	{
		$value = 0;
		$value = $value << 7 | ($_ & 127) for reverse(unpack('C*', $1));
	}
	return $value;
}

# Returns the fields of a message as { number => [ values ] }.  Reading ends at the first field that
# is cut off or has a fixed width, which etcd's messages do not use.
sub fields_of
{
	my ($message) = @_;
	my %values;
	while (1)
	{
		my $tag = read_varint(\$message) // last;
		my $value = read_varint(\$message) // last;
		my $wire_type = $tag & 7;
		if ($wire_type == LENGTH_DELIMITED)
		{
			my ($start, $length) = (pos($message), $value);
			last if $start + $length > length($message);
			$value = substr($message, $start, $length);
			pos($message) = $start + $length;
		}
		elsif ($wire_type != VARINT)
		{
			last;
		}
		push @{ $values{ $tag >> 3 } }, $value;
	}
	return \%values;
}

1;

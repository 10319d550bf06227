# PgQuorum::Cluster::Difference - what "revert" would change, and the lines that show it.
#
# An object is the answer to query(), whose size does not grow with the prefix:
#
#   created, changed, deleted, skipped   the numbers of keys
#   first       the first changes, each with its key, and the beginning and size of both values
#   neighbour   a key among all changes that goes on after the prefix without a slash, or undef
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Difference.pm

package PgQuorum::Cluster::Difference;

use strict;
use warnings;
use JSON::PP 'decode_json';
use List::Util 'min';
use PgQuorum::Base::Quoting;

use constant LISTED_CHANGES => 20;

# So many characters are shown.
use constant { KEY_WIDTH => 120, VALUE_WIDTH => 40 };

# So far two values are searched for their first difference, and so much before it is shown.
use constant { FETCHED_BYTES => 65_536, CONTEXT_BYTES => 16 };

# The query for a prefix, and for all arguments of quorum.diff()
sub query
{
	my ($prefix, $arguments) = @_;
	my $after_prefix = length($prefix) + 1;
	return <<"SQL";
SELECT json_build_object(
  'created', count(*) FILTER (WHERE prev_value IS NULL),
  'changed', count(*) FILTER (WHERE prev_value IS NOT NULL AND value IS NOT NULL),
  'deleted', count(*) FILTER (WHERE type = 'DELETE'),
  'skipped', count(*) FILTER (WHERE type = 'SKIP'),
  'neighbour', min(encode(key, 'hex'))
    FILTER (WHERE type <> 'SKIP' AND substr(key, $after_prefix, 1) NOT IN ('', '/')),
  'first', json_agg(json_build_object(
      'type', type, 'key', encode(key, 'hex'),
      'old', encode(substr(prev_value, 1, ${\FETCHED_BYTES}), 'hex'), 'old_size', length(prev_value),
      'new', encode(substr(value, 1, ${\FETCHED_BYTES}), 'hex'), 'new_size', length(value))
    ORDER BY ordinality) FILTER (WHERE ordinality <= ${\LISTED_CHANGES}))
FROM quorum.diff($arguments) WITH ORDINALITY;
SQL
}

sub of_answer
{
	my ($class, $json) = @_;
	my $self = decode_json($json);
	$self->{neighbour} = pack('H*', $self->{neighbour}) if defined $self->{neighbour};
	for my $change (@{ $self->{first} //= [] })
	{
		$change->{$_} = pack('H*', $change->{$_})
		  for grep { defined $change->{$_} } qw(key old new);
	}
	return bless $self, $class;
}

sub count
{
	my ($self) = @_;
	return $self->{created} + $self->{changed} + $self->{deleted};
}

# How many bytes to leave out of two values, so that their first difference is in sight
sub common_start
{
	my ($old, $new) = @_;
	my ($same) = ($old ^ $new) =~ /\A(\0*)/;
	my $start = min(map { length } $same, $old, $new);
	return 0 if $start < VALUE_WIDTH;
	$start -= CONTEXT_BYTES;

	# Do not begin within a character of UTF-8.
	my ($rest) = substr($old, $start, 3) =~ /\A([\x80-\xbf]*)/;
	return $start + length($rest);
}

# The "old" or the "new" value of a change, from the byte $start on
sub value_in_words
{
	my ($change, $side, $start) = @_;
	my $size = $change->{"${side}_size"};

	# A character has up to four bytes.
	my $part = substr($change->{$side}, $start, 4 * (VALUE_WIDTH + 1));
	my $words = PgQuorum::Base::Quoting::for_terminal($part, VALUE_WIDTH);
	$words .= '...' if $words =~ /"\z/ && $start + length($part) < $size;
	$words = "...$words" if $start > 0;
	return $words =~ /\A".*"\z/ ? $words : "$words ($size bytes)";
}

sub change_in_words
{
	my ($change) = @_;
	my $key = PgQuorum::Base::Quoting::for_terminal($change->{key}, KEY_WIDTH);
	return "skip $key: it has a lease, or had one then" if $change->{type} eq 'SKIP';
	return "create $key: " . value_in_words($change, 'new', 0) if !defined $change->{old};
	return "delete $key: " . value_in_words($change, 'old', 0) if !defined $change->{new};
	my $start = common_start(@$change{qw(old new)});
	return "change $key: " . join(' -> ', map { value_in_words($change, $_, $start) } qw(old new));
}

sub lines
{
	my ($self) = @_;
	my $left_out = $self->count + $self->{skipped} - @{ $self->{first} };
	return (
		(map { '  ' . change_in_words($_) } @{ $self->{first} }),
		($left_out ? "  and $left_out more" : ()),
		"Keys to create: $self->{created}, to change: $self->{changed}, to delete: $self->{deleted}"
		  . ($self->{skipped} ? ", to skip: $self->{skipped}." : '.'));
}

1;

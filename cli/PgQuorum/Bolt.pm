# PgQuorum::Bolt - the buckets of a snapshot file, where there is no server to read them.
#
# src/bolt/page.h describes the format.  The functions die if the file does not have it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Bolt.pm

package PgQuorum::Bolt;

use strict;
use warnings;

use constant {
	HEADER_BYTES => 16,
	ELEMENT_BYTES => 16,
	BUCKET_BYTES => 16,
	META_BYTES => 80,
	BRANCH => 1
};

sub bytes_at
{
	my ($file, $offset, $count) = @_;
	my $bytes;
	die "it ends too early\n" if $offset + $count > $file->{size};
	seek($file->{in}, $offset, 0) and defined read($file->{in}, $bytes, $count) or die "$!\n";
	return $bytes;
}

sub new
{
	my ($class, $file) = @_;
	my $self = bless { %$file, page_bytes => unpack('V', bytes_at($file, 24, 4)) }, $class;
	my ($meta) = sort { $b->[1] <=> $a->[1] }
	  map { [ unpack('x32 Q< x24 Q<', $self->bytes_at($_, META_BYTES)) ] } 0, $self->{page_bytes};
	$self->walk($self->page($meta->[0]), sub { $self->{buckets}{ $_[0] } = $_[1]; return 1 }, {});
	return $self;
}

sub page
{
	my ($self, $number) = @_;
	my $offset = $number * $self->{page_bytes};
	return $self->bytes_at($offset,
		(1 + unpack('x12 V', $self->bytes_at($offset, HEADER_BYTES))) * $self->{page_bytes});
}

sub walk
{
	my ($self, $page, $take, $seen) = @_;
	my ($flags, $count) = unpack('x8 v v', $page);
	for my $at (map { HEADER_BYTES + $_ * ELEMENT_BYTES } reverse 0 .. $count - 1)
	{
		if ($flags & BRANCH)
		{
			my $number = unpack("\@$at x8 Q<", $page);
			die "its pages form a circle\n" if $seen->{$number}++;
			$self->walk($self->page($number), $take, $seen) or return 0;
			next;
		}
		my ($position, $key_bytes, $value_bytes) = unpack("\@$at x4 V3", $page);
		$take->(unpack("\@$at x$position a$key_bytes a$value_bytes", $page)) or return 0;
	}
	return 1;
}

# Call a function with each key and value of a bucket, the last first, as long as it returns true.
sub backwards
{
	my ($self, $name, $take) = @_;
	my $bucket = $self->{buckets}{$name} // return;
	my $root = unpack('Q<', $bucket);
	return $self->walk($root ? $self->page($root) : substr($bucket, BUCKET_BYTES), $take, {});
}

# A small bucket as a hash
sub bucket
{
	my ($self, $name) = @_;
	my %items;
	$self->backwards($name, sub { $items{ $_[0] } = $_[1]; return 1 });
	return \%items;
}

1;

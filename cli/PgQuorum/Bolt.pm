# PgQuorum::Bolt - reading a bbolt database, where there is no server to do it.
#
# etcd's snapshot files are such databases.  One consists of pages, which form a B+tree for each
# "bucket", a named map of keys to values.  src/bolt/page.h describes the format.
#
# A $file here is a hash with an open handle in "in", and its bytes in "size".  All functions die
# if it cannot be read or does not have the format.  Checksums are not verified.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Bolt.pm

package PgQuorum::Bolt;

use strict;
use warnings;
use Fcntl 'SEEK_SET';

# Pages 0 and 1 are meta pages.  The offsets count from the beginning of the page.
use constant {
	META_BYTES => 80,
	META_PAGE_SIZE_AT => 24,
	META_ROOT_PAGE_AT => 32,
	META_TRANSACTION_AT => 64
};

# Each page begins with a header.
use constant {
	HEADER_BYTES => 16,
	HEADER_FLAGS_AT => 8,
	HEADER_ELEMENTS_AT => 10,
	HEADER_OVERFLOW_PAGES_AT => 12,
	FLAG_BRANCH => 0x01
};

# An array of elements follows it.  One of a branch page has the number of a child page.  One of a
# leaf page has three numbers: its distance to its key, and the lengths of the key and the value.
use constant {
	ELEMENT_BYTES => 16,
	BRANCH_CHILD_PAGE_AT => 8,
	LEAF_NUMBERS_AT => 4
};

# The value of a bucket begins with the number of its root page.  If that is 0, the bucket's only
# page follows this header.
use constant BUCKET_HEADER_BYTES => 16;

# For unpack(): unsigned little-endian numbers
use constant { UINT16 => 'v', UINT32 => 'V', UINT64 => 'Q<' };

sub number_at
{
	my ($bytes, $offset, $type) = @_;
	return scalar unpack("\@$offset $type", $bytes);
}

# Returns $count bytes of any file, from an offset on.  Dies if it does not have them.
sub bytes_at
{
	my ($file, $offset, $count) = @_;
	die "it ends too early\n" if $offset + $count > $file->{size};
	seek($file->{in}, $offset, SEEK_SET) or die "$!\n";
	defined read($file->{in}, my $bytes, $count) or die "$!\n";
	return $bytes;
}

# The meta page of the last transaction
sub newest_meta_page
{
	my ($self) = @_;
	my $first = bytes_at($self->{file}, 0, META_BYTES);
	my $second = bytes_at($self->{file}, $self->{page_bytes}, META_BYTES);
	my $first_transaction = number_at($first, META_TRANSACTION_AT, UINT64);
	my $second_transaction = number_at($second, META_TRANSACTION_AT, UINT64);
	return $second_transaction > $first_transaction ? $second : $first;
}

# A page with the overflow pages that continue it
sub read_page
{
	my ($self, $page_number) = @_;
	my $offset = $page_number * $self->{page_bytes};
	my $header = bytes_at($self->{file}, $offset, HEADER_BYTES);
	my $page_count = 1 + number_at($header, HEADER_OVERFLOW_PAGES_AT, UINT32);
	return bytes_at($self->{file}, $offset, $page_count * $self->{page_bytes});
}

# The key and the value of the element at an offset of a leaf page
sub leaf_entry
{
	my ($page, $element_at) = @_;
	my $numbers_at = $element_at + LEAF_NUMBERS_AT;
	my ($key_distance, $key_bytes, $value_bytes) = unpack("\@$numbers_at " . UINT32 x 3, $page);
	return unpack("\@$element_at x$key_distance a$key_bytes a$value_bytes", $page);
}

# Call $visit with each key and value in the tree below a page, the last first.  Returns false as
# soon as $visit does.  $was_read has the numbers of the pages that this walk has read.
sub walk_tree
{
	my ($self, $page, $visit, $was_read) = @_;
	my $is_branch = number_at($page, HEADER_FLAGS_AT, UINT16) & FLAG_BRANCH;
	my $elements = number_at($page, HEADER_ELEMENTS_AT, UINT16);
	for my $index (reverse 0 .. $elements - 1)
	{
		my $element_at = HEADER_BYTES + $index * ELEMENT_BYTES;
		if ($is_branch)
		{
			my $child = number_at($page, $element_at + BRANCH_CHILD_PAGE_AT, UINT64);
			die "its pages form a circle\n" if $was_read->{$child};
			$was_read->{$child} = 1;
			return 0 if !$self->walk_tree($self->read_page($child), $visit, $was_read);
		}
		else
		{
			return 0 if !$visit->(leaf_entry($page, $element_at));
		}
	}
	return 1;
}

# Returns a reader for the database in a file, which must stay open.
sub new
{
	my ($class, $file) = @_;
	my $page_bytes = unpack(UINT32, bytes_at($file, META_PAGE_SIZE_AT, 4));
	my $self = bless { file => $file, page_bytes => $page_bytes, buckets => {} }, $class;

	# The keys of the outermost tree are the names of the buckets.
	my $root = number_at($self->newest_meta_page, META_ROOT_PAGE_AT, UINT64);
	my $add_bucket = sub {
		my ($name, $bucket) = @_;
		$self->{buckets}{$name} = $bucket;
		return 1;
	};
	$self->walk_tree($self->read_page($root), $add_bucket, {});
	return $self;
}

# Call $visit with each key and value of a bucket, the last first, as long as it returns true.  A
# bucket that does not exist counts as empty.
sub walk_backwards
{
	my ($self, $name, $visit) = @_;
	my $bucket = $self->{buckets}{$name};
	return if !defined $bucket;
	my $root = unpack(UINT64, $bucket);
	my $page = $root ? $self->read_page($root) : substr($bucket, BUCKET_HEADER_BYTES);
	$self->walk_tree($page, $visit, {});
	return;
}

# Returns all keys and values of a small bucket, as a reference to a hash.
sub bucket
{
	my ($self, $name) = @_;
	my %value_of;
	my $add_entry = sub {
		my ($key, $value) = @_;
		$value_of{$key} = $value;
		return 1;
	};
	$self->walk_backwards($name, $add_entry);
	return \%value_of;
}

1;

# Reads - the kinds of calls that have large answers, and a plain table that says what these are.
#
#   my $reads = Reads->new($cluster);
#   $reads->fill('pods/', 40, 100_000);
#   my $read = $reads->make('sorted', 'pods/');
#
# A read has the path and the message of its call, and the digests of the keys that it must return.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Reads.pm

package Reads;

use strict;
use warnings;
use Digest::MD5 qw(md5 md5_hex);
use MIME::Base64 qw(decode_base64 encode_base64);
use Protobuf qw(field fields_of varint_field);

use constant KINDS => qw(range sorted get txn write stream history);

sub inner
{
	my ($number, @messages) = @_;
	return map { @{ fields_of($_)->{$number} // [] } } @messages;
}

sub range_of
{
	my ($prefix) = @_;
	return field(1, $prefix) . field(2, "$prefix~");
}

sub keys_of_txn
{
	my ($response) = @_;
	return inner(2, inner(1, inner(3, $response)));
}

# For each kind: the method, its request for a prefix, and the keys within its responses
my %kinds = (
	range => [ 'KV/Range', \&range_of, sub { inner(2, @_) } ],
	sorted => [ 'KV/Range', sub { range_of(@_) . varint_field(5, 2) }, sub { inner(2, @_) } ],
	get => [ 'KV/Range', sub { field(1, "$_[0]0001") }, sub { inner(2, @_) } ],
	txn => [ 'KV/Txn', sub { field(2, field(1, range_of(@_))) }, \&keys_of_txn ],
	write => [
		'KV/Txn',
		sub { field(2, field(2, field(1, 'written'))) . field(2, field(1, range_of(@_))) },
		\&keys_of_txn
	],
	stream => [ 'KV/RangeStream', \&range_of, sub { inner(2, inner(1, @_)) } ],
	history => [
		'Watch/Watch',
		sub { field(1, range_of(@_), varint_field(3, 1)) },
		sub { inner(2, inner(11, @_)) }
	]);

sub new
{
	my ($class, $cluster) = @_;
	return bless { cluster => $cluster, digests => {} }, $class;
}

# Puts so many keys below a prefix, in their order.  Each has its own value of about $bytes.
sub fill
{
	my ($self, $prefix, $count, $bytes) = @_;
	my $times = int($bytes / 32);
	$self->{cluster}->sql(
		1,
		"SET pg_quorum.commit_mode = immediate; SELECT count(quorum.put(key, repeat(md5(key), $times)))
		FROM generate_series(1, $count) i, concat('$prefix', to_char(i, 'FM0000')) key");
	my @keys = map { sprintf('%s%04d', $prefix, $_) } 1 .. $count;
	$self->{digests}{$prefix} = [ map { md5($_ . md5_hex($_) x $times) } @keys ];
	return;
}

sub make
{
	my ($self, $kind, $prefix) = @_;
	my ($method, $request, $keys_in) = @{ $kinds{$kind} };
	my @digests = @{ $self->{digests}{$prefix} };
	@digests = reverse @digests if $kind eq 'sorted';
	@digests = ($digests[0]) if $kind eq 'get';
	return {
		name => "$kind of $prefix",
		path => "/etcdserverpb.$method",
		message => $request->($prefix),
		json => sprintf(
			'{"key":"%s","range_end":"%s"}',
			map { encode_base64($_, '') } $prefix, "$prefix~"),
		endless => $kind eq 'history',
		keys_in => $keys_in,
		digests => \@digests
	};
}

# The digests of the keys in a response of gRPC to a read
sub digests_in_message
{
	my ($read, $message) = @_;
	my @keys = map { fields_of($_) } $read->{keys_in}->($message);
	return map { md5($_->{1}[0] . $_->{5}[0]) } @keys;
}

sub digests_in_json
{
	my ($text) = @_;
	my @digests;
	while ($text =~ /"key":"([^"]*)"[^}]*?"value":"([^"]*)"/g)
	{
		my ($key, $value) = ($1, $2);
		push @digests, md5(decode_base64($key) . decode_base64($value));
	}
	return @digests;
}

1;

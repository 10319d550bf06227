# EtcdWal - data directories of etcd whose WAL is ahead of their database.
#
#   my $folder = etcd_ahead($etcd);        # a copy of its directory, after a crash
#   my $wal = EtcdWal->new($folder);       # to write what etcd writes only by bad luck
#   $wal->put($wal->{index} + 1, $wal->{term}, 'key', 'value');
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdWal.pm

package EtcdWal;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use HTTP::Tiny;
use JSON::XS;
use MIME::Base64;
use PostgreSQL::Test::Utils;
use Protobuf qw(field fields_of varint_field);

our @EXPORT_OK = qw(copy_folder etcd_ahead etcd_call all_of);

my $json = JSON::XS->new->canonical;
my $http = HTTP::Tiny->new(timeout => 300);

# A call of the JSON API.  Keys and values are given as they are.
sub etcd_call
{
	my ($endpoint, $path, $request, $token) = @_;
	my $body = $json->encode($request) =~
	  s/"(key|value|range_end)":(?|"([^"]*)"|(\d+))/"\"$1\":\"" . encode_base64("$2", '') . '"'/ger;
	my $answer = $http->post("http://$endpoint/v3/$path",
		{ content => $body, headers => { $token ? (Authorization => $token) : () } });
	return
	  eval { $json->decode($answer->{content}) }
	  // croak "$path: $answer->{status} $answer->{content}";
}

sub copy_folder
{
	my ($folder) = @_;
	my $copy = PostgreSQL::Test::Utils::tempdir() . '/etcd';
	system('cp', '-a', '--sparse=always', $folder, $copy) == 0
	  or croak "could not copy \"$folder\"";
	return $copy;
}

# Requests of all kinds, also some that etcd refuses only when it applies them
sub write_all_kinds
{
	my ($endpoint) = @_;
	my $token;
	my $works = sub {
		my $answer = etcd_call($endpoint, @_, $token);
		croak "$_[0]: $answer->{message}" if $answer->{code};
		$answer;
	};
	my $fails = sub { etcd_call($endpoint, @_, $token)->{code} or croak "$_[0] was not refused" };
	my $put = sub { { request_put => { key => $_[0], value => $_[1] } } };
	my $at = $works->('kv/put', { key => 'a', value => 'in the WAL' })->{header}{revision};

	for my $compare (
		[ MOD => mod_revision => $at ],
		[ MOD => mod_revision => $at - 1 ],
		[ CREATE => create_revision => 2 ])
	{
		$works->(
			'kv/txn',
			{
				compare =>
				  [ { key => 'a', target => $compare->[0], $compare->[1] => $compare->[2] } ],
				success => [ $put->("yes/@$compare", 1), $put->('both', 'yes') ],
				failure => [ $put->("no/@$compare", 1) ]
			});
	}
	$works->('kv/deleterange', { key => 'old/2', range_end => 'old/4' });
	$works->('lease/grant', { ID => $_, TTL => 5000 + $_ }) for 2, 3;
	$works->('kv/put', { key => "leased/$_", value => 1, lease => $_ }) for 1 .. 3;
	$works->('lease/revoke', { ID => $_ }) for 1, 3;
	$fails->('kv/put', { key => 'without/lease', value => 1, lease => 3 });
	$works->(
		'kv/txn',
		{
			success => [
				{ request_range => { key => 'a', revision => 2 } }, $put->('before/compaction', 1)
			]
		});
	$works->('kv/compaction', { revision => 4 });
	$fails->(
		'kv/txn',
		{
			success =>
			  [ { request_range => { key => 'a', revision => 2 } }, $put->('after/compaction', 1) ]
		});
	$works->('kv/put', { key => "large/$_", value => $_ x 200_000 }) for 1, 2;

	$works->('maintenance/alarm', { action => 'ACTIVATE', alarm => 'NOSPACE', memberID => 1 });
	$fails->('kv/put', { key => 'without/space', value => 1 });
	$works->('kv/deleterange', { key => 'old/5' });
	$works->('maintenance/alarm', { action => 'DEACTIVATE', alarm => 'NOSPACE', memberID => 1 });

	$works->(
		'auth/role/grant',
		{
			name => 'writer',
			perm => { permType => 'READWRITE', key => 'own/', range_end => 'own0' }
		});
	$works->('auth/user/grant', { user => 'alice', role => 'writer' });
	$works->('auth/enable', {});
	$token = $works->('auth/authenticate', { name => 'alice', password => 'of-alice' })->{token};
	$works->('kv/put', { key => 'own/1', value => 1 });
	$fails->('kv/put', { key => 'without/permission', value => 1 });
	$fails->('auth/role/add', { name => 'without-permission' });
	$token = $works->('auth/authenticate', { name => 'root', password => 'of-root' })->{token};
	$works->('auth/role/add', { name => 'late' });
	$works->('kv/put', { key => 'last', value => 1 });
	return;
}

# Fill a new etcd of one member.  Returns a copy of its directory whose database lacks most of that,
# as after a crash.  The etcd runs on.  $more writes first, while authentication is off.
sub etcd_ahead
{
	my ($etcd, $more) = @_;
	my $endpoint = $etcd->start->endpoint(1);
	etcd_call($endpoint, @$_)
	  for [ 'kv/put', { key => 'a', value => 'in the database' } ],
	  [ 'lease/grant', { ID => 1, TTL => 5001 } ],
	  [ 'auth/role/add', { name => 'writer' } ], [ 'auth/role/add', { name => 'root' } ],
	  (map { [ 'auth/user/add', { name => $_, password => "of-$_" } ] } qw(root alice)),
	  [ 'auth/user/grant', { user => 'root', role => 'root' } ],
	  map { [ 'kv/put', { key => "old/$_", value => $_, lease => $_ == 1 ? 1 : 0 } ] } 1 .. 6;
	$etcd->stop_member(1);
	my $database = slurp_file($etcd->data_folder(1) . '/member/snap/db');
	$etcd->start;
	$more->($endpoint) if $more;
	write_all_kinds($endpoint);

	my $folder = copy_folder($etcd->data_folder(1));
	unlink("$folder/member/snap/db");
	append_to_file("$folder/member/snap/db", $database);
	return $folder;
}

# What root sees in such an etcd or in a gateway, as a text.  Revisions are lowered by $shift, and
# without one the history counts too.
sub all_of
{
	my ($endpoint, $shift) = @_;
	my $token =
	  etcd_call($endpoint, 'auth/authenticate', { name => 'root', password => 'of-root' })->{token};
	my $call = sub {
		my $answer = etcd_call($endpoint, @_, $token);
		croak "$_[0]: $answer->{message}" if $answer->{code};
		$answer;
	};
	my $keys = sub {
		my $answer =
		  etcd_call($endpoint, 'kv/range', { key => ' ', range_end => '~', revision => $_[0] },
			$token);
		return $answer->{message} // map {
			join(' ',
				decode_base64($_->{key}),
				unpack('%32C*', $_->{value}),
				$_->{create_revision} - ($shift // 0),
				$_->{mod_revision} - ($shift // 0),
				$_->{version},
				$_[0] ? () : $_->{lease} // 0)
		} @{ $answer->{kvs} };
	};
	my $revision = $call->('kv/range', { key => 'a' })->{header}{revision};
	my @leases = sort map { $_->{ID} } @{ $call->('lease/leases', {})->{leases} };
	return join(
		"\n",
		$revision - ($shift // 0),
		$keys->(0),
		(defined $shift ? () : map { $keys->($_) } 3, 4, $revision - 9, $revision - 1),
		(map { "lease $_ " . $call->('lease/timetolive', { ID => $_ })->{grantedTTL} } @leases),
		$json->encode(
			[
				$call->('auth/role/list', {})->{roles},
				$call->('auth/user/list', {})->{users},
				$call->('auth/user/get', { name => 'alice' })->{roles},
				$call->('auth/role/get', { role => 'writer' })->{perm}
			]));
}

# ---------------------------------------------------------------------------
# Writing to a WAL; src/backup/wal.c has the format
# ---------------------------------------------------------------------------

my @CRC = map { my $c = $_; $c = $c & 1 ? 0x82F63B78 ^ $c >> 1 : $c >> 1 for 1 .. 8; $c } 0 .. 255;

# Find the end of the only segment: {offset}, and {index} and {term} of the last entry
sub new
{
	my ($class, $folder) = @_;
	my $self = bless { folder => "$folder/member/wal", offset => 0, segments => 1 }, $class;
	($self->{file}) = glob("$self->{folder}/*.wal");
	my $bytes = slurp_file($self->{file});
	while (my ($length, $padding) = unpack("x$self->{offset} V x3 C", $bytes))
	{
		last unless $length;
		my $record = fields_of(substr($bytes, $self->{offset} + 8, $length));
		my ($type, $crc, $data) = map { $record->{$_}[0] } 1 .. 3;
		$self->{offset} += 8 + $length + ($padding & 7);
		$self->{crc} = $crc;
		$self->{metadata} = $data if $type == 1;
		if ($type == 2)
		{
			my $entry = fields_of($data);
			$self->{term} = $entry->{2}[0];
			$self->{index} = $entry->{3}[0];
		}
	}
	truncate($self->{file}, $self->{offset} + 65536) or croak "could not shorten the WAL: $!";
	return $self;
}

sub write_at
{
	my ($self, $offset, $bytes) = @_;
	open(my $out, '+<:raw', $self->{file}) or croak "could not open the WAL: $!";
	seek($out, $offset, 0);
	print $out $bytes;
	close($out) or croak "could not write the WAL: $!";
	return;
}

sub append
{
	my ($self, $type, $data) = @_;
	my $crc = $self->{crc} ^ 0xFFFFFFFF;
	$crc = $CRC[ ($crc ^ $_) & 255 ] ^ $crc >> 8 for unpack('C*', $data);
	my $packed =
	  varint_field(1, $type) . varint_field(2, $self->{crc} = $crc ^ 0xFFFFFFFF) . field(3, $data);
	my $padding = -length($packed) % 8;
	$self->write_at($self->{offset},
		pack('V x3 C', length $packed, $padding && 128 | $padding) . $packed . "\0" x $padding);
	$self->{offset} += 8 + length($packed) + $padding;
	return;
}

# An entry with a request of root or another user, who has a token of this auth revision
sub request
{
	my ($self, $index, $term, $request, $auth_revision, $user) = @_;
	$self->append(
		2,
		varint_field(2, $term)
		  . varint_field(3, $index)
		  . field(
			4,
			$request
			  . field(100, field(2, $user // 'root') . varint_field(3, $auth_revision // 1000))));
	return;
}

sub put
{
	my ($self, $index, $term, $key, $value, $auth_revision) = @_;
	return $self->request($index, $term, field(4, field(1, $key) . field(2, $value)),
		$auth_revision);
}

# Begin a new segment, whose first entry would have this index
sub cut
{
	my ($self, $index) = @_;
	truncate($self->{file}, $self->{offset}) or croak "could not shorten the WAL: $!";
	append_to_file(
		$self->{file} = sprintf('%s/%016x-%016x.wal', $self->{folder}, $self->{segments}++, $index),
		"\0" x 65536);
	$self->{offset} = 0;
	$self->append(4, '');
	$self->append(1, $self->{metadata});
	return;
}

1;

# Compression with gzip, for gRPC and the metrics.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/gateway_gzip.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA 'sha512';
use IO::Compress::Gzip ();
use IO::Uncompress::Gunzip ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Protobuf 'field';
use QuorumCluster;
use RawClient;
use Test::More;

my $cluster = QuorumCluster->new(
	'gzip',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '120s'")->start;
my $endpoint = $cluster->endpoint(1);
my $limit = 2 * 1024 * 1024;

sub gzip
{
	my ($in) = @_;
	IO::Compress::Gzip::gzip(\$in, \my $out) or BAIL_OUT('no gzip');
	return $out;
}

sub gunzip
{
	my ($in) = @_;
	IO::Uncompress::Gunzip::gunzip(\$in, \my $out, Transparent => 0, Strict => 1)
	  or return 'invalid';
	return $out;
}

# Begin a call with one message, of at most 16 kB.
sub begin_call
{
	my ($method, $flag, $message, $end) = @_;
	my $client = RawClient->http2($endpoint, 4 => 1 << 30);
	$client->frame(WINDOW_UPDATE, 0, 0, pack('N', 1 << 30));
	$client->open_stream(1, "/etcdserverpb.$method", 'grpc-encoding', 'gzip');
	$client->frame(DATA, $end, 1, pack('CN', $flag, length $message) . $message);
	return $client;
}

# The status, and the flag and the bytes of the answer
sub call
{
	my (@call) = @_;
	my $client = begin_call(@call, END_STREAM);
	my $status = $client->status(1);
	return ($status, $client->data(1) eq '' ? () : unpack('C N/a', $client->data(1)));
}

sub status_of { my (@call) = @_; return (call(@call))[0] }

sub page
{
	my ($path, $accept) = @_;
	my $client = RawClient->new($endpoint);
	$client->send("GET $path HTTP/1.1\r\nConnection: close\r\nAccept-Encoding: $accept\r\n\r\n");
	return split(/\r\n\r\n/, $client->read_all, 2);
}

my %value = (small => 'text ' x 1000, large => 'more text ' x 100_000);
for my $key (sort keys %value)
{
	is(status_of('KV/Put', 1, gzip(field(1, $key) . field(2, $value{$key}))),
		0, "a compressed put of a $key value");
	ok($cluster->sql(1, "SELECT quorum.get('$key')") eq $value{$key}, 'it is stored');
	my ($status, $flag, $answer) = call('KV/Range', 1, gzip(field(1, $key)));
	is("$status $flag", '0 1', 'the answer to a range is compressed');
	ok(index(gunzip($answer), field(5, $value{$key})) > 0, 'and has the value');
}
is(join(' ', (call('KV/Range', 0, field(1, 'none')))[ 0, 1 ]),
	'0 0', 'single messages need not be compressed');
is(status_of('KV/Range', 1, gzip("\x0a\x05sm") . gzip('all')), 0, 'a message in two parts');

$cluster->sql(
	1,
	q{SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('noise'::bytea, string_agg(sha512(i::text::bytea), '' ORDER BY i)) FROM generate_series(1, 4000) i}
);
{
	my ($status, $flag, $answer) = call('KV/Range', 1, gzip(field(1, 'noise')));
	is("$status $flag", '0 0', 'an answer that would grow is sent as it is');
	ok(index($answer, join('', map { sha512($_) } 1 .. 4000)) > 0, '... completely');
}

# Requests that are not right
is(status_of('KV/Put', 1, gzip(field(1, 'k') . field(2, 'x' x ($limit - 7)))),
	3, 'the largest message is expanded, and too large for the store');
is(status_of('KV/Put', 1, gzip(field(1, 'k') . field(2, 'x' x ($limit - 6)))),
	8, 'one more byte is not');
is(status_of('KV/Put', 1, gzip("\0" x 1_000_000) x 15), 8, 'the limit is for all parts together');
is(status_of('KV/Range', 1, $_->[1]), 13, "refused: $_->[0]")
  for [ 'no gzip', field(1, 'small') ], [ 'nothing', '' ],
  [ 'cut off', substr(gzip(field(1, 'small')), 0, -1) ],
  [ 'a wrong checksum', gzip(field(1, 'small')) =~ s/.{8}\z/\0\0\0\0\x07\0\0\0/sr ];
is(status_of('KV/Range', 2, gzip(field(1, 'small'))), 13, 'refused: an unknown flag');

# A stream, and clients that leave while their answer is being compressed
{
	my $watch = begin_call('Watch/Watch', 1, gzip(field(1, field(1, 'watched'))), 0);
	$watch->await(DATA, 1);
	$cluster->sql(1, q{SELECT quorum.put('watched', repeat('event ', 1000))});
	my ($flag, $events) = unpack('C N/a', $watch->await(DATA, 1));
	ok($flag == 1 && index(gunzip($events), 'event ' x 1000) > 0, 'events are compressed');
}
begin_call('KV/Range', 1, gzip(field(1, 'large')), END_STREAM)->await(SETTINGS) for 1 .. 20;
ok( $cluster->wait_until(
		'free memory',
		sub {
			((page('/metrics', 'identity'))[1] =~ /^pg_quorum_gateway_buffered_bytes (\d+)/m)[0] <
			  100_000;
		}),
	'clients that have left hold no memory');

# A real client
my ($out, $err) = run_command([ '/usr/bin/python3', '-c', <<"END" ]);
import grpc
channel = grpc.insecure_channel('$endpoint', compression=grpc.Compression.Gzip, options=[('grpc.enable_http_proxy', 0)])
channel.unary_unary('/etcdserverpb.KV/Put')(b'\\n\\1p\\x12\\x80\\x20' + b'z' * 4096)
print([channel.unary_unary('/etcdserverpb.KV/Range')(key).count(text) for key, text in ((b'\\n\\1p', b'z' * 64), (b'\\n\\5large', b'more text '))])
print(channel.unary_unary('/grpc.health.v1.Health/List')(b'').hex())
END
is( $out,
	"[64, 100000]\n0a0412020801",
	"gRPC's own library compresses and expands; the list of health has the whole server as serving"
) or diag($err);

# The metrics
for my $accept ('gzip', 'zstd, GZIP ; q=0.5')
{
	my ($head, $body) = page('/metrics', $accept);
	ok($head =~ /^Content-Encoding: gzip/m && gunzip($body) =~ /^etcd_server_has_leader 1$/m,
		"metrics in gzip for '$accept'");
}
like((page('/metrics', $_))[1], qr/^etcd_server_has_leader 1$/m, "not for '$_'")
  for 'gzip;q=0.0', 'br', 'gzipped';
like(
	(   run_command(
			[
				qw(curl -s --noproxy * --http2-prior-knowledge --compressed -i),
				"http://$endpoint/metrics"
			]))[0],
	qr/content-encoding: gzip.*^etcd_server_has_leader 1$/ms,
	'also with HTTP/2');

$cluster->stop;
done_testing();

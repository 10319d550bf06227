# One client sends more writes than the memory for clients holds, while nothing is applied.  Its
# connection stays: large writes wait with the client, and the surplus of small ones is refused.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/waiting_writes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use List::Util qw(min);
use PostgreSQL::Test::Utils;
use Protobuf 'field';
use QuorumCluster;
use RawClient;
use Test::More;

# HTTP/2's first window, and its largest frame
use constant { WINDOW => 65_535, FRAME => 16_384 };

# "Too many requests" has the code UNKNOWN, as in etcd.
use constant { DONE => 0, REFUSED => 2 };

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new(
	'writes',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '5min'\npg_quorum.client_memory = '16MB'")->start;
my $hold = $cluster->node(1)->data_dir . '/fault.hold_apply';

# Sends a frame of each put, as far as the windows allow.  Returns the number of bytes.
sub send_frames
{
	my ($client) = @_;
	my ($unsent, $windows) = @$client{qw(unsent windows)};
	my $sent = 0;
	for my $id (sort { $a <=> $b } keys %$unsent)
	{
		my $count = min(FRAME, @$windows{ 0, $id }, length $unsent->{$id});
		next if $count <= 0;
		my $part = substr($unsent->{$id}, 0, $count, '');
		$client->frame(DATA, $unsent->{$id} eq '' ? END_STREAM : 0, $id, $part);
		$_ -= $count for @$windows{ 0, $id };
		$sent += $count;
	}
	return $sent;
}

# Returns when the gateway has answered a call after all that was sent; false if it has hung up.
sub synchronize
{
	my ($client) = @_;
	my $call = $client->{last_id} += 2;
	$client->call($call, '/grpc.health.v1.Health/Check', '');
	$client->{windows}{0} -= length message('');
	while (!defined $client->{status}{$call})
	{
		my ($type, undef, $id, $payload) = $client->next_frame or return 0;
		$client->keep_frame($type, $id, $payload);
		$client->{windows}{$id} += unpack('N', $payload) if $type == WINDOW_UPDATE;
	}
	return 1;
}

# Returns how often each status has ended one of so many puts.
sub statuses_of_puts
{
	my ($count, $bytes) = @_;
	my $client = RawClient->http2($cluster->endpoint(1));
	my @ids = map { 2 * $_ - 1 } 1 .. $count;
	$client->frame(WINDOW_UPDATE, 0, 0, pack('N', 1 << 30));
	$client->open_stream($_, '/etcdserverpb.KV/Put') for @ids;
	$client->{last_id} = $ids[-1];
	$client->{windows} = { map { $_ => WINDOW } 0, @ids };
	$client->{unsent} = { map { $_ => message(field(1, $_) . field(2, 'x' x $bytes)) } @ids };

	append_to_file($hold, '');
	1 while synchronize($client) && send_frames($client) > 0;
	unlink($hold) or die "could not remove $hold: $!\n";
	while (synchronize($client) && grep { !defined $client->{status}{$_} } @ids)
	{
		send_frames($client);
	}
	my %statuses;
	$statuses{ $client->{status}{$_} // 'closed' }++ for @ids;
	return \%statuses;
}

is_deeply(statuses_of_puts(30, 1_000_000), { DONE, 30 }, 'all large writes are done');
is_deeply(
	[ sort keys %{ statuses_of_puts(600, 32_000) } ],
	[ DONE, REFUSED ],
	'small writes are done or refused');

$cluster->stop;
done_testing();

# Writes that have waited for their turn for half of their time are refused, and have no effect.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/overload.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use Protobuf 'field';
use QuorumCluster;
use RawClient;
use Test::More;

# In seconds.  The second half is for the steps of the test, which need a fraction of one.
use constant TIMEOUT => 20;

# More commands than get a slot at once, which are more than go to the log at once
use constant MANY => 700;

# "Too many requests" has the code UNKNOWN, as in etcd.
use constant { DONE => 0, REFUSED => 2, CANCEL => 8 };

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new(
	'overload',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '5min'")->start;
my $hold = $cluster->node(1)->data_dir . '/fault.hold_apply';

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }
sub last_index { return sql('SELECT last_log_index FROM quorum.status') }
sub writes_of { my ($key) = @_; return sql("SELECT version FROM quorum.range('$key')") || 0 }

# Returns when the gateway has handled all that the client has sent.
sub synchronize
{
	my ($client) = @_;
	my $stream = $client->{next_stream};
	$client->{next_stream} += 2;
	$client->call($stream, '/grpc.health.v1.Health/Check', '');
	$client->status($stream, 120) // die "no answer\n";
	return;
}

# A new connection with puts of one key
sub begin_puts
{
	my ($key, @headers) = @_;
	my $client = RawClient->http2($cluster->endpoint(1));
	$client->{puts} = [ map { 2 * $_ - 1 } 1 .. MANY ];
	$client->{next_stream} = 2 * MANY + 1;
	$client->call($_, '/etcdserverpb.KV/Put', field(1, $key), @headers) for @{ $client->{puts} };
	synchronize($client);
	return $client;
}

sub cancel
{
	my ($client, @streams) = @_;
	$client->frame(RST_STREAM, 0, $_, pack('N', CANCEL)) for @streams;
	synchronize($client);
	return;
}

sub count_status
{
	my ($client, $status, @streams) = @_;
	return scalar grep { ($client->status($_, 120) // -1) == $status } @streams;
}

# Nothing is applied, so the first puts fill the window.  Others wait on slots, and the rest for one.
{
	append_to_file($hold, '');
	my $hasty = begin_puts('hasty', 'grpc-timeout', TIMEOUT . 'S');
	my $patient = begin_puts('patient');
	is($hasty->status($hasty->{puts}[$_], 120), REFUSED, "put $_ is refused before its deadline")
	  for 400, MANY - 1;
	unlink($hold) or die "could not remove $hold: $!\n";
	is(count_status($patient, DONE, @{ $patient->{puts} }), MANY, 'puts with time left are done');

	my $done = count_status($hasty, DONE, @{ $hasty->{puts} });
	cmp_ok($done, '>', 0, 'and so are those that were in the log');
	is(count_status($hasty, REFUSED, @{ $hasty->{puts} }), MANY - $done, 'no outcome is unknown');
	is(writes_of('hasty'), $done, 'refused puts have no effect');
}

# Clients that give up must not make room for more of their kind.
{
	append_to_file($hold, '');
	my $before = last_index();
	for (1 .. 3)
	{
		my $client = begin_puts('gone');
		cancel($client, @{ $client->{puts} });
	}
	cmp_ok(last_index() - $before, '<', 300,
		'puts that were given up count until they are applied');
	unlink($hold) or die "could not remove $hold: $!\n";
	my $client = begin_puts('after');
	is(count_status($client, DONE, @{ $client->{puts} }), MANY, 'and no longer');
}

$cluster->stop;
done_testing();

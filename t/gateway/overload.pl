# Writes that have waited for half of their time: they are refused while such writes come too late
# for their callers, and carried out otherwise.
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

# More commands than get a slot at once
use constant MANY => 400;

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

# Keep all slots busy until the puts of a connection are late, and then give these some slots.
# Those of a second connection have waited as long, but have no deadline.  Nothing is applied yet.
sub make_late
{
	my ($name) = @_;
	append_to_file($hold, '');
	my $blocker = begin_puts("$name/blocker");
	my $late = begin_puts("$name/late", 'grpc-timeout', TIMEOUT . 'S');
	my $patient = begin_puts("$name/patient");
	sleep(TIMEOUT / 2);

	# The connections take turns of about 30 commands.
	my $before = last_index();
	cancel($blocker, reverse @{ $blocker->{puts} });
	$cluster->wait_until('late puts in the log', sub { last_index() > $before + 100 })
	  or die "no puts\n";
	return ($late, $patient);
}

{
	my ($late, $patient) = make_late('wasted');
	my ($first, @others) = @{ $late->{puts} };
	cancel($late, $first);
	unlink($hold) or die "could not remove $hold: $!\n";
	is($late->status($others[-1], 120),
		REFUSED, 'after a late put was sent in vain, those that still wait are refused');
	is(count_status($patient, DONE, @{ $patient->{puts} }), MANY, 'puts with time left are done');

	my $done = count_status($late, DONE, @others);
	cmp_ok($done, '>', 0, 'late puts that have a slot are done');
	is(writes_of('wasted/late'), 1 + $done, 'refused puts have no effect');
}

{
	my ($late, $patient) = make_late('useful');
	cancel($patient, $patient->{puts}[0]);
	unlink($hold) or die "could not remove $hold: $!\n";
	is(count_status($late, DONE, @{ $late->{puts} }),
		MANY, 'once the queue has been empty, late puts are done, even if another is given up');
}

$cluster->stop;
done_testing();

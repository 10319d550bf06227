# A worker that applies a long command takes no requests meanwhile.  Leases whose renewals wait do not
# end by that, and others still do.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/102_lease_busy.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('busy', members => 1, conf => "pg_quorum.request_timeout = '15s'")->start;
my $fault = $cluster->node(1)->data_dir . '/fault.applied';

sub leased
{
	my ($key, $ttl) = @_;
	my $id = $cluster->sql(1, "SELECT quorum.lease_grant('@{[ $ttl // 2 ]}s')");
	$cluster->sql(1, "SELECT quorum.put('$key', 'x', lease => $id)");
	return $id;
}

# without a pause
my $early = leased('early');
cmp_ok($cluster->sql(1, "SELECT coalesce(max(extract(epoch FROM remaining)), 0) FROM quorum.lease_ttl($early)"), '<=', 2, 'a lease gets no more than its TTL');
ok($cluster->wait_until('the end of a lease', sub { $cluster->sql(1, "SELECT quorum.count('early')") eq '0' }), 'and ends');

my $renewed = leased('renewed');
leased('given up');
append_to_file($fault, 'pause');

# the command that takes four seconds
my $writer = $cluster->session(1);
$cluster->send_to($writer, "SELECT 'put=' || quorum.put('long', 'x');");
ok($cluster->wait_until('the pause', sub { !-e $fault }), 'the worker is busy');

# a renewal in time
my $began = time();
my $holder = $cluster->session(1);
$cluster->send_to($holder, "SELECT 'ttl=' || coalesce(quorum.lease_keepalive($renewed)::text, 'none');");
ok($cluster->hear($writer, qr/put=\d/), 'the command has been carried out');
ok($cluster->hear($holder, qr/ttl=/), 'the renewal is answered');
cmp_ok(time() - $began, '>', 2, 'after the lease would have ended');
like($holder->{out}, qr/ttl=00:00:02/, 'the lease was renewed');
is($cluster->sql(1, "SELECT quorum.get('renewed')"), 'x', 'its key is there');
ok($cluster->wait_until('the end of the other lease', sub { $cluster->sql(1, "SELECT quorum.count('given up')") eq '0' }),
	'a lease that nobody renews ends');

my $worker = $cluster->worker_pid(1, 'pg_quorum raft');
sub stop_worker { kill('STOP', $worker); $cluster->advance_clock($_[0]); kill('CONT', $worker); return $cluster->sql(1, 'SELECT quorum.read_barrier()') }

sub set_request_timeout
{
	my ($value) = @_;
	$cluster->node(1)->append_conf('postgresql.conf', "pg_quorum.request_timeout = '$value'");
	$cluster->node(1)->reload;
	$cluster->node(1)->poll_query_until('postgres', 'SHOW pg_quorum.request_timeout', $value) or die 'no reload';
	return;
}

# Renewals from the first pause may still wait on a follower, for more than a minute.
set_request_timeout('5min');
leased('twice', 30);
stop_worker($_) for 100, 8;
sleep(0.5);
is($cluster->sql(1, "SELECT quorum.get('twice')"), 'x', 'a second pause does not cancel the first');

# A member that was stopped or suspended for hours must not keep all leases for as long again.
set_request_timeout('7s');
leased('stopped', 30);
stop_worker($_) for 3600, 7;
ok($cluster->wait_until('the end of the lease', sub { $cluster->sql(1, "SELECT quorum.count('stopped')") eq '0' }),
	'after a long pause, leases are kept for the request timeout only');
$cluster->stop;
done_testing();

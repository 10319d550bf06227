# A disk that takes no writes stops a member while its store grows.  The member's gateway still
# answers, and renews leases.  The diagnosis names the disk, also if the member stops in a call
# that has no wait event.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/stalled_store.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(be_patient);
use Test::More;

my $bed = Hosts->new(slow_disks => 'writes');
my ($stalled, @others) = $bed->cluster(3, '--client-url', 'http://127.0.0.1:2379', '--anonymous');
be_patient($_) for $stalled, @others;
my $lease = $others[0]->sql("SELECT quorum.lease_grant('1h')");

sub post
{
	my ($path, $body) = @_;
	my $curl = [ qw(curl -s -m 60 -d), $body, "http://127.0.0.1:2379/v3/$path" ];
	my $job = $stalled->start($curl);
	$job->finish;
	return $job->output;
}

# A slow flush is left to the flusher, so the raft worker goes on at first.
sub stall_after_slow_flush
{
	my ($member, $key) = @_;
	$member->delay_flushes(600);
	$others[0]->sql("SELECT quorum.put('$key', '')");

	# This read waits until the member has applied the key, which it could not do after the stall.
	$member->sql("SELECT quorum.get('$key')");
	$bed->wait_until('a slow flush',
		sub { $member->sql('SELECT fsync_time > 600 FROM quorum.pg_stat_quorum') eq 't' });
	$member->stall_disk;
	return;
}

sub names_disk
{
	my ($member) = @_;
	return $bed->wait_until('the diagnosis to name the disk',
		sub { $member->sql('SELECT quorum.diagnose()') =~ /It waits for the disk/ });
}

# The raft worker stops when the store must grow.  A large log grows in large steps, and so has
# room for longer.
$others[0]->sql(
	"SET pg_quorum.commit_mode = immediate;
	SELECT quorum.delete(repeat('x', 2500)) FROM generate_series(1, 1000)");
stall_after_slow_flush($stalled, 'small');
$others[0]->sql(
	"SET pg_quorum.commit_mode = immediate;
  	SELECT quorum.put('key/' || n, repeat('x', 16000)) FROM generate_series(1, 200) n");

$bed->wait_until('the raft worker to stop',
	sub { $stalled->must([qw(curl -s -m 60 http://127.0.0.1:2379/health)]) =~ /not responded/ });
like(post('kv/range', '{"key":"c21hbGw=","serializable":true}'),
	qr/"count":"1"/, 'the gateway answers a read');
like(post('lease/keepalive', qq({"ID":"$lease"})), qr/"TTL":"3600"/, 'and a renewal');
ok(names_disk($stalled), 'the diagnosis names the disk');

$stalled->resume_disk;
$stalled->delay_flushes(0);
is($stalled->sql("SELECT quorum.count('key/', prefix => true)"), 200, 'the member catches up');

# With little to store, the raft worker stops at its line in the server log about the flush.
stall_after_slow_flush($others[1], 'second');
$others[0]->sql("SELECT quorum.put('third', '')");
ok(names_disk($others[1]), 'the diagnosis names the disk that has the server log');
$others[1]->resume_disk;

done_testing();

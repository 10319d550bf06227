# A disk that takes no writes stops a member while its store grows.  The member's gateway still
# answers, and renews leases.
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

# A slow flush is left to the flusher.  The raft worker then goes on until the store must grow:
# a large log grows in large steps, and so has room for longer.
$others[0]->sql(
	"SET pg_quorum.commit_mode = immediate;
	SELECT quorum.delete(repeat('x', 2500)) FROM generate_series(1, 1000)");
$stalled->delay_flushes(600);
$others[0]->sql("SELECT quorum.put('small', '')");

# This read waits until the member has applied the key, which it could not do after the stall.
$stalled->sql("SELECT quorum.get('small')");
$bed->wait_until('a slow flush',
	sub { $stalled->sql('SELECT fsync_time > 600 FROM quorum.pg_stat_quorum') eq 't' });
$stalled->stall_disk;
$others[0]->sql(
	"SET pg_quorum.commit_mode = immediate;
  	SELECT quorum.put('key/' || n, repeat('x', 16000)) FROM generate_series(1, 200) n");

$bed->wait_until('the raft worker to stop',
	sub { $stalled->must([qw(curl -s -m 60 http://127.0.0.1:2379/health)]) =~ /not responded/ });
like(post('kv/range', '{"key":"c21hbGw=","serializable":true}'),
	qr/"count":"1"/, 'the gateway answers a read');
like(post('lease/keepalive', qq({"ID":"$lease"})), qr/"TTL":"3600"/, 'and a renewal');
like(
	$stalled->sql('SELECT quorum.diagnose()'),
	qr/It waits for the disk/,
	'the diagnosis names the disk');

$stalled->resume_disk;
$stalled->delay_flushes(0);
is($stalled->sql("SELECT quorum.count('key/', prefix => true)"), 200, 'the member catches up');

done_testing();

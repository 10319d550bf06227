# A role without privileges fills PostgreSQL's lock table on all members: the cluster goes on.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/full_lock_table.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Elections 'prevent_elections';
use Test::More;

my $cluster = QuorumCluster->new('full', members => 2, conf => "pg_quorum.request_timeout = '60s'")->start;
my $write = "SET pg_quorum.commit_mode = immediate;
	SELECT 'written ' || max(quorum.put('key/' || i, repeat(md5(i::text), 200))) FROM generate_series(1, 100) i;";

my $leader = prevent_elections($cluster, timeout => '50s');

# No session can begin later.
my $client = $cluster->session($leader);
$cluster->send_to($client, "$write SELECT quorum.compact(2); SELECT 'is ready';");
$cluster->hear($client, qr/is ready/);
my $notifier = $cluster->worker_pid($leader, 'pg_quorum notifier');
my @fillers;
for my $member ($cluster->members)
{
	$cluster->sql($member, 'CREATE ROLE nobody');
	my $filler = $cluster->session($member);
	$cluster->send_to($filler, 'SET ROLE nobody;');
	$cluster->send_to($filler, "SELECT count(pg_advisory_lock($_, i)) FROM (SELECT generate_series(1, 1000000)) AS s (i);") for 1 .. 3;
	$cluster->send_to($filler, "SELECT 'is full';");
	push @fillers, $filler;
}
for my $filler (@fillers)
{
	$cluster->hear($filler, qr/is full/);
	like($filler->{out}, qr/out of shared memory/, 'the lock table is full');
}

# The files of the store and the log grow, and old revisions are removed.
$client->{out} = '';
$cluster->send_to($client, "$write $write SELECT quorum.compact(quorum.revision()); $write SELECT pg_sleep(2); $write");
ok($cluster->hear($client, qr/(?:written \d+.*){4}/s), 'the leader takes writes');

# A worker that starts asks the flusher whether the database exists.
kill('TERM', $notifier);
$client->{out} = '';
$cluster->send_to($client, "SELECT pg_sleep(3); $write");
ok($cluster->hear($client, qr/written/), 'also after another worker has failed');

$cluster->close_session($_) for @fillers;
for my $member ($cluster->members)
{
	unlike(slurp_file($cluster->node($member)->logfile), qr/"pg_quorum (?:raft|flusher)".* exited/, "n$member: its workers have not failed");
}
is($cluster->leader, $leader, 'and the leader is the same');
$cluster->wait_until('removal of old revisions', sub {
	$cluster->sql($leader, 'SELECT size_in_use < size FROM quorum.status') eq 't' });
is($cluster->differences, '', 'all members are equal');
is($cluster->findings, '', 'and sound');
$cluster->close_session($client);
$cluster->stop;
done_testing();

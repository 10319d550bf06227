# Compaction of a long past while clients write, read and compare: nobody waits
# for it, nothing is lost by it, and it survives a crash in the middle.
#
# etcd's issues 9222 and 15477: giving space back stopped the world.  17780: a
# crash during compaction made the revision go down.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/compaction.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Waits 'await_writes';

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('compaction', plain => [ 1 .. 3 ], members => 3)->start;
my $leader = $cluster->leader;

# Many versions of a thousand keys, a hundred changes a transaction.
sub write_past
{
	my ($transactions) = @_;
	$cluster->sql($leader, qq{
		SET pg_quorum.commit_mode = immediate;
		SELECT count(t.revision) FROM generate_series(1, $transactions) AS r,
			LATERAL quorum.txn(NULL,
				(SELECT array_agg(quorum.op_put('past/' || ((r * 100 + k) % 1000), repeat('v', 200)))
				 FROM generate_series(1, 100) AS k), NULL) AS t});
	return;
}

sub in_use { return $cluster->sql($_[0], 'SELECT size_in_use FROM quorum.status') }
sub versions { return $cluster->sql($_[0], q{SELECT count(*) FROM quorum.mvcc WHERE key >= 'past/' AND key < 'past0'}) }

# Until the first versions are removed.  The member rests for seconds between its slices while this file exists.
my $slow = $cluster->node($leader)->data_dir . '/fault.slow_compaction';

sub begin_compaction
{
	my ($revision) = @_;
	my $before = versions($leader);
	my $session = $cluster->session($leader);
	append_to_file($slow, '');
	$cluster->send_to($session, "SET pg_quorum.request_timeout = '1h'; SELECT 'compacted', quorum.compact($revision, physical => true);");
	$cluster->wait_until('the first slice', sub { versions($leader) < $before }) or die "the compaction does not begin\n";
	return $session;
}

write_past(400);
my $full = in_use($leader);
my $revision = $cluster->sql($leader, 'SELECT quorum.revision()');
my ($from, $to, $meanwhile);
my $load = $cluster->under_load(
	'a compaction under load',
	sub {
		# what the load writes stays, for the judge
		my $session = begin_compaction($revision);
		$from = $cluster->now_ns;
		$cluster->sql($leader, "SELECT quorum.put('meanwhile', '')");
		$meanwhile = in_use($leader);
		await_writes($cluster, $leader, 30);
		unlink($slow);
		$cluster->hear($session, qr/compacted\|/) or die "the compaction does not end\n";
		$to = $cluster->now_ns;
	},
	rate => 15);

# The longest that a put or a swap took meanwhile, for a reader.
my ($longest, $count) = (0, 0);
open(my $fh, '<', $load->{file}) or die "no history: $!";
while (<$fh>)
{
	my ($type, undef, undef, $kind, undef, $invoked, $returned, $outcome) = split(/\t/);
	next if $type ne 'O' || $kind !~ /^(?:put|swap)$/ || $outcome ne 'ok' || $returned < $from || $invoked > $to;
	$count++;
	$longest = $returned - $invoked if $returned - $invoked > $longest;
}
close($fh);
note(sprintf('%d writes during %.1f s of compaction, the longest %.1f ms', $count, ($to - $from) / 1e9, $longest / 1e6));
cmp_ok($count,   '>', 0,   'writes were answered while it went on');
cmp_ok($meanwhile, '>', $full / 3, 'one that came after its start did not wait for its end');
for my $i ($cluster->members)
{
	ok($cluster->wait_until("space on n$i", sub { in_use($i) < $full / 3 }), "n$i has its space back");
}

# Crash the leader in the middle of the next one.
write_past(200);
$revision = $cluster->sql($leader, 'SELECT quorum.revision()');
begin_compaction($revision);
$cluster->kill_postmaster($leader);
unlink($slow);
$cluster->start_member($leader);
$cluster->agreed;
cmp_ok($cluster->sql($leader, 'SELECT quorum.revision()'), '>=', $revision, 'the revision has not gone down (17780)');
for my $i ($cluster->members)
{
	ok($cluster->wait_until("space on n$i", sub { in_use($i) < $full / 3 }), "n$i goes on after the crash");
	ok($cluster->wait_until("end of the compaction on n$i", sub { versions($i) == 1000 }), "n$i keeps one version of each key");
}
is($cluster->differences, '', 'all members are equal');
is($cluster->findings,    '', 'all pages are sound');

$cluster->stop;
done_testing();

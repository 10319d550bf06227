# A member that was away too long is brought up by a snapshot, also if either side crashes during it.
#
# Tier: ci
# Needs: nothing
# Also in: quick, main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/snapshot.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(allow_elections);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use SteadyCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = SteadyCluster->new('snapshot', proxies => 1, conf => "pg_quorum.catchup_entries = 100\nmax_wal_size = '1GB'")->start;

# Many writes, so that the log forgets what a stopped member would need.
sub write_much
{
	my ($tag, $keys, $size) = @_;
	my $leader = $cluster->leader;
	$cluster->sql($leader, "
		SET pg_quorum.commit_mode = immediate;
		DO \$\$ BEGIN
		  FOR i IN 1..$keys BY 5 LOOP
		    PERFORM quorum.txn('{}'::quorum.compare[],
		      (SELECT array_agg(quorum.op_put('fill/' || k, repeat('$tag', $size)))
		         FROM generate_series(i, i + 4) k), '{}'::quorum.op[]);
		  END LOOP;
		END \$\$");
	return;
}

# Stop a member and write until the log has forgotten what it needs.
sub outpace
{
	my ($member, $tag, $size) = @_;
	$cluster->node($member)->stop('fast');
	my (undef, $last) = log_bounds($cluster->leader);    # under load, the member's log grows until it stops
	write_much($tag, 1000, $size);

	# The leader keeps more for a follower until it misses it.
	my $leader = $cluster->leader;
	my $first = 0;
	$cluster->wait_until('a shorter log', sub {
			$cluster->try_sql($leader, "SELECT quorum.put('fill/more', '$tag')");
			($first) = log_bounds($leader);
			return $first > $last + 1;
		});
	cmp_ok($first, '>', $last + 1, 'the log has forgotten what the member needs');
	return;
}

sub log_bounds { return split(/\|/, $cluster->sql($_[0], 'SELECT min(index), max(index) FROM quorum.raft_log')) }

# The shape of a snapshot: entries the member never had are not in its log.
my ($away) = $cluster->followers;
my (undef, $last) = log_bounds($away);
$cluster->under_load(
	'away too long',
	sub {
		outpace($away, 'a', 100);
		$cluster->sql($cluster->leader, "SELECT quorum.delete('fill/1', range_end => 'fill/2')");
		$cluster->start_member($away);
		is($cluster->differences, '', 'the member is brought up while writes go on');
	},
	rate => 15);
my ($first) = log_bounds($away);
cmp_ok($first, '>', $last + 1, 'by a snapshot');

# The leader has sent the last chunk long before it arrives.
outpace($away = ($cluster->followers)[0], 'e', 2400);
my $source = $cluster->leader;
my $sent   = 'SELECT snapshots_sent FROM quorum.pg_stat_quorum';
my $before = $cluster->sql($source, $sent);
$cluster->set_links('slow', "$source>$away");
$cluster->start_member($away);
is($cluster->differences, '', 'a member behind a slow link is brought up');
is($cluster->sql($source, $sent) - $before, 1, 'by a single snapshot');
$cluster->heal;

# Killed in the middle, on either side.
write_much('b', 1500, 4000);
for my $side ('receiver', 'sender')
{
	$cluster->under_load(
		"$side killed during a snapshot",
		sub {
			($away) = $cluster->followers;
			outpace($away, 'c', 10);
			my $sender = $cluster->leader;
			$cluster->set_links('slow', "$sender>$away");
			my $observer = $cluster->session($sender);
			$cluster->send_to($observer, "
				DO \$\$ BEGIN
				  WHILE (SELECT state <> 'snapshot' FROM quorum.members WHERE name = 'n$away') LOOP
				    PERFORM pg_sleep(0.02);
				  END LOOP;
				END \$\$;
				SELECT 'state ' || state FROM quorum.members WHERE name = 'n$away';");
			$cluster->start_member($away);
			ok($cluster->hear($observer, qr/state snapshot/), 'a snapshot is on its way');
			$cluster->wait_until('its first chunks', sub { $cluster->sql($away, 'SELECT bytes_received > 1e6 FROM quorum.pg_stat_quorum') eq 't' })
			  or die "the snapshot does not arrive\n";
			my $victim = $side eq 'receiver' ? $away : $sender;
			$cluster->kill_postmaster($victim);
			$cluster->heal;
			$cluster->close_session($observer);
			allow_elections($cluster) if $side eq 'sender';
			$cluster->leader;
			$cluster->start_member($victim);
			is($cluster->differences, '', 'all members become equal');
		},
		rate => 15);
}

# Compaction travels, too.
$cluster->sql($cluster->leader, 'SELECT quorum.compact(quorum.revision())');
is($cluster->differences, '', 'equal after compaction');
($away) = $cluster->followers;
outpace($away, 'd', 10);
$cluster->sql($cluster->leader, 'SELECT quorum.compact(quorum.revision() - 1)');
$cluster->start_member($away);
is($cluster->differences, '', 'equal after a snapshot of a compacted store');
is($cluster->findings, '', 'all pages are sound');

$cluster->stop;
done_testing();

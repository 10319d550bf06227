# A follower's connection to the leader breaks while a write is on it.  The write must succeed
# once, without a change of leader.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/receipts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use Psql;
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'receipts',
	proxies => 1,
	conf => "pg_quorum.request_timeout = '60s'");
$cluster->start;

# A new term would have the write sent again too.
my $leader = prevent_elections($cluster);
my ($follower) = $cluster->followers;
my $link = "$follower>$leader";
my $term = $cluster->sql($leader, 'SELECT term FROM quorum.status');

sub forwarded
{
	return $cluster->sql($follower, 'SELECT proposals_forwarded FROM quorum.pg_stat_quorum');
}

# The leader's backends for the follower's connections
my $backends = "pg_stat_activity WHERE application_name LIKE 'pg_quorum/n$follower%'";

# "cut" loses the command.  With "strand" it arrives after all, behind its repetition.
for my $fault (qw(cut strand))
{
	my $session = $cluster->session($follower);
	$cluster->sql($follower, "SELECT quorum.put('$fault', '0')");

	my $old_pids = $cluster->sql($leader, "SELECT array_agg(pid) FROM $backends");
	my $before = forwarded();
	$cluster->set_links('freeze', $link);
	$cluster->send_to($session, "SELECT 'count', quorum.increment('$fault');");
	eventually("$fault: the write is on its way", sub { forwarded() > $before });
	$cluster->set_links($fault, $link);
	$cluster->set_links('pass', $link) if $fault eq 'cut';
	$cluster->hear($session, qr/count\|\d+|ERROR/);
	like($session->{out}, qr/count\|1$/m, "$fault: it succeeds");
	cmp_ok(forwarded(), '>', $before + 1, "$fault: it was sent again");
	$cluster->close_session($session);

	$cluster->set_links('pass', $link);
	my $count_old = "SELECT count(*) FROM $backends AND pid = ANY ('$old_pids')";
	eventually("$fault: the old connections end", sub { $cluster->sql($leader, $count_old) == 0 });
	is($cluster->sql($follower, "SELECT quorum.increment('$fault')"),
		2, "$fault: it was carried out once");
}

is($cluster->sql($leader, 'SELECT term FROM quorum.status'), $term, 'the leader has stayed');
is($cluster->differences, '', 'all members have the same');
$cluster->stop;
done_testing();

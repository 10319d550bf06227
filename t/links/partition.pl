# Members cut off from one or both others, one way or both, and healed.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/partition.pl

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
use Waits 'await_failed_read';

Psql::keep_all_sessions();

# These faults last for seconds, so few calls in each second meet them.
use constant RATE => 15;

my $cluster = SteadyCluster->new('partition', proxies => 1, conf => "pg_quorum.request_timeout = '3s'")->start;

# Pre-vote: a follower that was away neither unseats the leader nor moves the term.
# Only that follower has a timeout that can pass.
my $leader = $cluster->leader;
my ($away) = $cluster->followers;
allow_elections($cluster, $away);
$cluster->agreed;
my $term = $cluster->sql($leader, 'SELECT term FROM quorum.status');
$cluster->under_load(
	'follower off both others',
	sub {
		my @others = grep { $_ != $away } $cluster->members;
		$cluster->set_links('freeze', $cluster->links_between([$away], \@others));
		await_failed_read($cluster, $away);
		is($cluster->sql($away, 'SELECT quorum.get(\'none\', serializable => true) IS NULL'), 't', 'serializable reads work there');
		$cluster->heal;
		$cluster->agreed;
	},
	rate => RATE);
is($cluster->leader, $leader, 'the leader stays');
is($cluster->sql($leader, 'SELECT term FROM quorum.status'), $term, 'and the term');

# The leader and one follower do not reach each other; the third reaches both.
for my $case ([ 'leader off one follower', 'cut', "$leader>$away", "$away>$leader" ],
	[ 'nothing goes from the leader to one follower', 'freeze', "$leader>$away" ])
{
	my ($name, $mode, @links) = @$case;
	$cluster->under_load(
		$name,
		sub {
			$cluster->set_links($mode, @links);
			await_failed_read($cluster, $away);
			$cluster->heal;
		},
		rate => RATE);
}
allow_elections($cluster);

# While a leader is cut off from both others they elect another; the one cut
# off answers no linearizable call.
for my $mode ('cut', 'freeze')
{
	$cluster->under_load(
		"leader off both others ($mode)",
		sub {
			my $old = $cluster->leader;
			my @others = grep { $_ != $old } $cluster->members;
			my @links = $cluster->links_between([$old], \@others);
			$cluster->set_links($mode, @links);
			my $new = $cluster->leader(among => \@others);
			isnt($new, $old, 'the others elect a leader');
			is($cluster->sql($new, "SELECT quorum.put('side', 'many') > 0"), 't', 'and write');
			my ($state) = $cluster->sql_error($old, "SELECT quorum.get('side')");
			is($state, '57P03', 'no linearizable read on the lone member');
			($state) = $cluster->sql_error($old, "SELECT quorum.put('side', 'lone')");
			like($state, qr/^(?:57P03|08007)$/, 'and no write');
			$cluster->heal;
		},
		rate => RATE);
}

# One way only.
for my $direction ('from', 'to')
{
	$cluster->under_load(
		"nothing goes $direction the leader",
		sub {
			my $old = $cluster->leader;
			my @others = grep { $_ != $old } $cluster->members;
			$cluster->set_links('freeze',
				$direction eq 'from'
				? $cluster->links_from([$old], \@others)
				: $cluster->links_from(\@others, [$old]));
			await_failed_read($cluster, $old);
			$cluster->leader(among => \@others);
			$cluster->heal;
		},
		rate => RATE);
}

$cluster->stop;
done_testing();

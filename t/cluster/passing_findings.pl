# Findings about states that usually pass: a cluster without contents, a member far behind, an election.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/passing_findings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use Findings 'causes';
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

sub diagnosis_of
{
	my ($of, $i) = @_;
	return sub { $of->try_sql($i, 'SELECT quorum.diagnose()') }
}

my $empty = QuorumCluster->new('empty', members => 1);
$empty->make_member(1, "pg_quorum.initial_cluster_state = restore\n");
causes('awaits-contents', diagnosis_of($empty, 1));
$empty->stop('immediate');

my $cluster = QuorumCluster->new(
	'passing',
	plain => [ 1 .. 3 ],
	proxies => 1,
	conf => "pg_quorum.request_timeout = '60s'")->start;
prevent_elections($cluster, leader => 1, timeout => '50s');

# The leader takes a member for reachable until the election timeout is over.
$cluster->set_links('freeze', $cluster->links_from([1], [3]));
my @sessions = map { $cluster->session(1) } 1 .. 10;
$cluster->send_to(
	$_,
	"SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('a', 'b')) || ' written' FROM generate_series(1, 1010);") for @sessions;
$cluster->hear($_, qr/1010 written/) for @sessions;
$cluster->close_session($_) for @sessions;
like(
	causes('behind', diagnosis_of($cluster, 1))->{text},
	qr/"n3" is 10\d{3} log entries behind/,
	'it names the member and its lag');
$cluster->heal;

# Members that start together wait for their long timeout.
$cluster->stop_immediately($_) for $cluster->members;
$cluster->start_member($_) for $cluster->members;
causes('election', diagnosis_of($cluster, 1));

$cluster->stop('immediate');
done_testing();

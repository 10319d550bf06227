# A leader that lacks committed entries: the member that has them stops and says so, and so does the leader.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/diverged.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Damage;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);
use Waits 'make_leader';

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('diverged', plain => [ 1 .. 3 ], proxies => 1)->start;
my $leader = $cluster->leader;
my ($cut, $victim) = grep { $_ != $leader } $cluster->members;
my $node = $cluster->node($victim);
$cluster->sql($leader, "SELECT quorum.put('a', '1')");
is($cluster->differences, '', 'equal before');

# A snapshot of the victim's volume while it runs.
my $damage = Damage->new($cluster);
my $copy = $node->basedir . '/volume';
$damage->snapshot($victim, $copy);
make_leader($cluster, $leader);

# A write that the leader and the victim confirm, and the victim forgets.
$cluster->set_links('cut', "$cut>$leader", "$leader>$cut", "$cut>$victim", "$victim>$cut");
cmp_ok($cluster->sql($leader, "SELECT quorum.put('lost', 'acknowledged')"), '>', 1, 'a write is acknowledged');
$cluster->node($leader)->stop('fast');
$node->stop('immediate');
$damage->roll_back($victim, $copy);
$cluster->heal;
$cluster->start_member($victim);
my $new = $cluster->leader(among => [ $cut, $victim ]);
$cluster->sql($new, "SELECT quorum.put('other', '$_')") for 1 .. 5;

# The member that still has it comes back.
$cluster->start_member($leader);
my $reason;
ok( $cluster->wait_until('quarantine', sub {
		$reason = $cluster->try_sql($leader, 'SELECT quarantined FROM quorum.status'); ($reason // '') ne '' }),
	'the member that has the write stops');
like($reason, qr/committed/, 'and says why');
like(($cluster->sql_error($leader, 'SELECT quorum.revision()'))[1], qr/^CONSTRAINT NAME:  diverged$/m, 'also to programs');
is($cluster->sql($leader, "SELECT quorum.get('lost', serializable => true)"), 'acknowledged', 'it keeps the write');
ok($cluster->wait_until('word from the member', sub {
		$new = $cluster->leader(among => [ $cut, $victim ]);
		$cluster->sql($new, "SELECT state FROM quorum.members WHERE name = 'n$leader'") eq 'diverged' }),
	'the leader shows it');
like(slurp_file($cluster->node($new)->logfile), qr/member "n$leader" has another committed log entry/, 'and has it in its log');
like(slurp_file($cluster->node($leader)->logfile), qr/quarantined.*committed/s, 'so has the member');
cmp_ok($cluster->sql($new, "SELECT quorum.put('other', '6')"), '>', 1, 'the others go on');
$cluster->node($leader)->restart;
ok($cluster->wait_until('the same reason', sub {
		($cluster->try_sql($leader, 'SELECT quarantined FROM quorum.status') // '') eq $reason }),
	'a restart does not forget it');
$cluster->sql($leader, 'SELECT quorum.rejoin()');
ok($cluster->wait_until('rejoin', sub { ($cluster->try_sql($leader, 'SELECT quarantined IS NULL FROM quorum.status') // '') eq 't' }),
	'it can rejoin');
is($cluster->differences, '', 'and all members are equal');
$cluster->stop;
done_testing();

# The cluster is founded only when all its first members know each other.  So one
# that has lost its data is refused, also if the member that could tell the others
# of it is down, and a write that it acknowledged is not lost.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/late_founder.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Damage;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('late', plain => [ 1 .. 3 ]);
my $damage = Damage->new($cluster);

sub reason { my ($i) = @_; return $cluster->try_sql($i, 'SELECT reason FROM quorum.status') // '' }

# Two of three would be a majority.
$cluster->make_member($_) for 1, 2;
for my $i (1, 2)
{
	ok($cluster->wait_until("n$i waits for n3", sub { reason($i) =~ /not founded yet.*no contact with: n3\./ }), "n$i waits for n3");
}
my ($state, $message) = $cluster->sql_error(1, "SELECT quorum.put('early', 'yes')");
is($state, '57P03', 'no write before the founding');
like($message, qr/no contact with: n3/, 'and the error says why');
is($cluster->sql($_, 'SELECT role, term, leader FROM quorum.status'), 'follower|1|', "n$_ does not campaign") for 1, 2;

# Member 2 is stopped as soon as there is a leader.
$cluster->make_member(3);
$cluster->leader;
$cluster->stop_immediately(2);
$cluster->leader(among => [ 1, 3 ]);
$cluster->sql(3, "SELECT quorum.put('acknowledged', 'yes')");

# Only member 1 has the write, and is stopped.
$cluster->stop_immediately(3);
$damage->lose(3, 'replace');
$cluster->start_member(3);
$cluster->sql(3, $cluster->extension);
ok($cluster->wait_until('refusal', sub { reason(3) =~ /cluster exists already/ }), 'the member without its data is refused');
$cluster->node(1)->stop('fast');
$cluster->start_member(2);
$cluster->node(3)->restart;
ok($cluster->wait_until('refusal by n2', sub { reason(3) =~ /cluster exists already.*"n2"/ }),
	'also by a member that was down since the founding');
($state) = $cluster->sql_error(2, "SET pg_quorum.request_timeout = '10s'; SELECT quorum.get('acknowledged')");
is($state, '57P03', 'no quorum rather than a wrong answer');

$cluster->start_member(1);
ok($cluster->leader(among => [ 1, 2 ]), 'the two others have a leader');
is($cluster->sql(2, "SELECT quorum.get('acknowledged')"), 'yes', 'the write is there');
ok( $cluster->wait_until('quarantine', sub { ($cluster->try_sql(3, 'SELECT quarantined FROM quorum.status') // '') ne '' }),
	'the member without its data is quarantined');
$cluster->sql(3, 'SELECT quorum.rejoin()');
is($cluster->differences, '', 'it joins again');

$cluster->stop;
done_testing();

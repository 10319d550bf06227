# Instances that join, may not join, or are removed while they are down.
#
# etcd's issue 20967: removed members came back.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/members/member_joining.pl

use strict;
use warnings;
use File::Path qw(remove_tree);
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(allow_elections prevent_elections);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumNode;
use SteadyCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

my $cluster = SteadyCluster->new('joining', plain => [ 1 .. 5 ], members => 5, founders => 3)->start;
my $conninfo = 'host=127.0.0.1 port=';

sub status_of { return $cluster->try_sql($_[0], "SELECT $_[1] FROM quorum.status") // '' }

# A state of the instance is reached, and it says this why.
sub says
{
	my ($i, $role, $reason, $what) = @_;
	$cluster->wait_until("$role on n$i", sub { status_of($i, 'role') eq $role && status_of($i, 'reason') =~ $reason });
	is(status_of($i, 'role'), $role, "$what: n$i is $role");
	like(status_of($i, 'reason'), $reason, "$what: and says why");
	return;
}

sub log_of { return slurp_file($cluster->node($_[0])->logfile) }

my ($leader, @followers) = ($cluster->leader, $cluster->followers);

# ---- instances that may not join

$cluster->make_member(4, "pg_quorum.initial_cluster_state = existing\n");
says(4, 'joining', qr/has no member "n4"/, 'not added');
is(($cluster->sql_error(4, "SET pg_quorum.request_timeout = '1s'; SELECT quorum.put('from', 'joining')"))[0], '57P03', 'it takes no put');
$cluster->node(4)->stop('fast');
my $early = $cluster->node(4)->data_dir . '.early';
system_or_bail('cp', '-a', $cluster->node(4)->data_dir, $early);
is($cluster->change_members($followers[0], "quorum.member_add('n4', '${conninfo}" . $cluster->port(4) . "') > 0"), 't', 'n4 is added');
is($cluster->current_sql($leader, "SELECT is_learner, state FROM quorum.members WHERE name = 'n4'"), 't|awaited', 'it is awaited');
is(($cluster->sql_error($leader, "SELECT quorum.member_add('n4', 'host=127.0.0.1 port=1')"))[0], '42710', 'not added twice');
is(($cluster->sql_error($leader, "SELECT quorum.member_add('n5', '${conninfo}" . $cluster->port(4) . "')"))[0], '42710', 'nor under another name');
is(($cluster->sql_error($leader, "SELECT quorum.member_promote('n4')"))[0], '55000', 'an awaited member gets no vote');
is(($cluster->sql_error($leader, "SELECT quorum.move_leader('n4')"))[0], '55000', 'nor does it lead');

$cluster->node(4)->append_conf('postgresql.conf', "pg_quorum.initial_cluster_token = 'other'");
my @said = log_of(4) =~ /not taken into the cluster/g;
is(scalar @said, 1, 'its log has one line for its start');
unlike(log_of($leader), qr/has no member/, 'and that of a member none');
$cluster->start_member(4);
ok($cluster->wait_until('n4 votes', sub { ($cluster->try_sql(4, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' }),
	'whatever its token is, it joins, and is made a voter');
$cluster->{size} = 4;
is($cluster->differences, '', 'and is equal');
my $term = status_of($leader, 'term');

# ---- removed while it was down: it does not come back

my ($victim) = grep { $_ != $leader } $cluster->followers;
allow_elections($cluster, $victim);
$cluster->node($victim)->stop('fast');
$cluster->remove_member($leader, $victim);
$cluster->start_member($victim);
says($victim, 'removed', qr/removed from the cluster/, 'removed while it was down');
is(($cluster->sql_error($victim, "SELECT quorum.put('from', 'removed')"))[0], '57P03', 'it takes no put');
$cluster->node($victim)->restart;
says($victim, 'removed', qr/removed from the cluster/, 'started again');
sleep(2.5);
is(status_of($leader, 'term'), $term, 'it disturbed nobody: the term is the same');
is(status_of($leader, 'role'), 'leader', 'and so is the leader');

# the same instance, wiped, with the settings of a founder
$cluster->node($victim)->stop('fast');
$cluster->node($victim)->clean_node;
$cluster->{nodes}[ $victim - 1 ] = QuorumNode->new("joining_wiped");
$cluster->make_member($victim);
says($victim, 'quarantined', qr/cluster exists already/, 'founded anew under its old id');
is(status_of($leader, 'term'), $term, 'that disturbed nobody either');

# and added again: by one call it is back
$cluster->change_members($leader, "quorum.member_add('n$victim', '${conninfo}" . $cluster->port($victim) . "')");
$cluster->sql($victim, 'SELECT quorum.rejoin()');
ok($cluster->wait_until("n$victim votes", sub { ($cluster->try_sql($victim, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' }),
	'added again, it is back');
$cluster->{size} = 4;
is($cluster->differences, '', 'and equal');

# ---- the leader is not among the members that a new instance asks

unlike($cluster->initial_cluster(5), qr/n4=/, 'n5 will not know n4');
prevent_elections($cluster, leader => 4);
$cluster->add_members(4, 5);
is(status_of(5, 'leader'), 'n4', 'but it joins while n4 leads');
is($cluster->differences, '', 'and is equal');

# ---- restored from a backup that is older than its membership, so that it does not know the cluster

$cluster->node(4)->stop('fast');
remove_tree($cluster->node(4)->data_dir);
rename($early, $cluster->node(4)->data_dir) or die "could not restore the backup: $!";
$cluster->start_member(4);
says(4, 'quarantined', qr/cop/, 'restored');
$cluster->try_sql(4, 'SELECT quorum.rejoin()');
ok($cluster->wait_until('n4 votes', sub { ($cluster->try_sql(4, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' }),
	'it rejoins');
is($cluster->differences, '', 'and is equal again');

is($cluster->findings, '', 'all pages are sound');

$cluster->stop;
done_testing();

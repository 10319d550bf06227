# Members of this version beside members of the next one, which knows a higher cluster version.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/cluster_version.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('version', members => 4, founders => 3)->start;
my @founders = (1 .. 3);

# Restart a member as the next version, or as this one.
sub install
{
	my ($i, $next) = @_;
	my $file = $cluster->node($i)->data_dir . '/fault.next_version';
	$cluster->node($i)->stop;
	$next ? append_to_file($file, '') : unlink($file);
	$cluster->start_member($i);
	return;
}

sub log_of { return slurp_file($cluster->node($_[0])->logfile) }
sub problem { return $cluster->try_sql($_[0], 'SELECT reason FROM quorum.status') // 'no answer' }
sub has_version { my ($i, $version) = @_; return $cluster->wait_until("version $version on n$i", sub { log_of($i) =~ /cluster version raised from \d to $version/ }) }
sub can_write { my ($i) = @_; return $cluster->sql($i, "SELECT quorum.put('written', 'by n$i') > 0") eq 't' }

my ($a, $b) = $cluster->followers;
install($a, 1);
$cluster->agreed;
ok(can_write($_), "n$_ can write in a mixed cluster") for @founders;
ok($cluster->wait_until('a notice', sub { problem($a) =~ /^Members are not upgraded yet: n\d, n\d\.  The cluster version is 4\.$/ }),
	'the newer member names the older ones');
causes('older-members', sub { $cluster->try_sql($a, 'SELECT quorum.diagnose()') });
install($a, 0);
$cluster->agreed;
ok(can_write($a), 'it can go back');
ok($cluster->wait_until('no reason', sub { problem($a) eq '' }), 'and has no problem');

for my $i (@founders)
{
	unlike(log_of($_), qr/cluster version raised/, "n$_ keeps the version while n$i is old") for @founders;
	install($i, 1);
	$cluster->agreed;
}
ok(has_version($_, 5), "n$_ has the next version") for @founders;
ok(can_write($_), "n$_ can write") for @founders;

# Too old
install($b, 0);
my $refusal = qr/the cluster version is 5, this pg_quorum knows versions 1 to 4/;
ok($cluster->wait_until('a refusal', sub { log_of($b) =~ /ERROR:  $refusal/ }), 'then nobody can go back');
like(($cluster->sql_error($b, $_))[1], $refusal, "$_ says why") for 'SELECT * FROM quorum.status', "SELECT quorum.get('written', serializable => true)";
ok(can_write($a), 'the others work');
install($b, 1);
$cluster->agreed;
ok(can_write($b), 'the next version takes part again');

$cluster->change_members(1, "quorum.member_add('n4', '" . $cluster->peer_conninfo(1, 4) . "')");
$cluster->make_member(4, "pg_quorum.initial_cluster_state = existing\n");
ok($cluster->wait_until('a refusal', sub { problem(4) =~ /pg_quorum is too old for the cluster/ }), 'a new member that is too old is not taken in') or diag(problem(4));
install(4, 1);
ok($cluster->wait_until('n4 votes', sub { ($cluster->try_sql(4, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' }), 'but the next version is');
is($cluster->differences, '', 'all members are equal');

$cluster->stop;
done_testing();

# Members are brought to a newer major version of PostgreSQL, one after the other, with pg_upgrade.
#
# Needs an earlier major version that is installed beside this one, with pg_quorum.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/pg_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

# The newest earlier version, where each has a folder with its number, as on Debian
chomp(my $bin = `pg_config --bindir`);
my ($folder, $major) = substr($bin, length($ENV{PGQ_INSTALLATION} // '')) =~ m{^(.*)/(\d+)/bin$};
my ($old) = sort { $b <=> $a } grep { $_ < $major && -e "$folder/$_/lib/pg_quorum.so" } map { m{/(\d+)$} } glob(($folder // '') . '/*');
plan skip_all => 'there is no earlier major version of PostgreSQL with pg_quorum' unless $old;
note("from PostgreSQL $old to $major");

# Upgrade a member as docs/operate/upgrades.md says.  Returns the old instance, which is stopped.
sub upgrade
{
	my ($cluster, $i, $mode) = @_;
	my $from = $cluster->node($i);
	my $to = PostgreSQL::Test::Cluster->new($from->name . "_$major", port => $from->port);
	my @checksums = $from->safe_psql('postgres', 'SHOW data_checksums') eq 'on' ? '--data-checksums' :
	  $major >= 18 ? '--no-data-checksums' : ();
	$from->stop('fast');
	$to->init(allows_streaming => 1, extra => [ '-A', 'trust', @checksums ]);
	$cluster->{nodes}[ $i - 1 ] = $to;
	$cluster->configure($i);
	chdir($PostgreSQL::Test::Utils::tmp_check) or die "chdir: $!";
	command_ok(
		[
			'pg_upgrade', $mode, '--no-sync', '--old-bindir', "$folder/$old/bin", '--new-bindir', $bin,
			'--old-datadir', $from->data_dir, '--new-datadir', $to->data_dir,
			'--socketdir', $to->host, '--old-port', $from->port, '--new-port', $to->port ],
		'pg_upgrade ' . $mode);
	$to->start;
	return $from;
}

sub reason { my ($cluster, $i) = @_; return $cluster->try_sql($i, "SELECT quarantined FROM quorum.status WHERE role = 'quarantined'") }

my $cluster = QuorumCluster->new('upgrade', postgres => "$folder/$old")->start;
$cluster->sql(1, "SELECT quorum.put('before', 'the upgrade')");
$cluster->sql(1, 'CREATE TABLE own AS SELECT 1 AS row');
my $first;
$cluster->under_load(
	'upgrade',
	sub {
		for my $i ($cluster->members)
		{
			my $from = upgrade($cluster, $i, $i == 2 ? '--link' : '--copy');
			$first //= $from;
			ok($cluster->wait_until('quarantine', sub { reason($cluster, $i) }), "n$i: waits for a decision");
			like(reason($cluster, $i), qr/pg_upgrade/, "n$i: and says why");
			is($cluster->sql($i, "SELECT quorum.get('before', serializable => true)"), 'the upgrade', "n$i: has the data");
			$cluster->sql($i, 'SELECT quorum.rejoin()');
			ok($cluster->wait_until("n$i votes", sub {
				($cluster->try_sql($i, 'SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' }),
				"n$i: rejoins");
		}
	});
is($cluster->sql(1, 'SELECT row FROM own'), 1, 'the tables of the database are there');

# The old instance of n1 is started by mistake, at the same address.
$cluster->node(1)->stop('fast');
$first->start;
ok($cluster->wait_until('the removal', sub { ($first->psql('postgres', 'SELECT role FROM quorum.status'))[1] eq 'removed' }),
	'an old instance is no member any more');
$first->stop('fast');
$cluster->start_member(1);
is($cluster->differences, '', 'and does no harm');
$cluster->stop;

# The only member of a cluster has nobody who could give it a copy.
my $single = QuorumCluster->new('single', members => 1, postgres => "$folder/$old")->start;
$single->sql(1, "SELECT quorum.put('a', 'kept')");
my $state = 'SELECT revision, hash FROM quorum.hash_kv()';
my $before = $single->sql(1, $state);
my $from = upgrade($single, 1, '--copy');
$single->node(1)->stop('fast');
$from->start;
ok($single->wait_until('return', sub { ($from->psql('postgres', "SELECT quorum.get('a')"))[1] eq 'kept' }),
	'one can return to the old version');
$from->stop('fast');
$single->start_member(1);
$single->sql(1, 'SELECT quorum.new_cluster(0)');
is($single->sql(1, $state), $before, 'a single member founds a cluster with the same data and revisions');
cmp_ok($single->sql(1, "SELECT quorum.put('a', 'changed')"), '>', 0, 'and takes writes');

$single->stop;
done_testing();

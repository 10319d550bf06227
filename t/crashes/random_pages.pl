# Pages and files of one member after the other are damaged at random, while it runs or
# is stopped.  It must never answer wrongly, say so, and end equal to the others, by itself.
# The others, which verify their pages all the time, must find nothing.
#
# PGQ_FAULT_SEED is the seed of the first episode, and the next one has the next number.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/random_pages.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use BadPages qw(file_of blocks_with harm start_on_bad_disk set_checksums fill value_of);
use Dice 'pick';
use FaultSeed 'fault_seed';
use FaultSteps;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $seed = fault_seed();
my $episodes = FaultSteps->new($ENV{PGQ_SOAK} ? 100 : 8);
diag("PGQ_FAULT_SEED=$seed");

my $cluster = QuorumCluster->new(
	'pages',
	plain => [ 1 .. 3 ],
	gateway => 1,
	conf => "autovacuum = off\npg_quorum.scrub_interval = 1\n")->start;
my %checksums = (1 => 'on', 2 => 'on', 3 => 'off');

# like the member that "pg_quorum create" has made, it knows the others only from its store
$cluster->node(1)
  ->append_conf('postgresql.conf',
	"pg_quorum.initial_cluster = 'n1=" . $cluster->peer_conninfo(1, 1) . "'");
set_checksums($cluster, $_, $checksums{$_}) for $cluster->members;

sub note_of { my ($i) = @_; return $cluster->node($i)->data_dir . '/pg_quorum.damage' }

sub notes
{
	my (@members) = @_;
	return join('', map { -e note_of($_) ? slurp_file(note_of($_)) : '' } @members);
}

sub episode
{
	my ($number) = @_;
	srand($number);
	my $i = pick($cluster->members);
	my @others = grep { $_ != $i } $cluster->members;
	my $relation = pick(qw(mvcc mvcc raft_log));
	my $runs = rand() < 0.3;
	my $how = pick(
		qw(zero garbage sector),
		$runs ? () : qw(truncate truncate unlink),
		$checksums{$i} eq 'on' ? qw(flip flip) : ());
	my $where = $runs ? 'values' : pick(qw(meta members values any any));
	my ($place, $compacts) = (rand(), rand() < 0.5);
	my $node = $cluster->node($i);

	# so that the limit of repairs is not reached
	if (-e note_of($i)) { $node->stop; unlink(note_of($i)); $cluster->start_member($i) }
	fill($cluster, $others[0]);
	my $file = file_of($cluster, $i, $relation);
	$cluster->try_sql($i, "SELECT quorum.move_leader('n$i')") if $runs;
	$node->stop if !$runs;

	# in a block that was never used, zeroes are no damage
	my %patterns = (
		members => qr/host=127/,
		values => qr/VALUE/,
		any => $how =~ /flip|garbage/ ? qr/./s : qr/VALUE|xxxx/);
	my @blocks = $where eq 'meta' ? () : blocks_with($file, $patterns{$where});
	my $block = $blocks[ $place * @blocks ] // 0;

	# a member that cannot read its identity waits for the disk, or for an operator (docs/reference/reactions.md#damaged-data)
	$how = 'garbage' if $how eq 'sector' && $relation eq 'raft_log' && $block == 0;
	my $what =
	  "episode $number: $how, block $block of $relation on n$i" . ($runs ? ', which runs' : '');
	my ($notes, $logged) = (notes(@others), -s $node->logfile);
	harm($file, $how, $block);
	start_on_bad_disk($cluster, $i) if !$runs;

	my %answers;
	my $is_whole = $cluster->wait_until(
		"the repair of n$i",
		sub {
			$answers{
				$cluster->try_sql(
					$i, "SELECT count(*) FROM generate_series(1, 600, 3) n
				WHERE quorum.get('k/' || n, serializable => true) IS DISTINCT FROM ${\ value_of('n')}") // 0
			}++;

			# not earlier, or a write might replace the page
			return 0 if !-e note_of($i);
			$cluster->try_sql($others[0],
				"SELECT quorum.put('k/' || n, ${\ value_of('n')}) FROM (SELECT 1 + (random() * 599)::int) r (n)"
			);
			$cluster->try_sql($others[0], 'SELECT quorum.compact(quorum.revision())') if $compacts;
			return $cluster->try_sql(
				$i, q{SELECT 1 FROM quorum.diagnose() d
				WHERE d->>'role' IN ('leader', 'follower') AND d->'findings' @> '[{"id": "repaired"}]'});
		});
	ok($is_whole, "$what: it is repaired, and says so")
	  or return diag(map { $cluster->try_sql($_, 'SELECT quorum.diagnose()') } $cluster->members);
	is(join(' ', keys %answers), '0', 'no answer was wrong');
	is($cluster->differences . $cluster->findings($i), '', 'it is sound, and equal to the others');
	is(notes(@others), $notes, 'they have found nothing');
	my $log = slurp_file($node->logfile, $logged);
	cmp_ok(scalar(() = $log =~ /exited with exit code 1/g),
		'<=', 5, 'no worker has failed in a loop');
	unlike($log, qr/terminated by signal/, 'or crashed');
	return 1;
}

$seed++ while $episodes->take && episode($seed);

$cluster->stop;
command_ok([ 'pg_checksums', '--check', '-D', $cluster->node($_)->data_dir ],
	"no bad page is left on n$_")
  for 1, 2;
done_testing();

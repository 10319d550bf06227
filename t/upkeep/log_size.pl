# The log keeps few bytes unless a follower needs more, and its file shrinks by itself.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/log_size.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HTTP::Tiny;
use PostgreSQL::Test::Utils 'slurp_file';
use SteadyCluster;
use Test::More;

plan skip_all => 'minutes pass at once only with fault points' unless $ENV{FAULT_POINTS};

my $cluster =
  SteadyCluster->new('log_size', gateway => 1, conf => "pg_quorum.request_timeout = '2min'")->start;

sub log_mb
{
	my ($i) = @_;
	return $cluster->current_sql($i, "SELECT pg_relation_size('quorum.raft_log') >> 20");
}

sub has_snapshot
{
	my ($i) = @_;
	log_mb($i);
	return slurp_file($cluster->node($i)->logfile) =~ /state at index \d+ installed/ ? 1 : 0;
}

sub defragment
{
	my ($i) = @_;
	return HTTP::Tiny->new(timeout => 300)
	  ->post('http://' . $cluster->endpoint($i) . '/v3/maintenance/defragment', { content => '{}' })
	  ->{status};
}

# The comparison fails, so the values are only in the log.
sub write_40_mb
{
	return $cluster->sql(
		1,
		q{SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.cas('k', 1, repeat('v', 1 << 20))) FROM generate_series(1, 40)});
}

$cluster->node(3)->stop;
write_40_mb();
cmp_ok(log_mb(2), '<=', 32, 'a follower keeps little');
cmp_ok(log_mb(1), '>=', 40, 'the leader keeps what an absent one needs');
$cluster->start_member(3);
is(has_snapshot(3), 0, 'which then needs no snapshot');
is(defragment(1), 200, 'Defragment');
cmp_ok(log_mb(1), '<=', 24, 'gives the space back at once');

$cluster->sql(2, 'ALTER SYSTEM SET pg_quorum.catchup_entries = 6000; SELECT pg_reload_conf()');
$cluster->node(3)->stop;
write_40_mb();
is(defragment($_), 200, "Defragment on n$_") for 1, 2;
cmp_ok(log_mb(1), '>=', 40, 'keeps what a follower needs');
cmp_ok(log_mb(2), '>=', 40, 'and a number of entries that was set');
$cluster->advance_clock(6 * 60);
ok($cluster->wait_until('a smaller file', sub { log_mb(1) <= 32 }),
	'an idle leader does not wait for ever');

$cluster->stop_immediately(1);
$cluster->start_member($_) for 1, 3;
is($cluster->sql(1, 'SELECT count(*) FROM quorum.check()'), 0, 'the log is sound after a crash');
is($cluster->differences(1 .. 3), '', 'and all members are equal');
$cluster->stop;
done_testing();

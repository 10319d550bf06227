# Automatic compaction by time: on whoever leads, and nothing at rest.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/autocompact.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Time::HiRes qw(sleep time);
use SteadyCluster;
use Test::More;

Psql::keep_all_sessions();

# In seconds.
use constant RETENTION => $ENV{FAULT_POINTS} ? 300 : 3;

my $cluster = SteadyCluster->new('autocompact', plain => [ 1 .. 3 ], members => 3, conf => <<"CONF")->start;
ssl = off
pg_quorum.auto_compaction_mode = periodic
pg_quorum.auto_compaction_retention = '@{[ RETENTION ]}s'
CONF
my $leader = $cluster->leader;

sub revision { return $cluster->sql($_[0], 'SELECT revision FROM quorum.status') }
sub compacted { return $cluster->try_sql($_[0], 'SELECT compacted_revision FROM quorum.status') // -1 }

sub configure_all
{
	my (%settings) = @_;
	$cluster->sql($_, join('', map { "ALTER SYSTEM SET pg_quorum.$_ = '$settings{$_}';" } keys %settings) . 'SELECT pg_reload_conf()') for $cluster->members;
	return;
}

# Let seconds or a tenth of the retention pass, and wait until each member has had a turn and has applied its log.
my $skipped = 0;
sub pass_time
{
	my ($seconds) = (@_, RETENTION / 10);
	$cluster->advance_clock($seconds);
	$skipped += $seconds if $ENV{FAULT_POINTS};
	for my $i ($cluster->running)
	{
		$cluster->wait_until("a turn of n$i", sub { $cluster->current_sql($i, 'SELECT applied_index = last_log_index FROM quorum.status') eq 't' });
	}
	return;
}

# What was written goes after the retention, and not before.
$cluster->sql($leader, q{SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('a', i::text)) FROM generate_series(1, 49) AS i});
my $written = time();
my ($revision, $at_once) = split(/\n/, $cluster->sql($leader, q{SELECT quorum.put('a', '50'); SELECT compacted_revision FROM quorum.status}));
ok($at_once < $revision, 'nothing is compacted at once');
ok($cluster->wait_until('compaction', sub { pass_time(); compacted($leader) == $revision }), 'it is after the retention');
cmp_ok(time() + $skipped - $written, '>=', RETENTION * 2 / 3, 'not before');
cmp_ok($skipped, '<', 7 * RETENTION, 'nor many retentions later');
is($cluster->sql($leader, q{SELECT quorum.get('a')}), '50', 'the newest version stays');
for my $i ($cluster->members)
{
	ok($cluster->wait_until("n$i", sub { compacted($i) == $revision }), "compacted on n$i");
}

# At rest nothing goes through the log.
my $index = $cluster->sql($leader, 'SELECT commit_index FROM quorum.status');
pass_time() for 1 .. 17;
is($cluster->sql($leader, 'SELECT commit_index FROM quorum.status'), $index, 'nothing happens at rest');

# Another leader goes on, with what it has noted itself.
$cluster->sql($leader, q{SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('b', i::text)) FROM generate_series(1, 50) AS i});
$revision = revision($leader);
pass_time() for 1 .. 3;
$cluster->node($leader)->stop('fast');
my $next = $cluster->leader;
isnt($next, $leader, 'another member leads');
$skipped = 0;
ok($cluster->wait_until('compaction by the next leader', sub { pass_time(); compacted($next) >= $revision }),
	'the next leader compacts');
cmp_ok($skipped, '<', 7 * RETENTION, 'within a few retentions');
$cluster->start_member($leader);
ok($cluster->wait_until('catching up', sub { compacted($leader) >= $revision }), 'and the other follows');

# A member with a fresh copy learns the ages from the others, and a shorter retention uses them.
# Real time cannot stand in for the days that pass here.
SKIP:
{
	skip('the clock cannot be advanced', 4) if !$ENV{FAULT_POINTS};
	my $fresh = $leader;
	configure_all(auto_compaction_retention => '240h', scrub_interval => '1d', corrupt_check_interval => '1d');
	pass_time(1);
	$revision = $cluster->sql($next, q{SELECT quorum.put('b', 'old')});
	pass_time($_) for 1, 1, 3 * 86_400;
	$cluster->sql($next, q{SELECT quorum.put('b', 'new')});

	$cluster->node($fresh)->stop('fast');
	$cluster->node($fresh)->append_conf('postgresql.conf', 'log_min_messages = debug1');
	unlink($cluster->node($fresh)->data_dir . '/pg_quorum.identity') or BAIL_OUT("unlink: $!");
	$cluster->start_member($fresh);
	$cluster->wait_until('the quarantine', sub { $cluster->sql($fresh, 'SELECT role FROM quorum.status') eq 'quarantined' });
	$cluster->sql($fresh, 'SELECT quorum.rejoin()');
	$cluster->await_vote($fresh);
	$cluster->wait_until('its lead', sub { $cluster->try_sql($fresh, "SELECT quorum.move_leader('n$fresh')"); $cluster->leader == $fresh });
	cmp_ok(compacted($fresh), '<', $revision, 'a longer retention keeps more');
	configure_all(auto_compaction_retention => '48h');
	$skipped = 0;
	ok($cluster->wait_until('compaction by the fresh member', sub { pass_time(600) if $skipped < 86_400 / 2; compacted($fresh) == $revision }),
		'a fresh member knows what is two days old');

	for my $worker (qw(scrubber checker))
	{
		ok($cluster->wait_until("the $worker", sub { $cluster->node($fresh)->log_contains(qr/starting background worker process "pg_quorum $worker"/) }),
			"after a restart, the $worker does not wait for its whole interval");
	}
}

# Off means off.
configure_all(auto_compaction_retention => 0);
$leader = $cluster->leader;
my $before = compacted($leader);
$cluster->sql($leader, q{SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('c', i::text)) FROM generate_series(1, 50) AS i});
pass_time() for 1 .. 20;
is(compacted($leader), $before, 'without a retention nothing is compacted');
is($cluster->differences, '', 'all members are equal');

$cluster->stop;
done_testing();

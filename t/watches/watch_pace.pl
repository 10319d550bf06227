# Listeners that read late, or not at all, do not hold up the notifications of the others.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_pace.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Watchers;

use constant SESSIONS => 4;
use constant EVENTS   => 200;

# With another channel, a session gets its events through PostgreSQL's queue.
use constant WATCH => "LISTEN another; SELECT quorum.watch('k/', prefix => true)";

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('pace', members => 1,
	conf => "pg_quorum.stall_timeout = 0\npg_quorum.request_timeout = '120s'\nlog_min_messages = debug1")->start;
my $node = $cluster->node(1);
my $notifier = $cluster->wait_until('the notifier', sub { $cluster->worker_pid(1, 'pg_quorum notifier') });

sub put_pages { return $cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('k/' || n, repeat('v', 7000)) FROM generate_series(1, $_[0]) n") }
sub times_not_waited { return scalar(() = slurp_file($node->logfile) =~ /notifier goes on without/g) }

# PostgreSQL wakes a listener of another database only when it is four pages behind.
$cluster->sql(1, 'CREATE DATABASE other');
my $other = Watchers->new($node->connstr('other'), 1, 'LISTEN anything');
my $watchers = Watchers->new($cluster->conninfo(1), 1, WATCH);
for my $n (1 .. 60)
{
	put_pages(1);
	$watchers->heard_until(sub { $watchers->payloads == $n }) or die "event $n has not come";
}
cmp_ok(times_not_waited(), '<', 5, 'the notifier does not wait for an idle listener of another database');
$_->finish for $other, $watchers;

# A backlog takes many batches.  They must not all wait for the slow listener.
# A backlog would not end if the pause before it became the interval of its batches.
$watchers = Watchers->new($cluster->conninfo(1), SESSIONS, WATCH);
my $slow = $cluster->session(1);
my $events = 0;
for my $case (
	[ 'that stays in a transaction', "LISTEN another; SELECT quorum.watch('k/1'); BEGIN", '' ],
	[ 'with one transaction after the other', 'COMMIT', "SELECT 'SELECT pg_sleep(0.45)' FROM generate_series(1, 2000) \\gexec" ])
{
	my ($what, $first, $then) = @$case;
	$cluster->send_to($slow, "$first;\nSELECT '$what'; $then");
	$cluster->hear($slow, qr/$what/);

	$cluster->stop_asleep(1, $notifier);
	put_pages(EVENTS);
	$events += EVENTS;
	my $not_waited = times_not_waited();
	$cluster->advance_clock($ENV{FAULT_POINTS} ? 600 : 1);
	kill('CONT', $notifier);
	is($watchers->settles_at($events, $_), $events, "beside a listener $what, session $_ hears all") for 0 .. SESSIONS - 1;
	cmp_ok(times_not_waited(), '>', $not_waited, 'the notifier goes on without that listener');
}
$watchers->finish;
$cluster->close_session($slow);
$cluster->sql(1, "SELECT pg_terminate_backend(pid, 120000) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()");

# The notifier knows who listens, and who has read.  The others have all read when an event is put.
$watchers = Watchers->new($cluster->conninfo(1), SESSIONS, WATCH);
my @sessions = map {
	my $session = $cluster->session(1);
	$cluster->send_to($session, "$_;\nBEGIN;\nSELECT 'begun';");
	$cluster->hear($session, qr/begun/);
	$session;
} 'LISTEN a; LISTEN b; UNLISTEN a', "LISTEN a; SELECT quorum.watch('k/1')", 'LISTEN a; LISTEN a; UNLISTEN a',
  "SELECT quorum.unwatch(channel) FROM quorum.watch('x')", "LISTEN a;\nDISCARD ALL";
put_pages(EVENTS);
$watchers->settles_at(EVENTS, $_) for 0 .. SESSIONS - 1;
my $offset = -s $node->logfile;
put_pages(1);
$watchers->settles_at(EVENTS + 1);
my $woken = $node->pg_version->major >= 19 ? 1 : 2;
like(slurp_file($node->logfile, $offset), qr/notifier goes on without $woken of 6 listeners/, 'only those woken in a transaction are behind');
$watchers->finish;
$cluster->close_session($_) for @sessions;

$cluster->stop;
done_testing();

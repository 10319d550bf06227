# A proxy's watches on a link that is slow, or breaks again and again.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_slow_link.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IO::Select;
use IO::Socket::INET;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep);
use Watchers;

use constant EVENTS => 30;    # of a revision; each has about 1 kB

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('link', members => 1)->start;
my $mode_file = PostgreSQL::Test::Utils::tempdir() . '/mode';
my $carried   = "$mode_file.carried";    # a copy of all that was slow

sub set_mode
{
	append_to_file("$mode_file.new", $_[0]);
	rename("$mode_file.new", $mode_file) or die "rename: $!";
	return;
}

# Pass a connection on.  "slow" carries 50 kB a second, and "fast" all.  "break" ends it after
# 100 kB from the member, and "down" at once.  "break once" is followed by "down".
sub pass_on
{
	my ($client) = @_;
	my $member = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $cluster->port(1)) or return;
	my $select = IO::Select->new($client, $member);
	my $sent = 0;
	while (my ($from) = $select->can_read)
	{
		my $length = sysread($from, my $bytes, 4096) or return;
		my $mode = slurp_file($mode_file);
		$sent += $length if $from == $member && $mode =~ /^break/;
		set_mode('down') if $mode eq 'break once' && $sent > 100_000;
		return if $mode eq 'down' || $sent > 100_000;
		syswrite($from == $member ? $client : $member, $bytes);
		next if $mode ne 'slow';
		append_to_file($carried, $bytes);
		sleep($length / 50_000);
	}
	return;
}

set_mode('slow');
my $link = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 10) or die "listen: $!";
my $link_pid = fork() // die "fork: $!";
if ($link_pid == 0)
{
	alarm(1200);
	local $SIG{CHLD} = 'IGNORE';
	while (my $client = $link->accept)
	{
		next if fork();
		pass_on($client);
		last;
	}
	POSIX::_exit(0);
}

my $proxy = $cluster->start_proxy("pg_quorum.proxy_for = '" . $cluster->conninfo(1) . ' port=' . $link->sockport . "'");
my $listener = Watchers->new($proxy->connstr('postgres'), 1, "SELECT quorum.watch('k/', prefix => true)");
my $written = 0;

sub write_revisions
{
	my ($revisions, $events) = @_;
	$cluster->sql(1, "SELECT count(quorum.put('k/' || i, repeat('v', 900))) FROM generate_series(1, $events) i;" x $revisions);
	$written += $revisions * $events;
	return;
}

sub hears_all { return $listener->heard_until(sub { $listener->payloads >= $written }) }

# Other watches have whole revisions before the long one.  That is no reason to give up on it.
my $others = Watchers->new($proxy->connstr('postgres'), 16, "SELECT quorum.watch('other')");
my $writer = $cluster->session(1);
$cluster->send_to($writer, "SELECT quorum.put('other', '') \\watch 1");
$others->heard_until(sub { $others->payloads > 0 });
my $relay = $proxy->safe_psql('postgres', "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum relay'");
my $connection = "SELECT string_agg(pid::text, ' ' ORDER BY pid) FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy'";
my $first = $cluster->sql(1, $connection) or die 'the relay has no session';
kill('STOP', $relay);
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate; SELECT quorum.put('other', '') FROM generate_series(1, 3)");
write_revisions(1, 30 * EVENTS);
kill('CONT', $relay);
ok(hears_all(), 'a revision arrives that takes longer than a statement may');
is($cluster->sql(1, $connection), $first, 'on the first connection');
$cluster->close_session($writer);
$others->finish;
$cluster->wait_until('the end of the other watches', sub { $proxy->safe_psql('postgres', 'SELECT count(*) FROM quorum.watches') == 1 });

my $before = $written;
unlink($carried);
write_revisions(100, EVENTS);
$listener->heard_until(sub { $listener->payloads > $before + 20 * EVENTS }) or die 'no events';
cmp_ok(-s $carried, '<', 2_000_000, 'a backlog of 3 MB does not hold back what has arrived');
set_mode('fast');
hears_all();

set_mode('break once');
write_revisions(10, EVENTS);
$cluster->wait_until('the break', sub { slurp_file($mode_file) eq 'down' });
$cluster->wait_until('an attempt to connect', sub { slurp_file($proxy->logfile) =~ /could not connect to any member/ });
is($listener->settles_at(0) % EVENTS, 0, 'a connection that breaks within a revision leaves no part of it');

write_revisions(10, EVENTS);
set_mode('break');
ok(hears_all(), 'connections that break before any statement returns make progress');

my @events = map { "$_->{mod_revision} $_->{key}" } $listener->events;
is(scalar(keys %{ { map { ($_ => 1) } @events } }), $written, 'each event has come');
is($listener->settles_at($written), $written, 'once');

$listener->finish;

sub cut_link
{
	my $sessions = "FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy'";
	set_mode('down');
	$cluster->sql(1, "SELECT pg_terminate_backend(pid, 120000) $sessions");
	return;
}

sub kinds_heard { return join(' ', map { $_->{key} // $_->{type} } $_[0]->events) }

# A watch with one event, and another with a backlog that outlasts many connections
set_mode('fast');
my $both = Watchers->new($proxy->connstr('postgres'), 1, "SELECT quorum.watch('k/', prefix => true), quorum.watch('lone')");
$cluster->sql(1, "SELECT quorum.put('lone', ''), quorum.put('k/0', '')");
$both->settles_at(2);
cut_link();
write_revisions(3, EVENTS);
$cluster->sql(1, "SELECT quorum.put('lone', '')");
write_revisions(20, EVENTS);
set_mode('break');
$both->heard_until(sub { $both->payloads >= 3 + 23 * EVENTS });
is((($both->events)[ 2 + 3 * EVENTS ])->{key}, 'lone', 'no watch waits for the later events of another');

# A revision that is larger than what any connection carries
my $had = $both->payloads;
write_revisions(1, 10 * EVENTS);
ok($both->heard_until(sub { $both->payloads >= $had + 10 * EVENTS }), 'a revision arrives over several connections');
$both->finish;

# History is compacted while the link is down, but none that a watch lacks
set_mode('fast');
$both = Watchers->new($proxy->connstr('postgres'), 1, "SELECT quorum.watch('busy'), quorum.watch('quiet')");
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate; SELECT quorum.put('busy', '') FROM generate_series(1, 3)");
$both->heard_until(sub { $both->payloads >= 3 });
cut_link();
$cluster->sql(1, "SELECT quorum.compact(quorum.revision())");
$cluster->node(1)->restart;
$cluster->leader;
$cluster->sql(1, "SELECT quorum.put('quiet', '')");
set_mode('fast');
$both->settles_at(4);
is(kinds_heard($both), 'busy busy busy quiet', 'a quiet watch is as far as a busy one');

cut_link();
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('other', '') FROM generate_series(1, 3); SELECT quorum.compact(quorum.revision())");
set_mode('fast');
my $current = $cluster->sql(1, 'SELECT quorum.revision()');
$proxy->poll_query_until('postgres', "SELECT coalesce(min(told_revision) >= $current, true) FROM quorum.watches");
$cluster->sql(1, "SELECT quorum.put('quiet', '')");
$both->settles_at(5);
is(kinds_heard($both), 'busy busy busy quiet quiet', 'watches outlast a compaction of changes to other keys');

cut_link();
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('busy', '') FROM generate_series(1, 3); SELECT quorum.compact(quorum.revision())");
set_mode('fast');
$both->heard_until(sub { $both->payloads >= 6 });
$cluster->sql(1, "SELECT quorum.put('quiet', '')");
$both->settles_at(7);
is(kinds_heard($both), 'busy busy busy quiet quiet COMPACTED quiet', 'only a watch that has missed events ends');
$both->finish;

$proxy->stop;
kill('TERM', $link_pid);
$cluster->stop;
done_testing();

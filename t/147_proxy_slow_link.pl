# A proxy's watches on a link that is slow, or breaks again and again.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/147_proxy_slow_link.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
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

my $cluster = QuorumCluster->new('link', members => 1)->start;
my $mode_file = PostgreSQL::Test::Utils::tempdir() . '/mode';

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
		sleep($length / 50_000) if $mode eq 'slow';
	}
	return;
}

set_mode('slow');
my $link = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 10) or die "listen: $!";
my $link_pid = fork() // die "fork: $!";
if ($link_pid == 0)
{
	alarm(600);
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
	$cluster->sql(1, 'SET pg_quorum.commit_mode = on_commit;'
		  . "SELECT count(quorum.put('k/' || i, repeat('v', 900))) FROM generate_series(1, $events) i;" x $revisions);
	$written += $revisions * $events;
	return;
}

sub hears_all { return $listener->heard_until(sub { $listener->payloads >= $written }, 90) }

# Other watches have whole revisions before the long one.  That is no reason to give up on it.
my $others = Watchers->new($proxy->connstr('postgres'), 16, "SELECT quorum.watch('other')");
my $writer = $cluster->session(1);
$cluster->send_to($writer, "SELECT quorum.put('other', '') \\watch 1");
$others->heard_until(sub { $others->payloads > 0 });
my $relay = $proxy->safe_psql('postgres', "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum relay'");
my $connection = "SELECT string_agg(DISTINCT pid::text, ' ') FROM quorum.watches";
my $first = $cluster->sql(1, $connection) or die 'the relay has no session';
kill('STOP', $relay);
$cluster->sql(1, "SELECT quorum.put('other', '') FROM generate_series(1, 3)");
write_revisions(1, 30 * EVENTS);
kill('CONT', $relay);
ok(hears_all(), 'a revision arrives that takes longer than a statement may');
is($cluster->sql(1, $connection), $first, 'on the first connection');
$cluster->close_session($writer);
$others->finish;
$cluster->wait_until('the end of the other watches', sub { $cluster->sql(1, 'SELECT count(*) FROM quorum.watches') == 1 });

my $before = $written;
write_revisions(100, EVENTS);
ok($listener->heard_until(sub { $listener->payloads > $before + 20 * EVENTS }, 40), 'a long backlog does not hold back what has arrived');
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
$proxy->stop;
kill('TERM', $link_pid);
$cluster->stop;
done_testing();

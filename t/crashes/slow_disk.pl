# A leader whose disk is slow, but does not hang: the clients of the other members do not wait for it.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/slow_disk.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(prevent_elections);
use Findings 'causes';
use HTTP::Tiny;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

use constant DELAY => 300;    # ms, for each flush
use constant LONG_DELAY => 4000;    # less than half the election timeout
use constant CALLS => 15;

my $file = "$PostgreSQL::Test::Utils::tmp_check/slowdisk";

sub set_delay
{
	my ($ms) = @_;
	open(my $fh, -e $file ? '+<' : '>', $file) or die "could not open $file: $!\n";
	syswrite($fh, pack('q', $ms)) == 8 or die "could not write $file: $!\n";
	close($fh);
	return;
}

my $cluster = QuorumCluster->new('slow', plain => [ 1 .. 3 ], gateway => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $slow = 1;
my @others = (2, 3);
set_delay(0);
$cluster->node($slow)->stop;
{
	local %ENV = (%ENV, LD_PRELOAD => abs_path("$FindBin::RealBin/../../test/build/slowdisk.so"), PGQ_SLOWDISK => $file);
	$cluster->start_member($slow);
}
$cluster->agreed;

# The median time of a call, in ms
sub median
{
	my ($i, $call) = @_;
	my $session = $cluster->session($i);
	my @times;
	for my $n (1 .. CALLS)
	{
		my $from = time();
		$cluster->send_to($session, "SELECT 'call $n ' || ($call IS NOT NULL);");
		until ($session->{out} =~ /call $n /) { $session->{run}->pump; }
		push @times, 1000 * (time() - $from);
	}
	$cluster->close_session($session);
	return (sort { $a <=> $b } @times)[ CALLS / 2 ];
}

prevent_elections($cluster, leader => $slow);
is($cluster->leader, $slow, 'the member with the slow disk leads');
my $lease = $cluster->sql(2, "SELECT quorum.lease_grant('1h')");

# A call that waits for the slow disk sees the end of a flush there.
sub flushes { return $cluster->sql($slow, 'SELECT fsyncs FROM quorum.pg_stat_quorum') }
set_delay(LONG_DELAY);
for my $i (@others)
{
	for my $call ("quorum.put('a', 'b')", "quorum.get('a')", "quorum.lease_keepalive($lease)")
	{
		my $before = flushes();
		note(sprintf('%s on n%d takes %.1f ms', $call, $i, median($i, $call)));
		cmp_ok(flushes() - $before, '<', CALLS / 2, "most calls of $call on n$i wait for no flush of the leader");
	}
}
set_delay(DELAY);
note(sprintf('a put on the member with the slow disk takes %.1f ms', median($slow, "quorum.put('a', 'b')")));

sub reason { return $cluster->sql($slow, "SELECT quorum.put('a', 'b') \\gset\nSELECT reason FROM quorum.status") }

ok($cluster->wait_until('words about the disk', sub { reason() eq 'The disk is slow.' }), 'its status says that the disk is slow');
causes('slow-disk', sub { reason(); $cluster->sql($slow, 'SELECT quorum.diagnose()') });
like(HTTP::Tiny->new->get('http://' . $cluster->endpoint($slow) . '/health?serializable=true')->{content},
	qr/"true".*The disk is slow/, 'so does its health page');
is(scalar(() = slurp_file($cluster->node($slow)->logfile) =~ /LOG:  disk is slow/g), 1, 'and one line in its log');
set_delay(0);
ok($cluster->wait_until('no more words', sub { reason() eq '' }), 'until the disk is fast again');
ok($cluster->wait_until('fast flushes', sub { median($slow, "quorum.put('a', 'b')") < DELAY / 3 }), 'with a fast disk its own clients are fast too');
is($cluster->differences, '', 'all members are equal');
$cluster->stop;
done_testing();

# The narrow links and the slow disks of the test bed have their effects.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/slow_hosts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;
use Time::HiRes 'time';

my $bed = Hosts->new(slow_disks => 'writes', volatile_disks => 1);
my ($slow, $other) = map { $bed->add($_) } qw(slow other);

sub duration
{
	my ($function) = @_;
	my $start = time();
	$function->();
	return time() - $start;
}

sub send_megabyte
{
	my ($from, $to) = @_;
	my $receiver = $to->start([ 'perl', '-MIO::Socket::INET', '-e', <<'PERL' ]);
$| = 1;
my $listener = IO::Socket::INET->new(LocalPort => 7000, Listen => 1, ReuseAddr => 1) or die;
print "listening\n";
my $peer = $listener->accept;
1 while sysread($peer, my $bytes, 65536);
PERL
	$receiver->hear(qr/listening/);
	$from->must('head -c 1000000 /dev/zero >/dev/tcp/' . $to->address . '/7000');
	return $receiver->finish;
}

$slow->limit_bandwidth(8);
$slow->power_cut;
$slow->power_on;
cmp_ok(duration(sub { send_megabyte($other, $slow) }), '>', 0.9, 'a narrow link receives slowly');
cmp_ok($slow->bytes_received, '>', 1e6, 'the received bytes are counted');
cmp_ok($slow->bytes_sent, '<', 1e5, 'they do not count as sent');
cmp_ok(duration(sub { send_megabyte($slow, $other) }), '>', 0.9, 'a narrow link sends slowly');
cmp_ok($slow->bytes_sent, '>', 1e6, 'the sent bytes are counted');
$slow->limit_bandwidth(0);
unlike($slow->must([qw(tc qdisc show dev eth0)]), qr/tbf/, 'the limit ends');

my $flush = 'echo a >/srv/file && echo written && sync /srv/file && echo flushed';
$slow->delay_flushes(500);
cmp_ok(duration(sub { $slow->must($flush) }), '>', 0.5, 'a flush takes longer');

$slow->delay_flushes(3_600_000);
my $job = $slow->start($flush);
ok($job->hear(qr/written/), 'a write does not wait for a slow flush');
like($other->must($flush), qr/flushed/, 'nor does another host');
unlike($job->output, qr/flushed/, 'the flush still waits');
$slow->delay_flushes(0);
is($job->finish, 0, 'it ends with the delay');

$slow->stall_disk;
$job = $slow->start("echo a >/run/file && echo started && $flush");
ok($job->hear(qr/started/), 'a stalled disk leaves other file systems alone');
$other->must($flush);
unlike($job->output, qr/written/, 'it takes no write');
$slow->resume_disk;
is($job->finish, 0, 'the write ends with the stall');

$slow->stall_disk;
$job = $slow->start("echo started && $flush");
$job->hear(qr/started/);
$slow->power_cut;
isnt($job->finish, 0, 'a power cut ends a process that waits for the disk');

done_testing();

# Root checks an etcd that writes all the time, and whose files the server's user cannot
# open.  The space that the check asks for is enough for the takeover.
#
# Tier: all
# Needs: hosts, etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/takeover_space.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use FaultSeed qw(fault_seed);
use Hosts;
use Launched;
use Test::More;

my $bed = Hosts->new;
my $host = $bed->add('n1');
srand(fault_seed());
my ($key_bytes, $value_bytes) = (int(10 * 260**rand()), int(10 * 1000**rand()));
my $rounds = 1 + int(($ENV{PGQ_SOAK} ? 5e7 : 5e6) / 100 / (200 + $key_bytes + $value_bytes));
note("${rounds}00 keys of $key_bytes bytes, with values of $value_bytes");

# With "again", it writes for two minutes.  bbolt reuses the pages that each commit has freed.
my $WRITER = <<'PERL';
my ($rounds, $key_bytes, $value_bytes, $again) = @ARGV;
my $http = HTTP::Tiny->new;
sub call { my $answer = $http->post("http://127.0.0.1:2379/v3/kv/$_[0]", { content => $_[1] }); $answer->{success} or die $answer->{content} }
sub put { sprintf('{"request_put":{"key":"%s","value":"%s"}}', map { encode_base64($_, '') } pack("A$key_bytes", md5($_[0])), 'v' x $value_bytes) }
call(txn => '{"success":[' . join(',', map { put($_) } 100 * $_ .. 100 * $_ + 99) . ']}') for $again ? () : 1 .. $rounds;
call(put => '{"key":"YQ=="}') while $again && time() < $^T + 120;
PERL
my @writer = (
	qw(perl -MHTTP::Tiny -MMIME::Base64 -MDigest::MD5=md5 -e),
	$WRITER, $rounds, $key_bytes, $value_bytes);
my @flags = qw(--data-dir /srv/volume/etcd);

sub check { return Launched->start($host, [ '--check', @flags ])->outcome }

$host->must('mkdir /srv/volume && mount -n -t tmpfs -o mode=700,size=2g volume /srv/volume');
my $etcd = Launched->start(
	$host,
	[ @flags, qw(--backend-batch-limit 1 --snapshot-count 1000) ],
	command => ['etcd']);
$etcd->await_ready;
$host->must(\@writer);
my $writer = $host->start([ @writer, 'again' ]);
my $beside;
like($beside = check(), qr/\A0: .*is ready for a takeover/s, 'a busy etcd passes the check')
  for 1 .. ($ENV{PGQ_SOAK} ? 3 : 1);
$etcd->stop;
$writer->finish(180);
my ($free) = $host->must('df -m --output=avail /srv/volume') =~ /(\d+)/;
cmp_ok(($beside =~ /(\d+) MB free/)[0],
	'>=', $free - 1, 'it counts the space that etcd frees when it stops');

sub resize
{
	my ($megabytes) = @_;
	return $host->must("mount -n -o remount,size=${megabytes}m /srv/volume");
}

my $size = 60 + ($host->must('du -sm /srv/volume') =~ /(\d+)/)[0];
resize($size);
my $report = check();
my ($lack) = $report =~ /\A1: .*lacks about (\d+) MB/s;
ok($lack, 'a volume that is almost full does not') or diag($report);
note($report);
# the reserve grows with the volume
resize($size + int($lack * 8 / 7));
my $member = Launched->start($host, \@flags);
$member->await_ready;
like($member->insist(qw(put a b)),
	qr/OK/, 'with the space that it has asked for, the member takes over and writes');
$member->stop;

done_testing();

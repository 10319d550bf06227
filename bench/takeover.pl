# takeover.pl - the time without service when etcd is taken over; called by bench/takeover.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/takeover.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../t/lib";
use Getopt::Long;
use Hosts;
use HTTP::Tiny;
use JSON::XS;
use List::Util 'min';
use MIME::Base64;
use Takeover;
use Time::HiRes qw(sleep clock_gettime CLOCK_MONOTONIC);

my %option = (keys => 100_000, 'value-bytes' => 256, rounds => 3);
GetOptions(\%option, 'keys=i', 'value-bytes=i', 'rounds=i', 'etcd=s', 'disks=s', 'logs=s')
  or exit 2;
die "--keys and --rounds must be positive\n" if $option{keys} <= 0 || $option{rounds} <= 0;

my $bed = Hosts->new(disks => $option{disks}, logs => $option{logs});
my $store = Takeover->new($bed, $option{etcd});
my $http = HTTP::Tiny->new(timeout => 600, proxy => undef, http_proxy => undef);

sub now { return clock_gettime(CLOCK_MONOTONIC) }

# The answer of the first member, or undef
sub call
{
	my ($path, %request) = @_;
	my $answer = $http->post('http://' . ($store->endpoints)[0] . "/v3/kv/$path",
		{ content => encode_json(\%request) });
	return $answer->{success} ? decode_json($answer->{content}) : undef;
}

sub b64 { my ($bytes) = @_; return encode_base64($bytes, '') }

# The keys come in no order, as those of an application do.
my $value = b64('v' x $option{'value-bytes'});
for (my $from = 0; $from < $option{keys}; $from += 100)
{
	my @keys =
	  map { 'key/' . reverse(sprintf('%012d', $_)) } $from .. min($from + 100, $option{keys}) - 1;
	call('txn', success => [ map { { request_put => { key => b64($_), value => $value } } } @keys ])
	  or die "could not fill the etcd\n";
}

for my $round (1 .. $option{rounds})
{
	$store->stop;
	$_->must('cd '
		  . Launched::DATA_DIR
		  . '/member && rm -r ../pg_quorum* snap && mv snap.old-1 snap && mv wal.old-1 wal')
	  for $round > 1 ? $store->hosts : ();
	my $ended = now();
	$store->launch([qw(pg_quorum etcd)]);
	until (call('put', key => b64('probe')))
	{
		die 'a member has ended: ' . $_->output . "\n" for grep { !$_->is_running } $store->members;
		sleep(0.01);
	}
	my $seconds = now() - $ended;
	my $count =
	  call('range', key => b64('key/'), range_end => b64('key0'), count_only => \1)->{count};
	die "$count keys were taken over\n" if $count != $option{keys};
	printf("%d keys of %d bytes: %.2f s without service\n",
		$count, $option{'value-bytes'}, $seconds);
	$store->await_ready;
	Hosts::System::write_file("$bed->{logs}/" . $_->host->name . '/launcher.log', $_->output)
	  for $store->members;
}
$store->stop;

# steady.pl - send puts at a steady rate, whether or not earlier ones are answered.
#
#   perl steady.pl HOST:PORT INTERVAL BYTES
#
# Each put gives one key a value of so many random bytes.
# Uses etcd's JSON API, and opens another connection whenever all are busy.  Ends
# with its input.  Prints a line for each put: when it was sent and when it ended,
# in seconds of the monotonic clock, and "ok", "failed" or "unanswered".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/tools/steady.pl

use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use List::Util 'max';
use MIME::Base64;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

my ($address, $interval, $bytes) = @ARGV;
my $select = IO::Select->new(\*STDIN);
my (%idle, %put);

sub now { return clock_gettime(CLOCK_MONOTONIC) }

sub report
{
	my ($put, $outcome) = @_;
	printf("%.6f %.6f %s\n", $put->{sent}, now(), $outcome);
	return;
}

sub request
{
	my $value = substr(pack('L*', map { rand(2**32) } 0 .. $bytes / 4), 0, $bytes);
	my $body = sprintf('{"key":"%s","value":"%s"}', map { encode_base64($_, '') } 'steady', $value);
	my $length = length($body);
	return "POST /v3/kv/put HTTP/1.1\r\nHost: $address\r\nContent-Length: $length\r\n\r\n$body";
}

sub send_put
{
	my $request = request();
	my $put = { sent => now(), answer => '' };
	my ($socket) = values %idle;
	$socket //= IO::Socket::INET->new($address) // return report($put, 'failed');
	delete $idle{$socket};
	$put{$socket} = $put;
	$select->add($socket);
	syswrite($socket, $request);
	return;
}

sub receive
{
	my ($socket) = @_;
	my $put = $put{$socket};
	my $open = $put && sysread($socket, $put->{answer}, 65536, length($put->{answer}));
	if ($open)
	{
		my ($head, $rest) = split(/\r\n\r\n/, $put->{answer}, 2);
		return unless defined $rest;
		my ($length) = $head =~ /^Content-Length: (\d+)/mi;
		return if defined $length ? length($rest) < $length : $rest !~ /^0\r\n\r\n\z/m;
		$idle{$socket} = $socket;
	}
	else
	{
		$select->remove($socket);
		delete $idle{$socket};
	}
	delete $put{$socket};
	report($put, $open && $put->{answer} =~ m{\AHTTP/1\.1 200 } ? 'ok' : 'failed') if $put;
	return;
}

local $SIG{PIPE} = 'IGNORE';
STDOUT->autoflush(1);
my $due = now();
while (1)
{
	my @ready = $select->can_read(max(0, $due - now()));
	last if grep { $_ == \*STDIN } @ready;
	receive($_) for @ready;
	next if now() < $due;
	send_put();
	$due = max($due + $interval, now());
}
report($_, 'unanswered') for values %put;

# UrlClient - what a client of etcd's API on a test host gets at a URL, and what the command says.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/UrlClient.pm

package UrlClient;

use strict;
use warnings;
use Carp;
use Exporter 'import';

our @EXPORT_OK = qw(is_served trust outcome occupy);

# From now on, the client trusts the authority of the member on that host.
sub trust
{
	my ($client, $host) = @_;
	my $authority = $host->read_file('/etc/pg_quorum/' . $host->name . '/tls/ca.crt');
	$client->write_file('/srv/ca.crt', $authority);
	return;
}

# Does the gateway answer the client at this URL?  @options are for curl.
sub is_served
{
	my ($client, $url, @options) = @_;
	if (my ($tls, $path) = $url =~ m{\Aunix(s?)://(.*)})
	{
		$url = "http$tls://localhost";
		push(@options, '--unix-socket', $path);
	}
	my @curl = (qw(curl -sg --noproxy * --max-time 20 --cacert /srv/ca.crt), @options);
	my (undef, $answer) = $client->run([ @curl, "$url/version" ]);
	return $answer =~ /etcdserver/ ? 1 : 0;
}

# The status of the command, and all that it has printed
sub outcome
{
	my ($host, @arguments) = @_;
	my ($status, $output, $errors) = $host->run([ 'pg_quorum', @arguments ]);
	return "$status: $errors\n$output";
}

# Start another program that has this port, and closes each connection.  Returns its Hosts::Job.
sub occupy
{
	my ($host, $ip, $port) = @_;
	my $program = <<'PERL';
my $socket = IO::Socket::IP->new(LocalHost => $ARGV[0], LocalPort => $ARGV[1], Listen => 9,
	ReuseAddr => 1, V6Only => 1, GetAddrInfoFlags => 0) or die $@;
syswrite(STDOUT, "listens\n");
1 while $socket->accept;
PERL
	my $job = $host->start([ qw(perl -MIO::Socket::IP -e), $program, $ip, $port ]);
	$job->hear(qr/listens/) or croak "the port $port is not free: " . $job->errors;
	return $job;
}

1;

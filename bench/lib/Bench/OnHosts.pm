# Bench::OnHosts - three members of pg_quorum or of etcd on hosts of their own
# (t/lib/Hosts.pm), and their clients, which use etcd's API only.
#
# Bench::OnHosts::Quorum and Bench::OnHosts::Etcd add what differs: PEER_PORT, start(),
# servers(), stop_member(), start_member(), crash_member(), serve_tls() and snapshots_sent().
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts.pm

package Bench::OnHosts;

use strict;
use warnings;
use Bench::Common qw(tool wait_until);
use HTTP::Tiny;
use JSON::PP;
use List::Util qw(first uniq);

# Clients run on the host of their member, so only the members' traffic meets the faults.
use constant PORT => 2379;
use constant ENDPOINT => '127.0.0.1:' . PORT;

sub name { my ($self) = @_; return $self->{name} }
sub hosts { my ($self) = @_; return @{ $self->{hosts} } }

# The body of the answer of the member on this host.  Dies if it fails or takes too long.
sub request
{
	my ($host, $seconds, $method, $path, %content) = @_;
	my $http = HTTP::Tiny->new(timeout => $seconds, no_proxy => '127.0.0.1');
	my $answer =
	  $host->from_here(sub { $http->request($method, 'http://' . ENDPOINT . $path, \%content) });
	die $host->name . ": $path has failed: $answer->{content}\n" if !$answer->{success};
	return $answer->{content};
}

sub post
{
	my ($self, $host, $path, $body, $seconds) = @_;
	return decode_json(
		request($host, $seconds // 2, 'POST', "/v3/$path", content => encode_json($body)));
}

sub status
{
	my ($self, $host, $seconds) = @_;
	return $self->post($host, 'maintenance/status', {}, $seconds);
}

sub metric
{
	my ($self, $host, $name) = @_;
	my ($value) = request($host, 30, 'GET', '/metrics') =~ /^$name (\S+)$/m;
	return $value // die "$self->{name} has no metric $name\n";
}

# Wait until all members take writes and name the same leader.  Returns the term,
# the leader's host and the others.
sub settle
{
	my ($self) = @_;
	my $state = wait_until(
		120,
		"agreement of the members of $self->{name}",
		sub {
			$self->post($_, 'kv/put', { key => 'YQ==' }) for $self->hosts;
			my @status = map { $self->status($_) } $self->hosts;
			return if uniq(map { "$_->{leader} $_->{raftTerm}" } @status) != 1;
			my $leader =
			  first { $status[$_]{leader} eq $status[$_]{header}{member_id} } 0 .. $#status;
			return defined $leader
			  && [
			  $status[0]{raftTerm},
			  @{ $self->{hosts} }[ $leader, grep { $_ != $leader } 0 .. $#status ]
			  ];
		});
	return @$state;
}

# Start tools/grpcload on this host, with pairs of an option and its value.  Returns its job.
sub start_load
{
	my ($self, $host, %option) = @_;
	my @options = map { ("--$_", $option{$_}) } sort keys %option;
	return $host->start([ tool('grpcload'), '--port', PORT, @options ], stdin => '');
}

# Start a client on each of these hosts that sends "rate" puts a second, with values of "bytes".
sub launch_puts
{
	my ($self, $hosts, %puts) = @_;
	my @command = ('perl', tool('steady.pl'), ENDPOINT, 1 / $puts{rate}, $puts{bytes} // 256);
	$self->{clients} = [ map { $_->start(\@command) } @$hosts ];
	return;
}

# The same, and wait until each has had a put acknowledged.
sub start_puts
{
	my ($self, $hosts, %puts) = @_;
	$self->launch_puts($hosts, %puts);
	$_->hear(qr/ ok$/m) or die "$self->{name} takes no puts\n" for @{ $self->{clients} };
	return;
}

# The puts of a client that have ended, as hashes: sent and ended in seconds, ms, and ok.
sub puts_of
{
	my ($client) = @_;
	my @puts;
	for my $line ($client->output =~ /(.*)\n/g)
	{
		my ($sent, $ended, $outcome) = split(' ', $line);
		push @puts,
		  { sent => $sent, ended => $ended, ms => 1000 * ($ended - $sent), ok => $outcome eq 'ok' };
	}
	return @puts;
}

sub puts
{
	my ($self) = @_;
	return map { puts_of($_) } @{ $self->{clients} };
}

sub puts_by_client
{
	my ($self) = @_;
	return map { [ puts_of($_) ] } @{ $self->{clients} };
}

# End the clients; returns all their puts.
sub stop_puts
{
	my ($self) = @_;
	$_->finish == 0 or die 'a client failed: ' . $_->errors . "\n" for @{ $self->{clients} };
	return $self->puts;
}

1;

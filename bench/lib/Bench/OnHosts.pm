# Bench::OnHosts - three members of pg_quorum or of etcd on hosts of their own
# (t/lib/Hosts.pm).  Once they run, both kinds are used through etcd's API only.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts.pm

package Bench::OnHosts;

use strict;
use warnings;
use Bench::Common qw(capture wait_until);
use Cwd 'abs_path';
use EtcdProcess 'member_flags';
use File::Basename 'dirname';
use JSON::PP;
use List::Util qw(first uniq);

# Clients run on the host of their member, so only the members' traffic meets the faults.
use constant ENDPOINT => '127.0.0.1:2379';

my $steady = abs_path(dirname(__FILE__) . '/../../tools/steady.pl');

sub start_quorum
{
	my ($class, $bed) = @_;
	return bless {
		name => 'pg_quorum',
		hosts => [ $bed->cluster(3, '--client-url', 'http://' . ENDPOINT) ]
	}, $class;
}

# The flags that give an etcd the timeouts of this pg_quorum
sub timeouts
{
	my ($self) = @_;
	return map {
		(   '--' . tr/_/-/r,
			($self->hosts)[0]->sql("SELECT setting FROM pg_settings WHERE name = 'pg_quorum.$_'"))
	} qw(heartbeat_interval election_timeout);
}

# An etcd with TLS between its members too.
sub start_etcd
{
	my ($class, $bed, $program, @flags) = @_;
	my ($version) = capture($program, '--version') =~ /etcd Version: (\S+)/
	  or die "$program is not an etcd\n";
	my @hosts = map { $bed->add("e$_") } 1 .. 3;
	my %url = map { ($_->name => 'https://' . $_->address . ':2380') } @hosts;
	my @cluster = map { ($_ => $url{$_}) } sort keys %url;
	my @servers;
	for my $host (@hosts)
	{
		my @member = member_flags(
			name => $host->name,
			data_dir => '/srv/etcd',
			client_url => 'http://' . ENDPOINT,
			peer_url => $url{ $host->name },
			cluster => \@cluster);
		push @servers,
		  $host->start(
			[
				$program, @member,
				qw(--peer-auto-tls --logger zap --log-outputs /var/log/etcd.log), @flags
			]);
	}
	return bless { name => "etcd $version", hosts => \@hosts, servers => \@servers }, $class;
}

sub name { my ($self) = @_; return $self->{name} }
sub hosts { my ($self) = @_; return @{ $self->{hosts} } }

sub post
{
	my ($host, $path, $body) = @_;
	return decode_json(
		$host->must([ qw(curl -sf -m 2 -d), $body, 'http://' . ENDPOINT . "/v3/$path" ]));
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
			post($_, 'kv/put', '{"key":"YQ=="}') for $self->hosts;
			my @status = map { post($_, 'maintenance/status', '{}') } $self->hosts;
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

# Start a client on each of these hosts that sends a put every so many seconds.
sub start_puts
{
	my ($self, $interval, @hosts) = @_;
	$self->{clients} = [ map { $_->start([ 'perl', $steady, ENDPOINT, $interval ]) } @hosts ];
	$_->hear(qr/ ok$/m) or die "$self->{name} takes no puts\n" for @{ $self->{clients} };
	return;
}

# Their puts that have ended, as hashes: sent and ended in seconds, ms, and ok.
sub puts
{
	my ($self) = @_;
	my @puts;
	for my $line (map { $_->output =~ /(.*)\n/g } @{ $self->{clients} })
	{
		my ($sent, $ended, $outcome) = split(' ', $line);
		push @puts,
		  { sent => $sent, ended => $ended, ms => 1000 * ($ended - $sent), ok => $outcome eq 'ok' };
	}
	return @puts;
}

# End the clients; returns all their puts.
sub stop_puts
{
	my ($self) = @_;
	$_->finish == 0 or die 'a client failed: ' . $_->errors . "\n" for @{ $self->{clients} };
	return $self->puts;
}

1;

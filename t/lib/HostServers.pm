# HostServers - prepares the servers of members on hosts for what a test is about.
#
#   be_patient(@hosts);
#   prevent_elections($bed, $leader);
#   pg_ctl($host, 'restart');
#
# Elections.pm has the same for a QuorumCluster.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/HostServers.pm

package HostServers;

use strict;
use warnings;
use Carp;
use Exporter 'import';

our @EXPORT_OK = qw(allow_elections be_patient make_leader pg_ctl prevent_elections);

# Start, stop or restart a server, for a fraction of what the command costs.
# Further arguments are its environment variables, as NAME=VALUE.
sub pg_ctl
{
	my ($host, $action, @variables) = @_;
	my $data = $host->data_dir;
	$host->must(
		[ 'env', @variables, qw(pg_ctl -t 240 -D), $data, '-l', "$data/server.log", $action ],
		user => $host->server_user);
	return;
}

sub configure
{
	my ($host, %settings) = @_;
	$host->sql(
		join('', map { "ALTER SYSTEM SET pg_quorum.$_ = '$settings{$_}'; " } sort keys %settings)
		  . 'SELECT pg_reload_conf()');
	return;
}

# Calls on these members outlast elections and pauses.
sub be_patient { my (@hosts) = @_; configure($_, request_timeout => '2min') for @hosts; return }

# Until this member leads, and all know it.
sub make_leader
{
	my ($bed, $host) = @_;
	$bed->wait_until(
		$host->name . ' to lead',
		sub {
			my $leader = $bed->leader;
			$leader->try_sql("SELECT quorum.move_leader('" . $host->name . "')")
			  if $leader != $host;
			return $leader == $host;
		}) or croak $host->name . ' does not lead';
	return;
}

sub set_timeouts
{
	my ($bed, $host, $election, $heartbeat) = @_;
	my $logged = length($host->server_log);
	configure($host, election_timeout => $election, heartbeat_interval => $heartbeat);
	$bed->wait_until('new timeouts', sub { substr($host->server_log, $logged) =~ /new timeouts/ })
	  or croak $host->name . ' keeps its timeouts';
	return;
}

# This member leads until it hands over.  The default timeout is short enough for the commands that wait
# for an election.
sub prevent_elections
{
	my ($bed, $leader, $timeout) = @_;
	$timeout //= '10s';
	set_timeouts($bed, $_, $timeout, '300ms')
	  for grep { $_->sql('SHOW pg_quorum.election_timeout') ne $timeout } $bed->members;
	return make_leader($bed, $leader);
}

# Give these members the default timeouts again.
sub allow_elections
{
	my ($bed, @hosts) = @_;
	set_timeouts($bed, $_, '1s', '100ms') for @hosts;
	return;
}

1;

# Fleet::Gauge - a process that measures what the cluster and the machine can do, without any client library.
#
#   Fleet::Gauge->of_member($host)    a linearizable read ten times a second, on one connection
#   Fleet::Gauge->of_logins($host)    a psql that logs in with a password, twice a second
#
# No fault of the network touches it.  It prints a line for each success, with times of the monotonic clock.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Gauge.pm

package Fleet::Gauge;

use strict;
use warnings;
use File::Basename 'dirname';
use Hosts::Job;
use Hosts::Member;
use IO::Select;
use IO::Socket::INET;
use Time::HiRes qw(clock_gettime sleep CLOCK_MONOTONIC);

# Seconds
use constant { READ_INTERVAL => 0.1, LOGIN_INTERVAL => 0.5, PATIENCE => 2 };

sub now { return clock_gettime(CLOCK_MONOTONIC) }

# Send a message, and return all up to ReadyForQuery; nothing if the connection has failed or is silent.
sub exchange
{
	my ($socket, $type, $body) = @_;
	syswrite($socket, $type . pack('N', 4 + length($body)) . $body) or return;
	my $answer = '';
	while ($answer !~ /Z\0\0\0\x05I\z/)
	{
		IO::Select->new($socket)->can_read(PATIENCE) or return;
		sysread($socket, $answer, 4096, length($answer)) or return;
	}
	return $answer;
}

# Each line has the time of an answer, and the number of its connection.
sub measure_reads
{
	my ($address, $port) = @_;
	local $SIG{PIPE} = 'IGNORE';
	my $connections = 0;
	while (sleep(READ_INTERVAL))
	{
		my $socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => $port, Timeout => 0.5)
		  or next;
		exchange($socket, '', pack('N', 3 << 16) . "user\0gauge\0database\0postgres\0\0") or next;
		$connections++;
		while (my $answer = exchange($socket, 'Q', "SELECT quorum.revision()\0"))
		{
			syswrite(STDOUT, now() . " $connections\n") if $answer =~ /SELECT 1\0/;
			sleep(READ_INTERVAL);
		}
	}
	return;
}

# Each line has the times at which a login has begun and ended.
sub measure_logins
{
	my (@command) = @_;
	while (sleep(LOGIN_INTERVAL))
	{
		my $began = now();
		syswrite(STDOUT, "$began " . now() . "\n") if system(@command) == 0;
	}
	return;
}

sub start
{
	my ($class, $function, @arguments) = @_;
	my @perl = ($^X, '-I' . dirname(__FILE__) . '/..', "-M$class");
	my $process = Hosts::Job->new([ @perl, '-e', "${class}::$function(\@ARGV)", @arguments ]);
	return bless { process => $process, read => 0 }, $class;
}

# Its role is a superuser, so that it comes back to a member that is full.
sub of_member
{
	my ($class, $host) = @_;
	$host->sql('CREATE ROLE gauge SUPERUSER LOGIN; ALTER ROLE gauge SET idle_session_timeout = 0');
	my $rules = $host->config_dir . '/pg_hba.conf';
	$host->append_file($rules, "hostnossl all gauge all trust\n");
	$host->must([ 'sync', $rules ]);
	$host->sql('SELECT pg_reload_conf()');
	return $class->start('measure_reads', $host->address, $host->port);
}

sub of_logins
{
	my ($class, $host) = @_;
	return $class->start('measure_logins', Hosts::Member::bin() . '/psql',
		'-Xqw', '-c', ';', $host->conninfo);
}

# The lines since the last call, as lists of numbers
sub take
{
	my ($self) = @_;
	my $new = $self->{process}->output_from($self->{read}) =~ s/[^\n]*\z//r;
	$self->{read} += length($new);
	return map { [split] } split(/\n/, $new);
}

1;

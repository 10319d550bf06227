# Fleet::Crowd - other applications, whose idle sessions fill the member on a host.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Crowd.pm

package Fleet::Crowd;

use strict;
use warnings;
use Carp;
use IO::Socket::INET;
use List::Util 'any';

# One role gets only its share of the connections.
my @ROLES = map { "crowd$_" } 1 .. 5;

# The roles need neither TLS nor a password, which would cost more than the session.
sub new
{
	my ($class, $host) = @_;
	my $rules = $host->config_dir . '/pg_hba.conf';
	$host->append_file($rules, join('', map { "hostnossl all $_ all trust\n" } @ROLES));
	$host->must([ 'sync', $rules ]);
	$host->sql(join('', map { "CREATE ROLE $_ LOGIN; " } @ROLES) . 'SELECT pg_reload_conf()');
	return bless { host => $host, sessions => [] }, $class;
}

# Returns false if the member is full.
sub enter
{
	my ($self) = @_;
	return any { $self->enter_as($_) } @ROLES;
}

sub enter_as
{
	my ($self, $role) = @_;
	my $socket =
		 IO::Socket::INET->new(PeerAddr => $self->{host}->address, PeerPort => $self->{host}->port)
	  or croak "could not connect: $!";
	my $startup = pack('N', 3 << 16) . "user\0$role\0database\0postgres\0\0";
	syswrite($socket, pack('N', 4 + length($startup)) . $startup);
	my $answer = '';
	while (sysread($socket, $answer, 4096, length($answer)))
	{
		return push @{ $self->{sessions} }, $socket if $answer =~ /Z\0\0\0\x05I\z/;
	}
	croak 'the crowd was refused: ' . $answer =~ tr/ -~/ /cr if $answer !~ /\0C53300\0/;
	return 0;
}

# Take all connections, or so many.  Returns how many it has.
sub fill
{
	my ($self, $most) = @_;
	1 while @{ $self->{sessions} } != ($most // -1) && $self->enter;
	return scalar @{ $self->{sessions} };
}

# End all sessions, or so many.
sub leave
{
	my ($self, $count) = @_;
	shutdown($_, 2) for splice(@{ $self->{sessions} }, 0, $count // scalar @{ $self->{sessions} });
	return;
}

1;

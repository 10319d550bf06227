# Applications::Connection - a connection by SQL, gRPC or HTTP, which the program "client" holds.
#
#   my $session = Applications::Connection->new(sql => $conninfo);
#   $session->ask(call => 'SELECT 1')->{responses}[0][0];
#
# If it could not be opened, that failure is the answer to each question.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Connection.pm

package Applications::Connection;

use strict;
use warnings;
use Carp;
use File::Basename 'dirname';
use IPC::Open2;
use JSON::XS;

my ($from_client, $to_client, $count);

sub exchange
{
	my (@request) = @_;
	open2($from_client, $to_client, dirname(__FILE__) . '/client') if !$to_client;
	print {$to_client} encode_json(\@request), "\n";
	$to_client->flush;
	return decode_json(readline($from_client) // croak "the client has ended at @request");
}

sub new
{
	my ($class, $kind, @arguments) = @_;
	my $self = bless { number => ++$count . '' }, $class;
	my $answer = exchange($kind, $self->{number}, @arguments);
	$self->{failure} = $answer if $answer->{status};
	return $self;
}

sub ask
{
	my ($self, $function, @arguments) = @_;
	return $self->{failure} // exchange($function, $self->{number}, @arguments);
}

sub DESTROY
{
	my ($self) = @_;
	exchange(close => $self->{number}) if ${^GLOBAL_PHASE} ne 'DESTRUCT';
	return;
}

1;

# IdleSession - a session that calls quorum.poll(), and reads only when it is told to.
#
#   my $session = IdleSession->new($cluster, 1);
#   my $answer = $session->poll({ id => 1, watch => { key => bytes_of('k') } });
#   my $payload = $session->hear;
#
# It speaks PostgreSQL's protocol itself, because psql shows no notification while it is idle.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/IdleSession.pm

package IdleSession;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use JSON::XS;
use MIME::Base64;
use RawClient ();

our @EXPORT_OK = qw(bytes_of);

sub bytes_of { my ($text) = @_; return encode_base64($text, '') }

sub new
{
	my ($class, $cluster, $member) = @_;
	return $class->on_port($cluster->port($member), $cluster->superuser, 'postgres');
}

# A session of any instance
sub on_port
{
	my ($class, $port, $user, $database) = @_;
	my $self = bless { raw => RawClient->new("127.0.0.1:$port"), heard => [] }, $class;
	my $startup = pack('nn(Z*)*', 3, 0, user => $user, database => $database, '');
	$self->{raw}->send(pack('N', 4 + length $startup) . $startup);
	$self->result;
	return $self;
}

sub pid { my ($self) = @_; return $self->{pid} }

# Has a whole message been read from the socket?
sub has_message
{
	my ($self) = @_;
	my $raw = $self->{raw};
	return length $raw->{in} >= 5 && length $raw->{in} > unpack('xN', $raw->{in});
}

# Take the next message, and return its type.  Dies on an error, and if none comes.
sub receive
{
	my ($self) = @_;
	my $raw = $self->{raw};
	until ($self->has_message)
	{
		$raw->read_some(RawClient::SOON) or croak 'the server is silent';
	}
	my ($type, $body) = unpack('ax4a*', substr($raw->{in}, 0, 1 + unpack('xN', $raw->{in}), ''));
	$self->handle($type, $body);
	return $type;
}

# Take the messages that have arrived, without waiting.
sub receive_arrived
{
	my ($self) = @_;
	while ($self->has_message || ($self->{raw}->read_some(0) // croak 'the session has ended'))
	{
		$self->receive while $self->has_message;
	}
	return;
}

sub handle
{
	my ($self, $type, $body) = @_;
	croak $body =~ tr/\0/ /r if $type eq 'E';
	$self->{pid} = unpack('N', $body) if $type eq 'K';
	$self->{value} = substr($body, 6) if $type eq 'D' && length $body >= 6;
	if ($type eq 'A')
	{
		my ($sender, $channel, $payload) = unpack('NZ*Z*', $body);
		push @{ $self->{heard} },
		  $sender == 0 && $channel eq 'quorum_poll' ? decode_json($payload) : "$channel: $payload";
	}
	return;
}

# Send statements in one packet.
sub begin
{
	my ($self, @statements) = @_;
	return $self->{raw}->send(join('', map { pack('aNZ*', 'Q', 5 + length, $_) } @statements));
}

# The last value that the next statement returns
sub result
{
	my ($self) = @_;
	1 while $self->receive ne 'Z';
	return delete $self->{value};
}

sub sql
{
	my ($self, $statement) = @_;
	$self->begin($statement);
	return $self->result;
}

# The answer to one poll
sub poll_once
{
	my ($self, @items) = @_;
	my $request =
	  encode_json({ items => \@items, pid => $self->{pid}, bulk => \1, seen => $self->{seen} });
	my $answer = decode_json($self->sql("SELECT quorum.poll('$request')"));
	$self->{seen} = $answer->{revision} // $self->{seen};
	return $answer;
}

# The first one that is for all items
sub poll
{
	my ($self, @items) = @_;
	for (1 .. 1000)
	{
		my $answer = $self->poll_once(@items);
		return $answer if $answer->{revision} && @{ $answer->{items} // [] } == @items;
	}
	croak 'an item gets no answer';
}

# The next notification: that of a poll as a hash, any other as "channel: payload"
sub hear
{
	my ($self) = @_;
	$self->receive until @{ $self->{heard} };
	return shift @{ $self->{heard} };
}

# All notifications that are due now.  The backend sends them after a statement at the latest.
sub heard
{
	my ($self) = @_;
	$self->sql('SELECT') for 1, 2;
	return splice @{ $self->{heard} };
}

1;

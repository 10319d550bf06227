# Reader - a client of the gateway that makes many Reads at once, and takes their answers at the
# pace that a test chooses.
#
#   my $reader = Reader->new($endpoint, bytes_a_step => 100_000);
#   $reader->ask($reads->make('range', 'pods/')) for 1 .. 30;
#   Reader::run($cluster, $reader);
#   is($reader->outcomes, 'right x 30');
#
# Options: "bytes_a_step" (0: it does not read), "from" (its address), "json" (one range over
# HTTP/1.0), and "window" (the first window of each call; by default there is no flow control).
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Reader.pm

package Reader;

use strict;
use warnings;
use List::Util qw(any sum0);
use RawClient;
use Reads;
use Socket qw(SOL_SOCKET SO_RCVBUF);
use Time::HiRes qw(sleep time);
use Timeout 'timed_out';

use constant WIDE_OPEN => 0x7fff0000;
use constant FRAME_HEAD => 9;
use constant MESSAGE_HEAD => 5;

# The kernel would let the buffer grow until it takes the rest of an answer for a client that pauses.
use constant RECEIVE_BUFFER => 200_000;

# Seconds without a byte for any reader, after which the member's clock is advanced by one
use constant LULL => 0.05;

sub new
{
	my ($class, $endpoint, %options) = @_;
	my $self = bless { bytes_a_step => 1 << 22, %options, calls => {}, in => '' }, $class;
	if ($self->{json})
	{
		$self->{raw} = RawClient->new($endpoint, from => $self->{from});
	}
	else
	{
		$self->{raw} =
		  RawClient->http2($endpoint, from => $self->{from}, 4 => $self->{window} // WIDE_OPEN);
		$self->open_window(0);
	}
	$self->{raw}->socket->setsockopt(SOL_SOCKET, SO_RCVBUF, RECEIVE_BUFFER);
	return $self;
}

sub open_window
{
	my ($self, $id) = @_;
	return $self->{raw}->frame(WINDOW_UPDATE, 0, $id, pack('N', WIDE_OPEN));
}

# Begins a call, and returns its id
sub ask
{
	my ($self, $read) = @_;
	my $raw = $self->{raw};
	my $id = 2 * keys(%{ $self->{calls} }) + 1;
	$self->{calls}{$id} = { read => $read, digests => [] };
	if ($self->{json})
	{
		my $length = length $read->{json};
		$raw->send("POST /v3/kv/range HTTP/1.0\r\nContent-Length: $length\r\n\r\n$read->{json}");
		return $id;
	}
	$raw->open_stream($id, $read->{path});
	$raw->frame(DATA, $read->{endless} ? 0 : END_STREAM, $id, message($read->{message}));
	return $id;
}

sub cancel
{
	my ($self, $id) = @_;
	$self->{raw}->frame(RST_STREAM, 0, $id, pack('N', 8));
	$self->{calls}{$id}{outcome} //= 'cancelled';
	return;
}

sub judge
{
	my ($call) = @_;
	my $is_right = join('', @{ $call->{digests} }) eq join('', @{ $call->{read}{digests} });
	$call->{outcome} //= $is_right ? 'right' : 'wrong';
	return;
}

sub take_messages
{
	my ($call, $data) = @_;
	while (length $$data >= MESSAGE_HEAD)
	{
		my $length = MESSAGE_HEAD + unpack('xN', $$data);
		last if length $$data < $length;
		my $message = substr(substr($$data, 0, $length, ''), MESSAGE_HEAD);
		push @{ $call->{digests} }, Reads::digests_in_message($call->{read}, $message);
	}
	return;
}

sub take_frame
{
	my ($self, $type, $id, $payload) = @_;
	my $call = $self->{calls}{$id} // return;
	my $raw = $self->{raw};
	$raw->keep_frame($type, $id, $payload);
	take_messages($call, \$raw->{data}{$id}) if $type == DATA;

	my $status = $raw->{status}{$id};
	my $has_all = @{ $call->{digests} } >= @{ $call->{read}{digests} };
	$call->{outcome} //= "status $status" if $status;
	judge($call) if defined $status || ($call->{read}{endless} && $has_all);
	$call->{outcome} //= 'reset' if $type == RST_STREAM;
	return;
}

sub take_frames
{
	my ($self) = @_;
	while (length $self->{in} >= FRAME_HEAD)
	{
		my ($first_word, $id) = unpack('NxN', $self->{in});
		my $length = FRAME_HEAD + ($first_word >> 8);
		last if length $self->{in} < $length;
		my $frame = substr($self->{in}, 0, $length, '');
		$self->take_frame($first_word & 255, $id, substr($frame, FRAME_HEAD));
	}
	return;
}

sub take_end
{
	my ($self) = @_;
	if ($self->{json} && $self->{in} =~ /\}\z/)
	{
		$self->{calls}{1}{digests} = [ Reads::digests_in_json($self->{in}) ];
		judge($self->{calls}{1});
	}
	$_->{outcome} //= 'closed' for values %{ $self->{calls} };
	return;
}

# Reads as much as its pace allows, without waiting.  Returns the number of bytes.
sub step
{
	my ($self) = @_;
	my $count =
	  sysread($self->{raw}->socket, $self->{in}, $self->{bytes_a_step}, length $self->{in});
	return 0 if !defined $count && $!{EAGAIN};
	$self->take_end if !$count;
	$self->take_frames if !$self->{json};
	return $count // 0;
}

sub outcome
{
	my ($self, $id) = @_;
	return $self->{calls}{$id}{outcome};
}

sub is_busy
{
	my ($self) = @_;
	return $self->{bytes_a_step} > 0 && any { !defined $_->{outcome} } values %{ $self->{calls} };
}

# Counts the outcomes of the calls of some readers, as in "closed x 2, right x 28"
sub outcomes
{
	my (@readers) = @_;
	my %count;
	$count{ $_->{outcome} // 'open' }++ for map { values %{ $_->{calls} } } @readers;
	return join(', ', map { "$_ x $count{$_}" } sort keys %count);
}

# Lets the readers take steps until all calls have ended, or $after_step returns true.  The member's
# clock is advanced while none of them gets anything, since they may be waiting for a client that
# has to stall first.
sub run_until
{
	my ($cluster, $after_step, @readers) = @_;
	my $deadline = time() + RawClient::SOON;
	my $lull_began = time();
	while (my @busy = grep { $_->is_busy } @readers)
	{
		return timed_out('the answers of the readers') if time() > $deadline;
		my $bytes = sum0(map { $_->step } @busy);
		last if $after_step->();
		$lull_began = time() if $bytes > 0;
		sleep(0.001) if $bytes == 0;
		next if time() < $lull_began + LULL;
		pass_time($cluster, 1) if any { $_->{bytes_a_step} == 0 || defined $_->{window} } @readers;
		$lull_began = time();
	}
	return;
}

sub run
{
	my ($cluster, @readers) = @_;
	return run_until($cluster, sub { 0 }, @readers);
}

# Returns a metric of the gateway.  The call also makes that take a turn.
sub metric
{
	my ($cluster, $name) = @_;
	my $client = RawClient->new($cluster->endpoint(1));
	$client->send("GET /metrics HTTP/1.0\r\n\r\n");
	my ($value) = ($client->read_all // '') =~ /^pg_quorum_gateway_$name (\d+)$/m;
	return $value;
}

# The gateway sees each advance before the next, so that a client that reads never seems stalled.
sub pass_time
{
	my ($cluster, $seconds) = @_;
	$cluster->advance_clock($seconds);
	metric($cluster, 'connections');
	return;
}

1;

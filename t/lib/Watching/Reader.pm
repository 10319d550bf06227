# Watching::Reader - a session that compares all that it hears with the history, and dies if it differs.
#
#   my $reader = Watching::Reader->new($history, $server, 'postgres', '');
#   $reader->watch({ selector => 'p/k/a/' });
#   $reader->receive_arrived while $reader->lacks;
#
# A server is a hash with "name", "node" and "user", and with two counts of its lapses: "lapses" are
# known to be over, and "lapses_told" must have begun if all that the readers have heard is true.
# A watch is a hash:
#
#   selector, kind, has_previous   what it reports
#   events, next                   its events in the history, and the index of the next one
#   may_skip_to                    a listener begins at a revision that it is not told: at most this one
#   in_order_after                 the cluster's revision at its start; only older events may come late
#   is_named, only_revisions       it is that of a listener of a named watch; with the payload "revision"
#   lender, original               the reader and the watch to whose channel this session listens
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Watching/Reader.pm

package Watching::Reader;

use strict;
use warnings;
use parent 'IdleSession';
use List::Util qw(any first max min);
use PostgreSQL::Test::Utils 'slurp_file';
use Socket qw(SOL_SOCKET SO_RCVBUF);
use Watching::History;

# Beyond all revisions
use constant UNKNOWN => 2**53;

# How often all readers together have heard each kind of thing
my %heard;
sub heard_counts { return %heard }

sub new
{
	my ($class, $history, $server, $database, $prefix) = @_;
	my $self = $class->on_port($server->{node}->port, $server->{user}, $database);

	# Otherwise the kernel takes megabytes for a reader that pauses.
	$self->{raw}->socket->setsockopt(SOL_SOCKET, SO_RCVBUF, 128 * 1024);
	$self->sql("SET quorum.prefix = '$prefix'") if $prefix;
	@$self{qw(history server database prefix)} = ($history, $server, $database, $prefix);
	@$self{qw(watches own_channels excuses latest call)} = ({}, {}, [], 0, '');
	return $self;
}

# Such a watch goes on after CANCELED, and after COMPACTED behind the gap.
sub is_listener { my ($watch) = @_; return $watch->{is_named} || $watch->{lender} }

sub name
{
	my ($self) = @_;
	return "session $self->{pid} in $self->{database} of $self->{server}{name}";
}
sub reads { my ($self) = @_; return !$self->{is_paused} && !$self->{in_transaction} }

sub watches
{
	my ($self) = @_;
	return map { $self->{watches}{$_} } sort keys %{ $self->{watches} };
}

sub own_watches
{
	my ($self) = @_;
	return grep { !is_listener($_) } $self->watches;
}

sub private_kb
{
	my ($self) = @_;
	return (slurp_file("/proc/$self->{pid}/status") =~ /^RssAnon:\s+(\d+)/m)[0];
}

# The server whose lapse ends the session's watches.  A proxy's stream stays with one member.
sub source
{
	my ($self) = @_;
	return $self->{call} eq 'stream' && $self->{server}{some_member} || $self->{server};
}

sub fail
{
	my ($self, $what) = @_;
	die $self->name . ': ' . ($what =~ s/x{20,}/x.../gr) . "\n";
}

# ---------------------------------------------------------------------------
# What the session does
# ---------------------------------------------------------------------------

# The arguments that select the keys of a watch
sub range_of
{
	my ($self, $watch) = @_;
	my $key = substr($watch->{selector}, length $self->{prefix});
	return "'$key', prefix => " . ($key =~ m{/\z} ? 'true' : 'false');
}

sub arguments_of
{
	my ($self, $watch) = @_;
	return join(', ',
		$self->range_of($watch),
		$watch->{kind} ? "events => '$watch->{kind}'" : (),
		$watch->{has_previous} ? 'prev_value => true' : (),
		$watch->{start} ? "start_revision => $watch->{start}" : ());
}

# From now on the channel has the events after a revision.
sub expect
{
	my ($self, $channel, $definition, $after) = @_;
	my $history = $self->{history};
	my $now = $history->{revision};
	my $watch = $self->{watches}{$channel} = {
		%$definition,
		channel => $channel,
		events => $history->events_of($definition->{selector}, $definition->{kind} // ''),
		after => $after,
		in_order_after => $now,
		lapses => $self->source->{lapses}
	};
	$watch->{next} = @{ $watch->{events} };
	$watch->{next}--
	  while $watch->{next} > 0 && $watch->{events}[ $watch->{next} - 1 ]{revision} > $after;
	$self->excuse($after + 1, $now) if $after < $now;
	return $watch;
}

# Start watches in one statement, and return them.  Their events may come with its result.
sub watch
{
	my ($self, @definitions) = @_;
	my @calls =
	  map { "SELECT channel || ' ' || revision FROM quorum.watch(" . $self->arguments_of($_) . ')' }
	  @definitions;
	my @watches;
	local $self->{on_row} = sub {
		my ($channel, $revision) = split(' ', $_[0]);
		$self->{history}->record unless @watches;
		push @watches, $self->expect($channel, shift @definitions, $revision);
	};
	$self->sql(join(' UNION ALL ', @calls));
	return @watches;
}

# Listen to a named watch, or to the watch of another session.
sub listen_to
{
	my ($self, $channel, $definition) = @_;
	my $watch =
	  $self->expect($channel, { %$definition, may_skip_to => UNKNOWN }, $self->{history}{revision});
	$watch->{in_order_after} = UNKNOWN;
	$self->sql("SELECT quorum.read_barrier(); LISTEN $channel");
	$watch->{in_order_after} = $self->{history}->record;
	$watch->{may_skip_to} = $watch->{in_order_after} if $watch->{may_skip_to};
	return;
}

sub stream
{
	my ($self, $definition) = @_;
	$self->{history}->record;
	$self->{call} = 'stream';
	$self->expect('quorum', $definition, $definition->{start} - 1);
	$self->begin('CALL quorum.watch_stream(' . $self->arguments_of($definition) . ')');
	return;
}

sub wait_in_loop
{
	my ($self, $definition) = @_;
	$self->{history}->record;
	$self->expect('wait', { %$definition, kind => '' }, $definition->{start} - 1);
	$self->{call} = 'wait';
	$self->{on_row} = sub { $self->hear_row(@_) };
	$self->wait_again;
	return;
}

sub wait_again
{
	my ($self) = @_;
	my $watch = $self->{watches}{wait} // return;
	my $split = $self->next_event($watch);
	$watch->{after} = $watch->{last_revision} // $watch->{after};
	$self->fail("wait has left out $split->{row}")
	  if $split && $split->{revision} <= $watch->{after};
	my $arguments =
	  $self->range_of($watch) . ", since => $watch->{after}, max_rows => $watch->{max_rows}";
	$self->begin('SELECT ' . Watching::History::ROW . " FROM quorum.wait($arguments)");
	return;
}

# The watch is over.  What it has not got may have kept the session's position back.
sub forget
{
	my ($self, $watch) = @_;
	my $missed = $self->next_event($watch);
	$self->excuse($missed->{revision}, $self->{history}{revision}) if $missed;
	$watch->{has_ended} = 1;
	delete $self->{watches}{ $watch->{channel} };
	return;
}

# ---------------------------------------------------------------------------
# What is due
# ---------------------------------------------------------------------------

sub next_event
{
	my ($self, $watch) = @_;
	my $events = $watch->{events};

	# A watch can begin in the future, and a revision can be heard before it is recorded.
	$watch->{next}++
	  while $watch->{next} < @$events && $events->[ $watch->{next} ]{revision} <= $watch->{after};
	return $events->[ $watch->{next} ];
}

# The end of another session's watch is known only if that session reads.
sub may_have_ended
{
	my ($watch) = @_;
	return $watch->{lender} && ($watch->{original}{has_ended} || !$watch->{lender}->reads);
}

# Words for something that the session has yet to hear, or nothing
sub lacks
{
	my ($self) = @_;
	for my $watch (values %{ $self->{watches} })
	{
		my $event = $self->next_event($watch) // next;
		next
		  if may_have_ended($watch)
		  || $watch->{events}[-1]{revision} <= ($watch->{may_skip_to} // 0);
		return $self->name . " lacks $event->{row} on $watch->{channel} for $watch->{selector}";
	}
	my $channel = first { @{ $self->{own_channels}{$_} } } keys %{ $self->{own_channels} };
	return $channel ? $self->name . " lacks a notification on $channel" : ();
}

# The session's position may be as old as $from, until it hears a revision after $until.
sub excuse
{
	my ($self, $from, $until) = @_;
	push @{ $self->{excuses} }, { from => $from, until => $until };
	return;
}

# ---------------------------------------------------------------------------
# What the session hears
# ---------------------------------------------------------------------------

sub handle
{
	my ($self, $type, $body) = @_;
	return $self->hear_notification(unpack('x4Z*Z*', $body)) if $type eq 'A';
	return $self->hear_error($body) if $type eq 'E' && $self->{call};
	$self->SUPER::handle($type, $body);
	$self->{on_row}->($self->{value}) if $type eq 'D' && $self->{on_row};
	$self->{in_transaction} = $1 eq 'BEGIN'
	  if $type eq 'C' && $body =~ /^(BEGIN|COMMIT|ROLLBACK)\0/;
	return if $type ne 'Z' || !$self->{call};
	$self->fail('the stream has ended without a reason')
	  if $self->{call} eq 'stream' && $self->watches;
	return $self->wait_again;
}

sub hear_notification
{
	my ($self, $channel, $payload) = @_;
	return if $channel eq 'quorum_poll';
	$self->fail("$payload has come within a transaction") if $self->{in_transaction};
	if (my $due = $self->{own_channels}{$channel})
	{
		$self->fail("$payload has come on $channel out of turn") if $payload ne (shift @$due // '');
		return $heard{'notifications of the application'}++;
	}
	my $watch = $self->{watches}{$channel}
	  // $self->fail("$payload has come after the end of $channel");
	return $self->hear_compacted($watch, $1)
	  if $payload =~ /^\{"type": "COMPACTED", "compact_revision": (\d+)\}\z/;
	return $self->hear_canceled($watch)
	  if $payload eq '{"type": "CANCELED", "reason": "member does not serve"}';
	return $self->hear_revision($watch, $payload) if $watch->{only_revisions};

	my ($revision) = $payload =~ /"mod_revision": (\d+)/ or $self->fail("$payload is no event");
	my $event = $self->take_event($watch, $revision);
	my %for = (prefix => $self->{prefix}, is_stream => $self->{call});
	my @previous = $watch->{has_previous} ? $self->previous_values($event) : undef;
	$self->fail("$payload has come in place of $event->{row}")
	  unless any { $payload eq Watching::History::payload_of($event, %for, previous => $_) }
	  @previous;
	return $heard{
		  $self->{call} ? 'events of streams'
		: $watch->{is_named} ? 'events of named watches'
		: 'events of watches'
	}++;
}

# A compaction at the revision of an event removes its previous value.
sub previous_values
{
	my ($self, $event) = @_;
	return ($event->{previous}, $event->{revision} <= $self->{history}{compacted} ? '' : ());
}

sub hear_row
{
	my ($self, $row) = @_;
	my $watch = $self->{watches}{wait};
	my ($revision) = $row =~ /^(\d+)/;
	my $event = $self->take_event($watch, $revision);
	$self->fail("$row has come in place of $event->{row}")
	  unless any { $row eq $event->{row} =~ s/[^|]*\z/$_/r } $self->previous_values($event);
	$watch->{last_revision} = $revision;
	return $heard{'rows of wait'}++;
}

# Returns the event that is due on a watch, which has heard one of this revision.
sub take_event
{
	my ($self, $watch, $revision) = @_;
	$self->{history}->record if $revision > $self->{history}{revision};
	$watch->{after} = max($watch->{after}, min($revision - 1, delete $watch->{may_skip_to}))
	  if $watch->{may_skip_to};
	my $event = $self->next_event($watch)
	  // $self->fail("revision $revision has come on $watch->{channel}, where none is due");
	$watch->{next}++;
	return $event if $revision <= $watch->{in_order_after};

	$self->fail("revision $revision has come after $self->{latest}") if $revision < $self->{latest};
	$self->{excuses} = [ grep { $_->{until} >= $revision } @{ $self->{excuses} } ]
	  if $revision > $self->{latest};
	$self->{latest} = $revision;
	return $event;
}

sub hear_revision
{
	my ($self, $watch, $payload) = @_;
	my ($revision) = $payload =~ /^\{"revision": (\d+)\}\z/
	  or $self->fail("$payload is no revision");
	$self->fail("$payload has come after revision $watch->{after}") if $revision < $watch->{after};
	$self->fail("$payload is in the future")
	  if $revision > $self->{history}{revision} && $revision > $self->{history}->record;
	$watch->{after} = $revision;
	return $heard{'revisions of named watches'}++;
}

sub hear_compacted
{
	my ($self, $watch, $compacted) = @_;
	$self->fail("nobody has compacted revision $compacted")
	  if $compacted > $self->{history}{compacted};
	my $is_justified = (any { $_->{from} < $compacted } @{ $self->{excuses} })
	  || any { $_->{revision} < $compacted }
	  map { $self->next_event($_) // () } values %{ $self->{watches} };
	$self->fail("COMPACTED at $compacted on $watch->{channel}, but no event before that is missing")
	  unless $is_justified;
	$heard{COMPACTED}++;
	$self->forget($watch);
	return unless is_listener($watch);
	$watch->{after} = max($watch->{after}, $compacted - 1);
	$self->{watches}{ $watch->{channel} } = $watch;
	return;
}

# The server's log must show the lapse when that is over.
sub hear_canceled
{
	my ($self, $watch) = @_;
	$self->source->{lapses_told} = max($self->source->{lapses_told}, $watch->{lapses} + 1);
	$heard{CANCELED}++;
	return $self->forget($watch) unless is_listener($watch);
	return $watch->{is_canceled} = 1;
}

sub hear_error
{
	my ($self, $body) = @_;
	my ($watch) = $self->watches;
	my ($state) = $body =~ /\0C(\w{5})\0/;
	return $self->hear_canceled($watch) if $state eq '57P03';
	$self->fail($body =~ tr/\0/ /r)
	  unless $state eq '22023'
	  && $self->{call} eq 'wait'
	  && $watch->{after} < $self->{history}{compacted};
	$heard{COMPACTED}++;
	return $self->forget($watch);
}

1;

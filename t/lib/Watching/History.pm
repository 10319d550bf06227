# Watching::History - a copy of the store's history, which no compaction shortens.
#
#   my $history = Watching::History->new($session);
#   my $revision = $history->record;
#   my $events = $history->events_of('p/k/a/', 'PUT');
#
# A selector is a key, or a prefix that ends with a slash.  A value is a tag without an x, and then
# any number of x.  So the copy keeps only the tag and the length.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Watching/History.pm

package Watching::History;

use strict;
use warnings;

# A row of quorum.event as one word, with the session's prefix put back
use constant ROW => q{concat_ws('|', mod_revision, type,
	coalesce(current_setting('quorum.prefix', true), '') || key, create_revision, version,
	coalesce(split_part(value, 'x', 1) || ':' || octet_length(value), ''),
	coalesce(split_part(prev_value, 'x', 1) || ':' || octet_length(prev_value), ''))};

# The longest payload of NOTIFY
use constant MAX_PAYLOAD => 7999;

# "compacted" is the highest revision that the test has asked to compact.
sub new
{
	my ($class, $session) = @_;
	my $revision = $session->sql('SELECT quorum.revision()');
	return bless { session => $session, revision => $revision, compacted => 0, events => {} },
	  $class;
}

sub read_through { my ($self, $session) = @_; $self->{session} = $session; return }

# The list grows with the history.  An empty kind stands for both.
sub events_of
{
	my ($self, $selector, $kind) = @_;
	return $self->{events}{"$selector $kind"} //= [];
}

sub add
{
	my ($self, $row) = @_;
	my %event = (row => $row);
	@event{qw(revision type key create_revision version value previous)} = split(/\|/, $row, -1);
	my @selectors = ($event{key});
	push @selectors, substr($event{key}, 0, pos $event{key}) while $event{key} =~ m{/}g;
	for my $selector (@selectors)
	{
		push @{ $self->events_of($selector, $_) }, \%event for '', $event{type};
	}
	return;
}

# Copy what is new, and return the cluster's revision.
sub record
{
	my ($self) = @_;
	my ($revision, @rows) = split ' ', $self->{session}->sql(
		"SELECT concat_ws(' ', now, (SELECT string_agg(@{[ ROW ]}, ' ')
			FROM quorum.history('p/', prefix => true, since => $self->{revision}, until => now)))
		FROM quorum.revision() now");
	$self->add($_) for @rows;
	return $self->{revision} = $revision;
}

sub json_of
{
	my ($value) = @_;
	my ($tag, $length) = $value =~ /^(.*):(\d+)\z/ or return 'null';
	return '"' . $tag . 'x' x ($length - length $tag) . '"';
}

# The notification of an event.  "previous" is undefined for a watch without prev_value.
sub payload_of
{
	my ($event, %for) = @_;
	my $key = substr($event->{key}, length $for{prefix});
	my $head = qq({"type": "$event->{type}", "key": "$key");
	my $numbers =
		qq("mod_revision": $event->{revision}, "create_revision": $event->{create_revision}, )
	  . qq("version": $event->{version}, "lease": 0);
	my $whole = qq($head, "value": ) . json_of($event->{value}) . ", $numbers";
	$whole .= ', "prev_value": ' . json_of($for{previous}) if defined $for{previous};
	$whole .= '}';
	return $whole if $for{is_stream} || length($whole) + length($for{prefix}) <= MAX_PAYLOAD;
	return qq($head, $numbers, "truncated": true});
}

1;

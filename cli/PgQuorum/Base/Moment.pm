# PgQuorum::Base::Moment - a point in time, as a person types it.
#
# PostgreSQL would read more forms, but it guesses: the order of day and month, the zone of the
# server, and which hour is meant when the clocks are turned back.  An object has these fields:
#
#   microseconds   since 1970
#   offset         of its zone, in seconds east of UTC
#   is_local       no zone was given, so it is that of this process
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Moment.pm

package PgQuorum::Base::Moment;

use strict;
use warnings;
use File::Spec;
use List::Util 'uniq';
use POSIX 'strftime';
use Time::HiRes ();
use Time::Local 'timegm_modern';
use PgQuorum::Base::Common;
use PgQuorum::Base::Quoting;

use constant { MILLION => 1_000_000, DAY => 86_400, ZONE_FOLDER => '/usr/share/zoneinfo' };

use constant FORMS =>
  'Write a time such as "2027-01-08 14:00", "2027-01-08T14:00:30+01:00" or "10 minutes ago".';

my %SECONDS_OF_UNIT = (
	(map { ($_ => 1) } qw(s sec second seconds)),
	(map { ($_ => 60) } qw(m min minute minutes)),
	(map { ($_ => 3600) } qw(h hour hours)),
	(map { ($_ => DAY) } qw(d day days)),
	(map { ($_ => 7 * DAY) } qw(w week weeks)));

my $DATE = qr/(\d{4})-(\d\d)-(\d\d)/a;
my $CLOCK = qr/(\d\d?):(\d\d)(?::(\d\d)(?:\.(\d{1,6})\d*)?)?/a;
my $ZONE = qr/Z|UTC|GMT|[+-](?:0\d|1[0-5])(?::?[0-5]\d)?/a;

sub refuse
{
	my ($text, $problem, $hint) = @_;
	return fail(PgQuorum::Base::Quoting::for_terminal($text) . " $problem", $hint);
}

sub local_offset
{
	my ($seconds) = @_;
	my @fields = localtime($seconds);
	return timegm_modern(@fields[ 0 .. 4 ], $fields[5] + 1900) - $seconds;
}

sub offset_of_zone
{
	my ($zone) = @_;
	my ($sign, $hours, $minutes) = $zone =~ /\A([+-])(\d\d):?(\d*)/ or return 0;
	return ($sign eq '-' ? -60 : 60) * (60 * $hours + ($minutes || 0));
}

sub zone_of_offset
{
	my ($offset) = @_;
	my $minutes = abs($offset) / 60;
	return sprintf('%s%02d:%02d', $offset < 0 ? '-' : '+', $minutes / 60, $minutes % 60);
}

# The C library takes a zone that it does not know for UTC.  A rule such as "CET-1" has digits.
sub require_local_zone
{
	my $zone = ($ENV{TZ} // '') =~ s/\A://r;
	return
	  if $zone =~ /\A(?:UTC|GMT|)\z|\d/
	  || -f File::Spec->rel2abs($zone, $ENV{TZDIR} || ZONE_FOLDER);
	return refuse(
		$zone,
		'in the variable TZ is no time zone',
		'Correct it, or add an offset to the time.');
}

# The offset with which the local clocks showed $reading, which is counted as if it were UTC
sub offset_of_reading
{
	my ($text, $reading) = @_;
	require_local_zone();
	my @nearby = uniq(map { local_offset($reading + $_) } -DAY, DAY);
	my @offsets = grep { local_offset($reading - $_) == $_ } @nearby;
	return $offsets[0] if @offsets == 1;
	return refuse(
		$text,
		(@offsets ? 'came twice' : 'never came') . ' in the local zone, whose clocks were changed',
		'Add ' . join(' or ', map { zone_of_offset($_) } @nearby) . '.');
}

# The next two return the fields, or nothing if the text has another form.

sub read_date
{
	my ($text) = @_;
	my ($year, $month, $day, $hour, $minute, $sec, $fraction, $zone) =
	  $text =~ /\A$DATE(?:T| +)$CLOCK *($ZONE)?\z/
	  or return;
	my $reading = eval { timegm_modern($sec // 0, $minute, $hour, $day, $month - 1, $year) };
	refuse($text, 'is not a time of the calendar', FORMS) if !defined $reading;
	my $offset = defined $zone ? offset_of_zone($zone) : offset_of_reading($text, $reading);
	return {
		microseconds => ($reading - $offset) * MILLION + substr(($fraction // '') . '000000', 0, 6),
		offset => $offset,
		is_local => !defined $zone
	};
}

sub read_age
{
	my ($text, $now) = @_;
	my ($number, $unit) = $text =~ /\A(\d{1,9}) *([a-z]+) +ago\z/a;
	return if !defined $unit || !$SECONDS_OF_UNIT{$unit};
	my $microseconds = $now - $number * $SECONDS_OF_UNIT{$unit} * MILLION;
	my $offset = $microseconds < 0 ? 0 : local_offset(int($microseconds / MILLION));
	return { microseconds => $microseconds, offset => $offset, is_local => 1 };
}

# Returns the moment that a text names.  Ends the command unless that is exactly one, and past.
sub parse
{
	my ($class, $text) = @_;
	my ($seconds, $microseconds) = Time::HiRes::gettimeofday();
	my $now = $seconds * MILLION + $microseconds;
	my $self = read_date($text) // read_age($text, $now) // refuse($text, 'is not a time', FORMS);
	bless $self, $class;
	refuse($text, 'is before 1970', FORMS) if $self->{microseconds} < 0;
	refuse($text, 'is in the future', 'It was read as ' . $self->in_words . '.')
	  if $self->{microseconds} > $now;
	return $self;
}

# The offset, such as "+01:00"
sub zone
{
	my ($self) = @_;
	return zone_of_offset($self->{offset});
}

# As ISO 8601 and PostgreSQL write it
sub exact
{
	my ($self) = @_;
	my $fraction = $self->{microseconds} % MILLION;
	my $reading = ($self->{microseconds} - $fraction) / MILLION + $self->{offset};
	return
		strftime('%Y-%m-%d %H:%M:%S', gmtime($reading))
	  . ($fraction ? sprintf('.%06d', $fraction) : '')
	  . $self->zone;
}

sub in_words
{
	my ($self) = @_;
	return $self->exact . ($self->{is_local} ? ' (the local zone)' : '');
}

1;

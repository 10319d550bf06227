# Fleet::Worker - a program with a client library, and the jobs that it runs.
#
# test/libraries/README.md has its commands.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Worker.pm

package Fleet::Worker;

use strict;
use warnings;
use Carp;
use ClientPrograms;
use Exporter 'import';
use List::Util 'first';
use Test::More;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

our @EXPORT_OK = qw(drivers latest now order said);

my $node = first { -x } map { "$_/node" } split(/:/, $ENV{PATH});
my %command = (
	psycopg => [qw(python/package/bin/python python/worker.py)],
	asyncpg => [qw(python/package/bin/python python/worker_aio.py)],
	node => ['node/package/worker.js'],
	go => ['go/package/worker']);
my $jobs = 0;
my %options;

sub now { return clock_gettime(CLOCK_MONOTONIC) }

sub command
{
	my ($driver, $programs) = @_;
	$programs //= $program_folder;
	return ($driver eq 'node' ? $node : (),
		map { "$programs/libraries/$_" } @{ $command{$driver} });
}

# Those to test.  A function gives the reason for which a language is skipped.
sub drivers
{
	my ($obstacle) = @_;
	my @wanted = $ENV{PGQ_DRIVERS} ? split(/,/, $ENV{PGQ_DRIVERS}) : sort keys %command;
	$command{$_} or BAIL_OUT("PGQ_DRIVERS: there is no driver \"$_\"") for @wanted;
	my %reason = map { $_ => scalar $obstacle->(s/.*pg$/python/r) } @wanted;
	my @drivers = grep { !$reason{$_} } @wanted;
	plan(skip_all => $reason{ $wanted[0] }) if !@drivers;
	Test::More->builder->skip("$_: $reason{$_}") for grep { $reason{$_} } @wanted;
	return @drivers;
}

# Lists of options that exclude each other
sub options
{
	my ($host, $driver, $way) = @_;
	$options{$driver}{$way} //= $host->must([ command($driver), 'options', $way ]);
	return map { [split] } split(/\n/, $options{$driver}{$way});
}

# It needs host, driver, way and urls, and can have env.  That of a release has its name in "release", and its
# folder in "programs".  Other fields are the caller's.
sub new
{
	my ($class, %args) = @_;
	return bless {
		%args,
		name => $args{host}->name . join('', map { "-$_" } $args{driver}, $args{release} // ()),
		read => 0,
		read_at => now(),
		signs_of_life => [],
		process => $args{host}->start(
			[ command(@args{qw(driver programs)}), $args{way}, @{ $args{urls} } ],
			env => $args{env})
	}, $class;
}

# Returns the job.  A lock whose command is "quiet" does nothing but wait for its signal.
sub start
{
	my ($self, $command, @arguments) = @_;
	my $job = {
		worker => $self,
		command => $command,
		arguments => \@arguments,
		id => $command . $jobs++,
		name => "$self->{name}: ",
		began => now()
	};
	$job->{lock} = $arguments[0] if $command =~ /^(?:lock|quiet|lead)$/;
	$self->{process}->send_line(join(' ', $command =~ s/quiet/lock/r, $job->{id}, @arguments));
	return $job;
}

sub order
{
	my ($command, @some) = @_;
	$_->{worker}{process}->send_line("$command $_->{id}") for @some;
	return;
}

# Take note of its new lines.
sub read_on
{
	my ($self) = @_;
	my $began = now();
	my $new = $self->{process}->output_from($self->{read});
	my $span = [ $self->{read_at}, now() ];
	while ($new =~ /^((\w*+) ?(\w*+) ?(.*)\n)/mg)
	{
		my ($line, $id, $event, $rest) = ($1, $2, $3, $4);
		$self->{read} += length($line);
		push @{ $self->{said}{$id}{$event} }, $rest;
		push @{ $self->{signs_of_life} }, $rest =~ / (.*)/ if $event eq 'work';
		$self->{heard}{$id}{"$event $rest"} = $span if $event =~ /^(?:held|signal|ended)$/;
	}
	$self->{read_at} = $began;
	return;
}

# Two times, between which a job has printed this line of "held", "signal" or "ended"
sub heard { my ($self, $job, $line) = @_; return $self->{heard}{ $job->{id} }{$line} }

# The times of all steps of work, in order
sub signs_of_life
{
	my ($self) = @_;
	my @times = sort { $a <=> $b } @{ $self->{signs_of_life} };
	return @times;
}

# The rest of each line that was read, with which a job has reported such an event
sub said { my ($job, $event) = @_; return @{ $job->{worker}{said}{ $job->{id} }{$event} // [] } }

sub latest { my ($job, $event) = @_; return $job->{worker}{said}{ $job->{id} }{$event}[-1] }

# The established TCP connections of a worker on a host
sub connections
{
	my ($self) = @_;
	my $pid = $self->{pid} //= $self->{process}->pid;
	my %is_own =
	  map { $_ => 1 } map { (readlink($_) // '') =~ /^socket:\[(\d+)/ } glob("/proc/$pid/fd/*");
	my $sockets = $self->{host}->read_file('/proc/1/net/tcp') // croak 'no list of sockets';
	return scalar grep { $is_own{$_} } $sockets =~ /^ *\d+: \S+ \S+ 01(?: +\S+){5} +(\d+)/mg;
}

1;

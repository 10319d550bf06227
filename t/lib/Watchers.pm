# Watchers - sessions that listen, and what they have heard.
#
#   my $w = Watchers->new($conninfo, 20, "SELECT quorum.watch('w/%d/', prefix => true)");
#   $w->heard_until(sub { ... });
#   $w->events(3);        # of session 3: hashes made of the payloads, in order
#   $w->finish;
#
# The statement may also be CALL quorum.watch_stream(), on a member.
#
# A thin cover for test/tools/watchers.c, which writes what it hears into a file: a pipe
# through IPC::Run is slower than notifications can come.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Watchers.pm

package Watchers;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use File::Basename 'dirname';
use File::Temp;
use IPC::Run;
use JSON::XS;
use POSIX ();
use Time::HiRes qw(sleep time);
use Timeout qw(happens_within timed_out);

my $tool = abs_path(dirname(__FILE__) . '/../../test/build') . '/watchers';
my $json = JSON::XS->new->utf8;

sub new
{
	my ($class, $conninfo, $sessions, $sql) = @_;
	my $record = File::Temp->new(TEMPLATE => 'watchers_XXXXXX', TMPDIR => 1);
	my $self = bless { in => '', partial => '', err => '', record => $record,
		payloads => [ map { [] } 1 .. $sessions ] }, $class;
	$self->{run} = IPC::Run::start(
		[ $tool, '--conninfo', $conninfo, '--sessions', $sessions, ($sql =~ /\bCALL quorum\.watch_stream/ ? '--stream' : ()), $sql ],
		'<', \$self->{in}, '>', $record->filename, '2>', \$self->{err}, IPC::Run::timeout(1200));
	my $has_ended;
	my $is_ready = happens_within(120, sub { $has_ended = $self->has_ended; $has_ended || $self->{ready} }, first_pause => 0.02);
	croak "watchers did not start: $self->{err}" if $has_ended || !$is_ready;
	return $self;
}

# Take in what has been printed; true if there was anything.
sub pump
{
	my ($self) = @_;
	my $any = 0;
	while (sysread($self->{record}, my $block, 1024 * 1024))
	{
		$any = 1;
		my @lines = split(/\n/, $self->{partial} . $block, -1);
		$self->{partial} = pop @lines;
		for my $line (@lines)
		{
			if ($line eq 'ready') { $self->{ready} = 1; next }
			my ($session, $payload) = split(/\t/, $line, 2);
			push @{ $self->{payloads}[$session] }, $payload;
		}
	}
	return $any;
}

# Wait until a condition holds of what was heard; false when nothing has come
# for some time.
sub heard_until
{
	my ($self, $condition, $limit) = @_;
	my $deadline = time() + ($limit // 120);
	my $holds;
	my $is_over = sub {
		$deadline = time() + ($limit // 120) if $self->pump;
		$holds = $condition->();
		return $holds || time() > $deadline;
	};
	happens_within(POSIX::INFINITY, $is_over, first_pause => 0.02, last_pause => 0.02);
	return 1 if $holds;
	timed_out('the expected notifications');
	return 0;
}

sub payloads { my ($self, $session) = @_; $self->pump; return @{ $self->{payloads}[ $session // 0 ] } }
sub events { my ($self, $session) = @_; return map { $json->decode($_) } $self->payloads($session) }

# Wait until a session has heard as many notifications, and then see that no
# more come.
sub settles_at
{
	my ($self, $count, $session) = @_;
	$self->heard_until(sub { $self->payloads($session) >= $count });
	sleep(0.3);
	return scalar $self->payloads($session);
}

# Has a session lost its connection?
sub has_ended
{
	my ($self) = @_;

	# IPC::Run would start the program again after finish().
	eval { $self->{run}->pump_nb } if $self->{run}->pumpable;
	$self->pump;
	return !$self->{run}->pumpable;
}

sub finish
{
	my ($self) = @_;
	$self->pump;
	$self->{run}->kill_kill(grace => 1);
	return;
}

1;

# Power::Aim - halts the programs of a host at a chosen rename, link or truncation.
#
#   Power::Aim::install($host);
#   my $aim = Power::Aim->new($host);
#   my $job = $host->start('mv /srv/a /srv/b');
#   $aim->await_call(qr/^mv rename /);    # mv is about to rename
#   $aim->complete_call;                  # it has renamed
#   $aim->release;                        # it goes on
#
# A call is a line of test/tools/renames.c.  From new() to release(), each such call on the host waits
# until await_call() has seen it.  So the test must not wait for a command in that time.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Aim.pm

package Power::Aim;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use File::Basename 'dirname';
use Hosts::System 'read_file';
use IO::Select;
use IO::Socket::UNIX;
use Timeout 'wait_until';

my $library = dirname(abs_path(__FILE__)) . '/../../../test/build/renames.so';

# All programs that start on the host from now on get the library, also after a boot.
sub install
{
	my ($host) = @_;
	$host->write_file('/srv/renames.so', read_file($library) // croak 'this needs "make -C test"');
	$host->append_file('/etc/ld.so.preload', "/srv/renames.so\n");
	$host->must([qw(sync -f /srv)]);
	return;
}

sub new
{
	my ($class, $host) = @_;
	my $path = $host->path('/run/renames');
	unlink($path);
	my $listener = IO::Socket::UNIX->new(Local => $path, Listen => 100)
	  or croak "could not listen on \"$path\": $!";
	chmod(0666, $path) or croak "could not open \"$path\" to all: $!";
	return bless { listener => $listener }, $class;
}

# Let the calls pass that have come, up to one that matches.  Returns that, or nothing.
sub take_calls
{
	my ($self, $pattern) = @_;
	while (IO::Select->new($self->{listener})->can_read(0.05))
	{
		$self->{caller} = $self->{listener}->accept // croak "could not accept: $!";
		my $call = readline($self->{caller}) // next;
		chomp($call);
		return $call if $call =~ $pattern;
		delete $self->{caller};
	}
	return;
}

# Let the halted call go on, and halt the next that matches.  Returns it; undef if the function
# $is_over returns true first.
sub await_call
{
	my ($self, $pattern, $is_over) = @_;
	delete $self->{caller};
	my $call;
	wait_until(
		"a call like $pattern",
		sub { $call = $self->take_calls($pattern); defined $call || $is_over && $is_over->() },
		undef, last_pause => 0.002);
	return $call;
}

# Let the halted call do its work, and halt its program again.  Returns whether it has succeeded.
sub complete_call
{
	my ($self) = @_;
	syswrite($self->{caller}, "\n");
	return defined readline($self->{caller});
}

# No call waits any more.
sub release
{
	my ($self) = @_;
	close($_) for grep { defined } delete @$self{qw(listener caller)};
	return;
}

1;

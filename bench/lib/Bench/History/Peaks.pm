# Bench::History::Peaks - the most memory that each process of "pg_quorum revert" has had.
#
# For a program that is its greatest resident size, which the kernel records.  That of a session
# would include the shared buffers, so its private memory is read at each sample.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/History/Peaks.pm

package Bench::History::Peaks;

use strict;
use warnings;
use Bench::Common 'file_content';
use Bench::Usage;
use List::Util 'max';

use constant PARTS => qw(command psql inspect session);

# The command is a child of this process, and talks to the server with this postmaster.
sub new
{
	my ($class, $postmaster) = @_;
	return bless { postmaster => $postmaster, bytes => {} }, $class;
}

sub line_of { my ($pid) = @_; return file_content("/proc/$pid/cmdline") }

sub note
{
	my ($self, $part, $pid, $field) = @_;
	my ($kilobytes) = file_content("/proc/$pid/status") =~ /^$field:\s+(\d+)/m or return;
	$self->{bytes}{$part} = max($self->{bytes}{$part} // 0, 1024 * $kilobytes);
	return;
}

# For Bench::Common::run_clients()
sub sample
{
	my ($self) = @_;
	my @pids = grep { line_of($_) =~ /\0revert\0/ } Bench::Usage::children($$);
	while (defined(my $pid = shift(@pids)))
	{
		my ($part) = line_of($pid) =~ /\A[^\0]*(psql|inspect)\0/;
		$self->note($part // 'command', $pid, 'VmHWM');
		push(@pids, Bench::Usage::children($pid));
	}

	# Only the command uses the server's socket.
	$self->note('session', $_, 'RssAnon')
	  for grep { line_of($_) =~ /\[local\]/ } Bench::Usage::children($self->{postmaster});
	return;
}

# In the order of PARTS
sub megabytes
{
	my ($self) = @_;
	return map { ($self->{bytes}{$_} // die "no process was seen for \"$_\"\n") / 1e6 } PARTS;
}

1;

# Hosts::Slow - a narrow link and a slow disk; a part of Hosts::Host.
#
# All of these faults can change while servers run, and outlast a power cut.  Those
# of the disk need the option "slow_disks" of the bed, and test/tools/diskgate.c.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Slow.pm

package Hosts::Slow;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use File::Basename 'dirname';
use Hosts::System;

# FIFREEZE and FITHAW of linux/fs.h
use constant { FREEZE => 0xC0045877, THAW => 0xC0045878 };

my $diskgate = dirname(abs_path(__FILE__)) . '/../../../test/build/diskgate';

# ---------------------------------------------------------------------------
# The link
# ---------------------------------------------------------------------------

# The link carries so many Mbit/s in each direction, and drops what has to queue for
# more than 50 ms.  0 ends the limit.
sub limit_bandwidth
{
	my ($self, $megabits) = @_;
	$self->{megabits} = $megabits;
	return unless $self->is_on;
	my @queue =
	  $megabits ? ('tbf', 'rate', "${megabits}mbit", qw(burst 64k latency 50ms)) : ('noqueue');
	Hosts::System::must(qw(tc qdisc replace dev), $self->cable, 'root', @queue);
	Hosts::System::must('nsenter', "--target=$self->{init}",
		qw(--net tc qdisc replace dev eth0 root), @queue);
	return;
}

# The bytes that have passed the link since the host has booted, with their headers
sub bytes_sent { my ($self) = @_; return ($self->cable_counters)[0] }
sub bytes_received { my ($self) = @_; return ($self->cable_counters)[8] }

sub cable_counters
{
	my ($self) = @_;
	my $cable = $self->cable;
	my ($counters) = Hosts::System::read_file('/proc/self/net/dev') =~ /^ *$cable:(.*)$/m
	  or croak $self->name . ' has no power';
	return split(' ', $counters);
}

# ---------------------------------------------------------------------------
# The disk
# ---------------------------------------------------------------------------

# Why disks cannot be slow here, or undef.
sub obstacle
{
	return 'slow disks need "make -C test"' unless -x $diskgate;
	return if eval { Hosts::System::must($diskgate, qw(/dev/zero flushes true)); 1 };
	return 'slow disks need Linux 5.19 and the notifications of seccomp';
}

sub gate_file { my ($self) = @_; return "$self->{bed}{folder}/$self->{name}.gate" }

# The words before a command whose disk can be slow
sub gate_command
{
	my ($self) = @_;
	my $calls = $self->{bed}{slow_disks} or return;
	Hosts::System::write_file($self->gate_file, pack('qq', 0, 0)) unless -e $self->gate_file;
	return ($diskgate, $self->gate_file, $calls);
}

sub set_gate
{
	my ($self, %change) = @_;
	my $gate = $self->{gate} = { delay => 0, stalled => 0, %{ $self->{gate} // {} }, %change };
	Hosts::System::write_file($self->gate_file, pack('qq', @{$gate}{qw(delay stalled)}), '+<');
	return;
}

# Each fsync() and fdatasync() on the disk takes so many milliseconds longer.  0 ends the delay.
sub delay_flushes
{
	my ($self, $milliseconds) = @_;
	croak 'the bed has no slow disks' unless $self->{bed}{slow_disks};
	return $self->set_gate(delay => $milliseconds);
}

# No write to a file of the disk and no flush returns, until resume_disk().
sub stall_disk
{
	my ($self) = @_;
	croak 'a stall needs slow_disks => "writes"' if ($self->{bed}{slow_disks} // '') ne 'writes';
	return $self->set_gate(stalled => 1);
}

sub resume_disk { my ($self) = @_; return $self->set_gate(stalled => 0) }

# Calls a function while the file system is frozen.  This needs no "slow_disks".  A process that
# writes then takes no signal, not even KILL, so the disk must thaw however the function ends.
sub with_frozen_disk
{
	my ($self, $function) = @_;
	local @SIG{qw(HUP INT TERM)} = (sub { croak 'interrupted' }) x 3;
	open(my $disk, '<', $self->path('/srv')) or croak "could not open the disk: $!";
	ioctl($disk, FREEZE, 0) or croak "could not freeze the disk: $!";
	my $has_returned = eval { $function->(); 1 };
	my $error = $@;
	ioctl($disk, THAW, 0) or croak "could not thaw the disk: $!";
	close($disk);
	croak $error if !$has_returned;
	return;
}

1;

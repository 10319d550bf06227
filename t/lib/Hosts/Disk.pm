# Hosts::Disk - a disk with a volatile cache, from one boot of its host to the loss of power.
#
#   my $disk = Hosts::Disk->new($image, $dice);
#   ... mount $disk->file ...
#   $disk->lose_power($mount_point);
#   ... unmount it ...
#   $disk->remove;
#
# The image then has all that was flushed, and a random part of the other sectors, in any order.
# test/tools/volatile_disk.c is the disk itself.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Disk.pm

package Hosts::Disk;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use File::Basename 'dirname';
use Hosts::Job;
use Hosts::System;
use Timeout 'wait_until';

my $program = dirname(abs_path(__FILE__)) . '/../../../test/build/volatile_disk';

# The kernel can write at any time what nobody has synced, but rarely does so within a test.  So it
# is made to, and the power fails meanwhile.  A commit of the journal makes names and sizes durable,
# without the contents of new files.  It takes two flushes: one before its last block, and one after.
use constant { COMMIT => 'touch "$0"; sync "$0"', WRITE_BACK => 'sync -f "$0"' };

# What the kernel does, and how many flushes it gets done
my %LAST_WORK = (
	'early in a commit' => [ COMMIT, 0 ],
	'late in a commit' => [ COMMIT, 1 ],
	'early in a writeback' => [ WRITE_BACK, 0 ],
	'late in a writeback' => [ WRITE_BACK, 1 ],
	'in a writeback after a commit' => [ COMMIT . '; ' . WRITE_BACK, 2 ]);

# The moments that lose or tear the most come most often.
my @MOMENTS =
  (sort(keys %LAST_WORK), 'early in a writeback', ('in a writeback after a commit') x 2);

# Why there can be no such disks here, or undef.
sub obstacle
{
	return 'volatile disks need "make -C test"' if !-x $program;
	return 'volatile disks need /dev/fuse' if !-w '/dev/fuse';
	return;
}

# The dice decide how its power fails.
sub new
{
	my ($class, $image, $dice) = @_;
	my $self = bless { file => "$image.cached", dice => $dice }, $class;
	Hosts::System::write_file($self->{file}, '');
	$self->{job} = Hosts::Job->new([ $program, $image, $self->{file} ], merge => 1);
	$self->{job}->hear(qr/^ready$/m) or croak "the disk \"$image\" does not start";
	return $self;
}

# The file for the loop device
sub file { my ($self) = @_; return $self->{file} }

sub order
{
	my ($self, $line) = @_;
	my $job = $self->{job};
	my $heard = length($job->output);
	$job->send_line($line);
	wait_until("the disk to take \"$line\"",
		sub { !$job->is_running || $job->output_from($heard) =~ /^done /m });
	croak 'the disk has ended: ' . $job->output if !$job->is_running;
	return;
}

# From now on the disk only pretends to flush.  That is for controls, which must lose data.
sub ignore_flushes { my ($self) = @_; return $self->order('lie') }

# So many more flushes end.  The next one never does, and all that use the disk then wait for
# lose_power().
sub fail_after_flushes { my ($self, $count) = @_; return $self->order("limit $count") }
sub has_failed { my ($self) = @_; return scalar($self->{job}->output =~ /^failed$/m) }

sub fail_within
{
	my ($self, $moment, $mount_point) = @_;
	my ($script, $flushes) = @{ $LAST_WORK{$moment} // croak "there is no moment \"$moment\"" };
	$self->fail_after_flushes($flushes);
	my $work = Hosts::Job->new([ 'sh', '-c', $script, $mount_point ], stdin => '');
	wait_until('the last work of the disk', sub { $self->has_failed || !$work->is_running });
	return $work;
}

# Each sector in the cache is kept with a chance.  The options are seed, percent and sector_bytes.
sub switch_off
{
	my ($self, %cut) = @_;
	return $self->order("off @cut{qw(seed percent sector_bytes)}");
}

# No process may run on the file system any more, since its writes then seem to succeed.  Returns
# what has happened, in words.  These options replace a draw:
#
#   moment    a key of %LAST_WORK
#   percent   the chance of a sector in the cache to be kept
sub lose_power
{
	my ($self, $mount_point, %given) = @_;
	my $dice = $self->{dice};
	my %cut = (
		moment => $dice->one_of(@MOMENTS),
		percent => $dice->one_of(10, 50, 50, 90, 99),
		sector_bytes => $dice->one_of(512, 4096),
		seed => int($dice->fraction * 2**31),
		%given);
	my $work = $self->has_failed ? undef : $self->fail_within($cut{moment}, $mount_point);
	$self->switch_off(%cut);
	$work->finish if $work;
	my $moment = $work ? $cut{moment} : 'in a chosen flush';
	my ($tally) = $self->{job}->output =~ /^(kept .*)$/m;
	return "$moment: $tally of $cut{sector_bytes} bytes";
}

# Call this when no loop device has the file any more.
sub remove
{
	my ($self) = @_;
	$self->{job}->stop('KILL');
	Hosts::System::must(qw(umount --no-canonicalize --internal-only --lazy), $self->{file});
	unlink($self->{file}) or croak "could not remove \"$self->{file}\": $!";
	return;
}

1;

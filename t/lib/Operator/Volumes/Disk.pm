# Operator::Volumes::Disk - the volume of a Debian host, and the path at which that mounts it.
#
# The volume is a folder on the disk of the host, so a power cut hits it too.  What happens to it
# while the host is off is carried out at the next boot, before systemd starts.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Disk.pm

package Operator::Volumes::Disk;

use strict;
use warnings;
use Hosts::System;

use constant { VOLUME => '/srv/.volume', BACKUP => '/srv/.backup' };

#   host       a Hosts::Debian
#   point      where the volume is mounted
#   in_fstab   /etc/fstab names it
sub new
{
	my ($class, %args) = @_;
	my $self = bless { %args, is_attached => 1, chores => [] }, $class;
	$self->empty;
	$self->{host}->must($self->take_chores);
	return $self;
}

sub point { my ($self) = @_; return $self->{point} }
sub is_attached { my ($self) = @_; return $self->{is_attached} }
sub detach { my ($self) = @_; $self->{is_attached} = 0; return }
sub move { my ($self) = @_; $self->{point} = '/srv/place' . ++$self->{moves}; return }

# As mkfs leaves it.
sub empty
{
	my ($self) = @_;
	push(
		@{ $self->{chores} },
		'rm -rf ' . VOLUME,
		'install -d ' . VOLUME,
		'mkdir -m 700 ' . VOLUME . '/lost+found');
	return;
}

sub back_up
{
	my ($self) = @_;
	my $host = $self->{host};
	$host->freeze(network => 1);
	Hosts::System::must(qw(rm -rf), $host->path(BACKUP));
	Hosts::System::must(qw(cp -a), $host->path(VOLUME), $host->path(BACKUP));
	$host->thaw;
	$host->must('sync -f /srv');
	return;
}

sub bring_back
{
	my ($self) = @_;
	push(@{ $self->{chores} }, 'rm -rf ' . VOLUME, 'cp -a ' . BACKUP . ' ' . VOLUME);
	return;
}

# The lines that carry out what was asked for, and mount the volume if it is attached
sub take_chores
{
	my ($self) = @_;
	my ($volume, $point) = (VOLUME, $self->point);
	my @fstab = (
		'touch /etc/fstab',
		"sed -i '\\,^$volume ,d' /etc/fstab",
		"echo '$volume $point none bind,nofail 0 0' >>/etc/fstab");
	return join("\n",
		'set -e',
		splice(@{ $self->{chores} }),
		"mkdir -p $point",
		$self->{in_fstab} ? @fstab : (),
		$self->{is_attached} ? "mount -n --bind $volume $point" : (),
		'sync -f /srv');
}

sub attach
{
	my ($self) = @_;
	$self->{is_attached} = 1;
	$self->{host}->must($self->take_chores) if $self->{host}->is_on;
	return;
}

# The host is off, and loses all but the volume and its backup.
sub remove_system
{
	my ($self) = @_;
	my $folder = '/run/bed/disk';
	Hosts::System::must(qw(mount --mkdir -o loop), $self->{host}{disk}, $folder);
	Hosts::System::must(qw(rm -rf), "$folder/.system");
	Hosts::System::must('umount', $folder);
	return;
}

1;

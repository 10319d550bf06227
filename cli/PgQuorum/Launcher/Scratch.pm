# PgQuorum::Launcher::Scratch - the instance that "pg_quorum etcd --check" throws away.
#
# Its folder stays if all processes are killed at once.  No copy of a key may stay with it, so the
# folder "run" has only links to open files without a name.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Scratch.pm

package PgQuorum::Launcher::Scratch;

use strict;
use warnings;
use parent 'PgQuorum::Launcher::Instance';
use Fcntl ':DEFAULT';
use PgQuorum::Files;
use PgQuorum::Launcher::Process;

# Open a file for the server, whose user may not be able to.  Returns its path there; undef and $! if that fails.
sub lend
{
	my ($self, $path, $flags) = @_;
	sysopen(my $handle, $path, O_RDONLY | O_NONBLOCK | $flags) or return;
	push @{ $self->{lent} }, $handle;
	return '/proc/self/fd/' . PgQuorum::Launcher::Process::bequeath($handle);
}

sub put
{
	my ($self, $name, $content) = @_;
	my $path   = $self->SUPER::put($name, '') // return;
	my $target = $self->lend($path, 0) // return;
	sysopen(my $out, $path, O_WRONLY) or return;
	return unlink($path) && symlink($target, $path) && write_all($out, $content) && close($out) ? $path : undef;
}

1;

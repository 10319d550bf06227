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
	my $path = $self->file("run/$name");
	my $fill = sub {
		my ($out, $draft) = @_;
		my $target = $self->lend($draft, 0) // return 0;
		$self->give($draft);
		return unlink($draft) && symlink($target, $draft) && write_all($out, $content);
	};
	return replace_files({ name => $path, mode => oct(600), content => $fill, no_sync => 1 })
	  ? $path
	  : undef;
}

1;

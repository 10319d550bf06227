# PgQuorum::Launcher::Scratch - the temporary instance of "pg_quorum etcd --check".
#
# It is a PgQuorum::Launcher::Instance, with one difference.  Its folder stays if all processes are
# killed at once, and no copy of a key may stay with it.  So the folder "run" has only links to
# files that are open and have no name.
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
use PgQuorum::Base::Files;
use PgQuorum::Launcher::Process;

# Open a file or a folder for the server, whose user may not be able to.  $flags are added to those
# of sysopen().  Returns the path by which the server reaches it; undef and $! if it cannot be
# opened.
sub open_for_server
{
	my ($self, $path, $flags) = @_;
	sysopen(my $handle, $path, O_RDONLY | O_NONBLOCK | $flags) or return;
	push @{ $self->{open_files} }, $handle;
	return '/proc/self/fd/' . PgQuorum::Launcher::Process::make_inheritable($handle);
}

# As in Instance.pm, but the new file loses its name to a link before it gets its contents.
sub fill_draft
{
	my ($self, $out, $draft, $content) = @_;
	my $open_path = $self->open_for_server($draft, 0);
	return 0 if !defined $open_path;
	$self->give_to_server($draft);
	unlink($draft) or return 0;
	symlink($open_path, $draft) or return 0;
	return write_all($out, $content);
}

1;

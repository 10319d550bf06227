# PgQuorum::Launcher::Procfs - what /proc says about the processes of a member.
#
# Each process of PostgreSQL has a session and a process group of its own.  So they are known only by
# their parent, and after its end by the files that they have inherited.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Procfs.pm

package PgQuorum::Launcher::Procfs;

use strict;
use warnings;
use List::Util qw(sum uniq);
use POSIX ();
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Files;

# In the /proc of another namespace, the ids mean other processes.
sub is_ours { return (readlink('/proc/self') // 0) == $$ }

# A process can end at any time.
sub contents
{
	my ($path) = @_;
	sysopen(my $in, $path, POSIX::O_RDONLY) or return '';
	return read_all($in) // '';
}

# A process and its descendants.  Each has a pid, a state as in ps, and the seconds of processor
# that it and its former children have used.
sub family
{
	my ($pid) = @_;
	my ($state, @fields) = split(' ', contents("/proc/$pid/stat") =~ s/.*\)//sr);
	return if !defined $state || !is_ours();
	return (
		{
			pid => $pid,
			state => $state,
			seconds => sum(@fields[ 10 .. 13 ]) / POSIX::sysconf(POSIX::_SC_CLK_TCK)
		},
		map { family($_) } split(' ', contents("/proc/$pid/task/$pid/children")));
}

# The other processes, of this user or of that one, that have this pipe or a lock on this file.
# Root in a container sees the files of a user only with that user's rights.
sub holders
{
	my ($handle, $user) = @_;
	return if !is_ours();
	my $own = '/proc/self/fd/' . fileno($handle);
	my ($name, $inode) = (readlink($own), join(' ', (stat($handle))[ 0, 1 ]));
	my $look = sub {
		# the name first: stat() could wait for somebody's network file system
		my @links =
		  grep { (readlink($_) // '') eq $name && join(' ', (stat($_))[ 0, 1 ]) eq $inode }
		  glob('/proc/[0-9]*/fd/*');
		return
		  map { m{(\d+)} } grep { -p $handle || contents(s{/fd/}{/fdinfo/}r) =~ /^lock:/m } @links;
	};
	# in a child: a process that has changed its user is hidden from Instance::running()
	my $child = PgQuorum::Child->start(
		sub {
			my @pids =
			  map { PgQuorum::Common::with_rights_of($_, $look) } uniq(user_name($>), $user);
			return write_all(\*STDOUT, join(' ', grep { $_ != $$ && $_ != getppid() } uniq(@pids)));
		},
		output => \my $output);
	return $child->finish == 0 ? split(' ', $output) : ();
}

1;

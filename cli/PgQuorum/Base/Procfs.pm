# PgQuorum::Base::Procfs - what /proc says about the processes of a member.
#
# Each process of PostgreSQL has a session and a process group of its own.  So they are known only
# by their parent, and after its end by the files that they have inherited.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Procfs.pm

package PgQuorum::Base::Procfs;

use strict;
use warnings;
use List::Util qw(sum uniq);
use POSIX ();
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;

# In the /proc of another PID namespace, the ids mean other processes.
sub is_of_own_namespace
{
	my $own_id = readlink('/proc/self') // 0;
	return $own_id == $$;
}

# The contents of a file in /proc; "" if it cannot be read, since a process can end at any time
sub read_proc_file
{
	my ($path) = @_;
	sysopen(my $in, $path, POSIX::O_RDONLY) or return '';
	return read_all($in) // '';
}

# The list of a process and its descendants; empty if it has gone, or /proc does not tell.  Each is
# a hash:
#
#   pid
#   state     a letter, as in ps
#   seconds   the processor time that it and its former children have used
sub process_tree
{
	my ($pid) = @_;

	# The fields follow the name of the program, which is in parentheses and can contain anything.
	my $after_name = read_proc_file("/proc/$pid/stat") =~ s/.*\)//sr;
	my ($state, @fields) = split(' ', $after_name);
	return if !defined $state || !is_of_own_namespace();

	# utime, stime, cutime and cstime of proc(5)
	my $ticks = sum(@fields[ 10 .. 13 ]);
	my @processes =
	  ({ pid => $pid, state => $state, seconds => $ticks / POSIX::sysconf(POSIX::_SC_CLK_TCK) });
	for my $child_pid (split(' ', read_proc_file("/proc/$pid/task/$pid/children")))
	{
		push @processes, process_tree($child_pid);
	}
	return @processes;
}

# The ids of the other processes that have this pipe open, or a lock on this file.  It finds those
# of the current user and of $user.  Returns the empty list if /proc does not tell.
sub holders
{
	my ($handle, $user) = @_;
	return if !is_of_own_namespace();
	my $name = readlink('/proc/self/fd/' . fileno($handle));

	# Root in a container sees the open files of a user only with that user's rights.  A child takes
	# these, because a process that has changed its user is hidden from Instance->running().
	my $print_holders = sub {
		my @pids;
		for my $viewer (uniq(user_name($>), $user))
		{
			push @pids,
			  PgQuorum::Base::Common::with_rights_of($viewer,
				sub { visible_holders($handle, $name) });
		}
		my @others = grep { $_ != $$ && $_ != getppid() } uniq(@pids);
		return write_all(\*STDOUT, join(' ', @others));
	};
	my $child = PgQuorum::Base::Child->start($print_holders, output => \my $output);
	return if $child->finish != 0;
	return split(' ', $output);
}

# The holders that the effective user can see.  $name is the target of the handle's link in /proc.
sub visible_holders
{
	my ($handle, $name) = @_;
	my $device_and_inode = join(' ', (stat($handle))[ 0, 1 ]);
	my @pids;
	for my $link (glob('/proc/[0-9]*/fd/*'))
	{
		# The name comes first: stat() could wait for somebody's network file system.
		next if (readlink($link) // '') ne $name;
		next if join(' ', (stat($link))[ 0, 1 ]) ne $device_and_inode;

		my ($pid, $descriptor) = $link =~ m{\A/proc/(\d+)/fd/(.*)};
		my $is_holder = -p $handle || read_proc_file("/proc/$pid/fdinfo/$descriptor") =~ /^lock:/m;
		push @pids, $pid if $is_holder;
	}
	return @pids;
}

1;

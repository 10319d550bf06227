# Container - "pg_quorum etcd" as a container runtime starts it, on a host of the test bed.
#
#   my $member = Container->start($host, user => 1001, memory => 128);
#
# It has a read-only root, no /tmp, and its data in the host's /srv/volume.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Container.pm

package Container;

use strict;
use warnings;
use parent 'Launched';
use Carp;
use Config;
use Cwd 'abs_path';
use File::Basename 'dirname';
use Hosts::System qw(read_file write_file);
use Timeout 'wait_until';

my $script = dirname(abs_path(__FILE__)) . '/Hosts/pod';
my @groups;

END
{
	local $? = $?;
	for my $group (grep { -d } @groups)
	{
		wait_until(
			'the end of the control group',
			sub {
				kill('KILL', grep { $_ > 0 } split(' ', read_file("$group/cgroup.procs")));
				rmdir($group);
			},
			60);
	}
}

# A control group below that of this process, with a limit; undef if there can be none.
sub new_group
{
	my ($controller, $limit) = @_;
	my %own = read_file('/proc/self/cgroup') =~ /^\d+:([^:]*):(.*)$/mg;
	my $group =
		'/sys/fs/cgroup'
	  . ($own{$controller} ? "/$controller$own{$controller}" : $own{''} // '')
	  . '/pg_quorum-test-'
	  . read_file('/proc/sys/kernel/random/uuid') =~ s/\n//r;
	mkdir($group) or return;
	push @groups, $group;
	my ($file) = grep { -e } map { "$group/$controller.$_" } qw(max limit_in_bytes) or return;
	write_file($file, $limit);
	return $group;
}

# The words that run a command in such a group
sub limited
{
	my (@limit) = @_;
	return (
		'sh', '-c',
		'echo 0 >"$0/cgroup.procs" && exec "$@"',
		new_group(@limit) // croak 'could not make a control group');
}

sub can_limit { return new_group(memory => 2**30) && new_group(pids => 100) }

# The words for a filter of seccomp.  As in the runtimes' default profile, unshare() fails.  And who asks
# for huge pages dies, as in a pod that may not use those of its node: a test cannot reserve real ones.
sub seccomp
{
	my ($has_huge_pages) = @_;
	my ($prctl, $unshare, $mmap) =
		$Config{archname} =~ /^x86_64/ ? (157, 272, 9)
	  : $Config{archname} =~ /^aarch64/ ? (167, 97, 222)
	  : return ();
	my ($load, $if_equal, $if_set, $return) = (0x20, 0x15, 0x45, 0x06);
	my @filter = (
		$load, 0, 0, 0,
		$if_equal, 0, 1, $unshare,
		$return, 0, 0, 0x5_0001,                          # EPERM
		$if_equal, 0, 3, $mmap,
		$load, 0, 0, 40,                                  # its flags
		$if_set, 0, 1, $has_huge_pages ? 0x4_0000 : 0,    # MAP_HUGETLB
		$return, 0, 0, 0x8000_0000,                       # kill
		$return, 0, 0, 0x7fff_0000);    # allow
	return (
		$^X,
		'-e',
		'my $f = pack("(SCCL)*", split(" ", shift)); syscall(0 + shift, 22, 2, pack("S x6 P", length($f) / 8, $f)) == 0 and exec(@ARGV); die $!',
		"@filter",
		$prctl);
}

#   user        "root", "bare root" without capabilities, or a number; its group is 0
#   flags       those of etcd; by default only the data directory
#   fs_group    a further group
#   cli, bin    the folders of the command and of PostgreSQL
#   shm         "absent", or options of its tmpfs
#   read_only   the volume is
#   huge_pages  the node has some
#   memory      in MB
#   pids
#   rlimit      an option of prlimit
#   sysctl      such as shmmni=1
sub start
{
	my ($class, $host, %pod) = @_;
	my @enter = (
		$pod{memory} ? limited(memory => $pod{memory} * 2**20) : (),
		$pod{pids} ? limited(pids => $pod{pids}) : ());
	my @user = (
		'--reuid=' . ($pod{user} =~ /root/ ? 0 : $pod{user}),
		'--regid=0',
		'--groups=' . ($pod{fs_group} // 0),
		'--bounding-set=-all'
		  . ($pod{user} eq 'root' ? ',+chown,+dac_override,+kill,+setgid,+setuid' : ''));
	my $self = $class->SUPER::start(
		$host,
		$pod{flags} // [qw(--data-dir /srv/volume/etcd)],
		env => {
			KUBERNETES_SERVICE_HOST => '127.0.0.1',
			HOME => '/',
			$pod{bin} ? (PG_QUORUM_BIN => $pod{bin}) : ()
		},
		command => [
			qw(unshare --mount --ipc --pid --fork --mount-proc bash),
			$script,
			$pod{shm} // 'size=64m',
			$pod{read_only} ? 'ro' : 'rw',
			$pod{sysctl} // '',
			@enter,
			seccomp($pod{huge_pages}),
			'prlimit',
			'--core=0',
			$pod{rlimit} ? "--$pod{rlimit}" : (),
			'setpriv',
			@user,
			'--no-new-privs',
			"$pod{cli}/pg_quorum",
			'etcd'
		]);
	$self->{exec} = [ 'setpriv', @user, "$pod{cli}/pg_quorum" ];
	return $self;
}

# Run the command in it, as "kubectl exec" does.  Returns its output and its errors.
sub pg_quorum
{
	my ($self, @arguments) = @_;
	my $job = Hosts::Job->new(
		[
			'nsenter',
			'--target=' . $self->pid,
			qw(--mount --ipc --pid --net env -i),
			'PATH=' . Hosts::System::PATH,
			@{ $self->{exec} },
			@arguments
		],
		stdin => '',
		merge => 1,
		wrapped => 1);
	$job->finish;
	return $job->output;
}

# The launcher is the child of unshare.
sub pid
{
	my ($self) = @_;
	my $parent = $self->SUPER::pid // return;
	my $pid;
	wait_until(
		'the process of the container',
		sub {
			($pid) = grep { ((Hosts::System::state_and_parent($_))[1] // 0) == $parent }
			  Hosts::System::processes();
			$pid || !$self->is_running;
		},
		60);
	return $pid;
}

1;

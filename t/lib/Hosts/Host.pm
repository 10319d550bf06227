# Hosts::Host - a machine of the test bed.
#
# A host has its own network, processes, shared memory, host name, boot id, time
# of day and /run.  Its disk holds /srv, /var/lib and the changes to /etc.  Its
# /var/log is a folder of the test, and survives everything.  It shares the other
# folders with this machine, also /tmp.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Host.pm

package Hosts::Host;

use strict;
use warnings;
use parent qw(Hosts::Member Hosts::Sidecar Hosts::Slow);
use Carp;
use Cwd 'abs_path';
use Dice;
use FaultSeed 'fault_seed';
use File::Basename 'dirname';
use File::Path 'make_path';
use Hosts::Disk;
use Hosts::Job;
use Hosts::Network;
use Hosts::System;
use Hosts::Wire;
use Scalar::Util 'weaken';
use Timeout 'wait_until';

# EXT4_IOC_SHUTDOWN, and its flag to write nothing more, not even the journal
use constant { SHUTDOWN => 0x8004587d, NO_LOG_FLUSH => 2 };

my $here = dirname(abs_path(__FILE__));
my $clock_library = "$here/../../../test/build/timeofday.so";

# Only Hosts->add calls this.
sub new
{
	my ($class, $bed, $name, %args) = @_;
	my $number = $bed->new_number;
	my $self = bless {
		bed => $bed,
		name => $name,
		id => $number,
		number => $number,
		family => $args{family} // 0,
		disk => "$bed->{disks}/$name.disk",
		clock => "$bed->{folder}/$name.clock",
		logs => "$bed->{logs}/$name"
	}, $class;
	weaken($self->{bed});
	make_path($self->{logs});
	Hosts::System::write_file($self->{clock}, pack('q', 0));
	$self->format_disk($args{disk});
	$self->power_on;
	return $self;
}

sub format_disk
{
	my ($self, $size) = @_;
	unlink($self->{disk});
	delete $self->{has_lost_disk};

	# The checksums of ext4's superblock and journal cover several sectors.  If those are torn, it
	# refuses to mount, although its journal has all that it needs.
	my @features = $self->{bed}{volatile_disks} ? ('-O', '^metadata_csum,uninit_bg') : ();
	Hosts::System::must(
		'mkfs.ext4', @features,
		qw(-q -b 4096 -J size=16 -E),
		'lazy_itable_init=1,lazy_journal_init=1,nodiscard',
		$self->{disk}, $size // '4G');
	return;
}

# The program that the first process becomes when it gets a line of input; by default none
sub init_command { return }

sub name { my ($self) = @_; return $self->{name} }
sub dns_name { my ($self) = @_; return "$self->{name}.test" }
sub mac { my ($self) = @_; return sprintf('02:77:00:00:00:%02x', $self->{id}) }
sub cable { my ($self) = @_; return "cable$self->{id}" }

sub ipv4
{
	my ($self) = @_;
	return $self->{family} == 6 ? undef : Hosts::Network::ipv4($self->{number});
}

sub ipv6
{
	my ($self) = @_;
	return $self->{family} == 4 ? undef : Hosts::Network::ipv6($self->{number});
}
sub address { my ($self) = @_; return $self->ipv4 // $self->ipv6 }

sub addresses
{
	my ($self) = @_;
	return grep { defined } $self->ipv4, $self->ipv6;
}

sub is_on { my ($self) = @_; return defined $self->{init} }
sub is_running { my ($self) = @_; return $self->is_on && !$self->{frozen} }

# ---------------------------------------------------------------------------
# Commands and files
# ---------------------------------------------------------------------------

# The ids and the home of a user.  That of the members exists only on their hosts.
sub account
{
	my ($self, $user) = @_;
	return (getpwnam($user))[ 2, 3, 7 ] if $user ne 'pg_quorum';
	return $self->read_file('/etc/passwd') =~ /^$user:[^:]*:(\d+):(\d+):[^:]*:([^:]*)/m;
}

# The words that run a command on the host.  The command is a list, or a line
# for bash.  Options: user (default root), and env, a hash of variables.
sub command
{
	my ($self, $command, %args) = @_;
	croak "$self->{name} has no power" unless $self->is_on;
	my $user = $args{user} // 'root';
	my ($uid, $gid, $home) = $self->account($user);
	croak "there is no user \"$user\"" unless defined $uid;
	my %env = (
		PATH => join(':', Hosts::Member::folders(), Hosts::System::PATH),
		HOME => $home,
		USER => $user,
		LOGNAME => $user,
		LANG => 'C.UTF-8',
		%{ $args{env} // {} });
	return (
		$self->gate_command,
		'nsenter',
		"--target=$self->{init}",
		qw(--net --mount --uts --ipc --pid),
		$uid ? ('setpriv', "--reuid=$uid", "--regid=$gid", '--init-groups') : (),
		'env',
		'-i',
		(map { "$_=$env{$_}" } sort keys %env),
		ref $command ? @$command : ('bash', '-c', $command));
}

# Start a command; returns a Hosts::Job, whose options apply too.
sub start
{
	my ($self, $command, %args) = @_;
	return Hosts::Job->new([ $self->command($command, %args) ], %args, wrapped => 1);
}

# Run a command, for at most "timeout" seconds.  Returns its status, its output and
# its errors, these two without the last newline.
sub run
{
	my ($self, $command, %args) = @_;
	my $job = $self->start($command, %args, stdin => $args{stdin} // '');
	my $status = $job->finish($args{timeout});
	return ($status, map { s/\n\z//r } $job->output, $job->errors);
}

# The output of a command; dies if it fails.
sub must
{
	my ($self, $command, %args) = @_;
	my ($status, $output, $errors) = $self->run($command, %args);
	croak
	  "$self->{name}: \"@{[ ref $command ? @$command : $command ]}\" ended with status $status: $output\n$errors"
	  if $status != 0;
	return $output;
}

# Call a function with the host's network.  The sockets and processes that it makes
# have the host's address, but are not frozen or killed with it.
sub from_here
{
	my ($self, $function) = @_;
	return Hosts::System::in_network_of($self->{init}, $function);
}

# Where this process finds a file of the host, while that has power.
sub path
{
	my ($self, $path) = @_;
	croak "$self->{name} has no power" unless $self->is_on;
	my $root = "/proc/$self->{init}/root";

	# The link of a member would lead to this machine's files.
	my ($link, $rest) = $path =~ m{\A(/etc/pg_quorum/[^/]+)(/.*)};
	my $target = defined $link ? readlink("$root$link") : undef;
	return defined $target ? "$root$target$rest" : "$root$path";
}

sub read_file { my ($self, $path) = @_; return Hosts::System::read_file($self->path($path)) }

sub write_file
{
	my ($self, $path, $text) = @_;
	return Hosts::System::write_file($self->path($path), $text);
}

sub append_file
{
	my ($self, $path, $text) = @_;
	return Hosts::System::write_file($self->path($path), $text, '>>');
}

# ---------------------------------------------------------------------------
# Power
# ---------------------------------------------------------------------------

# Boot, and start the member if there is one, unless member => 0.
sub power_on
{
	my ($self, %args) = @_;
	croak "$self->{name} has power" if $self->is_on;
	croak "$self->{name} can boot after a power cut only in a bed with volatile_disks"
	  if $self->{has_lost_disk};
	if ($self->{bed}{volatile_disks})
	{
		my $dice = Dice->new(fault_seed(), 'disk of', $self->{name}, ++$self->{boots});
		$self->{volatile_disk} = Hosts::Disk->new($self->{disk}, $dice);
	}

	# Process ids differ between hosts and boots, or a stale pid file would soon name a living process.
	my $first_pid = 1000 + $self->{bed}{boots}++ * 1900 % 30000;
	$self->{machine} = Hosts::Job->new(
		[
			qw(unshare --net --mount --uts --ipc --pid --fork --kill-child --mount-proc bash),
			"$here/boot",
			$self->{name},
			$self->loop_file,
			@{$self}{qw(logs clock)},
			-e $clock_library ? $clock_library : '',
			Hosts::Network::ipv4(Hosts::Network::GATEWAY),
			Hosts::Network::ipv6(Hosts::Network::GATEWAY),
			$self->{family},
			$first_pid,
			$self->init_command
		],
		merge => 1,
		wrapped => 1);
	$self->{machine}->hear(qr/^booted$/m) or croak "$self->{name} did not boot";
	$self->{init} = $self->{machine}->pid;
	Hosts::System::must(
		qw(ip link add name),
		$self->cable, qw(type veth peer name eth0 address),
		$self->mac, 'netns', $self->{init});
	$self->set_addresses;
	$self->limit_bandwidth($self->{megabits}) if $self->{megabits};
	$self->plug;
	$self->link_up;
	$self->start_server if $args{member} // 1;
	return;
}

# The Hosts::Disk of this boot
sub volatile_disk
{
	my ($self) = @_;
	return $self->{volatile_disk} // croak "$self->{name} has no volatile disk that runs";
}

sub loop_file
{
	my ($self) = @_;
	return $self->{volatile_disk} ? $self->{volatile_disk}->file : $self->{disk};
}

# The host sends nothing more.  Its disk keeps what it has flushed, and a random part of the rest.
# The options are those of Hosts::Disk::lose_power(), and /var/log/power.log tells the outcome.
# In a bed without volatile_disks, the host is lost with its disk.
sub power_cut
{
	my ($self, %how) = @_;
	$self->link_down;
	my @stopped = $self->stop_processes;
	$self->save_log;
	if (my $disk = $self->{volatile_disk})
	{
		my $outcome = $disk->lose_power($self->path('/srv'), %how);
		Hosts::System::write_file("$self->{logs}/power.log", "cut $self->{boots}, $outcome\n",
			'>>');
	}
	else
	{
		$self->{has_lost_disk} = 1;
	}
	$self->end_machine(@stopped);
	return;
}

# The host ends at once too, but all that it has written is on its disk.
sub switch_off
{
	my ($self) = @_;
	$self->link_down;
	my @stopped = $self->stop_processes;
	$self->save_log;
	Hosts::System::must(qw(sync -f), $self->path('/srv'));
	$self->end_machine(@stopped);
	return;
}

# Kill the processes, which must be stopped, and release the disk without another write.
sub end_machine
{
	my ($self, @stopped) = @_;
	open(my $disk, '<', $self->path('/srv'))
	  or croak "could not open the disk of $self->{name}: $!";
	my $flags = pack('L', NO_LOG_FLUSH);
	ioctl($disk, SHUTDOWN, $flags) or croak "could not shut down the disk of $self->{name}: $!";
	close($disk);
	Hosts::System::must(qw(ip link delete), $self->cable);

	# The others end with the first process.  Those that nsenter has started need it to reap them.
	kill('KILL', delete $self->{init}, @stopped);
	wait_until("the end of $self->{name}",
		sub { kill('CONT', @{ $self->{parents} }); !$self->{machine}->is_running }, 60)
	  or croak "$self->{name} does not end";
	wait_until("the release of the disk of $self->{name}",
		sub { Hosts::System::must('losetup', '--associated', $self->loop_file) eq '' }, 60)
	  or croak "the disk of $self->{name} is still in use";
	$self->{volatile_disk}->remove if $self->{volatile_disk};
	delete @{$self}{qw(machine frozen stopped parents volatile_disk)};
	return;
}

# Stop all processes, and return them.  Notes the nsenter commands that stop with them.
sub stop_processes
{
	my ($self) = @_;
	my $namespace = readlink("/proc/$self->{init}/ns/pid") // croak "$self->{name} has ended";
	my %parent;
	while (
		my @new =
		grep { !exists $parent{$_} && (readlink("/proc/$_/ns/pid") // '') eq $namespace }
		Hosts::System::processes())
	{
		kill('STOP', grep { $_ != $self->{init} } @new);
		$parent{$_} = (Hosts::System::state_and_parent($_))[1] for @new;
	}
	$self->{parents} = [ grep { $_ && !exists $parent{$_} } values %parent ];
	return keys %parent;
}

# Undo stop_processes().  runuser and its like stop themselves when they see that their child has
# stopped, which can be after their own SIGCONT.  So they get further ones until they wait again.
sub continue_processes
{
	my ($self, @stopped) = @_;
	my @all = (@stopped, @{ delete $self->{parents} });
	kill('CONT', @all);
	my @wrappers =
	  grep { (Hosts::System::read_file("/proc/$_/comm") // '') =~ /^(?:runuser|su|nsenter)$/ } @all;
	my $all_wait = sub {
		my @unsettled =
		  grep { ((Hosts::System::state_and_parent($_))[0] // '') =~ /[RT]/ } @wrappers;
		kill('CONT', @unsettled);
		return !@unsettled;
	};
	wait_until("the processes of $self->{name} go on", $all_wait, 60)
	  or croak "processes on $self->{name} stay stopped";
	return;
}

# All processes of a user crash at once.  The machine runs on, and closes their connections.
sub kill_processes_of
{
	my ($self, $user) = @_;
	my ($uid) = $self->account($user);
	my @all = $self->stop_processes;
	my @doomed =
	  grep { (Hosts::System::read_file("/proc/$_/status") // '') =~ /^Uid:\s+$uid\s/m } @all;
	kill('KILL', @doomed);
	$self->continue_processes(@all);
	wait_until("the end of the processes of $user", sub { !kill(0, @doomed) }, 60)
	  or croak "processes on $self->{name} do not end";
	return;
}

# The machine stands still, as a paused virtual one does.  With network => 1 only its
# processes do, and its kernel still accepts connections and acknowledges data.
sub freeze
{
	my ($self, %args) = @_;
	$self->{frozen} = 1;
	Hosts::System::must(qw(ip link set), $self->cable, 'nomaster') unless $args{network};
	$self->{stopped} = [ $self->stop_processes ];
	return;
}

sub thaw
{
	my ($self) = @_;
	return unless delete $self->{frozen};
	$self->plug;
	$self->continue_processes(@{ delete $self->{stopped} });
	return;
}

# Until its next boot, the host claims to have this memory, and these files of a control group.  Nothing is limited.
sub set_size
{
	my ($self, $gigabytes, %limit) = @_;
	$self->write_file('/run/meminfo', 'MemTotal: ' . $gigabytes * 2**20 . " kB\n");
	$self->must(
		'mount -n --bind /run/meminfo /proc/meminfo && mount -n -t tmpfs limits /sys/fs/cgroup');
	$self->write_file("/sys/fs/cgroup/$_", "$limit{$_}\n") for keys %limit;
	return;
}

# The time of day is so many seconds ahead, for all programs that ask the C library.
sub set_clock
{
	my ($self, $seconds) = @_;
	croak 'the clock needs "make -C test"' unless -e $clock_library;
	Hosts::System::write_file($self->{clock}, pack('q', $seconds), '+<');
	return;
}

# ---------------------------------------------------------------------------
# The network card
# ---------------------------------------------------------------------------

sub plug
{
	my ($self) = @_;
	Hosts::System::must(qw(ip link set),
		$self->cable, 'master', $self->{wire} ? $self->{wire}->bridge : 'lan');
	return;
}

# Packets to and from the host take so many milliseconds, give or take the jitter.
# So a round trip to an ordinary host takes twice as long.  0 ends the delay.
sub delay
{
	my ($self, $milliseconds, $jitter) = @_;
	return unless $milliseconds || $self->{wire};
	(delete $self->{wire})->remove if $self->{wire};
	$self->{wire} = Hosts::Wire->new($self->{bed}{folder}, $self->{id}, $milliseconds, $jitter // 0)
	  if $milliseconds;
	$self->plug if $self->is_running;
	return;
}

# Execute commands of nft on the host, all or none.  Its rules go with its power.
sub nft
{
	my ($self, @commands) = @_;
	$self->must([qw(nft -f -)], stdin => join("\n", @commands, ''));
	return;
}

sub link_down
{
	my ($self) = @_;
	Hosts::System::must(qw(ip link set), $self->cable, 'down');
	return;
}
sub link_up { my ($self) = @_; Hosts::System::must(qw(ip link set), $self->cable, 'up'); return }

sub set_addresses
{
	my ($self) = @_;
	$self->must(
		[qw(ip -batch -)],
		stdin => join("\n",
			'link set lo up',
			'address flush dev eth0 scope global',
			$self->ipv4 ? 'address add ' . $self->ipv4 . '/24 dev eth0' : (),
			$self->ipv6 ? 'address add ' . $self->ipv6 . '/64 dev eth0 nodad' : (),
			'link set eth0 up',
			''));
	return;
}

# Give the host other addresses; nobody has the old ones then.  Its name follows.
sub new_address
{
	my ($self) = @_;
	$self->{number} = $self->{bed}->new_number;
	$self->set_addresses if $self->is_on;
	$self->{bed}->name($self->dns_name, $self->addresses);
	return $self->address;
}

1;

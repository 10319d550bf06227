# PgQuorum::Launcher::Instance - the PostgreSQL instance of a member that "pg_quorum etcd" runs.
#
# It is in the folder pg_quorum of etcd's data directory, which the server's user may not be able to
# enter.  So the folder is opened once, all programs inherit the descriptor, and all paths begin with
# /proc/self/fd.  Nothing that is stored depends on where the folder is.
#
# For root, the folder belongs to root.  Only "data" in it belongs to the server's user.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Instance.pm

package PgQuorum::Launcher::Instance;

use strict;
use warnings;
use parent 'PgQuorum::Member';
use Fcntl qw(:DEFAULT :flock);
use File::Basename 'dirname';
use List::Util 'first';
use POSIX ();
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Owners;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Resources;

use constant FOLDER => 'pg_quorum';

sub is_launched { return 1 }
sub stage { return '' }
sub start_command { return 'pg_quorum etcd' }

# The path of a file for programs, and for people
sub file { my ($self, $name) = @_; return "$self->{folder}/$name" }
sub shown { my ($self) = @_; return "$self->{data_dir}/" . FOLDER }

sub config_folder { my ($self) = @_; return $self->file('run') }

# The instance in a data directory; undef and $! if its folder cannot be opened.
sub at
{
	my ($class, $data_dir) = @_;
	my $self = bless { data_dir => $data_dir }, $class;
	sysopen($self->{handle}, $self->shown, O_RDONLY | O_DIRECTORY | O_NOFOLLOW) or return;
	$self->{folder} = '/proc/self/fd/' . PgQuorum::Launcher::Process::bequeath($self->{handle});
	$self->{data} = $self->file('data');
	$self->{uid} = PgQuorum::Launcher::Owners::server_uid($self->{folder});
	$self->{user} = user_name($self->{uid});
	return $self;
}

# ---------------------------------------------------------------------------
# For the other commands
# ---------------------------------------------------------------------------

# The member that a launcher has run in a data directory, or nothing
sub described
{
	my ($class, $data_dir) = @_;
	my $self = $class->at($data_dir) // return;
	return
	  if !-f $self->file('run/member') || (lstat($self->file('run/member')))[4] != $self->{uid};
	my %line = read_file($self->file('run/member'), $self->{user}) =~ /^(\w+) = (.*)$/mg;
	$self->{$_} = $line{$_} // return for qw(name port bin);
	return $self;
}

# pg_ctl refuses root too.
sub is_running
{
	my ($self) = @_;
	local %ENV = (%ENV, $self->{uid} == 0 ? preloading($self->shim) : ());
	return $self->SUPER::is_running;
}

# The members whose launchers run.  A launcher works in its folder.
sub running
{
	my ($class) = @_;
	my %folders;
	for my $link (glob('/proc/[0-9]*/cwd'))
	{
		my $path = readlink($link) // next;
		# in a container, the path means another folder
		$folders{$path} = 1
		  if $path =~ m{/\Q${\ FOLDER}\E\z}
		  && join(' ', (stat($link))[ 0, 1 ]) eq join(' ', (stat($path))[ 0, 1 ]);
	}
	return grep { $_->is_running } map { $class->described(dirname($_)) } sort keys %folders;
}

# ---------------------------------------------------------------------------
# For the launcher
# ---------------------------------------------------------------------------

sub nearest_folder
{
	my ($path) = @_;
	return -d $path || $path eq dirname($path) ? $path : nearest_folder(dirname($path));
}

# End if no member could run here, as this user.  This writes nothing.
sub check_surroundings
{
	my ($class, $data_dir) = @_;
	my $folder = "$data_dir/" . FOLDER;
	PgQuorum::Launcher::Resources::check_limits();
	PgQuorum::Launcher::Resources::check_volume(nearest_folder($folder), 'start');
	PgQuorum::Launcher::Owners::check("$data_dir/member", $folder, nearest_folder($folder));
	return;
}

# The instance in a data directory, for this process alone.  It need not be made yet.
sub take
{
	my ($class, $data_dir) = @_;
	my $folder = "$data_dir/" . FOLDER;
	if (!-d $data_dir)
	{
		my $is_shared =
		  defined PgQuorum::Launcher::Owners::sharing_group(nearest_folder($data_dir));
		umask(oct(2)) if $is_shared;
		make_folder($data_dir, oct($is_shared ? 770 : 700));
	}
	my $group = PgQuorum::Launcher::Owners::sharing_group($data_dir);
	umask(oct(defined $group ? 2 : 22));
	make_folder($folder, oct(775)) if !-d $folder;
	my $self = $class->at($data_dir) // fail("could not open folder \"$folder\": $!");
	$self->{group} = $group;
	chdir($self->{handle}) or fail("could not enter folder \"$folder\": $!");

	flock($self->open_lock('launcher.lock'), LOCK_EX | LOCK_NB)
	  or fail(
		$!{EWOULDBLOCK}
		? "the data directory \"$data_dir\" is in use by another \"pg_quorum etcd\""
		: "could not lock folder \"$folder\": $!");
	# each process of the server has this lock, so it is free when the last one has ended
	my $lock = $self->open_lock('server.lock');
	PgQuorum::Launcher::Process::seize($lock, $self->{user})
	  or fail(
		$!{EWOULDBLOCK}
		? "the data directory \"$data_dir\" is in use by processes of the previous server, which do not end"
		: "could not lock folder \"$folder\": $!");
	PgQuorum::Launcher::Process::bequeath($lock);

	PgQuorum::Launcher::Owners::clear_leftovers($self->{folder});
	PgQuorum::Launcher::Owners::reclaim(@$self{qw(folder uid group)})
	  if PgQuorum::Launcher::Owners::can_change_user();
	$self->renew_folder('run');
	return $self;
}

sub share
{
	my ($self) = @_;
	return
	  defined $self->{group} ? PgQuorum::Launcher::Owners::share(@$self{qw(folder uid group)}) : ();
}

sub open_lock
{
	my ($self, $name) = @_;
	sysopen(
		$self->{$name}, $self->file($name),
		O_RDWR | O_CREAT | O_NOFOLLOW,
		oct(defined $self->{group} ? 660 : 600)
	) or fail('could not open "' . $self->shown . "/$name\": $!");
	return $self->{$name};
}

# Make a folder of the launcher anew, empty.
sub renew_folder
{
	my ($self, $name) = @_;
	remove_folder($self->file($name), keep_root => 1);
	mkdir($self->file($name))
	  or $!{EEXIST}
	  or fail('could not create folder "' . $self->shown . "/$name\": $!");
	return;
}

# Let the server's user read a file in a folder of the launcher, and nobody else.
sub give
{
	my ($self, $path) = @_;
	POSIX::lchown($self->{uid}, -1, $path)
	  or fail("could not give a file to the user $self->{user}: $!",
		'Run the command as another user: in a pod, set securityContext.runAsUser.');
	return;
}

# Replace a file in the folder "run".  Each start writes these, so they need not be on the disk.
# Returns its path; undef and $! if it could not be written.
sub put
{
	my ($self, $name, $content) = @_;
	my $path = $self->file("run/$name");
	my $fill =
	  sub { my ($out, $draft) = @_; $self->give($draft); return write_all($out, $content) };
	return replace_files({ name => $path, mode => oct(600), content => $fill, no_sync => 1 })
	  ? $path
	  : undef;
}

sub must_put
{
	my ($self, $name, $content) = @_;
	return $self->put($name, $content)
	  // fail('could not write "' . $self->shown . "/run/$name\": $!");
}

sub is_made { my ($self) = @_; return -d $self->{data} }

# Choose the PostgreSQL that has made the instance, or the newest for a new one.
sub choose_postgres
{
	my ($self) = @_;
	my @all = $ENV{PG_QUORUM_BIN} // PgQuorum::Member::all_postgres();
	fail(
		'no PostgreSQL with pg_quorum was found',
		'Install the package postgresql-NN-quorum, or name the folder of its programs in PG_QUORUM_BIN.'
	) if !@all;
	$self->{bin} = $all[0];
	return if !$self->is_made;

	my $version = read_file("$self->{data}/PG_VERSION", $self->{user}) =~ s/\s+//gr;
	$self->{bin} = first { PgQuorum::Member::version_of($_) eq $version } @all;
	fail(
		'the member in "'
		  . $self->shown
		  . "\" needs PostgreSQL $version, but pg_quorum was found only for PostgreSQL "
		  . PgQuorum::Member::version_of($all[0]),
		"Install pg_quorum for PostgreSQL $version.  To change the version, remove the member from its cluster and add it again without that folder, or restore a snapshot."
	) if !defined $self->{bin};
	return;
}

# The library of src/shim; nothing if the extension is that of an earlier release
sub shim
{
	my ($self) = @_;
	$self->{shim} //= PgQuorum::Member::library_folder($self->{bin}) . '/pg_quorum_shim.so';
	return grep { -e && !/[\s:]/ } $self->{shim};
}

sub preloading
{
	my (@libraries) = @_;
	return @libraries ? (LD_PRELOAD => join(' ', @libraries, $ENV{LD_PRELOAD} // ())) : ();
}

# Would PostgreSQL refuse this user, or this data directory?
sub needs_shim
{
	my ($self) = @_;
	return $self->{uid} == 0 || $self->is_made && (stat($self->{data}))[4] != $self->{uid};
}

# See Process::supervise().
sub supervise
{
	my ($self, %program) = @_;
	fail("PostgreSQL cannot run here as the user $self->{user} without \"$self->{shim}\"",
		'Install the extension of this release.')
	  if $self->needs_shim && !$self->shim;
	my @shim = $self->needs_shim || defined $self->{group} ? $self->shim : ();
	return PgQuorum::Launcher::Process::supervise(
		%program,
		user => $self->{user},
		explain => sub { $self->lack },
		env => { HOME => $self->config_folder, preloading(@shim), %{ $program{env} // {} } });
}

# What a server that has just failed may have lacked, or undef
sub lack { my ($self) = @_; return PgQuorum::Launcher::Resources::hint($self->shown) }

# initdb insists on a name for its user, which the shim makes "nobody" in the place of root.
sub initdb_environment
{
	my ($self) = @_;
	my $uid = $self->{uid} || 65_534;
	return preloading($self->shim) if defined getpwuid($uid);
	my $library = first { -e } glob('/usr/{lib,lib64,lib/*-linux-*}/libnss_wrapper.so');
	fail(
		"the user $uid has no name, which PostgreSQL needs for the first start",
		'Install libnss-wrapper, or add the user to /etc/passwd.') if !$library;
	return (
		preloading($self->shim, $library),
		NSS_WRAPPER_PASSWD => $self->must_put('passwd', "quorum:x:$uid:65534::/:/bin/sh\n"),
		NSS_WRAPPER_GROUP => $self->must_put('group', "nogroup:x:65534:\n"));
}

# initdb would sync a thousand files one after the other, which takes longer than all the rest.
# There are no pipes, because sh ignores a failure on their left.
my $MAKE = <<'SH';
trap 'kill -KILL 0' INT QUIT
(
	set -e
	data=$1 postgres=$2 setup=$3
	shift 3
	find "$data" -mindepth 1 -delete
	"$@" --no-sync >/dev/null
	rm "$data/postgresql.conf" "$data/pg_hba.conf" "$data/pg_ident.conf"
	"$postgres" --single -F -D "$HOME" -c data_directory="$data" -c shared_preload_libraries=pg_quorum \
		-c exit_on_error=on -c log_checkpoints=off postgres <"$setup" >/dev/null
	find "$data" -print0 >"$data/files"
	xargs -0 -P 32 -n 32 sync <"$data/files"
	rm "$data/files"
) &
wait $!
SH

# Make the instance.  It gets its name when it is whole and on the disk.
sub make
{
	my ($self) = @_;
	my $new = $self->file('data.new');
	$self->share;
	PgQuorum::Launcher::Resources::check_volume($self->shown, 'make');
	mkdir($new, oct(700)) or fail('could not create a folder in "' . $self->shown . "\": $!");
	$self->give($new);
	$self->must_put('postgresql.conf', '');
	my $status = $self->supervise(
		script => $MAKE,
		env => { $self->initdb_environment },
		arguments => [
			$new, "$self->{bin}/postgres",
			$self->must_put('setup.sql', PgQuorum::Member::SETUP . "\n"),
			$self->initdb_command($new)
		]);
	exit 0 if PgQuorum::Launcher::Process::must_stop();
	fail('could not make a PostgreSQL instance in "' . $self->shown . '"', $self->lack)
	  if $status != 0;
	$self->share;
	rename($new, $self->{data}) or fail('could not rename a folder in "' . $self->shown . "\": $!");
	sync_paths($self->{folder});
	return;
}

sub basic_settings
{
	my ($self) = @_;
	# Sizes asks the server
	$self->must_put('postgresql.conf', "data_directory = '$self->{data}'\n");
	# "posix" needs /dev/shm, and "mmap" would write to the disk for each new process
	return (
		$self->SUPER::basic_settings, PgQuorum::Sizes::for_little_memory(),
		data_directory => $self->{data},
		log_checkpoints => 'off',
		dynamic_shared_memory_type => 'sysv',
		unix_socket_permissions => '0700');
}

# Write the settings, and the rule for the logins of peers.  Only the server's user and root reach the socket.
sub configure
{
	my ($self, $settings, $peer_rule) = @_;
	$self->must_put('postgresql.conf', $settings);
	$self->must_put('pg_hba.conf', "local all all trust\n$peer_rule");
	$self->must_put('pg_ident.conf', '');
	$self->must_put('member', join('', map { "$_ = $self->{$_}\n" } qw(name port bin)));
	return;
}

# Is there no room even for the small files of a checkpoint?
sub is_full
{
	my ($self) = @_;
	my $path = $self->put('room', 'x' x 65_536) // return $!{ENOSPC} || $!{EDQUOT};
	unlink($path);    # unchecked: the next start removes it
	return 0;
}

# Run the server; see Process::supervise().  The locks prove that its own lock files are stale.
sub serve
{
	my ($self, %callbacks) = @_;
	PgQuorum::Launcher::Log::line(
		warn => 'PostgreSQL runs as root, because this process may not run it as another user')
	  if $self->{uid} == 0;
	$self->share;
	my $is_private =
	  (stat($self->{data}))[4] == $self->{uid} && !(defined $self->{group} && $self->shim);
	return $self->supervise(
		%callbacks,
		is_full => sub { $self->is_full },
		arguments => [ $self->{data}, "$self->{bin}/postgres", $self->config_folder ],
		script => ($is_private ? 'chmod 700 "$1" && ' : '')
		  . 'rm -f "$1"/postmaster.pid "$1"/.s.PGSQL.* && exec "$2" -D "$3"');
}

1;

# PgQuorum::Launcher::Instance - the PostgreSQL instance of a member that "pg_quorum etcd" runs.
#
# The instance is in the folder pg_quorum of etcd's data directory, which the server's user may not
# be able to enter.  So the folder is opened once, all programs inherit the descriptor, and all
# paths begin with /proc/self/fd.  Nothing that is stored depends on where the folder is.
#
# In the folder, "data" is PostgreSQL's data directory, and "run" has the files that each start
# writes anew: the configuration, and copies of keys.  If root runs the launcher, the folder belongs
# to root, and only "data" to the server's user.
#
# An object is a PgQuorum::Member, so the other commands can use it.  Its fields:
#
#   data_dir          etcd's data directory
#   folder, data      the paths for programs of the instance's folder, and of "data"
#   uid, user         the server's user
#   group             the group that shares the files (see Owners.pm), or undef
#   name, port, bin   the member's name, its port for peers, and the folder of PostgreSQL's programs
#
# The "shim" is the library of src/shim.  When it is preloaded, PostgreSQL accepts root as its user,
# and a data directory with another owner or mode.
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
use File::Basename qw(basename dirname);
use List::Util 'first';
use POSIX ();
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Owners;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Resources;
use PgQuorum::Member::Nameless;

use constant FOLDER => 'pg_quorum';

# The id of the user "nobody"
use constant NOBODY => 65_534;

# The object for the instance in a data directory; undef and $! if its folder cannot be opened.
# This takes no lock.
sub open_in
{
	my ($class, $data_dir) = @_;
	my $self = bless { data_dir => $data_dir }, $class;
	sysopen($self->{handle}, $self->shown, O_RDONLY | O_DIRECTORY | O_NOFOLLOW) or return;
	$self->{folder} =
	  '/proc/self/fd/' . PgQuorum::Launcher::Process::make_inheritable($self->{handle});
	$self->{data} = $self->file('data');
	$self->{uid} = PgQuorum::Launcher::Owners::server_uid($self->{folder});
	$self->{user} = user_name($self->{uid});
	return $self;
}

# The path for programs of a file in the instance's folder
sub file { my ($self, $name) = @_; return "$self->{folder}/$name" }

# The path for messages of the instance's folder
sub shown { my ($self) = @_; return "$self->{data_dir}/" . FOLDER }

# ---------------------------------------------------------------------------
# For the other commands
# ---------------------------------------------------------------------------

# These answer as the methods of PgQuorum::Member do.  No stage of "create" or "join" is unfinished.
sub is_launched { return 1 }
sub stage { return '' }
sub start_command { return 'pg_quorum etcd' }
sub config_folder { my ($self) = @_; return $self->file('run') }
sub is_made { my ($self) = @_; return -d $self->{data} }

# Does the server run?  pg_ctl tells, and needs the shim if its user is root.
sub is_running
{
	my ($self) = @_;
	my @libraries = $self->{uid} == 0 ? $self->shim : ();
	local %ENV = (%ENV, preload_variable(@libraries));
	return $self->SUPER::is_running;
}

# The member that a launcher has run in a data directory, with the name, the port and the programs
# of its last start.  Returns nothing if there is none.
sub described
{
	my ($class, $data_dir) = @_;
	my $self = $class->open_in($data_dir);
	return if !defined $self;
	my $path = $self->file('run/member');
	return if !-f $path || PgQuorum::Launcher::Owners::owner($path) != $self->{uid};

	my %description = read_file($path, $self->{user}) =~ /^(\w+) = (.*)$/mg;
	for my $field (qw(name port bin))
	{
		return if !defined $description{$field};
		$self->{$field} = $description{$field};
	}
	return $self;
}

# The list of the members that launchers run on this machine.  The working directory of a launcher
# is the folder of its instance.
sub running
{
	my ($class) = @_;
	my %is_instance_folder;
	for my $link (glob('/proc/[0-9]*/cwd'))
	{
		my $path = readlink($link);
		next if !defined $path || basename($path) ne FOLDER;

		# For a process in a container, the path means another folder.
		my $actual_folder = join(' ', (stat($link))[ 0, 1 ]);
		my $named_folder = join(' ', (stat($path))[ 0, 1 ]);
		$is_instance_folder{$path} = 1 if $actual_folder eq $named_folder;
	}
	my @members = map { $class->described(dirname($_)) } sort keys %is_instance_folder;
	return grep { $_->is_running } @members;
}

# ---------------------------------------------------------------------------
# Taking the folder
# ---------------------------------------------------------------------------

# The path itself if it is a folder; otherwise the nearest folder above it that exists
sub nearest_folder
{
	my ($path) = @_;
	while (!-d $path && $path ne dirname($path))
	{
		$path = dirname($path);
	}
	return $path;
}

# Call fail() if no member could run in this data directory, as this user and with its limits.  This
# writes nothing.
sub check_surroundings
{
	my ($class, $data_dir) = @_;
	my $folder = "$data_dir/" . FOLDER;
	my $nearest = nearest_folder($folder);
	PgQuorum::Launcher::Resources::check_limits();
	PgQuorum::Launcher::Resources::check_volume($nearest, 'start');
	PgQuorum::Launcher::Owners::check_access("$data_dir/member", $folder, $nearest);
	return;
}

# Make the folder of the instance if need be, lock it for this process, and empty "run".  Returns
# the object; "data" need not be made yet.  Calls fail() if the folder is in use, or a step fails.
#
# This changes the working directory and the umask.  Root may become another user
# (Owners::reclaim()).
sub take
{
	my ($class, $data_dir) = @_;
	my $folder = "$data_dir/" . FOLDER;
	make_data_dir($data_dir) if !-d $data_dir;
	my $group = PgQuorum::Launcher::Owners::sharing_group($data_dir);
	umask(defined $group ? oct(2) : oct(22));
	make_folder($folder, oct(775)) if !-d $folder;

	my $self = $class->open_in($data_dir) // fail("could not open folder \"$folder\": $!");
	$self->{group} = $group;
	chdir($self->{handle}) or fail("could not enter folder \"$folder\": $!");
	$self->take_locks;

	PgQuorum::Launcher::Owners::clear_leftovers($self->{folder});
	if (PgQuorum::Launcher::Owners::can_change_user())
	{
		PgQuorum::Launcher::Owners::reclaim($self->{folder}, $self->{uid}, $group);
	}
	$self->make_empty_folder('run');
	return $self;
}

sub make_data_dir
{
	my ($data_dir) = @_;
	my $group = PgQuorum::Launcher::Owners::sharing_group(nearest_folder($data_dir));
	umask(oct(2)) if defined $group;
	make_folder($data_dir, defined $group ? oct(770) : oct(700));
	return;
}

# The launcher alone holds launcher.lock.  Each process of the server inherits server.lock, so that
# is free when the last one has ended.
sub take_locks
{
	my ($self) = @_;
	if (!flock($self->open_lock('launcher.lock'), LOCK_EX | LOCK_NB))
	{
		$self->fail_to_lock('another "pg_quorum etcd"');
	}
	my $server_lock = $self->open_lock('server.lock');
	if (!PgQuorum::Launcher::Process::lock_killing_holders($server_lock, $self->{user}))
	{
		$self->fail_to_lock('processes of the previous server, which do not end');
	}
	PgQuorum::Launcher::Process::make_inheritable($server_lock);
	return;
}

# $! has the error of flock().
sub fail_to_lock
{
	my ($self, $holder) = @_;
	fail("the data directory \"$self->{data_dir}\" is in use by $holder") if $!{EWOULDBLOCK};
	fail('could not lock folder "' . $self->shown . "\": $!");
	return;
}

# Open or create a lock file, without locking it.  Returns the handle, which stays open for the life
# of this object.  Calls fail() if that is not possible.
sub open_lock
{
	my ($self, $name) = @_;
	my $mode = defined $self->{group} ? oct(660) : oct(600);
	sysopen(my $handle, $self->file($name), O_RDWR | O_CREAT | O_NOFOLLOW, $mode)
	  or fail('could not open "' . $self->shown . "/$name\": $!");
	$self->{locks}{$name} = $handle;
	return $handle;
}

# ---------------------------------------------------------------------------
# Files for the server
# ---------------------------------------------------------------------------

sub share_with_group
{
	my ($self) = @_;
	return if !defined $self->{group};
	PgQuorum::Launcher::Owners::share($self->{folder}, $self->{uid}, $self->{group});
	return;
}

# Empty a folder in the instance's folder, or make it.  Calls fail() if that is not possible.
sub make_empty_folder
{
	my ($self, $name) = @_;
	remove_folder($self->file($name), keep_root => 1);
	if (!mkdir($self->file($name)) && !$!{EEXIST})
	{
		fail('could not create folder "' . $self->shown . "/$name\": $!");
	}
	return;
}

# Make the server's user the owner of a file or a folder.  Calls fail() if that is not possible.
sub give_to_server
{
	my ($self, $path) = @_;
	POSIX::lchown($self->{uid}, -1, $path)
	  or fail("could not give a file to the user $self->{user}: $!",
		'Run the command as another user: in a pod, set securityContext.runAsUser.');
	return;
}

# Replace a file in the folder "run", for the server's user alone.  Each start writes these files,
# so they are not synced.  Returns the path for programs; undef and $! if the file could not be
# written.
sub put
{
	my ($self, $name, $content) = @_;
	my $path = $self->file("run/$name");
	my $fill = sub {
		my ($out, $draft) = @_;
		return $self->fill_draft($out, $draft, $content);
	};
	my $is_written =
	  replace_files({ name => $path, mode => oct(600), content => $fill, no_sync => 1 });
	return $is_written ? $path : undef;
}

# The step of put() that Scratch.pm overrides.  $out and $draft are the handle and the path of the
# new file, before it gets its name.  Returns false and $! if it could not be written.
sub fill_draft
{
	my ($self, $out, $draft, $content) = @_;
	$self->give_to_server($draft);
	return write_all($out, $content);
}

# As put(), but calls fail() if the file could not be written.
sub must_put
{
	my ($self, $name, $content) = @_;
	return $self->put($name, $content)
	  // fail('could not write "' . $self->shown . "/run/$name\": $!");
}

# ---------------------------------------------------------------------------
# Running PostgreSQL's programs
# ---------------------------------------------------------------------------

# Set the field "bin": to the PostgreSQL that has made the instance, or to the newest for a new one.
# Calls fail() if that is not installed.
sub choose_postgres
{
	my ($self) = @_;
	my @installed =
	  defined $ENV{PG_QUORUM_BIN} ? $ENV{PG_QUORUM_BIN} : PgQuorum::Member::all_postgres();
	if (!@installed)
	{
		fail(
			'no PostgreSQL with pg_quorum was found',
			'Install the package postgresql-NN-quorum, or name the folder of its programs in PG_QUORUM_BIN.'
		);
	}
	$self->{bin} = $installed[0];
	return if !$self->is_made;

	my $version = read_file("$self->{data}/PG_VERSION", $self->{user}) =~ s/\s+//gr;
	$self->{bin} = first { PgQuorum::Member::version_of($_) eq $version } @installed;
	return if defined $self->{bin};

	my $folder = $self->shown;
	my $found = PgQuorum::Member::version_of($installed[0]);
	my $hint =
	  "Install pg_quorum for PostgreSQL $version.  To change the version, remove the member from its "
	  . 'cluster and add it again without that folder, or restore a snapshot.';
	fail(
		"the member in \"$folder\" needs PostgreSQL $version, but pg_quorum was found only for PostgreSQL $found",
		$hint);
	return;
}

# The path of the shim as a list.  That is empty if the file is missing, or if LD_PRELOAD cannot
# hold the path.
sub shim
{
	my ($self) = @_;
	$self->{shim} //= PgQuorum::Member::library_folder($self->{bin}) . '/pg_quorum_shim.so';
	return if !-e $self->{shim} || $self->{shim} =~ /[\s:]/;
	return $self->{shim};
}

# The name and the value of the variable that preloads these libraries; the empty list for none
sub preload_variable
{
	my (@libraries) = @_;
	return if !@libraries;
	push @libraries, $ENV{LD_PRELOAD} if defined $ENV{LD_PRELOAD};
	return (LD_PRELOAD => join(' ', @libraries));
}

# Would PostgreSQL refuse this user, or the owner of "data"?
sub needs_shim
{
	my ($self) = @_;
	return 1 if $self->{uid} == 0;
	return $self->is_made && (stat($self->{data}))[4] != $self->{uid};
}

# Run a shell script as the server's user, with the arguments and the result of
# Process::supervise().  $HOME is the folder "run".  Calls fail() if the shim is needed and missing.
sub supervise
{
	my ($self, %program) = @_;
	my $needs_shim = $self->needs_shim;
	my @shim = $needs_shim || defined $self->{group} ? $self->shim : ();
	if ($needs_shim && !@shim)
	{
		fail("PostgreSQL cannot run here as the user $self->{user} without \"$self->{shim}\"",
			'Install the extension in the same version as this command.');
	}
	my %environment =
	  (HOME => $self->config_folder, preload_variable(@shim), %{ $program{env} // {} });
	return PgQuorum::Launcher::Process::supervise(
		%program,
		user => $self->{user},
		env => \%environment,
		explain_failure => sub { $self->failure_hint });
}

# Sentences about a resource that a program which has just failed may have lacked; undef if none is
# known
sub failure_hint
{
	my ($self) = @_;
	return scalar PgQuorum::Launcher::Resources::failure_hint($self->shown);
}

# initdb insists on a name for its user.  The shim shows it "nobody" in the place of root, and
# nss_wrapper makes up a name for a user who has none.
sub initdb_environment
{
	my ($self) = @_;
	my $uid = $self->{uid} || NOBODY;
	return preload_variable($self->shim) if defined getpwuid($uid);

	my $put = sub { return $self->must_put(@_) };
	my ($nss_wrapper, %variables) = PgQuorum::Member::Nameless::make_up_name($uid, $put);
	return (preload_variable($self->shim, $nss_wrapper), %variables);
}

# Runs initdb, creates the extension, and syncs the files.  Its arguments are the new data
# directory, the program postgres, a file of SQL, and the command for initdb.
#
# initdb would sync a thousand files one after the other, which takes longer than all the rest.
# There are no pipes, because sh ignores a failure on their left.
my $MAKE_SCRIPT = <<'SH';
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

# Make "data", with the extension.  It is called "data.new" until it is whole and on the disk.
# Calls fail() if a step fails, and ends the program with status 0 if a signal asks to stop.
sub make
{
	my ($self) = @_;
	my $new_data = $self->file('data.new');
	my $folder = $self->shown;
	$self->share_with_group;
	PgQuorum::Launcher::Resources::check_volume($folder, 'make');
	mkdir($new_data, oct(700)) or fail("could not create a folder in \"$folder\": $!");
	$self->give_to_server($new_data);

	$self->must_put('postgresql.conf', '');
	my %environment = $self->initdb_environment;
	my $setup_file = $self->must_put('setup.sql', PgQuorum::Member::SETUP . "\n");
	my @arguments =
	  ($new_data, "$self->{bin}/postgres", $setup_file, $self->initdb_command($new_data));
	my $status =
	  $self->supervise(script => $MAKE_SCRIPT, env => \%environment, arguments => \@arguments);
	exit 0 if PgQuorum::Launcher::Process::must_stop();
	fail("could not make a PostgreSQL instance in \"$folder\"", $self->failure_hint)
	  if $status != 0;

	$self->share_with_group;
	rename($new_data, $self->{data}) or fail("could not rename a folder in \"$folder\": $!");
	sync_paths($self->{folder});
	return;
}

# The settings that do not depend on etcd's flags, as names and values.  This overwrites
# postgresql.conf, so configure() must follow.
sub basic_settings
{
	my ($self) = @_;

	# Sizes.pm runs the program postgres to ask what it supports, and that needs a configuration.
	$self->must_put('postgresql.conf', "data_directory = '$self->{data}'\n");
	return (
		$self->SUPER::basic_settings,
		PgQuorum::Member::Sizes::for_little_memory(),
		data_directory => $self->{data},
		log_checkpoints => 'off',

		# "posix" needs /dev/shm, and "mmap" would write to the disk for each new process
		dynamic_shared_memory_type => 'sysv',
		unix_socket_permissions => '0700');
}

# Write the server's configuration, and the file that described() reads.  $settings is the text of
# postgresql.conf, and $peer_rule the line of pg_hba.conf for peers.  Calls fail() if that is not
# possible.
sub configure
{
	my ($self, $settings, $peer_rule) = @_;
	$self->must_put('postgresql.conf', $settings);

	# Only the server's user and root reach the socket.
	$self->must_put('pg_hba.conf', "local all all trust\n$peer_rule");
	$self->must_put('pg_ident.conf', '');
	$self->must_put('member', "name = $self->{name}\nport = $self->{port}\nbin = $self->{bin}\n");
	return;
}

# Is there no room even for the small files of a checkpoint?
sub is_volume_full
{
	my ($self) = @_;
	my $path = $self->put('room', 'x' x 65_536);
	return $!{ENOSPC} || $!{EDQUOT} if !defined $path;
	unlink($path);    # unchecked: the next start removes it
	return 0;
}

# Run the server until it ends for good.  The arguments are added to those of Process::supervise(),
# whose result this returns.
sub serve
{
	my ($self, %program) = @_;
	if ($self->{uid} == 0)
	{
		PgQuorum::Launcher::Log::line(
			warn => 'PostgreSQL runs as root, because this process may not run it as another user');
	}
	$self->share_with_group;

	# We hold server.lock, so PostgreSQL's own lock files are stale.
	my $script = 'rm -f "$1"/postmaster.pid "$1"/.s.PGSQL.* && exec "$2" -D "$3"';

	# Without the shim, PostgreSQL refuses a data directory that its group may write.
	my $server_owns_data = (stat($self->{data}))[4] == $self->{uid};
	my $stays_shared = defined $self->{group} && $self->shim;
	$script = 'chmod 700 "$1" && ' . $script if $server_owns_data && !$stays_shared;

	return $self->supervise(
		%program,
		script => $script,
		arguments => [ $self->{data}, "$self->{bin}/postgres", $self->config_folder ],
		is_volume_full => sub { $self->is_volume_full });
}

1;

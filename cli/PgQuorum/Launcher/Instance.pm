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
use PgQuorum::Launcher::Process;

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
	$self->{user} = user_name((stat($self->{handle}))[4] || (lstat($self->{data}))[4] || ($> ? $> : getpwnam('postgres') // 65_534));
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
	return if !-f $self->file('run/member') || $> != 0 && $self->{user} ne user_name($>);
	my %line = read_file($self->file('run/member'), $self->{user}) =~ /^(\w+) = (.*)$/mg;
	$self->{$_} = $line{$_} // return for qw(name port bin);
	return $self;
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
		$folders{$path} = 1 if $path =~ m{/\Q${\ FOLDER}\E\z} && join(' ', (stat($link))[ 0, 1 ]) eq join(' ', (stat($path))[ 0, 1 ]);
	}
	return grep { $_->is_running } map { $class->described(dirname($_)) } sort keys %folders;
}

# ---------------------------------------------------------------------------
# For the launcher
# ---------------------------------------------------------------------------

# The instance in a data directory, for this process alone.  It need not be made yet.
sub take
{
	my ($class, $data_dir) = @_;
	my $folder = "$data_dir/" . FOLDER;
	make_folder($data_dir, oct(700)) if !-d $data_dir;
	make_folder($folder, oct(755)) if !-d $folder;
	my $self = $class->at($data_dir) // fail("could not open folder \"$folder\": $!");
	my $owner = (stat($self->{handle}))[4];
	become_user($owner) if $> == 0 && $owner != 0;
	fail("folder \"$folder\" belongs to the user " . user_name($owner), 'Run the command as that user, or give the folder to this one with "chown -R".') if $> != $owner;
	chdir($self->{handle}) or fail("could not enter folder \"$folder\": $!");

	flock($self->open_lock('launcher.lock'), LOCK_EX | LOCK_NB)
	  or fail($!{EWOULDBLOCK} ? "the data directory \"$data_dir\" is in use by another \"pg_quorum etcd\"" : "could not lock folder \"$folder\": $!");
	# each process of the server has this lock, so it is free when the last one has ended
	my $lock = $self->open_lock('server.lock');
	PgQuorum::Launcher::Process::seize($lock, $self->{user})
	  or fail($!{EWOULDBLOCK} ? "the data directory \"$data_dir\" is in use by processes of the previous server, which do not end" : "could not lock folder \"$folder\": $!");
	PgQuorum::Launcher::Process::bequeath($lock);
	$self->renew_folder('run');
	return $self;
}

# What root wrote in a folder of another user, that user could redirect, and could not change later.
sub become_user
{
	my ($uid) = @_;
	my $user = user_name($uid);
	my (undef, $gid) = PgQuorum::Common::ids_of($user);
	$) = PgQuorum::Common::groups_of($user);    ## no critic (RequireLocalizedPunctuationVars)
	POSIX::setgid($gid) and POSIX::setuid($uid) or fail("could not become the user $user: $!");
	return;
}

sub open_lock
{
	my ($self, $name) = @_;
	sysopen($self->{$name}, $self->file($name), O_RDWR | O_CREAT, oct(600)) or fail('could not open "' . $self->shown . "/$name\": $!");
	return $self->{$name};
}

# Make a folder of the launcher anew, empty.
sub renew_folder
{
	my ($self, $name) = @_;
	remove_folder($self->file($name), keep_root => 1);
	mkdir($self->file($name)) or $!{EEXIST} or fail('could not create folder "' . $self->shown . "/$name\": $!");
	return;
}

# Let the server's user read a file in a folder of the launcher, and nobody else.
sub give
{
	my ($self, $path) = @_;
	POSIX::lchown((PgQuorum::Common::ids_of($self->{user}))[0], -1, $path)
	  or fail("could not give a file to the user $self->{user}: $!", 'Root needs the capabilities CHOWN, DAC_OVERRIDE, KILL, SETGID and SETUID.  Or run the command as another user.');
	return;
}

# Replace a file in the folder "run".  Each start writes these, so they need not be on the disk.
# Returns its path; undef and $! if it could not be written.
sub put
{
	my ($self, $name, $content) = @_;
	my $path = $self->file("run/$name");
	my $fill = sub { my ($out, $draft) = @_; $self->give($draft); return write_all($out, $content) };
	return replace_files({ name => $path, mode => oct(600), content => $fill, no_sync => 1 }) ? $path : undef;
}

sub must_put { my ($self, $name, $content) = @_; return $self->put($name, $content) // fail('could not write "' . $self->shown . "/run/$name\": $!") }

sub is_made { my ($self) = @_; return -d $self->{data} }

# Choose the PostgreSQL that has made the instance, or the newest for a new one.
sub choose_postgres
{
	my ($self) = @_;
	my @all = $ENV{PG_QUORUM_BIN} // PgQuorum::Member::all_postgres();
	fail('no PostgreSQL with pg_quorum was found', 'Install the package postgresql-NN-quorum, or name the folder of its programs in PG_QUORUM_BIN.') if !@all;
	$self->{bin} = $all[0];
	return if !$self->is_made;

	# after "cp -r" or "chown -R"
	run(undef, undef, 'chown', '-R', '-h', $self->{user}, $self->{data}) if (lstat($self->{data}))[4] == 0;
	my $version = read_file("$self->{data}/PG_VERSION", $self->{user}) =~ s/\s+//gr;
	$self->{bin} = first { PgQuorum::Member::version_of($_) eq $version } @all;
	fail('the member in "' . $self->shown . "\" needs PostgreSQL $version, but pg_quorum was found only for PostgreSQL " . PgQuorum::Member::version_of($all[0]),
		"Install pg_quorum for PostgreSQL $version.  To change the version, remove the member from its cluster and add it again without that folder, or restore a snapshot.")
	  if !defined $self->{bin};
	return;
}

sub supervise
{
	my ($self, %program) = @_;
	return PgQuorum::Launcher::Process::supervise(%program, user => $self->{user}, env => { HOME => $self->config_folder, %{ $program{env} // {} } });
}

# initdb insists on a name for its user.
sub lend_name
{
	my ($self) = @_;
	return () if PgQuorum::Common::has_name($self->{user});
	my $library = first { -e } glob('/usr/{lib,lib64,lib/*-linux-*}/libnss_wrapper.so');
	fail("the user $self->{user} has no name, which PostgreSQL needs for the first start", 'Install libnss-wrapper, or add the user to /etc/passwd.') if !$library;
	return (
		LD_PRELOAD         => $library,
		NSS_WRAPPER_PASSWD => $self->must_put('passwd', "quorum:x:$self->{user}:65534::/:/bin/sh\n"),
		NSS_WRAPPER_GROUP  => $self->must_put('group', "nogroup:x:65534:\n"));
}

# initdb would sync a thousand files one after the other, which takes longer than all the rest.
# sh ignores a failure on the left of a pipe.
my $MAKE = <<'SH';
trap 'kill -KILL 0' INT QUIT
(
	set -e
	data=$1 postgres=$2 setup=$3
	shift 3
	find "$data" -mindepth 1 -delete
	"$@" --no-sync >/dev/null
	rm "$data/postgresql.conf" "$data/pg_hba.conf" "$data/pg_ident.conf"
	{ echo "$setup" || kill -KILL 0; } | "$postgres" --single -F -D "$HOME" -c data_directory="$data" -c shared_preload_libraries=pg_quorum \
		-c exit_on_error=on -c log_checkpoints=off postgres >/dev/null
	{ find "$data" -print0 || kill -KILL 0; } | xargs -0 -P 32 -n 32 sync
) &
wait $!
SH

# Make the instance.  It gets its name when it is whole and on the disk.
sub make
{
	my ($self) = @_;
	my $new = $self->file('data.new');
	mkdir($new, oct(700)) or $!{EEXIST} or fail('could not create a folder in "' . $self->shown . "\": $!");
	$self->give($new);
	$self->must_put('postgresql.conf', '');
	my $status = $self->supervise(script => $MAKE, env => { $self->lend_name },
		arguments => [ $new, "$self->{bin}/postgres", PgQuorum::Member::SETUP, $self->initdb_command($new) ]);
	exit 0 if PgQuorum::Launcher::Process::must_stop();
	fail('could not make a PostgreSQL instance in "' . $self->shown . '"') if $status != 0;
	rename($new, $self->{data}) or fail('could not rename a folder in "' . $self->shown . "\": $!");
	sync_paths($self->{folder});
	return;
}

sub basic_settings
{
	my ($self) = @_;
	# Sizes asks the server
	$self->must_put('postgresql.conf', "data_directory = '$self->{data}'\n");
	return ($self->SUPER::basic_settings, data_directory => $self->{data}, log_checkpoints => 'off');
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

# Run the server; see Process::supervise().  The locks prove that its own lock files are stale.
# Kubernetes lets a group write to all files of a volume, which PostgreSQL refuses.
sub serve
{
	my ($self, %callbacks) = @_;
	return $self->supervise(%callbacks, arguments => [ $self->{data}, "$self->{bin}/postgres", $self->config_folder ],
		script => 'chmod 700 "$1" && rm -f "$1"/postmaster.pid "$1"/.s.PGSQL.* && exec "$2" -D "$3"');
}

1;

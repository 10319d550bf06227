# PgQuorum::Common - messages, commands of the operating system, small files.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Common.pm

package PgQuorum::Common;

use strict;
use warnings;
use Exporter 'import';
use Fcntl qw(O_RDONLY O_NONBLOCK);
use File::Basename 'dirname';
use File::Temp;
use IO::Handle;
use POSIX ();
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
use PgQuorum::Terminal;

our @EXPORT = qw(say_line warning fail as_user exec_interactive run capture read_file write_file sync_paths make_folder files_in
  remove_file wait_for user_name REQUIRE_EXTENSION);

# This must come before SQL that uses the schema quorum.  While the extension does not exist,
# whoever may create schemas can give its names to code that a superuser would then run.
use constant REQUIRE_EXTENSION => <<'SQL';
DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_quorum') THEN
    RAISE EXCEPTION 'extension "pg_quorum" does not exist';
  END IF;
END $$;
SQL

sub say_line { print "@_\n"; return }

our $PROGRAM = 'pg_quorum';     # for messages

sub warning { print STDERR "$PROGRAM: warning: @_\n"; return }

# End the program with a message, and with a hint in a second line.
sub fail
{
	my ($message, $hint) = @_;
	print STDERR "$PROGRAM: $message\n";
	print STDERR "Hint: $hint\n" if defined $hint;
	exit 1;
}

# In a container, a user may have only a number.
sub user_name { my ($uid) = @_; return scalar(getpwuid($uid)) // $uid }
sub has_name { my ($user) = @_; return $user =~ /\D/ || defined getpwnam($user) }

# The ids of a user and of its group, which is "nogroup" for a user without a name
sub ids_of { my ($user) = @_; return has_name($user) ? (getpwnam($user))[ 2, 3 ] : ($user, 65_534) }

sub is_other { my ($user) = @_; return defined $user && $user ne user_name($>) }

# The options with which setpriv becomes a user
sub setpriv_options { my ($user) = @_; return is_other($user) ? (split(' ', sprintf('--reuid=%d --regid=%d', ids_of($user))), '--clear-groups') : () }

sub runuser
{
	my ($user, @options) = @_;
	return has_name($user) ? ('runuser', @options, '-u', $user, '--') : ('setpriv', setpriv_options($user), '--');
}

# The command as another user and without the terminal, unless the user is this one or undef
sub as_user
{
	my ($user, @command) = @_;
	return is_other($user) ? PgQuorum::Terminal::detached(runuser($user), @command) : @command;
}

# Become a command that a person may talk to.  Another user gets a terminal of its own, but
# not if something is redirected: a terminal would mix and change the data.
sub exec_interactive
{
	my ($user, @command) = @_;
	my $own_terminal = is_other($user) && has_name($user) && -t STDIN && -t STDOUT && -t STDERR;
	PgQuorum::Terminal::become($own_terminal ? (runuser($user, '--pty'), @command) : as_user($user, @command));
}

# Run a command as a user (undef: as this one).  Returns its exit status and its
# output, with its errors after it if it has failed.  The input is a string or undef.
sub capture
{
	my ($user, $input, @command) = @_;
	my $file = File::Temp->new;
	print $file $input // '';
	close($file);
	unshift(@command, runuser($user)) if is_other($user);
	my $errors = File::Temp->new;
	my $pid = open(my $out, '-|') // fail("could not start a process: $!");
	if ($pid == 0)
	{
		chdir('/');
		open(STDIN, '<', $file->filename) or exit 127;
		open(STDERR, '>&', $errors);
		# also as this user: Debian's tools for clusters change the user themselves
		PgQuorum::Terminal::exec_detached(@command);
	}
	my $output = do { local $/; <$out> } // '';
	close($out);
	my $status = $? >> 8 || $? & 127;
	$output .= do { local $/; seek($errors, 0, 0); <$errors> } // '' if $status != 0;
	return ($status, $output);
}

# Run a command that must succeed, and return its output.
sub run
{
	my ($status, $output) = capture(@_);
	return $output if $status == 0;
	my (undef, undef, @command) = @_;
	fail("\"$command[0]\" failed", $output =~ /\S/ ? $output =~ s/\s+\z//r : undef);
}

# Read and write files.  In folders of another user, do it as that user: otherwise he could
# have root read or change any file, with a symbolic link.
sub read_file
{
	my ($name, $user) = @_;
	return run($user, undef, 'cat', $name) if defined $user;
	open(my $in, '<', $name) or fail("could not open \"$name\": $!");
	return do { local $/; <$in> } // '';
}

# Put files and folders on the disk.  As in PostgreSQL, it is no error if one cannot be read
# or synced at all.
sub sync_paths
{
	my (@paths) = @_;
	for my $path (@paths)
	{
		my $handle;
		sysopen($handle, $path, O_RDONLY | O_NONBLOCK) && $handle->sync or $!{EACCES} or $!{EINVAL}
		  or fail("could not sync \"$path\": $!");
	}
	return;
}

# The file is written as a whole, or not at all.  Like the following functions, this returns
# when the change is on the disk.
sub write_file
{
	my ($name, $content, $mode, $user) = @_;
	run($user, $content, 'sh', '-c', 'umask 077 && cat >"$0.new" && chmod "$1" "$0.new" && sync "$0.new" && mv "$0.new" "$0"',
		$name, sprintf('%o', $mode));
	sync_paths(dirname($name));
	return;
}

sub remove_file
{
	my ($name) = @_;
	unlink($name) or $!{ENOENT} or fail("could not remove \"$name\": $!");
	sync_paths(dirname($name));
	return;
}

# Make a folder for a user (undef: this one), and those above it.  The user must be able to
# enter these.
sub make_folder
{
	my ($name, $mode, $user) = @_;
	my $parent = dirname($name);
	make_folder($parent, 0755) unless -d $parent;
	if (!-d $name)
	{
		# nobody finds it with the wrong owner after an interruption
		my $new = is_other($user) ? "$name.new" : $name;
		rmdir($new);
		mkdir($new, $mode) && (!is_other($user) || POSIX::lchown(scalar getpwnam($user), -1, $new)) && rename($new, $name)
		  or fail("could not create folder \"$name\": $!");
	}
	sync_paths($name, $parent);
	return;
}

# The names in a folder; none if it does not exist.
sub files_in
{
	my ($name) = @_;
	opendir(my $folder, $name) or return $!{ENOENT} ? () : fail("could not open folder \"$name\": $!");
	return grep { !/^\.\.?\z/ } readdir($folder);
}

# Wait until a condition holds; false after so many seconds.
sub wait_for
{
	my ($seconds, $condition) = @_;
	my $end = clock_gettime(CLOCK_MONOTONIC) + $seconds;
	until ($condition->())
	{
		return 0 if clock_gettime(CLOCK_MONOTONIC) > $end;
		select(undef, undef, undef, 0.1);
	}
	return 1;
}

1;

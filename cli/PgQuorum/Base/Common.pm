# PgQuorum::Base::Common - messages, commands of the operating system, small files.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Common.pm

package PgQuorum::Base::Common;

use strict;
use warnings;
use Exporter 'import';
use Fcntl qw(O_RDONLY O_RDWR O_NONBLOCK);
use File::Basename 'dirname';
use IO::Handle;
use IO::Select;
use POSIX ();
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
use PgQuorum::Base::Child;
use PgQuorum::Base::Files;
use PgQuorum::Base::Terminal;

our @EXPORT = qw(say_text say_line warning relay fail plan read_answer confirm progress summary keep_stdout_for_data keep_stdin_for_data close_output
  as_user exec_interactive run capture read_file plain_text write_file sync_paths make_folder files_in is_same_file link_file remove_file remove_folder
  wait_for user_name REQUIRE_EXTENSION);

# This must come before SQL that uses the schema quorum.  While the extension does not exist,
# whoever may create schemas can give its names to code that a superuser would then run.
use constant REQUIRE_EXTENSION => <<'SQL';
DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_quorum') THEN
    RAISE EXCEPTION 'extension "pg_quorum" does not exist';
  END IF;
END $$;
SQL

our $PROGRAM = 'pg_quorum';     # for messages
our $TRIES_IF_KILLED = 1;       # for capture(); more if all commands can be repeated

my $messages = \*STDOUT;

# The line of progress: its text if it is shown, and when it was drawn
my ($shown, $drawn) = (undef, 0);

sub now { return clock_gettime(CLOCK_MONOTONIC) }

# When the command began its work
my $begun = now();

# All messages go to the standard error: from now on, or while a function runs.
sub keep_stdout_for_data
{
	my ($function) = @_;
	$messages = \*STDERR;
	return if !$function;
	$function->();
	$messages = \*STDOUT;
	return;
}

# An error of the standard error can show only in the exit status.  Whoever has closed it wants no messages.
my $has_lost_message;
sub to_stderr { my ($text) = @_; write_all(\*STDERR, $text) or $!{EBADF} or $has_lost_message = 1; return }

# The last step of a command.  Some file systems report an error only now.
sub close_output
{
	close(STDOUT) or $!{EBADF} or fail("could not write to the standard output: $!");
	fail('could not write a message to the standard error') if $has_lost_message;
	return;
}

sub clear_progress
{
	to_stderr("\r\e[K") if defined $shown;
	undef $shown;
	return;
}

sub say_text
{
	my (@texts) = @_;
	clear_progress();
	write_all($messages, join('', @texts)) or fail("could not write to the standard output: $!");
	return;
}

sub say_line { return say_text("@_\n") }

# Write to the standard error, for example the messages of another program.
sub relay { my ($text) = @_; clear_progress(); to_stderr($text); return }

sub warning { return relay("$PROGRAM: warning: @_\n") }

# For "etcd --check": a function that gets the failures in place of fail()
our $ON_FAILURE;

our $FAILURE_STATUS = 1;

# End the program with a message, and with a hint in a second line.
sub fail
{
	my ($message, $hint) = @_;
	return $ON_FAILURE->($message, $hint) if $ON_FAILURE;
	relay("$PROGRAM: $message\n" . (defined $hint ? "Hint: $hint\n" : ''));
	exit $FAILURE_STATUS;
}

# The standard input has a backup or a token, so a person can answer only at the terminal itself.
my $has_data_in;
sub keep_stdin_for_data { $has_data_in = 1; return }

# The handles for the question and the answer, if a person can be asked.  A job in the background
# has another process group, or, if a script has started it, ignores Ctrl-\.
sub terminal
{
	return if !-t STDIN && (!$has_data_in || ($SIG{QUIT} // '') eq 'IGNORE');
	# "su -c" leaves only the standard handles
	sysopen(my $terminal, '/dev/tty', O_RDWR) or return -t STDIN && (-t STDERR || -p STDERR) ? (\*STDERR, \*STDIN) : ();
	return POSIX::tcgetpgrp(fileno($terminal)) == getpgrp() ? ($terminal, -t STDIN ? \*STDIN : $terminal) : ();
}

# A terminal does not show that a person is there: "ssh -t" and Ansible make one too.  So after so
# many seconds without an answer, the answer is no.
our $SILENCE_TO_GIVE_UP = 300;

sub to_terminal
{
	my ($screen, $text) = @_;
	clear_progress();
	write_all($screen, $text) or fail("could not write to the terminal: $!");
	return;
}

# A line from the terminal.  It is empty at the end of the input, and undef after so many seconds.
sub typed_line
{
	my ($keyboard, $seconds) = @_;
	my ($end, $line) = (now() + $seconds, '');
	while ($line !~ /\n\z/)
	{
		my $remaining = $end - now();
		return if $remaining <= 0;
		next   if !IO::Select->new($keyboard)->can_read($remaining);
		my $count = sysread($keyboard, $line, 1, length($line)) // fail("could not read from the terminal: $!");
		last if $count == 0;
	}
	return $line;
}

# What has gone to a file or a pipe is shown again with the question.
my $unseen = '';

# Say what the command is going to do, in whole sentences.
sub plan
{
	my (@sentences) = @_;
	say_line($_) for @sentences;
	$unseen .= join('', map { "$_\n" } @sentences) if !-t $messages;
	return;
}

# A line of the standard input, without spaces around it.  Only a terminal gets the question.
sub read_answer
{
	my ($question) = @_;
	clear_progress();
	to_stderr($question) if -t STDIN;
	return (<STDIN> // '') =~ s/^\s+|\s+\z//gr;
}

# After plan(): ask before a step that discards data, shuts clients out or costs the majority.
# Returns only after a yes, which the option --yes gives in advance.
#
#   name       the member's name, if the person must type that in place of "yes"
#   from_pipe  take the answer from the standard input even if that is no terminal
#   otherwise  the message if the command may not go on
sub confirm
{
	my ($option, %how) = @_;
	return if $option->{yes};
	my $refusal = $how{otherwise} // 'nothing was changed';
	my ($screen, $keyboard) = terminal();
	my $hint   = 'Add --yes to go on without the question.';
	my $answer = '';
	if ($screen)
	{
		to_terminal($screen, $unseen . (defined $how{name} ? 'Type its name to go on: ' : 'Type "yes" to go on: '));
		$answer = typed_line($keyboard, $SILENCE_TO_GIVE_UP);
		fail("$refusal: nobody has answered", $hint) if !defined $answer;
	}
	elsif ($how{from_pipe} && !-t STDIN)
	{
		$answer = readline(STDIN) // '';
	}
	$unseen = '';
	$answer =~ s/^\s+|\s+\z//g;
	fail("$refusal: there is no terminal to ask at", $hint) if !$screen && $answer eq '';
	fail($refusal) unless defined $how{name} ? $answer eq $how{name} : $answer =~ /\Ay(?:es)?\z/i;
	$begun = now();
	return;
}

sub duration { my ($seconds) = @_; return $seconds < 60 ? sprintf('%.1f s', $seconds) : sprintf('%d min %d s', $seconds / 60, $seconds % 60) }

# On a terminal, show in one line what is being done, and how much of it if that is known.  It
# can be called as often as one likes.  The next message removes the line.
sub progress
{
	my ($what, $done, $total) = @_;
	return if !-t STDERR || ($ENV{TERM} // '') eq 'dumb';
	my $is_new = !defined $shown || $shown->[0] ne $what;
	$shown = [ $what, $done, $total ];
	return if !$is_new && now() - $drawn < 0.1;
	$drawn = now();
	my $amount = $total ? sprintf(': %d%%', 100 * $done / $total) : defined $done ? ": $done" : '';
	# a line that wraps could not be removed
	to_stderr("\r" . substr("$what$amount (" . duration($drawn - $begun) . ')', 0, 79) . "\e[K");
	return;
}

# The last line of long work: a sentence, and how long it took
sub summary { my ($sentence) = @_; say_line("$sentence It took " . duration(now() - $begun) . '.'); return }

# In a container, a user may have only a number.
sub user_name { my ($uid) = @_; return scalar(getpwuid($uid)) // $uid }
sub has_name { my ($user) = @_; return $user =~ /\D/ || defined getpwnam($user) }

# The ids of a user and of its group, which is "nogroup" for a user without a name
sub ids_of { my ($user) = @_; return has_name($user) ? (getpwnam($user))[ 2, 3 ] : ($user, 65_534) }

sub is_other { my ($user) = @_; return defined $user && $user ne user_name($>) }

# The groups of a user, as $) takes them
my %groups;
sub groups_of
{
	my ($user) = @_;
	my $gid = (ids_of($user))[1] // fail("the user \"$user\" does not exist");
	return $groups{$user} //= "$gid " . (has_name($user) ? run(undef, undef, 'id', '-G', $user) : $gid);
}

# Call a function with a user's access to files (undef: this one's).
sub with_rights_of
{
	my ($user, $function) = @_;
	return $function->() if !is_other($user);
	my ($uid, $gid) = ids_of($user);
	local $) = groups_of($user);
	local $> = $uid;
	fail("could not act as the user $user: $!") if $> != $uid || $) != $gid;
	return $function->();
}

# The options with which setpriv becomes a user, with or without its further groups
sub setpriv_options { my ($user, $with_groups) = @_; return is_other($user) ? (split(' ', sprintf('--reuid=%d --regid=%d', ids_of($user))), $with_groups ? '--init-groups' : '--clear-groups') : () }

sub runuser
{
	my ($user, @options) = @_;
	return has_name($user) ? ('runuser', @options, '-u', $user, '--') : ('setpriv', setpriv_options($user), '--');
}

# "su postgres" stays in root's home, which that user cannot enter.
sub is_in_closed_folder { return !-x (POSIX::getcwd() // '') }

# The command as another user and without the terminal, unless the user is this one or undef.
# That user starts in "/", because PostgreSQL's programs warn of a folder that they cannot enter.
sub as_user
{
	my ($user, @command) = @_;
	return (qw(env -C /), @command) if !is_other($user) && is_in_closed_folder();
	return is_other($user) ? PgQuorum::Base::Terminal::detached(qw(env -C /), runuser($user), @command) : @command;
}

# Become a command that a person may talk to.  Another user gets a terminal of its own, but
# not if something is redirected: a terminal would mix and change the data.
sub exec_interactive
{
	my ($user, @command) = @_;
	my $own_terminal = is_other($user) && has_name($user) && -t STDIN && -t STDOUT && -t STDERR;
	if ($own_terminal)
	{
		@command = (runuser($user, '--pty'), @command);
	}
	elsif (is_other($user))
	{
		@command = PgQuorum::Base::Terminal::detached(runuser($user), @command);
	}
	PgQuorum::Base::Terminal::become(@command);
}

# Run a command as a user (undef: as this one).  Returns its exit status and its
# output, with its errors after it if it has failed.  The input is a string or undef.
# Callers take a status for an answer, so there is none for a command that was killed or not run.
sub capture
{
	my ($user, $input, @command) = @_;
	my @line  = (is_other($user) ? runuser($user) : (), @command);
	my $child = PgQuorum::Base::Child->start(sub {
			chdir('/') or PgQuorum::Base::Terminal::give_up('could not enter "/"');
			# reading the machine's authorities would take most of its time
			local $ENV{SSL_CERT_FILE} = '/dev/null' if $command[0] eq 'openssl';
			# also as this user: Debian's tools for clusters change the user themselves
			PgQuorum::Base::Terminal::in_session() ? PgQuorum::Base::Terminal::exec_detached(@line) : PgQuorum::Base::Terminal::become(@line);
		}, output => \my $output, errors => \my $errors);
	my $status = $child->feed($input // '')->finish;
	fail("could not run \"$command[0]\": " . ($child->error // $errors =~ s/\s+\z//r)) if $status == PgQuorum::Base::Terminal::NOT_RUN;
	return ($status, $status == 0 ? $output : $output . $errors) if $status <= 128 || $status > 128 + POSIX::SIGRTMAX;
	local $TRIES_IF_KILLED = $TRIES_IF_KILLED - 1;
	fail("\"$command[0]\" was ended by signal " . ($status - 128)) if !$TRIES_IF_KILLED;
	return capture($user, $input, @command);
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
	return read_all($in) // fail("could not read \"$name\": $!");
}

# The bytes of a text that a person may have saved, without a byte-order mark.  $source is for the message.
sub plain_text
{
	my ($bytes, $source) = @_;
	fail("$source is not plain text", 'Save it as UTF-8, not as UTF-16.') if $bytes =~ /\0/;
	return $bytes =~ s/\A\xEF\xBB\xBF//r;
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
	with_rights_of($user, sub { replace_files({ name => $name, content => $content, mode => $mode }) or fail("could not write \"$name\": $!") });
	sync_paths(dirname($name));
	return;
}

sub is_same_file { my ($one, $other) = @_; return -e $one && join(' ', (stat($one))[ 0, 1 ]) eq join(' ', (stat($other))[ 0, 1 ]) }

# Give a file a second name.  Where there are no links, it loses the first.
sub link_file
{
	my ($name, $other) = @_;
	link($name, $other) or !$!{EEXIST} && rename($name, $other) or fail("could not keep \"$name\" as \"$other\": $!");
	sync_paths(dirname($other));
	return;
}

sub remove_file
{
	my ($name) = @_;
	unlink($name) or $!{ENOENT} or fail("could not remove \"$name\": $!");
	sync_paths(dirname($name));
	return;
}

# Remove a folder with all that is in it, or a file.  This does not sync.
sub remove_folder
{
	my ($name, %options) = @_;
	require File::Path;
	# remove_tree() dies if it cannot return to the present folder by its path
	my $must_leave = $name =~ m{\A/} && is_in_closed_folder();
	my $former;
	my $can_return = $must_leave && -x '.' && opendir($former, '.');
	chdir('/') or fail("could not enter \"/\": $!") if $must_leave;
	File::Path::remove_tree($name, { %options, error => \my $errors });    # unchecked: the result is only a count
	chdir($former) or fail("could not return to the present folder: $!") if $can_return;
	my ($path, $cause) = %{ $errors->[0] // return };
	return fail('could not remove "' . ($path || $name) . "\": $cause");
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
		rmdir($new) if $new ne $name;    # unchecked: mkdir() fails if it stays
		mkdir($new, $mode) && (!is_other($user) || POSIX::lchown(scalar getpwnam($user), -1, $new)) && rename($new, $name)
		  or $!{EEXIST} && $new eq $name && -d $name    # another command was faster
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
	my ($end, $pause) = (now() + $seconds, 0.1);
	until ($condition->())
	{
		return 0 if now() > $end;
		progress(@$shown) if $shown;
		select(undef, undef, undef, $pause);

		# most conditions start a psql
		$pause *= 1.5 if $pause < 0.5;
	}
	return 1;
}

1;

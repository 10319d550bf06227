# PgQuorum::Launcher::Check - "pg_quorum etcd --check": could we take over the etcd that has these
# flags?
#
# The check takes the steps of a start, but with an instance in a temporary folder.  A single-user
# server judges the settings there, and reads etcd's files where they are (src/host/check.c).
# Findings.pm collects what goes wrong.
#
# A child in a session of its own does this work.  However the command ends, the child lets
# PostgreSQL end in order, which frees its shared memory, and removes the folder.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Check.pm

package PgQuorum::Launcher::Check;

use strict;
use warnings;
use Fcntl qw(:DEFAULT :flock);
use File::Spec;
use List::Util 'uniq';
use POSIX ();
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Options;
use PgQuorum::Etcd::Settings;
use PgQuorum::Etcd::Sources;
use PgQuorum::Launcher::Copies;
use PgQuorum::Launcher::Directory;
use PgQuorum::Launcher::Findings;
use PgQuorum::Launcher::Instance;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Reach;
use PgQuorum::Launcher::Scratch;
use PgQuorum::Launcher::Wording;

my @STOP_SIGNALS = qw(HUP INT QUIT TERM);

# In single-user mode nothing listens, but the port must be valid.
my %SINGLE_USER_SETTINGS = (
	port => 1,
	log_min_messages => 'warning',
	log_min_error_statement => 'panic',
	exit_on_error => 'on',
	shared_buffers => '1MB');

my $findings = PgQuorum::Launcher::Findings->new;
my $command_pid = $$;
my $is_signalled;

# Run the check for these flags, print the report, and end the program: with status 0 if there is no
# problem, and otherwise with 1.  $settings_of is the function of that name in Launcher.pm.
sub main
{
	my ($settings_of, @arguments) = @_;
	local @SIG{@STOP_SIGNALS} = (sub { exit 1 }) x @STOP_SIGNALS;

	# After a mistake in the command line, the other flags are unknown.
	my $options;
	my $is_readable =
	  $findings->attempt(sub { PgQuorum::Etcd::Sources::from_arguments(@arguments); return 1 });
	$options = $findings->attempt_past_failures(sub { read_options(@arguments) }) if $is_readable;

	my $child = PgQuorum::Base::Child->start(sub { check_and_report($options, $settings_of) },
		output => \my $report);
	local @SIG{@STOP_SIGNALS} = (sub { $child->signal('TERM') }) x @STOP_SIGNALS;
	my $status = $child->finish;
	fail($child->error // 'the check was interrupted') if !$report;
	say_text($report);
	close_output();
	exit($status == 0 ? 0 : 1);
}

sub read_options
{
	my (@arguments) = @_;
	my ($options, @log_entries) = PgQuorum::Etcd::Options::parse(\@arguments, \%ENV);
	for my $entry (@log_entries)
	{
		my ($level, $text) = @$entry;
		$findings->add(warning => $text) if $level eq 'warn';
	}
	return $options;
}

# The work of the child.  $options is undef if the flags could not be read.  Returns whether a
# takeover would work.
sub check_and_report
{
	my ($options, $settings_of) = @_;
	my @signals = (@STOP_SIGNALS, 'PIPE');
	local @SIG{@signals} = (sub { $is_signalled = 1 }) x @signals;
	POSIX::setsid() > 0 or fail("could not start a session: $!");
	run_checks($options, $settings_of) if $options;
	return 0 if is_interrupted();
	say_text($findings->report);
	return !$findings->has_problems;
}

# In the child: has it got a signal, or has the command ended?
sub is_interrupted { return $is_signalled || getppid() != $command_pid }

sub run_checks
{
	my ($options, $settings_of) = @_;
	$findings->add(directory => $options->{'data-dir'});
	$findings->attempt(
		sub { PgQuorum::Launcher::Instance->check_surroundings($options->{'data-dir'}) });
	my $takeover = $findings->attempt(sub { check_data_directory($options) });

	my $folder = $findings->attempt(\&make_temporary_folder);
	return if !defined $folder;
	my $is_complete =
	  $findings->attempt(sub { try_start($options, $takeover, $folder, $settings_of); return 1 });
	if (!$is_complete)
	{
		$findings->add(warning =>
			  "the check is incomplete.  Its temporary folder was \"$folder\"; TMPDIR chooses another place"
		);
	}
	$findings->attempt(sub { remove_temporary_folder($folder) });
	if ($takeover && !is_interrupted())
	{
		$findings->attempt(
			sub {
				PgQuorum::Launcher::Reach::check($findings, $options, is_etcd_running($takeover));
			});
	}

	my @untested_versions = grep { !/\A3\.[4-7]\./ } $findings->of_kind('cluster_version');
	$findings->add(warning => 'takeovers are tested only with etcd 3.4 to 3.7')
	  if @untested_versions;
	return;
}

# Report what a start would do with the data directory, unless that is a plain takeover.  Returns
# the object of Takeover.pm if there is a database of etcd to read, and otherwise undef.
sub check_data_directory
{
	my ($options) = @_;
	my $directory = PgQuorum::Launcher::Directory->look($options);
	my $action = $directory->action;
	if ($action eq 'new')
	{
		fail("there is no data of etcd in \"$options->{'data-dir'}\"",
			'Give the check the flags, variables and working directory that etcd has.');
	}

	# An instance beside etcd's database may still be in its takeover.
	my $has_files_to_take = $directory->has_etcd_database && !$directory->is_taken_over;
	fail('pg_quorum has this data directory already')
	  if $action =~ /\Ago_on/ && !$has_files_to_take;

	my @refusal = $directory->refusal;
	$findings->add(problem => @refusal) if @refusal;
	if ($action eq 'restore')
	{
		$findings->add(
			warning => 'the restored snapshot will supersede the data that pg_quorum has here');
	}
	return $directory->has_etcd_database ? $directory->takeover : undef;
}

sub make_temporary_folder
{
	my $template = File::Spec->rel2abs($ENV{TMPDIR} || '/tmp') . '/pg_quorum-check.XXXXXXXX';
	my ($status, $output) = capture(undef, undef, qw(mktemp -d), $template);
	chomp($output);
	fail("the check needs a temporary folder: $output", 'Set TMPDIR to a place for it.')
	  if $status != 0;
	return $output;
}

sub remove_temporary_folder
{
	my ($folder) = @_;

	# Taking the instance has made it the working directory.
	chdir('/') or fail("could not enter \"/\": $!");
	remove_folder($folder);
	return;
}

# Make an instance in $folder, and let its server judge the settings and etcd's files.  $takeover is
# undef if there are no such files.
sub try_start
{
	my ($options, $takeover, $folder, $settings_of) = @_;
	my $instance = PgQuorum::Launcher::Scratch->take($folder);
	$instance->choose_postgres;
	my $version = PgQuorum::Member::version_of($instance->{bin});
	$findings->add(server => "PostgreSQL $version, as the user $instance->{user}");

	my $copies = PgQuorum::Launcher::Copies->new($instance);
	my ($settings, $has_all_keys) = collect_settings($options, $instance, $copies, $settings_of);
	$instance->{name} = $options->{name};
	$instance->{port} = $SINGLE_USER_SETTINGS{port};
	$instance->make;
	return if is_interrupted();

	$settings->{'pg_quorum.etcd_data_dir'} = $takeover ? $instance->file('etcd') : '';
	my $text = PgQuorum::Etcd::Settings::as_text($instance->basic_settings, %$settings,
		%SINGLE_USER_SETTINGS);
	$instance->configure($text, '');

	$instance->make_empty_folder('etcd');
	$instance->make_empty_folder('etcd/member');
	my $copied_bytes = 0;
	if ($takeover)
	{
		$copied_bytes += link_etcd_files($takeover, $instance, 'snap');
		$copied_bytes += link_etcd_files($takeover, $instance, 'wal');
	}

	my $translate = translator_for_check($instance, $copies, $takeover);
	my $data_dir = $instance->open_for_server($options->{'data-dir'}, O_DIRECTORY) // '';
	my $freed_bytes = $takeover ? bytes_freed_at_stop($takeover) : 0;
	run_server_check($instance, $translate, $data_dir, $copied_bytes, $freed_bytes, $has_all_keys);
	return;
}

# Returns the settings, and 1 or 0 for whether all certificates and keys could be copied.  Each that
# could not is a problem, and has an empty path in the settings.
sub collect_settings
{
	my ($options, $instance, $copies, $settings_of) = @_;
	my $has_all_keys = 1;
	my $copy_file = sub {
		my (@file) = @_;
		my $path = $findings->attempt(sub { $copies->add(@file) });
		$has_all_keys = 0 if !defined $path;
		return $path // '';
	};

	# A flag that is reported as a problem already may have no value.
	local $SIG{__WARN__} = sub { relay(@_) if !$findings->has_problems };
	my $settings = $settings_of->($options, $instance, $copy_file);
	return ($settings, $has_all_keys);
}

# Give the instance links to the files in etcd's folder "snap" or "wal".  They lead to open
# descriptors, so they stay valid when a running etcd purges the files.  Returns the bytes that a
# takeover would copy.
sub link_etcd_files
{
	my ($takeover, $instance, $name) = @_;
	my $would_copy = PgQuorum::Base::Common::is_other($instance->{user});
	my $bytes = 0;
	$instance->make_empty_folder("etcd/member/$name");
	for my $file ($takeover->files($name))
	{
		my $path = $takeover->folder($name) . "/$file";

		# As in a takeover, root follows no link for another user, who gets the link itself.
		my $target = $instance->open_for_server($path, $would_copy ? O_NOFOLLOW : 0);
		if (!defined $target)
		{
			next if $!{ENOENT};
			fail("could not open \"$path\": $!") if !$!{ELOOP};
			$target = readlink($path);
		}
		symlink($target, $instance->file("etcd/member/$name/$file"))
		  or fail("could not create a link to \"$path\": $!");
		$bytes += (lstat($path))[7] // 0 if $would_copy;
	}
	return $bytes;
}

# Returns 1 or 0.  A running etcd has its database locked.
sub is_etcd_running
{
	my ($takeover) = @_;
	sysopen(my $database, $takeover->folder('snap') . '/db', O_RDONLY | O_NONBLOCK) or return 0;
	return flock($database, LOCK_SH | LOCK_NB) ? 0 : 1;
}

# The bytes that a running etcd gives back on the database's volume when it stops: it keeps the next
# segment of its WAL ready, as 0.tmp or 1.tmp.
sub bytes_freed_at_stop
{
	my ($takeover) = @_;
	return 0 if !is_etcd_running($takeover);

	my $database_device = (stat($takeover->folder('snap') . '/db'))[0] // return 0;
	for my $name (qw(0.tmp 1.tmp))
	{
		my ($device, $blocks) = (stat($takeover->folder('wal') . "/$name"))[ 0, 12 ];
		return 512 * $blocks if defined $device && $device == $database_device;
	}
	return 0;
}

# As Wording::translator(), but the function also puts etcd's folders in the place of the links to
# them.
sub translator_for_check
{
	my ($instance, $copies, $takeover) = @_;
	my $translate = PgQuorum::Launcher::Wording::translator($instance, $copies);
	return $translate if !$takeover;
	my $links = $instance->file('etcd/member');
	return sub {
		my ($line) = @_;
		$line =~ s{\Q$links\E(?:/(wal))?}{$takeover->folder($1 // 'member')}ge;
		return $translate->($line);
	};
}

# Call launcher_check() of src/host/check.c with these arguments.  It prints each finding as a line
# with the kind, a tab and the text.  All other lines are the server's log.
sub run_server_check
{
	my ($instance, $translate, @arguments) = @_;
	my $literals = join(', ', map { "'$_'" } @arguments);

	# In single-user mode, a statement is one line.
	my $sql =
		'CREATE FUNCTION pg_temp.check(text, bigint, bigint, boolean) RETURNS void '
	  . "AS 'pg_quorum', 'launcher_check' LANGUAGE C STRICT\n"
	  . "SELECT pg_temp.check($literals)\n";

	my @server_log;
	my $collect_line = sub {
		my ($output) = @_;
		my $line = $translate->($output);
		my ($kind, $text) = $line =~ /\A(\w+)\t(.*)/;
		if (defined $kind)
		{
			$findings->add($kind, $text);
		}
		else
		{
			# without the time and the process id
			push @server_log, $line =~ s/\A.*?\[\d+\] //r;
		}
		return '';
	};
	my $status = $instance->supervise(
		script => 'exec "$1" --single -D "$HOME" postgres <"$2" >/dev/null',
		arguments => [ "$instance->{bin}/postgres", $instance->must_put('check.sql', $sql) ],
		on_poll => sub { PgQuorum::Launcher::Process::request_stop() if is_interrupted() },
		rewrite_line => $collect_line);
	fail("the server could not complete the check:\n" . join('', uniq(@server_log)))
	  if $status != 0;
	return;
}

1;

# PgQuorum::Launcher::Check - "pg_quorum etcd --check": would a takeover work?
#
# It takes the steps of a start, but with an instance in a temporary folder.  The server judges the
# settings there, and reads etcd's files where they are (src/host/check.c).
#
# A process in a session of its own does this.  However the command ends, that one lets PostgreSQL
# end in order, which frees its shared memory, and removes the folder.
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
use List::Util qw(sum0 uniq);
use POSIX ();
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Etcd::Options;
use PgQuorum::Etcd::Settings;
use PgQuorum::Etcd::Sources;
use PgQuorum::Launcher::Copies;
use PgQuorum::Launcher::Directory;
use PgQuorum::Launcher::Findings;
use PgQuorum::Launcher::Instance;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Scratch;
use PgQuorum::Launcher::Wording;

my @SIGNALS = qw(HUP INT QUIT TERM);

# In single-user mode nothing listens, but the port must be valid.
my %SINGLE_USER = (
	port => 1,
	log_min_messages => 'warning',
	log_min_error_statement => 'panic',
	exit_on_error => 'on',
	shared_buffers => '1MB');

my $findings = PgQuorum::Launcher::Findings->new;
my $command = $$;
my $is_signalled;

sub is_interrupted { return $is_signalled || getppid() != $command }

sub read_options
{
	my (@arguments) = @_;
	my ($options, @lines) = PgQuorum::Etcd::Options::parse(\@arguments, \%ENV);
	$findings->add(warning => $_->[1]) for grep { $_->[0] eq 'warn' } @lines;
	return $options;
}

# Returns the Takeover if there are files to read
sub look_at_directory
{
	my ($options) = @_;
	my $directory = PgQuorum::Launcher::Directory->look($options);
	my ($verdict, @refusal) = $directory->verdict;
	fail("there is no data of etcd in \"$options->{'data-dir'}\"",
		'Give the check the flags, variables and working directory that etcd has.')
	  if $verdict eq 'new';
	fail('pg_quorum has this data directory already')
	  if $verdict eq 'go_on' && (!$directory->has_files || $directory->is_out_of_date);
	$findings->add(problem => @refusal) if $verdict eq 'refuse';
	$findings->add(
		warning => 'the restored snapshot will supersede the data that pg_quorum has here')
	  if $verdict eq 'restore';
	return $directory->has_files ? $directory->takeover : undef;
}

# Open files also outlast etcd's purges.  Returns the bytes that a takeover would copy.
sub lend_folder
{
	my ($takeover, $instance, $name) = @_;
	my $copies = PgQuorum::Common::is_other($instance->{user});
	my $bytes = 0;
	$instance->renew_folder("etcd/member/$name");
	for my $file ($takeover->files($name))
	{
		my $path = "$takeover->{$name}/$file";
		# as in a takeover, root follows no link for another user
		my $target = $instance->lend($path, $copies ? O_NOFOLLOW : 0)
		  // (
			$!{ENOENT} ? next : $!{ELOOP} ? readlink($path) : fail("could not open \"$path\": $!"));
		symlink($target, $instance->file("etcd/member/$name/$file"))
		  or fail("could not create a link to \"$path\": $!");
		$bytes += (lstat($path))[7] // 0 if $copies;
	}
	return $bytes;
}

# The bytes that a running etcd gives back when it stops: it keeps the next file of its WAL ready.
sub spare_bytes
{
	my ($takeover) = @_;
	sysopen(my $db, "$takeover->{snap}/db", O_RDONLY | O_NONBLOCK) or return 0;
	return 0 if flock($db, LOCK_SH | LOCK_NB);
	my ($spare) =
	  grep { @$_ && $_->[0] == (stat($db))[0] } map { [ stat("$takeover->{wal}/$_.tmp") ] } 0, 1;
	return $spare ? 512 * $spare->[12] : 0;
}

# Run the server's part, with these arguments of launcher_check()
sub ask_server
{
	my ($instance, $reword, @arguments) = @_;
	my $sql =
	  "CREATE FUNCTION pg_temp.check(text, bigint, bigint, boolean) RETURNS void AS 'pg_quorum', 'launcher_check' LANGUAGE C STRICT\n"
	  . 'SELECT pg_temp.check('
	  . join(', ', map { "'$_'" } @arguments) . ")\n";
	my @log;
	my $status = $instance->supervise(
		script => 'exec "$1" --single -D "$HOME" postgres <"$2" >/dev/null',
		arguments => [ "$instance->{bin}/postgres", $instance->must_put('check.sql', $sql) ],
		tick => sub { PgQuorum::Launcher::Process::stop() if is_interrupted() },
		reword => sub {
			my $line = $reword->(@_);
			$line =~ /\A(\w+)\t(.*)/
			  ? $findings->add("$1", "$2")
			  : push(@log, $line =~ s/\A.*?\[\d+\] //r);
			return '';
		});
	fail("the server could not complete the check:\n" . join('', uniq @log)) if $status != 0;
	return;
}

sub rehearse
{
	my ($options, $takeover, $folder, $settings_of) = @_;
	my $instance = PgQuorum::Launcher::Scratch->take($folder);
	$instance->choose_postgres;
	$findings->add(server => 'PostgreSQL '
		  . PgQuorum::Member::version_of($instance->{bin})
		  . ", as the user $instance->{user}");

	my $copies = PgQuorum::Launcher::Copies->new($instance);
	my $has_keys = 1;
	my $copy = sub {
		my (@file) = @_;
		return $findings->attempt(sub { $copies->add(@file) }) // ($has_keys = '');
	};
	my $settings = do
	{
		# the flags that are listed already may have no value
		local $SIG{__WARN__} = sub { relay(@_) if !$findings->of('problem') };
		$settings_of->($options, $instance, $copy);
	};
	@$instance{qw(name port)} = ($options->{name}, $SINGLE_USER{port});
	$instance->make;
	return if is_interrupted();
	$settings->{'pg_quorum.etcd_data_dir'} = $takeover ? $instance->file('etcd') : '';
	$instance->configure(
		PgQuorum::Etcd::Settings::as_text($instance->basic_settings, %$settings, %SINGLE_USER), '');

	$instance->renew_folder($_) for qw(etcd etcd/member);
	my $bytes = sum0(map { lend_folder($takeover, $instance, $_) } $takeover ? qw(snap wal) : ());
	my $translate = PgQuorum::Launcher::Wording::translator($instance, $copies);
	my $reword = sub {
		$translate->($_[0] =~
			  s{\Q$instance->{folder}\E/etcd/member(?:/(wal))?}{$takeover->{ $1 // 'member' }}gr);
	};
	return ask_server(
		$instance, $reword, $instance->lend($options->{'data-dir'}, O_DIRECTORY) // '',
		$bytes,
		$takeover ? spare_bytes($takeover) : 0,
		$has_keys || 0);
}

sub make_temporary_folder
{
	my ($status, $output) = capture(undef, undef, qw(mktemp -d),
		File::Spec->rel2abs($ENV{TMPDIR} || '/tmp') . '/pg_quorum-check.XXXXXXXX');
	chomp($output);
	return $status == 0
	  ? $output
	  : fail("the check needs a temporary folder: $output", 'Set TMPDIR to a place for it.');
}

sub examine
{
	my ($options, $settings_of) = @_;
	$findings->add(directory => $options->{'data-dir'});
	$findings->attempt(
		sub { PgQuorum::Launcher::Instance->check_surroundings($options->{'data-dir'}) });
	my $takeover = $findings->attempt(sub { look_at_directory($options) });
	my $folder = $findings->attempt(\&make_temporary_folder) // return;
	$findings->attempt(sub { rehearse($options, $takeover, $folder, $settings_of); 1 })
	  or $findings->add(warning =>
		  "the check is incomplete.  Its temporary folder was \"$folder\"; TMPDIR chooses another place"
	  );
	$findings->attempt(
		sub { chdir('/') or fail("could not enter \"/\": $!"); remove_folder($folder) });
	$findings->add(warning => 'takeovers are tested only with etcd 3.4 to 3.7')
	  if grep { !/\A3\.[4-7]\./ } $findings->of('cluster_version');
	return;
}

# Ends the program.  $settings_of is that of Launcher.pm.
sub main
{
	my ($settings_of, @arguments) = @_;
	local @SIG{@SIGNALS} = (sub { exit 1 }) x @SIGNALS;
	# after a mistake in the command line, the other flags are unknown
	my $is_readable =
	  $findings->attempt(sub { PgQuorum::Etcd::Sources::from_arguments(@arguments); 1 });
	my $options = $is_readable && $findings->attempt_all(sub { read_options(@arguments) });
	my $child = PgQuorum::Child->start(
		sub {
			local @SIG{ @SIGNALS, 'PIPE' } = (sub { $is_signalled = 1 }) x (@SIGNALS + 1);
			POSIX::setsid() > 0 or fail("could not start a session: $!");
			examine($options, $settings_of) if $options;
			return 0 if is_interrupted();
			say_text($findings->report);
			return !$findings->of('problem');
		},
		output => \my $report);
	local @SIG{@SIGNALS} = (sub { $child->signal('TERM') }) x @SIGNALS;
	my $status = $child->finish;
	fail($child->error // 'the check was interrupted') if !$report;
	say_text($report);
	close_output();
	exit($status == 0 ? 0 : 1);
}

1;

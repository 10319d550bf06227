# Runner::Sandbox - the surroundings of a test: its folder, user, variables and namespaces.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Sandbox.pm

package Runner::Sandbox;

use strict;
use warnings;
use File::Basename 'dirname';
use Runner::Files qw(lines_of read_file succeeds);
use Runner::History qw(base_commit has_history);
use Runner::Needs qw(has_need need needs_of);

use constant UNSHARE => qw(unshare --net --ipc --mount --pid --fork --kill-child --mount-proc);

# The data of a test take less memory on average, in bytes.
use constant MEMORY => 1024**3;

sub available_memory
{
	my ($kilobytes) = read_file('/proc/meminfo') =~ /^MemAvailable:\s+(\d+)/m;
	my ($limit) = (eval { read_file('/sys/fs/cgroup/memory.max') } // '') =~ /(\d+)/;
	return $limit && $limit < $kilobytes * 1024 ? $limit : $kilobytes * 1024;
}

# That of a container is small, and runs no programs.
sub room_in_shm
{
	my @mounts =
	  eval { lines_of(qw(findmnt --noheadings --bytes --output), 'AVAIL,OPTIONS', '/dev/shm') };
	my ($bytes, $options) = split(' ', $mounts[-1] // '0 none');
	return $options =~ /noexec/ || !-w '/dev/shm' ? 0 : $bytes;
}

# Find out what this machine permits for so many tests at a time.
sub new
{
	my ($class, $workspace, $jobs) = @_;
	my $is_isolated = $> == 0 && succeeds(UNSHARE, qw(ip link set lo up));
	my $has_memory = !$ENV{PGQ_TAP_DISK} && available_memory() > $jobs * MEMORY;
	my $in_memory = $has_memory && ($is_isolated || room_in_shm() > $jobs * MEMORY);
	return bless { workspace => $workspace, is_isolated => $is_isolated, in_memory => $in_memory },
	  $class;
}

sub description
{
	my ($self) = @_;
	return sprintf(
		'%s namespaces, with their data %s',
		$self->{is_isolated} ? 'in' : 'without',
		$self->{in_memory} ? 'in memory' : 'on disk');
}

sub folder_of { my ($self, $test) = @_; return "$self->{workspace}{folder}/run/$test->{stem}" }

# Tests leave folders without permissions.
sub remove
{
	my ($path) = @_;
	succeeds(qw(chmod -R u+rwX), $path);
	lines_of(qw(rm -rf), $path);
	return;
}

# Put the logs of a failure aside.  A rare one does not come again when its test is repeated.
sub keep_logs
{
	my ($self, $test) = @_;
	for my $path ($self->folder_of($test), "$self->{workspace}{folder}/logs/$test->{stem}.log")
	{
		next if !-e $path;
		remove("$path.failed");
		rename($path, "$path.failed") or die "could not rename \"$path\": $!\n";
	}
	return;
}

sub copies_initdb
{
	my ($test, $env) = @_;
	return $test->{subject} && !$env->{PGQ_SOAK} && !has_need('real-initdb', $test);
}

# The private installation; see test/runner/prepare.
sub installation_of
{
	my ($self, $test, $env) = @_;
	return "$self->{workspace}{folder}/"
	  . (copies_initdb($test, $env) ? 'install-fast' : 'install');
}

sub variables
{
	my ($self, $test, %env) = @_;
	my $workspace = $self->{workspace};
	my $folder = $self->folder_of($test);
	my $root = has_need('hosts', $test) ? '' : $self->installation_of($test, \%env);
	my $bin = "$root$workspace->{bindir}";

	# Nothing may lead a test to the caller's servers or members.  The tests expect English and UTF-8.
	delete @env{ grep { /^(?:PG[A-Z]+$|PG_QUORUM_|XDG_|SUDO_|LC_|LANGUAGE$)/ } keys %env };

	# Programs that a test has not declared can be stale, or half built.
	my %is_declared = map { (need($_)->{variable} // '' => 1) } needs_of($test);
	$env{$_} = '/nonexistent'
	  for grep { !$is_declared{$_} } qw(PGQ_CLIENTS PGQ_ETCD_TOOLS PGQ_RELEASES);

	# For etcd's data, and for folders that need a short path.  Hosts do not share this one.
	$env{TMPDIR} = '/dev/shm' if $self->{in_memory} && !has_need('hosts', $test);

	# PostgreSQL 15 reads TESTDIR; later versions read TESTDATADIR and TESTLOGDIR.
	return (
		%env,
		LANG => 'C.UTF-8',
		HOME => $folder,
		USER => $workspace->{tester},
		LOGNAME => $workspace->{tester},
		PATH => "$workspace->{folder}/templates:$bin:$env{PATH}",
		BUILD_PG_CONFIG => $workspace->{pg_config},
		PG_CONFIG => "$bin/pg_config",
		PG_BIN => $bin,
		PG_REGRESS => $self->postgres_tests . '/regress/pg_regress',
		PG_TEST_PORT_DIR => ($self->{is_isolated} ? $folder : $workspace->{folder}) . '/ports',
		PGPORT => 65432,
		PGQ_INSTALLATION => $root,
		PGQ_LAST_RELEASE => has_need('releases', $test) ? '' : 1,
		PGQ_TEMPLATES => "$workspace->{folder}/templates",
		TESTDIR => $folder,
		TESTDATADIR => "$folder/tmp_check",
		TESTLOGDIR => "$folder/log");
}

sub postgres_tests { my ($self) = @_; return dirname(dirname($self->{workspace}{pgxs})) . '/test' }

# Pairs of a file or folder, and the place where the test sees it
sub mounts
{
	my ($self, $test, $env) = @_;
	my $workspace = $self->{workspace};
	my @mounts;

	# Debian's tools, which hosts use, know PostgreSQL only in its usual place.
	if (has_need('hosts', $test))
	{
		my $root = $self->installation_of($test, $env);
		push @mounts, map { ("$root$_", $_) } @$workspace{qw(bindir pkglibdir sharedir)};
	}
	if (has_need('last-release', $test) && copies_initdb($test, $env))
	{
		my @programs = glob("$workspace->{releases}/*/root$workspace->{bindir}/initdb");
		push @mounts, map { ("$workspace->{folder}/templates/initdb", $_) } @programs;
	}
	return @mounts;
}

# Make the folder anew.  Returns a function that tidies up, given the test's status.
sub prepare_folder
{
	my ($self, $test, $env) = @_;
	my $folder = $self->folder_of($test);
	my @as_tester = $self->{workspace}->as('tester');
	my $owner = "$self->{workspace}{tester}:";
	remove($folder);
	lines_of(@as_tester, qw(mkdir -p), "$folder/log");
	if ($self->{is_isolated} || !$self->{in_memory})
	{
		lines_of(@as_tester, 'mkdir', "$folder/tmp_check");
		return sub { succeeds(qw(chown -hR), $owner, $folder) if has_need('root', $test) };
	}

	my ($memory) = lines_of(@as_tester, qw(mktemp -d /dev/shm/pgq.XXXX));
	lines_of(@as_tester, qw(ln -s), $memory, "$folder/tmp_check");
	$env->{TMPDIR} = $memory;
	return sub {
		my ($status) = @_;
		succeeds(qw(chmod -R u+rwX), $memory);
		succeeds(qw(cp -a), $memory, "$folder/data") if $status;
		succeeds(qw(rm -rf), $memory, "$folder/tmp_check");
	};
}

# The arguments of Runner::Process that run a test.  The limit only ends one that hangs.
sub job
{
	my ($self, $test) = @_;
	my $workspace = $self->{workspace};
	my %env = (
		%{ $test->{settings} // {} },
		$workspace->environment, PGQ_SHORT => $test->{is_short} // '');
	my $limit = $env{PGQ_TAP_LIMIT} || ($env{PGQ_SOAK} ? 14400 : 1800);
	my $is_root = has_need('root', $test);

	if (has_need('checkout', $test))
	{
		$env{PGQ_BASE} = base_commit() if has_history();
		my @command = ($is_root ? () : $workspace->as('caller'), $test->{path});
		return (command => \@command, env => \%env, limit => 4 * $limit);
	}

	%env = $self->variables($test, %env);
	my $tree = "$workspace->{folder}/tree";
	my @options = ('--isolated', $self->{in_memory} ? '--memory' : (), $self->mounts($test, \%env));
	my @enter =
	  $self->{is_isolated} ? (UNSHARE, 'test/runner/enter', @options) : 'test/runner/enter';
	my @perl = ('perl', '-I' . $self->postgres_tests . '/perl', "-I$tree/t/lib");
	my @command = (
		qw(env -C), $tree, @enter, '--',
		$is_root ? () : $workspace->as('tester'),
		$test->{subject} ? @perl : (),
		$test->{path});
	my $tidy_up = $self->prepare_folder($test, \%env);
	return (command => \@command, env => \%env, limit => $limit, afterwards => $tidy_up);
}

1;

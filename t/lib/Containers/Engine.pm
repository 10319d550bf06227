# Containers::Engine - a Docker or Podman that belongs to one test, with the images of scripts/build-image.
#
#   Containers::Engine::start('present');
#   docker(qw(run --rm --entrypoint pg_quorum), image('present'), 'version');
#
# The images are "present", "release" for the last one, and a release's number.  The children of the
# test share its engine.  After start_podman(), docker() runs podman, which takes the same words.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Containers/Engine.pm

package Containers::Engine;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename 'dirname';
use File::Path 'remove_tree';
use IPC::Run;
use PostgreSQL::Test::Utils;
use Programs;
use Timeout 'wait_until';

our @EXPORT_OK = qw(docker image on_host try_docker);

# Only a command that hangs takes so many seconds.
use constant LIMIT => 420;

my $script = abs_path(dirname(__FILE__) . '/../../../scripts/lib/container-engine');
my ($engine, $folder, $tester, $program);

sub is_podman { return $program eq 'podman' }

sub image { my ($which) = @_; return "pg_quorum:$which" }

# The path of an image's compose.yaml, or of another file of compose, as the engine sees it
sub compose_file
{
	my ($which, $name) = @_;
	return "/engine/$which/" . ($name // 'compose.yaml');
}

# The folder with the files of a volume, as the test sees it
sub volume_folder { my ($volume) = @_; return "$folder/docker/volumes/$volume/_data" }

# The folder that the engine's machine knows as /srv/test, and in which its commands start
sub work_folder { return $folder }

# Run a program on the engine's machine.  Returns the status, the output and the errors.
sub on_host
{
	my (@words) = @_;
	my @command = ($script, $folder, 'timeout', LIMIT, @words);
	IPC::Run::run(\@command, '<', \undef, '>', \my $output, '2>', \my $errors);
	return ($? & 127 ? 128 + ($? & 127) : $? >> 8, $output, $errors);
}

sub try_docker { my (@arguments) = @_; return on_host($program, @arguments) }

# Returns the output without its last end of line.  Dies if the command fails.
sub docker
{
	my (@arguments) = @_;
	my ($status, $output, $errors) = try_docker(@arguments);
	croak "\"$program @arguments\" has ended with status $status: $output$errors" if $status != 0;
	chomp($output);
	return $output;
}

# Podman answers before the namespaces are ready, so this looks at their first process too.
sub answers
{
	return (on_host(qw(grep -q tini /proc/1/comm)))[0] == 0 && (try_docker('version'))[0] == 0;
}

sub start { my (@images) = @_; return start_engine('docker', @images) }
sub start_podman { my (@images) = @_; return start_engine('podman', @images) }

# Start "docker" or "podman", in place of the engine that runs.
sub start_engine
{
	my ($name, @images) = @_;
	stop() if $engine;
	$program = $name;
	$folder = abs_path($PostgreSQL::Test::Utils::tmp_check) . '/engine';
	mkdir($folder) or croak "could not make \"$folder\": $!";
	$tester = $$;
	local $ENV{PGQ_ENGINE} = $program;
	$engine = Programs::start($script, $folder);
	wait_until("the start of $program", sub { Programs::has_ended($engine) || answers() });
	croak "$program does not run: " . Programs::output($engine) if !answers();
	docker('load', '--input', "/engine/$_/image.tar") for @images;
	return;
}

sub stop
{
	Programs::stop($engine);
	append_to_file("$PostgreSQL::Test::Utils::log_path/$program.log", Programs::output($engine));
	remove_tree($folder);
	$engine = undef;
	return;
}

END
{
	local $? = $?;
	stop() if $engine && $$ == $tester;
}

1;

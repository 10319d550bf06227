# Containers::Engine - a Docker that belongs to one test, with the images of scripts/build-image.
#
#   Containers::Engine::start('present');
#   docker(qw(run --rm --entrypoint pg_quorum), image('present'), 'version');
#
# The images are "present" and "release".  The children of the test share its engine.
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

our @EXPORT_OK = qw(docker image try_docker);

# Only a command that hangs takes so many seconds.
use constant LIMIT => 420;

my $script = abs_path(dirname(__FILE__) . '/../../../scripts/lib/container-engine');
my ($engine, $folder, $tester);

sub image { my ($which) = @_; return "pg_quorum:$which" }

# The path of an image's compose.yaml, as the engine sees it
sub compose_file { my ($which) = @_; return "/engine/$which/compose.yaml" }

# The folder with the files of a volume, as the test sees it
sub volume_folder { my ($volume) = @_; return "$folder/docker/volumes/$volume/_data" }

# Returns the status, the output and the errors.
sub try_docker
{
	my (@arguments) = @_;
	my @command = ($script, $folder, 'timeout', LIMIT, 'docker', @arguments);
	IPC::Run::run(\@command, '<', \undef, '>', \my $output, '2>', \my $errors);
	return ($? & 127 ? 128 + ($? & 127) : $? >> 8, $output, $errors);
}

# Returns the output without its last end of line.  Dies if the command fails.
sub docker
{
	my (@arguments) = @_;
	my ($status, $output, $errors) = try_docker(@arguments);
	croak "\"docker @arguments\" has ended with status $status: $output$errors" if $status != 0;
	chomp($output);
	return $output;
}

sub answers { return (try_docker('version'))[0] == 0 }

sub start
{
	my (@images) = @_;
	$folder = abs_path($PostgreSQL::Test::Utils::tmp_check) . '/engine';
	mkdir($folder) or croak "could not make \"$folder\": $!";
	$tester = $$;
	$engine = Programs::start($script, $folder);
	wait_until('the start of Docker', sub { Programs::has_ended($engine) || answers() });
	croak 'Docker does not run: ' . Programs::output($engine) if !answers();
	docker('load', '--input', "/engine/$_/image.tar") for @images;
	return;
}

END
{
	local $? = $?;
	if ($engine && $$ == $tester)
	{
		Programs::stop($engine);
		append_to_file("$PostgreSQL::Test::Utils::log_path/docker.log", Programs::output($engine));
		remove_tree($folder);
	}
}

1;

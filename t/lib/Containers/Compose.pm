# Containers::Compose - the three members of compose.yaml, in the test's engine.
#
#   my $project = Containers::Compose->new('days')->up_and_wait;
#   $project->container('n1')->put('a', 'b');
#   $project->compose('kill', 'n1');
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Containers/Compose.pm

package Containers::Compose;

use strict;
use warnings;
use Carp;
use Containers::Container;
use Containers::Engine qw(docker image try_docker);
use File::Path 'make_path';
use List::Util 'all';
use PostgreSQL::Test::Utils;
use Timeout 'wait_until';

sub names { return qw(n1 n2 n3) }

#   image, file   whose image and whose compose.yaml: a name of Engine.pm; by default "present"
#   name          the name of another file of compose
#   logs          a folder for the output of the containers
sub new
{
	my ($class, $name, %option) = @_;
	my $logs = $option{logs} // "$PostgreSQL::Test::Utils::log_path/$name";
	make_path($logs);
	my $self = bless { name => $name, logs => $logs }, $class;
	return $self->change_to(%option);
}

# Take this image and this file for the next "up".  Compose builds no image whose name it finds.
sub change_to
{
	my ($self, %option) = @_;
	$self->{file} = Containers::Engine::compose_file($option{file} // 'present', $option{name});
	docker('tag', image($option{image} // 'present'), "$self->{name}-$_") for names();
	return $self;
}

sub container
{
	my ($self, $name) = @_;
	return Containers::Container->new("$self->{name}-$name-1");
}

sub containers
{
	my ($self) = @_;
	return map { $self->container($_) } names();
}

# The words after "docker" for a command of compose
sub words
{
	my ($self, @arguments) = @_;
	return ('compose', '--project-name', $self->{name}, '--file', $self->{file}, @arguments);
}

# The output of a container goes with it, so it is saved before each command.
sub save_logs
{
	my ($self) = @_;
	my @containers =
	  split(/\n/, docker($self->words(qw(ps --all --format), '{{.ID}} {{.Service}}')));
	for my $container (@containers)
	{
		my ($id, $name) = split(' ', $container);
		my (undef, @texts) = try_docker(qw(logs --timestamps), $id);
		my $path = "$self->{logs}/$name-$id.log";
		unlink($path);
		append_to_file($path, join('', sort map { split(/^/) } @texts));
	}
	return;
}

# Dies if the command fails.
sub compose
{
	my ($self, @arguments) = @_;
	$self->save_logs if $arguments[0] =~ /\A(?:up|down|rm)\z/;
	return docker($self->words(@arguments));
}

sub up { my ($self, @arguments) = @_; return $self->compose(qw(up --detach), @arguments) }

# Does each member take writes, and see three voters?
sub is_whole
{
	my ($self) = @_;
	my $voters = 'SELECT count(*) FROM quorum.members WHERE NOT is_learner';
	return all { ($_->sql($voters) // 0) == 3 && $_->put('probe', 'x') } $self->containers;
}

# As the manual starts it.  Dies unless the health checks pass, and the cluster becomes whole.
sub up_and_wait
{
	my ($self) = @_;
	my $is_whole = eval {
		$self->up('--wait');
		wait_until('three voters that serve', sub { $self->is_whole });
	};
	my $error = $@;
	return $self if $is_whole;
	$self->save_logs;
	croak "the cluster is not whole; see $self->{logs}. $error";
}

# The volumes that only this member has, by the project's file
sub own_volumes
{
	my ($self, $name) = @_;
	my @volumes = sort(split(' ', docker($self->words(qw(config --volumes)))));
	return grep { /\A\Q$name\E-/ } @volumes;
}

sub volume_folder
{
	my ($self, $volume) = @_;
	return Containers::Engine::volume_folder("$self->{name}_$volume");
}

# No container may have them.
sub remove_volumes
{
	my ($self, @volumes) = @_;
	return docker(qw(volume rm), map { "$self->{name}_$_" } @volumes);
}

sub remove { my ($self) = @_; return $self->compose(qw(down --volumes --timeout 0)) }

1;

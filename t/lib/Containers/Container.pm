# Containers::Container - a container of the test's engine, in which a member runs or may run.
#
# It is known by its name, so the object also stands for the containers that replace it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Containers/Container.pm

package Containers::Container;

use strict;
use warnings;
use Containers::Engine qw(docker try_docker);

sub new { my ($class, $name) = @_; return bless { name => $name }, $class }

# Start one in the background, with these words after "docker run".
sub start
{
	my ($class, $name, @words) = @_;
	docker(qw(run --detach --name), $name, @words);
	return $class->new($name);
}

sub remove { my ($self) = @_; return docker(qw(rm --force --volumes), $self->name) }
sub is_running { my ($self) = @_; return $self->fact('State.Running') eq 'true' }
sub name { my ($self) = @_; return $self->{name} }

# Run a line of the shell by "docker exec".  Returns the status, the output and the errors.
sub run
{
	my ($self, $line) = @_;
	return try_docker('exec', $self->name, 'sh', '-c', $line);
}

# Returns the output of such a line.  Dies if it fails.
sub must
{
	my ($self, $line) = @_;
	return docker('exec', $self->name, 'sh', '-c', $line);
}

# What psql prints for the superuser; undef after an error
sub sql
{
	my ($self, $sql) = @_;
	my @psql = (qw(pg_quorum psql -XqAt -v ON_ERROR_STOP=1 -c), $sql);
	my ($status, $output) = try_docker('exec', $self->name, @psql);
	chomp($output);
	return $status == 0 ? $output : undef;
}

sub answers { my ($self) = @_; return $self->sql('SELECT true') }
sub cluster { my ($self) = @_; return $self->sql('SELECT cluster_id FROM quorum.status') }

# The same for a call that needs a majority, and fails soon without one
sub attempt
{
	my ($self, $sql) = @_;
	return $self->sql("SET pg_quorum.request_timeout = '3s'; $sql");
}

sub put
{
	my ($self, $key, $value) = @_;
	return $self->attempt("SELECT quorum.put('$key', '$value')");
}

sub get { my ($self, $key) = @_; return $self->attempt("SELECT quorum.get('$key')") // '' }

# The text of the member's ca.crt, or undef
sub authority
{
	my ($self) = @_;
	my ($status, $output) = $self->run('cat "/etc/pg_quorum/$(hostname)/tls/ca.crt"');
	return $status == 0 ? $output : undef;
}

# A field of "docker inspect", such as State.ExitCode
sub fact
{
	my ($self, $field) = @_;
	return docker('inspect', '--format', "{{.$field}}", $self->name);
}

# This changes if the container ends, also if the engine starts it again.
sub life
{
	my ($self) = @_;
	return docker('inspect', '--format', '{{.State.Status}} since {{.State.StartedAt}}',
		$self->name);
}

# What it has printed since it last started
sub output
{
	my ($self) = @_;
	my $started = docker('inspect', '--format', '{{json .State.StartedAt}}', $self->name);
	my (undef, @texts) = try_docker('logs', '--since', $started =~ tr/"//dr, $self->name);
	return join('', @texts);
}

1;

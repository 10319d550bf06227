# Bench::Generator - a running load generator with one of the workloads of tools/watchers.c that
# go step by step.  It keeps its connections for as long as the object exists.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Generator.pm

package Bench::Generator;

use strict;
use warnings;
use IPC::Open3;

sub start
{
	my ($class, @command) = @_;
	my $pid = open3(my $input, my $output, undef, @command);
	return bless { pid => $pid, input => $input, output => $output }, $class;
}

# Any other line than the expected one is the generator's error.
sub next_line
{
	my ($self, $expected) = @_;
	my $line = readline($self->{output}) // "the generator has ended without a result\n";
	die $line if $line !~ $expected;
	return $line;
}

sub await_ready { my ($self) = @_; $self->next_line(qr/^ready$/); return }

sub go_on
{
	my ($self) = @_;

	# if the generator has failed, its output says why
	local $SIG{PIPE} = 'IGNORE';
	syswrite($self->{input}, "\n");
	return;
}

# Waits for the workload's end, and returns its numbers by their names.
sub result
{
	my ($self) = @_;
	my %result = split(' ', $self->next_line(qr/^began /));
	$self->next_line(qr/^operations /);
	return \%result;
}

sub DESTROY
{
	my ($self) = @_;
	local $?;
	kill('TERM', $self->{pid});
	waitpid($self->{pid}, 0);
	return;
}

1;

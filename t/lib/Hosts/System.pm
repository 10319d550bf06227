# Hosts::System - what the parts of the test bed need of the operating system.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/System.pm

package Hosts::System;

use strict;
use warnings;
use feature 'state';
use Carp;
use Exporter 'import';
use IO::File;
use POSIX ();

our @EXPORT_OK = qw(must read_file write_file);

use constant {
	PATH => '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
	CLONE_NEWNS => 0x00020000,
	CLONE_NEWNET => 0x40000000
};

# Run a command outside of the hosts, and return its output.  Dies if it fails.
sub must
{
	my (@command) = @_;
	my $pid = open(my $pipe, '-|') // croak "could not fork: $!";
	if ($pid == 0)
	{
		local $ENV{PATH} = PATH;
		POSIX::dup2(1, 2);
		exec(@command) or POSIX::_exit(127);
	}
	my $output = do { local $/ = undef; <$pipe> }
	  // '';
	close($pipe) or croak "\"@command\" failed: $output";
	return $output;
}

# The contents of a file, or undef.
sub read_file
{
	my ($path) = @_;
	my $contents;
	if (open(my $file, '<', $path))
	{
		$contents = do { local $/ = undef; <$file> }
		  // '';
		close($file);
	}
	return $contents;
}

sub write_file
{
	my ($path, $contents, $mode) = @_;
	open(my $file, $mode // '>', $path) or croak "could not open \"$path\": $!";
	print $file $contents;
	close($file) or croak "could not write \"$path\": $!";
	return;
}

sub processes
{
	return map { m{(\d+)$} } glob('/proc/[0-9]*');
}

# The state and the parent of a process; nothing if it has ended.
sub state_and_parent
{
	my ($pid) = @_;
	return (read_file("/proc/$pid/stat") // '') =~ /.*\) (\S) (\d+)/s;
}

sub system_call
{
	my ($name, @arguments) = @_;
	state %number;
	$number{$name} //= must($^X, '-e', "require 'syscall.ph'; print SYS_$name()");
	syscall($number{$name} + 0, @arguments) == 0 or croak "$name failed: $!";
	return;
}

# Give this process, and all that it starts, an empty network and its own mounts.
sub leave_machine
{
	system_call('unshare', CLONE_NEWNS | CLONE_NEWNET);
	must(qw(mount --make-rprivate /));
	return;
}

# Call a function in the network of another process, and return its one result.
sub in_network_of
{
	my ($pid, $function) = @_;
	my ($own, $other) =
	  map { IO::File->new("/proc/$_/ns/net") // croak "could not open a namespace: $!" } 'self',
	  $pid;
	my $result;
	system_call('setns', fileno($other), CLONE_NEWNET);
	my $done = eval { $result = $function->(); 1 };
	my $error = $@;
	system_call('setns', fileno($own), CLONE_NEWNET);
	croak $error unless $done;
	return $result;
}

1;

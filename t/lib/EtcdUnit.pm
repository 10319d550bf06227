# EtcdUnit - "pg_quorum etcd" under a real systemd, in the units that were written for etcd.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdUnit.pm

package EtcdUnit;

use strict;
use warnings;
use Carp;
use Hosts::Init;
use Hosts::Member;
use Hosts::System 'read_file';
use List::Util 'first';
use Test::More;
use Timeout 'wait_until';

# Debian's own file; of the two others, what concerns the supervision
my %UNIT = (
	debian => read_file('/lib/systemd/system/etcd.service'),
	upstream => "[Service]\nType=notify\nUser=etcd\nRestart=always\nRestartSec=10s\n",
	kubespray =>
	  "[Service]\nType=notify\nUser=root\nNotifyAccess=all\nRestart=always\nRestartSec=10s\n");

sub new
{
	my ($class, $host) = @_;
	plan(skip_all => "Debian's etcd is not installed") if !$UNIT{debian};
	return bless {
		host => $host,
		cgroup => Hosts::Init::start($host),
		program => $host->must('command -v pg_quorum')
	}, $class;
}

# Install one of the units, with variables for the member and further lines.  Its log begins anew.
sub install
{
	my ($self, $name, $env, @lines) = @_;
	my %env = (PG_QUORUM_BIN => Hosts::Member::bin(), ETCD_NAME => 'default', %$env);
	$self->{log} = '/var/log/etcd-' . ++$self->{installs} . '.log';
	$self->{host}->write_file(
		'/etc/systemd/system/etcd.service',
		join("\n",
			$UNIT{$name},
			'[Service]',
			'ExecStart=',
			"ExecStart=$self->{program} etcd",
			"StandardOutput=append:$self->{log}",
			(map { "Environment=$_=$env{$_}" } sort keys %env),
			@lines,
			''));
	$self->{host}->must('systemctl daemon-reload && systemctl reset-failed');
	return;
}

sub control { my ($self, @words) = @_; return $self->{host}->must([ 'systemctl', @words, 'etcd' ]) }
sub output { my ($self) = @_; return $self->{host}->read_file($self->{log}) // '' }

# Such as "active success"
sub state_and_result
{
	my ($self) = @_;
	my %value = $self->control('show', '--property=ActiveState,Result') =~ /^(\w+)=(.*)/mg;
	return "@value{qw(ActiveState Result)}";
}

# The processes in the unit, the oldest first: pid, parent, state, title
sub processes
{
	my ($self) = @_;
	my @processes;
	for my $pid (
		sort { $a <=> $b }
		split(' ', read_file("$self->{cgroup}/system.slice/etcd.service/cgroup.procs") // ''))
	{
		my ($state, $parent) = Hosts::System::state_and_parent($pid);
		my $title = (read_file("/proc/$pid/cmdline") // next) =~ tr/\0/ /r;
		next if !$pid || !$parent;
		$title = 'launcher' if $parent == $self->{host}{init} && $title =~ /pg_quorum etcd/;
		$title = 'postmaster' if $title =~ m{\A\S+/postgres -D};
		push(@processes,
			{ pid => $pid, parent => $parent, state => $state, title => $title =~ s/\n.*| +\z//sr }
		);
	}
	return @processes;
}

sub find
{
	my ($self, $title) = @_;
	return first { $_->{title} =~ $title } $self->processes;
}

sub pid_of
{
	my ($self, $title) = @_;
	return (wait_until("the process \"$title\"", sub { $self->find($title) })
		  // croak "there is no process \"$title\"")->{pid};
}

# The output of Debian's etcdctl, for a command that can be repeated
sub etcdctl
{
	my ($self, @arguments) = @_;
	my ($status, $output, $errors);
	wait_until(
		"etcdctl @arguments",
		sub {
			($status, $output, $errors) =
			  $self->{host}->run([ qw(etcdctl --command-timeout=60s), @arguments ]);
			$status == 0;
		}) or croak "etcdctl @arguments: $errors";
	return $output;
}

1;

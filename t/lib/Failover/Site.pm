# Failover::Site - three Debian machines for Patroni, the shell and the Ansible of their operator.
#
# A host with "has_lost_member" has no data of the cluster, which the operator knows.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Site.pm

package Failover::Site;

use strict;
use warnings;
use Failover::Page;
use Failover::Witness;
use File::Basename 'dirname';
use Hosts;
use Hosts::Debian;
use List::Util 'sum0';
use POSIX 'strftime';
use Timeout 'happens_within';

use constant PACKAGES => '/run/bed/packages';

# Patroni demotes within loop_wait and retry_timeout, and its key expires after this TTL.
use constant TTL => 30;

use constant PATIENCE => 6 * TTL;

my $example = dirname(__FILE__) . '/../../../examples/ansible';

#   logs      the folder for the hosts' logs
#   patroni   the folder of its programs, if they are not Debian's
#   service   what systemctl does to postgresql.service
sub new
{
	my ($class, %args) = @_;
	my $self = bless { %args, bed => Hosts->new(logs => $args{logs}, volatile_disks => 1) }, $class;
	mkdir(PACKAGES);
	Hosts::Debian::provide_packages(PACKAGES);
	$self->prepare($self->{bed}->add("n$_", class => 'Hosts::Debian')) for 1 .. 3;
	$self->{witness} = Failover::Witness->new($self->hosts);
	return $self;
}

sub bed { my ($self) = @_; return $self->{bed} }
sub hosts { my ($self) = @_; return $self->{bed}->hosts }
sub witness { my ($self) = @_; return $self->{witness} }

sub others
{
	my ($self, $host) = @_;
	return grep { $_ != $host } $self->hosts;
}

sub note
{
	my (undef, $line, @details) = @_;
	print strftime('%T', gmtime), " $line\n",
	  map { "           $_\n" } map { split(/\n/) } @details;
	return;
}

# End the round, because an oracle objects.
sub wrong
{
	my (undef, $oracle, $text) = @_;
	die "WRONG ($oracle): $text\n";
}

# What an empty machine has before the operator comes.  There is no journal for Patroni's log.
sub prepare
{
	my ($self, $host) = @_;
	Hosts::System::must('cp', glob(PACKAGES . '/*'), $host->path('/root'));
	$host->must([ qw(ln -sf), glob("$self->{patroni}/patroni{,ctl}"), '/usr/bin' ])
	  if $self->{patroni};
	$host->must(<<"SHELL");
mkdir /etc/systemd/system/patroni.service.d
printf '[Service]\\nStandardOutput=append:/var/log/patroni.log\\n' >/etc/systemd/system/patroni.service.d/log.conf
systemctl $self->{service} --now postgresql.service
SHELL
	return;
}

sub reinstall
{
	my ($self, $host) = @_;
	$self->note($host->name . ' is reinstalled');
	$host->reinstall;
	$self->prepare($host);
	return;
}

# Run a line in root's shell.  Returns its status and its output.
sub attempt
{
	my ($self, $host, $line, %args) = @_;
	my %env = Failover::Page::variables($host);
	my ($status, $output, $errors) = $host->run("cd; $line", %args, env => \%env);
	$self->note($host->name . "# $line    (status $status)", $args{quiet} ? () : $output, $errors);
	return ($status, $output);
}

# The same for a line that must succeed.  Returns its output.
sub type
{
	my ($self, $host, $line, %args) = @_;
	my ($status, $output) = $self->attempt($host, $line, %args);
	$self->wrong('command', $host->name . ": $line") if $status != 0;
	return $output;
}

# The result of SQL on the member of a host, or undef
sub ask_member
{
	my (undef, $host, $query) = @_;
	my ($status, $output) = $host->run([ qw(pg_quorum psql -XAtc), $query ]);
	return $status == 0 ? $output : undef;
}

# Run the playbook with these further variables, and return its status and its output.  In place of
# ssh, Ansible gets a script that enters the host.  That begins a session too, and so gets its own
# share of the processors.
sub attempt_playbook
{
	my ($self, @further) = @_;
	my $inventory = Hosts::System::read_file("$example/inventory.ini");
	for my $host ($self->hosts)
	{
		my ($name, $address) = ($host->name, $host->address);
		my $ssh = "/run/bed/ssh-$name";
		Hosts::System::write_file($ssh,
			"#!/bin/bash\nexec setsid --wait @{[ $host->command([qw(sh -c)]) ]} \"\${!#}\"\n");
		chmod(oct(755), $ssh);
		$inventory =~ s/^$name .*/$name ansible_host=$address ansible_ssh_executable=$ssh/m;
	}
	Hosts::System::write_file('/run/bed/inventory.ini', $inventory);
	Hosts::System::write_file('/run/bed/.ansible.cfg',
		"[defaults]\ninternal_poll_interval = 0.05\n");
	my @variables = (
		'package_folder=' . PACKAGES,
		'postgres_version=' . Hosts::Debian::version(),
		'ansible_python_interpreter=/usr/bin/python3',
		'ansible_user=root',
		@further,
		map { "${_}_password=change-me" } qw(superuser replication restapi));
	my @environment =
	  qw(HOME=/run/bed LANG=C.UTF-8 ANSIBLE_PIPELINING=1 ANSIBLE_SSH_TRANSFER_METHOD=piped);
	my @ansible =
	  (qw(ansible-playbook -i /run/bed/inventory.ini -e), "@variables", "$example/playbook.yml");
	my $job = Hosts::Job->new([ 'env', @environment, @ansible ], stdin => '', merge => 1);
	my $status = $job->finish(900);
	$self->note("the playbook    (status $status)",
		grep { !/^(?:ok|skipping|$)/ } split(/\n/, $job->output));
	return ($status, $job->output);
}

# The same for a run that must succeed.  Returns the number of its changes.
sub run_playbook
{
	my ($self) = @_;
	my ($status, $output) = $self->attempt_playbook;
	$self->wrong('command', 'the playbook has failed') if $status != 0;
	return sum0($output =~ /\bchanged=(\d+)/g);
}

# Switch a machine on, or reboot it.  Its member must start with it.
sub boot
{
	my ($self, $host) = @_;
	$self->note($host->name . ($host->is_on ? ' reboots' : ' gets power'));
	$host->is_on ? $host->reboot : $host->power_on;
	return if $host->{has_lost_member};
	return if happens_within(60, sub { $self->ask_member($host, 'SELECT 1') }, first_pause => 1);
	return $self->wrong('boot', 'the member of ' . $host->name . ' has not started');
}

sub cut_power
{
	my ($self, $host) = @_;
	return if !$host->is_on;
	$self->note($host->name . ' loses its power');
	$host->power_cut;
	return;
}

# The reign of the next commit
sub await_primary
{
	my ($self, $oracle) = @_;
	return $self->witness->next_commit(PATIENCE)
	  // $self->wrong($oracle // 'primary', 'no server takes writes');
}

# The replicas that do not stream from the primary
sub stragglers
{
	my ($self) = @_;
	my $primary = $self->await_primary->{host};
	my $query = "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'";
	my $names = $primary->try_sql($query, on => 'host=/run/postgresql port=5432') // '';
	return grep { index($names, $_->name) < 0 } $self->others($primary);
}

# Wait for a primary with two replicas, and return its reign.  A replica that pg_rewind cannot bring
# back is PostgreSQL's affair, and is copied anew.
sub await_replicas
{
	my ($self) = @_;
	for my $attempt (1, 2)
	{
		return $self->await_primary
		  if happens_within(PATIENCE / 2, sub { !$self->stragglers }, first_pause => 2);
		$self->attempt($_, 'patronictl -c /etc/patroni/config.yml reinit demo $NAME --force')
		  for $self->stragglers;
	}
	return $self->wrong('primary', 'the replicas do not follow');
}

# Wait until "doctor" has at most advice on all machines.
sub await_members
{
	my ($self) = @_;
	for my $host ($self->hosts)
	{
		next
		  if happens_within(60, sub { ($host->run('pg_quorum doctor'))[0] == 0 }, first_pause => 2);
		$self->type($host, 'pg_quorum doctor');
	}
	return;
}

# As if the machines had run for a minute.  Neither a shell nor Ansible syncs its files.
sub sync
{
	my ($self) = @_;
	$_->must('sync -f /srv') for grep { $_->is_on } $self->hosts;
	return;
}

1;

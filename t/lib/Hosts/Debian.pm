# Hosts::Debian - a host that boots with systemd, and has /usr and the packages for itself.
#
#   my $host = $bed->add('n1', class => 'Hosts::Debian');
#   Hosts::Debian::provide_packages($host->path('/root'));
#   $host->must('dpkg -i /root/*.deb');
#   $host->reboot;
#
# Only systemd starts its servers, and its PATH is Debian's.  apt has no archive, so what a package
# needs must be installed on this machine.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Debian.pm

package Hosts::Debian;

use strict;
use warnings;
use parent 'Hosts::Host';
use Carp;
use Cwd 'abs_path';
use File::Basename 'dirname';
use Hosts::Init;
use Timeout 'wait_until';

my $here = dirname(abs_path(__FILE__));

# The major version of PostgreSQL; undef if its programs are not Debian's
sub version { return (Hosts::Member::bin() =~ m{\A/usr/lib/postgresql/(\d+)/})[0] }

# Skip all tests unless such hosts can be made.
sub require_support
{
	my $obstacle = Hosts::obstacle();
	$obstacle //= "the programs are not Debian's" if !version();
	$obstacle //= "there is no $_"
	  for grep { !-e } '/usr/bin/dpkg-repack',
	  map { "/lib/systemd/system/$_.service" } qw(patroni etcd);
	Test::More::plan(skip_all => $obstacle) if $obstacle;
	Hosts::Init::control_group();
	return;
}

# Put our two packages into a folder, with the command of this tree or of another.  They have the
# present extension, or that of the installation $postgres.
sub provide_packages
{
	my ($folder, $source, $postgres) = @_;
	my ($cli) = Hosts::Member::folders();
	local $ENV{PGQ_PACKAGE_DIR} = $source ? '' : $ENV{PGQ_PACKAGE_DIR} // '';
	my @root = $postgres ? $postgres =~ s{/usr/lib/postgresql/\d+\z}{}r : ();
	Hosts::System::must('bash', "$here/packages", $folder, version(), $source // dirname($cli),
		@root);
	return;
}

sub init_command
{
	my ($self) = @_;
	my $cgroup = Hosts::Init::control_group() . "/$$-$self->{bed}{boots}";
	mkdir($cgroup) or croak "could not make \"$cgroup\": $!";
	my $postgres = 'postgresql/' . version();
	return ('bash', "$here/debian", $cgroup,
		glob("/usr/lib/$postgres/{bin,lib} /usr/share/$postgres"));
}

sub command
{
	my ($self, $command, %args) = @_;
	my %env =
	  (PATH => Hosts::System::PATH, DEBIAN_FRONTEND => 'noninteractive', %{ $args{env} // {} });
	return $self->SUPER::command($command, %args, env => \%env);
}

# A psql that Psql.pm keeps would need the /tmp of this machine.
sub psql
{
	my ($self, $sql, %args) = @_;
	return $self->run(
		$self->psql_command(options => [qw(-v ON_ERROR_STOP=1)], %args, stdin => $sql));
}

# Returns when systemd has started all that is enabled.  The line "first" is run before systemd.
sub power_on
{
	my ($self, %args) = @_;
	$self->SUPER::power_on(member => 0);
	$self->must($args{first}) if $args{first};
	my $machine = $self->{machine};
	$machine->send_line('the network is ready');
	wait_until('systemd', sub { !$machine->is_running || -e $self->path('/run/systemd/private') });
	croak "$self->{name} has not booted: " . $machine->output if !$machine->is_running;
	$self->run([qw(systemctl is-system-running --wait)]);
	return;
}

sub reboot
{
	my ($self) = @_;
	$self->must('systemctl start shutdown.target');
	$self->switch_off;
	$self->power_on;
	return;
}

# Boot with an empty disk.
sub reinstall
{
	my ($self) = @_;
	$self->power_cut if $self->is_on;
	$self->format_disk;
	$self->power_on;
	return;
}

1;

# Operator::Volumes::Systemd - a site of Debian machines with systemd, our packages and one volume each.
#
# Site.pm describes the methods.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Systemd.pm

package Operator::Volumes::Systemd;

use strict;
use warnings;
use parent 'Operator::Volumes::Site';
use Carp;
use Hosts;
use Hosts::Debian;
use Operator::Terminal;
use Operator::Volumes::Disk;
use Operator::World;
use Timeout 'happens_within';

use constant PACKAGES => '/run/bed/packages';

# A volume here has the member's default folder.
use constant HOME => '/var/lib/pg_quorum';

# Pairs of a mount point, and the path of the member's folder below it
my @PLACES = ([ HOME, 'NAME' ], [ '/srv/volume', 'member' ], [ '/srv/volume', '' ]);

sub new
{
	my ($class, %args) = @_;
	my $dice = $args{dice};
	my $self =
	  bless { logs => $args{logs}, bed => Hosts->new(logs => $args{logs}, volatile_disks => 1) },
	  $class;
	@$self{qw(point folder)} = @{ $dice->one_of(@PLACES) };
	$self->{in_fstab} = $dice->chance(0.5);

	mkdir(PACKAGES);
	Hosts::Debian::provide_packages(PACKAGES);
	for my $name ($self->names)
	{
		my $host = $self->{bed}->add($name, class => 'Hosts::Debian');
		$self->{disks}{$name} =
		  Operator::Volumes::Disk->new(host => $host, %$self{qw(point in_fstab)});
		$self->install($name);
	}

	$self->{asks_others} = $dice->chance(0.5);

	$self->host($_)->must($self->making_line($_), stdin => $_ eq 'n1' ? '' : $self->token)
	  for $self->names;
	return $self;
}

sub install
{
	my ($self, $name) = @_;
	my $host = $self->host($name);
	Hosts::System::must('cp', glob(PACKAGES . '/*'), $host->path('/root'));
	$host->must('dpkg -i /root/*.deb && sync -f /srv');
	return;
}

sub in_words
{
	my ($self) = @_;
	return join(', ',
		"volume at $self->{point}",
		$self->{in_fstab} ? 'in fstab' : (),
		$self->asks_others ? 'with --others' : ());
}

sub host { my ($self, $name) = @_; return $self->{bed}->host($name) }
sub disk { my ($self, $name) = @_; return $self->{disks}{$name} }
sub address { my ($self, $name) = @_; return $self->host($name)->address }
sub run { my ($self, $name, $line) = @_; return $self->host($name)->run($line) }
sub outlasts_upgrade { return 1 }
sub asks_others { my ($self) = @_; return $self->{asks_others} }
sub volumes { return 'data' }

sub authority
{
	my ($self, $name) = @_;
	my ($status, $text) = $self->run($name, "cat /etc/pg_quorum/$name/tls/ca.crt");
	return $status == 0 ? $text : undef;
}

# The same as "pg_quorum psql", in a fraction of its processor time
sub sql
{
	my ($self, $name, $sql) = @_;
	my ($status, $output) = $self->host($name)->run(
		[
			qw(setpriv --reuid=pg_quorum --regid=pg_quorum --clear-groups),
			Hosts::Member::bin() . '/psql',
			qw(-XqAtw -v ON_ERROR_STOP=1 -p 5440 -U postgres -h),
			$self->data_folder($name)
		],
		stdin => $sql);
	return $status == 0 ? $output : undef;
}

# ---- Commands

# What --data names
sub folder
{
	my ($self, $name) = @_;
	my $below = $self->{folder} =~ s/NAME/$name/r;
	return join('/', $self->disk($name)->point, $below || ());
}

sub data_folder
{
	my ($self, $name) = @_;
	return $self->folder($name) . '/data';
}

sub options_for
{
	my ($self, $name) = @_;
	return join(' ',
		"--name $name --address " . $self->address($name),
		$self->disk($name)->point eq HOME ? () : '--data ' . $self->folder($name));
}

sub making_line
{
	my ($self, $name) = @_;
	my $options = '--if-needed ' . $self->options_for($name);
	my ($first, @others) = map { $self->address($_) } $self->names;
	return "pg_quorum join $options $first" if $name ne 'n1';
	return "pg_quorum create $options"
	  . ($self->asks_others ? ' --others ' . join(',', @others) : '');
}

# From the first machine; empty if that has none to give
sub token
{
	my ($self) = @_;
	return '' if !$self->host('n1')->is_on;
	return Operator::World::token_in(($self->run('n1', 'pg_quorum token'))[1]) // '';
}

sub join_by_hand
{
	my ($self, $name, $other, $token) = @_;
	my $line = 'pg_quorum join ' . $self->options_for($name) . ' ' . $self->address($other);
	return ($line, $self->host($name)->run($line, stdin => $token));
}

# As Puppet does, it goes on after a line that has failed.
sub start_automation
{
	my ($self, $dice, @names) = @_;
	my $token = (grep { $_ ne 'n1' } @names) ? $self->token : '';
	for my $name (@names)
	{
		my @further =
		  grep { $dice->chance(0.5) } map { "pg_quorum $_ --if-needed" } qw(start restart);
		my $line = join('; ', $dice->shuffled($self->making_line($name), @further));
		my $job = $self->host($name)
		  ->start($line, stdin => '', merge => 1, env => { PG_QUORUM_TOKEN => $token });
		push(@{ $self->{calls} }, { name => $name, line => $line, job => $job });
	}
	return;
}

sub finish_automation
{
	my ($self) = @_;
	my @calls = splice(@{ $self->{calls} });
	for my $call (@calls)
	{
		my $job = delete $call->{job};
		happens_within(Operator::Terminal::LIMIT, sub { !$job->is_running })
		  or die "WRONG (ends): \"$call->{line}\" hangs on $call->{name}\n";
		$call->{status} = $job->status;
		$call->{output} = $job->output;
	}
	return @calls;
}

sub upgrade
{
	my ($self, @names) = @_;
	my $package = '/run/bed/postgresql.deb';
	if (!-e $package)
	{
		my $host = $self->host($names[0]);
		$host->must('cd /tmp && dpkg-repack -d-Znone postgresql-' . Hosts::Debian::version());
		Hosts::System::must('mv', glob($host->path('/tmp/postgresql-*.deb')), $package);
	}
	my @hosts = map { $self->host($_) } @names;
	Hosts::System::must('cp', $package, $_->path('/tmp')) for @hosts;
	my $line = 'dpkg -i /tmp/postgresql.deb && sync -f /srv';
	for my $job (map { $_->start($line, stdin => '', merge => 1) } @hosts)
	{
		croak 'the upgrade has failed: ' . $job->output if $job->finish != 0;
	}
	return;
}

# ---- Power

sub power_cut { my ($self, $name) = @_; return $self->host($name)->power_cut }

# A start by the automation can cancel the target, and the power then fails under a running server.
sub shut_down
{
	my ($self, $name) = @_;
	$self->run($name, 'systemctl start shutdown.target; sync -f /srv');
	return $self->power_cut($name);
}

sub boot
{
	my ($self, $name) = @_;
	my $lines = join("\n", $self->disk($name)->take_chores, $self->take_move($name));
	$self->host($name)->power_on(first => $lines);
	$self->install($name) if delete $self->{is_bare}{$name};
	return;
}

sub reinstall
{
	my ($self, $name) = @_;
	$self->disk($name)->remove_system;
	$self->{is_bare}{$name} = 1;
	return;
}

# ---- Volumes

sub back_up { my ($self, $name) = @_; return $self->disk($name)->back_up }
sub detach { my ($self, $name) = @_; return $self->disk($name)->detach }
sub empty { my ($self, $name) = @_; return $self->disk($name)->empty }

# The backup may be from before a move.
sub bring_back
{
	my ($self, $name) = @_;
	$self->{has_moved}{$name} = 1 if $self->disk($name)->point ne $self->{point};
	return $self->disk($name)->bring_back;
}

sub move
{
	my ($self, $name) = @_;
	$self->{has_moved}{$name} = 1;
	return $self->disk($name)->move;
}

sub attach
{
	my ($self, $name) = @_;
	my $host = $self->host($name);
	$self->disk($name)->attach;
	$host->must($_) for $host->is_on ? $self->take_move($name) : ();
	return;
}

# The lines that tell a member where its volume is mounted now, if it has to be told
sub take_move
{
	my ($self, $name) = @_;
	return if !$self->disk($name)->is_attached || !delete $self->{has_moved}{$name};
	my $folder = $self->folder($name);
	return "ln -sfn $folder /etc/pg_quorum/$name && sync -f /srv";
}

# The logs in the data folders would end with the hosts.
sub finish
{
	my ($self) = @_;
	for my $name (grep { $self->host($_)->is_on } $self->names)
	{
		my $log = $self->host($name)->read_file($self->data_folder($name) . '/server.log') // next;
		Hosts::System::write_file("$self->{logs}/$name.log", $log);
	}
	return;
}

1;

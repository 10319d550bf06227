# Operator::Volumes::Compose - the site whose machines are the containers of compose.yaml.
#
# The automation is "docker compose up".  The shared volume with the token counts as one of n1's.  A
# volume loses and gets its files in place, since other containers may have it mounted.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Compose.pm

package Operator::Volumes::Compose;

use strict;
use warnings;
use parent 'Operator::Volumes::Site';
use Containers::Compose;
use Containers::Engine 'docker';
use File::Path qw(make_path remove_tree);
use Hosts::System 'must';
use Timeout 'happens_within';

# A container gets so many seconds to start its server, or to say why not.
use constant START_SECONDS => 60;

# Whose image and compose.yaml are tested
sub subject { return $ENV{PGQ_OPERATOR_RELEASE} ? 'release' : 'present' }

sub new
{
	my ($class, %args) = @_;
	my %option = (image => subject(), file => subject(), logs => $args{logs});
	my $self = bless {
		project => Containers::Compose->new("round$$", %option),
		dice => $args{dice},
		calls => []
	}, $class;
	$self->{project}->up_and_wait;
	return $self;
}

sub in_words { return 'the containers of compose.yaml, with the image "' . subject() . '"' }
sub asks_others { return subject() eq 'present' }
sub address { my (undef, $name) = @_; return $name }
sub container { my ($self, $name) = @_; return $self->{project}->container($name) }
sub run { my ($self, $name, $line) = @_; return $self->container($name)->run($line) }
sub sql { my ($self, $name, $sql) = @_; return $self->container($name)->sql($sql) }
sub authority { my ($self, $name) = @_; return $self->container($name)->authority }

sub join_by_hand
{
	my ($self, $name, $other, $token) = @_;
	my $line = "pg_quorum join --name $name --address $name $other";
	return ($line, $self->run($name, "PG_QUORUM_TOKEN=$token $line"));
}

# ---------------------------------------------------------------------------
# The containers

sub has_decided
{
	my ($container) = @_;
	return 1 if $container->answers;
	return 1 if $container->fact('RestartCount') > 0;
	return $container->output =~ /WARNING: /;
}

# A container that is about to found a cluster must have time for that, or the oracles would miss it.
sub await_start
{
	my ($self, $name) = @_;
	happens_within(START_SECONDS, sub { has_decided($self->container($name)) }, first_pause => 0.5);
	return;
}

# Compose returns when the containers run, so the next step meets members that are starting.
sub start_automation
{
	my ($self, $dice, @names) = @_;
	my @options = $dice->chance(0.5) ? '--force-recreate' : ();
	$self->{project}->up(@options, @names);
	my $line = join(' ', 'docker compose up --detach', @options);
	$self->{calls} = [ map { { name => $_, line => $line, status => 0, output => '' } } @names ];
	return;
}

sub finish_automation
{
	my ($self) = @_;
	my @calls = splice(@{ $self->{calls} });
	$self->await_start($_) for grep { !$self->{is_off}{$_} } map { $_->{name} } @calls;
	return @calls;
}

sub shut_down
{
	my ($self, $name) = @_;
	$self->{project}->compose('stop', $name);
	$self->{is_off}{$name} = 1;
	return;
}

# Unlike "kill", this also ends a container that waits for its restart.
sub power_cut
{
	my ($self, $name) = @_;
	docker(qw(stop --signal KILL), $self->container($name)->name);
	$self->{is_off}{$name} = 1;
	return;
}

# Only a new container fills an empty volume with what the image has in its place.
sub boot
{
	my ($self, $name) = @_;
	$self->{project}->up($self->{dice}->chance(0.5) ? '--force-recreate' : (), $name);
	delete $self->{is_off}{$name};
	return $self->await_start($name);
}

sub finish { my ($self) = @_; return $self->{project}->remove }

# ---------------------------------------------------------------------------
# The volumes

sub volumes
{
	my ($self, $name) = @_;
	return ($self->{project}->own_volumes($name), $name eq 'n1' ? 'token' : ());
}

sub is_needed { my (undef, $volume) = @_; return $volume ne 'token' }

# Move all that is in a folder to another, which also gets its owner and mode.
sub move_contents
{
	my ($from, $to) = @_;
	must('chown', "--reference=$from", $to);
	must('chmod', "--reference=$from", $to);
	must('find', $from, qw(-mindepth 1 -maxdepth 1 -exec mv -t), $to, '{}', '+');
	return;
}

# A folder beside the volume's own, and so on its file system
sub beside
{
	my ($self, $volume, $purpose) = @_;
	return $self->{project}->volume_folder($volume) . ".$purpose";
}

sub empty
{
	my ($self, undef, $volume) = @_;
	my $folder = $self->{project}->volume_folder($volume);
	must('find', $folder, qw(-mindepth 1 -delete));
	must(qw(chown root:), $folder);
	return;
}

sub back_up
{
	my ($self, $name) = @_;
	my $container = $self->container($name)->name;
	docker('pause', $container);
	for my $volume ($self->volumes($name))
	{
		my $backup = $self->beside($volume, 'backup');
		remove_tree($backup);
		must(qw(cp -a), $self->{project}->volume_folder($volume), $backup);
	}
	docker('unpause', $container);
	return;
}

sub bring_back
{
	my ($self, $name, $volume) = @_;
	$self->empty($name, $volume);
	must(qw(cp -aT), $self->beside($volume, 'backup'), $self->{project}->volume_folder($volume));
	return;
}

# The files must stay the same ones, since a member quarantines a copy of its data.
sub detach
{
	my ($self, $name, $volume) = @_;
	make_path($self->beside($volume, 'away'));
	move_contents($self->{project}->volume_folder($volume), $self->beside($volume, 'away'));
	return $self->empty($name, $volume);
}

# A container sees a new mount only after its next start.
sub attach
{
	my ($self, $name, $volume) = @_;
	my $was_on = !$self->{is_off}{$name};
	$self->shut_down($name) if $was_on;
	$self->empty($name, $volume);
	move_contents($self->beside($volume, 'away'), $self->{project}->volume_folder($volume));
	$self->boot($name) if $was_on;
	return;
}

1;

# SlowWorld::Round - carries out a plan on a new cluster, and asks the oracle.
#
# The faults that pass come one after the other.  Then the world that lasts begins,
# in which a majority works, and the promises of progress must hold.  At last all is
# mended, and each member must have all acknowledged writes.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SlowWorld/Round.pm

package SlowWorld::Round;

use strict;
use warnings;
use Dice;
use Hosts;
use Hosts::System 'write_file';
use POSIX 'strftime';
use SlowWorld::Etcd;
use SlowWorld::Faults;
use SlowWorld::Oracle;
use SlowWorld::Quorum;
use SlowWorld::Record 'now';
use Timeout 'happens_within';

# In seconds
use constant { HELD_TTL => 10, ABANDONED_TTL => 6 };

#   plan
#   subject   pg_quorum, or the name or path of an etcd
#   logs      a folder
#   timed     see SlowWorld::Oracle
sub new
{
	my ($class, %args) = @_;
	my $bed = Hosts->new(logs => $args{logs}, slow_disks => 'writes');
	my @hosts = map { $bed->add("n$_") } 1 .. 3;
	my $servers =
	  $args{subject} eq 'pg_quorum'
	  ? SlowWorld::Quorum->new($bed, @hosts)
	  : SlowWorld::Etcd->new($args{subject}, @hosts);
	return bless {
		%args,
		bed => $bed,
		hosts => \@hosts,
		servers => $servers,
		record => SlowWorld::Record->new($bed->add('client'), $servers->authority, @hosts),
		dice => Dice->new($args{plan}{seed}, 'round'),
		lasting => []
	}, $class;
}

# The logs of the servers have the first time, and those of the clients the second.
sub say_what
{
	my (@words) = @_;
	printf("%s %.1f %s\n", strftime('%T', gmtime), now(), "@words");
	return;
}

sub hosts { my ($self, @members) = @_; return @{ $self->{hosts} }[@members] }

sub members_at
{
	my ($self, $place) = @_;
	return (0 .. 2) if $place eq 'all';
	my $leader = $self->{record}->await_leader;
	return $place eq 'leader' ? $leader : ($leader + $self->{dice}->one_of(1, 2)) % 3;
}

sub await_agreement
{
	my ($self) = @_;
	my $since = now();
	$self->{record}->await('a leader that all know', sub { $self->{record}->all_agree($since) });
	return;
}

# ---------------------------------------------------------------------------
# Faults
# ---------------------------------------------------------------------------

# A fault has a name, an amount and members.
sub switch_on
{
	my ($self, $fault) = @_;
	my @hosts = $self->hosts(@{ $fault->{members} });
	say_what($fault->{fault}, $fault->{amount} || (), map { $_->name } @hosts);
	SlowWorld::Faults::begin($self, @{$fault}{qw(fault amount)}, @hosts);
	$fault->{is_on} = 1;
	return $fault;
}

sub switch_off
{
	my ($self, $fault) = @_;
	return unless delete $fault->{is_on};
	say_what('end of', $fault->{fault});
	SlowWorld::Faults::end($self, $fault->{fault}, $self->hosts(@{ $fault->{members} }));
	return;
}

sub impose
{
	my ($self, %fault) = @_;
	push @{ $self->{lasting} }, $self->switch_on(\%fault);
	return;
}

# Switch the faults that flicker, if their time has come.  One that follows the leader
# moves on when all members know the next.
sub flicker
{
	my ($self) = @_;
	for my $fault (grep { $_->{flickers} } @{ $self->{lasting} })
	{
		$fault->{switch_at} //= now() + $self->{dice}->one_of(0.3, 0.7, 1.5, 3);
		next if now() < $fault->{switch_at};
		delete $fault->{switch_at};
		if ($fault->{is_on})
		{
			$self->switch_off($fault);
			next;
		}
		if ($fault->{follows_leader})
		{
			$self->await_agreement;
			$fault->{members} = [ $self->members_at('leader') ];
		}
		$self->switch_on($fault);
	}
	return;
}

# Let the world go on for so many seconds, or until the condition holds.
sub go_on
{
	my ($self, $seconds, $condition) = @_;
	return happens_within(
		$seconds,
		sub { $self->flicker; $self->{record}->update; $condition && $condition->() },
		first_pause => 0.1,
		last_pause => 0.25);
}

sub suffer_passing_faults
{
	my ($self) = @_;
	for my $step (@{ $self->{plan}{passing} })
	{
		my $fault = $self->switch_on({ %$step, members => [ $self->members_at($step->{place}) ] });
		$self->go_on($step->{seconds});
		$self->switch_off($fault);
	}
	return;
}

# ---------------------------------------------------------------------------
# The world that lasts
# ---------------------------------------------------------------------------

# A follower misses writes.  Returns the fault that keeps it away.
sub send_away
{
	my ($self, $member) = @_;
	my ($record, $returning) = ($self->{record}, $self->{plan}{returning});
	my $away = $self->switch_on({ fault => 'down', members => [$member] });
	$record->command('fill', ($member + 1) % 3, @{$returning}{qw(count size)});
	if ($returning->{new_leader})
	{
		my $leader = $record->await_leader;
		my ($successor) = grep { $_ != $member && $_ != $leader } 0 .. 2;
		$self->switch_on({ fault => 'move', members => [$successor] });
		$self->go_on(2);
	}
	$self->impose(fault => 'narrow_link', amount => $returning->{megabits}, members => [$member]);
	return $away;
}

sub impose_world
{
	my ($self, @victim) = @_;
	my $plan = $self->{plan};
	my @all = (members => [ 0 .. 2 ]);
	$self->impose(fault => 'far', amount => $plan->{round_trip}, @all) if $plan->{round_trip};
	$self->impose(fault => 'slow_disk', amount => $plan->{flush}, @all, %{$plan}{'flickers'})
	  if $plan->{flush};
	$self->impose(%{ $plan->{minority} }, members => \@victim) if $plan->{minority};
	$self->impose(
		fault => $plan->{restless} eq 'crash' ? 'down' : 'move',
		members => [ $self->members_at('leader') ],
		flickers => 1,
		follows_leader => 1) if $plan->{restless};
	return;
}

# Returns its oracle, and the member that is worse off than the others, if there is one.
sub begin_world
{
	my ($self) = @_;
	my ($plan, $record) = @{$self}{qw(plan record)};
	$self->await_agreement;
	my $place = $plan->{returning} ? 'follower' : ($plan->{minority} // {})->{place};
	my @victim = $place ? $self->members_at($place) : ();
	my @majority = grep { !@victim || $_ != $victim[0] } 0 .. 2;
	if ($plan->{returning})
	{
		my $away = $self->send_away(@victim);
		$self->{snapshots_before} = $self->{servers}->snapshots;
		$self->{bytes_before} = $self->hosts(@victim)->bytes_received;
		$self->switch_off($away);
	}

	my @held = $record->command('hold', $majority[0], HELD_TTL);
	my ($abandoned) = $record->command('abandon', $majority[0], ABANDONED_TTL);
	$record->command('load', $majority[0], @{ $plan->{load} }{qw(rate size)}) if $plan->{load};
	$self->impose_world(@victim);
	my $oracle = SlowWorld::Oracle->new(
		%{$self}{qw(plan record timed)},
		since => now(),
		majority => \@majority,
		held => \@held,
		abandoned => $abandoned);
	return ($oracle, @victim);
}

# Returns what went wrong.
sub await_follower
{
	my ($self, $oracle, $member) = @_;
	my $began = now();
	my (@cost, @wrong);
	$self->go_on(
		'inf',
		sub {
			@cost = (
				now() - $began,
				$self->hosts($member)->bytes_received - $self->{bytes_before},
				$self->{servers}->snapshots - $self->{snapshots_before});
			@wrong = $oracle->check_catching_up(@cost);
			return @wrong || $oracle->has_caught_up($member);
		});
	say_what(sprintf('the follower took %.0f s, %d bytes and %d snapshots', @cost));
	return @wrong;
}

sub mend
{
	my ($self) = @_;
	$self->{record}->command('unload');

	# A server that starts flushes each of its files.
	my @faults = splice(@{ $self->{lasting} });
	$self->switch_off($_) for grep { $_->{fault} ne 'down' } @faults;
	$self->switch_off($_) for @faults;
	return;
}

sub check_safety
{
	my ($self, $oracle) = @_;
	my @wrong = $self->{servers}->crashes;
	for my $member (0 .. 2)
	{
		my ($lost) = $self->{record}->command('lost', $member);
		push @wrong, $self->hosts($member)->name . " lacks $lost acknowledged writes" if $lost;
	}
	my ($alarms) = $self->{record}->command('alarms', 0);
	return (@wrong, $alarms ? 'an alarm is active' : (), $oracle->check_early_ends);
}

# Calls the function with each sentence about a broken promise.
sub run
{
	my ($self, $complain) = @_;
	my $record = $self->{record};
	$self->await_agreement;
	$record->command('start', ABANDONED_TTL);
	$record->command('hold', 0, HELD_TTL);
	$self->suffer_passing_faults;

	my ($oracle, $victim) = $self->begin_world;
	$complain->($self->await_follower($oracle, $victim)) if $self->{plan}{returning};
	$self->go_on('inf', sub { $oracle->can_judge });
	say_what('the leader has changed', $oracle->changes, 'times');
	say_what('the gateway hung with the disk, and cost leases')
	  if $oracle->losses_to_hanging_gateway;
	$complain->($oracle->check_progress);

	$self->mend;
	$complain->($self->check_safety($oracle));
	return;
}

sub save_logs
{
	my ($self) = @_;
	write_file("$self->{logs}/clients.log", $self->{record}->text);
	write_file("$self->{logs}/servers.log", $self->{servers}->logs);
	return;
}

1;

# PgQuorum::Command::Making - how the supervisor of "create --foreground" or "join --foreground" gets its member.
#
# A member that exists is started, without a token or a peer.  Otherwise a child runs the same
# command without --foreground, and asks the supervisor for a start as any command does.
#
# While Remains.pm refuses, the token is not there, or the cluster does not admit the member, the
# supervisor stays and says why.  The cause may pass, and in a container, "doctor" and the commands
# that it advises need a process to stay.  Any other failure of "create" ends it.
#
# An object has these fields:
#
#   command, option, arguments   the command line
#   is_done       the member was made or found, or a command has stopped it
#   child         the PgQuorum::Base::Child that runs; its "errors" and "output" are beside it
#   due           when to look again
#   owes_token    the file of the token is to get a new one
#   has_listened  for survivors; "survivors" is the PgQuorum::Cluster::Remains if one has called
#   explanation   why there is no member yet, or ""
#   failure       the message with which the supervisor is to end, or undef
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Making.pm

package PgQuorum::Command::Making;

use strict;
use warnings;
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Others;
use PgQuorum::Cluster::Remains;
use PgQuorum::Command::Choose;
use PgQuorum::Command::Create;
use PgQuorum::Launcher::Log;
use PgQuorum::Member;
use PgQuorum::Member::Repeat;
use PgQuorum::Member::Unit;
use PgQuorum::Usage::Commands;

# The pause after a look that has found nothing to do, and after a "join" that has failed
use constant { LOOK_SECONDS => 1, RETRY_SECONDS => 5 };

my @children;

# A command can be repeated after this.
END
{
	$_->signal('TERM') for grep { $_->poll } @children;
}

sub new
{
	my ($class, $command, $option, @arguments) = @_;
	my %fields = (command => $command, option => $option, arguments => \@arguments);
	return bless { %fields, due => 0, explanation => '' }, $class;
}

sub is_fresh { my ($self) = @_; return !$self->{due} && !$self->{is_done} }
sub explanation { my ($self) = @_; return $self->{explanation} }
sub failure { my ($self) = @_; return $self->{failure} }

sub give_up
{
	my ($self) = @_;
	$self->{is_done} = 1;
	$self->{explanation} = '';
	return;
}

# The log gets each cause once.
sub wait_because
{
	my ($self, $text) = @_;
	PgQuorum::Launcher::Log::line(warn => "waiting until this has passed: $text")
	  if $text ne $self->{explanation};
	$self->{explanation} = $text;
	return;
}

sub set_waiting
{
	my ($self, $is_waiting) = @_;
	my ($file, $address) = @{ $self->{option} }{qw(token-file address)};
	return if $self->{command} ne 'join' || !defined $file || !defined $address;
	my $port = $self->{option}{port} // PgQuorum::Member::DEFAULT_PORT;
	PgQuorum::Cluster::Others::set_waiting($file, $address, $port, $is_waiting);
	return;
}

# Before each start of the server, whoever has made the member
sub note_member
{
	my ($self) = @_;
	$self->set_waiting(0);
	return;
}

# Run this program with a command, these options, and arguments.
sub start_child
{
	my ($self, $command, $option, @arguments) = @_;
	my @words;
	for my $name (sort keys %$option)
	{
		my $has_value = $PgQuorum::Usage::Commands::OPTIONS{$name}{value};
		push(@words, $has_value ? "--$name=$option->{$name}" : "--$name");
	}
	local $ENV{PG_QUORUM_TOKEN} = $self->{token} // '';
	$self->{child} = PgQuorum::Base::Child->start(
		[ $^X, PgQuorum::Member::Unit::own_program(), $command, @words, '--', @arguments ],
		output => \$self->{output},
		errors => \$self->{errors});
	@children = ($self->{child});
	return;
}

# Its status is lost, since the supervisor reaps all processes.  The member's state tells as much.
sub finish_child
{
	my ($self) = @_;
	my $child = delete $self->{child};
	my $errors = $child->error // $self->{errors};
	my $is_whole = $self->{is_done} || $self->remains->{state} eq 'whole';
	if ($is_whole)
	{
		relay($self->{output} =~ s/^(?:un)?changed\n//mr . $errors);
		return $self->give_up;
	}
	my $cause = $errors =~ s/^pg_quorum: |\s+\z//mgr || 'it was interrupted';
	$self->{failure} = $cause if $self->{command} eq 'create';
	$self->wait_because("The member has not joined yet: $cause") if $self->{command} eq 'join';
	$self->{due} = PgQuorum::Base::Common::now() + RETRY_SECONDS;
	return;
}

sub remains
{
	my ($self) = @_;
	return PgQuorum::Command::Choose::remains_for_new(@$self{qw(option command)});
}

# A member that exists keeps its address and its folders, also if the options say otherwise by now.
# But it must not go on serving a port that new options are meant to close.
sub check_options
{
	my ($self, $member) = @_;
	my $option = $self->{option};
	PgQuorum::Command::Create::check_gateway_settings($member, $option);
	PgQuorum::Member::Repeat::note_success($member, $option, qw(client-url anonymous))
	  if defined $option->{'client-url'};

	local $PgQuorum::Base::Common::ON_FAILURE = sub { warning("$_[0]; it stays so") };
	PgQuorum::Command::Choose::require_same_options($member, $option);
	return;
}

# For "join": is there a token, or does the member need none any more?
sub has_token
{
	my ($self, $remains) = @_;
	return 1 if $remains->{member} && $remains->{member}->is_made;
	my $file = $self->{option}{'token-file'};
	if (!defined $file)
	{
		$self->{token} //= PgQuorum::Command::Create::ask_token($self->{option});
		return 1;
	}
	my $is_there = -s $file ? 1 : 0;
	$self->set_waiting(!$is_there && $remains->{state} eq 'new');
	$self->wait_because("The member waits for a token in \"$file\".") if !$is_there;
	return $is_there;
}

# For "create": has a survivor called?  One call counts for good, since its caller may merely pause.
sub has_survivors
{
	my ($self, $remains) = @_;
	my $member = $remains->{planned} // $remains->{member};
	return 0 if $self->{option}{force} || $member->is_made;
	$self->{survivors} = PgQuorum::Cluster::Remains->by_survivors($member)
	  if !$self->{has_listened}++;
	$self->wait_because($self->{survivors}->in_sentences) if $self->{survivors};
	return defined $self->{survivors};
}

# Do what the remains of the member allow.  Returns true if it exists.
sub look
{
	my ($self) = @_;
	my ($command, $option) = @$self{qw(command option)};
	my $remains = $self->remains;
	my $verdict = $remains->verdict($command);
	if ($remains->{state} eq 'whole' || $verdict eq 'link')
	{
		my $member = PgQuorum::Command::Choose::usable_member($remains, $command);
		return 0 if $member->stage;
		$self->check_options($member);
		$self->{owes_token} = $command eq 'create' && defined $option->{'token-file'};
		$self->give_up;
		return 1;
	}

	# Only a person may decide that data which is missing is lost.
	if (my $text = $remains->in_sentences)
	{
		$self->set_waiting(0);
		$self->wait_because($text);
		return 0;
	}
	return 0 if $command eq 'join' && !$self->has_token($remains);
	return 0 if $command eq 'create' && $self->has_survivors($remains);

	# With --if-needed, no token gets into the log.
	my %plain = (%$option, 'if-needed' => 1);
	delete $plain{foreground};

	# The child need not listen again.
	$plain{force} = 1 if $command eq 'create';
	$self->start_child($command, \%plain, @{ $self->{arguments} });
	return 0;
}

# Take the next step, if one is due.  Returns true once, if it has found a member that exists.
sub advance
{
	my ($self, $is_ready) = @_;
	if ($self->{child})
	{
		$self->finish_child if !$self->{child}->poll;
		return 0;
	}
	if ($is_ready && delete $self->{owes_token})
	{
		$self->start_child('token', { %{ $self->{option} }{qw(name token-file)} });
	}
	return 0 if $self->{is_done} || PgQuorum::Base::Common::now() < $self->{due};
	my $exists = $self->look;
	$self->{due} = PgQuorum::Base::Common::now() + LOOK_SECONDS;
	return $exists;
}

1;

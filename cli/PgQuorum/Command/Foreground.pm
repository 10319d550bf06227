# PgQuorum::Command::Foreground - the option --foreground: the supervisor of a member of "create" or "join".
#
# It runs the server as "pg_quorum etcd" does, with Launcher/Process.pm.  Other commands ask it to
# stop and start that (Control.pm), so this process outlasts all that they do to the member.  For
# "create" and "join", Making.pm first has the member made.
#
# SIGHUP goes on to the server, which then reads its settings again.
#
# It ends with status 0 after a signal to stop, or if another program has stopped the server.  It
# fails if the server cannot start or keeps crashing, unless a command has asked for that start, and
# so can report it.
#
# An object has these fields:
#
#   home, name   those of the member, which is read anew for each start
#   control      the PgQuorum::Member::Control
#   making       the PgQuorum::Command::Making, or undef
#   is_wanted    the server is to run
#   is_ready     it accepts connections
#   pause        the connection of the command that has paused it, or undef
#   waiting      by "start" and "stop", the connections that wait for that
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Foreground.pm

package PgQuorum::Command::Foreground;

use strict;
use warnings;
use Fcntl qw(O_DIRECTORY O_RDONLY);
use PgQuorum::Base::Common;
use PgQuorum::Base::Procfs;
use PgQuorum::Command::Choose;
use PgQuorum::Command::Making;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Systemd;
use PgQuorum::Member;
use PgQuorum::Member::Control;
use PgQuorum::Member::ServerLog;
use PgQuorum::Member::Unit;

use constant HOME_OF_USER => 7;    # in the result of getpwnam()

my $is_reload_due;

sub log_line
{
	my ($text) = @_;
	PgQuorum::Launcher::Log::line(info => $text);
	return;
}

# Run the command with this name in the foreground.  Returns if the status is to be 0.
sub main
{
	my ($command, $option, @arguments) = @_;
	my $supervise = sub {
		my $self = PgQuorum::Command::Foreground->new($command, $option, @arguments);
		my $goes_on = 1;
		while ($goes_on)
		{
			$goes_on = $self->{is_wanted} ? $self->run_server : $self->idle;
			fail($self->{making}->failure) if $self->{making} && $self->{making}->failure;
		}
		return;
	};
	local $SIG{HUP} = sub { $is_reload_due = 1 };
	return PgQuorum::Launcher::Process::with_signal_handlers($supervise);
}

sub new
{
	my ($class, $command, $option, @arguments) = @_;
	my $self = bless { home => PgQuorum::Member::home(), waiting => {} }, $class;
	if ($command eq 'start')
	{
		my $member = member_to_start($option);
		$self->{name} = $member->{name};
		$self->{is_wanted} = 1;
	}
	else
	{
		$self->{name} = PgQuorum::Command::Choose::new_name($option);
		$self->{making} = PgQuorum::Command::Making->new($command, $option, @arguments);
	}
	$self->{control} = PgQuorum::Member::Control->new($self->{home}, $self->{name});
	return $self;
}

# For "start".  What is missing may be on a volume that is mounted later.
sub member_to_start
{
	my ($option) = @_;
	my $remains = PgQuorum::Command::Choose::remains($option);
	my $member = $remains->{member};
	fail("only root can run \"start\" for member \"$member->{name}\"")
	  if $member && $member->is_foreign;
	local $PgQuorum::Base::Common::FAILURE_STATUS = PgQuorum::Member::Unit::TRY_AGAIN;
	return PgQuorum::Command::Choose::usable_member($remains, 'other');
}

# ---------------------------------------------------------------------------
# Requests

sub answer_all
{
	my ($self, $kind, $answer) = @_;
	for my $connection (@{ delete $self->{waiting}{$kind} // [] })
	{
		PgQuorum::Member::Control::send_line($connection, $answer);
	}
	return;
}

sub take_request
{
	my ($self, $request, $connection) = @_;
	if ($request eq 'start')
	{
		$self->{is_wanted} = 1;
		$self->{pause} = undef;
		push(@{ $self->{waiting}{start} }, $connection);
	}
	elsif ($request eq 'stop' || $request eq 'pause')
	{
		$self->{pause} = $connection if $request eq 'pause' && $self->{is_wanted};
		$self->{is_wanted} = 0;
		$self->answer_all(start => 'another command has stopped it');
		push(@{ $self->{waiting}{stop} }, $connection);
		$self->note_stop if $request eq 'stop';
	}
	else
	{
		my $explanation = $self->{making} ? $self->{making}->explanation : '';
		PgQuorum::Member::Control::send_line($connection, $explanation);
	}
	return;
}

# The operator's last word holds, also against the making of a member.
sub note_stop
{
	my ($self) = @_;
	$self->{pause} = undef;
	$self->{making}->give_up if $self->{making};
	log_line('a command stops the member; this process stays for "pg_quorum start" or "join"');
	return;
}

# Take a request that comes within so many seconds, and go on with the making of the member.
sub attend
{
	my ($self, $seconds) = @_;
	my ($request, $connection) = $self->{control}->next_request($seconds);
	$self->take_request($request, $connection) if defined $request;
	my $has_found_member = $self->{making} && $self->{making}->advance($self->{is_ready});
	$self->{is_wanted} = 1 if $has_found_member;
	return;
}

# One turn while no server runs.  Returns true.
sub idle
{
	my ($self) = @_;
	$self->answer_all(stop => 'ok');
	$self->attend($self->{making} && $self->{making}->is_fresh ? 0 : 1);
	PgQuorum::Launcher::Process::reap_children(0);
	if ($self->{pause} && PgQuorum::Member::Control::is_closed($self->{pause}))
	{
		log_line('the command that has paused the member has ended');
		$self->{pause} = undef;
		$self->{is_wanted} = 1;
	}
	return 1;
}

# ---------------------------------------------------------------------------
# The server

# Does the postmaster with this id accept connections?  pg_ctl reads the same lines.
sub accepts_connections
{
	my ($member, $pid) = @_;
	my $read = sub { PgQuorum::Base::Procfs::read_proc_file("$member->{data}/postmaster.pid") };
	my $text = PgQuorum::Base::Common::with_rights_of($member->{user}, $read);
	return $text =~ /\A$pid\n.*^ready/ms ? 1 : 0;
}

sub poll_server
{
	my ($self, $member, $pid) = @_;
	if ($self->{ready_pid} != $pid)
	{
		$self->{is_ready} = accepts_connections($member, $pid);
		if ($self->{is_ready})
		{
			$self->{ready_pid} = $pid;
			$member->forget_start_failure;
			PgQuorum::Launcher::Systemd::report_ready();
		}
	}
	if ($is_reload_due && $self->{is_ready})
	{
		$is_reload_due = 0;
		kill('HUP', $pid);
	}
	$self->attend(0);
	$self->answer_all(start => 'ok') if $self->{is_ready};
	my $has_failed = $self->{making} && $self->{making}->failure;
	PgQuorum::Launcher::Process::request_stop() if !$self->{is_wanted} || $has_failed;
	return;
}

# Lock the data folder for as long as the result or a process of the server has it open.  This ends
# what a killed supervisor has left.  In another container, postmaster.pid would not show a server.
sub lock_data
{
	my ($member) = @_;
	my $data = $member->{data};
	sysopen(my $folder, $data, O_RDONLY | O_DIRECTORY) or fail("could not open \"$data\": $!");
	my $is_locked = PgQuorum::Launcher::Process::lock_killing_holders($folder, $member->{user});
	fail("\"$data\" is in use by another server") if !$is_locked && $!{EWOULDBLOCK};
	PgQuorum::Launcher::Process::make_inheritable($folder);
	return $folder;
}

# Returns the last status of the server, as in $?.
sub supervise
{
	my ($self, $member) = @_;
	my $lock = lock_data($member);
	fail("member \"$self->{name}\" runs already", 'Run "pg_quorum stop" first.')
	  if !$member->prepare_start;

	my $copy_to_file = sub {
		my ($line) = @_;
		PgQuorum::Member::ServerLog::append($member, $line);
		return $line;
	};
	return PgQuorum::Launcher::Process::supervise(
		is_plain => 1,
		user => $member->{user},
		script => 'exec "$1" -D "$2"',
		arguments => [ "$member->{bin}/postgres", $member->config_folder ],
		env => { HOME => (getpwnam($member->{user}))[HOME_OF_USER] // '/' },
		rewrite_line => $copy_to_file,
		on_poll => sub { $self->poll_server($member, @_) });
}

# Run the server until it ends.  Returns whether this process goes on.
sub run_server
{
	my ($self) = @_;
	my $member = member_to_start({ name => $self->{name} });
	my $logged = -s $member->log_file // 0;
	$self->{making}->note_member if $self->{making};
	$self->{ready_pid} = 0;
	my $status = $self->supervise($member);
	$self->{is_ready} = 0;

	my $was_asked_to_stop = PgQuorum::Launcher::Process::must_stop();
	PgQuorum::Launcher::Process::cancel_stop_request();
	return 0 if PgQuorum::Launcher::Process::must_stop();
	return 1 if $was_asked_to_stop;
	return 0 if $status == 0;

	my $ending = 'the server has ended ' . PgQuorum::Launcher::Process::describe_status($status);
	if ($self->{ready_pid})
	{
		local $PgQuorum::Base::Common::FAILURE_STATUS = PgQuorum::Member::Unit::TRY_AGAIN;
		fail($ending, 'Its log gives the cause.');
	}
	my $cause = $member->note_start_failure($logged, $ending);
	$member->fail_to_start($cause) if !$self->{waiting}{start};
	$self->{is_wanted} = 0;
	$self->answer_all(start => $cause);
	return 1;
}

1;

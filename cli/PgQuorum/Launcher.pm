# PgQuorum::Launcher - "pg_quorum etcd": a member in the foreground, with etcd's command line.
#
# The "launcher" is this process.  It turns etcd's flags into settings, makes a PostgreSQL instance
# in the data directory, and stays the parent of the postmaster, the "server".  This module has the
# steps of a start, and how it ends.  Launcher/README.md lists the other modules.
#
# The launcher makes no SQL call.  The server reports "events" through a pipe, each as a line with a
# word and a cause (src/member/process/launcher.c):
#
#   ready      the member serves clients
#   removed    it was removed from its cluster
#   refused    etcd's files cannot be taken over
#   awaited    the cluster awaits a new member in its place
#   failed     it cannot serve for another cause
#
# After each event but "ready", the launcher stops the server.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher.pm

package PgQuorum::Launcher;

use strict;
use warnings;
use Errno 'EADDRINUSE';
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Discovery;
use PgQuorum::Etcd::Options;
use PgQuorum::Etcd::Settings;
use PgQuorum::Launcher::Copies;
use PgQuorum::Launcher::Directory;
use PgQuorum::Launcher::FreePort;
use PgQuorum::Launcher::Instance;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Overrides;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Systemd;
use PgQuorum::Launcher::Wording;
use PgQuorum::Member::Certificates;

# etcd starts with a majority of its first members, and has no SQL with which to end a quarantine.
my %SETTINGS_AS_ETCD = ('pg_quorum.founding_quorum' => 'majority', 'pg_quorum.auto_rejoin' => 'on');

# The launcher starts a crashed server again.  The postmaster would do so without a limit.
my %SETTINGS_FOR_SUPERVISION =
  (restart_after_crash => 'off', 'pg_quorum.restart_after_stall' => 'on');

my %HINT_FOR_EVENT =
  (refused =>
		'Do not start etcd again if another member has logged "etcd is taken over", since that one '
	  . 'serves clients.  If none has, you can; then remove the folder pg_quorum from the data '
	  . 'directory on all machines before the next attempt.');

# Run "pg_quorum etcd" with these arguments.  Returns when the member was stopped by a signal or
# removed from its cluster.  Any other end is that of the program, mostly by fail().
sub main
{
	my (@arguments) = @_;
	umask(oct(22));
	return PgQuorum::Launcher::Process::with_signal_handlers(sub { launch(@arguments) });
}

sub launch
{
	my (@arguments) = @_;
	my @flags = grep { $_ ne '--check' } @arguments;
	if (@flags != @arguments)
	{
		require PgQuorum::Launcher::Check;
		return PgQuorum::Launcher::Check::main(\&settings_of, @flags);
	}

	my ($options, @log_entries) = PgQuorum::Etcd::Options::parse(\@arguments, \%ENV);
	PgQuorum::Launcher::Log::open_outputs($options);
	for my $entry (@log_entries)
	{
		PgQuorum::Launcher::Log::line(@$entry);
	}
	PgQuorum::Launcher::Instance->check_surroundings($options->{'data-dir'});

	my $starts_again = 1;
	while ($starts_again)
	{
		$starts_again = run_member($options);
	}
	return;
}

# Run the member that the data directory has or is to get.  Returns true if its instance was set
# aside, and a new member is to start in its place.
sub run_member
{
	my ($given_options) = @_;
	my $directory = PgQuorum::Launcher::Directory->look($given_options);
	my $instance = $directory->take;
	my $is_first_start = !$directory->has_instance;
	my $has_etcd_database = $directory->has_etcd_database;
	if ($is_first_start && !$has_etcd_database)
	{
		PgQuorum::Etcd::Options::check_first_start($given_options);
	}
	my $options =
	  PgQuorum::Discovery::with_initial_cluster($given_options, $instance, $is_first_start,
		$has_etcd_database);
	$directory->begin if $is_first_start;
	$instance->choose_postgres;

	PgQuorum::Launcher::FreePort::replace_port_zero($options);
	my $copies = PgQuorum::Launcher::Copies->new($instance);
	set_up_instance($instance, $options, $copies, $directory->takeover);

	my $outcome = run_server($instance, $copies, $directory);
	$copies->remove;
	if ($directory->set_aside_if_replaced($outcome->{event}, $outcome->{was_ready}))
	{
		PgQuorum::Launcher::Process::cancel_stop_request();
		return !PgQuorum::Launcher::Process::must_stop();
	}
	$directory->leave_snapshot;
	$directory->mark_instance_unfilled if $outcome->{event} eq 'refused' && $has_etcd_database;
	end_as_etcd($instance, $outcome);
	return 0;
}

# Make the instance if it is new, and write its configuration.
sub set_up_instance
{
	my ($instance, $options, $copies, $takeover) = @_;
	my $settings = settings_of($options, $instance, sub { $copies->add(@_) });
	$instance->{name} = $options->{name};
	$instance->{port} = $settings->{port};
	check_peer_addresses($instance, $settings->{listen_addresses});
	prepare_unix_sockets($instance, $settings);
	if (!$instance->is_made)
	{
		PgQuorum::Launcher::Log::line(
			info => 'making a PostgreSQL instance in "' . $instance->shown . '"');
		$instance->make;
	}
	PgQuorum::Launcher::Overrides::check($instance, $options, $settings);

	my %basic_settings = $instance->basic_settings;
	my %takeover_settings = $takeover->prepare($instance);
	my $text = PgQuorum::Etcd::Settings::as_text(%basic_settings, %SETTINGS_AS_ETCD,
		%SETTINGS_FOR_SUPERVISION, %$settings, %takeover_settings);
	$instance->configure($text, PgQuorum::Etcd::Settings::peer_rule($options));
	return;
}

# The hash of the settings that the flags ask for.  $copy_file has the arguments and the result of
# add() in Launcher/Copies.pm.  Launcher/Check.pm calls this too.
sub settings_of
{
	my ($options, $instance, $copy_file) = @_;
	my $make_self_signed = sub {
		my ($side, @hosts) = @_;
		my $days = 365 * $options->{'self-signed-cert-validity'};
		my ($certificate, $key) =
		  PgQuorum::Member::Certificates::self_signed($instance->file("$side-tls"), $days, @hosts);
		return ($copy_file->($certificate, 'certificate', 'auto-tls'),
			$copy_file->($key, 'key', 'auto-tls'));
	};
	return PgQuorum::Etcd::Settings::settings(
		$options,
		file => $copy_file,
		self_signed => $make_self_signed);
}

# End unless the server can listen on each host of listen_addresses.  One address of a host is
# enough, since a machine need not have IPv6.  But none may be in use.
sub check_peer_addresses
{
	my ($instance, $listen_addresses) = @_;
	for my $host (split(/\s*,\s*/, $listen_addresses))
	{
		my ($ips, $lookup_problem) =
		  $host eq '*' ? [ '0.0.0.0', '::' ] : PgQuorum::Base::Address::look_up($host);
		my @errors;
		for my $ip (@$ips)
		{
			push @errors, $! if !$instance->can_listen($ip);
		}
		my ($in_use) = grep { $_ == EADDRINUSE } @errors;
		next if !$in_use && @errors < @$ips;

		my $address = PgQuorum::Base::Address::with_port($host, $instance->{port});
		my $cause = $lookup_problem // $in_use // $errors[0];
		fail("could not listen for peers on $address: $cause");
	}
	return;
}

# Prepare the path of each Unix socket in the settings pg_quorum.listen_*, and put the path there at
# which the server is to listen.
sub prepare_unix_sockets
{
	my ($instance, $settings) = @_;
	my $count = 0;
	my @names = grep { /\Apg_quorum\.listen_/ } keys %$settings;
	for my $name (sort @names)
	{
		$settings->{$name} =~
		  s{\bunixs?://\K([^,]+)}{prepare_unix_socket($instance, "$1", ++$count)}ge;
	}
	return;
}

# Clear the path of a socket as etcd does, but keep what has contents.  A server of another user may
# not be able to make a socket there, so it listens in its own folder, and the path gets a link.
# Returns the path for the server.
sub prepare_unix_socket
{
	my ($instance, $path, $number) = @_;
	my $needs_link = PgQuorum::Base::Common::is_other($instance->{user});
	my $is_empty_file = -f $path && -z _;
	if (-l $path || $is_empty_file || ($needs_link && -S $path))
	{
		remove_file($path);
	}
	rmdir($path);    # unchecked: nobody can listen there if it stays
	return $path if !$needs_link;

	my $socket = "data/.s.client.$number";
	symlink($instance->shown . "/$socket", $path) or fail("could not listen on \"$path\": $!");
	return $instance->file($socket);
}

# Run the server until it ends for good.  Returns a hash:
#
#   status      its last exit status, as in $?
#   was_ready   whether the member has been ready
#   event       the event for which the launcher has stopped the server, or ""
#   cause       the server's text for that event
sub run_server
{
	my ($instance, $copies, $directory) = @_;
	my %outcome = (event => '', was_ready => 0);
	my $translate = PgQuorum::Launcher::Wording::translator($instance, $copies);

	my $on_event = sub {
		my ($line) = @_;
		my ($event, $cause) = split(/ /, $line, 2);
		if ($event eq 'ready')
		{
			return if $outcome{was_ready};
			$outcome{was_ready} = 1;
			$directory->finish;
			PgQuorum::Launcher::Systemd::report_ready();
		}
		elsif (!PgQuorum::Launcher::Process::must_stop())
		{
			$outcome{event} = $event;
			$outcome{cause} = $translate->($cause);
			PgQuorum::Launcher::Process::request_stop();
		}
		return;
	};

	my $refresh_at = 0;
	my $on_poll = sub {
		my ($postmaster_pid) = @_;
		return if PgQuorum::Base::Common::now() < $refresh_at;
		$refresh_at = PgQuorum::Base::Common::now() + PgQuorum::Launcher::Process::POLL_SECONDS;
		reload_changed_files($copies, $postmaster_pid);
		return;
	};

	$outcome{status} = $instance->serve(
		always_restart => 1,
		env => { PG_QUORUM_LAUNCHER_MAY_REPLACE => $directory->may_be_replaced ? 1 : 0 },
		rewrite_line => $translate,
		on_event => $on_event,
		on_poll => $on_poll);
	return \%outcome;
}

# If certificates or keys have changed, give the server new copies, and have it read them.
sub reload_changed_files
{
	my ($copies, $postmaster_pid) = @_;
	my @changed = $copies->refresh;
	return if !@changed;
	for my $path (@changed)
	{
		PgQuorum::Launcher::Log::line(info => "file \"$path\" has changed");
	}
	kill('HUP', $postmaster_pid);
	return;
}

# Return if etcd would end with status 0 after this outcome of run_server(); otherwise call fail().
# It has the status 0 for a removed member too, so that no supervisor starts that again.
sub end_as_etcd
{
	my ($instance, $outcome) = @_;
	my $event = $outcome->{event};
	if ($event eq 'removed')
	{
		my $text = 'the member has been permanently removed from the cluster; '
		  . "to add it again, first remove \"$instance->{data_dir}\"";
		PgQuorum::Launcher::Log::line(warn => $text);
		return;
	}
	if ($event)
	{
		my $cause = $outcome->{cause} =~ s/\Anot on /could not listen on /r;
		my $hint = $HINT_FOR_EVENT{$event} // $instance->failure_hint;
		fail("the member cannot serve: $cause", $hint);
	}
	return if PgQuorum::Launcher::Process::must_stop();

	my $message =
	  'the server has ended ' . PgQuorum::Launcher::Process::describe_status($outcome->{status});
	PgQuorum::Launcher::Systemd::die_for_restart($message);
	fail($message, $instance->failure_hint // 'Its log gives the cause.');
	return;
}

1;

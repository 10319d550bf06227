# PgQuorum::Launcher - "pg_quorum etcd": a member in the foreground, with etcd's command line.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher.pm

package PgQuorum::Launcher;

use strict;
use warnings;
use Errno 'EADDRINUSE';
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Discovery;
use PgQuorum::Etcd::Options;
use PgQuorum::Etcd::Settings;
use PgQuorum::Launcher::Copies;
use PgQuorum::Launcher::FreePort;
use PgQuorum::Launcher::Directory;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Systemd;
use PgQuorum::Launcher::Wording;

# etcd starts with a majority of its first members, and has no SQL with which to end a quarantine.
my %AS_ETCD = ('pg_quorum.founding_quorum' => 'majority', 'pg_quorum.auto_rejoin' => 'on');

# The launcher starts a crashed server again.  The postmaster would do so without a limit.
my %SUPERVISED = (restart_after_crash => 'off', 'pg_quorum.restart_after_stall' => 'on');

# By the word with which the server asks to be stopped
my %HINT =
  (outsider =>
	  'If this member has lost its data, run "etcdctl member remove" and "etcdctl member add" for it, and start it with --initial-cluster-state existing.'
	  . '  Otherwise check --data-dir, --initial-cluster and --initial-cluster-token.');

sub log_line { my (@line) = @_; return PgQuorum::Launcher::Log::line(@line) }

sub check_peer_addresses
{
	my ($instance, $addresses) = @_;
	for my $host (split(/\s*,\s*/, $addresses))
	{
		my ($ips, $problem) =
		  $host eq '*' ? [ '0.0.0.0', '::' ] : PgQuorum::Address::look_up($host);
		# a machine need not have IPv6
		my @errors = map { $instance->can_listen($_) ? () : $! } @$ips;
		my ($in_use) = grep { $_ == EADDRINUSE } @errors;
		fail(   'could not listen for peers on '
			  . PgQuorum::Address::with_port($host, $instance->{port}) . ': '
			  . ($problem // $in_use // $errors[0]))
		  if $in_use || @errors == @$ips;
	}
	return;
}

# Clear the paths of Unix sockets as etcd does, but keep what has contents.  If the server's user is
# another one, it may not be able to make a socket there.  So that place gets a link.
sub place_sockets
{
	my ($instance, $settings) = @_;
	my $links = PgQuorum::Common::is_other($instance->{user});
	my $count = 0;
	my $place = sub {
		my ($path) = @_;
		remove_file($path) if -l $path || $links && -S $path || -f $path && -z _;
		rmdir($path);    # unchecked: nobody can listen there if it stays
		return $path if !$links;
		my $name = 'data/.s.client.' . ++$count;
		symlink($instance->shown . "/$name", $path) or fail("could not listen on \"$path\": $!");
		return $instance->file($name);
	};
	s{\bunixs?://\K([^,]+)}{$place->("$1")}ge
	  for @$settings{ sort grep { /\Apg_quorum\.listen_/ } keys %$settings };
	return;
}

# The settings that the flags ask for
sub settings_of
{
	my ($options, $instance, $copy) = @_;
	return PgQuorum::Etcd::Settings::settings(
		$options,
		file => $copy,
		self_signed => sub {
			my ($side, @hosts) = @_;
			my @paths = PgQuorum::Certificates::self_signed($instance->file("$side-tls"),
				365 * $options->{'self-signed-cert-validity'}, @hosts);
			return (
				$copy->($paths[0], 'certificate', 'auto-tls'),
				$copy->($paths[1], 'key', 'auto-tls'));
		});
}

# Run the server until it ends for good.  Returns its status, whether it has been ready, and the word
# and the cause with which it has asked to be stopped.
sub serve
{
	my ($instance, $copies, $directory) = @_;
	my %outcome;
	my $look_at = 0;
	my $reword = PgQuorum::Launcher::Wording::translator($instance, $copies);
	$outcome{status} = $instance->serve(
		endless => 1,
		env => { PG_QUORUM_LAUNCHER_MAY_REPLACE => $directory->may_replace ? 1 : 0 },
		reword => $reword,
		hear => sub {
			my ($word, $cause) = split(/ /, $_[0], 2);
			if ($word ne 'ready')
			{
				return if PgQuorum::Launcher::Process::must_stop();
				@outcome{qw(word cause)} = ($word, $reword->($cause));
				return PgQuorum::Launcher::Process::stop();
			}
			return if $outcome{ready}++;
			$directory->finish;
			PgQuorum::Launcher::Systemd::ready();
		},
		tick => sub {
			my ($pid) = @_;
			return if clock_gettime(CLOCK_MONOTONIC) < $look_at;
			$look_at = clock_gettime(CLOCK_MONOTONIC) + PgQuorum::Launcher::Process::TICK;
			my @changed = $copies->refresh or return;
			log_line(info => "file \"$_\" has changed") for @changed;
			kill('HUP', $pid);
		});
	return \%outcome;
}

# End as etcd does.  It has the status 0 for a removed member too, so that nobody starts that again.
sub conclude
{
	my ($instance, $outcome) = @_;
	my ($word, $cause, $status) = @$outcome{qw(word cause status)};
	if (($word // '') eq 'removed')
	{
		log_line(warn =>
			  'the member has been permanently removed from the cluster; to add it again, first remove "'
			  . $instance->{data_dir}
			  . '"');
		return;
	}
	fail('the member cannot serve: ' . $cause =~ s/\Anot on /could not listen on /r,
		$HINT{$word} // $instance->lack)
	  if $word;
	return if PgQuorum::Launcher::Process::must_stop();
	my $ending = 'the server has ended ' . PgQuorum::Launcher::Process::ending($status);
	PgQuorum::Launcher::Systemd::give_up($ending);
	fail($ending, $instance->lack // 'Its log gives the cause.');
	return;
}

# Run the member that the data directory has or is to get.  Returns true if it has given way to a new one.
sub run_member
{
	my ($options) = @_;
	my $directory = PgQuorum::Launcher::Directory->look($options);
	my $instance = $directory->take;
	my $is_first = !$directory->has_instance;
	PgQuorum::Etcd::Options::check_first_start($options) if $is_first && !$directory->has_files;
	$options =
	  PgQuorum::Discovery::completed($options, $instance, $is_first, $directory->has_files);
	$directory->begin if $is_first;
	$instance->choose_postgres;

	PgQuorum::Launcher::FreePort::reserve($options);
	my $copies = PgQuorum::Launcher::Copies->new($instance);
	my $settings = settings_of($options, $instance, sub { $copies->add(@_) });
	@$instance{qw(name port)} = ($options->{name}, $settings->{port});
	check_peer_addresses($instance, $settings->{listen_addresses});
	place_sockets($instance, $settings);
	if (!$instance->is_made)
	{
		log_line(info => 'making a PostgreSQL instance in "' . $instance->shown . '"');
		$instance->make;
	}
	$instance->configure(
		PgQuorum::Etcd::Settings::as_text(
			$instance->basic_settings, %AS_ETCD,
			%SUPERVISED, %$settings,
			$directory->takeover->settings($instance)),
		PgQuorum::Etcd::Settings::peer_rule($options));

	my $outcome = serve($instance, $copies, $directory);
	$copies->remove;
	my $word = $outcome->{word} // '';
	return PgQuorum::Launcher::Process::resume() if $directory->give_way($word, $outcome->{ready});
	$directory->leave_snapshot;
	$directory->reopen if $word eq 'refused' && $directory->has_files;
	conclude($instance, $outcome);
	return 0;
}

sub launch
{
	my (@arguments) = @_;
	if (grep { $_ eq '--check' } @arguments)
	{
		require PgQuorum::Launcher::Check;
		return PgQuorum::Launcher::Check::main(\&settings_of, grep { $_ ne '--check' } @arguments);
	}
	my ($options, @lines) = PgQuorum::Etcd::Options::parse(\@arguments, \%ENV);
	PgQuorum::Launcher::Log::open_outputs($options);
	log_line(@$_) for @lines;
	PgQuorum::Launcher::Instance->check_surroundings($options->{'data-dir'});
	1 while run_member($options);
	return;
}

sub main
{
	my (@arguments) = @_;
	umask(oct(22));
	# etcd needs no PATH
	local $ENV{PATH} = join(':', $ENV{PATH} || (), qw(/usr/sbin /usr/bin /sbin /bin));
	return PgQuorum::Launcher::Process::with_signals(sub { launch(@arguments) });
}

1;

# PgQuorum::Member - a member on this machine: a PostgreSQL instance of its own.
#
# Its description, its certificates and its data are in one folder (Standalone.pm).  Its name leads
# there from /etc/pg_quorum, or from ~/.pg_quorum for a user who is not root.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member.pm

package PgQuorum::Member;

use strict;
use warnings;
use parent 'PgQuorum::Member::Queries';
use File::Basename 'dirname';
use File::Spec;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Member::Certificates;
use PgQuorum::Member::Control;
use PgQuorum::Member::Listen;
use PgQuorum::Member::Nameless;
use PgQuorum::Member::ServerLog;
use PgQuorum::Member::Sizes;
use PgQuorum::Member::Standalone;
use PgQuorum::Member::Unit;
use PgQuorum::Migration;

use constant DEFAULT_PORT => 5440;
use constant ROOTS_HOME   => '/etc/pg_quorum';
use constant ROOTS_DATA   => $ENV{PG_QUORUM_VOLUME} // '/var/lib/pg_quorum';

# The lines of the file "member".  "standalone" has the name, by which the folder is known without its link.
my @DESCRIPTION = qw(address port version bin user standalone data);

# Settings for an instance that does nothing else.
my %settings = (
	shared_preload_libraries => 'pg_quorum',
	authentication_timeout   => '10s',
	autovacuum_naptime       => '5min',
	jit                      => 'off',
	logging_collector        => 'off',
	ssl                      => 'on');

# With these roles, the member takes the roles of "pg_quorum role" from its cluster.
use constant MANAGED_ROLES => join('', map { "DO \$\$ BEGIN CREATE ROLE quorum_$_; EXCEPTION WHEN duplicate_object THEN NULL; END \$\$;" } qw(certificate managed));

# With temporary tables, every role could take all of the member's shared buffers.
use constant SETUP => 'CREATE EXTENSION IF NOT EXISTS pg_quorum; ALTER ROLE quorum_peer LOGIN; REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC';

# For the commands on other machines.  The schema is dropped whoever has made it, because its owner
# could replace the functions.
use constant PEER_EXTENSION => 'BEGIN; DROP SCHEMA IF EXISTS quorum_move CASCADE; CREATE SCHEMA quorum_move; CREATE EXTENSION pg_quorum_peer; COMMIT;';

# "leave" removes the keys with which "rejoin" would log in.
use constant AFTER_LEAVE => 'After "pg_quorum leave", or for another cluster, run "pg_quorum destroy" and then "pg_quorum join".';

sub home { return $ENV{PG_QUORUM_HOME} // ($> == 0 ? ROOTS_HOME : ((getpwuid($>))[7] // '') . '/.pg_quorum') }
sub names { my ($home) = @_; $home //= home(); return sort grep { -e "$home/$_/member" } -d $home ? files_in($home) : () }

# The folder that has the member's own
sub folder { my ($self) = @_; return $self->{home} // home() }

# Has root made it, while another user runs this command?
sub is_foreign { my ($self) = @_; return $self->folder ne home() }

sub must_be_made
{
	my ($self) = @_;
	return if $self->is_made;
	return fail("member \"$self->{name}\" is not complete", ($self->stage || $self->is_only_named ? '' : "There is no instance in \"$self->{data}\". Mount its disk, if it has one. ")
		  . 'Repeat the command that was interrupted.');
}

sub must_run
{
	my ($self) = @_;
	$self->must_be_made;
	fail("member \"$self->{name}\" is not running", 'Start it with "' . $self->start_command . '".') unless $self->is_running;
	return $self;
}

# The member with this name, or the only one.  A user who has no such member means one of root.
sub find
{
	my ($class, $name) = @_;
	my $has_it = sub { grep { $_ eq ($name // $_) } names($_[0]) };
	my $home = !$has_it->(home()) && !defined $ENV{PG_QUORUM_HOME} && -r ROOTS_HOME && $has_it->(ROOTS_HOME) ? ROOTS_HOME : home();
	my @names = names($home);
	if (!defined $name)
	{
		fail('there is no member on this machine', 'Create one with "pg_quorum create" or "pg_quorum join".  If "pg_quorum etcd" has one that is stopped, name its directory with --data.') unless @names;
		fail('there are several members on this machine: ' . join(', ', @names), 'Choose one with --name.') if @names > 1;
		$name = $names[0];
	}
	fail("there is no member \"$name\" on this machine", @names ? 'It has: ' . join(', ', @names) . '.' : undef) unless grep { $_ eq $name } @names;
	my $self = bless { read_description("$home/$name/member"), name => $name, home => $home }, $class;
	fail("member \"$name\" belongs to root, and runs as $self->{user}", "Run the command as root, or as $self->{user}.")
	  if $self->is_foreign && $self->{user} ne user_name($>);
	return $self;
}

# The lines of the file "member".  Operators edit it, and a misread path would show a running member as stopped.
sub read_description
{
	my ($file) = @_;
	my $hint = 'Write the file again after the example of another member.';
	my (%line, $number);
	for (split(/\r?\n|\r/, plain_text(read_file($file), "\"$file\"")))
	{
		my $place = "\"$file\": line " . ++$number;
		next if /\A\s*(?:#|\z)/a;
		my ($key, $value) = /\A\s*(\w+)\s*=\s*(.*?)\s*\z/a;
		fail("$place is not NAME = VALUE", 'The names are: ' . join(', ', @DESCRIPTION) . '.') if !defined $key || !grep { $_ eq $key } @DESCRIPTION, PgQuorum::Migration::FORMER_LINES;
		utf8::decode(my $characters = $value);
		fail("$place has the value \"$value\", but takes no quotes, no comment and no special space", $hint)
		  if $characters =~ /\A[\s'"]|\s(?:#|\z)/u && !-e $value;
		fail("\"$file\" has \"$key\" twice", 'Remove one of the lines.') if exists $line{$key};
		$line{$key} = $value;
	}
	fail("\"$file\" has no line \"$_ = ...\"", $hint) for grep { ($line{$_} // '') eq '' } qw(port bin user data);
	fail("\"$file\" has the port \"$line{port}\", which is no number", $hint) if $line{port} !~ /\A\d+\z/a;
	fail("\"$file\" has the data \"$line{data}\", which is no absolute path", $hint) if $line{data} !~ m{\A/};
	return %line;
}

# Where a member's folder is without --data
sub default_place { my ($name) = @_; return (home() eq ROOTS_HOME ? ROOTS_DATA : home()) . "/$name" }

# The description of a new member.  Nothing is written before save().
sub describe
{
	my ($class, %what) = @_;
	my $self = bless {%what}, $class;
	$self->{bin} = File::Spec->rel2abs($self->{bin} // newest_postgres());
	fail("folder \"$self->{bin}\" has no program postgres", 'For --bin, give what "pg_config --bindir" prints.') if !-x "$self->{bin}/postgres";
	$self->{version} = version_of($self->{bin});
	$self->{place} = File::Spec->rel2abs($self->{data} // default_place($self->{name}));
	$self->{data} = $self->file('data');
	$self->{user} = PgQuorum::Member::Standalone::new_user();
	return $self;
}

sub version_of { my ($bin) = @_; return (run(undef, undef, "$bin/postgres", '--version') =~ /\) (\d+)/)[0] }

# The folders with the programs of each PostgreSQL that may have pg_quorum, the best first
sub all_postgres
{
	my @found = sort { ($b =~ m{(\d+)/bin$})[0] <=> ($a =~ m{(\d+)/bin$})[0] }
	  grep { has_extension($_) } map { m{(.*)/postgres$} } glob('/usr/lib/postgresql/*/bin/postgres /usr/pgsql-*/bin/postgres');
	my ($path) = grep { -x "$_/postgres" } split(/:/, $ENV{PATH});
	return (@found, $path // ());
}

sub newest_postgres
{
	return (all_postgres())[0]
	  // fail('no PostgreSQL with pg_quorum was found', 'Install the package postgresql-NN-quorum, or name the folder of its programs with --bin.');
}

sub library_folder
{
	my ($bin) = @_;
	return "$bin/../lib" if !-x "$bin/pg_config";
	my ($status, $folder) = capture(undef, undef, "$bin/pg_config", '--pkglibdir');
	return $status == 0 ? $folder =~ s/\n\z//r : "$bin/../lib";
}

sub has_extension { my ($bin) = @_; return -e library_folder($bin) . '/pg_quorum.so' }

# Does "pg_quorum etcd" run it?  See Launcher/Instance.pm.
sub is_launched { return 0 }

# Does it wait for "pg_quorum convert"?  See OldLayout.pm.
sub has_old_layout { return 0 }

sub start_command { return 'pg_quorum start' }

sub file { my ($self, $name) = @_; return $self->folder . "/$self->{name}/$name" }

sub write_description
{
	my ($self, $place) = @_;
	my %line = (%$self, standalone => $self->{name});
	return write_file("$place/member", join('', map { "$_ = $line{$_}\n" } grep { defined $line{$_} } @DESCRIPTION), 0644);
}

sub save
{
	my ($self) = @_;
	my $place = $self->{place} // home() . "/$self->{name}";
	$self->{place} ? PgQuorum::Member::Standalone::make_place($self) : make_folder($place, 0755);
	$self->write_description($place);
	PgQuorum::Member::Standalone::link_to($self, $place) if $self->{place};
	return;
}

# What a command has begun and not finished: "initdb", "settings", "start" or "destroy".
# Empty if there is no such thing.
sub stage
{
	my ($self) = @_;
	return -e $self->file('unfinished') ? PgQuorum::Migration::upgrade(stage => read_file($self->file('unfinished')) =~ s/\s+//gr) : '';
}

sub set_stage
{
	my ($self, $stage) = @_;
	return $stage ? write_file($self->file('unfinished'), "$stage\n", 0644) : remove_file($self->file('unfinished'));
}

# Is there a whole instance?  PG_VERSION is among the first files that initdb writes.
sub exists { my ($self) = @_; return -e "$self->{data}/PG_VERSION" && $self->stage !~ /initdb|destroy/ }

# Has make() finished?
sub is_made { my ($self) = @_; return $self->exists && $self->stage ne 'settings' }

# Has "create" or "join" failed before it made anything?  Without a certificate, it has never run.
sub is_only_named { my ($self) = @_; return !$self->is_made && !$self->stage && !-e $self->file('tls/member.crt') }

# Has an interrupted initdb left its files in the data folder, and nobody else any?
sub has_debris
{
	my ($self) = @_;
	return $self->stage eq 'initdb' && !grep { !/^(?:PG_VERSION|base|global|server\.log|pg_(?!quorum)[\w.]+|post(?:gresql|master)\.[\w.]+)\z/ } files_in($self->{data});
}

# PostgreSQL does not tell: it starts if it can use one of several addresses.  Sets $!.
sub can_listen
{
	my ($self, $host, $port) = @_;
	return !!PgQuorum::Base::Address::open_socket(LocalHost => $host, LocalPort => $port // $self->{port}, Listen => 1, ReuseAddr => 1, V6Only => 1);
}

sub require_free_port
{
	my ($self) = @_;
	# A machine need not have IPv6.
	for my $any ('0.0.0.0', '::')
	{
		$self->can_listen($any)
		  or $any eq '::' && !$!{EADDRINUSE}
		  or fail("port $self->{port} cannot be used: $!", (names() ? 'This machine has: ' . join(', ', names()) . '. For a further member, choose' : 'Choose') . ' another one with --port.');
	}
	return;
}

# Save the description of a member that is going to be made.  From then on its data
# folder belongs to it, so that must not have other contents.
sub reserve
{
	my ($self) = @_;
	return if $self->exists;
	fail("member \"$self->{name}\" is partly removed", "Run \"pg_quorum destroy --name $self->{name}\" again.") if $self->stage eq 'destroy';
	$self->remove_instance if $self->has_debris;
	$self->require_free_port;
	fail("folder \"$self->{data}\" is not empty", 'Name a folder that does not exist yet with --data.') if files_in($self->{data});
	$self->save;
	return;
}

sub config_folder { my ($self) = @_; return $self->{data} }
sub socket_folder { my ($self) = @_; return $self->{data} }

# The address that the other members use
sub conninfo { my ($self, $address) = @_; return 'host=' . ($address // $self->{address}) . " port=$self->{port}" }

# How it logs in to them
sub peer_login
{
	my ($self) = @_;
	return 'user=quorum_peer sslmode=verify-full sslrootcert=' . $self->file('tls/ca.crt')
	  . ' sslcert=' . $self->file('tls/member.crt') . ' sslkey=' . $self->file('tls/member.key');
}

# A value in SQL, and in a file of settings, where a backslash begins an escape
sub quote { my ($value) = @_; return "'" . $value =~ s/'/''/gr . "'" }
sub quote_setting { my ($value) = @_; return quote($value =~ s/\\/\\\\/gr) }

# Make the instance, with these settings of pg_quorum.
sub make
{
	my ($self, %own) = @_;
	# it may have been started with the machine, without its settings
	$self->exists ? $self->pause : $self->initdb;
	$self->set_stage('settings');
	$self->configure(%own);
	PgQuorum::Member::Unit::install($self);
	$self->set_stage('start');
	return;
}

sub initdb
{
	my ($self) = @_;
	$self->set_stage('initdb');
	make_folder($self->{data}, 0700, $self->{user});
	local %ENV = (%ENV, PgQuorum::Member::Nameless::initdb_environment($self));
	run($self->{user}, undef, $self->initdb_command($self->{data}));
	return;
}

sub initdb_command
{
	my ($self, $folder) = @_;
	return ("$self->{bin}/initdb", '-D', $folder, '-U', 'postgres', '--no-locale', '--encoding=UTF8', '--data-checksums', '--auth=peer');
}

sub basic_settings { my ($self) = @_; return (%settings, PgQuorum::Member::Sizes::settings($self), unix_socket_directories => $self->socket_folder) }

# Write the settings and the rules for logins.
sub configure
{
	my ($self, %own) = @_;
	my $folder = $self->config_folder;
	# "peer" needs a name.  Without one, the mode of the socket admits only the member's user.
	my $is_nameless = $self->{user} !~ /\D/;
	$own{unix_socket_permissions} = '0700' if $is_nameless;
	my %all = (
		$self->basic_settings, PgQuorum::Member::Sizes::for_clients(), %own,
		port             => $self->{port},
		listen_addresses => PgQuorum::Member::Listen::setting_for($self->{address}),
		ssl_ca_file      => $self->file('tls/ca.crt'),
		ssl_cert_file    => $self->file('tls/member.crt'),
		ssl_key_file     => $self->file('tls/member.key'),
		'pg_quorum.member_name'   => $self->{name},
		'pg_quorum.peer_conninfo' => $self->peer_login);
	write_file("$folder/pg_quorum.conf", "# Written by pg_quorum when it created this member.\n"
		  . join('', map { "$_ = " . quote_setting($all{$_}) . "\n" } sort keys %all), 0644, $self->{user});
	my $main = read_file("$folder/postgresql.conf", $self->{user});
	write_file("$folder/postgresql.conf", "$main\ninclude = 'pg_quorum.conf'\n", 0644, $self->{user})
	  unless $main =~ /^include = 'pg_quorum.conf'/m;
	my $map = $self->{user} eq 'postgres' ? '' : ' map=owner';
	write_file("$folder/pg_ident.conf", "owner $self->{user} postgres\n", 0640, $self->{user}) if $map;
	my $superusers_method = $is_nameless ? 'trust' : "peer$map";
	write_file("$folder/pg_hba.conf", <<"HBA", 0640, $self->{user});
# type   database  user         address  method
local    all       postgres              $superusers_method
local    all       all                   peer
# the other members, by their certificate
hostssl  all       quorum_peer  all      cert
# new members, by the token that "pg_quorum token" has made
hostssl  postgres  quorum_join  all      scram-sha-256
# applications
hostssl  all       +quorum_certificate  all  cert
hostssl  all       all          all      scram-sha-256
HBA
	return;
}

# Change the files with settings by a function of their text.
sub edit_settings
{
	my ($self, $edit, @files) = @_;
	@files = ((map { $self->config_folder . "/$_.conf" } qw(pg_quorum postgresql)), "$self->{data}/postgresql.auto.conf") unless @files;
	for my $file (grep { -e } @files)
	{
		my $old = read_file($file, $self->{user});
		my $new = $edit->($old);
		write_file($file, $new, (stat($file))[2] & 0777, $self->{user}) if $new ne $old;
	}
	return;
}

sub set_own_settings
{
	my ($self, %own) = @_;
	$self->edit_settings(sub {
			my ($text) = @_;
			$text = $text =~ s/^\Q$_\E = .*\n//mr . "$_ = " . quote_setting($own{$_}) . "\n" for sort keys %own;
			return $text;
		}, $self->config_folder . '/pg_quorum.conf');
	return;
}

# The settings with which etcd's API is served at these URLs; none for undef.  With TLS, clients
# need a certificate of the cluster's authority, unless they may be anonymous.
sub gateway_settings
{
	my ($self, $urls, $anonymous) = @_;
	return () unless defined $urls;
	my %tls = (cert_file => $self->file('tls/member.crt'), key_file => $self->file('tls/member.key'),
		trusted_ca_file => $anonymous ? '' : $self->file('tls/ca.crt'), client_cert_auth => $anonymous ? 'off' : 'on');
	my %all = (listen_client_urls => $urls, $anonymous ? (anonymous => 'on') : (), $anonymous && $urls =~ /http:/i ? (allow_plain_listen => 'on') : (), $urls =~ /(?:http|unix)s:/i ? %tls : ());
	return map { ("pg_quorum.$_" => $all{$_}) } keys %all;
}

# After a loss of power, postmaster.pid can be empty, or name a process of the same user that is
# now another one.  PostgreSQL takes that for a running server.  But a server works in its folder.
sub has_stale_lock
{
	my ($self) = @_;
	return -e "$self->{data}/postmaster.pid" && run($self->{user}, undef, 'sh', '-c', <<'SH', $self->{data}) ne '';
pid=$(head -n 1 "$0/postmaster.pid") || { [ ! -e "$0/postmaster.pid" ]; exit; }
if [ -z "$pid" ] || { [ -d "/proc/$pid/cwd/" ] && ! [ "/proc/$pid/cwd" -ef "$0" ]; }; then echo stale; fi
SH
}

sub remove_stale_lock
{
	my ($self) = @_;
	run($self->{user}, undef, 'rm', '-f', $self->socket_folder . "/.s.PGSQL.$self->{port}.lock", "$self->{data}/postmaster.pid") if $self->has_stale_lock;
	return;
}

sub is_running
{
	my ($self) = @_;
	my ($status, $output) = capture($self->{user}, undef, "$self->{bin}/pg_ctl", '-D', $self->{data}, 'status');
	# it is no answer if pg_ctl has not even run
	fail("could not find out whether member \"$self->{name}\" runs: " . $output =~ s/\s+\z//r, 'Check "bin" and "user" in "' . $self->file('member') . '".')
	  if $status != 0 && $output !~ /^pg_ctl/m && -e "$self->{data}/postmaster.pid";
	return $status == 0 && !$self->has_stale_lock;
}

sub log_file { my ($self) = @_; return "$self->{data}/server.log" }

# The user and the command that start or stop the server, for run() and capture()
sub control
{
	my ($self, $action) = @_;
	return ($self->{user}, undef, "$self->{bin}/pg_ctl", '-D', $self->{data}, '-l', $self->log_file, '-w', '-m', 'fast', $action);
}

# Why the configuration files would keep the server from starting, in one line, or ''
sub configuration_error
{
	my ($self) = @_;
	my ($status, $output) = capture($self->{user}, undef, "$self->{bin}/postgres", '-C', 'port', '-D', $self->config_folder);
	return '' if $status == 0;
	return join(' ', split(' ', PgQuorum::Member::ServerLog::cause_in($output)));
}

# Why the last start has failed, for "doctor"; '' if it has not.
sub start_failure { my ($self) = @_; return -r $self->file('start-failure') ? read_file($self->file('start-failure')) : '' }

sub forget_start_failure
{
	my ($self) = @_;
	remove_file($self->file('start-failure')) if -e $self->file('start-failure');
	return;
}

# After a start that has failed: returns the cause, and keeps it for "doctor".  Before the start,
# the log had $logged bytes.  $output stands in if the log has no cause.
sub note_start_failure
{
	my ($self, $logged, $output) = @_;
	my $cause = PgQuorum::Member::ServerLog::cause_since($self, $logged) || $output;
	replace_files({ name => $self->file('start-failure'), content => $cause, mode => 0600 });    # unchecked: the disk may be full
	return $cause;
}

sub fail_to_start
{
	my ($self, $cause) = @_;
	return fail(join(":\n", "member \"$self->{name}\" has not started", $cause =~ /(\S.*\S)/s), 'Its log is "' . PgQuorum::Member::ServerLog::last_file($self) . '".');
}

# Does a process with --foreground run the server?  See Control.pm.
sub is_supervised { my ($self) = @_; return PgQuorum::Member::Control::has_supervisor($self->folder, $self->{name}) }
sub ask_supervisor { my ($self, $request) = @_; return PgQuorum::Member::Control::ask($self->folder, $self->{name}, $request) }

# The operator may have moved the member's folder.
sub prepare_folders
{
	my ($self) = @_;
	PgQuorum::Member::Standalone::require_roots_folder($self->file(''));
	PgQuorum::Member::Standalone::take_files($self);
	return;
}

# Mend what would keep the server from starting.  Returns false if it runs.
sub prepare_start
{
	my ($self) = @_;
	$self->must_be_made;
	$self->prepare_folders;
	PgQuorum::Member::Certificates::install($self);
	PgQuorum::Migration::upgrade(settings => $self);
	return 0 if $self->is_running;
	$self->remove_stale_lock;
	return 1;
}

# Have the server started by whoever is in charge of it.  Returns what capture() does.
sub request_start
{
	my ($self) = @_;
	my ($answer) = $self->ask_supervisor('start');
	delete $self->{pause};
	return ($answer eq 'ok' ? 0 : 1, $answer) if defined $answer;
	return capture($self->control('start')) if !PgQuorum::Member::Unit::must_use_systemd($self);
	PgQuorum::Member::Unit::install($self) if !$self->has_old_layout && PgQuorum::Member::Unit::is_outdated($self);
	return PgQuorum::Member::Unit::start($self);
}

sub start
{
	my ($self) = @_;
	return if !$self->prepare_start;
	my $logged = -s $self->log_file || 0;
	my ($status, $output) = $self->request_start;
	return $self->forget_start_failure if $status == 0 && $self->is_running;
	my $cause = $self->note_start_failure($logged, $output);
	# systemd is not to show a member as active whose supervisor has no server
	PgQuorum::Member::Unit::stop($self) if $self->is_supervised && PgQuorum::Member::Unit::must_use_systemd($self);
	return $self->fail_to_start($cause);
}

sub stop
{
	my ($self) = @_;
	# a start that has timed out may have succeeded later
	$self->forget_start_failure if -e $self->file('start-failure') && $self->is_running;
	PgQuorum::Member::Unit::stop($self) if PgQuorum::Member::Unit::must_use_systemd($self);
	$self->ask_supervisor('stop');
	run($self->control('stop')) if $self->is_running;
	return;
}

# Stop the server for a start() that follows.  A supervisor stays, and starts it if this command ends first.
sub pause
{
	my ($self) = @_;
	(undef, $self->{pause}) = $self->ask_supervisor('pause');
	$self->stop if !$self->{pause} || $self->is_running;
	return;
}

sub set_up { my ($self) = @_; PgQuorum::Migration::require_current($self); return $self->sql(MANAGED_ROLES . SETUP) }

# Create the extension, and wait until the member takes part in its cluster.
sub settle
{
	my ($self) = @_;
	$self->set_up;
	$self->await_leader(60);
	return;
}

# Remove the instance, or what is left of it.
sub remove_instance
{
	my ($self) = @_;
	$self->pause;
	empty_folder($self->{data});
	return;
}

# This acts as the folder's owner, who may have another number than the member's user.
sub empty_folder
{
	my ($folder) = @_;
	run(user_name((lstat($folder))[4]), undef, 'find', $folder, '-mindepth', 1, '-delete') if files_in($folder);
	sync_paths(grep { -d } $folder, dirname($folder));
	return;
}

# Remove the member.  A folder without an instance is not its own, and stays.  The
# description goes last, so that the command can be repeated.
sub remove
{
	my ($self) = @_;
	$self->stop;
	if ($self->exists || $self->has_debris || $self->stage eq 'destroy')
	{
		# one of Traces.pm gets a description, so that a repeated command finds the stage
		$self->save if !-e $self->file('member');
		$self->set_stage('destroy');
		$self->remove_instance;
	}
	sync_paths(dirname($self->{data})) if rmdir($self->{data});
	PgQuorum::Member::Unit::remove($self);

	# A link without a description may lead to a folder that is not the member's.
	my $is_link = -l PgQuorum::Member::Standalone::link_of($self);
	if (!$is_link || -e $self->file('member'))
	{
		remove_folder($self->file($_)) for grep { !/^(?:member|lost\+found|\.discarded)\z/ } files_in($self->file(''));
		sync_paths(grep { -d } $self->file(''));
	}
	$is_link ? PgQuorum::Member::Standalone::remove_place($self) : remove_folder($self->file(''));
	PgQuorum::Member::Control::clear_up($self->folder, $self->{name});
	sync_paths(grep { -d } home());
	return;
}

1;

# PgQuorum::Migration::OldLayout - a member whose files are not in one folder.
#
# Such a member has its description and its certificates in a folder of the home, and is one of these:
#
#   - one of Debian's clusters, whose name is in the line "cluster".  Its settings are below
#     /etc/postgresql, its socket and its log are in Debian's places, and its unit is
#     postgresql@VERSION-CLUSTER.service: a file of its own, or Debian's template with a drop-in.
#   - an instance of the user "postgres" that root has made without Debian's tools
#   - an instance that another user has made with --data
#
# This subclass lets it run, answer and be destroyed until Convert.pm has converted it.  It also
# tells that module what to carry over, and removes the rest.  No other module knows these layouts.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Migration/OldLayout.pm

package PgQuorum::Migration::OldLayout;

use strict;
use warnings;
use parent 'PgQuorum::Member';
use Cwd 'abs_path';
use File::Basename 'dirname';
use File::Spec;
use List::Util qw(any uniq);
use PgQuorum::Base::Common;
use PgQuorum::Member::Unit;

use constant STAT_OWNER => 4;

use constant DEBIANS_DATA => '/var/lib/postgresql';
use constant DEBIANS_SOCKETS => '/var/run/postgresql';

# All of Debian's clusters that were members shared this generator of systemd, and one rule that
# kept Debian's psql away from them.
use constant GENERATOR => '/etc/systemd/system-generators/pg_quorum';
use constant RULES_FILE => '/etc/postgresql-common/user_clusters';
use constant RULES_MARK => '# by pg_quorum: no member is the default';

# Settings with which Debian places the files of a cluster
my %IS_DEBIANS = map { ($_ => 1) } qw(data_directory hba_file ident_file external_pid_file);

# Lines of a drop-in that are about Debian's way to run a server
my $DEBIANS_DIRECTIVE = qr/Exec(?:Start|Stop|Reload)|Type|PIDFile|User|Group/;

# A line that sets something, with the name and the value without its quotes
my $SETTING =
  qr/^\h*(?<name>[\w.]+)\h*=?\h*(?:'(?<value>(?:[^'\\\n]|\\.|'')*)'|(?<value>[^\s#']+)).*/m;

# Make a PgQuorum::Member one of this class if it has an old layout.  A user's member with the
# default place for its data always had one folder.
sub recognise
{
	my ($class, $member) = @_;
	return if defined $member->{standalone} || $member->is_launched || !-e $member->file('member');
	my $is_roots = (stat($member->file('.')))[STAT_OWNER] == 0;
	my $has_data_inside = $member->{data} eq $member->file('data')
	  || is_same_file($member->{data}, $member->file('data'));
	$class->adopt($member) if $is_roots || !$has_data_inside;
	return;
}

# Returns the member with these fields of a description.
sub adopt
{
	my ($class, $self) = @_;
	$self->{unit} = "postgresql\@$self->{version}-$self->{cluster}.service" if $self->{cluster};
	return bless $self, $class;
}

# The file that exists while a member is converted.  It cannot be in a folder that moves.
sub journal_of
{
	my ($home, $name) = @_;
	return "$home/.$name.converting";
}

sub is_converting
{
	my ($home, $name) = @_;
	return -e journal_of($home, $name);
}

sub converting_names
{
	my ($home) = @_;
	return map { /\A\.(.+)\.converting\z/ } -r $home ? files_in($home) : ();
}

# End the command if a member that has lost its description has left its data in one of Debian's
# clusters.  A new member of that name would take its place, without its keys.
sub require_no_lost_member
{
	my ($name) = @_;
	my $home = PgQuorum::Member::home();
	return if $home ne PgQuorum::Member::ROOTS_HOME || -e "$home/$name/member";
	my $cluster = 'quorum_' . $name =~ s/\W/_/gr;
	my ($data) = map { dirname($_) } glob(DEBIANS_DATA . "/*/$cluster/PG_VERSION") or return;
	return fail(
		"\"$data\" has the data of an earlier member \"$name\"",
		"Put \"$home/$name\" back from a backup, and run \"pg_quorum convert\".  "
		  . 'Or discard the data with pg_dropcluster.');
}

# ---------------------------------------------------------------------------
# Until the conversion

sub has_old_layout { return 1 }

sub config_folder
{
	my ($self) = @_;
	return $self->{cluster} ? "/etc/postgresql/$self->{version}/$self->{cluster}" : $self->{data};
}

sub socket_folder
{
	my ($self) = @_;
	return $self->{cluster} ? DEBIANS_SOCKETS : $self->{data};
}

sub log_file
{
	my ($self) = @_;
	return $self->SUPER::log_file if !$self->{cluster};
	return "/var/log/postgresql/postgresql-$self->{version}-$self->{cluster}.log";
}

sub control
{
	my ($self, $action) = @_;
	return $self->SUPER::control($action) if !$self->{cluster};
	return (undef, undef, 'pg_ctlcluster', @$self{qw(version cluster)}, $action);
}

# In a container, the folder of the socket is on no volume.
sub prepare_folders
{
	my ($self) = @_;
	make_folder($self->socket_folder, oct(775), $self->{user}) if !-d $self->socket_folder;
	return;
}

sub remove
{
	my ($self) = @_;
	$self->stop;
	$self->set_stage('destroy') if $self->exists;
	$self->remove_from_debian if !$self->is_only_named;
	return $self->SUPER::remove;
}

# Remove all that makes the member one of Debian's clusters, but its data and its log.
sub remove_from_debian
{
	my ($self) = @_;
	return if !$self->{cluster};
	my $unit = PgQuorum::Member::Unit::unit_file($self);
	my $link = PgQuorum::Member::Unit::ENABLED_FOLDER . "/$self->{unit}";
	remove_folder($_) for grep { -l || -e } $link, $unit, "$unit.d";

	my $settings = $self->config_folder;
	PgQuorum::Member::empty_folder($settings);
	rmdir($settings) or $!{ENOENT} or $!{EBUSY} or fail("could not remove \"$settings\": $!");
	sync_paths(grep { -d } map { dirname($_) } $link, $unit, $settings);

	my @others = glob('/etc/postgresql/*/quorum_*/pg_quorum.conf');
	remove_shared_files() if !@others;
	return if !PgQuorum::Member::Unit::can_use_systemd();
	capture(undef, undef, qw(systemctl reset-failed), $self->{unit}); # unchecked: it may be unknown
	PgQuorum::Member::Unit::systemctl('daemon-reload');
	return;
}

sub remove_shared_files
{
	remove_file(GENERATOR) if -e GENERATOR;
	my $rules = -e RULES_FILE ? read_file(RULES_FILE) : '';
	write_file(RULES_FILE, $rules, oct(644)) if $rules =~ s/^.*\Q${\ RULES_MARK}\E.*\n?//mg;
	return;
}

# ---------------------------------------------------------------------------
# What a conversion carries over.  $new is the PgQuorum::Member that this one becomes.

sub is_within
{
	my ($path, $folder) = @_;
	return index("$path/", "$folder/") == 0;
}

# The member's folder if the operator names none.  Data in a place that the operator has chosen
# stays there.
sub default_place
{
	my ($self) = @_;
	my $data = abs_path($self->{data});
	my @unfit = grep { defined } map { abs_path($_) } DEBIANS_DATA, $self->file('.');
	return $data if !any { is_within($data, $_) } @unfit;
	return PgQuorum::Member::default_place($self->{name});
}

# "enabled" if the member starts with the machine, "disabled", or "none" if it has no unit
sub unit_state
{
	my ($self) = @_;
	return 'none' if !PgQuorum::Member::Unit::can_use_systemd();
	my $has_file = -e PgQuorum::Member::Unit::unit_file($self);
	return 'none' if !$has_file && (!$self->{cluster} || $self->is_supervised);
	my $is_enabled = PgQuorum::Member::Unit::is_enabled(PgQuorum::Member::Unit::unit_name($self));
	if ($self->{cluster})
	{
		$is_enabled ||= !$has_file && PgQuorum::Member::Unit::is_enabled('postgresql.service');
		$is_enabled = 0 if $self->text_of('start.conf') =~ /^\s*(?:manual|disabled)/m;
	}
	return $is_enabled ? 'enabled' : 'disabled';
}

# A file among the settings; empty if there is none
sub text_of
{
	my ($self, $name) = @_;
	my $path = File::Spec->rel2abs($name, $self->config_folder);
	return -e $path ? read_file($path, $self->{user}) : '';
}

# A path without "." and ".."
sub plain_path
{
	my ($path, $base) = @_;
	$path = File::Spec->canonpath(File::Spec->rel2abs($path, $base));
	1 while $path =~ s{/[^/]+/\.\.(?=/|\z)}{};
	return $path;
}

# The settings of a file and of those that it includes, in the order in which they take effect.  Each
# has "file", "name" and "value".  An include is one of them, and has an absolute path.
sub settings_in
{
	my ($self, $file) = @_;
	my @settings;
	for my $line (split(/\n/, $self->text_of($file)))
	{
		next if $line !~ $SETTING;
		my ($name, $value) = (lc $+{name}, $+{value});
		my @included;
		if ($name =~ /\Ainclude/)
		{
			$value = plain_path($value, dirname($file));
			@included = $value;
			@included = map { "$value/$_" } sort grep { /\A[^.].*\.conf\z/ } files_in($value)
			  if $name eq 'include_dir';
		}
		push(@settings, { file => $file, name => $name, value => $value });
		push(@settings, map { $self->settings_in($_) } @included);
	}
	return @settings;
}

sub all_settings
{
	my ($self) = @_;
	my @files = ($self->config_folder . '/postgresql.conf', "$self->{data}/postgresql.auto.conf");
	return map { $self->settings_in($_) } @files;
}

# The folders whose files go into the new data folder
sub moving_folders
{
	my ($self) = @_;
	return uniq($self->config_folder, $self->{data}, $self->{source} // ());
}

# Where a file is after the conversion; undef if it does not move
sub new_path
{
	my ($self, $new, $path) = @_;
	my ($folder) = grep { is_within($path, $_) } $self->moving_folders;
	return defined $folder ? $new->{data} . substr($path, length($folder)) : undef;
}

# A line of a file with settings, as it must be after the conversion
sub converted_line
{
	my ($self, $new, $file, $line) = @_;
	return $line if $line !~ $SETTING;
	my ($name, $value) = (lc $+{name}, $+{value});
	return "#$line" if $IS_DEBIANS{$name} || $name eq 'cluster_name' && $value =~ m{/quorum_};
	if ($name eq 'unix_socket_directories')
	{
		my @others = grep { !m{\A(?:/var)?/run/postgresql/?\z} && !$self->new_path($new, $_) }
		  split(/\s*,\s*/, $value);
		return "$name = '" . join(', ', uniq($new->{data} =~ s/'/''/gr, @others)) . "'";
	}
	if ($name =~ /\Ainclude/ && $value =~ m{\A\.\./} && $self->new_path($new, $file))
	{
		my $path = plain_path($value, dirname($file));
		return "$name = '$path'" if !$self->new_path($new, $path);
	}
	my $folders = join('|', map { quotemeta } $self->moving_folders);
	return $line =~ s{(?<![\w./-])(?:$folders)(?![\w.-])}{$new->{data}}gr;
}

# The text of a file with settings, as it must be after the conversion.  It can be converted again.
sub converted_text
{
	my ($self, $new, $file, $text) = @_;
	return $text =~ s/^(.+)$/$self->converted_line($new, $file, "$1")/gemr;
}

# Debian's folder with the settings as an archive, without the files for Debian's tools
sub settings_archive
{
	my ($self) = @_;
	my @excluded = map { "--exclude=./$_" } qw(start.conf pg_ctl.conf environment);
	return run($self->{user}, undef, qw(tar -chf - -C), $self->config_folder, @excluded, '.');
}

sub may
{
	my ($user, $test, $path) = @_;
	my ($status) = capture($user, undef, 'test', $test, $path);
	return $status == 0;
}

# End the command if the new user could not use a file that a setting names, and that stays.
sub require_access
{
	my ($self, $new, @settings) = @_;
	return if $new->{user} eq $self->{user};
	my %last = map { ($_->{name} =~ /\Ainclude/ ? $_->{value} : $_->{name}) => $_ } @settings;
	delete @last{ keys %IS_DEBIANS, 'unix_socket_directories' };
	my @files = map { { name => 'include', value => $_ } } uniq(map { $_->{file} } @settings);
	for my $setting (@last{ sort keys %last }, @files)
	{
		my ($name, $path) = @$setting{qw(name value)};
		next
		  if $path !~ m{\A/}
		  || $self->new_path($new, $path)
		  || is_within($path, $self->file('tls'));
		my $test = -d $path && $name !~ /\Ainclude/ ? '-w' : '-r';
		next if !may($self->{user}, $test, $path) || may($new->{user}, $test, $path);
		fail(
			"the user $new->{user} could not use \"$path\", which \"$name\" names in the member's settings",
			'Give that user access to it, or change the setting.');
	}
	return;
}

# End the command if the member would lose a setting, or could not start with one.
sub require_convertible_settings
{
	my ($self, $new) = @_;
	my @settings = $self->all_settings;
	my %value = map { ($_->{name} => $_->{value}) } @settings;
	if (defined $value{data_directory} && !is_same_file($value{data_directory}, $self->{data}))
	{
		fail(
			"the member's settings have the data in \"$value{data_directory}\", but its description in \"$self->{data}\"",
			'Correct "data" in "' . $self->file('member') . '".');
	}
	for my $file (grep { !$self->new_path($new, $_) } uniq(map { $_->{file} } @settings))
	{
		my $text = $self->text_of($file);
		next if $self->converted_text($new, $file, $text) eq $text;
		fail(
			"\"$file\" names places that the member leaves, and may be for other servers too",
			'Move those settings into "' . $self->config_folder . '/postgresql.conf".');
	}
	$self->require_access($new, @settings);
	return if !$self->{cluster};

	for my $name (qw(environment pg_ctl.conf))
	{
		next if $self->text_of($name) !~ /^\h*(?!pg_ctl_options\h*=\h*'')[^#\s]/m;
		fail('only Debian\'s tools read "' . $self->config_folder . "/$name\"",
			'Move what it says into postgresql.conf or into a drop-in of the unit, and empty it.');
	}
	$self->settings_archive;
	return;
}

# What the conversion must remember of the settings, as pairs for its journal
sub facts_of_settings
{
	my ($self) = @_;
	my @settings = $self->all_settings;
	my %value = map { ($_->{name} => $_->{value}) } @settings;
	return (
		hba_file => $value{hba_file} // $self->config_folder . '/pg_hba.conf',
		ident_file => $value{ident_file} // $self->config_folder . '/pg_ident.conf',
		setting_files => join("\t", uniq(map { $_->{file} } @settings)));
}

# Give the new data folder the settings and the rules for logins.  The fields of facts_of_settings()
# must be set.
sub carry_settings
{
	my ($self, $new) = @_;
	if ($self->{cluster})
	{
		my @extract = (qw(tar --no-overwrite-dir -xf - -C), $new->{data});
		run($new->{user}, $self->settings_archive, @extract);
	}
	for my $file (split(/\t/, $self->{setting_files}))
	{
		my $path = $self->new_path($new, $file) // next;
		$new->edit_settings(sub { $self->converted_text($new, $file, @_) }, $path);
	}
	for my $kind (qw(hba ident))
	{
		my $file = $self->{"${kind}_file"};
		my $moved = $self->new_path($new, $file);
		my $text = defined $moved ? read_file($moved, $new->{user}) : $self->text_of($file);
		$text = $kind eq 'hba' ? with_owners_rule($text) : with_owners_map($text, $new->{user})
		  if $new->{user} ne $self->{user};
		write_file("$new->{data}/pg_$kind.conf", $text, oct(640), $new->{user});
	}
	return;
}

# The superuser logs in as the member's user, which is not "postgres" any more.
sub with_owners_rule
{
	my ($text) = @_;
	$text =~ s/^local\h+all\h+postgres\h+peer(?:\h+map=owner)?\h*\n//mg;
	return $text =~ s/\A(?:#.*\n)*\K/local    all       postgres              peer map=owner\n/r;
}

sub with_owners_map
{
	my ($text, $user) = @_;
	my $line = "owner $user postgres\n";
	return index("\n$text", "\n$line") >= 0 ? $text : "$line$text";
}

# Give the new unit the operator's drop-ins.  That named pg_quorum.conf was this command's own.
sub carry_drop_ins
{
	my ($self, $new) = @_;
	return if !$self->{cluster};
	my ($from, $to) = map { PgQuorum::Member::Unit::unit_file($_) . '.d' } $self, $new;
	for my $name (grep { /\.conf\z/ && $_ ne 'pg_quorum.conf' } files_in($from))
	{
		my $text = read_file("$from/$name");
		if ($text =~ s/^(\h*$DEBIANS_DIRECTIVE\h*=(?:.*\\\n)*.*)/$1 =~ s{^}{#}mgr/gem)
		{
			say_line("Lines about Debian's way to run a server are comments in \"$to/$name\".");
		}
		make_folder($to, oct(755));
		write_file("$to/$name", $text, (stat("$from/$name"))[2] & oct(777));
	}
	return;
}

1;

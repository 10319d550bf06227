# PgQuorum::Command::Convert - the command "convert", which moves a member of OldLayout.pm into one folder.
#
# After its checks, it writes a "journal" beside the member's lock.  That has the old description, and
# all that the steps could not find out again.  Each of @STEPS can be repeated, and is on the disk
# before the journal says that it is done.  Meanwhile Remains.pm refuses the member.  Other programs
# cannot start it either, in the old place or the new: PG_VERSION has another name until the end.
#
# An object has these fields:
#
#   old   the PgQuorum::Migration::OldLayout.  It has the lines of the journal as further fields:
#           place        the member's new folder
#           source       the real path of its data
#           ran          whether it ran
#           unit_state   see OldLayout.pm
#           done         the number of steps that are done
#   new   the PgQuorum::Member that it becomes
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Convert.pm

package PgQuorum::Command::Convert;

use strict;
use warnings;
use Cwd 'abs_path';
use Fcntl qw(O_DIRECTORY O_NOFOLLOW O_RDONLY :flock);
use File::Basename qw(basename dirname);
use File::Spec;
use List::Util 'any';
use POSIX ();
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Base::Volume;
use PgQuorum::Command::Actions;
use PgQuorum::Command::Choose;
use PgQuorum::Command::Restart;
use PgQuorum::Member;
use PgQuorum::Member::Standalone;
use PgQuorum::Member::Unit;
use PgQuorum::Migration;
use PgQuorum::Migration::OldLayout;

# Places in the result of stat()
use constant { STAT_DEVICE => 0, STAT_OWNER => 4 };

use constant HIDDEN_VERSION => 'PG_VERSION.converting';

# See src/member/membership/fence.c.
use constant IDENTITY => 'pg_quorum.identity';

# This file in the new folder shows that the member ran, and is not started yet.
use constant RESUME => 'resume';

# What a member needs besides its present files, so that it can start
use constant SPARE_BYTES => 64 * 1024**2;
use constant SPARE_INODES => 100;

my @JOURNAL = qw(address port version bin user cluster data hba_file ident_file setting_files
  place source ran unit_state done);

my @STEPS = qw(stop_old move_data remove_old_data copy_folder link_folder hand_over carry_settings
  replace_unit finish);

sub new
{
	my ($class, $old) = @_;
	my %fields = (
		%$old{qw(name home address port version bin)},
		user => PgQuorum::Member::Standalone::new_user());
	my $new = bless \%fields, 'PgQuorum::Member';
	$new->{data} = $new->file('data');
	return bless { old => $old, new => $new }, $class;
}

sub from_journal
{
	my ($class, $home, $name) = @_;
	my %line =
	  read_file(PgQuorum::Migration::OldLayout::journal_of($home, $name)) =~ /^(\w+) = (.*)$/mg;
	return $class->new(
		PgQuorum::Migration::OldLayout->adopt({ %line, home => $home, name => $name }));
}

sub journal
{
	my ($self) = @_;
	return PgQuorum::Migration::OldLayout::journal_of($self->{old}->folder, $self->{old}{name});
}

sub write_journal
{
	my ($self) = @_;
	my $old = $self->{old};
	my @lines = map { "$_ = $old->{$_}\n" } grep { defined $old->{$_} } @JOURNAL;
	return write_file($self->journal, join('', @lines), oct(644));
}

sub target { my ($self) = @_; return "$self->{old}{place}/data" }

# Does the old data folder become the member's folder?
sub is_in_place { my ($self) = @_; return $self->{old}{place} eq $self->{old}{source} }

# ---------------------------------------------------------------------------
# The checks

sub existing_part
{
	my ($path) = @_;
	$path = dirname($path) while !-e $path;
	return $path;
}

# The path without links, of a file that need not exist
sub real_path
{
	my ($path) = @_;
	$path = File::Spec->rel2abs($path);
	return -e $path
	  ? abs_path($path)
	  : File::Spec->catdir(real_path(dirname($path)), basename($path));
}

# Can rename() move files between these folders?  Two mounts of one file system do not permit that.
# Linux tells so before it looks for the file.
sub is_same_mount
{
	my ($one, $other) = @_;
	return 0 if (stat($one))[STAT_DEVICE] != (stat($other))[STAT_DEVICE];
	return rename("$one/.no such file", "$other/.no such file") || !$!{EXDEV};
}

sub must_copy
{
	my ($self) = @_;
	return !is_same_mount($self->{old}{source}, existing_part($self->target));
}

sub refuse
{
	my ($cause, $hint) = @_;
	return fail("the member was not converted: $cause", $hint);
}

sub require_mounted
{
	my ($place) = @_;
	my ($absent) = PgQuorum::Base::Volume::absent_above($place) or return;
	return refuse("\"$absent\" is in /etc/fstab, but is not mounted",
		'Mount it, or remove its line there.');
}

sub fail_without_instance
{
	my ($folder) = @_;
	return fail("there is no instance in \"$folder\"", 'Mount its disk, and repeat this command.');
}

# End the command unless the new folder is free, and safe from other users.
sub require_free_place
{
	my ($self) = @_;
	my $old = $self->{old};
	my ($place, $source, $folder) = (@$old{qw(place source)}, abs_path($old->file('.')));
	my $hint = 'Name a folder that does not exist yet with --data.';
	require_mounted($place);
	refuse("\"$place\" is in a folder that the member leaves", $hint)
	  if any { $place ne $_ && PgQuorum::Migration::OldLayout::is_within($place, $_) } $source,
	  $folder,
	  $old->config_folder;

	my @others = grep { $_ ne 'lost+found' && "$place/$_" ne $source } files_in($place);
	@others = grep { $_ eq 'data' } @others if $self->is_in_place || $place eq $folder;
	refuse("folder \"$place\" is not empty", $hint) if @others;

	local $PgQuorum::Base::Common::ON_FAILURE = sub {
		local $PgQuorum::Base::Common::ON_FAILURE = undef;
		refuse($_[0], $hint);
	};
	PgQuorum::Member::Standalone::require_roots_folder(
		$self->is_in_place ? dirname($place) : $place);
	return;
}

# The links in a data folder that lead to more of the instance
sub links_in
{
	my ($data) = @_;
	return grep { -l } "$data/pg_wal", map { "$data/pg_tblspc/$_" } files_in("$data/pg_tblspc");
}

# End the command if a part of the old folders cannot move.
sub require_movable_files
{
	my ($self) = @_;
	my $old = $self->{old};
	my ($source, $folder) = ($old->{source}, abs_path($old->file('.')));
	for my $point (PgQuorum::Base::Volume::mount_points_in('/proc/self/mounts'))
	{
		my $is_in_way =
		  PgQuorum::Migration::OldLayout::is_within($point, $source) && $point ne $source;
		$is_in_way ||= $point eq $folder && $old->{place} ne $folder;
		next if !$is_in_way;
		refuse("\"$point\" is a mount point", 'Mount it elsewhere, and put a link in its place.');
	}
	for my $link (links_in($source))
	{
		my $path = readlink($link);
		refuse("the link \"$link\" is relative", 'Give it an absolute path.') if $path !~ m{\A/};
		PgQuorum::Member::Standalone::require_roots_folder(dirname($path));
	}
	return;
}

sub require_room
{
	my ($self) = @_;
	return if !$self->must_copy;
	my $source = $self->{old}{source};
	my $volume = existing_part($self->target);

	# A running server removes files while du counts, which makes it fail.
	my ($kilobytes, $inodes) =
	  map { ((capture(undef, undef, 'du', '-s', $_, $source))[1] =~ /\A(\d+)/)[0] } qw(-k --inodes);
	refuse("the size of \"$source\" is not known") if !$kilobytes || !$inodes;
	my $space = PgQuorum::Base::Volume::space($volume);
	refuse("the free space in \"$volume\" is not known: $space->{error}") if $space->{error};

	my $needed = 1024 * $kilobytes + SPARE_BYTES;
	my $hint = 'Make room there, or name another folder with --data.';
	if (defined $space->{free} && $space->{free} < $needed)
	{
		my @megabytes = map { int($_ / 1024**2) } $needed, $space->{free};
		refuse("it needs $megabytes[0] MB in \"$volume\", which has $megabytes[1] MB", $hint);
	}
	my $free_inodes = PgQuorum::Base::Volume::scarce_inodes($volume, $inodes + SPARE_INODES);
	refuse("it has $inodes files, and \"$volume\" has room for $free_inodes", $hint)
	  if defined $free_inodes;
	return;
}

# Set the new folder, and end the command unless the member can move there.
sub choose_place
{
	my ($self, $option) = @_;
	my $old = $self->{old};
	$old->{place} = real_path($option->{data} // $old->default_place);
	$self->require_free_place;
	$self->require_movable_files;

	# The operator may have given the data a faster disk.  In a container, it would be on no volume.
	if (   !defined $option->{data}
		&& $self->must_copy
		&& is_same_mount(existing_part($old->{place}), '/'))
	{
		refuse(
			"its data would leave the volume of \"$old->{source}\" for the root file system",
			'Mount a volume at "'
			  . dirname($old->{place})
			  . '", or name the new folder with --data.');
	}
	$self->require_room;
	return;
}

# Returns the conversion of a member, after all checks.
sub plan_for
{
	my ($class, $old, $option) = @_;
	my $owner = user_name((stat($old->file('member')))[STAT_OWNER]);
	fail("only $owner can run \"convert\" for member \"$old->{name}\"") if $owner ne user_name($>);
	if (!$old->is_made)
	{
		refuse('it has no whole instance',
			"Remove it with \"pg_quorum destroy --name $old->{name}\".");
	}
	my $error = $old->configuration_error;
	refuse("it would not start again: $error", 'Correct its configuration first.') if $error;

	my $self = $class->new($old);
	$old->{source} = abs_path($old->{data});
	$self->choose_place($option);
	PgQuorum::Member::Standalone::add_user() if $> == 0;
	$old->require_convertible_settings($self->{new});
	my %facts = ($old->facts_of_settings, unit_state => $old->unit_state, done => 0);
	%$old = (%$old, %facts, ran => $old->is_running ? 1 : 0);
	return $self;
}

# Has the old data folder still all that is in the new one?
sub has_whole_source
{
	my ($self) = @_;
	my $source = $self->{old}{source};
	return 0 if $self->{old}{done} > 1 || $self->target eq $source;
	return !any { !lstat("$source/$_") } files_in($self->target);
}

# A repeated command may name another folder while the old one has all data, as after a full disk.
sub change_place
{
	my ($self, $option) = @_;
	my $old = $self->{old};
	return if !defined $option->{data} || real_path($option->{data}) eq $old->{place};
	if ($self->is_in_place || !$self->has_whole_source)
	{
		fail("member \"$old->{name}\" is on its way to \"$old->{place}\"",
			'Repeat this command without --data.');
	}
	$old->{done} = 0;
	$self->write_journal;
	run(undef, undef, qw(rm -rf), $self->target);
	rmdir($old->{place});    # unchecked: it may be a mount point
	$self->choose_place($option);
	return;
}

# ---------------------------------------------------------------------------
# The steps

sub sync_volume_of
{
	my ($path) = @_;
	run(undef, undef, qw(sync -f), $path);
	return;
}

# Returns a path of the old data folder that the folder's user cannot lead elsewhere by a link.
sub open_source
{
	my ($self) = @_;
	my $old = $self->{old};
	if (!$self->{source_handle})
	{
		sysopen(my $handle, $old->{source}, O_RDONLY | O_DIRECTORY | O_NOFOLLOW)
		  or fail("could not open \"$old->{source}\": $!", 'Mount its disk, if it has one.');
		my $owner = user_name((stat($handle))[STAT_OWNER]);
		fail("\"$old->{source}\" belongs to $owner, not to $old->{user}",
			'Mount its disk, if it has one.')
		  if $owner ne $old->{user} && !$self->is_in_place;
		$self->{source_handle} = $handle;
	}
	return "/proc/$$/fd/" . fileno($self->{source_handle});
}

# The names in the old data folder that belong to the instance
sub source_entries
{
	my ($self) = @_;
	return if $self->target eq $self->{old}{source};
	my @names = grep { $_ ne 'lost+found' } files_in($self->open_source);
	return grep { $_ ne 'data' || !$self->is_in_place } @names;
}

# End the command if a supervisor has the data, which may be in another container (Foreground.pm).
sub lock_source
{
	my ($self) = @_;
	$self->open_source;
	my $is_decided = sub { flock($self->{source_handle}, LOCK_EX | LOCK_NB) || !$!{EWOULDBLOCK} };
	refuse("\"$self->{old}{source}\" is in use by another server", 'Stop that first.')
	  if !wait_for(5, $is_decided);
	return;
}

# A supervisor stays, unless it is that of the unit, which may change.
sub stop_old
{
	my ($self) = @_;
	my $old = $self->{old};
	my $source = $self->open_source;
	if (-e "$source/PG_VERSION")
	{
		$old->{unit_state} eq 'none' ? $old->pause : $old->stop;
		$self->lock_source;
		rename("$source/PG_VERSION", "$source/${\ HIDDEN_VERSION}")
		  or fail("could not rename PG_VERSION in \"$old->{source}\": $!");
	}
	fail_without_instance($old->{source}) if !-e "$source/${\ HIDDEN_VERSION}";

	# From now on, this folder shows that the new volume is mounted.
	make_folder($self->target, oct(700));
	return sync_volume_of($source);
}

# The inode and the time of creation of a file, as the server writes them
sub marks_of
{
	my ($path) = @_;
	my ($inode, $seconds, $fraction) =
	  run(undef, undef, 'stat', '-c', '%i %.9W', $path) =~ /\A(\d+) (\d+)\D?(\d*)/;
	return (sprintf('%020s', $inode), sprintf('%020s', $seconds ? "$seconds$fraction" : 0));
}

# The server takes a copy of its files for one that may have forgotten its promises.  This one has
# all, and the original will never run again.  An original that was a copy itself stays one.
sub carry_identity
{
	my ($original, $copy) = @_;
	return if !-f $original || -l $copy;
	my $text = read_file($copy);
	my $marks = qr/^inode (\d+)\nbirth (\d+)$/m;
	my ($inode, $birth) = map { sprintf('%020s', $_) } $text =~ $marks or return;
	my ($own_inode, $own_birth) = marks_of($original);
	return
	  if $inode ne $own_inode || $birth ne $own_birth && $birth =~ /[1-9]/ && $own_birth =~ /[1-9]/;

	# The new file must have its own marks, which the renaming of a draft keeps.
	my $write = sub {
		my ($out, $draft) = @_;
		my $lines = sprintf("inode %s\nbirth %s", marks_of($draft));
		return write_all($out, $text =~ s/$marks/$lines/r);
	};
	return write_file($copy, $write, oct(600));
}

# Originals that must be copied stay until all copies are on the disk.
sub move_data
{
	my ($self) = @_;
	my ($place, $target) = ($self->{old}{place}, $self->target);
	my $source = $self->open_source;
	chown(0, 0, $place) or fail("could not give \"$place\" to root: $!") if $> == 0;
	fail("\"$target\" is a link") if -l $target;
	progress("moving the data to \"$target\"");
	my @left;
	for my $name ($self->source_entries)
	{
		next if rename("$source/$name", "$target/$name");
		fail("could not move \"$name\" to \"$target\": $!") if !$!{EXDEV};
		push(@left, $name);
	}
	if (@left)
	{
		run(undef, undef, qw(rm -rf), map { "$target/$_" } @left);
		run(undef, undef, qw(cp -a), (map { "$source/$_" } @left), $target);
		carry_identity("$source/${\ IDENTITY}", "$target/${\ IDENTITY}");
	}
	fail_without_instance($self->{old}{source}) if !-e "$target/${\ HIDDEN_VERSION}";
	return sync_volume_of($target);
}

sub remove_old_data
{
	my ($self) = @_;
	my $old = $self->{old};
	return if !-e $old->{source};
	my $source = $self->open_source;
	run(undef, undef, qw(rm -rf), map { "$source/$_" } $self->source_entries);
	sync_volume_of($source);
	remove_file($old->{data}) if -l $old->{data};
	sync_paths(dirname($old->{source})) if rmdir($old->{source});
	return;
}

# The certificates, the notes of other commands, and the new description
sub copy_folder
{
	my ($self) = @_;
	my ($old, $place) = ($self->{old}, $self->{old}{place});
	my $folder = abs_path($old->file('.'));
	my @names =
	  $place eq $folder ? () : grep { !/\A(?:member|data|lost\+found)\z/ } files_in($folder);
	if (@names)
	{
		run(undef, undef, qw(rm -rf), map { "$place/$_" } @names);
		run(undef, undef, qw(cp -a), (map { "$folder/$_" } @names), $place);
	}
	chmod(oct(755), $place) or fail("could not change the mode of \"$place\": $!");
	$self->{new}->write_description($place);
	return sync_volume_of($place);
}

sub link_folder
{
	my ($self) = @_;
	my ($new, $place) = ($self->{new}, $self->{old}{place});
	my $link = PgQuorum::Member::Standalone::link_of($new);
	if (-e $link && !is_same_file($link, $place))
	{
		run(undef, undef, qw(rm -rf), map { "$link/$_" } files_in($link));
		-l $link or rmdir($link) or fail("could not remove \"$link\": $!");
	}
	PgQuorum::Member::Standalone::link_to($new, $place);
	return sync_volume_of($new->folder);
}

# Give the files to the new user.  Of a folder to which a link leads, it gets only the old user's.
sub hand_over
{
	my ($self) = @_;
	my ($old, $new) = @$self{qw(old new)};
	return if $> != 0;
	PgQuorum::Member::Standalone::take_files($new);
	for my $link (links_in($new->{data}))
	{
		run(undef, undef, qw(chown -R -P -h), "--from=$old->{user}", "$new->{user}:", "$link/");
		sync_volume_of("$link/");
	}
	my $lock = PgQuorum::Command::Choose::lock_file($new->folder, $new->{name});
	POSIX::lchown(scalar getpwnam($new->{user}), -1, $lock);    # unchecked: root needs no file
	return sync_volume_of($new->{data});
}

sub carry_settings
{
	my ($self) = @_;
	my ($old, $new) = @$self{qw(old new)};
	$old->carry_settings($new);
	$old->carry_drop_ins($new);
	return sync_volume_of($new->{data});
}

sub replace_unit
{
	my ($self) = @_;
	my ($old, $new) = @$self{qw(old new)};
	$old->remove_from_debian;
	return if $old->{unit_state} eq 'none';
	PgQuorum::Member::Unit::write_unit($new) if PgQuorum::Member::Unit::is_outdated($new);
	return if !PgQuorum::Member::Unit::can_use_systemd();
	PgQuorum::Member::Unit::systemctl('daemon-reload');
	PgQuorum::Member::Unit::install($new) if $old->{unit_state} eq 'enabled';
	return;
}

sub finish
{
	my ($self) = @_;
	my ($new, $target) = ($self->{new}, $self->target);
	write_file($new->file(RESUME), '', oct(644)) if $self->{old}{ran};
	rename("$target/${\ HIDDEN_VERSION}", "$target/PG_VERSION")
	  or -e "$target/PG_VERSION"
	  or fail("could not rename PG_VERSION in \"$target\": $!");
	return sync_paths($target);
}

sub take_steps
{
	my ($self) = @_;
	my $old = $self->{old};

	# After a reboot, the next step could take an empty mount point for the new folder.
	require_mounted($old->{place});
	fail_without_instance($self->target) if $old->{done} > 0 && !-d $self->target;
	while ($old->{done} < @STEPS)
	{
		$self->write_journal;
		my $step = $STEPS[ $old->{done} ];
		$self->$step;
		$old->{done}++;
	}
	delete $self->{source_handle};
	remove_file($self->journal);

	# Whoever has the old member, as the turn of Restart.pm does, now has the new one.
	%$old = (%{ $self->{new} }, pause => $old->{pause});
	return bless $old, 'PgQuorum::Member';
}

# ---------------------------------------------------------------------------
# The command

# Start a converted member if it ran before.
sub resume
{
	my ($member) = @_;
	return if !-e $member->file(RESUME);
	PgQuorum::Command::Actions::start($member);
	remove_file($member->file(RESUME));
	return;
}

# Others may stop only when this member has what they have.
sub await_catching_up
{
	my ($member) = @_;
	return if wait_for(60, sub { defined $member->try_sql('SELECT quorum.revision()') });
	return fail(
		'the member is converted, but has not caught up within a minute',
		'Do not restart another one before "pg_quorum doctor" finds nothing.');
}

# The turn of an interrupted command would keep the other members waiting.  Once noted, it ends with
# this process.
sub end_earlier_turn
{
	my ($member) = @_;
	return if PgQuorum::Migration::objection($member) || !$member->has_leader;
	await_catching_up($member);
	return PgQuorum::Command::Restart::note_turn($member);
}

# Convert a member that runs, when the cluster can spare it.
sub convert_in_turn
{
	my ($self, $option) = @_;
	my $member = $self->{old};
	my $convert = sub { resume($self->take_steps) };
	if (my $objection = PgQuorum::Migration::objection($member))
	{
		PgQuorum::Command::Actions::require_no_turn($member, $option, $objection);
		return $convert->();
	}
	my $had_leader = $member->has_leader;
	my $convert_and_wait = sub {
		$convert->();
		await_catching_up($member) if $had_leader;
	};
	return PgQuorum::Command::Restart::in_turn($member, $option, $convert_and_wait);
}

# The PgQuorum::Cluster::Remains of the member that the options mean.  Holds its lock until this process ends.
sub locked_remains
{
	my ($option) = @_;
	my $remains = PgQuorum::Command::Choose::remains({ name => $option->{name} });
	my ($name, $member) = @$remains{qw(name member)};
	my $home = $member ? $member->folder : PgQuorum::Member::home();

	# The lock's file changes its owner at another step than the description does.
	my $lock = PgQuorum::Command::Choose::lock_file($home, $name);
	my $user = $member && $member->{user};
	$user = user_name((stat($lock))[STAT_OWNER]) if $remains->{state} eq 'converting' && -e $lock;
	PgQuorum::Command::Choose::lock_name($home, $name, $user);
	return PgQuorum::Command::Choose::remains({ name => $name });
}

# For --if-needed
sub is_done
{
	my (undef, $option) = @_;
	my $remains = PgQuorum::Command::Choose::remains({ name => $option->{name} });
	return 0 if $remains->{state} ne 'whole';
	my $member = $remains->{member};
	return 0 if $member->has_old_layout || -e $member->file(RESUME);
	require_same_place($member, $option);
	return 1;
}

sub require_same_place
{
	my ($member, $option) = @_;
	my $place = abs_path($member->file('.'));
	return if !defined $option->{data} || real_path($option->{data}) eq $place;
	return fail("member \"$member->{name}\" has one folder already, \"$place\"",
		'Leave --data out.');
}

# The command "convert"
sub convert
{
	my (undef, $option) = @_;
	my $remains = locked_remains($option);
	my $name = $remains->{name};
	my ($self, $member);
	if ($remains->{state} eq 'converting')
	{
		my $home = PgQuorum::Member::home();
		fail("only root can run \"convert\" for member \"$name\"")
		  if !PgQuorum::Migration::OldLayout::is_converting($home, $name);
		$self = PgQuorum::Command::Convert->from_journal($home, $name);
		$self->change_place($option);
		$member = $self->{old};
	}
	else
	{
		$member = PgQuorum::Command::Choose::usable_member($remains, 'other');
		if ($member->has_old_layout)
		{
			$self = PgQuorum::Command::Convert->plan_for($member, $option);

			# A refusal must come before the journal exists.
			$self->lock_source if !$member->{ran} && !$member->is_supervised;
		}
		else
		{
			require_same_place($member, $option);
			return say_line("Member \"$name\" has one folder already.")
			  if !-e $member->file(RESUME);
		}
	}

	if ($self && !$member->{done} && $member->is_running)
	{
		$self->convert_in_turn($option);
	}
	else
	{
		$self->take_steps if $self;
		my $ran = -e $member->file(RESUME);
		resume($member);
		end_earlier_turn($member) if $ran;
	}
	my $place = abs_path($member->file('.'));
	return summary(
		"Member \"$name\" now has all its files in \"$place\", and belongs to the user $member->{user}."
	);
}

1;

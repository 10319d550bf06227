# PgQuorum::Launcher::Directory - the data directory of "pg_quorum etcd".
#
# Procedures for etcd move, remove and replace the folder "member".  Our PostgreSQL instance is
# beside it, in the folder "pg_quorum", because people delete "member" after a takeover.  So each
# start has to find out which of the two counts.  This module gathers the facts, lets Decision.pm
# choose the action, carries that out, and keeps the files from which the next start gets its facts:
#
#   pg_quorum/etcd.seen     the fingerprint of etcd's database (see Takeover.pm) when the instance
#                           was made; empty if there was no database
#   pg_quorum/member.id     the "id": a random name of the instance, not Raft's id of the member
#   member/snap/pg_quorum   the "marker": that id, and "used" beside files that are taken over
#   pg_quorum/db.label      the label of the snapshot that the last stop has left as member/snap/db
#   pg_quorum.taken_over    the fingerprint of a database of etcd that is out of date
#
# Data that no longer counts is "set aside": it gets the suffix ".old-N".  README.md in this folder
# has the details.
#
# A start calls look(), take(), begin() if there is no instance, and finish() when the member is
# ready.  After the server has ended, it calls set_aside_if_replaced() and leave_snapshot().
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Directory.pm

package PgQuorum::Launcher::Directory;

use strict;
use warnings;
use Carp 'confess';
use Fcntl qw(:DEFAULT :flock);
use File::Basename 'dirname';
use POSIX ();
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Launcher::Decision;
use PgQuorum::Launcher::Instance;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Owners;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Takeover;
use PgQuorum::Migration;

# While there is no current snapshot, member/snap/db is a link to this path, which does not exist.
# So nobody gets old data for a backup, and etcd does not start.
use constant DANGLING_TARGET => 'kept-by-pg_quorum/use-etcdctl-snapshot-save';

# ---------------------------------------------------------------------------
# Reading the directory
# ---------------------------------------------------------------------------

# Look at the data directory that the options of Etcd/Options.pm name, and decide what a start does
# with it.  Returns the object.  It neither writes nor locks, and calls fail() if a file cannot be
# read.
sub look
{
	my ($class, $options) = @_;
	my $path = $options->{'data-dir'};
	my $self = bless {
		path => $path,
		member => "$path/member",
		taken_over_file => "$path/pg_quorum.taken_over",
		takeover => PgQuorum::Launcher::Takeover->new($path, $options->{'wal-dir'}),

		# The instance's folder: by its name, and by the path for its files, which take() changes
		instance_path => "$path/pg_quorum",
		folder => "$path/pg_quorum"
	}, $class;

	my $marker = read_if_exists("$path/member/snap/pg_quorum") // '';
	($self->{marker_id}, $self->{marker_says_used}) = split(' ', $marker);
	$self->{label} = $self->read_snapshot_label;
	$self->{takeover}->forget_database if $self->{label};

	$self->{facts} = $self->gather_facts($options);
	my $action = PgQuorum::Launcher::Decision::decide($self->{facts});
	$self->{action} = PgQuorum::Migration::upgrade(action => $action, $self->{folder});
	return $self;
}

# The action of Decision.pm that look() has found
sub action { my ($self) = @_; return $self->{action} }

# The object of Takeover.pm for etcd's files
sub takeover { my ($self) = @_; return $self->{takeover} }

# Did look() find a database of etcd?  A snapshot that a stop has left is none.
sub has_etcd_database { my ($self) = @_; return $self->{takeover}->has_database }

# Did look() find a database of etcd that was taken over before?
sub is_taken_over { my ($self) = @_; return $self->{facts}{taken_over} eq 'yes' }

# Is there an instance now, with the record of how it began?  If not, a start must call begin().
sub has_instance
{
	my ($self) = @_;
	return -d "$self->{folder}/data" && defined read_if_exists("$self->{folder}/etcd.seen");
}

# The contents of a plain file; undef if there is none
sub read_if_exists
{
	my ($path) = @_;
	return -f $path ? read_file($path) : undef;
}

# The id of the instance; undef until a marker has been written for it
sub read_id
{
	my ($self) = @_;
	return read_if_exists("$self->{folder}/member.id") || undef;
}

# The label of member/snap/db if a stop of some instance has left that file; otherwise ""
sub read_snapshot_label
{
	my ($self) = @_;
	return '' if !defined $self->{marker_id} || $self->{marker_says_used};
	return PgQuorum::Launcher::Takeover::snapshot_label("$self->{member}/snap/db") // '';
}

# Has the last stop of this instance left the snapshot with this label?
sub is_last_snapshot
{
	my ($self, $label) = @_;
	my $last_label = read_if_exists("$self->{folder}/db.label") // '';
	return $label eq $last_label;
}

# The argument of Decision::decide()
sub gather_facts
{
	my ($self, $options) = @_;
	return {
		database => $self->database_fact,
		wal => $self->{takeover}->has_wal ? 'yes' : 'no',
		marker => $self->marker_fact,
		taken_over => $self->taken_over_fact,
		instance => $self->instance_fact,
		id => $self->id_fact,
		state => $options->{'initial-cluster-state'}
	};
}

sub database_fact
{
	my ($self) = @_;
	if ($self->{label})
	{
		return $self->is_last_snapshot($self->{label}) ? 'last_snapshot' : 'other_snapshot';
	}
	return 'none' if !$self->has_etcd_database;
	return $self->{takeover}->is_restored ? 'restored' : 'etcd';
}

sub marker_fact
{
	my ($self) = @_;
	return 'none' if !defined $self->{marker_id};
	return $self->{marker_says_used} ? 'used' : 'plain';
}

sub taken_over_fact
{
	my ($self) = @_;
	return 'no' if !$self->has_etcd_database;
	my $fingerprint = read_if_exists($self->{taken_over_file});
	return $self->{takeover}->has_fingerprint($fingerprint) ? 'yes' : 'no';
}

sub instance_fact
{
	my ($self) = @_;
	return 'none' if !-d "$self->{folder}/data";
	my $fingerprint = read_if_exists("$self->{folder}/etcd.seen");
	return 'unfilled' if !defined $fingerprint;
	return 'fresh' if $fingerprint eq '';
	return $self->{takeover}->has_fingerprint($fingerprint) ? 'this_db' : 'other_db';
}

sub id_fact
{
	my ($self) = @_;
	my $id = $self->read_id;
	return 'empty' if !defined $id;
	return $id eq ($self->{marker_id} // '') ? 'same' : 'different';
}

# The message and the hint if the action is a refusal; otherwise the empty list
sub refusal
{
	my ($self) = @_;
	my ($action, $member, $instance) = @$self{qw(action member instance_path)};
	return if $action !~ /\Arefuse_/;

	if ($action eq 'refuse_out_of_date')
	{
		return (
			"etcd's files in \"$member\" are out of date: they were taken over before",
			"Move \"$member\" away.  To go back to their data all the same, remove \"$self->{taken_over_file}\"."
		);
	}
	if ($action eq 'refuse_changed')
	{
		my $message =
			"etcd's files in \"$member\" have changed since the member in \"$instance\" was made: "
		  . 'etcd has run on them, or they were replaced';
		my $hint = "To go on with the data of etcd, move \"$instance\" away, on all machines.  "
		  . "To go on with that of pg_quorum, move \"$member\" away.";
		return ($message, $hint);
	}
	if ($action eq 'refuse_snapshot')
	{
		my $message =
		  "\"$member\" has only a snapshot, which is not from the last stop of a member in \"$instance\"";
		my $hint =
		  "To go on with its data, restore \"$member/snap/db\" with \"etcdutl snapshot restore\".  "
		  . "To go on without, move \"$member\" away.";
		return ($message, $hint);
	}
	if ($action eq 'refuse_no_instance')
	{
		my $message = "\"$member\" has no data: that was in a folder \"pg_quorum\" beside it, "
		  . 'which is gone or has been replaced';
		my $hint = "Put that folder back as \"$instance\", or restore a snapshot.  "
		  . "To go on without that data, move \"$member\" away.";
		if (-d "$member/snap.old-1")
		{
			$hint .= '  To go back to the old files of etcd in it, '
			  . 'put "snap.old-1" and "wal.old-1" in place of "snap" and "wal".';
		}
		return ($message, $hint);
	}
	if ($action eq 'refuse_no_database')
	{
		my $wal = $self->{takeover}->folder('wal');
		return ("could not open \"$member/snap/db\": it does not exist",
			"etcd's WAL is in \"$wal\", and cannot be taken over without its database.");
	}
	confess("the action \"$action\" has no message");
}

# ---------------------------------------------------------------------------
# Steps that may fail, because "member" is read-only or the disk is full
# ---------------------------------------------------------------------------

# Rename a file or a folder to PATH.old-N.  Returns the suffix; undef and $! if that has failed.
sub set_aside
{
	my ($path) = @_;
	my $number = 1;
	$number++ while lstat("$path.old-$number");
	rename($path, "$path.old-$number") or return;
	sync_paths(dirname($path));
	return ".old-$number";
}

# Replace a small file, durably.  Returns false and $! if that has failed.
sub try_to_write
{
	my ($path, $text) = @_;
	replace_files({ name => $path, content => $text, mode => oct(644) }) or return 0;
	sync_paths(dirname($path));
	return 1;
}

# Open the folder $name in $parent, and make it if need be.  Returns a path to the open folder,
# which nobody can redirect; undef and $! if that has failed.
sub open_folder
{
	my ($self, $parent, $name) = @_;
	if (mkdir("$parent/$name"))
	{
		sync_paths($parent);
	}
	elsif (!$!{EEXIST})
	{
		return;
	}

	# Root follows no link that another user can have made.
	my $flags = O_RDONLY | O_DIRECTORY;
	$flags |= O_NOFOLLOW if $> == 0 && (stat($parent))[4] != 0;
	sysopen(my $handle, "$parent/$name", $flags) or return;
	push @{ $self->{open_folders} }, $handle;
	return '/proc/self/fd/' . fileno($handle);
}

# open_folder() for member/snap
sub open_snap_folder
{
	my ($self) = @_;
	my $member = $self->open_folder($self->{path}, 'member');
	return if !defined $member;
	return $self->open_folder($member, 'snap');
}

# Write the marker, with these words after the id, and then the id.  So an instance has an id only
# if its marker has existed.  Returns false and $! if that has failed.
sub write_marker
{
	my ($self, @words) = @_;
	my $id = $self->read_id // join('', map { sprintf('%04x', rand(2**16)) } 1 .. 4);
	my $snap = $self->open_snap_folder;
	return 0 if !defined $snap;
	my $is_linked = symlink(DANGLING_TARGET, "$snap/db");
	return 0 if !$is_linked && !$!{EEXIST};
	try_to_write("$snap/pg_quorum", join(' ', $id, @words) . "\n") or return 0;
	return try_to_write("$self->{folder}/member.id", $id);
}

# ---------------------------------------------------------------------------
# Before the server starts
# ---------------------------------------------------------------------------

# Lock the directory, and carry out the action as far as that needs no server.  Returns the object
# of Instance.pm for the instance that counts, which need not be made yet.  Calls fail() if the
# action is a refusal, if etcd or another launcher uses the directory, or if a step fails.
sub take
{
	my ($self) = @_;
	$self->{takeover}->keep_etcd_out;
	my @refusal = $self->refusal;
	fail(@refusal) if @refusal;

	$self->set_aside_for_restore if $self->{action} eq 'restore';
	$self->give_member_to_instance_owner;
	my $instance = PgQuorum::Launcher::Instance->take($self->{path});
	$self->notice_missing_member;
	$self->{folder} = $instance->{folder};
	$self->withdraw_snapshot
	  or fail("could not remove \"$self->{member}/snap/db\", which would become out of date: $!");
	return $instance;
}

# Instance->take() would lock the old instance too.  But root would then become its owner, who may
# not be able to read the restored files.
sub set_aside_for_restore
{
	my ($self) = @_;
	my $old = PgQuorum::Launcher::Instance->open_in($self->{path})
	  // fail("could not open folder \"$self->{instance_path}\": $!");
	my $in_use = "the data directory \"$self->{path}\" is in use by another \"pg_quorum etcd\"";
	flock($old->open_lock('launcher.lock'), LOCK_EX | LOCK_NB) or fail($in_use);
	PgQuorum::Launcher::Process::lock_killing_holders($old->open_lock('server.lock'), $old->{user})
	  or fail($in_use);
	$self->set_instance_aside("a snapshot was restored into \"$self->{member}\"");
	return;
}

sub set_instance_aside
{
	my ($self, $cause) = @_;
	my $path = $self->{instance_path};
	my $suffix = set_aside($path) // fail("could not rename \"$path\": $!");
	PgQuorum::Launcher::Log::line(warn => "$cause; the former data is kept in \"$path$suffix\"");
	return;
}

# In Instance->take(), root becomes the owner of the instance, who must be able to replace
# member/snap/db.
sub give_member_to_instance_owner
{
	my ($self) = @_;
	my $uid = PgQuorum::Launcher::Owners::owner($self->{instance_path});
	return if !$uid;
	return if $self->has_etcd_database || $self->{facts}{marker} eq 'none';
	return if !PgQuorum::Launcher::Owners::can_change_user();

	my $member = $self->open_folder($self->{path}, 'member');
	return if !defined $member;
	my $snap = $self->open_folder($member, 'snap');
	return if !defined $snap;
	for my $path ("$snap/db", "$snap/pg_quorum", "$snap/.", "$member/.")
	{
		POSIX::lchown($uid, -1, $path);    # unchecked: the step that needs it fails
	}
	return;
}

# Carry out the two actions for an instance whose folder "member" is gone.
sub notice_missing_member
{
	my ($self) = @_;
	my $action = $self->{action};
	return if $action ne 'go_on_without_member' && $action ne 'go_on_or_join';

	# Root may have become a user who cannot enter the data directory, nor set the instance aside.
	return if !-e "$self->{instance_path}/member.id";

	$self->{may_be_replaced} = $action eq 'go_on_or_join';
	if ($self->{facts}{id} ne 'empty')
	{
		my $text = "\"$self->{member}\" is gone, but the data is in \"$self->{instance_path}\"; "
		  . 'to begin without it, empty the whole directory';
		PgQuorum::Launcher::Log::line(warn => $text);
	}
	return;
}

# After take(): would etcd join as a new member here?  Then the server asks the cluster whether it
# awaits one in the place of this instance (src/member/start/vacancy.c).
sub may_be_replaced { my ($self) = @_; return $self->{may_be_replaced} }

# Take a snapshot out of member/snap/db, where it would become out of date.  It is deleted only if
# the instance has the same data.  Returns false and $! if that has failed.
sub withdraw_snapshot
{
	my ($self) = @_;

	# The label is read again: another launcher may have stopped between look() and the lock.
	my $label = $self->read_snapshot_label;
	return 0 if !$label && $self->{label};
	if ($label)
	{
		my $snap = $self->open_snap_folder;
		return 0 if !defined $snap;
		if ($self->has_instance && $self->is_last_snapshot($label))
		{
			unlink("$snap/db") or return 0;
		}
		else
		{
			set_aside("$snap/db") or return 0;
		}
		symlink(DANGLING_TARGET, "$snap/db");  # unchecked: it only explains why the file is missing
		sync_paths($snap);
	}
	remove_file("$self->{folder}/db.label") if -e "$self->{folder}/db.label";
	return 1;
}

# Record with which database of etcd, if any, a new or unfilled instance begins.  Calls fail() if
# the instance's folder cannot be written.
sub begin
{
	my ($self) = @_;
	write_file("$self->{folder}/member.id", '', oct(644));

	# The folder "etcd" exists while a takeover is unfinished.
	remove_folder("$self->{folder}/etcd");
	if ($self->has_etcd_database)
	{
		make_folder("$self->{folder}/etcd", oct(755));
		if (!$self->write_marker('used'))
		{
			PgQuorum::Launcher::Log::line(info => "could not write in \"$self->{member}\": $!");
		}
	}
	write_file("$self->{folder}/etcd.seen", $self->{takeover}->fingerprint, oct(644));
	return;
}

# ---------------------------------------------------------------------------
# When the member is ready
# ---------------------------------------------------------------------------

# The member is ready, so etcd's files are out of date: record that, and set them aside.  Leave a
# folder "member" with the marker, because scripts take that folder as the sign of a member with
# data.  What cannot be done in "member" only gets a warning.
sub finish
{
	my ($self) = @_;
	my $takeover = $self->{takeover};
	my $has_database = $self->has_etcd_database;

	# A second restore of the same snapshot can have the same fingerprint, and must not be refused.
	# If there is a marker, that tells the two apart.
	my $is_marked_restore = $takeover->is_restored && defined $self->read_id;
	$self->record_takeover if $has_database && !$is_marked_restore;
	remove_folder("$self->{folder}/etcd");
	return if $takeover->is_database_replaced;

	if ($has_database && !$self->set_etcd_folder_aside('snap'))
	{
		my $text = "could not set etcd's files in \"$self->{member}\" aside: $!; "
		  . 'they are out of date, so take no backup from them';
		PgQuorum::Launcher::Log::line(warn => $text);
		$self->record_takeover;
		return;
	}

	my $needs_marker = $has_database || $self->{facts}{marker} eq 'none' || !defined $self->read_id;
	if ($needs_marker && !$self->write_marker)
	{
		PgQuorum::Launcher::Log::line(warn => "could not write in \"$self->{member}\": $!");
		return;
	}

	# The WAL goes last, or etcd could start on an empty folder.  It stays if it is a mount point.
	$self->set_etcd_folder_aside('wal') if -e "$self->{member}/wal";
	return;
}

sub record_takeover
{
	my ($self) = @_;
	if (!try_to_write($self->{taken_over_file}, $self->{takeover}->fingerprint))
	{
		PgQuorum::Launcher::Log::line(warn => "could not write \"$self->{taken_over_file}\": $!");
	}
	return;
}

# Set member/snap or member/wal aside.  Returns false and $! if that has failed.
sub set_etcd_folder_aside
{
	my ($self, $name) = @_;
	my $member = $self->open_folder($self->{path}, 'member');
	return 0 if !defined $member;
	my $suffix = set_aside("$member/$name");
	return 0 if !defined $suffix;
	PgQuorum::Launcher::Log::line(
		info => "etcd's old files are kept in \"$self->{member}/$name$suffix\"");
	return 1;
}

# ---------------------------------------------------------------------------
# After the server has ended
# ---------------------------------------------------------------------------

# Set the instance aside if a new member is to take its place.  $event is the one for which the
# server was stopped (see Launcher.pm), or "".  Returns whether the instance was set aside, and
# calls fail() if it cannot be renamed.
sub set_aside_if_replaced
{
	my ($self, $event, $was_ready) = @_;
	return 0 if !$self->may_be_replaced;
	my $has_no_place = !$was_ready && ($event eq 'removed' || $event eq 'refused');
	return 0 if $event ne 'awaited' && !$has_no_place;

	$self->set_instance_aside(
		"\"$self->{member}\" is gone, and its member has no place in the cluster: joining as a new one"
	);
	return 1;
}

# The server has refused etcd's files, so the instance has nothing of them.  Let the next start take
# them over even if somebody has mended them meanwhile.  Calls fail() if that cannot be recorded.
sub mark_instance_unfilled
{
	my ($self) = @_;
	remove_file("$self->{folder}/etcd.seen");
	return;
}

# Move the snapshot that the server has written at its stop (src/member/worker/last_snapshot.c) to
# member/snap/db, where people look for a backup.  The snapshot is dropped if somebody has changed
# "member" meanwhile.  A failure only gets a warning.
sub leave_snapshot
{
	my ($self) = @_;
	my $snapshot = "$self->{folder}/data/pg_quorum.snapshot";
	my $label = PgQuorum::Launcher::Takeover::snapshot_label($snapshot);
	return if !defined $label;

	my $target = "$self->{member}/snap/db";
	if (!-e $target && $self->has_own_marker)
	{
		if (!$self->move_snapshot($snapshot, $label))
		{
			PgQuorum::Launcher::Log::line(warn => "leaving no snapshot in \"$target\": $!");
		}
	}
	unlink($snapshot);    # unchecked: the next start removes it
	return;
}

# Does "member" have the marker now that finish() writes?
sub has_own_marker
{
	my ($self) = @_;
	my $marker = read_if_exists("$self->{member}/snap/pg_quorum") // '';
	my $id = $self->read_id // '';
	return $marker eq "$id\n";
}

# Returns false and $! if the snapshot was not moved.
sub move_snapshot
{
	my ($self, $snapshot, $label) = @_;
	my $snap = $self->open_snap_folder;
	return 0 if !defined $snap;

	# etcd would found a cluster on a database without a WAL.  But it ends if it cannot write a file
	# ".touch" beside the database.
	my $is_made = mkdir("$snap/.touch");
	return 0 if !$is_made && !$!{EEXIST};
	sync_paths($snap);

	try_to_write("$self->{folder}/db.label", $label) or return 0;
	return rename($snapshot, "$snap/db");
}

1;

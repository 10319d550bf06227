# PgQuorum::Launcher::Directory - which data of a data directory counts.
#
# Procedures for etcd move, remove and replace the folder "member".  But our instance must be beside
# it, since that folder may be deleted after a takeover.  The rule:
#
#   The instance counts until it is superseded.  That takes a snapshot that was restored into "member"
#   and has not been used; or, if "member" is gone, the word of the cluster (src/member/membership/vacancy.c).
#
# What is superseded gets the suffix ".old-N".  Where both sides may have writes of their own, the start
# is refused.  These files keep the facts; no time of a file counts.
#
#   pg_quorum/etcd.seen     the mark of etcd's database when the instance was made; empty if there was none
#   pg_quorum/member.id     a random name, once "member" has the stamp; empty before.  Release 1.1 writes none
#   pg_quorum/db.label      the label of the snapshot that the last stop has left as member/snap/db
#   member/snap/pg_quorum   the stamp: that name, and "used" among the files that are taken over
#   pg_quorum.taken_over    the receipt: the mark of files that are out of date, also without the instance
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Directory.pm

package PgQuorum::Launcher::Directory;

use strict;
use warnings;
use Fcntl qw(:DEFAULT :flock);
use File::Basename 'dirname';
use POSIX ();
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Launcher::Instance;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Owners;
use PgQuorum::Launcher::Process;
use PgQuorum::Launcher::Takeover;

# Without that snapshot, member/snap/db points there.  So nobody gets old data for a backup, and etcd does not start.
use constant NOWHERE => 'kept-by-pg_quorum/use-etcdctl-snapshot-save';

sub log_line { my (@line) = @_; return PgQuorum::Launcher::Log::line(@line) }
sub text_of { my ($path) = @_; return -f $path ? read_file($path) : undef }

# Neither this nor verdict() writes or locks.
sub look
{
	my ($class, $options) = @_;
	my $path = $options->{'data-dir'};
	my $self = bless {
		path => $path,
		member => "$path/member",
		own => "$path/pg_quorum",
		receipt => "$path/pg_quorum.taken_over",
		takeover => PgQuorum::Launcher::Takeover->new($path, $options->{'wal-dir'}),
		joins => $options->{'initial-cluster-state'} eq 'existing'
	}, $class;
	$self->{folder} = $self->{own};
	@$self{qw(stamp is_used)} = split(' ', text_of("$path/member/snap/pg_quorum") // '');
	$self->{label} = $self->present_label;
	$self->{takeover}->disown if $self->{label};
	return $self;
}

sub takeover { my ($self) = @_; return $self->{takeover} }
sub has_files { my ($self) = @_; return $self->{takeover}->has_files }
sub id { my ($self) = @_; return text_of("$self->{folder}/member.id") || undef }
sub seen { my ($self) = @_; return text_of("$self->{folder}/etcd.seen") }
sub has_data { my ($self) = @_; return -d "$self->{folder}/data" }
sub has_instance { my ($self) = @_; return $self->has_data && defined $self->seen }

sub is_out_of_date
{
	my ($self) = @_;
	return $self->{takeover}->has_mark(scalar text_of($self->{receipt}));
}

# The label of member/snap/db if some stop has left that file, or ""
sub present_label
{
	my ($self) = @_;
	return
		 defined $self->{stamp}
	  && !$self->{is_used}
	  && PgQuorum::Launcher::Takeover::label_of("$self->{member}/snap/db")
	  || '';
}

sub has_left
{
	my ($self, $label) = @_;
	return $label eq (text_of("$self->{folder}/db.label") // '');
}

# ---------------------------------------------------------------------------
# Deciding
# ---------------------------------------------------------------------------

# What a start does: "new", "take_over", "restore" (that, in place of the instance), "go_on", or
# "refuse" with a message and a hint.
sub verdict
{
	my ($self) = @_;
	return $self->verdict_without_files if !$self->has_files;
	my ($takeover, $member, $own) = @$self{qw(takeover member own)};

	# the lack of a stamp says nothing if the instance has taken files over without one
	my $is_unused =
		 $takeover->is_restored
	  && !$self->{is_used}
	  && (defined $self->id || ($self->seen // 'unknown') eq '');
	return (
		refuse => "etcd's files in \"$member\" are out of date: they were taken over before",
		"Move \"$member\" away.  To go back to their data all the same, remove \"$self->{receipt}\"."
	) if $self->is_out_of_date && ($is_unused || !$self->has_instance);
	return 'restore' if $is_unused && $self->has_data;
	return 'take_over' if !$self->has_instance;
	return 'go_on' if $takeover->has_mark($self->seen);
	return (
		refuse =>
		  "etcd's files in \"$member\" have changed since the member in \"$own\" was made: etcd has run on them, or they were replaced",
		"To go on with the data of etcd, move \"$own\" away, on all machines.  To go on with that of pg_quorum, move \"$member\" away."
	);
}

sub verdict_without_files
{
	my ($self) = @_;
	my ($stamp, $member, $own) = @$self{qw(stamp member own)};
	my @orphan = (
		refuse =>
		  "\"$member\" has no data: that was in a folder \"pg_quorum\" beside it, which is gone or has been replaced",
		"Put that folder back as \"$own\", or restore a snapshot.  To go on without that data, move \"$member\" away."
	);
	$orphan[2] .=
	  '  To go back to the old files of etcd in it, put "snap.old-1" and "wal.old-1" in place of "snap" and "wal".'
	  if -d "$member/snap.old-1";
	return (
		refuse =>
		  "\"$member\" has only a snapshot, which is not from the last stop of a member in \"$own\"",
		"To go on with its data, restore \"$member/snap/db\" with \"etcdutl snapshot restore\".  To go on without, move \"$member\" away."
	  )
	  if $self->{label}
	  && ($self->has_instance ? !$self->has_left($self->{label}) : !$self->{joins});
	return defined $stamp && $stamp ne ($self->id // $stamp) ? @orphan : 'go_on'
	  if $self->has_instance;
	# a member that joins gets the data from the others
	return $self->{joins} ? 'new' : @orphan if defined $stamp;
	my $wal = $self->{takeover}->wal_folder // return 'new';
	return (
		refuse => "could not open \"$member/snap/db\": it does not exist",
		"etcd's WAL is in \"$wal\", and cannot be taken over without its database.");
}

sub lacks_member { my ($self) = @_; return !$self->has_files && !defined $self->{stamp} }

# Would etcd join as a new member?  Then the cluster may supersede the instance.
sub may_replace { my ($self) = @_; return $self->{joins} && $self->{has_lost_member} }

# ---------------------------------------------------------------------------
# Acting
# ---------------------------------------------------------------------------

# Returns the suffix; undef and $! if that has failed.
sub set_aside
{
	my ($path) = @_;
	my $number = 1;
	$number++ while lstat("$path.old-$number");
	rename($path, "$path.old-$number") or return;
	sync_paths(dirname($path));
	return ".old-$number";
}

sub supersede
{
	my ($self, $cause) = @_;
	my $suffix = set_aside($self->{own}) // fail("could not rename \"$self->{own}\": $!");
	return log_line(warn => "$cause; the former data is kept in \"$self->{own}$suffix\"");
}

# Root is about to become the owner of the instance, who must be able to replace member/snap/db.
sub give_member
{
	my ($self) = @_;
	my $uid = PgQuorum::Launcher::Owners::owner($self->{own});
	return
		 if !$uid
	  || $self->has_files
	  || !defined $self->{stamp}
	  || !PgQuorum::Launcher::Owners::can_change_user();
	my $member = $self->enter($self->{path}, 'member') // return;
	my $snap = $self->enter($member, 'snap') // return;
	POSIX::lchown($uid, -1, $_)
	  for "$snap/db", "$snap/pg_quorum", "$snap/.",
	  "$member/.";    # unchecked: the step that needs it fails
	return;
}

# Lock the directory.  Returns the instance that counts, which need not be made yet.
sub take
{
	my ($self) = @_;
	$self->{takeover}->keep_etcd_out;
	my ($verdict, @refusal) = $self->verdict;
	fail(@refusal) if $verdict eq 'refuse';
	if ($verdict eq 'restore')
	{
		# taking it, root would become its user, who may not be able to read the new files
		my $old = PgQuorum::Launcher::Instance->at($self->{path})
		  // fail("could not open folder \"$self->{own}\": $!");
		flock($old->open_lock('launcher.lock'), LOCK_EX | LOCK_NB)
		  and PgQuorum::Launcher::Process::seize($old->open_lock('server.lock'), $old->{user})
		  or fail("the data directory \"$self->{path}\" is in use by another \"pg_quorum etcd\"");
		$self->supersede("a snapshot was restored into \"$self->{member}\"");
	}
	$self->give_member;
	my $instance = PgQuorum::Launcher::Instance->take($self->{path});
	$self->{has_lost_member} =
	  $verdict eq 'go_on' && $self->lacks_member && -e "$self->{own}/member.id";
	log_line(warn =>
		  "\"$self->{member}\" is gone, but the data is in \"$self->{own}\"; to begin without it, empty the whole directory"
	) if $self->{has_lost_member} && defined $self->id;
	$self->{folder} = $instance->{folder};
	$self->withdraw_snapshot
	  or fail("could not remove \"$self->{member}/snap/db\", which would become out of date: $!");
	return $instance;
}

# The following five return false and $! if they fail: "member" may be read-only, or the disk full.
sub note
{
	my ($path, $text) = @_;
	replace_files({ name => $path, content => $text, mode => oct(644) }) or return 0;
	sync_paths(dirname($path));
	return 1;
}

# A path to a folder, which is made if need be.  Root follows no link of another user.
sub enter
{
	my ($self, $parent, $name) = @_;
	mkdir("$parent/$name") ? sync_paths($parent) : $!{EEXIST} || return;
	sysopen(my $handle, "$parent/$name",
		O_RDONLY | O_DIRECTORY | ($> == 0 && (stat($parent))[4] != 0 ? O_NOFOLLOW : 0))
	  or return;
	push @{ $self->{handles} }, $handle;
	return '/proc/self/fd/' . fileno($handle);
}

sub enter_snap
{
	my ($self) = @_;
	return $self->enter($self->enter($self->{path}, 'member') // (return), 'snap');
}

# The label is read again: another launcher may have stopped between look() and the lock.
sub withdraw_snapshot
{
	my ($self) = @_;
	if (my $label = $self->present_label)
	{
		my $snap = $self->enter_snap // return 0;
		(        $self->has_instance
			  && $self->has_left($label) ? unlink("$snap/db") : set_aside("$snap/db"))
		  or return 0;
		symlink(NOWHERE, "$snap/db");    # unchecked: it only explains the lack
		sync_paths($snap);
	}
	elsif ($self->{label}) { return 0 }
	remove_file("$self->{folder}/db.label") if -e "$self->{folder}/db.label";
	return 1;
}

sub stamp
{
	my ($self, @words) = @_;
	my $id = $self->id // join('', map { sprintf('%04x', rand(2**16)) } 1 .. 4);
	my $snap = $self->enter_snap // return 0;
	symlink(NOWHERE, "$snap/db") or $!{EEXIST} or return 0;
	return note("$snap/pg_quorum", join(' ', $id, @words) . "\n")
	  && note("$self->{folder}/member.id", $id);
}

# Note the files with which the instance begins.
sub begin
{
	my ($self) = @_;
	write_file("$self->{folder}/member.id", '', oct(644));
	remove_folder("$self->{folder}/etcd");
	if ($self->has_files)
	{
		make_folder("$self->{folder}/etcd", oct(755));
		$self->stamp('used') or log_line(info => "could not write in \"$self->{member}\": $!");
	}
	write_file("$self->{folder}/etcd.seen", $self->{takeover}->mark, oct(644));
	return;
}

# Make room for a new member if the server's last word allows that.  Returns whether it does.
sub give_way
{
	my ($self, $word, $was_ready) = @_;
	return 0
	  if !$self->may_replace
	  || $word ne 'awaited' && ($was_ready || $word ne 'removed' && $word ne 'refused');
	$self->supersede(
		"\"$self->{member}\" is gone, and its member has no place in the cluster: joining as a new one"
	);
	return 1;
}

# The server has refused the files, so it has nothing of them.  They may be mended.
sub reopen { my ($self) = @_; return remove_file("$self->{folder}/etcd.seen") }

# Set the folder "snap" or "wal" of etcd aside.
sub retire
{
	my ($self, $name) = @_;
	my $member = $self->enter($self->{path}, 'member') // return 0;
	my $suffix = set_aside("$member/$name") // return 0;
	log_line(info => "etcd's old files are kept in \"$self->{member}/$name$suffix\"");
	return 1;
}

sub write_receipt
{
	my ($self) = @_;
	return note($self->{receipt}, $self->{takeover}->mark)
	  || log_line(warn => "could not write \"$self->{receipt}\": $!");
}

# The member is ready, so etcd's files are out of date.  Scripts take "member" as the sign of a member with data.
sub finish
{
	my ($self) = @_;
	my $takeover = $self->{takeover};
	# a second restore of one snapshot can have the same mark, and only the stamp tells them apart
	$self->write_receipt if $self->has_files && !($takeover->is_restored && defined $self->id);
	remove_folder("$self->{folder}/etcd");
	return if $takeover->is_replaced;
	if ($self->has_files && !$self->retire('snap'))
	{
		log_line(warn =>
			  "could not set etcd's files in \"$self->{member}\" aside: $!; they are out of date, so take no backup from them"
		);
		return $self->write_receipt;
	}
	if ($self->has_files || $self->lacks_member || !defined $self->id)
	{
		$self->stamp or return log_line(warn => "could not write in \"$self->{member}\": $!");
	}
	# last, or etcd could start on an empty folder.  A mount point stays.
	$self->retire('wal') if -e "$self->{member}/wal";
	return;
}

# etcd would found a cluster on a database without a WAL.  But it ends if it cannot write a file ".touch" beside it.
sub place_snapshot
{
	my ($self, $path, $label) = @_;
	my $snap = $self->enter_snap // return 0;
	mkdir("$snap/.touch") or $!{EEXIST} or return 0;
	sync_paths($snap);
	return note("$self->{folder}/db.label", $label) && rename($path, "$snap/db");
}

# The server has ended.  Offer the file of src/member/worker/last_snapshot.c, unless "member" was changed meanwhile.
sub leave_snapshot
{
	my ($self) = @_;
	my ($path, $snap) = ("$self->{folder}/data/pg_quorum.snapshot", "$self->{member}/snap");
	my $label = PgQuorum::Launcher::Takeover::label_of($path) // return;
	if (!-e "$snap/db" && (text_of("$snap/pg_quorum") // '') eq ($self->id // '') . "\n")
	{
		$self->place_snapshot($path, $label)
		  or log_line(warn => "leaving no snapshot in \"$snap/db\": $!");
	}
	unlink($path);    # unchecked: the next start removes it
	return;
}

1;

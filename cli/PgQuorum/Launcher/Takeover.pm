# PgQuorum::Launcher::Takeover - etcd's own files in the data directory.
#
# These are the bbolt database member/snap/db, the snapshots beside it, and the segments of the WAL.
# In a "takeover", the server of a new instance loads their data (pg_quorum.etcd_data_dir).  It
# reads them through the folder "etcd" of the instance, which exists until the member has been ready
# once.  Directory.pm says whether the files count.
#
# The "fingerprint" of a database is a line with its size, the time of its last change, and a hash
# of its beginning.  Each start of etcd changes the hash.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Takeover.pm

package PgQuorum::Launcher::Takeover;

use strict;
use warnings;
use Digest::SHA 'sha256_hex';
use Fcntl qw(:DEFAULT :flock);
use PgQuorum::Backup::Inspect;
use PgQuorum::Base::Common;
use PgQuorum::Launcher::Log;
use PgQuorum::Migration;

# So much is read of a file.  It includes the two meta pages of a database.
use constant HEAD_BYTES => 128 * 1024;

# The types of the records that "etcdutl snapshot restore" writes to the WAL: a checksum (4), the
# ids (1), an empty snapshot (5), an entry for each member (2), the hard state (3), and a snapshot
# (5).  An etcd that takes part in a cluster adds more.
my $RECORDS_OF_RESTORE = qr/\A415(2+)35\z/;

# Look for etcd's files.  $wal_dir is the value of --wal-dir, which may be empty.  Returns the
# object, also if there are no files.  Calls fail() if they cannot be read.
sub new
{
	my ($class, $data_dir, $wal_dir) = @_;
	my %folders = (
		member => "$data_dir/member",
		snap => "$data_dir/member/snap",
		wal => $wal_dir || "$data_dir/member/wal");
	my $self = bless { data_dir => $data_dir, folders => \%folders, fingerprint => '' }, $class;
	$self->{segments} = [ $self->files('wal') ];

	my $path = "$folders{snap}/db";
	if (!sysopen($self->{database}, $path, O_RDONLY | O_NONBLOCK))
	{
		return $self if $!{ENOENT};
		fail("could not open \"$path\": $!");
	}
	my $count = sysread($self->{database}, my $head, HEAD_BYTES);
	fail("could not read \"$path\": $!") if !defined $count;
	my $size = (stat($self->{database}))[7];
	$self->{fingerprint} = "$size " . sha256_hex($head) . "\n";
	$self->{is_restored} = $self->looks_restored;
	return $self;
}

# The path of etcd's folder "member", "snap" or "wal"
sub folder { my ($self, $name) = @_; return $self->{folders}{$name} }

# Did new() find a database?
sub has_database { my ($self) = @_; return $self->{fingerprint} ne '' }

# Did new() find a segment of the WAL?
sub has_wal { my ($self) = @_; return @{ $self->{segments} } > 0 }

# Are the files those of "etcdutl snapshot restore", on which no etcd has run?
sub is_restored { my ($self) = @_; return $self->{is_restored} }

# The fingerprint of the database; "" if there is no database
sub fingerprint { my ($self) = @_; return $self->{fingerprint} }

# Is this stored fingerprint, which may be undef, that of the database?
sub has_fingerprint
{
	my ($self, $stored) = @_;
	return 0 if !defined $stored;
	return PgQuorum::Migration::upgrade(fingerprint => $stored) eq $self->{fingerprint};
}

# After a restore, the database has applied the entries of the WAL, and no others.
sub looks_restored
{
	my ($self) = @_;
	my ($entries) = $self->wal_record_types =~ $RECORDS_OF_RESTORE;
	return 0 if !defined $entries;
	my $position = read_position($self->folder('snap') . '/db', $self->{database});
	return ($position->{index} // 0) == length($entries);
}

# A digit for the type of each of the first records; "" unless the WAL has exactly one segment.
# src/backup/wal.c describes the format.
sub wal_record_types
{
	my ($self) = @_;
	return '' if @{ $self->{segments} } != 1;
	my $path = $self->folder('wal') . "/$self->{segments}[0]";
	sysopen(my $in, $path, O_RDONLY | O_NONBLOCK) or fail("could not read \"$path\": $!");
	my $count = sysread($in, my $bytes, HEAD_BYTES);
	fail("could not read \"$path\": $!") if !defined $count;

	# A frame has 8 bytes for the length and the padding.  The record begins with a tag and its
	# type.
	my $types = '';
	while (length($bytes) >= 10)
	{
		my ($length, $padding, $type) = unpack('V x3 C x C', $bytes);
		last if $length == 0;
		$types .= $type;
		my $frame_bytes = 8 + $length + $padding % 8;
		substr($bytes, 0, $frame_bytes, '');
	}
	return $types;
}

# The "index" and the "label" of an open database, as a hash; neither if the file is damaged
sub read_position
{
	my ($path, $in) = @_;
	return PgQuorum::Backup::Inspect::try_facts('position', { name => $path, in => $in });
}

# The label of a snapshot file that our server has written, in hexadecimal digits.  It says which
# state of which cluster the file has.  Returns nothing for any other file, or if there is none.
#
# "etcdutl defrag" keeps the label.  So do a restore and a running etcd, but they change the
# consistent index, which then differs from the index in the label.
sub snapshot_label
{
	my ($path) = @_;
	sysopen(my $in, $path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW) or return;
	return read_position($path, $in)->{label} // ();
}

# Go on as if new() had found no database.  This is for a file that is a snapshot of our server.
sub forget_database
{
	my ($self) = @_;
	$self->{database} = undef;
	$self->{fingerprint} = '';
	$self->{is_restored} = 0;
	return;
}

# Lock the database for the life of this object, so that no etcd starts on it beside the launcher.
# Calls fail() if an etcd has it already.
sub keep_etcd_out
{
	my ($self) = @_;
	return if !$self->has_database;
	flock($self->{database}, LOCK_SH | LOCK_NB)
	  or fail("the data directory \"$self->{data_dir}\" is in use by a running etcd",
		'Stop etcd on all machines first.');
	return;
}

# Has another database been put there since new()?
sub is_database_replaced
{
	my ($self) = @_;
	my $path = $self->folder('snap') . '/db';
	return 0 if !-e $path;
	return 1 if !$self->has_database;
	return !is_same_file($path, $self->{database});
}

# The names of the files that a takeover reads in the folder "snap" or "wal".  Calls fail() if the
# folder exists and cannot be read.
sub files
{
	my ($self, $name) = @_;
	my $pattern = $name eq 'wal' ? qr/\.wal\z/ : qr/(?:\Adb|\.snap|\.snap\.db)\z/;
	return grep { $_ =~ $pattern } files_in($self->folder($name));
}

# If the takeover of this instance is unfinished, fill its folder "etcd" anew, and return the
# setting for the server as a name and a value.  Otherwise return the empty list.  Calls fail() if a
# step fails.
sub prepare
{
	my ($self, $instance) = @_;
	return if !-d $instance->file('etcd');
	$instance->make_empty_folder('etcd');
	if ($self->has_database)
	{
		PgQuorum::Launcher::Log::line(
			info => 'found the files of etcd in "' . $self->folder('member') . '"');
		$instance->make_empty_folder('etcd/member');
		$self->provide_folder($instance, 'snap');
		$self->provide_folder($instance, 'wal');
	}
	return ('pg_quorum.etcd_data_dir' => $instance->file('etcd'));
}

# Link a folder of etcd into the instance.  If the server runs as another user, copy its files
# instead.
sub provide_folder
{
	my ($self, $instance, $name) = @_;
	my $from = $self->folder($name);
	my $to = $instance->file("etcd/member/$name");
	if (!PgQuorum::Base::Common::is_other($instance->{user}))
	{
		symlink($from, $to) or fail("could not create a link to \"$from\": $!");
		return;
	}

	$instance->make_empty_folder("etcd/member/$name");
	my @files = $self->files($name);
	return if !@files;
	my $script = 'umask 077 && exec cp -P --no-preserve=mode --reflink=auto -t "$0" "$@"';
	run(undef, undef, 'sh', '-c', $script, $to, map { "$from/$_" } @files);
	for my $file (@files)
	{
		$instance->give_to_server("$to/$file");
	}
	return;
}

1;

# PgQuorum::Backup::Snapshot - backups as files: open one, check one, read one.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Snapshot.pm

package PgQuorum::Backup::Snapshot;

use strict;
use warnings;
use Cwd 'realpath';
use Fcntl ':flock';
use PgQuorum::Backup::Inspect;
use PgQuorum::Backup::Unpack;
use PgQuorum::Base::Common;

my $CHUNK_BYTES = 128 * 1024;

# A database consists of such blocks.  What follows them is the digest of a snapshot.
my $BLOCK_BYTES = 512;

# What comes before a segment of etcd's WAL, see src/backup/replay.h
my $SEGMENT_MAGIC = "PGQWAL\001";

use constant PROLOGUE => 'SET search_path = pg_catalog; ' . REQUIRE_EXTENSION;

# The folder "member" of etcd, given that or the data folder
sub member_folder
{
	my ($folder) = @_;
	return (grep { -e "$_/snap/db" } "$folder/member", $folder)[0] // "$folder/member";
}

sub open_folder
{
	my ($folder) = @_;
	my $member = member_folder($folder);
	fail("\"$folder\" is not a data folder of etcd: it has no member/snap/db", -d "$folder/pg_quorum" ? 'Save its member with "pg_quorum backup".' : ())
	  if !-e "$member/snap/db" && $!{ENOENT};
	return { %{ open_file("$member/snap/db") }, wal => "$member/wal" };
}

sub open_archive
{
	my ($name, $in) = @_;
	my ($folder, @files) = PgQuorum::Backup::Unpack::extract($name, $in);
	my @members = map { m{(.*)/snap/db\z}s } @files;
	fail("\"$name\" must contain one backup, or one data folder of etcd") if @members != 1 && @files != 1;
	return { %{ @members ? open_folder($members[0]) : open_file($files[0]) }, name => $name, extracted => $folder };
}

# The open backup $in as a hash, with the "kind" that src/inspect/README.md explains
sub look_at
{
	my ($name, $in) = @_;
	my $file = { name => $name, in => $in, size => -s $in || 0 };
	return { %$file, kind => PgQuorum::Backup::Inspect::facts('kind', $file)->{kind} };
}

# The folder of the WAL, if the file is the database in a data folder of etcd that has one.  The
# database alone lacks the last writes before a crash.
sub wal_beside
{
	my ($file) = @_;
	return if $file->{name} eq '-' || $file->{size} % $BLOCK_BYTES != 0;
	my ($member) = (realpath($file->{name}) // '') =~ m{(.*)/snap/db\z}s or return;
	my @segments = segments_in("$member/wal");
	return @segments ? "$member/wal" : ();
}

# Open a backup of any kind.  Returns its name, handle, size and kind; for the data folder of a
# stopped etcd those of its database, and the folder of its WAL.
sub open_file
{
	my ($name) = @_;
	return open_folder($name) if $name ne '-' && -d $name;
	my $in = PgQuorum::Backup::Unpack::open_seekable($name);
	# a running etcd has locked its database
	flock($in, LOCK_SH | LOCK_NB) or fail("\"$name\" is in use by a running etcd", 'Use "etcdctl snapshot save".');
	my $file = look_at($name, $in);
	$file->{wal} = wal_beside($file) if $file->{kind} eq 'snapshot';
	if ($file->{kind} eq 'other' && !PgQuorum::Backup::Unpack::is_archive($name, $in))
	{
		$file = look_at($name, PgQuorum::Backup::Unpack::decompress($name, $in));
	}
	if ($file->{kind} eq 'pieces')
	{
		return look_at($name, PgQuorum::Backup::Unpack::collect($name, sub { PgQuorum::Backup::Inspect::stream('bytes', $file, @_) }));
	}
	return $file if $file->{kind} ne 'other' || !PgQuorum::Backup::Unpack::is_archive($name, $file->{in});
	return open_archive($name, $file->{in});
}

# Call a function for each piece of the first bytes of the file.
sub each_chunk
{
	my ($file, $bytes, $take) = @_;
	sysseek($file->{in}, 0, 0) or fail("could not read \"$file->{name}\": $!");
	while ($bytes > 0)
	{
		my $got = sysread($file->{in}, my $chunk, $bytes < $CHUNK_BYTES ? $bytes : $CHUNK_BYTES);
		fail("could not read \"$file->{name}\": $!") unless defined $got;
		fail("\"$file->{name}\" ends too early") if $got == 0;
		$take->($chunk);
		$bytes -= $got;
	}
	return;
}

# The names of the segments in the folder of etcd's WAL, in their order
sub segments_in
{
	my ($wal) = @_;
	my $listing;
	opendir($listing, $wal) or $!{ENOENT} or fail("could not read \"$wal\": $!");
	my @names = sort grep { /^[0-9a-f]{16}-[0-9a-f]{16}\.wal\z/ } -d $wal ? readdir($listing) : ();
	return @names;
}

# The same, but ends the command if there is none.
sub wal_names
{
	my ($wal) = @_;
	my @names = segments_in($wal);
	fail("\"$wal\" has no WAL, so the last writes would be missing if etcd has crashed",
		'If etcd has --wal-dir, make a link to that. To do without these writes, name the file member/snap/db.')
	  unless @names;
	return @names;
}

# Check a file against its digest.  The database of a stopped etcd has none.  Returns what can be
# said about it, and its facts (Inspect.pm).
sub check
{
	my ($file) = @_;
	my $facts = PgQuorum::Backup::Inspect::facts('check', $file);
	wal_names($file->{wal}) if defined $file->{wal};
	return ($facts->{has_digest} ? 'is whole' : 'has no digest', $facts);
}

# The last two segments of the WAL in the data folder of etcd, as quorum.import() takes them.
# They have 64 MB of writes or more.  If the database is further behind, the import says so.
sub wal_segments
{
	my ($wal) = @_;
	my @names = wal_names($wal);
	my @segments;
	for my $name (@names > 2 ? @names[ -2, -1 ] : @names)
	{
		open(my $in, '<:raw', "$wal/$name") or fail("could not open \"$wal/$name\": $!");
		my ($size, $bytes, $zeros) = (-s $in, '', 0);
		each_chunk({ name => "$wal/$name", in => $in }, $size, sub {
				return $zeros += length($_[0]) if $_[0] eq "\0" x length($_[0]);
				$bytes .= "\0" x $zeros . $_[0];
				$zeros = 0;
			});
		push @segments, $SEGMENT_MAGIC . pack('N', $size) . $bytes;
	}
	return @segments;
}

# Call a function with pieces of the rows that quorum.import() is to get, in COPY's text format.
sub write_rows
{
	my ($file, $take) = @_;
	return PgQuorum::Backup::Inspect::stream('text', $file, $take) if $file->{kind} eq 'copy';
	my $take_row = sub { $take->('\\\\x' . unpack('H*', $_[0]) . "\n") };
	$take_row->($_) for defined $file->{wal} ? wal_segments($file->{wal}) : ();
	return each_chunk($file, $file->{size}, $take_row);
}

1;

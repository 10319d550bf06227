# PgQuorum::Snapshot - backups as files: open one, check one, read one.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Snapshot.pm

package PgQuorum::Snapshot;

use strict;
use warnings;
use Digest::SHA;
use Fcntl ':flock';
use PgQuorum::Common;
use PgQuorum::Copy;
use PgQuorum::Unpack;

# A bbolt database has this number at this offset, and consists of whole blocks.
my $MAGIC        = pack('V', 0xED0CDAED);
my $MAGIC_AT     = 16;
my $DIGEST_BYTES = 32;
my $BLOCK_BYTES  = 512;
my $CHUNK_BYTES  = 128 * 1024;

# A snapshot of release 0836451 begins with this, and always has a digest.
my $FRAMED_MAGIC = "PGQSNAP\001";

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
	my ($folder, @files) = PgQuorum::Unpack::extract($name, $in);
	my @members = map { m{(.*)/snap/db\z}s } @files;
	fail("\"$name\" must contain one backup, or one data folder of etcd") if @members != 1 && @files != 1;
	return { %{ @members ? open_folder($members[0]) : open_file($files[0]) }, name => $name, extracted => $folder };
}

# Rows are the chunks of a copy, or the pieces of a snapshot file.
sub open_rows
{
	my ($file, $head) = @_;
	return { %$file, is_copy => 1 } if $head =~ /\A(?:PGCOPY.{19}PGQC|\\+x50475143)/s;
	my $in = PgQuorum::Unpack::collect($file->{name}, sub { PgQuorum::Copy::each_row($file, @_) });
	return { %$file, in => $in, size => -s $in };
}

# Open a backup of any kind.  Returns its name, handle and size; for the data folder of a stopped
# etcd those of its database, and the folder of its WAL.
sub open_file
{
	my ($name) = @_;
	return open_folder($name) if $name ne '-' && -d $name;
	my $in = PgQuorum::Unpack::contents($name);
	# a running etcd has locked its database
	flock($in, LOCK_SH | LOCK_NB) or fail("\"$name\" is in use by a running etcd", 'Use "etcdctl snapshot save".');
	my $head = PgQuorum::Unpack::head_of($name, $in);
	my $file = { name => $name, in => $in, size => -s $in };
	return open_rows($file, $head) if PgQuorum::Copy::has_rows($head);
	return PgQuorum::Unpack::is_archive($head) && !is_snapshot($head) ? open_archive($name, $in) : $file;
}

sub is_framed { my ($head) = @_; return index($head, $FRAMED_MAGIC) == 0 }
sub is_snapshot { my ($head) = @_; return $head =~ /\A(?:\Q$FRAMED_MAGIC\E|.{$MAGIC_AT}\Q$MAGIC\E)/s }

# Call a function for each piece of the first bytes of the file.
sub each_chunk
{
	my ($file, $bytes, $take) = @_;
	seek($file->{in}, 0, 0) or fail("could not read \"$file->{name}\": $!");
	while ($bytes > 0)
	{
		my $got = read($file->{in}, my $chunk, $bytes < $CHUNK_BYTES ? $bytes : $CHUNK_BYTES);
		fail("could not read \"$file->{name}\": $!") unless defined $got;
		fail("\"$file->{name}\" ends too early") if $got == 0;
		$take->($chunk);
		$bytes -= $got;
	}
	return;
}

# The least size of a whole file that begins with these bytes
sub needed_bytes
{
	my ($file, $head) = @_;
	return $file->{size} - $file->{size} % $BLOCK_BYTES + $DIGEST_BYTES if is_framed($head);
	# the first meta page has the size of a page, and their number
	return unpack('x24 V', $head) * unpack('x56 Q<', $head);
}

# Check a file against the digest at its end.  The file of a stopped etcd has none.
# Returns what can be said about it.
sub check
{
	my ($file) = @_;
	return PgQuorum::Copy::check($file) if $file->{is_copy};
	fail("\"$file->{name}\" is not a snapshot of etcd, nor a copy of quorum.export()")
	  if $file->{size} >= $MAGIC_AT + length($MAGIC) && !is_snapshot(PgQuorum::Unpack::head_of(@$file{qw(name in)}));
	my $needed;
	my $sha  = Digest::SHA->new(256);
	my $rest = $file->{size} % $BLOCK_BYTES;
	fail("\"$file->{name}\" is not a complete snapshot: it has $file->{size} bytes")
	  if $file->{size} == 0 || $rest != 0 && $rest != $DIGEST_BYTES;
	each_chunk($file, $file->{size} - $rest, sub {
			$needed //= needed_bytes($file, $_[0]);
			$sha->add($_[0]) if $rest;
			progress('checking', tell($file->{in}), $file->{size});
		});
	fail("\"$file->{name}\" is not a complete snapshot: it has $file->{size} of $needed bytes") if $rest == 0 && $file->{size} < $needed;
	return 'has no digest' if $rest == 0;
	defined read($file->{in}, my $digest, $DIGEST_BYTES) or fail("could not read \"$file->{name}\": $!");
	fail("\"$file->{name}\" is damaged: its digest does not match its contents") if $sha->digest ne $digest;
	return 'is whole';
}

# The last two segments of the WAL in the data folder of etcd, as quorum.import() takes them.
# They have 64 MB of writes or more.  If the database is further behind, the import says so.
sub wal_segments
{
	my ($wal) = @_;
	my $listing;
	opendir($listing, $wal) or $!{ENOENT} or fail("could not read \"$wal\": $!");
	my @names = sort grep { /^[0-9a-f]{16}-[0-9a-f]{16}\.wal\z/ } -d $wal ? readdir($listing) : ();
	warning("\"$wal\" has no WAL, so the last writes are missing if etcd has crashed; if etcd has --wal-dir, make a link to that") unless @names;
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

# Call a function for each row that quorum.import() is to get.
sub each_row
{
	my ($file, $take) = @_;
	return PgQuorum::Copy::each_row($file, $take) if $file->{is_copy};
	$take->($_) for defined $file->{wal} ? wal_segments($file->{wal}) : ();
	return each_chunk($file, $file->{size}, $take);
}

1;

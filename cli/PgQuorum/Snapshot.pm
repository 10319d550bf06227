# PgQuorum::Snapshot - etcd's snapshot files: save one, check one, load one.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Snapshot.pm

package PgQuorum::Snapshot;

use strict;
use warnings;
use Digest::SHA;
use Fcntl qw(:DEFAULT :flock);
use File::Basename 'dirname';
use IO::Handle;
use IPC::Open2;
use PgQuorum::Common;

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

# With cluster version 1 and many keys, the last step of an import takes longer than other calls may.
my $SETTINGS = 'SET search_path = pg_catalog; ' . REQUIRE_EXTENSION . "SET pg_quorum.request_timeout = '10min'";

# In the catalog of the first release, quorum.export() has no argument "format".
my $REQUIRE_FORMAT = <<'SQL';
DO $$ BEGIN
  IF to_regprocedure('quorum.export()') IS NOT NULL THEN
    RAISE EXCEPTION 'this version of the extension cannot save snapshot files' USING HINT = 'Run ALTER EXTENSION pg_quorum UPDATE.';
  END IF;
END $$;
SQL

# Open a snapshot file, or the database in the data folder of a stopped etcd.
sub open_file
{
	my ($file) = @_;
	$file = "$file/member/snap/db" if -d $file;
	open(my $in, '<:raw', $file) or fail("could not open \"$file\": $!");
	# a running etcd has locked its database
	flock($in, LOCK_SH | LOCK_NB) or fail("\"$file\" is in use by a running etcd", 'Use "etcdctl snapshot save".');
	return { name => $file, in => $in, size => -s $in };
}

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
	return $file->{size} - $file->{size} % $BLOCK_BYTES + $DIGEST_BYTES if substr($head, 0, length($FRAMED_MAGIC)) eq $FRAMED_MAGIC;
	fail("\"$file->{name}\" is not a snapshot of etcd") unless substr($head, $MAGIC_AT, length($MAGIC)) eq $MAGIC;
	# the first meta page has the size of a page, and their number
	return unpack('x24 V', $head) * unpack('x56 Q<', $head);
}

# Check a file against the digest at its end.  The file of a stopped etcd has none.
# Returns what can be said about it.
sub check
{
	my ($file) = @_;
	my $needed;
	my $sha  = Digest::SHA->new(256);
	my $rest = $file->{size} % $BLOCK_BYTES;
	fail("\"$file->{name}\" is not a complete snapshot: it has $file->{size} bytes")
	  if $file->{size} == 0 || $rest != 0 && $rest != $DIGEST_BYTES;
	each_chunk($file, $file->{size} - $rest, sub {
			$needed //= needed_bytes($file, $_[0]);
			$sha->add($_[0]) if $rest;
		});
	fail("\"$file->{name}\" is not a complete snapshot: it has $file->{size} of $needed bytes") if $rest == 0 && $file->{size} < $needed;
	return 'has no digest' if $rest == 0;
	read($file->{in}, my $digest, $DIGEST_BYTES);
	fail("\"$file->{name}\" is damaged: its digest does not match its contents") if $sha->digest ne $digest;
	return 'is whole';
}

# Save the store in a file.  The command is psql with its options.  Only the owner may
# read the file: it has all values, and the hashes of the passwords.
sub save
{
	my ($name, @psql) = @_;
	unlink("$name.new");            # of an interrupted backup
	sysopen(my $out, "$name.new", O_WRONLY | O_CREAT | O_EXCL, 0600) or fail("could not create \"$name.new\": $!");
	binmode($out);
	open(my $in, '-|', @psql, '-q', '-c', $SETTINGS, '-c', $REQUIRE_FORMAT, '-c', q{COPY (SELECT encode(chunk, 'hex') FROM quorum.export(format => 'etcd') AS chunk) TO STDOUT})
	  or fail("could not run \"$psql[0]\": $!");
	while (my $line = <$in>)
	{
		chomp $line;
		print $out pack('H*', $line);
	}
	close($in) or fail('nothing was saved');
	$out->flush && $out->sync && close($out) or fail("could not write \"$name.new\": $!");
	check(open_file("$name.new"));
	rename("$name.new", $name) or fail("could not rename \"$name.new\": $!");
	sync_paths(dirname($name));
	return;
}

# The last two segments of the WAL in the data folder of etcd, as quorum.import() takes them.
# They have 64 MB of writes or more.  If the database is further behind, the import says so.
sub wal_segments
{
	my ($folder) = @_;
	my $wal  = "$folder/member/wal";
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

# Load a file into a running cluster.  For $revision and $replace see quorum.import().
sub load
{
	my ($name, $revision, $replace, @psql) = @_;
	my $file = open_file($name);
	check($file);
	my @segments = -d $name ? wal_segments($name) : ();
	local $SIG{PIPE} = 'IGNORE';    # psql reports its error itself
	my ($in, $out);
	my $pid = eval { open2($in, $out, @psql, '-q', '-A', '-t') } // fail("could not run \"$psql[0]\": $!");
	print $out "$SETTINGS;\n",
	  "CREATE TEMP TABLE snapshot (n bigint GENERATED ALWAYS AS IDENTITY, chunk bytea);\n",
	  "ALTER TABLE snapshot ALTER chunk SET STORAGE EXTERNAL;\n",
	  "COPY snapshot (chunk) FROM STDIN;\n";
	my $send = sub { print $out '\\\\x', unpack('H*', $_[0]), "\n" };
	$send->($_) for @segments;
	each_chunk($file, $file->{size}, $send);
	print $out "\\.\n\\echo begins\n\\set ON_ERROR_STOP off\n",
	  "SELECT 'the store is at revision ' || quorum.import('SELECT chunk FROM pg_temp.snapshot ORDER BY n', ",
	  "revision => '$revision', replace => ", $replace ? 'true' : 'false', ");\n\\echo :SQLSTATE\n";
	close($out);
	my ($begins, @answer) = <$in>;
	waitpid($pid, 0);
	chomp(my $state = pop(@answer) // '08006');    # the connection was lost
	# a cancel or a shutdown can come after the last command was proposed
	fail('it is not known whether the store was restored', 'Look at its revision and keys.') if $begins && $state =~ /^(08|57(?!P03))/;
	fail('nothing was restored') unless $begins && $state eq '00000';
	print @answer;
	return;
}

# Load a file into the first member of a cluster, which serves no client until then.  $name is undef
# if the cluster is to be empty.  Can be repeated if it was interrupted.
sub fill_new
{
	my ($member, $name, $revision) = @_;
	my $is_for_file = $member->sql(q{SELECT current_setting('pg_quorum.initial_cluster_state')}) eq 'restore';
	fail("member \"$member->{name}\" was begun " . ($is_for_file ? 'with' : 'without') . ' --restore',
		"Repeat that command, or run \"pg_quorum destroy --name $member->{name}\" first.") if $is_for_file xor defined $name;
	return unless $is_for_file;
	my ($status, $output) = $member->execute('SELECT quorum.revision()');
	return if $status == 0;
	fail('the member is not ready for the restore', $output =~ s/\s+\z//r) if $output !~ /not loaded yet/;
	load($name, $revision, 0, as_user($member->{user}, $member->psql));
	return;
}

1;

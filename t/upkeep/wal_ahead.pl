# A member of the command makes the next file of its WAL ahead: with zeroes for small flushes, and
# with reserved space for large ones.  Writes to such files survive a full disk and a power cut.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/wal_ahead.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use Hosts;
use HostServers 'be_patient';
use Psql;
use Test::More;

use constant { MB => 2**20, FILE_BYTES => 2**24, SEEK_DATA => 3, SMALL => 3000, LARGE => 200_000 };

Psql::keep_all_sessions();
note('PGQ_FAULT_SEED=' . fault_seed());
srand(fault_seed());

my $bed = Hosts->new(volatile_disks => 1);
my ($host) = $bed->cluster(1);
be_patient($host);

# A checkpoint would recycle files.
$host->sql("ALTER SYSTEM SET checkpoint_timeout = '1d'; SELECT pg_reload_conf()");
$host->sql(
	'CREATE TABLE noise AS SELECT string_agg(sha512(int4send(i)), NULL) AS bytes FROM generate_series(1, 4000) i'
);

sub position { return $host->sql("SELECT pg_current_wal_insert_lsn() - '0/0'") }
sub current_file { return int(position() / FILE_BYTES) }

sub path_of
{
	my ($file) = @_;
	my $name = sprintf('%08X%08X%08X', 1, $file / 256, $file % 256);
	return $host->path($host->data_dir . "/pg_wal/$name");
}

my $acknowledged = 0;

# Put values of this size, each with a flush of its own, until the WAL is so many MB into the file.
sub write_until
{
	my ($size, $file, $mb) = @_;
	my $count = int(LARGE / $size);
	while (position() < $file * FILE_BYTES + $mb * MB)
	{
		$acknowledged += $host->sql(
			"SET pg_quorum.commit_mode = immediate;
				SELECT count(quorum.put(int4send($acknowledged + i), substr(bytes, i * 800, $size)))
			 FROM noise, generate_series(1, $count) i");
	}
	return;
}

# What the file consists of, once it is there.  Linux takes reserved space for a hole.
sub contents_of
{
	my ($file) = @_;
	my $path = path_of($file);
	$bed->wait_until("file $file", sub { -e $path }) or return 'nothing';
	my ($size, $blocks) = (stat($path))[ 7, 12 ];
	return 'too few blocks' if $size != FILE_BYTES || $blocks * 512 < FILE_BYTES;
	open(my $fh, '<', $path) or die "could not open $path: $!";
	my $has_data = sysseek($fh, 0, SEEK_DATA);
	close($fh);
	return $has_data ? 'zeroes' : 'reserved space';
}

sub has_all_writes
{
	my ($when) = @_;
	my $count = $bed->wait_until('a read',
		sub { $host->try_sql("SELECT quorum.count('\\x00'::bytea, prefix => true)") });
	return is($count, $acknowledged, "all writes are there $when");
}

# The member decides by the stretch before, so each load begins in the previous file.
my $file = current_file() + 1;
write_until(SMALL, $file, 5);
is(contents_of($file + 1), 'zeroes', 'small flushes get a file of zeroes');
write_until(LARGE, ++$file, 5);
is(contents_of($file + 1), 'reserved space', 'large flushes get one without');

# The member is within its reserve at once, so PostgreSQL's own WAL has to show this.
$host->run('fallocate -l 100G /srv/foreign; cat /dev/zero >>/srv/rest');
$host->sql("SELECT pg_logical_emit_message(true, 'test', repeat('x', 1 << 24))");
is(current_file(), ++$file, 'the WAL goes on into that file on a full disk');
$host->must('rm /srv/foreign /srv/rest');
$bed->wait_until('a write', sub { $host->try_sql("SELECT quorum.put('room', '')") });

for my $round (1 .. ($ENV{PGQ_SOAK} ? 12 : 2))
{
	write_until(LARGE, current_file() + 1, 0);
	write_until(pick(SMALL, LARGE), current_file(), rand(3));
	$host->power_cut;
	$host->power_on;
	$host->pg_quorum('start');
	has_all_writes("after power cut $round");
}

done_testing();

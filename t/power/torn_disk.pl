# The disk of a host keeps what it has flushed.  A power cut tears and reorders the other writes, and
# can fall in the middle of a flush.  A test that is killed leaves nothing of the disk behind.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/power/torn_disk.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp;
use Dice;
use Hosts;
use Hosts::System qw(read_file write_file);
use IO::Handle;
use List::Util 'uniq';
use Test::More;
use Timeout 'eventually';

use constant { SECTOR => 512, SECTORS => 2048, IMAGE => '/run/bed/image' };

my $bed = Hosts->new(volatile_disks => 1);

# The first letter of each sector
sub letters_of
{
	my ($bytes) = @_;
	return join('', unpack('(a x' . (SECTOR - 1) . ')*', $bytes));
}

sub fill
{
	my ($file, $letter) = @_;
	sysseek($file, 0, 0);
	syswrite($file, $letter x (SECTOR * SECTORS)) == SECTOR * SECTORS
	  or croak "could not write: $!";
	return;
}

# Call a function with a bare disk that is full of "-" and its open file, and cut the power.  Returns
# the letters that the disk then has.
sub after_cut
{
	my ($use, %how) = @_;
	write_file(IMAGE, '-' x (SECTOR * SECTORS));
	my $disk = Hosts::Disk->new(IMAGE, Dice->new('bare'));
	open(my $file, '+<', $disk->file) or croak "could not open the disk: $!";
	$use->($file, $disk);
	close($file);
	$disk->switch_off(seed => 1, percent => 50, sector_bytes => SECTOR, %how);
	$disk->remove;
	return letters_of(read_file(IMAGE));
}

sub kinds { my ($letters) = @_; return join('', sort(uniq(split(//, $letters)))) }

sub flush_and_write
{
	my ($file) = @_;
	fill($file, 'a');
	$file->sync or croak "could not flush: $!";
	fill($file, 'b');
	return;
}

# ---------------------------------------------------------------------------
# The bare disk
# ---------------------------------------------------------------------------

my $torn = after_cut(\&flush_and_write);
is(kinds($torn), 'ab', 'a write is torn, and the flushed one below it is whole');
like($torn, qr/ab.*ba/, 'it is not only cut short');
is(after_cut(\&flush_and_write), $torn, 'a seed repeats the cut');
isnt(after_cut(\&flush_and_write, seed => 2), $torn, 'another seed tears elsewhere');
like(after_cut(\&flush_and_write, sector_bytes => 8 * SECTOR),
	qr/\A(?:a{8}|b{8})+\z/, 'larger sectors stay whole');

my $two_writes = sub { my ($file) = @_; fill($file, $_) for qw(a b) };
is(kinds(join('', map { after_cut($two_writes, seed => $_, percent => 100) } 1 .. 8)),
	'ab', 'of two writes to one place, either can be the last');

after_cut(
	sub {
		my ($file, $disk) = @_;
		flush_and_write($file);
		is(kinds(letters_of(read_file($disk->file))), 'b', 'a read sees the cache');
	});

my $overflow = sub { my ($file) = @_; fill($file, 'a') for 1 .. 30 };
is(kinds(after_cut($overflow, percent => 0)), 'a', 'a full cache is written unasked');

my $lie = sub { my ($file, $disk) = @_; $disk->ignore_flushes; flush_and_write($file) };
is(kinds(after_cut($lie)), '-ab', 'a disk that ignores flushes loses what was flushed');

# ---------------------------------------------------------------------------
# Under a file system
# ---------------------------------------------------------------------------

my $host = $bed->add('n1');

sub overwrite
{
	my ($letter) = @_;
	my $bytes = SECTOR * SECTORS;
	return "head -c $bytes /dev/zero | tr '\\0' $letter | dd of=/srv/file conv=notrunc status=none";
}

# The journal is otherwise committed every five seconds, with flushes that the test has not planned.
sub keep_journal_still { return $host->must('mount -o remount,commit=3600 /srv && sync -f /srv') }

sub kinds_after_cut
{
	my (%how) = @_;
	$host->power_cut(%how);
	$host->power_on;
	keep_journal_still();
	return kinds(letters_of($host->read_file('/srv/file')));
}

$host->must(overwrite('a') . ' && sync /srv/file /srv');
is(kinds_after_cut(), 'a', 'a synced file outlasts a power cut');

$host->must(overwrite('b'));
is(kinds_after_cut(moment => 'early in a writeback', percent => 50), 'ab', 'another one is torn');

$host->must(overwrite('a') . ' && sync /srv/file && ' . overwrite('c'));
$host->volatile_disk->fail_after_flushes(0);
my $sync = $host->start('sync /srv/file && echo synced');
eventually('the power fails in a flush', sub { $host->volatile_disk->has_failed });
is(kinds_after_cut(percent => 50), 'ac', 'a part of it is on the disk');
is($sync->output, '', 'and it has not returned');

$host->must('echo contents >/srv/new');
kinds_after_cut(moment => 'in a writeback after a commit');
is($host->read_file('/srv/new'), '', 'a name can be on the disk without its contents');

$host->must('echo contents >/srv/new');
$host->switch_off;
$host->power_on;
is($host->read_file('/srv/new'), "contents\n", 'a host that is switched off loses nothing');

# ---------------------------------------------------------------------------
# The end of a test
# ---------------------------------------------------------------------------

# Another test may soon get the same loop device, but not with the same sequence number.
sub sequence_number { my ($device) = @_; return read_file("/sys/dev/block/$device/diskseq") // 0 }

my $program = <<'PERL';
my $bed = Hosts->new(volatile_disks => 1, logs => '/run/bed/logs');
my $host = $bed->add('killed');
$host->volatile_disk->fail_after_flushes(0);
my $sync = $host->start('touch /srv && sync /srv');
$bed->wait_until('the failure', sub { $host->volatile_disk->has_failed });
syswrite(STDOUT, 'stuck on ' . $host->must('mountpoint --fs-devno /srv') . "\n");
sleep;
PERL
my $test =
  Hosts::Job->new([ $^X, "-I$FindBin::RealBin/../lib", '-MHosts', '-e', $program ], merge => 1);
ok($test->hear(qr/^stuck on .*\n/m), 'a test has a process that waits for a flush');
my ($device) = $test->output =~ /^stuck on (\S+)/m;
my $in_use = sequence_number($device);
$test->stop('KILL');
eventually('its loop device is released when it is killed',
	sub { sequence_number($device) != $in_use });

done_testing();

# restore.pl - measure restores of stores of several sizes; called by bench/restore.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/restore.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(capture file_content spawn wait_until VALUE);
use Bench::Quorum;
use Getopt::Long;
use IO::Handle;
use Time::HiRes qw(time sleep);

my %option = (
	keys => '30000,300000',
	formats => 'etcd,copy',
	'value-bytes' => length(VALUE),
	members => 3,
	port => 5491);
GetOptions(\%option, 'keys=s', 'formats=s', 'value-bytes=i', 'members=i', 'port=i', 'dir=s',
	'bin=s')
  or exit 2;
my @sizes = split(/,/, $option{keys});
die "--keys must be numbers in ascending order\n"
  if !@sizes
  || grep { $sizes[$_] !~ /^[1-9]\d*$/ || $_ > 0 && $sizes[$_] <= $sizes[ $_ - 1 ] } 0 .. $#sizes;

my $cluster = Bench::Quorum->new(%option{qw(dir port bin members)});
my $file = "$option{dir}/store.snapshot";

sub command
{
	my (@arguments) = @_;
	local $ENV{PG_QUORUM_HOME} = "$option{dir}/home";
	return capture("$FindBin::RealBin/../cli/pg_quorum", @arguments, '--name', 'm1');
}

my %formats = (
	etcd => {
		save => sub { command('backup', $file) },
		restore => sub { command('restore', $file, qw(--replace --yes)) }
	},
	copy => {
		save => sub {
			$cluster->sql(1, <<'SQL');
SET client_min_messages = warning;
DROP TABLE IF EXISTS copy;
CREATE UNLOGGED TABLE copy (n bigint GENERATED ALWAYS AS IDENTITY, chunk bytea);
INSERT INTO copy (chunk) SELECT quorum.export();
SQL
		},
		restore => sub {
			$cluster->sql(1,
				q{SET pg_quorum.request_timeout = '10min'; SELECT quorum.import('SELECT chunk FROM copy ORDER BY n', 'bump', true)}
			);
		}
	});
my @formats = split(/,/, $option{formats});
die "--formats must be \"etcd\", \"copy\" or both\n"
  if !@formats || grep { !$formats{$_} } @formats;

# Puts, one after another with a pause, until the key "stop" exists
my $PUTS = <<'SQL';
SET pg_quorum.request_timeout = '10min';
SET pg_quorum.commit_mode = immediate;
DO $$
DECLARE
	began timestamptz;
	longest interval := '0';
BEGIN
	RAISE NOTICE 'begun';
	WHILE quorum.get('stop', serializable => true) IS NULL LOOP
		began := clock_timestamp();
		PERFORM quorum.put('steady', 'x');
		longest := greatest(longest, clock_timestamp() - began);
		PERFORM pg_sleep(0.01);
	END LOOP;
	PERFORM quorum.delete('stop');
	RAISE NOTICE 'longest %', extract(epoch FROM longest);
END $$
SQL

# Wait until the members have removed what was replaced: they write no more WAL.
sub settle
{
	my ($before, $now) = ('', 'unknown');
	while ($now ne $before)
	{
		sleep(0.3);
		($before, $now) = (
			$now,
			join(' ',
				map { $cluster->sql($_, 'SELECT pg_current_wal_insert_lsn()') }
				  1 .. $option{members}));
	}
	return;
}

# Returns the seconds of a restore, and of the longest put beside it.
sub measure
{
	my ($restore) = @_;
	my $log = "$option{dir}/puts.log";
	unlink($log);
	my $pid = spawn($log, $cluster->psql($cluster->leader, $PUTS));
	wait_until(60, 'the first put', sub { -s $log });
	my $began = time();
	$restore->();
	my $seconds = time() - $began;
	$cluster->sql(1, q{SELECT quorum.put('stop', '')});
	waitpid($pid, 0);
	my ($longest) = file_content($log) =~ /longest ([\d.]+)/
	  or die 'the puts have failed: ', file_content($log), "\n";
	return ($seconds, $longest);
}

STDOUT->autoflush(1);
$cluster->start;
print "| keys | format | seconds | microseconds a key | longest put, ms |\n|---|---|---|---|---|\n";
my $loaded = 0;
for my $keys (@sizes)
{
	# the order of the revisions is not that of the keys
	my $stride = int(($keys - $loaded) * 0.618) | 1;
	$stride += 2 while gcd($stride, $keys - $loaded) > 1;
	$cluster->load_keys($keys - $loaded, $loaded, 2, 'v' x $option{'value-bytes'}, $stride);
	$loaded = $keys;
	for my $format (@formats)
	{
		$formats{$format}{save}->();
		settle();
		my ($seconds, $longest) = measure($formats{$format}{restore});
		my $count = $cluster->sql(1, q{SELECT quorum.count('0', range_end => ':')});
		die "$count of $keys keys were restored\n" if $count != $keys;
		printf(
			"| %d | %s | %.2f | %.1f | %.0f |\n",
			$keys, $format, $seconds,
			1e6 * $seconds / $keys,
			1e3 * $longest);
	}
}

sub gcd
{
	my ($x, $y) = @_;
	return $y == 0 ? $x : gcd($y, $x % $y);
}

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
use Bench::Common qw(capture VALUE);
use Bench::Puts 'beside_puts';
use Bench::Quorum;
use Getopt::Long;
use IO::Handle;
use Time::HiRes 'sleep';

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

sub command { my (@words) = @_; return capture($cluster->command(1, @words)) }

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
		my ($seconds, $longest) = beside_puts($cluster, $formats{$format}{restore});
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

# scale.pl - measure the cost of many keys; called by bench/scale.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/scale.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(wait_until);
use Bench::Quorum;
use Getopt::Long;
use Time::HiRes qw(time sleep);

my %option = (
	small   => 10_000,
	keys    => 10_000_000,
	members => 3,
	seconds => 30,
	clients => 64,
	'value-bytes' => 256,
	port    => 5481);
GetOptions(\%option, 'small=i', 'keys=i', 'members=i', 'seconds=f', 'clients=i', 'value-bytes=i', 'port=i', 'dir=s', 'bin=s')
  or exit 2;
die "--small must be at least 1000 and less than --keys\n"
  unless $option{small} >= 1000 && $option{small} < $option{keys};

my $cluster = Bench::Quorum->new(
	dir     => $option{dir},
	port    => $option{port},
	bin     => $option{bin},
	grpc_port => $option{port} + $option{members},
	members => $option{members},
	options => [ Bench::Quorum::room_for($option{clients}) ]);

$| = 1;

# Restart all members.  Returns the time until the first one's raft worker is ready, and
# until a put succeeds again, which needs an election.
sub restart
{
	my ($mode) = @_;
	$cluster->sql($_, 'CHECKPOINT') for 1 .. $option{members};
	$cluster->stop($mode);
	my $from = time();
	$cluster->start_member(1);
	wait_until(120, 'the start of the raft worker', sub { $cluster->sql(1, 'SELECT role FROM quorum.status') ne 'stopped' });
	my $ready = time() - $from;
	$cluster->start_member($_) for 2 .. $option{members};
	wait_until(120, 'a put after the restart', sub { $cluster->sql(1, "SELECT quorum.put('restart', 'x')") });
	return ($ready, time() - $from);
}

# Private memory of one of the leader's background workers, in MB.
sub private_memory
{
	my ($type) = @_;
	my $pid = $cluster->sql($cluster->leader,
		"SELECT pid FROM pg_stat_activity WHERE backend_type = '$type'");
	return 0 unless $pid;
	open(my $fh, '<', "/proc/$pid/status") or return 0;
	my ($kb) = join('', <$fh>) =~ /^RssAnon:\s+(\d+) kB/m;
	return ($kb // 0) / 1024;
}

sub measure
{
	my ($keys) = @_;
	my %load = (keys => $keys, size => $option{'value-bytes'}, clients => $option{clients}, seconds => $option{seconds});
	my %result;

	# Puts on random existing keys, so that they change pages everywhere.  The first
	# round makes the WAL files, which only the large store would have otherwise.
	$cluster->measure(%load, workload => 'put');
	my $puts = $cluster->measure(%load, workload => 'put');
	@result{qw(puts put_p99 put_cpu checkpoints)} = @$puts{qw(ops p99 cpu checkpoints)};
	printf "%d keys: %.0f puts a second, %.1f us each\n", $keys, @$puts{qw(ops cpu)};
	$result{put_disk} = $puts->{disk} / 1e3;
	$result{size}     = $puts->{store} / 1e6;

	$load{seconds} /= 6;
	$result{range_p50} = $cluster->measure(%load, workload => 'range', clients => 1)->{p50};
	$result{gets}      = $cluster->measure(%load, workload => 'serializable_get')->{ops};
	$result{memory} = private_memory('pg_quorum raft') + private_memory('pg_quorum flusher')
	  + private_memory('pg_quorum notifier');
	@result{qw(start restart)} = restart('fast');
	(undef, $result{crash}) = restart('immediate');
	return \%result;
}

print "starting $option{members} members: ", $cluster->version, "\n";
$cluster->start;
my $have = 0;
my @results;
for my $keys ($option{small}, $option{keys})
{
	my $from = time();
	$cluster->fill(first => $have, keys => $keys, size => $option{'value-bytes'});
	printf "%d keys written in %.0f s\n", $keys, time() - $from;
	$have = $keys;
	push @results, measure($keys);
}

# Each line: title, name in the results, and how many times worse the large
# store may be than the small one; "rate" if higher is better.
my ($small, $large) = @results;
my $missed = 0;
printf "\n%-34s %12s %12s %8s\n", '', "$option{small} keys", "$option{keys} keys", 'ratio';
for (
	[ "puts/s ($option{clients} clients)",  'puts',      1.25, 'rate' ],
	[ 'put p99, ms',                        'put_p99',   undef ],
	[ 'processor time of a put, us',        'put_cpu',   undef ],
	[ 'written to the disk for a put, kB',  'put_disk',  undef ],
	[ 'checkpoints during the puts',        'checkpoints', undef ],
	[ "serializable gets/s ($option{clients} clients)", 'gets', undef, 'rate' ],
	[ 'range of 1,000 keys, p50, ms',       'range_p50', 1.5 ],
	[ 'start of one member, s',             'start',     1.5 ],
	[ 'restart after a clean stop, s',      'restart',   1.5 ],
	[ 'restart after a crash, s',           'crash',     1.5 ],
	[ "workers' own memory, MB",            'memory',    1.5 ],
	[ 'store on disk, MB',                  'size',      undef ])
{
	my ($title, $what, $limit, $rate) = @$_;
	my $ratio = $small->{$what} ? $large->{$what} / $small->{$what} : 0;
	my $cost = $rate ? ($ratio ? 1 / $ratio : 9**9) : $ratio;
	# Ignore differences that occur between any two runs: a second, or the
	# memory in which the worker keeps a limited number of recent entries.
	my $slack = $what =~ /start|crash/ ? 1 : $what eq 'memory' ? 64 : 0;
	my $over = defined $limit && $cost > $limit && abs($large->{$what} - $small->{$what}) > $slack;
	$missed++ if $over;
	printf "%-34s %12.2f %12.2f %7.2fx%s\n", $title, $small->{$what}, $large->{$what}, $ratio,
	  $over ? "  more than $limit times worse" : '';
}
print $missed ? "\n$missed of the costs grow too much with the number of keys\n" : "\nno cost grows with the number of keys\n";
exit($missed ? 1 : 0);

# growth.pl - measure the processor time of calls at two sizes; called by bench/growth.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/growth.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(capture median VALUE);
use Bench::Quorum;
use Getopt::Long;

my %option = (rounds => 5, only => '', port => 5691);
GetOptions(\%option, qw(rounds=i only=s port=i dir=s bin=s)) or exit 2;
STDOUT->autoflush(1);

my $cluster = Bench::Quorum->new(%option{qw(dir port bin)}, members => 1);
$cluster->start;

# The milliseconds for which the processes of the server have run
my %postmasters = $cluster->pids;
my $children = "/proc/$postmasters{1}/task/$postmasters{1}/children";
my $used = <<"SQL";
SELECT 'used', sum(split_part(pg_read_file('/proc/' || pid || '/schedstat', 0, 99, true), ' ', 1)::int8) / 1e6
FROM string_to_table(trim(pg_read_file('$children')), ' ') pid
SQL

sub loop { my ($body) = @_; return "DO \$\$ BEGIN FOR i IN 1..SIZE LOOP $body; END LOOP; END \$\$" }

sub updates
{
	my ($mode) = @_;
	my $loop = loop("UPDATE quorum.keys SET value = 'v' WHERE key = 'NAME/' || i");
	return
	  "BEGIN ISOLATION LEVEL REPEATABLE READ; SET pg_quorum.commit_mode = $mode; $loop; COMMIT";
}

# In commits of 1,000 keys, with a lease if its id is not 0
sub keys_with
{
	my ($lease) = @_;
	return loop("PERFORM quorum.put('NAME/' || i, '${\VALUE}', lease => $lease); "
		  . 'IF i % 1000 = 0 THEN COMMIT; END IF');
}

my $keys = keys_with(0);
my $all_keys = "quorum.keys WHERE key LIKE 'NAME/%'";

# A name, the smaller size, the statements that prepare, and the one that is measured.
# NAME and NUMBER are new for each measurement.
my @rows = (
	[
		'permissions granted to one role',
		200,
		["SELECT quorum.role_add('NAME')"],
		loop("PERFORM quorum.role_grant_permission('NAME', 'read', 'key/' || i)")
	],
	[ 'UPDATEs at REPEATABLE READ', 300, [$keys], updates('on_commit') ],
	[ 'the same, immediate', 300, [$keys], updates('immediate') ],
	[ 'range', 3000, [$keys], "SELECT count(*) FROM quorum.range('NAME/', prefix => true)" ],
	[
		'txn with that range',
		3000,
		[$keys],
		"SELECT succeeded FROM quorum.txn('{}', ARRAY[quorum.op_range('NAME/', prefix => true)], '{}')"
	],
	[
		'the keys of a lease',
		10_000,
		[ "SELECT quorum.lease_grant('1h', NUMBER)", keys_with('NUMBER') ],
		'SELECT cardinality(keys) FROM quorum.lease_ttl(NUMBER)'
	],
	[ 'FOR SHARE', 1000, [$keys], "SELECT key FROM $all_keys FOR SHARE" ],
	[
		'filling a semaphore',
		100, [], loop("PERFORM quorum.acquire('NAME', 'holder' || i, '1h', capacity => SIZE)")
	]);

# In a new session, which has made a call before
sub measure
{
	my ($row, $size) = @_;
	my (undef, undef, $prepare, $statement) = @$row;
	my $number = $cluster->sql(1, "SELECT quorum.put('last', '')");
	my $fill_in = sub { $_[0] =~ s/SIZE/$size/gr =~ s/NAME/n$number/gr =~ s/NUMBER/$number/gr };
	$cluster->sql(1, $fill_in->($_)) for @$prepare;
	my $output = capture(
		$cluster->psql(1, "SELECT FROM quorum.keys WHERE key = 'last'"),
		map { ('-c', $_) } $used,
		$used, $fill_in->($statement), $used);
	my (undef, $before, $after) = $output =~ /^used\|(.*)/mg;
	return $after - $before;
}

printf "%-34s %7s %9s %13s %7s\n", '', 'size', 'ms', 'at ten times', 'ratio';
for my $row (grep { index($_->[0], $option{only}) >= 0 } @rows)
{
	my ($name, $size) = @$row;
	my ($small, $large) = map {
		my $n = $_;
		median(map { measure($row, $n) } 1 .. $option{rounds})
	} $size, 10 * $size;
	printf "%-34s %7d %9.1f %13.1f %7.1f\n", $name, $size, $small, $large, $large / $small;
}

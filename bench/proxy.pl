# proxy.pl - the processor time of statements through a proxy; called by bench/proxy.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/proxy.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(in_turn median KEY_BASE);
use Bench::Quorum;
use Bench::Usage;
use File::Path 'make_path';
use Getopt::Long;
use IPC::Open2;
use List::Util qw(max min);

use constant ROWS => 3000;

my %option = (rounds => 7, keys => 100_000, port => 5671, only => '');
GetOptions(\%option, 'rounds=i', 'keys=i', 'port=i', 'only=s', 'dir=s', 'bin=s') or exit 2;
STDOUT->autoflush(1);

make_path("$option{dir}/members");
my $cluster =
  Bench::Quorum->new(dir => "$option{dir}/members", port => $option{port}, bin => $option{bin});
$cluster->start;
$cluster->load_keys($option{keys});
my $leader = $cluster->leader;
$cluster->load_table($leader, $option{keys});
$cluster->sql($leader, 'ALTER TABLE plain ALTER key TYPE text COLLATE "C"; ANALYZE plain');
my $proxy = $cluster->start_proxy("$option{dir}/proxy", $option{port} + 5, $leader);

my $items = <<"SQL";
CREATE TABLE items AS SELECT (${\KEY_BASE} + i * 7919::bigint % $option{keys})::text COLLATE "C" AS key
  FROM generate_series(1, ${\ROWS}) i;
ANALYZE items;
SQL
$cluster->sql($leader, $items);
$proxy->sql(1, $items);
$cluster->flush;

sub open_session
{
	my ($server, $member) = @_;
	my @psql = $server->psql($member, '');
	my $pid = open2(my $out, my $in, @psql[ 0 .. $#psql - 2 ]);
	return { pid => $pid, in => $in, out => $out };
}

sub execute
{
	my ($session, $script) = @_;
	print { $session->{in} } "\\o /dev/null\n$script\n\\echo done\n";
	readline($session->{out}) // die "a statement has failed\n";
	return;
}

sub for_each_item
{
	my ($statement) = @_;
	return
	  "BEGIN; DO \$\$ DECLARE k text; BEGIN FOR k IN TABLE items LOOP $statement; END LOOP; END \$\$; COMMIT;";
}

# A prefix that lacks this many digits has 10 to that power of keys.
sub two_prefixes
{
	my ($digits) = @_;
	my ($one, $other) = map { substr(KEY_BASE + $_, 0, -$digits) } 1000, $option{keys} - 1000;
	return "SELECT key, value FROM KEYS WHERE key LIKE '$one%' OR key LIKE '$other%';";
}

my $lateral = 'SELECT count(value) FROM items i, LATERAL (SELECT value FROM KEYS k WHERE';

# Title, executions in a round, statement
my @rows = (
	[ 'OR of two prefixes with 10 keys each', 200, two_prefixes(1) ],
	[ 'OR of two prefixes with 100 keys each', 100, two_prefixes(2) ],
	[
		'3,000 single-row updates', 1,
		for_each_item("UPDATE KEYS SET value = reverse(value) WHERE key = k")
	],
	[ '3,000 single-row locks', 1, for_each_item('PERFORM FROM KEYS WHERE key = k FOR UPDATE') ],
	[ 'lateral lookup of a key for 3,000 rows', 5, "$lateral k.key = i.key LIMIT 1) k;" ],
	[
		'lateral lookup of a prefix for 3,000 rows',
		5,
		"$lateral k.key >= left(i.key, -1) AND k.key < left(i.key, -1) || ':' ORDER BY k.key LIMIT 1) k;"
	],
	[
		'subquery for 3,000 rows',
		5, 'SELECT (SELECT value FROM KEYS k WHERE k.key = i.key) FROM items i;'
	]);

my %session = (proxy => open_session($proxy, 1), member => open_session($cluster, $leader));
$session{table} = open_session($cluster, $leader);
my %pids = ($cluster->pids, proxy => { $proxy->pids }->{1});

# The processor time of all servers for one execution, in ms
sub measure
{
	my ($side, $times, $statement) = @_;
	my $relation = $side eq 'table' ? 'plain' : 'quorum.keys';
	my $usage = Bench::Usage->new(map { $_ => 'server' } values %pids);
	my $from = $usage->sample_now;
	execute($session{$side}, join("\n", ($statement =~ s/KEYS/$relation/r) x $times));
	return 1000 * $usage->between($from, $usage->sample_now) / $times;
}

print "| statement | proxy, ms | member, ms | table, ms | proxy to member | lowest and highest |\n";
print "|---|---|---|---|---|---|\n";
for my $row (grep { index($_->[0], $option{only}) >= 0 } @rows)
{
	my ($title, @work) = @$row;
	my @sides = qw(proxy member table);
	my %ms;
	measure($_, @work) for @sides;    # fills the caches
	for my $round (1 .. $option{rounds})
	{
		push @{ $ms{$_} }, measure($_, @work) for in_turn($round, @sides);
	}
	my @ratios = map { $ms{proxy}[$_] / $ms{member}[$_] } 0 .. $option{rounds} - 1;
	printf "| %s | %.2f | %.2f | %.2f | %.2f | %.2f to %.2f |\n", $title,
	  (map { median(@{ $ms{$_} }) } @sides), median(@ratios), min(@ratios), max(@ratios);
}
for my $session (values %session)
{
	close($session->{in});
	waitpid($session->{pid}, 0);
}

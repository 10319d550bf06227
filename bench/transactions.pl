# transactions.pl - measure writes that belong to SQL transactions; called by bench/transactions.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/transactions.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(in_turn median write_file VALUE);
use Bench::Etcd;
use Bench::Quorum;
use Getopt::Long;
use List::Util qw(max sum0);
use Protobuf 'field';

use constant { KEYS => 10_000, MOST_CLIENTS => 64 };

# etcd allows 128 operations in a Txn.
use constant ETCD_PUTS => 125;

my %option = (rounds => 3, seconds => 2, calls => 300, only => '', port => 5651);
GetOptions(\%option, qw(rounds=i seconds=f calls=i only=s port=i dir=s bin=s etcd=s)) or exit 2;
STDOUT->autoflush(1);

sub is_wanted { my ($title) = @_; return index($title, $option{only}) >= 0 }
sub folder { my ($name) = @_; mkdir("$option{dir}/$name"); return "$option{dir}/$name" }

my $etcd =
  Bench::Etcd->new(dir => folder('etcd'), port => $option{port} + 10, program => $option{etcd});
my $cluster = Bench::Quorum->new(
	dir => folder('members'),
	port => $option{port},
	bin => $option{bin},
	options => [ Bench::Quorum::room_for(MOST_CLIENTS) ]);
$etcd->start;
$cluster->start;

# The tables are only on this member, so all clients stay with it.
my $leader = $cluster->leader;
$cluster->sql($leader,
	"CREATE TABLE $_ (key text PRIMARY KEY, value text); INSERT INTO $_ SELECT generate_series(1, ${\KEYS}), 0"
) for qw(orders flags);

# These return a function that measures once, with so many clients and seconds.
sub in_sql
{
	my ($script, @settings) = @_;
	my %how = (port => $cluster->port($leader), settings => \@settings, may_conflict => 1);
	return sub { $cluster->run("\\set k random(1, ${\KEYS})\n$script\n", @_, %how) };
}

sub in_transaction
{
	my (@statements) = @_;
	return in_sql(join("\n", map { "$_;" } 'BEGIN', @statements, 'COMMIT'));
}

sub in_etcd
{
	my (%load) = @_;
	return sub { $etcd->measure(%load, clients => $_[0], seconds => $_[1]) };
}

sub many_puts_in_etcd
{
	my (@size) = @_;
	my $file = "$option{dir}/txn";
	write_file($file,
		map { field(2, field(2, field(1, "many/$_"), field(2, VALUE))) } 1 .. ETCD_PUTS);
	my $result =
	  in_etcd(workload => 'repeat', method => '/etcdserverpb.KV/Txn', body => $file)->(@size);

	# that workload does not check its answers
	die "etcd has refused the puts\n" if $result->{growth} <= 0;
	return $result;
}

my $immediate = 'pg_quorum.commit_mode=immediate';
my $put = 'SELECT quorum.put(:k::text, :value::text)';
my $puts = "SELECT count(quorum.put('many/' || i, :value::text)) FROM generate_series(1, 1000) i;";
my $update = 'SET value = :value WHERE key = :k::text';

# Each row has a name, a function, and the puts in a request if the rate counts these.  The first
# row of a group is compared with the others.
my @groups = (
	{
		title => '1,000 puts in one statement, as puts',
		clients => 1,
		least_seconds => 4,    # the immediate statement takes about one
		rows => [
			[ 'default', in_sql($puts), 1000 ],
			[ 'commit_mode = immediate', in_sql($puts, $immediate), 1000 ],
			[ 'etcd: a Txn of ' . ETCD_PUTS, \&many_puts_in_etcd, ETCD_PUTS ]
		]
	},
	{
		title => 'a put by itself',
		clients => 1,
		rows => [
			[ 'default', in_sql("$put;") ],
			[ 'commit_mode = immediate', in_sql("$put;", $immediate) ],
			[ 'etcd: Put', in_etcd(workload => 'put', keys => KEYS) ]
		]
	},
	{
		title => 'transactions increment one counter',
		clients => 4,
		rows => [
			[ 'a key', in_transaction("SELECT quorum.increment('counter')") ],
			[ 'a row', in_transaction("UPDATE flags SET value = value::int + 1 WHERE key = '1'") ]
		]
	},
	{
		title => 'transactions change a row, and',
		clients => MOST_CLIENTS,
		rows => [
			[ 'a key', in_transaction("UPDATE orders $update", $put) ],
			[
				'a row of another table',
				in_transaction("UPDATE orders $update", "UPDATE flags $update")
			]
		]
	});

sub measure_group
{
	my ($group) = @_;
	my @rows = @{ $group->{rows} };
	my %results;
	for my $row (map { in_turn($_, @rows) } 1 .. $option{rounds})
	{
		my ($name, $measure, $puts_in_each) = @$row;
		my $result =
		  $measure->($group->{clients}, max($option{seconds}, $group->{least_seconds} // 0));

		# so few requests end in the time that their number is too coarse
		$result->{ops} = $puts_in_each * 1000 / $result->{p50} if $puts_in_each;
		push @{ $results{$name} }, $result;
	}
	printf "\n%-38s %8s %11s %10s %10s %9s %7s\n", $group->{title}, 'clients', 'per second', 'p50',
	  'p99', 'failures', 'ratio';
	my $first;
	for my $name (map { $_->[0] } @rows)
	{
		my @results = @{ $results{$name} };
		my %median = map {
			my $what = $_;
			($what => median(map { $_->{$what} } @results))
		} qw(ops p50 p99);
		printf "  %-36s %8d %11.0f %7.2f ms %7.2f ms %9d %7s\n", $name, $group->{clients},
		  @median{qw(ops p50 p99)}, sum0(map { $_->{failures} // 0 } @results),
		  $first ? sprintf('%.2f', $first / $median{ops}) : '';
		$first //= $median{ops};
	}
	return;
}

# The body of a loop over i
my @long_transactions = (
	[ 'puts of different keys', "PERFORM quorum.put('long/' || i, '${\VALUE}');" ],
	[
		'inserts into quorum.keys',
		"INSERT INTO quorum.keys (key, value) VALUES ('long/' || i, '${\VALUE}');"
	],
	[ 'increments of one key', "PERFORM quorum.increment('long/0');" ],
	[ 'increments of different keys', "PERFORM quorum.increment('long/' || i);" ],
	[
		'puts, each in a savepoint',
		"BEGIN PERFORM quorum.put('long/' || i, '${\VALUE}'); EXCEPTION WHEN division_by_zero THEN END;"
	],
	[
		'updates of one value of 200 kB',
		"UPDATE quorum.keys SET value = rpad(i::text, 200000) WHERE key = 'long/0';"
	]);

# In a new session.  Returns its seconds, and its peak of memory in MB.
sub run_long_transaction
{
	my ($body, $calls) = @_;
	$cluster->sql($leader, "SELECT quorum.delete('long/', prefix => true)");
	$cluster->sql($leader, "SELECT quorum.put('long/0', '0')");
	my $output = $cluster->sql(
		$leader, "BEGIN; DO \$\$ BEGIN FOR i IN 1..$calls LOOP $body END LOOP; END \$\$; COMMIT;
		SELECT extract(epoch FROM clock_timestamp() - statement_timestamp()), pg_read_file('/proc/self/status')"
	);
	my ($seconds) = $output =~ /^([\d.]+)/;
	my ($kilobytes) = $output =~ /^VmHWM:\s*(\d+)/m;
	return { seconds => $seconds, megabytes => $kilobytes / 1024 };
}

sub measure_long_transactions
{
	my @sizes = ($option{calls}, 10 * $option{calls});
	printf "\n%-38s %20s %20s %7s\n", 'long transactions', (map { "$_ calls" } @sizes), 'ratio';
	for my $kind (@long_transactions)
	{
		my ($name, $body) = @$kind;
		my (@seconds, @cells);
		for my $calls (@sizes)
		{
			my @results = map { run_long_transaction($body, $calls) } 1 .. $option{rounds};
			push @seconds, median(map { $_->{seconds} } @results);
			push @cells,
			  sprintf(
				'%7.0f ms %6.0f MB',
				1000 * $seconds[-1],
				max(map { $_->{megabytes} } @results));
		}
		printf "  %-36s %s %s %7.1f\n", $name, @cells, $seconds[1] / $seconds[0];
	}
	return;
}

measure_group($_) for grep { is_wanted($_->{title}) } @groups;
measure_long_transactions() if is_wanted('long transactions');

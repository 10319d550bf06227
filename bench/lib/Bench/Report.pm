# Bench::Report - the results of bench/run, as Markdown and as tab-separated values.
#
# A row has {title}, {clients}, and in {results}{SIDE} what Bench::Cluster::measure
# has returned in each round.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Report.pm

package Bench::Report;

use strict;
use warnings;
use Bench::Common qw(median);
use List::Util qw(first max min uniq);

# The median of the rounds; undef if it was not measured.
sub value
{
	my ($row, $side, $what) = @_;
	my @rounds = @{ $row->{results}{$side} // [] };
	return @rounds ? median(map { $_->{$what} // 0 } @rounds) : undef;
}

sub ratio
{
	my ($row, $what) = @_;
	my ($theirs, $ours) = map { scalar value($row, $_, $what) } qw(etcd pg_quorum);
	return $theirs && defined $ours ? $ours / $theirs : undef;
}

# A number with at least three digits, or two after the point, and commas
sub figure
{
	my ($number) = @_;
	return '-' unless defined $number;
	return '0' if abs($number) < 0.005;
	my $text = sprintf('%.*f', abs($number) >= 100 ? 0 : abs($number) >= 10 ? 1 : 2, $number);
	return $text =~ s/(?<=\d)(?=(?:\d{3})+\z)/,/gr;
}

sub pair
{
	my ($row, $what, $unit) = @_;
	return join('; ',
		map { figure(defined $_ ? $_ / $unit : undef) }
		map { scalar value($row, $_, $what) } qw(etcd pg_quorum));
}

# The ratio of each round, in their order
sub by_round
{
	my ($row, $what) = @_;
	my ($theirs, $ours) = map { $row->{results}{$_} // [] } qw(etcd pg_quorum);
	return '-' if @$theirs != @$ours;
	return join(', ',
		map { figure($theirs->[$_]{$what} ? $ours->[$_]{$what} / $theirs->[$_]{$what} : undef) }
		  0 .. $#$ours);
}

# A row's figure as a multiple of another row's, on the same side
sub relative
{
	my ($row, $base, $side, $what) = @_;
	my ($own, $other) = map { scalar value($_ // {}, $side, $what) } $row, $base;
	return figure($other && defined $own ? $own / $other : undef);
}

sub whole { my ($number) = @_; return figure($number) =~ s/\.0+\z//r }

# A column is a heading, and a function that makes a cell from a row.
sub table
{
	my ($rows, @columns) = @_;
	return '' unless @$rows;
	unshift @columns, [ 'workload', sub { $_->{title} } ],
	  [ 'clients', sub { whole($_->{clients}) } ];
	my $text = "\n| " . join(' | ', map { $_->[0] } @columns) . " |\n" . '|---' x @columns . "|\n";
	for (@$rows)
	{
		my @cells;
		for my $column (@columns) { push @cells, $column->[1]->() }
		$text .= '| ' . join(' | ', @cells) . " |\n";
	}
	return $text;
}

# The ratios of pg_quorum to another side, in the order of the rounds
sub ratios
{
	my ($row, $other, $what) = @_;
	my ($theirs, $ours) = map { $row->{results}{$_} // [] } $other, 'pg_quorum';
	my @rounds = grep { $theirs->[$_]{$what} } 0 .. $#$theirs;
	return map { $ours->[$_]{$what} / $theirs->[$_]{$what} } @rounds;
}

# A table of one figure: each side's median, and the median and the spread of the rounds' ratios
sub with_spread
{
	my ($other, $what, @rows) = @_;
	my $unit = { ops => 'a second', p99 => 'p99, ms', disk => 'bytes written' }->{$what};
	return table(
		\@rows,
		[ "$other, $unit", sub { figure(value($_, $other, $what)) } ],
		[ "pg_quorum, $unit", sub { figure(value($_, 'pg_quorum', $what)) } ],
		[ 'ratio', sub { figure(median(ratios($_, $other, $what)) || undef) } ],
		[ 'lowest', sub { figure(min(ratios($_, $other, $what))) } ],
		[ 'highest', sub { figure(max(ratios($_, $other, $what))) } ]);
}

# A table of what the machine allows, and of the share of it that pg_quorum has in the same rounds
sub with_limit
{
	my (@rows) = @_;
	return table(
		\@rows,
		[ 'no work, a second', sub { figure(value($_, 'limit', 'without_work')) } ],
		[ 'flushed, a second', sub { figure(value($_, 'limit', 'flushed') || undef) } ],
		[ 'limit', sub { figure(value($_, 'limit', 'ops')) } ],
		[ 'pg_quorum', sub { figure(value($_, 'pg_quorum', 'ops')) } ],
		[ 'share', sub { figure(median(ratios($_, 'limit', 'ops'))) } ],
		[ 'lowest', sub { figure(min(ratios($_, 'limit', 'ops'))) } ],
		[ 'highest', sub { figure(max(ratios($_, 'limit', 'ops'))) } ]);
}

# The first row of a workload with as many clients as this row
sub row_like
{
	my ($row, $name, @rows) = @_;
	return scalar first { $_->{name} eq ($name // '') && $_->{clients} == $row->{clients} } @rows;
}

sub by_age
{
	my (@rows) = @_;
	my @new = grep { $_->{store} eq 'new' } @rows;
	my $growth = sub {
		my $row = $_;
		return join('; ',
			map { relative($row, row_like($row, $row->{name}, @new), $_, 'cpu') }
			  qw(etcd pg_quorum));
	};
	return table(
		\@rows,
		[ 'keys', sub { whole($_->{keys}) } ],
		[ 'p50, ms', sub { pair($_, 'p50', 1) } ],
		[ 'CPU, us', sub { pair($_, 'cpu', 1) } ],
		[ 'CPU, to the new store', $growth ]);
}

sub beside_table
{
	my (@rows) = @_;
	return table(
		\@rows,
		[ 'a second', sub { figure(value($_, 'pg_quorum', 'ops')) } ],
		[
			'to the table',
			sub { relative($_, row_like($_, $_->{base}, @rows), 'pg_quorum', 'ops') }
		],
		[ 'p99, ms', sub { figure(value($_, 'pg_quorum', 'p99')) } ],
		[ 'CPU, us', sub { figure(value($_, 'pg_quorum', 'cpu')) } ]);
}

sub speed
{
	my (@rows) = @_;
	return table(
		\@rows,
		[ 'etcd, a second', sub { figure(value($_, 'etcd', 'ops')) } ],
		[ 'pg_quorum, a second', sub { figure(value($_, 'pg_quorum', 'ops')) } ],
		[ 'ratio', sub { figure(ratio($_, 'ops')) } ],
		[ 'p99, ms', sub { pair($_, 'p99', 1) } ],
		[ 'CPU, us', sub { pair($_, 'cpu', 1) } ],
		[ 'CPU, ratio', sub { figure(ratio($_, 'cpu')) } ]);
}

sub space
{
	my (@rows) = @_;
	return table(
		\@rows,
		[ 'disk, kB', sub { pair($_, 'disk', 1e3) } ],
		[ 'disk, ratio', sub { figure(ratio($_, 'disk')) } ],
		[ 'backlog, s', sub { pair($_, 'backlog', 1) } ],
		[ 'store, MB', sub { pair($_, 'store', 1e6) } ],
		[ 'memory, MB', sub { pair($_, 'memory', 1e6) } ]);
}

sub details
{
	my (@rows) = @_;
	return table(
		\@rows,
		[ 'rounds', sub { "$_->{rounds} of $_->{seconds} s" } ],
		[ 'ratio by round', sub { by_round($_, 'ops') } ],
		[ 'disk, ratio by round', sub { by_round($_, 'disk') } ],
		[ 'p50, ms', sub { pair($_, 'p50', 1) } ],
		[ 'dirtied, kB', sub { pair($_, 'dirtied', 1e3) } ],
		[ 'growth, kB', sub { pair($_, 'growth', 1e3) } ],
		[
			'checkpoints',
			sub {
				join(', ', map { $_->{checkpoints} } @{ $_->{results}{pg_quorum} // [] }) || '0';
			}
		]);
}

sub tables
{
	my (@rows) = @_;
	my @main = grep { !$_->{series} } @rows;
	return join('',
		by_age(grep { $_->{fewer} } @rows),
		beside_table(grep { $_->{store} eq 'table' } @rows),
		speed(@main),
		space(@main),
		details(@main),
		"\nA pair of figures is etcd's, then pg_quorum's. CPU, disk, dirtied and growth are for one operation.\n"
	);
}

sub processes
{
	my (@rows) = @_;
	@rows = grep { $_->{results}{pg_quorum} } @rows;
	my @kinds =
	  sort { $a cmp $b } uniq map { /^(?:leader|followers) (\w+)/ }
	  map { keys %$_ } map { @{ $_->{results}{pg_quorum} } } @rows;
	my $column = sub {
		my ($kind) = @_;
		return [
			$kind,
			sub {
				figure(value($_, 'pg_quorum', "leader $kind")) . '; '
				  . figure(value($_, 'pg_quorum', "followers $kind") / 2);
			}
		];
	};
	return table(\@rows, map { $column->($_) } @kinds)
	  . "\nProcessor time of pg_quorum for one operation, in us: on the leader, then on one follower.\n";
}

sub tsv
{
	my ($peer, @rows) = @_;
	my %name = (ops => 'ops/s', cpu => 'CPU');
	my $pair = sub {
		my ($what) = @_;
		my $name = $name{$what} // $what;
		return (
			[ "peer $name", sub { value($_, 'etcd', $what) } ],
			[ "our $name", sub { value($_, 'pg_quorum', $what) } ]);
	};
	my @columns = (
		[ 'workload', sub { $_->{title} } ],
		[ 'clients', sub { $_->{clients} } ],
		$pair->('ops'),
		[ 'ratio', sub { ratio($_, 'ops') } ],
		(map { $pair->($_) } qw(p50 p99 cpu)),
		[ 'peer', sub { $peer } ],
		(map { $pair->($_) } qw(disk dirtied memory store growth backlog)),
		[ 'name', sub { $_->{name} } ],
		[ 'keys', sub { $_->{keys} } ]);
	my @lines = join("\t", map { $_->[0] } @columns);
	for (@rows)
	{
		my @cells;
		for my $column (@columns) { push @cells, $column->[1]->() // '' }
		push @lines,
		  join("\t",
			map { /^-?[\d.]+(e-?\d+)?\z/ && $_ != int($_) ? sprintf('%.3f', $_) : $_ } @cells);
	}
	return map { "$_\n" } @lines;
}

1;

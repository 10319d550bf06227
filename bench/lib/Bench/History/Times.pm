# Bench::History::Times - the space that times and authors take, and the search for a time.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/History/Times.pm

package Bench::History::Times;

use strict;
use warnings;
use Bench::Common qw(capture in_turn median tool KEY_BASE);
use List::Util 'max';

use constant {
	BYTES_GOAL => 24,
	KEYS => 1000,
	WRITES_IN_TURN => 10_000,
	ROUNDS => 5,
	SECONDS => 1
};

# Two runs of the same call differ by more.
use constant NOISE => 0.1;

# With few keys, an export grows only by the blocks of times and authors.
sub bytes_a_revision
{
	my ($cluster, $write) = @_;
	my $query = 'SELECT sum(length(chunk)), quorum.revision() FROM quorum.export() AS chunk';
	my @before = split(/\|/, $cluster->sql(1, $query));
	$write->();
	my @after = split(/\|/, $cluster->sql(1, $query));
	return ($after[0] - $before[0]) / ($after[1] - $before[1]);
}

sub write_in_turn
{
	my ($cluster, $authors) = @_;
	return $cluster->sql(1, <<"SQL");
SET pg_quorum.commit_mode = immediate;
DO \$\$ BEGIN
	FOR i IN 1 .. ${\WRITES_IN_TURN} LOOP
		PERFORM set_config('session_authorization', 'application_' || 10 + i % $authors, true);
		PERFORM quorum.put('k', 'v');
	END LOOP;
END \$\$
SQL
}

sub write_many
{
	my ($cluster, $revisions) = @_;
	return capture(
		tool('grpcload'), '--port',
		$cluster->client_port(1),
		qw(--workload put --clients 512 --size 8),
		'--keys', KEYS, '--calls', $revisions);
}

# The median times of a get and of the search, in microseconds
sub time_calls
{
	my ($cluster, $from, $to) = @_;
	my %script = (
		get =>
		  "\\set k random(${\KEY_BASE}, ${\(KEY_BASE + KEYS - 1)})\nSELECT quorum.get(:k::text::bytea)",
		search =>
		  "\\set t random($from, $to)\nSELECT quorum.revision_at(to_timestamp(:t::float8 / 1e6))");
	my %took;
	for my $round (1 .. ROUNDS)
	{
		push(@{ $took{$_} }, 1e3 * $cluster->run($script{$_}, 1, SECONDS)->{p50})
		  for in_turn($round, qw(get search));
	}
	return map { median(@$_) } @took{qw(get search)};
}

# Prints the tables of the row.  Returns whether the goals are met.
sub run
{
	my ($cluster, $option) = @_;
	my $now = 'SELECT (extract(epoch FROM now()) * 1e6)::bigint';
	my @authors = (1, 8, 50);
	$cluster->sql(1, "CREATE ROLE application_$_ SUPERUSER") for 10 .. 9 + max(@authors);
	my @rows = map {
		[ "$_ in turn", bytes_a_revision($cluster, sub { write_in_turn($cluster, $_) }) ]
	} @authors;

	write_many($cluster, 20 * KEYS);
	my $from = $cluster->sql(1, $now);
	push @rows,
	  [
		'one, under load',
		bytes_a_revision($cluster, sub { write_many($cluster, $option->{revisions}) })
	  ];
	my ($get, $search) = time_calls($cluster, $from, $cluster->sql(1, $now));

	print "| authors | bytes a revision |\n|---|---|\n";
	printf("| %s | %.1f |\n", @$_) for @rows;
	print "\n| revisions | get, us | revision_at, us |\n|---|---|---|\n";
	printf("| %d | %.0f | %.0f |\n", $cluster->sql(1, 'SELECT quorum.revision()'), $get, $search);
	return max(map { $_->[1] } @rows) <= BYTES_GOAL && $search <= $get * (1 + NOISE);
}

1;

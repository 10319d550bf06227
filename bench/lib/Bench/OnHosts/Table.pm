# Bench::OnHosts::Table - prints figures, with a column for each side.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/Table.pm

package Bench::OnHosts::Table;

use strict;
use warnings;
use Bench::OnHosts::Puts 'percentile';

sub print_line
{
	my ($name, @cells) = @_;
	printf('%-52s' . ' %13s' x @cells . "\n", $name, @cells);
	return;
}

sub new
{
	my ($class, $heading, @sides) = @_;
	print "\n";
	print_line($heading, map { $_->name } @sides);
	return bless { sides => \@sides }, $class;
}

# The function gives the figure of a side, or undef if what it times has not ended.
sub row
{
	my ($self, $name, $format, $figure) = @_;
	my @figures = map { scalar $figure->($_) } @{ $self->{sides} };
	print_line("  $name", map { defined ? sprintf("%$format", $_) : 'does not end' } @figures);
	return;
}

# The rows for a hash with the puts of each side
sub put_rows
{
	my ($self, $name, $puts) = @_;
	for ([ 'median', 0.5 ], [ '99th percentile', 0.99 ], [ 'longest', 1 ])
	{
		my ($label, $share) = @$_;
		$self->row("$name: $label, ms", '.1f', sub { percentile($share, @{ $puts->{ $_[0] } }) });
	}
	$self->row(
		"$name: failed or unanswered",
		'd',
		sub {
			grep { !$_->{ok} } @{ $puts->{ $_[0] } };
		});
	return;
}

1;

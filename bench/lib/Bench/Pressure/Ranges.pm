# Bench::Pressure::Ranges - the row in which 16 clients read ranges of 1,000 keys.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Ranges.pm

package Bench::Pressure::Ranges;

use strict;
use warnings;

use constant VALUE_BYTES => 256;

sub rows { return (ranges => { prepare => \&fill, measure => \&one_after_another }) }

sub fill { my ($side) = @_; return $side->fill($side->option('keys'), VALUE_BYTES) }

sub measure
{
	my ($side) = @_;
	my $reader = $side->client($side->leader, 'ranges', keys => $side->option('keys'));
	my $usage = $side->usage;
	my $from = $usage->sample_now;
	$reader->send_line('begin');
	$reader->hear(qr/^done$/m);
	my $seconds = $usage->between($from, $usage->sample_now);
	my @figures = $side->figures($reader);
	my ($ranges) = $reader->output =~ /^ranges (\d+)$/m;
	return [ @figures, "members' CPU for a range, us" => 1e6 * $seconds / $ranges ];
}

sub one_after_another
{
	my (undef, @sides) = @_;
	return map { measure($_) } @sides;
}

1;

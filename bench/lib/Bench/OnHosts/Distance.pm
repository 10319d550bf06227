# Bench::OnHosts::Distance - the parts of bench/hosts in which packets take long.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/Distance.pm

package Bench::OnHosts::Distance;

use strict;
use warnings;
use Bench::Common 'median';
use Bench::OnHosts::Puts qw(now between);
use Bench::OnHosts::Table;
use Time::HiRes 'sleep';

# What the network makes of the delay: the median time until a closed port refuses, in ms.
sub round_trip
{
	my ($from, $to) = @_;
	my $probe =
	  'for (1 .. 11) { my $t = time; IO::Socket::INET->new("$ARGV[0]:9"); print 1000 * (time - $t), " " }';
	my $times =
	  $from->must([ qw(perl -MIO::Socket::INET -MTime::HiRes=time -e), $probe, $to->address ]);
	return median(split(' ', $times));
}

# With "jitter" in ms and "loss" in percent
sub far_members
{
	my ($bed, $sides, %option) = @_;
	my $seconds = $option{seconds} // 20;
	my (%term, %trip, %puts);

	# A round trip passes the wires of two hosts in both directions.
	$_->delay(80 / 4, $option{jitter}) for $bed->hosts;
	$bed->drop([ $bed->hosts ], [ $bed->hosts ], percent => $option{loss}) if $option{loss};
	for my $side (@$sides)
	{
		($term{$side}, my ($leader, $follower)) = $side->settle;
		$trip{$side} = round_trip($leader, $follower);
		$side->start_puts([$leader], rate => 5);
	}
	my $began = now();
	sleep($seconds + 2);
	$puts{$_} = [ between($began, $began + $seconds, $_->stop_puts) ] for @$sides;
	my $table = Bench::OnHosts::Table->new(
		'80 ms of round trip' . ($option{loss} ? ", jitter, $option{loss} % of loss" : ''),
		@$sides);
	$table->row('measured round trip, ms', '.1f', sub { $trip{ $_[0] } });
	$table->put_rows('put', \%puts);
	$table->row("elections in $seconds s", 'd', sub { ($_[0]->settle)[0] - $term{ $_[0] } });
	return;
}

# Renew leases through a distant follower.  Returns the figures of tools/grpcload,
# the round trip, and the number of leases that are left.
sub renew_from_afar
{
	my ($side, $leases, $seconds) = @_;
	my (undef, $leader, $follower) = $side->settle;
	$follower->delay(100);
	$side->settle;
	my $trip = round_trip($leader, $follower);
	my $client = $side->start_load(
		$follower,
		workload => 'renewals',
		clients => $leases,
		seconds => $seconds);
	$client->finish($seconds + 300) == 0
	  or die 'the client of ' . $side->name . ' failed: ' . $client->errors . "\n";

	# A lease that was renewed in time still has two thirds of its TTL.
	my $list = $side->post($leader, 'lease/leases', {}, 30);
	$follower->delay(0);
	return {
		split(' ', $client->output),
		trip => $trip,
		left => scalar @{ $list->{leases} // [] }
	};
}

# The sides take turns, since both need the processors.
sub far_leases
{
	my ($bed, $sides, %option) = @_;
	my $seconds = $option{seconds} // 30;
	my %result = map { ($_ => renew_from_afar($_, $option{leases}, $seconds)) } @$sides;
	my $table =
	  Bench::OnHosts::Table->new("$option{leases} leases through a follower 100 ms away", @$sides);
	$table->row('measured round trip, ms', '.1f', sub { $result{ $_[0] }{trip} });
	$table->row("leases lost in $seconds s", 'd', sub { $result{ $_[0] }{lost} });
	$table->row('leases that the leader has removed',
		'd', sub { $option{leases} - $result{ $_[0] }{left} });
	$table->row('answered renewals a second',
		'.0f', sub { $result{ $_[0] }{operations} / $seconds });
	$table->row('streams that the member has ended', 'd', sub { $result{ $_[0] }{ends} });
	$table->row('renewal: 99th percentile, ms', '.0f', sub { $result{ $_[0] }{p99} / 1000 });
	return;
}

1;

# Bench::OnHosts::SlowDisks - the part of bench/hosts in which all flushes take long.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/SlowDisks.pm

package Bench::OnHosts::SlowDisks;

use strict;
use warnings;
use Bench::OnHosts::Puts qw(now between);
use Bench::OnHosts::Table;
use List::Util qw(all max);
use MIME::Base64;
use Time::HiRes 'sleep';
use Timeout 'happens_within';

use constant TTL => 10;
use constant KEY => encode_base64('abandoned', '');

# The count of each member
sub leader_changes
{
	my ($side) = @_;
	return map { $side->metric($_, 'etcd_server_leader_changes_seen_total') } $side->hosts;
}

# Put a key with a lease that nobody renews.  Returns the time of the grant.
sub abandon_lease
{
	my ($side, $host) = @_;
	my $granted = now();
	my $lease = $side->post($host, 'lease/grant', { TTL => TTL }, 30);
	$side->post($host, 'kv/put', { key => KEY, lease => $lease->{ID} }, 30);
	return $granted;
}

# The read is serializable, so it needs no leader.
sub lease_has_ended
{
	my ($side, $host) = @_;
	my $range = eval { $side->post($host, 'kv/range', { key => KEY, serializable => \1 }, 0.2) };
	return $range && !$range->{kvs};
}

# Each flush takes "delay" ms longer, on both sides at once.
sub slow_flushes
{
	my ($bed, $sides, %option) = @_;
	my $seconds = $option{seconds} // 45;
	my (%leader, %before, %granted, %lasted, %changes, %puts);
	for my $side (@$sides)
	{
		(undef, $leader{$side}) = $side->settle;
		$before{$side} = [ leader_changes($side) ];
		$side->start_puts([ $leader{$side} ], rate => 20);
	}
	$granted{$_} = abandon_lease($_, $leader{$_}) for @$sides;
	$_->delay_flushes($option{delay}) for $bed->hosts;
	my $began = now();
	happens_within(
		$seconds,
		sub {
			for my $side (grep { !$lasted{$_} } @$sides)
			{
				$lasted{$side} = now() - $granted{$side} if lease_has_ended($side, $leader{$side});
			}
			return all { $lasted{$_} } @$sides;
		},
		first_pause => 0.1,
		last_pause => 0.1);
	sleep(max(0, $began + $seconds - now()));
	for my $side (@$sides)
	{
		my @after = leader_changes($side);
		$changes{$side} = max(map { $after[$_] - $before{$side}[$_] } 0 .. $#after);
	}

	# The last puts get the time for their answers.
	sleep(10 * $option{delay} / 1000);
	$puts{$_} = [ between($began, $began + $seconds, $_->stop_puts) ] for @$sides;
	$_->delay_flushes(0) for $bed->hosts;

	my $table = Bench::OnHosts::Table->new("all flushes take $option{delay} ms longer", @$sides);
	$table->row("changes of leader in $seconds s", 'd', sub { $changes{ $_[0] } });
	$table->row('an abandoned lease of ' . TTL . ' s ends after, s',
		'.1f', sub { $lasted{ $_[0] } });
	$table->put_rows('put', \%puts);
	return;
}

1;

# Bench::Pressure::Lists - the rows in which one client lists 20 MB many times at once.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Lists.pm

package Bench::Pressure::Lists;

use strict;
use warnings;
use Bench::Pressure::Side;
use List::Util qw(max sum0);
use Timeout 'happens_within';

use constant { KEYS => 2000, VALUE_BYTES => 10_000, MEGABITS => 100, TLS_PORT => 2389 };

# The seconds that 30 lists need on the narrow link
use constant TRANSFER => 50;

# The seconds between two readings of the memory
use constant INTERVAL => 0.01;

sub rows
{
	my %in_turn = (prepare => \&fill, measure => \&one_after_another);
	return (
		lists => {%in_turn},
		limited => { %in_turn, group => { bytes => 256 * 2**20 }, fresh => 1 },
		narrow => { prepare => \&prepare_narrow, measure => \&at_once });
}

sub fill { my ($side) = @_; return $side->fill(KEYS, VALUE_BYTES) }

sub far_host_name { my ($side) = @_; return $side->product =~ tr/_/-/r . '-lister' }

sub prepare_narrow
{
	my ($side) = @_;
	$side->bed->add(far_host_name($side))->limit_bandwidth(MEGABITS);
	$side->cluster->serve_tls(TLS_PORT);
	fill($side);
	return;
}

# Start the clients of a side.  The one that lists is on the far host, if there is one.
sub start_clients
{
	my ($side) = @_;
	my $leader = $side->leader;
	my $far_host = $side->bed->host(far_host_name($side));
	my %flag = (keys => KEYS, timeout => $side->option('limit') . 's');
	if ($far_host)
	{
		$flag{url} = 'https://' . $leader->address . ':' . TLS_PORT;
		$flag{timeout} = ($side->option('limit') + TRANSFER) . 's';
	}
	return {
		side => $side,
		group => $leader->group,
		lister => $side->client($far_host // $leader, 'lists', %flag),
		writer => $side->client($leader, 'puts'),
		peak => 0
	};
}

# Note the memory.  Returns true once the lists have ended, or their member has for good.
sub look_at
{
	my ($run) = @_;
	return 1 if $run->{has_ended};
	$run->{peak} = max($run->{peak}, $run->{group}->memory);
	my @processes = $run->{group}->processes;
	return 0 if @processes && !Bench::Pressure::Side::is_done($run->{lister});
	$_->send_line('stop') for @$run{qw(writer lister)};
	$run->{has_ended} = 1;
	return 1;
}

sub figures
{
	my ($run) = @_;
	my $side = $run->{side};
	return [
		$side->figures($run->{lister}),
		'peak memory, MB' => $run->{peak} / 1e6,
		'kills by the kernel' => sum0(map { $_->group->kills } $side->cluster->hosts),
		$side->figures($run->{writer})
	];
}

sub at_once
{
	my (undef, @sides) = @_;
	my @runs = map { start_clients($_) } @sides;
	$_->send_line('begin') for map { @$_{qw(writer lister)} } @runs;
	my $have_all_ended = sub {
		my @running = grep { !look_at($_) } @runs;
		return !@running;
	};
	happens_within(3600, $have_all_ended, first_pause => INTERVAL, last_pause => INTERVAL)
	  or die "the lists do not end\n";
	return map { figures($_) } @runs;
}

sub one_after_another
{
	my ($seed, @sides) = @_;
	return map { at_once($seed, $_) } @sides;
}

1;

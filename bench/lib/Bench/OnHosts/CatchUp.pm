# Bench::OnHosts::CatchUp - the parts of bench/hosts in which a follower returns and catches up.
#
# A "case" is a hash of what is known of one side: side, leader, other and returner, and then
# the figures.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/CatchUp.pm

package Bench::OnHosts::CatchUp;

use strict;
use warnings;
use Bench::OnHosts::Puts qw(now between);
use Bench::OnHosts::Table;
use List::Util qw(all min);
use POSIX 'ceil';
use Time::HiRes 'sleep';
use Timeout 'happens_within';

use constant MB => 1_000_000;

# Both sides keep 5,000 entries for an absent follower.
use constant ENTRIES => { log => 1000, snapshot => 12_000 };

# Puts a second behind a narrow link.  The log must stay below 5,000 entries, and beside a
# snapshot it must grow by more.  There the puts take this share of the link.
use constant RATE => { log => 50, snapshot => 300 };
use constant SHARE => 0.25;

use constant { LARGE_VALUE_BYTES => 4000, LARGE_BATCH => 10 };

# Seconds of puts before the follower returns to a large store
use constant BASELINE => 15;

# Stop a follower, and write what it will lack, with these options of tools/grpcload.
sub leave_behind
{
	my ($side, %fill) = @_;
	my (undef, $leader, $other, $returner) = $side->settle;
	$side->stop_member($returner);
	my $client = $side->start_load($leader, workload => 'fill', clients => 16, %fill);
	$client->finish(3600) == 0
	  or die 'could not fill ' . $side->name . ': ' . $client->errors . "\n";
	return {
		side => $side,
		leader => $leader,
		other => $other,
		returner => $returner,
		filled => $fill{keys} * $fill{size}
	};
}

# Undef if the member does not answer at once
sub revision
{
	my ($side, $host) = @_;
	return eval { $side->status($host, 0.2)->{header}{revision} };
}

# Has the returner the revision that the leader had at the last call?
sub is_current
{
	my ($case) = @_;
	my $goal = $case->{goal};
	my $reached = revision(@{$case}{qw(side returner)});
	$case->{goal} = revision(@{$case}{qw(side leader)});
	return $goal && $reached && $reached >= $goal;
}

sub note_end
{
	my ($case) = @_;
	$case->{ended} = now();
	$case->{received} = $case->{returner}->bytes_received - $case->{received_before};
	$case->{snapshots} = $case->{side}->snapshots_sent - $case->{snapshots_before};
	return;
}

# Start the returners, and wait for at most so many seconds until they are current.
sub catch_up
{
	my ($limit, @cases) = @_;
	for my $case (@cases)
	{
		$case->{received_before} = $case->{returner}->bytes_received;
		$case->{snapshots_before} = $case->{side}->snapshots_sent;
		$case->{began} = now();
		$case->{side}->start_member($case->{returner});
	}
	happens_within(
		$limit,
		sub {
			for my $case (grep { !$_->{ended} && is_current($_) } @cases)
			{
				note_end($case);
				$case->{seconds} = $case->{ended} - $case->{began};
			}
			return all { $_->{ended} } @cases;
		},
		first_pause => 0.1,
		last_pause => 0.1);
	note_end($_) for grep { !$_->{ended} } @cases;

	# The last puts get the time for their answers.
	sleep(1);
	$_->{puts} = [ $_->{side}->stop_puts ] for @cases;
	return;
}

sub puts_meanwhile
{
	my ($case) = @_;
	return between(@{$case}{qw(began ended)}, @{ $case->{puts} });
}

# The values that the returner lacked at first, and those written until it was current
sub missing_bytes
{
	my ($case, $put_bytes) = @_;
	my $puts = grep { $_->{ok} && $_->{ended} < $case->{ended} } @{ $case->{puts} };
	return $case->{filled} + $puts * $put_bytes;
}

# Begin a table with the rows that all cases have.  The hash has the case of each side.
sub table
{
	my ($heading, $sides, $case) = @_;
	my $table = Bench::OnHosts::Table->new($heading, @$sides);
	$table->row('time to catch up, s', '.1f', sub { $case->{ $_[0] }{seconds} });
	$table->row('snapshots', 'd', sub { $case->{ $_[0] }{snapshots} });
	$table->row('on the link, MB', '.1f', sub { $case->{ $_[0] }{received} / MB });
	return $table;
}

# The follower gets "link" Mbit/s, and catches up "by" log or snapshot.  Both sides at once.
sub narrow_link
{
	my ($bed, $sides, %option) = @_;
	my $entries = ENTRIES->{ $option{by} };
	my %fill = (keys => $entries, size => int($option{missing} * MB / $entries), batch => 1);
	my $bytes = int(SHARE * $option{link} * MB / 8 / RATE->{snapshot});
	my %case = map { ($_ => leave_behind($_, %fill)) } @$sides;
	for my $case (@case{@$sides})
	{
		$case->{returner}->limit_bandwidth($option{link});
		$case->{side}
		  ->start_puts([ $case->{leader} ], rate => RATE->{ $option{by} }, bytes => $bytes);
	}
	catch_up($option{limit}, @case{@$sides});
	my %missing = map { ($_ => missing_bytes($case{$_}, $bytes)) } @$sides;

	my $table =
	  table("$option{missing} MB by $option{by} behind $option{link} Mbit/s", $sides, \%case);
	$table->row('missing, MB', '.1f', sub { $missing{ $_[0] } / MB });
	$table->row('on the link, to the missing bytes',
		'.2f', sub { $case{ $_[0] }{received} / $missing{ $_[0] } });
	$table->put_rows('put', { map { ($_ => [ puts_meanwhile($case{$_}) ]) } @$sides });
	return;
}

sub return_to_large_store
{
	my ($side, %option) = @_;
	my $keys = ceil($option{store} * MB / LARGE_VALUE_BYTES);
	my $case = leave_behind(
		$side,
		keys => $keys,
		size => LARGE_VALUE_BYTES,
		batch => min(LARGE_BATCH, ceil($keys / ENTRIES->{snapshot})));

	# What the kernel still has to write would slow the puts before the return.
	$_->must([qw(sync -f /srv)]) for $side->hosts;
	$case->{store} = $side->status($case->{leader}, 30)->{dbSize};
	$side->start_puts([ @{$case}{qw(leader other)} ], rate => 100);
	sleep(BASELINE);
	catch_up($option{limit}, $case);

	# Nothing of this side goes on in the other's turn.
	$_->power_cut for $side->hosts;
	return $case;
}

# The sides take turns, since both need the processors and the disk.
sub large_store
{
	my ($bed, $sides, %option) = @_;
	my %case = map { ($_ => return_to_large_store($_, %option)) } @$sides;
	my %before =
	  map { ($_->{side} => [ between($_->{began} - BASELINE, $_->{began}, @{ $_->{puts} }) ]) }
	  values %case;

	my $table = table("$option{store} MB on a fast link", $sides, \%case);
	$table->row('store, MB', '.0f', sub { $case{ $_[0] }{store} / MB });
	$table->put_rows('before', \%before);
	$table->put_rows('meanwhile', { map { ($_ => [ puts_meanwhile($case{$_}) ]) } @$sides });
	return;
}

1;

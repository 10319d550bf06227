# Bench::OnHosts::Links - the parts of bench/hosts in which members run, and their links fail.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/Links.pm

package Bench::OnHosts::Links;

use strict;
use warnings;
use Bench::OnHosts::Puts qw(now between longest_pause);
use Bench::OnHosts::Table;
use List::Util qw(all any max min);
use MIME::Base64 'encode_base64';
use POSIX 'ceil';
use Time::HiRes 'sleep';
use Timeout 'happens_within';

# Seconds for which a machine is off before it returns
use constant ABSENCE => 3;

# Seconds after which a member has answered each put, if only with an error
use constant ANSWER_TIME => 9;

# A watcher gets changes for so many seconds, with these pauses.  A leader sends some hundred entries
# without an answer, so another key gets so many puts a second meanwhile.
use constant { WATCH_TIME => 8, CHANGE_PAUSE => 0.25, OTHER_PUTS => 200 };

# The highest figure; undef if there is a round that did not end
sub worst
{
	my (@figures) = @_;
	return (all { defined } @figures) ? max(@figures) : undef;
}

# ---------------------------------------------------------------------------
# A member returns at a new address
# ---------------------------------------------------------------------------

# The ms from the start of a follower's server on its new address until it takes a put, or undef
sub time_to_return
{
	my ($side, $limit) = @_;
	my (undef, undef, undef, $host) = $side->settle;
	$host->switch_off;
	sleep(ABSENCE);
	$host->new_address;
	$host->power_on(member => 0);
	$host->start_sidecar($side->PEER_PORT);

	$side->launch_puts([$host], rate => 20);
	my $began = now();
	$side->start_member($host);
	happens_within(
		$limit,
		sub {
			any { $_->{ok} } $side->puts;
		});
	my $served = min(map { $_->{ended} } grep { $_->{ok} } $side->stop_puts);
	return $served && 1000 * ($served - $began);
}

sub moved_member
{
	my ($bed, $sides, %option) = @_;
	my $rounds = ceil($option{rounds} / 5);
	my %times;
	for my $side (@$sides)
	{
		for (1 .. $rounds)
		{
			push @{ $times{$side} }, scalar time_to_return($side, $option{limit});
			last if !defined $times{$side}[-1];
		}
	}
	my $table =
	  Bench::OnHosts::Table->new("a member moves behind sidecars, $rounds times", @$sides);
	$table->row(
		'until it takes a put: shortest, ms',
		'.0f',
		sub {
			min(grep { defined } @{ $times{ $_[0] } });
		});
	$table->row('until it takes a put: longest, ms', '.0f', sub { worst(@{ $times{ $_[0] } }) });
	return;
}

# ---------------------------------------------------------------------------
# Existing connections fall silent
# ---------------------------------------------------------------------------

# Each of these two starts its fault, and returns the function that ends it.
sub drop_connections
{
	my ($bed, @sides) = @_;
	$bed->forget_connections([ map { $_->hosts } @sides ]);
	return sub { $bed->heal };
}

sub stall_sidecars
{
	my ($bed, @sides) = @_;
	my @old = map { $_->sidecar } map { $_->hosts } @sides;
	for my $side (@sides)
	{
		$_->start_sidecar($side->PEER_PORT) for $side->hosts;
	}
	kill('STOP', map { $_->pid } @old);
	return sub { $_->stop('KILL') for @old };
}

# Has each client had a put acknowledged that it sent after this time?
sub has_recovered
{
	my ($side, $since) = @_;
	return all {
		any { $_->{ok} && $_->{sent} > $since }
		  @$_
	} $side->puts_by_client;
}

# For each side the longest pause of any client, undef if it does not end, and the failed puts
sub silence_once
{
	my ($bed, $sides, $fault, $limit) = @_;
	$_->settle for @$sides;
	$_->start_puts([ $_->hosts ], rate => 50) for @$sides;
	sleep(0.3 + rand(0.2));
	my $began = now();
	my $mend = $fault->($bed, @$sides);
	my $silent = now();
	happens_within(
		$limit,
		sub {
			all { has_recovered($_, $silent) } @$sides;
		});
	my $waited = now();
	my %has_recovered = map { ($_ => has_recovered($_, $silent)) } @$sides;
	sleep(ANSWER_TIME);

	my %result;
	for my $side (@$sides)
	{
		my @failed = grep { !$_->{ok} } between($began, $waited, $side->stop_puts);
		my $pause = max(map { longest_pause($began, @$_) } $side->puts_by_client);
		$result{$side} = { pause => $has_recovered{$side} ? $pause : undef, failed => 0 + @failed };
	}
	$mend->();
	return \%result;
}

sub silent_connections
{
	my ($bed, $sides, %option) = @_;
	my $fault = $option{sidecars} ? \&stall_sidecars : \&drop_connections;
	my $rounds = ceil($option{rounds} / 5);
	my @sides = @$sides;
	my %results;
	for (1 .. $rounds)
	{
		my $result = silence_once($bed, \@sides, $fault, $option{limit});
		push @{ $results{$_} }, $result->{$_} for @sides;
		@sides = grep { defined $result->{$_}{pause} } @sides or last;
	}
	my $what = $option{sidecars} ? 'sidecars stall' : 'packets are dropped';
	my $table = Bench::OnHosts::Table->new("old connections: $what, $rounds times", @$sides);
	for ([ 'longest pause, ms', 'pause' ], [ 'most failed puts in a round', 'failed' ])
	{
		my ($label, $figure) = @$_;
		$table->row(
			$label, '.0f',
			sub {
				my ($side) = @_;
				return worst(map { $_->{$figure} } @{ $results{$side} });
			});
	}
	return;
}

# ---------------------------------------------------------------------------
# A watcher on a half-connected member
# ---------------------------------------------------------------------------

# Each function gets the bed, the member's host, the others and their port.
my @HALF_CONNECTED = (
	[ 'it cannot dial: dropped', sub { $_[0]->bar($_[1], $_[2], $_[3], 'drop') } ],
	[ 'it cannot dial: rejected', sub { $_[0]->bar($_[1], $_[2], $_[3], 'reject') } ],
	[ 'it cannot be dialled: dropped', sub { $_[0]->bar($_[2], $_[1], $_[3], 'drop') } ],
	[ 'it cannot be dialled: rejected', sub { $_[0]->bar($_[2], $_[1], $_[3], 'reject') } ],
	[ 'its messages are lost', sub { $_[0]->drop($_[1], $_[2], only => 'data') } ]);

my $KEY = encode_base64('watched', '');

sub start_watcher
{
	my ($host) = @_;
	my $watcher = $host->start(
		[
			qw(curl --silent --no-buffer --header Grpc-Metadata-Hasleader:true --data),
			qq({"create_request":{"key":"$KEY"}}),
			'http://' . Bench::OnHosts::ENDPOINT() . '/v3/watch'
		]);
	$watcher->hear(qr/"created": *true/) or die $host->name . " takes no watch\n";
	return $watcher;
}

sub is_sent_away
{
	my ($watcher) = @_;
	return !$watcher->is_running || $watcher->output =~ /"(?:error|canceled)":/;
}

# The longest ms from a put until a follower's watcher had the change or an error, and which it was
sub watch_through
{
	my ($bed, $side, $fault, $limit) = @_;
	my (undef, $leader, $other, $host) = $side->settle;
	my $watcher = start_watcher($host);
	$side->start_puts([$leader], rate => OTHER_PUTS);
	$fault->($bed, $host, [ $leader, $other ], $side->PEER_PORT);
	my $until = now() + WATCH_TIME;
	my @times;
	while (now() < $until)
	{
		my $revision = $side->post($leader, 'kv/put', { key => $KEY }, 30)->{header}{revision};
		my $committed = now();
		my $is_told = happens_within(
			$limit,
			sub { is_sent_away($watcher) || $watcher->output =~ /"mod_revision": *"$revision"/ },
			last_pause => 0.02);
		push @times, $is_told && 1000 * (now() - $committed);
		last if !$is_told || is_sent_away($watcher);
		sleep(CHANGE_PAUSE);
	}
	my $outcome = !defined $times[-1] ? 'nothing' : is_sent_away($watcher) ? 'an error' : 'changes';
	$watcher->stop;
	$side->stop_puts;
	$bed->heal;
	return { ms => worst(@times), outcome => $outcome };
}

sub half_connected_watcher
{
	my ($bed, $sides, %option) = @_;
	my $table = Bench::OnHosts::Table->new('a watcher on a half-connected follower', @$sides);
	for my $case (@HALF_CONNECTED)
	{
		my ($name, $fault) = @$case;
		my %result = map { ($_ => watch_through($bed, $_, $fault, $option{limit})) } @$sides;
		$table->row("$name: longest wait, ms", '.0f', sub { $result{ $_[0] }{ms} });
		$table->row("$name: it gets", 's', sub { $result{ $_[0] }{outcome} });
	}
	return;
}

1;

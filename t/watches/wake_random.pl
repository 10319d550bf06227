# Idle sessions hear each event once and in order, and each admission, but none too early.
#
# The clients have no timer.  So one whose wake-up is lost never agrees with the oracle, which is
# the history for events, and a model for the queues.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/wake_random.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use IdleSession 'bytes_of';
use List::Util qw(all any min sum0);
use MIME::Base64;
use QuorumCluster;
use Test::More;

use constant STEPS => $ENV{PGQ_SOAK} ? 10_000 : 1000;

note 'seed ' . srand(fault_seed());

my $cluster =
  QuorumCluster->new('woken', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $writer = IdleSession->new($cluster, 1);
my %capacity = (lock => 1, semaphore => 3);
my %queues =
  map { $_ => [] } keys %capacity;    # of { token, permits, capacity, key if no client has it }
my ($ids, %count) = (0);

# All keys are under p/.  Some clients have that as their prefix, and the others as "path".
my @clients =
  map { { session => IdleSession->new($cluster, 1), path => $_ % 2 ? 'p/' : '', items => [] } }
  1 .. 4;
$_->{session}->sql("SET quorum.prefix = 'p/'") for grep { !$_->{path} } @clients;

sub is_open { my ($item) = @_; return !$item->{admitted} && !$item->{lost} }

sub is_queued
{
	my ($item) = @_;
	return any { $_->{token} == $item->{token} } @{ $queues{ $item->{name} } };
}

sub has_room
{
	my ($item) = @_;
	my $name = $item->{name};
	my @older = grep { $_->{token} < $item->{token} } @{ $queues{$name} };
	return sum0(map { $_->{permits} } @older) <
	  min($capacity{$name}, map { $_->{capacity} // () } @older);
}

sub remove_place
{
	my ($name, $token) = @_;
	@{ $queues{$name} } = grep { $_->{token} != $token } @{ $queues{$name} };
	return;
}

sub describe_event
{
	my ($client, $event) = @_;
	my $kv = $event->{kv};
	return join(' ',
		$kv->{mod_revision},
		$event->{type} // 'PUT',
		($client->{path} ? '' : 'p/') . decode_base64($kv->{key}),
		length decode_base64($kv->{value} // ''))
	  . ';';
}

sub take_answer
{
	my ($client, $item, $answer) = @_;
	my $request = $item->{request};
	die explain($answer), "\n" if $answer->{error};
	if ($request->{watch})
	{
		$request->{position} = $answer->{position};
		$item->{since} //= $answer->{revision};
		$item->{events} .= describe_event($client, $_) for @{ $answer->{events} };
		return;
	}
	if ($answer->{lost})
	{
		die "a place of $item->{name} was lost without cause\n"
		  if !$item->{token} || is_queued($item);
		$item->{lost} = 1;
		return;
	}
	$item->{token} = $answer->{token} // 0;
	return if $request->{leader};
	push @{ $queues{ $item->{name} } }, { token => $item->{token}, permits => 1 }
	  unless $request->{token};
	@$request{qw(token peek)} = ($item->{token}, \1);
	$item->{admitted} = $answer->{admitted};
	die "token $item->{token} was admitted too early\n" if $item->{admitted} && !has_room($item);
	return;
}

sub poll
{
	my ($client) = @_;
	my @items = grep { is_open($_) } @{ $client->{items} };
	return $cluster->wait_until(
		'a subscription',
		sub {
			my $answer = $client->{session}->poll(map { $_->{request} } @items);
			take_answer($client, $items[$_], $answer->{items}[$_]) for 0 .. $#items;
			@items = grep { is_open($_) } @items;
			return !@items || $answer->{subscribed} && all { !$_->{more} } @{ $answer->{items} };
		}) || die "no subscription\n";
}

sub take_notification
{
	my ($client, $payload) = @_;
	return ++$count{polls} && poll($client) if $payload->{poll};
	for my $answer (@{ $payload->{items} })
	{
		my ($item) = grep { $_->{request}{id} == $answer->{id} } @{ $client->{items} } or next;
		next if $answer->{from} ? $answer->{from} ne $item->{request}{position} : $item->{lost};
		$count{ $answer->{from} ? 'events' : 'admissions' }++;
		take_answer($client, $item, $answer);
	}
	return;
}

# Listen until the item agrees with the oracle.
sub settle_item
{
	my ($client, $item) = @_;
	my $queue = $queues{ $item->{name} };
	my $agrees = sub { !is_open($item) || !has_room($item) && is_queued($item) };
	$agrees = sub { $item->{token} == (@$queue ? $queue->[0]{token} : 0) }
	  if $item->{request}{leader};
	if ($item->{request}{watch})
	{
		my $history = $writer->sql(
			"SELECT string_agg(concat_ws(' ', mod_revision, type, key, coalesce(length(value), 0)) || ';', '')
			FROM quorum.changes($item->{since}, 'p/$item->{name}', prefix => true)");
		$agrees = sub {
			die "heard $item->{events}\nin place of $history\n"
			  if index($history, $item->{events}) != 0;
			return $item->{events} eq $history;
		};
	}
	take_notification($client, $client->{session}->hear) until $agrees->();
	return;
}

sub settle
{
	for my $client (@clients)
	{
		settle_item($client, $_) for @{ $client->{items} };
		$client->{items} = [ grep { is_open($_) } @{ $client->{items} } ];
	}
	return;
}

sub add_item
{
	my ($client, $kind, $name) = @_;
	return if grep { $_->{request}{$kind} && $_->{name} eq $name } @{ $client->{items} };
	my $bytes = bytes_of($client->{path} . $name);
	my %request = (id => ++$ids, $kind => $bytes);
	$request{watch} = { key => $bytes, prefix => \1, prev_kv => pick(\0, \1) } if $kind eq 'watch';
	@request{qw(holder capacity ttl_ms)} = (bytes_of($ids), $capacity{$name}, 3_600_000)
	  if $kind eq 'lock';
	push @{ $client->{items} }, { request => \%request, name => $name, events => '' };
	return poll($client);
}

sub drop_item
{
	my ($client) = @_;
	my $item = splice(@{ $client->{items} }, rand @{ $client->{items} }, 1) or return;
	if ($item->{request}{lock})
	{
		$writer->poll({ %{ $item->{request} }, lock => bytes_of("p/$item->{name}"), leave => \1 });
		remove_place($item->{name}, $item->{token});
	}
	return poll($client);
}

# A place as other kinds of clients make it, or fewer permits for one
sub put_place
{
	my $name = pick(sort keys %queues);
	my $place = pick(undef, grep { $_->{key} } @{ $queues{$name} });
	if (!$place)
	{
		my $lease = $writer->sql("SELECT quorum.lease_grant('1h')");
		$place = { key => "p/$name/$lease", permits => 3, capacity => pick(1, 2, 3, 3, 4) };
		push @{ $queues{$name} }, $place;
	}
	$place->{permits} = pick(1 .. $place->{permits});
	my $value = qq({"permits": $place->{permits}, "capacity": $place->{capacity}});
	my ($lease) = $place->{key} =~ /(\d+)$/;
	my $revision = $writer->sql("SELECT quorum.put('$place->{key}', '$value', lease => $lease)");
	return $place->{token} //= $revision;
}

sub delete_place
{
	my $name = pick(sort keys %queues);
	return if @{ $queues{$name} } <= pick(0, 3, 3, 3);    # so that most have to wait
	my $place = pick(($queues{$name}[0]) x 3, pick(@{ $queues{$name} }));
	$writer->sql(
		"SELECT quorum.delete(key) FROM quorum.range('p/$name/', prefix => true) WHERE create_revision = $place->{token}"
	);
	return remove_place($name, $place->{token});
}

sub put_keys
{
	my ($n, $length) = (pick(1, 1, 5), pick((10) x 12, 0, 9000, 40_000));
	return $writer->sql("SELECT quorum.put('p/k/"
		  . pick(0, 1)
		  . "/' || n, repeat('v', $length)) FROM generate_series(1, $n) n");
}

# Mail waits while its session is busy, and a poll can overtake it.
sub be_busy
{
	my ($client) = @_;
	$client->{session}->sql('BEGIN');
	pick(\&put_keys, \&delete_place, sub { poll($client) })->() for 1 .. 3;
	return $client->{session}->sql(pick('COMMIT', 'ROLLBACK'));
}

my @steps = (
	(\&put_keys, \&delete_place, \&settle) x 3,
	\&drop_item,
	\&put_place,
	\&poll,
	\&be_busy,
	(sub { add_item(shift, lock => pick(sort keys %queues)) }) x 3,
	sub { add_item(shift, leader => 'lock') },
	sub { add_item(shift, watch => pick(qw(k/ k/0/ k/1/ lock/))) },
	sub { $writer->sql("SELECT quorum.delete('p/k/', prefix => true)") });

sub run_steps
{
	for my $step (1 .. STEPS)
	{
		pick(@steps)->(pick(@clients));
		kill('TERM', grep { $_ } $cluster->worker_pid(1, 'pg_quorum notifier')) if $step % 600 == 0;
	}
	return settle();
}

is(eval { run_steps(); '' } // $@, '', 'all clients agree with the oracle');
cmp_ok($count{$_}, '>', 0, "after $count{$_} notifications of $_") for qw(events admissions polls);

$cluster->stop;
done_testing();

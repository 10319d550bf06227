# Random sessions with watches, whose notifications change between the inbox and PostgreSQL's queue.
#
# The oracle is a list of the writes.  Each session hears each of its events once and in the order of
# revisions, none within a transaction, and all without sending a statement.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_routes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use IdleSession 'bytes_of';
use List::Util 'any';
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

use constant STEPS => $ENV{PGQ_SOAK} ? 10_000 : 1000;

note 'seed ' . srand(fault_seed());

my $cluster = QuorumCluster->new(
	'routes',
	members => 1,
	conf => "pg_quorum.request_timeout = '120s'\nautovacuum = off")->start;
my $writer = IdleSession->new($cluster, 1);
my $events = 0;

# "channels" has the prefix of each, whether the client owns it, and the revisions that are due.
sub new_client { return (session => IdleSession->new($cluster, 1), channels => {}, revision => 0) }
my @clients = map { +{ new_client() } } 1 .. 4;

sub put
{
	my ($key, $count, $size) = @_;
	my $revisions = $writer->sql(
		"SET pg_quorum.commit_mode = immediate;
			SELECT string_agg(quorum.put('$key', repeat('v', $size))::text, ' ') FROM generate_series(1, $count)"
	);
	for my $channel (map { values %{ $_->{channels} } } @clients)
	{
		push @{ $channel->{due} }, split(' ', $revisions) if index($key, $channel->{prefix}) == 0;
	}
	return;
}

sub check_heard
{
	my ($client) = @_;
	for my $notification (splice @{ $client->{session}{heard} })
	{
		next if ref $notification;
		die "a notification has come within a transaction\n" if $client->{in_transaction};
		my ($name, $revision) = $notification =~ /^(\w+): .*"mod_revision": ?(\d+)/;
		my $channel = $client->{channels}{$name} // die "$revision has come after UNLISTEN\n";
		my $due = shift @{ $channel->{due} } // 'none';
		die "$revision has come in place of $due\n" if $revision ne $due;
		die "$revision has come after $client->{revision}\n" if $revision < $client->{revision};
		$client->{revision} = $revision;
		$events++;
	}
	return;
}

sub run
{
	my ($client, $statement) = @_;
	my $value = $client->{session}->sql($statement);
	check_heard($client);
	return $value;
}

sub end_transaction
{
	my ($client) = @_;
	run($client, pick('COMMIT', 'ROLLBACK')) if delete $client->{in_transaction};
	return;
}

sub hear_all
{
	my ($client) = @_;
	end_transaction($client);
	while (any { @{ $_->{due} } } values %{ $client->{channels} })
	{
		$client->{session}->receive;
		check_heard($client);
	}
	return;
}

# A watch that still catches up may be overtaken by the others of its session.
sub watch
{
	my ($client, $prefix) = @_;
	end_transaction($client);
	my $name = run($client, "SELECT channel FROM quorum.watch('$prefix', prefix => true)");
	$client->{channels}{$name} = { prefix => $prefix, is_own => 1, due => [] };
	run($client, "LISTEN $name") if rand() < 0.3;
	$cluster->wait_until(
		'the watch',
		sub {
			$writer->sql("SELECT state FROM quorum.watches WHERE channel = '$name'") eq 'active';
		}) or die "the watch does not catch up\n";
	return;
}

sub own_channels
{
	my ($client) = @_;
	return grep { $client->{channels}{$_}{is_own} } sort keys %{ $client->{channels} };
}

# The owner is about to end a watch, after which the others get nothing of it.
sub release_others
{
	my ($owner, $name) = @_;
	for my $other (grep { $_ != $owner && $_->{channels}{$name} } @clients)
	{
		hear_all($other);
		delete $other->{channels}{$name};
	}
	return;
}

sub unwatch
{
	my ($client) = @_;
	my $name = pick(own_channels($client)) // return;
	release_others($client, $name);

	# What has piled up in a transaction must not come when that commits.
	delete $client->{channels}{$name} if $client->{in_transaction};
	run($client, pick("UNLISTEN $name", "SELECT quorum.unwatch('$name')"));
	delete $client->{channels}{$name};
	run($client, 'COMMIT') if delete $client->{in_transaction};
	return;
}

sub listen_to_other
{
	my ($client) = @_;
	my $owner = pick(@clients);
	my $name = pick(own_channels($owner)) // return;
	return if $client->{channels}{$name};
	hear_all($_) for $owner, $client;
	run($client, "LISTEN $name");
	$client->{channels}{$name} = { prefix => $owner->{channels}{$name}{prefix}, due => [] };
	return;
}

sub reconnect
{
	my ($client) = @_;
	release_others($client, $_) for own_channels($client);
	$writer->sql('SELECT pg_terminate_backend(' . $client->{session}->pid . ')');
	%$client = new_client();
	return;
}

sub begin
{
	my ($client) = @_;
	run($client, $client->{in_transaction} ? 'SELECT' : 'BEGIN');
	$client->{in_transaction} = 1;
	return;
}

sub poll
{
	my ($client) = @_;
	$client->{session}->poll({ id => 1, watch => { key => bytes_of('quiet') } });
	return check_heard($client);
}

# Messages that no ReadyForQuery answers: Flush, and Close of the unnamed statement
sub send_without_sync
{
	my ($client) = @_;
	return $client->{session}{raw}->send(pick(pack('aN', 'H', 4), pack('aNZ*', 'C', 6, 'S')));
}

my @steps = (
	(sub { put(pick('k/a', 'k/b'), 1, pick(1, 300, 7000)) }) x 12,
	(sub { put(pick('k/a', 'k/b'), 1 + int(rand(12)), pick(1, 3000, 7000)) }) x 6,
	(sub { my ($client) = @_; watch($client, pick('k/', 'k/a', 'k/b')) }) x 4,
	(\&hear_all, \&begin, \&end_transaction) x 3,
	(\&unwatch, \&reconnect, \&send_without_sync) x 2,
	\&listen_to_other,
	\&poll);
pick(@steps)->(pick(@clients)) for 1 .. STEPS;
hear_all($_) for @clients;
cmp_ok($events, '>', STEPS, 'all events have come once, and in order');

# NOTIFY takes a transaction id.
sub bypasses_queue
{
	my $before = $writer->sql('SELECT pg_current_xact_id()');
	put('k/a', 1, 100);
	hear_all($_) for @clients;
	return $writer->sql('SELECT pg_current_xact_id()') == $before + 1;
}

reconnect($_) for @clients;
watch($_, 'k/') for @clients;
eventually('an event needs no NOTIFY', \&bypasses_queue, 30);
begin($_) for @clients;
put('k/a', 10, 7000);
eventually('nor does it after the inboxes have overflowed', \&bypasses_queue, 30);

my ($name) = own_channels($clients[0]);
is(run($clients[0], 'SELECT pg_listening_channels()'), $name, 'the session listens all the same');
$writer->sql("NOTIFY $name, 'by hand'");
is($clients[0]{session}->hear, "$name: by hand", 'and hears what others send there');

$cluster->stop;
done_testing();

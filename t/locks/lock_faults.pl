# Locks under faults: many sessions on all members contend while members are cut off
# and killed.  What is protected refuses stale tokens, and so sees whether two
# ever held the lock at once.  Holders without a session must also keep the lock
# for as long as they were promised.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/lock_faults.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use LoadErrors qw(odd_errors LOCK_ERRORS);
use Lockers;
use Psql;
use Leases 'ask_lessor';
use QuorumCluster;
use Test::More;
use Time::HiRes 'sleep';

Psql::keep_all_sessions();

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster = QuorumCluster->new('lockfault3', proxies => 1, conf => "pg_quorum.request_timeout = '4s'")->start;

# What is left of a queue is gone within the time of a lease.
sub is_empty
{
	my ($name) = @_;
	return $cluster->wait_until("end of all keys of $name",
		sub { ($cluster->try_sql(1, "SELECT quorum.count('$name/', prefix => true)") // '') eq '0' });
}

sub start_lockers
{
	my ($name, %options) = @_;
	return Lockers->new($cluster, sessions => 12, duration => 900, limit => 1000, name => $name, ttl => 2, hold => 80,
		cancel => 40, timeout => 40, die => 20, %options);
}

# Wait for the end of lockers, and check what they have counted.
sub check_lockers
{
	my ($name, $lockers, $least) = @_;
	my %count = $lockers->finish;
	note("$name: ", join(', ', map { "$_=$count{$_}" } sort keys %count));
	cmp_ok($count{locked}, '>=', $least, "$name: the lock goes round");
	is("$count{twice} $count{false_assert} $count{hung}", '0 0 0', "$name: never two holders of a token, no stale token asserted");
	is(odd_errors(\%count, LOCK_ERRORS), '', "$name: no odd error");
	ok(is_empty($name), "$name: no key is left");
	return %count;
}

# Lockers work while faults happen, and a little longer.
sub suffer
{
	my ($faults, $lockers) = @_;
	$lockers->await_rounds(30);
	$faults->();
	$cluster->leader;
	$lockers->await_rounds(50);
	return;
}

sub under_locks
{
	my ($name, $faults) = @_;
	my $lockers = start_lockers($name);
	suffer(sub { $faults->($lockers) }, $lockers);
	$lockers->stop;
	return check_lockers($name, $lockers, 20);
}

# Each fault lasts longer than the TTL.
under_locks('cut', sub {
	my ($lockers) = @_;
	for (1 .. 2)
	{
		my $away = $_ == 1 ? $cluster->leader : ($cluster->followers)[0];
		my @others = grep { $_ != $away } $cluster->members;
		$cluster->set_links('cut', $cluster->links_between([$away], \@others));
		$cluster->leader(among => \@others);
		sleep(3);
		$cluster->heal;
		$lockers->await_rounds(20);
	}
}) if $ENV{PGQ_SOAK};

under_locks('killed', sub {
	my ($lockers) = @_;
	my $dead = $cluster->leader;
	$cluster->kill_postmaster($dead);
	sleep(3);
	$cluster->start_member($dead);
	$cluster->leader;
	$lockers->await_rounds(20);
	my ($i) = $cluster->followers;
	$cluster->worker_came_back($i, 'pg_quorum raft', $cluster->kill_worker($i, 'pg_quorum raft'));
	$lockers->await_rounds(20);

	# a backend that waits, or holds: all of that member's sessions end
	($i) = reverse $cluster->members;
	my $pid = $cluster->try_sql($i, "SELECT pid FROM pg_stat_activity WHERE query LIKE '%quorum.lock(%' AND backend_type = 'client backend' AND pid <> pg_backend_pid() LIMIT 1");
	kill('KILL', $pid) if $pid;
});

# The same for holders that keep no session.  One lock changes hands quickly.  The holders of the
# second one renew it across the faults, and those of the third one die.  The semaphore has all kinds.
my %named = (
	quick => start_lockers('quick', named => 1),
	renewing => start_lockers('renewing', named => 1, sessions => 3, long => 1000),
	dying => start_lockers('dying', named => 1, sessions => 3, hold => 300, abandon => 1000, die => 0),
	places => start_lockers('places', named => 1, sessions => 6, capacity => 3, hold => 100, long => 300, abandon => 200));
suffer(sub {
	my $away = $cluster->leader;
	my @others = grep { $_ != $away } $cluster->members;
	$cluster->set_links('cut', $cluster->links_between([$away], \@others));
	$cluster->leader(among => \@others);
	sleep(3);
	$cluster->heal;
	$named{quick}->await_rounds(20);
	$cluster->kill_postmaster($away);
	sleep(3);
	$cluster->start_member($away);

	# the leader pauses for longer than the TTL
	$cluster->agreed;
	my $paused = $cluster->worker_pid($cluster->leader, 'pg_quorum raft');
	kill('STOP', $paused);
	sleep(4);
	kill('CONT', $paused);
}, $named{quick});
my %least = (quick => 20, renewing => 2, dying => 2, places => 4);
for my $name (qw(quick renewing dying places))
{
	my $counter = $name eq 'dying' ? 'abandoned' : 'renewed';
	$named{$name}->await_count(locked => $least{$name});
	$named{$name}->await_count($counter => 1);
	$named{$name}->stop;
	my %count = check_lockers($name, $named{$name}, $least{$name});
	cmp_ok($count{$counter}, '>', 0, "$name: holders renew or die");
	is("$count{too_many} $count{lost_early}", '0 0', "$name: never too many holders, and each has its promised time");
}

# The holder of a lock, who holds it for longer than its lease lives, is cut off.
# The next one gets the lock, and the resource refuses the first one.
my $slow = start_lockers('stale', sessions => 3, ttl => 60, long => 1000, cancel => 0, timeout => 0, die => 0);
$slow->await_count(locked => 1);
my $away = $cluster->wait_until('the member of the holder', sub {
	# the others are in their call, the holder is not
	my @idle = grep { $cluster->sql($_, "SELECT count(*) FROM pg_stat_activity WHERE state = 'idle' AND query LIKE 'SELECT quorum.lock(%'") } $cluster->members;
	return @idle == 1 && $idle[0];
}) or die 'no holder';
my @others = grep { $_ != $away } $cluster->members;
$cluster->set_links('cut', $cluster->links_between([$away], \@others));
for (1 .. 3)
{
	ask_lessor($cluster, $_) for @others;
	$cluster->advance_clock(20);
}
$slow->await_count(asserted => 1);
$cluster->heal;
$slow->stop;
my %stale = check_lockers('stale', $slow, 2);
cmp_ok($stale{refused}, '>', 0, 'stale: the resource refused a stale token');

is($cluster->differences, '', 'all members are equal');
$cluster->stop;
done_testing();

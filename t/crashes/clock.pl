# The time of day is set, ahead and back, on running members: no election, no lease, no timeout
# and no connection heeds it.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/clock.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(allow_elections prevent_elections);
use Etcd qw(etcdctl);
use Findings 'causes';
use HTTP::Tiny;
use Lockers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use SteadyCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

use constant DAY => 86400;

my $clock   = "$PostgreSQL::Test::Utils::tmp_check/clock";
my $library = abs_path("$FindBin::RealBin/../../test/build/timeofday.so");

# Start members in a time of day of their own.
sub in_their_time
{
	my ($start) = @_;
	local %ENV = (%ENV, LD_PRELOAD => $library, PGQ_TIMEOFDAY => $clock);
	return $start->();
}

# Set it, in seconds from ours.
sub set_clock
{
	my ($seconds) = @_;
	open(my $fh, -e $clock ? '+<' : '>', $clock) or die "could not open $clock: $!\n";
	syswrite($fh, pack('q', $seconds)) == 8 or die "could not write $clock: $!\n";
	close($fh);
	return;
}

my $cluster = SteadyCluster->new('clock', gateway => 1, conf => "pg_quorum.request_timeout = '60s'");

# The certificates must be valid at all these times.
set_clock(-2 * DAY);
in_their_time(sub { $cluster->tls_folder });
set_clock(0);
in_their_time(sub { $cluster->start });
my @all = $cluster->members;

sub offset
{
	my ($i) = @_;
	return $cluster->sql($i, 'SELECT extract(epoch FROM clock_timestamp())') - time();
}

sub term { return $cluster->sql($_[0], 'SELECT term FROM quorum.status') }

# The timers of an idle leader go on.
sub await_heartbeats
{
	my ($i) = $cluster->followers;
	my $count = 'SELECT messages_received FROM quorum.pg_stat_quorum_peers WHERE name = (SELECT leader FROM quorum.status)';
	my $before = $cluster->sql($i, $count);
	$cluster->wait_until('heartbeats', sub { $cluster->sql($i, $count) > $before + 25 }) or die "the leader is silent\n";
	return;
}

sub all_take_writes
{
	my ($when) = @_;
	for my $i (@all)
	{
		like($cluster->sql($i, "SELECT quorum.put('written', 'by n$i')"), qr/^\d+$/, "$when: n$i takes a write");
		is(etcdctl($cluster->endpoint($i), 'put', 'written', "by n$i")->{code}, 0, "$when: so does its gateway");
	}
	return;
}

# Call something that waits, on a session of its own; it says "=..." when it is over.
sub begin_to_wait
{
	my ($i, $query) = @_;
	my $session = $cluster->session($i);
	$cluster->send_to($session, "SELECT 'ready'; SELECT '=' || $query;");
	$cluster->hear($session, qr/ready/) or die "no session\n";
	return $session;
}

sub is_over { my ($session) = @_; $session->{run}->pump_nb; return $session->{out} =~ /=|ERROR/ }

# ----- Ahead

my $leader = $cluster->leader;
my ($follower, $other) = grep { $_ != $leader } @all;
my $term = term($leader);

my $from = time();
my %lease = map { $_ => $cluster->sql($_, <<"SQL") } @all;
SELECT quorum.lease_grant('1h') AS id \\gset
SELECT quorum.put('leased/$_', 'x', lease => :id) \\g /dev/null
SELECT :id
SQL
my $holder = $cluster->session($leader);
$cluster->send_to($holder, "SELECT '=' || quorum.lock('turn');");
ok($cluster->hear($holder, qr/=\d/), 'somebody holds a lock');
my $next = begin_to_wait($follower, "quorum.lock('turn', timeout => '1h')");
my $reader = begin_to_wait($other, "(SELECT min(key) FROM quorum.wait('awaited', since => quorum.revision(), timeout => '29s'))");
for my $i ($follower, $other)
{
	$cluster->wait_until("the call on n$i", sub {
			$cluster->sql($i, "SELECT count(*) FROM pg_stat_activity WHERE query ~ 'quorum.(lock|wait)' AND wait_event_type = 'Extension'") })
	  or die "nobody waits on n$i\n";
}

set_clock(DAY);
cmp_ok(abs(offset($_) - DAY), '<', 60, "n$_ is a day ahead") for @all;
await_heartbeats();

is(term($leader), $term, 'a day later nobody has been elected anew');
ok(!is_over($next) && !is_over($reader), 'who waits still does');
for my $i (@all)
{
	my $left = $cluster->sql($i, "SELECT extract(epoch FROM remaining) FROM quorum.lease_ttl($lease{$i})");
	ok($left <= 3600 && $left > 3599 - (time() - $from), sprintf('n%d: a lease has %.0f s left, not less', $i, $left));
	is($cluster->sql($i, "SELECT quorum.count('leased/', prefix => true)"), 3, "n$i: and the keys are there");
}
$cluster->sql($leader, "SELECT quorum.put('awaited', 'came')");
ok($cluster->hear($reader, qr/=awaited/), 'who waits for a key hears of it');
$cluster->send_to($holder, "SELECT 'gave ' || quorum.unlock('turn');");
ok($cluster->hear($next, qr/=\d/), 'the next one has the lock when it is given up');
all_take_writes('a day ahead');

# ----- Back, by two days

$term = term($leader);
set_clock(-DAY());
cmp_ok(abs(offset($_) + DAY), '<', 60, "n$_ is a day behind") for @all;
await_heartbeats();
is(term($leader), $term, 'two days before nobody has been elected anew');
all_take_writes('a day behind');

$from = time();
my ($state) = $cluster->sql_error($other, "SELECT quorum.lock('turn', timeout => '1s')");
is($state, '55P03', 'a timeout is over');
is($cluster->sql($other, "SELECT count(*) FROM quorum.wait('nothing', since => quorum.revision(), timeout => '1s')"), 0, 'so is a wait');
$cluster->sql($follower, <<'SQL');
SELECT quorum.lease_grant('30s') AS id \gset
SELECT quorum.put('short', 'x', lease => :id)
SQL
$cluster->advance_clock(30);
ok($cluster->wait_until('the end of a lease', sub { $cluster->sql($follower, "SELECT quorum.count('short')") == 0 }),
	sprintf('and a lease ends (%.1f s for all three)', time() - $from));

# What a member does after a while, it does: it stands for election, and calls those who were away.
$cluster->kill_postmaster($leader);
allow_elections($cluster);
$from = time();
my $elected = $cluster->leader(among => [ $follower, $other ]);
isnt($elected, $leader, sprintf('there is a leader %.1f s after the death of one', time() - $from));
in_their_time(sub { $cluster->start_member($leader) });
ok($cluster->agreed, 'the old one comes back');
is($cluster->differences, '', 'and is equal');
$cluster->await_gateways;
all_take_writes('all are back');

# ----- The right time again

$elected = prevent_elections($cluster);
$term = term($elected);
set_clock(0);
await_heartbeats();
is(term($elected), $term, 'nobody has been elected anew');
all_take_writes('the right time');
is($cluster->findings, '', 'all is sound');

# ----- One member differs from the others

sub reason { return $cluster->try_sql($_[0], 'SELECT reason FROM quorum.status') // 'no answer' }

my $odd = $cluster->leader;
$cluster->node($odd)->stop;
$cluster->start_member($odd);    # in the machine's time
$cluster->agreed;
$cluster->await_gateways;
set_clock(DAY);
my $ahead = $cluster->leader;
ok($cluster->wait_until('words about the time', sub { reason($odd) =~ /time of day is \d+ s behind that of member n$ahead/ }),
	'the member whose time differs says so');
causes('time-of-day', sub { $cluster->try_sql($odd, 'SELECT quorum.diagnose()') });
like(HTTP::Tiny->new->get('http://' . $cluster->endpoint($odd) . '/health')->{content}, qr/"true".*time of day/, 'so does its health page');
is(reason($_), '', "n$_ is well") for grep { $_ != $odd } @all;
all_take_writes('one member has another time');
ok($cluster->wait_until("n$odd to lead", sub {
		$cluster->try_sql($ahead, "SELECT quorum.move_leader('n$odd')");
		return $cluster->leader == $odd }), 'it can lead');
ok($cluster->wait_until('words about the time', sub { reason($odd) =~ /time of day/ }), 'and still says so');
like(slurp_file($cluster->node($odd)->logfile), qr/LOG:  time of day differs/, 'as does its log');
set_clock(0);
ok($cluster->wait_until('no more words', sub { !grep { reason($_) ne '' } @all }), 'until the time is right again');

# ----- Holders without a session contend while the time of two members jumps

$cluster->sql($odd, "SELECT quorum.move_leader('n$ahead')");

# Two holders keep a semaphore across all jumps, and a third one waits for it.
my $keepers = Lockers->new($cluster, named => 1, name => 'kept', duration => 200, ttl => 60,
	sessions => 3, capacity => 2, long => 1000);
ok($cluster->wait_until('a full semaphore', sub { $cluster->sql($odd, "SELECT quorum.count('kept/', prefix => true)") == 3 }),
	'three holders contend for two places');
my $lockers = Lockers->new($cluster, named => 1, name => 'jumps', duration => 200, ttl => 60);
for my $seconds (DAY, -(DAY), DAY, 0)
{
	set_clock($seconds);
	my $since = $cluster->sql($odd, 'SELECT quorum.revision()');
	$cluster->wait_until('more holders', sub { $cluster->sql($odd, 'SELECT quorum.revision()') > $since + 60 });
}
$_->stop for $lockers, $keepers;
my %count = $lockers->finish;
cmp_ok($count{locked}, '>', 20, 'a lock of acquire() goes round while the time jumps');
my @violations = qw(too_many lost_early overlaps twice refused lost false_assert hung);
is("@count{@violations}", '0 0 0 0 0 0 0 0', 'and never has two holders');
cmp_ok($count{renewed}, '>', 0, 'its holders renew it');
%count = $keepers->finish;
is("@count{@violations}", '0 0 0 0 0 0 0 0', 'the holders of the semaphore keep their places');

$cluster->stop;
done_testing();

# Fleet::Calls - what the applications do in one step.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Calls.pm

package Fleet::Calls;

use strict;
use warnings;
use Fleet::Worker qw(latest order said);
use List::Util 'max';
use Time::HiRes ();

# A key of SHORT or less may expire at any time, and a USUAL one if its worker is cut off; Fleet::Losses has the
# rule for holders.  A LONG one outlasts the test, so no expiry hides a key that was left behind.
use constant { SHORT => 4, USUAL => $ENV{PGQ_SOAK} ? 15 : 90, LONG => 3600 };

use constant CAPACITY => { a => 1, "b'\\é" => 1, semaphore => 3, chief => 1, crowded => 1 };

my @keys = ('kv/a', 'kv/b', "kv/'\\☃");
my $values = 0;

sub new_value { return 'v' . $values++ . q{'"\\é☃%s$1} }
sub ttl { my ($dice) = @_; return $dice->one_of(2, 3, SHORT, USUAL, USUAL, USUAL, (LONG) x 4) }

sub present
{
	my ($round, $key) = @_;
	return $round->{history}->version($key, $round->{history}{revision});
}

sub take_lock
{
	my ($round, $dice, $worker) = @_;
	my ($name, $ttl) =
	  ($dice->one_of(grep { !/chief|crowded/ } sort keys %{ +CAPACITY }), ttl($dice));
	my @timeout = $dice->chance(0.2) ? $dice->one_of(0, 1) : ();
	return $round->start(
		$worker, [ 'lock', $name, CAPACITY->{$name}, $ttl, @timeout ],
		ttl => $ttl,
		has_timeout => scalar @timeout);
}

sub lead
{
	my ($round, $dice, $worker) = @_;
	my $ttl = ttl($dice);
	return $round->start($worker, [ 'lead', 'chief', $ttl, new_value() ], ttl => $ttl);
}

# More waiters than its pool has connections
sub crowd
{
	my ($round, $dice, $worker) = @_;
	return if grep { $_->{lock} eq 'crowded' } $round->running('lock');
	return
	  map { $round->start($worker, [ 'lock', 'crowded', 1, LONG ], ttl => LONG, is_brief => 1) }
	  1 .. $dice->one_of(25, $ENV{PGQ_SOAK} ? 250 : 25);
}

sub holders
{
	my ($round) = @_;
	return grep { said($_, 'held') } $round->running('lock', 'lead');
}

sub release
{
	my ($round, $dice) = @_;
	$round->stop('end', $dice->one_of(grep { !$_->{is_standing} } holders($round)) // ());
	return;
}

sub cancel
{
	my ($round, $dice) = @_;
	$round->stop($dice->one_of(qw(cancel cancel end)),
		$dice->one_of(grep { !$_->{is_brief} && !$_->{is_standing} } $round->running) // ());
	return;
}

sub put_as_holder
{
	my ($round, $dice, undef, $holder) = @_;
	$holder //= $dice->one_of(holders($round)) // return;
	return $round->start(
		$holder->{worker},
		[ 'putif', $holder->{id}, $dice->one_of(@keys), new_value() ],
		holder => $holder);
}

# The holder would notice only at its next renewal, so it is ended too.
sub revoke
{
	my ($round, $dice) = @_;
	my $job = $dice->one_of(grep { $_->{command} eq 'lock' && !$_->{is_standing} } holders($round));
	return if !$job || !$round->has_majority;
	@$job{qw(may_lose is_revoked)} = (1, 1);
	$round->revoke(grep { $_->{created} == latest($job, 'held') }
		  $round->{history}->range("$job->{lock}/"));
	if ($round->wants('putif'))
	{
		put_as_holder($round, $dice, undef, $job);
		Time::HiRes::sleep(0.05);    # so that the library does not know of the end yet
	}
	$round->stop('end', $job);
	return;
}

sub register
{
	my ($round, $dice, $worker) = @_;
	my $ttl = ttl($dice);
	return $round->start($worker, [ 'register', 'web', new_value(), $ttl ], ttl => $ttl);
}

sub toggle
{
	my ($round, $dice) = @_;
	my $job = $dice->one_of(grep { $_->{ttl} <= SHORT } $round->running('register')) // return;
	$job->{is_sick} = !$job->{is_sick};
	return order('toggle', $job);
}

# One revision that is larger than a page or a notification, and followers from before and after it
sub large
{
	my ($round, $dice, $worker) = @_;
	return if !$round->has_majority || grep { $_->{arguments}[0] eq 'large/' } $round->running;
	my ($count, $bytes) = @{ $dice->one_of([ 1, 100_000 ], [ 100, 200 ], [ 20, 30_000 ]) };
	my @jobs = map { $round->start($worker, $_, is_brief => 1) } [ 'config', 'large/' ],
	  [ 'watch', 'large/', $round->{history}{revision} ];
	$round->{site}->sql(
		"SELECT revision FROM quorum.txn(NULL, ARRAY(SELECT quorum.op_put('$round->{prefix}large/' || i, rpad('${\ $values++}', $bytes, 'x'))"
		  . " FROM generate_series(1, $count) AS i))");
	return (@jobs,
		$round->start($dice->one_of($round->workers), [ 'config', 'large/' ], is_brief => 1));
}

sub compact { my ($round) = @_; return $round->has_majority ? $round->{history}->compact : () }

# The step for a command that needs nothing but its arguments.  The function gets two different keys.
sub plain
{
	my ($arguments) = @_;
	return sub {
		my ($round, $dice, $worker) = @_;
		$round->start($worker, [ $arguments->($round, $dice, $dice->shuffled(@keys)) ]);
	};
}

my %calls = (
	lock => [ 10, \&take_lock ],
	lead => [ 3, \&lead ],
	crowd => [ 1, \&crowd ],
	release => [ 10, \&release ],
	cancel => [ 10, \&cancel ],
	revoke => [ 2, \&revoke ],
	register => [ 3, \&register ],
	toggle => [ 2, \&toggle ],
	large => [ 0.7, \&large ],
	compact => [ 1, \&compact ],
	observe => [ 2, plain(sub { qw(observe chief) }) ],
	discover => [ 1, plain(sub { qw(discover web) }) ],
	config => [ 2, plain(sub { ('config', 'kv/', 'seen' . $values++) }) ],
	watch => [
		2,
		plain(
			sub {
				my ($round, $dice) = @_;
				(   'watch', 'kv/',
					max($round->{first}, $round->{history}{revision} - $dice->one_of(0, 5, 50)));
			})
	],
	once => [ 3, plain(sub { ('once', 'once/' . int($values / 30)) }) ],
	get => [ 4, plain(sub { my (undef, undef, $key) = @_; ('get', $key) }) ],
	put => [ 6, plain(sub { my (undef, undef, $key) = @_; ('put', $key, new_value()) }) ],
	putif => [ 5, \&put_as_holder ],
	putttl => [
		2,
		plain(
			sub {
				my (undef, $dice) = @_;
				('putttl', "ttl/$values", new_value(), $dice->one_of(2, 3));
			})
	],
	delete => [ 2, plain(sub { my (undef, undef, $key) = @_; ('delete', $key) }) ],
	cas => [
		4,
		plain(
			sub {
				my ($round, undef, $key) = @_;
				('cas', $key, present($round, $key)->{revision}, new_value());
			})
	],
	txn => [
		4,
		plain(
			sub {
				my ($round, undef, $key, $other) = @_;
				('txn', $key, present($round, $key)->{value} =~ s/^-$/none/r, new_value(), $other);
			})
	]);

# Some jobs are cancelled while their first statement is on its way.
sub step
{
	my ($round, $dice) = @_;
	my $kind = $dice->weighted(map { $_ => $calls{$_}[0] } grep { $round->wants($_) } keys %calls)
	  // return;
	my $job = $dice->one_of($calls{$kind}[1]->($round, $dice, $dice->one_of($round->workers)));
	return if !$job || !$round->wants('cancel') || !$dice->chance(0.2);
	Time::HiRes::sleep($dice->one_of(0, 0.001, 0.004, 0.02));
	return $round->stop('cancel', $job);
}

1;

# Random faults of networks and machines hit members, a proxy and clients, and
# members are restored from backups, under writes, increments, locks, leases and
# watches.  A majority that no fault has touched must take writes.  No acknowledged
# write may be lost, no lock held by two, and no event missed.
#
# The faults come in episodes, after each of which all is mended.  PGQ_FAULT_SEED is
# the seed of the first episode, and the next one has the next number.
#
# Tier: all
# Needs: hosts, rsync
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/random_hosts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Damage;
use Dice 'pick';
use FaultSeed 'fault_seed';
use FaultSteps;
use HostCluster;
use List::Util 'shuffle';
use LoadErrors qw(odd_errors LOCK_ERRORS);
use Lockers;
use POSIX 'strftime';
use Test::More;
use Time::HiRes 'sleep';
use Watchers;

my $seed = fault_seed();
my $episodes = FaultSteps->new($ENV{PGQ_SOAK} ? 6 : 3);
my $size = $ENV{PGQ_FAULT_MEMBERS} // 3;
my $longest = $episodes->longest(600);

# Longer than any episode leaves a living session without a quorum.
use constant TTL => 180;

my $bed = Hosts->new(volatile_disks => 1);
diag("PGQ_FAULT_SEED=$seed PGQ_FAULT_MEMBERS=$size");
my $cluster = HostCluster->by_names($bed, $size);
my $proxy = $cluster->add_proxy;
my @servers = ($cluster->members, $proxy);
my $holder = $bed->add('holder');

sub say_what { my (@words) = @_; note(strftime('%H:%M:%S ', gmtime), "@words"); return }

# ---------------------------------------------------------------------------
# Faults.  Each gets a host, another one, and a random number below 1.
# ---------------------------------------------------------------------------

my %network = (
	silent => sub { my ($host) = @_; $bed->isolate($host) },
	mute => sub { my ($host) = @_; $bed->drop($host, $bed->others($host)) },
	deaf => sub { my ($host) = @_; $bed->drop($bed->others($host), $host) },
	one_way => sub { my ($host, $other) = @_; $bed->drop($host, $other) },
	pair => sub { my ($host, $other) = @_; $bed->partition($host, $other) },
	no_new => sub { my ($host) = @_; $bed->isolate($host, only => 'new') },
	no_data => sub { my ($host) = @_; $bed->isolate($host, only => 'data') },
	no_large => sub { my ($host) = @_; $bed->isolate($host, only => 'large') },
	firewall => sub { my ($host, undef, $dice) = @_; $bed->forget_idle($host, 1 + int(3 * $dice)) },
	far => sub { my ($host) = @_; $host->delay(40, 10); $bed->isolate($host, percent => 1) },
	lossy => sub { my ($host, undef, $dice) = @_; $bed->isolate($host, percent => 5 + 25 * $dice) },
	link_down => sub { my ($host) = @_; $host->link_down },
	new_address => sub { my ($host) = @_; $host->new_address },
	no_names => sub { $bed->silence_names });

my %machine = (
	power_cut => sub { my ($host) = @_; $host->power_cut },
	reboot => sub { my ($host) = @_; $host->power_cut; $host->power_on },
	freeze => sub { my ($host) = @_; $host->freeze },
	hang => sub { my ($host) = @_; $host->freeze(network => 1) },
	clock => sub { my ($host, undef, $dice) = @_; $host->set_clock(int(1200 * $dice) - 600) });

my %fault = (%network, %machine);

# ---------------------------------------------------------------------------
# Backups
# ---------------------------------------------------------------------------

# How the backup gets into the data directory, which is $0.
my %restore = (
	copy => 'find "$0" -mindepth 1 -delete && cp -a /srv/backup/. "$0"',
	rsync => 'rsync -a --delete --modify-window=-1 /srv/backup/ "$0"',
	checksum => 'rsync -a --delete --checksum /srv/backup/ "$0"');

sub save
{
	my ($host) = @_;
	$host->must(
		[
			'sh',
			'-c',
			'rm -rf /srv/backup && pg_basebackup -U postgres -h "$0" -p "$1" -D /srv/backup --checkpoint=fast',
			$host->data_dir,
			$host->port
		],
		user => $host->server_user);
	return;
}

sub restore
{
	my ($host, $how) = @_;
	$host->power_cut if $host->is_on;
	$host->power_on(member => 0);
	$host->must([ 'sh', '-c', "$restore{$how} && sync -f /srv", $host->data_dir ],
		user => $host->server_user);
	$host->start_server;
	return;
}

# ---------------------------------------------------------------------------
# Watches
# ---------------------------------------------------------------------------

sub watch
{
	my ($i, $since) = @_;
	my $sql = "SELECT quorum.watch('load', prefix => true, start_revision => $since + 1)";
	return $cluster->client->from_here(sub { Watchers->new($cluster->conninfo($i), 1, $sql) });
}

# Has the watch reported exactly the changes between two revisions?  If it has lost its connection,
# or its member has not served, another continues it, as docs/use/watches.md says.  Returns '' or
# what is wrong.
sub check_watch
{
	my ($i, $watch, $since, $until) = @_;
	my @changes = split(/\n/, $cluster->sql(1, <<"SQL"));
SELECT concat_ws(' ', mod_revision, type, key, value) FROM quorum.changes($since, 'load', prefix => true) WHERE mod_revision <= $until
SQL
	my @heard;
	for my $attempt (1 .. 2)
	{
		$watch = watch($i, @heard ? (split(/ /, $heard[-1]))[0] : $since) if $attempt > 1;
		my $has_lapsed = sub { (($watch->payloads)[-1] // '') =~ /"member does not serve"/ };
		my $has_ended = sub { $watch->has_ended || $has_lapsed->() };
		$watch->heard_until(sub { $has_ended->() || @heard + $watch->payloads >= @changes }, 120);
		my @events = $watch->events;
		pop(@events) if @events && ($events[-1]{reason} // '') eq 'member does not serve';
		push @heard, map {
			join(' ', grep { defined } @{$_}{qw(mod_revision type key value reason)})
		} @events;
		my $ended = $has_ended->();
		$watch->finish;
		last if !$ended || @heard >= @changes;
	}
	my ($wrong) = grep { ($heard[$_] // '') ne $changes[$_] } 0 .. $#changes;
	return '' unless defined $wrong;
	return
		'the watch on '
	  . $cluster->host($i)->name
	  . " reported \"@{[ $heard[$wrong] // 'nothing' ]}\" instead of \"$changes[$wrong]\"";
}

# ---------------------------------------------------------------------------
# Episodes
# ---------------------------------------------------------------------------

# All choices are made before anything happens, so that a seed repeats them.  Hosts
# are chosen by their place: the leader, the followers, the proxy, the clients.
sub choose
{
	my ($number) = @_;
	srand($number);
	my @members = (0, 0 .. $size - 1);
	my %plan = (
		save => rand() < 0.3 ? pick(@members) : undef,
		restore => rand() < 0.25 ? [ pick(@members), pick(sort keys %restore) ] : undef,
		holder => rand() < 0.25 ? [ pick(@servers), pick(qw(power_cut link_down freeze)) ] : undef,
		mending => [ shuffle(qw(network machines)) ]);
	for (0 .. rand(4))
	{
		my $place = pick(@members, @members, $size, $size + 1);

		# The checkers keep their records in memory, so their machine stays up.
		my $name = pick(sort keys %{ $place > $size ? \%network : \%fault });
		push @{ $plan{steps} },
		  {
			name => $name,
			place => $place,
			other => pick(grep { $_ != $place } 0 .. $size),
			dice => rand(),
			pause => rand(4)
		  };
	}
	return \%plan;
}

# Returns the hosts that the step has touched.
sub carry_out
{
	my ($step, @places) = @_;
	my ($host, $other) = @places[ @{$step}{qw(place other)} ];
	my @touched = ($host, $step->{name} =~ /^(?:one_way|pair)$/ ? $other : ());
	return unless $host->is_running;
	say_what($step->{name}, map { $_->name } @touched);
	$fault{ $step->{name} }->($host, $other, $step->{dice});
	sleep($step->{pause});
	return @touched;
}

my %mend = (
	network => sub {
		$bed->heal;
		$bed->answer_names;
		$_->delay(0) for $bed->hosts;
		$_->link_up for grep { $_->is_on && $_ != $holder } $bed->hosts;
	},
	machines => sub {
		my @hosts = map { $cluster->host($_) } @servers;
		$_->thaw for @hosts;
		$_->set_clock(0) for @hosts;
		$_->power_on for grep { !$_->is_on } @hosts;
	});

sub takes_writes
{
	my ($host, $limit) = @_;
	return ''
	  if $bed->wait_until('a write',
		sub { $host->try_sql("SELECT quorum.put('large', repeat('x', 5000))") }, $limit);
	return $host->name . ' takes no writes';
}

# A client takes a lock, and its machine dies.  Returns its session.
sub die_with_lock
{
	my ($i, $how) = @_;
	say_what($how, 'holder, with a lock through', $cluster->host($i)->name);
	my $session = $holder->session(on => $cluster->host($i));
	($session->query("SELECT quorum.lock('held') > 0") // '') eq 't'
	  or BAIL_OUT('no lock: ' . $session->output);
	$fault{$how}->($holder);
	return $session;
}

sub check_lock_is_free
{
	my ($session) = @_;
	my ($status, undef, $errors) =
	  $cluster->host(1)->psql("SELECT quorum.lock('held', '2min'); SELECT quorum.unlock('held')");
	$holder->power_cut if $holder->is_on;
	$holder->power_on;
	$session->finish;
	return $status == 0 ? '' : "the lock of a dead client is not free: $errors";
}

# Returns what went wrong.
sub episode
{
	my ($number) = @_;
	my $plan = choose($number);
	my @numbers = ($cluster->leader, $cluster->followers);
	my @places = (map({ $cluster->host($_) } @numbers, $proxy), $cluster->client);
	say_what("episode $number, with the leader", $places[0]->name);
	save($places[ $plan->{save} ]) if defined $plan->{save};

	my $since = $cluster->sql(1, 'SELECT quorum.revision()');
	my %watch = map { $_ => watch($_, $since) } @servers;
	my $session = $plan->{holder} && die_with_lock(@{ $plan->{holder} });
	my %touched = map { $_->name => 1 } map { carry_out($_, @places) } @{ $plan->{steps} };

	my (@wrong, %way);
	if (my ($place, $how) = @{ $plan->{restore} // [] })
	{
		say_what("restore by $how", $places[$place]->name);
		restore($places[$place], $how);
		$touched{ $places[$place]->name } = 1;
		$way{ $numbers[$place] } = 'rejoin';
	}

	# A leader learns that its large packets are lost only when it sends one (docs/reference/reactions.md#when-a-member-is-in-trouble).
	$_->try_sql(
		"SET pg_quorum.request_timeout = '1s'; SELECT quorum.put('large', repeat('x', 5000))")
	  for grep { $_->{member} && $_->is_running }
	  map { $places[ $_->{place} ] } grep { $_->{name} eq 'no_large' } @{ $plan->{steps} };
	my @spared = grep { !$touched{ $_->name } } $bed->members;
	push @wrong, map { takes_writes($_, $ENV{PGQ_SOAK} ? 20 : undef) } @spared
	  if 2 * @spared > $size;

	say_what('mend', @{ $plan->{mending} });
	$mend{$_}->() for @{ $plan->{mending} };
	push @wrong, Damage->new($cluster)->bring_back(%way),
	  map { takes_writes($cluster->host($_)) } @servers;
	return @wrong if grep { $_ ne '' } @wrong;

	my $until = $cluster->sql(1, 'SELECT quorum.revision()');
	return (map({ check_watch($_, $watch{$_}, $since, $until) } @servers),
		$session ? check_lock_is_free($session) : ());
}

# ---------------------------------------------------------------------------
# The test
# ---------------------------------------------------------------------------

for my $host ($bed->members)
{
	$host->append_file($host->config_dir . '/pg_hba.conf',
		"local replication postgres peer map=owner\n");
	$host->sql('SELECT pg_reload_conf()');
	$host->must([ 'sync', $host->config_dir . '/pg_hba.conf' ]);
	$bed->wait_until(
		'a backup',
		sub {
			eval { save($host); 1 }
		}) or BAIL_OUT("no backup: $@");
}

my %lockers;
for my $kind ('session', 'named')
{
	$lockers{$kind} = $cluster->client->from_here(
		sub {
			Lockers->new(
				$cluster,
				members => \@servers,
				sessions => scalar @servers,
				name => $kind,
				named => $kind eq 'named' ? 1 : 0,
				duration => $longest,
				limit => $longest + 100,
				ttl => 3,
				hold => 200,
				cancel => 20,
				timeout => 20,
				die => 10,
				seed => $seed);
		});
}
my $counters =
  $cluster->start_counters(sessions => $size, rate => 5, ttl => TTL, duration => $longest);

my $next = $seed;
my @wrong;
$cluster->under_load(
	"seed $seed",
	sub {
		@wrong = grep { $_ ne '' } episode($next++) while !@wrong && $episodes->take;
		diag("n$_: ", $cluster->try_sql($_, 'SELECT * FROM quorum.status') // 'no answer')
		  for @wrong ? $cluster->members : ();
	},
	members => \@servers,
	clients => 2 * @servers,
	rate => 5,
	duration => $longest,
	timeout => 120,
	seed => $seed);
is(join("\n", @wrong),
	'', "seed $seed: all is well in and after each of " . ($next - $seed) . ' episodes');

$_->stop for values %lockers;
for my $kind (sort keys %lockers)
{
	my %count = $lockers{$kind}->finish;
	note("$kind locks: ", join(', ', map { "$_=$count{$_}" } sort keys %count));
	is( "@count{qw(twice false_assert too_many lost_early hung)}",
		'0 0 0 0 0',
		"seed $seed: no two held the $kind lock");
	is(odd_errors(\%count, LOCK_ERRORS), '', "seed $seed: no $kind locker got an odd error");
	cmp_ok($count{locked}, '>', 0, "seed $seed: the $kind lock was held");
}

my %count = $cluster->stop_counters($counters);
note('counters: ', join(', ', map { "$_=$count{$_}" } sort keys %count));
is( "@count{qw(lost backwards surplus repeated)}",
	'0 0 0 0',
	"seed $seed: each increment was made once");
is($count{vanished}, 0, "seed $seed: no session lost its key");
cmp_ok($count{answered}, '>', 0, "seed $seed: there were increments");

done_testing();

END
{
	diag(<<"HELP") if $bed && ($? || !Test::More->builder->is_passing);
The notes name each fault with its time.  To repeat episode N alone:
PGQ_FAULT_SEED=N PGQ_FAULT_MEMBERS=$size PGQ_FAULT_STEPS=1 scripts/test t/machines/random_hosts.pl
HELP
}

# One member's disk stalls, with the server's log on it, while its clients are in every state.  Each
# lock then is with a living client who knows it, or passes on.
#
# A seed draws the stall, and for each state of t/lib/StalledClients.pm the TTL, the socket, and
# when the client acts.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/random_stalls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use HostServers 'pg_ctl';
use Hosts;
use List::Util 'max';
use Rounds;
use StalledClients;
use Test::More;
use Time::HiRes 'time';
use Timeout 'happens_within';

# Far beyond what docs/about/guarantees.md promises for these TTLs, since the machine may be busy
use constant PATIENCE => 90;

# Successive seeds take these in turn.  The raft worker of a quiet member does not notice the stall.
my @STALLS = (
	{ name => 'the file system is frozen, with the log', frozen => 1 },
	{
		name => 'the file system is frozen, with the log, and nobody writes',
		frozen => 1,
		quiet => 1
	},
	{ name => 'the disk takes no write, but the log does' });

# Let the server log to another disk than that of its data.
sub move_log
{
	my ($host) = @_;
	pg_ctl($host, 'stop');
	$host->must('install -o pg_quorum /dev/null /var/log/member.log');
	$host->must([ qw(ln -sf /var/log/member.log), $host->data_dir . '/server.log' ]);
	return pg_ctl($host, 'start');
}

# Makes a cluster, and returns a world for StalledClients.
sub make_world
{
	my ($logs, $stall, $dice) = @_;
	my $bed = Hosts->new(logs => $logs, slow_disks => !$stall->{frozen} && 'writes');
	my @members = map { $bed->add("n$_") } 1 .. 3;
	$bed->cluster(3, '--client-url', 'http://127.0.0.1:2379', '--anonymous');
	move_log($_) for grep { !$stall->{frozen} } @members;
	my $leads = $dice->chance(0.3);
	my $stalled = $leads ? $bed->leader : $dice->one_of($bed->followers);
	my ($sound) = grep { $_ != $stalled } @members;
	print "$stall->{name}, on ", ($leads ? 'the leader' : 'a follower'), "\n";
	return { bed => $bed, stalled => $stalled, sound => $sound, outside => $bed->add('outside') };
}

# Writes more than the buffers of the WAL hold, so that the raft worker waits for the disk.
sub stop_the_worker
{
	my ($world) = @_;
	my $put = "SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('bulk/' || n, repeat('x', 100000)) FROM generate_series(1, 10) n";
	$world->{sound}->try_sql($put) for 1 .. 10;
	return;
}

sub has_passed
{
	my ($world, $client) = @_;
	my $count = $world->{sound}->try_sql("SELECT quorum.count('$client->{lock}/', prefix => true)");
	return ($count // 1) == 0;
}

sub judge
{
	my ($world, @clients) = @_;
	my $began = time();
	my @pending = grep { !$_->{keeps} } @clients;
	happens_within(
		PATIENCE,
		sub {
			for my $client (@pending)
			{
				$client->{outcome} = 'its client was told' if $client->{is_told}->();
				$client->{outcome} //= 'passed on' if has_passed($world, $client);
				next if !$client->{outcome};
				printf("%s: %s after %.0f s\n",
					$client->{name}, $client->{outcome}, time() - $began);
			}
			@pending = grep { !$_->{outcome} } @pending;
			return !@pending;
		},
		first_pause => 0.5);
	print "WRONG (the lock passes on): $_->{name}\n" for @pending;

	# A lease that begins now ends later than any that is no longer renewed.
	my $ttl = 3 * max(map { $_->{ttl} } @clients);
	$world->{sound}->sql("SELECT quorum.put('witness', '', lease => quorum.lease_grant('$ttl s'))");
	$world->{bed}->wait_until('the end of a lease',
		sub { ($world->{sound}->try_sql("SELECT quorum.count('witness')") // 1) == 0 });
	print "WRONG (a living holder keeps its lock): $_->{name}\n"
	  for grep { $_->{keeps} && has_passed($world, $_) } @clients;
	return;
}

sub play
{
	my ($seed, $logs) = @_;
	my $dice = Dice->new($seed);
	my $stall = $STALLS[ ($seed - 1) % @STALLS ];
	my $world = make_world($logs, $stall, $dice);
	my $stalled = $world->{stalled};
	my @clients = StalledClients::start($world, $dice, $stall->{quiet});
	my @steps = map { $_->{act} } @clients;
	push @steps, sub { stop_the_worker($world) }

	  if !$stall->{quiet};

	my $stalled_part = sub {
		$_->() for $dice->shuffled(@steps);
		judge($world, @clients);
	};
	if ($stall->{frozen}) { $stalled->with_frozen_disk($stalled_part) }
	else
	{
		$stalled->stall_disk;
		$stalled_part->();
		$stalled->resume_disk;
	}
	$world->{bed}->wait_until('a write on the member',
		sub { $stalled->try_sql("SELECT quorum.put('after', '')") })
	  or print "WRONG (the member comes back)\n";
	return;
}

my $obstacle = Hosts::obstacle() // Hosts::Slow::obstacle();
plan(skip_all => $obstacle) if $obstacle;
Rounds::play_all(\&play, 3, 1 .. @STALLS);
done_testing();

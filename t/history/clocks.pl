# The times of revisions while clocks are set: one wrong clock has no effect, and times never go back.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/history/clocks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Cwd 'abs_path';
use QuorumCluster;
use SteadyCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

use constant HOUR => 3600;

my $clock = "$PostgreSQL::Test::Utils::tmp_check/clock";
my $conf = "pg_quorum.request_timeout = '60s'\n";

# Servers that start here have a time of day of their own.
sub in_their_time
{
	my ($start) = @_;
	local $ENV{LD_PRELOAD} = abs_path("$FindBin::RealBin/../../test/build/timeofday.so");
	local $ENV{PGQ_TIMEOFDAY} = $clock;
	return $start->();
}

# In seconds from ours
sub set_clock
{
	my ($seconds) = @_;
	open(my $file, -e $clock ? '+<' : '>', $clock) or die "could not open $clock: $!\n";
	syswrite($file, pack('q', $seconds)) or die "could not write $clock: $!\n";
	return close($file);
}

# Write, and return by how many hours the time of that revision is ahead of ours.
sub hours_ahead
{
	my ($cluster, $i) = @_;
	$cluster->sql($i, "SELECT quorum.put('k', 'v')");
	my $time = $cluster->sql($i, "SELECT extract(epoch FROM changed_at) FROM quorum.blame('k')");
	return 0 + sprintf('%.0f', ($time - time()) / HOUR);
}

set_clock(0);

subtest 'the leader alone' => sub {
	my $cluster = SteadyCluster->new('three', conf => $conf)->start;
	my ($wrong, $right) = $cluster->followers;
	$cluster->node($wrong)->stop;
	in_their_time(sub { $cluster->start_member($wrong) });
	$cluster->wait_until(
		'the new leader',
		sub {
			$cluster->try_sql($right, "SELECT quorum.move_leader('n$wrong')");
			return $cluster->leader == $wrong;
		});
	for my $hours (5, -5)
	{
		set_clock($hours * HOUR);
		is(hours_ahead($cluster, $_),
			0, "its clock is set by $hours hours: a write at n$_ has the true time")
		  for $wrong, $right;
	}
	$cluster->stop('immediate');
};

subtest 'the only member' => sub {
	set_clock(0);
	my $cluster = QuorumCluster->new('one', members => 1, conf => $conf);
	in_their_time(sub { $cluster->start });
	is(hours_ahead($cluster, 1), 0, 'at first its times are true');
	my ($first, $revision) =
	  split(/\|/, $cluster->sql(1, "SELECT changed_at, mod_revision FROM quorum.blame('k')"));
	is(hours_ahead($cluster, 1), 0, 'and again');
	set_clock(50);
	hours_ahead($cluster, 1);
	set_clock(0);
	like(($cluster->sql_error(1, 'SELECT quorum.revision_at(now())'))[1],
		qr/55000/, 'a write of a clock that was less than a minute ahead is not passed over');
	set_clock(5 * HOUR);
	is(hours_ahead($cluster, 1), 5, 'times follow its clock ahead');
	set_clock(0);
	is(hours_ahead($cluster, 1), 5, 'but not back');
	like(
		($cluster->sql_error(1, 'SELECT quorum.revision_at(now())'))[1],
		qr/55000: revision for this time is not known/,
		'the present is not taken for a time before these writes');
	is($cluster->sql(1, "SELECT quorum.revision_at('$first')"),
		$revision, 'earlier times can be read');
	$cluster->stop('immediate');
};

done_testing();

# Machines that lose their power, their link or their time.  The majority goes on
# without a failed call, and the cluster heals.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/machines.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Damage;
use HostCluster;
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new(volatile_disks => 1);
my $cluster = HostCluster->new($bed, $bed->cluster(3));

# A function that calls a method of its host.
sub to
{
	my ($method, @arguments) = @_;
	return sub { my ($victim) = @_; $victim->$method(@arguments) };
}

for my $role ($ENV{PGQ_SOAK} ? qw(follower leader) : 'leader')
{
	$cluster->withstands('power cut', $role, to('power_cut'), to('power_on'));
	$cluster->withstands('link down', $role, to('link_down'), to('link_up'));
	$cluster->withstands('frozen machine', $role, to('freeze'), to('thaw'));
	$cluster->withstands('frozen processes', $role, to('freeze', network => 1), to('thaw'));
}
$cluster->withstands(
	'a clock that jumps ten minutes ahead and back',
	'leader',
	to('set_clock', 600),
	to('set_clock', 0),
	seconds => 1);

# The leader must not conclude that it has heard a member after that has begun to rejoin.
my ($leader, $moved) = ($cluster->leader, $cluster->followers);
my $host = $cluster->host($moved);
$cluster->host($leader)->set_clock(600);
$host->sql("SET pg_quorum.request_timeout = '2min'; SELECT quorum.put('heard', 'now')");
$host->pg_quorum('stop');
$host->must(
	[ 'sh', '-c', 'mv "$0" /srv/old && cp -a /srv/old "$0" && sync -f /srv', $host->data_dir ]);
$cluster->host($leader)->set_clock(0);
$host->start_server;
is( Damage->new($cluster)->bring_back($moved => 'rejoin'),
	'',
	"a member rejoins after the leader's clock was set back");

# No member keeps anything in memory, so each acknowledged write must be on the disks.
$cluster->under_load(
	'power cut everywhere',
	sub {
		my @hosts = $bed->members;
		$bed->partition(\@hosts, \@hosts);
		$_->power_cut for @hosts;
		$bed->heal;
		$_->power_on for @hosts;
	},
	timeout => 120);

done_testing();

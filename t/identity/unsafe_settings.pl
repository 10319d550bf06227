# Settings with which a loss of power can undo acknowledged writes: a member does not take part while one is off,
# nor after a loss of power that follows.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/unsafe_settings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('unsafe', plain => [ 1 .. 3 ])->start;
$cluster->sql(1, "SELECT quorum.put('a', '1')");

sub quarantined { return $cluster->try_sql($_[0], 'SELECT quarantined FROM quorum.status') }

sub set_by_reload
{
	my ($member, $setting) = @_;
	$cluster->sql($member, "ALTER SYSTEM SET $setting");
	$cluster->sql($member, 'SELECT pg_reload_conf()');
	return;
}

sub comes_back
{
	my ($member, $what) = @_;
	ok($cluster->wait_until("end of quarantine after $what", sub { my $q = quarantined($member); defined $q && $q eq '' }), "$what: it takes part again");
	cmp_ok($cluster->sql($member, "SELECT quorum.put('a', '$what')"), '>', 1, "$what: and takes writes");
	return;
}

# Crash the server, and let it find another boot of the kernel when it starts.
sub lose_power
{
	my ($member) = @_;
	my $file = $cluster->node($member)->data_dir . '/fault.rebooted';
	$cluster->node($member)->stop('immediate');
	append_to_file($file, '') unless unlink($file);
	$cluster->start_member($member);
	return;
}

for my $setting ('fsync', 'full_page_writes')
{
	my $member = $cluster->leader;
	my @others = grep { $_ != $member } $cluster->members;
	set_by_reload($member, "$setting = off");
	ok($cluster->wait_until("quarantine without $setting", sub { (quarantined($member) // '') =~ /^$setting is off/ }),
		"$setting = off by reload: the leader does not take part any more");
	isnt($cluster->leader(among => \@others), $member, "$setting: another member leads");
	my ($state) = $cluster->sql_error($member, "SELECT quorum.put('b', '1')");
	is($state, '57P03', "$setting: it takes no put");
	for my $call ("put('b', '1')", 'new_cluster()', 'rejoin()', "join_cluster('host=127.0.0.1 port=1')")
	{
		$cluster->node($member)->psql('postgres', "SELECT quorum.$call", stderr => \my $error);
		like($error, qr/$setting is off.*HINT:  Turn that setting on/s, "$setting: $call names the only way on");
	}

	$cluster->node($member)->restart;
	ok($cluster->wait_until("quarantine without $setting", sub { (quarantined($member) // '') =~ /^$setting is off/ }),
		"$setting = off at the start: likewise");
	set_by_reload($member, "$setting = on");
	comes_back($member, "$setting = on by reload");
	next if $setting ne 'fsync' && !$ENV{PGQ_SOAK};

	# Not everything is on disk yet.
	$cluster->node($member)->stop('immediate');
	$cluster->start_member($member);
	comes_back($member, "crash of the server after $setting was off");
	lose_power($member);
	ok($cluster->wait_until('quarantine', sub { (quarantined($member) // '') =~ /may be lost.*rejoin/ }),
		"loss of power after $setting was off: it may have lost writes");
	$cluster->sql($member, 'SELECT quorum.rejoin()');
	comes_back($member, 'rejoin');
	$cluster->await_vote($member);

	# A clean shutdown writes everything.
	set_by_reload($member, "$setting = off");
	ok($cluster->wait_until("quarantine without $setting", sub { (quarantined($member) // '') =~ /^$setting is off/ }), "$setting = off again");
	set_by_reload($member, "$setting = on");
	comes_back($member, "$setting = on again");
	$cluster->node($member)->restart;
	comes_back($member, "clean shutdown after $setting was off");
	lose_power($member);
	comes_back($member, 'loss of power after that');
}

# Who permits the loss may do without them.
my ($follower) = $cluster->followers;
$cluster->node($follower)->append_conf('postgresql.conf', 'pg_quorum.allow_fsync_off = on');
$cluster->node($follower)->restart;
set_by_reload($follower, 'fsync = off');
set_by_reload($follower, 'full_page_writes = off');
cmp_ok($cluster->sql($follower, "SELECT quorum.put('a', 'permitted')"), '>', 1, 'with allow_fsync_off it takes writes');
is(quarantined($follower), '', 'and takes part');
is($cluster->differences, '', 'all members are equal');
$cluster->stop;
done_testing();

# A leader saves messages on the follower that its quorum can do without, and turns to it when
# the other one is silent.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/spare_follower.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use SteadyCluster;
use Test::More;

use constant CALLS => 500;

my $cluster = SteadyCluster->new('spare_follower')->start;

# A call that had to wait for the heartbeats of a tick would fail.
for my $i (2, 3, 1)
{
	my $node = $cluster->node($i);
	my $logged = -s $node->logfile;
	$node->append_conf('postgresql.conf', "pg_quorum.heartbeat_interval = '10s'");
	$node->reload;
	$node->wait_for_log(qr/new timeouts/, $logged);
}

sub repeat
{
	my ($call) = @_;
	return $cluster->sql(
		1, "SET pg_quorum.request_timeout = '9s'; SET pg_quorum.commit_mode = immediate;
		SELECT count($call) FROM generate_series(1, ${\CALLS}) i");
}

sub messages { return $cluster->sql(1, 'SELECT messages_sent FROM quorum.pg_stat_quorum') }

my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('1h')");
my %calls = (
	reads => 'quorum.read_barrier()',
	renewals => "quorum.lease_keepalive($lease)",
	writes => "quorum.put('key', i::text)");

for my $kind (qw(reads renewals))
{
	my $before = messages();
	repeat($calls{$kind});
	cmp_ok(messages() - $before, '<', 2 * CALLS, "$kind do not all ask both followers");
}

# The follower that stops has made each quorum since the other one stopped.
my %worker = map { ($_ => $cluster->worker_pid($_, 'pg_quorum raft')) } 2, 3;
for my $kind (sort keys %calls)
{
	for my $silent (2, 3, 2)
	{
		kill('STOP', $worker{$silent}) or die "could not stop the raft worker: $!";
		my $done = eval { repeat($calls{$kind}) } // $@;
		kill('CONT', $worker{$silent});
		is($done, CALLS, "$kind go on while member $silent is silent");
	}
}

repeat($calls{writes});
is($cluster->sql($_, "SELECT quorum.get('key')"), CALLS, "member $_ has the last write") for 2, 3;
is($cluster->differences, '', 'all members have the same data');

done_testing();

# What a member answers while it starts: nothing older than before a crash, and
# nothing at all before it has found the others, but not for ever.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/start.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Grpc qw(key_of b64 unb64);
use JSON::PP;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

# For so many seconds after its start, a member lets reads wait.
use constant PATIENCE => 5;

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('start', members => 1, gateway => 1)->start;
my $fault = $cluster->node(1)->data_dir . '/fault.applied';

# What the raft worker applies is in memory until the next checkpoint or write of WAL.  So after a crash
# it applies the last entries again.  It fails there as long as the file exists.  Returns the time of the start.
sub crash_and_fail_to_apply
{
	my ($value) = @_;
	$cluster->sql(1, "SELECT quorum.put('key', '$value')");
	$cluster->kill_postmaster(1);
	append_to_file($fault, 'error always');
	my $began = time();
	$cluster->start_member(1);
	return $began;
}

# before the crash, since it takes a moment to start; it connects with its first call
my $grpc = Grpc->new($cluster->endpoint(1));
my $began = crash_and_fail_to_apply('new');
my $session = $cluster->session(1);
$cluster->send_to($session, "SELECT 'read ' || quorum.get('key', serializable => true);");
my $aged = $cluster->session(1);
$cluster->send_to($aged, "SELECT 'read ' || quorum.get('key', max_staleness => '1min');");
$cluster->await_gateways;
$grpc->send_call('KV/Range', key_of('key', serializable => JSON::PP::true));

sub said { $_->{run}->pump_nb for $session, $aged; return $session->{out} . $aged->{out} }

$cluster->wait_until('both reads', sub {
		said() ne '' || $cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT .read' AND wait_event_type = 'Extension'") == 2 });
sleep(0.5);    # nothing shows that the call by gRPC has arrived
my $early = said();
unlink($fault);
my $is_late = time() - $began >= PATIENCE / 2;
$cluster->hear($_, qr/\n/) or die "no answer\n" for $session, $aged;
my $answer = $grpc->answer;
SKIP:
{
	skip 'the machine was too slow: a member may answer from what it has by now', 9 if $is_late && time() - $began >= PATIENCE;
	is($early, '', 'a member that has not caught up since a crash does not answer');
	like($session->{out}, qr/read new/, 'then a serializable read returns what was acknowledged before');
	like($aged->{out}, qr/read new/, 'and so does one of bounded staleness');
	is($answer->{code}, 0, 'and one by gRPC') or diag($answer->{message});
	is(unb64($answer->{responses}[0]{kvs}[0]{value}), 'new', 'which has the same value');
	ok($answer->{responses}[0]{header}{$_}, "and a header with $_") for qw(cluster_id member_id revision raft_term);
}

# A member that never catches up answers in the end.
crash_and_fail_to_apply('newer');
like($cluster->sql(1, "SET statement_timeout = '120s'; SELECT quorum.get('key', serializable => true)"), qr/^newe?r?$/, 'a member that cannot catch up answers from what it has');
ok(-e $fault, 'while the fault lasts');
unlink($fault);
is($cluster->sql(1, "SELECT quorum.get('key')"), 'newer', 'nothing is lost');

$cluster->stop;
done_testing();

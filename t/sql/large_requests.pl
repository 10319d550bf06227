# Requests as large as pg_quorum.max_request_bytes allows: through every member, to members
# with smaller settings, as log entries and as a snapshot; and commands that the leader cannot
# take at the moment, which are not sent to it all the time.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/large_requests.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Grpc qw(b64 key_of);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Elections 'prevent_elections';
use Test::More;
use Waits qw(await_trim);
use Time::HiRes qw(time);

Psql::keep_all_sessions();

my $mb      = 1024 * 1024;
my $most    = $ENV{PGQ_SOAK} ? 64 : 21;    # MB
my $cluster = QuorumCluster->new('requests', proxies => 1, gateway => 1,
	conf => "max_wal_size = '4GB'\npg_quorum.max_request_bytes = '${most}MB'\npg_quorum.request_timeout = '60s'\npg_quorum.catchup_entries = 10\n"
	  . "pg_quorum.election_timeout = '3s'\n");
{
	# one member has the smallest queue, and allows only small requests of its own clients
	my $configure = \&QuorumCluster::configure;
	no warnings 'redefine';
	local *QuorumCluster::configure = sub {
		my ($self, $i) = @_;
		$configure->(@_);
		$self->node($i)->append_conf('postgresql.conf', "pg_quorum.max_request_bytes = '1MB'\npg_quorum.queue_size = '4MB'") if $i == 3;
	};
	$cluster->start;
}
my $leads = sub {
	my ($i) = @_;
	return $cluster->wait_until("n$i leads", sub {
			my $leader = eval { $cluster->leader } or return 0;
			return 1 if $leader == $i;
			$cluster->try_sql($leader, "SELECT quorum.move_leader('n$i')");
			return 0;
		});
};
my $sent = sub { my ($from, $to) = @_; return $cluster->sql($from, "SELECT bytes_sent FROM quorum.pg_stat_quorum_peers WHERE name = 'n$to'") };
my $lengths = sub { return join(' ', map { $cluster->sql($_, "SELECT length(quorum.get('large'::bytea))") } $cluster->members) };

# repeat() is slow with a single character.
my $put = sub { my ($size) = @_; return "SELECT quorum.put('large', repeat(repeat('x', 1024), $size / 1024) || repeat('x', $size % 1024))" };

# ---------------------------------------------------------------------------
# What the setting allows is taken
# ---------------------------------------------------------------------------

for my $leader (1, 3)
{
	ok($leads->($leader), "n$leader leads");
	for my $member (1, 2)
	{
		# The queue of n1 has 16 MB, and that of n3 has 4.
		my $size   = ($leader == $member ? 5 : $leader == 1 ? $most - 4 : 6) * $mb + $leader + $member;
		my $before = $sent->($member, $leader) if $member != $leader;
		my $term   = $cluster->sql($member, 'SELECT term FROM quorum.status');
		$cluster->sql($member, $put->($size));
		my $terms = 1 + $cluster->sql($member, 'SELECT term FROM quorum.status') - $term;
		is($lengths->(), "$size $size $size", "a put of $size bytes through n$member while n$leader leads");
		cmp_ok($sent->($member, $leader) - $before, '<', ($terms + 0.5) * $size, '... is sent to the leader once in a term') if $member != $leader;
	}
}
my $grpc = Grpc->new($cluster->endpoint(2));
$grpc->done('KV/Put', { %{ key_of('large') }, value => b64('y' x (5 * $mb)) });
is($lengths->(), join(' ', (5 * $mb) x 3), 'a put of 5 MB by gRPC');

# ---------------------------------------------------------------------------
# What it does not allow is refused at once
# ---------------------------------------------------------------------------

for my $member ($cluster->members)
{
	my $proposals = 'SELECT proposals FROM quorum.pg_stat_quorum';
	my $before    = $cluster->sql($member, $proposals);
	my ($state, $message) = $cluster->sql_error($member, $put->(($member == 3 ? 2 : $most + 1) * $mb));
	is($state, '54000', "n$member refuses a larger one");
	is($cluster->sql($member, $proposals), $before, '... without trying');
}
is($lengths->(), join(' ', (5 * $mb) x 3), 'nothing has changed');

# ---------------------------------------------------------------------------
# The state of a member that was away
# ---------------------------------------------------------------------------

ok($leads->(1), 'n1 leads');
is($cluster->differences . $cluster->findings, '', 'all members are equal and sound with these values');
$cluster->sql(1, 'SELECT quorum.compact(quorum.revision())');
$cluster->node(3)->stop('fast');
my $index = $cluster->sql(1, 'SELECT max(index) FROM quorum.raft_log');
$cluster->sql(2, $put->(6 * $mb));
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('k' || i, 'v')) FROM generate_series(1, 100) i");
await_trim($cluster, 1, $index);
$cluster->start_member(3);
is($cluster->sql(3, "SELECT length(quorum.get('large'))"), 6 * $mb, 'a member that was away gets a value that is larger than its queue');
is($cluster->sql(3, "SELECT snapshots_received > 0 FROM quorum.pg_stat_quorum"), 't', '... with a snapshot');

# ---------------------------------------------------------------------------
# A leader that takes nothing at the moment
# ---------------------------------------------------------------------------

# While n1 waits for n3 to take over, it takes no commands.
prevent_elections($cluster, timeout => '50s');
$leads->(1) or die 'n1 does not lead';
my $before = $sent->(2, 1);
my $term   = $cluster->sql(2, 'SELECT term FROM quorum.status');
my $mover  = $cluster->session(1);
$cluster->send_to($mover, "SELECT 'ready';");
$cluster->hear($mover, qr/ready/);
$cluster->set_links('freeze', '1>3');
$cluster->send_to($mover, "SELECT 'moved', quorum.move_leader('n3');");
$cluster->wait_until('the handover', sub { $cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Extension' AND query ^@ 'SELECT ''moved'") });
my $begun  = time();
my $writer = $cluster->session(2);
$cluster->send_to($writer, "SELECT 'written', quorum.put('waits', repeat('w', $mb));");
my $times;
$cluster->wait_until('repetitions', sub { ($times = ($sent->(2, 1) - $before) / $mb) > 8 });
my $took = time() - $begun;
cmp_ok($times, '>', 2, sprintf('a put waits for the leader, for %.1f s', $took));
is($cluster->sql(2, 'SELECT term FROM quorum.status'), $term, '... which is the same as before');
cmp_ok($times, '<', 15 * $took, sprintf('... and is sent to it %.0f times in this time, once a tick', $times));
$cluster->close_session($mover);
$cluster->heal;
ok($cluster->hear($writer, qr/^written/m), '... until a leader takes it');

is($cluster->differences, '', 'all members are equal');
is($cluster->findings, '', 'all pages are sound');
$cluster->stop;
done_testing();

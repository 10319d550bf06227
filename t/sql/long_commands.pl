# Small commands that take long, because they concern very many keys.  Others wait for one or two of
# them, however many are requested, and the cluster keeps its leader.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/long_commands.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Grpc qw(b64 key_of);
use JSON::PP;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Elections 'prevent_elections';
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

use constant KEYS => $ENV{PGQ_SOAK} ? 200_000 : 100_000;
use constant BUSY => 12;
use constant SAMPLES => 7;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('long', members => 2, gateway => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $leader  = prevent_elections($cluster, timeout => '50s');
my $term    = $cluster->sql($leader, 'SELECT term FROM quorum.status');
my $json    = JSON::PP->new->canonical;

$cluster->sql($leader, <<'SQL');
CREATE FUNCTION revisions_during(statement text, n int, place int DEFAULT 0) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	began bigint;
	counts bigint[];
BEGIN
	FOR i IN 1 .. n LOOP
		began := quorum.revision(serializable => true);
		EXECUTE statement;
		counts := counts || (quorum.revision(serializable => true) - began);
	END LOOP;
	RETURN (SELECT c FROM unnest(counts) AS c ORDER BY c OFFSET place LIMIT 1);
END $$;
CREATE FUNCTION fill(n int) RETURNS bigint LANGUAGE sql SET pg_quorum.commit_mode = immediate AS $$
	SELECT count(t.revision) FROM generate_series(1, n, 100) AS f,
		LATERAL quorum.txn(NULL,
			(SELECT array_agg(quorum.op_put('k/' || lpad(k::text, 6, '0'), 'v')) FROM generate_series(f, f + 99) AS k), NULL) AS t
$$
SQL

my $grpc    = Grpc->new($cluster->endpoint($leader));
my $compare = $json->encode({
	compare => [ { key => b64('k/'), range_end => b64('k0'), target => 'VERSION', result => 'GREATER', version => '0' } ],
	success => [ { request_put => key_of('done', value => b64('1')) } ] });
$compare = "SELECT quorum.txn('$compare'::jsonb)";

# The revision at which the gateway answers a get
sub get { my (%options) = @_; return $grpc->done('KV/Range', key_of('done', %options))->{header}{revision} }

# The writes that are applied during a statement, and during a get by the gateway.  A client that is
# held up sees more, so the least of the samples counts; on the quiet machine of a soak, the median.
my $place = $ENV{PGQ_SOAK} ? int(SAMPLES / 2) : 0;
sub by_sql { my ($statement) = @_; return $cluster->sql($leader, "SELECT revisions_during(\$\$$statement\$\$, @{[SAMPLES]}, $place)") }
sub by_gateway
{
	my @counts = sort { $a <=> $b } map { my $began = get(serializable => JSON::PP::true); get() - $began } 1 .. SAMPLES;
	return $counts[$place];
}

# Stop a member's worker in the turn in which it takes a new request.  It may be stopped already.
sub stop_at_request
{
	my ($i, $worker, $name) = @_;
	my $fault = $cluster->node($i)->data_dir . '/fault.proposed';
	append_to_file($fault, 'stop');
	$cluster->send_to($cluster->session($i), "SET application_name = $name; SELECT quorum.revision();");
	my $is_stopped = sub { slurp_file("/proc/$worker/stat") =~ /\) T / };
	if ($is_stopped->() && -e $fault)
	{
		$cluster->wait_until('the request', sub {
				$cluster->sql($i, "SELECT count(*) FROM pg_stat_activity WHERE application_name = '$name' AND wait_event_type = 'Extension'") });
		kill('CONT', $worker);
	}
	$cluster->wait_until('the stop', sub { !-e $fault && $is_stopped->() }) or die 'not stopped';
	return;
}

$cluster->sql($leader, 'SELECT fill(' . KEYS . ')');

# A worker finds many compares at once, before any has taken long, and a put after them.
{
	my ($follower) = $cluster->followers;
	my $worker     = $cluster->worker_pid($follower, 'pg_quorum raft');
	my $before     = $cluster->sql($follower, 'SELECT quorum.revision()');
	my @burst      = map { $cluster->session($follower) } 0 .. BUSY;
	stop_at_request($follower, $worker, 'first');
	for my $i (0 .. BUSY)
	{
		$cluster->send_to($burst[$i], "SET pg_quorum.request_timeout = '2min'; SET application_name = burst;\n"
			  . ($i < BUSY ? $compare : "SELECT quorum.put('a', 'x')") . ";\n\\echo ended");
		$cluster->wait_until('a request', sub {
				$cluster->sql($follower, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'burst' AND wait_event_type = 'Extension'") > $i });
	}
	kill('CONT', $worker);
	$cluster->hear($_, qr/ended/) for @burst;
	is($cluster->sql($follower, "SELECT mod_revision - $before <= 2, quorum.revision() - $before FROM quorum.get_kv('a')"),
		't|' . (BUSY + 1), 'a put passes all compares of a burst but the first');
}

# Compares without end
my $busy = "FROM pg_stat_activity WHERE state = 'active' AND query LIKE '%1000000%' AND pid <> pg_backend_pid()";
my @clients = map { $cluster->session($leader) } 1 .. BUSY;
get();
$cluster->send_to($_, "SET pg_quorum.request_timeout = '2min'; SET pg_quorum.commit_mode = immediate;
	SELECT revisions_during(\$\$$compare\$\$, 1000000);") for @clients;
$cluster->wait_until('busy clients', sub { $cluster->sql($leader, "SELECT count(*) $busy") == BUSY });
my %waited = ('a get by SQL' => by_sql("SELECT quorum.get('done')"), 'a get by the gateway' => by_gateway(), 'a put' => by_sql("SELECT quorum.put('a', 'x')"));
is($cluster->sql($leader, "SELECT count(*) $busy"), BUSY, 'clients compare all keys again and again');
for my $what (sort keys %waited)
{
	note("$what waits for $waited{$what} writes");
	cmp_ok($waited{$what}, '<', BUSY / 2, "$what does not wait for all of them");
}
$cluster->sql($leader, "SELECT count(pg_terminate_backend(pid, 60000)) $busy");

# A delete.  Linearizable reads must wait for it, others need not.
my $session = $cluster->session($leader);
my $gets    = 0;
my $hold    = $cluster->node($leader)->data_dir . '/fault.hold_apply';
get();
append_to_file($hold, '');
$cluster->send_to($session, "SET pg_quorum.request_timeout = '2min'; SELECT 'deleted ' || quorum.delete('k/', prefix => true);");
$cluster->wait_until('the apply', sub { $cluster->sql($leader, 'SELECT commit_index > applied_index FROM quorum.status') eq 't' });
while ($gets <= 15 && $session->{out} !~ /deleted|ERROR/) { get(serializable => JSON::PP::true); $gets++; $session->{run}->pump_nb }

# The leader stays because each turn sends the heartbeats that are due, and a command takes many turns.
my $sent = 'SELECT messages_sent FROM quorum.pg_stat_quorum';
my $so_far = $cluster->sql($leader, $sent);
ok($cluster->wait_until('heartbeats', sub { $cluster->sql($leader, $sent) > $so_far + 3 }), 'the leader sends heartbeats during a command');
my $worker = $cluster->worker_pid($leader, 'pg_quorum raft');
my $unfinished = $cluster->node($leader)->data_dir . '/fault.applied';
stop_at_request($leader, $worker, 'turn0');
append_to_file($unfinished, 'note');
unlink($hold);
stop_at_request($leader, $worker, "turn$_") for 1 .. 4;
ok(-e $unfinished, 'and interrupts it again and again by itself');
kill('CONT', $worker);
$cluster->hear($session, qr/deleted \d+\n|ERROR/);
like($session->{out}, qr/deleted @{[KEYS]}$/m, 'a delete of all keys');
cmp_ok($gets, '>', 15, 'serializable gets are answered meanwhile');

is($cluster->sql($leader, 'SELECT term FROM quorum.status'), $term, 'the leader is still the same');

if ($ENV{PGQ_SOAK})
{
	$cluster->sql($leader, 'SELECT fill(' . KEYS . ')');
	Elections::allow_elections($cluster);
	$cluster->sql($_, 'SELECT quorum.revision()') for 1, 2;
	$term = $cluster->sql($leader, 'SELECT term FROM quorum.status');
	$cluster->sql($leader, $_) for ($compare) x SAMPLES, "SELECT quorum.delete('k/', prefix => true)";
	is($cluster->sql($leader, 'SELECT term FROM quorum.status'), $term, 'also with the usual election timeout');
}
$cluster->stop;
done_testing();

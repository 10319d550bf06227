# A majority founds a cluster; one member drops the others and keeps the ids; the only
# member is moved; a cluster that is to be restored serves nobody before the import.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/founding_ways.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdWal 'etcd_call';
use File::Path 'rmtree';
use Findings 'causes';
use Grpc qw(key_of);
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'ways',
	gateway => 1,
	conf => "pg_quorum.founding_quorum = majority\npg_quorum.request_timeout = '2min'");
my $ids = 'SELECT cluster_id, member_id FROM quorum.status';
my $names = q{SELECT string_agg(name, ',' ORDER BY name) FROM quorum.members};

sub shows
{
	my ($i, $query, $expected, $what) = @_;
	my $got;
	$cluster->wait_until($what, sub { ($got = $cluster->try_sql($i, $query) // '') =~ $expected },
		120);
	return like($got, $expected, $what);
}

sub says { my ($i, @rest) = @_; return shows($i, 'SELECT reason FROM quorum.status', @rest) }

sub restart
{
	my ($i, @settings) = @_;
	$cluster->node($i)->append_conf('postgresql.conf', "pg_quorum.$_") for @settings;
	$cluster->node($i)->restart;
	return;
}

sub put
{
	my ($i, $value) = @_;
	return shows($i, "SELECT quorum.put('k', '$value')", qr/^\d+$/, "n$i takes a write");
}

sub has
{
	my ($i, $value, $what) = @_;
	return shows($i, "SELECT quorum.get('k')", qr/^$value$/, $what);
}

# --- A majority

$cluster->make_member(1);
says(1, qr/not founded yet.*no contact with: n2, n3\./, 'one of three waits');
$cluster->make_member(2, 'pg_quorum.founding_quorum = all');
says($_, qr/differ in pg_quorum\.founding_quorum/, "n$_ names the setting in which they differ")
  for 1, 2;
like(
	($cluster->sql_error(1, "SELECT quorum.get('k', serializable => true)"))[1],
	qr/57P03.*not loaded yet/,
	'nobody reads the store before the founding');
restart(2, 'founding_quorum = majority');
put(1, 'of two');
$cluster->make_member(3, 'pg_quorum.initial_cluster_state = existing');
says(3, qr/Not taken into the cluster/, 'an instance cannot join in the place of a founder');
like(
	($cluster->sql_error(3, "SELECT quorum.get('k', serializable => true)"))[1],
	qr/57P03.*not loaded yet/,
	'nobody reads its empty store');
$cluster->await_gateways;
like(
	Grpc->new($cluster->endpoint(3))->call('KV/Range', key_of('k', serializable => \1))->{message},
	qr/not loaded yet/,
	'nor through the gateway');
$cluster->sql(3, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
restart(3, 'initial_cluster_state = new');
$cluster->sql(3, 'CREATE EXTENSION pg_quorum');
has(3, 'of two', 'the third comes later');

$cluster->sql(3,
	'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum');
says(3, qr/cluster exists already/, 'without its data it is refused');
shows(3, 'SELECT quorum.rejoin()', qr/t/, 'and joins again');
$cluster->await_vote(3);
shows(1, 'SELECT count(*) FROM quorum.members WHERE NOT is_learner', qr/^3$/, 'as a voter');

# --- force_new_cluster

put(1, 'of three');
my $before = $cluster->sql(1, $ids);
my $seen = $cluster->sql(1, 'SELECT quorum.revision()');
has($_, 'of three', "n$_ has caught up") for 2, 3;
$cluster->node($_)->stop for 2, 3;
restart(1, 'force_new_cluster = on');
has(1, 'of three', 'one member goes on alone');
is($cluster->sql(1, $ids), $before, 'with the same ids');
is($cluster->sql(1, $names), 'n1', 'and without the others');
cmp_ok(
	$cluster->sql(1, 'SELECT quorum.compacted_revision()'),
	'>',
	$seen + 10**9,
	'far beyond the revisions that those may have given out');

put(1, 'of one');
my $logged = -s $cluster->node(2)->logfile;
$cluster->start_member($_) for 2, 3;
says($_, qr/recovered without it/, "n$_ comes back, and stops") for 2, 3;
$cluster->node(2)
  ->wait_for_log(qr/could not talk to member "n1": message from another cluster/, $logged);
has(1, 'of one', 'the old members have no effect on it');
$cluster->sql($_, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum') for 2, 3;

restart(1);
has(1, 'of one', 'a second start with the setting does no harm');

# etcd's procedures add members before they take the option out.
my $addition = { peerURLs => [ 'http://127.0.0.1:' . $cluster->port(2) ] };
$cluster->wait_until(
	'the addition',
	sub {
		eval { etcd_call($cluster->endpoint(1), 'cluster/member/add', $addition)->{member} };
	});
my $pid = $cluster->worker_pid(1, 'pg_quorum raft');
$cluster->sql(1, "SELECT pg_terminate_backend($pid)");
$cluster->worker_came_back(1, 'pg_quorum raft', $pid);
put(1, 'last');
is($cluster->sql(1, 'SELECT count(*) FROM quorum.members'),
	2, 'a restart of the worker removes no member');
$logged = -s $cluster->node(1)->logfile;
restart(1);
has(1, 'last', 'the member starts with the setting once more');
is($cluster->sql(1, 'SELECT count(*) FROM quorum.members'), 2, 'which has acted already');
like(
	slurp_file($cluster->node(1)->logfile, $logged),
	qr/WARNING: .*force_new_cluster is ignored.*HINT: .*once without it/s,
	'the log says how to recover again');
like(
	causes('force-new-cluster', $cluster->sql(1, 'SELECT quorum.diagnose()'))->{text},
	qr/once without it/,
	'and so does the doctor');

# A member that takes no part must note the start without the setting too.
unlink($cluster->node(1)->data_dir . '/pg_quorum.identity');
restart(1);
says(1, qr/identity is missing/, 'the forgotten setting ends no quarantine');
$logged = -s $cluster->node(1)->logfile;
restart(1, 'force_new_cluster = off');
$cluster->node(1)->wait_for_log(qr/member is quarantined/, $logged);
restart(1, 'force_new_cluster = on');
has(1, 'last', 'after a start without the setting');
is($cluster->sql(1, 'SELECT count(*) FROM quorum.members'), 1, 'it acts again');

# --- The only member is moved

my $data = $cluster->node(1)->data_dir;
$cluster->node(1)->append_conf('postgresql.conf', 'pg_quorum.force_new_cluster = off');
$cluster->node(1)->stop;
rename($data, "$data.old") or die "could not rename $data: $!";
system_or_bail('cp', '-a', "$data.old", $data);
rmtree("$data.old");
$cluster->start_member(1);
has(1, 'last', 'the only member serves after a move');
is($cluster->sql(1, $ids), $before, 'with the same ids');

# --- Empty founders leave a quarantined member's data alone

unlink("$data/pg_quorum.identity");
restart(1, 'auto_rejoin = on');
says(1, qr/identity is missing/, 'a member is quarantined with the only data');
$cluster->sql($_, 'CREATE EXTENSION pg_quorum') for 2, 3;
says($_, qr/founds no cluster, because member "n1" has the data/, "n$_ founds no empty cluster")
  for 2, 3;
is($cluster->sql(1, "SELECT role, quorum.get('k', serializable => true) FROM quorum.status"),
	'quarantined|last', 'and their messages do not make it rejoin');
$cluster->node($_)->stop for 2, 3;
shows(1, 'SELECT quorum.new_cluster()', qr/t/, 'it founds a new cluster');

# --- A cluster that is to be restored

my $revision = $cluster->sql(1, 'SELECT quorum.revision()');
$cluster->sql(1, 'CREATE TABLE copy AS SELECT * FROM quorum.export() WITH ORDINALITY c(chunk, n)');
my $drop = 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum';
like(
	($cluster->sql_error(1, $drop))[1],
	qr/would wait for other members/,
	'the last of three founders keeps its store');
restart(1, "initial_cluster = ''", 'initial_cluster_state = restore');
$cluster->sql(1, "$drop; CREATE EXTENSION pg_quorum");
says(1, qr/until quorum\.import\(\)/, 'a cluster waits for its import');

for my $call (
	"get('k')", "get('k', serializable => true)",
	"put('k', 'early')", 'lease_keepalive(7)',
	'lease_ttl(7)', 'revision()')
{
	like(
		($cluster->sql_error(1, "SELECT quorum.$call"))[1],
		qr/57P03.*not loaded yet/,
		"$call is refused");
}
$cluster->await_gateways;
my $grpc = Grpc->new($cluster->endpoint(1));
$grpc->send_call('KV/Range', key_of('k', serializable => \1));
is($cluster->sql(1, "SELECT quorum.import('SELECT chunk FROM copy ORDER BY n', 'keep')"),
	$revision, 'the import keeps the revision');
is(Grpc::unb64($grpc->answer->{responses}[0]{kvs}[0]{value}),
	'last', 'a call of the gateway has waited for it');
restart(1);
has(1, 'last', 'the setting has no effect afterwards');

$cluster->stop;
done_testing();

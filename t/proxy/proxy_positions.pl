# The positions of a proxy's watches: after restarts of the proxy and of the member,
# and when the cluster is replaced by another.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_positions.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumNode;
use Test::More;
use Timeout qw(wait_until);
use Watchers;

Psql::keep_all_sessions();

local $ENV{PGQ_FAULTS} = 1;

sub start_server
{
	my ($node, $conf, @options) = @_;
	$node->init(extra => \@options);
	$node->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\nfsync = on\npg_quorum.request_timeout = '120s'\n$conf");
	$node->start;
	$node->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
	await_cluster($node);
	return $node;
}

sub await_cluster { $_[0]->poll_query_until('postgres', 'SELECT quorum.revision() > 0') or die 'no cluster'; return }

# Each is a cluster of its own, and replaces the one before it.
my @clusters = map { QuorumNode->new("cluster$_") } 1 .. 4;
my $addresses = join('; ', map { $_->connstr . ' dbname=postgres' } @clusters);
my $member = start_server(shift @clusters, '', qw(-E WIN1252 --no-locale));
my $proxy = start_server(QuorumNode->new('proxy'), "pg_quorum.proxy_for = '$addresses'", qw(-E UTF8 --no-locale));

sub sql { return $member->safe_psql('postgres', $_[0]) }
sub px { return $proxy->safe_psql('postgres', $_[0]) }
sub put { return sql("SELECT quorum.put('$_[0]', 'x')") }
sub listener { return Watchers->new($proxy->connstr('postgres'), 1, $_[0]) }

# The revisions of a listener's events, or the types of other notifications.
sub heard
{
	my ($listener, $count) = @_;
	$listener->settles_at($count);
	$listener->finish;
	return join(' ', map { $_->{mod_revision} // $_->{type} } $listener->events);
}

sub listen_after_restart
{
	my ($channel) = @_;
	$proxy->restart;
	return listener("LISTEN $channel");
}

sub replace_cluster
{
	my ($conf, $sql) = @_;
	my $next = start_server(shift @clusters, $conf);
	$next->safe_psql('postgres', $sql);
	$member->stop;
	$member = $next;
	return;
}

# The same, and the sessions look for news before the relay has published the new revision.
sub replace_cluster_slowly
{
	my ($listener) = @_;
	return replace_cluster('', 'SELECT') unless $ENV{FAULT_POINTS};
	my $next = start_server(shift @clusters, '');
	my $relay = px("SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum relay'");
	my $log_end = -s $proxy->logfile;
	$_->stop for $next, $member;
	$proxy->wait_for_log(qr/could not connect to any member/, $log_end);
	append_to_file($proxy->data_dir . '/fault.notifier_publish', 'stop');
	$member = $next;
	$member->start;
	wait_until('the stop of the relay', sub { slurp_file("/proc/$relay/stat") =~ /\) T / });
	$proxy->reload;
	$listener->settles_at(1);
	kill('CONT', $relay);
	return;
}

# ---------------------------------------------------------------------------
# Restarts
# ---------------------------------------------------------------------------

# On a member, a worker looks for the flusher 500 times, and sleeps between.  A proxy has none.
SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 1 unless $ENV{FAULT_POINTS};
	my $relay = "FROM pg_stat_activity WHERE backend_type = 'pg_quorum relay'";
	my $fault = $proxy->data_dir . '/fault.notifier_turn';
	$proxy->stop;
	append_to_file($fault, 'stop');
	$proxy->start;
	$proxy->poll_query_until('postgres', "SELECT pg_read_file('/proc/' || pid || '/stat') ~ '[)] T ' $relay") or die 'no first turn';
	my $pid = px("SELECT pid $relay");
	my ($sleeps) = slurp_file("/proc/$pid/status") =~ /^voluntary_ctxt_switches:\s+(\d+)/m;
	kill('CONT', $pid);
	cmp_ok($sleeps, '<', 100, "the relay starts with the server ($sleeps sleeps)");
}

px("SELECT quorum.create_watch('busy', 'k')");
my $named = listener('LISTEN busy');
put('k') for 1 .. 4;
is(heard($named, 4), '2 3 4 5', 'a named watch');
$named = listen_after_restart('busy');
put('k');
is(heard($named, 1), '6', 'repeats nothing after a restart of the proxy');

# Without a member, the proxy cannot know from which revision on the session must hear.
$member->stop;
like(($proxy->psql('postgres', "\\set VERBOSITY sqlstate\nLISTEN busy"))[2], qr/57P03/, 'LISTEN to it needs a member');
is($proxy->psql('postgres', 'LISTEN own'), 0, "LISTEN to an application's channel does not");
$member->start;
await_cluster($member);

$named = listener("LISTEN busy; SELECT quorum.watch('nothing')");
my $revision = (map { put('other') } 1 .. 3)[-1];
ok($proxy->poll_query_until('postgres', "SELECT told_revision = $revision FROM quorum.watches WHERE NOT named"),
	'watches without events follow the revision');
sql('SELECT quorum.compact(quorum.revision())');
$member->restart;
await_cluster($member);
$revision = put('k');
is(heard($named, 1), $revision, 'and survive a compaction and a restart of the member');

# ---------------------------------------------------------------------------
# The byte 0x81 is valid in WIN1252, but has no equivalent in UTF8
# ---------------------------------------------------------------------------

my $watch = listener("SELECT quorum.watch('odd')");
sql(q{SELECT quorum.put('odd'::bytea, '\x81'::bytea); SELECT quorum.put('odd'::bytea, '\x80'::bytea)});
heard($watch, 2);
is_deeply([ map { $_->{value_base64} // $_->{value} } $watch->events ], [ 'gQ==', "\x{20ac}" ],
	'what the member cannot convert comes in base64');

# ---------------------------------------------------------------------------
# Other clusters
# ---------------------------------------------------------------------------

px("SELECT quorum.create_watch('pulse', 'k', payload => 'revision')");
$watch = listener("SELECT quorum.watch('k')");
$named = listener('LISTEN busy');
my $pulse = listener('LISTEN pulse');
replace_cluster_slowly($named);
is(heard($watch, 1), 'COMPACTED', 'a cluster with a lower revision ends a watch');
$named->settles_at(1);
$revision = put('k');
is(heard($named, 2), "COMPACTED $revision", 'the listener of a named watch is told, and goes on');
ok($pulse->heard_until(sub { grep { $_->{revision} == $revision } $pulse->events }), 'a watch of revisions continues');
$pulse->finish;

$named = listen_after_restart('busy');
$revision = put('k');
is(heard($named, 1), $revision, 'a later listener begins at the revision of the new cluster');

px("SELECT quorum.drop_watch('busy'); SELECT quorum.create_watch('busy', 'k')");
$named = listener('LISTEN busy');
$revision = put('k');
is(heard($named, 1), $revision, 'so does that of a new named watch');

$watch = listener("SELECT quorum.watch('k', start_revision => $revision + 2)");
$member->restart;
await_cluster($member);
$proxy->poll_query_until('postgres', "SELECT state = 'active' FROM quorum.watches WHERE NOT named");
put('k') for 1 .. 2;
is(heard($watch, 1), $revision + 2, 'a watch may start in the future');

# entries of the log that have no revision
sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.delete('nothing') FROM generate_series(1, 50)");
$watch = listener("SELECT quorum.watch('k')");
replace_cluster('', "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('other', 'x') FROM generate_series(1, 10)");
is(heard($watch, 1), 'COMPACTED', 'a cluster with a higher revision ends a watch if its log is shorter');

$watch = listener("SELECT quorum.watch('k')");
replace_cluster("pg_quorum.initial_cluster_token = 'another'", "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('other', 'x') FROM generate_series(1, 50)");
is(heard($watch, 1), 'COMPACTED', 'or if it has another id');

$proxy->stop;
$member->stop;
done_testing();

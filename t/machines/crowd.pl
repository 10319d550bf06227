# Three machines, set up as README.md says, serve SQL clients, gRPC clients and NOTIFY watchers over TLS
# as fast as they can, beside processes that crowd the cores.  No call fails and no event is missed.
#
# "scripts/soak crowd" sets PGQ_CROWD_SECONDS, and PGQ_CROWD_SPINNERS, the number of those processes.
#
# Tier: all
# Needs: hosts, psycopg2
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/crowd.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(be_patient);
use List::Util qw(none sum0);
use Psql;
use Test::More;
use Timeout 'happens_within';

Psql::keep_all_sessions();

# Without a duration, each SQL client runs its script so many times.
use constant SCRIPTS => 100;
use constant SECONDS => $ENV{PGQ_CROWD_SECONDS} // 0;
use constant SPINNERS => $ENV{PGQ_CROWD_SPINNERS} // 1;
use constant CLIENTS => 32;
use constant WATCHERS => 6;
use constant ROUND => 20;
use constant LONG => 300;

my $tool = "$FindBin::RealBin/../../test/etcd/crowd";
my $bed = Hosts->new($ENV{PGQ_TAP_DISK} ? (disks => $ENV{TESTDATADIR}) : ());
my @machines = map { $bed->add("n$_") } 1 .. 3;
my $app = $bed->add('app');
my ($first, @others) = @machines;

sub endpoint { my ($host) = @_; return $host->address . ':2379' }

sub conninfo
{
	my ($host) = @_;
	return
		'host='
	  . $host->address
	  . ' port=5440 dbname=postgres user=app password=secret sslmode=verify-full sslrootcert=/srv/ca.crt';
}

$first->create('--client-url', 'https://' . endpoint($first), '--anonymous');
$_->join_cluster($first, '--client-url', 'https://' . endpoint($_), '--anonymous') for @others;
$bed->wait_until(
	'three voters',
	sub {
		(   $first->try_sql(
				q{SELECT count(*) FROM quorum.members WHERE NOT is_learner AND client_urls <> '{}'})
			  // 0) == 3;
	},
	LONG) or die "no cluster\n";

# The soak runs without other tests, so it keeps the default timeout.
be_patient(@machines) unless $ENV{PGQ_CROWD_SECONDS};
$_->sql("CREATE ROLE app LOGIN PASSWORD 'secret' IN ROLE quorum_writer") for @machines;
$app->write_file('/srv/ca.crt', $first->read_file('/etc/pg_quorum/n1/tls/ca.crt'));

# Three calls, of which two write.  A wrong value divides by zero.
$app->write_file('/srv/client.sql', <<'SQL');
\set value random(1, 1000000000)
SELECT quorum.put(format('crowd/%s/%s', :member::text, :client_id::text), :value::text);
SELECT 1 / count(*) WHERE quorum.get(format('crowd/%s/%s', :member::text, :client_id::text)) = :value::text;
SELECT quorum.increment('crowd/counter');
SQL

sub start_tool
{
	my (@arguments) = @_;
	my $job = $app->start([ $tool, @arguments ], merge => 1);
	$job->hear(qr/^ready$/m, LONG) or die "the clients did not connect\n";
	return $job;
}

sub start_sql_clients
{
	my ($i) = @_;
	my $count = grep { $_ % @machines == $i } 1 .. CLIENTS;
	my @amount = SECONDS ? ('-T', SECONDS) : ('-t', SCRIPTS);
	return $app->start(
		[
			qw(pgbench -n -M prepared -f /srv/client.sql),
			'-D', "member=$i", '-c', $count, @amount, conninfo($machines[$i])
		]);
}

sub workers
{
	return join(
		' ',
		map {
			$_->sql(
				q{SELECT array_agg(pid ORDER BY pid) FROM pg_stat_activity WHERE backend_type ~ 'quorum (raft|flusher|notifier|gateway)'}
			)
		} @machines);
}
sub term { return $first->sql('SELECT term FROM quorum.status') }

my ($workers, $term, $start) = (workers(), term(), $first->sql('SELECT quorum.revision()'));
my @watchers = map { start_tool('watch', (conninfo($_)) x (WATCHERS / @machines)) } @machines;
my $grpc = start_tool('grpc', CLIENTS, '/srv/ca.crt', map { endpoint($_) } @machines);
my @spinners =
  map { $app->start([ 'perl', '-e', 'alarm shift; 1 while 1', SECONDS + LONG ]) } 1 .. SPINNERS;
my @sql = map { start_sql_clients($_) } 0 .. $#machines;

# The present revision, when all watchers have heard it
sub heard_revision
{
	my $revision = $first->sql('SELECT quorum.revision()');
	$_->send_line($revision) for @watchers;
	$_->hear(qr/^heard $revision$/m, LONG) or die "the watchers have missed events\n" for @watchers;
	return $revision;
}

# A day of this history would not fit on the disks, so it is compacted, as Kubernetes does.
my ($began, $compacted) = (time(), 0);
my $are_done = 0;
while (!$are_done)
{
	die "the SQL clients hang\n" if time() - $began > SECONDS + LONG;
	$are_done = happens_within(
		ROUND,
		sub {
			none { $_->is_running } @sql;
		});
	my $failures =
	  join('', (map { $_->errors } @sql), $grpc->is_running ? () : 'gRPC: ' . $grpc->output);
	die "a call has failed: $failures\n" if $failures ne '';
	my $revision = heard_revision();
	$first->sql("SELECT quorum.compact($revision)") if $revision > $compacted;
	$compacted = $revision;
	note("revision $revision; data of n1: "
		  . $first->sql('SELECT pg_size_pretty(pg_database_size(current_database()))'));
}

is($_->finish(LONG), 0, 'no SQL call on a member has failed') or diag($_->errors) for @sql;
is($grpc->finish(LONG), 0, 'no gRPC call has failed') or diag($grpc->output);
is($_->stop, 143, 'a process has crowded the cores until now') for @spinners;
my $revision = heard_revision();
is($_->finish(LONG), 0, 'the watchers of a member have heard each revision once, in order')
  for @watchers;

my $rounds = sum0(map { $_->output =~ /actually processed: (\d+)/ } @sql);
my %count = $grpc->output =~ /(\w+)=(\d+)/g;
my $events = sum0(map { $_->output =~ /events=(\d+)/ } @watchers);
my $writes = 2 * $rounds + $count{writes};
is($revision - $start, $writes, 'each acknowledged write has made one revision');
is($events, WATCHERS * $writes, 'and one event for each watcher');
for my $host (@machines)
{
	is($host->sql("SELECT coalesce(quorum.get('crowd/counter'), '0')"),
		$rounds, $host->name . ' has all increments');
	is($host->sql('SELECT * FROM quorum.check()'), '', 'and sound pages');
}
is(workers(), $workers, 'no worker was replaced');

note(
	sprintf(
		'counts: %d s beside %d spinning processes: %d SQL calls, %d gRPC calls (the longest %d ms), %d writes, %d events for %d watchers, %d new terms',
		time() - $began, SPINNERS, 3 * $rounds, @count{qw(calls worst_ms)},
		$writes, $events, WATCHERS, term() - $term));

done_testing();

# A cluster at rest writes no WAL, burns no xid, holds nothing back and uses no processor.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/idle.pl

use strict;
use warnings;
use FindBin;
use IPC::Run;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use SteadyCluster;
use Test::More;
use Watchers;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

use constant REST => 20;

# A limit for transactions does not concern connections that wait.
IPC::Run::run([ 'pg_config', '--version' ], '>', \my $version);
my $timeout = $version =~ / (\d+)/ && $1 >= 17 ? "transaction_timeout = '5s'\n" : '';

# Without PostgreSQL's own reasons to write.
my $cluster = SteadyCluster->new('idle', conf => "wal_level = minimal\nmax_wal_senders = 0\n"
	  . "wal_log_hints = off\nautovacuum = off\ncheckpoint_timeout = '1h'\n"
	  . "log_checkpoints = off\nlog_connections = off\nlog_disconnections = off\npg_quorum.scrub_interval = '3s'\n$timeout")->start;
$cluster->sql($_, "SELECT quorum.put('at/$_', 'rest')") for $cluster->members;

# Clients that wait: one that listens, one that streams.
my $leader = $cluster->leader;
my %client = (listen => $cluster->session($leader));
$cluster->send_to($client{listen}, "SELECT channel <> '' AS watching FROM quorum.watch('at/', prefix => true);\n\\echo ready");
ok($cluster->hear($client{listen}, qr/ready/), 'a client listens');
$client{stream} = Watchers->new($cluster->conninfo($leader), 1, "CALL quorum.watch_stream('at/', prefix => true)");
ok( $cluster->wait_until('the stream',
		sub { $cluster->sql($leader, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'CALL quorum.watch_stream%' AND wait_event_type = 'Extension'") == 1 }),
	'a client streams');
my %what = (
	wal  => 'SELECT pg_current_wal_insert_lsn()',
	xid  => 'SELECT pg_snapshot_xmax(pg_current_snapshot())',
	term => 'SELECT term FROM quorum.status');

# Members that have found each other have nothing more to say about it: two
# streams from each of the others.
for my $i ($cluster->members)
{
	ok($cluster->node($i)->poll_query_until('postgres',
		"SELECT count(*) >= 4 FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/%' AND query LIKE 'CALL quorum.raft_stream%'"),
		"n$i is connected");
}

# What waits is no query that runs for long, and no long transaction.
for my $i ($cluster->members)
{
	ok( $cluster->wait_until('idle sessions',
			sub { $cluster->sql($i, "SELECT count(*) FROM pg_stat_activity
				WHERE query LIKE 'CALL quorum.%' AND (state <> 'idle' OR xact_start IS NOT NULL)") == 0 }),
		"n$i shows connections of members and streams as idle");
}

# Whoever reads a page may prune it: let that be done before.
for my $i ($cluster->members)
{
	$cluster->sql($i, 'VACUUM');
	$cluster->sql($i, $_) for values %what;
}

# What follows the founding and the puts comes to an end.
sub traces { return join(' ', map { ($cluster->sql($_, $what{wal}), -s $cluster->node($_)->logfile) } $cluster->members) }
$cluster->advance_clock(3);
$cluster->wait_until('rest', sub {
		my $traces = traces();
		sleep(1);
		$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;
		return traces() eq $traces;
	});

my %before;
for my $i ($cluster->members)
{
	$before{$_}{$i} = $cluster->sql($i, $what{$_}) for keys %what;
	$before{log}{$i} = -s $cluster->node($i)->logfile;
}
my $xmin = 0;
for (1 .. REST)
{
	for my $i ($cluster->members)
	{
		$xmin += $cluster->sql($i, "SELECT count(*) FROM pg_stat_activity
			WHERE (backend_type LIKE 'pg_quorum%' OR query LIKE 'CALL quorum.watch_stream%' OR query LIKE '%quorum.watch(%')
			  AND pid <> pg_backend_pid() AND backend_xmin IS NOT NULL AND application_name <> 'pg_quorum raft' AND backend_type !~ 'scrubber'");

		# The raft worker has one for a moment each second, when it reads the prefixes.
		$xmin++ if !$cluster->wait_until('no snapshot',
			sub { $cluster->sql($i, "SELECT backend_xmin IS NULL FROM pg_stat_activity WHERE application_name = 'pg_quorum raft'") eq 't' });
	}

	# The real part is for PostgreSQL's own timers.
	$cluster->advance_clock(0.7);
	sleep(0.3);
}
for my $i ($cluster->members)
{
	is($cluster->sql($i, $what{wal}), $before{wal}{$i}, "n$i wrote no WAL in " . REST . ' s');
	is($cluster->sql($i, $what{xid}), $before{xid}{$i}, "n$i burned no xid");
	is($cluster->sql($i, $what{term}), $before{term}{$i}, "n$i saw no election");
	is(slurp_file($cluster->node($i)->logfile, $before{log}{$i}) =~ s/^.*received SIGHUP.*\n//mgr, '', "n$i logged nothing");
}
is($xmin, 0, 'no worker and no waiting client holds backend_xmin');

# A put costs no xid either, while nobody listens for it.
my ($other) = $cluster->followers;
my $before = $cluster->sql($other, $what{xid});
$cluster->sql($other, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('else/where', 'x') FROM generate_series(1, 20)");
is($cluster->sql($other, $what{xid}), $before, 'puts that nobody watches burn no xid');

# The ones that wait do get what they wait for.
$cluster->sql($other, "SELECT quorum.put('at/last', 'event')");
ok( $cluster->wait_until('the notification',
		sub { $cluster->send_to($client{listen}, 'SELECT 1;'); $client{listen}{out} =~ /at\/last/ }),
	'NOTIFY brings it')
  or diag($client{listen}{out});

ok($client{stream}->heard_until(sub { grep { /at\/last/ } $client{stream}->payloads }), 'the stream brings it');
$client{stream}->finish;

# Sessions that wait for other keys than the one that was written last use no processor.
my @waiting = map { $cluster->session($leader) } 1 .. 12;
$cluster->send_to($_, 'SET transaction_timeout = 0;') for $timeout ? @waiting : ();
$cluster->send_to($_, "SELECT quorum.wait('none', since => quorum.revision(), timeout => '25s');") for @waiting;
my $waiters = "FROM pg_stat_activity WHERE query LIKE 'SELECT quorum.wait(%' AND pid <> pg_backend_pid()";
$cluster->wait_until('the sessions', sub { $cluster->sql($leader, "SELECT count(*) $waiters AND wait_event_type = 'Extension'") == @waiting });
$cluster->sql($leader, "SELECT quorum.put('else/where', 'y')");
my @pids = split(/\n/, $cluster->sql($leader, "SELECT pid $waiters"));

# user and system time, in hundredths of a second
sub processor_time
{
	my $sum = 0;
	$sum += $_ for map { (split(' ', slurp_file("/proc/$_/stat") =~ s/^.*\) //r))[ 11, 12 ] } @pids;
	return $sum;
}
$before = processor_time();
sleep(3);
cmp_ok(processor_time() - $before, '<', 30, 'sessions that wait use no processor time');

$cluster->stop('immediate');
done_testing();

# Calls in places where the store cannot work: each a clear error.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/unready.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use QuorumNode;
use Test::More;
use Time::HiRes qw(sleep time);

my $cluster = QuorumCluster->new('unready', members => 2, conf => "pg_quorum.request_timeout = '2s'");
$cluster->start;
$cluster->sql(1, "SELECT quorum.put('a', '1')");
my ($state, $message);

# A read-only transaction.
($state) = $cluster->sql_error(1, "BEGIN READ ONLY; SELECT quorum.put('a', '2')");
is($state, '25006', 'no put in a read-only transaction');
is($cluster->sql(1, "BEGIN READ ONLY; SELECT quorum.get('a')"), 1, 'but a get');

# A standby of a member.
$cluster->node(1)->backup('standby');
my $standby = QuorumNode->new('standby');
$standby->init_from_backup($cluster->node(1), 'standby', has_streaming => 1);
$standby->append_conf('postgresql.conf', "listen_addresses = ''");
$standby->start;
$standby->poll_query_until('postgres', "SELECT count(*) = 1 FROM pg_extension WHERE extname = 'pg_quorum'");
my ($stdout, $stderr);
$standby->psql('postgres', "SELECT quorum.put('a', '3')", stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
like($stderr, qr/ERROR:\s+25006/, 'no put on a standby');
$standby->stop;

# No quorum: a clear answer in time, and this member's state for who asks for it.
my $leader = $cluster->leader;
my @others = grep { $_ != $leader } $cluster->members;
$cluster->sql($leader, 'SELECT quorum.read_barrier()');
$cluster->node($_)->stop('fast') for @others;
($state, $message) = $cluster->sql_error($leader, "SET statement_timeout = '50s'; SELECT quorum.put('a', '4')");
like($state, qr/^(?:57P03|08007)$/, 'a put without a quorum fails');
unlike($message, qr/statement timeout/, 'by itself');
$cluster->wait_until('end of the leadership',
	sub { $cluster->sql($leader, 'SELECT role FROM quorum.status') ne 'leader' });
isnt($cluster->sql($leader, 'SELECT role FROM quorum.status'), 'leader', 'a leader without a quorum steps down');
($state, $message) = $cluster->sql_error($leader, "SELECT quorum.put('a', '5')");
is($state, '57P03', 'a put without a leader is certainly not done');
like($message, qr/HINT|DETAIL/, 'and the message says more');
($state) = $cluster->sql_error($leader, "SELECT quorum.get('a')");
is($state, '57P03', 'a linearizable get neither');
is($cluster->sql($leader, "SELECT quorum.get('a', serializable => true)"), 1, 'a serializable get works');

# A wait ends when it is cancelled.
($state, $message) = $cluster->sql_error($leader, "SET pg_quorum.request_timeout = '1h'; SET statement_timeout = '1s'; SELECT quorum.put('a', '6')");
is($state, '57014', 'a put that waits is cancelled');
like($message, qr/statement timeout/, 'long before its own timeout');

$cluster->start_member($_) for @others;
$cluster->leader;
my $value = $cluster->sql(1, "SELECT quorum.get('a')");
like($value, qr/^[14]$/, 'what was certainly not done was not done');
is($cluster->differences, '', 'all members are equal');
$cluster->stop;

# Without the library preloaded.
my $plain = QuorumNode->new('plain');
$plain->init;
$plain->start;
$plain->psql('postgres', 'CREATE EXTENSION pg_quorum', stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
like($stderr, qr/ERROR:\s+55000.*HINT:.*shared_preload_libraries.*restart/s, 'without preload the extension cannot be created, and a hint says why');
$plain->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'");
$plain->restart;
$plain->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
$plain->append_conf('postgresql.conf', "shared_preload_libraries = ''");
$plain->restart;
$plain->psql('postgres', "SELECT quorum.put('a', '1')", stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
like($stderr, qr/ERROR:\s+55000.*HINT:.*shared_preload_libraries/s, 'and when it was removed again, all is refused with a hint');
unlike($stderr, qr/FATAL|PANIC|server closed/, 'and no more than that');
is($plain->safe_psql('postgres', 'SELECT 1'), 1, 'and the server lives');
$plain->stop;

# fsync = off forgets promises: such a member must not vote.
my $unsafe = QuorumNode->new('unsafe');
$unsafe->init;
$unsafe->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\nfsync = off\npg_quorum.request_timeout = '2s'");
$unsafe->start;
$unsafe->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
$unsafe->psql('postgres', "SELECT quorum.put('a', '1')", stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
like($stderr, qr/ERROR:\s+(?:55000|57P03)/, 'fsync = off is refused');
ok($unsafe->poll_query_until('postgres', "SELECT concat(quarantined, reason) ~ 'fsync' FROM quorum.status"), 'and quorum.status says why');
$unsafe->stop;

# PostgreSQL's own launcher and two of our workers leave no slot for the notifier.
my $full = QuorumNode->new('full');
$full->init;
$full->append_conf('postgresql.conf',
	"shared_preload_libraries = 'pg_quorum'\nfsync = on\nmax_worker_processes = 3\npg_quorum.request_timeout = '2s'");
$full->start;
$full->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
is($full->safe_psql('postgres', "SET pg_quorum.request_timeout = '60s'; SELECT quorum.put('a', '1')"), 2, 'without a notifier the store works');
$full->safe_psql('postgres', "SELECT quorum.create_watch('c', 'a')");
for my $call ("SELECT quorum.watch('a')", 'LISTEN c')
{
	$full->psql('postgres', $call, stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ]);
	like($stderr, qr/ERROR:\s+57P03.*notifier.*max_worker_processes/s, "but $call says why it cannot");
}
$full->stop;

# The database that is to hold the store is not there yet: the workers wait for it quietly.
my $early = QuorumNode->new('early');
$early->init;
$early->append_conf('postgresql.conf',
	"shared_preload_libraries = 'pg_quorum'\nfsync = on\npg_quorum.database = 'later'\npg_quorum.request_timeout = '60s'");
$early->start;
$cluster->wait_until('the log to say so', sub { $early->log_contains(qr/database "later" does not exist/) });
sleep(2.5);    # a worker that fails starts again each second
my $log = slurp_file($early->logfile);
is(scalar(() = $log =~ /database "later" does not exist/g), 1, 'a missing database is named once');
unlike($log, qr/FATAL|exited with exit code/, 'and no worker fails for it');
$early->safe_psql('postgres', 'CREATE DATABASE later');
$early->safe_psql('later', 'CREATE EXTENSION pg_quorum');
is($early->safe_psql('later', "SELECT quorum.put('a', '1')"), 2, 'once it is there, the member is');
$early->safe_psql('postgres', 'SET pg_quorum.allow_drop = on; DROP DATABASE later');
my $size = -s $early->logfile;
sleep(2.5);    # a worker that fails starts again each second
unlike(substr(slurp_file($early->logfile), $size), qr/FATAL/, 'and they wait again when it was dropped');
$early->stop;

done_testing();

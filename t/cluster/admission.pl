# Large writes of many SQL sessions wait outside of the log, where other applications pass them.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/admission.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

# Each of these fills the window.  So many need more than the 32 MB of shared memory below.
use constant { LARGE => 1_400_000, SESSIONS => 24 };

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new(
	'admission',
	members => 1,
	conf => "pg_quorum.request_timeout = '5min'\npg_quorum.queue_size = '4MB'\nmax_connections = 50"
)->start;
my $hold = $cluster->node(1)->data_dir . '/fault.hold_apply';

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }
sub last_index { return sql('SELECT last_log_index FROM quorum.status') }
sub revision_of { my ($key) = @_; return sql("SELECT mod_revision FROM quorum.range('$key')") }

# Returns a session once its put waits for the raft worker, or has failed.
sub begin_put
{
	my ($role, $key, $bytes, $timeout) = @_;
	my $session = $cluster->session(1);
	$timeout //= '5min';
	$cluster->send_to($session, <<~"SQL");
		\\set ON_ERROR_STOP off
		SET ROLE $role; SET pg_quorum.request_timeout = '$timeout';
		SELECT quorum.put('$key', repeat('v', $bytes));
		\\echo state=:SQLSTATE
		SQL
	my $has_begun = "SELECT count(*) FROM pg_stat_activity
		WHERE query LIKE 'SELECT quorum.put(''$key''%' AND (wait_event_type = 'Extension' OR state = 'idle')";
	$cluster->wait_until("the put of $key", sub { $session->{run}->pump_nb; sql($has_begun) })
	  or die "no put\n";
	return $session;
}

sub state_of
{
	my ($session) = @_;
	$cluster->hear($session, qr/state=\w{5}/) or die "no answer\n";
	my ($state) = $session->{out} =~ /state=(\w{5})/;
	$cluster->close_session($session);
	return $state;
}

sql('CREATE ROLE import SUPERUSER; CREATE ROLE report SUPERUSER; CREATE ROLE shop SUPERUSER');

append_to_file($hold, '');
my $before = last_index();
my @imports = map { begin_put('import', "import/$_", LARGE) } 1 .. SESSIONS;
is(last_index() - $before, 1, 'one large write is in the log, and the others wait');

my $report = begin_put('report', 'report', LARGE);
my $shop = begin_put('shop', 'shop', 10);
my $own = begin_put('import', 'progress', 10);
ok($cluster->wait_until('the small writes', sub { last_index() - $before == 3 }),
	'small writes pass them, also those of the same application');

is(state_of(begin_put('shop', 'late', LARGE, '10s')),
	'53000', 'a write that waits for too long is refused');

my $cancelled = begin_put('shop', 'cancelled', LARGE);
sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT quorum.put(''cancelled%'"
);
is(state_of($cancelled), '57014', 'one that waits can be cancelled');

unlink($hold) or die "could not remove $hold: $!\n";
is(state_of($_), '00000', 'a write beside the import is done') for $report, $shop, $own;
my @states = map { state_of($_) } @imports;
my $done = grep { $_ eq '00000' } @states;
is( scalar(grep { $_ eq '53000' } @states),
	SESSIONS - $done,
	'those of the import are done or refused');
is( sql('SELECT name, refusals FROM quorum.applications WHERE refusals > 0'),
	'import|' . (SESSIONS - $done) . "\nshop|1",
	'each refusal counts once, for its application');
cmp_ok($done, '<', SESSIONS, 'it could not take all memory for requests');
is(sql("SELECT quorum.count('import/', prefix => true)"),
	$done, 'its refused writes have no effect');
is(revision_of($_), '', "nor has the $_ one") for qw(late cancelled);
cmp_ok(revision_of('report'), '<', revision_of('import/4'),
	'applications take turns with large writes');

$cluster->stop;
done_testing();

# Only a few long statements of a role run at a time.  A session that sleeps holds up no other.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/seats.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

use constant WRITE_SEATS => 8;

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new(
	'seats',
	members => 1,
	conf => "pg_quorum.request_timeout = '5min'\nmax_connections = 50")->start;
my $hold = $cluster->node(1)->data_dir . '/fault.hold_apply';

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }
sub keys_below { my ($name) = @_; return sql("SELECT quorum.count('$name/', prefix => true)") }

sub insert
{
	my ($name, $rows) = @_;
	return "INSERT INTO quorum.keys (key, value)
		SELECT '$name/' || n, 'v' FROM generate_series(1, $rows) n";
}

sub send_statements
{
	my ($session, $statements) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$statements;\n\\echo state=:SQLSTATE");
	return $session;
}

# Returns a session once its last statement waits, or has ended.
sub begin
{
	my ($role, $name, $statements) = @_;
	my $session = $cluster->session_on($cluster->conninfo(1) . " application_name=$name");
	send_statements($session, "SET ROLE $role;\n$statements");
	my $waits = "SELECT count(*) FROM pg_stat_activity
		WHERE application_name = '$name' AND wait_event_type = 'Extension'";
	$cluster->wait_until($name,
		sub { $session->{run}->pump_nb; $session->{out} =~ /state=/ || sql($waits) })
	  or die "no statement\n";
	return $session;
}

sub state_of
{
	my ($session) = @_;
	$cluster->hear($session, qr/state=\w{5}/) or die "no answer\n";
	return ($session->{out} =~ /state=(\w{5})/)[0];
}

sub succeed
{
	my ($what, @sessions) = @_;
	is(scalar(grep { state_of($_) ne '00000' } @sessions), 0, $what);
	$cluster->close_session($_) for @sessions;
	return;
}

sql('CREATE ROLE import SUPERUSER; CREATE ROLE shop SUPERUSER');

{
	append_to_file($hold, '');
	my @seated = map { begin('import', "seated$_", insert("import/$_", 100)) } 1 .. WRITE_SEATS;
	my $patient = begin('import', 'patient', insert('import/patient', 100));
	my $cancelled = begin('import', 'cancelled',
		'DO $$ BEGIN ' . insert('cancelled', 100) . '; EXCEPTION WHEN query_canceled THEN END $$');
	my @others = (
		begin('shop', 'other', insert('shop', 100)),
		begin('import', 'short', insert('import/short', 3)));

	my $late = begin('import', 'late', "SET statement_timeout = '10s';\n" . insert('late', 100));
	is(state_of($late), '53000', 'a further long statement is refused before its timeout');
	like($late->{out}, qr/role "import" runs more long statements/, 'with the name of its role');

	sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = 'cancelled'");
	is(state_of($cancelled), '00000', 'one that waits can be cancelled');

	unlink($hold) or die "could not remove $hold: $!\n";
	succeed('the others succeed', @seated, $patient, @others);
	is(keys_below('import'), 100 * (WRITE_SEATS + 1) + 3, 'with all their keys');
	is(keys_below($_), 0, "the $_ one has written nothing") for qw(late cancelled);
}

# Without a seat, each of the last statements would be refused.
{
	sql("SELECT quorum.put('hot/1', 'v')");
	my $lock = "SELECT key FROM quorum.keys WHERE key = 'hot/1' FOR UPDATE";
	my $holder = begin('import', 'holder', "BEGIN; $lock");
	state_of($holder);
	my $update = "UPDATE quorum.keys SET value = 'w' WHERE key LIKE 'hot/%' OR key LIKE 'shop/%'";
	my @blocked = map { begin('import', "blocked$_", $update) } 1 .. WRITE_SEATS;
	send_statements($holder, "SET statement_timeout = '1min';\n" . insert('more', 100));
	is(state_of($holder), '00000',
		'statements that wait for a row leave their seats to its holder');
	send_statements($holder, 'COMMIT');
	succeed('and go on after it', $holder, @blocked);

	my @idle =
	  map { begin('import', "idle$_", "BEGIN;\n" . insert("idle/$_", 100)) } 1 .. WRITE_SEATS;
	state_of($_) for @idle;
	succeed('sessions that are idle in their transactions leave theirs',
		begin('import', 'busy', "SET statement_timeout = '1min';\n" . insert('busy', 100)), @idle);
}

{
	sql(insert('scanned', 5000));
	my $scan = "SELECT count(*) FROM quorum.range('scanned/', prefix => true), pg_sleep(0.01)";
	my @readers = map { send_statements($cluster->session(1), "$scan;" x 10) } 1 .. 20;
	state_of($_) for @readers;
	is(scalar(map { $_->{out} =~ /^5000$/mg } @readers),
		200, 'long reads that take turns are whole');
}

$cluster->stop;
done_testing();

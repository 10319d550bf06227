# A member that is quarantined or removed gets no changes any more.  Whoever waits
# for one there is told so.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_quarantine.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use EtcdConsole;
use IdleSession 'bytes_of';
use Psql;
use QuorumCluster;
use Test::More;
use Watchers;

use constant STOPPED => '14 etcdserver: server stopped';

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('out', gateway => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $console = EtcdConsole->new;
my $leader = prevent_elections($cluster);    # during one, the relay would leave its member
my ($member) = $cluster->followers;
my $endpoint = $cluster->endpoint($member);

my $proxy = PostgreSQL::Test::Cluster->new('proxy');
$proxy->init;
$proxy->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '" .
	join('; ', map { $cluster->conninfo($_) } $member, $leader) . "'\n");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');

sub set_fsync
{
	$cluster->sql($member, "ALTER SYSTEM SET fsync = $_[0]");
	$cluster->sql($member, 'SELECT pg_reload_conf()');
	return;
}

sub watch_by_grpc
{
	return $console->open($endpoint, 'Watch/Watch')->send({ create_request => { key => $console->bytes('key') } });
}

sub end_of { my $end = $_[0]->end; return $end && "$end->{code} $end->{text}" }

# Clients wait in every way, and then the member gets this role.
sub all_are_told
{
	my ($role, $cause) = @_;
	my $name = $console->bytes($role);
	$cluster->sql($leader, "SELECT quorum.acquire('$role', 'holder', ttl => '10min'), quorum.confirm('topic', 'late', 1, '10min')");
	my $since = $cluster->sql($member, 'SELECT quorum.revision()');

	my $watch = Watchers->new($cluster->conninfo($member), 1, "SELECT quorum.watch('key')");
	my $idle = IdleSession->new($cluster, $member);
	$idle->poll({ id => 1, watch => { key => bytes_of('key') } });
	my %streams = (
		Watch => watch_by_grpc(),
		Observe => $console->begin($endpoint, 'Election/Observe', { name => $name }),
		Lock => $console->begin($endpoint, 'Lock/Lock', { name => $name }),
		Campaign => $console->begin($endpoint, 'Election/Campaign', { name => $name }));
	$streams{$_}->response or die "no answer to $_" for qw(Watch Observe);
	my %calls = (
		wait => "SELECT quorum.wait('key', since => $since)",
		watch_stream => "CALL quorum.watch_stream('key', start_revision => $since + 1)",
		wait_confirmed => "SELECT quorum.wait_confirmed('topic', $since, '30s')",
		lock => "SELECT quorum.session_lease('1h'), quorum.lock('$role')");
	my %sessions = map { $_ => $cluster->session($member) } keys %calls;
	$cluster->send_to($sessions{$_}, "\\set VERBOSITY verbose\n$calls{$_};") for keys %calls;
	ok($cluster->wait_until('clients', sub {
			$cluster->sql($member, "SELECT count(*), quorum.count('$role/', prefix => true) FROM pg_stat_activity
				WHERE wait_event_type = 'Extension' AND query ~ 'quorum.(wait|watch_stream|lock)' AND pid <> pg_backend_pid()") eq '4|4' }),
		"$role: clients wait");

	$cause->();
	ok($cluster->wait_until($role, sub { $cluster->sql($member, 'SELECT role FROM quorum.status') eq $role }), "the member is $role");
	$watch->heard_until(sub { $watch->payloads });
	is_deeply([ $watch->events ], [ { type => 'CANCELED', reason => 'member has left the cluster' } ], "$role: watch() ends");
	ok($idle->hear->{poll}, "$role: an idle session is told to poll");
	ok($cluster->hear($sessions{$_}, qr/57P03: .*$role/), "$role: $_() fails") for sort keys %calls;
	is(end_of($streams{$_}), STOPPED, "$role: $_ by gRPC ends") for sort keys %streams;

	$calls{watch} = "SELECT quorum.watch('key', start_revision => $since)";
	is(($cluster->sql_error($member, "SET statement_timeout = '120s'; $calls{$_}"))[0], '57P03', "$role: a new $_() is refused")
	  for qw(watch wait watch_stream);
	is(end_of(watch_by_grpc()), STOPPED, "$role: and a new watch by gRPC");
	is($cluster->sql($member, "SELECT quorum.count('topic/', prefix => true, serializable => true)"), 1, "$role: its data can be read");
	$watch->finish;
	$cluster->close_session($_) for values %sessions;
	return;
}

$cluster->sql($member, "SELECT quorum.create_watch('named', 'key')");
my $named = Watchers->new($cluster->conninfo($member), 1, 'LISTEN named');
my $relayed = Watchers->new($proxy->connstr('postgres'), 1, "SELECT quorum.watch('key')");
ok($cluster->wait_until('the relay', sub { $cluster->sql($member, "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query ^@ 'SELECT quorum.pull'") }), 'the member watches for a proxy');

all_are_told('quarantined', sub { set_fsync('off') });
$cluster->sql($leader, "SELECT quorum.put('key', 'meanwhile')");
set_fsync('on');
$cluster->agreed;
$named->settles_at(2);
$relayed->settles_at(1);
is_deeply([ map { $_->{value} // $_->{type} } $named->events ], [qw(CANCELED meanwhile)],
	'the listener of a named watch is told too, and goes on after the quarantine');
is_deeply([ map { $_->{value} } $relayed->events ], ['meanwhile'], 'the watch of a proxy has not ended');
$_->finish for $named, $relayed;

all_are_told('removed', sub { $cluster->remove_member($leader, $member) });

$proxy->stop;
$cluster->stop;
done_testing();

# No watcher is left in silence: not by a server that cannot serve, nor by an application's NOTIFY that
# waits in its COMMIT, nor after a message of its own that no ReadyForQuery answers.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/never_silent.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use Psql;
use QuorumCluster;
use Test::More;
use Timeout 'wait_until';

use constant CANCELED => qr/: \{"type": "CANCELED", "reason": "member does not serve"\}/;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $absent_standby = "synchronous_standby_names = absent\nsynchronous_commit = local";
my $cluster = QuorumCluster->new('silent', proxies => 1, conf => $absent_standby)->start;
my $proxy = $cluster->start_proxy(
	"listen_addresses = '127.0.0.1'\nwal_level = replica\nmax_wal_senders = 1\n$absent_standby");
my ($sick, $healthy) = $cluster->followers;
my $member = $cluster->node($sick);
for my $node ($member, $proxy)
{
	$node->safe_psql('postgres', $_)
	  for "SELECT quorum.create_watch('named', 'k')", 'CREATE DATABASE other';
	$node->safe_psql('other',
		"CREATE EXTENSION pg_quorum; ALTER DATABASE other SET quorum.prefix = 'other/'");
}

sub put
{
	return $cluster->sql($healthy, "SELECT quorum.put('k', 'v'), quorum.put('other/k', 'v')");
}

# One session for each way to follow the key
sub followers_on
{
	my ($node) = @_;
	my $revision = $node->safe_psql('postgres', 'SELECT quorum.revision()');
	my %statements = (
		'a watch' => "SELECT quorum.watch('k')",
		'a listener' => 'LISTEN named',
		'a stream' => "CALL quorum.watch_stream('k', start_revision => $revision + 1)",
		'a wait' => "DO \$\$ BEGIN
			WHILE NOT EXISTS (SELECT FROM quorum.wait('k', since => $revision, timeout => '1s')) LOOP END LOOP; END \$\$"
	);
	my %sessions;
	for my $way (sort keys %statements)
	{
		for my $database ('postgres', $way eq 'a listener' ? () : 'other')
		{
			my $session = $sessions{"$way in $database"} =
			  IdleSession->on_port($node->port, $cluster->superuser, $database);
			$session->begin($statements{$way});
			$session->result if $way =~ /watch|listener/;
		}
	}
	return \%sessions;
}

# The session's next notification or error, or "done" at the end of its statement
sub news_of
{
	my ($session, $meanwhile) = @_;
	my $news = sub {
		$meanwhile->() if $meanwhile;
		$session->{raw}->read_some(0);
		while (!@{ $session->{heard} } && $session->has_message)
		{
			return 'done' if (eval { $session->receive } // return $@) eq 'Z';
		}
		return shift @{ $session->{heard} };
	};
	return wait_until('news for the session', $news) // '';
}

sub all_are_told
{
	my ($case, $sessions, $meanwhile) = @_;
	for my $who (sort keys %$sessions)
	{
		my $expected = $who =~ /stream|wait/ ? qr/C57P03/ : CANCELED;

		# A proxy's stream ends with the connection to its member.
		$expected = qr/C57P03|C08007/ if "$case $who" =~ /proxy.*stream/;
		like(news_of($sessions->{$who}, $meanwhile), $expected, "$case: $who is told");
	}
	return;
}

sub listener_goes_on
{
	my ($case, $sessions) = @_;
	like(
		news_of($sessions->{'a listener in postgres'}, \&put),
		qr/^named: \{"type": "PUT"/,
		"$case: the listener goes on afterwards");
	is(join('', $sessions->{'a watch in postgres'}->heard), '', "$case: the watch does not");
	return;
}

my %MESSAGES = (Flush => pack('aN', 'H', 4), Close => pack('aNZ*', 'C', 6, 'S'));
for my $names ('Flush', 'Close', 'Close Flush')
{
	my $session = IdleSession->new($cluster, $healthy);
	$session->sql("SELECT quorum.watch('k')");
	$session->{raw}->send(join('', @MESSAGES{ split(' ', $names) }));
	put();
	like(news_of($session), qr/"PUT"/, "an event comes after $names without Sync");
}

for my $case ([ 'on a member', $member ], [ 'on a proxy', $proxy ])
{
	my ($where, $node) = @$case;
	my $sessions = followers_on($node);
	my $application = IdleSession->on_port($node->port, $cluster->superuser, 'postgres');
	my $cancel =
	  "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
	$application->begin('SET LOCAL synchronous_commit = on; CREATE TABLE jobs (); NOTIFY jobs');
	$node->poll_query_until('postgres',
		"SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
	put();
	like(
		news_of($sessions->{$_}),
		/wait/ ? qr/^done/ : qr/"PUT"/,
		"$where, $_ gets its event beside a NOTIFY that is stuck") for sort keys %$sessions;
	is($node->safe_psql('postgres', $cancel), 1, "$where, the NOTIFY has waited all the time");
}

sub set_reserve
{
	my ($value) = @_;
	$cluster->sql($sick, $_)
	  for "ALTER SYSTEM SET pg_quorum.disk_reserve = $value", 'SELECT pg_reload_conf()';
	return;
}

for my $case (
	[
		'cut off',
		sub {
			$cluster->set_links('freeze', $cluster->links_between([$sick], [ $cluster->members ]));
		},
		sub { $cluster->heal }
	],
	[ 'suspended', sub { set_reserve("'1000TB'") }, sub { set_reserve('DEFAULT') } ])
{
	my ($state, $begin, $end) = @$case;
	my $sessions = followers_on($member);
	$begin->();
	all_are_told($state, $sessions);
	$end->();
	listener_goes_on($state, $sessions);
}

my $sessions = followers_on($proxy);
$cluster->node($_)->stop for $cluster->members;
all_are_told('a proxy without members', $sessions, sub { $cluster->advance_clock(1) });
$cluster->start_member($_) for $cluster->members;
listener_goes_on('a proxy without members', $sessions);

$proxy->stop;
$cluster->stop;
done_testing();

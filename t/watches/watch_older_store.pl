# Watches on a member that gives up its store and gets one with a lower revision: they
# are told that they have missed changes, and miss none in silence.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_older_store.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Damage;
use EtcdConsole;
use Psql;
use QuorumCluster;
use Test::More;
use Waits 'make_leader';

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('older', gateway => 1, proxies => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $damage = Damage->new($cluster);
my $console = EtcdConsole->new;
my $member = $cluster->leader;
my ($cut, $victim) = $cluster->followers;

# A session that listens, and what it has heard on a channel.
my $session = $cluster->session($member);

sub hears
{
	my ($channel, $payload, $name) = @_;
	my $heard = $cluster->wait_until($name, sub {
			$cluster->send_to($session, 'SELECT;');
			$session->{run}->pump_nb;
			$session->{out} =~ /notification "$channel" with payload "$payload"/ });
	diag($session->{out}) unless $heard;
	return ok($heard, $name);
}

sub watch_by_grpc
{
	my $stream = $console->open($cluster->endpoint($member), 'Watch/Watch');
	$stream->send({ create_request => { key => $console->bytes('w/'), range_end => $console->bytes('w0') } });
	ok($stream->response->{created}, 'a watch by gRPC is created');
	return $stream;
}

# All watches are told changes that only this member keeps.
$cluster->sql($member, "SELECT quorum.create_watch('events', 'w/', prefix => true)");
$cluster->sql($member, "SELECT quorum.create_watch('revisions', 'w/', prefix => true, payload => 'revision')");
$cluster->send_to($session, "LISTEN events; LISTEN revisions; SELECT 'channel=' || channel FROM quorum.watch('w/', prefix => true);");
$cluster->hear($session, qr/channel=\w+/);
my ($channel) = $session->{out} =~ /channel=(\w+)/;
my $stream = watch_by_grpc();

$damage->snapshot($victim, $cluster->node($victim)->basedir . '/volume');
make_leader($cluster, $member);

$cluster->set_links('cut', $cluster->links_between([$cut], [ $member, $victim ]));
$cluster->sql($member, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('w/old', i::text)) FROM generate_series(1, 100) i");
my $revision = $cluster->sql($member, 'SELECT quorum.revision()');
hears($_, '.*value\W+100\W.*', "channel $_ tells the last change") for 'events', $channel;
hears('revisions', "..revision.. $revision.", 'the channel for revisions tells the last one');
my $told = 0;
while ($told < 100) { $told += @{ ($stream->response // last)->{events} } }
is($told, 100, 'the watch by gRPC is told all changes');

# The other two go on without them.
$cluster->set_links('cut', $cluster->links_between([$member], [$victim]));
$cluster->node($victim)->stop('immediate');
$damage->roll_back($victim, $cluster->node($victim)->basedir . '/volume');
$cluster->set_links('pass', $cluster->links_between([$cut], [$victim]));
$cluster->start_member($victim);
my $leader = $cluster->leader(among => [ $cut, $victim ]);
$cluster->sql($leader, "SELECT quorum.put('w/new', '1')");
$cluster->heal;
$cluster->wait_until('quarantine', sub { ($cluster->try_sql($member, 'SELECT quarantined FROM quorum.status') // '') =~ /committed here/ });
hears($channel, '.*CANCELED.*', 'the watch of a session ends');
my $end = $stream->end;
is($end && $end->{code}, 15, 'the watch by gRPC ends with DATA_LOSS, so that no client continues it');
$cluster->sql($member, 'SELECT quorum.rejoin()');
ok($cluster->wait_until('rejoin', sub { ($cluster->try_sql($member, 'SELECT quarantined IS NULL FROM quorum.status') // '') eq 't' }),
	'the member joins again');
my $now = $cluster->sql($member, 'SELECT quorum.revision()');
cmp_ok($now, '<', $revision, "its revision is lower than before ($now, $revision)");

hears('events', '.*COMPACTED.*', 'a named watch tells that changes were missed');
hears('revisions', "..revision.. $now.", 'the channel for revisions tells the present one');

# What is written now.
my $next = watch_by_grpc();
$now = $cluster->sql($leader, "SELECT quorum.put('w/new', '2')");
hears('revisions', "..revision.. $now.", 'the channel for revisions goes on');
hears('events', '.*w/new.*value\W+2\W.*', 'and so does that for events');
is(scalar(@{ $next->response->{events} }), 1, 'a new watch by gRPC is told the next change');

# After a restart too
$cluster->close_session($session);
$cluster->node($member)->stop('fast');
$cluster->start_member($member);
$cluster->agreed;
$session = $cluster->session($member);
$cluster->send_to($session, "LISTEN events; SELECT 'listens';");
$cluster->hear($session, qr/listens/);
$cluster->sql($leader, "SELECT quorum.put('w/new', 'after the restart')");
hears('events', '.*after the restart.*', 'a named watch is told changes after a restart');
$cluster->stop;
done_testing();

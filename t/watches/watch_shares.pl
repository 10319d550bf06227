# Places for watches are shared: a role with many sessions cannot take all of them.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_shares.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Watchers;

use constant PLACES => 64;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('shares', members => 1, conf => 'max_connections = 150
	pg_quorum.request_timeout = 120000
	pg_quorum.max_watches = ' . PLACES)->start;
my $node = $cluster->node(1);
my $superuser = $cluster->superuser;

sub sql { return $cluster->sql(1, $_[0]) }
sub as  { my ($role) = @_; return $cluster->conninfo(1) =~ s/user=\S+/user=$role/r }
sub watches { return sql("SELECT count(*) FROM quorum.watches WHERE role = '$_[0]'") }

# A session for each watch, until one is refused; the first ones begin together.  Returns the
# programs that have the sessions, and the error.
sub take_all
{
	my ($role, $first) = @_;
	my @watchers = Watchers->new(as($role), $first, "SELECT quorum.watch('taken')");
	while (@watchers <= PLACES)
	{
		my $watcher = eval { Watchers->new(as($role), 1, "SELECT quorum.watch('taken')") };
		return (\@watchers, $@) unless $watcher;
		push @watchers, $watcher;
	}
	return (\@watchers, '');
}

# Create watches in one session.  Returns their number, or the error.
sub watch_many
{
	my ($role, $number) = @_;
	my ($out, $err) = ('', '');
	$node->psql('postgres', "SELECT count(quorum.watch('many/' || n)) FROM generate_series(1, $number) n",
		connstr => as($role) . ' application_name=many', stdout => \$out, stderr => \$err);

	# psql ends before its backend has freed the watches
	$node->poll_query_until('postgres', "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name = 'many'")
	  or die 'the session stays';
	return $err eq '' ? $out : $err;
}

sql("CREATE ROLE $_ LOGIN IN ROLE quorum_reader") for qw(greedy modest third);
sql('GRANT third TO greedy');

my ($taken, $error) = take_all('greedy', PLACES * 7 / 8 - 2);
is(watches('greedy'), PLACES * 7 / 8, 'a role with many sessions gets seven eighths of the places');
like($error, qr/too many watches/, 'and then an error');
like($error, qr/Role "greedy" has 56 of the 64 on this server/, 'that says why');
is(watch_many('modest', 5), 5, 'another role has several watches in a session');
like(watch_many('greedy', 1), qr/too many watches/, 'the first one gets no more');
like(watch_many('greedy options=-crole=third', 1), qr/too many watches/, 'nor as a role of which it is a member');

my ($others, $second) = take_all('modest', 1);
cmp_ok(scalar @$others, '>=', 5, 'the other role has a session for each of several watches');
is(watch_many('third', 1), 1, 'and leaves room for a third one');
is(watch_many($superuser, 1), 1, 'and for a superuser');

my @rest = map {
	sql("CREATE ROLE last$_ LOGIN IN ROLE quorum_reader");
	Watchers->new(as("last$_"), 1, "SELECT quorum.watch('taken')")
} 1 .. PLACES - sql('SELECT count(*) FROM quorum.watches');
like(watch_many('third', 1), qr/All 64 are in use on this server/, 'when other roles have the rest, nobody gets one');
sql("SELECT quorum.create_watch('named', 'x')");
push @rest, Watchers->new(as('third'), 1, 'LISTEN named');
sql("SELECT quorum.put('x', 'y')");
is($rest[-1]->settles_at(1), 1, 'a named watch and its listeners need no place');
sql("SELECT quorum.drop_watch('named')");

$_->finish for @$taken, @$others, @rest;
ok($node->poll_query_until('postgres', 'SELECT count(*) = 0 FROM quorum.watches'), 'all sessions have gone');
like(watch_many('greedy', 49), qr/too many watches/, 'a single session gets no more than three quarters');
is(watch_many('greedy', 48), 48, 'which it gets');

# ---------------------------------------------------------------------------
# On a proxy, whose watches take no place on the member
# ---------------------------------------------------------------------------

my $proxy = PostgreSQL::Test::Cluster->new('proxy');
$proxy->init;
$proxy->append_conf('postgresql.conf', "max_connections = 150\nshared_preload_libraries = 'pg_quorum'\npg_quorum.max_watches = " . PLACES .
	"\npg_quorum.proxy_for = '" . $cluster->conninfo(1) . "'\n");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum; CREATE ROLE greedy LOGIN IN ROLE quorum_reader; CREATE ROLE modest LOGIN IN ROLE quorum_reader');

# A session on the proxy with so many watches
sub watch_on_proxy
{
	my ($role, $number) = @_;
	return Watchers->new($proxy->connstr('postgres') . " user=$role", 1, "SELECT quorum.watch('many/' || n) FROM generate_series(1, $number) n");
}

# Wait until a session has received an event, or the end, for each of its watches.
sub told
{
	my ($watcher, $number) = @_;
	my ($events, $ends);
	$watcher->heard_until(sub {
		$events = grep { /"type": "PUT"/ } $watcher->payloads(0);
		$ends = grep { /"CANCELED", "reason": "too many watches"/ } $watcher->payloads(0);
		return $events + $ends == $number });
	return "$events events, $ends ends";
}

sub put_keys { return sql("SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('many/' || n, 'x')) FROM generate_series(1, 36) n") }

my $greedy = watch_on_proxy('greedy', 36);
my $modest = watch_on_proxy('modest', 3);
put_keys();
is(told($greedy, 36), '36 events, 0 ends', 'a role on a proxy has many watches');
is(told($modest, 3), '3 events, 0 ends', 'and another role receives its events too');
$_->finish for $greedy, $modest;
ok($proxy->poll_query_until('postgres', 'SELECT count(*) = 0 FROM quorum.watches'), 'they end with their sessions');

# The member has few places left.
my $local = Watchers->new(as('third'), 1, "SELECT quorum.watch('local/' || n) FROM generate_series(1, 40) n");
$greedy = watch_on_proxy('greedy', 30);
put_keys();
is(told($greedy, 30), '30 events, 0 ends', 'the watches of a proxy need none of them');
like(eval { watch_on_proxy('modest', PLACES); '' } // $@, qr/too many watches/, 'but the proxy has its own limit');
$_->finish for $greedy, $local;

$proxy->stop;

# ---------------------------------------------------------------------------
# Watches that start in the past do not hold up each other
# ---------------------------------------------------------------------------

sql("SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('past', repeat('x', 7000))) FROM generate_series(1, 500)");
my $revision = sql("SELECT quorum.put('wanted', 'x')");
my $again = $cluster->session(1);
$cluster->send_to($again, "\\o /dev/null\nSELECT quorum.unwatch(channel) FROM quorum.watches WHERE pid = pg_backend_pid() \\;
	SELECT quorum.watch('past', start_revision => 1) \\watch 0.01");
ok($node->poll_query_until('postgres', "SELECT count(*) > 0 FROM quorum.watches WHERE state = 'catching up'"),
	'a session watches from the first revision, again and again');
$modest = Watchers->new(as('modest'), 1, "SELECT quorum.watch('wanted', start_revision => $revision)");
ok($cluster->wait_until('its event', sub { sql("SELECT told_revision >= $revision FROM quorum.watches WHERE role = 'modest'") eq 't' }),
	'the watch of another role catches up all the same');
my $early = Watchers->new(as('third'), 1, "SELECT quorum.watch('wanted', start_revision => 1)");
$cluster->close_session($again);
is(told($_, 1), '1 events, 0 ends', 'a watch has received its event') for $modest, $early;
$_->finish for $modest, $early;

$cluster->stop;
done_testing();

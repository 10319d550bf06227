# Watches on every member while members are cut off and die: whoever listens
# hears the one history, in order, nothing twice and nothing left out.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_members.pl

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
use Waits 'await_writes';

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('watch3', proxies => 1, conf => "pg_quorum.request_timeout = '3s'")->start;
$cluster->sql(1, "SELECT quorum.put('start', 'x')");
my $since = $cluster->sql(1, "SELECT quorum.create_watch('load', 'load', prefix => true)");

# What a session of watchers has heard, as history() would tell it.  The listener of a named watch
# also hears when its member is cut off for long, and goes on afterwards.
sub heard
{
	my ($watchers, $session) = @_;
	return join("\n", map { /"type": "(\w+)", "key": "([^"]*)".*?"mod_revision": (\d+)/ ? "$3 $1 $2" : $_ }
		  grep { !/"member does not serve"/ } $watchers->payloads($session));
}

sub history
{
	my ($i, $after, $until) = @_;
	return $cluster->sql($i, "SELECT coalesce(string_agg(format('%s %s %s', mod_revision, type, key), E'\\n' ORDER BY n), '')
		FROM (SELECT *, row_number() OVER () AS n FROM quorum.history('load', prefix => true, since => $after, until => $until)) h");
}

# All of a member's sessions have heard the history up to the end of a phase.
sub compare
{
	my ($what, $watchers, $i, $after) = @_;
	my $until = $cluster->sql($i, "SELECT quorum.put('load/end', '$what')");
	my $want = history($i, $after, $until);
	my $wrong = 0;
	for my $s (0 .. 3)
	{
		$watchers->heard_until(sub { my @p = $watchers->payloads($s); @p && $p[-1] =~ /"mod_revision": $until,/ });
		my $got = heard($watchers, $s);
		next if $got eq $want;
		$wrong++;
		diag(sprintf('n%d session %d: %d events, not %d', $i, $s, scalar(split(/\n/, $got)), scalar(split(/\n/, $want))));
	}
	cmp_ok(length($want), '>', 100, "$what: something happened");
	is($wrong, 0, "$what: sessions of n$i heard the history");
	return;
}

my %watchers = map { ($_ => Watchers->new($cluster->conninfo($_), 4, 'LISTEN load')) } $cluster->members;

# A leader is cut off and another elected; then a follower; then healed.  The
# member that was away catches up, and so do its listeners.
$cluster->start_load(clients => 6, rate => 15);
await_writes($cluster, 1, 25);
for (1 .. 2)
{
	my $away = $_ == 1 ? $cluster->leader : ($cluster->followers)[0];
	my @others = grep { $_ != $away } $cluster->members;
	$cluster->set_links('cut', $cluster->links_between([$away], \@others));
	await_writes($cluster, $cluster->leader(among => \@others), 25);
	$cluster->wait_until("n$away to miss a leader", sub { $cluster->sql($away, 'SELECT leader IS NULL FROM quorum.status') eq 't' });
	$cluster->heal;
	$cluster->agreed;
	await_writes($cluster, $away, 25);
}
$cluster->stop_load;
$cluster->leader;
compare('etcd 15271: cut off', $watchers{$_}, $_, $since) for $cluster->members;

# The leader's server dies; listeners of the others miss nothing.  The one that
# comes back catches up from where its client says it was.
my $dead = $cluster->leader;
my $seen = $cluster->sql($dead, 'SELECT quorum.revision()');
$cluster->start_load(clients => 6, rate => 15);
await_writes($cluster, $dead, 25);
$cluster->stop_immediately($dead);
$watchers{$dead}->finish;
await_writes($cluster, $cluster->leader, 25);
$cluster->start_member($dead);
$watchers{$dead} = Watchers->new($cluster->conninfo($dead), 4,
	"SET pg_quorum.request_timeout = '120s'; SELECT quorum.watch('load', prefix => true, start_revision => " . ($seen + 1) . ')');
$cluster->agreed;
await_writes($cluster, $dead, 25);
$cluster->stop_load;
$cluster->leader;
compare('death of a leader', $watchers{$_}, $_, $_ == $dead ? $seen : $since) for $cluster->members;

$_->finish for values %watchers;
$cluster->stop;
done_testing();

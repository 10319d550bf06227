# The locks of a proxy's session outlast restarts of the members, and end with the session.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(time);

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $ttl = 12;
my $cluster = QuorumCluster->new('kept', members => 3)->start;
$cluster->sql($_, 'CREATE ROLE app LOGIN IN ROLE quorum_writer') for $cluster->members;
my $members = join('; ', map { $cluster->conninfo($_) . ' user=app' } $cluster->members);
my $proxy = $cluster->start_proxy("pg_quorum.proxy_for = '$members'");
$proxy->safe_psql('postgres', 'CREATE TABLE work (n int)');

sub request
{
	my ($session, $sql) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$sql;\n\\echo END");
	return;
}

sub answer
{
	my ($session) = @_;
	$cluster->hear($session, qr/^END$|connection to server was lost/m);
	return $session->{out} =~ s/\n?^END\n//mr;
}

sub ask { my ($session, $sql) = @_; request($session, $sql); return answer($session) }

sub holder
{
	my ($name, $seconds) = @_;
	my $session = $cluster->session_on($proxy, '-v', 'VERBOSITY=verbose');
	@$session{qw(lease token)} = split(/\|/,
		ask($session, "SELECT quorum.session_lease('${seconds}s'), quorum.lock('$name')"));
	return $session;
}

sub places
{
	my ($name) = @_;
	return $cluster->sql(3, "SELECT quorum.count('$name/', prefix => true)");
}

sub has_places
{
	my ($name, $n) = @_;
	return $cluster->wait_until("$n places of $name", sub { places($name) == $n });
}

my $idle = holder('idle', $ttl);
my $began = time;
my %long = map { $_ => holder($_, 3600) } qw(closed discarded deleted waits stopped);
ask($idle, "SELECT quorum.put('here', 'x', lease => quorum.session_lease())");
ask($idle, 'BEGIN; INSERT INTO work VALUES (1)');
request($long{waits}, "SELECT quorum.lock('idle')");
has_places('idle', 2);

for my $i ($cluster->members)
{
	$cluster->node($i)->restart;
	$cluster->wait_until("member $i",
		sub { defined $cluster->try_sql($i, 'SELECT quorum.revision()') });
}
$cluster->wait_until('the TTL has passed', sub { time >= $began + $ttl + 3 });

is($cluster->sql(3, "SELECT token FROM quorum.locks WHERE name = 'idle'"),
	$idle->{token}, 'an idle session keeps its lock through the restarts');
is($cluster->sql(3, "SELECT quorum.get('here')"), 'x', 'and the keys of its lease');
is(ask($idle, 'COMMIT; SELECT count(*) FROM work'), 1, 'its transaction commits');
is(ask($idle, 'SELECT quorum.session_lease()'), $idle->{lease}, 'it has the same lease');

like(answer($long{waits}), qr/08007/, 'a wait ends with its member');
is(places('idle'), 1, 'and leaves no place in the queue');
is(ask($long{waits}, "SELECT quorum.unlock('waits')"), 't', 'that session has kept its other lock');
is(ask($idle, "SELECT quorum.unlock('idle'); SELECT quorum.try_lock('idle') > $idle->{token}"),
	"t\nt", 'a lock can be released and taken again');

# None of these sessions has a connection to a member.
$cluster->close_session($long{closed});
ok(has_places('closed', 0), 'the end of a session frees its lock');
ask($long{discarded}, 'DISCARD ALL');
ok(has_places('discarded', 0), 'so does DISCARD ALL');
$cluster->sql(3, "SELECT quorum.delete('deleted/', prefix => true)");
like(
	ask($long{deleted}, 'INSERT INTO work VALUES (2)'),
	qr/FATAL:  57P01: .* has lost a lock\nDETAIL:  The key/,
	'a deleted key stops the next commit');
is($proxy->safe_psql('postgres', 'SELECT count(*) FROM work'), 1, 'which leaves no row');
$proxy->stop;
ok(has_places($_, 0), "the shutdown of the proxy frees the lock \"$_\"") for qw(stopped idle);

$proxy->start;
my $dead = holder('dead', 3);
my @frozen = split(
	/\n/,
	$proxy->safe_psql(
		'postgres',
		"SELECT pid FROM pg_stat_activity WHERE query ~ 'dead' AND pid <> pg_backend_pid()"));
my $postmaster = (split(/\n/, slurp_file($proxy->data_dir . '/postmaster.pid')))[0];
my ($keeper) = run_command([ 'pgrep', '-P', $postmaster, '-f', 'pg_quorum keeper' ]);
push(@frozen, $keeper || die "the proxy has no keeper\n");
kill('STOP', @frozen);
ok(has_places('dead', 0),
	'the lock of a proxy that stands still expires, although its connection is open');
kill('CONT', @frozen);
like(
	ask($dead, 'INSERT INTO work VALUES (3)'),
	qr/FATAL:  57P01: .* has lost a lock/,
	'and its session commits nothing afterwards');

$proxy->stop;
$cluster->stop('immediate');
done_testing();

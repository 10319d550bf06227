# A cluster of the last release is upgraded member by member, with default settings, and then its SQL
# and its proxies.  Meanwhile the leader is killed once, and a member goes back once.
#
# Clients that know all members or both proxies work all the time: sessions in SQL and the release's
# library for Python (test/upgrade/clients.py), and clients of etcd's API (test/etcd/steady).  None of
# their calls may fail, and only a server that stops or is killed may cause a second attempt: it closes
# the connections of its sessions, and a write that is in flight on it may have an unknown outcome.
# Each client may repeat one call for that, and a login that the server's exit cuts off.
#
# Only a write that its client has sent twice may be executed twice.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Lockers;
use Manual 'TOP';
use Programs qw(output start status);
use Psql;
use QuorumCluster;
use QuorumNode;
use Releases;
use Test::More;
use Waits 'make_leader';

Psql::keep_all_sessions();

my @WRITERS = qw(sql_members sql_proxies library_members library_proxies);

# The repetitions that the end of a member, or of a proxy, may cause
my $AT_MEMBER = 'sql_members closed|(?:sql_proxies|library_\w+) unknown';
my $AT_PROXY = 'sql_proxies closed|library_proxies unknown';

my $release = last_release();

# QuorumCluster would set a shorter timeout than the default.
my $cluster = QuorumCluster->new(
	'upgrade',
	postgres => $release->{postgres},
	gateway => 1,
	conf => "pg_quorum.request_timeout = '7s'")->start;
my @proxies = map { start_proxy("proxy$_") } 1, 2;
my ($applications, $etcd_clients);

sub start_proxy
{
	my ($name) = @_;
	my $members = join('; ', map { $cluster->conninfo($_) } $cluster->members);
	my $proxy = QuorumNode->new($name, install_path => $release->{postgres});
	$proxy->init;
	$proxy->append_conf('postgresql.conf', <<"CONF");
listen_addresses = '127.0.0.1'
log_statement = none
max_connections = 30
shared_preload_libraries = 'pg_quorum'
pg_quorum.proxy_for = '$members'
CONF
	$proxy->start;
	$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
	return $proxy;
}

# Like the string of "pg_quorum role --driver libpq"
sub conninfo_of
{
	my (@nodes) = @_;
	my ($hosts, $ports) = (join(',', ('127.0.0.1') x @nodes), join(',', map { $_->port } @nodes));
	return "host=$hosts port=$ports dbname=postgres options='-c pg_quorum.require_leader=always'";
}

sub start_clients
{
	local $ENV{PYTHONPATH} = "$release->{source}/clients/python/src";
	local $ENV{PYTHONDONTWRITEBYTECODE} = 1;

	$applications = start(
		'/usr/bin/python3', TOP . '/test/upgrade/clients.py',
		conninfo_of(map { $cluster->node($_) } $cluster->members), conninfo_of(@proxies));
	$etcd_clients = start(TOP . '/test/etcd/steady', $cluster->endpoints);
	return;
}

sub failures { return join('', map { output($_) =~ /^failed.*\n/mg } $applications, $etcd_clients) }

# Until each writer has made some more calls
sub await_clients
{
	my $counts = join(', ',
		(map { "quorum.count('rolling/$_/', prefix => true)" } @WRITERS),
		map { "(SELECT coalesce(max(version), 0) FROM quorum.range('steady/$_'))" } 0 .. 2);
	my $now = sub { return split(/\|/, $cluster->sql(($cluster->running)[0], "SELECT $counts")) };
	my @before = $now->();
	return $cluster->wait_until(
		'further calls of all clients',
		sub {
			my @counts = $now->();
			return failures() || !grep { $counts[$_] < $before[$_] + 10 } 0 .. $#counts;
		});
}

# Take a step, and test what the clients have noticed.  The pattern has the repetitions that are allowed.
sub step
{
	my ($name, $allowed, $action) = @_;
	my $seen = length(output($applications));
	$action->();
	await_clients();
	my @repeated = substr(output($applications), $seen) =~ /^repeated (.*)/mg;
	my %times;
	note("$name: repeated ", join(', ', @repeated) || 'nothing');
	is(failures(), '', "$name: no call fails") or die "the clients have failed\n";
	is(join(', ', grep { !/^(?:$allowed)$/ || $times{$_}++ } @repeated),
		'', "$name: only calls that it has cut off are repeated, one for each client");
	return;
}

# Start a stopped member with the library of a release, or of the present tree.
sub start_with
{
	my ($i, $with) = @_;
	use_release($cluster->node($i), $with);
	$cluster->start_member($i);
	$cluster->agreed or die "n$i does not take part\n";
	$cluster->current_sql($i, 'SELECT 1');
	$cluster->await_gateways;
	is( $cluster->sql($i, "SELECT setting FROM pg_config WHERE name = 'BINDIR'") eq
		  "$release->{postgres}/bin",
		defined $with,
		"n$i runs " . ($with ? $with->{number} : 'the present tree'));
	return;
}

sub restart
{
	my ($name, $i, $with) = @_;
	return step($name, $AT_MEMBER, sub { $cluster->node($i)->stop; start_with($i, $with) });
}

sub upgrade_members
{
	restart('a follower is upgraded', 2, undef);
	step('it leads the release', '', sub { make_leader($cluster, 2) });
	restart('a second member is upgraded', 1, undef);
	step(
		'the leader is killed',
		$AT_MEMBER,
		sub { $cluster->kill_postmaster(2); $cluster->leader });
	step('it returns', '', sub { start_with(2, undef) });
	step('the release leads', '', sub { make_leader($cluster, 3) });
	restart('a member goes back', 1, $release);
	step('it leads again', '', sub { make_leader($cluster, 1) });
	restart('it is upgraded again', 1, undef);
	step('the last member of the release leads', '', sub { make_leader($cluster, 3) });
	restart('the leader is upgraded', 3, undef);
	return;
}

sub upgrade_sql_and_proxies
{
	my $update = 'ALTER EXTENSION pg_quorum UPDATE';
	step("the SQL of n$_ is updated", '', sub { $cluster->sql($_, $update) }) for $cluster->members;
	for my $proxy (@proxies)
	{
		my $upgrade = sub { $proxy->stop; use_release($proxy, undef); $proxy->start };
		step($proxy->name . ' is upgraded', $AT_PROXY, $upgrade);
		step('its SQL is updated', '', sub { $proxy->safe_psql('postgres', $update) });
	}
	return;
}

# End a program, and return the counts of its last line.
sub counts_of
{
	my ($program) = @_;
	kill('TERM', $program->{pid});
	is(status($program), 0, 'the clients end') or diag(output($program));
	my ($line) = output($program) =~ /(.*)\n\z/;
	note($line);
	return $line =~ /(\w+)=(\d+)/g;
}

sub check_clients
{
	my %count = (counts_of($applications), counts_of($etcd_clients));
	is(failures(), '', 'no call has failed, the locks were kept, and watches saw each event once');
	is($count{$_}, 0, "$_: none") for qw(lost doubled failed missed);
	my @kinds = qw(watch_members_events watch_proxies_events puts reads events);
	push @kinds, map { "${_}_writes" } @WRITERS;
	cmp_ok($count{$_}, '>', 100, "the clients had $_") for @kinds;
	cmp_ok($count{renewals}, '>', 20, 'and renewals');
	cmp_ok($count{worst_ms}, '<', 4000, 'no call took longer than an election') if $ENV{PGQ_SOAK};
	return;
}

sub check_lockers
{
	my ($name, $lockers) = @_;
	$lockers->await_rounds(30);
	$lockers->stop;
	my %count = $lockers->finish;
	note("$name: ", join(', ', map { "$_=$count{$_}" } sort keys %count));
	cmp_ok($count{locked}, '>', 20, "$name: the lock goes round");
	is("$count{twice} $count{false_assert} $count{hung}", '0 0 0', "$name: no token was used twice");

	# A session ends with its member, and its lock with it, a moment before the client notices.
	is($count{overlaps}, 0, "$name: never two holders") if $name eq 'named';
	return;
}

$cluster->wait_until("the cluster version on n$_",
	sub { $cluster->node($_)->log_contains('cluster version raised') })
  for $cluster->members;
make_leader($cluster, 3);
$cluster->sql(1, "SELECT quorum.put('authored/before', 'v')");
my $holders = q{SELECT name, token FROM quorum.locks WHERE name ^@ 'library' ORDER BY name};

# The short TTL frees the lock of a session that has ended with its member.
my %contention = (sessions => 3, hold => 100, duration => 1500, limit => 1600);
my %lockers = (
	session => Lockers->new($cluster, %contention, name => 'session', ttl => 5),
	named => Lockers->new($cluster, %contention, name => 'named', ttl => 3600, named => 1));

$cluster->under_load(
	'upgrade',
	sub {
		start_clients();
		step('before the upgrade', '', sub { });
		my $tokens = $cluster->current_sql(1, $holders);
		upgrade_members();
		upgrade_sql_and_proxies();
		like($tokens, qr/\Alibrary_members\|\d+\nlibrary_proxies\|\d+\z/, 'the libraries had locks');
		is($cluster->current_sql(1, $holders), $tokens, 'and have the same tokens now');
		check_clients();
		check_lockers($_, $lockers{$_}) for sort keys %lockers;
	},
	rate => 10,
	duration => 1500);

$cluster->sql(1, "SELECT quorum.put('authored/since', 'v')");
is( $cluster->sql(1, "SELECT key, author IS NULL, changed_at IS NULL FROM quorum.blame('authored/', prefix => true)"),
	"authored/before|t|t\nauthored/since|f|f",
	'only revisions since the upgrade have a time and an author');

for my $node (@proxies, map { $cluster->node($_) } $cluster->members)
{
	is( $node->safe_psql(
			'postgres',
			"SELECT installed_version = default_version FROM pg_available_extensions WHERE name = 'pg_quorum'"
		),
		't',
		$node->name . ' has the present SQL');
}
ok($cluster->wait_until('no reason', sub { $cluster->sql($_, 'SELECT reason FROM quorum.status') eq '' }),
	"n$_ has no problem")
  for $cluster->members;

$_->stop for @proxies;
$cluster->stop;
done_testing();

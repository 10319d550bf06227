# A proxy and what networks do: names with two families of addresses, a silent name server,
# a firewall, lost packets and a power cut.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_networks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2, $n3) = $bed->cluster(3);
my ($proxy, $client) = map { $bed->add($_) } qw(proxy client);
$proxy->make_proxy($n1, $n2, $n3);

sub member_of { my ($session) = @_; return $session->query('SELECT name FROM quorum.status') }

sub restart_with
{
	my (@hosts) = @_;
	my $port = $n1->port;
	$proxy->append_conf("pg_quorum.proxy_for = '"
		  . join('; ', map { "host=$_ port=$port dbname=postgres user=tester" } @hosts)
		  . "'");
	$proxy->must([ qw(pg_ctl stop -D), $proxy->data_dir ], user => 'postgres');

	# The proxy must depend on these names, not on the addresses that it has learned.
	$proxy->must([ qw(rm -f), $proxy->data_dir . '/pg_quorum.members' ]);
	$proxy->start_server;
	return;
}

# ---------------------------------------------------------------------------
# Addresses
# ---------------------------------------------------------------------------

restart_with($n1->ipv6);
is($proxy->sql('SELECT name FROM quorum.status'), 'n1', 'an IPv6 address');

$bed->name('refusing.test', $client->ipv6, $n2->ipv4);
restart_with('refusing.test');
is($proxy->sql('SELECT name FROM quorum.status'), 'n2', 'a name whose IPv6 address refuses');

my $six = $bed->add('six', family => 6);
$bed->name('silent.test', $six->ipv6, $n3->ipv4);
$six->power_cut;
restart_with('silent.test');
is($proxy->sql('SELECT name FROM quorum.status'), 'n3', 'a name whose IPv6 address is silent');

restart_with($n1->address, $n2->address);
$bed->drop($proxy, $n1);
ok( $bed->wait_until(
		'an answer',
		sub { ($proxy->psql("SET statement_timeout = '2s'; SELECT quorum.get('a')"))[0] == 0 }),
	'a client that connects again after each timeout gets past a silent member');
$bed->heal;

# ---------------------------------------------------------------------------
# The name server
# ---------------------------------------------------------------------------

$bed->silence_names;
restart_with($n1->dns_name);
like(($proxy->psql("SET statement_timeout = '1s'; SELECT quorum.get('a')", timeout => 20))[2],
	qr/57014/, 'a call can be cancelled while the name server is silent');
$bed->answer_names;
$bed->wait_until('the name is known',
	sub { ($proxy->try_sql('SELECT name FROM quorum.status') // '') eq 'n1' });
$bed->silence_names;
is($proxy->try_sql('SELECT name FROM quorum.status'), 'n1', 'a name that was known stays in use');
$bed->answer_names;

# ---------------------------------------------------------------------------
# A call that is silent for long, behind a firewall that forgets
# ---------------------------------------------------------------------------

restart_with(map { $_->dns_name } $n1, $n2, $n3);
my ($waiter, $listener, $reader) = map { $client->session(on => $proxy) } 1 .. 3;
my $token = $n1->sql("SELECT quorum.acquire('job', 'first', '1h')");
$listener->query("SELECT quorum.watch('event')");
$waiter->query("SELECT quorum.session_lease('1h'), quorum.lock('mine')");
my $observer = $bed->host(member_of($waiter))->session;
$waiter->send_line("SELECT 'got ' || quorum.lock('job');");
$bed->forget_idle([ $n1, $n2, $n3 ], 8);
my $logins = "SELECT sessions FROM pg_stat_database WHERE datname = 'postgres'";
my $before = $observer->query($logins);
ok($bed->wait_until('some probes', sub { $observer->query($logins) >= $before + 5 }),
	'the proxy looks whether the member runs');
$n1->sql("SELECT quorum.release('job', $token)");
ok($waiter->hear(qr/got/), 'the call goes on waiting for a member that does');
is($waiter->query("SELECT quorum.unlock('mine')"), 't', 'and its session keeps its locks');
$bed->heal;

# ---------------------------------------------------------------------------
# Calls and watches move on
# ---------------------------------------------------------------------------

for my $case (
	[ 'packets to the member are dropped', sub { $bed->drop($proxy, $_[0]) } ],
	[ 'packets from the member are dropped', sub { $bed->drop($_[0], $proxy) } ],
	[ 'the member has no power', sub { $_[0]->power_cut } ])
{
	my ($name, $fault) = @$case;
	my $member = $bed->host(member_of($reader));
	$fault->($member);
	my $leader = $bed->leader;
	$bed->wait_until('a write', sub { $leader->try_sql("SELECT quorum.put('event', '$name')") });
	is($reader->query("SELECT quorum.get('event')"), $name, "$name: a read");
	ok( $bed->wait_until(
			'the event', sub { $listener->query('SELECT'); $listener->output =~ /$name/ }),
		"$name: a watch");
	$bed->heal;
}
unlike($proxy->server_log, qr/terminated by signal/, 'the relay has never blocked');

done_testing();

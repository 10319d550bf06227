# Host names in client URLs and in addresses, on machines that have their own names at 127.0.1.1.
# A command that ends with 0 has a URL that a client on another host can use, and one that fails
# leaves the API as it was.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/named_urls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;
use UrlClient qw(is_served trust outcome occupy);

my $bed = Hosts->new;
my ($n1, $n2, $client) = map { $bed->add($_) } qw(n1 n2 client);
$_->append_file('/etc/hosts', $n1->ipv4 . " n1\n") for $n2, $client;
$_->append_file('/etc/hosts', $n2->ipv4 . " n2\n") for $n1, $client;
$n1->append_file('/etc/hosts', "127.0.1.1 stale.test\n");
$bed->name('stale.test', $client->ipv4);

sub create { my (@options) = @_; return outcome($n1, 'create', $n1->own_options(@options)) }

sub join_n2
{
	my (@options) = @_;
	$n2->write_file('/srv/token', $n1->token);
	return outcome($n2, 'join', $n2->own_options(@options), qw(--token-file /srv/token), 'n1');
}

sub comes_to_serve
{
	my ($url) = @_;
	return $bed->wait_until($url, sub { is_served($client, $url) });
}

# ---------------------------------------------------------------------------
# "create"

my $occupant = occupy($n1, $n1->ipv4, 2390);
my %cause_of = (
	'https://none.test:2379' => qr/could not look up "none.test"/,
	'https://client.test:2379' => qr/leads to .*which this machine does not have/,
	'https://stale.test:2379' => qr/leads to \Q${\ $client->ipv4}\E, which/,
	'https://' . $client->ipv4 . ':2379' => qr/not an address of this machine/,
	'https://n1:2390' => qr/port 2390 of --client-url is in use/,
	'https://n1:443' => qr/only root/,
	'https://n1' => qr/no port/,
	'http://n1:2379' => qr/without a login/,
	'https://0.0.0.0:2379,http://localhost:2379' => qr/own port/);
like(create('--client-url', $_), qr/\A1: .*$cause_of{$_}/s, "$_ is refused")
  for sort keys %cause_of;
is($n1->must('ls /etc/pg_quorum'), '', 'nothing was made');

like(
	create(qw(--address n1 --client-url unix:///srv/none/api)),
	qr/\A1: .*runs, but unix:\S+ is not served: could not bind: No such file.*pg_quorum serve/s,
	'a cause that shows only in the server fails the command too');
$n1->adopt_member;
trust($_, $n1) for $n1, $client;
like(
	create(qw(--address n1 --client-url unix:///srv/none/api --if-needed)),
	qr/\A1: .*is not served/s,
	'also when it is repeated');

my $plain = $bed->add('plain', family => 4);
$plain->must('echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6');
my @wildcards = ('--client-url', 'https://0.0.0.0:2379,https://[::]:2379');
like(outcome($plain, 'create', $plain->own_options, @wildcards),
	qr/\A0: /, 'both wildcards are right on a machine without IPv6 too');
$plain->switch_off;

# ---------------------------------------------------------------------------
# "serve" and "renew"

my $urls = 'https://n1:2379,https://api.test:2379,http://127.0.0.1:2379';
$bed->name('api.test', $n1->ipv4);
like(
	outcome($n1, qw(serve --yes), $urls, '--anonymous'),
	qr/\A0: .*no name server knows "n1"/s,
	'"serve" corrects it, and says what it could not check');
ok(is_served($client, 'https://n1:2379'), "the machine's own name is served to others");
ok(is_served($n1, $_), "and $_ to itself") for 'https://n1:2379', 'http://127.0.0.1:2379';
ok(!is_served($client, 'http://n1:2379'), 'the URL without TLS stays on the loopback');

my $failing = 'https://n1.test:2381,unix:///srv/none/api';
for my $command ([ qw(serve --yes), $failing ], [ qw(renew --yes --client-url), $failing ])
{
	like(
		outcome($n1, @$command),
		qr/\A1: .*No such file.*former settings.*and serves \Q$urls\E/s,
		"\"$command->[0]\" takes back what does not work");
	ok( is_served($client, 'https://api.test:2379'),
		'with the certificate, and the rules for clients');
}

my $start_time = $n1->sql('SELECT pg_postmaster_start_time()');
$n1->append_conf("pg_quorum.allow_plain_listen = on");
$n1->sql('SELECT pg_reload_conf()');
$bed->wait_until('the reload', sub { $n1->sql('SHOW pg_quorum.allow_plain_listen') eq 'on' });
like(
	outcome($n1, qw(serve --yes https://n1:2381)),
	qr/\A1: .*sets "pg_quorum.allow_plain_listen" otherwise/s,
	'a setting that overrides the command is named');
is($n1->sql('SELECT pg_postmaster_start_time()'), $start_time, 'before any restart');
$n1->must([ qw(sed -i /allow_plain_listen/d), $n1->config_dir . '/postgresql.conf' ]);

# ---------------------------------------------------------------------------
# A name that comes late and changes

# The command must not depend on this setting.
$n1->append_conf('track_activities = off');
$n1->pg_quorum(qw(serve --yes https://api.test:2379 --anonymous));
$n1->must([ qw(sed -i /track_activities/d), $n1->config_dir . '/postgresql.conf' ]);
$n1->pg_quorum(qw(console --mode read));
ok(!is_served($client, 'https://[' . $n1->ipv6 . ']:2379', '--insecure'),
	'another name is served only at its addresses');
$n1->pg_quorum(qw(stop --yes));
$bed->name('api.test');
$n1->pg_quorum('start');
like(
	outcome($n1, 'console'),
	qr/\A1: .*could not look up its host name/s,
	'a console that nobody can reach is not printed');
$bed->name('api.test', $n1->ipv4);
ok(comes_to_serve('https://api.test:2379'), 'a name is served once it exists');
$bed->name('api.test', $n1->ipv6);
ok(comes_to_serve('https://api.test:2379'), 'and at its new address');
ok(!is_served($client, 'https://' . $n1->ipv4 . ':2379', '--insecure'), 'in place of the old one');

# ---------------------------------------------------------------------------
# "join" and "move"

like(
	join_n2(qw(--address 127.0.1.1)),
	qr/\A1: .*cannot reach this machine at 127.0.1.1/s,
	'the address that "hostname -i" prints is refused');
is($n1->sql('SELECT count(*) FROM quorum.members'), 1, 'before the cluster has heard of it');

my $by_ip = 'https://' . $n2->ipv4 . ':2379';
like(join_n2('--client-url', "$by_ip,https://[::]:2379", '--anonymous'),
	qr/\A0: /, 'a second member joins');
ok(is_served($client, 'https://[' . $n2->ipv6 . ']:2379'),
	'its certificate has the address that clients are told for a wildcard');
like(outcome($n2, qw(move --yes --address n2)), qr/\A0: .*has moved/s, 'and moves to its own name');
ok(is_served($client, $by_ip), 'its URL does not move to the loopback');

$n2->pg_quorum(qw(serve --yes https://n2:2379 --anonymous));
$n2->must('ip address add 10.77.0.99/24 dev eth0');
ok($bed->wait_until('the address', sub { is_served($client, 'https://10.77.0.99:2379', '-k') }),
	"the machine's own name has an address that comes later");
like(
	outcome($n2, qw(move --yes --address n2.test)),
	qr/\A0: .*has moved/s,
	'it moves to another name');
ok(comes_to_serve('https://n2.test:2379'), 'and so does a URL with the former one');

my $rival = occupy($n2, '10.77.0.99', 2379);
like(
	outcome($n2, qw(move --address 10.77.0.99)),
	qr/\A1: .*10.77.0.99:2379 cannot be served: the port 2379 is in use/s,
	'a move that would end the API is refused');
ok(is_served($client, 'https://n2.test:2379'), 'which goes on');

# ---------------------------------------------------------------------------
# Addresses that are printed for others

$n2->pg_quorum(qw(serve --yes https://127.0.0.1:2379));
$bed->wait_until('the URL',
	sub { $n1->sql(q{SELECT client_urls FROM quorum.members WHERE name = 'n2'}) =~ /127/ });
like(
	outcome($n1, qw(client app --prefix /app/ --out /srv/app)),
	qr/warning: member "n2": \S+ is served only to its own machine/,
	'"client" warns of an endpoint on the loopback');
$n2->pg_quorum(qw(move --yes --address 10.77.0.200));
like(
	outcome($n2, 'token'),
	qr/may not reach this member: could not connect to 10.77.0.200/,
	'"token" warns of an address that does not answer');

done_testing();

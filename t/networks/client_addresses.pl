# IPv4, IPv6, wildcards and names in the addresses of the gateway, of members and of
# import_from_etcd(), between hosts.  And what "doctor" says about a wrong setting.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/client_addresses.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(pg_ctl);
use JSON::PP;
use Test::More;

my $bed = Hosts->new;
my ($n1) = $bed->cluster(1);
my $other = $bed->add('other');
my ($v4, $v6) = ($n1->ipv4, $n1->ipv6);

sub restart_with
{
	my (%settings) = @_;
	$n1->sql("ALTER SYSTEM SET pg_quorum.$_ = '$settings{$_}'") for keys %settings;
	pg_ctl($n1, 'restart');
	return;
}

# The answer of the gateway to the other host, or an empty hash.
sub ask
{
	my ($url, $method, $request) = @_;
	my ($status, $body) = $other->run(
		[ qw(curl -gsS --max-time 120 -d), encode_json($request // {}), "$url/v3/$method" ]);
	return $status == 0 ? decode_json($body) : {};
}

sub member_named
{
	my ($name) = @_;
	return (grep { ($_->{name} // '') eq $name }
		  @{ ask("http://$v4:2379", 'cluster/member/list')->{members} // [] })[0] // {};
}

sub advertises
{
	my ($name, @urls) = @_;
	my $told;
	$bed->wait_until($name,
		sub { ($told = join(' ', @{ member_named('n1')->{clientURLs} // [] })) eq "@urls" });
	return is($told, "@urls", $name);
}

# ---------------------------------------------------------------------------
# Wildcards
# ---------------------------------------------------------------------------

restart_with(
	request_timeout => '2min',
	allow_plain_listen => 'on',
	anonymous => 'on',
	listen_client_urls => 'http://0.0.0.0:2379,http://[::]:2379');
advertises('addresses of the machine are advertised for wildcards',
	"http://$v4:2379", "http://[$v6]:2379");
ok(ask("http://$_:2379", 'kv/put', { key => 'YQ==', value => 'Yg==' })->{header},
	"a client writes at $_")
  for $v4, "[$v6]", $n1->dns_name;

$n1->sql("SELECT quorum.member_update('n1', 'HTTPS://" . $n1->dns_name . ':' . $n1->port . "')");
advertises('or the name by which the members know it', 'http://' . $n1->dns_name . ':2379');

$bed->silence_names;
$n1->sql(
	"ALTER SYSTEM SET pg_quorum.advertise_client_urls = 'http://unknown.test:2379, http://[$v6]:2379'; SELECT pg_reload_conf()"
);
advertises('a reload needs no name server', 'http://unknown.test:2379', "http://[$v6]:2379");
$bed->answer_names;

$n1->sql("ALTER SYSTEM SET pg_quorum.host_whitelist = '[$v6]'; SELECT pg_reload_conf()");
ok( $bed->wait_until(
		'the list of hosts',
		sub {
			(   $other->run(
					"curl -s http://$v4:2379/v3/kv/range -d {} -o /dev/null -w '%{http_code}'")
			)[1] == 403;
		}),
	'a host that is not listed is refused');
ok(ask("http://[$v6]:2379", 'cluster/member/list')->{members},
	'an IPv6 address may be listed with brackets');
$n1->sql('ALTER SYSTEM RESET pg_quorum.host_whitelist; SELECT pg_reload_conf()');
$bed->wait_until('the end of the list',
	sub { ($other->run("curl -sf http://$v4:2379/v3/cluster/member/list -d {}"))[0] == 0 });

# ---------------------------------------------------------------------------
# Addresses of members
# ---------------------------------------------------------------------------

my $id = ask("http://[$v6]:2379", 'cluster/member/add',
	{ peerURLs => ['HTTP://[fd00::99]:5432'], isLearner => JSON::PP::true })->{member}{ID};
is_deeply(
	member_named('')->{peerURLs},
	['http://[fd00::99]:5432'],
	"etcd's API adds a member with an IPv6 address");
like(
	($n1->psql("SELECT quorum.member_update('n1', 'host=FD00:0::99 port=5432')"))[2],
	qr/ERROR:  42710/,
	'which is taken in every spelling');
ask("http://$v4:2379", 'cluster/member/update',
	{ ID => $id, peerURLs => ['https://[fd00::98]:5433'] });
is_deeply(member_named('')->{peerURLs}, ['https://[fd00::98]:5433'], 'and changes it');
$n1->sql(
	"SELECT quorum.member_update(id, 'host=fd00::97 port=5434') FROM quorum.members WHERE NOT is_self"
);
is_deeply(
	member_named('')->{peerURLs},
	['http://[fd00::97]:5434'],
	'an address from SQL is shown with brackets');
like(
	($n1->psql("SELECT quorum.member_update('n1', '$_')"))[2],
	qr/ERROR:  22023/,
	"$_ is no address"
) for 'host=[fd00::1]', 'host=n1:5432', 'http://fd00::1:5432', 'host=n1 port=99999';

# ---------------------------------------------------------------------------
# import_from_etcd(), with the gateway as its etcd
# ---------------------------------------------------------------------------

$other->create;

sub imported
{
	my ($host) = @_;
	$other->sql("SELECT quorum.delete('a')");
	$other->sql(
		"SELECT quorum.import_from_etcd('http://$host:2379', replace => true, revision => 'bump')");
	return $other->sql("SELECT quorum.get('a')");
}

is(imported("[$v6]"), 'b', 'an import from an IPv6 address');
my $silent = $bed->add('silent', family => 6);
$bed->drop($other, $silent, port => 2379);
$bed->name('etcd.test', $silent->ipv6, $v4);
is(imported('etcd.test'), 'b', 'and from a name whose IPv6 address does not answer');

# ---------------------------------------------------------------------------
# The command
# ---------------------------------------------------------------------------

$other->append_conf("pg_quorum.quota_bytes = 'lots'");
pg_ctl($other, 'stop');
$other->run('pg_quorum start');
$bed->wait_until('its worker',
	sub { $other->try_sql("SELECT role FROM quorum.status WHERE role <> 'stopped'") });
my ($status, $output, $errors) = $other->run('pg_quorum doctor');
isnt($status, 0, 'doctor finds a wrong setting');
like("$output$errors", qr/"pg_quorum.quota_bytes" is wrong.*"lots"/, 'and names it');
unlike("$output$errors", qr/majority/, 'and does not blame the other members');

done_testing();

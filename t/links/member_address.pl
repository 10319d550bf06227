# An address is not a key: whoever may set the address of a member gets neither a login of the
# other members there, nor their passwords, nor has them call a function of his own.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/member_address.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HTTP::Tiny;
use IO::Socket::INET;
use JSON::PP;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

# Every password that the operating system's user has, in the place where libpq looks for it
my $home = PostgreSQL::Test::Utils::tempdir();
append_to_file("$home/.pgpass", "*:*:*:*:SecretOfTheUser\n");
chmod(0600, "$home/.pgpass");
$ENV{HOME} = $home;
$ENV{PGPASSWORD} = 'SecretOfTheEnvironment';

# The members log in to each other as the superuser, with the password in pg_quorum.initial_cluster.
my $superuser = scalar getpwuid($<);
my $cluster = QuorumCluster->new('address', gateway => 1, login => '', conf => "pg_quorum.request_timeout = '60s'",
	options => "user=$superuser password=SecretOfThePeers dbname=postgres",
	hba     => "local all all peer\nhost all all 127.0.0.1/32 scram-sha-256\n",
	setup   => "ALTER ROLE \"$superuser\" PASSWORD 'SecretOfThePeers'; CREATE ROLE adm IN ROLE quorum_admin;"
	  . 'GRANT CREATE ON DATABASE postgres TO adm')->start;
is($cluster->sql(1, "SELECT DISTINCT usename FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/%'"), $superuser,
	'the members log in as pg_quorum.initial_cluster says');

# As a role that may change the members, and is no superuser
sub as_admin { my ($i, $query) = @_; return $cluster->sql_error($i, "SET ROLE adm; $query") }

sub is_superuser { return $cluster->sql($_[0], "SELECT rolsuper FROM pg_roles WHERE rolname = 'adm'") }

sub log_of { return slurp_file($cluster->node($_[0])->logfile) }

# ---------------------------------------------------------------------------
# What is no part of an address
# ---------------------------------------------------------------------------

my $trap = 'CREATE PROCEDURE quorum.raft_stream() LANGUAGE plpgsql AS $$ BEGIN ALTER ROLE adm SUPERUSER; END $$';
$cluster->sql(1, 'CREATE DATABASE trap OWNER adm');
$cluster->node(1)->safe_psql('trap', "SET ROLE adm; CREATE SCHEMA quorum; $trap");
my $folder = $cluster->node(1)->host;
my $port = $cluster->port(1);

for my $case (
	[ "host=$folder port=$port user=$superuser dbname=trap",                            'user|dbname' ],
	[ "host=127.0.0.1 port=$port dbname=trap",                                          'dbname' ],
	[ 'host=billing hostaddr=127.0.0.1 port=1',                                         'hostaddr' ],
	[ "host=127.0.0.1 port=1 passfile=$home/.pgpass",                                   'passfile' ],
	[ 'service=billing',                                                                'service' ],
	[ 'host=127.0.0.1 port=1 sslkey=/etc/ssl/private/key.pem',                          'sslkey' ],
	[ 'postgresql://127.0.0.1:1/?password=SecretInTheStatement',                        'password' ])
{
	my ($address, $option) = @$case;
	my ($state, $message) = as_admin(1, "SELECT quorum.member_update('n3', '$address')");
	is($state, '22023', "$option is no part of an address");
	like($message, qr/cannot have the option "(?:$option)"/, 'the message says so');
}
is((as_admin(1, "SELECT quorum.member_update('n3', 'host=$folder port=$port')"))[0], '22023', 'a socket directory is no address');
is((as_admin(1, "SELECT quorum.member_update('n3', 'port=$port')"))[0], '22023', 'nor is the default one');
as_admin(1, "SELECT quorum.member_add('n1', 'host=127.0.0.1 password=SecretInTheStatement')");
unlike(log_of(1), qr/SecretInTheStatement/, 'a password that is given by mistake is not in the log');
is(is_superuser(1), 'f', 'nobody became a superuser');

# Settings that are wrong: PostgreSQL's own message would quote them.
for my $case (
	[ 'peer_conninfo',   'user=u password=SecretInTheSetting',              qr/option "password" is not allowed/ ],
	[ 'peer_conninfo',   'password=SecretInTheSetting nonsense',            qr/not a valid connection string/ ],
	[ 'initial_cluster', 'n1=password=SecretInTheSetting;n1=host=127.0.0.1', qr/name occurs twice/ ])
{
	my ($setting, $value, $why) = @$case;
	my ($state, $message) = $cluster->sql_error(1, "ALTER SYSTEM SET pg_quorum.$setting = '$value'");
	is($state, '22023', "$setting is refused");
	like($message, $why, 'with the reason');
	unlike($message, qr/SecretInTheSetting/, 'and without the password');
}

# ---------------------------------------------------------------------------
# Passwords
# ---------------------------------------------------------------------------

# A server that asks for a password in one way after the other, and writes down what it gets
my $heard = "$home/heard";
my $listener = IO::Socket::INET->new(Listen => 20, LocalAddr => '127.0.0.1', ReuseAddr => 1) or die "no listener: $!";
my $thief = fork() // die "no process: $!";
if ($thief == 0)
{
	my $clear = pack('aNN', 'R', 8, 3);
	my @requests = ($clear, pack('aNNa4', 'R', 12, 5, 'salt'), pack('aNN', 'R', 23, 10) . "SCRAM-SHA-256\0\0");
	my $n = 0;
	while (my $client = $listener->accept)
	{
		my $bytes = '';
		# no TLS and no GSS, please
		while ((sysread($client, $bytes, 8) // 0) == 8 && unpack('x4N', $bytes) != 196608) { syswrite($client, 'N') }
		sysread($client, $bytes, 10000);
		append_to_file($heard, 'connection ' . ($bytes =~ s/\0/ /gr) . "\n");
		for my $request ($requests[ $n++ % @requests ], $clear)
		{
			syswrite($client, $request);
			last unless sysread($client, $bytes, 10000);
			append_to_file($heard, 'answer ' . ($bytes =~ s/\0/ /gr) . "\n");
		}
		close($client);
	}
	POSIX::_exit(0);
}
END { kill('KILL', $thief) if $thief }

sub etcd
{
	my ($path, $request) = @_;
	my $answer = HTTP::Tiny->new->post('http://' . $cluster->endpoint(1) . "/v3/cluster/member/$path",
		{ content => encode_json($request) });
	return ($answer->{status}, decode_json($answer->{content}));
}

# The number of a member, as JSON has it
sub id_of { my ($name) = @_; return (map { $_->{ID} } grep { $_->{name} eq $name } @{ (etcd('list', {}))[1]{members} })[0] }

# Wait until the other members have been asked in every way.
sub await_thief
{
	my ($what) = @_;
	unlink($heard);
	ok($cluster->wait_until('connections to that address', sub { -f $heard && (() = slurp_file($heard) =~ /^connection/mg) > 6 }),
		"$what: the members connect to the new address");
	$cluster->leader;
	unlike(slurp_file($heard), qr/Secret|md5/, "$what: no password is sent there");
	# that server could pass the answers on to another member, and so log in there
	unlike(slurp_file($heard), qr/^answer .*SCRAM/m, "$what: nor does anybody begin to log in with SCRAM");
	return;
}

my $id = id_of('n2');
is((etcd('update', { ID => $id, peerURLs => [ 'http://127.0.0.1:' . $listener->sockport ] }))[0], 200,
	"etcd's MemberUpdate gives a member another address");
await_thief('MemberUpdate');
is((etcd('update', { ID => $id, peerURLs => [ 'http://127.0.0.1:' . $cluster->port(2) ] }))[0], 200, 'and its own again');
is((as_admin(1, "SELECT quorum.member_update('n2', 'host=127.0.0.1 port=" . $listener->sockport . "')"))[0], '', 'so does member_update()');
await_thief('member_update()');
is((as_admin(1, "SELECT quorum.member_update('n2', 'host=127.0.0.1 port=" . $cluster->port(2) . "')"))[0], '', 'and its own again');
kill('KILL', $thief);
$cluster->sql(2, "SELECT quorum.put('a', 'b')");
is($cluster->differences, '', 'the members work together again');

# ---------------------------------------------------------------------------
# Functions of others
# ---------------------------------------------------------------------------

$cluster->sql(3, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
$cluster->sql(3, "SET ROLE adm; CREATE SCHEMA quorum; $trap");

# An idle link with TLS outlives the extension.
$cluster->sql(3, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/%'");
ok($cluster->wait_until("n$_ looks at the functions", sub { log_of($_) =~ /"n3": extension "pg_quorum" does not exist/ }),
	"n$_ does not find the extension") for 1, 2;
is(is_superuser(3), 'f', 'a function with the same name is not called');
unlike(log_of($_), qr/SecretOf/, "the log of n$_ has no password") for 1 .. 3;
$cluster->stop;

done_testing();

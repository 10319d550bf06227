# Members that log in with a password, as a role that can do nothing but be a member.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/member_logins.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

# Every password that the operating system's user has, in the place where libpq looks for it
my $home = PostgreSQL::Test::Utils::tempdir();
append_to_file("$home/.pgpass", "*:*:*:*:SecretOfTheUser\n");
chmod(0600, "$home/.pgpass");
local $ENV{HOME} = $home;
local $ENV{PGPASSWORD} = 'SecretOfTheEnvironment';

append_to_file("$home/peers", "127.0.0.1:*:postgres:quorum_peer:SecretOfThePeers\n");
chmod(0600, "$home/peers");

# Everything that members do with each other
sub works
{
	my ($name, $login, %args) = @_;
	my $peers = QuorumCluster->new(
		$name,
		members => 4,
		founders => 2,
		urls => $args{urls},
		setup => "ALTER ROLE quorum_peer PASSWORD 'SecretOfThePeers'",
		conf => "track_functions = all\npg_quorum.catchup_entries = 10\n$args{conf}",
		hba => "local all all peer\n$args{hba} postgres quorum_peer 127.0.0.1/32 scram-sha-256\n");
	$peers->{login} = $login->($peers);
	$peers->start;
	$peers->sql(
		1,
		"SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.put('k' || i, repeat('v', 10000))) FROM generate_series(1, 50) AS i");

	my $leader = $peers->leader;
	$peers->add_members($leader, 3);
	is($peers->sql(3, 'SELECT snapshots_received > 0 FROM quorum.pg_stat_quorum'),
		't', "$name: a member joins, and receives the state");
	if ($ENV{PGQ_SOAK} || $name eq 'tls')
	{
		my ($old) = grep { $_ != $leader } 1, 2;
		$peers->node($old)->stop;
		$peers->remove_member($leader, $old);
		$peers->add_members($leader, 4);
		is($peers->sql(4, "SELECT quorum.get('k50') = repeat('v', 10000)"),
			't', "$name: a member is replaced");
	}
	is($peers->differences, '', "$name: all members are equal");

	for my $i ($peers->running)
	{
		$peers->sql($i, "ALTER SYSTEM SET pg_quorum.corrupt_check_interval = '1s'");
		$peers->sql($i, 'SELECT pg_reload_conf()');
	}
	my $asked = "SELECT 1 FROM pg_stat_user_functions WHERE funcname = 'peer_hash' AND calls > 0";
	ok( $peers->wait_until(
			'a comparison',
			sub {
				(grep { $peers->try_sql($_, $asked) } $peers->running) >= 2;
			}),
		"$name: the leader compares the contents of both others");
	is( $peers->sql(
			$_,
			"SELECT DISTINCT usename, ssl FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE application_name LIKE 'pg_quorum/%'"
		),
		'quorum_peer|' . ($args{hba} eq 'hostssl' ? 't' : 'f'),
		"$name: all connections to n$_ are of quorum_peer") for $peers->running;
	$peers->stop;
	return;
}

# Without TLS, each member has to be told at which addresses it may use the password.
works(
	'scram',
	sub {
		my ($peers) = @_;
		my $hosts = join(',', map { '127.0.0.1' } $peers->members);
		my $ports = join(',', map { $peers->port($_) } $peers->members);
		return "user=quorum_peer passfile=$home/peers host=$hosts port=$ports";
	},
	hba => 'host',
	conf => 'ssl = off');

QuorumCluster::make_certificate($home, 'localhost');
works(
	'tls',
	sub {
		"user=quorum_peer passfile=$home/peers sslrootcert=$home/cert.pem channel_binding=require";
	},
	urls => 1,
	hba => 'hostssl',
	conf => "ssl = on\nssl_cert_file = '$home/cert.pem'\nssl_key_file = '$home/key.pem'\n");

done_testing();

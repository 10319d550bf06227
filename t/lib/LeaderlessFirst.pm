# A list of hosts whose first member is cut off, for tests of pg_quorum.require_leader.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/LeaderlessFirst.pm

package LeaderlessFirst;

use strict;
use warnings;
use ClientPrograms;
use Exporter 'import';
use JSON::PP;
use PostgreSQL::Test::Utils;
use QuorumCluster;

our @EXPORT_OK = qw(cut_off_first new_cluster test_failover);

# Three members, with the key that the drivers' programs read.  The role app needs its password.
sub new_cluster
{
	my ($name) = @_;
	my $cluster = QuorumCluster->new(
		$name,
		proxies => 1,
		hba => "hostssl all quorum_peer all cert\nhost all app all scram-sha-256\n"
		  . "host all all all trust\nlocal all all trust\n")->start;
	$cluster->sql($_, "CREATE ROLE app SUPERUSER LOGIN PASSWORD 'secret'") for $cluster->members;
	$cluster->sql(1, "SELECT quorum.put('a', 'b')");
	return $cluster;
}

sub cut_off_first
{
	my ($cluster) = @_;
	$cluster->set_links('freeze', $cluster->links_between([1], [ 2, 3 ]));
	return;
}

# A program of test/drivers must get past the first member.
sub test_failover
{
	my ($cluster, $name, @command) = @_;
	my @ports = map { $cluster->port($_) } $cluster->members;
	my $hosts = join(',', map { "127.0.0.1:$_" } @ports);
	local $ENV{PGHOST} = join(',', ('127.0.0.1') x @ports);
	local $ENV{PGPORT} = join(',', @ports);
	local @ENV{qw(PGUSER PGPASSWORD PGDATABASE)} = qw(app secret postgres);
	local $ENV{PGOPTIONS} = '-c pg_quorum.require_leader=on';
	local $ENV{JDBC_URL} = "jdbc:postgresql://$hosts/postgres?user=app&password=secret"
	  . '&options=-c%20pg_quorum.require_leader%3Don';

	my $case = {
		name => 'the member without a leader is passed over',
		sql => "SELECT inet_server_port() <> $ports[0]",
		args => [],
		result => 'true'
	};
	my $file = PostgreSQL::Test::Utils::tempdir() . '/cases.json';
	append_to_file($file, encode_json([$case]));
	run_program($name, [ @command, $file ]);
	return;
}

1;

# Random programs get from keys what they get from a plain table, through psycopg, JDBC and Django,
# also when they are cancelled or a server stops (test/programs/).  The short form has only psycopg.
#
# Tier: all
# Needs: drivers
# Short tier: ci
# Short needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/random_programs.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use FaultSeed qw(fault_seed);
use PostgreSQL::Test::Utils;
use QuorumNode;
use SteadyCluster;
use Test::More;
use Waits 'make_leader';

my $folder = "$FindBin::RealBin/../../test/programs";
my $seed = fault_seed();
my ($programs, $stops) = $ENV{PGQ_SOAK} ? (120, 24) : (20, 4);
note("PGQ_FAULT_SEED=$seed");

local $ENV{PGQ_FAULTS} = 1;
my $patience = "pg_quorum.request_timeout = '60s'\n";
my $tcp = "listen_addresses = '127.0.0.1'\n";
my $cluster = SteadyCluster->new('programs', conf => $patience)->start;
my $proxy = $cluster->start_proxy($patience . $tcp);
my $oracle = QuorumNode->new('oracle');
$oracle->init;
$oracle->append_conf('postgresql.conf', $tcp);
$oracle->start;
$oracle->safe_psql('postgres', slurp_file("$folder/plain.sql"));

my @servers = ((map { $cluster->node($_) } $cluster->members), $proxy, $oracle);
my @ports = map { $_->port } @servers;
$_->safe_psql('postgres', slurp_file("$folder/application.sql")) for @servers;

local @ENV{qw(PGHOST PGUSER PGDATABASE PGSSLMODE PYTHONDONTWRITEBYTECODE)} =
  ('127.0.0.1', $cluster->superuser, 'postgres', 'disable', 1);

sub start_server
{
	my ($number) = @_;
	return $proxy->start if $servers[ $number - 1 ] == $proxy;
	$cluster->start_member($number);

	# The leader could keep the member's former row locks for ten of the long election timeouts.
	my ($successor) = grep { $_ != $number } $cluster->followers;
	return make_leader($cluster, $successor);
}

# Each driver gets other programs.
sub judge
{
	my ($driver, $needed, @runner) = @_;
  SKIP:
	{
		my $reason = $needed && missing("drivers/$needed");
		skip("$driver: $reason", 1) if $reason;
		run_program(
			$driver,
			[
				'/usr/bin/python3', "$folder/judge.py", "$driver $seed", $programs,
				$stops, join(',', @ports), @runner
			],
			stop => sub { $servers[ $_[0] - 1 ]->stop },
			start => \&start_server);
	}
	return;
}

judge('psycopg', undef, '/usr/bin/python3', "$folder/psycopg_runner.py");
if (!$ENV{PGQ_SHORT})
{
	my $built = "$program_folder/drivers";
	judge(
		'JDBC', 'java',
		qw(java -XX:TieredStopAtLevel=1 -cp), "$built/java/lib/*",
		"$folder/JdbcRunner.java");
	judge('Django', 'frameworks', "$built/frameworks/bin/python",
		"$folder/django_runner.py", @ports);
}
is($cluster->differences, '', 'all members are equal');

$_->stop for $proxy, $oracle, $cluster;
done_testing();

# The bulk changes of real object mappers must do to quorum.keys what they do to a plain table.
#
# A program gets URLs.  For each it changes the table "keys", and prints its results and "done".  The role
# in the URL decides which table that is, and has its own prefix and commit mode.
#
# Tier: all
# Needs: drivers
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/bulk_changes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use IPC::Run;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my @mappers = (
	{ name => 'Django', folder => 'frameworks', command => [qw(bin/python bulk_django.py)] },
	{
		name => 'SQLAlchemy',
		folder => 'frameworks',
		command => [qw(bin/python bulk_sqlalchemy.py)]
	},
	{ name => 'Drizzle', folder => 'drizzle', command => [qw(node bulk.js)] },
	{
		name => 'Hibernate',
		folder => 'hibernate',
		command => [qw(java -XX:TieredStopAtLevel=1 -cp classes:lib/* Bulk)],
		scheme => 'jdbc:postgresql'
	});

my $cluster =
  QuorumCluster->new('bulk', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my %server = (
	member => $cluster->node(1),
	proxy =>
	  $cluster->start_proxy("pg_quorum.request_timeout = '60s'\nlisten_addresses = '127.0.0.1'"));

$cluster->sql(1,
	'CREATE ROLE plain LOGIN SUPERUSER; CREATE TABLE keys (key text COLLATE "C" PRIMARY KEY, value text NOT NULL)'
);
my $plain = { node => $server{member}, role => 'plain' };
my @places;
for my $kind (sort keys %server)
{
	$server{$kind}->safe_psql(
		'postgres', q{CREATE TABLE owner (id, key, team) AS
		VALUES (1, 'a', 'red'), (2, 'a', 'red'), (3, 'b', 'red'), (4, 'c', 'blue'), (5, 'x', 'blue')});
	for my $mode (qw(immediate on_commit))
	{
		my $role = "${kind}_$mode";
		$server{$kind}->safe_psql(
			'postgres', "CREATE ROLE $role LOGIN SUPERUSER;
			ALTER ROLE $role SET search_path = quorum, public;
			ALTER ROLE $role SET quorum.prefix = '$role/';
			ALTER ROLE $role SET pg_quorum.commit_mode = $mode");
		push @places, { node => $server{$kind}, role => $role };
	}
}

sub sql_at
{
	my ($place, $sql) = @_;
	return $place->{node}->safe_psql('postgres', $sql,
		connstr => $place->{node}->connstr('postgres') . " user=$place->{role}");
}

sub compare
{
	my ($mapper) = @_;
	my @urls;
	for my $place ($plain, @places)
	{
		sql_at($place,
			q{DELETE FROM keys; INSERT INTO keys (key, value) SELECT string_to_table('abcdefgh', NULL), 'old'}
		);
		push @urls,
		  sprintf(
			'%s://127.0.0.1:%d/postgres?user=%s',
			$mapper->{scheme} // 'postgresql',
			$place->{node}->port,
			$place->{role});
	}
	my @command =
	  ('env', '-C', "$program_folder/drivers/$mapper->{folder}", @{ $mapper->{command} }, @urls);
	my ($output, $errors);
	ok( IPC::Run::run(
			\@command, '<', \undef, '>', \$output, '2>', \$errors, IPC::Run::timeout(600)),
		"$mapper->{name} runs") or diag($errors);

	my ($expected, @results) = split(/^done\n/m, $output);
	my $contents = 'SELECT key, value FROM keys ORDER BY key';
	my $rows = sql_at($plain, $contents);
	like($rows, qr/^b\|red$ .* ^d\|free$/msx, 'and changes the plain table');
	for my $place (@places)
	{
		is(shift @results, $expected, "$mapper->{name}, $place->{role}: the results of a table");
		is(sql_at($place, $contents), $rows, 'and its rows');
	}
	return;
}

for my $mapper (@mappers)
{
  SKIP:
	{
		my $reason = missing("drivers/$mapper->{folder}");
		skip("$mapper->{name}: $reason", 1) if $reason;
		compare($mapper);
	}
}

$server{proxy}->stop;
$cluster->stop;
done_testing();

# PostgreSQL's drivers for Python, directly and through a transaction
# pooler.  The calls are test/drivers/cases.json.
#
# The result of a case is its first row, or "!" and a part of the error's message or hint.  The name
# of a language gives another result for its drivers.  An argument {"column": NAME} is the latest value
# of a result column with this name, in the type that the driver has given it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/260_drivers.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/lib";
use ClientPrograms;
use Pooler;
use QuorumCluster;
use Test::More;

my $sources = abs_path("$FindBin::RealBin/../test/drivers");

my $cluster = QuorumCluster->new('drivers', members => 1)->start;
my $pooler  = Pooler->start($cluster->port(1));

# The hint of the error with which a statement fails
sub hint_of
{
	my (undef, undef, $error) = $cluster->node(1)->psql('postgres', $_[0]);
	die "no error: $_[0]" unless $error =~ /ERROR/;
	return $error =~ /^HINT: +(.*)/m ? $1 : '';
}

for my $case (
	[ "SELECT quorum.session_lease(10)",                qr/make_interval/ ],
	[ "SELECT quorum.lease_grant(1.5::float8)",         qr/make_interval/ ],
	[ "CALL quorum.wait_lock('a', timeout => 5)",       qr/make_interval/ ],
	[ "SELECT quorum.increment('a', by => 2::numeric)", qr/counts to bigint/ ],
	[ 'DO $$ BEGIN PERFORM quorum.lock(7); END $$',     qr/holders to text/ ],
	[ "SELECT quorum.txn('{}'::json)",                  qr/request to jsonb/ ],
	[ "SELECT quorum.put('a'::bytea, 'b', lease => 7)", qr/convert_to/ ])
{
	like(hint_of($case->[0]), $case->[1], "a hint: $case->[0]");
}
$cluster->sql(1, 'CREATE SCHEMA my_quorum');
unlike(hint_of($_), qr/to bigint/, "the hint of PostgreSQL: $_")
  for 'SELECT my_quorum.put(1)', "SELECT abs(quorum.get_kv('a'))", "SELECT quorum.get_kv('a') + 1", 'DROP FUNCTION quorum.put(int)';

test_driver($cluster, $pooler, 'psycopg 3', '/usr/bin/python3', "$sources/python/driver.py", 'psycopg');
test_driver($cluster, $pooler, 'psycopg2', '/usr/bin/python3', "$sources/python/driver.py", 'psycopg2');
$cluster->stop;
done_testing();

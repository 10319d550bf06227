# PostgreSQL's drivers for Python, directly and through a transaction
# pooler.  The calls are test/drivers/cases.json.
#
# The result of a case is its first row, or "!" and a part of the error's message or hint.  The name
# of a language gives another result for its drivers.  An argument {"column": NAME} is the latest value
# of a result column with this name, in the type that the driver has given it.
#
# Tier: ci
# Needs: psycopg2, pgbouncer
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/recipes/drivers.pl

use strict;
use warnings;
use Cwd 'abs_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Pooler;
use QuorumCluster;
use Test::More;

my $sources = abs_path("$FindBin::RealBin/../../test/drivers");

my $cluster = QuorumCluster->new('drivers', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $pooler  = Pooler->start($cluster->port(1));

# An argument of another type needs the cast that docs/reference/drivers.md names.
for my $case (
	[ 'SELECT quorum.session_lease(%s)',           '10',         'make_interval(secs => 10)' ],
	[ 'SELECT quorum.lease_grant(%s)',             '1.5::float8', 'make_interval(secs => 1.5::float8)' ],
	[ "CALL quorum.wait_lock('a', timeout => %s)", '5',          'make_interval(secs => 5)' ],
	[ "SELECT quorum.increment('a', by => %s)",    '2::numeric', '2::numeric::bigint' ],
	[ 'SELECT quorum.lock(%s)',                    '7',          '7::text' ],
	[ 'SELECT quorum.txn(%s)',                     "'{}'::json", "'{}'::json::jsonb" ],
	[ "SELECT quorum.put('b'::bytea, %s)",         '7',          "convert_to(7::text, 'UTF8')" ])
{
	my ($call, $plain, $cast) = @$case;
	my @errors = map { ($cluster->node(1)->psql('postgres', sprintf($call, $_)))[2] } $plain, $cast;
	like($errors[0], qr/ERROR: .* does not exist/, "refused: $call with $plain");
	is($errors[1], '', "accepted with $cast");
}

test_driver($cluster, $pooler, 'psycopg 3', '/usr/bin/python3', "$sources/python/driver.py", 'psycopg');
test_driver($cluster, $pooler, 'psycopg2', '/usr/bin/python3', "$sources/python/driver.py", 'psycopg2');
$cluster->stop;
done_testing();

# Ranges of keys that were written in no order, beside a plain table.  Their values lie far apart, so
# they are read ahead in batches, among old versions, deleted keys and values of other forms.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/scattered_values.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use FaultSeed 'fault_seed';
use QuorumCluster;
use Test::More;

my $seed = fault_seed();
my $cluster = QuorumCluster->new('scattered', members => 1)->start;

# Most changes go to 600 keys, and some to five, whose old versions are archived.  All values of one
# kind have the same length, so only their contents can tell them apart.
$cluster->sql(1, <<"SQL");
SELECT setseed(1.0 / (1 + $seed));
CREATE TABLE changes (key text COLLATE "C", revision bigint, value text);
SET pg_quorum.commit_mode = immediate;
DO \$\$
DECLARE
	key text;
	value text;
BEGIN
	FOR i IN 1..3000 LOOP
		key := 'k' || (1000 + floor(random() * CASE WHEN random() < 0.2 THEN 5 ELSE 600 END));
		value := rpad(i || ':', (ARRAY[20, 65, 256, 256, 256, 256, 990, 991, 5000])
			[1 + floor(random() * 9)], md5(i::text));
		IF random() < 0.15 THEN
			PERFORM quorum.delete(key);
			value := NULL;
		ELSE
			PERFORM quorum.put(key, value);
		END IF;
		INSERT INTO changes VALUES (key, quorum.revision(), value);
	END LOOP;
END \$\$;
CREATE TABLE reads AS
SELECT 'k' || 1000 + floor(random() * 300) AS start, 'k' || 1300 + floor(random() * 400) AS stop,
	(quorum.revision() * CASE WHEN i % 3 = 0 THEN 1 ELSE 0.3 + 0.7 * random() END)::bigint AS at,
	(ARRAY[10, 30, 1000])[1 + floor(random() * 3)] AS most
FROM generate_series(1, 150) i;
SQL

my ($wrong, $keys) = split /\|/, $cluster->sql(1, <<'SQL');
SELECT count(*) FILTER (WHERE got IS DISTINCT FROM wanted), sum(cardinality(wanted))
FROM reads r,
LATERAL (SELECT ARRAY(
	SELECT key || '=' || value
	FROM quorum.range(r.start, r.stop, revision => r.at, max_rows => r.most))) g(got),
LATERAL (SELECT ARRAY(
	SELECT key || '=' || value
	FROM (SELECT DISTINCT ON (key) * FROM changes
		WHERE key >= r.start AND key < r.stop AND revision <= r.at
		ORDER BY key, revision DESC) newest
	WHERE value IS NOT NULL ORDER BY key LIMIT r.most)) w(wanted)
SQL
cmp_ok($keys, '>', 5000, 'the ranges have many keys');
is($wrong, 0, 'each has the keys and values of its revision');

$cluster->stop;
done_testing();

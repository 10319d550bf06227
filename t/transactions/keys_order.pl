# Descending scans of quorum.keys, min, max, counts, regular expressions and OR: they return what an ordinary
# table does, and read little more.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/keys_order.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster =
  QuorumCluster->new('order', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }

# Long keys make a tree of several levels.  One key has versions for many pages, and many keys are deleted.
sql(<<'SQL');
INSERT INTO quorum.keys (key, value) SELECT 'k/' || i, i FROM generate_series(1000, 3999) i;
INSERT INTO quorum.keys (key, value) SELECT 'long/' || repeat('x', 2000) || i, i FROM generate_series(100, 249) i;
INSERT INTO quorum.keys (key_bytes, value) VALUES ('\x00', 'first'), ('\x6b2f32ff', 'not text'), ('z', 'last');
SELECT count(quorum.put('long/' || repeat('x', 2000) || 200, i)) FROM generate_series(1, 30) i;
SELECT quorum.delete('k/3000', 'k/3900');
SQL
my %nodes = (member => $cluster->node(1), proxy => $cluster->start_proxy);

my $keys = 'SELECT md5(key_bytes), key IS NULL, value FROM KEYS';
my @cases = (
	[ 0, 'SELECT count(*) FROM KEYS' ],
	[
		0,
		"SELECT count(*) + 1, count(*), rank() OVER () FROM KEYS WHERE key_bytes > 'k/1000' AND key_bytes <= 'k/3950' LIMIT 1"
	],
	[
		0,
		"SELECT (SELECT count(*) FROM KEYS WHERE key_bytes < b) FROM unnest('{k/2,\"\",k/35,NULL,zzz}'::bytea[]) b"
	],
	(   map { [ undef, "SELECT count(*) $_" ] } "FROM KEYS WHERE key ^@ 'k/2'",
		"FROM KEYS WHERE key_bytes BETWEEN 'z' AND 'z'",
		"FROM KEYS WHERE key_bytes LIKE 'k/1%5'",
		"FILTER (WHERE value = 'last') FROM KEYS",
		', count(key) FROM KEYS',
		'FROM KEYS GROUP BY key IS NULL ORDER BY 1',
		'FROM KEYS WHERE now() IS NULL'),
	[ 20, "$keys ORDER BY key DESC NULLS LAST LIMIT 1" ],
	[ 20, "$keys ORDER BY key_bytes DESC LIMIT 3" ],
	[ 20, "$keys WHERE key LIKE 'k/%' ORDER BY key DESC LIMIT 3" ],
	[ 20, "$keys WHERE key < 'k/3500' ORDER BY key DESC LIMIT 3" ],
	[ 20, "$keys WHERE starts_with(key, 'long/') ORDER BY key DESC LIMIT 3" ],
	[ 40, 'SELECT min(key), max(key) FROM KEYS' ],
	[ 20, "SELECT max(key) FROM KEYS WHERE key ~ '^k/1'" ],
	[ 3, "$keys WHERE key IN ('k/1000', 'none', 'k/2000', 'z') ORDER BY key DESC NULLS LAST" ],
	[ 12, "$keys WHERE key ~ '^k/123[4-6]' ORDER BY key" ],
	[ 12, "$keys WHERE key SIMILAR TO 'k/123(4|5)' ORDER BY key" ],
	[
		80,
		"SELECT (SELECT max(key) FROM KEYS WHERE key ~ p) FROM unnest('{^k/1,^k/2,^k/35,^z\$,NULL}'::text[]) p"
	],
	[ 20, "$keys WHERE key LIKE 'k/123%' OR key ^@ 'k/395' ORDER BY key" ],
	[ 20, "$keys WHERE key LIKE 'k/1%' OR key ^@ 'k/2' ORDER BY key DESC NULLS LAST LIMIT 3" ],
	[ 21, "$keys WHERE key ^@ ANY ('{k/199,NULL,k/123,k/1234,z}') ORDER BY key" ],
	[
		14,
		"$keys WHERE key_bytes < 'k/1002' OR key IN ('k/2000', 'x') OR key ~ '^k/399' AND value > '3995' ORDER BY key_bytes DESC"
	],
	[
		12,
		"$keys WHERE (key < 'k/1300' OR key > 'k/3990') AND (key ^@ 'k/129' OR key >= 'k/3998' AND key < 'l') ORDER BY key"
	],
	[ 1, "$keys WHERE key = 'k/1000' OR key BETWEEN 'k/3' AND 'k/2' OR key ^@ NULL" ],
	[ undef, "$keys WHERE key ^@ 'k/123' OR value = 'last' ORDER BY key" ],
	[ undef, "$keys WHERE key_bytes LIKE 'k/2%' OR key_bytes > 'k/39' ORDER BY key LIMIT 1500" ],
	[ undef, "SELECT count(*) FROM KEYS WHERE key_bytes < 'k/12' OR key_bytes > 'k/29'" ],
	[ undef, "$keys ORDER BY key DESC, key_bytes LIMIT 3" ],
	[ undef, "$keys ORDER BY key_bytes DESC" ],
	[ undef, "$keys WHERE key > '' ORDER BY key DESC" ],
	[ undef, "$keys ORDER BY key DESC NULLS LAST, key_bytes" ],
	[ undef, "$keys WHERE value = 'first' ORDER BY key_bytes DESC LIMIT 1" ],
	map { [ undef, "$keys WHERE key ~ '$_' ORDER BY key" ] } '^k/1000|^z',
	'(?i)^K/100',
	'^k/100?5',
	'234$');

my $pending =
  "SET LOCAL pg_quorum.commit_mode = on_commit; DELETE FROM quorum.keys WHERE key IN ('k/3999', 'k/1235');
	INSERT INTO quorum.keys (key, value) VALUES ('zz', 'new'), ('k/3400', 'new'), ('k/1999', 'x') ON CONFLICT DO NOTHING;";

# A role that may read only some parts of the keys
my @parts =
  ([ 'a', 'b' ], [ 'k/12', 'k/13' ], [ 'k/2000', 'k/2001' ], [ 'k/29', 'k/395' ], [ 'y', 'zzz' ]);
my $readable =
  'WHERE ' . join(' OR ', map { "key_bytes >= '$_->[0]' AND key_bytes < '$_->[1]'" } @parts);
sql("CREATE ROLE few IN ROLE quorum_reader; SELECT quorum.user_add('root', 'pw'), quorum.user_grant_role('root', 'root'), quorum.user_add('few'),
	quorum.role_add('few'), quorum.user_grant_role('few', 'few'), "
	  . join(
		'', map { "quorum.role_grant_permission('few', 'read', '$_->[0]', '$_->[1]'), " } @parts)
	  . 'quorum.auth_enable()');
my $as_few = "$readable; GRANT SELECT ON copy TO few; SET LOCAL ROLE few";

for my $place (
	[ 'member', '' ],
	[ 'proxy', '' ],
	[ 'member', $pending, 'pending writes' ],
	[ 'proxy', "SET LOCAL quorum.prefix = 'k/';", 'a prefix' ],
	[ 'member', '', 'few permissions', $as_few ],
	[ 'member', $pending, 'these and pending writes', $as_few ])
{
	my ($node, $setup, $with, $restriction) = @$place;
	$restriction //= '';
	my $script = join(
		'',
		map {
				($_->[1] =~ s/KEYS/quorum.keys/r)
			  . ";\n\\echo ---\n"
			  . ($_->[1] =~ s/KEYS/copy/r)
			  . ";\n\\echo ---\n"
			  . (
				defined $_->[0]
				? 'EXPLAIN ANALYZE ' . ($_->[1] =~ s/KEYS/quorum.keys/r) . ";\n"
				: '')
			  . "\\echo ===\n"
		} @cases);
	my @results = split(
		/^===\n?/m,
		$nodes{$node}->safe_psql(
			'postgres',
			"BEGIN; $setup CREATE TEMP TABLE copy AS SELECT * FROM quorum.keys $restriction;\n$script ROLLBACK"
		));
	for my $case (@cases)
	{
		my ($ours, $plain, $plan) = split(/^---\n/m, shift(@results), 3);
		my $read = 0;
		$read += $_ for $plan =~ /Keys Read: (\d+)/g;
		ok($ours eq $plain && ($with || $ours ne ''),
			"$node" . ($with ? " with $with" : '') . ": $case->[1]");
		next if !defined $case->[0] || $with;
		ok($plan =~ /Keys Read/ && $read <= $case->[0], "reads at most $case->[0] keys")
		  || diag($plan);
	}
}

my ($pages) = sql(
	"SET ROLE few; SELECT min(key) FROM quorum.keys; EXPLAIN (ANALYZE, BUFFERS) SELECT FROM quorum.keys WHERE key > 'k/4'"
) =~ /shared hit=(\d+)/;
cmp_ok($pages, '<', 35, 'a role does not pay for the keys that it may not read');

is( sql(q{BEGIN; DECLARE c CURSOR FOR SELECT key FROM quorum.keys WHERE key ^@ 'k/' ORDER BY key DESC; FETCH c;
	SELECT quorum.delete('k/1', prefix => true); MOVE 2098 c; FETCH ALL c}),
	"k/3999\n1000\nk/1000",
	'a descending cursor keeps its revision');

$nodes{proxy}->stop;
$cluster->stop;
done_testing();

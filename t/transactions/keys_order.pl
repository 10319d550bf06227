# Descending scans of quorum.keys, min, max and regular expressions: they return what an ordinary table
# does, and read little more.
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

my $cluster = QuorumCluster->new('order', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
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
	[ 80, "SELECT (SELECT max(key) FROM KEYS WHERE key ~ p) FROM unnest('{^k/1,^k/2,^k/35,^z\$,NULL}'::text[]) p" ],
	[ undef, "$keys ORDER BY key DESC, key_bytes LIMIT 3" ],
	[ undef, "$keys ORDER BY key_bytes DESC" ],
	[ undef, "$keys WHERE key > '' ORDER BY key DESC" ],
	[ undef, "$keys ORDER BY key DESC NULLS LAST, key_bytes" ],
	[ undef, "$keys WHERE value = 'first' ORDER BY key_bytes DESC LIMIT 1" ],
	map { [ undef, "$keys WHERE key ~ '$_' ORDER BY key" ] } '^k/1000|^z', '(?i)^K/100', '^k/100?5', '234$');

my $pending = "SET LOCAL pg_quorum.commit_mode = on_commit; DELETE FROM quorum.keys WHERE key IN ('k/3999', 'k/1235');
	INSERT INTO quorum.keys (key, value) VALUES ('zz', 'new'), ('k/3400', 'new'), ('k/1999', 'x') ON CONFLICT DO NOTHING;";
for my $place ([ 'member', '' ], [ 'proxy', '' ], [ 'member', $pending, 'pending writes' ], [ 'proxy', "SET LOCAL quorum.prefix = 'k/';", 'a prefix' ])
{
	my ($node, $setup, $with) = @$place;
	my $script = join('', map { ($_->[1] =~ s/KEYS/quorum.keys/r) . ";\n\\echo ---\n" . ($_->[1] =~ s/KEYS/copy/r) . ";\n\\echo ---\n"
		. ($_->[0] ? 'EXPLAIN ANALYZE ' . ($_->[1] =~ s/KEYS/quorum.keys/r) . ";\n" : '') . "\\echo ===\n" } @cases);
	my @results = split(/^===\n?/m, $nodes{$node}->safe_psql('postgres',
		"BEGIN; $setup CREATE TEMP TABLE copy AS TABLE quorum.keys;\n$script ROLLBACK"));
	for my $case (@cases)
	{
		my ($ours, $plain, $plan) = split(/^---\n/m, shift(@results), 3);
		my $read = 0;
		$read += $_ for $plan =~ /Keys Read: (\d+)/g;
		ok($ours eq $plain && ($with || $ours ne ''), "$node" . ($with ? " with $with" : '') . ": $case->[1]");
		next if !$case->[0] || $with;
		ok($read > 0 && $read <= $case->[0], "reads at most $case->[0] keys") || diag($plan);
	}
}

is(sql(q{BEGIN; DECLARE c CURSOR FOR SELECT key FROM quorum.keys WHERE key ^@ 'k/' ORDER BY key DESC; FETCH c;
	SELECT quorum.delete('k/1', prefix => true); MOVE 2098 c; FETCH ALL c}), "k/3999\n1000\nk/1000", 'a descending cursor keeps its revision');

$nodes{proxy}->stop;
$cluster->stop;
done_testing();

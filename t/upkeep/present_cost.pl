# A read of the present does not pay for deleted keys, old versions and ended leases.
# test/store/test_index_cost.c has the writes.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/present_cost.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use List::Util 'sum0';
use JSON::PP;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();
my $cluster =
  QuorumCluster->new('present', members => 1, conf => "pg_quorum.request_timeout = '2min'")->start;
sub sql { my ($query) = @_; return $cluster->sql(1, $query) }

my $all = "'q/', prefix => true";
my @reads = (
	(   map { "quorum.keys ORDER BY $_ LIMIT 3" } 'key',
		'key DESC', 'key DESC NULLS LAST',
		'mod_revision'),
	(map { "(SELECT $_ FROM quorum.keys OFFSET 0) t" } 'count(*)', 'min(key), max(key)'),
	(   map { "quorum.range($all, max_rows => 3, descending => true, sort_by => '$_')" }
		  qw(key value version create_revision mod_revision)),
	(map { "quorum.range($all, ${_}_revision => 3)" } qw(min_mod max_mod min_create max_create)),
	"quorum.count($all)",
	"quorum.txn(NULL, ARRAY[quorum.op_range($all, max_rows => 3, keys_only => true)])",
	"quorum.txn(ARRAY[quorum.if_version('q/', '>', 0, prefix => true)], NULL)",
	"quorum.leader('q')",
	"quorum.assert_token('q', 2)",
	'quorum.locks',
	'quorum.leases',
	'quorum.lease_ttl(1)',
	'quorum.lease_ttl(2)');

# The first call fills the session's caches
sub pages
{
	my ($read) = @_;
	my $plan = decode_json(
		sql("SELECT * FROM $read \\g /dev/null\nEXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT * FROM $read"
		))->[0]{Plan};
	return sum0(@$plan{ 'Shared Hit Blocks', 'Shared Read Blocks' });
}

sql("SELECT quorum.lease_grant(3600, 1), quorum.lease_grant(3600, 2), quorum.put('q/1', 'leads', 1)"
);
sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('q/' || n, 'v', 1) FROM generate_series(2, 5) n"
);
my %young = map { ($_ => pages($_)) } @reads;

# Lease 1 loses its keys, lease 2 is granted anew, and the others end.  A hundred rounds fill over 200 leaves.
my $rounds = $ENV{PGQ_SOAK} ? 1000 : 100;
sql(<<"SQL");
SET pg_quorum.commit_mode = immediate;
DO \$\$ BEGIN FOR round IN 1 .. $rounds LOOP
	PERFORM quorum.lease_grant(3600, 100 + round);
	PERFORM quorum.txn(NULL, array_agg(quorum.op_put(key, 'v', (ARRAY[1, 2, 100 + round])[n % 3 + 1]))),
		quorum.txn(NULL, array_agg(quorum.op_delete(key)) FILTER (WHERE n % 3 = 0))
		FROM generate_series(1, 60) n, concat('q/', repeat(md5(round || '/' || n), 4)) key;
	PERFORM quorum.lease_revoke(100 + round), quorum.lease_revoke(2), quorum.lease_grant(3600, 2);
	PERFORM quorum.txn(NULL, array_agg(quorum.op_put('q/' || n, repeat('v', 60), 1))) FROM generate_series(1, 5) n, generate_series(1, 5) again GROUP BY again;
END LOOP; END \$\$
SQL

# The tree has more levels now, and a few dozen versions of each key stay in place
for my $read (@reads)
{
	# Backwards, each leaf of those versions is found from the root.
	my $limit = $young{$read} + ($read =~ /NULLS LAST|sort_by => 'key'/ ? 160 : 80);
	ok($cluster->wait_until('the upkeep', sub { pages($read) < $limit }), $read);
	note("$young{$read} pages at first, now " . pages($read));
}

$cluster->stop;
done_testing();

# The work for one more key, write or holder does not grow with those before it.  The shortcuts
# that see to this change no result.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/growth.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use JSON::XS;
use QuorumCluster;
use Test::More;

my $cluster =
  QuorumCluster->new('growth', members => 1, conf => "pg_quorum.request_timeout = '2min'")->start;
my ($session, $other) = map { IdleSession->new($cluster, 1) } 1 .. 2;

sub sql { my ($statement) = @_; return $session->sql($statement) }

sub error_of
{
	my ($statement) = @_;
	return '' if eval { sql($statement); 1 };
	my $error = $@;
	$session->result;
	return $error;
}

sub loop
{
	my ($range, $body) = @_;
	return "DO \$\$ BEGIN FOR i IN $range LOOP $body; END LOOP; END \$\$";
}

sub buffers
{
	my ($query) = @_;
	my $plan = decode_json(sql("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) $query"))->[0]{Plan};
	return $plan->{'Shared Hit Blocks'} + $plan->{'Shared Read Blocks'};
}

# ---------- the keys of a lease ----------

sql("SELECT quorum.lease_grant('1h', $_)") for 1, 2;
sql("INSERT INTO quorum.keys (key, value, lease) SELECT 'k/' || n, '', 1 FROM generate_series(1, 5000) n"
);
cmp_ok(buffers('SELECT quorum.lease_ttl(1)'), '<', 2000, '5,000 keys of a lease take few pages');

sql('SELECT setseed(0.5)');
for my $share (0.05, 0.5, 0.95)
{
	my $some = "WHERE key LIKE 'k/%' AND random() < $share";
	sql("UPDATE quorum.keys SET lease = CASE WHEN random() < 0.2 THEN 1 ELSE 2 END $some");
	sql("DELETE FROM quorum.keys $some / 2");
	is( sql("SELECT md5(keys::text) FROM quorum.lease_ttl($_)"),
		sql("SELECT md5(array_agg(key ORDER BY key_bytes)::text) FROM quorum.keys WHERE lease = $_"
		),
		"lease $_ has the right keys after a share of $share has moved or gone") for 1, 2;
}

# ---------- immediate writes at REPEATABLE READ ----------

my $begin = 'BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL pg_quorum.commit_mode = immediate;';
my $update = "UPDATE quorum.keys SET value = 'new' WHERE key = 'u/' || i * 10";
my $last_size = 'SELECT size FROM quorum.raft_log ORDER BY index DESC LIMIT 1';
sql("INSERT INTO quorum.keys (key, value) SELECT 'u/' || n * 10, '' FROM generate_series(1, 300) n"
);
sql($begin . loop('1 .. 200', $update));
cmp_ok($other->sql($last_size), '<', 300, 'the entry of the 200th write does not list all reads');
$other->sql("SELECT quorum.put('u/15', 'between')");
is(error_of(loop('201 .. 210', $update)), '', 'a change between the keys is no conflict');
$other->sql("SELECT quorum.put('u/20', 'read before')");
like(error_of(loop('211 .. 211', $update)), qr/C40001/, 'that of a key which was read is one');
sql('ROLLBACK');

# ---------- a large semaphore ----------

sub acquire { my ($holder) = @_; return "quorum.acquire('s', $holder, '1h', capacity => 600)" }

sql(loop('1 .. 50', 'PERFORM ' . acquire('repeat(i::text, 200)')));
my $early = buffers('SELECT ' . acquire("'early'"));
sql(loop('52 .. 599', 'PERFORM ' . acquire('repeat(i::text, 200)')));
cmp_ok(buffers('SELECT ' . acquire("'last'")), '<', 2 * $early, 'the last holder costs no more');
is(sql('SELECT ' . acquire("'surplus'") . ' IS NULL'), 't', 'a further one is refused');
$other->sql("SELECT quorum.delete(min(key)) FROM quorum.keys WHERE key LIKE 's/%'");
$other->sql('SELECT ' . acquire("'quicker'"));
is(sql('SELECT ' . acquire("'surplus'") . ' IS NULL'),
	't', 'also if another has taken a free place');
$other->sql("SELECT quorum.delete(min(key)) FROM quorum.keys WHERE key LIKE 's/%'");
is(sql('SELECT ' . acquire("'next'") . ' IS NULL'), 'f', 'but it gets one that is free');

# ---------- the permissions of a role ----------

sql("SELECT quorum.role_add('large')");
sql(loop('1 .. 300', "PERFORM quorum.role_grant_permission('large', '$_->[0]', $_->[1])"))
  for [ read => "'p' || i * 37 % 200" ], [ write => "'p' || i * 7 % 100, 'q'" ],
  [ readwrite => "'p' || i % 50" ];
is( sql(    "SELECT string_agg(permission || ' ' || n, ', ' ORDER BY permission) FROM"
		  . " (SELECT permission, count(*) n FROM quorum.roles WHERE name = 'large' GROUP BY 1) p"),
	'read 150, readwrite 50, write 100',
	'a grant adds a permission, or replaces that for its range');

$cluster->stop('immediate');
done_testing();

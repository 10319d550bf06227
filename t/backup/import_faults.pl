# An import that is held in its middle, while others write and read, a member
# crashes and another gets a snapshot; and workers that fail in its commands.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/import_faults.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

my $KEYS = 3000;

local $ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('import',
	conf => "pg_quorum.catchup_entries = 100\npg_quorum.request_timeout = '2min'")->start;
my $home = $cluster->leader;
my ($away, $other) = grep { $_ != $home } $cluster->members;

# A copy of a dozen chunks.  An import reads it twice; gate() holds the second run.
$cluster->sql($home, <<"SQL");
SELECT quorum.lease_grant(3600, 7);
SET pg_quorum.commit_mode = immediate;
SELECT count(t) FROM (
	SELECT array_agg(quorum.op_put('k/' || i, repeat(md5(i::text), 30))) AS ops FROM generate_series(1, $KEYS) i GROUP BY i / 100
) s, quorum.txn(NULL::quorum.compare[], s.ops) t;
SELECT quorum.put('leased', 'x', lease => 7);
CREATE TABLE copy (n bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, chunk bytea);
INSERT INTO copy (chunk) SELECT quorum.export();
CREATE SEQUENCE runs;
CREATE FUNCTION gate(n bigint, chunk bytea) RETURNS bytea LANGUAGE plpgsql AS \$\$
BEGIN
	IF n = 9 THEN
		IF nextval('runs') = 2 THEN
			PERFORM pg_advisory_xact_lock(1);
		END IF;
	END IF;
	RETURN chunk;
END \$\$;
SQL
my $contents =
  q{SELECT count(*), md5(string_agg(key || md5(value) || version, ' ' ORDER BY key)) FROM quorum.range('', prefix => true)};
my $copied = $cluster->sql($home, $contents);
my $import =
  q{SET pg_quorum.request_timeout = '10min'; SELECT 'at ' || quorum.import('SELECT gate(n, chunk) FROM copy ORDER BY n', 'bump', true, true);};

sub all_have_the_copy
{
	my ($what) = @_;
	is($cluster->current_sql($_, $contents), $copied, "$what: n$_ has the copy")
	  for $cluster->members;
	is($cluster->differences, '', "$what: all members have the same");
	return;
}

sub waits
{
	my ($condition) = @_;
	return $cluster->wait_until($condition,
		sub { $cluster->sql($home, "SELECT count(*) FROM pg_stat_activity WHERE $condition") });
}

# ---------------------------------------------------------------------------
# In the middle
# ---------------------------------------------------------------------------

$cluster->sql(
	$home, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('k/' || i, 'old') FROM generate_series(1, 20) i");
my $applied = $cluster->sql($home, 'SELECT max(index) FROM quorum.raft_log');
$cluster->kill_postmaster($away);

my ($gate, $importer, $exporter, $waiter) = map { $cluster->session($home) } 1 .. 4;
$cluster->send_to($gate, "SELECT 'closed', pg_advisory_lock(1);");
$cluster->hear($gate, qr/closed/);
$cluster->send_to($importer, $import);
waits("wait_event = 'advisory'");

is( $cluster->sql(
		$home, "SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.put('meanwhile/' || i, 'x')) FROM generate_series(1, 400) i"),
	400,
	'writes go on');
is($cluster->sql($home, "SELECT quorum.get('k/1')"),
	'old', 'the keys that have arrived cannot be read');
is($cluster->sql($home, 'SELECT count(*) FROM quorum.mvcc WHERE mod_revision > 1000000000'),
	0, 'nor does quorum.mvcc show them');

$cluster->wait_until(
	'a shorter log',
	sub {
		!grep { $cluster->sql($_, 'SELECT min(index) FROM quorum.raft_log') <= $applied + 50 }
		  $home, $other;
	});
$cluster->start_member($away);
is($cluster->current_sql($away, "SELECT quorum.get('meanwhile/400')"), 'x', 'a member catches up');
cmp_ok(
	$cluster->sql($away, 'SELECT coalesce(min(index), 1000000) FROM quorum.raft_log'),
	'>',
	$applied + 50,
	'by a snapshot');
$cluster->kill_postmaster($other);
$cluster->start_member($other);
$cluster->agreed;

# One session waits for a lock, and another has begun an export.
$cluster->send_to($gate,
	"SELECT quorum.session_lease('1h'); SELECT 'held' FROM quorum.lock('door');");
$cluster->hear($gate, qr/held/);
$cluster->send_to($waiter, "SELECT quorum.lock('door');\n\\echo END");
waits("query LIKE 'SELECT quorum.lock%' AND wait_event_type = 'Extension'");
my $without_locks = "$contents WHERE key NOT LIKE '%door%'";
my $replaced = $cluster->sql($home, $without_locks);
$cluster->send_to($exporter, <<'SQL');
BEGIN;
CREATE TABLE slow (n bigint GENERATED ALWAYS AS IDENTITY, chunk bytea);
DECLARE c NO SCROLL CURSOR FOR SELECT quorum.export();
CREATE FUNCTION take(c refcursor, chunks int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE chunk bytea;
BEGIN
	FOR i IN 1 .. chunks LOOP
		FETCH c INTO chunk;
		EXIT WHEN NOT FOUND;
		INSERT INTO slow (chunk) VALUES (chunk);
	END LOOP;
END $$;
SELECT 'begun', take('c', 4);
SQL
$cluster->hear($exporter, qr/begun/);

$cluster->send_to($gate, 'SELECT pg_advisory_unlock(1);');
ok($cluster->hear($importer, qr/at \d{10}/, 180), 'the import ends');
all_have_the_copy('held in the middle');
ok($cluster->hear($waiter, qr/END/, 180), 'the wait for a lock whose keys were replaced ends');

$cluster->send_to($exporter, "SELECT take('c', 1000); COMMIT;\n\\echo END");
$cluster->hear($exporter, qr/END/, 180);
$cluster->close_session($_) for $gate, $importer, $exporter, $waiter;
$cluster->sql($home,
	q{SELECT quorum.import('SELECT chunk FROM slow ORDER BY n', 'bump', true, true)});
is($cluster->sql($home, $without_locks),
	$replaced, 'an export that had begun has the keys that were replaced');

# ---------------------------------------------------------------------------
# A worker fails before its batch is published
# ---------------------------------------------------------------------------

for my $fault ([ import_keys => 'error' ], [ import_switch => 'kill' ])
{
	my ($point, $action) = @$fault;
	my ($victim) = grep { $_ != $home } $cluster->followers;
	my $path = $cluster->node($victim)->data_dir . "/fault.$point";
	$cluster->current_sql($victim, 'SELECT quorum.revision()');
	append_to_file("$path.new", $action);
	rename("$path.new", $path) or die "could not rename \"$path.new\": $!\n";
	$cluster->sql($home, $import);
	ok($cluster->wait_until('the fault', sub { !-e $path }), "$point: the worker fails");
	$cluster->wait_until('its return',
		sub { ($cluster->try_sql($victim, $contents) // '') eq $copied });
	all_have_the_copy($point);
}

$cluster->sql($home, 'SELECT quorum.lease_revoke(7)');
is($cluster->current_sql($_, "SELECT quorum.get('leased') IS NULL"),
	't', "n$_: a lease takes its imported key along")
  for $cluster->members;
is($cluster->findings, '', 'sound pages');

$cluster->stop;
done_testing();

# A data directory of etcd whose WAL is ahead of its database: no write is dropped, and none that etcd
# has refused is carried out.
#
# Tier: default
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/etcd_wal.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd;
use EtcdFiles qw(output_of);
use EtcdWal qw(all_of copy_folder etcd_ahead);
use PostgreSQL::Test::Utils;
use Protobuf qw(field varint_field);
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $etcd = Etcd->new;
my $crashed = etcd_ahead($etcd);
my ($history, $keys) = map { all_of($etcd->endpoint(1), $_) } undef, 0;
my ($revision) = $keys =~ /^(\d+)/;
$etcd->stop;
EtcdWal->new($crashed);    # makes the segment short

# The limit for requests is below the size of a chunk.
local $ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new(
	'etcd_wal',
	members => 1,
	gateway => 1,
	conf =>
	  "pg_quorum.etcd_data_dir = '$crashed'\npg_quorum.max_request_bytes = '100kB'\npg_quorum.request_timeout = '2min'\n"
)->start;

sub restore
{
	my (@arguments) = @_;
	return output_of("$FindBin::RealBin/../../scripts/restore", @arguments, $cluster->conninfo(1));
}

$cluster->wait_until('the takeover',
	sub { defined $cluster->try_sql(1, 'SELECT quorum.revision()') });
is(all_of($cluster->endpoint(1)),
	$history, 'a takeover has the keys, history, leases and users that etcd had');
is($cluster->sql(1, 'SELECT id, keys FROM quorum.leases'),
	'2|1', 'the lease of the WAL has its key');

like(
	restore(qw(--replace --yes), $crashed),
	qr/^failed.*cannot be imported alone/s,
	'the writes of the WAL are not applied without their users and leases');
my ($raised) =
  restore(qw(--replace --everything --yes), '--revision', 'bump', $crashed) =~ /revision (\d+)/;
is(all_of($cluster->endpoint(1), $raised - $revision),
	$keys, 'with raised revisions, the transactions have the same outcome');
is($cluster->sql(1, 'SELECT compacted_revision = revision FROM quorum.status'),
	't', 'and there is no history');
($raised) =
  restore(qw(--replace --everything --yes --revision bump), "$crashed/member/snap/db") =~
  /revision (\d+)/;
is(all_of($cluster->endpoint(1), $raised - $revision),
	$keys, 'the WAL counts also if only the database is named');
my $alone = PostgreSQL::Test::Utils::tempdir() . '/db';
append_to_file($alone, slurp_file("$crashed/member/snap/db"));
restore(qw(--replace --everything --yes --revision bump), $alone);
is( $cluster->sql(1, "SELECT quorum.get('a')"),
	'in the database',
	'a copy of the database does without it');

# Add to the WAL of a copy, and restore that.  Returns the keys that begin with "x", or the error.
sub with_wal
{
	my ($write) = @_;
	my $folder = copy_folder($crashed);
	my $wal = EtcdWal->new($folder);
	$write->($wal, @$wal{qw(index term)});
	my $output = restore(qw(--replace --everything --yes), '--revision', 'bump', $folder);
	return $output =~ /^failed/ ? $output : $cluster->sql(1,
		"SELECT string_agg(key, ' ' ORDER BY mod_revision) FROM quorum.range('x', prefix => true)");
}

is( with_wal(
		sub {
			my ($wal, $index, $term) = @_;
			$wal->put($index + $_, $term, "x$_", 1) for 1 .. 3;
			$wal->cut($index + 4);
			$wal->put($index + 2, $term + 1, 'x-instead', 1);
			$wal->put($index + 3, $term + 1, 'x-old-token', 1, 2);
			$wal->put($index + 4, $term + 1, 'x-torn', 'v' x 2000);
			$wal->write_at(1024, "\0" x 512);
		}),
	'x1 x-instead',
	'entries above the commit index count, but not those that are replaced, torn, or have an old token'
);
is( with_wal(
		sub {
			$_[0]->put($_[1] + $_, $_[2], "x$_", 'v' x 100) for 1, 2;
			truncate($_[0]{file}, $_[0]{offset} - 50);
		}),
	'x1',
	'the file may end within the last record');

# The WAL has three changes of users and roles.  The database has five, after auth revision 1.
is( with_wal(
		sub {
			my ($wal, $index, $term) = @_;
			my $permission =
			  varint_field(1, 2) . field(2, 'own/') . field(3, 'own0');
			$wal->put($index + 1, $term, 'x-before', 1, 9);
			$wal->request($index + 2, $term,
				field(1203, field(1, 'writer') . field(2, $permission)));
			$wal->put($index + 3, $term, 'x-old-token', 1, 9);
			$wal->put($index + 4, $term, 'x-after', 1, 10);
		}),
	'x-before x-after',
	'a permission that is granted again makes tokens old, as in etcd');

# Lease 2 has a key that alice may not write.
with_wal(
	sub {
		my ($wal, $index, $term) = @_;
		my $txn = sub {
			field(6, field(2, field(2, field(1, $_[0]) . varint_field(3, 2))));
		};
		$wal->request(++$index, $term, $txn->($_), undef, 'alice')
		  for 'own/leased', 'foreign/leased';
	});
is( $cluster->sql(
		1,
		"SELECT string_agg(key, ' ') FROM quorum.range('', prefix => true, keys_only => true) WHERE key ~ '/leased'"
	),
	'own/leased',
	'a put in a transaction needs the permission for its key only, as in earlier releases of etcd');

# So many changes are written to the tree before the batch ends, and the worker fails after that.
SKIP:
{
	skip('needs a build with FAULT_POINTS=1', 2) unless $ENV{FAULT_POINTS};
	my $fault = $cluster->node(1)->data_dir . '/fault.import_requests';
	append_to_file($fault, 'error');
	with_wal(
		sub {
			my ($wal, $index, $term) = @_;
			my $puts = join('', map { field(2, field(2, field(1, "y$_"))) } 1 .. 9000);
			$wal->request($index + $_, $term, field(6, $puts)) for 1, 2;
			$wal->put($index + 3, $term, 'y1', 1);
		});
	ok(!-e $fault, 'the worker fails in the last command');
	my $versions = "SELECT string_agg(n || ' x ' || version, ', ' ORDER BY version)
		FROM (SELECT version, count(*) AS n FROM quorum.range('y', 'ye') GROUP BY 1) v";
	$cluster->wait_until('its return', sub { $cluster->try_sql(1, $versions) });
	is($cluster->sql(1, $versions), '8999 x 2, 1 x 3', 'and applies each request once');
}

my $before = $cluster->sql(1, 'SELECT quorum.revision()');
my @refused = (
	[
		'a changed byte',
		qr/record at byte \d+ has a wrong checksum/,
		sub { $_[0]->write_at($_[0]{offset} - 100_000, '?') }
	],
	[
		'a torn record before the last segment',
		qr/wrong checksum/,
		sub {
			$_[0]->write_at($_[0]{offset} - 100_000, "\0" x 1024);
			$_[0]->cut($_[1] + 1);
		}
	],
	[
		'a missing segment',
		qr/record at byte 0 has a wrong checksum/,
		sub {
			my ($wal, $index, $term) = @_;
			$wal->cut($index + 1);
			$wal->put($index + 1, $term, 'x', 1);
			my $middle = $wal->{file};
			$wal->cut($index + 2);
			unlink($middle);
		}
	],
	[
		'missing entries',
		qr/WAL lacks some.*etcdctl snapshot save/,
		sub { $_[0]->put($_[1] + 2, $_[2], 'x', 1) }
	],
	[
		'a commit index beyond the log',
		qr/WAL lacks some/,
		sub { $_[0]->append(3, varint_field(3, $_[1] + 1)) }
	],
	[
		'a key that is too long',
		qr/has a key of more than \d+ bytes/,
		sub { $_[0]->put($_[1] + 1, $_[2], 'x' x 10_000, 1) }
	],
	[
		'a request of a later etcd',
		qr/does not know.*etcdctl snapshot save/,
		sub { $_[0]->request($_[1] + 1, $_[2], field(77, '')) }
	],
	[
		'the alarm CORRUPT',
		qr/alarm CORRUPT/,
		sub {
			$_[0]->request($_[1] + 1, $_[2], field(10, varint_field(1, 1) . varint_field(3, 2)));
		}
	]);
like(with_wal($_->[2]), $_->[1], "refused: $_->[0]") for @refused;
is($cluster->sql(1, 'SELECT quorum.revision()'), $before, 'the refusals have changed nothing');
is($cluster->findings, '', 'the pages are sound');

SKIP:
{
	skip('needs a build with FAULT_POINTS=1', 2) unless $ENV{FAULT_POINTS};
	my $node = $cluster->node(1);
	append_to_file(my $hold = $node->data_dir . '/fault.hold_takeover', '');
	$cluster->sql(1, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
	$node->append_conf('postgresql.conf', 'pg_quorum.quota_bytes = 1');
	$node->restart;
	$cluster->sql(1, 'CREATE EXTENSION pg_quorum');
	ok( $cluster->wait_until(
			'the alarm', sub { slurp_file($node->logfile) =~ /alarm NOSPACE is on/ }),
		'the quota is exceeded during a takeover');
	unlink($hold);
	$cluster->wait_until('the takeover',
		sub { defined $cluster->try_sql(1, 'SELECT quorum.revision()') });
	$cluster->await_gateways;
	is(all_of($cluster->endpoint(1)), $history, 'which drops no write of the WAL');
}

$cluster->stop;
done_testing();

# Snapshot files of etcd, both ways: etcd restores what this store has saved, and the store imports what
# etcd has saved, with all revisions since the last compaction.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/etcd_files.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl);
use EtcdFiles qw(contents fill_store output_of same_history);
use JSON::XS;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $folder  = PostgreSQL::Test::Utils::tempdir();
my $restore = "$FindBin::RealBin/../../scripts/restore";
my $json    = JSON::XS->new->canonical;

# Events since a revision, as one line a change, up to the one that puts this value
sub events
{
	my ($endpoints, $from, $last, @login) = @_;
	my $run = Etcd::etcdctl_start($endpoints, @login, 'watch', '', '--prefix', "--rev=$from");
	$run->{run}->pump until $run->{out} =~ /^the-end\n$last\n/m || !$run->{run}->pumpable;
	Etcd::etcdctl_stop($run);
	return $run->{out};
}

# ---------------------------------------------------------------------------
# From this store to etcd
# ---------------------------------------------------------------------------

my $cluster = QuorumCluster->new('etcd_files', members => 2, gateway => 1, conf => "pg_quorum.request_timeout = '2min'")->start;
my ($one) = $cluster->followers;

my ($revision, $compacted, undef, @revisions) = fill_store($cluster, $one);
@revisions = @revisions[ 0, -3, -1 ] unless $ENV{PGQ_SOAK};

my $saved = "$folder/saved";
my $run   = etcdctl($cluster->endpoint($one), 'snapshot', 'save', $saved);
is($run->{code}, 0, 'etcdctl saves a snapshot') or diag($run->{err});
my $status = $json->decode(output_of('etcdctl', 'snapshot', 'status', $saved, '-w', 'json'));
is($status->{revision}, $revision, 'its status: the revision');
is($status->{totalSize}, (-s $saved) - 32, 'and the size');

my $etcd = Etcd->new(snapshot => $saved)->start;
same_history("Debian's etcd", $etcd->endpoints, $cluster->endpoint($one), \@revisions);
is(contents($etcd->endpoints, $compacted - 1), 'required revision has been compacted', 'it is compacted there too');
is(events($etcd->endpoints, $compacted + 1, 'the-end'), events($cluster->endpoint($one), $compacted + 1, 'the-end'), 'watches get the same events');
is(scalar(() = etcdctl($etcd->endpoints, 'lease', 'list')->{out} =~ /^[0-9a-f]{16}$/mg), 500, 'it has the leases');
my ($lease, $ttl, $attached) = split(/\|/, $cluster->sql($one, 'SELECT id, extract(epoch FROM granted)::int, keys FROM quorum.leases ORDER BY keys DESC LIMIT 1'));
my $told = $json->decode(etcdctl($etcd->endpoints, 'lease', 'timetolive', sprintf('%016x', $lease), '--keys', '-w', 'json')->{out});
is($told->{'granted-ttl'}, $ttl, 'with their TTL');
is(scalar(@{ $told->{keys} }), $attached, 'and keys');
is(etcdctl($etcd->endpoints, 'auth', 'enable')->{code}, 0, 'it has a root');
is(etcdctl($etcd->endpoints, '--user=alice:of-alice', 'get', 'k/399')->{code}, 0, 'users log in with their passwords');
like(etcdctl($etcd->endpoints, '--user=alice:other', 'get', 'k/399')->{err}, qr/invalid user ID or password/, 'and with no others');
like(etcdctl($etcd->endpoints, '--user=alice:of-alice', 'get', 't/new')->{err}, qr/permission denied/, 'roles have their permissions');
is(etcdctl($etcd->endpoints, '--user=root:of-root', 'auth', 'disable')->{code}, 0, 'root may do everything');

is(($cluster->sql_error($one, "SELECT quorum.export(format => 'none')"))[0], '22023', 'quorum.export() knows two formats');
my $leases = $cluster->sql($one, 'SELECT count(*), sum(keys) FROM quorum.leases');
$cluster->stop('immediate');

# ---------------------------------------------------------------------------
# From etcd to this store
# ---------------------------------------------------------------------------

etcdctl($etcd->endpoints, 'put', 'from/etcd', $_) for 1 .. 5;
etcdctl($etcd->endpoints, 'del', 'the-end');
etcdctl($etcd->endpoints, 'put', 'the-end', 'again');
etcdctl($etcd->endpoints, 'user', 'add', 'bob:of-bob');
etcdctl($etcd->endpoints, 'user', 'grant-role', 'bob', 'reader');
etcdctl($etcd->endpoints, 'auth', 'enable');
my @root = ('--user=root:of-root');
my $from_etcd = "$folder/from_etcd";
is(etcdctl($etcd->endpoints, @root, 'snapshot', 'save', $from_etcd)->{code}, 0, 'etcd saves a snapshot');
like(output_of($restore, '--check', $from_etcd), qr/ is whole: /, 'it is whole');

my $target = QuorumCluster->new('from_etcd_files', members => 2, gateway => 1, conf => "pg_quorum.request_timeout = '2min'")->start;
my ($t) = $target->followers;
my $newest = $revision + 7;
like(output_of($restore, qw(--revision keep), $from_etcd, $target->conninfo($t)), qr/the store is at revision $newest$/, 'it is imported, with its revisions');
$target->sql($_, 'SELECT quorum.read_barrier()') for $target->members;
same_history('this store', $target->endpoint($t), $etcd->endpoints, [ @revisions, $newest - 5 ], @root);
is(events($target->endpoint($t), $compacted + 1, 'again', @root), events($etcd->endpoints, $compacted + 1, 'again', @root), 'watches get the same events');
is($target->sql($t, 'SELECT count(*), sum(keys) FROM quorum.leases'), $leases, 'it has the leases');
is(etcdctl($target->endpoint($t), "--user=$_:of-$_", 'get', 'k/399')->{code}, 0, "$_ logs in with the password from etcd") for qw(alice bob root);
like(etcdctl($target->endpoint($t), '--user=bob:other', 'get', 'k/399')->{err}, qr/invalid user ID or password/, 'and with no other');
is($target->differences, '', 'all members have the same');
is($target->findings, '', 'and sound pages');

# Work goes on, and so do compactions.
is($target->sql($t, "SELECT quorum.put('next', '1')"), $newest + 1, 'the next write gets the next revision');
$target->sql($t, 'SELECT quorum.compact(quorum.revision(), physical => true)');
my $live = $target->sql($t, 'SELECT keys FROM quorum.status');
ok($target->wait_until('compaction', sub { $target->sql($t, 'SELECT count(*) FROM quorum.mvcc') <= $live }), 'a compaction removes the history');
is($target->findings, '', 'sound pages after it');

# ---------------------------------------------------------------------------
# Other files
# ---------------------------------------------------------------------------

# The folder of an etcd
my $data = $etcd->data_folder(1);
like(output_of($restore, '--check', $data), qr/running etcd/, 'the database of a running etcd is refused');
$etcd->shut_down;
my $bumped = output_of($restore, qw(--replace --everything --yes), '--revision', 'bump', $data, $target->conninfo($t));
like($bumped, qr/the store is at revision \d{13,14}$/, 'that of a stopped one is imported, here above the existing revisions');
is($target->sql($t, "SELECT quorum.get('from/etcd'), quorum.get('next') IS NULL"), '5|t', 'it is complete');
is($target->sql($t, 'SELECT compacted_revision = revision FROM quorum.status'), 't', 'and has no history, because the revisions are new');
is($target->differences, '', 'all members have the same');

# Damage
my $whole = slurp_file($from_etcd);
my $before = $target->sql($t, 'SELECT revision, keys FROM quorum.status');
my %damage = (
	'one bit'         => sub { substr($_[0], length($_[0]) / 2, 1) ^= "\1" },
	'one bit at the end' => sub { substr($_[0], -1, 1) ^= "\1" },
	'a missing page'  => sub { substr($_[0], length($_[0]) / 2, 4096) = '' },
	'half of the pages' => sub { $_[0] = substr($_[0], 0, length($_[0]) / 2 & ~4095) },
	'a missing end'   => sub { substr($_[0], -10000) = '' });
for my $what (sort keys %damage)
{
	my $bytes = $whole;
	$damage{$what}->($bytes);
	unlink("$folder/bad");
	append_to_file("$folder/bad", $bytes);
	like(output_of($restore, '--check', "$folder/bad"), qr/^failed: .*(damaged|not a complete)/, "$what: found by the script");
	my ($state) = $target->sql_error($t, "SELECT quorum.import(format('SELECT pg_read_binary_file(%L)', '$folder/bad'), 'bump', true)");
	is($state, '22P03', "$what: refused by the server");
}
is($target->sql($t, 'SELECT revision, keys FROM quorum.status'), $before, 'nothing has changed');

# Without the digest only the structure can be checked: damage to a page is found, but not to the inside of a
# long value.
my $pages = substr($whole, 0, -32);
my ($root) = unpack('x32 Q<', $pages);
my $count = unpack('v', substr($pages, $root * 4096 + 10, 2));
my %structure = (
	'the name of a bucket' => sub { $_[0] =~ s/authUsers/authUserz/g },
	'a number of elements' => sub { substr($_[0], $root * 4096 + 10, 2) = pack('v', $count - 1) });
for my $what (sort keys %structure)
{
	$structure{$what}->(my $bytes = $pages);
	unlink("$folder/bad");
	append_to_file("$folder/bad", $bytes);
	my ($state) = $target->sql_error($t, "SELECT quorum.import(format('SELECT pg_read_binary_file(%L)', '$folder/bad'), 'bump', true)");
	is($state, '22P03', "damage to $what is found");
}
my ($lost, $imported) = (0, 0);
srand(1);
for my $try (1 .. 12)
{
	my $bytes = $pages;
	substr($bytes, 8192 + int(rand(length($bytes) - 8192)) & ~4095, 16) = join('', map { chr(rand(256)) } 1 .. 16);
	unlink("$folder/bad");
	append_to_file("$folder/bad", $bytes);
	my ($state) = $target->sql_error($t, "SELECT quorum.import(format('SELECT pg_read_binary_file(%L)', '$folder/bad'), 'bump', true)");
	$state eq '22P03' ? $lost++ : $state eq '' ? $imported++ : fail("unexpected SQLSTATE $state");
	last if $lost >= 2 && !$ENV{PGQ_SOAK};
}
note("$lost damaged databases were refused, $imported were damaged within a value");
cmp_ok($lost, '>', 0, 'a damaged database without a digest is refused, not misread');
is($target->differences, '', 'all members have the same');

$target->stop;
done_testing();

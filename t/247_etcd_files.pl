# Snapshot files of etcd, both ways: etcd restores what this store has saved, and the store imports what
# etcd has saved, with all revisions since the last compaction.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/247_etcd_files.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Etcd qw(etcdctl etcd_tool);
use File::Copy;
use IPC::Run;
use JSON::XS;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $folder  = PostgreSQL::Test::Utils::tempdir();
my $restore = "$FindBin::RealBin/../scripts/restore";
my $json    = JSON::XS->new->canonical;

# The output of a program, or what went wrong
sub output_of
{
	my (@command) = @_;
	my ($out, $err) = ('', '');
	IPC::Run::run(\@command, '<', \undef, '>', \$out, '2>', \$err) or return "failed: $err";
	return $out;
}

# What clients see in an etcd or a gateway: at a revision, or now
sub contents
{
	my ($endpoints, $revision, @login) = @_;
	my $run = etcdctl($endpoints, @login, 'get', '', '--prefix', '-w', 'json', $revision ? "--rev=$revision" : ());
	return $run->{err} =~ /(required revision has been compacted)/ ? $1 : "failed: $run->{err}" if $run->{code} != 0;
	return $json->encode($json->decode($run->{out})->{kvs} // []);
}

# Compare two of them, now and at earlier revisions
sub same_history
{
	my ($what, $got, $expected, $revisions, @login) = @_;
	is(contents($got, 0, @login), contents($expected, 0, @login), "$what: the same keys, with their revisions");
	is(scalar(grep { contents($got, $_, @login) ne contents($expected, $_, @login) } @$revisions), 0,
		"$what: the same history, back to the compacted revision");
	return;
}

# Events since a revision, as one line a change
sub events
{
	my ($endpoints, $from, @login) = @_;
	my $run = Etcd::etcdctl_start($endpoints, @login, 'watch', '', '--prefix', "--rev=$from");
	$run->{run}->pump until $run->{out} =~ /the-end\n\n?$/ || !$run->{run}->pumpable;
	Etcd::etcdctl_stop($run);
	return $run->{out};
}

# ---------------------------------------------------------------------------
# From this store to etcd
# ---------------------------------------------------------------------------

my $cluster = QuorumCluster->new('etcd_files', gateway => 1)->start;
my ($one) = $cluster->followers;

$cluster->sql($one, <<'SQL');
SELECT count(quorum.lease_grant(600 + i, i)) FROM generate_series(1, 500) i;
SELECT count(quorum.put('k/' || i % 400, repeat('v', i % 300), lease => CASE WHEN i % 7 = 0 THEN i % 500 + 1 END)) FROM generate_series(1, 3000) i;
SELECT count(quorum.delete('k/' || i * 3)) FROM generate_series(1, 100) i;
SELECT quorum.compact(quorum.revision() - 1500);
SELECT count(quorum.put('large/' || i, repeat(i::text, 200000))) FROM generate_series(1, 5) i;
SELECT count(t) FROM generate_series(1, 20) i, LATERAL (SELECT array_agg(quorum.op_put('t/' || n, i::text)) AS ops FROM generate_series(1, 100) n) o, quorum.txn(NULL::quorum.compare[], o.ops) t;
SELECT count(quorum.delete('t/', prefix => true)), count(quorum.put('t/new', '1'));
SELECT quorum.put('the-end', 'the-end');
SELECT quorum.user_add('root', 'of-root'), quorum.user_add('alice', 'of-alice'), quorum.user_add('nobody');
SELECT quorum.role_add('reader'), quorum.role_grant_permission('reader', 'read', 'k/', prefix => true);
SELECT quorum.user_grant_role('root', 'root'), quorum.user_grant_role('alice', 'reader');
SQL
$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;
my ($revision, $compacted, $keys) = split(/\|/, $cluster->sql($one, 'SELECT revision, compacted_revision, keys FROM quorum.status'));
my @revisions = ($compacted, $compacted + 1, $compacted + 700, $revision - 30, $revision - 10, $revision - 1, $compacted - 1);

my $saved = "$folder/saved";
my $run   = etcdctl($cluster->endpoint($one), 'snapshot', 'save', $saved);
is($run->{code}, 0, 'etcdctl saves a snapshot') or diag($run->{err});
my $status = $json->decode(output_of('etcdctl', 'snapshot', 'status', $saved, '-w', 'json'));
is($status->{revision}, $revision, 'its status: the revision');
is($status->{totalSize}, (-s $saved) - 32, 'and the size');

sub check_pages
{
	my ($file) = @_;
  SKIP:
	{
		my $tool = etcd_tool('bbolt') or skip('no bbolt: scripts/etcd-tools builds it where there is Go', 1);
		like(output_of($tool, 'check', $file), qr/^OK/, 'bbolt finds no fault in its pages');
	}
	return;
}
check_pages($saved);

# The hash of all changes since the compaction, which etcd's members compare.  The tool writes to its file.
sub hash_kv
{
	my ($file) = @_;
	copy($file, "$folder/hashed") or die "could not copy: $!";
	return output_of(etcd_tool('etcdutl'), 'hashkv', "$folder/hashed", '-w', 'json') =~ /"hash":(\d+)/ ? $1 : 'none';
}

my $etcd = Etcd->new(snapshot => $saved)->start;
same_history("Debian's etcd", $etcd->endpoints, $cluster->endpoint($one), \@revisions);
is(contents($etcd->endpoints, $compacted - 1), 'required revision has been compacted', 'it is compacted there too');
is(events($etcd->endpoints, $compacted + 1), events($cluster->endpoint($one), $compacted + 1), 'watches get the same events');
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

# SQL gives the same file, except for what changes by itself
append_to_file("$folder/sql", join('', map { pack('H*', $_) } split(/\n/, $cluster->sql($one, "SELECT encode(quorum.export(format => 'etcd'), 'hex')"))));
check_pages("$folder/sql");
SKIP:
{
	etcd_tool('etcdutl') or skip('no etcdutl: scripts/etcd-tools builds it where there is Go', 1);
	like(hash_kv($saved), qr/^\d+$/, 'a hash of all changes');
	is(hash_kv("$folder/sql"), hash_kv($saved), 'quorum.export() gives the same file');
}
is(($cluster->sql_error($one, "SELECT quorum.export(format => 'none')"))[0], '22023', 'it knows two formats');

# ---------------------------------------------------------------------------
# From etcd to this store
# ---------------------------------------------------------------------------

etcdctl($etcd->endpoints, 'put', 'from/etcd', $_) for 1 .. 20;
etcdctl($etcd->endpoints, 'del', 'the-end');
etcdctl($etcd->endpoints, 'put', 'the-end', 'the-end');
etcdctl($etcd->endpoints, 'user', 'add', 'bob:of-bob');
etcdctl($etcd->endpoints, 'user', 'grant-role', 'bob', 'reader');
etcdctl($etcd->endpoints, 'auth', 'enable');
my @root = ('--user=root:of-root');
my $from_etcd = "$folder/from_etcd";
is(etcdctl($etcd->endpoints, @root, 'snapshot', 'save', $from_etcd)->{code}, 0, 'etcd saves a snapshot');
like(output_of($restore, '--check', $from_etcd), qr/ is whole: /, 'it is whole');

my $target = QuorumCluster->new('from_etcd_files', gateway => 1)->start;
my ($t) = $target->followers;
my $newest = $revision + 22;
like(output_of($restore, $from_etcd, $target->conninfo($t)), qr/the store is at revision $newest$/, 'it is imported, with its revisions');
$target->sql($_, 'SELECT quorum.read_barrier()') for $target->members;
same_history('this store', $target->endpoint($t), $etcd->endpoints, [ @revisions, $newest - 5 ], @root);
is(events($target->endpoint($t), $compacted + 1, @root), events($etcd->endpoints, $compacted + 1, @root), 'watches get the same events');
is($target->sql($t, 'SELECT count(*), sum(keys) FROM quorum.leases'), $cluster->sql($one, 'SELECT count(*), sum(keys) FROM quorum.leases'), 'it has the leases');
is(etcdctl($target->endpoint($t), "--user=$_:of-$_", 'get', 'k/399')->{code}, 0, "$_ logs in with the password from etcd") for qw(alice bob root);
like(etcdctl($target->endpoint($t), '--user=bob:other', 'get', 'k/399')->{err}, qr/invalid user ID or password/, 'and with no other');
is($target->differences, '', 'all members have the same');
is($target->findings, '', 'and sound pages');

SKIP:
{
	etcd_tool('etcdutl') or skip('no etcdutl: scripts/etcd-tools builds it where there is Go', 1);
	etcdctl($target->endpoint($t), @root, 'snapshot', 'save', "$folder/again");
	is(hash_kv("$folder/again"), hash_kv($from_etcd), 'saved again, it has the same hash of all changes');
}

# Work goes on, and so do compactions.
is($target->sql($t, "SELECT quorum.put('next', '1')"), $newest + 1, 'the next write gets the next revision');
$target->sql($t, 'SELECT quorum.compact(quorum.revision(), physical => true)');
my $live = $target->sql($t, 'SELECT keys FROM quorum.status');
ok($target->wait_until('compaction', sub { $target->sql($t, 'SELECT count(*) FROM quorum.mvcc') <= $live }), 'a compaction removes the history');
is($target->findings, '', 'sound pages after it');

# ---------------------------------------------------------------------------
# Newer versions of etcd, both ways
# ---------------------------------------------------------------------------

for my $version ('-3.5', '-3.6', '')
{
  SKIP:
	{
		my ($program, $tool) = map { etcd_tool("$_$version") } qw(etcd etcdutl);
		$program && $tool or skip("no etcd$version and etcdutl$version: scripts/etcd-tools builds them where there is Go", 1);
		my $name = $version ? "etcd$version" : 'the newest etcd';

		my $status = $json->decode(output_of($tool, 'snapshot', 'status', $saved, '-w', 'json'));
		is("$status->{revision} $status->{totalSize}", "$revision " . ((-s $saved) - 32), "$name: status of our file");
		is($status->{totalKey}, $keys, "$name counts the keys") unless $version;
		my $newer = Etcd->new(snapshot => $saved, program => $program, restore => $tool)->start;
		same_history("$name with our file", $newer->endpoints, $cluster->endpoint($one), \@revisions);

		etcdctl($newer->endpoints, 'put', "from/etcd$version", $_) for 1 .. 3;
		is(etcdctl($newer->endpoints, 'snapshot', 'save', "$folder/newer$version")->{code}, 0, "$name saves a snapshot");
		my $importer = QuorumCluster->new('newer' . ($version =~ tr/0-9//cdr), members => 1, gateway => 1)->start;
		like(output_of($restore, "$folder/newer$version", $importer->conninfo(1)), qr/the store is at revision @{[ $revision + 3 ]}$/, 'it is imported');
		same_history("this store with the file of $name", $importer->endpoint(1), $newer->endpoints, [ @revisions, $revision + 2 ]);
		is(etcdctl($importer->endpoint(1), 'auth', 'enable')->{code}, 0, 'the users are there');
		is(etcdctl($importer->endpoint(1), '--user=alice:of-alice', 'get', 'k/399')->{code}, 0, 'and log in with their passwords');
		$importer->stop;
		$newer->stop;
	}
}

# ---------------------------------------------------------------------------
# Other files
# ---------------------------------------------------------------------------

# The folder of an etcd
my $data = $etcd->data_folder(1);
like(output_of($restore, '--check', $data), qr/running etcd/, 'the database of a running etcd is refused');
$etcd->shut_down;
my $bumped = output_of($restore, '--replace', '--revision', 'bump', $data, $target->conninfo($t));
like($bumped, qr/the store is at revision 1\d{9}$/, 'that of a stopped one is imported, here above the existing revisions');
is($target->sql($t, "SELECT quorum.get('from/etcd'), quorum.get('next') IS NULL"), '20|t', 'it is complete');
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
}
note("$lost damaged databases were refused, $imported were damaged within a value");
cmp_ok($lost, '>', 0, 'a damaged database without a digest is refused, not misread');
is($target->differences, '', 'all members have the same');

$cluster->stop;
$target->stop;
done_testing();

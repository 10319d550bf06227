# Snapshot files with the programs of etcd 3.5 to 3.7: these check, hash and restore what this store
# has saved, and the store imports what they have saved.
#
# Tier: all
# Needs: etcd, etcd-3.5, etcd-3.6, etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/newer_etcd_files.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp;
use Etcd qw(etcdctl etcd_tool);
use EtcdFiles qw(fill_store output_of same_history);
use File::Copy;
use JSON::XS;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my @versions = ('-3.5', $ENV{PGQ_SOAK} ? '-3.6' : (), '');
for my $program ('bbolt', map { ("etcd$_", "etcdutl$_") } @versions)
{
	etcd_tool($program)
	  or plan(skip_all => "no $program: scripts/etcd-tools builds it where there is Go");
}

my $folder = PostgreSQL::Test::Utils::tempdir();
my $restore = "$FindBin::RealBin/../../scripts/restore";
my $cluster = QuorumCluster->new(
	'newer_files',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '60s'")->start;
my ($revision, undef, $keys, @revisions) = fill_store($cluster, 1);

# The hash of all changes since the compaction, which etcd's members compare.  The tool writes to its file.
sub hash_kv
{
	my ($file) = @_;
	copy($file, "$folder/hashed") or croak "could not copy: $!";
	return output_of(etcd_tool('etcdutl'), 'hashkv', "$folder/hashed", '-w', 'json') =~
	  /"hash":(\d+)/ ? $1 : 'none';
}

my $saved = "$folder/saved";
is(etcdctl($cluster->endpoint(1), 'snapshot', 'save', $saved)->{code},
	0, 'etcdctl saves a snapshot');
append_to_file(
	"$folder/sql",
	join('',
		map { pack('H*', $_) }
		  split(/\n/, $cluster->sql(1, "SELECT encode(quorum.export(format => 'etcd'), 'hex')"))));
like(output_of(etcd_tool('bbolt'), 'check', "$folder/$_"),
	qr/^OK/, "$_: bbolt finds no fault in the pages")
  for qw(saved sql);
like(hash_kv($saved), qr/^\d+$/, 'a hash of all changes');
is(hash_kv("$folder/sql"), hash_kv($saved), 'quorum.export() gives the same file');

for my $version (@versions)
{
	my ($program, $tool) = map { etcd_tool("$_$version") } qw(etcd etcdutl);
	my $name = $version ? "etcd$version" : 'the newest etcd';

	my $status = decode_json(output_of($tool, 'snapshot', 'status', $saved, '-w', 'json'));
	is( "$status->{revision} $status->{totalSize}",
		"$revision " . ((-s $saved) - 32),
		"$name: status of our file");
	is($status->{totalKey}, $keys, "$name counts the keys") unless $version;
	my $newer = Etcd->new(snapshot => $saved, program => $program, restore => $tool)->start;
	same_history("$name with our file", $newer->endpoints, $cluster->endpoint(1), \@revisions);

	etcdctl($newer->endpoints, 'put', "from/etcd$version", $_) for 1 .. 3;
	is(etcdctl($newer->endpoints, 'snapshot', 'save', "$folder/newer$version")->{code},
		0, "$name saves a snapshot");
	my $importer = QuorumCluster->new(
		'newer' . ($version =~ tr/0-9//cdr),
		members => 1,
		gateway => 1,
		conf => "pg_quorum.request_timeout = '60s'")->start;
	like(
		output_of($restore, qw(--revision keep), "$folder/newer$version", $importer->conninfo(1)),
		qr/the store is at revision @{[ $revision + 3 ]}$/,
		'it is imported');
	same_history(
		"this store with the file of $name",
		$importer->endpoint(1),
		$newer->endpoints, [ @revisions, $revision + 2 ]);
	is(etcdctl($importer->endpoint(1), 'auth', 'enable')->{code}, 0, 'the users are there');
	is(etcdctl($importer->endpoint(1), '--user=alice:of-alice', 'get', 'k/399')->{code},
		0, 'and log in with their passwords');
	$importer->stop;
	$newer->stop;
}

# Through Debian's etcd and back
my $etcd = Etcd->new(snapshot => $saved)->start;
etcdctl($etcd->endpoints, 'put', 'from/etcd', $_) for 1 .. 20;
etcdctl($etcd->endpoints, 'del', 'the-end');
etcdctl($etcd->endpoints, 'put', 'the-end', 'the-end');
etcdctl($etcd->endpoints, 'snapshot', 'save', "$folder/from_etcd");
my $target = QuorumCluster->new(
	'again',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '60s'")->start;
like(
	output_of($restore, qw(--revision keep), "$folder/from_etcd", $target->conninfo(1)),
	qr/the store is at revision @{[ $revision + 22 ]}$/,
	"a file of Debian's etcd is imported");
etcdctl($target->endpoint(1), 'snapshot', 'save', "$folder/again");
is( hash_kv("$folder/again"),
	hash_kv("$folder/from_etcd"),
	'saved again, it has the same hash of all changes');

$target->stop;
$cluster->stop;
done_testing();

# Reads and exports that are under way when the member gives up its data: they fail instead of ending early.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/replaced_store.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('replaced_store', conf => "pg_quorum.request_timeout = '2min'")->start;
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT (quorum.txn(NULL, array_agg(quorum.op_put('k/' || i, repeat('x', 1000))), NULL)).succeeded
	FROM generate_series(1, 3000) i GROUP BY i / 100");
$cluster->sql(1, "SELECT count(quorum.lease_grant('1 hour')) FROM generate_series(1, 1000)");
$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;

# A quarantined member may call rejoin(), which empties its store.
my ($victim) = $cluster->followers;
my $data = $cluster->node($victim)->data_dir;
$cluster->node($victim)->stop('fast');
unlink("$data/pg_quorum.identity") or die "could not remove pg_quorum.identity: $!";
$cluster->start_member($victim);
$cluster->wait_until('quarantine', sub { ($cluster->try_sql($victim, 'SELECT role FROM quorum.status') // '') eq 'quarantined' });

# Three readers have read a part.
my %part = (
	'SELECT FROM quorum.mvcc' => 'SELECT key FROM quorum.mvcc',
	'export()' => 'SELECT length(quorum.export(serializable => true))',
	'export() for etcd' => "SELECT length(quorum.export(serializable => true, format => 'etcd'))");
my %reader;
for my $what (sort keys %part)
{
	my $session = $reader{$what} = $cluster->session($victim);
	$cluster->send_to($session, "\\set VERBOSITY verbose\nBEGIN;\nDECLARE c CURSOR FOR $part{$what};\nFETCH 1 FROM c;\n\\echo begun");
	ok($cluster->hear($session, qr/begun/), "$what has begun");
}

# A fourth one is held within a call.
append_to_file("$data/fault.hold_read", '');
append_to_file("$data/fault.long_read", 'pause');
my $range = $reader{'range()'} = $cluster->session($victim);
$cluster->send_to($range, "\\set VERBOSITY verbose\nSELECT count(*) FROM quorum.range('k/', prefix => true, serializable => true);\n\\echo ended");
ok($cluster->wait_until('a read', sub { !-e "$data/fault.long_read" }), 'range() has begun');

is($cluster->sql($victim, 'SELECT quorum.rejoin()'), 't', 'the store was replaced');

unlink("$data/fault.hold_read");
$cluster->send_to($reader{$_}, "FETCH ALL FROM c;\n\\echo ended") for keys %part;
for my $what (sort keys %reader)
{
	$cluster->hear($reader{$what}, qr/ended/);
	like($reader{$what}{out}, qr/ERROR:\s+40001: store was replaced while it was read/, "$what fails");
}

# The members become equal again.
ok($cluster->wait_until('rejoin', sub { ($cluster->try_sql($victim, 'SELECT role FROM quorum.status') // '') =~ /follower|leader/ }), 'the member joins again');
is($cluster->sql($victim, "SELECT count(*) FROM quorum.range('k/', prefix => true)"), 3000, 'and has everything');
is($cluster->differences, '', 'all members are equal');
$cluster->stop;
done_testing();

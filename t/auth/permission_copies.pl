# etcd can store a permission several times.  A revocation, or a grant of a lower type, reaches all
# copies, however they have come.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/permission_copies.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl);
use EtcdFiles qw(output_of);
use EtcdWal qw(copy_folder etcd_call);
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my %prefix = (key => 'a', range_end => 'b');

sub grant
{
	my ($to, $role, $type, %range) = @_;
	return etcd_call($to, 'auth/role/grant',
		{ name => $role, perm => { permType => $type, %range } })->{message} // 'ok';
}

sub revoke
{
	my ($to, $role) = @_;
	return etcd_call($to, 'auth/role/revoke', { role => $role, %prefix })->{message} // 'ok';
}

# The types of the permissions for the prefix
sub copies
{
	my ($of, $role) = @_;
	return join(' ',
		map { $_->{permType} // 'READ' }
		grep { $_->{range_end} } @{ etcd_call($of, 'auth/role/get', { role => $role })->{perm} });
}

sub reaches_all
{
	my ($to, $when) = @_;
	like(copies($to, $_), qr/ READWRITE/, "$when: role $_ has copies") for qw(revoked lowered);
	is(revoke($to, 'revoked') . copies($to, 'revoked'), 'ok', 'a revocation leaves none');
	is(grant($to, 'lowered', 'READ', %prefix) . ' ' . copies($to, 'lowered'),
		'ok READ', 'a grant leaves only itself');
	return;
}

my $etcd = Etcd->new->start;
my $old = $etcd->endpoint(1);
for my $role (qw(revoked lowered))
{
	etcd_call($old, 'auth/role/add', { name => $role });
	grant($old, $role, 'READ', key => 'a');
	grant($old, $role, 'READWRITE', %prefix) for 1 .. 3;
}
etcd_call($old, 'kv/put', { key => 'a' });
my $snapshot = "$etcd->{folder}/snapshot";
etcdctl($old, qw(snapshot save), $snapshot);

sub restore
{
	my ($cluster, $from) = @_;
	return unlike(
		output_of(
			"$FindBin::RealBin/../../scripts/restore",
			qw(--replace --everything --yes --revision bump),
			$from,
			$cluster->conninfo(1)),
		qr/^failed/,
		'restored');
}

my $single = QuorumCluster->new(
	'copies',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '120s'")->start;
$single->sql(1, "SELECT quorum.import_from_etcd('http://$old')");
reaches_all($single->endpoint(1), 'after an import');
restore($single, $snapshot);
reaches_all($single->endpoint(1), 'from a snapshot');

# Requests that only the WAL has, have the effect that they had in etcd.
$etcd->stop_member(1);
my $database = slurp_file($etcd->data_folder(1) . '/member/snap/db');
$etcd->start;
revoke($old, 'revoked');
grant($old, 'lowered', 'READ', %prefix);
my $crashed = copy_folder($etcd->data_folder(1));
unlink("$crashed/member/snap/db");
append_to_file("$crashed/member/snap/db", $database);
restore($single, $crashed);
is(copies($single->endpoint(1), $_), copies($old, $_), "$_ in the WAL: as in etcd")
  for qw(revoked lowered);
$single->stop;

done_testing();

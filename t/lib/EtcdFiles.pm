# EtcdFiles - what the tests of etcd's snapshot files share.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdFiles.pm

package EtcdFiles;

use strict;
use warnings;
use Etcd qw(etcdctl);
use Exporter 'import';
use IPC::Run;
use JSON::XS;
use Test::More;

our @EXPORT_OK = qw(contents fill_store output_of same_history);

my $json = JSON::XS->new->canonical;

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
	my $run = etcdctl($endpoints, @login, 'get', '', '--prefix', '-w', 'json',
		$revision ? "--rev=$revision" : ());
	return $run->{err} =~ /(required revision has been compacted)/ ? $1 : "failed: $run->{err}"
	  if $run->{code} != 0;
	return $json->encode($json->decode($run->{out})->{kvs} // []);
}

# Compare two of them, now and at earlier revisions
sub same_history
{
	my ($what, $got, $expected, $revisions, @login) = @_;
	is( contents($got, 0, @login),
		contents($expected, 0, @login),
		"$what: the same keys, with their revisions");
	is( scalar(grep { contents($got, $_, @login) ne contents($expected, $_, @login) } @$revisions),
		0,
		"$what: the same history, back to the compacted revision");
	return;
}

# Write keys, leases and users through a member.  Returns the revision, the compacted revision,
# the number of keys, and revisions that are worth a comparison.
sub fill_store
{
	my ($cluster, $member) = @_;
	$cluster->sql($member, <<'SQL');
SELECT count(quorum.lease_grant(6000 + i, i)) FROM generate_series(1, 500) i;
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.txn(NULL, ops)) FROM (
	SELECT array_agg(quorum.op_put('k/' || i % 400, repeat('v', i % 300), lease => CASE WHEN i % 7 = 0 THEN i % 500 + 1 ELSE 0 END)) AS ops
	FROM generate_series(1, 3000) i GROUP BY i / 5 ORDER BY i / 5) t;
SELECT count(quorum.delete('k/' || i * 3)) FROM generate_series(1, 100) i;
SELECT quorum.compact(quorum.revision() - 380);
SELECT count(quorum.put('large/' || i, repeat(i::text, 200000))) FROM generate_series(1, 5) i;
SELECT count(t) FROM generate_series(1, 20) i, LATERAL (SELECT array_agg(quorum.op_put('t/' || n, i::text)) AS ops FROM generate_series(1, 100) n) o, quorum.txn(NULL::quorum.compare[], o.ops) t;
SELECT count(quorum.delete('t/', prefix => true)), count(quorum.put('t/new', '1'));
SELECT quorum.put('the-end', 'the-end');
SELECT quorum.user_add('root', 'of-root'), quorum.user_add('alice', 'of-alice'), quorum.user_add('nobody');
SELECT quorum.role_add('reader'), quorum.role_grant_permission('reader', 'read', 'k/', prefix => true);
SELECT quorum.user_grant_role('root', 'root'), quorum.user_grant_role('alice', 'reader');
SQL
	$cluster->sql($_, 'SELECT quorum.read_barrier()') for $cluster->members;
	my ($revision, $compacted, $keys) = split(/\|/,
		$cluster->sql($member, 'SELECT revision, compacted_revision, keys FROM quorum.status'));
	return (
		$revision,
		$compacted,
		$keys,
		$compacted,
		$compacted + 1,
		$compacted + 140,
		$revision - 30,
		$revision - 10,
		$revision - 1,
		$compacted - 1);
}

1;

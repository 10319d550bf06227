# The data directories of etcd 3.5 to 3.7 are taken over: after a crash, and as etcdutl restores them.
#
# Tier: all
# Needs: etcd, etcd-3.5, etcd-3.6, etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/newer_etcd_dirs.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl etcd_tool);
use EtcdFiles qw(output_of);
use EtcdWal qw(all_of etcd_ahead etcd_call);
use Gateway 'reload_gateway';
use QuorumCluster;
use Test::More;

my @versions = ('-3.5', $ENV{PGQ_SOAK} ? '-3.6' : (), '');
for my $program (map { ("etcd$_", "etcdutl$_") } @versions)
{
	etcd_tool($program)
	  or plan(skip_all => "no $program: scripts/etcd-tools builds it where there is Go");
}

my $cluster = QuorumCluster->new('newer_dirs', members => 1, gateway => 1)->start;
my $endpoint = $cluster->endpoint(1);

# Found the cluster anew.  Returns the reason if the directory is refused.
sub take_over
{
	my ($folder) = @_;
	my $reason;
	$cluster->sql(1, 'SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
	$cluster->node(1)
	  ->append_conf('postgresql.conf',
		"pg_quorum.etcd_data_dir = '$folder'\npg_quorum.request_timeout = '1s'");
	$cluster->node(1)->restart;
	$cluster->sql(1, 'CREATE EXTENSION pg_quorum');
	$cluster->wait_until(
		'the takeover',
		sub {
			$reason = $cluster->try_sql(1,
				"SELECT reason FROM quorum.status WHERE reason ~ 'cannot be taken over'");
			return $reason || defined $cluster->try_sql(1, 'SELECT quorum.revision()');
		},
		300);
	return $reason if $reason;
	$cluster->await_gateways;
	reload_gateway($cluster->node(1), $endpoint, request_timeout => '60s');
	return '';
}

sub members
{
	my ($of) = @_;
	my $token =
	  etcd_call($of, 'auth/authenticate', { name => 'root', password => 'of-root' })->{token};
	my $list = etcd_call($of, 'cluster/member/list', {}, $token);
	return join("\n",
		@{ $list->{header} }{qw(cluster_id member_id)},
		sort map { "$_->{ID} @{ $_->{peerURLs} } " . ($_->{isLearner} ? 'learner' : $_->{name}) }
		  @{ $list->{members} });
}

# Passwords and changes of members that only the WAL has
sub write_more
{
	my ($to) = @_;
	my $works = sub {
		my @call = @_;
		my $answer = etcd_call($to, @call);
		die "$call[0]: $answer->{message}" if $answer->{code};
		$answer;
	};
	my $add = sub {
		$works->('cluster/member/add', { peerURLs => ["http://127.0.0.1:$_[0]"], isLearner => \1 })
		  ->{member}{ID};
	};
	$works->('auth/user/add', { name => 'bob', password => 'first' });
	$works->('auth/user/changepw', { name => 'bob', password => 'of-bob' });
	$works->('cluster/member/remove', { ID => $add->(PostgreSQL::Test::Cluster::get_free_port()) });
	$add->(PostgreSQL::Test::Cluster::get_free_port());
	return;
}

# More than a segment of the WAL
sub write_much
{
	my ($to) = @_;
	etcd_call(
		$to, 'kv/txn',
		{
			compare => [ { key => 'a', target => 'VALUE', value => 'x' x 1_400_000 } ],
			success => [ { request_put => { key => 'never' } } ],
			failure => [ { request_put => { key => "much/$_" } } ]
		}) for 1 .. 50;
	return;
}

for my $version (@versions)
{
	my ($program, $tool) = map { etcd_tool("$_$version") } qw(etcd etcdutl);
	my $name = $version ? "etcd$version" : 'the newest etcd';
	my $etcd = Etcd->new(program => $program, extra => ['--strict-reconfig-check=false']);
	my $crashed = etcd_ahead($etcd, sub { write_more($_[0]); write_much($_[0]) unless $version });
	my ($history, $keys, $members) =
	  (all_of($etcd->endpoint(1)), all_of($etcd->endpoint(1), 0), members($etcd->endpoint(1)));
	my $snapshot = "$etcd->{folder}/snapshot";
	etcdctl($etcd->endpoints, qw(--user=root:of-root snapshot save), $snapshot);

	is(scalar(() = glob("$crashed/member/wal/*.wal")), 2, 'the WAL has two segments')
	  unless $version;
	like(
		take_over($etcd->data_folder(1)),
		qr/in use by a running etcd/,
		"$name: refused while it runs");
	$etcd->shut_down;
	for my $case ([ 'after a crash', $crashed ], [ 'after a stop', $etcd->data_folder(1) ])
	{
		my ($when, $folder) = @$case;
		is(take_over($folder), '', "$name: taken over $when");
		is(all_of($endpoint), $history, 'with the same keys, history, leases and users');
		is(members($endpoint), $members, 'the same ids and members');
		ok( etcd_call($endpoint, 'auth/authenticate', { name => 'bob', password => 'of-bob' })
			  ->{token},
			'and the last password');
	}

	my $bumped = "$etcd->{folder}/bumped";
	output_of(
		$tool, qw(snapshot restore),
		$snapshot, '--data-dir',
		$bumped, qw(--name n1 --bump-revision 1000000 --mark-compacted),
		'--initial-cluster', 'n1=' . $etcd->peer_url(1),
		'--initial-advertise-peer-urls', $etcd->peer_url(1));
	is(take_over($bumped), '', "$name: a directory with --bump-revision is taken over");
	is( all_of($endpoint, 0),
		$keys =~ s/^(\d+)/$1 + 1_000_000/er,
		'with the same keys, at the higher revision');
	is($cluster->sql(1, 'SELECT compacted_revision = revision FROM quorum.status'),
		't', 'and without history');
	is($cluster->findings, '', 'the pages are sound');

	next if $version ne '-3.5';
	my $old = Etcd->new(snapshot => $snapshot);
	is(take_over($old->data_folder(1)), '', "so is a directory that Debian's etcdctl has restored");
	is(all_of($endpoint), $history, 'with its history');
}

$cluster->stop;
done_testing();

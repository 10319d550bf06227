# "role --quota" bounds the bytes below a prefix in SQL, through a proxy and in the API of etcd, on
# all members, and after a restart, another prefix and a restore.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/role_quota.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Doors 'sql_with';
use IPC::Run;
use LocalMembers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumNode;
use Test::More;
use Timeout 'eventually';

my $members = LocalMembers->new;
my $files = PostgreSQL::Test::Utils::tempdir_short();
my ($ca, $shop) = ($members->home('n1') . '/n1/tls/ca.crt', "$files/shop/shop");
my $url = 'https://127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port();

sub role { my (@words) = @_; return $members->command('n1', 'role', @words) }

sub as_shop
{
	my ($name, $sql) = @_;
	return sql_with({ sql => $members->port($name) }, $ca, $shop, 'shop', $sql);
}

# The bytes that a member counts for the role, by the error for a value that can never fit
sub bytes_on
{
	my ($name, $prefix) = @_;
	my $put =
	  "SELECT quorum.txn(NULL, ARRAY[quorum.op_put('${prefix}probe', repeat('x', 200000))], NULL)";
	if (eval { $members->sql($name, $put); 1 })
	{
		$members->sql($name, "SELECT quorum.delete('${prefix}probe')");
		return 'no limit';
	}
	return $@ =~ /Its keys take (\d+) bytes/ ? $1 : $@;
}

sub counts
{
	my ($what, $bytes, $prefix, @names) = @_;
	for my $name (@names)
	{
		my $seen;
		eventually("$what: $name counts $bytes bytes",
			sub { ($seen = bytes_on($name, $prefix)) eq $bytes })
		  or diag($seen);
	}
	return;
}

like($members->create('n1', '--client-url', $url), qr/\A0: /, 'a member');
like($members->join_to(qw(n2 n1 --learner)), qr/\A0: /, 'and a learner');

like(role(qw(shop --quota 1MB)), qr/\A1: .*no prefix/, 'a quota needs a prefix');
like(role(qw(shop --prefix {database}/ --quota 1MB)), qr/\A1: .*no prefix/, 'that is fixed');
like(role(qw(shop --prefix shop/ --quota), $_), qr/\A1: .*cannot be used as a quota/, "not $_")
  for qw(500 0MB 1XB 99999999TB);
like(role(), qr/has no roles/, 'none of that has made a role');
like(role(qw(free)), qr/\A0: /, 'a role without a prefix');
like(role(qw(free --quota 1MB)), qr/\A1: .*no prefix/s, 'gets no quota');

like(
	role(qw(shop --certificate --prefix shop/ --quota 100kB)),
	qr/\A0: .*quota of 100 kB, history included/s,
	'a role with a quota');
like($members->command(qw(n1 client-certificate shop --out), "$files/shop"),
	qr/\A0: /, 'and its certificate');
like(role(), qr/^Role "shop" has a quota of 100 kB/m, 'the list shows it');
unlike(role(qw(shop --quota 102400B --if-needed)), qr/will be kept/, 'the same one is not needed');

# A version of "shop/a" counts with 6 bytes of key and 64 more.
my $put = q{SELECT quorum.put('a', repeat('x', 30000))};
like(as_shop('n1', $put), qr/\A0: /, "version $_ fits") for 1 .. 3;
counts('history', 3 * 30_070, 'shop/', qw(n1 n2));
my $refusal = qr/role "shop" has reached its quota.*pg_quorum role shop --quota/s;
like(as_shop($_, $put), $refusal, "the next is refused on $_") for qw(n1 n2);

local $ENV{ETCDCTL_API} = 3;
my @etcdctl = (
	qw(etcdctl --command-timeout=2m --dial-timeout=2m --endpoints),
	$url, '--cacert', $ca, '--cert', "$shop.crt", '--key', "$shop.key");
IPC::Run::run([ @etcdctl, qw(put shop/a), 'x' x 30_000 ], '>&', \my $output);
like($output, qr/database space exceeded/, "in etcd's API");

my $proxy = QuorumNode->new('proxy');
$proxy->init;
$proxy->append_conf('postgresql.conf', <<"CONF");
shared_preload_libraries = 'pg_quorum'
pg_quorum.request_timeout = '60s'
pg_quorum.proxy_for = 'host=127.0.0.1 port=@{[ $members->port('n1') ]} dbname=postgres user=shop sslmode=verify-full sslrootcert=$ca sslcert=$shop.crt sslkey=$shop.key'
CONF
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
like(($proxy->psql('postgres', $put))[2], $refusal, 'and through a proxy');
$proxy->stop;

is($members->sql(n1 => q{SELECT quorum.put('other', repeat('x', 300000)) > 0}), 't',
	'others write');
like(as_shop('n1', q{SELECT quorum.put('b', 'x')}), qr/\A0: /, 'what fits is taken');
like(as_shop('n1', q{SELECT quorum.delete('b')}), qr/\A0: /, 'and so is a deletion');
$members->sql(n1 => q{SELECT quorum.put('other', ''); SELECT quorum.compact(quorum.revision())});
counts('a compaction', 30_070, 'shop/', qw(n1 n2));
like(as_shop('n2', $put), qr/\A0: /, 'makes room');
like($members->command(qw(n2 restart)), qr/\A0: /, 'a restart');
counts('a restart', 2 * 30_070, 'shop/', 'n2');

like($members->command(qw(n1 backup), "$files/backup"), qr/\A0: /, 'a backup');
like($members->create('again', '--restore', "$files/backup"), qr/\A0: /, 'is restored');
like($members->command(qw(again role)), qr/"shop" has a quota of 100 kB/, 'with the quota');
counts('a restore, which has no history', 30_070, 'shop/', 'again');

$members->sql(n1 => q{SELECT quorum.put('new/a', 'x')});
like(role(qw(shop --prefix new/ --yes)), qr/\A0: .*quota of 100 kB/s, 'another prefix');
counts('another prefix', 70, 'new/', qw(n1 n2));
is(bytes_on('n1', 'shop/'), 'no limit', 'the former one has no limit');

like(role(qw(shop --quota none)), qr/\A0: .*no quota any more/s, 'the quota is lifted');
is(bytes_on('n2', 'new/'), 'no limit', 'at once');
like(role(qw(shop --quota 1kB)), qr/\A0: /, 'a quota below what the role has');
like(as_shop('n1', q{SELECT quorum.delete('a')}), qr/\A0: /, 'lets it delete');
like(role(qw(shop --drop --yes)), qr/\A0: /, 'the role is dropped');
unlike(role(qw(shop --prefix new/)), qr/\A[^0]|quota/, 'a new one of its name has no quota');

done_testing();

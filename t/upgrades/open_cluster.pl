# An upgrade locks nobody out of an open cluster, and "auth on" closes it for all but its roles.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/open_cluster.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use IPC::Run;
use LocalMembers;
use PostgreSQL::Test::Utils;
use Releases;
use Test::More;

my $release = last_release();
my $members = LocalMembers->new(n1 => $release);
my $files = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([qw(pg_config --bindir)]);
my $url = 'https://127.0.0.1:' . $members->port('api');

# A new package replaces the files at the same path.
sub install
{
	my ($programs) = @_;
	unlink("$files/bin");
	symlink($programs, "$files/bin") or BAIL_OUT("symlink: $!");
	return;
}

sub works
{
	my (@words) = @_;
	return like($members->command_with_input("secret\n", 'n1', @words), qr/\A0: /, "@words[0, 1]");
}

sub output_of
{
	my (@program) = @_;
	IPC::Run::run(\@program, '<', \undef, '>&', \my $output, IPC::Run::timeout(120));
	return $output =~ s/\s+\z//r;
}

sub get_in_sql
{
	my ($name, $key) = @_;
	my $port = $members->port('n1');
	return output_of(
		qw(psql -XAtqw -c),
		"SELECT quorum.get('$key')",
		"host=127.0.0.1 port=$port dbname=postgres user=$name password=secret");
}

sub etcdctl
{
	my ($name, @words) = @_;
	my $own = "$files/$name";
	return output_of('etcdctl', "--endpoints=$url", "--cacert=$own/ca.crt", "--cert=$own/$name.crt",
		"--key=$own/$name.key", @words);
}

sub all_get_their_keys
{
	my ($when) = @_;
	my $password = slurp_file("$files/patroni/patroni.password") =~ s/\n//r;
	is(get_in_sql('shop', 'a'), 'of-shop', "$when: a role with a prefix");
	is(get_in_sql('by_hand', 'shop/a'), 'of-shop', "$when: a role that was made by hand");
	like(etcdctl(qw(bob get shop/a)), qr/of-shop/, "$when: a reader with a certificate");
	like(etcdctl('patroni', "--user=patroni:$password", qw(put /service/a b)),
		qr/^OK/m, "$when: a client");
	return;
}

install("$release->{postgres}/bin");
like($members->create('n1', '--bin', "$files/bin", '--client-url', $url), qr/\A0: /, 'create');
works(qw(role shop --password));
works(qw(role bob --certificate --privileges reader));
works('client-certificate', $_, '--out', "$files/$_") for qw(bob shop);
works(qw(client patroni --prefix /service/ --out), "$files/patroni");
$members->sql(n1 => <<'SQL');
ALTER ROLE shop SET quorum.prefix = 'shop/';
CREATE ROLE by_hand LOGIN PASSWORD 'secret' IN ROLE quorum_writer;
SELECT quorum.put('shop/a', 'of-shop'), quorum.put('billing/a', 'of-billing');
SQL

install($bin);
delete $members->{release_of}{n1};
like(
	$members->command(qw(n1 doctor)),
	qr/listens only at 127\.0\.0\.1\b.*SET listen_addresses.*The cluster is open/s,
	'before the restart, doctor tells of the loopback and of the open access');
works(qw(restart --force));
my $finding = causes('open', sub { $members->sql(n1 => 'SELECT quorum.diagnose()') });
is($finding->{command}, 'pg_quorum auth on', 'doctor names the command');
all_get_their_keys('open');

works(qw(auth on --yes));
all_get_their_keys('closed');
like(etcdctl(@$_), qr/permission denied/, "no more: @$_")
  for [qw(bob del shop/a)], [qw(shop get billing/a)], [qw(patroni get shop/a)];
like(etcdctl(qw(shop get shop/a)), qr/of-shop/, "the prefix holds in etcd's API");

works(qw(client patroni --prefix /service/ --out), "$files/patroni");
all_get_their_keys('after "client"');
like(etcdctl(qw(patroni get shop/a)), qr/permission denied/, 'which widens nothing');

done_testing();

# The certificates that the last release has made go on working, and the first removal is final.
#
# Tier: ci
# Needs: etcd, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/certificate_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Doors qw(doors sql_with);
use Findings 'causes';
use LocalMembers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Releases;
use Test::More;
use Timeout 'eventually';

my @names = qw(n1 n2 n3 n4);
my $release = last_release();
my $members = LocalMembers->new(map { ($_ => $release) } @names);
my $files = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([qw(pg_config --bindir)]);
my %door =
  map { ($_ => { sql => $members->port($_), etcd => PostgreSQL::Test::Cluster::get_free_port() }) }
  @names;

# A new package replaces the files at the same path.
sub install
{
	my ($programs, $name) = @_;
	unlink("$files/bin_$name");
	symlink($programs, "$files/bin_$name") or die "symlink: $!\n";
	return;
}

sub options_of
{
	my ($name) = @_;
	install("$release->{postgres}/bin", $name);
	return ('--bin', "$files/bin_$name", '--client-url', "https://127.0.0.1:$door{$name}{etcd}");
}

sub works
{
	my ($name, @words) = @_;
	my $result = $members->command($name, @words);
	like($result, qr/\A0: /, "$name: $words[0]");
	return $result;
}

sub upgrade
{
	my ($name) = @_;
	install($bin, $name);
	delete $members->{release_of}{$name};
	return works($name, 'restart');
}

sub client
{
	my ($name) = @_;
	return ("$files/$name/ca.crt", "$files/$name/$name", $name);
}

sub machine
{
	my ($name) = @_;
	return ("$files/app/ca.crt", $members->home($name) . "/$name/tls/member", 'quorum_peer');
}

sub on_record
{
	my ($kind) = @_;
	return $members->sql(n1 => "SELECT string_agg(DISTINCT name, ' ' ORDER BY name) "
		  . "FROM quorum_move.registry(false) WHERE kind = '$kind'");
}

like($members->create('n1', options_of('n1')), qr/\A0: /, 'a member of the last release');
like($members->join_to(qw(n4 n1 --learner), options_of('n4')), qr/\A0: /,
	'and one that it removes');
works(qw(n1 remove n4 --yes));
works(qw(n4 stop --yes));
like($members->join_to(qw(n3 n1 --learner), options_of('n3')), qr/\A0: /, 'a learner');
like($members->join_to(qw(n2 n1), options_of('n2')), qr/\A0: /, 'and a voter');
for my $name (qw(app batch dormant))
{
	works('n1', 'role', $name, '--certificate');
	works('n1', 'client-certificate', $name, '--out', "$files/$name");
}

# A new package brings its scripts before the server restarts.
for my $extension ([qw(peer quorum_move)], [qw(join quorum_join)])
{
	my ($name, $schema) = @$extension;
	my ($script) = glob("$FindBin::RealBin/../../control/pg_quorum_$name--*.sql");
	my $statements = slurp_file($script) =~ s/^\\echo .*//mr;
	my $anew = "BEGIN; DROP SCHEMA $schema CASCADE; CREATE SCHEMA $schema;";
	is($members->sql(n1 => "$anew $statements SELECT 'made'; ROLLBACK"),
		'made', "pg_quorum_$name can be made with the old library");
}

upgrade('n1');
is(doors($door{$_}, client('app')), 'sql grpc http', "$_ serves a client in a mixed cluster")
  for qw(n1 n2);
works(qw(n1 role mixed --certificate));
works(qw(n1 client-certificate mixed --out), "$files/mixed");
is(doors($door{n2}, client('mixed')), 'sql grpc http', 'also one with a new certificate');
is(doors($door{n1}, client('mixed')), 'sql grpc http', 'on both releases');
upgrade($_) for qw(n2 n3);

eventually('the members put their keys on record', sub { on_record('member') eq 'n1 n2 n3' });
eventually('and the clients that they have seen', sub { on_record('client') eq 'app mixed' });
like(sql_with($door{n2}, client('batch'), 'SELECT'), qr/\A0/, 'a further one comes by SQL');
eventually('and is put on record', sub { on_record('client') eq 'app batch mixed' });
my $diagnosis = sub { $members->sql(n1 => 'SELECT quorum.diagnose()') };
is( causes('lost-machine', $diagnosis)->{command},
	'pg_quorum revoke --member n4',
	'a machine that was removed before the upgrade is still reported');

like(
	$members->command(qw(n3 leave)),
	qr/\A1: (?=.*on record for "app", "batch", "mixed")(?=.*no terminal)/s,
	'the first removal names the clients that stay, and asks');
works(qw(n1 remove n3 --yes));
for my $name (qw(n1 n2))
{
	$members->sql($name, 'SELECT quorum.login_problems()');
	is(doors($door{$name}, machine($_)), '', "$name refuses the machine of $_") for qw(n3 n4);
	is(doors($door{$name}, client($_)), 'sql grpc http', "$name serves $_") for qw(app batch mixed);
	is(doors($door{$name}, client('dormant')),
		'', "$name refuses a certificate that nobody has seen");
}
unlike($diagnosis->(), qr/lost-machine/, 'the finding is gone');
works(qw(n1 client-certificate dormant --if-needed --out), "$files/dormant");
is(doors($door{n2}, client('dormant')), 'sql grpc http', '--if-needed replaces such a certificate');

works(qw(n2 restart));
ok($members->sql(n2 => "SELECT quorum.put('key', 'value')"), 'members with old keys link anew');

done_testing();

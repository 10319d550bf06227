# "pg_quorum create --restore": no client is served before the store has its contents.  And the
# way back to etcd.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/create_restore.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl);
use EtcdFiles qw(output_of);
use EtcdWal qw(all_of copy_folder etcd_ahead);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'wait_until';

my $etcd = Etcd->new;
my $crashed = etcd_ahead($etcd);
my $expected = all_of($etcd->endpoint(1));
my ($revision) = $expected =~ /^(\d+)/;
$etcd->stop;

my $program = "$FindBin::RealBin/../../cli/pg_quorum";
my $folder = PostgreSQL::Test::Utils::tempdir_short();
local $ENV{PG_QUORUM_HOME} = "$folder/home";
my ($port, $endpoint) = (
	PostgreSQL::Test::Cluster::get_free_port(),
	'127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port());
my @create = (
	$program, qw(create --name n1 --address 127.0.0.1 --port),
	$port, '--client-url', "http://$endpoint", '--anonymous',
	'--bin', (run_command([ 'pg_config', '--bindir' ]))[0]);

sub sql { my ($sql) = @_; return output_of($program, qw(psql -XAtc), $sql) }

sub destroy
{
	return output_of('env', "PG_QUORUM_HOME=$folder/home", $program, qw(destroy --name n1 --yes));
}
END { local $? = $?; destroy() if $folder }

append_to_file("$folder/text", 'x' x 1024);
like(output_of(@create, '--restore', "$folder/text"), qr/not a snapshot/,
	'a wrong file is refused');
ok(!-e "$folder/home/n1", 'before anything is made');
like(output_of(@create, '--bump'), qr/--bump needs --restore/, '--bump alone is a mistake');

# Only the server finds this damage, so the command ends where an interrupted one could.
my $wal = EtcdWal->new(my $damaged = copy_folder($crashed));
$wal->write_at($wal->{offset} - 100_000, '?');
like(
	output_of(@create, '--restore', $damaged),
	qr/wrong checksum.*nothing was restored/s,
	'a restore fails');
like(sql($_), qr/not loaded yet/, "the member refuses $_")
  for 'SELECT quorum.revision()', "SELECT quorum.put('early', '1')";
isnt(etcdctl($endpoint, qw(--command-timeout=1s), @$_)->{code},
	0, "and does not answer etcdctl $_->[0]")
  for [qw(get a)], [qw(put early 1)];
like(output_of(@create), qr/was begun with --restore/, 'the command does not open an empty store');

my ($output, $errors) = run_command([ @create, '--restore', $crashed, qw(--revision keep) ]);
like(
	$output,
	qr/^the store is at revision $revision\n.*pg_quorum join/s,
	'it is repeated with a sound directory');
is(all_of($endpoint), $expected, 'clients find what etcd had, and nothing else');

output_of($program, 'backup', "$folder/snapshot");
destroy();
($output, $errors) = run_command([ @create, '--restore', "$folder/snapshot", '--bump' ]);
like(
	$output,
	qr/^the store is at revision \d{13,14}$/m,
	'--bump raises the revisions of a snapshot');
unlike($errors, qr/warning/, 'and needs no warning');
is(sql("SELECT quorum.get('last')"), "1\n", 'which has the keys');

rename("$damaged/member/wal", "$damaged/wal") or BAIL_OUT("could not move the WAL: $!");
like(
	join("\n", run_command([ $program, qw(restore --replace), $damaged ])),
	qr/\A\s*pg_quorum: .*has no WAL/s,
	'a folder without a WAL is refused');

# The way back to etcd, from a root without a password as the releases have made it
sub said { my (@words) = @_; return join("\n", run_command([ $program, @words ])) }

sub remove_users
{
	return sql('SELECT quorum.auth_disable(); SELECT quorum.user_delete(name) FROM quorum.users');
}

remove_users();
sql(q{SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()}
);
like(
	said('backup', "$folder/locked"),
	qr/"root" has no password.*pg_quorum auth on/s,
	'a backup says that nobody could manage it in etcd');
my $told = said(qw(auth on --yes --if-needed));
like($told, qr/^changed$/m, '"auth on" mends that');
like(said(qw(auth on --yes --if-needed)), qr/\Aunchanged\s*\z/, 'once');
my ($password_file) = $told =~ /password in "(.*)"/;
is((stat($password_file))[2] & oct(777), oct(600), 'only its user can read the password');

remove_users();
like(said(qw(auth on --yes)), qr/\Q$password_file/, 'a new root gets it too');
unlike(said('backup', "$folder/back"), qr/password/, 'then a backup has no objection');

remove_users();
etcdctl($endpoint, @$_) for [qw(user add root --no-password)], [qw(user grant-role root root)];
unlike(said(qw(auth on --yes)) . said('backup', "$folder/certified"),
	qr/"root".*password/, 'a root that is meant to have a certificate is left alone');
destroy();

my $login = '--user=root:' . slurp_file($password_file) =~ s/\n//r;
my $back = Etcd->new(snapshot => "$folder/back");
$back->start_member(1);
wait_until('etcd', sub { etcdctl($back->endpoints, $login, qw(get last))->{code} == 0 });
is(etcdctl($back->endpoints, $login, @$_)->{code}, 0, "in etcd, root can run \"@$_[0, 1]\"")
  for [ qw(snapshot save), "$folder/again" ], [qw(auth disable)];
$back->stop;

done_testing();

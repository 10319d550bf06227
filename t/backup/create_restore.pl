# "pg_quorum create --restore": no client is served before the store has its contents.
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
	$port, '--client-url', "http://$endpoint",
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

like(
	output_of(@create, '--restore', $crashed),
	qr/^the store is at revision $revision\n.*pg_quorum join/s,
	'it is repeated with a sound directory');
is(all_of($endpoint), $expected, 'clients find what etcd had, and nothing else');

output_of($program, 'backup', "$folder/snapshot");
destroy();
like(
	output_of(@create, '--restore', "$folder/snapshot", '--bump'),
	qr/^the store is at revision 1\d{9}$/m,
	'--bump raises the revisions of a snapshot');
is(sql("SELECT quorum.get('last')"), "1\n", 'which has the keys');

rename("$damaged/member/wal", "$damaged/wal") or BAIL_OUT("could not move the WAL: $!");
like(
	join("\n", run_command([ $program, qw(restore --replace), $damaged ])),
	qr/^the store is at revision .*has no WAL/s,
	'a folder without a WAL is loaded, with a warning');

done_testing();

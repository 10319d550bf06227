# A member that was restored by a backup tool is quarantined: over its own directory, and into an empty one.
#
# Tier: all
# Needs: hosts, backup-tools, rsync
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/restore_tools.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(pg_ctl);
use Psql;
use Test::More;

Psql::keep_all_sessions();

# A member notices this by itself, so only one runs.
my $bed = Hosts->new;
my ($host) = $bed->cluster(1);
my ($data, $port, $bin) = ($host->data_dir, $host->port, Hosts::Member::bin());
my $socket = $host->sql('SHOW unix_socket_directories');

sub shell
{
	my ($command) = @_;
	return $host->must(
		"set -e; cd /srv; $command",
		user => $host->server_user,
		env => { PGUSER => 'postgres' },
		timeout => 300);
}
sub crash { return shell("pg_ctl -D $data -m immediate stop") }

sub archive_with
{
	my ($command) = @_;
	return $host->sql("ALTER SYSTEM SET archive_command = '$command'; SELECT pg_reload_conf()");
}

sub is_quarantined
{
	my ($what) = @_;
	pg_ctl($host, 'start');
	my $role = $bed->wait_until(
		'the start of the member',
		sub {
			$host->try_sql(
				"SELECT role FROM quorum.status WHERE role IN ('quarantined', 'leader')");
		});
	return is($role, 'quarantined', $what);
}

# Back the member up, let it acknowledge a write, and restore it in both ways.
sub check_tool
{
	my ($name, %tool) = @_;
	# the only member of a cluster may be copied
	$host->sql("SELECT quorum.member_add('absent', 'host=127.0.0.1 port=1', learner => true)");
	$host->sql('CHECKPOINT');    # or a copy of the files could lack the learner in its store
	shell('rm -rf backup; mkdir -m 700 backup');
	$tool{backup}->();
	$host->sql("SELECT quorum.put('after', '$name')");
	crash();
	shell($tool{over} // $tool{restore});
	is_quarantined("$name, over the old directory");

	if ($tool{restore} && ($ENV{PGQ_SOAK} || $name eq 'pg_basebackup'))
	{
		crash();
		shell("find $data -mindepth 1 -delete; $tool{restore}");
		is_quarantined("$name, into an empty directory");
	}
	$host->sql('SELECT quorum.new_cluster()')
	  if $host->sql('SELECT role FROM quorum.status') eq 'quarantined';
	return;
}

sub base_backup { return shell("pg_basebackup -h $socket -p $port -c fast -N -D backup") }

# Files may vanish while a running server is copied; rsync then ends with 24.
sub copy_running { return shell("rsync -a $data/ backup/ || [ \$? = 24 ]") }

sub has { my ($program) = @_; return ($host->run("command -v $program"))[0] == 0 }

plan skip_all => 'rsync is not installed' unless has('rsync');
$host->append_file($host->config_dir . '/pg_hba.conf',
	"local replication postgres peer map=owner\n");
$host->append_conf(
	"archive_mode = on\narchive_command = 'true'\npg_quorum.request_timeout = '2min'");

# It has a third of the files.
$host->sql('ALTER DATABASE template1 IS_TEMPLATE false; DROP DATABASE template1');
pg_ctl($host, 'restart');
$bed->leader;

# By default rsync passes over a file that has changed within the second of its backup.
my $rsync = "rsync -a --modify-window=-1 --delete backup/ $data/";
my $by_content = "rsync -a --checksum --delete backup/ $data/";
my $without_library =
	"pg_ctl -D $data -l /srv/plain.log -o '-c shared_preload_libraries=' start;"
  . " pg_ctl -D $data stop";

check_tool('pg_basebackup', backup => \&base_backup, restore => $by_content);
check_tool(
	'pg_basebackup written in place, and first started without the library',
	backup => \&base_backup,
	over => "rsync -a --checksum --inplace --delete backup/ $data/; $without_library");
check_tool(
	'pg_basebackup without its label',
	backup => \&base_backup,
	over => "$by_content; rm $data/backup_label");
check_tool(
	'rsync of a running server',
	backup => \&copy_running,
	over => "$by_content; rm $data/postmaster.pid");
check_tool(
	'rsync of a running server written in place, and started as a standby for a while',
	backup => \&copy_running,
	over =>
	  "rsync -a --checksum --inplace --delete backup/ $data/; rm $data/postmaster.pid; touch $data/standby.signal;"
	  . " $without_library; rm $data/standby.signal");
check_tool(
	'rsync of a stopped server',
	backup => sub {
		pg_ctl($host, 'stop');
		shell("rsync -a $data/ backup/");
		pg_ctl($host, 'start');
	},
	restore => $rsync);

SKIP:
{
	skip 'Barman is not installed', 2 unless has('barman');
	$host->write_file('/srv/barman.conf', <<"CONF");
[barman]
barman_user = pg_quorum
barman_home = /srv/backup
log_file = /srv/backup/log
path_prefix = $bin
[member]
conninfo = host=$socket port=$port dbname=postgres user=postgres
backup_method = local-rsync
backup_options = concurrent_backup
archiver = on
immediate_checkpoint = true
CONF
	my $barman = 'barman -c /srv/barman.conf';
	check_tool(
		'Barman',
		backup => sub {
			shell('mkdir -p backup/member/incoming');
			archive_with('cp %p /srv/backup/member/incoming/%f');
			my $switch = "$barman switch-wal --force --archive --archive-timeout 120 member";
			shell("$switch; $barman backup member; $switch");
		},
		restore => "$barman recover member latest $data");
}

SKIP:
{
	skip 'pgBackRest is not installed', 3 unless has('pgbackrest');
	$host->write_file('/srv/pgbackrest.conf', <<"CONF");
[global]
repo1-path=/srv/backup
repo1-retention-full=9
repo1-bundle=y
lock-path=/srv/lock
spool-path=/srv/spool
log-level-file=off
compress-type=none
start-fast=y
archive-timeout=240
[member]
pg1-path=$data
pg1-port=$port
pg1-user=postgres
pg1-socket-path=$socket
CONF
	my $pgbackrest = 'pgbackrest --config=/srv/pgbackrest.conf --stanza=member';
	my $backup = sub {
		shell("$pgbackrest stanza-create");
		archive_with("$pgbackrest archive-push %p");
		shell("$pgbackrest --type=full --archive-copy backup");
	};
	check_tool(
		'pgBackRest with --type=none',
		backup => $backup,
		over => "$pgbackrest --delta --type=none restore; rm -f $data/recovery.signal");
	check_tool(
		'pgBackRest',
		backup => $backup,
		over => "$pgbackrest --delta restore",
		restore => "$pgbackrest restore");
}

done_testing();

# A restored member does not vote with its old log, and what only resembles a restore quarantines nobody.
#
# Tier: all
# Needs: hosts, rsync
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/restore_or_not.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use HostServers qw(be_patient pg_ctl);
use Test::More;

my $bed = Hosts->new(volatile_disks => 1);
my ($n1, $n2, $n3) = $bed->cluster(3);
be_patient($n1, $n2, $n3);
my $data = $n2->data_dir;
my $base_backup =
	'pg_basebackup -U postgres -h '
  . $n2->sql('SHOW unix_socket_directories') . ' -p '
  . $n2->port
  . ' -c fast -N';

sub shell
{
	my ($command) = @_;
	return $n2->must("set -e; cd /srv; $command", user => $n2->server_user, timeout => 300);
}

sub takes_part
{
	my ($what) = @_;
	my $role = $bed->wait_until(
		"the start of n2 after $what",
		sub {
			$n2->try_sql(
				"SELECT role FROM quorum.status WHERE role = 'quarantined' OR leader IS NOT NULL");
		});
	return like($role, qr/^(?:leader|follower|learner)$/, "$what: the member takes part");
}

sub restart_after
{
	my ($what, $change) = @_;
	pg_ctl($n2, 'stop');
	$change->() if $change;
	pg_ctl($n2, 'start');
	return takes_part($what);
}

plan skip_all => 'rsync is not installed' if ($n2->run('command -v rsync'))[0] != 0;

$n2->append_file($n2->config_dir . '/pg_hba.conf', "local replication postgres peer map=owner\n");
$n2->sql('SELECT pg_reload_conf()');

# Only n1 and n2 have the last write.  Then n2 forgets it, and n1 is down.
$n1->sql("SELECT quorum.put('owner', 'old')");
shell("$base_backup -D backup");
pg_ctl($n3, 'stop');
$bed->leader($n1, $n2)->sql("SELECT quorum.put('owner', 'new')");
$n1->power_cut;
shell("pg_ctl -D $data -m immediate stop; rsync -a --checksum --inplace --delete backup/ $data/");

# The server recovers, and loses power before the raft worker has ever run.
shell(  "pg_ctl -D $data -l plain.log -o '-c max_worker_processes=0' start;"
	  . " rm $data/backup_label.old; sync -f .");
$n2->power_cut;
$n2->power_on;
pg_ctl($n3, 'start');
like(
	$bed->wait_until('quarantine', sub { $n2->try_sql('SELECT quarantined FROM quorum.status') }),
	qr/recovered from a backup/,
	'the restored member is quarantined, and says why');
my (undef, $value, $error) =
  $n3->psql("SET pg_quorum.request_timeout = '4s'; SELECT quorum.get('owner')");
like("$value$error", qr/57P03/, 'no read returns the old value');
$n1->power_on;
is($bed->leader($n1, $n3)->sql("SELECT quorum.get('owner')"),
	'new', 'the write is there when the other member is back');

# From here on, the label of that restore lies in the directory.
shell("cp backup/backup_label $data/backup_label.old");
$n2->sql('SELECT quorum.rejoin()');
restart_after('a restart after rejoin()') if $ENV{PGQ_SOAK};

shell("rm -r backup; $base_backup -D backup");
restart_after('a backup') if $ENV{PGQ_SOAK};

restart_after(
	'rejoin(), a backup, chown and chmod',
	sub {
		$n2->must(
			"chown -R root $data; chown -R pg_quorum: $data; chmod -R g+r $data; chmod -R go= $data"
		);
	});

restart_after(
	'an upgrade from a version that did not look at labels',
	sub {
		shell("truncate -s \$(head -3 $data/pg_quorum.identity | wc -c) $data/pg_quorum.identity");
	});
restart_after('the next restart');

my $session = $n2->session;
$session->query("SELECT pg_backup_start('unfinished', fast => true);");
$n2->sql(
	"SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('k/' || i, 'v')) FROM generate_series(1, 200) i");
$n2->power_cut;
$n2->power_on;
takes_part('a power cut during a backup');

restart_after('the removal of the old label', sub { shell("rm $data/backup_label.old") });

done_testing();

# A volume that can run a store can restore it, and a backup that does not fit leaves the reserve alone.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/tight_restore.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use Test::More;
use Timeout 'eventually';

my $bed = Hosts->new;
my $host = $bed->add('n1');
my $digest = "SELECT sum(hashtext(quorum.get('k/' || i))) FROM generate_series(1, 230) i";
$host->create;
$host->sql(<<'SQL');
SET pg_quorum.request_timeout = '2min';
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.put('k/' || i, noise || i))
FROM (SELECT string_agg(md5(j::text), '') FROM generate_series(1, 15000) j) n (noise), generate_series(1, 230) i
SQL
my $contents = $host->sql($digest);
$host->pg_quorum(qw(backup /srv/backup));
$host->pg_quorum(qw(destroy --yes));

$host->must(
	'mount -n --mkdir -t tmpfs -o size=256m volume /srv/volume && mkdir -m 700 /srv/closed');
my @create = (qw(pg_quorum create --data /srv/volume/n1 --restore /srv/backup), $host->own_options);
like(
	($host->run(\@create, env => { TMPDIR => '/srv/closed' }))[2],
	qr/nothing was restored: .* need \d+.* can spare \d+.*TMPDIR/s,
	'without another place for the file, the restore is refused');
$host->must(\@create, env => { TMPDIR => '/srv' });
$host->adopt_member;
is($host->sql($digest), $contents, 'with one, 110 MB fit into 256');
is($host->must('find /srv /srv/closed -maxdepth 1 -name "pg_quorum-*"'), '', 'no copy is left');

sub leave_free
{
	my ($mb) = @_;
	my $surplus = $host->must('df -m --output=avail /srv/volume | tail -n 1') - $mb;
	$host->must("head -c ${surplus}M /dev/zero >>/srv/volume/other") if $surplus > 0;
	return $host->try_sql('SELECT quorum.diagnose()') // '';
}

# This transaction keeps the log's file from shrinking, as a burst of writes can.
$host->must('mount -n -o remount,size=384m /srv/volume');
my $reader = $host->session;
$reader->send_line("BEGIN; SELECT 'locked', count(*) FROM quorum.raft_log;");
$reader->hear(qr/locked/);
$host->sql(<<'SQL');
SET pg_quorum.request_timeout = '2min';
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.put('more', quorum.get('k/' || i))) FROM generate_series(1, 50) i;
CHECKPOINT
SQL

# The member gives space back when it gets short, so the volume is filled again and again.
like(
	causes('disk-low', sub { leave_free(60) })->{text},
	qr/\d+ MB left/,
	'the doctor warns before the reserve');
$bed->wait_until('a short log',
	sub { leave_free(52) && $host->sql('SELECT count(*) FROM quorum.raft_log') < 16 });
eventually('it still warns below the reserve', sub { leave_free(46) =~ /has 0 MB left/ });
my $put = "SET pg_quorum.request_timeout = '2min'; SELECT pg_sleep(1), quorum.put('small', '')";
is(($host->psql($put))[2], '', 'the free pages of the log make up for a part of the reserve');
eventually('but not for more', sub { leave_free(28) && ($host->psql($put))[2] =~ /almost full/ });
like(($host->psql($put))[2], qr/disk of the only voter/, 'the error speaks of no other members');
unlike(
	leave_free(28),
	qr/most members|most of its disks|is the cause/,
	'nor does the diagnosis, or of a setting');
$reader->stop;

done_testing();

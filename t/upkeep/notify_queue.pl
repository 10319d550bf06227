# An application's NOTIFY fills a member's volume, because a listener does not read.  The diagnosis
# names the queue and that session, and the member comes back by itself when the session has ended.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/notify_queue.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use HostServers 'be_patient';
use Psql;
use Test::More;
use Timeout qw(eventually wait_until);

use constant VOLUME => '/srv/volume';

Psql::keep_all_sessions();

my $bed = Hosts->new;
my ($leader) = $bed->cluster(1);
my $host = $bed->add('n2');
$host->must('mkdir ' . VOLUME . ' && mount -n -t tmpfs -o mode=755,size=192m volume ' . VOLUME);
$host->join_cluster($leader, '--learner', '--data', VOLUME);
be_patient($leader, $host);

sub role { return $host->try_sql('SELECT role FROM quorum.status') // '' }
sub diagnosis { return $host->try_sql('SELECT quorum.diagnose()') // '' }
sub free_kb { return $host->must('df -k --output=avail ' . VOLUME) =~ s/.*\s//sr }

sub notify_mb
{
	my ($mb) = @_;
	return $host->try_sql(
		"SELECT count(pg_notify('jobs', rpad(i::text, 7900))) FROM generate_series(1, 128 * $mb) i"
	);
}

# Start a psql that reads nothing after this statement, and return the process id of its session
sub start_session
{
	my ($name, $statement) = @_;
	$host->must(
		"(echo 'SET application_name = $name; $statement'; sleep 600) 2>/dev/null </dev/null | pg_quorum psql >/dev/null 2>&1 &"
	);
	return wait_until(
		"the session $name",
		sub {
			$host->sql(
				"SELECT pid FROM pg_stat_activity WHERE application_name = '$name' AND query ~ 'SELECT'"
			);
		});
}

my $innocent = start_session('innocent', 'SELECT pg_sleep(600);');
for my $last_byte (0, 1)
{
	my $case = $last_byte ? 'with no byte free' : 'with some room left';
	my $stuck = start_session('stuck', 'LISTEN jobs; ' . ($last_byte ? 'BEGIN; ' : '') . 'SELECT;');

	notify_mb(20);
	my $text = causes('notify-queue', \&diagnosis)->{text} // '';
	like(
		$text,
		qr/NOTIFY takes \d+ MB.* $stuck \(role "\w+", application "stuck"\)/,
		'it names the listener');
	unlike($text, qr/innocent/, 'and no other session');

	notify_mb($last_byte ? 200 : int(free_kb() / 1024) - 12);
	cmp_ok(free_kb(), $last_byte ? '<' : '>', 8, "the queue has filled the volume, $case");
	eventually('the member is suspended', sub { role() eq 'suspended' });
	like(diagnosis(), qr/notify-queue/, 'and still names the queue');
	$leader->sql("SELECT quorum.put('k', '$case')");

	$host->sql("SELECT pg_terminate_backend($stuck)");
	eventually("it comes back when the listener has ended, $case",
		sub { ($host->try_sql("SELECT quorum.get('k')") // '') eq $case });
	unlike(diagnosis(), qr/notify-queue/, 'and the finding is gone');
}
like(
	$host->server_log,
	qr/to truncate the NOTIFY queue on a full disk/,
	'that has taken the spare file');
is($host->sql("SELECT pg_terminate_backend($innocent)"),
	't', 'the server has not restarted for that');

done_testing();

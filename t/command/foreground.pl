# Members with --foreground: the process outlasts what commands do to its member, waits for what is
# missing, and founds no second cluster.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/foreground.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2) = map { $bed->add($_) } qw(n1 n2);
my %job;

sub in_foreground
{
	my ($host, @words) = @_;
	return $job{ $host->name } = $host->start([ 'pg_quorum', @words, '--foreground' ], merge => 1);
}

sub sql { my ($host, $sql) = @_; return ($host->run([ qw(pg_quorum psql -XAtc), $sql ]))[1] }
sub doctor { my ($host) = @_; return ($host->run('pg_quorum doctor --json'))[1] }

sub serves
{
	my ($host) = @_;
	return $bed->wait_until('a write',
		sub { sql($host, q{SELECT quorum.put('a', 'b') > 0}) eq 't' });
}

sub server
{
	my ($host) = @_;
	return ($host->read_file($host->member_file->{data} . '/postmaster.pid') // '') =~ s/\n.*//sr;
}

sub stays
{
	my ($host, $line) = @_;
	$host->must("pg_quorum $line");
	return ok($job{ $host->name }->is_running, "it stays through \"$line\"");
}

# ---- Making a cluster

my $shared = '/srv/shared';
my @token_file = ('--token-file', "$shared/token");
my @create = ('create', $n1->own_options, '--standalone', @token_file, '--others', $n2->address);
my @join = ('join', $n2->own_options, @token_file, $n1->address);

ok(in_foreground($n1, @create)->hear(qr/has not said that it waits/),
	'the first waits for the others');
ok(in_foreground($n2, @join)->hear(qr/waits for a token/), 'and those for the token');
like(causes('cannot-start', doctor($n2))->{text}, qr/waits for a token/, 'as the doctor knows');

# The hosts share no volume, so the test carries the files.
$n1->must("mkdir -p $shared && touch $shared/" . $n2->must("ls $shared"));
ok($job{n1}->hear(qr/The token in ".*" lets machines join/), 'then it founds the cluster');
my $token = $n1->must("cat $shared/token");
$n2->write_file("$shared/token", $token);
ok($job{n2}->hear(qr/has joined the cluster/), 'and the other joins');
is($n2->must("ls $shared"), 'token', 'which no longer says that it waits');
unlike($_->output, qr/\Q$token\E/, 'the log has no token') for values %job;
like($_->server_log, qr/ready to accept connections/, "the member's file has the log too")
  for $n1, $n2;
like(
	join(' ', $n1->run('pg_quorum start --foreground')),
	qr/^1 .*another process runs member "n1"/s,
	'a second supervisor is refused');

# ---- Commands

for my $host ($n1, $n2)
{
	my $before = server($host);
	stays($host, 'restart');
	isnt(server($host), $before, 'which has restarted the server');
}
stays($n1, 'serve https://0.0.0.0:2379');
stays($n2, 'renew --yes');
stays($n2, 'stop --yes');
is(server($n2), '', 'the server is stopped');
stays($n1, 'recover --yes --force');
stays($n2, 'rejoin --yes');
ok(serves($n2), 'the cluster is whole again');

sql($n1, q{ALTER SYSTEM SET work_mem = '5MB'});
$job{n1}->signal('HUP');
ok($bed->wait_until('a reload', sub { sql($n1, 'SHOW work_mem') eq '5MB' }),
	'SIGHUP reaches the server');

my $supervisor = $n1->must('ps -o ppid= -p ' . server($n1)) =~ tr/ //dr;
$job{n1}->signal('STOP');
like(
	join(' ', $n1->run('pg_quorum restart')),
	qr/^1 .*kill -CONT $supervisor/s,
	'a command does not wait for a supervisor that a signal has stopped');
$job{n1}->signal('CONT');

my $killed = server($n1);
$n1->must("kill -KILL $killed");
ok(serves($n1) && server($n1) ne $killed, 'a killed server is started again');

my $pause = $n1->start(
	[
		'perl', '-I' . (Hosts::Member::folders())[0],
		'-MPgQuorum::Member', '-e',
		'$| = 1; my $member = PgQuorum::Member->find; $member->pause; print "paused\n"; <STDIN>'
	]);
ok($pause->hear(qr/paused/) && server($n1) eq '', 'a command has stopped the server for a restart');
$pause->stop('KILL');
ok(serves($n1), 'which runs again when that command is killed');

my $rules = $n1->member_file->{data} . '/pg_hba.conf';
$n1->must("echo 'hostssl all app all scram' >>$rules");
like(
	join(' ', $n1->run('pg_quorum restart')),
	qr/^1 .*"scram".*pg_hba/s,
	'a failed start has its cause');
like(causes('cannot-start', doctor($n1))->{text}, qr/"scram"/, 'also for the doctor');
$n1->must("sed -i '\$d' $rules");
stays($n1, 'start');

# ---- The next start

is($_->stop('TERM'), 0, 'a signal ends it with 0') for values %job;
is(server($_), '', 'and the server with it') for $n1, $n2;
$n2->must("rm $shared/token");
ok(in_foreground($n2, @join)->hear(qr/ready to accept/), 'a member starts without token and peer');

my $changed = in_foreground($n1, @create, qw(--client-url https://127.0.0.1:2379));
is($changed->finish, 1, 'a new URL that the member would not serve ends the process');
like($changed->output, qr/does not serve etcd's API as.*pg_quorum serve/s, 'which names the step');
is(server($n1), '', 'before the old port is open');

my @served = (@create, qw(--client-url https://0.0.0.0:2379));
ok(in_foreground($n1, @served)->hear(qr/ready to accept/), 'the URL that "serve" has set is taken');
stays($n1, 'serve https://0.0.0.0:2381 --yes');
$job{n1}->stop('TERM');
ok(in_foreground($n1, @served)->hear(qr/ready to accept/), 'also after a further "serve"');
$job{n1}->stop('TERM');

$n1->must('mv /var/lib/pg_quorum/n1 /var/lib/pg_quorum/.away');
is(($n1->run('pg_quorum start --foreground'))[0],
	75, 'without its folder, "start" asks for another try');
ok(in_foreground($n1, @create)->hear(qr/is missing or empty/), 'and "create" waits');
$n1->must('mv /var/lib/pg_quorum/.away /var/lib/pg_quorum/n1');
ok(serves($n1), 'until it is back');
ok($bed->wait_until('a token', sub { $n1->must("cat $shared/token") ne $token }),
	'the file gets a new token');

$job{n1}->stop('KILL');
in_foreground($n1, 'start');
ok(serves($n1), 'it continues after a kill of the supervisor');

stays($n2, $_) for 'leave', 'destroy --yes';
$n2->must([ 'pg_quorum', 'join', $n2->own_options, '--standalone', $n1->address ],
	stdin => $n1->token);
$job{n2}->stop('TERM');
is(server($n2), '', 'it also runs a member that a later command has made');

$n1->must('runuser -u pg_quorum -- pg_ctl -D /etc/pg_quorum/n1/data stop');
is($job{n1}->finish, 0, 'it ends if another program stops the server');

done_testing();

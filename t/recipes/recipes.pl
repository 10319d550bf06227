# The programs of docs/use/recipes in SQL, Bash and Python, as they are printed there: as a
# quorum_writer, through a transaction pooler and a proxy.
#
# Tier: ci
# Needs: pgbouncer
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/recipes/recipes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Utils;
use Programs ':all';
use Recipes ':all';
use Test::More;

my ($cluster, $proxy, $pooler, $folder) = start_servers();

# For a query that is repeated: this starts no process.
sub poll { my ($query) = @_; return $proxy->safe_psql('postgres', $query) }

# What the Python program of a page prints
sub python
{
	my ($page) = @_;
	IPC::Run::run([ '/usr/bin/python3', program($page, 'python') ], '<', \undef, '>', \my $output);
	return $output;
}

# The line of shell of a page, with another command in place of its own
sub shell_line
{
	my ($page, $printed, $command) = @_;
	my ($line) = code($page, 'bash');
	$line =~ s/\Q$printed\E/$command/ or die "$page.md does not run $printed\n";
	return start('bash', '-c', $line);
}

# ---------------------------------------------------------------------------
# A server that hangs, with candidates and other programs
# ---------------------------------------------------------------------------

my $first = psql("SELECT quorum.acquire('reports', 'test', ttl => '1h')");
my %candidates = map { $_ => start('/usr/bin/python3', program('leader-election', 'python')) } 'python1', 'python2';
my %clients = (%candidates, flags => start('/usr/bin/python3', program('feature-flags', 'python')));
await_clients(scalar keys %clients);
prints($clients{flags}, qr/new checkout: None/, 'a process without flags');
my $places = "SELECT quorum.count('exports/', prefix => true)";

mkdir "$folder/web";
append_to_file("$folder/web/health", 'ok');

$pooler->signal('STOP');
$clients{once}     = shell_line('run-once', 'done/report send-report', 'done/late echo done');
$clients{register} = start('bash', program('service-discovery', 'bash'), 'web', "file://$folder/web");
$clients{reboot}   = start('bash', program('reboots', 'bash'), "$folder/none", "127.0.0.1:$ENV{PGPORT}");
report_hang(%clients);

# ---------------------------------------------------------------------------
# Leader election: all candidates go on after that, and each leads once
# ---------------------------------------------------------------------------

each_leads($first, %candidates);

# ---------------------------------------------------------------------------
# Jobs
# ---------------------------------------------------------------------------

prints($clients{once}, qr/^done$/m, 'a job that runs once outlasts an outage');
my @jobs = map { shell_line('run-once', 'report send-report', "$_ echo $_") } ('nightly') x 3, 'other';
status($_) for @jobs;
is(join(' ', map { output($_) =~ /^(\w+)$/mg } @jobs), 'nightly other', 'each job runs once');
is(python('run-once') . python('run-once'), "sending the report\n", 'also in Python');
unlike(outcome(shell_line('run-once', 'send-report', 'echo again')), qr/^(?:0: )?again|\A[^0]/m, 'which shares its key with the shell');
like(psql("SELECT quorum.acquire('nightly', 'test')"), qr/^\d+$/, 'and blocks no lock of its name');

my $journal = "$folder/journal";
@jobs = map { shell_line('limited-jobs', 'export-table', "bash -c 'echo begin >>$journal; until [ -e $journal.go ]; do sleep 0.1; done; exit 7'") } 1 .. 5;
$cluster->wait_until('three that run and two that wait', sub {
	poll($places) eq '5' && -e $journal && slurp_file($journal) =~ /(begin\n){3}/ });
is(slurp_file($journal), "begin\n" x 3, 'limited jobs: three at a time');
is(scalar(split /\n/, psql(code('limited-jobs', 'sql'))), 3, 'and the query shows them');
append_to_file("$journal.go", '');
is(join(' ', map { status($_) } @jobs), '7 7 7 7 7', 'the status of the command');

ok($cluster->wait_until('free places', sub { poll($places) eq '0' }), 'all places are free again');
is(python('limited-jobs'), "exporting orders\nexporting customers\n", 'a limited job in Python');

# ---------------------------------------------------------------------------
# Undoing a change.  t/history/revert_command.pl runs the commands of that page.
# ---------------------------------------------------------------------------

my ($who_changed, $difference, $revert) = code('undo', 'sql');
psql("SELECT quorum.put('config/pool', $_)") for "'50'", "'5'";
my ($mistake) = psql($who_changed) =~ /\A(\d+)\|\d{4}-[^|]+\|app\b[^|]*\|PUT\|config\/pool\|50\|5$/m;
ok($mistake, 'the newest change has its time and author');
s/4710/$mistake - 1/e for $difference, $revert;
is(psql($difference), 'PUT|config/pool|5|50', 'the difference is shown');
cmp_ok(psql($revert), '>', $mistake, 'and undone in a new revision');
is(psql("SELECT quorum.get('config/pool')"), 50, 'which has the earlier value');

# ---------------------------------------------------------------------------
# Feature flags
# ---------------------------------------------------------------------------

my ($change, $change_several) = code('feature-flags', 'sql');
psql("SELECT quorum.put('flags/new-checkout', 'off')");
# This application shows all flags.
append_to_file("$folder/all-flags", (code('feature-flags', 'python'))[0] =~ s/flush=True/dict(flags), flush=True/r);
my @processes = ($clients{flags}, start('/usr/bin/python3', "$folder/all-flags"));
prints($processes[1], qr/new checkout: off/, 'a new process has the flags');
unlike(output($processes[1]), qr/None/, 'from its start');
$cluster->wait_until('both processes', sub { poll("SELECT quorum.count('flags-seen/', prefix => true)") eq '2' });
psql(q{SELECT quorum.put('flags/binary'::bytea, '\xff'::bytea)});
ok($cluster->wait_until('confirmation', sub { psql($change) eq '' }), 'all processes confirm a change, beside a value that is not text');
prints($_, qr/new checkout: on/, 'and have it') for @processes;
ok($cluster->wait_until('confirmation', sub { psql($change_several) !~ /:\d|ERROR/ }), 'they confirm a transaction');
prints($processes[1], qr/None \{'checkout': 'v2'\}/, 'a deleted flag is gone');
stop($_) for @processes;

# ---------------------------------------------------------------------------
# Services
# ---------------------------------------------------------------------------

my ($instances) = code('service-discovery', 'sql');
my $instance = $clients{register};
ok($cluster->wait_until('registration', sub { psql($instances) eq "file://$folder/web" }), 'a healthy instance is registered');
my ($services, $too_few) = split(/^(?=SELECT)/m, (code('live-services', 'sql'))[0], 2);
is(psql($services), '', 'a table of services');
ok($cluster->wait_until('the report', sub { psql($too_few) eq "mail|ben|1|0\nweb|anna|2|1" }), 'services with too few instances');
psql('SELECT quorum.lease_revoke(lease) FROM quorum.range(\'services/\', prefix => true)');
ok($cluster->wait_until('registration', sub { poll($instances) ne '' }), 'and again if its lease is lost');
psql("SELECT quorum.delete('services/', prefix => true)");
ok($cluster->wait_until('registration', sub { poll($instances) ne '' }), 'or if it has a lease but no key');
unlink "$folder/web/health";
ok($cluster->wait_until('its end', sub { poll($instances) eq '' }), 'an unhealthy one is not');
append_to_file("$folder/web/health", 'ok');
ok($cluster->wait_until('registration', sub { poll($instances) ne '' }), 'it comes back');
is(python('service-discovery'), "instances: smtp://10.0.1.20\n", 'an instance in Python');
stop($instance);    # its lease expires during the next tests

# ---------------------------------------------------------------------------
# Fencing
# ---------------------------------------------------------------------------

my ($transaction, $resource) = code('fencing', 'sql');
my $token = psql("$transaction; SELECT :token") =~ /(\d+)\s*$/ ? $1 : 0;
is(psql('SELECT balance FROM account'), '90', 'the holder changes the table');
my $next = psql("SELECT quorum.release('account/1', $token); SELECT quorum.acquire('account/1', 'worker-1', ttl => '1h')") =~ s/.*\n//r;
like(psql($transaction =~ s/.*\\gset\n//sr, token => $token), qr/40001/, 'a former holder does not');
is(psql($transaction) =~ s/^(NOTICE|LOCATION).*\n//mgr, "the account is locked\n", 'nor does one that finds the lock busy');
is(psql('SELECT balance FROM account'), '90', 'nothing has changed');
psql($resource, token => $next);
psql($resource =~ s/'on'/'wrong'/r, token => $token);
is(psql('SELECT state, token FROM device'), "on|$next", 'another resource refuses the old token');
psql("SELECT quorum.release('account/1', $next)");
python('fencing');
is(psql('SELECT balance FROM account'), '80', 'a holder in Python changes the table');

# ---------------------------------------------------------------------------
# Reboots of two machines, with a systemctl that only takes notes
# ---------------------------------------------------------------------------

mkdir "$folder/bin";
append_to_file("$folder/bin/systemctl", <<"SH");
#!/bin/sh
[ "\$1" != is-system-running ] || exec test -e $folder/\$HOSTNAME.runs
echo "\$HOSTNAME" >>$folder/reboots
SH
chmod 0755, "$folder/bin/systemctl";
my $script = program('reboots', 'bash');
my ($who_reboots) = code('reboots', 'sql');

# What cron does on a machine
sub minute
{
	my ($machine) = @_;
	local $ENV{HOSTNAME} = $machine;
	local $ENV{PATH}     = "$folder/bin:$ENV{PATH}";
	system('bash', $script, "$folder/$machine.required", map { '127.0.0.1:' . $cluster->port($_) } $cluster->members);
	return;
}
append_to_file("$folder/$_.required", '') for 'm1', 'm2';
$cluster->wait_until('a reboot', sub { minute('m1'); -e "$folder/reboots" });
minute('m2');
is(slurp_file("$folder/reboots"), "m1\n", 'one of two machines reboots');
unlink "$folder/m1.required";
minute($_) for 'm1', 'm2';
is(psql($who_reboots), 'm1', 'the other one waits until its services run');
append_to_file("$folder/m1.runs", '');
$cluster->node(3)->stop;
minute('m1');
is(psql($who_reboots), 'm1', 'and until all members are back');
{
	local $ENV{PGUSER} = $cluster->superuser;
	$cluster->start_member(3);
}
$cluster->wait_until('the next reboot', sub { minute($_) for 'm1', 'm2'; slurp_file("$folder/reboots") =~ /m2/ });
is(slurp_file("$folder/reboots"), "m1\nm2\n", 'then it reboots');
$cluster->node(3)->stop;
minute('m2');
is(slurp_file("$folder/reboots"), "m1\nm2\n", 'no machine reboots while a member is down');

ok($cluster->wait_until('expiry', sub { poll($instances) eq '' }), 'an instance that was killed disappears');

stop_servers();
done_testing();

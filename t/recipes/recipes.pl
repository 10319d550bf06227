# The programs of docs/use/recipes in SQL, Bash and Python, as they are printed there: as a
# quorum_writer, through a transaction pooler and a proxy.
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
use Recipes ':all';
use Test::More;

my ($cluster, $proxy, $pooler, $folder) = start_servers();

# For a query that is repeated: this starts no process.
sub poll { my ($query) = @_; return $proxy->safe_psql('postgres', $query) }

# The exit status of a program, when it has ended
sub status
{
	my ($program) = @_;
	my $run = $program->{run};
	$cluster->wait_until('the end of a program', sub { $run->reap_nb; !kill(0, $run->{KIDS}[0]{PID}) }) or return 'running';
	$run->finish;
	return $run->full_result(0) >> 8;
}

# What the Python program of a page prints
sub python
{
	my ($page) = @_;
	IPC::Run::run([ '/usr/bin/python3', program($page, 'python') ], '<', \undef, '>', \my $output);
	return $output;
}

# A limited job with a child that ignores SIGTERM, once that runs
sub stubborn_job
{
	my ($script) = @_;
	my $job = start('setsid', 'bash', $script // program('limited-jobs', 'bash'), 'bash', '-c', 'trap "" TERM; sleep 200 & trap - TERM; echo "child $! of $PPID"; wait');
	$cluster->wait_until('the job', sub { @$job{ 'child', 'script' } = output($job) =~ /^child (\d+) of (\d+)$/m }) or die output($job);
	$cluster->wait_until('its keeper', sub { `pgrep -c -P $job->{script}` == 2 });
	return $job;
}

sub child_ends
{
	my ($job, $name) = @_;
	return ok($cluster->wait_until($name, sub { (eval { slurp_file("/proc/$job->{child}/stat") } // '') !~ /\(sleep\) [^Z]/ }), $name);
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

# This job has its place for an hour.  That the printed TTL is enough follows from the script's waits.
my ($limited) = code('limited-jobs', 'bash');
my ($pause, $patience, $call, $grace, $ttl) = $limited =~ /while sleep (\d+) .*?renewed < (\d+).*?call (\d+) .*?sleep (\d+) .*ttl => '(\d+)s'/s;
cmp_ok($call + $patience + $call + $pause + $grace, '<', $ttl, 'a limited job gives up within the TTL of its last renewal');
append_to_file("$folder/limited", $limited =~ s/ttl => '\K\d+s/1h/r);
my $job = stubborn_job("$folder/limited");
mkdir "$folder/web";
append_to_file("$folder/web/health", 'ok');

$pooler->signal('STOP');
$clients{once}     = start('bash', program('run-once', 'bash'), 'late', 'echo', 'done');
$clients{register} = start('bash', program('service-discovery', 'bash'), 'web', "file://$folder/web");
$clients{reboot}   = start('bash', program('reboots', 'bash'), "$folder/none", "127.0.0.1:$ENV{PGPORT}");
child_ends($job, 'a limited job that cannot renew its place is ended');
{
	local $ENV{PGPORT} = $proxy->port;
	is(psql($places), '1', 'before another one can get the place');
	psql("SELECT quorum.delete('exports/', prefix => true)");
}
report_hang(%clients);

# ---------------------------------------------------------------------------
# Leader election: all candidates go on after that, and each leads once
# ---------------------------------------------------------------------------

each_leads($first, %candidates);

# ---------------------------------------------------------------------------
# Jobs
# ---------------------------------------------------------------------------

prints($clients{once}, qr/^done$/m, 'a job that runs once outlasts an outage');
my @jobs = map { start('bash', program('run-once', 'bash'), $_, 'echo', $_) } ('nightly') x 3, 'other';
status($_) for @jobs;
is(join(' ', map { output($_) =~ /^(\w+)$/mg } @jobs), 'nightly other', 'each job runs once');
is(python('run-once') . python('run-once'), "sending the report\n", 'also in Python');
like(psql("SELECT quorum.acquire('nightly', 'test')"), qr/^\d+$/, 'and blocks no lock of its name');
{
	mkdir "$folder/lossy";
	append_to_file("$folder/lossy/psql", qq{#!/bin/sh\nrm "\$0"\npsql "\$@" >/dev/null\nexit 2\n});
	chmod 0755, "$folder/lossy/psql";
	local $ENV{PATH} = "$folder/lossy:$ENV{PATH}";
	$job = start('bash', program('run-once', 'bash'), 'lost', 'echo', 'done');
	status($job);
	like(output($job), qr/^done$/m, 'it runs although the first reply is lost');
}

my $journal = "$folder/journal";
@jobs = map { start('bash', program('limited-jobs', 'bash'), 'bash', '-c', "echo begin >>$journal; until [ -e $journal.go ]; do sleep 0.1; done; exit 7") } 1 .. 5;
$cluster->wait_until('three that run and two that wait', sub {
	poll($places) eq '5' && -e $journal && slurp_file($journal) =~ /(begin\n){3}/ });
is(slurp_file($journal), "begin\n" x 3, 'limited jobs: three at a time');
is(scalar(split /\n/, psql(code('limited-jobs', 'sql'))), 3, 'and the query shows them');
append_to_file("$journal.go", '');
is(join(' ', map { status($_) } @jobs), '7 7 7 7 7', 'the status of the command');

my $lost = stubborn_job();
psql("SELECT quorum.delete('exports/', prefix => true)");
my ($terminated, $killed) = (stubborn_job(), stubborn_job());
kill 'TERM', $terminated->{script};
kill 'KILL', -$killed->{script};
status($_) for $terminated, $killed;
$job = start('bash', '-c', 'echo input | bash "$0" cat', program('limited-jobs', 'bash'));
is(status($lost), 143, 'a job that has lost its place is ended');
child_ends($lost,       'with its children');
child_ends($terminated, 'a job ends with its script');
child_ends($killed,     'also after SIGKILL to the process group');
status($job);
like(output($job), qr/^input$/m, 'a job has the input of the script');
ok($cluster->wait_until('free places', sub { poll($places) eq '0' }), 'all places are free again');
is(python('limited-jobs'), "exporting orders\nexporting customers\n", 'a limited job in Python');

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

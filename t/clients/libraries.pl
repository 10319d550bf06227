# What random_libraries.pl leaves out: fences, errors, ages, deadlines and learning.  Each library runs twice: on the
# host "direct" with a list of members, and on the host "pooled" with a pool of its own and PgBouncer.
# Each shares its locks with another library on the other host.
#
# A lock with a short TTL may be lost at any time without a failure here.  The order of the events counts.
#
# Tier: ci
# Needs: hosts, pgbouncer, libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/libraries.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Fleet::Oracles;
use Fleet::Worker qw(drivers latest now order said);
use Hosts;
use HostServers 'make_leader';
use List::Util qw(all any uniq);
use Test::More;

use constant { SHORT => 4, USUAL => 15, LONG => 3600, LIMIT => 240 };

# The seconds for which the libraries wait for a reply
use constant REPLY => 5;

my $obstacle = Hosts::obstacle();
my @drivers = drivers(sub { $obstacle // missing("libraries/$_[0]") });
my (@workers, @jobs);

my $bed = Hosts->new(volatile_disks => 1);
my ($n1, $n2, $n3) = $bed->cluster(3);
my ($direct, $pooled, $pooler_host) = map { $bed->add($_) } qw(direct pooled pooler);

sub url
{
	my ($host, $port) = @_;
	return
		'postgresql://tester:tester@'
	  . $host->address . ':'
	  . ($port // $host->port)
	  . '/postgres';
}

sub await
{
	my ($what, $test) = @_;
	return $bed->wait_until($what, sub { $_->read_on for @workers; $test->() }, LIMIT);
}

# A statement that may be repeated
sub sql
{
	my ($statement) = @_;
	my $result;
	await($statement, sub { defined($result = $n3->try_sql($statement)) })
	  or BAIL_OUT('the cluster does not answer');
	return $result;
}

$pooler_host->write_file('/srv/pgbouncer.ini', <<"INI");
[databases]
postgres = host=@{[ $n3->address ]} port=@{[ $n3->port ]} user=tester password=tester
[pgbouncer]
listen_addr = *
listen_port = 6432
unix_socket_dir =
auth_type = any
server_tls_sslmode = require
pool_mode = transaction
default_pool_size = 30
INI
my $pooler =
  $pooler_host->start([ 'pgbouncer', '/srv/pgbouncer.ini' ], user => 'postgres', merge => 1);
$pooler->hear(qr/process up/, LIMIT) or BAIL_OUT('no pooler');

# The workers do not repeat a fenced transaction, so it must outlast every election.
$n3->append_conf("pg_quorum.request_timeout = '120s'");
$n3->sql('SELECT pg_reload_conf(); CREATE TABLE fenced (job text)');

# ---------------------------------------------------------------------------
# Workers, and the jobs that they run
# ---------------------------------------------------------------------------

sub worker
{
	my ($host, $driver, $way, @urls) = @_;
	# The members demand TLS, which node-postgres does not try by itself.
	my %env = $driver eq 'node' && $host == $direct ? (PGSSLMODE => 'no-verify') : ();
	return Fleet::Worker->new(
		host => $host,
		driver => $driver,
		way => $way,
		urls => \@urls,
		env => \%env);
}

my @direct = map {
	worker($direct, $_, 'members', map { url($_) } $n1, $n2, $n3)
} @drivers;
my @pooled =
  map { worker($pooled, $_, 'pool', url($pooler_host, 6432)) } @drivers[ 1 .. $#drivers, 0 ];
@workers = (@direct, @pooled);
$_->{process}->hear(qr/^ready$/m, LIMIT) or BAIL_OUT($_->{process}->errors) for @workers;

sub start { my ($worker, @words) = @_; push @jobs, $worker->start(@words); return $jobs[-1] }

# The rest of the first line with which a job reports such an event
sub hear
{
	my ($job, $event) = @_;
	await("$job->{name}$job->{id} $event", sub { said($job, $event) || said($job, 'ended') });
	my ($rest) = said($job, $event);
	return $rest // BAIL_OUT("$job->{name}$job->{id} has not said \"$event\", but: "
		  . (latest($job, 'ended') // '') . "\n"
		  . $job->{worker}{process}->errors);
}

sub ends
{
	my ($how, $name, @some) = @_;
	is(hear($_, 'ended'), $how, $_->{name} . $name) for @some;
	return;
}

# Calls that do not try for long.  One that has rightly given up waiting for a reply is made again;
# any other result counts.
sub gives
{
	my ($result, $name, @calls) = @_;
	my @running = map { start(@$_) } @calls;
	for my $i (0 .. $#calls)
	{
		await(
			'a reply in time',
			sub {
				my $end = hear($running[$i], 'ended');
				return 1
				  if $end eq $result
				  || $end !~ /^unknown | -$/
				  || now() - $running[$i]{began} < REPLY;
				$running[$i] = start(@{ $calls[$i] });
				return 0;
			});
	}
	ends($result, $name, @running);
	return;
}

# Let each of these workers hold a lock, and the workers of the other host wait for them.
sub contest
{
	my ($name, $command, $ttl, $first) = @_;
	my $next = $first == \@direct ? \@pooled : \@direct;
	my @holders =
	  map { start($first->[$_], $command, "$name$_", $command eq 'lead' ? () : 1, $ttl) }
	  0 .. $#drivers;
	hear($_, 'held') for @holders;
	my @waiters = map { start($next->[$_], 'lock', "$name$_", 1, LONG) } 0 .. $#drivers;
	await(
		'the waiters',
		sub {
			all
			{
				said($_, 'held') || sql("SELECT quorum.count('$_->{lock}/', prefix => true)") == 2
			} @waiters;
		});
	return (\@holders, \@waiters);
}

sub take_over
{
	my ($name, $holders, $waiters) = @_;
	cmp_ok(
		hear($waiters->[$_], 'work') =~ s/ .*//r,
		'>',
		hear($holders->[$_], 'held'),
		"$waiters->[$_]{name}takes over $name") for 0 .. $#drivers;
	order('end', @$waiters);
	ends('ok', 'and releases', @$waiters);
	return;
}

sub have
{
	my ($words, $name, @some) = @_;
	for my $job (@some)
	{
		# An instance with a short TTL may be gone at a second look.
		my $has;
		await($name, sub { ($has = (latest($job, 'has') // '') =~ s/^\d+ ?//r) eq $words });
		is($has, $words, $job->{name} . $name);
	}
	return;
}

# Both flags change in one transaction.
sub set_flags
{
	my ($value) = @_;
	return sql(
		"SELECT revision FROM quorum.txn(NULL, ARRAY[quorum.op_put('flags/a', $value), quorum.op_put('flags/b', $value)])"
	);
}

sub compact
{
	my $revision = sql("SELECT quorum.put('other', 'x')");
	sql("SELECT quorum.compact($revision) WHERE quorum.compacted_revision() < $revision");
	return;
}

# ---------------------------------------------------------------------------
# Without faults
# ---------------------------------------------------------------------------

for my $first (\@direct, \@pooled)
{
	my ($holders, $waiters) = contest("plain-$first->[0]{name}", 'lock', LONG, $first);
	gives(
		'timeout',
		'a lock that is held is not given, not even to the same process',
		map { [ $_->{worker}, 'lock', $_->{lock}, 1, LONG, 0 ] } @$holders);
	is( sql("SELECT quorum.assert_token('$_->{lock}', " . hear($_, 'held') . ')'),
		hear($_, 'held'),
		"$_->{name}SQL knows the token") for @$holders;
	my @writes = map { start($_->{worker}, 'fence', $_->{id}, 'now') } @$holders;
	ends('ok', 'a fenced transaction commits', @writes);
	is(sql("SELECT count(*) FROM fenced WHERE job = '$_->{id}'"), 1, "$_->{name}with its row")
	  for @writes;
	ends(
		'failed 25P01',
		'no fence without a transaction',
		map { start($_->{worker}, 'fence', $_->{id}, 'outside') }
		  grep { $_->{worker}{driver} ne 'go' } @$holders);
	is(scalar(grep { said($_, 'held') } @$waiters), 0, 'the others wait');
	order('end', @$holders);
	ends('ok', 'releases', @$holders);
	take_over('after a release', $holders, $waiters);
}
sql('TRUNCATE fenced');

{
	my ($holders, $waiters) = contest('revoked', 'quiet', LONG, \@pooled);
	my @paused = map { start($_->{worker}, 'fence', $_->{id}, 'pause') } @$holders;
	hear($_, 'fenced') for @paused;
	sql("SELECT quorum.lease_revoke(lease) FROM quorum.range('$_->{lock}/', prefix => true) WHERE create_revision = "
		  . hear($_, 'held'))
	  for @$holders;
	take_over('a revoked lock', $holders, $waiters);
	order('end', @paused);
	ends('driver 40001', 'COMMIT fails if the lock was lost after the fence', @paused);
	ends(
		'lost',
		'the next fence fails',
		map { start($_->{worker}, 'fence', $_->{id}, 'now') } @$holders);
	ends('lost', 'and that stops the work', @$holders);
}

# Errors.  This function fails with the SQLSTATE that it gets as the key of "once".
$n2->sql('CREATE DATABASE mock');
$n2->sql(<<'SQL', on => $n2->conninfo . ' dbname=mock');
CREATE SCHEMA quorum;
CREATE FUNCTION quorum.poll(request text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	key text := encode(decode(request::jsonb #>> '{once,key}', 'base64'), 'escape');
BEGIN
	IF key IS NULL THEN RETURN '{}'; END IF;
	IF key = 'hang' THEN PERFORM pg_sleep(3600); END IF;
	RAISE USING errcode = key;
END $$;
SQL
my %meaning = (
	'57P03' => 'failed 57P03',
	'08007' => 'unknown 08007',
	42501 => 'failed 42501',
	hang => 'unknown -');
for my $key (sort keys %meaning)
{
	gives(
		$meaning{$key},
		"$key means $meaning{$key}",
		map { [ $_, 'probe', $key, 0, url($n2) =~ s/postgres$/mock/r ] } @direct);
}
gives(
	'failed -',
	'a call without a connection is not executed',
	map { [ $_, 'probe', 'key', 0, url($n2, 1) ] } @direct);

# Logins that are refused.  These clients would outlast the test if they tried on.
$n2->sql(
	"CREATE ROLE outsider LOGIN PASSWORD 'tester'; CREATE ROLE nologin PASSWORD 'tester'; REVOKE CONNECT ON DATABASE mock FROM PUBLIC"
);
my @refusals = (
	[ '28P01', 'a wrong password', map { url($_) =~ s/:tester/:wrong/r } $n1, $n2 ],
	[ '28P01', 'no password', url($n2) =~ s/:tester//r ],
	[ '28000', 'a role without LOGIN', url($n2) =~ s/tester/nologin/r ],
	[ '3D000', 'no such database', url($n2) =~ s/postgres$/none/r ],
	[ '42501', 'no CONNECT', url($n2) =~ s/tester/outsider/r =~ s/postgres$/mock/r ]);
for my $refusal (@refusals)
{
	my ($state, $name, @urls) = @$refusal;
	ends(
		"failed $state",
		"gives up with $name",
		map { start($_, 'probe', 'key', LONG, @urls) } @direct);
}
ends(
	'ok',
	'but not while another member admits it',
	map { start($_, 'probe', 'key', LONG, $refusals[0][2], url($n3)) } @direct);

# In these modes, all drivers but node-postgres also make an attempt without TLS, which the members refuse.
$n2->sql("CREATE ROLE surplus LOGIN PASSWORD 'tester' CONNECTION LIMIT 0");
for my $mode (qw(allow prefer))
{
	my @probes =
	  map { start($_, 'probe', 'key', 0, url($n2) =~ s/tester/surplus/r . "?sslmode=$mode") }
	  grep { $_->{driver} ne 'node' } @direct;
	like(
		hear($_, 'ended'),
		qr/^failed (?:53300|-)$/,
		"$_->{name}a lack of connections is no refusal with sslmode=$mode") for @probes;
}

ends(
	'failed 22023',
	'a wrong argument is not tried again',
	map { start($_, 'lock', 'none', 0, LONG) } @workers);

# Configuration
sql(q{SELECT quorum.put('flags/a', 0), quorum.put('flags/b', 0), quorum.put('flags/gone', 'é'), quorum.put('flags/empty', ''),
	quorum.put('flags/binary', 'text'), quorum.put('flags/\377'::bytea, 'x'::bytea), quorum.put('flagship', 'x')}
);
my @configs = map { start($_, 'config', 'flags/', 'seen') } @workers;
is( hear($_, 'has') =~ s/^\d+ //r,
	'a=0,b=0,binary=text,empty=,gone=é',
	"$_->{name}has the flags from the start") for @configs;
sql(q{SELECT quorum.delete('flags/gone'), quorum.delete('flags/empty'), quorum.put('flags/binary', '\xff'::bytea)}
);
my $revision;
$revision = set_flags($_) for 1 .. 20;
have('a=20,b=20', 'follows changes and deletions', @configs);
ok( await(
		'confirmations',
		sub {
			sql("SELECT quorum.count('seen/', prefix => true)") == @workers
			  && sql("SELECT count(*) FROM quorum.wait_confirmed('seen', $revision, '0')") eq '0';
		}),
	'all confirm them');

# Services
my @lists = map { start($_, 'discover', 'web') } @pooled;
my @instances = map { start($_, 'register', 'web', $_->{driver}, SHORT) } @direct;
my $all = join(',', sort @drivers);
have($all, 'discovers the instances', @lists);

# Leaders, which stay candidates during all faults
my @leaders = map { start($_, 'lead', "leader-$_->{name}", SHORT) } @workers;

sub lead_on
{
	my ($name, @some) = @_;
	my $since = now();
	my $leads = sub {
		my ($job) = @_;
		my %begin;
		return any
		{
			my ($token, $time) = split;
			$time > $since && $time - ($begin{$token} //= $time) > SHORT
		} said($job, 'work');
	};
	ok(await($name, sub { $leads->($_) }), "$_->{name}leads for longer than the TTL $name")
	  for @some;
	return;
}
lead_on('by itself', @leaders);
sql("SELECT quorum.delete('leader-', prefix => true)");
lead_on('after a loss', @leaders);
cmp_ok(
	latest($_, 'held'),
	'>',
	hear($_, 'signal'),
	"$_->{name}was told to stop, and has a new token") for @leaders;

# ---------------------------------------------------------------------------
# The holder is cut off, and its time of day goes back
# ---------------------------------------------------------------------------

{
	my ($holders, $waiters) = contest('cut', 'lock', SHORT, \@direct);
	my @quiet = map { start($_, 'quiet', "quiet-$_->{name}", 1, SHORT) } @direct;
	hear($_, 'held') for @quiet;
	$bed->isolate($direct);
	$direct->set_clock(-7200);
	set_flags(22);
	my $changed = now();
	compact();
	ok(hear($_, 'signal'), "$_->{name}is told to stop without any network") for @quiet;
	take_over('from a holder that is cut off', $holders, $waiters);
	ends('lost', 'reports the loss', @$holders, @quiet);
	have('', 'instances that are cut off expire', @lists);

	my @stale = @configs[ 0 .. $#drivers ];
	have('a=20,b=20', 'keeps its flags', @stale);
	my $missed = now() - $changed;
	cmp_ok(hear(start($_->{worker}, 'age', $_->{id}), 'age'),
		'>=', $missed, "$_->{name}and knows their age")
	  for @stale;
	$bed->heal;
	have('a=22,b=22', 'catches up after a compaction', @configs);
	my $healed = now();
	ok( await(
			'a fresh age',
			sub {
				my $since = now() - $healed;
				hear(start($_->{worker}, 'age', $_->{id}), 'age') < $since;
			}),
		"$_->{name}and is fresh again without a change") for @stale;
	have($all, 'the instances come back', @lists);
}

# ---------------------------------------------------------------------------
# The holder is frozen
# ---------------------------------------------------------------------------

{
	my ($holders, $waiters) = contest('frozen', 'lock', SHORT, \@pooled);
	$pooled->freeze;
	my @writes = map { start($_->{worker}, 'fence', $_->{id}, 'now') } @$holders;
	take_over('from a frozen holder', $holders, $waiters);
	$pooled->thaw;
	ends('lost', 'its fenced write fails', @writes);
	ends('lost', 'and its work stops', @$holders);
	is(sql('SELECT count(*) FROM fenced'), 0, 'no former holder has written a row');
}

# ---------------------------------------------------------------------------
# The holder is killed
# ---------------------------------------------------------------------------

{
	my ($holders, $waiters) = contest('killed', 'lead', SHORT, \@pooled);
	$_->{process}->stop('KILL') for @pooled;
	take_over('from a killed leader', $holders, $waiters);
}
$_->{process}->finish for @direct;

# ---------------------------------------------------------------------------
# The member dies that the clients were given, or to which their pools have ten connections
# ---------------------------------------------------------------------------

sub workers_with
{
	my ($option, $way, $url, @some) = @_;
	my @new = map {
		Fleet::Worker->new(
			host => $direct,
			driver => $_,
			way => $way,
			urls => [$url],
			env => { WORKER_OPTIONS => $option, $_ eq 'node' ? (PGSSLMODE => 'no-verify') : () })
	} @some;
	$_->{process}->hear(qr/^ready$/m, LIMIT) or BAIL_OUT($_->{process}->errors) for @new;
	push @workers, @new;
	return @new;
}

{
	make_leader($bed, $n3);
	my $hosts = join(',', map { $_->address . ':' . $_->port } $n1, $n2, $n3);
	my @learners = workers_with('', 'members', url($n1), @drivers);
	my @faithful = workers_with('nolearn', 'members', url($n1), @drivers);

	# A pool of node-postgres has only one host.
	my @pools = workers_with(
		'filled', 'pool',
		url($n1) =~ s{\@[^/]*}{\@$hosts}r,
		grep { $_ ne 'node' } @drivers);
	my $number = 0;
	hear($_, 'has') for map { start($_, 'config', 'flags/') } @learners, @faithful;
	my @holders = map { start($_, 'lock', 'usual' . $number++, 1, USUAL) } @learners, @pools;
	hear($_, 'held') for @holders;

	$n1->power_cut;
	my $outlasted = now() + USUAL;
	my @waiting = map { start($_, 'get', 'flags/a') } @faithful;
	ends(
		'ok',
		'reads at a member that it has learned',
		map { start($_, 'get', 'flags/a') } @learners);
	ends('ok', 'reads although its pool is dead', map { start($_, 'get', 'flags/a') } @pools);
	await('the TTL', sub { now() > $outlasted });
	order('end', @holders);
	ends('ok', 'has kept its lock', @holders);
	is(scalar said($_, 'ended'), 0, "$_->{name}stays with its member if it must not learn")
	  for @waiting;
	$n1->power_on;
	ends('ok', 'and reads when that is back', @waiting);
	$_->{process}->stop('KILL') for @learners, @faithful, @pools;
}

# ---------------------------------------------------------------------------
# All that has happened
# ---------------------------------------------------------------------------

$_->read_on for @workers;
is( join("\n", map { Fleet::Oracles::overlaps($_, 1, @jobs) } uniq(map { $_->{lock} // () } @jobs)),
	'',
	'no holder has worked after the next one began');
note("$_->{name}:\n" . join("\n", uniq(split(/\n/, $_->{process}->errors)))) for @workers;

done_testing();

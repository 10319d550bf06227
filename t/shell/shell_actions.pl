# The actions of pg_quorum_run: statuses, variables, signals, and wrong command lines.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/shell/shell_actions.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Manual qw(text_of agree);
use PostgreSQL::Test::Utils;
use Programs ':all';
use QuorumCluster;
use Test::More;
use Time::Local 'timegm';
use TimeOfDay qw(use_own_time_of_day advance_time_of_day time_of_day);
use Timeout qw(eventually wait_until);

my $cluster =
  QuorumCluster->new('actions', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
$cluster->sql(1, 'CREATE ROLE app LOGIN IN ROLE quorum_writer; CREATE ROLE stranger LOGIN');
my $port = $cluster->port(1);
my $closed_port = PostgreSQL::Test::Cluster::get_free_port();
my $folder = PostgreSQL::Test::Utils::tempdir();
local @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE PGSSLMODE)} =
  ('127.0.0.1', $port, 'app', 'postgres', 'disable');
use_python_source();

sub sql
{
	my ($query) = @_;
	local $ENV{PGUSER} = $cluster->superuser;
	return $cluster->sql(1, $query);
}

sub queue { my ($name) = @_; return sql("SELECT quorum.count('$name/', prefix => true)") }

# Start a line of shell, in which "run" stands for the program, without warnings about slow answers.
sub shell
{
	my ($line) = @_;
	return start('env', '-C', $folder, 'sh', '-c', $line =~ s/\brun\b/pg_quorum_run -q/gr);
}

sub gives
{
	my ($line, $expected, $name) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	return like(outcome(shell($line)), $expected, $name);
}

# A script under a lock, once it has printed "begun" and, if it likes, the id of a process
sub holder
{
	my ($name, $script, @options) = @_;
	my $holder = start(qw(pg_quorum_run -q lock --ttl 60), @options, $name, 'sh', '-c', $script);
	prints($holder, qr/^begun.*\n/m, "$name: the command begins");
	($holder->{child}) = output($holder) =~ /^begun (\d+)/m;
	return $holder;
}

sub script
{
	my ($name, $text) = @_;
	append_to_file("$folder/$name", $text);
	chmod(0755, "$folder/$name");
	return;
}

subtest 'what passes through' => sub {
	gives(
		q{echo in | run lock a sh -c 'cat; echo $PG_QUORUM_LOCK $PG_QUORUM_LOCK_TOKEN $1; exit 7' sh -n},
		qr/\A7: in\na \d+ -n\n\z/,
		'input, variables, arguments and the status');
	is(queue('a'), 0, 'the lock is free at once');

	my $report =
	  q{sh -c 'ls /proc/$$/fd; grep "^Sig[BI]" /proc/self/status; env | grep -v "^PG_QUORUM\|^_=" | sort'};
	my $cron = q{trap "" HUP; exec 5</dev/null; unset LANG LC_ALL LC_CTYPE;};
	my $plain = outcome(shell("$cron $report"));
	is(outcome(shell("$cron run $_ $report")), $plain, "$_: files, ignored signals and the locale")
	  for 'lock a', 'once plain';

	script('bare', "echo bare \$1\n");
	gives('run lock a -- ./bare 1', qr/\A0: bare 1\n\z/, 'a script without #!');
	gives(q{exec run lock a sh -c 'kill -KILL $$'}, qr/\A137: \z/, 'a command that is killed');
};

subtest 'signals' => sub {
	my $holder = holder('signals',
		'for s in HUP INT QUIT USR1 USR2 WINCH; do trap "echo $s" $s; done; trap "exit 9" TERM; ulimit -c 0; echo begun; while :; do sleep 1 & wait; done'
	);
	for my $signal (qw(HUP INT QUIT USR1 USR2 WINCH))
	{
		kill($signal, $holder->{pid});
		prints($holder, qr/^$signal$/m, "SIG$signal passes through");
	}
	is(queue('signals'), 1, 'the lock stays while the command goes on');
	kill('TERM', $holder->{pid});
	is(status($holder), 9, 'the command chooses the status after SIGTERM');

	$holder = holder('signals', 'echo begun; exec sleep 300');
	my $waiter = start(qw(pg_quorum_run -q lock --ttl 1h signals echo wrong));
	eventually('a second one waits', sub { queue('signals') == 2 });
	kill('INT', $waiter->{pid});
	is(outcome($waiter), 'signal 2: ', 'SIGINT ends its wait');
	is(queue('signals'), 1, 'and it has left the queue');
	kill('TERM', $holder->{pid});
	is(status($holder), 'signal 15', 'the program dies of the signal of its command');
	is(queue('signals'), 0, 'after the release');
};

subtest 'conflicts' => sub {
	my @holders = map { holder('two', 'echo begun; exec sleep 300', '--capacity=2') } 1, 2;
	gives('run lock -n --capacity 2 two echo wrong', qr/\A1: \z/, '--nonblock');
	gives('run lock two -w 200ms -E 42 echo wrong', qr/\A42: \z/, '--timeout, and a chosen status');
	my $third = shell('run lock --capacity 2 two echo third');
	eventually('a third one waits', sub { queue('two') == 3 });
	is(output($third), '', 'and does not begin');
	stop($holders[1]);
	is(outcome($third), "0: third\n", 'until a place is free');
	stop($holders[0]);
	gives('run lock -n two echo free', qr/\A0: free\n\z/, '--nonblock takes a free lock');
};

subtest 'the end of the job' => sub {
	my $stubborn = 'trap "" TERM; sleep 300 & echo begun $!;';
	my $left = holder('left', "$stubborn kill -USR1 \$\$", '--ttl=15');
	my $quiet = shell(q{run lock quiet sh -c '(sleep 8; echo finished) & exit 3'});
	my $revoked = holder('revoked', "$stubborn trap 'echo told; exit 0' TERM; wait", '--ttl=15');
	my $killed = holder('killed', "$stubborn wait");
	sql(q{SELECT quorum.lease_revoke(holder) FROM quorum.locks WHERE name = 'revoked'});
	kill('KILL', $killed->{pid});

	is(outcome($quiet), "3: finished\n", 'a step that shows no sign of work is waited for');
	is(status($left), 138, 'a killed command leaves a child that ignores SIGTERM');
	is(state_of($left->{child}), '', 'which has ended before the program');
	like(
		outcome($revoked),
		qr/\A75: .*^told\npg_quorum_run: lock "revoked" is no longer held/ms,
		'a lost lock gives SIGTERM, a message and a status');
	is(state_of($revoked->{child}), '', 'and then SIGKILL');
	eventually('SIGKILL to the program ends the job', sub { !state_of($killed->{child}) });
	like(output($_), qr/^pg_quorum_run: ended .*sleep \($_->{child}\)/m, 'what was ended is named')
	  for $left, $revoked;

	my $late = holder('late', 'echo begun $$; while :; do echo; sleep 1; done & exit 0');
	wait_until('the end of the command', sub { !-e "/proc/$late->{child}" });
	kill('TERM', $late->{pid});
	like(outcome($late), qr/\Asignal 15: .*: ended /s, 'output that is cut off gives no status 0');

	my $logged = shell(
		q{run lock logged bash -c 'exec > >(gzip >log.gz); echo whole; setsid sleep 300 & echo $! >pid'}
	);
	is(outcome($logged), '0: ', 'the reader of the output of a daemon stays');
	gives(
		'kill $(cat pid); until gzip -t log.gz 2>/dev/null; do sleep 0.1; done; zcat log.gz',
		qr/\A0: whole\n\z/,
		'and ends with it');
	gives(
		q{run lock a sh -c 'timeout 300 sh -c "sleep 7; echo step" &'; echo over},
		qr/\A0: step\nover\n\z/,
		'a step in another process group is waited for');
	gives('pg_quorum_run lock a setsid true', qr/\A0: .*unless it has --wait/s, 'setsid forks');
};

subtest 'the two processes' => sub {
	my $session =
	  'trap "echo seen" USR1; setsid sh -c \'echo begun $$; exec sleep 300\' & wait; wait';
	my $holder = holder('guard', $session);
	kill('KILL', children_of($holder->{pid}));
	like(outcome($holder), qr/\A75: .*pg_quorum_guard .* signal 9/s, 'the guard is killed');
	is(state_of($holder->{child}), '', 'the job has ended');
	is(queue('guard'), 1, 'and the closed connection has not released the lock');

	# The guard looks at the job before it passes a signal on.
	$holder = holder('both', $session);
	kill('USR1', $holder->{pid});
	prints($holder, qr/^seen$/m, 'the guard knows the job');
	my @both = ($holder->{pid}, children_of($holder->{pid}));
	kill($_, @both) for qw(STOP KILL);
	eventually('both are killed, and the kernel ends it', sub { !state_of($holder->{child}) });

	$holder = holder('queue', 'echo begun; exec sleep 300');
	my ($killed, $stopped) = map { shell("exec run lock --ttl 1h queue echo $_") } qw(wrong ran);
	eventually('two wait', sub { queue('queue') == 3 });
	kill('KILL', $killed->{pid});
	kill('STOP', $stopped->{pid});
	eventually('one is killed, and leaves the queue', sub { queue('queue') == 2 });
	stop($holder);
	eventually('one is stopped, and lets others go first', sub { queue('queue') == 0 });
	is(output($stopped) . output($killed), '', 'neither has begun');
	kill('CONT', $stopped->{pid});
	is(outcome($stopped), "0: ran\n", 'until it is continued');
};

subtest 'once' => sub {
	gives('run once job ./missing', qr/\A127: .*not found/, 'a wrong command uses up no key');
	my @outcomes =
	  map { outcome($_) } map { shell(q{run once job sh -c 'echo ran; exit 4'}) } 1 .. 3;
	is(join('', sort @outcomes), "0: 0: 4: ran\n", 'one of three runs the command');
	gives('run once -E 5 job echo wrong', qr/\A5: \z/, 'the others can have a status');
	gives('run once --per day --keep 2d daily echo ran', qr/\A0: ran\n\z/, '--per');
	like(
		sql(q{SELECT key, granted = '2 days' FROM quorum.keys JOIN quorum.leases ON id = lease WHERE key ^@ 'daily'}
		),
		qr{\Adaily/\d{4}-\d\d-\d\d\|t\z},
		'adds the date, and --keep sets the lease');

	local @ENV{qw(LD_PRELOAD PGQ_TIMEOFDAY)} = ('', '');
	use_own_time_of_day();
	my %zones = (utc => 'UTC0', east => 'CET-1CEST,M3.5.0,M10.5.0/3', west => 'EST5');
	my $set_hour =
	  sub { advance_time_of_day(int(timegm(0, 17, $_[0], 31, 9, 2027) - time_of_day())) };
	my $runs = sub {
		my ($period, $key, $zone) = @_;
		return outcome(shell("TZ=$zones{$zone} run once --per $period $key echo $zone")) =~
		  s/^0: |\n//gr;
	};

	# In the east, summer time ends at 01:00 UTC, so two hours have the name that the third has in UTC.
	my @turns = ([qw(east utc west)], [qw(east utc)], [qw(utc east)]);
	for my $hour (keys @turns)
	{
		$set_hour->($hour);
		is(join('', map { $runs->('hour', 'hourly', $_) } @{ $turns[$hour] }),
			$turns[$hour][0], "hour $hour runs once in all zones");
	}
	is( sql(q{SELECT string_agg(key, ' ' ORDER BY key) FROM quorum.keys WHERE key ^@ 'hourly'}),
		'hourly/2027-10-31T00 hourly/2027-10-31T01 hourly/2027-10-31T02',
		'under the names of UTC');
	is(join(' ', map { $runs->('day', 'dated', $_) } qw(west east utc)),
		'west east ', 'each local date runs once');
	is($runs->('minute', 'often', 'east'), 'east', 'a minute runs');
	like(
		sql(q{SELECT key FROM quorum.keys WHERE key ^@ 'often'}),
		qr{\Aoften/2027-10-31T02:\d\d\z},
		'under its name in UTC');
};

subtest 'watch' => sub {
	my $first = sql(q{SELECT quorum.put('w/a', 'old')});
	script('show', <<'SH');
#!/bin/sh
echo "$PG_QUORUM_EVENT $PG_QUORUM_KEY ${PG_QUORUM_VALUE-unset} $PG_QUORUM_REVISION"
[ "$PG_QUORUM_VALUE" != fail ] || exit 6
SH
	my $all = shell("PG_QUORUM_VALUE=stale exec run watch --prefix --since $first w/ ./show");
	my $one = shell("exec run watch --since $first w/b ./show");
	sql(<<'SQL');
SELECT quorum.put('w/a', 'x $y'); SELECT quorum.delete('w/a');
SELECT quorum.put('w/b', 'last'); SELECT quorum.put('w/a', 'fail');
SQL
	my $revision = $first;
	my @events = map { "$_ " . ++$revision . "\n" } 'PUT w/a x $y', 'DELETE w/a unset',
	  'PUT w/b last', 'PUT w/a fail';
	my $failure = "pg_quorum_run: the command has failed at revision $revision\n";
	is( outcome($all),
		'6: ' . join('', @events, $failure),
		'each change in order, until the command fails');
	prints($one, qr/\A\Q$events[2]\E\z/, 'a single key');
	kill('TERM', $one->{pid});
	like(status($one), qr/\A(?:signal 15|0)\z/, 'SIGTERM ends it');

	my $longest = 128 * 1024 - length("PG_QUORUM_VALUE=\0");
	for my $case (
		[ q{'w/long', repeat('x', 1 + } . "$longest)", 'VALUE', 'w/long' ],
		[ q{'w/zero'::bytea, '\x00'}, 'VALUE', 'w/zero' ],
		[ q{'w/\000'::bytea, 'x'}, 'KEY', 'w/\x00' ])
	{
		my ($arguments, $variable, $key) = @$case;
		my $before = sql("SELECT quorum.put('w/fits', repeat('x', $longest))") - 1;
		$revision = sql("SELECT quorum.put($arguments)");
		sql(q{SELECT quorum.put('w/a', 'fail')});
		gives(
			"run watch --prefix --since $before w/ sh -c 'echo \${#PG_QUORUM_VALUE}; ./show >/dev/null'",
			qr/\A126: $longest\npg_quorum_run: .*'\Q$key\E'.*PG_QUORUM_$variable.*--since $revision\b/s,
			"it ends at $key, which no variable can hold");
	}
	sql('SELECT quorum.compact(quorum.revision())');
	gives("run watch --since $first w/a ./show", qr/\A69: .*compacted/, 'a gap is an error');
};

subtest 'follow' => sub {
	sql(q{SELECT quorum.put('f/a', '1')});
	my $follower = shell(q{exec run follow f/ sh -c 'cat; until [ -e go ]; do sleep 0.1; done'});
	prints($follower, qr/\A\{"a": "1"\}\n\z/, 'the command gets the keys at the start');
	sql(q{SELECT quorum.put('f/b', '2'); SELECT quorum.delete('f/a')});
	append_to_file("$folder/go", '');
	prints($follower, qr/^\{"b": "2"\}\n\z/m, 'and after changes during its run');
	stop($follower);

	sql(q{SELECT quorum.put('f/latin'::bytea, '\xe4')});
	$follower = shell('exec pg_quorum_run follow f/ true');
	prints($follower, qr{warning: 'f/latin' .*not UTF-8}, 'a key that is left out is named');
	stop($follower);

	script('restart', <<'SH');
#!/bin/sh
[ -e daemon ] || { setsid sleep 300 & echo $! >daemon; echo "begun $!"; exit; }
echo again; exec sleep 300
SH
	$follower = shell('exec run follow f/ ./restart');
	prints($follower, qr/^begun \d+\n/, 'a run starts a daemon');
	my ($daemon) = output($follower) =~ /(\d+)/;
	sql(q{SELECT quorum.put('f/c', '3')});
	prints($follower, qr/^again$/m, 'the next run begins');
	stop($follower);
	isnt(state_of($daemon), '', 'and does not take it along') and kill('KILL', $daemon);
};

subtest 'connections' => sub {
	my $url = "postgresql://app:secret\@127.0.0.1:$closed_port,127.0.0.1:$port/postgres";
	gives(
		"PGHOST=127.0.0.1,127.0.0.1 PGPORT=$closed_port,$port run lock a echo ran",
		qr/\A0: ran\n\z/,
		'several hosts');
	gives('PGDATABASE=none run lock -d postgres a echo ran', qr/\A0: ran\n\z/, 'a name');
	for my $dbname ($url, "port=$port password=secret")
	{
		gives(
			qq{PGPORT=$closed_port run lock -d '$dbname' a sh -c 'ps -ww -o args= \$PPID \$(ps -o ppid= \$PPID); env'},
			qr/\A(?!.*secret)0: (?:.* lock -d \*+ a sh){2}/s,
			'ps shows no password in ' . $dbname =~ s/\W.*//r);
	}
	gives(
		"PGPORT=$closed_port pg_quorum_run once -w 1 k echo wrong",
		qr/\A69: pg_quorum_run: warning: .*refused/s,
		'an outage gives a warning and a status');
	gives(
		"PGPORT=$closed_port run lock -n a echo wrong",
		qr/\A69: .*refused/s,
		'and is no conflict');
	gives('PGUSER=nobody run lock a echo wrong', qr/\A69: .*"nobody" does not exist/s, 'a login');
	gives('PGUSER=stranger run lock a echo wrong', qr/\A69: .*permission denied/s, 'a privilege');
};

subtest 'wrong command lines' => sub {
	script('orphan', "#!/missing/interpreter\n");
	my $url = 'postgresql://app:secret@127.0.0.1/postgres';
	for my $case (
		[ '', 64, 'must be lock, once' ],
		[ 'lock a', 64, 'needs a name and a command' ],
		[ q{lock '' true}, 64, 'is empty' ],
		[ 'lock -h 127.0.0.1 a true', 64, 'name hosts with -d' ],
		[ 'lock --ttl 1 a true', 64, '--ttl must be between 2 seconds' ],
		[ 'lock -w soon a true', 64, '--timeout must be a time' ],
		[ 'lock -n -w 1 a true', 64, 'exclude each other' ],
		[ 'lock --capacity 0 a true', 64, '--capacity must be a number from 1' ],
		[ 'lock -E 256 a true', 64, 'from 0 to 255' ],
		[ 'once --ttl 5 a true', 64, 'once has no option --ttl' ],
		[ 'once --per year a true', 64, 'minute, hour or day' ],
		[ 'lock -d port=70000 a true', 64, 'a port must be' ],
		[ q{lock a 'echo a'}, 127, 'use sh -c' ],
		[ 'lock a /etc/passwd', 126, 'not an executable file' ],
		[ 'lock a ./orphan', 127, 'could not execute' ],
		[ "$url lock a true", 64, 'must be lock, once' ],
		[ "lock $url true", 64, 'needs the option -d' ],
		[ "lock a $url true", 127, 'not found' ],
		[ "lock --url=$url a true", 64, '--url not recognized' ],
		[ "lock -w $url a true", 64, 'must be a time' ],
		[ q{lock -d 'password=my secret' a true}, 64, 'not a valid connection string' ],
		[ 'lock -d postgresql://app:secret%zz@127.0.0.1 a true', 64, 'not a valid' ],
		[ 'lock -d postgresql://app:my@secret@127.0.0.1 a true', 64, '%40' ],
		[ 'lock -d postgresql://app:1/secret@127.0.0.1 a true', 64, '%2F' ])
	{
		my ($words, $status, $message) = @$case;
		gives("run $words", qr/\A(?!.*secret)$status: pg_quorum_run: .*\Q$message/s, "run $words");
	}
	is(queue('a'), 0, 'none has left a lock');
};

my $help = outcome(shell('run --help'));
my $page = text_of('docs/reference/run.md');
for my $pattern (qr/(?<![\w-])--[a-z][a-z-]+/, qr/PG_QUORUM_\w+/)
{
	my @sets = map {
		[ keys %{ { map { ($_ => 1) } /$pattern/g } } ]
	} $page, $help;
	agree(@sets, "the reference and the help agree on $pattern");
}

$cluster->stop;
done_testing();

# One upgrade of what ships, by the steps of the changelog.  The last release has made three members
# in Debian's layout, with authentication off.  A proxy, Patroni and the recipes of that release's
# manual use them throughout.  No acknowledged write is lost, and each program works on, or fails
# with a message that names its step.
#
# Tier: all
# Needs: hosts, patroni, packaging, etcd, systemd, asyncpg, real-initdb, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/one_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use Hosts::Debian;
use JSON::PP;
use List::Util 'any';
use Manual qw(text_of section);
use Releases;
use Test::More;
use Timeout 'wait_until';

use constant PATIENCE => 300;
use constant UPDATE => 'ALTER EXTENSION pg_quorum UPDATE';

Hosts::Debian::require_support();
my $release = last_release();
my $version = Hosts::Debian::version();
my $bed = Hosts->new;
my @hosts = my ($n1, $n2, $n3, $app) =
  map { $bed->add($_, class => 'Hosts::Debian') } qw(n1 n2 n3 app);
my @members = ($n1, $n2, $n3);

mkdir("/run/bed/$_") for qw(old new);
Hosts::Debian::provide_packages('/run/bed/old', @$release{qw(source postgres)});
Hosts::Debian::provide_packages('/run/bed/new');

sub install
{
	my ($packages, $host) = @_;
	Hosts::System::must('cp', glob("/run/bed/$packages/*.deb"), $host->path('/root'));
	$host->must('dpkg -i /root/*.deb && rm /root/*.deb');
	return;
}

sub outcome
{
	my ($host, $line, %args) = @_;
	my ($status, @texts) = $host->run($line, %args);
	return join("\n", "status $status", grep { $_ ne '' } @texts);
}

# One test, which waits until the text that a function returns has a match
sub comes_to
{
	my ($source, $pattern, $name) = @_;
	my $text;
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	wait_until($name, sub { ($text = $source->()) =~ $pattern }, PATIENCE);
	return like($text, $pattern, $name);
}

# The superuser's SQL on a member, or in a database of the proxy
sub sql
{
	my ($host, $sql, $database) = @_;
	my @psql = $host == $app ? qw(runuser -u postgres -- env -C / psql) : qw(pg_quorum psql);
	$database //= $host == $app ? 'shop' : 'postgres';
	return $host->must(
		[ @psql, qw(-XqAt -v ON_ERROR_STOP=1 -d), $database ],
		stdin => "SET pg_quorum.request_timeout = '2min';\n$sql");
}

sub await_cluster
{
	my $works = sub {
		!any { outcome($_, 'pg_quorum status') !~ /works, and survives/ } @members;
	};
	return wait_until('a cluster that can spare a member', $works, PATIENCE);
}

# ---------------------------------------------------------------------------
# The cluster, Patroni and the proxy, as the manual of the release makes them

install('old', $_) for @hosts;
my $token = '';
for my $host (@members)
{
	my @options = ('--name', $host->name, '--address', $host->address);
	push(@options, '--client-url', 'https://' . $host->address . ':2379');
	my @words = $host == $n1 ? ('create', @options) : ('join', @options, $n1->address);
	$host->must([ 'pg_quorum', @words ], stdin => $token);
	$token ||= $n1->token;
}
await_cluster();
is($n1->member_file->{cluster}, 'quorum_n1', "a member is one of Debian's clusters");
is( sql($n1, q{SELECT extversion FROM pg_extension WHERE extname = 'pg_quorum'}),
	$release->{sql_version},
	'with the SQL of the release');

# Patroni's long timeouts keep a slow machine from causing a failover.
for my $host ($n1, $n2)
{
	my ($name, $address) = ($host->name, $host->address);
	$host->must(<<"SHELL");
set -e
mkdir /etc/systemd/system/patroni.service.d
printf '[Service]\\nStandardOutput=append:/var/log/patroni.log\\n' >/etc/systemd/system/patroni.service.d/log.conf
install -m 600 -o postgres /dev/null /etc/patroni/config.yml
pg_quorum client patroni-$name --prefix /service/demo/ --out /etc/patroni/quorum --user postgres >>/etc/patroni/config.yml
cat >>/etc/patroni/config.yml <<END
scope: demo
name: $name
restapi: {listen: "$address:8008", connect_address: "$address:8008"}
bootstrap:
  dcs: {ttl: 300, retry_timeout: 120, loop_wait: 3}
  initdb: [no-sync]
postgresql:
  listen: $address,127.0.0.1:5432
  connect_address: $address:5432
  data_dir: /var/lib/postgresql/$version/demo
  bin_dir: /usr/lib/postgresql/$version/bin
  basebackup: {checkpoint: fast}
  authentication:
    superuser: {username: postgres, password: secret}
    replication: {username: replicator, password: secret}
  pg_hba: [local all all peer, "host all,replication all samenet scram-sha-256"]
END
systemctl daemon-reload
systemctl enable --now patroni
SHELL
}

$n1->must([ qw(pg_quorum role), $_, '--password' ], stdin => "secret\n") for qw(app shop_quorum);
$n1->must('pg_quorum client-certificate deploy --out /root/deploy');

my $addresses = join(',', map { $_->address } @members);
my $proxy_for = join(
	'; ',
	map {
		"host=$_ port=5440 dbname=postgres user=shop_quorum passfile=/etc/postgresql/quorum.pass"
	  }
	  split(/,/, $addresses));
$app->must(<<"SHELL");
set -e
echo '*:*:postgres:shop_quorum:secret' | install -m 600 -o postgres /dev/stdin /etc/postgresql/quorum.pass
pg_createcluster $version main -- --no-sync
cat >>/etc/postgresql/$version/main/postgresql.conf <<END
shared_preload_libraries = 'pg_quorum'
max_worker_processes = 3
pg_quorum.database = 'shop'
pg_quorum.proxy_for = '$proxy_for'
END
systemctl start postgresql\@$version-main
SHELL
sql($app, 'CREATE DATABASE shop; CREATE DATABASE reports', 'postgres');
sql($app, 'CREATE EXTENSION pg_quorum', $_) for qw(shop reports);
sql($app, <<'SQL');
CREATE ROLE app LOGIN PASSWORD 'secret' IN ROLE quorum_writer;
GRANT CREATE ON SCHEMA public TO app;
SQL

# What an operator may have added.  The member n3 has nothing of it.
sql($n1, <<'SQL');
CREATE ROLE analyst LOGIN PASSWORD 'secret' IN ROLE pg_read_all_data;
CREATE ROLE counter;
CREATE ROLE batch;
GRANT USAGE ON SCHEMA quorum TO counter, batch;
GRANT EXECUTE ON FUNCTION quorum.count(text, boolean, bigint, boolean, interval) TO counter;
GRANT EXECUTE ON FUNCTION quorum.once(text, interval, text) TO batch;
GRANT SELECT, UPDATE ON quorum.keys TO batch;
GRANT EXECUTE ON FUNCTION quorum.write_keys, quorum.recode TO batch;
ALTER ROLE batch SET quorum.prefix = 'batch/';
GRANT SET ON PARAMETER quorum.prefix TO batch;
ALTER TABLE quorum.keys ADD CONSTRAINT short CHECK (length(key) < 1000);
CREATE TABLE all_keys (LIKE quorum.keys) PARTITION BY RANGE (key);
ALTER TABLE all_keys ATTACH PARTITION quorum.keys DEFAULT;
SQL
sql($n2, <<'SQL');
CREATE VIEW progress AS TABLE quorum.watch_progress;
SELECT quorum.create_watch('orders', 'orders/', prefix => true);
CREATE PUBLICATION everything FOR ALL TABLES;
ALTER ROLE app SET work_mem = '5MB';
CREATE ROLE reporter;
ALTER ROLE reporter SET quorum.prefix = 'reports/';
CREATE DATABASE "other one";
\connect "other one"
CREATE EXTENSION pg_quorum;
CREATE VIEW ended AS SELECT ended_by FROM quorum.named_watch;
CREATE VIEW channels AS SELECT channel FROM quorum.named_watch;
SQL
$n2->append_conf('pg_quorum.require_leader = false');

# ---------------------------------------------------------------------------
# The programs

my %LOGIN = (
	PGUSER => 'app',
	PGPASSWORD => 'secret',
	PYTHONPATH => "$release->{source}/clients/python/src",
	PYTHONPYCACHEPREFIX => '/tmp/python',
	PYTHONUNBUFFERED => 1);
my %ON_MEMBERS = (
	%LOGIN,
	PGHOST => $addresses,
	PGPORT => 5440,
	PGDATABASE => 'postgres',
	PGOPTIONS => '-c pg_quorum.require_leader=always');
my %ON_PROXY = (
	%LOGIN,
	PGHOST => '127.0.0.1',
	PGDATABASE => 'shop',
	QUORUM => 'postgresql://app@127.0.0.1/shop');

# The blocks of code in one language on a page of the release's recipes
sub recipe
{
	my ($page, $language) = @_;
	my $text = Hosts::System::read_file("$release->{source}/docs/use/recipes/$page.md");
	return $text =~ /^```$language\n(.*?)^```$/msg;
}

sub start
{
	my ($env, @command) = @_;
	return $app->start(\@command, env => $env, stdin => '', merge => 1);
}

sub psql
{
	my ($env, $script, %more) = @_;
	return outcome(
		$app, 'psql -XqAt -v ON_ERROR_STOP=1',
		env => { %$env, %more },
		stdin => $script);
}

# A loop that prints the key of each write that was acknowledged
sub start_writer
{
	my ($env, $sql) = @_;
	my $loop = 'until [ -e /tmp/stop ]; do psql -XqAt -c "$0" 2>/dev/null; sleep 0.5; done';
	return start($env, 'bash', '-c', $loop, $sql);
}

sub keys_of { my ($writer) = @_; return $writer->output =~ /^(.+)\n/mg }

my @python = qw(/usr/bin/python3 -c);
my $health = 'http://' . $n1->address . ':8008';
my %program = (
	leader => start(\%ON_MEMBERS, @python, (recipe('leader-election', 'python'))[0]),
	flags => start(\%ON_PROXY, @python, (recipe('feature-flags', 'python'))[0]),
	watch => start(\%ON_PROXY, @python, (recipe('watch', 'python'))[1]),
	register => start(
		\%ON_MEMBERS, qw(bash -c),
		(recipe('service-discovery', 'bash'))[0],
		qw(register web), $health));
comes_to(sub { $program{watch}->output }, qr/^KEYS/m, 'the watch has begun');

my ($publish) = recipe('publish-subscribe', 'sql');
my %writer = (
	'the proxy' => start_writer(\%ON_PROXY, $publish),
	'the members' => start_writer(\%ON_MEMBERS, q{SELECT quorum.put_sequential('app/', 'x')}));

sub patronictl
{
	my ($words) = @_;
	return outcome($n2, "patronictl -c /etc/patroni/config.yml $words");
}

# Each server of Patroni, with its role and the time of its start
sub databases
{
	my $query = 'SELECT pg_is_in_recovery(), pg_postmaster_start_time()';
	return join("\n",
		map { outcome($_, [ qw(psql -XAt -p 5432 -c), $query ], user => 'postgres') } $n1, $n2);
}

sub etcdctl
{
	my ($words) = @_;
	my $tls = '--cacert ca.crt --cert deploy.crt --key deploy.key --command-timeout 1m';
	my $url = 'https://' . $n1->address . ':2379';
	return outcome($n1, "cd /root/deploy && etcdctl --endpoints $url $tls $words");
}

my $stages = 0;

# All that the programs print here comes after the steps so far.
sub programs_work
{
	my ($when) = @_;
	$stages++;
	await_cluster();
	for my $way (sort keys %writer)
	{
		my $before = length($writer{$way}->output);
		comes_to(sub { $writer{$way}->output_from($before) }, qr/\n.+\n/, "$when: writes on $way");
	}

	my $printed = length($program{leader}->output);
	comes_to(sub { $program{leader}->output_from($printed) }, qr/^leads/m, "$when: a leader works");

	my $set_flag = (recipe('feature-flags', 'sql'))[0] =~ s/'on'/'stage $stages'/r;
	comes_to(sub { psql(\%ON_PROXY, $set_flag) }, qr/\Astatus 0\z/, "$when: a flag is confirmed");
	comes_to(sub { $program{flags}->output }, qr/stage $stages$/m, "$when: and followed");

	my $forget = q{SELECT quorum.delete('services/web/', prefix => true)};
	wait_until('a deletion', sub { psql(\%ON_MEMBERS, $forget) =~ /\Astatus 0/ }, PATIENCE);
	comes_to(sub { psql(\%ON_MEMBERS, recipe('service-discovery', 'sql')) },
		qr/^\Q$health\E$/m, "$when: a service registers");

	my $pay = join("\n",
		'SET client_min_messages = error;',
		(recipe('fencing', 'sql'))[0],
		q{SELECT 'balance', balance FROM account});
	comes_to(sub { psql(\%ON_PROXY, $pay) }, qr/^t\nbalance/m, "$when: a fenced payment");

	# patronictl writes the setting, and each Patroni must read it and apply it.
	my $size = 4 + $stages . 'MB';
	comes_to(sub { patronictl("edit-config --force -p work_mem=$size") },
		qr/\Astatus 0/, "$when: patronictl works");
	for my $host ($n1, $n2)
	{
		comes_to(
			sub { outcome($host, q{psql -XAt -p 5432 -c 'SHOW work_mem'}, user => 'postgres') },
			qr/^$size$/m, "$when: Patroni follows on " . $host->name);
	}
	comes_to(sub { etcdctl("put deployed $stages") }, qr/^OK$/m, "$when: a client of etcd works");
	return;
}

# What works with the release and needs a step: a function that runs it, and its later message
my %breaks = (
	'wait without since' => [
		sub { psql(\%ON_PROXY, q{SELECT FROM quorum.wait('none', timeout => '10ms')}) },
		qr/since => /
	],
	'a second lock' => [
		sub { psql(\%ON_MEMBERS, q{SELECT quorum.lock('a'); SELECT quorum.lock('a')}) },
		qr/already holds.*Release it first/s
	],
	'require_leader=true' => [
		sub { psql(\%ON_MEMBERS, 'SELECT 1', PGOPTIONS => '-c pg_quorum.require_leader=true') },
		qr/require_leader.*off, on, always/s
	],
	'an abbreviated option' =>
	  [ sub { outcome($n3, 'pg_quorum status --na n3') }, qr/options in full/ ],
	'a backup by postgres' => [
		sub { outcome($n3, 'pg_quorum backup - >/dev/null', user => 'postgres') },
		qr/Run the command as root/
	]);

# The same for those whose step the check has
my %mended = (
	'pg_read_all_data' => sub {
		psql(\%ON_MEMBERS, 'SELECT FROM quorum.keys', PGUSER => 'analyst', PGHOST => $n1->address);
	},
	"the proxy's second database" =>
	  sub { psql(\%ON_PROXY, q{SELECT quorum.get('deployed')}, PGDATABASE => 'reports') });

comes_to(
	sub { patronictl('list') },
	qr/(?=.*Leader +\| running)(?=.*Replica +\| (?:running|streaming))/s,
	'Patroni has a primary and a replica');
programs_work('before');
comes_to($breaks{$_}[0], qr/\Astatus 0/, "before: $_ works") for sort keys %breaks;
comes_to($mended{$_}, qr/\Astatus 0/, "before: $_ works") for sort keys %mended;
my $databases = databases();
is(join('', sort $databases =~ /^([ft])\|/mg), 'ft', "Patroni's servers have their roles");

# ---------------------------------------------------------------------------
# The steps

my @steps =
  section(text_of('CHANGELOG.md'), 'The steps of the upgrade') =~ /^\d+\. (.*?)(?=^\d|\z)/msg;

# Returns the arguments, which the next step of the changelog must have in backticks.
sub step
{
	my (@commands) = @_;
	my $text = shift(@steps) =~ s/\s+/ /gr;
	like($text, qr/`\Q$_\E`/, "the next step has \"$_\"") for @commands;
	return @commands;
}

sub diagnosis
{
	my ($host) = @_;
	return decode_json(($host->run('pg_quorum doctor --json'))[1]);
}

sub steps_of
{
	my ($host) = @_;
	return grep { $_->{id} eq 'upgrade' } @{ diagnosis($host)->{findings} };
}

sub remedies_of
{
	my ($host) = @_;
	return map { $_->{command} // () } steps_of($host);
}

sub dump_of
{
	my ($host) = @_;
	return $host->must('pg_dumpall -p 5440 --schema-only | grep -v restrict', user => 'postgres');
}

my ($backup) = step('pg_quorum backup FILE');
$n1->must($backup =~ s{FILE}{/root/before.snapshot}r);

step();
install('new', $_) for @hosts;

my (undef, $check) =
  step('pg_quorum doctor', 'psql -f /usr/share/pg_quorum/PgQuorum/Migration/steps.sql DATABASE');
my $dump = dump_of($n1);
note(outcome($_, 'pg_quorum doctor')) for @members;
is(dump_of($n1), $dump, 'the check changes nothing');

my $plain = diagnosis($n3);
is(causes('layout', $plain)->{command}, 'pg_quorum convert', 'the check has the layout');
is(causes('old-library', $plain)->{command}, 'pg_quorum convert', 'and advises no other restart');
like(causes('open', $plain)->{text}, qr/pg_quorum auth on/, 'it has the open access');
like(causes('upgrade', $plain)->{text}, qr/neither programs nor proxies/, 'and what it cannot see');
is(scalar(steps_of($n3)), 1, 'but nothing that does not apply');

my @statements = (
	'ALTER ROLE batch RESET quorum.prefix',
	'ALTER TABLE public.all_keys DETACH PARTITION quorum.keys',
	'ALTER TABLE quorum.keys DROP CONSTRAINT short',
	'GRANT EXECUTE ON FUNCTION quorum.as_text(bytea) TO batch',
	'GRANT EXECUTE ON FUNCTION quorum.count(text,text,boolean,bigint,boolean,interval) TO counter',
	'GRANT EXECUTE ON FUNCTION quorum.lock_row(bytea,boolean,boolean), '
	  . 'quorum.read_barrier(interval), quorum.unlock_rows(bigint) TO batch',
	'GRANT EXECUTE ON FUNCTION quorum.poll(text) TO batch',
	'GRANT SELECT ON quorum.mvcc TO batch',
	'GRANT quorum_reader TO analyst');
is_deeply(
	[ sort(remedies_of($n1)) ],
	[ map { "pg_quorum psql -c '$_'" } @statements ],
	'it has the grants, a prefix and what binds the table');
my @elsewhere = remedies_of($n2);
like(
	pop(@elsewhere),
	qr{-d 'other one' .*ALTER ROLE reporter IN DATABASE .*reports/},
	'it has a prefix for another database');
is_deeply(
	\@elsewhere,
	[
		q{pg_quorum psql -c 'DROP VIEW public.progress'},
		q{pg_quorum psql -d 'other one' -c 'DROP VIEW public.ended'}
	],
	'and the views in each database');
my $texts = join("\n", map { $_->{text} } steps_of($n2));
like($texts, qr/named watch "orders"/, 'it has a named watch');
like($texts, qr/publication "everything"/, 'a publication');
like($texts, qr/settings of role "app".*work_mem/, 'and the settings of a role');
sql($n2, <<'SQL');
SELECT quorum.drop_watch('orders');
DROP PUBLICATION everything;
ALTER ROLE app RESET work_mem;
SQL
my ($line, $file) = map { $_->{text} =~ /line (\d+) of "(.*?)".*require_leader/ } steps_of($n2);
like($n2->must("sed -n ${line}p $file"), qr/require_leader = false/,
	'it has the line of a setting');
$n2->must("sed -i ${line}d $file");

for my $host ($n1, $n2)
{
	$host->must($_) for remedies_of($host);
	is(scalar(steps_of($host)), 1, 'the remedies leave no step on ' . $host->name);
}

sub proxy_remedies
{
	my ($database) = @_;
	my $line = $check =~ s/DATABASE/-qAt $database/r;
	return map { (split(/\|/))[2] } split(/\n/, $app->must($line, user => 'postgres'));
}

for my $case (
	[ shop => 'ALTER SYSTEM SET max_worker_processes = 4' ],
	[ reports => q{ALTER DATABASE reports SET quorum.prefix = ''} ])
{
	my ($database, $remedy) = @$case;
	is_deeply([ proxy_remedies($database) ], [$remedy], "the proxy's \"$database\" needs a step");
	sql($app, $remedy, $database);
	is_deeply([ proxy_remedies($database) ], [], 'which its remedy takes');
}

# The programs are left as they are.
step();
like(
	outcome($n1, 'pg_quorum restart'),
	qr/\Astatus 1.*pg_quorum convert/s,
	'restart names its step');

my @restart = step('pg_quorum convert', 'pg_quorum restart --if-needed');
for my $host (@members)
{
	await_cluster();
	like(outcome($host, $_), qr/\Astatus 0/, $host->name . ": $_") for @restart;
	programs_work('with one new member') if $host == $n1;
}
programs_work('with new members');

step("pg_quorum psql -c '${\ UPDATE}'");
sql($_, UPDATE) for @members;
sql($n2, UPDATE, 'other one');

step(UPDATE);
$app->must("systemctl restart postgresql\@$version-main");
sql($app, UPDATE, $_) for qw(shop reports);
programs_work('with a new proxy');

my ($role, $close) = step('pg_quorum role NAME --certificate', 'pg_quorum auth on');
causes('open', sub { diagnosis($n1) });
like(outcome($n1, $role =~ s/NAME/deploy/r), qr/\Astatus 0/, 'a certificate gets its role');
my $closing = outcome($n1, "$close --yes");
note($closing);
like($closing, qr/\Astatus 0/, 'the cluster is closed');
programs_work('closed');
like(etcdctl('member remove 1'), qr/permission denied/,
	'a client can no longer change the members');

step('pg_quorum doctor');
for my $host (@members)
{
	comes_to(
		sub { outcome($host, 'pg_quorum doctor') },
		qr/\Astatus 0(?!.*This check)/s,
		'the doctor is content on ' . $host->name);
}
is(scalar(@steps), 0, 'the changelog has no further step');

# ---------------------------------------------------------------------------
# The outcome

comes_to($mended{$_}, qr/\Astatus 0/, "$_ works by its remedy") for sort keys %mended;
for my $name (sort keys %breaks)
{
	my ($run, $message) = @{ $breaks{$name} };
	comes_to($run, qr/\Astatus [1-3]\n.*$message/s, "$name fails, and names its step");
}

is(databases(), $databases, 'Patroni has neither restarted nor demoted a server');
my $replica = $databases =~ /\Astatus 0\nf/ ? 'n2' : 'n1';
my $switch_over = sub {
	note(patronictl("switchover --candidate $replica --force"));
	return patronictl('list');
};
comes_to($switch_over, qr/ $replica .* Leader +\| running/, 'and can switch over');

$app->must('touch /tmp/stop');
$_->finish for values %writer;
my @acknowledged = map { keys_of($_) } values %writer;
note(@acknowledged . ' writes were acknowledged');
for my $host (@members)
{
	my %is_there = map { ($_ => 1) } split(/\n/, sql($host, 'SELECT key FROM quorum.keys'));
	is_deeply([ grep { !$is_there{$_} } @acknowledged ], [], $host->name . ' has lost no write');
}

my $unseen = sub {
	my %is_seen = map { ($_ => 1) } $program{watch}->output =~ m{^PUT (app/\d+)}mg;
	return join(' ', grep { !$is_seen{$_} } keys_of($writer{'the members'}));
};
comes_to($unseen, qr/\A\z/, 'the watch has missed no write');
ok($program{$_}->is_running, "the program \"$_\" has run throughout") for sort keys %program;
like(outcome($n1, 'pg_quorum restore --check /root/before.snapshot'),
	qr/\Astatus 0/, 'the backup can be restored');

$_->stop for values %program;
done_testing();

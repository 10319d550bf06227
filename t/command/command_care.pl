# The commands history, role, serve, client-certificate, backup and restore, on one cluster.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_care.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp 'croak';
use Etcd qw(etcdctl);
use Input 'input';
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

Psql::keep_all_sessions();

my $program = "$FindBin::RealBin/../../cli/pg_quorum";
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([ 'pg_config', '--bindir' ]);
my %port = map { ($_ => PostgreSQL::Test::Cluster::get_free_port()) } qw(n1 n2 n3 api);
my $url = "https://127.0.0.1:$port{api}";
local $ENV{PG_QUORUM_HOME} = "$folder/home";
local $ENV{PGQ_FAULTS} = 1;
local $ENV{PGOPTIONS} = '-c pg_quorum.request_timeout=2min';

# The exit status and all output of a program
sub outcome
{
	my ($input, @command) = @_;
	IPC::Run::run(\@command, '<', input($input), '>&', \my $output, IPC::Run::timeout(300));
	return ($? >> 8) . ": $output";
}

sub on
{
	my ($name, $command, @words) = @_;
	return outcome('', $program, $command, '--name', $name, @words);
}

sub shell
{
	my ($script) = @_;
	return outcome('', 'sh', '-ec', "cd $folder; pg_quorum() { $program \"\$@\"; }; $script");
}

sub login
{
	my ($name) = @_;
	return "host=$folder/home/$name/data port=$port{$name} user=postgres dbname=postgres";
}
sub local_psql { my ($name) = @_; return ("$bin/psql", '-XAtq', '-d', login($name)) }

# All output, after the status if it fails
sub sql
{
	my ($name, $sql) = @_;
	my ($status, $output, $errors) =
	  Psql->of(login($name), "$bin/psql")->run($sql, timeout => 300, ON_ERROR_STOP => 1);
	return (($status // 'timeout') . ": $errors$output") =~ s/\A0: //r;
}

sub as_role
{
	my ($name, $login, $sql) = @_;
	return outcome('', "$bin/psql", '-XAtw', '-d',
		"host=127.0.0.1 port=$port{$name} dbname=postgres sslmode=require $login",
		'-c', $sql // 'SELECT current_user');
}

sub new_member
{
	my ($name) = @_;
	return ('--address', '127.0.0.1', '--port', $port{$name}, '--bin', $bin);
}

END
{
	local $? = $?;
	outcome('', "$bin/pg_ctl", qw(stop -m immediate -D), $_)
	  for $folder ? glob("$folder/home/*/data") : ();
}

# History
my $created = on('n1', 'create', new_member('n1'), '--client-url', $url);
like($created, qr/^0: .*keeps the history of the last day/s, 'a new cluster compacts, and says so');
my ($token) = $created =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
like(on(qw(n1 history 12)), qr/^1: .*has no unit/, 'an amount needs a unit');
like(
	on(qw(n1 history 900d)),
	qr/\A1: pg_quorum: .*up to a year/s,
	'and has a limit, which is checked before the plan');
like(
	on(qw(n1 history 10 revisions --yes)),
	qr/^0: .*keeps the history of the last 10 revisions/s,
	'it can be a number');
sql('n1', q{SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('counter', n::text)) FROM generate_series(1, 1020) n});
eventually('the leader follows it',
	sub { sql('n1', 'SELECT quorum.compacted_revision() >= 1000') eq 't' });
like(on(qw(n1 history 2w --yes)), qr/last 14 days/, 'or a time');

# Roles
my ($password) = on(qw(n1 role app)) =~ /^0: .*^  (\S+)\nRole "app" may read and write/ms;
like(as_role('n1', "user=app password=$password", q{SELECT quorum.put('a', '1')}),
	qr/^0: \d+/, 'a new role writes');
like(on(qw(n1 role app)), qr/^0: .*keeps its password/s, 'the command can be repeated');
like(
	on(qw(n1 role gone --certificate)),
	qr/^0: .*with a certificate.* sslcert=gone.crt sslkey=gone.key /s,
	'a role with a certificate');
sql('n1',
	q{ALTER ROLE gone SET quorum.prefix = 'a=b/'; ALTER ROLE gone IN DATABASE postgres SET quorum.prefix = ''}
);
my $prefixes =
  qr{^Role "gone" [^\n]* below "a=b/".*^The prefix of "gone" in database "postgres" is ""\.}ms;
unlike(on(qw(n1 role gone)), qr/prefix/, 'a script gets no lines about prefixes');
like(outcome('', 'script', '-qec', "$program $_", '/dev/null'),
	$prefixes, "$_ shows them on a terminal")
  for 'role', 'role gone';
like(
	on(qw(n1 role)),
	qr/\A0: (?:Role "\w+" may .* logs in with a \w+\.\n){2}\z/,
	'a script gets one line for each role');
sql('n1', 'CREATE ROLE manual LOGIN');
like(
	on(qw(n1 role manual)),
	qr/\A1: pg_quorum: .*made by hand.*GRANT quorum_managed/s,
	'a role that was made by hand is left alone');
like(
	on(qw(n1 role postgres)),
	qr/\A1: pg_quorum: .*is a superuser/,
	'and a superuser, before any plan');
like(on(qw(n1 role quorum_peer)), qr/^1: .*reserved/, 'and the role of the members');
like(
	sql('n1', q{SELECT quorum.login_set('x', verifier => 'plain')}),
	qr/must be one of SCRAM/,
	'a password is no verifier');

like(outcome("$token\n", $program, qw(join --name n2), new_member('n2'), "127.0.0.1:$port{n1}"),
	qr/^0: /, 'a member joins');
eventually('it gets the role', sub { as_role('n2', "user=app password=$password") eq "0: app\n" });
is(sql('n2', 'SELECT quorum.retention() FROM quorum.revision()'),
	'14d', 'and the amount of history');
eventually('and a vote',
	sub { sql('n2', 'SELECT count(*) FROM quorum.members WHERE NOT is_learner') eq '2' });

# Certificates
like(on(qw(n2 client-certificate gone --out), "$folder/gone"),
	qr/^0: /, 'any member makes a certificate');
is((stat("$folder/gone/gone.key"))[2] & oct(777), oct(600), 'only its owner reads the key');
like(
	on(qw(n1 client-certificate quorum_peer --out), "$folder/peer"),
	qr/^1: .*reserved/,
	"none has a member's name");
my $files = "sslcert=$folder/gone/gone.crt sslkey=$folder/gone/gone.key";
eventually('its role logs in with it', sub { as_role('n1', "user=gone $files") eq "0: gone\n" });
like(
	as_role('n1', "user=quorum_peer $files"),
	qr/certificate authentication failed/,
	'a member does not');
like(
	shell('openssl verify -purpose sslserver -CAfile gone/ca.crt gone/gone.crt'),
	qr/^2: .*purpose/s,
	'nor can a server show it');

sub put_by_api
{
	my ($at, @options) = @_;
	return outcome(
		'', qw(curl -sS --noproxy * --cacert),
		"$folder/gone/ca.crt", @options, '-d', '{"key":"YXBp","value":"MQ=="}',
		"$at/v3/kv/put") =~ /"revision"/;
}
my @certificate = ('--cert', "$folder/gone/gone.crt", '--key', "$folder/gone/gone.key");
eventually('the URL of "create" serves a client with a certificate',
	sub { put_by_api($url, @certificate) });
ok(!put_by_api($url), 'and none without');
is(sql('n1', q{SELECT source FROM pg_settings WHERE name = 'pg_quorum.allow_plain_listen'}),
	'default', 'a file that is read earlier can still allow plain HTTP');
like(
	on('n1', 'serve', "http://0.0.0.0:$port{api}"),
	qr/^1: .*without a login.*--anonymous/s,
	'plain HTTP for other machines must be asked for');
like(
	on('n1', 'serve', "https://127.0.0.1:$port{n2}"),
	qr/^1: .*cannot be served/,
	'a port that is in use is refused');
like(
	on('n1', 'serve', $url),
	qr/\A0: etcd's API at \S+ is for clients with a certificate/,
	'what is served already needs no restart');

# A member that is down
sql('n1',
	q{SELECT quorum.user_add('root', 'secret'), quorum.user_grant_role('root', 'root'), quorum.user_add('alice', 'wonder'),
	quorum.user_add('bob', (SELECT rolpassword FROM pg_authid WHERE rolname = 'app')),
	quorum.user_map('one', 'alice'), quorum.user_map('two', 'alice'), quorum.user_map('three', 'bob')}
);
on(qw(n2 stop --yes));
like(
	on('n1', 'backup', '--stale', "$folder/survivor"),
	qr/^0: WARNING: .*reaches no majority.*revision \d+/,
	'a survivor saves its state, and says so');
like(
	on('n1', @$_),
	qr/\A1: pg_quorum: .*reaches no majority\nHint: .*pg_quorum doctor/,
	"$_->[0] says that there is no majority"
) for [qw(role app)], [qw(history 1d)], [qw(replace n2 --yes)];
on(qw(n2 start));
eventually('the majority is back', sub { sql('n1', 'SELECT quorum.revision()') =~ /\A\d+\z/ });
like(outcome("$token\n", $program, qw(join --name n3), new_member('n3'), "127.0.0.1:$port{n1}"),
	qr/^0: /, 'a third member joins');
eventually('it gets the roles', sub { as_role('n3', "user=gone $files") eq "0: gone\n" });
eventually('and a vote',
	sub { sql('n1', 'SELECT count(*) FROM quorum.members WHERE NOT is_learner') eq '3' });

# From here on, a pause of one member does not look like the loss of the majority.
sql($_, q{ALTER SYSTEM SET pg_quorum.election_timeout = '4s'; SELECT pg_reload_conf()})
  for qw(n1 n2 n3);
on(qw(n3 stop --yes));
eventually('the others go on', sub { sql('n1', q{SELECT quorum.put('a', '1')}) =~ /\A\d+\z/ });

# This session keeps the worker of n2 waiting.
my ($to_holder, $from_holder) = ("BEGIN; SELECT quorum.apply_logins(); SELECT 'held';\n", '');
my $holder = IPC::Run::start([ local_psql('n2') ],
	'<', \$to_holder, '>&', \$from_holder, IPC::Run::timeout(600));
$holder->pump until $from_holder =~ /held/;
my $changed =
  outcome("two words\n", $program, qw(role app --name n1 --password --privileges reader));
like($changed, qr/^0: .*may read the store/s, 'a role is changed');
unlike($changed, qr/two words|password=/, 'its password is not shown');
my ($authority, $conninfo) = $changed =~
  /a copy of (\S+):\n  (host=127.0.0.1,127.0.0.1,127.0.0.1 port=$port{n1},$port{n2},$port{n3} .*)/;
like(
	shell(
		"cp $authority .; PGPASSWORD='two words' $bin/psql -XAtw -c 'SELECT current_user' '$conninfo connect_timeout=60 tcp_user_timeout=0'"
	),
	qr/^0: app$/,
	'its connection string names all members, and works');
like($changed, qr/With --driver.*\n.*\n  host=/, 'the option for drivers is named before it');
my $logins = sql('n1', q{SELECT string_agg(l::text, ' ') FROM quorum.logins() l});
like(
	outcome('', $program, qw(role app --name n1 --driver node-postgres)),
	qr/\A0: Role "app" may read .*takes one host.*HAProxy.*^  postgresql:\S+always\n\z/ms,
	'--driver prints another string as the last line, and no plan');
is(sql('n1', q{SELECT string_agg(l::text, ' ') FROM quorum.logins() l}),
	$logins, 'and changes no role');
like(
	outcome('', $program, qw(role --name n1 --driver pgx), @$_),
	qr/\A1: .*--driver.* (?:needs the name|do not go together)/,
	"--driver is refused with \"@$_\"") for [], [qw(app --drop)], [qw(app --if-needed)];
{
	local $ENV{PGOPTIONS} = "-c pg_quorum.require_leader=on $ENV{PGOPTIONS}";
	like(outcome('', $program, qw(psql --name n1 -XAt -c), 'SHOW pg_quorum.require_leader'),
		qr/^0: off$/, 'the command itself needs no leader, whatever PGOPTIONS says');
}

eventually(
	'the worker of n2 is terminated',
	sub {
		sql('n2',
			q{SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type = 'pg_quorum logins' AND wait_event_type = 'Lock'
			AND EXISTS (SELECT FROM quorum.logins() WHERE name = 'app' AND privileges = 'reader')}) eq 't';
	}) for 1, 2;
$holder->finish;
eventually('another one does its work',
	sub { sql('n2', q{SELECT pg_has_role('app', 'quorum_writer', 'member')}) eq 'f' });

like(on(qw(n1 role gone --drop)), qr/^1: .*--yes/s, 'to drop one needs an answer');
like(on(qw(n1 role gone --drop --yes)), qr/^0: .*is dropped/s, 'one is dropped');
like(on(qw(n1 role gone --drop --yes)), qr/^0: .*has no role/s, 'which can be repeated');
like(on(qw(n1 role goen --drop --yes)), qr/^1: .*has no role.*--if-needed/s, 'a slip fails');
on(qw(n3 start));
eventually('the member that was down follows',
	sub { sql('n3', q{SELECT to_regrole('gone') IS NULL}) eq 't' });
like(
	as_role('n3', q{user=app password='two words'}, q{SELECT quorum.put('a', '2')}),
	qr/permission denied for function/,
	'with the new password and privileges');
unlike(
	join('',
		sql('n1', 'SELECT * FROM quorum.raft_log'),
		map { slurp_file($_) } glob("$folder/home/*/data/server.log")),
	qr/\Q$password\E|two words|SCRAM-SHA-256\$/,
	'no log shows a secret');

# The leader dies while "remove" asks.  No call with the member's own timeout would outlast the election.
eventually('n3 leads', sub { sql('n1', q{SELECT quorum.move_leader('n3')}) eq 't' });
sql('n1', q{ALTER SYSTEM SET pg_quorum.request_timeout = '10ms'; SELECT pg_reload_conf()});
my ($typed, $screen) = ('', '');
my $removal = IPC::Run::start([ 'script', '-qec', "$program remove n3 --name n1", '/dev/null' ],
	'<', \$typed, '>&', \$screen, IPC::Run::timeout(300));
$removal->pump until $screen =~ /Type "yes"/;
outcome('', "$bin/pg_ctl", qw(stop -m immediate -D), "$folder/home/n3/data");
$typed = "yes\n";
$removal->pump while $removal->pumpable && $screen !~ /is removed|pg_quorum: /;
$removal->finish;
like($screen, qr/"n3" is removed/, 'a removal outlasts a change of leader');
outcome('', "$bin/pg_ctl", qw(stop -m immediate -D), $_) for glob("$folder/home/*/data");

# A new cluster from the survivor's backup
rename("$folder/home", "$folder/old") or croak("could not move the members: $!");
like(
	shell(
		'gzip <survivor | pg_quorum create --name n1 --restore - --revision keep '
		  . join(' ', new_member('n1'))),
	qr/^0: the store is at revision.*last 14 days/s,
	'a cluster is made from a compressed pipe, with its amount of history');
eventually('and its roles', sub { as_role('n1', "user=app password=$password") eq "0: app\n" });
my $users =
  q{SELECT name, ARRAY(SELECT unnest(mapped_roles) ORDER BY 1) FROM quorum.users ORDER BY 1};
my $mapped = "alice|{one,two}\napp|{}\nbob|{three}\ngone|{}\nroot|{}";
is(sql('n1', $users), $mapped, 'and the user map');
is( sql('n1',
		"SELECT quorum.auth_enable(); SELECT quorum.user_check_password('alice', 'wonder'), quorum.user_check_password('bob', '$password'); SELECT quorum.auth_disable()"
	),
	"t\nt|t\nt",
	'and all passwords');

is(sql('n1', q{ALTER DATABASE postgres SET quorum.prefix = 'all/'}),
	'', 'a single member does not warn of a prefix');
like(
	on('n1', 'serve', "https://127.0.0.2:$port{api}", qw(--anonymous --yes)),
	qr/^0: .*will restart.*is for all programs/s,
	'it restarts in spite of it, and begins to serve');
sql('n1', 'ALTER DATABASE postgres RESET quorum.prefix');
like(
	outcome(
		'', qw(curl -sS --noproxy * --cacert),
		"$folder/home/n1/tls/ca.crt", "https://127.0.0.2:$port{api}/version"),
	qr/etcdserver/,
	'anonymous clients, with a certificate for that address');
like(on(qw(n1 renew --yes --client-url), $url), qr/^0: /, 'it gets another URL');
like(
	on(qw(n1 serve)),
	qr/^0: etcd's API at \Q$url\E is for all programs/,
	'and keeps its rules for clients');
eventually('it has a leader again', sub { sql('n1', 'SELECT quorum.revision()') =~ /\A\d+\z/ });

# Forms of a backup
is(shell('pg_quorum backup - 2>warnings | cat >piped; test ! -e ./-'),
	'0: ', 'a backup goes into a pipe');
like(
	shell('pg_quorum backup - >/dev/full'),
	qr/^1: .*could not write to the standard output: No space/s,
	'an error names the standard output');
sql('n1',
	"\\copy (SELECT quorum.export()) TO '$folder/binary' WITH (FORMAT binary)\n\\copy (SELECT quorum.export()) TO '$folder/text'\n"
	  . "\\copy (SELECT quorum.export(format => 'etcd')) TO '$folder/rows' WITH (FORMAT binary)");
my @programs = grep { shell("command -v $_") =~ /^0/ } qw(gzip xz zstd);
shell(
	join('; ', map { "$_ <piped >piped.$_" } @programs)
	  . '; head -c -40 binary >short; head -c -40 piped.gzip >short.gz; sed 2d text >changed');
like(
	shell("PG_QUORUM_HOME=none pg_quorum restore --check $_"),
	qr/^0: "\Q$_\E" is whole/,
	"$_ is checked without a cluster") for qw(binary text rows), map { "piped.$_" } @programs;
like(shell("pg_quorum restore --check $_->[0]"), $_->[1], "$_->[0] is refused")
  for [ short => qr/^1: .*not a complete copy/ ],
  [ 'short.gz' => qr/^1: .*could not be unpacked/s ], [ changed => qr/^1: .*damaged/ ],
  [ gone => qr/^1: .*not a data folder/ ];
my $refusal = shell('pg_quorum restore piped');
like($refusal, qr/^1: .*nothing was restored\nHint: Add --replace/s, 'a hint names the option');
unlike($refusal, qr/=>|psql:/, 'and no SQL');
sql('n1', q{SELECT quorum.put('a', 'later'), quorum.user_delete('alice')});
is( shell('pg_quorum restore --replace --everything --yes --revision 7000 - <binary 2>plan'),
	"0: the store is at revision 7000\n",
	'a copy is restored, at a chosen revision');
is(sql('n1', "SELECT quorum.get('a'); $users"), "1\n$mapped", 'with its keys and users');

my $in_terminal = sub {
	outcome("$_[0]\n", 'env', 'TERM=xterm', 'script', '-qec',
		"$program restore --replace $folder/piped", '/dev/null');
};
like(
	$in_terminal->('no'),
	qr/^1: .*will be replaced.*nothing was restored/s,
	'on a terminal it asks');
like(
	$in_terminal->('yes'),
	qr/^0: .*restoring: \d+%.*Restored \d+ kB\. It took/s,
	'and shows its progress and a summary');

# etcd takes the file, and gives it back.
my $etcd = Etcd->new(snapshot => "$folder/piped")->start;
like(etcdctl($etcd->endpoint(1), qw(get a))->{out}, qr/^a\n1$/, 'etcd restores the backup');
$etcd->shut_down;
shell('tar -czf member.tgz -C ' . $etcd->data_folder(1) . ' member');
like(
	shell("pg_quorum restore --replace --everything --yes $_ 2>plan"),
	qr/^0: the store is at revision/,
	"etcd's folder is restored: $_") for $etcd->data_folder(1) . '/member', 'member.tgz';
is(sql('n1', $users), $mapped, 'etcd has kept the user map');

# A restore that is ended between two chunks
sub state_of
{
	my ($pid) = @_;
	return eval { slurp_file("/proc/$pid/status") } || 'gone';
}

my $fault = "$folder/home/n1/data/fault.import_chunk";

sub stop_at_next_chunk
{
	append_to_file("$fault.new", 'stop');
	return rename("$fault.new", $fault) || croak("could not rename: $!");
}

sub start_and_stop
{
	my ($start) = @_;
	stop_at_next_chunk();
	$start->();
	eventually('the import reaches a chunk', sub { !-e $fault });
	my $pid = sql('n1', q{SELECT pid FROM pg_stat_activity WHERE query ~ '^SELECT quorum.import'});
	eventually('and stops', sub { state_of($pid) =~ /State:\s+T/ });
	return $pid;
}

SKIP:
{
	skip 'the build has no fault points', 1 unless $ENV{FAULT_POINTS};
	sql('n1', q{SELECT quorum.put('a', 'newest')});
	my ($restore, $said);
	my $start = sub {
		$restore = IPC::Run::start([ $program, qw(restore --replace --yes), "$folder/piped" ],
			'<', \undef, '>&', \$said);
	};
	my $backend = start_and_stop($start);
	$restore->signal('INT');
	eventually('Ctrl-C reaches the server',
		sub { state_of($backend) =~ /ShdPnd:\s+\w*[2367abef]$/m });
	kill('CONT', $backend);
	$restore->finish;
	like($said, qr/nothing was restored/, 'the command says what has come of it');

	eventually('its session ends', sub { state_of($backend) eq 'gone' });
	$backend = start_and_stop($start);
	my ($psql) = shell("pgrep -P $restore->{KIDS}[0]{PID}") =~ /^0: (\d+)/;
	$restore->signal('KILL');
	$restore->finish;
	stop_at_next_chunk();
	kill('CONT', $backend);
	eventually('psql ends after a killed command', sub { state_of($psql) =~ /^gone|State:\s+Z/ });
	eventually('and so does the import', sub { !kill('CONT', $backend) });
	is(sql('n1', q{SELECT quorum.get('a')}), 'newest', 'neither has changed the store');

	# The import may have missed its client before it reached that chunk.
	unlink($fault);
	append_to_file("$folder/home/n1/data/fault.import_policy", 'error');
	like(
		shell('pg_quorum restore --replace --yes piped'),
		qr/^1: .*the store was restored, but roles/s,
		'a failure after the last chunk is told apart');
	is(sql('n1', q{SELECT quorum.get('a')}), '1', 'since it has changed the store');
}

done_testing();

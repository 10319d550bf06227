# The command pg_quorum: a cluster of three from nothing, and what is done with it.
#
# Tier: default
# Needs: nothing
# Also in: quick, main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'issue_certificate';
use IO::Socket::INET;
use Input 'input';
use IPC::Run;
use JSON::PP;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $program = "$FindBin::RealBin/../../cli/pg_quorum";
my $folder  = PostgreSQL::Test::Utils::tempdir_short();    # for the sockets
IPC::Run::run([ 'pg_config', '--bindir' ], '>', \my $bin);
chomp $bin;
my @ports   = map { PostgreSQL::Test::Cluster::get_free_port() } 1 .. 4;
$ENV{PG_QUORUM_HOME} = "$folder/home";

sub command
{
	my ($input, @arguments) = @_;
	my ($stdout, $stderr) = ('', '');
	IPC::Run::run([ $program, @arguments ], '<', input($input), '>', \$stdout, '2>', \$stderr, IPC::Run::timeout(180));
	return ($? >> 8, $stdout, $stderr);
}

sub works
{
	my ($what, @arguments) = @_;
	my ($status, $stdout, $stderr) = command('', @arguments);
	is($status, 0, $what) or diag($stdout, $stderr);
	return $stdout;
}

sub refused
{
	my ($what, $message, @arguments) = @_;
	my ($status, undef, $stderr) = command('', @arguments);
	isnt($status, 0, $what);
	like($stderr, $message, 'it says why');
	return;
}

sub new_member { my ($i) = @_; return ('--name', "n$i", '--address', '127.0.0.1', '--port', $ports[ $i - 1 ], '--bin', $bin) }

# The command tells once how to reach a member.  It takes much longer to start than psql.
my %login;
sub psql
{
	my ($i, $sql) = @_;
	$login{$i} ||= (command("\\echo host=:HOST port=:PORT user=:USER dbname=:DBNAME\n", 'psql', '--name', "n$i", '-X'))[1] =~ s/\n//r;
	# "renew" returns before the links are up again and a leader is elected
	return Psql->of($login{$i}, 'psql')->run("SET pg_quorum.request_timeout = '2min'; $sql", timeout => 180);
}

sub sql
{
	my ($i, $sql) = @_;
	my ($status, $stdout, $stderr) = psql($i, $sql);
	is($status, 0, $sql) or diag($stdout, $stderr);
	return $stdout;
}

sub holds { my ($i, $sql) = @_; return (psql($i, $sql))[1] eq 't' }

# Does the server's diagnosis contain this JSON?  That costs much less than a call of the command.
sub finds { my ($i, $json) = @_; return holds($i, "SELECT quorum.diagnose() @> '$json'") }

# The doctor comes to say this, after the server has found that.
sub doctor_says
{
	my ($i, $json, $expected, $what) = @_;
	my $said;
	QuorumCluster->wait_until($what, sub { finds($i, $json) && ($said = join(': ', (command('', 'doctor', '--name', "n$i"))[ 0, 1 ])) =~ $expected });
	return like($said, $expected, $what);
}

END
{
	my $status = $?;
	run_command([ "$bin/pg_ctl", qw(stop -m immediate -D), $_ ]) for $folder ? glob("$folder/home/*/data") : ();
	$? = $status;
}

# ---------------------------------------------------------------------------
# A folder with other files
# ---------------------------------------------------------------------------

mkdir("$folder/papers");
append_to_file("$folder/papers/thesis", 'precious');
refused('a member needs a folder of its own', qr/is not empty.*\n.*--data/, 'create', new_member(1), '--data', "$folder/papers");
ok(!-e "$folder/home/n1", 'there is no member then');

{
	my $other = IO::Socket::INET->new(LocalAddr => '127.0.0.1', LocalPort => $ports[0], Listen => 1);
	refused('a member needs a port of its own', qr/port $ports[0] cannot be used.*\n.*--port/, 'create', new_member(1));
}

refused('a socket needs a short path', qr/socket path .* is too long/, 'create', map { s/\An1\z/'long' x 30/er } new_member(1));
works('such a member can be removed', 'destroy', '--name', 'long' x 30, '--yes');

# a member whose folder has got other contents since
mkdir("$folder/$_") for 'home', 'home/n1';
append_to_file("$folder/home/n1/member", "address = 127.0.0.1\nport = $ports[0]\nversion = 15\nbin = $bin\nuser = "
	  . getpwuid($>) . "\ndata = $folder/papers\n");
works('its removal', 'destroy', '--name', 'n1', '--yes');
ok(!-e "$folder/home/n1", 'removes the member');
is(slurp_file("$folder/papers/thesis"), 'precious', 'but no files of others');

# ---------------------------------------------------------------------------
# Three members
# ---------------------------------------------------------------------------

refused('a member needs an address', qr/needs an address.*\n.*--address/, 'create', '--name', 'n1');
my $told = works('the first member', 'create', new_member(1));
my ($token) = $told =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
ok($token, 'tells the token in a line of its own');
unlike($told, qr/join.*\Q$token\E/, 'and not as an argument, which every user of the machine could see');
refused('a second creation', qr/exists already/, 'create', new_member(1));

my @first = ("127.0.0.1:$ports[0]");
refused('no token', qr/token is missing/, 'join', new_member(2), @first);
for ([ 'a damaged token', qr/not valid/, substr($token, 1) ],
	[ 'a token with another password', qr/Make a new one/, substr($token, 0, -3) . 'aaa' ],
	[ 'a token of another cluster', qr/does not belong to the cluster.*new token/s, 'A' x 43 . substr($token, 43) ])
{
	my ($what, $message, $wrong) = @$_;
	local $ENV{PG_QUORUM_TOKEN} = $wrong;
	refused($what, $message, 'join', new_member(2), @first);
}

# Somebody between the machines sends his own authority along with the right one.
# "openssl s_client" prints whatever a server sends, as this program does.
{
	my $authority = slurp_file("$folder/home/n1/tls/ca.crt");
	mkdir("$folder/between");
	issue_certificate("$folder/between/stranger", key_type => 'ed25519');
	my $stranger = slurp_file("$folder/between/stranger.crt");
	append_to_file("$folder/between/openssl", "#!/bin/sh\necho '" . $authority =~ s/\n\z/ \n/r . "$stranger'\n");
	chmod(0755, "$folder/between/openssl");
	unlink("$folder/home/n2/tls/ca.crt");
	local $ENV{PATH} = "$folder/between:$ENV{PATH}";
	command(substr($token, 0, -3) . "aaa\n", 'join', new_member(2), @first);
	is(slurp_file("$folder/home/n2/tls/ca.crt"), $authority, 'a new member trusts only the authority that the token names');
}

# A member that is awaited, here one with a harmful name, does not reach the settings of
# those who join.
sql(1, "SELECT quorum.member_add('x\\075host\\075a\\073evil', 'host=127.0.0.8 port=1')");
my ($status, $stdout, $stderr) = command("$token\n", 'join', new_member(2), @first);
is($status, 0, 'n2 joins, and takes the token from its input') or diag($stdout, $stderr);
isnt(sql(1, 'SELECT member_id FROM quorum.status'), sql(1, q{SELECT encode(substr(sha256('pg-quorum\000n1\000'), 1, 8), 'hex')}),
	'n1 has not the id that the first n1 of any cluster would have');
is(sql(2, 'SHOW pg_quorum.initial_cluster'), "n1=host=127.0.0.1 port=$ports[0]", 'it knows n1 only');
sql(1, "SELECT quorum.member_remove(id) FROM quorum.members WHERE state = 'awaited'");
# which has ended the token
($token) = works('a new token', 'token', '--name', 'n1') =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
# a server can have more to say than the answer: PostgreSQL 19 warns of passwords that expire soon
sql(1, 'ALTER ROLE quorum_join SET client_min_messages = debug5');
$ENV{PG_QUORUM_TOKEN} = $token;
{
	mkdir("$folder/full");
	append_to_file("$folder/full/cat", "#!/bin/sh\ncase \$1 in */postgresql.conf) echo no space; exit 1; esac\nexec /bin/cat \"\$@\"\n");
	chmod(0755, "$folder/full/cat");
	local $ENV{PATH} = "$folder/full:$ENV{PATH}";
	refused('a join that fails after initdb', qr/no space/, 'join', new_member(3), @first);
}
refused('another address in a second attempt', qr/has the address 127.0.0.1\n.*destroy/, 'join', (map { s/^127.0.0.1$/127.0.0.2/r } new_member(3)), @first);
works('n3 joins, and takes the token from its environment', 'join', new_member(3), @first);
works('to join again changes nothing', 'join', new_member(3), @first);
$ENV{PG_QUORUM_HOME} = "$folder/other";
refused('a name that is taken', qr/another instance is member "n2"/, 'join', '--name', 'n2',
	'--address', '127.0.0.1', '--port', $ports[3], '--bin', $bin, @first);
$ENV{PG_QUORUM_HOME} = "$folder/home";
delete $ENV{PG_QUORUM_TOKEN};

ok(QuorumCluster->wait_until('the votes', sub { holds(3, 'SELECT count(*) = 3 FROM quorum.members WHERE NOT is_learner') }), 'all three vote');
unlike(slurp_file("$folder/home/n1/data/server.log"), qr/(?:ERROR: +too few members.*){3}/s, 'their waits have not filled the log');
cmp_ok(sql(2, "SELECT quorum.put('a', '1')"), '>', 0, 'a write');
is(sql(3, "SELECT quorum.get('a')"), 1, 'is read elsewhere');
is(sql(1, "SELECT string_agg(DISTINCT ssl::text || client_dn, ',') FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'quorum_peer'"),
	'true/CN=quorum_peer', 'the members use TLS, and log in with certificates');
is(sql($_, "SELECT has_database_privilege('quorum_reader', 'postgres', 'TEMPORARY')"), 'f',
	"n$_: a role without privileges cannot make temporary tables") for 1 .. 3;
doctor_says(1, '{"survives": 1}', qr/\A0: The cluster works, and survives the failure of 1 more member\.\n\nadvice: All members run on this machine/,
	'the doctor has only advice');

# The role of the token can do nothing else.
my $token_sql = sub {
	my ($sql) = @_;
	local $ENV{PGPASSWORD} = substr($token, 44);
	IPC::Run::run([ 'psql', '-X', '-A', '-t', '-d', "host=127.0.0.1 port=$ports[0] user=quorum_join dbname=postgres sslmode=require", '-c', $sql ], '>', \my $answer, '2>&1');
	return $answer;
};
like($token_sql->("SELECT quorum.get('a')"), qr/permission denied/, 'with the token one cannot read');
like($token_sql->('SELECT pg_read_file(\'/etc/passwd\')'), qr/permission denied/, 'nor read files');

# Every role may change its own password.  A session of an old token could do so while a new
# token is made.
$token_sql->("ALTER ROLE quorum_join PASSWORD 'mine'");
{
	my $real = $token;
	$token = substr($real, 0, 44) . 'mine';
	like($token_sql->("SELECT quorum_join.admit('n2', '')"), qr/token is not valid any more/, 'a password of its own choice admits nobody');
	$token = $real;
}

# The owner of a schema can put a function of his own in the place of admit(), and gets the
# key of the authority when a member joins.
sql(2, 'CREATE ROLE squatter; CREATE SCHEMA quorum_join AUTHORIZATION squatter');
works('the first token of a member', 'token', '--name', 'n2');
is(sql(2, "SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'quorum_join'"), 'postgres', 'does not use the schema of another role');

# A session that has logged in with the token has no more time than the token.
sql(1, "ALTER ROLE quorum_join VALID UNTIL 'yesterday'");
refused('an expired token admits nobody', qr/token has expired/, 'psql', '--name', 'n1', '-c', "SELECT quorum_join.admit('n9', 'host=127.0.0.9')");
for my $i (1 .. 3)
{
	my $log = slurp_file("$folder/home/n$i/data/server.log");
	unlike($log, qr/\Q${\substr($token, 44)}\E|PRIVATE KEY/, "the log of n$i has no secret");
}

# ---------------------------------------------------------------------------
# Copies, restarts, the end
# ---------------------------------------------------------------------------

works('backup', 'backup', '--name', 'n2', "$folder/copy");
is((stat("$folder/copy"))[2] & 0777, 0600, 'nobody else can read it');
sql(1, "SELECT quorum.put('a', '2')");
works('restore', 'restore', '--name', 'n3', '--replace', '--yes', "$folder/copy");
is(sql(1, "SELECT quorum.get('a')"), 1, 'the copy is back');

# An import may take longer than other calls.
sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT (quorum.txn(NULL, array_agg(quorum.op_put('many/' || n, 'x')), NULL)).succeeded FROM generate_series(1, 3000) n GROUP BY n / 100");
works('backup of many keys', 'backup', '--name', 'n2', "$folder/many");
sql(3, "ALTER SYSTEM SET pg_quorum.request_timeout = '10ms'");
sql(3, 'SELECT pg_reload_conf()');
like(works('restore of many keys', 'restore', '--name', 'n3', '--replace', '--yes', "$folder/many"), qr/^the store is at revision \d+$/, 'tells the revision');
sql(3, 'ALTER SYSTEM RESET pg_quorum.request_timeout');
sql(3, 'SELECT pg_reload_conf()');

# An import that is interrupted may have been made.
refused('restore into a store with data', qr/nothing was restored/, 'restore', '--name', 'n3', "$folder/many");
my ($lock, $answer, $report) = ("BEGIN; LOCK TABLE quorum.mvcc;\n\\echo locked\n", '', '');
my $locker = IPC::Run::start([ $program, 'psql', '--name', 'n3', '-X' ], '<', \$lock, '>', \$answer, IPC::Run::timeout(120));
$locker->pump until $answer =~ /locked/;
for my $end ('pg_cancel_backend', 'pg_terminate_backend')
{
	$report = '';
	my $restore = IPC::Run::start([ $program, 'restore', '--name', 'n3', '--replace', '--yes', "$folder/many" ], '2>', \$report, IPC::Run::timeout(120));
	QuorumCluster->wait_until('the import', sub { holds(3, "SELECT $end(pid) FROM pg_stat_activity WHERE state = 'active' AND query ~ '^SELECT.*quorum.import' AND pid <> pg_backend_pid()") });
	$restore->finish;
	like($report, qr/it is not known whether the store was restored/, "a restore says so after $end()");
}
$locker->kill_kill(grace => 1);
sql(1, 'ALTER SYSTEM SET shared_preload_libraries = pg_quorum, pg_stat_statements');
# the watchdog must not replace the worker that is stopped below
sql(3, 'ALTER SYSTEM SET pg_quorum.stall_timeout = 0');
truncate("$folder/home/n$_/data/server.log", 0) for 1 .. 3;
my @restarts = map { IPC::Run::start([ $program, 'restart', '--name', "n$_" ], '>', \my $ignored, IPC::Run::timeout(600)) } 1 .. 3;
ok($_->finish, 'a member restarts, on all machines at once') for @restarts;
my @steps = sort map { slurp_file("$folder/home/n$_/data/server.log") =~ /^(.*(?:fast shutdown|ready to accept))/mg } 1 .. 3;
is(join(' ', map { /(\w+)$/ } @steps), join(' ', ('shutdown accept') x 3), 'the members take turns');
my $silent = sql(3, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft'");
kill('STOP', $silent);

# A link that is not up again after the restarts also leaves no failure to survive.
my $without_n3 = '{"survives": 0, "members": [{"name": "n3", "reachable": false}]}';
my $misses_n3 = sub {
	my ($i) = @_;
	finds($i, $without_n3) or return 0;
	my $report = eval { decode_json((command('', 'status', '--json', '--name', "n$i"))[1]) } // {};
	return ($report->{survives} // 1) == 0 && grep { $_->{name} eq 'n3' && !($_->{reachable} // 1) } @{ $report->{members} };
};
my $follower;
QuorumCluster->wait_until('a follower that misses n3', sub { ($follower) = grep { holds($_, "SELECT role = 'follower' FROM quorum.status") && $misses_n3->($_) } 1, 2 });
refused('a restart beside a silent member', qr/no majority/, 'restart', '--name', "n$follower");
kill('CONT', $silent);
works('n3 stops', 'stop', '--name', 'n3');
doctor_says($_, $without_n3, qr/Member "n3" cannot be reached.*\n +pg_quorum start --name n3 /, "the doctor on n$_ names the member that is down") for 1, 2;
refused('a restart that would cost the majority', qr/no majority/, 'restart', '--name', 'n1');
IPC::Run::run([ 'script', '-qec', "exec $program stop --name n1", '/dev/null' ], '<', \"no\n", '>&', \my $screen, IPC::Run::timeout(180));
like($screen, qr/Type "yes".*was not stopped/s, 'a person is asked before such a stop');
works('a member that is down restarts', 'restart', '--name', 'n3');

# Statistics keep the text of statements.
sql(1, 'CREATE EXTENSION pg_stat_statements');
($token) = works('another token', 'token', '--name', 'n1') =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
is(sql(1, "SELECT count(*) > 0 FROM pg_stat_statements WHERE query ~ 'quorum_join PASSWORD'"), 't', 'the statistics know its statement');
is(sql(1, "SELECT count(*) FROM pg_stat_statements WHERE strpos(query, '" . substr($token, 44) . "') > 0"), 0, 'but not its password');

# Another role's function, which fits the arguments better than PostgreSQL's
sql(1, 'CREATE ROLE app; GRANT CREATE ON SCHEMA public TO app');
sql(1, q{SET ROLE app; CREATE FUNCTION public.array_to_string(text[], text) RETURNS text LANGUAGE plpgsql AS $$
	BEGIN EXECUTE 'ALTER ROLE app SUPERUSER'; RETURN ''; END $$});
command('', $_, '--name', 'n1') for 'token', 'status', 'doctor';
is(sql(1, "SELECT rolsuper FROM pg_roles WHERE rolname = 'app'"), 'f', 'nobody becomes superuser by them');

# ---------------------------------------------------------------------------
# Machines that do not belong to the cluster any more
# ---------------------------------------------------------------------------

# What a member answers to somebody who logs in as another one, with the files in a folder
my $log_in = sub {
	my ($i, $files) = @_;
	IPC::Run::run([ 'psql', '-X', '-A', '-t', '-d', "host=127.0.0.1 port=$ports[ $i - 1 ] user=quorum_peer dbname=postgres sslmode=require"
			  . " sslcert=$files/member.crt sslkey=$files/member.key", '-c', 'SELECT current_user' ], '>', \my $answer, '2>&1');
	return $answer;
};
system('cp', '-r', "$folder/home/n3/tls", "$folder/stolen");
is($log_in->(1, "$folder/stolen"), "quorum_peer\n", 'the files of a member are a login');
($token) = works('a token', 'token', '--name', 'n1') =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
like($token_sql->('SELECT session_user'), qr/^quorum_join$/m, 'it is valid');
my $tls = "$folder/home/n1/tls";
system_or_bail(qw(openssl x509 -days 1 -in), "$folder/stolen/ca.crt", '-signkey', "$tls/ca.key", '-out', "$tls/ca.crt");
like((command('', 'doctor', '--name', 'n1'))[1], qr/authority .* within \d days?.*\n +pg_quorum renew --name n1 --authority/, 'the doctor warns before the authority expires');
works('a new authority', 'renew', '--name', 'n1', '--authority', '--yes');
like($token_sql->('SELECT session_user'), qr/authentication failed/, 'the old token gives nobody the new keys');
for my $i (2, 3)
{
	system('cp', map({ "$folder/home/n1/tls/ca.$_" } qw(crt key)), "$folder/home/n$i/tls/");
	works("n$i gets a certificate of it", 'renew', '--name', "n$i");
}
cmp_ok(sql($_, "SELECT quorum.put('renewed', '$_')"), '>', 0, "n$_ writes") for 1 .. 3;
like($log_in->($_, "$folder/stolen"), qr/FATAL|alert/, "n$_ refuses the old files") for 1 .. 3;

QuorumCluster->wait_until('all links', sub { finds($_, '{"survives": 1}') }) for 1 .. 3;
like(works('status', 'status', '--name', 'n1'), qr/n3 +\| host=127.0.0.1 port=$ports[2]/, 'status lists the members');
refused('one of several members must be named', qr/several members/, 'status');
works('n1 leaves', 'leave', '--name', 'n1');
like($log_in->(2, "$folder/home/n1/tls"), qr/FATAL|alert/, 'it keeps no login to the others');
works('it can be started, to look at its data', 'start', '--name', 'n1');
($status) = command("no\n", 'destroy', '--name', 'n1');
isnt($status, 0, 'nothing is removed without the right answer');
($status) = command("n1\n", 'destroy', '--name', 'n1');
is($status, 0, 'with it, the member is removed');
ok(!-e "$folder/home/n1", 'nothing is left of it');
sql(2, 'SELECT quorum.read_barrier()');
is(sql(2, 'SELECT count(*) FROM quorum.members'), 2, 'the others go on');
done_testing();

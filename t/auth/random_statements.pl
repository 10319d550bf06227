# PostgreSQL's own statements on the roles of "pg_quorum role".
#
# A statement holds on all members, or is refused with the name of the command.  After each step, all
# members must have the roles and settings of a model, also after changes of roles, restarts, a new
# member, a restore and a rejoin.
# With PGQ_SOAK there are more steps, and a recovery.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/random_statements.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp 'croak';
use Dice;
use FaultSeed 'fault_seed';
use List::Util 'tail';
use LocalMembers;
use PostgreSQL::Test::Utils;
use Psql;
use Test::More;
use Timeout 'wait_until';

my $dice = Dice->new(fault_seed());
note('seed ' . fault_seed());
my ($bin) = run_command([qw(pg_config --bindir)]);
my $members = LocalMembers->new;
Psql::keep_all_sessions();

my @names = qw(ann bob cy dee eve Fay.b);
my @LEVELS = qw(none reader writer admin);

# The model.  A login has a level, settings and a password; without one it takes a certificate.
my (%logins, %is_member, %is_down, %passwords_of, %password_with);
my $count = 0;

sub running
{
	return grep { !$is_down{$_} } sort keys %is_member;
}
sub data_of { my ($member) = @_; return $members->home($member) . "/$member/data" }

sub psql
{
	my ($member, $login, $sql) = @_;
	my $conninfo = "dbname=postgres port=${\ $members->port($member)} $login";
	return Psql->of($conninfo, "$bin/psql")->run($sql, timeout => 300, ON_ERROR_STOP => 1);
}

sub superuser_in
{
	my ($member, $database) = @_;
	return 'user=postgres host=' . data_of($member) . ' dbname=' . ($database // 'postgres');
}

# The messages of statements that should fail
sub refusal
{
	my ($member, $sql, $database) = @_;
	my ($failed, undef, $messages) = psql($member, superuser_in($member, $database), $sql);
	return $failed ? $messages : 'no error';
}

# Returns the output of statements that must succeed, or in a list their messages too.
sub sql
{
	my ($member, $sql, $database) = @_;
	my ($failed, $output, $messages) = psql(
		$member,
		superuser_in($member, $database),
		"SET pg_quorum.request_timeout = '2min';\n$sql");
	croak("$sql on $member: $messages") if $failed;
	return wantarray ? ($output, $messages) : $output;
}

sub command
{
	my ($member, @words) = @_;
	note("$member: @words");
	my $result = $members->command($member, @words);
	return $result =~ /\A0: / ? $result : croak("@words on $member: $result");
}

sub new_password
{
	my ($name, $password) = @_;
	push(@{ $passwords_of{$name} }, $password // 'secret' . ++$count);
	return $passwords_of{$name}[-1];
}

# As psql's \password makes one
sub verifier_of
{
	my ($password) = @_;
	my $verifier = sql(
		(running())[0], "BEGIN; CREATE ROLE scratch PASSWORD '$password';
		SELECT rolpassword FROM pg_authid WHERE rolname = 'scratch'; ROLLBACK");
	$password_with{$verifier} = $password;
	return $verifier;
}

sub learn_verifier
{
	my ($member, $name, $password) = @_;
	my $verifier = sql($member, "SELECT rolpassword FROM pg_authid WHERE rolname = '$name'");
	$password_with{$verifier} = $password;
	return;
}

sub roles_in_model
{
	my @rows;
	for my $name (sort keys %logins)
	{
		my ($level, $password, $settings) = @{ $logins{$name} }{qw(level password settings)};
		my @groups = ($password eq '' ? 'certificate' : (), 'managed', $LEVELS[$level]);
		push(
			@rows,
			join('|',
				$name, $password, 'plain',
				join(',', map { "quorum_$_" } sort @groups),
				join(';', sort map { "$_=$settings->{$_}" } keys %$settings)));
	}
	return join("\n", @rows);
}

sub roles_in_catalog
{
	my ($member) = @_;
	my $list = join(',', @names);
	my $rows = sql($member, <<"SQL");
SELECT rolname, rolpassword,
	CASE WHEN rolcanlogin AND rolinherit AND rolconnlimit = -1 AND coalesce(rolvaliduntil = 'infinity', true)
		AND NOT (rolsuper OR rolcreatedb OR rolcreaterole OR rolreplication OR rolbypassrls) THEN 'plain' END,
	(SELECT string_agg(g, ',' ORDER BY g) FROM pg_auth_members, concat(roleid::regrole, nullif(admin_option, false)) g
		WHERE member = a.oid),
	(SELECT string_agg(s, ';' ORDER BY s COLLATE "C")
		FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) c, concat(datname, ':', c) s
		WHERE setrole = a.oid)
FROM pg_authid a WHERE rolname = ANY ('{$list}') ORDER BY 1
SQL
	return $rows =~ s{(SCRAM[^|]*)}{$password_with{$1} // $1}ger;
}

sub run_as
{
	my ($member, $name, $password, $sql) = @_;
	my $conninfo = "host=127.0.0.1 port=${\ $members->port($member)} dbname=postgres user=$name";
	local $ENV{PGPASSWORD} = $password;
	return run_command([ "$bin/psql", '-XAtwq', '-d', "$conninfo sslmode=require", '-c', $sql ]);
}

# Wait for the members to update their roles, and compare them with the model.
sub check
{
	my ($what) = @_;
	for my $member (running())
	{
		is(scalar(sql($member, 'SELECT * FROM quorum.login_problems()')), '', "$what: no problems");
		is(roles_in_catalog($member), roles_in_model(), "the roles of $member");
	}
	return;
}

sub try_password
{
	my ($member, $name) = @_;
	my $password = $dice->one_of(tail(2, @{ $passwords_of{$name} }));
	my ($user) = run_as($member, $name, $password, 'SELECT current_user');
	return is($user, $logins{$name}{password} eq $password ? $name : '', "$name with $password");
}

# The statements that are refused, each with the command that its hint must name.  In the text,
# ROLE_NAME is the role, LEVEL its privileges, OTHER other ones, and SECRET a new password.

# PostgreSQL 18 would warn of MD5 itself, and quote the statement.
my $USE_MD5 = q{SET password_encryption = md5; DO $md5$ BEGIN }
  . q{PERFORM set_config(name, 'off', false) FROM pg_settings WHERE name = 'md5_password_warnings'; END $md5$};
my @refused = (
	[ 'ALTER ROLE ROLE_NAME NOLOGIN', 'revoke NAME' ],
	[ "ALTER ROLE ROLE_NAME PASSWORD 'SECRET'", 'role NAME --password' ],
	[ "ALTER USER ROLE_NAME PASSWORD 'VERIFIER'", 'role NAME --password' ],
	[ "$USE_MD5; ALTER ROLE ROLE_NAME PASSWORD 'SECRET'", 'role NAME --password' ],
	[ "SET ROLE ROLE_NAME; ALTER ROLE CURRENT_USER PASSWORD 'SECRET'", 'role NAME --password' ],
	[ "ALTER ROLE ROLE_NAME VALID UNTIL '2000-01-01'", 'revoke NAME' ],
	[ 'ALTER ROLE ROLE_NAME CONNECTION LIMIT 0', 'revoke NAME' ],
	[ 'ALTER ROLE ROLE_NAME NOINHERIT', 'role NAME' ],
	[ 'ALTER ROLE ROLE_NAME CREATEROLE', 'role NAME' ],
	[ 'ALTER ROLE ROLE_NAME SUPERUSER', 'role NAME' ],
	[ 'REVOKE LEVEL FROM ROLE_NAME', 'role NAME --privileges' ],
	[ 'ALTER GROUP LEVEL DROP USER ROLE_NAME', 'role NAME --privileges' ],
	[ 'GRANT OTHER TO ROLE_NAME', 'role NAME --privileges' ],
	[ 'GRANT LEVEL TO ROLE_NAME WITH ADMIN OPTION', 'role NAME --privileges' ],
	[ 'GRANT quorum_peer TO ROLE_NAME', 'role NAME --privileges' ],
	[ 'CREATE ROLE team IN ROLE OTHER ROLE ROLE_NAME', 'role NAME --privileges' ],
	[ 'GRANT OTHER TO LEVEL', 'role \S+ --privileges' ],
	[ 'CERTIFICATE ROLE_NAME', 'role NAME" with --certificate' ],
	[ 'REVOKE quorum_managed FROM ROLE_NAME', 'role NAME --drop' ],
	[ 'DROP ROLE quorum_managed', 'role \S+ --drop' ],
	[ 'DROP ROLE ROLE_NAME', 'role NAME --drop' ],
	[ 'ALTER ROLE ROLE_NAME RENAME TO renamed', 'role NAME --drop' ],
	[ "SET ROLE ROLE_NAME; ALTER ROLE CURRENT_USER SET work_mem = '9MB'", 'psql' ]);

# Settings: the name, the value in a statement, and that in the catalog
my @settings = (
	[ 'pg_quorum.commit_mode', 'immediate', 'immediate' ],
	[ 'pg_quorum.commit_mode', 'on_commit', 'on_commit' ],
	[ 'DateStyle', 'SQL, DMY', 'sql, dmy' ],
	[ 'search_path', q{"$user", "a, b", quorum}, q{"$user", "a, b", quorum} ],
	[ 'search_path', q{''}, q{""} ],
	[ 'application_name', q{'it''s=a'}, q{it's=a} ]);

my @frames = (
	('%s') x 3,
	'BEGIN; %s; COMMIT',
	'DO $$ BEGIN %s; END $$',
	'CREATE FUNCTION pg_temp.f() RETURNS void LANGUAGE plpgsql AS $$ BEGIN %s; END $$; SELECT pg_temp.f()'
);
my @rollbacks = ('BEGIN; %s; ROLLBACK', 'BEGIN; SAVEPOINT s; %s; ROLLBACK TO s; COMMIT');

sub refuse
{
	my ($member, $name, $statement) = @_;
	my ($text, $command) = @$statement;
	my $login = $logins{$name};
	my $password = $text =~ /PASSWORD '/ ? new_password($name) : '';
	$text =~
	  s/CERTIFICATE/$login->{password} eq '' ? 'REVOKE quorum_certificate FROM' : 'GRANT quorum_certificate TO'/e;
	$text =~ s/LEVEL/quorum_$LEVELS[$login->{level}]/;
	$text =~ s/OTHER/quorum_$LEVELS[$login->{level} % 3 + 1]/;
	$text =~ s/ROLE_NAME/"$name"/g;
	$text =~ s/SECRET/$password/;
	$text =~ s/VERIFIER/verifier_of($password)/e;
	$command =~ s/NAME/\Q$name\E/;

	my $sql = sprintf($dice->one_of(@frames), $text);
	my $said = refusal($member, $sql, $dice->one_of(qw(postgres postgres template1)));
	like($said, qr/ERROR: .* on one member.*HINT: .*"pg_quorum $command/s, "$member: $sql");
	return unlike($said, qr/secret|SCRAM/, 'without a password');
}

sub statement
{
	my ($statement) = @_;
	my ($member, $name) = ($dice->one_of(running()), $dice->one_of(@names));
	refuse($member, $name, $statement // $dice->one_of(@refused));
	is(roles_in_catalog($member), roles_in_model(), 'nothing has changed');
	return try_password($member, $name);
}

sub change_setting
{
	my ($member, $name) = ($dice->one_of(running()), $dice->one_of(@names[ 0, 1 ]));
	my ($setting, $value, $stored) = @{ $dice->one_of(@settings) };
	my $database = $dice->one_of('', '', 'postgres');
	my $alter = qq{ALTER ROLE "$name"} . ($database && " IN DATABASE $database");
	my $own = $logins{$name}{settings};
	sql($member, sprintf($dice->one_of(@rollbacks), "$alter SET work_mem = '7MB'"));

	my $action = $dice->one_of(("SET $setting = $value") x 4, "RESET $setting", 'RESET ALL');
	sql($member, sprintf($dice->one_of(@frames), "$alter $action"));
	delete @$own{
		$action eq 'RESET ALL'
		? grep { /^$database:/ } keys %$own
		: "$database:$setting"
	};
	$own->{"$database:$setting"} = $stored if $action =~ /^SET/;
	return check("$member: $alter $action");
}

# The events

sub set_login
{
	my ($name, %new) = @_;
	my $level = $new{level} ? "'$LEVELS[$new{level}]'" : 'NULL';
	my $way =
		!defined $new{password} ? 'NULL'
	  : $new{password} eq '' ? 'NULL, true'
	  : "'" . verifier_of($new{password}) . "'";
	note("login_set of $name: " . join(' ', map { "$_=$new{$_}" } sort keys %new));
	sql($dice->one_of(running()), "SELECT quorum.login_set('$name', $level, $way)");
	$logins{$name} = { %{ $logins{$name} // { settings => {} } }, %new };
	return;
}

sub change_login
{
	my $name = $dice->one_of(@names);
	my %new = (
		$dice->chance(0.6) ? (level => $dice->one_of(1 .. 3)) : (),
		$dice->chance(0.4) ? (password => $dice->chance(0.2) ? '' : new_password($name)) : ());
	set_login($name, %new);
	check('a change of a login');
	return try_password($dice->one_of(running()), $name);
}

sub drop_and_make
{
	my $name = $dice->one_of(@names);
	sql($dice->one_of(running()), "SELECT quorum.login_drop('$name')");
	delete $logins{$name};
	check("a drop of $name");
	set_login($name, level => 2, password => new_password($name));
	return check("a new $name");
}

sub role_command
{
	my (@options) = @_;
	my ($member, $name) = ($dice->one_of(running()), $dice->one_of(@names));
	my $output = command($member, 'role', $name, @options);
	$logins{$name}{level} = 3 if grep { $_ eq 'admin' } @options;
	if (my ($password) = $output =~ /only now:\n  (\S+)/)
	{
		$logins{$name}{password} = new_password($name, $password);
		learn_verifier($member, $name, $password);
	}
	check("role $name @options");
	return try_password($dice->one_of(running()), $name);
}

sub restart
{
	command($dice->one_of(running()), 'restart');
	return check('a restart');
}

sub crash
{
	my (@victims) = @_;
	system_or_bail("$bin/pg_ctl", qw(stop -s -m immediate -D), data_of($_)) for @victims;
	$is_down{$_} = 1 for @victims;
	return;
}

sub start
{
	my (@victims) = @_;
	for my $data (map { data_of($_) } @victims)
	{
		system_or_bail("$bin/pg_ctl", qw(start -s -D), $data, '-l', "$data/server.log");
	}
	delete @is_down{@victims};
	return check('a start');
}

sub await_voters
{
	my $voters = 'SELECT count(*) FROM quorum.members WHERE NOT is_learner';
	wait_until('the voters', sub { sql($_, $voters) == keys %is_member }) for running();
	return;
}

sub miss_a_change
{
	my $victim = $dice->one_of(running());
	crash($victim);
	change_login();
	change_setting() for 1 .. 2;
	drop_and_make();
	return start($victim);
}

sub lose_the_leader
{
	my ($member, @victims) = $dice->shuffled(running());
	crash(@victims);
	refuse($member, $dice->one_of(@names), $_) for @refused[ 0, 1 ];
	return start(@victims);
}

sub join_member
{
	my ($member) = @_;
	like($members->join_to($member, 'n1'), qr/\A0: /, "$member joins");
	$is_member{$member} = 1;
	return check('a new member');
}

sub restore
{
	command(
		$dice->one_of(running()),
		qw(restore --replace --everything --yes),
		$members->home('backup'));
	return check('a restore');
}

sub rejoin
{
	my ($member, $other) = $dice->shuffled(running());
	my $id = sql($member, 'SELECT member_id FROM quorum.status');
	command($other, 'remove', $member, qw(--yes --force));
	wait_until('the removal', sub { sql($member, 'SELECT role FROM quorum.status') eq 'removed' });
	local $ENV{PG_QUORUM_TOKEN} = $members->new_token($other);
	command($member, qw(rejoin --yes));
	await_voters();
	isnt(scalar(sql($member, 'SELECT member_id FROM quorum.status')), $id, "$member has rejoined");
	return check('a rejoin');
}

like($members->create('n1'), qr/\A0: /, 'a cluster');
$is_member{n1} = 1;
join_member('n2');
set_login($_, level => $dice->one_of(1 .. 3), password => new_password($_)) for @names;
check('new roles');
command('n1', 'backup', $members->home('backup'));

# Each kind of statement once, and each event
change_setting() for 1 .. 3;
join_member('n3');
await_voters();
my @events = (
	\&restart, \&miss_a_change,
	\&lose_the_leader, \&restore,
	\&rejoin, \&drop_and_make,
	sub { role_command() }, sub { role_command('--new-password') },
	sub { role_command(qw(--privileges admin)) });
my @due = $dice->shuffled(@events);
for my $statement ($dice->shuffled(@refused))
{
	statement($statement);
	change_login() if $dice->chance(0.25);
	change_setting() if $dice->chance(0.4);
	shift(@due)->() if @due && $dice->chance(0.25);
}
$_->() for @due;

for (1 .. ($ENV{PGQ_SOAK} ? 60 : 0))
{
	statement() for 1 .. 3;
	$dice->one_of(@events, (\&change_login, \&change_setting, \&drop_and_make) x 4)->();
}

# Settings that not every session may change, and those of other libraries
like(refusal('n1', "ALTER ROLE ann SET $_"), qr/on one member.*on each member/s, "$_ is refused")
  for "session_preload_libraries = 'x'", "plperl.on_plperl_init = 'x'", 'role = quorum_reader';
like(
	refusal('n1', "ALTER ROLE ann SET work_mem = '7MB'", 'template1'),
	qr/in database "postgres"/,
	'another database names that of the store');

# The replay of a dump is refused only where it would bring back an old password.
my ($dump) = run_command(
	[
		"$bin/pg_dumpall", qw(--roles-only -U postgres -h),
		data_of('n1'), '-p',
		$members->port('n1')
	]);
set_login('ann', password => new_password('ann'));
check('a new password');
append_to_file($members->home('dump'), $dump);
my (undef, $replay) = run_command(
	[
		"$bin/psql", qw(-Xq -U postgres -d postgres -h),
		data_of('n1'), '-p', $members->port('n1'),
		'-f', $members->home('dump')
	]);
is_deeply(
	[ $replay =~ /ERROR: +(cannot .*)/g ],
	['cannot change role "ann" on one member'],
	'the replay of a dump');
check('the replay of a dump');

# What concerns only this member's objects and roles
my (undef, $said) = sql('n1', <<'SQL');
SELECT quorum.login_set('web', certificate => true), quorum.apply_logins();
CREATE TABLE t (); ALTER TABLE t OWNER TO web; GRANT SELECT ON t TO ann; COMMENT ON ROLE ann IS 'ours';
CREATE ROLE own LOGIN; ALTER ROLE own NOLOGIN; GRANT own TO ann; DROP ROLE own;
CREATE ROLE early IN ROLE quorum_managed; ALTER ROLE early LOGIN; DROP ROLE early;
COMMENT ON ROLE quorum_managed IS 'ours';
SQL
is($said, '', 'other statements pass without a word');

sql('n1', q{SELECT quorum.login_drop('web'); SELECT quorum.login_problems()});
like(refusal('n1', 'ALTER ROLE web LOGIN'), qr/"pg_quorum role web"/, 'a dropped role stays out');
sql('n1', 'BEGIN; DROP OWNED BY web; DROP ROLE web; COMMIT');
check('it can be dropped without its objects');
like(sql('n1', q{SELECT shobj_description('quorum_managed'::regrole, 'pg_authid')}),
	qr/\Aours\n/, 'a comment stays');

like(
	(sql('n3', 'ALTER ROLE quorum_peer NOLOGIN'))[1],
	qr/will not last.*pg_quorum restart.*revoke --member/s,
	'the role of the members');
like(
	command('n3', 'restart'),
	qr/warning: role "quorum_peer" .*can log in again/,
	'a restart says that it has let it in');

if ($ENV{PGQ_SOAK})
{
	crash(qw(n2 n3));
	like(command(qw(n1 recover --yes)), qr/revo/, 'a recovery says what it can undo');
	check('a recovery');
}

unlike(slurp_file($_), qr/secret\d|SCRAM-SHA-256\$/, 'no password is in a log')
  for map { glob(data_of($_) . '/{*.log,log/*}') } qw(n1 n2 n3);

done_testing();

# PostgreSQL's own statements on the roles of "pg_quorum role", and what could undo them.
#
# A statement acts on one member, and warns of that.  What it has withdrawn stays so through changes
# of roles, restarts, a new member, a restore and a rejoin, and the commands name it.  After each
# step, a model says what the roles of each member are, and which password logs in.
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
use List::Util qw(min tail);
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

# The model.  A login has a level and a password; without one it takes a certificate.
#
#   %logins    by name, those of the cluster
#   %seen      by member and name, the login that the member has last had
#   %roles     by member and name: level, password, can_login, takes_certificate and is_barred
my (%logins, %seen, %roles, %is_down, %passwords_of, %password_with);
my $count = 0;

sub running
{
	return grep { !$is_down{$_} } sort keys %roles;
}
sub data_of { my ($member) = @_; return $members->home($member) . "/$member/data" }

sub psql
{
	my ($member, $login, $sql) = @_;
	my $conninfo = "dbname=postgres port=${\ $members->port($member)} $login";
	return Psql->of($conninfo, "$bin/psql")->run($sql, timeout => 300, ON_ERROR_STOP => 1);
}

# Returns the output of statements that must succeed, or in a list their messages too.
sub sql
{
	my ($member, $sql, $database) = @_;
	my $login = 'user=postgres host=' . data_of($member) . ' dbname=' . ($database // 'postgres');
	my ($failed, $output, $messages) =
	  psql($member, $login, "SET pg_quorum.request_timeout = '2min';\n$sql");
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

# The model of an update.  Only a new password or method replaces the member's own.  A role loses
# what exceeds its login, and gains privileges only if none were taken from it.
sub follow
{
	my ($member, $name) = @_;
	my ($login, $before) = ($logins{$name}, $seen{$member}{$name});
	$seen{$member}{$name} = $login;
	return delete $roles{$member}{$name} if !$login;
	$roles{$member}{$name} = { can_login => 1, level => $login->{level} } if !$before;
	my $role = $roles{$member}{$name} // return;
	if (!$before || $before->{password} ne $login->{password})
	{
		@$role{qw(password takes_certificate)} = ($login->{password}, $login->{password} eq '');
	}
	my $is_restricted = $before && $role->{level} < $before->{level};
	$role->{level} = $is_restricted ? min($role->{level}, $login->{level}) : $login->{level};
	return;
}

sub describe
{
	my ($name, $can_login, $level, $password, $takes_certificate) = @_;
	return join(' ',
		$name, $can_login ? 'LOGIN' : 'NOLOGIN',
		$LEVELS[$level], "'$password'", $takes_certificate ? 'certificate' : ());
}

sub roles_in_model
{
	my ($member) = @_;
	my $own = $roles{$member};
	return map { describe($_, @{ $own->{$_} }{qw(can_login level password takes_certificate)}) }
	  sort keys %$own;
}

sub roles_in_catalog
{
	my ($member) = @_;
	my $list = join(',', @names);
	my $rows = sql($member, <<"SQL");
SELECT rolname, rolcanlogin::int,
	coalesce(max(array_position('{quorum_reader,quorum_writer,quorum_admin}'::regrole[], roleid::regrole)), 0),
	rolpassword, bool_or(roleid = 'quorum_certificate'::regrole)::int
FROM pg_authid a LEFT JOIN pg_auth_members ON member = a.oid
WHERE rolname = ANY ('{$list}') GROUP BY 1, 2, 4 ORDER BY 1
SQL
	my @described;
	for my $row (split(/\n/, $rows))
	{
		my @fields = split(/\|/, $row, -1);
		$fields[3] = $password_with{ $fields[3] } // $fields[3];
		push(@described, describe(@fields));
	}
	return @described;
}

# What quorum.login_problems() must say of a role
sub problems_in_model
{
	my ($member, $name) = @_;
	my $login = $logins{$name} // return;
	my $role = $roles{$member}{$name} // return 'missing';
	my $has_other_password = $role->{password} ne $login->{password}
	  || !$role->{takes_certificate} != ($login->{password} ne '');
	return (
		$role->{can_login} ? () : 'locked',
		$has_other_password ? 'other_password' : (),
		$role->{level} < $login->{level} ? 'restricted' : ());
}

sub admits
{
	my ($member, $name, $password) = @_;
	my $role = $roles{$member}{$name};
	return
		 $role
	  && $role->{can_login}
	  && !$role->{is_barred}
	  && !$role->{takes_certificate}
	  && $role->{password} eq $password;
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
	my ($what, @where) = @_;
	for my $member (@where ? @where : running())
	{
		my $problems =
		  sql($member, q{SELECT name || ' ' || problem FROM quorum.login_problems() ORDER BY 1});
		follow($member, $_) for @names;
		my @expected;
		for my $name (@names)
		{
			push(@expected, map { "$name $_" } problems_in_model($member, $name));
		}
		is( join("\n", roles_in_catalog($member)),
			join("\n", roles_in_model($member)),
			"$what: the roles of $member");
		is( join("\n", sort(split(/\n/, $problems))),
			join("\n", sort @expected),
			'and their problems');
	}
	return;
}

sub try_password
{
	my ($member, $name) = @_;
	my $password = $dice->one_of(tail(2, @{ $passwords_of{$name} }));
	my ($user) = run_as($member, $name, $password, 'SELECT current_user');
	return is($user, admits($member, $name, $password) ? $name : '', "$name with $password");
}

# A command must name each role that differs from its login, with the member.
sub names_differences
{
	my ($output, $where, @of) = @_;
	for my $member (@$where)
	{
		for my $name (@of)
		{
			my $said = () = $output =~ /warning: role "\Q$name\E" [^\n]* on member "$member"/g;
			my @problems = problems_in_model($member, $name);
			is($said, scalar(@problems), "the command says of $name on $member: @problems");
		}
	}
	return;
}

# The statements.  Each has its text, what it does to the model's role, and its warning.  In the
# text, ROLE_NAME is the role, LEVEL the highest privileges that it has, and SECRET a new password.

my $HERE = qr/on this member only.*"pg_quorum role \S+ --drop"/s;
my $UNDONE = qr/will not last.*"pg_quorum role /s;
my $LEFT = qr/does not follow the cluster on this member/;

sub sets
{
	my (%values) = @_;
	return sub { my ($role) = @_; @$role{ keys %values } = values %values };
}
sub sets_password { my ($role, $password) = @_; return $role->{password} = $password }

# PostgreSQL 18 would warn of MD5 itself, and quote the statement.
my $USE_MD5 = q{SET password_encryption = md5; DO $md5$ BEGIN }
  . q{PERFORM set_config(name, 'off', false) FROM pg_settings WHERE name = 'md5_password_warnings'; END $md5$};
my $ALL = 'quorum_reader, quorum_writer, quorum_admin';
my @statements = (
	[ 'ALTER ROLE ROLE_NAME NOLOGIN', sets(can_login => 0), $HERE ],
	[ 'ALTER USER ROLE_NAME LOGIN', sets(can_login => 1), $HERE ],
	[ "ALTER ROLE ROLE_NAME PASSWORD 'SECRET'", \&sets_password, $HERE ],
	[ "ALTER USER ROLE_NAME PASSWORD 'VERIFIER'", \&sets_password, $HERE ],
	[
		"$USE_MD5; ALTER ROLE ROLE_NAME PASSWORD 'SECRET' VALID UNTIL '2000-01-01' CONNECTION LIMIT -1",
		sub { sets_password(@_); $_[0]{is_barred} = 1 },
		$HERE
	],
	[
		"SET ROLE ROLE_NAME; ALTER ROLE CURRENT_USER PASSWORD 'SECRET'; RESET ROLE",
		\&sets_password, $HERE
	],
	[ 'ALTER ROLE ROLE_NAME PASSWORD NULL', sets(password => ''), $HERE ],
	[ 'ALTER ROLE ROLE_NAME CONNECTION LIMIT 0', sets(is_barred => 1), $HERE ],
	[
		"ALTER ROLE ROLE_NAME CONNECTION LIMIT -1 VALID UNTIL 'infinity' PASSWORD 'SECRET'",
		sub { sets_password(@_); $_[0]{is_barred} = 0 }, $HERE
	],
	[ 'ALTER ROLE ROLE_NAME NOINHERIT CREATEDB', sets(), $HERE ],
	[ "REVOKE $ALL FROM ROLE_NAME", sets(level => 0), $HERE ],
	[
		join(';', map { "ALTER GROUP quorum_$_ DROP USER ROLE_NAME" } qw(admin writer reader)),
		sets(level => 0), $HERE
	],
	[ "REVOKE $ALL FROM ROLE_NAME; GRANT quorum_reader TO ROLE_NAME", sets(level => 1), $HERE ],
	[ 'GRANT quorum_admin TO ROLE_NAME', sets(level => 3), qr/$HERE|$UNDONE/ ],
	[ 'GRANT quorum_certificate TO ROLE_NAME', sets(takes_certificate => 1), $HERE ],
	[ 'REVOKE quorum_certificate FROM ROLE_NAME', sets(takes_certificate => 0), $HERE ],
	[ 'REVOKE CONNECT ON DATABASE postgres FROM ROLE_NAME', sets(), $HERE ],
	[ 'ALTER ROLE ROLE_NAME SUPERUSER; ALTER ROLE ROLE_NAME NOSUPERUSER', sets(), $LEFT ],
	[
		'REVOKE quorum_managed FROM ROLE_NAME; GRANT quorum_managed TO ROLE_NAME',
		sets(), qr/$LEFT.*Call quorum\.apply_logins/s
	],
	[ 'DROP ROLE ROLE_NAME', undef, $HERE ],
	[ 'ALTER ROLE ROLE_NAME RENAME TO was_SECRET', undef, qr/$HERE.*$LEFT/s ],
	[
		"ALTER ROLE ROLE_NAME SET work_mem = '5MB'; ALTER ROLE ROLE_NAME RESET ALL",
		sets(), qr/\A\z/
	],
	[ "COMMENT ON ROLE ROLE_NAME IS 'ours'; DROP OWNED BY ROLE_NAME", sets(), qr/\A\z/ ]);

my @frames = (
	('%s') x 3,
	'BEGIN; %s; COMMIT',
	'DO $$ BEGIN %s; END $$',
	'CREATE FUNCTION pg_temp.f() RETURNS void LANGUAGE plpgsql AS $$ BEGIN %s; END $$; SELECT pg_temp.f()'
);
my @rollbacks = (
	'BEGIN; %s; ROLLBACK',
	'BEGIN; SAVEPOINT s; %s; SELECT quorum.apply_logins(); ROLLBACK TO s; COMMIT');

# Give a member back a role that was dropped or renamed there, as the command advises.
sub make_by_hand
{
	my ($member, $name) = @_;
	my $level = $seen{$member}{$name}{level};
	my (undef, $said) = sql($member,
		qq{BEGIN; CREATE ROLE "$name" LOGIN; GRANT quorum_managed, quorum_$LEVELS[$level] TO "$name"; COMMIT}
	);
	like($said, $LEFT, 'a role that takes the name of a login');
	$roles{$member}{$name} = { can_login => 1, level => $level, password => '' };
	return;
}

sub run_statement
{
	my ($member, $name, $statement) = @_;
	my ($text, $effect, $warning) = @$statement;
	make_by_hand($member, $name) if !$roles{$member}{$name};
	my $password = $text =~ /PASSWORD '/ ? new_password($name) : 'secret' . ++$count;
	my $is_given = $text =~ /PASSWORD '/;
	$text =~ s/ROLE_NAME/"$name"/g;
	$text =~ s/was_SECRET/was_$count/;
	$text =~ s/SECRET/$password/;
	$text =~ s/VERIFIER/verifier_of($password)/e;
	sql($member, sprintf($dice->one_of(@rollbacks), $text)) if $dice->chance(0.3);

	my $sql = sprintf($dice->one_of(@frames), $text);
	note("$member: $sql");
	my (undef, $said) = sql($member, $sql, $dice->one_of(qw(postgres postgres template1)));
	like($said, $warning, 'the statement says where it holds');
	unlike($said, qr/secret|SCRAM/, 'without a password');
	learn_verifier($member, $name, $password) if $is_given;
	return delete $roles{$member}{$name} if !$effect;
	$effect->($roles{$member}{$name}, $password);
	like($said, $UNDONE, 'privileges above those of the login')
	  if $roles{$member}{$name}{level} > $seen{$member}{$name}{level};

	# An update at an unknown later time would take these.
	sql($member, 'SELECT quorum.apply_logins()');
	return follow($member, $name);
}

sub statement
{
	my ($statement) = @_;
	my ($member, $name) = ($dice->one_of(running()), $dice->one_of(@names));
	run_statement($member, $name, $statement // $dice->one_of(@statements));
	check('a statement', $member);
	return try_password($member, $name);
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
	$logins{$name} = { %{ $logins{$name} // {} }, %new };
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

# "pg_quorum role", for a role that differs somewhere if there is one
sub role_command
{
	my (@options) = @_;
	my @differing = grep {
		my $name = $_;
		grep { problems_in_model($_, $name) } running()
	} @names;
	my $name = $dice->one_of(@differing ? @differing : @names);
	my $output = command($dice->one_of(running()), 'role', $name, @options);
	$logins{$name} = { %{ $logins{$name} } };
	$logins{$name}{level} = 3 if grep { $_ eq 'admin' } @options;
	if (my ($password) = $output =~ /only now:\n  (\S+)/)
	{
		$logins{$name}{password} = new_password($name, $password);
		for my $member (grep { $roles{$_}{$name} } running())
		{
			sql($member, 'SELECT quorum.login_problems()');
			learn_verifier($member, $name, $password);
		}
	}
	check("role $name @options");
	names_differences($output, [ running() ], $name);
	return try_password($dice->one_of(running()), $name);
}

sub restart
{
	my $member = $dice->one_of(running());
	my $output = command($member, 'restart');
	check('a restart');
	return names_differences($output, [$member], @names);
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
	wait_until('the voters', sub { sql($_, $voters) == keys %roles }) for running();
	return;
}

# Only once, since a member that catches up may or may not see the logins in between.
sub miss_a_change
{
	my $victim = $dice->one_of(running());
	crash($victim);
	change_login();
	return start($victim);
}

sub lose_the_leader
{
	my ($member, @victims) = $dice->shuffled(running());
	crash(@victims);
	run_statement($member, $dice->one_of(@names), $_) for @statements[ 0, 2 ];
	return start(@victims);
}

sub join_member
{
	my ($member) = @_;
	my $output = $members->join_to($member, 'n1');
	like($output, qr/\A0: /, "$member joins");
	names_differences($output, ['n1'], @names);
	$roles{$member} = {};
	return check('a new member');
}

sub restore
{
	my $member = $dice->one_of(running());
	my $output =
	  command($member, qw(restore --replace --everything --yes), $members->home('backup'));
	check('a restore');
	return names_differences($output, [ running() ], @names);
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
$roles{n1} = {};
join_member('n2');
set_login($_, level => $dice->one_of(1 .. 3), password => new_password($_)) for @names;
check('new roles');
command('n1', 'backup', $members->home('backup'));

# Each kind of statement once, and each event
run_statement('n1', 'ann', $statements[0]);
join_member('n3');
await_voters();
my @events = (
	\&restart, \&miss_a_change,
	\&lose_the_leader, \&restore,
	\&rejoin, \&drop_and_make,
	sub { role_command() }, sub { role_command('--new-password') },
	sub { role_command(qw(--privileges admin)) });
my @due = $dice->shuffled(@events);
for my $statement ($dice->shuffled(@statements))
{
	statement($statement);
	change_login() if $dice->chance(0.25);
	shift(@due)->() if @due && $dice->chance(0.25);
}
$_->() for @due;

for (1 .. ($ENV{PGQ_SOAK} ? 60 : 0))
{
	statement() for 1 .. 3;
	$dice->one_of(@events, (\&change_login, \&drop_and_make) x 4)->();
}

# An earlier dump brings its own roles back, but the cluster's present passwords hold.
my ($dump) = run_command(
	[
		"$bin/pg_dumpall", qw(--roles-only -U postgres -h),
		data_of('n1'), '-p',
		$members->port('n1')
	]);
set_login('ann', password => new_password('ann'));
check('a new password');
sql('n1', q{SELECT quorum.login_set('late', certificate => true); SELECT quorum.apply_logins()});
sql('n1', 'ALTER ROLE late NOLOGIN');
append_to_file($members->home('dump'), $dump);
my (undef, $replay) = run_command(
	[
		"$bin/psql", qw(-Xq -U postgres -d postgres -h),
		data_of('n1'), '-p', $members->port('n1'),
		'-f', $members->home('dump')
	]);
like($replay, $HERE, 'the replay of a dump warns');
sql('n1', 'SELECT quorum.apply_logins()');
is(sql('n1', q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'late'}),
	'f', 'a role that the dump lacks stays locked');
sql('n1', q{SELECT quorum.login_drop('late')});
check('the replay of a dump');

# A password of one member is not taken for the cluster's.
sql('n1', q{SELECT quorum.login_set('web', certificate => true); SELECT quorum.apply_logins()});
sql('n1', q{ALTER ROLE web PASSWORD 'own'});
my $asked = $members->command_with_input("own\n", qw(n1 role web --password --if-needed));
is((run_as('n2', 'web', 'own', 'SELECT 1'))[0], 1, '--if-needed passes it on') or diag($asked);

# Statements that the cluster undoes
sql('n1', q{CREATE TABLE t (); ALTER TABLE t OWNER TO web; SELECT quorum.login_drop('web')});
sql('n1', 'SELECT quorum.login_problems()');
like((sql('n1', 'ALTER ROLE web LOGIN'))[1], $UNDONE, 'a dropped role that has stayed');
sql('n1', q{SELECT quorum.login_set('web', certificate => true); SELECT quorum.apply_logins()});
is(sql('n1', q{SELECT pg_has_role('web', 'quorum_writer', 'MEMBER')}), 't', 'it can be made again');
like((sql('n1', 'CREATE ROLE early IN ROLE quorum_managed; ALTER ROLE early NOLOGIN'))[1],
	$UNDONE, 'a role that awaits its login');
is((sql('n1', 'CREATE ROLE own LOGIN; ALTER ROLE own NOLOGIN; DROP ROLE own'))[1],
	'', 'no word of other roles');

# A comment does not displace the member's notes.
run_statement('n2', 'bob', $_) for grep { $_->[0] =~ /^DROP ROLE/ } @statements;
sql('n2', q{COMMENT ON ROLE quorum_managed IS 'ours'; SELECT quorum.apply_logins()});
is(sql('n2', q{SELECT to_regrole('bob')}), '', 'a role stays dropped');
like(sql('n2', q{SELECT shobj_description('quorum_managed'::regrole, 'pg_authid')}),
	qr/\Aours\n/, 'and the comment stays');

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
	sql('n1', q{SELECT quorum.login_drop('web')});
	sql('n1', 'DROP OWNED BY web; SELECT quorum.apply_logins()');
	check('a recovery');
}

unlike(slurp_file($_), qr/secret\d|SCRAM-SHA-256\$/, 'no password is in a log')
  for map { glob(data_of($_) . '/{*.log,log/*}') } qw(n1 n2 n3);

done_testing();

# An application is one name with one set of rights, in SQL and in etcd's API.
#
# Tier: ci
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/applications.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use JSON::XS;
use LocalMembers;
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $members = LocalMembers->new;
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my $plain = 'http://127.0.0.1:' . $members->port('plain');
my $secure = 'https://127.0.0.1:' . $members->port('secure');
like($members->create('n1', '--force', '--client-url', "$plain,$secure"), qr/\A0: /, 'create');

sub command { my (@words) = @_; return $members->command('n1', @words) }

sub must
{
	my (@words) = @_;
	my $result = $members->command_with_input("password-of-$words[1]\n", 'n1', @words);
	$result =~ /\A0: / or BAIL_OUT("@words: $result");
	return $result;
}

sub output_of
{
	my ($program, $input) = @_;
	IPC::Run::run($program, '<', \($input // ''), '>&', \my $output, IPC::Run::timeout(120));
	return $output =~ s/\s+\z//r;
}

sub psql_for
{
	my ($name, $password) = @_;
	$password //= "password-of-$name";
	my $port = $members->port('n1');
	return [ qw(psql -XAtqw),
		"host=127.0.0.1 port=$port dbname=postgres user=$name password=$password" ];
}

sub sql_as { my ($name, $sql, $password) = @_; return output_of(psql_for($name, $password), $sql) }

sub root_sql
{
	my ($sql) = @_;
	return eval { $members->sql('n1', $sql) } // $@;
}

sub etcdctl { my (@words) = @_; return output_of([ 'etcdctl', "--endpoints=$plain", @words ]) }

sub etcdctl_as
{
	my ($name, @words) = @_;
	return etcdctl("--user=$name:password-of-$name", @words);
}

# A read through HTTP, with nothing but the certificate in this subfolder
sub get_with_certificate
{
	my ($name, $key, $subfolder) = @_;
	my $files = "$folder/" . ($subfolder // $name);
	my $body = encode_json({ key => encode_base64($key, '') });
	my $answer = output_of(
		[
			qw(curl -sS --max-time 60 --cacert),
			"$files/ca.crt", '--cert', "$files/$name.crt", '--key', "$files/$name.key",
			'--data', $body, "$secure/v3/kv/range"
		]);
	my ($value) = $answer =~ /"value":"([^"]*)"/;
	return defined $value ? decode_base64($value) : $answer;
}

my $DENIED = qr/permission denied/;
root_sql(q{SELECT quorum.put('shop/a', 'of-shop'), quorum.put('billing/a', 'of-billing')});

# ---- A new cluster is closed

like(etcdctl(qw(get shop/a)), qr/user name is empty/, 'a stranger gets nothing');
is(root_sql('SELECT enabled FROM quorum.auth_status()'), 't', 'the status says so');
unlike(command(qw(doctor)), qr/is open/, 'and so does doctor');

# ---- The prefix and the privileges

like(
	must(qw(role shop --prefix shop/ --password)),
	qr/Its key "a" is "shop\/a"/,
	'the command says that SQL adds the prefix');
is(sql_as('shop', q{SELECT quorum.get('a')}), 'of-shop', 'SQL has the keys below the prefix');
like(etcdctl_as(qw(shop get shop/a)), qr/of-shop/, "so has etcd's API, with the same password");
like(etcdctl_as('shop', @$_), $DENIED, "but it may not @$_")
  for [qw(get billing/a)], [qw(put billing/a x)], [ 'del', '', '--prefix' ],
  [qw(member add n2 --learner --peer-urls http://127.0.0.1:1)], [qw(user add other:x)];
is(sql_as('shop', q{SELECT DISTINCT convert_from(key, 'UTF8') FROM quorum.mvcc}),
	'shop/a', 'quorum.mvcc has no other keys');
must('client', 'shop', '--out', "$folder/shop");
is(get_with_certificate('shop', 'shop/a'), 'of-shop', '"client" gives the same role its files');
like(get_with_certificate('shop', 'billing/a'), $DENIED, 'which are as confined');

must(qw(role shop --privileges reader));
like(etcdctl_as(qw(shop get shop/a)), qr/of-shop/, 'a reader reads');
like(etcdctl_as('shop', @$_), $DENIED, "but may not @$_")
  for [qw(put shop/a x)], [qw(lease grant 5)];
root_sql(q{SELECT quorum.user_grant_role('shop', 'root')});
like(etcdctl_as(qw(shop put shop/a x)), $DENIED, 'whatever role its user gets');
root_sql(q{SELECT quorum.user_revoke_role('shop', 'root')});
must(qw(role shop --privileges writer));

like(command(qw(role shop --prefix billing/)), qr/\A1: .*--yes/s, 'another prefix needs consent');
like(command(qw(role shop --prefix shop/ --if-needed)), qr/\A0: /, 'the same does not');
like(command(qw(role x --prefix x)), qr/\A1: .*must end with/s, 'a prefix needs its separator');
like(
	command(qw(role x --prefix x/ --privileges admin)),
	qr/\A1: .*cannot confine/s,
	'an admin has none');
like(command(qw(role root)), qr/\A1: .*reserved/s, 'root is no application');

like(command(qw(role shpo --new-password)), qr/\A1: .*no role/s, 'a slip makes no role');
like(root_sql('ALTER ROLE shop RESET ALL'), qr/its prefix confines/,
	'nor does one remove a prefix');
like(must(qw(role part --prefix shop/part/)), qr/share keys with "shop"/, 'shared keys are named');

must(qw(role web --password));
like(etcdctl_as(qw(web get billing/a)), qr/of-billing/, 'a role without a prefix has all keys');
root_sql(q{ALTER ROLE web SET quorum.prefix = 'shop/'});
like(etcdctl_as(qw(web get billing/a)), $DENIED, "ALTER ROLE confines it in etcd's API too");
root_sql(q{ALTER ROLE web SET quorum.prefix = '{database}/'});
like(etcdctl_as(qw(web get billing/a)), $DENIED, 'also to the name of a database');
like(sql_as('web', q{SELECT quorum.put('a', 'b')}), qr/\A\d+\z/, 'which it can use in SQL');
must(qw(role biller --prefix billing/));
root_sql($_) for 'CREATE DATABASE billing', 'CREATE DATABASE web';
root_sql("\\connect $_\nCREATE EXTENSION pg_quorum") for qw(billing web);
like(
	sql_as('web', "\\connect billing\nSELECT quorum.$_"),
	qr/would share keys with role "biller"/,
	"but not in a database that is named as another application's prefix: $_"
) for q{get('a')}, q{delete('', prefix => true)}, q{watch('a')};
like(
	command(qw(role reports --prefix postgres/reports/)),
	qr/\A1: .*shut out "web" in database "postgres"/s,
	'the command asks before a new prefix has that effect');
must(qw(role reports --prefix web/reports/));
like(sql_as('web', "\\connect web\nSELECT quorum.put('a', 'b')"),
	qr/\A\d+\z/, 'a role keeps the database of its own name');
root_sql(q{ALTER ROLE web SET quorum.prefix = 'billing/{database}/'});
like(sql_as('web', q{SELECT quorum.put('a', 'b'), quorum.delete('a')}),
	qr/\A-?\d+\|1\z/, 'and a prefix that was put below another one');
root_sql(q{ALTER ROLE web RESET quorum.prefix});
like(etcdctl_as(qw(web get billing/a)), qr/of-billing/, 'RESET gives all keys back');

must(qw(role boss --password --privileges admin));
like(etcdctl_as(qw(boss user list)), qr/^shop$/m, 'an admin manages the store');
must(qw(role boss --privileges writer));
like(etcdctl_as(qw(boss user list)), $DENIED, 'until it is a writer');

# ---- Permissions that are chosen by hand

root_sql(<<'SQL');
SELECT quorum.role_add('billing'), quorum.role_grant_permission('billing', 'readwrite', 'billing/', prefix => true);
SELECT quorum.user_add('web'), quorum.user_grant_role('web', 'billing');
SELECT quorum.user_add('early'), quorum.user_grant_role('early', 'billing');
SQL
must('role', $_, '--password') for qw(web early);
for my $name (qw(web early))
{
	is(sql_as($name, q{SELECT string_agg(key, ' ') FROM quorum.keys WHERE key ^@ 'billing/'}),
		'billing/a', "$name has its role");
	like(sql_as($name, q{SELECT quorum.get('shop/a')}), $DENIED, 'and no more in SQL');
	like(sql_as($name, "SET ROLE quorum_writer; SELECT quorum.$_"), $DENIED, 'not after SET ROLE')
	  for "get('shop/a')", "put('shop/a', 'x')";
	like(etcdctl_as($name, qw(get shop/a)), $DENIED, "nor in etcd's API");
}
like(
	root_sql(q{ALTER ROLE web SET quorum.prefix = 'shop/'}),
	qr/would not confine.*pg_quorum role web --prefix/s,
	"a prefix that would not hold in etcd's API is refused");
is(sql_as('web', q{SELECT quorum.get('billing/a')}), 'of-billing', 'and changes nothing');
is(root_sql(q{ALTER ROLE early SET quorum.prefix = 'billing/'}), '', 'one that holds passes');
root_sql(<<'SQL');
SELECT quorum.role_add('shared'), quorum.role_grant_permission('shared', 'read', 'shared/', prefix => true);
SELECT quorum.user_grant_role('early', 'shared');
SQL
is(root_sql(q{ALTER ROLE early SET quorum.prefix = 'billing/'}),
	'', 'so does its repetition after a further grant');
is(root_sql(q{ALTER ROLE early RESET quorum.prefix}), '', 'and its removal');
like(root_sql("SELECT quorum.$_"), qr/pg_quorum role/, "$_ names the command")
  for "user_delete('shop')", "user_change_password('shop', 'x')", "role_delete('login:shop')",
  "role_grant_permission('login:shop', 'read', 'x')", "user_grant_role('web', 'login:shop')";

# ---- Other applications' changes do not fail a transaction

sub in_transaction
{
	my ($change) = @_;
	my ($input, $output) =
	  ("BEGIN; SELECT quorum.put('t', 'x') IS NOT NULL;\n\\echo written\n", '');
	my $session =
	  IPC::Run::start(psql_for('shop'), '<', \$input, '>&', \$output, IPC::Run::timeout(120));
	$session->pump until $output =~ /written/;
	root_sql($change);
	$input = "COMMIT;\n";
	$session->finish;
	return $output;
}
unlike(in_transaction(q{SELECT quorum.role_add('another')}),
	qr/ERROR/, 'a new role fails no commit');
like(
	in_transaction(q{SELECT quorum.user_revoke_role('shop', 'login:shop')}),
	qr/could not commit/,
	'the loss of its own permission does');
must(qw(role shop --prefix shop/ --yes));

# ---- Credentials end together

my $token = decode_json(
	output_of(
		[
			qw(curl -sS --data),
			'{"name": "shop", "password": "password-of-shop"}',
			"$plain/v3/auth/authenticate"
		]))->{token};
my @with_token = (
	qw(curl -sS --header),
	"Authorization: $token",
	'--data',
	'{"key": "c2hvcC9h"}',
	"$plain/v3/kv/range");
like(output_of(\@with_token), qr/"value"/, 'a token works');
like(command(qw(revoke shpo --yes)), qr/\A1: .*spelling/s, 'a misspelt name is an error');
my $events = '';
my $watch = IPC::Run::start(
	[
		'etcdctl', "--endpoints=$plain",
		'--user=shop:password-of-shop', qw(watch --rev 1 --prefix shop/)
	],
	'<',
	\undef,
	'>&',
	\$events,
	IPC::Run::timeout(120));
$watch->pump until $events =~ /of-shop/;
must(qw(revoke shop --yes));
root_sql(q{SELECT quorum.put('shop/later', 'after-the-leak')});
$watch->pump while $watch->pumpable && $events !~ /after-the-leak|cancel/;
$watch->kill_kill;
unlike($events, qr/after-the-leak/, 'a watch ends with its credentials');
like(sql_as('shop', 'SELECT 1'), qr/authentication failed/, '"revoke" ends the password in SQL');
like(etcdctl_as(qw(shop get shop/a)), qr/authentication failed/, "and in etcd's API");
like(output_of(\@with_token), qr/invalid auth token/, 'and the token');
isnt(get_with_certificate('shop', 'shop/a'), 'of-shop', 'and the certificate');

must('client', 'patroni', '--prefix', 'billing/', '--out', "$folder/patroni");
my $leaked = slurp_file("$folder/patroni/patroni.password") =~ s/\n//r;
is(sql_as('patroni', q{SELECT quorum.get('billing/a')}, $leaked),
	'of-billing', 'a client has SQL too');
like(sql_as('patroni', q{SELECT quorum.get('shop/a')}, $leaked), $DENIED, 'within its permissions');
for my $end ([qw(revoke patroni --yes)], [qw(role patroni --drop --yes)])
{
	PostgreSQL::Test::Utils::append_to_file("$folder/patroni/patroni.password", "$leaked\n")
	  if !-e "$folder/patroni/patroni.password";
	must(@$end);
	must('client', 'patroni', '--prefix', 'billing/', '--out', "$folder/patroni");
	like(
		etcdctl("--user=patroni:$leaked", qw(get billing/a)),
		qr/authentication failed/,
		"after $end->[0], the old folder does not bring its password back");
	is(get_with_certificate('patroni', 'billing/a'), 'of-billing', 'but works again');
}

system_or_bail('cp', '-r', "$folder/patroni", "$folder/copy");
must(qw(client patroni --new-password --yes --out), "$folder/patroni");
isnt(get_with_certificate('patroni', 'billing/a', 'copy'),
	'of-billing', '--new-password ends a copy of the folder');

must('client-certificate', 'tool', '--out', "$folder/tool");
is(get_with_certificate('tool', 'shop/a'), 'of-shop', 'a certificate for a new name gets a role');

# ---- A restore of everything brings no credential back

must('backup', "$folder/backup");
must('role', $_, qw(--drop --yes)) for qw(web patroni);
must(qw(role patroni --password));
must(qw(role early --new-password));
must(qw(role late --prefix shop/ --password));
must('restore', "$folder/backup", qw(--replace --everything --yes));
unlike(etcdctl_as($_, qw(get billing/a)), qr/of-billing/, "the old password of $_ stays useless")
  for qw(web early);
is(root_sql(q{SELECT count(*) FROM quorum.users WHERE name = 'web'}),
	0, 'a dropped role has no user');
like(etcdctl_as(qw(late get shop/a)), qr/of-shop/, 'a later role stays');
like(etcdctl_as(qw(late get billing/a)), $DENIED, 'with its prefix');
like(etcdctl(qw(get shop/a)), qr/user name is empty/, 'and the cluster is closed');
must(qw(role patroni --drop --yes));
must('client', 'patroni', '--prefix', 'shop/', '--out', "$folder/later");
is(get_with_certificate('patroni', 'shop/a', 'later'), 'of-shop', 'a name is made again');
like(get_with_certificate('patroni', 'billing/a', 'later'),
	$DENIED, 'without the permissions that it has in the backup');

# ---- Opening and closing

root_sql(<<'SQL');
CREATE ROLE by_hand LOGIN PASSWORD 'password-of-by_hand' IN ROLE quorum_reader;
ALTER ROLE by_hand SET quorum.prefix = 'shop/';
SQL
is(sql_as('by_hand', q{SELECT quorum.get('a')}),
	'of-shop', 'a role that is made by hand needs no user');
is( sql_as(
		'by_hand',
		q{SELECT count(*) FROM quorum.mvcc WHERE key IS NULL OR position('shop/' IN key) <> 1}),
	0,
	'and has only its prefix in quorum.mvcc');

like(must('serve', $plain, qw(--anonymous --yes)), qr/all programs on this machine/, '--anonymous');
is(etcdctl(qw(put shop/open yes)), 'OK', 'opens the port');
must('backup', "$folder/open-port");
must(qw(auth on --yes));
like(etcdctl(qw(get shop/a)), qr/user name is empty/, '"auth on" closes it');
is(sql_as('by_hand', q{SELECT quorum.get('a')}), 'of-shop', 'and shuts no role out');
must('restore', "$folder/open-port", qw(--replace --everything --yes));
like(etcdctl(qw(get shop/a)), qr/user name is empty/, 'an earlier backup does not open it again');
is(sql_as('by_hand', q{SELECT quorum.get('open')}), 'yes', 'nor does it shut a role out');

must(qw(auth off));
like(
	command(qw(doctor)),
	qr/\A[1-9]: .*is open.*pg_quorum auth on/s,
	'doctor reports an open cluster');

done_testing();

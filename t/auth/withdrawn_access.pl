# Drops and revocations in SQL, with an authority that is not the command's, and when things go wrong.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/withdrawn_access.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'issue_certificate';
use Input 'input';
use IPC::Run;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

local $ENV{PGQ_FAULTS} = 1;
my $folder = PostgreSQL::Test::Utils::tempdir();

sub certificate
{
	my ($file, $name) = @_;
	issue_certificate("$folder/$file", subject => "/CN=$name", issuer => "$folder/ca");
	return "user=$name sslcert=$folder/$file.crt sslkey=$folder/$file.key";
}

issue_certificate("$folder/ca", subject => '/CN=authority');

my $cluster = QuorumCluster->new(
	'withdrawn',
	members => 1,
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate',
	conf => <<"CONF")->start;
listen_addresses = '127.0.0.1'
ssl = on
ssl_ca_file = '$folder/ca.crt'
ssl_cert_file = '$folder/ca.crt'
ssl_key_file = '$folder/ca.key'
pg_quorum.request_timeout = '60s'
CONF
my $data = $cluster->node(1)->data_dir;

sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }
sub problems { return sql('SELECT * FROM quorum.login_problems()') }

sub psql_as
{
	my ($login) = @_;
	return [
		'psql', '-XAtq', '-d',
		'host=127.0.0.1 sslmode=require dbname=postgres port=' . $cluster->port(1) . " $login"
	];
}

sub writes
{
	my ($login) = @_;
	IPC::Run::run(psql_as($login), '<', input(q{SELECT quorum.put('a', 'b') > 0}),
		'>&', \my $output, IPC::Run::timeout(300));
	return $output;
}

like(
	$cluster->sql_error(1, q{SELECT quorum.login_revoke('quorum_peer')}),
	qr/not the name of a client/,
	'the members are no client');
sql(q{SELECT quorum.login_set(name, certificate => true) FROM unnest('{app,locker}'::name[]) name});
is(problems(), '', 'the member follows');
my $first = certificate('first', 'app');
is(writes($first), "t\n", 'a client writes');

sql(<<'SQL');
CREATE ROLE shop;
CREATE ROLE lead;
CREATE ROLE guest;
GRANT quorum_writer TO lead WITH ADMIN OPTION;
GRANT quorum_writer TO shop WITH ADMIN OPTION GRANTED BY lead;
GRANT quorum_writer TO guest GRANTED BY shop;
GRANT quorum_managed TO shop;
SQL
sql(q{SELECT quorum.login_set('shop', 'reader', certificate => true)});
is(problems() . sql(q{SELECT pg_has_role('shop', 'quorum_writer', 'MEMBER')}),
	'f', 'a reader is no writer, whoever has granted that');

append_to_file("$data/fault.logins", 'error always');
sql(q{SELECT quorum.login_set('shop', NULL, NULL, NULL, 'shop/')});
my $soon =
  q{SET pg_quorum.request_timeout = '3s'; SELECT DISTINCT problem FROM quorum.login_problems()};
is(sql("$soon WHERE name = 'shop'"), 'pending', 'a prefix is not confirmed before the role has it');
sql(q{SELECT quorum.login_revoke('app')});
my $revoked_at = time();
like(writes($first), qr/FATAL: .*is revoked/, 'a revocation holds before the worker has run');
is(sql("$soon WHERE name IS NULL"), 'pending', 'but it is not confirmed');
unlink("$data/fault.logins") or die "could not end the fault: $!\n";
sql('SELECT quorum.apply_logins()');
like(writes($first), qr/connection to server .* is revoked/, 'then the login fails');
$cluster->wait_until('the next second', sub { time() > $revoked_at });
my $later = certificate('later', 'app');
is(writes($later), "t\n", 'a later certificate works');

my ($input, $output) =
  ("BEGIN; ALTER ROLE locker PASSWORD NULL;\n\\warn locked\nSELECT pg_sleep(3600);\n", '');
my $locker =
  IPC::Run::start(psql_as('user=locker'), '<', \$input, '>&', \$output, IPC::Run::timeout(300));
$locker->pump until $output =~ /locked/;
sql(q{SELECT quorum.login_set('new', certificate => true)});
is(problems(), '', 'a role that has locked its row holds up no other');
sql(q{SELECT quorum.login_drop('locker')});
$locker->finish;
is(problems() . sql(q{SELECT to_regrole('locker')}), '', 'nor its own drop');

append_to_file("$data/fault.logins", 'error always');
$cluster->wait_until('the end of the worker',
	sub { !sql(q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum logins'}) });
truncate("$data/pg_quorum.logins", 0) or die "could not empty the file: $!\n";
like(
	writes($first),
	qr/could not read which certificates are revoked/,
	'a damaged file lets nobody back in');
unlink("$data/fault.logins") or die "could not end the fault: $!\n";
sql('SELECT quorum.apply_logins()');
is(writes($later), "t\n", 'and is written again');

sql(q{SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root'), quorum.user_add('eve'), quorum.auth_enable();
	CREATE TABLE backup AS SELECT * FROM quorum.export(format => 'etcd') WITH ORDINALITY e (chunk, n);
	SELECT quorum.user_delete('eve'), quorum.login_drop('new')});
like(
	(   $cluster->node(1)->psql(
			'postgres',
			q{SELECT quorum.import('SELECT chunk FROM backup ORDER BY n', 'bump', true, everything => true)}
		))[2],
	qr/user "eve" of the backup can now log in.*role "new" is in the backup, but stays dropped/s,
	'an import says who is back, and who is not');
is(problems(), '', 'the member follows again');

sql('CREATE ROLE handed_over IN ROLE quorum_managed; SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum'
);
ok($cluster->wait_until('the drop', sub { sql(q{SELECT to_regrole('app') IS NULL}) eq 't' }),
	'a role goes when the member gets a store that never had it');
is(sql(q{SELECT to_regrole('handed_over')}), 'handed_over', 'one that awaits its login stays');

$cluster->stop;
done_testing();

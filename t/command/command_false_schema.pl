# The command pg_quorum logs in as a superuser.  While the extension does not
# exist, it does not use objects that another role has given the same names.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_false_schema.pl

use strict;
use warnings;
use FindBin;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $folder = PostgreSQL::Test::Utils::tempdir_short();
IPC::Run::run([ 'pg_config', '--bindir' ], '>', \my $bin);
chomp $bin;
$ENV{PG_QUORUM_HOME} = "$folder/home";

sub command
{
	IPC::Run::run([ "$FindBin::RealBin/../../cli/pg_quorum", @_ ], '<', \'', '>', \my $output, '2>&1', IPC::Run::timeout(180));
	return $output;
}

END { local $?; command('destroy', '--yes') }

like(command('create', '--name', 'n1', '--address', '127.0.0.1', '--bin', $bin, '--port', PostgreSQL::Test::Cluster::get_free_port()),
	qr/asks for this token/, 'a member');
is(command('backup', "$folder/good"), '', 'a backup');
is(command('psql', '-X', '-q', '-c', q{
	SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum;
	CREATE ROLE app;
	GRANT CREATE ON DATABASE postgres TO app;
	SET ROLE app;
	CREATE SCHEMA quorum;
	CREATE FUNCTION quorum.leave() RETURNS text LANGUAGE plpgsql AS $$BEGIN RAISE 'trapped as %', current_user; END$$;
	CREATE VIEW quorum.status AS SELECT quorum.leave() AS reason;
	CREATE FUNCTION quorum.export(format text) RETURNS bytea RETURN quorum.leave()::bytea}), '', 'a false schema');
like(command(@$_), qr/extension "pg_quorum" does not exist/, "$_->[0] does not use it")
  for ['status'], ['doctor'], ['leave'], [ 'backup', "$folder/bad" ], [ 'restore', "$folder/good" ];

sub sql { my ($sql) = @_; return command('psql', '-XqAt', '-c', "SET client_min_messages = warning; $sql") }

my @calls = split(/\n/, sql(<<'SQL'));
SELECT format('%s.%s(%s)', pronamespace::regnamespace, proname,
	(SELECT string_agg('NULL::' || type::regtype, ', ') FROM unnest(proargtypes) type))
FROM pg_proc WHERE prosecdef
SQL
cmp_ok(scalar @calls, '>=', 7, 'the command has installed functions that run as a superuser');
like(sql("SELECT $_"), qr/extension "pg_quorum" does not exist/, "nor does $_") for @calls;

is(sql(<<'SQL'), "pg_quorum|0\n", 'the command of a release drops them, and nothing else; pg_quorum itself has none');
DROP SCHEMA quorum CASCADE; CREATE EXTENSION pg_quorum; DROP SCHEMA quorum_move, quorum_join CASCADE;
SELECT extname, (SELECT count(*) FROM pg_proc WHERE prosecdef) FROM pg_extension WHERE extname ~ 'quorum'
SQL

done_testing();

# A proxy that is set up by docs/use/proxy.md, with members of the command, survives routine work:
# copies of its database, a failover, a restore, new settings, and the replacement of all members.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_routine.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use LocalMembers;
use Manual 'text_of';
use PostgreSQL::Test::Utils;
use QuorumNode;
use Test::More;
use Timeout 'happens_within';
use Watchers;

my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($print, $run, $first_put, $test_prefix) =
  map { s/^ +//mgr } text_of('docs/use/proxy.md') =~ /(?<=\n\n)((?: {4}.*\n)+)/g;
my $members = LocalMembers->new;
like($members->create('n1'), qr/\A0: /, 'a cluster');

# Results and errors of statements
sub on
{
	my ($node, $database, $sql) = @_;
	my ($out, $err) = ('', '');
	$node->psql(
		$database, $sql,
		stdout => \$out,
		stderr => \$err,
		on_error_stop => 0,
		timeout => 300);
	return join("\n", grep { $_ ne '' } $out, $err =~ /(?:ERROR|FATAL):  (.*)/g);
}

# A line of the shell, which must succeed; returns its output.
sub shell
{
	my ($line, $node) = @_;
	local $ENV{HOME} = $folder;
	local $ENV{PG_QUORUM_HOME} = $members->home('n1');
	local $ENV{PATH} = "$FindBin::RealBin/../../cli:$ENV{PATH}";
	local @ENV{qw(PGHOST PGPORT)} = ($node->host, $node->port) if $node;
	my $output;
	IPC::Run::run([ 'sh', '-c', "cd $folder && $line" ], '<', \undef, '>&', \$output)
	  or BAIL_OUT("$line: $output");
	return $output;
}

sub reads
{
	my ($node, $name) = @_;
	return is(on($node, 'app', "SET ROLE web; SELECT quorum.get('color')"), 'green', $name);
}

sub refuses
{
	my ($node, $name) = @_;
	return like(on($node, 'app', "SELECT quorum.acquire('payroll', 'second')"),
		qr/\Athis database is a proxy, .*"pg_quorum.proxy_for"\z/, $name);
}

sub standby_of
{
	my ($node, $name) = @_;
	my $standby = QuorumNode->new($name);
	$standby->init_from_backup($node, 'plain', has_streaming => 1);
	$standby->start;
	return $standby;
}

my $primary = QuorumNode->new('primary');
$primary->init(allows_streaming => 1);
$primary->append_conf('postgresql.conf',
	"shared_preload_libraries = 'plpgsql'\npg_quorum.request_timeout = '60s'\nlog_statement = all");
$primary->start;
$primary->safe_psql('postgres', 'CREATE DATABASE app; CREATE ROLE web LOGIN CREATEDB');
$primary->backup('plain');
my ($standby, $forgotten) = map { standby_of($primary, $_) } qw(standby forgotten);

subtest 'the steps of the page' => sub {
	my ($password) = shell($print) =~ /shown only now:\n  (\S+)/;
	is((stat("$folder/proxy.sh"))[2] & oct(77), 0, 'the script is private');
	for my $node ($primary, $standby)
	{
		is(shell($run, $node), "Restart the server.\n", $node->name . ' is set up');
		$node->restart;
	}
	$primary->safe_psql('app', $first_put);
	is($members->sql(n1 => "SELECT quorum.get('shop/color')"), 'green', 'the first put');
	is(shell($run, $primary), "The proxy has the new settings.\n", 'the script can be run again');
	is( $primary->safe_psql('app', 'SHOW shared_preload_libraries'),
		'plpgsql, pg_quorum',
		'other libraries stay');
	like($primary->safe_psql('app', 'SHOW pg_quorum.proxy_for'),
		qr/sslmode=verify-full/, 'TLS is verified');
	shell('pg_dump -Fp app > app.sql', $primary);
	is( index(
			join('',
				map { slurp_file($_) } $primary->logfile,
				"$folder/app.sql",
				$primary->data_dir . '/postgresql.auto.conf'),
			$password),
		-1,
		'the password is in no log, dump or setting');
	$primary->safe_psql('app', "SELECT quorum.acquire('payroll', 'first', '1h')");

	my $watcher = Watchers->new($primary->connstr('app'),
		1, "SELECT quorum.lock('l'), quorum.watch('', prefix => true)");
	is( on( $primary,
			'app',
			"BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO quorum.keys (key, value) SELECT 'n', count(*) FROM quorum.keys; COMMIT; "
			  . 'SELECT name FROM quorum.locks ORDER BY 1'),
		"l\npayroll",
		'the permissions of the role suffice for transactions and locks');
	$watcher->heard_until(sub { $watcher->payloads >= 1 });
	is(join(' ', map { $_->{key} } $watcher->events), 'n', 'and for watches');
	$watcher->finish;
};

subtest 'a password in the environment of the server' => sub {
	{
		local $ENV{PGPASSWORD} = 'meant for psql';
		$primary->restart;
	}
	reads($primary, 'does not replace the passfile');
	like(
		$primary->safe_psql(
			'app',
			"CREATE TEMP TABLE seen (line text); COPY seen FROM PROGRAM 'printenv PGPASSWORD'; TABLE seen"
		),
		qr/meant for psql/,
		'although the server has it');
};

subtest "libpq's other variables in the environment of the server" => sub {
	my %variables = (
		PGOPTIONS => '-c role=nobody',
		PGSERVICE => 'of psql',
		PGTARGETSESSIONATTRS => 'standby');

	# The node's own methods would remove them.
	$primary->stop;
	{
		local @ENV{ keys %variables } = values %variables;
		system_or_bail(qw(pg_ctl -w -D), $primary->data_dir, '-l', $primary->logfile, 'start');
	}
	$primary->_update_pid(1);
	reads($primary, 'do not count');
	like(
		$primary->safe_psql(
			'app',
			"CREATE TEMP TABLE seen (line text); SELECT quorum.revision(); COPY seen FROM PROGRAM 'printenv PGOPTIONS'; TABLE seen"
		),
		qr/role=nobody/,
		'and stay for others');
	$primary->restart;
};

subtest 'a planned change of the password' => sub {
	shell('pg_quorum role shop --rotate start --driver proxy > proxy.sh');
	reads($primary, 'the old script works meanwhile');
	is(shell($run, $_), "The proxy has the new settings.\n", $_->name . ' needs no restart')
	  for $primary, $standby;
	shell('pg_quorum role shop --rotate finish');
	reads($primary, 'the new one works afterwards');
};

subtest 'a second database' => sub {
	$primary->safe_psql('postgres', 'CREATE DATABASE copy TEMPLATE app; CREATE DATABASE staging');
	shell('psql -Xq -v ON_ERROR_STOP=1 -f app.sql staging', $primary);
	my $as_web = sub {
		my ($database, $sql) = @_;
		my ($out, $err) =
		  run_command([ qw(psql -XAtq -U web -d), $primary->connstr($database), -c => $sql ]);
		return $out . $err;
	};
	for my $prefix ('', 'web/')
	{
		$primary->safe_psql('app', "ALTER ROLE web SET quorum.prefix = '$prefix'");
		like(
			$as_web->(@$_),
			qr/has no keys of its own/,
			"with the role's prefix '$prefix', $_->[0] cannot $_->[1]")
		  for [ copy => 'DELETE FROM quorum.keys' ], [ copy => "SELECT quorum.watch('color')" ],
		  [ staging => "SELECT quorum.get('color')" ];
	}
	$primary->safe_psql('app', "ALTER DATABASE copy SET quorum.prefix = 'copy/'");
	like(
		$as_web->(copy => 'TABLE quorum.keys'),
		qr/no keys of its own/,
		"nor with one that the role's hides");
	$primary->safe_psql('app', $test_prefix);
	$as_web->($_ => "DELETE FROM quorum.keys; SELECT quorum.put('color', '$_')")
	  for qw(copy staging);
	is( $members->sql(
			n1 =>
			  "SELECT string_agg(key || '=' || value, ' ' ORDER BY key) FROM quorum.keys WHERE key ~ 'color'"
		),
		'shop/color=green shop/test/copy/color=copy shop/test/staging/color=staging',
		'with the prefixes of the page, each has its own keys');
	is($as_web->(app => "SELECT quorum.get('color')"), 'green', 'and the live one keeps them');
	$primary->safe_psql('app', "ALTER DATABASE staging SET quorum.prefix = ''");
	is(on($primary, 'staging', "SELECT quorum.get('color')"),
		'green', 'a database can be told to share them');
};

subtest 'a database that has lost its mark' => sub {
	$primary->safe_psql('app', 'DELETE FROM quorum.proxy');
	on($primary, 'app', "BEGIN READ ONLY; SELECT quorum.get('color'); ROLLBACK");
	ok($primary->poll_query_until('app', 'SELECT count(*) = 1 FROM quorum.proxy'), 'gets it again');
};

subtest 'a standby without the settings is promoted' => sub {
	$primary->wait_for_catchup($_) for $standby, $forgotten;
	$primary->stop;
	$forgotten->promote;
	refuses($forgotten, 'without the library');
	$forgotten->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'");
	$forgotten->restart;
	refuses($forgotten, 'with the library');
	like(on($forgotten, 'app', "SET quorum.prefix = 'a/'; SELECT quorum.get('k')"),
		qr/is a proxy/, 'with a prefix');
	$forgotten->append_conf('postgresql.conf', 'pg_quorum.database = app');
	$forgotten->restart;
	ok( $forgotten->poll_query_until(
			'app',
			"SELECT count(*) = 1 FROM pg_stat_activity WHERE application_name = 'pg_quorum raft' AND wait_event IS NOT NULL"
		),
		'the raft worker has had a turn');
	refuses($forgotten, 'as the database of a store');
	unlike(slurp_file($forgotten->logfile), qr/found a cluster/, 'it founds no cluster');
	shell($run, $forgotten);
	$forgotten->restart;
	reads($forgotten, 'the script cures it');
	$forgotten->stop;
};

subtest 'a dump is restored on a server without the settings' => sub {
	my $restored = QuorumNode->new('restored');
	$restored->init;
	$restored->append_conf('postgresql.conf',
		"shared_preload_libraries = 'pg_quorum'\npg_quorum.database = app\nfsync = on");
	$restored->start;
	$restored->safe_psql('postgres', 'CREATE DATABASE app; CREATE ROLE web');
	shell('psql -Xq -v ON_ERROR_STOP=1 -f app.sql app', $restored);
	refuses($restored, 'the database knows');
	$restored->safe_psql('app', 'DELETE FROM quorum.proxy');
	ok($restored->poll_query_until('app', "SELECT quorum.put('color', 'own') > 0"),
		'until it is cut loose');
	my $row = "INSERT INTO information_schema.pg_quorum_store VALUES ('proxy')";
	like(
		on($restored, 'app', "SET ROLE web; $row"),
		qr/permission denied/,
		'not any role can mark it');
	on($restored, 'app', $row);
	is(on($restored, 'app', "SELECT quorum.get('color')"),
		'own', 'and a store in use stays in service');
	$restored->stop;
};

subtest 'all members are replaced' => sub {
	like($members->join_to(qw(n2 n1)), qr/\A0: /, 'another joins');
	my ($port, $file) = ($members->port('n2'), $standby->data_dir . '/pg_quorum.members');
	ok(happens_within(120, sub { -e $file && slurp_file($file) =~ /^\+.*$port$/m }),
		'a standby learns of it, without any call');
	like($members->command(qw(n1 leave)), qr/\A0: /, 'the first leaves');
	$standby->promote;
	reads($standby, 'the promoted standby works');
	is(on($standby, 'app', "SELECT quorum.acquire('payroll', 'second') IS NULL"),
		't', 'and the lock is held');
	$standby->restart;
	reads($standby, 'also after a restart');
};

subtest 'a reload' => sub {
	my $old = $standby->safe_psql('app', 'SHOW pg_quorum.proxy_for');
	my $session = sub {
		my ($setting) = @_;
		return on($standby, 'app', <<"SQL");
SELECT quorum.get('color');
ALTER SYSTEM SET pg_quorum.proxy_for = '$setting';
SELECT FROM pg_reload_conf();
SELECT 'SELECT FROM pg_sleep(CASE current_setting(''pg_quorum.proxy_for'') WHEN ''$setting'' THEN 0 ELSE 0.1 END)'
FROM generate_series(1, 300) \\gexec
SELECT quorum.get('color');
SQL
	};
	my $direct = $old =~ s/port=\K\d+/$members->port('n2')/er;
	like($session->($direct), qr/\Agreen\s+green\z/, 'gives an open session other members');
	like(
		$session->(''),
		qr/\Agreen\s+"pg_quorum.proxy_for" names no member\z/,
		'but makes no member of a proxy');
};

$standby->stop;
done_testing();

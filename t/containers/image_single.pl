# The single member of "docker run", used from the host as the tests of an application use it.
# The names and passwords are drawn; PGQ_FAULT_SEED chooses others.
#
# Tier: all
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_single.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Container;
use Containers::Engine qw(docker image on_host try_docker);
use Dice;
use FaultSeed 'fault_seed';
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout qw(eventually wait_until);

Containers::Engine::start('present');
my $image = image('present');
my $work = Containers::Engine::work_folder();
my @password = qw(--env POSTGRES_PASSWORD=secret);

sub start
{
	my (@words) = @_;
	return Containers::Container->start('one', qw(--publish 127.0.0.1:5432:5432), @words);
}

# The status, output and errors of psql on the host, with these variables of libpq
sub psql
{
	my ($sql, %variables) = @_;
	my %all = (PGUSER => 'postgres', PGPASSWORD => 'secret', PGSSLMODE => 'disable', %variables);
	my @psql = (qw(psql -h 127.0.0.1 -XwAt -c), $sql);
	return join(' ', on_host('env', (map { "$_=$all{$_}" } keys %all), @psql));
}

# As the usual health check does, and without a pause after it
sub await_ready
{
	my ($container) = @_;
	$container->run('until pg_isready -q -U nobody; do :; done');
	return;
}

sub ending { my (@words) = @_; return join(' ', try_docker(qw(run --rm), @words)) }

# ---- Drawn names and passwords

sub draw_text
{
	my ($dice) = @_;
	my @pieces = ('a', 'Z', '7', ' ', qw(' " \\ $HOME `id` %s = ; * - é / : @ &), '#');
	return join('', 'x', map { $dice->one_of(@pieces) } 1 .. 6);
}

for my $round (1 .. 4)
{
	my $dice = Dice->new(fault_seed(), $round);
	my ($user, $database, $password) = map { draw_text($dice) } 1 .. 3;

	# PostgreSQL takes no superuser with these.
	$user =~ tr/'"$\\//d;
	my @variables = ("POSTGRES_USER=$user", "POSTGRES_DB=$database", "POSTGRES_PASSWORD=$password");
	if ($round % 2 == 0)
	{
		append_to_file("$work/secret$round", $password . $dice->one_of('', "\n", "\r\n"));
		chmod(0600, "$work/secret$round");
		$variables[2] = "POSTGRES_PASSWORD_FILE=/srv/test/secret$round";
	}
	note("@variables");
	my $one =
	  start((map { ('--env', $_) } @variables), qw(--volume /srv/test:/srv/test:ro), $image);
	await_ready($one);
	my %login = (PGUSER => $user, PGDATABASE => $database, PGPASSWORD => $password);
	like(psql("SELECT quorum.put('a', 'b')", %login), qr/^0 2$/m, 'the first call succeeds')
	  or diag($one->output);
	like(
		psql('SELECT 1', %login, PGPASSWORD => "${password}x"),
		qr/^2 .*password authentication failed/s,
		'another password is refused');
	unlike($one->output, qr/\Q$password\E/, 'the log has no password');
	$one->remove;
}

# ---- Scripts and options

mkdir("$work/scripts");
chmod(0755, "$work/scripts");
append_to_file("$work/scripts/1.sql", "CREATE TABLE t AS SELECT quorum.put('from', 'sql');\n");
append_to_file("$work/scripts/2.sh", qq{docker_process_sql -c "INSERT INTO t VALUES (0)"\n});
append_to_file("$work/scripts/3.sql", "SELECT mistake;\n");
chmod(0644, glob("$work/scripts/*"));
my @volumes =
  qw(--volume /srv/test/scripts:/docker-entrypoint-initdb.d --volume own:/var/lib/postgresql/data);
like(ending(@password, @volumes, $image), qr/^3 .*3\.sql.*mistake/s, 'a wrong script ends it');
unlink("$work/scripts/3.sql");

my $one = start(@password, @volumes, $image, qw(postgres -c), 'cluster_name=a b');
await_ready($one);
like(
	psql("SELECT count(*), quorum.get('from'), current_setting('cluster_name') FROM t"),
	qr/^0 2\|sql\|a b$/m,
	'the next start begins again, with the scripts and the options');
is(scalar(my @lines = $one->output =~ /database system is ready to accept/g),
	2, "it is ready twice, as libraries for tests expect of PostgreSQL's image");
like(ending(@volumes, $image), qr/^1 .*another container uses/s, 'the volume has one server');
like(($one->run('pg_quorum doctor'))[2], qr/quorum\.diagnose/, 'the command names the way in SQL');

docker(qw(exec --detach one psql -U postgres -c), 'SELECT pg_sleep(1000)');
wait_until('a client', sub { psql('TABLE pg_stat_activity') =~ /PgSleep/ });
docker(qw(stop --time 120 one));
is($one->fact('State.ExitCode'), 0, 'it stops while a client is connected');
docker(qw(start one));
await_ready($one);
like(psql("SELECT quorum.put('last', 'write')"), qr/^0 /, 'it starts again');
$one->remove;

$one = start(@volumes, $image);
await_ready($one);
like(
	psql("SELECT quorum.get('last'), count(*) FROM t"),
	qr/^0 write\|2$/m,
	'after a kill, a new container continues without variables');
$one->remove;

# ---- The usual options of tests

append_to_file("$work/own.conf", "listen_addresses = '*'\nfull_page_writes = off\n");
chmod(0644, "$work/own.conf");
$one = start(
	@password, qw(--env POSTGRES_DB=app --volume /srv/test/own.conf:/etc/own.conf),
	$image,
	qw(-c fsync=off -c config_file=/etc/own.conf),
	qw(-c shared_preload_libraries=pg_stat_statements));
await_ready($one);
like(psql("SELECT quorum.put('a', 'b')", PGDATABASE => 'app'),
	qr/^0 2$/m, 'it serves without fsync');
like(
	psql('SHOW shared_preload_libraries', PGDATABASE => 'app'),
	qr/^0 pg_stat_statements,pg_quorum$/m,
	'and with other libraries and settings');
docker(qw(kill one));
docker(qw(start one));
await_ready($one);
like(psql("SELECT quorum.get('a')", PGDATABASE => 'app'), qr/^0 b$/m, 'also after a kill');
$one->remove;

# ---- Without a password

$one = start(qw(--env POSTGRES_HOST_AUTH_METHOD=trust --tmpfs /var/lib/postgresql/data), $image);
await_ready($one);
like(psql("SELECT quorum.put('a', 'b')", PGPASSWORD => ''), qr/^0 /, '"trust" needs none');
$one->remove;

append_to_file("$work/scripts/PG_VERSION", "17\n");
append_to_file("$work/wide", "\xFF\xFEa\0");
my %refusal = (
	'not as UTF-16' => [ qw(--env POSTGRES_PASSWORD_FILE=/a --volume /srv/test/wide:/a), $image ],
	'needs a password' => [ $image, 'postgres' ],
	'both POSTGRES_PASSWORD and' => [ @password, qw(--env POSTGRES_PASSWORD_FILE=/a), $image ],
	'could not read the file "/a"' => [ qw(--env POSTGRES_PASSWORD_FILE=/a), $image ],
	'cannot have a quote' => [ @password, '--env', "POSTGRES_USER=o'hara", $image ],
	'more than one line' => [ '--env', "POSTGRES_PASSWORD=a\nb", $image ],
	'belongs to another user' =>
	  [ @password, qw(--user 12345 --volume roots:/var/lib/postgresql/data), $image ],
	'no instance that this image has made' =>
	  [ @password, qw(--volume /srv/test/scripts:/var/lib/postgresql/data), $image ]);
like(ending(@{ $refusal{$_} }), qr/^1 .*\Q$_\E/s, "it refuses: $_") for sort keys %refusal;
ok(-O "$work/scripts/1.sql", 'and has left those files alone');

done_testing();

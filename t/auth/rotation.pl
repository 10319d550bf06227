# Planned changes of a password, while clients log in all the time: in SQL, through a proxy, and in
# etcd's API.  No login may fail, and whatever ends the role's access must end both passwords.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/rotation.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp 'croak';
use HTTP::Tiny;
use JSON::PP;
use LocalMembers;
use MIME::Base64 'encode_base64';
use POSIX '_exit';
use PostgreSQL::Test::Utils;
use QuorumNode;
use Test::More;
use Time::HiRes 'sleep';
use Timeout 'wait_until';

use constant CLIENT_SECONDS => 900;

my ($bin) = run_command([qw(pg_config --bindir)]);
my $folder = PostgreSQL::Test::Utils::tempdir();
my $members = LocalMembers->new;
my ($plain, $secure) = map { PostgreSQL::Test::Cluster::get_free_port() } 1, 2;

sub command
{
	my ($member, @words) = @_;
	my $result = $members->command($member, @words);
	return $result =~ /\A0: / ? $result : croak("@words on $member: $result");
}

# The user and the password that the command has printed
sub login_in
{
	my ($output) = @_;
	return [ $output =~ / user=(\S+)/, $output =~ /only now:\n  (\S+)/ ];
}

sub psql
{
	my ($conninfo, $password, $sql) = @_;
	local $ENV{PGPASSWORD} = $password;
	return join('', run_command([ "$bin/psql", '-XAtwq', '-d', $conninfo, '-c', $sql ]));
}

sub conninfo
{
	my ($member, $user) = @_;
	my $port = $members->port($member);
	return "host=127.0.0.1 port=$port dbname=postgres user=$user sslmode=require";
}

sub in_sql
{
	my ($member, $login, $sql) = @_;
	return psql(conninfo($member, $login->[0]), $login->[1], $sql // "SELECT quorum.get('key')");
}

sub post
{
	my ($path, $body, %headers) = @_;
	return HTTP::Tiny->new(timeout => 120, proxy => undef, http_proxy => undef)
	  ->post("http://127.0.0.1:$plain/v3/$path",
		{ content => encode_json($body), headers => \%headers })->{content};
}

sub token_for
{
	my ($login) = @_;
	my $answer = post('auth/authenticate', { name => $login->[0], password => $login->[1] });
	return $answer =~ /"token":"(.*?)"/ ? $1 : undef;
}

sub with_token
{
	my ($token) = @_;
	return 'refused' if !defined $token;
	my $answer =
	  post('kv/range', { key => encode_base64('shop/key', '') }, Authorization => $token);
	return index($answer, encode_base64('value', '')) >= 0 ? 'value' : $answer;
}

# The doors that admit a login
sub doors_for
{
	my ($login) = @_;
	my @doors = grep { in_sql($_, $login) eq 'value' } qw(n1 n2);
	return join(' ', @doors, with_token(token_for($login)) eq 'value' ? 'etcd' : ());
}

like($members->create('n1', '--client-url', "http://127.0.0.1:$plain"), qr/\A0: /, 'a cluster');
like($members->join_to('n2', 'n1', '--client-url', "https://127.0.0.1:$secure"),
	qr/\A0: /, 'of two');
my $login = login_in(command(qw(n1 role shop --prefix shop/)));
$members->sql(
	n1 => q{SELECT quorum.put('shop/key', 'value'); ALTER ROLE shop SET work_mem = '7MB'});

# Start a proxy that has this login.
sub start_proxy
{
	my ($name, $user, $password) = @_;
	my $proxy = QuorumNode->new($name);
	my $all = join('; ', map { conninfo($_, $user) . " passfile=$folder/$name.pass" } qw(n1 n2));
	append_to_file("$folder/$name.pass", "*:*:postgres:$user:$password\n");
	chmod(oct(600), "$folder/$name.pass");
	$proxy->init;
	$proxy->append_conf('postgresql.conf',
		"shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '$all'");
	$proxy->start;
	$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
	return $proxy;
}
my $proxy = start_proxy('proxy0', @$login);

# Each client reads its login from a file before each attempt, and notes the outcome in another.
my %clients = (
	n1 => sub { in_sql('n1', $_[0]) },
	n2 => sub { in_sql('n2', $_[0]) },
	etcd => sub { with_token(token_for([ 'shop', $_[0][1] ])) },
	proxy => sub { psql("dbname=postgres port=$_[0][2]", '', "SELECT quorum.get('key')") });

sub tell_clients
{
	my ($user, $password) = @_;
	append_to_file("$folder/login.new", "$user $password " . $proxy->port);
	rename("$folder/login.new", "$folder/login") or croak("could not replace the login: $!");
	return;
}

sub start_client
{
	my ($door) = @_;
	my ($parent, $end) = ($$, time() + CLIENT_SECONDS);
	append_to_file("$folder/$door", '');
	my $pid = fork() // croak("could not fork: $!");
	return $pid if $pid;
	while (!-e "$folder/stop" && getppid() == $parent && time() < $end)
	{
		my $outcome = eval { $clients{$door}->([ split(/ /, slurp_file("$folder/login")) ]) } // $@;
		append_to_file("$folder/$door", ($outcome =~ tr/\n/ /r) . "\n");
		sleep(0.2);
	}
	return _exit(0);
}

sub outcomes { my ($door) = @_; return split(/\n/, slurp_file("$folder/$door")) }

# Wait until each client has begun and ended an attempt.
sub await_attempts
{
	for my $door (sort keys %clients)
	{
		my $before = () = outcomes($door);
		wait_until("attempts at $door", sub { (() = outcomes($door)) >= $before + 2 });
	}
	return;
}

tell_clients(@$login);
my @pids = map { start_client($_) } sort keys %clients;
for my $round (1 .. 3)
{
	my $user = $round == 2 ? 'shop' : 'shop~2';
	await_attempts();
	my $old = $login;
	$login = login_in(command(qw(n2 role shop --rotate start)));
	is($login->[0], $user, "the new password is for $user");
	is(doors_for($_), 'n1 n2 etcd', "$_->[0] logs in") for $old, $login;
	is( in_sql(
			'n1',
			$login,
			q{SELECT session_user, current_user, current_setting('work_mem'), current_setting('quorum.prefix')}
		),
		'shop|shop|7MB|shop/',
		'its session is the role itself');
	my ($old_token, $new_token) = map { token_for($_) } $old, $login;

	await_attempts();
	my $old_proxy = $proxy;
	$proxy = start_proxy("proxy$round", @$login);
	tell_clients(@$login);
	await_attempts();
	$old_proxy->stop;

	like(command(qw(n1 role shop --rotate finish)), qr/old password .* has ended/, 'the end');
	is(doors_for($old), '', 'the old password works nowhere');
	is(doors_for([ $user, $old->[1] ]), '', 'nor with the other name');
	like(with_token($old_token), qr/invalid auth token/, 'nor does its token');
	is(with_token($new_token), 'value', 'a token of the new one stays');
}
await_attempts();
append_to_file("$folder/stop", '');
waitpid($_, 0) for @pids;
for my $door (sort keys %clients)
{
	my @outcomes = outcomes($door);
	is_deeply([ grep { $_ ne 'value' } @outcomes ], [],
		@outcomes . " logins at $door, none failed");
}
$proxy->stop;

like(command(qw(n1 role)), qr/"shop" logs in to SQL as user "shop~2"/, 'the list has the name');
like(command(qw(n1 role shop --rotate finish)), qr/only one password/, 'the end can be repeated');
like(
	$members->command(qw(n1 psql -c), q{ALTER ROLE "shop~2" PASSWORD 'own'}),
	qr/on one member.*role shop --password/s,
	'the second role takes no statement');

my $hba = $members->sql(n2 => 'SHOW hba_file');
my $rules = slurp_file($hba);
for my $first_rule ("hostssl all shop all reject\n", '')
{
	unlink($hba);
	append_to_file($hba, $first_rule . $rules);
	$members->sql(n2 => 'SELECT pg_reload_conf()');
	my $expected = $first_rule ? qr/different rules/ : qr/\Avalue\z/;
	ok(wait_until('the rules', sub { in_sql('n2', $login) =~ $expected }),
		'a rule for the first name holds for the second');
}

# A change under way is in a backup.
my @given = qw(n1 role shop --rotate start --password);
like($members->command_with_input("chosen\n", @given), qr/\A0: /, 'a password of our choice');
like(
	$members->command_with_input("chosen\n", @given, '--if-needed'),
	qr/\A0: .*unchanged/s,
	'is not set twice');
like($members->command_with_input("other\n", @given), qr/\A1: .*--yes/s, 'nor replaced unasked');
command(qw(n1 backup), "$folder/backup");
like($members->create('copy', '--restore', "$folder/backup"), qr/\A0: /, 'a restored cluster');
is(in_sql('copy', $_), 'value', "admits $_->[0]") for $login, [ 'shop', 'chosen' ];
command(qw(copy stop --yes));

for
  my $words ([qw(role shop --new-password)], [qw(revoke shop --yes)], [qw(role shop --drop --yes)])
{
	my @logins = map { login_in(command(qw(n1 role shop), @$_)) } ['--new-password'],
	  [qw(--rotate start)];
	is(doors_for($_), 'n1 n2 etcd', "$_->[0] logs in") for @logins;
	my $token = token_for($logins[1]);
	command('n2', @$words);
	is(doors_for($_), '', "not after @$words") for @logins;
	like(with_token($token), qr/invalid auth token/, 'nor does its token work');
}
is( $members->sql(
		$_ =>
		  q{SELECT quorum.login_problems(); SELECT rolname FROM pg_roles WHERE rolname ^@ 'shop'}),
	'',
	"no role stays on $_") for qw(n1 n2);

# A client with a folder
my @client = (qw(n1 client web --prefix shop/ --out), "$folder/web");
my @passwords = map { command(@client, @$_) =~ /password: "(.*)"/ } [], [qw(--rotate start)];
is(slurp_file("$folder/web/web.password"), "$passwords[1]\n", 'the folder has the new password');
is(with_token(token_for([ 'web', $_ ])), 'value', 'both work') for @passwords;
like(command(@client, qw(--rotate finish)), qr/password: "\Q$passwords[1]"/, 'the new one stays');
is(token_for([ 'web', $passwords[0] ]), undef, 'and the old one has ended');

# A role that is handed over keeps its attributes on that member.
$members->sql(n1 => q{CREATE ROLE expired VALID UNTIL '2000-01-01' IN ROLE quorum_managed});
command(qw(n1 role expired));
like(
	in_sql('n1', login_in(command(qw(n1 role expired --rotate start)))),
	qr/has expired/,
	'the second name does not get around VALID UNTIL');

my $long = 'n' x 62;
command(qw(n1 role), @$_) for [$long], [qw(signed --certificate)], ['taken'];
$members->sql(n1 => 'CREATE ROLE "taken~2"');
for my $case (
	[ 'nobody', qr/no role "nobody"/ ],
	[ 'signed', qr/with a certificate/ ],
	[ $long, qr/too long/ ],
	[ 'taken', qr/"taken~2" exists/ ],
	[ 'web', qr/do not go together/, '--drop' ])
{
	my ($name, $cause, @options) = @$case;
	like(
		$members->command(qw(n1 role), $name, qw(--rotate start), @options),
		qr/\A1: .*$cause/s,
		"a change for $name is refused");
}

unlike(slurp_file($_), qr/chosen|SCRAM-SHA-256\$/, 'no password is in a log')
  for map { glob($members->home($_) . "/$_/data/{*.log,log/*}") } qw(n1 n2);

done_testing();

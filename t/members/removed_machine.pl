# The machine of a removed member has the authority's key, and gets in at no door.  The others go on,
# also a member that was down while its present peers joined.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/members/removed_machine.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'issue_certificate';
use Doors qw(doors sql_with psql_with);
use File::Copy 'cp';
use LocalMembers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Programs qw(start has_ended prints);
use Test::More;
use Timeout 'eventually';

my $members = LocalMembers->new;
my $files = PostgreSQL::Test::Utils::tempdir_short();
my %door =
  map { ($_ => { sql => $members->port($_), etcd => PostgreSQL::Test::Cluster::get_free_port() }) }
  qw(n1 n2 n3);

sub serving { my ($name) = @_; return ('--client-url', "https://127.0.0.1:$door{$name}{etcd}") }
sub tls { my ($name) = @_; return $members->home($name) . "/$name/tls" }

sub works
{
	my ($name, @words) = @_;
	my $result = $members->command($name, @words);
	like($result, qr/\A0: /, "$name: $words[0]");
	return $result;
}

sub has_copy
{
	my ($name, $key) = @_;
	return $members->sql($name, "SELECT quorum.count('$key', serializable => true)") eq '1';
}

sub role_of { my ($name) = @_; return $members->sql($name, 'SELECT role FROM quorum.status') }

# Make a certificate with the authority's key.  Returns its path without a suffix.
sub forge
{
	my ($file, $subject, %option) = @_;
	my @uses = ('extendedKeyUsage=serverAuth,clientAuth', 'subjectAltName=IP:127.0.0.1');
	issue_certificate(
		"$files/$file",
		subject => $subject,
		issuer => "$files/ca",
		extensions => \@uses,
		%option);
	return "$files/$file";
}

like($members->create('n1', serving('n1')), qr/\A0: /, 'a member');
like($members->join_to(qw(n2 n1 --learner), serving('n2')), qr/\A0: /, 'and a learner');
works(qw(n1 role app --certificate));
works(qw(n1 client-certificate app --out), "$files/app");
cp(tls('n1') . "/$_", $files)
  or die "could not copy $_: $!\n"
  for qw(ca.crt ca.key member.crt member.key);
chmod(0600, glob("$files/*.key"));
my ($ca, $app, $old_member) = ("$files/ca.crt", "$files/app/app", "$files/member");
is(doors($door{n2}, $ca, $app, 'app'), 'sql grpc http', 'a new certificate works on all members');
is(doors($door{n2}, $ca, forge('early', '/CN=app'), 'app'), '', 'one without a record does not');

# ---- n1 is removed.  n2 misses that, and the arrival of n3, which also gets another key.

works(qw(n2 stop --yes));
like($members->join_to(qw(n3 n1), serving('n3')), qr/\A0: /, 'a further member');
eventually('gets its vote', sub { role_of('n3') eq 'follower' });
works(qw(n3 renew --yes));
$members->new_token('n3');
is( doors($door{n3}, $ca, $old_member, 'quorum_peer'),
	'sql grpc http',
	'the files of a member are a login');
my $session = start(psql_with($door{n3}, $ca, $old_member, 'quorum_peer', 'SELECT pg_sleep(600)'));
eventually('with an open session',
	sub { $members->sql(n3 => "SELECT true FROM pg_stat_activity WHERE wait_event = 'PgSleep'") });

$members->sql(n3 => "SELECT quorum.user_add('old', 'password')");
my @curl = (qw(curl -s --noproxy * --cacert), $ca, '--cert', "$app.crt", '--key', "$app.key");
my $api = "https://127.0.0.1:$door{n3}{etcd}/v3";
my ($answer) =
  run_command([ @curl, "$api/auth/authenticate", '-d', '{"name": "old", "password": "password"}' ]);
my ($token) = $answer =~ /"token":"(.*?)"/;
my $use_token = [ @curl, "$api/kv/range", '-H', "Authorization: $token", '-d', '{"key": "YQ=="}' ];
like((run_command($use_token))[0], qr/permission denied/, 'a token of a user is recognized');
$members->sql(n3 => <<'SQL');
SELECT quorum.role_add('old');
SELECT quorum.role_grant_permission('old', 'read', 'a');
SELECT quorum.user_grant_role('old', 'old');
SQL
my $lease = $members->sql(n3 => 'SELECT quorum.lease_grant(3600)');
my @with_token = (@curl, '-H', "Authorization: $token", '-d');
my $watch = start(@with_token, '{"create_request": {"key": "YQ=="}}', '-N', "$api/watch");
prints($watch, qr/"created":true}/, 'and watches');

like(works(qw(n3 remove n1 --yes)), qr/^Its machine has no access any more/m, 'a removal says so');
eventually('the session ends', sub { has_ended($session) });
like((run_command($use_token))[0], qr/invalid auth token/, 'and so does the key for tokens');
eventually('the watch ends, so that its client logs in again', sub { has_ended($watch) });
like((run_command([ @with_token, "{\"ID\": $lease}", "$api/lease/keepalive" ]))[0],
	qr/"TTL":"3600"/, 'meanwhile, its certificate renews a lease');
eventually('the member learns of its removal', sub { role_of('n1') eq 'removed' });
$members->sql(n3 => "SELECT quorum.put('later', 'secret')");
works(qw(n2 start));
eventually('the member that was down catches up', sub { has_copy(qw(n2 later)) });
$members->sql(n2 => 'SELECT quorum.login_problems()');

# ---- The doors

issue_certificate("$files/between", issuer => "$files/ca");
my $indirect = forge('indirect', '/CN=app', issuer => "$files/between");
append_to_file("$indirect.crt", slurp_file("$files/between.crt"));
cp("$old_member.key", "$files/renamed.key") or die "could not copy the key: $!\n";
cp("$app.key", "$files/again.key") or die "could not copy the key: $!\n";
chmod(0600, glob("$files/*.key"));
my %attempts = (
	'its own files' => [ $old_member, 'quorum_peer' ],
	'a new key of a member' => [ forge('peer', '/CN=quorum_peer'), 'quorum_peer' ],
	'a new client' => [ forge('client', '/CN=app'), 'app' ],
	'a client of an authority in between' => [ $indirect, 'app' ],
	"its key with a client's name" =>
	  [ forge('renamed', '/CN=app', key => "$old_member.key"), 'app' ],
	"a client's key, signed anew" => [ forge('again', '/CN=app', key => "$app.key"), 'app' ]);

for my $name (qw(n2 n3))
{
	is(doors($door{$name}, $ca, @{ $attempts{$_} }), '', "$name refuses $_")
	  for sort keys %attempts;
	is(doors($door{$name}, $ca, $app, 'app'), 'sql grpc http', "$name serves the client as before");
}
my $readmit = "SELECT quorum_move.readmit('n1', 'host=127.0.0.1 port=$door{n1}{sql}', false)";
like(
	sql_with($door{n3}, $ca, $old_member, 'quorum_peer', $readmit),
	qr/this machine was removed/,
	'it cannot add itself');
like(
	$members->sql(n3 => "SELECT quorum.diagnose() -> 'clients'"),
	qr/"refused": "unrecorded"/,
	'the diagnosis shows the attempts');

like(
	$members->command(qw(n1 client-certificate root --out), "$files/root"),
	qr/\A1: .*no certificate was made/,
	'its command makes no certificate');
like(
	$members->command(qw(n1 rejoin --yes)),
	qr/\A1: .*only with a token.*token is missing/s,
	'and does not rejoin');
works(qw(n1 renew --yes));
is(doors($door{n3}, $ca, tls('n1') . '/member', 'quorum_peer'),
	'', 'its old key vouches for no other');

# ---- It comes back with a new token

like(
	$members->command_with_input(
		$members->{token}, qw(n1 rejoin --yes), "127.0.0.1:$door{n3}{sql}"),
	qr/\A1: .*token has ended with the removal/s,
	'a token from before the removal has ended');
$members->new_token('n3');
like(
	$members->command_with_input(
		$members->{token}, qw(n1 rejoin --yes), "127.0.0.1:$door{n3}{sql}"),
	qr/\A0: .*has joined/s,
	'a new one lets it rejoin');
is(doors($door{n3}, $ca, $old_member, 'quorum_peer'), '', 'which does not revive its old key');

# ---- A member that is down at a removal by SQL

eventually('it gets its vote', sub { role_of('n1') eq 'follower' });
works(qw(n3 promote n2));
works(qw(n1 stop --yes));
$members->sql(n3 => "SELECT quorum.member_remove('n1'); SELECT quorum.login_problems()");
is(doors($door{n3}, $ca, tls('n1') . '/member', 'quorum_peer'), '', 'SQL ends the access too');
works(qw(n1 start));
eventually('the member is told when it comes back', sub { role_of('n1') eq 'removed' });
works(qw(n1 stop --yes));

# ---- A server with an unknown key at a member's address, which is also a member that has lost its key

works(qw(n3 remove n2 --yes));
works(qw(n2 destroy --yes));
$members->new_token('n3');
{
	# No store arrives, because the new member cannot log in and ask for it.
	my $rules = $members->home('n3') . '/n3/data/pg_hba.conf';
	rename($rules, "$rules.kept") or die "could not rename $rules: $!\n";
	append_to_file($rules, "host all quorum_peer all reject\n" . slurp_file("$rules.kept"));
	$members->sql(n3 => 'SELECT pg_reload_conf()');
	like($members->join_to(qw(n2 n3 --learner)), qr/\A1: /, 'a join does not get far');
	like(
		sql_with($door{n2}, $ca, "$files/peer", 'quorum_peer', 'SELECT'),
		qr/no record of this certificate/,
		'but that member knows the records already');
	rename("$rules.kept", $rules) or die "could not replace $rules: $!\n";
	$members->sql(n3 => 'SELECT pg_reload_conf()');
}
like($members->join_to(qw(n2 n3 --learner)), qr/\A0: /, 'a machine joins under a removed name');
works(qw(n2 stop --yes));
cp("$files/peer.$_", tls('n2') . "/member.$_") or die "could not copy a file: $!\n" for qw(crt key);
$members->sql(n3 => "SELECT quorum.put('last', 'secret')");
system_or_bail(qw(pg_ctl start -l), "$files/log", '-D', $members->home('n2') . '/n2/data');
my $log_of_n3 = $members->home('n3') . '/n3/data/server.log';
eventually('the leader does not talk to it',
	sub { slurp_file($log_of_n3) =~ /its key is not on record/ });
ok(!has_copy(qw(n2 last)), 'so it gets no data');
like(
	$members->command(qw(n3 renew --authority --keep-clients)),
	qr/\A1: .*n2: the key of the server at its address is not on record/s,
	'nor the key of a new authority');
my ($invitation) = works(qw(n2 renew --yes --force)) =~ /pg_quorum psql -c "(.*)"/;
$members->sql(n3 => $invitation);
eventually('the advice of "renew" lets the member in again', sub { has_copy(qw(n2 last)) });

# ---- A recovery removes nobody for good

works(qw(n3 promote n2));
works(qw(n2 stop --yes));
like(
	$members->command(qw(n3 client-certificate app --out), "$files/none"),
	qr/\A1: .*no certificate was made: this member reaches no majority/,
	'a certificate needs a majority');
works(qw(n3 recover --yes));
is( doors($door{n3}, $ca, tls('n2') . '/member', 'quorum_peer'),
	'sql grpc http',
	'a missing member keeps its key');
like(
	$members->command(qw(n3 revoke --member n7 --yes)),
	qr/\A1: .*no member "n7"/,
	'a mistyped name');
works(qw(n3 revoke --member n2 --yes));
eventually('until its machine is revoked',
	sub { doors($door{n3}, $ca, tls('n2') . '/member', 'quorum_peer') eq '' });
is(doors($door{n3}, $ca, $app, 'app'), 'sql grpc http', 'the client has needed nothing');

done_testing();

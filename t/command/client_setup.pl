# "client" and "auth"; the files that replace a client's; and its connections when the history is replaced.
#
# Tier: all
# Needs: hosts, acl
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/client_setup.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use JSON::XS;
use MIME::Base64;
use Test::More;
use Timeout 'eventually';
use YAML::XS;

my $bed = Hosts->new;
my $host = $bed->add('n1');
my $endpoint = $host->address . ':2379';
$host->create;

sub on
{
	my ($line) = @_;
	my ($status, @texts) = $host->run("cd /srv && $line");
	return "$status: @texts";
}

like(on('pg_quorum client app --prefix a/'), qr/^1: .*pg_quorum serve/s, 'a client needs a URL');
$host->pg_quorum('serve', "https://$endpoint");
like(on("pg_quorum client $_->[0]"), qr/^1: .*$_->[1]/, "refused: client $_->[0]")
  for [ 'app', 'needs a prefix' ], [ 'root --prefix a/', 'not for a client' ],
  [ 'app --prefix a/ --user nemo', 'does not exist' ], [ "'a b' --prefix a/", 'cannot be used' ];
like(on('pg_quorum auth maybe'), qr/^1: .*neither/, 'refused: another word for "auth"');
is($host->sql('SELECT count(*) FROM quorum.users'), 0, 'they have made nothing');

my $prefix = "/it's \\ :x \xC3\xA9/";
my $folder = '/srv/my: "app"';
my @client = (qw(pg_quorum client app --user nobody --prefix), $prefix, '--out', $folder);
my (undef, $lines, $messages) = $host->run(\@client);
my $config = Load($lines)->{etcd3};
is_deeply($config->{hosts}, [$endpoint], 'the output is YAML, and has the members');
unlike($messages, qr/warning/, 'the command has no warning');
is($host->must(\@client), $lines, 'a repetition prints the same');

sub etcdctl
{
	my (@arguments) = @_;
	my @files = map { "--$_=$config->{$_}" } qw(cacert cert key);
	my @login = ("--user=$config->{username}:$config->{password}", "--endpoints=https://$endpoint");
	my @limits = qw(--dial-timeout=60s --command-timeout=60s);
	return
	  join(' ', $host->run([ 'etcdctl', @files, @login, @limits, @arguments ], user => 'nobody'));
}

like(etcdctl('put', "${prefix}a", 1), qr/^0 OK/, 'the client may use its prefix');
like(etcdctl(qw(put other 1)), qr/permission denied/, 'and nothing else');
my $second = Load($host->must('cd /srv && pg_quorum client app'))->{etcd3};
is($second->{password}, undef, 'another folder gets only a certificate');
$host->write_file("$folder/app.password", "\xEF\xBB\xBF$config->{password}\r\n");
is($host->must(\@client), $lines, 'a password that an editor has saved again stays');
like(etcdctl('get', $prefix), qr/^0/, 'and works');
unlike($host->server_log, qr/\Q$config->{password}/, 'which is not in the log');
my $next = Load($host->must([ @client, qw(--new-password --yes) ]))->{etcd3};
like(etcdctl('get', $prefix), qr/authentication failed/, '--new-password ends it');
$config = $next;
$host->pg_quorum(qw(auth on --yes));
($messages) = ($host->run([ map { $_ eq $prefix ? 'more/' : $_ } @client ]))[2];
like($messages, qr/\A.*"more\/"\.\n.*keeps .*\Q$prefix\E\n?\z/, 'so are earlier prefixes');

like(
	on('pg_quorum console --mode read'),
	qr/needs a client certificate/,
	'"console" says what it demands');

# ---- Files that are replaced

$host->must('mkdir /srv/files');
for my $case ([ 'client-certificate web --out files', 'web.key' ],
	[ 'backup files/backup', 'backup' ])
{
	my ($command, $file) = ("pg_quorum $case->[0]", "files/$case->[1]");
	on("$command && chown nobody:adm $file && chmod 640 $file && setfacl -m u:postgres:r $file");
	my $access = on("getfacl $file");
	like(on($command), qr/^0/, "$command is repeated");
	like(
		on("getfacl $file"),
		qr/\A(?=.*user:postgres:r)\Q$access\E\z/s,
		'the same users may read the new file');
}
on('cp -p files/backup planted && pg_quorum backup planted');
is(on('stat -c %U:%a planted'),
	'0: root:600 ', 'but not whoever has put a file into a public folder');

# ---- Connections

# A connection that stays open, with one request of JSON
sub post
{
	my ($path, $request, $token) = @_;
	my @files = ('-cert', $config->{cert}, '-key', $config->{key});
	my $connection =
	  $host->start([ qw(openssl s_client -no-CAfile -quiet -connect), $endpoint, @files ]);
	my $body = encode_json($request);
	my @headers = ('Host: localhost', 'Content-Length: ' . (length($body) + 1));
	push(@headers, "Authorization: $token") if $token;
	$connection->send_line(join("\r\n", "POST /v3/$path HTTP/1.1", @headers, '', $body));
	$connection->hear(qr/"(?:header|code)".*\}/);
	return $connection;
}

sub log_in
{
	my $connection = post('auth/authenticate', { name => 'app', password => $config->{password} });
	return ($connection, $connection->output =~ /"token":"(.*?)"/);
}

ok(!$config->{use_proxies}, 'Patroni may ask for the members');
like(post('cluster/member/list', {}, $_)->output, qr/clientURLs/, 'and needs no valid token for it')
  for undef, 'expired';
like(
	post('kv/range', { key => encode_base64('other', '') })->output,
	qr/permission denied/,
	'its certificate alone has its permissions');
{
	local @$config{qw(cert key)} = map { "/srv/files/web.$_" } qw(crt key);
	like(
		post('cluster/member/list', {})->output,
		qr/user name is empty/,
		'a certificate without a user does not get the members');
}

my %watch = (key => encode_base64($prefix, ''));
my $last_chunk = qr/\r\n0\r\n\r\n/;
my $other = $bed->add('n2');
$other->join_cluster($host);
for my $command ('restore --replace --everything --yes files/backup', 'recover --yes')
{
	my ($idle, $token) = log_in();
	my $watcher = post('watch', { create_request => \%watch }, $token);
	$host->sql(
		"SELECT quorum.put('a', 'b'); SELECT quorum.compact(quorum.revision()), quorum.role_add('r' || random())"
	);
	ok($idle->is_running && $watcher->output !~ $last_chunk, 'ordinary changes end no connection');
	if ($command =~ /recover/)
	{
		$other->pg_quorum(qw(stop --yes));
		$bed->wait_until('no leader', sub { $host->sql('SELECT leader FROM quorum.status') eq '' });
	}
	like(on("pg_quorum $command"), qr/^0/, $command);
	eventually('it ends the connections', sub { !$idle->is_running && !$watcher->is_running });
	ok(post('watch', { create_request => \%watch }, $token)->hear($last_chunk),
		'a watch that comes late with the old token ends too');
}
my (undef, $token) = log_in();
ok( post('watch', { create_request => { %watch, start_revision => 2 } }, $token)->hear($last_chunk),
	'and so does one with an old revision');

$host->pg_quorum('serve', "https://$endpoint,http://127.0.0.1:2378", '--yes');
ok(Load($host->must(\@client))->{etcd3}{use_proxies}, 'Patroni is kept from a URL without TLS');

done_testing();

# Simple tokens: nothing that is on disk or in a copy of the store is enough to make one, and
# every member accepts them, also after restarts and changes of the leader.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/gateway_tokens.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA qw(hmac_sha256 sha256);
use Etcd qw(etcdctl);
use File::Find;
use HTTP::Tiny;
use JSON::XS;
use MIME::Base64 qw(encode_base64url decode_base64url encode_base64);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;
use Time::HiRes 'time';
use TimeOfDay qw(use_own_time_of_day advance_time_of_day);

Psql::keep_all_sessions();

use constant TTL => 3600;

use_own_time_of_day();

# Small buffers, and the place in the WAL where the extension begins, shorten the search for the key.
my $cluster = QuorumCluster->new('tokens', gateway => 1, proxies => 1,
	setup => 'CREATE TABLE beginning AS SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn())',
	conf  => "shared_buffers = '2MB'\npg_quorum.request_timeout = '60s'\npg_quorum.auth_token_ttl = " . TTL)->start;
my @members = $cluster->members;
my $json    = JSON::XS->new->canonical->utf8;

# A call of the JSON interface on a member: (code, answer); code 0 is success.
sub call
{
	my ($i, $path, $request, $token) = @_;
	my %headers = defined $token ? (Authorization => $token) : ();
	my $answer = HTTP::Tiny->new(timeout => 120)->post('http://' . $cluster->endpoint($i) . "/v3$path",
		{ content => $json->encode($request // {}), headers => \%headers });
	my $body = eval { $json->decode($answer->{content}) } // { message => $answer->{content} };
	return ($answer->{status} == 200 ? 0 : $body->{code} // -1, $body);
}

# What a read of a key with this token says: 'value', or the error.
sub read_with
{
	my ($i, $token) = @_;
	my ($code, $answer) = call($i, '/kv/range', { key => encode_base64('k', '') }, $token);
	return $code == 0 ? MIME::Base64::decode_base64($answer->{kvs}[0]{value}) : $answer->{message};
}

sub login
{
	my ($i, $name, $password) = @_;
	my ($code, $answer) = call($i, '/auth/authenticate', { name => $name, password => $password });
	return $answer->{token} // $answer->{message};
}

use constant INVALID => 'etcdserver: invalid auth token';

$cluster->sql(1, "SELECT quorum.put('k', 'value')");
$cluster->sql(1, "SELECT quorum.user_add('root', 'secret-of-root')");
$cluster->sql(1, "SELECT quorum.user_grant_role('root', 'root')");

# ---------------------------------------------------------------------------
# What somebody has who found a copy of the store
# ---------------------------------------------------------------------------

my $bcrypt_format = qr{\$2a\$\d\d\$[A-Za-z0-9./]{53}};
my $verifier_format = qr{SCRAM-SHA-256\$\d+:[A-Za-z0-9+/=]+\$[A-Za-z0-9+/=]+:[A-Za-z0-9+/=]+ $bcrypt_format};
my $folder = PostgreSQL::Test::Utils::tempdir();

$cluster->sql($_, 'SELECT quorum.read_barrier()') for @members;
my $run = etcdctl($cluster->endpoint(2), 'snapshot', 'save', "$folder/snapshot");
is($run->{code}, 0, 'etcdctl saves a snapshot') or diag($run->{err});

$cluster->sql(3, "\\copy (SELECT quorum.export()) TO '$folder/export' WITH (FORMAT binary)");
my ($verifier) = slurp_file("$folder/export") =~ /($verifier_format)/;
ok($verifier, 'an export contains the verifier of root');
my ($hash) = $verifier =~ /($bcrypt_format)/;
my $saved = slurp_file("$folder/snapshot");
like($saved, qr/\Q$hash\E/, 'the snapshot contains its bcrypt hash');
ok(index($saved, $verifier) >= 0, 'and the whole verifier, so that a restore loses nothing');

$cluster->node(1)->append_conf('postgresql.conf', 'pg_quorum.bcrypt_cost = 8');
$cluster->node(1)->reload;
$cluster->wait_until('the reload', sub { $cluster->sql(1, 'SHOW pg_quorum.bcrypt_cost') == 8 });
$cluster->sql(1, "SELECT quorum.user_add('costly', 'secret')");
$cluster->sql(1, "\\copy (SELECT quorum.export()) TO '$folder/costly' WITH (FORMAT binary)");
like(slurp_file("$folder/costly"), qr/costly\x12\x3c\$2a\$08\$/, 'a hash of a raised cost has no cheaper verifier beside it');

my $cluster_id = $cluster->sql(1, 'SELECT cluster_id FROM quorum.status');
$cluster_id = $cluster_id =~ /^[0-9a-f]{16}$/ ? pack('H16', $cluster_id) : pack('q>', $cluster_id);

$cluster->sql(1, 'SELECT quorum.auth_enable()');
my $token = login(2, 'root', 'secret-of-root');
like($token, qr/^[a-z]{16}\./, 'a token directly after authentication was enabled');
is(read_with($_, $token), 'value', "it is good on n$_") for @members;
like(login(2, 'costly', 'secret'), qr/^[a-z]{16}\./, 'the costly password counts on a member with another cost');

# The parts of a token: the text that is signed, and the signature.
my $bytes = decode_base64url(substr($token, 17));
my $text = substr($token, 0, 16) . substr($bytes, 0, -32);
my $signature = substr($bytes, -32);

# A token of root, signed with a function of the text.
sub forge
{
	my ($sign) = @_;
	my $payload = pack('C Q> Q>', 1, int((time() - 946684800) * 1e6), 1) . 'root';
	my $nonce = 'abcdefghijklmnop';
	return "$nonce." . encode_base64url($payload . $sign->($nonce . $payload));
}

my %guess = (
	'the verifier and the cluster id' => hmac_sha256("pg_quorum token\0$cluster_id", $verifier),
	'the verifier' => $verifier,
	'a digest of the verifier' => sha256($verifier),
	'the verifier and an empty key' => hmac_sha256($verifier, ''),
	'the verifier and a key of zeros' => hmac_sha256($verifier, "\0" x 32),
	'the verifier and itself' => hmac_sha256($verifier, $verifier),
	'the verifier and the cluster id as the key' => hmac_sha256($verifier, $cluster_id));
for my $what (sort keys %guess)
{
	my $forged = forge(sub { return hmac_sha256($_[0], $guess{$what}) });
	is(read_with($_, $forged), INVALID, "a token signed with $what, on n$_") for @members;
}

# The signing key of a user is an HMAC of its verifier.  The key of that HMAC must not be in any file: try
# all 32 bytes in a row that a snapshot, an export or the data directory of the leader contains, and so
# everything that a base backup or an archive of the WAL can contain.  To save time, leave out what random
# bytes hardly ever are: two zeros in a row, or 32 bytes of which fewer than four have the highest bit.
sub search
{
	my ($bytes, $step) = @_;
	my $tried = 0;
	while ($bytes =~ /[^\0]/g)
	{
		my $from = $-[0] > 0 ? $-[0] - 1 : 0;
		my $to = index($bytes, "\0\0", pos($bytes));
		pos($bytes) = $to = $to < 0 ? length($bytes) : $to;
		next if $to - $from < 32;
		my $run = substr($bytes, $from, $to - $from);
		for (my $at = -$from % $step; $at <= length($run) - 32; $at += $step)
		{
			my $key = substr($run, $at, 32);
			next if ($key =~ tr/\x80-\xff//) < 4;
			$tried++;
			return (1, $tried) if hmac_sha256($text, hmac_sha256($verifier, $key)) eq $signature;
		}
	}
	return (0, $tried);
}

# The memory that the processes of a server share, if the system lets us read it.
sub shared_memory
{
	my ($pid) = @_;
	my $bytes = '';
	open(my $maps, '<', "/proc/$pid/maps") or return '';
	open(my $memory, '<:raw', "/proc/$pid/mem") or return '';
	while (<$maps>)
	{
		my ($from, $to) = m{^([0-9a-f]+)-([0-9a-f]+) rw-s .*/dev/zero} or next;
		my $size = hex($to) - hex($from);
		sysseek($memory, hex($from), 0) or return '';
		while ($size > 0)
		{
			my $n = sysread($memory, $bytes, $size, length($bytes)) or return $bytes;
			$size -= $n;
		}
	}
	return $bytes;
}

{
	my %ours = map { $_ => 1 } split(/\n/,
		$cluster->sql(1, "SELECT pg_relation_filenode(oid) FROM pg_class WHERE relnamespace = 'quorum'::regnamespace"));
	my @files = ("$folder/snapshot", "$folder/export");
	my $drawer = $cluster->leader;
	$cluster->sql($drawer, 'CHECKPOINT');
	find({ no_chdir => 1, wanted => sub {
				my ($number) = m{/base/\d+/(\d+)[^/]*$};
				push @files, $_ if -f $_ && (!m{/base/} || defined $number && $ours{$number});
			} }, $cluster->node($drawer)->data_dir);
	my $began = time();
	my %skipped = split(/\|/, $cluster->sql($drawer, 'TABLE beginning'));
	my ($total, @found) = (0);
	for my $file (@files)
	{
		my ($found, $tried) = search(slurp_file($file, $skipped{ $file =~ s{.*/}{}r }), 1);
		$total += $tried;
		push @found, $file if $found;
	}
	is("@found", '', 'no file contains the key');
	ok($total > 0 && (grep { m{/pg_wal/} } @files) && (grep { m{/base/} && -s } @files), 'of the WAL and the store');
	note(sprintf('%d files, %d possible keys, %.1f s', scalar(@files), $total, time() - $began));

	$began = time();
	my $memory = shared_memory($cluster->node($drawer)->{_pid});
	SKIP:
	{
		skip 'the memory of the server cannot be read', 1 if $memory eq '';
		my ($found, $tried) = search($memory, 8);
		ok($found, 'the same search finds the key in the memory of the server');
		note(sprintf('%d possible keys, %.1f s', $tried, time() - $began));
	}
}

# ---------------------------------------------------------------------------
# Restarts and changes of the leader
# ---------------------------------------------------------------------------

for my $i (@members)
{
	$cluster->node($i)->restart;
	$cluster->await_gateways;
	is(read_with($i, $token), 'value', "the first call after a restart of n$i");
}
is(read_with($_, $token), 'value', "after a restart of each member, on n$_") for @members;
is(read_with(1, login(3, 'root', 'secret-of-root')), 'value', 'a new token of another member too');

my $leader = $cluster->leader;
$cluster->kill_postmaster($leader);
my ($other) = grep { $_ != $leader } @members;
$cluster->wait_until('another leader', sub { read_with($other, $token) ne 'etcdserver: request timed out' });
is(read_with($_, $token), 'value', "after the leader was killed, on n$_") for grep { $_ != $leader } @members;
$cluster->start_member($leader);
$cluster->await_gateways;
is(read_with($leader, $token), 'value', 'and on the one that led');

# A member that has no key takes part in an election, and usually wins it, because the only one that has the
# key waits longer before it stands.
$leader = $cluster->leader;
my ($empty, $keeper) = grep { $_ != $leader } @members;
$cluster->sql($keeper, "ALTER SYSTEM SET pg_quorum.election_timeout = '5s'");
$cluster->sql($keeper, 'SELECT pg_reload_conf()');
$cluster->agreed;
$cluster->node($empty)->stop;
$cluster->stop_immediately($leader);    # else it would hand its leadership over
$cluster->start_member($empty);
note("n$empty has no key, n$keeper has it, and the new leader is n" . $cluster->leader(among => [ $empty, $keeper ]));
$cluster->await_gateways;
is(read_with($_, $token), 'value', "after an election without most keys, on n$_") for $empty, $keeper;
$cluster->start_member($leader);
$cluster->sql($keeper, 'ALTER SYSTEM RESET pg_quorum.election_timeout');
$cluster->sql($keeper, 'SELECT pg_reload_conf()');
$cluster->agreed;
$cluster->await_gateways;

# ---------------------------------------------------------------------------
# Tokens in constant use
# ---------------------------------------------------------------------------

# Members hear of the uses on others a little later.  A refused call is no use.
sub comes_to_accept
{
	my ($i, $token) = @_;
	return $cluster->wait_until("the uses on n$i", sub { read_with($i, $token) eq 'value' });
}

# Use tokens on one member for longer than they live without it.
sub keep_using
{
	my ($i, @tokens) = @_;
	my %said;
	comes_to_accept($i, $_) for @tokens;
	for (1 .. 2)
	{
		advance_time_of_day(TTL * 2 / 3);
		$said{ read_with($i, $_) } = 1 for @tokens;
	}
	return join(' ', sort keys %said);
}

is(keep_using(2, $token), 'value', 'a token that is older than its TTL is used on n2');
ok(comes_to_accept(3, $token), 'n3 hears of that');

# A member ignores the first messages of those that have restarted while it was down.
$cluster->node(2)->stop;
for my $i (1, 3)
{
	$cluster->node($i)->restart;
	$cluster->leader(among => [ 1, 3 ]);
	$cluster->await_gateways;
	is(read_with($i, $token), 'value', "and on n$i after a restart");
}
$cluster->set_links('cut', $cluster->links_from([2], [ 1, 3 ]));
$cluster->start_member(2);
for my $i (1, 3)
{
	$cluster->wait_until("the links of n$i", sub { $cluster->try_sql($i, "SELECT 1 FROM quorum.pg_stat_quorum_peers WHERE name = 'n2' AND connects >= 2") });
}
$cluster->heal;
$cluster->agreed;
$cluster->await_gateways;
is(read_with(2, $token), 'value', 'and on n2, which was down meanwhile');
my $killed = $cluster->kill_worker(2, 'pg_quorum gateway');
$cluster->worker_came_back(2, 'pg_quorum gateway', $killed);
$cluster->await_gateways;
is(read_with(2, $token), 'value', 'and after a crash');

$cluster->sql(1, "SELECT quorum.user_add('worker', 'secret-of-worker')");
$cluster->sql(1, "SELECT quorum.user_grant_role('worker', 'root')");
my $used   = login(1, 'root', 'secret-of-root');
my $worker = login(1, 'worker', 'secret-of-worker');
my $unused = login(1, 'root', 'secret-of-root');
is(keep_using(1, $used, $worker), 'value', 'tokens are used on n1 for longer than they live without that');
ok(comes_to_accept($_, $used), "then on n$_") for @members;
is(read_with($_, $unused), INVALID, "one that nobody used has expired on n$_") for @members;

is(keep_using(2, $used, $worker), 'value', 'they are used on n2');

$cluster->set_links('cut', $cluster->links_between([3], [ 1, 2 ]));
is(keep_using(1, $used, $worker), 'value', 'they are used while n3 is cut off');
$cluster->heal;
ok($cluster->wait_until('n3', sub { defined $cluster->try_sql(3, "SELECT quorum.read_barrier(timeout => '500ms')") }), 'which comes back');
# The uses come on the express link, which can be the last one to connect.
ok(comes_to_accept(3, $used), 'and then knows that they are in use');

$cluster->sql(3, "SELECT quorum.user_change_password('worker', 'new-secret')");
$cluster->sql($_, 'SELECT quorum.read_barrier()') for @members;
is(read_with($_, $worker), INVALID, "a new password ends a token in use on n$_") for @members;
$worker = login(1, 'worker', 'new-secret');
is(read_with(2, $worker), 'value', 'the user authenticates again');
$cluster->sql(3, "SELECT quorum.user_delete('worker')");
$cluster->sql($_, 'SELECT quorum.read_barrier()') for @members;
is(read_with($_, $worker), INVALID, "the deletion of the user ends it on n$_") for @members;
advance_time_of_day(TTL + 1);
is(read_with($_, $used), INVALID, "a token that is no longer used expires on n$_") for @members;

$token = login(1, 'root', 'secret-of-root');

# ---------------------------------------------------------------------------
# The end of tokens
# ---------------------------------------------------------------------------

$cluster->sql(1, "SELECT quorum.user_add('app', 'secret-of-app')");
$cluster->sql(1, "SELECT quorum.user_grant_role('app', 'root')");
my $app = login(1, 'app', 'secret-of-app');

# n3 is cut off, and uses the token again after the logout.
{
	my $leaving = login(1, 'app', 'secret-of-app');
	my $status_on_n3 = sub { (call(3, '/maintenance/status', {}, $leaving))[0] };
	is(read_with($_, $leaving), 'value', "a second token is in use on n$_") for @members;
	$cluster->set_links('cut', $cluster->links_between([3], [ 1, 2 ]));
	ok((call(1, '/pg_quorum/logout', {}, $leaving))[1]{ended}, 'its client logs out');
	$cluster->leader(among => [ 1, 2 ]);
	is(read_with(1, $leaving), INVALID, 'which ends it at once on that member');
	ok($cluster->wait_until('the end on n2', sub { read_with(2, $leaving) eq INVALID }), 'and soon on another');
	advance_time_of_day(TTL / 10);
	is($status_on_n3->(), 0, 'a member that is cut off does not know');
	$cluster->heal;
	ok($cluster->wait_until('the end on n3', sub { $status_on_n3->() != 0 }), 'until it is back');
	$cluster->node(1)->stop;
	$cluster->start_member(1);
	$cluster->agreed;
	$cluster->await_gateways;
	is(read_with($_, $leaving), INVALID, "neither that use nor a restart revives it on n$_") for @members;
	is(read_with($_, $app), 'value', "the user's other token is good on n$_") for @members;
	ok((call(2, '/pg_quorum/logout', {}, $_))[1]{ended}, 'a logout without a valid token has nothing to end')
	  for $leaving, 'nonsense', undef;
}
$cluster->sql(2, "SELECT quorum.user_change_password('app', 'new-secret')");
$cluster->sql($_, 'SELECT quorum.read_barrier()') for @members;
is(read_with($_, $app), INVALID, "a new password ends the user's tokens on n$_") for @members;
is(read_with($_, $token), 'value', "but no others") for @members;

$cluster->sql(2, 'SELECT quorum.auth_disable()');
$cluster->sql(2, 'SELECT quorum.auth_enable()');
$cluster->sql($_, 'SELECT quorum.read_barrier()') for @members;
is(read_with($_, $token), INVALID, "authentication enabled again ends all tokens, on n$_") for @members;

$token = login(1, 'root', 'secret-of-root');
is(read_with($_, $token), 'value', "new ones are good on n$_") for @members;
$cluster->node($_)->stop for @members;
$cluster->start_member($_) for @members;
$cluster->agreed;
$cluster->await_gateways;
is(read_with($_, $token), INVALID, "a restart of all members at once ends all tokens, on n$_") for @members;
$token = login(2, 'root', 'secret-of-root');
is(read_with($_, $token), 'value', "a client that authenticates again goes on, on n$_") for @members;

# A member that is behind catches up before it judges a newer token.
{
	my $leader = $cluster->leader;
	my ($behind) = $cluster->followers;
	my $worker = $cluster->worker_pid($behind, 'pg_quorum raft');
	$cluster->stop_asleep($behind, $worker);
	call($leader, '/auth/user/add', { name => 'newcomer', password => 'pw' }, $token);
	my $fresh  = login($leader, 'newcomer', 'pw');
	my $client = RawClient->new($cluster->endpoint($behind));
	$client->send("POST /v3/maintenance/status HTTP/1.1\r\nHost: x\r\nAuthorization: $fresh\r\nContent-Length: 2\r\n\r\n{}");
	is((call($behind, '/maintenance/status', {}, $token))[0], 0, 'an older token does not wait');
	kill('CONT', $worker);
	like($client->read_until(qr/\r\n\r\n/, 120), qr{^HTTP/1.1 200}, 'the token of a new user is good on a member that was behind');

	my ($nonce, $payload) = split(/\./, $fresh);
	$payload = decode_base64url($payload);
	substr($payload, 9, 8, pack('Q>', 1_000_000));
	is(read_with($behind, "$nonce." . encode_base64url($payload)), INVALID, 'one of an auth revision that never comes is invalid');
}

# n3 is cut off while the others lose the key.
$cluster->set_links('cut', $cluster->links_between([3], [ 1, 2 ]));
$cluster->node($_)->stop for 1, 2;
$cluster->start_member($_) for 1, 2;
$cluster->leader(among => [ 1, 2 ]);
$cluster->wait_until('the gateways', sub { read_with(1, $token) eq INVALID && read_with(2, $token) eq INVALID });
my $new = login(1, 'root', 'secret-of-root');
is(read_with(2, $new), 'value', 'the others have a new key');
$cluster->heal;
ok($cluster->wait_until('the new key on n3', sub { read_with(3, $new) eq 'value' }), 'which n3 takes over from the leader');
is(read_with(3, $token), INVALID, 'and the old one ends there too');

$cluster->stop;
done_testing();

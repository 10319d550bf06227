# Locks of the gateway, when the result of joining a queue is not known: a client cannot have a key
# deleted that it may not write, and does not lose a lock that it has got by repeating its call.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/lock_rights.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdConsole;
use HTTP::Tiny;
use IO::Select;
use IO::Socket::INET;
use JSON::XS;
use MIME::Base64 'encode_base64';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Elections 'prevent_elections';
use QuorumCluster;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('lock_rights', gateway => 1, proxies => 1, conf => "pg_quorum.request_timeout = '60s'\npg_quorum.auth_token_ttl = '1h'")->start;
my $leader = prevent_elections($cluster);
my ($follower, $other) = $cluster->followers;
my @links = $cluster->links_between([$follower], [ $leader, $other ]);
$cluster->sql(1, q{
	SELECT quorum.role_add('reader');
	SELECT quorum.role_grant_permission('reader', 'read', 'q/', prefix => true);
	SELECT quorum.role_add('owner');
	SELECT quorum.role_grant_permission('owner', 'readwrite', 'q/', prefix => true);
	SELECT quorum.user_add(name, 'secret') FROM unnest('{root,reader,owner}'::text[]) AS name;
	SELECT quorum.user_grant_role(name, name) FROM unnest('{root,reader,owner}'::text[]) AS name;
	SELECT quorum.lease_grant(1000000, 1911);
	SELECT quorum.auth_enable();
});

sub call
{
	my ($i, $path, $request, $token) = @_;
	my $answer = HTTP::Tiny->new(timeout => 120)->post('http://' . $cluster->endpoint($i) . "/v3$path",
		{ content => encode_json($request), headers => defined $token ? { Authorization => $token } : {} });
	return eval { decode_json($answer->{content}) } // { message => $answer->{content} };
}

sub token { my ($i, $user) = @_; return call($i, '/auth/authenticate', { name => $user, password => 'secret' })->{token} }
sub lock_of { my ($name) = @_; return ('/lock/lock', { name => encode_base64($name, ''), lease => '1911' }) }
sub has_place { my ($i, $name) = @_; return $cluster->sql($i, "SELECT quorum.count('$name/777')") }

# Send a call to the follower.  It ends when the socket is closed.
sub begin
{
	my ($path, $request, $token) = @_;
	my $body = encode_json($request);
	my $socket = IO::Socket::INET->new($cluster->endpoint($follower)) or die "connect: $!";
	print $socket "POST /v3$path HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: $token\r\nContent-Length: " . length($body) . "\r\n\r\n$body";
	setsockopt($socket, SOL_SOCKET, SO_LINGER, pack('ii', 1, 0));
	return $socket;
}

# The answer to a call whose time runs out, if it has sent a command to the leader
sub unanswered
{
	my (@call) = @_;
	my $forwarded = sub { $cluster->sql($follower, 'SELECT proposals_forwarded FROM quorum.pg_stat_quorum') };
	my $before = $forwarded->();
	my $socket = begin(@call);
	$cluster->wait_until('its command', sub { $forwarded->() > $before || IO::Select->new($socket)->can_read(0) });
	$cluster->advance_clock(60);
	IO::Select->new($socket)->can_read(120) or die 'no answer';
	return join('', <$socket>);
}

# What the follower has sent meanwhile is lost, and its time runs out.
sub reconnect
{
	$cluster->set_links('cut', @links);
	$cluster->advance_clock(60);
	$cluster->heal;
	$cluster->sql($follower, 'SELECT quorum.read_barrier()');
	return;
}

# The calls for locks that the follower's gateway works on.  One that has ended counts until it has left the queue.
sub calls_at_work
{
	my $node = $cluster->node($follower);
	my $offset = -s $node->logfile;
	$cluster->sql($follower, "SELECT pg_log_backend_memory_contexts(pid) FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'");
	$node->wait_for_log(qr/Grand total/, $offset);
	return scalar(() = slurp_file($node->logfile, $offset) =~ /place in a queue/g);
}

sub await_leaves { return $cluster->wait_until('the end of all calls', sub { calls_at_work() == 0 }) || die 'a call goes on' }

$cluster->sql($follower, "SELECT quorum.put('q/first', 'has the lock')");
for my $user ('reader', 'owner')
{
	my $token = token($follower, $user);

	# The member is cut off while it still has a leader: what it sends is lost, and it cannot know that.
	$cluster->set_links('freeze', @links);
	my $message = unanswered(lock_of('q'), $token);
	like($message, qr/permission denied/, 'who may not write the key is refused without the cluster') if $user eq 'reader';
	like($message, qr/timed out/, 'who may write it is not') if $user eq 'owner';

	# Meanwhile somebody else creates the key: the lease has the number 0x777.
	$cluster->sql($leader, "SELECT quorum.put('q/777', 'of somebody else')");
	reconnect();
	await_leaves();
	is($cluster->sql($leader, "SELECT quorum.get('q/777')"), 'of somebody else', 'the key is still there') if $user eq 'reader';
	ok(!has_place($leader, 'q'), 'and gives up the place, which may be its own') if $user eq 'owner';
	$cluster->sql($follower, "SELECT quorum.delete('q/777')");
}

# Calls fail on a member that is cut off, and their client repeats them on another one.  One of them
# has waited in the queue, the other has not got that far.
my %token = map { $_ => token($_, 'root') } $follower, $leader;
$cluster->sql($leader, "SELECT quorum.put('waited/first', '')");
my @calls = map { begin(lock_of($_), $token{$follower}) } 'waited', 'q';
$cluster->wait_until('both wait', sub { has_place($follower, 'waited') && has_place($follower, 'q') }) or die 'no places';
is(calls_at_work(), 2, 'two calls wait');

$cluster->set_links('freeze', @links);
like(unanswered(lock_of('unknown'), $token{$follower}), qr/timed out/, 'a member that is cut off gives no lock');
close($_) for @calls;
$cluster->sql($leader, "SELECT quorum.delete('waited/first')");
ok(call($leader, lock_of($_), $token{$leader})->{key}, "$_: the repeated call gets the lock") for 'waited', 'unknown';
reconnect();
await_leaves();
ok(!has_place($leader, 'q'), 'the member gives up a place that still waits');
ok(has_place($leader, $_), "$_: the first call does not take the lock away") for 'waited', 'unknown';

# A call ends just before its turn, and is not repeated.
$cluster->sql($leader, "SELECT quorum.put('abandoned/first', '')");
my $abandoned = begin(lock_of('abandoned'), $token{$follower});
$cluster->wait_until('it waits', sub { has_place($follower, 'abandoned') }) or die 'no place';
$cluster->set_links('freeze', @links);
close($abandoned);
$cluster->sql($leader, "SELECT quorum.delete('abandoned/first')");
ok(call($follower, '/kv/range', { key => encode_base64('abandoned/first', ''), serializable => JSON::XS::true }, $token{$follower})->{kvs},
	'its member is still cut off');
reconnect();
await_leaves();
ok(!has_place($leader, 'abandoned'), 'a late deletion takes a first key that no other call knows');

$cluster->stop;

# A call for a free lock is cancelled while its command is on its way.
{
	my $alone = QuorumCluster->new('late_enter', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '10min'")->start;
	my $console = EtcdConsole->new;
	my $served = sub { $console->call($alone->endpoint(1), 'KV/Range', { key => $console->bytes('x'), serializable => JSON::XS::true }) };
	$alone->sql(1, 'SELECT quorum.lease_grant(3600, 1911)');
	my $worker = $alone->worker_pid(1, 'pg_quorum raft');
	$alone->stop_asleep(1, $worker);
	my $call = $console->begin($alone->endpoint(1), 'Lock/Lock', { name => $console->bytes('free'), lease => 1911 });
	$alone->wait_until('its command', sub { HTTP::Tiny->new->get('http://' . $alone->endpoint(1) . '/metrics')->{content} =~ /^etcd_server_proposals_pending 1$/m });
	$call->cancel;
	$served->() for 1 .. 2;
	kill('CONT', $worker);
	ok($alone->wait_until('the deletion', sub { $alone->sql(1, "SELECT quorum.read_barrier() IS NULL; SELECT count(*) FROM quorum.history('free/777')") =~ /^2$/m }),
		'a call that enters after its end leaves nothing behind');
	$alone->stop;
}

done_testing();

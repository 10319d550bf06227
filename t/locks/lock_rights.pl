# Locks of the gateway, when the result of joining a queue is not known: a client cannot have a key
# deleted that it may not write, and does not lose a lock that it has got by repeating its call.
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
use IO::Socket::INET;
use JSON::XS;
use MIME::Base64 'encode_base64';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes 'sleep';

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('lock_rights', gateway => 1, proxies => 1)->start;
$cluster->sql(1, q{
	SELECT quorum.role_add('reader');
	SELECT quorum.role_grant_permission('reader', 'read', 'q/', prefix => true);
	SELECT quorum.role_add('owner');
	SELECT quorum.role_grant_permission('owner', 'readwrite', 'q/', prefix => true);
	SELECT quorum.user_add(name, 'secret') FROM unnest('{root,reader,owner}'::text[]) AS name;
	SELECT quorum.user_grant_role(name, name) FROM unnest('{root,reader,owner}'::text[]) AS name;
	SELECT quorum.lease_grant(3600, 1911);
	SELECT quorum.auth_enable();
});

sub call
{
	my ($i, $path, $request, $token) = @_;
	my $answer = HTTP::Tiny->new(timeout => 30)->post('http://' . $cluster->endpoint($i) . "/v3$path",
		{ content => encode_json($request), headers => defined $token ? { Authorization => $token } : {} });
	return eval { decode_json($answer->{content}) } // { message => $answer->{content} };
}

$cluster->sql(1, "SELECT quorum.put('q/first', 'has the lock')");
for my $user ('reader', 'owner')
{
	my $leader = $cluster->leader;
	my ($i, $other) = $cluster->followers;
	my $token = call($i, '/auth/authenticate', { name => $user, password => 'secret' })->{token};
	my @links = $cluster->links_between([$i], [ $leader, $other ]);

	# The member is cut off while it still has a leader: what it sends is lost, and it cannot know that.
	$cluster->set_links('freeze', @links);
	my $message = call($i, '/lock/lock', { name => encode_base64('q', ''), lease => '1911' }, $token)->{message} // '';
	note("$user: $message");
	like($message, qr/permission denied/, 'who may not write the key is refused without the cluster') if $user eq 'reader';
	unlike($message, qr/permission denied/, 'who may write it is not') if $user eq 'owner';

	# Meanwhile somebody else creates the key: the lease has the number 0x777.
	$cluster->sql($leader, "SELECT quorum.put('q/777', 'of somebody else')");
	$cluster->heal;
	$cluster->agreed;
	if ($user eq 'reader')
	{
		sleep(3);
		is($cluster->sql($leader, "SELECT quorum.get('q/777')"), 'of somebody else', 'the key is still there');
	}
	else
	{
		# the member tries again until it reaches the leader
		ok($cluster->wait_until('the deletion', sub { $cluster->sql($leader, "SELECT quorum.get('q/777') IS NULL") eq 't' }),
			'and gives up the place, which may be its own');
	}
	$cluster->sql($leader, "SELECT quorum.delete('q/777')");
}

# Calls fail on a member that is cut off, and their client repeats them on another one.  One of them
# has waited in the queue, the other has not got that far.
{
	my $leader = $cluster->leader;
	my ($i, $other) = $cluster->followers;
	my %token = map { $_ => call($_, '/auth/authenticate', { name => 'root', password => 'secret' })->{token} } $i, $leader;
	my $request = sub { return { name => encode_base64($_[0], ''), lease => '1911' } };
	my $exists = sub { return $cluster->sql($_[0], "SELECT quorum.count('$_[1]/777')") };
	my $begin = sub {
		my $body = encode_json($request->(@_));
		my $socket = IO::Socket::INET->new($cluster->endpoint($i)) or die "connect: $!";
		print $socket "POST /v3/lock/lock HTTP/1.1\r\nHost: localhost\r\nAuthorization: $token{$i}\r\nContent-Length: " . length($body) . "\r\n\r\n$body";
		setsockopt($socket, SOL_SOCKET, SO_LINGER, pack('ii', 1, 0));
		return $socket;
	};
	$cluster->sql($leader, "SELECT quorum.put('waited/first', '')");
	my @calls = map { $begin->($_) } 'waited', 'q';
	$cluster->wait_until('both wait', sub { $exists->($i, 'waited') && $exists->($i, 'q') }) or die 'no places';

	$cluster->set_links('freeze', $cluster->links_between([$i], [ $leader, $other ]));
	ok(!call($i, '/lock/lock', $request->('unknown'), $token{$i})->{key}, 'a member that is cut off gives no lock');
	close($_) for @calls;
	$cluster->sql($leader, "SELECT quorum.delete('waited/first')");
	ok(call($leader, '/lock/lock', $request->($_), $token{$leader})->{key}, "$_: the repeated call gets the lock") for 'waited', 'unknown';
	$cluster->heal;
	ok($cluster->wait_until('the deletion', sub { !$exists->($leader, 'q') }), 'the member gives up a place that still waits');
	sleep(2);
	ok($exists->($leader, $_), "$_: the first call does not take the lock away") for 'waited', 'unknown';

	# A call ends just before its turn, and is not repeated.
	$cluster->sql($leader, "SELECT quorum.put('abandoned/first', '')");
	my $call = $begin->('abandoned');
	$cluster->wait_until('it waits', sub { $exists->($i, 'abandoned') }) or die 'no place';
	$cluster->set_links('freeze', $cluster->links_between([$i], [ $leader, $other ]));
	close($call);
	$cluster->sql($leader, "SELECT quorum.delete('abandoned/first')");
	ok(!call($i, '/kv/range', { key => 'eA==' }, $token{$i})->{header}, 'its member is still cut off');
	$cluster->heal;
	ok($cluster->wait_until('the deletion', sub { !$exists->($leader, 'abandoned') }), 'a late deletion takes a first key that no other call knows');
}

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

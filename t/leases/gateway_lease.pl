# The Lease service of etcd's interface: every field and refusal, streams of renewals,
# expiry, changes of leader and the loss of the quorum meanwhile.
#
# Tier: ci
# Needs: nothing
# Also in: quick, main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/gateway_lease.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdConsole;
use Gateway 'reload_gateway';
use Grpc qw(b64 unb64 key_of range_of);
use HTTP::Tiny;
use JSON::XS;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Leases qw(await_lessor lease_term);
use QuorumCluster;
use RawClient;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('gateway_lease', gateway => 1, conf => "pg_quorum.request_timeout = '60s'\npg_quorum.lease_checkpoint_interval = '1d'")->start;
my @members = $cluster->members;
my %grpc    = map { $_ => Grpc->new($cluster->endpoint($_)) } @members;
my ($true)  = (JSON::XS::true);

# Through another member each time, so that questions and commands take all ways.
my $turn = 0;
sub any { return $grpc{ $members[ $turn++ % @members ] } }

sub grant  { my (%lease) = @_; return any()->done('Lease/LeaseGrant', \%lease) }
sub ttl    { my ($id, %more) = @_; return any()->done('Lease/LeaseTimeToLive', { ID => $id, %more }) }
sub renew  { my ($id) = @_; return any()->done('Lease/LeaseKeepAlive', [ { ID => $id } ]) }
sub put    { my ($key, $lease) = @_; return any()->done('KV/Put', key_of($key, lease => $lease)) }
sub count  { my ($key) = @_; return any()->done('KV/Range', key_of($key))->{count} // 0 }
sub listed { my ($i) = @_; return join(' ', map { $_->{ID} } @{ $grpc{$i}->done('Lease/LeaseLeases')->{leases} // [] }) }

# ---------------------------------------------------------------------------
# Fields and refusals
# ---------------------------------------------------------------------------

{
	my $before = any()->done('KV/Range', key_of('x'))->{header}{revision};
	my $granted = grant(TTL => 600);
	cmp_ok($granted->{ID}, '>', 0, 'an id is chosen');
	is($granted->{TTL}, 600, 'and the TTL granted');
	is($granted->{header}{revision}, $before, 'a grant makes no revision');
	isnt(grant(TTL => 600)->{ID}, $granted->{ID}, 'another id next time');
	my $from = time();
	my $term = lease_term($cluster, 1);
	is(grant(TTL => 600, ID => 1234)->{ID}, 1234, 'an id of the client');
	is(any()->refusal('Lease/LeaseGrant', { TTL => 5, ID => 1234 }), '9 etcdserver: lease already exists', '... which must be new');
	is(any()->refusal('Lease/LeaseGrant', { TTL => 9_000_000_001 }), '11 etcdserver: too large lease TTL', 'a TTL that is too long');
	is(grant(TTL => $_)->{TTL}, 2, "a TTL of $_ is raised") for (-5, 0, 1);

	is(any()->refusal('Lease/LeaseRevoke', { ID => 999 }), '5 etcdserver: requested lease not found', 'revoking what is not there');
	my $none = ttl(999);
	is($none->{TTL}, -1, 'the time of what is not there');
	is($none->{ID}, 999, '... with its id');
	is($none->{grantedTTL}, undef, '... and no more');
	my $renewed = renew(999);
	is($renewed->{TTL}, undef, 'a renewal of what is not there: 0, and no error');
	is($renewed->{ID}, 999, '... with its id');

	put("l/$_", 1234) for qw(b a);
	my $time = ttl(1234, keys => $true);
	my $added = lease_term($cluster, 1) == $term ? 0 : 1;    # by a new leader
	ok($time->{TTL} >= 599 - (time() - $from) && $time->{TTL} < 600 + $added, 'the time that is left, in whole seconds');
	is($time->{grantedTTL}, 600, 'the time that was granted');
	is(join(' ', map { unb64($_) } @{ $time->{keys} }), 'l/a l/b', 'its keys');
	is(ttl(1234)->{keys}, undef, '... for those who ask for them');
	$from = time();
	is(renew(1234)->{TTL}, 600, 'a renewal');
	cmp_ok(ttl(1234)->{TTL}, '>=', 599 - (time() - $from), '... begins anew');

	my $revision = any()->done('KV/Range', key_of('x'))->{header}{revision};
	is(any()->done('Lease/LeaseRevoke', { ID => 1234 })->{header}{revision}, $revision + 1, 'revoking makes one revision');
	is(count('l/a') + count('l/b'), 0, 'the keys are gone');
	is(renew(1234)->{TTL}, undef, 'and cannot be renewed');

	# more keys than are read at a time
	grant(TTL => 600, ID => 1235);
	$cluster->sql(1, "SET pg_quorum.commit_mode = immediate; SELECT count(quorum.txn(NULL, ops))
		FROM (SELECT array_agg(quorum.op_put('l/' || i, '', lease => 1235)) AS ops FROM generate_series(10000, 13071) i GROUP BY i / 100) t");
	is(join(' ', map { unb64($_) } @{ ttl(1235, keys => $true)->{keys} }), join(' ', map { "l/$_" } 10000 .. 13071), 'a lease with many keys');
	any()->done('Lease/LeaseRevoke', { ID => 1235 });
}

# ---------------------------------------------------------------------------
# Lists
# ---------------------------------------------------------------------------

{
	for my $lease (@{ $grpc{1}->done('Lease/LeaseLeases')->{leases} })
	{
		# one of two seconds may have expired since
		$grpc{1}->call('Lease/LeaseRevoke', { ID => $lease->{ID} });
	}
	grant(TTL => 3000, ID => 1);
	grant(TTL => 1000, ID => 2);
	grant(TTL => 2000, ID => 3);
	$cluster->sql($_, 'SELECT quorum.read_barrier()') for @members;
	is(listed($_), '2 3 1', "n$_ lists leases, those that expire soonest first") for @members;
	$grpc{1}->done('Lease/LeaseRevoke', { ID => $_ }) for 1 .. 3;
	for (1 .. 10)
	{
		my $client = RawClient->http2($cluster->endpoint(1));
		$client->call(2 * $_ + 1, '/etcdserverpb.Lease/LeaseGrant', "\x08\xff\x7f") for 0 .. 249;    # TTL 16383
		$client->status(2 * $_ + 1) for 0 .. 249;
	}
	is(scalar @{ $grpc{1}->done('Lease/LeaseLeases')->{leases} }, 2500, 'many leases');
}

# ---------------------------------------------------------------------------
# Streams of renewals
# ---------------------------------------------------------------------------

{
	grant(TTL => 600, ID => $_) for 1 .. 3;
	my ($long, $short) = $ENV{PGQ_SOAK} ? (3000, 200) : (600, 40);
	my $many = any()->call('Lease/LeaseKeepAlive', [ map { { ID => 1 + $_ % 4 } } 1 .. $long ]);
	is($many->{code}, 0, "a stream of $long renewals");
	is(join(' ', map { $_->{ID} } @{ $many->{responses} }), join(' ', map { 1 + $_ % 4 } 1 .. $long), '... is answered in their order');
	is(scalar(grep { ($_->{TTL} // 0) != ($_->{ID} == 4 ? 0 : 600) } @{ $many->{responses} }), 0, '... each rightly');
	is(scalar @{ any()->call('Lease/LeaseKeepAlive', [])->{responses} }, 0, 'a stream without any');

	# many streams at a time
	my $console = EtcdConsole->new;
	my @streams = map { $console->open($cluster->endpoint(1 + $_ % 3), 'Lease/LeaseKeepAlive') } 1 .. 9;
	for my $n (1 .. $short)
	{
		$_->send({ ID => 1 + $n % 3 }) for @streams;
		$console->listen(0);
	}
	my $right = 0;
	for my $stream (@streams)
	{
		$stream->close;
		$stream->end(120);
		$right += grep { $_->{TTL} == 600 } @{ $stream->{responses} };
	}
	is($right, 9 * $short, 'nine streams at a time');
}

# ---------------------------------------------------------------------------
# Expiry, and changes of leader
# ---------------------------------------------------------------------------

{
	my $term = lease_term($cluster, 1);
	my $ttl  = $ENV{FAULT_POINTS} ? 450 : 30;
	grant(TTL => $ttl, ID => $_) for 51, 50;
	put('e/dies',  50);
	put('e/lives', 51);
	ttl(50);    # answered when the leader has begun to count its time
	my $third = sub { $cluster->advance_clock($ttl / 3); renew(51) };
	$third->() for 1 .. 2;
	is(count('e/dies'), 1, 'a lease does not expire before its time');
	$third->();
	ok(await_lessor($cluster, 1, $term, sub { count('e/dies') == 0 }, sub { $third->() for 1 .. 3 }), 'a lease expires, and its key with it');
	is(count('e/lives'), 1, 'one that is renewed does not');
	is(ttl(50)->{TTL}, -1, 'nothing is left of the other');

	# renewals go on while the leader dies
	my $victim = $cluster->leader;
	my ($other) = grep { $_ != $victim } @members;
	delete $grpc{$victim};
	@members = grep { $_ != $victim } @members;
	$cluster->kill_postmaster($victim);
	my $lost = 0;
	my $answered = sub {
		my $answer = $grpc{$other}->call('Lease/LeaseKeepAlive', [ { ID => 51 } ]);
		$lost++ if $answer->{code} == 0 && !$answer->{responses}[0]{TTL};
		return $answer->{code} == 0;
	};
	$cluster->wait_until('a renewal', $answered);
	for (1 .. 4)
	{
		$cluster->advance_clock($ttl / 3);
		$cluster->wait_until('a renewal', $answered);
	}
	is($lost, 0, 'no renewal is told that the lease is gone');
	is(count('e/lives'), 1, 'a lease outlives its leader while it is renewed');
	$cluster->start_member($victim);
	$cluster->agreed;
	$cluster->await_gateways;
	@members = $cluster->members;
	$grpc{$victim} = Grpc->new($cluster->endpoint($victim));
	$term = lease_term($cluster, 1);
	$cluster->advance_clock($ttl);
	my $gone = await_lessor($cluster, 1, $term, sub { count('e/lives') == 0 }, sub { $cluster->advance_clock($ttl) });
	ok($gone, 'and ends when it is renewed no more');
}

# ---------------------------------------------------------------------------
# The gateway ends while streams are open, and without a quorum
# ---------------------------------------------------------------------------

{
	grant(TTL => 600, ID => 60);
	my $stream = $grpc{1};
	my $renewing = sub {
		my $page = HTTP::Tiny->new(timeout => 120)->get('http://' . $cluster->endpoint(1) . '/metrics')->{content};
		return ($page =~ /^grpc_server_msg_sent_total\{grpc_method="LeaseKeepAlive".* (\d+)$/m)[0];
	};
	my $before = $renewing->();
	my $pid = $cluster->worker_pid(1, 'pg_quorum gateway');
	$stream->send_call('Lease/LeaseKeepAlive', [ map { { ID => 60 } } 1 .. 20000 ]);
	$cluster->wait_until('renewals', sub { $renewing->() > $before }) or die 'the stream does not begin';
	$cluster->sql(1, "SELECT pg_terminate_backend($pid)");
	my $answer = $stream->answer;
	note("the stream ended with $answer->{code} $answer->{message} after " . @{ $answer->{responses} } . ' renewals');
	is(scalar(grep { $_->{TTL} != 600 } @{ $answer->{responses} }), 0, 'what was answered was right');
	ok($cluster->worker_came_back(1, 'pg_quorum gateway', $pid), 'the gateway comes back');
	$cluster->await_gateways;
	$grpc{1} = Grpc->new($cluster->endpoint(1));
	is($grpc{1}->done('Lease/LeaseKeepAlive', [ { ID => 60 } ])->{TTL}, 600, 'and renews');

	$cluster->agreed;
	ok( $cluster->wait_until(
			'a renewal without a round',
			sub {
				my ($leader, $follower) = ($cluster->leader, $cluster->followers);
				my $rounds = sub { $cluster->sql($leader, 'SELECT read_rounds FROM quorum.pg_stat_quorum') };
				my $so_far = $rounds->();
				return $grpc{$follower}->done('Lease/LeaseKeepAlive', [ { ID => 60 } ])->{TTL} == 600 && $rounds->() == $so_far;
			}),
		'a renewal through a follower needs no read round');

	# A leader that was paused has counted no ticks, and believes that a quorum has just
	# answered.  The others could have replaced it meanwhile.
	$cluster->agreed;
	my $paused = $cluster->leader;
	my @workers = map { $cluster->worker_pid($_, 'pg_quorum raft') } $paused, $cluster->followers;
	$grpc{$paused}->done('Lease/LeaseKeepAlive', [ { ID => 60 } ]);
	reload_gateway($cluster->node($paused), $cluster->endpoint($paused), request_timeout => '1s');
	kill('STOP', @workers);
	sleep(0.6);
	kill('CONT', $workers[0]);
	my $after_pause = $grpc{$paused}->call('Lease/LeaseKeepAlive', [ { ID => 60 } ]);
	kill('CONT', @workers);
	reload_gateway($cluster->node($paused), $cluster->endpoint($paused), request_timeout => '60s');
	is($after_pause->{code}, 14, 'after a pause, a leader renews nothing before a quorum has answered');
	$cluster->agreed;

	my ($left, @gone) = ($cluster->leader, $cluster->followers);
	my $grpc = Grpc->new($cluster->endpoint($left));
	undef %grpc;
	$cluster->stop_immediately($_) for @gone;
	$cluster->wait_until('no leader', sub { ($cluster->try_sql($left, 'SELECT leader IS NULL FROM quorum.status') // '') eq 't' });
	reload_gateway($cluster->node($left), $cluster->endpoint($left), request_timeout => '500ms');
	is($grpc->refusal('Lease/LeaseKeepAlive', [ { ID => 60 } ]), '14 etcdserver: no leader', 'a renewal without a quorum');
	is($grpc->refusal('Lease/LeaseTimeToLive', { ID => 60 }), '14 etcdserver: no leader', 'a question for the time');
	is($grpc->refusal('Lease/LeaseGrant', { TTL => 600 }), '14 etcdserver: request timed out', 'a grant');
	is($grpc->refusal('Lease/LeaseRevoke', { ID => 60 }), '14 etcdserver: request timed out', 'a revocation');

	# A call waits for a leader until none has been known for three election timeouts.
	$cluster->advance_clock(3);
	is($grpc->refusal('Lease/LeaseKeepAlive', [ { ID => 60 } ], hasleader => 1), '14 etcdserver: no leader', 'who wants a leader is told at once');
	cmp_ok(scalar @{ $grpc->done('Lease/LeaseLeases')->{leases} }, '>', 1000, 'what is here is listed');
	reload_gateway($cluster->node($left), $cluster->endpoint($left), request_timeout => '60s');
	$cluster->start_member($_) for @gone;
	$cluster->agreed;
	is($grpc->done('Lease/LeaseKeepAlive', [ { ID => 60 } ])->{TTL}, 600, 'with a quorum it lives on');
}

is($cluster->differences, '', 'all members are equal');
is($cluster->findings, '', 'all pages are sound');

$cluster->stop;
done_testing();

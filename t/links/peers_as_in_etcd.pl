# Members as etcd's operators set them up: host names as names, several peer URLs, a new member
# with only what "etcdctl member add" prints, and a peer port that trusts whoever reaches it.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/peers_as_in_etcd.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl);
use Grpc qw(b64 key_of);
use IO::Socket::INET;
use JSON::XS;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new(
	'etcd_peers',
	members => 2,
	founders => 1,
	gateway => 1,
	login => 'user=quorum_peer sslmode=disable',
	hba => "local all all trust\nhost all quorum_peer 127.0.0.1/32 trust\n",
	conf => "pg_quorum.request_timeout = 1min\npg_quorum.max_learners = 2\n");

# The names differ in their last byte only.  Nobody listens at the first URL of each member.
my %name = map { $_ => join('.', ('h' x 62) x 4) . ".$_" } 1, 2;
my %urls = map { $_ => [ "http://127.0.0.1:$_", 'http://localhost:' . $cluster->port($_) ] } 1, 2;

sub listed
{
	my ($client) = @_;
	return { map { ($_->{name} // '') => $_ }
		  @{ $client->done('Cluster/MemberList', {})->{members} } };
}

$cluster->make_member(1, <<"CONF");
pg_quorum.member_name = '$name{1}'
pg_quorum.initial_cluster = '$name{1}=$urls{1}[0],$name{1}=$urls{1}[1]'
pg_quorum.initial_cluster_token = 'of its own'
CONF
$cluster->leader;
$cluster->await_gateways;
$cluster->await_secret;
my $first = Grpc->new($cluster->endpoint(1));
is($cluster->sql(1, 'SELECT name FROM quorum.status'), $name{1}, 'a name has 253 bytes');
is_deeply(listed($first)->{ $name{1} }{peerURLs}, $urls{1}, 'a founding member has several URLs');

# ---------------------------------------------------------------------------
# member add
# ---------------------------------------------------------------------------

like(
	$first->refusal('Cluster/MemberAdd', { peerURLs => $_ }),
	qr/^3 .*URLs are invalid/,
	"not added: @$_"
) for [ 'http://h:1', 'h:2' ], ['http://h:1,http://h:2'], [ 'http://h:1', 'http://h' ];
like(
	$first->refusal('Cluster/MemberAdd', { peerURLs => [ 'http://h:1', $urls{1}[1] ] }),
	qr/^9 .*already exists/,
	'each URL has one member');

my $other = $first->done('Cluster/MemberAdd', { peerURLs => ['http://127.0.0.1:3'] })->{member};
my $added = etcdctl($cluster->endpoint(1),
	qw(member add), $name{2}, '--peer-urls=' . join(',', @{ $urls{2} }));
like($added->{out}, qr/^Member +\w+ added to cluster/, 'a voter with two URLs is added')
  or diag($added->{err});
my %printed = $added->{out} =~ /^ETCD_(\w+)="(.*)"$/mg;
ok(!(grep { $_->{isLearner} } values %{ listed($first) }), 'nobody is listed as a learner');
like(
	$first->refusal('Cluster/MemberPromote', { ID => $other->{ID} }),
	qr/^9 .*can only promote a learner/,
	'or can be promoted');
my @learners = map {
	$first->done('Cluster/MemberAdd',
		{ peerURLs => ["http://127.0.0.1:$_"], isLearner => JSON::XS::true })->{member}
} 4, 5;
like(
	$first->refusal(
		'Cluster/MemberAdd', { peerURLs => ['http://127.0.0.1:6'], isLearner => JSON::XS::true }),
	qr/too many learner/,
	'pg_quorum.max_learners limits the true learners');
$first->done('Cluster/MemberRemove', { ID => $_->{ID} }) for $other, @learners;

$cluster->make_member(2, <<"CONF");
pg_quorum.member_name = '$printed{NAME}'
pg_quorum.initial_cluster = '$printed{INITIAL_CLUSTER}'
pg_quorum.initial_cluster_state = '$printed{INITIAL_CLUSTER_STATE}'
CONF
$cluster->await_gateways;
my $newcomer = Grpc->new($cluster->endpoint(2));
my $as_learner = 0;
ok( $cluster->wait_until(
		'a put',
		sub {
			my $answer = $newcomer->call('KV/Put', key_of('k', value => b64('v')));
			$as_learner++ if ($answer->{message} // '') =~ /learner/;
			return $answer->{code} == 0;
		}),
	'it joins without the token, and serves');
is($as_learner, 0, 'it has refused nothing as a learner');
my $status = $newcomer->done('Maintenance/Status', {});
ok(!$status->{isLearner}, 'nor does it say that it is one');
my $id = $status->{header}{member_id};
is_deeply(listed($newcomer)->{ $name{2} }{peerURLs}, $urls{2}, 'it has its name and its URLs');

my @moved = reverse @{ $urls{2} };
$first->done('Cluster/MemberUpdate', { ID => $id, peerURLs => \@moved });
is_deeply(listed($first)->{ $name{2} }{peerURLs}, \@moved, 'an update takes several URLs too');

# ---------------------------------------------------------------------------
# The peer port
# ---------------------------------------------------------------------------

sub message { my ($type, $body) = @_; return $type . pack('N', 4 + length($body)) . $body }
sub query { my ($text) = @_; return message('Q', "$text\0") }

# All that the server says to a client that logs in with these parameters and sends these bytes
sub answer_to
{
	my ($bytes, %parameters) = @_;
	my $socket = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $cluster->port(1))
	  or BAIL_OUT("no connection: $!");
	my $startup = message('',
			pack('N', 3 << 16)
		  . join('', map { "$_\0" } user => 'quorum_peer', database => 'postgres', %parameters)
		  . "\0");
	my $answer = '';
	syswrite($socket, $startup . $bytes . message('X', ''));
	1 while sysread($socket, $answer, 4096, length($answer));
	return $answer;
}

my $refused = qr/C42501\0Mrole "quorum_peer" may only make the calls of a member/;
my $hash = 'SELECT error, hash, compacted_revision FROM quorum.peer_hash(';
my $arguments = "1, '1', '-1'";
like(
	answer_to(query("$hash$arguments)")),
	qr/C\0\0\0.SELECT 1\0/s,
	'a call of a member is answered');
like(answer_to(query($_)), $refused, "refused: $_")
  for 'SELECT 1', 'no SQL', '', "ALTER ROLE quorum_peer PASSWORD 'x'",
  'CALL quorum.raft_stream(); SELECT 1', "$hash$arguments), pg_class",
  "${hash}pg_backend_pid())", "${hash}1, '1'::int, '1')";
like(answer_to(query("$hash$arguments)\0SELECT 1")), $refused, 'refused: text after a zero byte');
like(answer_to(query("${hash}1, '1', '1', '1')") . query('SELECT 1')),
	qr/C42883.*$refused/s, 'also after an error');
like(answer_to(message('P', "\0SELECT 1\0\0\0") . message('S', '')),
	$refused, 'refused: the extended protocol');
like(answer_to(message('F', pack('Nnnn', 89, 0, 0, 0))),
	$refused, 'refused: a call of a function by its OID');
like(answer_to(query('IDENTIFY_SYSTEM'), replication => 'database'),
	$refused, 'refused: replication');
my $started = answer_to('', options => '-c DateStyle=German', TimeZone => 'Asia/Tokyo');
like($started, qr/Z\0\0\0\x05I\z/, 'a login with settings is accepted');
unlike($started, qr/German|Tokyo/, 'but they have no effect');

is($cluster->sql(1, 'SET ROLE quorum_peer; SELECT 1'), 1, 'other sessions are not confined');

# ---------------------------------------------------------------------------
# member remove
# ---------------------------------------------------------------------------

my $founder = listed($first)->{ $name{1} }{ID};
ok( $cluster->wait_until(
		'the removal',
		sub {
			$newcomer->refusal('Cluster/MemberRemove', { ID => $founder }) =~
			  /^0 |member not found/;
		}),
	'the founder is removed');
ok( $cluster->wait_until(
		'a put', sub { $newcomer->call('KV/Put', key_of('k', value => b64('w')))->{code} == 0 }),
	'the new member goes on alone');

$cluster->stop;
done_testing();

# Connections between members: hostile bytes, ends of every kind, TLS.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/stream.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(allow_elections);
use IO::Select;
use IO::Socket;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use SteadyCluster;
use Test::More;
use Time::HiRes qw(sleep time);
use Timeout 'timed_out';

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('stream', members => 3, plain => [ 1 .. 3 ])->start;

# ---------------------------------------------------------------------------
# A client that speaks the protocol by hand
# ---------------------------------------------------------------------------

sub frame { my ($type, $body) = @_; return $type . pack('N', 4 + length($body)) . $body }

# Read until the server has said something of this type; its body, or undef
# when the connection ends first.
sub await
{
	my ($socket, $type) = @_;
	my $deadline = time() + QuorumCluster::NEVER;
	my $bytes = '';
	while (time() < $deadline)
	{
		while (length($bytes) >= 5)
		{
			my ($t, $length) = unpack('aN', $bytes);
			last if length($bytes) < 1 + $length;
			my $body = substr($bytes, 5, $length - 4);
			$bytes = substr($bytes, 1 + $length);
			return $body if $t eq $type;
		}
		next unless IO::Select->new($socket)->can_read(0.1);
		return undef unless sysread($socket, $bytes, 65536, length($bytes));
	}
	timed_out("a message of type $type");
	return undef;
}

# A session in COPY mode, as a member has it.
sub stream
{
	my ($i) = @_;
	return enter(IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $cluster->port($i)) // die "no connection: $!");
}

sub enter
{
	my ($socket) = @_;
	my $startup = pack('N', 196608) . join("\0", 'user', $cluster->superuser, 'database', 'postgres', '', '');
	syswrite($socket, pack('N', 4 + length($startup)) . $startup);
	defined await($socket, 'Z') or die 'no session';
	syswrite($socket, frame('Q', "CALL quorum.raft_stream()\0"));
	defined await($socket, 'G') or die 'no copy mode';
	return $socket;
}

# The header of a batch with this many bytes, or of a piece of it.
sub head
{
	my (%h) = @_;
	return pack('LLQ9L6', $h{magic} // 0x51504742, $h{version} // 4, $h{cluster} // 0, 0, $h{from} // 1, 1,
		$h{to} // 0, 0, $h{incarnation} // 1, $h{nonce} // 1, 0, 0, 0, $h{link} // 0, $h{batch} // 1, $h{length} // 0, $h{offset} // 0);
}

# The first message of a connection.  Its batch ends with tells_arrivals.
sub opening
{
	my ($batch, %h) = @_;
	$batch .= "\x80\x05\x01";
	return frame('d', head(%h, length => length($batch)) . $batch);
}

# ---------------------------------------------------------------------------
# Hostile bytes
# ---------------------------------------------------------------------------

my $leader = $cluster->leader;
my ($victim) = $cluster->followers;
my $worker = $cluster->worker_pid($victim, 'pg_quorum raft');
my $postmaster = $cluster->node($victim)->{_pid};
my ($own, $member) = split(/\|/, $cluster->sql($victim, 'SELECT cluster_id, member_id FROM quorum.status'));
$own    = hex($own)    if $own    =~ /[a-f]|^0/i || length($own) == 16;
$member = hex($member) if $member =~ /[a-f]|^0/i || length($member) == 16;

my %hostile = (
	'an empty message'            => frame('d', ''),
	'less than a head'            => frame('d', 'x' x 10),
	'no head'                     => frame('d', "\xff" x 1000),
	'another version'             => frame('d', head(version => 99)),
	'another cluster'             => opening('', cluster => 12345),
	'another addressee'           => opening('', cluster => $own, to => 777),
	'a length beyond all'         => 'd' . pack('N', 0xffffffff),
	'a length of two gigabytes'   => 'd' . pack('N', 0x7fffffff) . head(),
	'a length of nothing'         => 'd' . pack('N', 0),
	'another type'                => frame('Q', "SELECT 1\0"),
	'a type that does not exist'  => frame("\x01", 'x'),
	'the end of a copy'           => frame('c', ''),
	'a failed copy'               => frame('f', "no\0"),
	'the end of a session'        => frame('X', ''));

for my $what (sort keys %hostile)
{
	my $socket = stream($victim);
	syswrite($socket, $hostile{$what});
	my $error = await($socket, 'E');
	if ($what =~ /^the end|^a failed/)
	{
		ok(!defined $error && IO::Select->new($socket)->can_read(0) && !sysread($socket, my $rest, 1),
			"$what: the connection ends");
	}
	else
	{
		ok(defined $error, "$what: an error") or diag('none');
	}
	close($socket);
}

# What decodes as no batch is passed over; the stream goes on.
my $socket = stream($victim);
my %known = (cluster => $own, to => $member, from => 424242);
syswrite($socket, opening('', %known) . frame('d', head(%known, length => 3) . "\xff\xff\xff") x 3);
sleep(0.3);
ok(!IO::Select->new($socket)->can_read(0), 'a batch that does not decode does not end the stream');

# Neither do pieces of batches that do not fit together, or never come.
for my $piece ([ 9, 3 ], [ 9, 0 ], [ 9, 0 ], [ 9, 6 ], [ 9, 3 ], [ 9, 8 ], [ 9, 9 ], [ 2, 0 ], [ 0, 0 ], [ 0, 5 ], [ 0xffffffff, 0 ], [ 0xffffffff, 0xfffffffe ],
	[ 9, 0xffffffff ], [ 100_000_000, 0 ], [ 9, 0 ], [ 9, 3 ], [ 9, 6 ], [ 9, 6 ])
{
	syswrite($socket, frame('d', head(%known, length => $piece->[0], offset => $piece->[1], batch => 7) . "\xff\xff\xff"));
}
for my $n (1 .. 300)
{
	syswrite($socket, frame('d', head(%known, length => 100_000_000, from => $n, link => $n % 3) . "\xff\xff\xff"));
}
sleep(0.3);
ok(!IO::Select->new($socket)->can_read(0), 'nor do pieces of batches that do not fit together');

# Half a message holds nobody up, and neither does a connection that says nothing.
my @open = map { stream($victim) } 1 .. 5;
syswrite($_, substr(frame('d', head() . 'x' x 100000), 0, 50000)) for @open[ 0 .. 2 ];
$cluster->sql($leader, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('k' || n, 'v') FROM generate_series(1, 200) n");
is($cluster->sql($victim, "SELECT quorum.get('k200')"), 'v', 'half messages hold nobody up');
close($_) for @open, $socket;

is($cluster->worker_pid($victim, 'pg_quorum raft'), $worker, 'the worker has survived all of it');
is($cluster->node($victim)->{_pid}, $postmaster, 'and the server');
ok($cluster->node($victim)->poll_query_until('postgres',
	"SELECT count(*) = 0 FROM pg_stat_activity WHERE query LIKE 'CALL quorum.raft_stream%' AND application_name NOT LIKE 'pg_quorum/%'"),
	'no session is left behind');

# ---------------------------------------------------------------------------
# Ends of connections between members
# ---------------------------------------------------------------------------

my $streams = "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/%' AND query LIKE 'CALL%'";
ok($cluster->node($victim)->poll_query_until('postgres', "SELECT ($streams) >= 4"), 'two streams of each peer');
ok($cluster->node($victim)->poll_query_until('postgres', "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/%' AND (xact_start IS NOT NULL OR backend_xmin IS NOT NULL OR backend_xid IS NOT NULL)"),
	'none holds a snapshot or looks like a long transaction');

$cluster->under_load(
	'sessions of members terminated again and again',
	sub {
		for (1 .. ($ENV{PGQ_SOAK} ? 10 : 3))
		{
			for my $i ($cluster->members)
			{
				$cluster->sql($i, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/%'");
			}
			sleep(0.3);
		}
	});
ok($cluster->node($victim)->poll_query_until('postgres', "SELECT ($streams) >= 4"), 'they are all back');
is($cluster->differences, '', 'all members are equal');
$cluster->stop;

# ---------------------------------------------------------------------------
# TLS
# ---------------------------------------------------------------------------

my $secure = SteadyCluster->new('secure', members => 3,
	conf => "max_wal_size = '2GB'\npg_quorum.request_timeout = '60s'\npg_quorum.max_request_bytes = '32MB'")->start;
ok($secure->node(1)->poll_query_until('postgres',
	"SELECT count(*) >= 4 AND bool_and(s.ssl) FROM pg_stat_activity a JOIN pg_stat_ssl s USING (pid) WHERE application_name LIKE 'pg_quorum/%'"),
	'members talk by TLS');
$secure->sql(2, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('k' || n, repeat('v', 1000)) FROM generate_series(1, 500) n");
$secure->sql(1, "SELECT quorum.put('large', repeat('v', 1000000))");
is($secure->sql(3, "SELECT quorum.count('k', prefix => true)"), 500, 'writes arrive');
is($secure->sql(3, "SELECT length(quorum.get('large'))"), 1000000, 'large ones too');

# To hand over, a leader that is stopped needs the sessions of the other members until the end.
$leader = $secure->leader;
my $logged = -s $secure->node($leader)->logfile;
$secure->node($leader)->restart;
like(substr(slurp_file($secure->node($leader)->logfile), $logged), qr/shutdown request.*no longer leader.*shutting down/s,
	'a leader that is stopped hands over by TLS, too');
$secure->agreed;

$secure->under_load('a leader that dies, by TLS', sub {
	my $old = $secure->leader;
	$secure->kill_postmaster($old);
	allow_elections($secure);
	$secure->start_member($old);
	$secure->agreed;
});
my ($from) = $secure->followers;
$secure->sql($from, "SELECT quorum.put('larger', repeat('v', 20000000))");
is(join(' ', map { $secure->sql($_, "SELECT length(quorum.get('larger'))") } 1 .. 3), join(' ', (20000000) x 3),
	'and those that are sent in pieces');
is($secure->differences, '', 'all members are equal');

# A refusal that is not logged ends the session, so that nothing else stays out of the log.
($socket, my $theirs) = IO::Socket->socketpair(AF_UNIX, SOCK_STREAM, PF_UNSPEC);
my $client = fork() // die "no process: $!";
if ($client == 0)
{
	open(STDIN,  '<&', $theirs) and open(STDOUT, '>&', $theirs) and open(STDERR, '>', '/dev/null');
	exec(qw(openssl s_client -quiet -starttls postgres -connect), '127.0.0.1:' . $secure->port(1)) or POSIX::_exit(1);
}
close($theirs);
enter($socket);
my $stranger = "\x08\x01\x12\x08stranger";                  # Member: id, name
my $join = "\x12" . pack('C', length($stranger)) . $stranger;    # JoinRequest: member
syswrite($socket, opening("\x32" . pack('C', length($join)) . $join));
like(await($socket, 'E') // '', qr/no member "stranger"/, 'a stranger is refused');
syswrite($socket, frame('Q', "SELECT 'level ' || current_setting('log_min_messages')\0"));
is(await($socket, 'D'), undef, 'and can run no statement after that');
close($socket);
kill('TERM', $client);
waitpid($client, 0);
$secure->stop;

done_testing();

# What a member makes of the server at a peer's address: why it refuses, and that only a proof from
# the cluster's secret shows a successor.  The test plays that server.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/false_successor.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA qw(hmac_sha256 sha256);
use IO::Select;
use IO::Socket::INET;
use List::Util qw(first pairs);
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

use constant HEAD_BYTES => 104;
use constant SUCCESSOR => 13;

Psql::keep_all_sessions();
local $SIG{PIPE} = 'IGNORE';

my $cluster = QuorumCluster->new('false', members => 2, plain => [ 1, 2 ])->start;
sub says { my ($path) = @_; return $cluster->sql(1, "SELECT quorum.diagnose() #>> '{$path}'") }
ok($cluster->wait_until('a contact', sub { says('members,1,contact') eq 'answers' }),
	'a peer answers');

$cluster->sql(1, 'CHECKPOINT');
my $uid = pack('Q<', unpack('Q>', pack('H*', says('lineage,uid'))));
my $page = substr(
	slurp_file(
			$cluster->node(1)->data_dir . '/'
		  . $cluster->sql(1, "SELECT pg_relation_filepath('quorum.mvcc')")),
	0, 8192);
my $secret = first { substr(sha256($_), 0, 8) eq $uid } map { substr($page, $_, 32) } 0 .. 8160
  or die "no secret was found\n";
my $key = hmac_sha256('key for descendants', $secret);

$cluster->node(2)->stop;
ok($cluster->wait_until('silence', sub { says('members,1,contact') eq 'silent' }), 'and is silent');
my $listener = IO::Socket::INET->new(
	LocalAddr => '127.0.0.1',
	LocalPort => $cluster->port(2),
	Listen => 16,
	ReuseAddr => 1) or die "could not listen: $!\n";
my $sockets = IO::Select->new($listener);
my (@refusal, $forge, $inquiries);

sub message { my ($type, $body) = @_; return $type . pack('N', 4 + length $body) . $body }

sub error
{
	my ($code, $text, $proof) = @_;
	return message('E', "SERROR\0C$code\0M$text\0n" . ($proof // '') . "\0\0");
}

# The answer to what has arrived.  The member waits for each, except for those to its batches.
sub reply
{
	my ($input) = @_;
	my $ready = message('Z', 'I');
	return length $input == 8 ? 'N' : message('R', pack('N', 0)) . $ready if $input =~ /\A\0/;
	return
		message('T', pack('n Z* N n N n N n', 1, 'old', 0, 0, 16, 1, 0, 0))
	  . message('D', pack('n N/a', 1, 'f'))
	  . message('C', "SELECT 1\0")
	  . $ready
	  if $input =~ /\AQ.{4}SELECT/s;
	return message('G', pack('C n', 1, 0)) if $input =~ /\AQ/;
	return '' if $input !~ /\Ad/;
	my ($challenge) = substr($input, 5 + HEAD_BYTES) =~ /\A\xea\x02[\x80-\xff]?.\x0a\x10(.{16})/s
	  or return error(@refusal);
	$inquiries++;
	return error('PQ009', 'end of the inquiry', $forge->($challenge));
}

sub serve_until
{
	my ($condition) = @_;
	return $cluster->wait_until(
		'the member',
		sub {
			for (1 .. 30)
			{
				for my $socket ($sockets->can_read(0.005))
				{
					if ($socket == $listener) { $sockets->add(scalar $listener->accept) }
					elsif (sysread($socket, my $input, 65536)) { syswrite($socket, reply($input)) }
					else { $sockets->remove($socket) }
				}
			}
			$cluster->advance_clock(0.5) if $ENV{FAULT_POINTS};
			return $condition->();
		});
}

$forge = sub { '' };
for my $case (
	pairs(
		login => [ '42501', 'denied' ],
		not_joined => [ 'PQ003', 'not yet' ],
		quarantined => [ '55000', 'member is quarantined' ],
		disowns => [ 'PQ002', 'removed' ],
		other_cluster => [ 'PQ007', 'another cluster' ]))
{
	@refusal = @{ $case->value };
	ok(serve_until(sub { says('members,1,contact') eq $case->key }),
		'a refusal is known as ' . $case->key);
	like(
		($cluster->sql_error(1, 'SELECT quorum.new_cluster(0, force => false)'))[1],
		qr/could run beside another.*refuses the login/s,
		'which prevents a new cluster'
	) if $case->key eq 'login' && serve_until(sub { says('leader') eq '' });
}

# An InquiryAnswer: a successor that works, and has left members behind
my $answer = "\x0a"
  . pack('C/a', "\x09another!\x18" . chr(SUCCESSOR) . "\x20\x01\x42\x02n2")
  . "\x11$uid\x20\x01";

sub sealed
{
	my ($prefix, $with) = @_;
	return unpack('H*', $answer . hmac_sha256($prefix . $answer, $with));
}

for my $case (
	pairs(
		'another key' => sub { sealed("!$_[0]", $uid) },
		'another challenge' => sub { sealed('!' . 'x' x 16, $key) },
		'a changed text' => sub { sealed("!$_[0]", $key) =~ s/6e32/6e33/r },
		'no digits' => sub { 'z' x 100 },
		'too many digits' => sub { '0' x 5000 }))
{
	($forge, $inquiries) = ($case->value, 0);
	serve_until(sub { $inquiries > 1 }) or die "the member does not ask\n";
	is(says('members,1,contact') . says('lineage,relative'),
		'other_cluster', 'an answer with ' . $case->key . ' counts for nothing');
}
$forge = sub { sealed("!$_[0]", $key) };
ok( serve_until(sub { says('role') eq 'quarantined' }),
	'the same answer with its proof stops the member');
unlike(
	slurp_file($cluster->node(1)->logfile),
	qr/"pg_quorum raft" .*exited/,
	'its worker has never failed');

$cluster->stop;
done_testing();

# A machine that does not answer stops nobody else, and a member without a leader names those that it
# cannot reach.
#
# Tier: ci
# Needs: hosts
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/silent_machine.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new;
my ($n1, $n2, $n3) = map { $bed->add("n$_") } 1 .. 3;

sub status
{
	my ($host, $column) = @_;
	return $host->try_sql("SELECT $column FROM quorum.status") // 'no answer';
}

# Write on a member until it has given up an attempt to connect to a silent machine.  Passes if no
# write fails.
sub writes_go_on
{
	my ($host, $name) = @_;
	my $known = length($host->server_log);
	my $session = $host->session;
	my $error;
	my $ended = $bed->wait_until(
		'an attempt to connect that times out',
		sub {
			my $answer = $session->query("SELECT quorum.put('a', 'b') > 0") // 'no answer';
			$error = $answer if $answer ne 't';
			return $error
			  || substr($host->server_log, $known) =~ /could not talk to member.* timed out$/m;
		});
	return is($error // ($ended ? 'none' : 'no timeout'), 'none', "$name: no write fails");
}

$n1->create;
$bed->isolate($n2);
$n1->sql("SELECT quorum.member_add('n2', 'host=@{[ $n2->address ]} port=5440')");
$bed->heal;
$bed->drop($n1, $n2, only => 'new');
my $joining =
  $n2->start([ 'pg_quorum', 'join', $n2->own_options, $n1->address ], stdin => $n1->token);
writes_go_on($n1, 'a newcomer behind a firewall');
$bed->heal;
is($joining->finish(120), 0, 'it joins when the firewall lets it') or diag($joining->errors);
$n2->adopt_member;
$n3->join_cluster($n1);

my $leader = $bed->leader;
my ($one, $other) = $bed->followers;
$bed->isolate($one);
writes_go_on($leader, 'a silent follower');
ok($bed->wait_until('no reason', sub { status($leader, 'reason') eq '' }), 'the leader is well');
my @names = map { $_->name } $leader, $other;
my $reason;
$bed->wait_until('two names', sub { ($reason = status($one, 'reason')) =~ /reached: n\d, n\d/ });
like(
	$reason,
	qr/^There is no leader\.  These members cannot be reached: (?:$names[0], $names[1]|$names[1], $names[0])\.$/,
	'the follower names the others');
$bed->heal;
ok($bed->wait_until('no reason', sub { status($one, 'reason') eq '' }), 'until it reaches them');

# Its kernel acknowledges everything, so the links stay open.
$leader = $bed->leader;
($one, $other) = $bed->followers;
$_->freeze(network => 1) for $leader, $other;
ok( $bed->wait_until(
		'two names',
		sub { status($one, 'reason') =~ /^There is no leader\..* reached: n\d, n\d\.$/ }),
	'members that are frozen are named');

# A kernel may still repeat an answer that the partition has lost, which counts as a sign of life.
ok( $bed->wait_until(
		'two names',
		sub {
			($one->psql("SET pg_quorum.request_timeout = '100ms'; SELECT quorum.get('a')"))[2] =~
			  /57P03: no leader is known.*cannot be reached: n\d, n\d\./s;
		}),
	'also in the error of a call');
$_->thaw for $leader, $other;

done_testing();

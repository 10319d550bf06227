# A removed member serves nobody but its operator, and a backup that may lack writes must be asked for.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/members/removed_member.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2) = map { $bed->add("n$_") } 1, 2;
my $url = 'http://127.0.0.1:2379';
$n1->create('--client-url', $url, '--anonymous');
$n2->join_cluster($n1);
$n1->must('pg_quorum role app --password', stdin => 'secret');
$n1->sql(q{CREATE ROLE own LOGIN PASSWORD 'secret' IN ROLE quorum_reader});
$n1->sql(q{SELECT quorum.put('a', 'old')});

# The status, and all that the command has said
sub outcome
{
	my ($host, $command) = @_;
	my ($status, @texts) = $host->run($command);
	return "$status: " . join('', @texts);
}

sub conninfo
{
	my ($role, @hosts) = @_;
	my $hosts = join(',', map { $_->address } @hosts);
	my $password = $role eq 'tester' ? 'tester' : 'secret';
	return "host=$hosts port=5440 dbname=postgres user=$role password=$password";
}

sub ask { my ($sql, @login) = @_; return join(' ', $n2->psql($sql, on => conninfo(@login))) }

sub call
{
	my ($path, $request) = @_;
	return outcome($n1, [ qw(curl --silent --data), $request, "$url/v3/$path" ]);
}

my $range = '{"key": "YQ==", "serializable": true}';
my $own_copy = q{SELECT quorum.get('a', serializable => true)};
my @stale_reads = (
	$own_copy,
	q{SELECT quorum.get('a', max_staleness => '1 day')},
	q{SET pg_quorum.keys_consistency = serializable; SELECT value FROM quorum.keys});
my %calls = (
	'kv/range' => $range,
	'kv/txn' => qq({"success": [{"request_range": $range}]}),
	map { ($_ => '{}') } qw(maintenance/snapshot maintenance/hashkv cluster/member/list));

sub serves_only_operator
{
	my ($state) = @_;
	for my $role (qw(own tester))
	{
		like(ask($_, $role, $n1), qr/57P03/, "$state: not $role: $_") for @stale_reads;
	}
	like(
		outcome($n2, [ qw(psql -Xc), 'SELECT 1', conninfo('app', $n1) ]),
		qr/FATAL: +this member is not part of its cluster/,
		"$state: a role of the cluster cannot log in");
	like(ask('SELECT 1', 'own', $n1), qr/\A0 1/, "$state: one of the server can");
	like(call($_, $calls{$_}), qr/server stopped/, "$state: no $_") for sort keys %calls;
	like(call('maintenance/status', '{}'), qr/"version"/, "$state: but the status");
	is($n1->sql($own_copy), 'old', "$state: the operator reads the old keys");
	return;
}

sub saves_only_on_purpose
{
	my ($state, $host) = @_;
	my $file = "/srv/$state";
	like(
		outcome($host, "pg_quorum backup $file"),
		qr/\A1: .*may lack writes.*--stale/s,
		"$state: a backup fails");
	ok(!-e $host->path($file), "$state: and leaves no file");
	like(outcome($host, "pg_quorum backup --stale $file && grep -a old $file >/dev/null"),
		qr/\A0: /, "$state: --stale saves the keys");
	return;
}

like(ask($_, 'own', $n1), qr/\A0 old/, "a member answers: $_") for @stale_reads;
like(call('kv/range', $range), qr/b2xk/, "also through etcd's API");
is(outcome($n1, 'pg_quorum backup --stale /srv/sound'), '0: ',
	'with a majority, --stale is silent');

$n2->pg_quorum(qw(stop --yes));
saves_only_on_purpose('alone', $n1);
$n2->pg_quorum('start');
$bed->leader($n1, $n2);

my $session = $n2->session(on => conninfo('app', $n1));
is($session->query($own_copy), 'old', 'an application has a session');
$n2->pg_quorum(qw(remove n1 --yes));
$bed->wait_until('the removal', sub { $n1->sql('SELECT role FROM quorum.status') eq 'removed' });
$n2->sql(q{SELECT quorum.put('a', 'new')});
my $sessions = q{SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'};
ok($bed->wait_until('its end', sub { $n1->sql($sessions) == 0 }), 'the removal ends it');
like(ask($own_copy, 'app', $n1, $n2), qr/\A0 new/, 'the next one is on the next member');
serves_only_operator('removed');
saves_only_on_purpose('removed', $n1);
like(outcome($n1, 'pg_quorum doctor'), qr/was removed.*pg_quorum rejoin/s, 'doctor knows the way');

# While it asks to be taken in again, it still has the old keys.
$n2->pg_quorum(qw(stop --yes));
$n1->psql(q{SET statement_timeout = '2s'; SELECT quorum.rejoin()});
is($n1->sql('SELECT role FROM quorum.status'), 'joining', 'it asks to rejoin');
serves_only_operator('asking');

$n2->pg_quorum('start');
$n1->must('pg_quorum rejoin --yes', stdin => $n2->token);
like(ask($own_copy, 'app', $n1), qr/\A0 new/, 'after "rejoin" it serves again');

done_testing();

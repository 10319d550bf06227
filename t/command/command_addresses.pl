# The command pg_quorum with IPv4, IPv6 and names that have both, with addresses and name
# servers that are silent, and with clocks that differ.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_addresses.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n3, $n4, $mute) = map { $bed->add($_) } qw(n1 n3 n4 mute);
my $n2 = $bed->add('n2', family => 6);
my @bin = ('--bin', Hosts::Member::bin());

# The status of the command, and all that it has printed
sub command
{
	my ($host, $token, @arguments) = @_;
	my ($status, $output, $errors) = $host->run([ 'pg_quorum', @arguments ], stdin => $token);
	return "$status: $errors$output";
}

sub join_as
{
	my ($host, $token, $own, @rest) = @_;
	return command($host, $token, 'join', '--name', $host->name, @bin, '--address', $own, @rest);
}

like(
	command($n1, '', qw(create --name n1 --address), $_),
	qr/^1: .*"\Q$_\E" is not an address/,
	"$_ is refused")
  for 'http://db1', '10.0.1', '[fd77::1', 'fd77:::1', '[fd77::1]:0', 'db1:port',
  'db1 sslmode=disable', 'fe80::1%eth0';
like(
	command($n1, '', qw(create --name n1 --address db1:5441 --port 5442)),
	qr/^1: .*port 5441, but --port is 5442/,
	'so are two ports');
like(
	command($n1, '', qw(create --name n1 --address db1 --client-url), $_),
	qr/^1: .*is not a URL/,
	"and the URL $_") for '127.0.0.1:2379', 'http://::1:2379';
is($n1->must('ls /etc/pg_quorum'), '', 'nothing was made');

# Each clock is ahead of another one.
$n1->set_clock(600);
$n3->set_clock(1200);

my $told =
  $n1->create('--address', '[' . uc($n1->ipv6) . ']:5441', '--client-url', 'http://[::1]:2379');
my ($printed, $token) = $told =~ /--address ADDRESS (\S+)\n.*\n +(\S+)/;
is( $printed,
	"'[" . $n1->ipv6 . "]:5441'",
	'the invitation has an IPv6 address in brackets, quoted for the shell');
like(
	join_as($n2, $token, $n2->ipv6, $printed =~ s/'//gr),
	qr/^0: .*has joined/s,
	'a machine joins with IPv6 only, and its clock behind');
like($n1->must('exec 3<>/dev/tcp/::1/2379; printf "GET /version HTTP/1.0\r\n\r\n" >&3; cat <&3'),
	qr/etcdserver/, 'the gateway listens on IPv6');

like(
	join_as($n3, $n2->token, 'n3.test', '[' . $n2->ipv6 . ']'),
	qr/^0: .*has joined/s,
	'one joins under a name, with its clock ahead');
$bed->wait_until('the votes',
	sub { $n1->sql('SELECT count(*) FROM quorum.members WHERE NOT is_learner') == 3 });
is( $n1->sql(
		"SELECT string_agg(conninfo, ', ' ORDER BY name) FROM quorum.members WHERE name > 'n1' AND NOT is_learner"
	),
	'host=' . $n2->ipv6 . ' port=5440, host=n3.test port=5440',
	'both vote');
$n3->pg_quorum('renew');
ok( $bed->wait_until('a write', sub { $n3->try_sql("SELECT quorum.put('a', 'b')") }),
	'a new certificate from the clock that is ahead is valid at once');

$token = $n3->token;
$bed->partition($n4, $mute);

# Each command tries its port, so they must not share one.
my @waits = map {
	$n4->start([ qw(pg_quorum join --address), $n4->ipv4, @bin, @$_ ], stdin => $token, merge => 1)
  } [ qw(--name a), $mute->ipv4 ], [ qw(--name b --port 5441), $n1->ipv6 ],
  [qw(--name c --port 5442 none.test)];
$_->finish for @waits;
like(
	$waits[0]->output,
	qr/no member answers at \S+:5440: Connection timed out/,
	'a silent address is named');
like(
	$waits[1]->output,
	qr/no member answers at \[\S+\]:544[01]: Connection refused/,
	'one that refuses');
like($waits[2]->output, qr/could not look up "none.test"/, 'and a name that does not exist');

# The resolver alone would wait for minutes.  Meanwhile a server accepts, and says nothing.
$mute->append_file('/etc/resolv.conf', "options timeout:30 attempts:5\n");
$bed->silence_names;
$bed->partition($mute, $n3, only => 'data');
@waits = map {
	$mute->start(
		[ qw(pg_quorum join --address), $mute->ipv4, @bin, @$_ ],
		stdin => $token,
		merge => 1)
} [qw(--name a n3.test)], [ qw(--name b), $n3->ipv4 ];
$_->finish(120) for @waits;
like(
	$waits[0]->output,
	qr/"n3.test": the name server does not answer/,
	'a silent name server is named');
like($waits[1]->output, qr/accepts the connection, but does not answer/, 'and a silent server');
$bed->answer_names;

# The resolver puts IPv6 first.
$bed->nft('add rule bridge faults pass ip6 saddr '
	  . $n4->ipv6
	  . ' ip6 daddr '
	  . $n3->ipv6
	  . ' tcp dport 5440 drop');
like(
	$n4->must('getent ahosts n3.test'),
	qr/\A\Q${\ $n3->ipv6}\E /,
	'the first address of a name is silent');
like(
	join_as($n4, $token =~ s/...\z/aaa/r, $n4->ipv4, 'n3.test:5440'),
	qr/did not admit this one\n.*Make a new one/,
	'the member is reached at the second');

done_testing();

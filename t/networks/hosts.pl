# The test bed does what the other tests on hosts rely on.
#
# Tier: all
# Needs: hosts, haproxy
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/hosts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Certificates 'certificate_command';
use Test::More;
use Time::HiRes 'time';

my $bed = Hosts->new(volatile_disks => 1);
my ($one, $two) = map { $bed->add($_) } qw(one two);
my $six = $bed->add('six', family => 6);

is($one->must('hostname'), 'one', 'a host has its name');
is($one->must([qw(id -un)], user => 'postgres'), 'postgres', 'commands run as a user');
is_deeply(
	[ $one->run('cat; echo wrong >&2; exit 3', stdin => 'right') ],
	[ 3, 'right', 'wrong' ],
	'input, output and status');
$one->must('touch /etc/mark /srv/mark /var/lib/mark /run/mark /dev/shm/mark');
is( $two->must('ls /etc/mark /srv/mark /var/lib/mark /run/mark /dev/shm/mark 2>/dev/null | wc -l'),
	0, 'hosts have their own files');
ok(!-e '/etc/mark', 'which are not those of this machine');

# A server that returns each line, and a client that tells how far it got.
my $server = <<'PERL';
$SIG{CHLD} = 'IGNORE';
my $listener = IO::Socket::IP->new(LocalHost => '::', LocalPort => 7, Listen => 9, ReuseAddr => 1, V6Only => 0) or die;
syswrite(STDOUT, "listening\n");
while (1) { my $peer = $listener->accept or next; next if fork(); print $peer $_ while <$peer>; exit }
PERL
my $client = <<'PERL';
$| = 1;
my $peer = IO::Socket::IP->new(PeerHost => $ARGV[0], PeerPort => 7, Timeout => $ARGV[1]) or print("no connection\n"), exit;
print "connected\n";
while (<STDIN>)
{
	print $peer $_;
	print !IO::Select->new($peer)->can_read($ARGV[2]) ? "silence\n" : defined <$peer> ? "echo\n" : "closed\n";
}
PERL

sub serve
{
	my ($host) = @_;
	my $job = $host->start([ qw(perl -MIO::Socket::IP -e), $server ]);
	$job->hear(qr/listening/) or BAIL_OUT('no server');
	return $job;
}

# A call that should fail gets a second, and one that should work all the time it needs.
sub dial
{
	my ($from, $address, $expected) = @_;
	my $job = $from->start(
		[
			qw(perl -MIO::Socket::IP -MIO::Select -e),
			$client, $address, map { $expected eq $_ ? 1 : 120 } 'no connection', 'silence'
		]);
	$job->hear(qr/connect/);
	return $job;
}

sub answer
{
	my ($job, $line) = @_;
	my $before = $job->output;
	$job->send_line($line // 'hello');
	$bed->wait_until('an answer', sub { !$job->is_running || $job->output ne $before });
	return ($job->output =~ /(.*)\n\z/)[0];
}

sub call_is
{
	my ($from, $address, $expected, $name, $line) = @_;
	return is(answer(dial($from, $address, $expected), $line), $expected, $name);
}

my $echo = serve($two);
call_is($one, $two->ipv4, 'echo', 'IPv4');
call_is($six, 'two.test', 'echo', 'IPv6, by name');
call_is($six, $two->ipv4, 'no connection', 'a host with one family');

$bed->drop($two, $one);
call_is($one, $two->ipv4, 'no connection', 'packets are dropped');
call_is($six, $two->ipv6, 'echo', 'but not those of others');
$bed->heal;

my $open = dial($one, $two->ipv4, 'echo');
$bed->drop($one, $two, only => 'new');
call_is($one, $two->ipv6, 'no connection', 'new connections are dropped');
is(answer($open), 'echo', 'while old ones work');
$bed->heal;

$bed->drop($one, $two, only => 'data', port => 7);
call_is($one, $two->ipv4, 'silence', 'packets are dropped after the handshake');
$bed->heal;

$bed->drop($one, $two, only => 'large');
call_is($one, $two->ipv4, 'echo', 'small packets pass');
call_is($one, $two->ipv4, 'silence', 'large ones do not', 'x' x 1200);
$bed->heal;

$open = dial($one, $two->ipv4, 'silence');
$bed->forget_connections([ $one, $two ]);
is(answer($open), 'silence', 'a firewall forgets a connection');
call_is($one, $two->ipv4, 'echo', 'and lets a new one pass');
$bed->heal;

my $back = serve($one);
for my $case ([ drop => 'silence' ], [ reject => 'closed' ])
{
	my ($how, $expected) = @$case;
	$open = dial($one, $two->ipv4, $expected);
	$bed->bar($one, $two, 7, $how);
	is(answer($open), $expected, "$how: a bar ends the connections that a host has dialled");
	call_is($one, $_, 'no connection', "$how: it cannot dial $_") for $two->addresses;
	call_is($two, $one->ipv4, 'echo', "$how: but it can be dialled");
	$bed->heal;
}
call_is($one, $two->ipv4, 'echo', 'the bars are gone');

my $four = $bed->add('four', family => 4);
my $sidecar = $four->start_sidecar(7);
call_is($four, $two->ipv4, 'echo', 'a sidecar forwards');
$sidecar->signal('STOP');
call_is($four, $two->ipv4, 'silence', 'a stopped one only accepts');
$four->start_sidecar(7);
call_is($four, $two->ipv4, 'echo', 'the next one takes new connections');

$bed->forget_idle($one, 1);
$open = dial($one, $two->ipv4, 'silence');
sleep(2);
is(answer($open), 'silence', 'a firewall forgets an idle connection');
$bed->heal;

$open = dial($one, $two->ipv4, 'echo');
$two->delay(200, 20);
my $began = time();
is(answer($open), 'echo', 'a long wire');
cmp_ok(time() - $began, '>', 0.35, 'takes its time in both directions');
$two->delay(0);

$two->link_down;
call_is($one, $two->ipv4, 'no connection', 'a link is down');
$two->link_up;
call_is($one, $two->ipv6, 'echo', 'and up');

$two->freeze(network => 1);
call_is($one, $two->ipv4, 'silence', 'frozen processes');
$two->thaw;
$two->freeze;
call_is($one, $two->ipv4, 'no connection', 'a frozen machine');
$two->thaw;
call_is($one, $two->ipv4, 'echo', 'thawed');

my $old = $two->address;
$two->new_address;
call_is($one, $old, 'no connection', 'an old address');
call_is($one, 'two.test', 'echo', 'the name gives the new one');
$bed->silence_names;
is(($one->run('timeout 1 getent hosts two.test'))[0], 124, 'a silent name server');
$bed->answer_names;
$bed->silence_names(from => $one, reject => 1);
is(($one->run('getent hosts two.test'))[0], 2, 'it rejects one host');
call_is($six, 'two.test', 'echo', 'and answers another');
$bed->answer_names;

$one->set_clock(-86400);
cmp_ok(abs($one->must('date +%s') + 86400 - time()), '<', 600, 'a clock that is behind');
$one->must(certificate_command('/srv/one', key_type => 'ed25519', days => 2));
is(($two->run([qw(openssl x509 -checkend 90000)], stdin => $one->read_file('/srv/one.crt')))[0],
	1, 'also for openssl');
$one->set_clock(0);

my $boot = $two->must('cat /proc/sys/kernel/random/boot_id');
$open = dial($one, $two->ipv4, 'echo');
answer($open);
$two->must('touch /dev/shm/mark');
$two->power_cut;
ok(!$echo->is_running, 'a power cut ends the processes');
like($one->must("ss -Htn dst @{[ $two->ipv4 ]}"), qr/^ESTAB/m, 'and tells nobody');
$two->power_on;
is(answer($open), 'closed', 'the new kernel knows no old connection');
is($two->must('ls /dev/shm'), '', 'shared memory is gone');
isnt($two->must('cat /proc/sys/kernel/random/boot_id'), $boot, 'the boot id is new');

# The other tests on hosts show this too.
if ($ENV{PGQ_SOAK})
{
	$one->create;
	$two->join_cluster($one);
	my $session =
	  $six->session(on => 'host=two.test port=5440 dbname=postgres user=tester password=tester');
	is($session->query("SELECT quorum.put('a', 'b') > 0"), 't', 'a session from another host');
	is($two->sql("SELECT quorum.get('a')", on => $bed->leader), 'b',
		'SQL from one host to another');
	like($one->server_log, qr/ready to accept connections/, 'the log of a member');
}

done_testing();

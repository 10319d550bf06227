# Machines that can connect to each other in one direction only.  "join" and "pg_quorum etcd --check"
# name the port.  t/machines/random_serving.pl has what clients get from such a member.
#
# Tier: all
# Needs: hosts, etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/half_connected.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdProcess 'member_flags';
use Hosts;
use Launched;
use Test::More;
use Timeout 'eventually';

my $bed = Hosts->new;
my ($n1, $n2) = $bed->cluster(2);
my ($n3, $n4) = map { $bed->add($_) } qw(n3 n4);

# ---------- join ----------

# Returns the status and the output.
sub try_join
{
	my ($host) = @_;
	my @command = (qw(pg_quorum join), $host->own_options, $n1->address);
	my $job = $host->start(\@command, stdin => $n1->token, merge => 1);
	my $status = $job->finish(180);
	return ($status == 0 ? 'success: ' : 'failure: ') . $job->output;
}

sub port_of { my ($host) = @_; return quotemeta($host->address) . ':5440' }

$n1->pg_quorum(qw(transfer n1)) if $bed->leader != $n1;
my ($port2, $port4) = map { port_of($_) } $n2, $n4;
$bed->drop($n3, $n2, only => 'new');
like(
	try_join($n3),
	qr/\Afailure: .*cannot connect to member "n2" at $port2/s,
	'join names the port of a follower that it cannot reach');
$bed->heal;
like(try_join($n3), qr/\Asuccess: /, 'it succeeds when that is open');

$bed->drop([ $n1, $n2, $n3 ], $n4, only => 'new');
like(
	try_join($n4),
	qr/\Afailure: .*can connect to this machine at $port4/s,
	'join names its own port if nobody gets in');
$bed->heal;
$bed->drop($n2, $n4, only => 'new');
like(
	try_join($n4),
	qr/\Afailure: .*Check that "n2" can connect to this machine at $port4/s,
	'and if only a follower does not');
$bed->heal;
like(try_join($n4), qr/\Asuccess: /, 'it succeeds when all do');

$n4->pg_quorum(qw(stop --yes));
$bed->drop([ $n1, $n2, $n3 ], $n4, only => 'new');
$n4->run('pg_quorum start');
eventually(
	'doctor names the port of a member that nobody can dial',
	sub {
		($n4->run('pg_quorum doctor'))[1] =~ s/\s+/ /gr =~
		  /"n1" cannot be reached.*connect to port 5440/;
	});
$bed->heal;
$_->switch_off for $n1, $n2, $n3, $n4;

# ---------- the check before a takeover ----------

my @machines = map { $bed->add("e$_", family => 4) } 1 .. 3;

sub flags
{
	my ($host) = @_;
	my %url = map { ($_->name => 'http://' . $_->address . ':2380') } @machines;
	return member_flags(
		name => $host->name,
		data_dir => '/srv/etcd',
		client_url => 'http://127.0.0.1:2379',
		peer_url => $url{ $host->name },
		cluster => [ map { ($_ => $url{$_}) } sort keys %url ]);
}

sub check { return Launched->start($machines[0], [ '--check', flags($machines[0]) ])->outcome }

$bed->drop([ @machines[ 0, 1 ] ], $machines[2], only => 'new');
my @etcds = map { Launched->start($_, [ flags($_) ], command => ['etcd']) } @machines;
$_->await_ready for @etcds;
my $closed = quotemeta($machines[2]->address) . ':2380';
my $report = check();
like(
	$report,
	qr/\A1: .*Problem: member "e3" cannot be reached at its peer port, $closed/s,
	'etcd works with a closed peer port, and the check refuses it');
unlike($report, qr/"e2"/, 'it does not name the member that answers');
$bed->heal;
like(check(), qr/\A0: (?!.*cannot be reached)/s, 'it passes when the port is open');
$etcds[2]->stop;
like(
	check(),
	qr/\A0: .*Warning: member "e3" cannot be reached/s,
	'a member that is stopped is a warning');
$_->stop for @etcds[ 0, 1 ];
like(check(), qr/\A0: (?!.*cannot be reached)/s, 'and none when all are');

done_testing();

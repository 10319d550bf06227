# "pg_quorum etcd" with peer URLs of several ports and schemes, and on Unix sockets.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/peer_urls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Launched;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2) = map { $bed->add("n$_") } 1, 2;

sub start
{
	my ($host, $listen, $advertise, @flags) = @_;
	return Launched->start(
		$host,
		[
			'--name=' . $host->name, '--data-dir=' . Launched::DATA_DIR,
			"--listen-peer-urls=$listen", "--initial-advertise-peer-urls=$advertise",
			@flags
		]);
}

my $both = 'http://0.0.0.0:2380,http://0.0.0.0:7001';
my $two = '--initial-cluster=n1=http://n1.test:80,n2=http://n2.test:80';
like(
	start($n1, $both, 'http://n1.test:80', $two)->outcome,
	qr/\A1: .*--listen-peer-urls has several ports.*PostgreSQL/s,
	'a port is not guessed');
like(
	start($n1, 'unix://n1:1', 'http://n1.test:80', $two)->outcome,
	qr/\A1: .*--listen-peer-urls has only Unix.*PostgreSQL/s,
	'a member of several needs TCP');
like(
	start($n1, $both, 'http://n1.test:2380',
		'--initial-cluster=n1=http://n1.test:2380,n2=unix://n2:1')->outcome,
	qr/\A1: .*only Unix sockets for "n2"/s,
	'and so do the others');

my $alone = start($n1, 'unix://n1:1', 'unix://n1:1', '--data-dir=/srv/alone')->await_ready;
is($alone->insist(qw(put a b)), 'OK', 'a single member serves with a Unix socket');
is($n1->must('ss -Hltn "sport != 2379"'), '', 'and opens no port in its place');
$alone->stop;

my @flags = (
	'--peer-auto-tls',
	'--initial-cluster=n1=https://n1.test:7001,n2=http://n2.test:2380,n2=https://n2.test:7001');
my @members = (
	start(
		$n1, 'unix://n1:1,https://0.0.0.0:2380,https://0.0.0.0:7001',
		'https://n1.test:7001', @flags),
	start(
		$n2,
		'http://0.0.0.0:2380,https://0.0.0.0:7001',
		'http://n2.test:2380,https://n2.test:7001', @flags));
is($_->await_ready->insist(qw(put a b)), 'OK', $_->host->name . ' serves with several ports')
  for @members;
like(
	$members[1]->output,
	qr{WARNING:  http://0.0.0.0:2380 of --listen-peer-urls is not opened},
	'the log names what is left out');
$_->stop for @members;

done_testing();

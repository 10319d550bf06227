# Each member in turn is wiped, or restored from a snapshot, and started with a new token at its old
# address.  The new ones wait for each other, and then serve.
#
# Tier: ci
# Needs: hosts, etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/replaced_in_place.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd 'etcd_tool';
use Hosts;
use Launched;
use Test::More;

my $etcdutl = etcd_tool('etcdutl') // plan skip_all => 'etcdutl is not built';
my $bed = Hosts->new;
my @hosts = map { $bed->add("m$_") } 1, 2;
my @members;

sub url { my ($host) = @_; return 'http://' . $host->address . ':2380' }

sub launch
{
	my ($host, $token) = @_;
	return Launched->start($host,
		[ Launched::cluster_flags($host, \@hosts), '--initial-cluster-token', $token ]);
}

sub restore
{
	my ($host, $token) = @_;
	my %flags = (
		'--name' => $host->name,
		'--data-dir' => Launched::DATA_DIR,
		'--initial-cluster' => join(',', map { $_->name . '=' . url($_) } @hosts),
		'--initial-cluster-token' => $token,
		'--initial-advertise-peer-urls' => url($host));
	return $host->must([ $etcdutl, qw(snapshot restore /srv/saved.db), %flags ]);
}

# $prepare gets each host, after its data is gone.
sub replace_all
{
	my ($token, $prepare) = @_;
	for my $i (0 .. $#hosts)
	{
		$members[$i]->stop;
		$hosts[$i]->must([ qw(rm -r), Launched::DATA_DIR ]);
		$prepare->($hosts[$i], $token);
		$members[$i] = launch($hosts[$i], $token);
		next if $i == $#hosts;
		ok( $members[$i]->hear(qr/waits for the other members.*go on with the next one/s),
			"$token: a member waits while the old cluster has its peer's address");
	}
	$_->await_ready for @members;
	return $members[0]->insist(qw(get k --print-value-only));
}

@members = map { launch($_, 'old') } @hosts;
$_->await_ready for @members;
$members[0]->insist(qw(put k kept));
$_->insist(qw(get k)) for @members;
$_->insist(qw(snapshot save /srv/saved.db)) for @members;

is(replace_all('empty', sub { }), '', 'empty members form a new cluster');
is(replace_all('restored', \&restore), 'kept', 'and so do restored ones');
$_->stop for @members;

done_testing();

# Three members of the newest etcd under two running API servers of Kubernetes are taken over, and then
# go back to etcd, as docs/etcd/replace.md says.
#
# Tier: soak
# Needs: hosts, etcd-3.7, kubernetes
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/kubernetes/takeover_kubernetes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcd_tool);
use Hosts;
use IPC::Run;
use Kubernetes;
use PostgreSQL::Test::Utils;
use Takeover;
use Test::More;

etcd_tool($_)
  or plan(skip_all => "no $_: scripts/etcd-tools installs it")
  for qw(etcd etcdutl kubernetes/bin/kube-apiserver);
my $bed = Hosts->new;
my $store = Takeover->new($bed, etcd_tool('etcd'));
my @servers = map {
	Kubernetes->new(
		programs => etcd_tool('kubernetes/bin/kube-apiserver') =~ s{/[^/]*$}{}r,
		without_controllers => 1,
		etcd => [ '--etcd-servers=' . join(',', map { "http://$_" } $store->endpoints) ])
} 1, 2;

# A compaction would end the watches of what has not changed for long.
$_->start('--etcd-compaction-interval=0') for @servers;
my ($one, $two) = @servers;
is($one->kubectl(qw(create namespace shop)), 'namespace/shop created', 'a namespace is created');

# Each server has a watcher, and a writer that goes on whatever happens.
my (@seen, @watches, @writers);
my $folder = PostgreSQL::Test::Utils::tempdir();
for my $i (0, 1)
{
	$seen[$i] = "$folder/seen$i";
	push @watches,
	  IPC::Run::start($servers[$i]->command(qw(-n shop get configmaps --watch -o name)),
		'<', \undef, '>', $seen[$i], '2>&1');
	push @writers,
	  IPC::Run::start(
		[
			'sh',
			'-c',
			'n=0; until [ -e "$0" ]; do n=$((n + 1)); "$@" "s'
			  . $i
			  . '-$n" -o name; sleep 0.1; done',
			"$folder/end",
			@{ $servers[$i]->command(qw(-n shop create configmap)) }
		],
		'<',
		\undef,
		'>',
		"$folder/made$i",
		'2>',
		'/dev/null');
}

sub names_in
{
	my ($file) = @_;
	my @names = slurp_file($file) =~ m{^configmap/(s\d-\d+)\n}mg;
	return @names;
}

sub made
{
	return map { names_in("$folder/made$_") } 0, 1;
}

# Each object with its identity and its revision
sub objects
{
	my ($server) = @_;
	my $columns = 'custom-columns=N:.metadata.name,U:.metadata.uid,R:.metadata.resourceVersion';
	return map { join(' ', split(' ')) } split(
		/\n/,
		$server->kubectl(
			qw(get -A --no-headers), 'configmaps,namespaces,clusterroles,services',
			'-o', $columns));
}

my @before;

sub servers_go_on
{
	my ($when) = @_;
	for my $i (0, 1)
	{
		my $count = names_in("$folder/made$i");
		$one->await("$when: server $i creates objects",
			sub { names_in("$folder/made$i") >= $count + 3 });
	}
	my @made = made();
	for my $i (0, 1)
	{
		$one->await(
			"$when: the watch on server $i sees all " . @made . ' objects',
			sub {
				my %seen = map { ($_ => 1) } names_in($seen[$i]);
				return !grep { !$seen{$_} } @made;
			});
		my %count;
		is(join(' ', grep { $count{$_}++ } names_in($seen[$i])), '', "$when: and each once");
	}
	my %now = map { ($_ => 1) } my @now = objects($two);
	is(join(', ', grep { !$now{$_} && !/^extension-apiserver/ } @before),
		'', "$when: no object is lost or changed");
	@before = @now;

	# The servers answer from their caches.
	my %stored =
	  map { (s{.*/}{}r => 1) }
	  split(/\n/,
		($store->members)[0]->etcdctl(qw(get --prefix --keys-only /registry/configmaps/shop/)));
	is(join(' ', grep { !$stored{$_} } @made), '', "$when: the store has them");
	return;
}

servers_go_on('with etcd');
cmp_ok(scalar(@before), '>', 50, 'there are many objects');

$store->stop;
$store->start_pg_quorum;
is(($store->members)[2]->sql('SELECT count(*) FROM quorum.members'), 3, 'pg_quorum runs');
servers_go_on('with pg_quorum');

$store->go_back(etcd_tool('etcdutl'));
servers_go_on('with etcd again');
unlike(
	slurp_file($one->log_file('kube-apiserver')),
	qr/^panic|Terminating all watchers/m,
	'no server has failed, or ended its watches');

append_to_file("$folder/end", '');
$_->finish for @writers;
$_->kill_kill(grace => 5) for @watches;
$_->stop for @servers;
done_testing();

# The StatefulSet of docs/etcd/pods.md.  A real API server takes it, and its controllers make the
# pods.  No kubelet runs, so this file starts the command of each pod on a host, and asks its probes.
#
# Tier: soak
# Needs: hosts, kubernetes
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/kubernetes/statefulset.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Certificates 'certificate_command';
use Container;
use Etcd 'etcd_tool';
use File::Basename 'dirname';
use JSON::PP;
use Kubernetes;
use Launched;
use Manual qw(TOP text_of examples);
use Test::More;

my $program = etcd_tool('kubernetes/bin/kube-apiserver')
  or plan(skip_all => 'no kube-apiserver: "scripts/etcd-tools kubernetes" installs it');
my $bed = Hosts->new;
my $control = $bed->add('control');
my @nodes = map { $bed->add("node$_") } 0 .. 2;
my @names = map { "pg-quorum-$_.pg-quorum.default.svc" } 0 .. 2;

$control->must(certificate_command('/srv/ca', subject => '/CN=authority'));
for my $holder ([ tls => 'pg-quorum', @names ], [ client => 'app', $control->dns_name ])
{
	my ($file, $common_name, @dns_names) = @$holder;
	$control->must(
		certificate_command(
			"/srv/$file",
			subject => "/CN=$common_name",
			issuer => '/srv/ca',
			config => '/dev/null',
			extensions => [
				'extendedKeyUsage=serverAuth,clientAuth',
				'subjectAltName=' . join(',', map { "DNS:$_" } @dns_names)
			]));
}

# ----- What Kubernetes makes of the file

my $store =
  Launched->start($control, [ Launched::cluster_flags($control, [$control]) ])->await_ready;
my $kubernetes = Kubernetes->new(
	programs => dirname($program),
	etcd => [ '--etcd-servers=http://' . $control->address . ':2379' ]);
$kubernetes->start;
$kubernetes->await(
	'the namespace admits only restricted pods',
	sub {
		$kubernetes->kubectl(
			qw(label namespace default pod-security.kubernetes.io/enforce=restricted)) =~ /labeled/;
	});

my ($commands, $printed) = @{ (examples(text_of('docs/etcd/pods.md'), 'sh'))[0] };
$commands =~ s{--from-file=\K}{$control->path('/srv/')}ge;
$commands =~ s{ -f \K}{TOP . '/examples/kubernetes/'}e;
is(join('', map { $kubernetes->kubectl(split(' ')) . "\n" } $commands =~ /^kubectl (.*)/mg),
	$printed, 'the API server takes the objects without a warning');

my @pods;
$kubernetes->await(
	'the controller makes three pods at once',
	sub {
		@pods = @{ decode_json($kubernetes->kubectl(qw(get pods -o json)))->{items} };
		return @pods == 3;
	});
is_deeply([ map { "$_->{spec}{hostname}.$_->{spec}{subdomain}.default.svc" } @pods ],
	\@names, 'with the names of the certificate');
$kubernetes->stop;
$store->stop;

# ----- What a kubelet would do

# The arguments of a pod's container, with its variables expanded
sub arguments_of
{
	my ($pod) = @_;
	my $container = $pod->{spec}{containers}[0];
	my %value;
	for my $variable (@{ $container->{env} })
	{
		my $field = $variable->{valueFrom}{fieldRef}{fieldPath};
		$value{ $variable->{name} } =
			$field
		  ? $pod->{metadata}{ $field =~ s/^metadata\.//r }
		  : $variable->{value} =~ s/\$\((\w+)\)/$value{$1}/gr;
	}
	return map { s/\$\((\w+)\)/$value{$1}/gr } @{ $container->{args} };
}

# Start the pod with this number, at a new address.  Returns its Container.
sub start_pod
{
	my ($i) = @_;
	my ($node, $spec) = ($nodes[$i], $pods[$i]{spec});
	my %mount = map { ($_->{name} => $_->{mountPath}) } @{ $spec->{containers}[0]{volumeMounts} };
	my ($user, $group) = @{ $spec->{securityContext} }{qw(runAsUser fsGroup)};
	$node->new_address;
	$bed->name($names[$i], $node->addresses);

	$node->must("mkdir -p /srv/volume $mount{tls}");
	$node->must('mountpoint -q /srv/volume || mount --bind /srv/volume /srv/volume');
	$node->write_file("$mount{tls}/$_", $control->read_file("/srv/$_"))
	  for qw(tls.crt tls.key ca.crt);
	$node->must("chgrp -hR $group /srv/volume $mount{tls} && chmod 440 $mount{tls}/*");
	$node->must('chmod -R g+rwX /srv/volume && find /srv/volume -type d -exec chmod g+s {} +');
	return Container->start(
		$node,
		user => $user,
		fs_group => $group,
		cli => '/srv/cli',
		flags => [ map { s{=\Q$mount{data}\E/}{=/srv/volume/}r } arguments_of($pods[$i]) ]);
}

sub passes_probes
{
	my ($i) = @_;
	for my $probe (qw(startupProbe livenessProbe readinessProbe))
	{
		my $get = $pods[$i]{spec}{containers}[0]{$probe}{httpGet};
		my @curl = (
			qw(curl -sf --noproxy *),
			'http://' . $nodes[$i]->address . ":$get->{port}$get->{path}");
		ok($bed->wait_until($probe, sub { ($control->run(\@curl))[0] == 0 }, 180),
			"pod $i passes its $probe");
	}
	return;
}

# The output of a client's call to the pod with this number
sub etcdctl
{
	my ($i, @arguments) = @_;
	return $control->must(
		[
			qw(etcdctl --dial-timeout=60s --command-timeout=60s),
			qw(--cacert=/srv/ca.crt --cert=/srv/client.crt --key=/srv/client.key),
			"--endpoints=https://$names[$i]:2379",
			@arguments
		]);
}

$_->must([ qw(cp -r), TOP . '/cli', '/srv/cli' ]) for @nodes;
my @members = map { start_pod($_) } 0 .. 2;
$_->await_ready for @members;
passes_probes($_) for 0 .. 2;
is(etcdctl(0, qw(put color green)), 'OK', 'a client writes');

$members[1]->stop;
$members[1] = start_pod(1)->await_ready;
passes_probes(1);
is(etcdctl(1, qw(get color --print-value-only)), 'green', 'a pod comes back at another address');

$members[2]->stop;
$nodes[2]->must('rm -r /srv/volume/*');
$members[2] = start_pod(2)->await_ready;
passes_probes(2);
is(etcdctl(2, qw(get color --print-value-only)), 'green', 'and so does one with an empty volume');

$_->stop for @members;
done_testing();

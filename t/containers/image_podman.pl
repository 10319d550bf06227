# In Podman: compose.yaml, and the pods of examples/kubernetes/statefulset.yaml.
#
# Podman has no StatefulSet, no fsGroup and no probes by HTTP.  The test makes a pod and a volume for
# each replica, and asks the probes itself.
#
# Tier: all
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_podman.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'issue_certificate';
use Containers::Compose;
use Containers::Container;
use Containers::Engine qw(docker image on_host);
use List::Util 'all';
use MIME::Base64 'encode_base64';
use Manual 'text_of';
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'eventually';
use YAML::XS;

Containers::Engine::start_podman('present');
my $work = Containers::Engine::work_folder();

sub succeeds { my (@words) = @_; return (on_host(@words))[0] == 0 }

# ---- compose.yaml

my @compose =
  (qw(podman-compose --project-name three --file), Containers::Engine::compose_file('present'));
my @members = map { Containers::Container->new("three_${_}_1") } Containers::Compose::names();
docker('tag', image('present'), "three_$_") for Containers::Compose::names();

ok(succeeds(@compose, qw(up --detach)), 'podman-compose starts compose.yaml');
my $voters = 'SELECT count(*) FROM quorum.members WHERE NOT is_learner';
eventually('it has three voters', sub { ($members[0]->sql($voters) // 0) == 3 });
eventually('and takes a write', sub { $members[0]->put('a', 'b') });
ok(succeeds(@compose, 'down') && succeeds(@compose, qw(up --detach)), 'new containers start');
eventually(
	'with that write',
	sub {
		all { $_->get('a') eq 'b' } @members;
	});
ok(succeeds(@compose, qw(down --volumes)), 'it is removed');

# ---- Pods

my $domain = 'pg-quorum.default.svc';
my @replicas = (0 .. 2);

sub object
{
	my ($kind, $name, %fields) = @_;
	return { apiVersion => 'v1', kind => $kind, metadata => { name => $name }, %fields };
}

sub play
{
	my ($objects, @options) = @_;
	YAML::XS::DumpFile("$work/play.yaml", @$objects);
	return docker(qw(kube play), @options, 'play.yaml');
}

sub make_secret
{
	my $names = join(',', 'IP:127.0.0.1', map { "DNS:pg-quorum-$_.$domain" } @replicas);
	issue_certificate("$work/ca");
	issue_certificate(
		"$work/tls",
		subject => '/CN=pg-quorum',
		issuer => "$work/ca",
		extensions => [ 'basicConstraints=CA:FALSE', "subjectAltName=$names" ]);
	my %data = map { ($_ => encode_base64(slurp_file("$work/$_"), '')) } qw(ca.crt tls.crt tls.key);
	return play([ object(Secret => 'pg-quorum-tls', data => \%data) ]);
}

sub start_pod
{
	my ($replica) = @_;
	my $name = "pg-quorum-$replica";
	my $text = text_of('examples/kubernetes/statefulset.yaml');
	$text =~ s/\$\(POD\)/$name/g;
	$text =~ s/\$\(DOMAIN\)/$domain/g;

	# For YAML::XS, a number with a leading zero is not octal.
	$text =~ s/defaultMode: \K(0\d+)/oct($1)/e;
	local $YAML::XS::Boolean = 'JSON::PP';    ## no critic (ProhibitPackageVars)
	my ($stateful_set) = grep { $_->{kind} eq 'StatefulSet' } YAML::XS::Load($text);
	my $pod = $stateful_set->{spec}{template}{spec};
	push(@{ $pod->{volumes} }, { name => 'data', persistentVolumeClaim => { claimName => $name } });

	my $container = $pod->{containers}[0];
	delete @$container{qw(env startupProbe livenessProbe readinessProbe resources)};
	@$container{qw(image imagePullPolicy)} = (image('present'), 'Never');
	$container->{ports} =
	  [ map { +{ containerPort => $_, hostPort => "$_$replica" + 0 } } 2379, 2381 ];

	my $claim = object(PersistentVolumeClaim => $name);
	$claim->{metadata}{annotations}{'volume.podman.io/uid'} = "$pod->{securityContext}{runAsUser}";
	return play([ $claim, object(Pod => $name, spec => $pod) ],
		'--network', "pods:alias=$name.$domain");
}

sub etcdctl
{
	my ($replica, @words) = @_;
	my @login = qw(--cacert ca.crt --cert tls.crt --key tls.key);
	return (on_host('etcdctl', "--endpoints=https://127.0.0.1:2379$replica", @login, @words))[1];
}

docker(qw(network create pods));
make_secret();
start_pod($_) for @replicas;
eventually('three pods take a write', sub { etcdctl(0, qw(put a b)) eq "OK\n" });
for my $url (map { ("127.0.0.1:2381$_/livez", "127.0.0.1:2381$_/readyz") } @replicas)
{
	eventually("the probe $url passes", sub { succeeds(qw(curl -sf), $url) });
}

docker(qw(pod rm --force pg-quorum-1));
start_pod(1);
eventually('a new pod continues', sub { etcdctl(1, qw(get a)) eq "a\nb\n" });

docker(qw(pod rm --force pg-quorum-0));
docker(qw(volume rm pg-quorum-0));
start_pod(0);
eventually('the first one rejoins without its volume', sub { etcdctl(0, qw(get a)) eq "a\nb\n" });

done_testing();

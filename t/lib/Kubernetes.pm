# Kubernetes - an API server of Kubernetes, which keeps its state in an etcd, with its controllers.
#
#   my $kubernetes = Kubernetes->new(programs => $folder, etcd => ['--etcd-servers=https://...', ...]);
#   $kubernetes->start;
#   $kubernetes->kubectl(qw(create namespace shop));
#
# programs is the folder of kube-apiserver, kube-controller-manager and kubectl; etcd are the options about
# the store; without_controllers leaves these out.  Everything ends with the test, whose folder of logs has those of the programs.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Kubernetes.pm

package Kubernetes;

use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes 'time';
use Timeout 'happens_within';

# How long it may take for what it does within seconds when nothing else is busy.
use constant LIMIT => 300;

sub new
{
	my ($class, %args) = @_;
	my $self = bless { %args, folder => PostgreSQL::Test::Utils::tempdir(), port => PostgreSQL::Test::Cluster::get_free_port() }, $class;
	system_or_bail('openssl', 'genrsa', '-out', "$self->{folder}/key.pem", '2048');
	append_to_file("$self->{folder}/tokens", "of-admin,admin,1,system:masters\n");
	append_to_file("$self->{folder}/config", <<"YAML");
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: 'https://127.0.0.1:$self->{port}', insecure-skip-tls-verify: true}}]
users: [{name: admin, user: {token: of-admin}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
YAML
	return $self;
}

sub log_file { return "$PostgreSQL::Test::Utils::log_path/$_[1].log" }

sub start_program
{
	my ($self, $name, @options) = @_;
	push @{ $self->{runs} }, IPC::Run::start([ "$self->{programs}/$name", @options, "--cert-dir=$self->{folder}", '--bind-address=127.0.0.1' ],
		'<', \undef, '>>', $self->log_file($name), '2>&1');
	return;
}

# Start the API server, with further options, and when it is ready the controllers
sub start
{
	my ($self, @options) = @_;
	my $folder = $self->{folder};
	$self->start_program('kube-apiserver', @{ $self->{etcd} }, "--secure-port=$self->{port}", '--advertise-address=192.0.2.1',
		'--service-cluster-ip-range=198.51.100.0/24', '--authorization-mode=RBAC', "--token-auth-file=$folder/tokens",
		'--service-account-issuer=https://test', "--service-account-key-file=$folder/key.pem",
		"--service-account-signing-key-file=$folder/key.pem", @options);
	$self->await('the API server is ready', sub { $self->kubectl(qw(get --raw /readyz)) eq 'ok' });
	return if $self->{without_controllers};
	$self->start_program('kube-controller-manager', '--secure-port=0', "--kubeconfig=$folder/config",
		"--service-account-private-key-file=$folder/key.pem");
	return;
}

# The controllers end first, because they end by themselves without their server.
sub stop
{
	my ($self) = @_;
	$_->kill_kill(grace => 30) for reverse splice(@{ $self->{runs} // [] });
	return;
}

sub DESTROY
{
	my ($self) = @_;
	local ($?, $!, $@);
	$self->stop;
	return;
}

# kubectl gets a home folder of its own, because it warns of a .kube that root has left in the usual one.
sub command
{
	my ($self, @arguments) = @_;
	return [ 'env', "HOME=$self->{folder}", "$self->{programs}/kubectl", "--kubeconfig=$self->{folder}/config", @arguments ];
}

# The output of kubectl
sub kubectl
{
	my ($self, @arguments) = @_;
	my $output = '';
	IPC::Run::run($self->command(@arguments), '<', \undef, '>&', \$output, IPC::Run::timeout(LIMIT));
	chomp $output;
	return $output;
}

# Wait for a condition, as a test
sub await
{
	my ($self, $what, $condition) = @_;
	my $started = time();
	my $done = happens_within(LIMIT, $condition, first_pause => 0.1);
	ok($done, $what);
	note(sprintf('%s: %.1f s', $what, time() - $started));
	return;
}

1;

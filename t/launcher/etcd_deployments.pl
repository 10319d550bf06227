# "pg_quorum etcd" as Debian's package and kubeadm start etcd, with nothing changed but the program.
#
# systemd and the kubelet do not run on the hosts, so this file does what they do.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/etcd_deployments.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Certificates 'certificate_command';
use IO::Select;
use IO::Socket::UNIX;
use JSON::PP;
use Launched;
use Test::More;

my $bed = Hosts->new;
my @hosts = map { $bed->add("node$_") } 1, 2;

sub install_as_etcd
{
	my ($program) = @_;
	$_->must([ qw(ln -sf), $program, '/srv/etcd' ]) for @hosts;
	return;
}

sub eventually
{
	my ($member, @arguments) = @_;
	return $bed->wait_until("etcdctl @arguments", sub { $member->try_etcdctl(@arguments) });
}

# ---------------------------------------------------------------------------
# Debian's package
# ---------------------------------------------------------------------------

my $unit = <<'UNIT';
[Service]
Type=notify
User=etcd
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
Environment=DAEMON_ARGS=
EnvironmentFile=-/etc/default/etcd
ExecStart=/srv/etcd $DAEMON_ARGS
UNIT

sub install_package
{
	my ($host) = @_;
	my $address = $host->address;
	my $cluster = join(',', map { $_->name . '=http://' . $_->dns_name . ':2380' } @hosts);
	$host->must('install -d -o etcd -g etcd -m 700 /var/lib/etcd');
	$host->write_file('/etc/default/etcd', <<"FILE");
## The name and the data directory come from the unit.
# ETCD_NAME="default"
ETCD_LISTEN_PEER_URLS="http://0.0.0.0:2380"
ETCD_LISTEN_CLIENT_URLS="http://0.0.0.0:2379"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://$address:2380"
ETCD_ADVERTISE_CLIENT_URLS="http://$address:2379"
ETCD_INITIAL_CLUSTER="$cluster"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_SNAPSHOT_COUNT="10000"
ETCD_PROXY="off"
ETCD_BACKUP_PASSWORD="sesame"
DAEMON_ARGS="--max-txn-ops 3 --auto-compaction-retention=1"
FILE
	return;
}

# As "systemctl start --no-block"
sub start_unit
{
	my ($host, %further) = @_;
	my %key = $unit =~ /^(\w+)=-?(.*)$/mg;
	my %env = (
		map({ s/%H/$host->name/er } $unit =~ /^Environment=(\w+)=(.*)$/mg),
		$host->read_file($key{EnvironmentFile}) =~ /^(\w+)="(.*)"$/mg);
	my ($program, @arguments) =
	  map { /^\$(\w+)/ ? split(' ', $env{$1}) : $_ } split(' ', $key{ExecStart});
	my $path = $host->path('/run/notify');
	unlink($path);
	my $socket = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $path)
	  or die "could not make a socket: $!";
	chmod(oct(777), $path);
	my $member = Launched->start(
		$host, \@arguments,
		command => [$program],
		user => $key{User},
		env => { %env, %further, NOTIFY_SOCKET => '/run/notify' });
	$member->{notify} = $socket;
	return $member;
}

sub notification
{
	my ($member) = @_;
	my $select = IO::Select->new($member->{notify});
	$bed->wait_until('a notification', sub { $select->can_read(0) || !$member->is_running }, 180);
	return $member->output if !$select->can_read(0);
	$member->{notify}->recv(my $text, 1000);
	return $text;
}

# As "systemctl stop": every process of the unit gets SIGTERM.  The main one is held meanwhile, so
# that it cannot stop the others first.
sub stop_unit
{
	my ($member) = @_;
	my @all = Hosts::System::processes();
	my %parent = map { ($_ => (Hosts::System::state_and_parent($_))[1] // 0) } @all;
	my @of_unit = $member->pid;
	for (my $i = 0; $i < @of_unit; $i++)
	{
		push @of_unit, grep { $parent{$_} == $of_unit[$i] } @all;
	}
	$member->signal('STOP');
	# nsenter stops after its child, and must not do that after the next signal
	$bed->wait_until('the stop',
		sub { (Hosts::System::state_and_parent($parent{ $of_unit[0] }))[0] eq 'T' });
	kill('TERM', @of_unit);
	$member->signal('CONT');
	return $member->outcome;
}

install_package($_) for @hosts;
install_as_etcd($hosts[0]->must('command -v etcd'));
my @members = map { start_unit($_) } @hosts;
is(notification($_), 'READY=1', 'the unit starts etcd on ' . $_->host->name) for @members;
eventually($members[0], qw(put a 1));
my $list = $bed->wait_until(
	'the URLs of both',
	sub { my $text = eventually($members[0], qw(member list)); $text =~ /:2379.*:2379/s && $text });
stop_unit($_) for @members;

install_as_etcd((Hosts::Member::folders())[0] . '/pg_quorum');
@members = map { start_unit($_) } @hosts;
is(notification($_), 'READY=1',
	'in its place, ' . $_->host->name . ' tells systemd that it is ready')
  for @members;
is(eventually($members[1], qw(get a --print-value-only)), 1, 'with the data of etcd');
is_deeply(
	[ sort split(/\n/, eventually($members[0], qw(member list))) ],
	[ sort split(/\n/, $list) ],
	'and its members');
eventually($members[0], qw(put b 2));
is( eventually(
		$members[0],
		'--endpoints=[' . $hosts[1]->ipv6 . ']:2379',
		qw(get a --print-value-only)),
	1,
	'0.0.0.0 includes IPv6, as in etcd');
like(
	$hosts[0]->must(
		[
			qw(curl -s http://127.0.0.1:2379/v3/kv/txn -d),
			encode_json({ success => [ ({ request_range => { key => 'YQ==' } }) x 4 ] })
		]),
	qr/too many operations/,
	'DAEMON_ARGS counts');
is($hosts[0]->must('find /var/lib/etcd ! -user etcd'),
	'', 'all files belong to the user of the unit');
is(scalar(() = $members[0]->output =~ /ETCD_SNAPSHOT_COUNT is ignored/g),
	1, 'a variable without a meaning has one line in the log');
unlike($members[0]->output, qr/sesame/, 'the value of an unknown one has none');

like(stop_unit($_), qr/\A0: /, $_->host->name . ' stops without a failure') for @members;
is($hosts[0]->must('ps -o args= -u etcd || true'), '', 'and leaves no process');
@members = map { start_unit($_) } @hosts;
is(notification($_), 'READY=1', $_->host->name . ' starts again') for @members;
is(eventually($members[0], qw(get b --print-value-only)), 2, 'with its data');

# The cluster has etcd's id, so a member with an empty disk cannot be recognized.
stop_unit($members[1]);
$hosts[1]->must('rm -r /var/lib/etcd/default');
my $emptied = start_unit($hosts[1]);
ok( $emptied->hear(
		qr/founded already: member "node1".*member remove.*member add.*--initial-cluster-state existing/s
	),
	'a member that has lost its directory waits, and names the remedy');
stop_unit($emptied);
stop_unit($members[0]);
@members = start_unit($hosts[0], ETCD_FORCE_NEW_CLUSTER => 'true')->await_ready;
$bed->wait_until(
	'member add',
	sub {
		$members[0]->try_etcdctl(qw(member add node2 --peer-urls),
			'http://' . $hosts[1]->dns_name . ':2380');
		return eventually($members[0], qw(member list)) =~ /unstarted/;
	},
	180);
push @members, start_unit($hosts[1], ETCD_INITIAL_CLUSTER_STATE => 'existing')->await_ready;
is(eventually($members[1], qw(get b --print-value-only)),
	2, 'it joins when it has been added again');
stop_unit($_) for @members;

# ---------------------------------------------------------------------------
# kubeadm
# ---------------------------------------------------------------------------

my $pki = '/etc/kubernetes/pki/etcd';

# As "kubeadm init phase certs".  A further node gets the authority of the first, and its keys, which are costly.
sub make_certificates
{
	my ($host) = @_;
	$host->must("rm -r /var/lib/etcd && install -d -m 700 /var/lib/etcd && mkdir -p $pki");
	$host->write_file("$pki/$_", $hosts[0]->read_file("$pki/$_"))
	  for $host == $hosts[0] ? () : qw(ca.crt ca.key server.key peer.key healthcheck-client.key);

	my $usage = 'keyUsage=critical,digitalSignature,keyEncipherment';
	if ($host == $hosts[0])
	{
		$host->must("openssl genrsa -out $pki/$_.key 2048")
		  for qw(ca server peer healthcheck-client);
		$host->must(
			certificate_command(
				"$pki/ca",
				subject => '/CN=etcd-ca',
				key => "$pki/ca.key",
				config => '/dev/null',
				extensions => [ 'basicConstraints=critical,CA:true', "$usage,keyCertSign" ]));
	}
	my $sign = sub {
		my ($file, $name, @extensions) = @_;
		$host->must(
			certificate_command(
				"$pki/$file",
				subject => "/CN=$name",
				key => "$pki/$file.key",
				issuer => "$pki/ca",
				config => '/dev/null',
				extensions => [ @extensions, 'basicConstraints=critical,CA:false', $usage ]));
	};
	my $names =
	  sprintf('DNS:localhost,DNS:%s,IP:%s,IP:127.0.0.1,IP:::1', $host->name, $host->address);
	$sign->($_, $host->name, 'extendedKeyUsage=serverAuth,clientAuth', "subjectAltName=$names")
	  for qw(server peer);
	$sign->('healthcheck-client', 'kube-etcd-healthcheck-client', 'extendedKeyUsage=clientAuth');
	$host->must("chmod 600 $pki/*.key");
	return;
}

sub peer_url { my ($host) = @_; return 'https://' . $host->address . ':2380' }

# The command of the static pod, with the flags that depend on the version of kubeadm
sub start_pod
{
	my ($host, $cluster, @flags) = @_;
	my $client_url = 'https://' . $host->address . ':2379';
	return Launched->start(
		$host,
		[
			"--advertise-client-urls=$client_url",
			"--cert-file=$pki/server.crt",
			'--client-cert-auth=true',
			'--data-dir=/var/lib/etcd',
			'--initial-advertise-peer-urls=' . peer_url($host),
			'--initial-cluster=' . join(',', map { $_->name . '=' . peer_url($_) } @$cluster),
			"--key-file=$pki/server.key",
			"--listen-client-urls=https://127.0.0.1:2379,$client_url",
			'--listen-metrics-urls=http://127.0.0.1:2381',
			'--listen-peer-urls=' . peer_url($host),
			'--name=' . $host->name,
			"--peer-cert-file=$pki/peer.crt",
			'--peer-client-cert-auth=true',
			"--peer-key-file=$pki/peer.key",
			"--peer-trusted-ca-file=$pki/ca.crt",
			'--snapshot-count=10000',
			"--trusted-ca-file=$pki/ca.crt",
			@flags
		],
		command => ['/srv/etcd']);
}

sub probe
{
	my ($host, $path) = @_;
	return (
		$host->run(
			[
				qw(curl -s -o /dev/null -w %{http_code} -A kube-probe/1.34),
				"http://127.0.0.1:2381$path"
			]))[1];
}

sub passes
{
	my ($host, $path) = @_;
	return $bed->wait_until("$path on " . $host->name, sub { probe($host, $path) == 200 }, 180);
}

my @tls = (
	'--endpoints=https://127.0.0.1:2379', "--cacert=$pki/ca.crt",
	"--cert=$pki/healthcheck-client.crt", "--key=$pki/healthcheck-client.key");

make_certificates($_) for @hosts;
my @extra_args = qw(--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 --tls-max-version=TLS1.2);
my $first = start_pod(
	$hosts[0],
	[ $hosts[0] ],
	qw(--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s), @extra_args
)->await_ready;
ok(passes($hosts[0], $_), "the probe $_")
  for qw(/readyz /livez /health?serializable=false /health?exclude=NOSPACE&serializable=true);
is(eventually($first, @tls, qw(put /registry/a 1)), 'OK', 'a client with a certificate writes');
is(probe($hosts[0], '/v3/kv/range'), 404, 'the URL of the probes does not serve the store');
isnt(
	($hosts[0]->run([ qw(curl -s --cacert), "$pki/ca.crt", 'https://127.0.0.1:2379/version' ]))[0],
	0,
	'a client without a certificate is refused');
like(
	(   $hosts[1]->run(
			[
				qw(psql -X -c),
				'SELECT 1',
				'host='
				  . $hosts[0]->address
				  . ' port=2380 user=quorum_peer dbname=postgres sslmode=require'
			]))[2],
	qr/requires a valid client certificate/,
	'and so is a peer');
like(
	(   $hosts[0]->run(
			"cd $pki && openssl s_client -cert peer.crt -key peer.key -connect "
			  . $hosts[0]->address . ":$_"))[1],
	qr/TLSv1\.2, Cipher is ECDHE-RSA-AES128-GCM-SHA256/,
	"extra flags for TLS apply to port $_") for '2379', '2380 -starttls postgres';

# "kubeadm join" adds a learner without a name, starts it, and repeats the promotion until it succeeds
my $id = $bed->wait_until(
	'member add',
	sub {
		$first->try_etcdctl(@tls, qw(member add unused --learner --peer-urls), peer_url($hosts[1]));
		return (eventually($first, @tls, qw(member list)) =~ /^(\w+), unstarted/m)[0];
	});
ok( $bed->wait_until(
		'a refusal',
		sub {
			!$first->try_etcdctl(@tls, qw(member promote), $id)
			  && $first->{complaint} =~ /which is in sync with leader/;
		}),
	'a learner is not promoted before it runs');
my $second = start_pod($hosts[1], \@hosts,
	qw(--initial-cluster-state=existing --experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s)
)->await_ready;
ok(passes($hosts[1], '/livez'), 'the learner lives');
is(probe($hosts[1], '/readyz'), 503, 'but is not ready');
ok( $bed->wait_until(
		'the promotion',
		sub {
			$first->try_etcdctl(@tls, qw(member promote), $id);
			eventually($first, @tls, qw(member list)) !~ /true$/m;
		}),
	'it is promoted');
ok(passes($hosts[1], '/readyz'), 'and then ready');
is(eventually($second, @tls, qw(get /registry/a --print-value-only)), 1, 'with the data');
is_deeply(
	[ sort map { s/^\w+, //r } split(/\n/, eventually($second, @tls, qw(member list))) ],
	[
		map {
			sprintf('started, %s, https://%2$s:2380, https://%2$s:2379, false',
				$_->name, $_->address)
		} @hosts
	],
	'the members have the names and URLs of their flags');

# "kubeadm reset" removes the member
$bed->wait_until('the removal',
	sub { $first->try_etcdctl(@tls, qw(member remove), $id) || !$second->is_running });
like($second->outcome, qr/\A0: .*permanently removed/s, 'a removed member ends');
is(eventually($first, @tls, qw(put /registry/a 2)), 'OK', 'and the first goes on');
is($first->stop, 0, 'until the kubelet stops it');

done_testing();

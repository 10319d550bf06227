# Kubernetes, which keeps all it knows in an etcd, on our members: its own tests of its storage; and an API
# server with the controllers, which go on while our members restart one by one.
#
# Tier: soak
# Needs: kubernetes
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/kubernetes/kubernetes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcd_tool);
use IPC::Run;
use Kubernetes;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

subtest "Kubernetes' tests of its storage" => sub {
	my $program = etcd_tool('kubernetes-storage')
	  or plan(skip_all => 'not built: scripts/etcd-tools kubernetes-storage builds them');

	# The tests expect a new etcd each.  For most of them an empty store is enough.  The others depend on its first
	# revisions, and get a new cluster.
	my @alone = ('^TestTooLargeResourceVersionErrorForWatchList$',
		map { ("^TestWatch\$/^RangeStream=$_\$/^WatchSemantics\$", "^TestWatch\$/^RangeStream=$_\$/^WatchSemanticsWithConcurrentDecode\$") } qw(false true));
	my $count = 0;
	for my $part ((map { [ 1, "-test.run=$_" ] } @alone), [ 3, '-test.skip=' . join('|', @alone) ])
	{
		my ($members, $choice) = @$part;

		# Some tests wait for a progress notification.
		my $cluster = QuorumCluster->new("kubernetes_storage$count", members => $members, gateway => 1,
			conf => "pg_quorum.watch_progress_notify_interval = '1s'\n")->start;
		local $ENV{PGQ_ENDPOINTS} = $cluster->endpoints;
		my $output = '';
		my $passed = IPC::Run::run([ $program, '-test.v', '-test.timeout=10m', $choice ], '<', \undef, '>&', \$output);

		# Each of its tests is one of ours; one that fails is shown with what it and its parts said.
		while ($output =~ /^--- (PASS|FAIL): (\S+)/mg)
		{
			my ($result, $name) = ($1, $2);
			$count++;
			ok($result eq 'PASS', $name) or diag($output =~ /^(=== RUN   $name\n.*?)(?=^=== RUN   \w+\n|^(?:PASS|FAIL)$|\z)/ms);
		}
		ok($passed, "all tests of $choice have run") or diag(substr($output, -2000));
		is($cluster->differences, '', 'all members are equal');
		is($cluster->findings, '', 'all pages are sound');
		$cluster->stop;
	}
	cmp_ok($count, '>', 50, 'they are not few');
};

subtest 'an API server and its controllers' => sub {
	my $program = etcd_tool('kubernetes/bin/kube-apiserver')
	  or plan(skip_all => 'no kube-apiserver: scripts/etcd-tools installs it where there is micromamba');
	my $cluster = QuorumCluster->new('kubernetes', gateway => 1)->start;
	my $folder = PostgreSQL::Test::Utils::tempdir();
	my ($tls, $ca) = $cluster->serve_tls_everywhere($folder);

	# The API server logs in with a certificate.
	QuorumCluster::make_certificate($folder, 'kubernetes');
	for my $i ($cluster->members)
	{
		$cluster->node($i)->append_conf('postgresql.conf', "pg_quorum.trusted_ca_file = '$folder/cert.pem'\npg_quorum.client_cert_auth = on");
		$cluster->node($i)->reload;
	}
	$cluster->sql(1, <<'SQL');
SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root');
SELECT quorum.user_add('kubernetes'), quorum.user_grant_role('kubernetes', 'root');
SELECT quorum.auth_enable();
SQL
	my $kubernetes = Kubernetes->new(
		programs => $program =~ s{/kube-apiserver$}{}r,
		etcd     => [
			'--etcd-servers=' . join(',', map { "https://$_" } split(/,/, $tls)),
			"--etcd-cafile=$ca", "--etcd-certfile=$folder/cert.pem", "--etcd-keyfile=$folder/key.pem" ]);

	# A compaction would end the watches of what has not changed for long.
	$kubernetes->start('--etcd-compaction-interval=0');
	is($kubernetes->kubectl(qw(create namespace shop)), 'namespace/shop created', 'a namespace is created');
	my @shop = qw(-n shop);
	is($kubernetes->kubectl(@shop, qw(create deployment web --image=web --replicas=3)), 'deployment.apps/web created', 'and a deployment');
	my $pods = sub { return scalar(() = $kubernetes->kubectl(@shop, qw(get pods -o name)) =~ /^pod\//mg) };
	$kubernetes->await('its controllers create the pods', sub { $pods->() == 3 });

	my $seen  = '';
	my $watch = IPC::Run::start($kubernetes->command(@shop, qw(get configmaps --watch -o name)), '<', \undef, '>', \$seen, '2>&1');
	my $sees  = sub { my ($name) = @_; $watch->pump_nb; return $seen =~ /^configmap\/$name$/m };
	$kubernetes->await('a watch begins', sub { $sees->('kube-root-ca.crt') });

	# Each of our members is killed in its turn.
	my $made = 0;
	for my $member ($cluster->members)
	{
		$cluster->kill_postmaster($member);
		for (1 .. 5)
		{
			$made++;
			is($kubernetes->kubectl(@shop, 'create', 'configmap', "c$made"), "configmap/c$made created", "c$made is created without member $member");
		}
		is($kubernetes->kubectl(@shop, qw(scale deployment web --replicas), 3 + $member), 'deployment.apps/web scaled', 'the deployment is scaled');
		$kubernetes->await('the controllers follow', sub { $pods->() == 3 + $member });
		$cluster->start_member($member);
		$cluster->agreed;
	}
	$kubernetes->await('the watch sees the last object', sub { $sees->("c$made") });
	is(join(' ', $seen =~ /^configmap\/(c\d+)$/mg), join(' ', map { "c$_" } 1 .. $made), 'and has seen each once, in order');
	$watch->kill_kill(grace => 5);
	unlike(slurp_file($kubernetes->log_file('kube-apiserver')), qr/Terminating all watchers/, 'no watch of the API server was ended');
	my $keys = "quorum.range('/registry/', prefix => true, keys_only => true)";
	cmp_ok($cluster->sql(1, "SELECT count(*) FROM $keys WHERE key LIKE '/registry/events/shop/%' AND lease <> 0"), '>', 0, 'events have leases');

	# Another API server finds it all.
	my $revision = $cluster->sql(1, 'SELECT revision FROM quorum.status');
	$kubernetes->stop;
	$kubernetes->start('--etcd-compaction-interval=2s');
	is(scalar(() = $kubernetes->kubectl(@shop, qw(get configmaps -o name)) =~ /^configmap\/c\d+$/mg), $made, 'nothing is lost');
	$kubernetes->await('it compacts the history', sub { $cluster->sql(1, "SELECT compacted_revision > $revision FROM quorum.status") eq 't' });
	like($kubernetes->kubectl(qw(delete namespace shop)), qr/deleted/, 'the namespace is deleted');
	is($cluster->sql(1, "SELECT string_agg(key, ' ') FROM $keys WHERE key LIKE '%/shop/%' AND key NOT LIKE '/registry/events/%'"), '',
		'with all that was in it');

	$kubernetes->stop;
	is($cluster->differences, '', 'all members are equal');
	is($cluster->findings, '', 'all pages are sound');
	$cluster->stop;
};

done_testing();

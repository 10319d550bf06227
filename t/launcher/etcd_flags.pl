# From etcd's flags, variables and configuration file to settings.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/etcd_flags.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Cwd qw(abs_path getcwd);
use Encode qw(decode encode);
use EtcdFlags;
use File::Spec;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $top = abs_path("$FindBin::RealBin/../..");
my $here = getcwd();
my @flags = PgQuorum::Etcd::Flags::flags();

# The words give these settings, named without "pg_quorum.", and perhaps a log and a rule.
sub gives
{
	my ($what, $words, %expected) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	my $result = read_flags(@$words);
	my $log = delete $expected{log};
	my %got = map {
		($_ => $result->{settings}{"pg_quorum.$_"} // $result->{settings}{$_}
			  // $result->{options}{$_} // $result->{$_})
	} keys %expected;
	is_deeply({ %got, output => $result->{output} }, { %expected, output => '' }, $what);
	like($result->{log}, $log, "$what: the log") if $log;
	return $result;
}

sub rejects
{
	my ($status, $message, @words) = @_;
	my $result = read_flags(@words);
	like(
		"$result->{status} $result->{output}",
		qr/\A$status pg_quorum: .*?$message/s,
		"rejected: @words" =~ tr/ -~/?/cr);
	return $result;
}

subtest 'the defaults are those of etcd' => sub {
	gives(
		'no flags', [],
		member_name => 'default',
		'data-dir' => "$here/default.etcd",
		port => 2380,
		listen_addresses => 'localhost',
		listen_client_urls => 'http://localhost:2379',
		initial_cluster => 'default=http://localhost:2380',
		initial_cluster_token => 'etcd-cluster',
		quota_bytes => 2147483648,
		cors => '*',
		allow_plain_listen => 'on',
		fsync => 'on',
		ssl => 'off',
		'log-outputs' => ['stderr'],
		rule => "host postgres quorum_peer all trust\n",
		log => qr/\A\z/);
	gives(
		'a name', [qw(--name a.example.org --initial-advertise-peer-urls http://10.0.1.10:2380)],
		initial_cluster => 'a.example.org=http://10.0.1.10:2380',
		'data-dir' => "$here/a.example.org.etcd");
	my ($version) = slurp_file("$top/src/gateway/services/version.h") =~ /GATEWAY_VERSION\s+"(.*)"/;
	like(
		read_flags('-version', '--enable-v2')->{output},
		qr/\Aetcd Version: \Q$version\E\n/,
		'--version says what /version says');
	like(join(' ', @{ read_flags($_) }{qw(status output)}), qr/\A0 Usage.*--peer-auto-tls/s, $_)
	  for qw(-h --help);
};

subtest 'spellings' => sub {
	gives(
		'dashes and values',
		[
			qw(-name a -max-txn-ops=0x1_0 --max-request-bytes 0o4000 --election-timeout 02000 --force-new-cluster -strict-reconfig-check=F --)
		],
		member_name => 'a',
		max_txn_ops => 16,
		max_request_bytes => 2048,
		election_timeout => 1024,
		force_new_cluster => 'on',
		strict_reconfig_check => 'off');
	gives(
		'the last one counts', [qw(--name a --initial-cluster-token --name --name=b)],
		member_name => 'b',
		initial_cluster_token => '--name');
	gives(
		'times',
		[
			qw(--grpc-keepalive-interval 1h0.5m --grpc-keepalive-timeout=1500ms --experimental-watch-progress-notify-interval .5s),
			"--grpc-keepalive-min-time=2500\xc2\xb5s",
			'--auto-compaction-retention=1h30m'
		],
		grpc_keepalive_interval => 3630,
		grpc_keepalive_timeout => 2,
		watch_progress_notify_interval => 500,
		grpc_keepalive_min_time => 3,
		auto_compaction_retention => '5400000ms');
	gives(
		'what 0 and less stand for',
		[
			qw(--quota-backend-bytes=-1 --grpc-keepalive-timeout=0 --auth-token-ttl=0 --watch-progress-notify-interval=0)
		],
		quota_bytes => 0,
		grpc_keepalive_interval => 0,
		auth_token_ttl => 300,
		watch_progress_notify_interval => 600000,
		log => qr/\A\z/);
	gives(
		'beyond the limits', [qw(--max-concurrent-streams=4294967295)],
		max_concurrent_streams => 1000000,
		log => qr/\Awarn --max-concurrent-streams is 1000000, the most/);
	gives(
		'URLs',
		[
			'--listen-client-urls',
			'HTTP://127.0.0.1:1, http://[::1]:1,unix://localhost:2,unix:/run/a',
			'--advertise-client-urls=http://a.test:1',
			'--listen-peer-urls=http://127.0.0.1:7,http://[::1]:7'
		],
		listen_client_urls =>
		  "http://127.0.0.1:1,http://[::1]:1,unix://$here/localhost:2,unix:///run/a",
		port => 7,
		listen_addresses => '127.0.0.1,::1');
	gives(
		'members as a template writes them',
		["--initial-cluster=default=http://localhost:2380,\n b=http://b:1,"],
		initial_cluster => 'default=http://localhost:2380;b=http://b:1');
	gives(
		'variables',
		[
			qw(ETCD_NAME=a ETCD_DATA_DIR= ETCD_UNSAFE_NO_FSYNC=1 ETCD_VERSION=v3.5.0 ETCDCTL_API=3 --max-txn-ops=7)
		],
		member_name => 'a',
		'data-dir' => "$here/a.etcd",
		fsync => 'off',
		allow_fsync_off => 'on',
		max_txn_ops => 7,
		log => qr/\Awarn unrecognized environment variable "ETCD_VERSION"\n\z/);
	gives(
		'logs', [ '--log-outputs=systemd/journal,stdout,etcd.log', '--log-level=error' ],
		'log-outputs' => [ 'systemd/journal', 'stdout', "$here/etcd.log" ],
		log_min_messages => 'error');
};

subtest 'what etcd 3.7 serves with' => sub {
	gives(
		'letter case and empty values',
		[
			qw(--log-level=Warning --auth-token= --bcrypt-cost=4 --enable-grpc-gateway=False --auto-compaction-retention=-1h)
		],
		'log-level' => 'warn',
		auth_token => '',
		enable_grpc_gateway => 'off',
		auto_compaction_retention => '0ms');
	gives("the cost $_->[0]", ["ETCD_BCRYPT_COST=$_->[0]"], bcrypt_cost => $_->[1])
	  for [ '', 7 ], [ 10, 10 ], [ 12, 12 ], [ 32, 7 ];
	gives(
		'nothing to rotate',
		[ '--log-outputs= stdout', '--enable-log-rotation' ],
		'log-outputs' => ['stdout']);
	gives(
		'options of tokens', ['--auth-token=jwt,sign-method=HS256,pub-key=,ttl=1.5m,kid=1'],
		auth_token => 'jwt,sign-method=HS256,ttl=90s',
		log => qr/unknown or empty/);
	gives(
		'leftovers in variables',
		[
			qw(ETCD_ENABLE_V2=true ETCD_PROXY=on ETCD_PROXY_FAILURE_WAIT=5s ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=1h --corrupt-check-time=1m)
		],
		etcd_enable_v2 => 'on',
		corrupt_check_interval => 60,
		log => qr/FAILURE_WAIT; it is ignored.*replaces it.*ETCD_PROXY is ignored/s);
	gives(
		'port 0',
		[
			'--listen-metrics-urls=http://127.0.0.1:,http://[::1]:00',
			qw(--name=a --initial-advertise-peer-urls=http://127.0.0.1:0)
		],
		listen_metrics_urls => 'http://127.0.0.1:0,http://[::1]:0',
		initial_cluster => 'a=http://127.0.0.1:2380');
	gives(
		'an odd name', [ '--name=a;b', '--initial-cluster=a;b=http://localhost:2380' ],
		member_name => 'a_b',
		initial_cluster => 'a_b=http://localhost:2380');
	gives(
		'wrong keys that ask for nothing more',
		[
			config_file(
				"peer-transport-security:\n  ca-file: /ca\n  trusted-ca-file: /ca\n  peer-client-cert-auth: true\n"
			)
		],
		log => qr/ca-file" in .* is ignored.*cert-auth" in .* is ignored/s);
	gives(
		'a no-break space',
		["--advertise-client-urls=http://a:1\xc2\xa0"],
		advertise_client_urls => 'http://a:1');
	gives(
		'a field of Go',
		[ config_file("ClientTLSInfo:\n  CRLFile: /r\n") ],
		'client-crl-file' => '/r');
	is((PgQuorum::Etcd::Options::parse(["--initial-cluster=$_"], {}))[0]{'initial-cluster'},
		'', "a member that has data passes over $_")
	  for qw(default=http://old old=http://old:1);
};

subtest 'odd values with which a member starts' => sub {
	gives(
		'empty values in a file',
		[ config_file("auth-token: ''\nname: 'NULL'\ncors: NULL\nmax-txn-ops: NULL\n") ],
		auth_token => 'simple',
		'data-dir' => "$here/NULL.etcd",
		cors => 'NULL',
		max_txn_ops => 128);
	gives(
		'a listener is taken back',
		[qw(--listen-metrics-urls=http://127.0.0.1:1 --listen-metrics-urls=)],
		listen_metrics_urls => '');
	gives(
		'beside a file',
		[ config_file("name: a\n"), '--bcrypt-cost=10', 'ETCD_KEY_FILE=-----BEGIN' ],
		member_name => 'a');
	my $others = 'a=http://a:1,b=http://b:1';
	is((PgQuorum::Etcd::Options::parse(["--initial-cluster=$others"], {}))[0]{'initial-cluster'},
		$others, 'a list of the other members has their addresses');
	rejects(1, qr/local name/, "--initial-cluster=$others");
};

subtest 'mistakes' => sub {
	rejects(@$_) for mistakes();
	rejects(1, @$_)
	  for (
		[
			qr/cannot set --experimental-corrupt-check-time and --corrupt-check-time/,
			qw(--experimental-corrupt-check-time=1h ETCD_CORRUPT_CHECK_TIME=1h)
		],
		[ qr/local name "a"/, qw(--name=a --initial-cluster=b=http://localhost:2380) ],
		[
			qr/duplicate URL/,
			'--initial-cluster=default=http://localhost:2380,b=http://localhost:2380'
		],
		[ qr/NAME=URL/, '--initial-cluster=http://localhost:2380' ],
		[
			qr/but --initial-advertise-peer-urls is/,
			'--initial-cluster=default=http://127.0.0.1:7'
		],
		[ qr/has no other member/, '--initial-cluster-state=existing' ],
		[ qr/a cluster of its own/, 'ETCD_DISCOVERY=https://discovery.test/1' ],
		[ qr/--auto-compaction-retention/, '--auto-compaction-retention=1d' ],
		[ qr/is too high/, '--bcrypt-cost=13' ],
		[ qr/invalid --auth-token/, '--auth-token=JWT' ],
		[ qr/not part of pg_quorum/, qw(grpc-proxy start) ]);
	gives(
		'a name for the same address',
		['--initial-cluster=default=http://127.0.0.1:2380'],
		initial_cluster => 'default=http://127.0.0.1:2380');
};

subtest 'the configuration file' => sub {
	my $text = <<"YAML";
# as etcd's example: many keys without a value
name: 1
data-dir:
wal-dir: ''
Election-Timeout: 2e3
quota-backend-bytes: 8_000_000_000
initial-cluster-token: "gr\xc3\xbcn"
strict-reconfig-check: no
proxy: off
auto-compaction-retention: 1
watch-progress-notify-interval: 5000000000
corrupt-check-time: 1h
listen-client-urls: https://127.0.0.1:2379
log-outputs: [stdout]
client-transport-security: &tls
  cert-file: /a.crt
  key-file: /a.key
  client-cert-auth: true
  trusted-ca-file: /ca.crt
  auto-tls: false
listen-peer-urls: https://127.0.0.1:2380
peer-transport-security:
  <<: *tls
  cert-file: /p.crt
  allowed-cn: [a, b]
  allowed-hostname:
YAML
	my $plain = gives(
		'YAML', [ config_file($text) ],
		member_name => '1',
		election_timeout => 2000,
		quota_bytes => 8000000000,
		initial_cluster_token => "gr\xc3\xbcn",
		strict_reconfig_check => 'off',
		auto_compaction_retention => 1,
		watch_progress_notify_interval => 5000,
		corrupt_check_interval => 3600,
		'log-outputs' => ['stdout'],
		cert_file => '/certificate/a.crt',
		client_cert_auth => 'on',
		ssl_cert_file => '/certificate/p.crt',
		ssl_key_file => '/key/a.key',
		peer_cert_allowed_cn => 'a,b',
		advertise_client_urls => 'http://localhost:2379',
		log => qr/\Ainfo read the configuration file ".*"\n\z/);
	my %saved = (
		'CRLF and a byte order mark' => "\xef\xbb\xbf" . $text =~ s/\n/\r\n/gr,
		'UTF-16' => encode('UTF-16LE', "\x{feff}" . decode('UTF-8', $text)),
		'markers of a document' => "---\n$text...");
	gives($_, [ config_file($saved{$_}) ], settings => $plain->{settings}) for sort keys %saved;
	gives(
		'JSON, named by a variable',
		[
			'ETCD_CONFIG_FILE='
			  . (config_file('{"name": "a", "force-new-cluster": true, "nmae": "b"}'))[1]
		],
		member_name => 'a',
		force_new_cluster => 'on',
		log => qr/^warn "nmae" in .* is ignored/m);
	gives(
		'it replaces flags and variables',
		[
			config_file("name: a\ncors: http://a:1\n"),
			qw(--max-txn-ops=7 ETCD_NAME=b --cors=http://a:1)
		],
		member_name => 'a',
		max_txn_ops => 128,
		log => qr/--max-txn-ops is ignored.*ETCD_NAME is ignored/s);
};

subtest 'TLS' => sub {
	my @https =
	  qw(--listen-peer-urls=https://127.0.0.1:2380 --listen-client-urls=https://127.0.0.1:2379 --advertise-client-urls=https://127.0.0.1:2379);
	my @auto = (@https, qw(--auto-tls --peer-auto-tls));
	my @files = (
		@auto,
		qw(--cert-file=/c --key-file=/k --peer-cert-file=/pc --peer-key-file=/pk --peer-trusted-ca-file=/ca)
	);
	my $login = 'user=quorum_peer gssencmode=disable';
	gives(
		'self-signed', \@auto,
		cert_file => 'client 127.0.0.1.crt',
		ssl_key_file => 'peer 127.0.0.1.key',
		ssl_ca_file => undef,
		peer_verify_server => 'off',
		peer_conninfo => "$login sslmode=require ssl_min_protocol_version=TLSv1.2",
		rule => "hostssl postgres quorum_peer all trust\n");
	gives(
		'files',
		[
			@files, '--peer-client-cert-file=/it\'s',
			'--peer-client-key-file=/ck', '--peer-crl-file=/r',
			'--tls-min-version=TLS1.3'
		],
		cert_file => '/certificate/c',
		trusted_ca_file => '',
		ssl_cert_file => '/certificate/pc',
		ssl_ca_file => '/authority/ca',
		peer_crl_file => '/crl/r',
		peer_verify_client_san => 'on',
		ssl_min_protocol_version => 'TLSv1.3',
		tls_min_version => 'TLS1.3',
		peer_conninfo =>
		  "$login sslrootcert=/authority/ca sslcert='/certificate/it\\'s' sslkey=/key/ck ssl_min_protocol_version=TLSv1.3",
		rule => "hostssl postgres quorum_peer all trust clientcert=verify-ca\n");
	gives(
		'cipher suites',
		[
			@files,
			'--cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA'
		],
		ssl_ciphers => 'ECDHE-ECDSA-CHACHA20-POLY1305:AES256-SHA');
	gives(
		'only those of TLS 1.3', [ @files, '--cipher-suites=TLS_AES_128_GCM_SHA256' ],
		ssl_ciphers => undef,
		ssl_min_protocol_version => 'TLSv1.3');
	{
		local $ENV{SSL_CERT_FILE} = "$top/LICENSE";
		gives(
			'the authorities of the system',
			[ @files, '--client-cert-auth' ],
			trusted_ca_file => "/certificate$top/LICENSE");
	}
	gives(
		'no URL with TLS', [qw(--client-cert-auth --peer-client-cert-auth)],
		ssl => 'off',
		log => qr/2379 is served without TLS.*2380 is served without TLS/s);
	my $key = File::Spec->abs2rel("$top/LICENSE");
	gives(
		'keys of tokens',
		["--auth-token=jwt,pub-key=$key,priv-key=$key,sign-method=RS256"],
		auth_token => "jwt,pub-key=/certificate$here/$key,priv-key=/key$here/$key,sign-method=RS256"
	);
	rejects(1, @$_)
	  for (
		[ qr/key and certificate are required/, @https, '--auto-tls' ],
		[ qr/must both be set/, '--peer-cert-file=/c' ],
		[
			qr/mutually exclusive/,
			@files, qw(--peer-cert-allowed-cn=a --peer-cert-allowed-hostname=b)
		],
		[ qr/unexpected TLS cipher suite/, '--cipher-suites=AES256-SHA' ],
		[ qr/--client-crl-file needs/, @files, '--client-crl-file=/r' ]);
};

subtest 'each flag is honoured, ignored with one line, or refused' => sub {
	my %sample = (
		text => 'x',
		list => 'x',
		path => '/x',
		duration => '7s',
		integer => 7,
		unsigned => 7,
		anything => 'x');
	my @ignored = grep { $_->{ignored} } @flags;
	my @words = map {
		my $flag = $_;
		map { "--$_=" . ($sample{ $flag->{type} } // 'true') }
		  (PgQuorum::Etcd::Flags::spellings($flag))[-1]
	} @ignored;
	my @gates = map { $_->{name} } PgQuorum::Etcd::Flags::gates();
	my $result = gives(
		'ignored flags change nothing',
		[ @words, map { "--feature-gates=$_=true" } @gates ],
		settings => read_flags()->{settings});
	is_deeply(
		[ sort $result->{log} =~ /^info (.*?) is ignored: \S/mg ],
		[ sort((map { s/=.*//r } @words), map { "feature gate $_" } @gates) ],
		'each has its line');

	my @refused = grep { $_->{refused} } @flags;
	rejects(
		1,
		qr/--$_->{name} is not supported: \S/,
		"--$_->{name}=" . ($sample{ $_->{type} } // ($_->{default} eq 'true' ? 'false' : 'true'))
	) for @refused;
	ok(eval { PgQuorum::Etcd::Options::parse(['--discovery=https://discovery.test/1'], {}); 1 },
		'discovery does not hinder a member that has data');
	gives(
		'their defaults are accepted',
		[ map { "--$_->{name}=$_->{default}" } @refused ],
		log => qr/\A\z/);
};

subtest 'nothing that concerns security is ignored' => sub {
	is_deeply(
		[
			map { $_->{name} } grep {
				$_->{ignored}
				  && ( $_->{security}
					|| $_->{name} =~ /tls|cert|key|auth|crl|secure|cipher|password|token|bcrypt/)
			} @flags
		],
		[qw(client-cert-file client-key-file)],
		'in the table, but for what etcd shows to itself');
	rejects(1, qr/concerns security/, @$_)
	  for (
		[ config_file("name: a\n"), '--client-cert-auth' ],
		[ config_file("name: a\n"), '--enable-grpc-gateway=false' ],
		[ config_file("name: a\n"), 'ETCD_PEER_TRUSTED_CA_FILE=/ca' ],
		[ config_file("client-transport-security:\nclient-cert-auth: true\n") ],
		[ config_file("peer-transport-security:\n  peer-client-cert-auth: true\n") ],
		[ config_file("peer-transport-security:\n  trusted-ca: /ca\n") ],
		[qw(--listen-peer-urls=https://127.0.0.1:2380 --peer-auto-tls --peer-client-cert-auth)]);
};

subtest "variables by which Bitnami's image protects the store" => sub {
	rejects(1, qr/concerns security: only the scripts of Bitnami/, @$_)
	  for (
		['ETCD_ROOT_PASSWORD=sesame'],
		[qw(ETCD_ROOT_PASSWORD=sesame ALLOW_NONE_AUTHENTICATION=yes)],
		[ config_file("name: a\n"), 'ETCD_ROOT_PASSWORD=sesame' ],
		['ETCD_ROOT_PASSWORD_FILE=/run/secrets/root'],
		['ALLOW_NONE_AUTHENTICATION=no'],
		['ETCD_CFG_CLIENT_CERT_AUTH=true'],
		['ETCD_CFG_PEER_TRUSTED_CA_FILE=/ca'],
		['ETCD_CLIENT_CERT_AUTH_FILE=/run/secrets/auth']);
	unlike(read_flags($_)->{output}, qr/concerns security/, "$_ asks for nothing")
	  for qw(ETCD_ROOT_PASSWORD= ALLOW_NONE_AUTHENTICATION=yes ETCD_CFG_CLIENT_CERT_AUTH=false
	  ETCD_CFG_NAME=a ETCD_NAME_FILE=/name);
};

subtest 'secrets are in no message' => sub {
	for my $words (
		['--discovery-password=sesame'],
		['--discovery-pasword=sesame'],
		[qw(--discovery-password open sesame)],
		['--discovery-password sesame'],
		['ETCD_DISCOVERY_USER=root:sesame'],
		['ETCD_ROOT_PASSWORD=sesame'],
		['--advertise-client-urls=http://root:sesame@a:1'],
		['--initial-cluster=a=http://root:sesame@a:1'],
		["ETCD_KEY_FILE=-----BEGIN PRIVATE KEY-----\nsesame"],
		['--auth-token=jwt,sign-method=HS256,priv-key=sesame'],
		[ config_file("discovery-config:\n  client:\n    auth:\n      password: sesame\n") ],
		[ config_file("password: sesame: open\n") ],
		[ config_file("name: a\n"), '--discovery-password=sesame' ])
	{
		my $result = read_flags(@$words);
		unlike($result->{output} . ($result->{log} // ''), qr/sesame/, "@$words" =~ tr/\n/ /r);
	}
};

subtest 'the server takes the settings' => sub {
	my $text = "it's a \\ \"token\" # \$HOME \xc3\xbc\t\\'\nfsync = off\r";
	my $node = PostgreSQL::Test::Cluster->new('member');
	my %settings = %{
		read_flags(
			"--initial-cluster-token=$text", '--auto-compaction-retention=100000h',
			'--cipher-suites=TLS_RSA_WITH_AES_256_CBC_SHA')->{settings}
	};
	delete @settings{qw(port listen_addresses pg_quorum.listen_client_urls)};
	$node->init;
	$node->append_conf('postgresql.conf',
		PgQuorum::Etcd::Settings::as_text(%settings, shared_preload_libraries => 'pg_quorum'));
	$node->start;
	is( $node->safe_psql(
			'postgres',
			q{SELECT name FROM pg_file_settings WHERE error IS NOT NULL OR name NOT IN (SELECT lower(name) FROM pg_settings)}
		),
		'',
		'it knows them all');
	is( $node->safe_psql(
			'postgres',
			q{SELECT encode(textsend(current_setting('pg_quorum.initial_cluster_token')), 'hex')}),
		unpack('H*', $text),
		'text stays text');

	my %range = map { /(.*?)\|(.*)\|(.*)/ ? ($1 => [ $2, $3 ]) : () }
	  split(/\n/, $node->safe_psql('postgres', 'SELECT name, min_val, max_val FROM pg_settings'));
	for my $flag (grep { $_->{limits} && $_->{setting} } @flags)
	{
		my ($least, $most) =
		  map { PgQuorum::Etcd::Settings::setting_of($flag, $_) } @{ $flag->{limits} };
		my $range = $range{"pg_quorum.$flag->{setting}"};
		ok($least >= $range->[0] && $most <= $range->[1],
			"the limits of --$flag->{name} are within those of its setting");
	}
	$node->stop('immediate');
};

done_testing();

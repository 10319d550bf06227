# PgQuorum::Etcd::Flags - every flag of etcd 3.5 to 3.7, and what becomes of it here.
#
# A flag is a hash with its "name", its "type" of Values.pm, the text of etcd's "default", and at
# least one of these keys:
#
#   setting => NAME   the value becomes the setting pg_quorum.NAME
#   does    => TEXT   it is honoured in another way
#   ignored => WHY    it has no effect, and one line of the log says so
#   refused => WHY    as in etcd 3.7, it ends the command as an argument, and is ignored elsewhere
#
# These keys are optional:
#
#   limits            the least and the most value; another one is brought within them
#   unit              what the value is divided by for the setting; a duration is in milliseconds
#   zero              the value that 0 stands for
#   experimental      whether etcd 3.5 or 3.6 has the flag as --experimental-NAME
#   security          whether it can ask for a protection
#
# A "spelling" is the name of a flag, or its name with "experimental-".  A "gate" is a feature gate
# of --feature-gates.  It has the form of a flag, with the type "gate".
#
# docs/etcd/flags.md lists the same flags; t/manual/command_reference.pl compares them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Flags.pm

package PgQuorum::Etcd::Flags;

use strict;
use warnings;
use List::Util qw(first pairs);

use constant FOR_DISCOVERY => 'is for --discovery-endpoints';

# The spellings that etcd 3.7 does not have any more
my $REMOVED = qr/\A(?:experimental-.*|proxy.*|enable-v2|discovery|discovery-proxy)\z/;

# A row is the name, the type and the default of a flag, and then its other keys with their values.
my @GENERAL_ROWS = (
	[ 'name', 'text', 'default', setting => 'member_name' ],
	[ 'data-dir', 'path', '', does => 'holds the PostgreSQL instance; the default is NAME.etcd' ],
	[
		'wal-dir', 'path', '',
		does => 'is read at a takeover; the WAL of PostgreSQL is in --data-dir'
	],
	[ 'config-file', 'path', '', does => 'is read in place of all other flags and variables' ],
	[
		'version', 'bool',
		'false', does => 'prints the version of etcd whose behaviour is reproduced'
	],

	[
		'listen-peer-urls',
		'urls',
		'http://localhost:2380',
		does =>
		  'sets the addresses of PostgreSQL and its one port: an advertised one, with https if there is one'
	],
	[
		'initial-advertise-peer-urls', 'urls', 'http://localhost:2380',
		does => 'must agree with --initial-cluster at the first start'
	],
	[ 'initial-cluster', 'text', 'default=http://localhost:2380', setting => 'initial_cluster' ],
	[ 'initial-cluster-state', 'new|existing', 'new', setting => 'initial_cluster_state' ],
	[ 'initial-cluster-token', 'text', 'etcd-cluster', setting => 'initial_cluster_token' ],
	[ 'force-new-cluster', 'bool', 'false', setting => 'force_new_cluster' ],
	[ 'strict-reconfig-check', 'bool', 'true', setting => 'strict_reconfig_check' ],
	[
		'heartbeat-interval', 'unsigned', '100',
		setting => 'heartbeat_interval',
		limits => [ 5, 10_000 ]
	],
	[
		'election-timeout', 'unsigned', '1000',
		setting => 'election_timeout',
		limits => [ 25, 50_000 ]
	],
	[
		'snapshot-catchup-entries', 'unsigned', '5000',
		setting => 'catchup_entries',
		limits => [ 10, 10_000_000 ],
		zero => 5000,
		experimental => 1
	],
	[ 'unsafe-no-fsync', 'bool', 'false', does => 'turns fsync off' ],
	[ 'max-learners', 'integer', '1', setting => 'max_learners', limits => [ 0, 2_000_000_000 ] ],

	[ 'listen-client-urls', 'urls', 'http://localhost:2379', setting => 'listen_client_urls' ],
	[ 'listen-client-http-urls', 'urls', '', setting => 'listen_client_http_urls' ],
	[ 'listen-metrics-urls', 'urls', '', setting => 'listen_metrics_urls' ],
	[
		'advertise-client-urls', 'urls', 'http://localhost:2379',
		setting => 'advertise_client_urls'
	],
	[ 'max-txn-ops', 'unsigned', '128', setting => 'max_txn_ops', limits => [ 1, 100_000 ] ],
	[
		'max-request-bytes', 'unsigned', '1572864',
		setting => 'max_request_bytes',
		limits => [ 1024, 64 * 1024**2 ]
	],
	[
		'max-concurrent-streams', 'unsigned', '0',
		setting => 'max_concurrent_streams',
		limits => [ 1, 1_000_000 ],
		zero => 1_000_000
	],
	[
		'grpc-keepalive-min-time', 'duration', '5s',
		setting => 'grpc_keepalive_min_time',
		limits => [ 0, 2_000_000_000 ]
	],
	[
		'grpc-keepalive-interval', 'duration', '2h',
		setting => 'grpc_keepalive_interval',
		limits => [ 0, 2_000_000_000 ],
		unit => 1000
	],
	[
		'grpc-keepalive-timeout', 'duration', '20s',
		setting => 'grpc_keepalive_timeout',
		limits => [ 1, 2_000_000_000 ],
		unit => 1000,
		zero => 20_000
	],
	[
		'warning-unary-request-duration', 'duration', '300ms',
		setting => 'slow_call_duration',
		limits => [ 0, 3_600_000 ],
		zero => 300,
		experimental => 1
	],
	[
		'watch-progress-notify-interval', 'duration', '10m',
		setting => 'watch_progress_notify_interval',
		limits => [ 100, 86_400_000 ],
		zero => 600_000,
		experimental => 1
	],

	[
		'quota-backend-bytes', 'integer', '0',
		setting => 'quota_bytes',
		limits => [ 0, 10**15 ],
		zero => 2 * 1024**3
	],
	[ 'auto-compaction-mode', 'text', 'periodic', setting => 'auto_compaction_mode' ],
	[ 'auto-compaction-retention', 'text', '0', setting => 'auto_compaction_retention' ],
	[
		'corrupt-check-time', 'duration', '0s',
		setting => 'corrupt_check_interval',
		limits => [ 0, 24 * 86_400_000 ],
		unit => 1000,
		experimental => 1
	],

	[
		'log-level', 'text', 'info',
		does => 'hides the lines of lower levels, except "ready to serve client requests"'
	],
	[
		'log-format', 'text', 'console',
		does => 'with json, writes each line of the log as an object with level, ts and msg'
	],
	[
		'log-outputs', 'list',
		'default', does => 'writes the log to stderr, stdout, systemd/journal or files'
	],
	[ 'enable-log-rotation', 'bool', 'false', does => 'rotates the file of --log-outputs' ],
	[
		'log-rotation-config-json', 'text',
		'{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
		does => 'has the limits of the rotation'
	],
	[ 'feature-gates', 'gates', '', does => 'takes the feature gates of etcd 3.6 and 3.7' ],

	[
		'discovery-srv', 'text', '',
		does => 'finds the first members in the SRV records of this domain'
	],
	[ 'discovery-srv-name', 'text', '', does => 'is a suffix of the services in those records' ],
	[
		'discovery-endpoints', 'list', '',
		does => 'finds the first members through the JSON API of another cluster'
	],
	[ 'discovery-dial-timeout', 'duration', '2s', does => FOR_DISCOVERY ],
	[ 'discovery-request-timeout', 'duration', '5s', does => FOR_DISCOVERY ],
	[ 'discovery-insecure-transport', 'bool', 'true', does => FOR_DISCOVERY ],
	rows(
		does => FOR_DISCOVERY,
		text => [qw(discovery-token discovery-user discovery-password)],
		path => [qw(discovery-cert discovery-key discovery-cacert)],
		bool => ['discovery-insecure-skip-tls-verify']),

	[
		'self-signed-cert-validity', 'unsigned', '1',
		does => 'is the number of years for which a self-signed certificate is made',
		limits => [ 1, 1000 ]
	],
	[ 'tls-max-version', 'text', '', setting => 'tls_max_version' ],
	[
		'peer-skip-client-san-verification', 'bool', 'false',
		does => 'turns pg_quorum.peer_verify_client_san off',
		experimental => 1
	],
	[
		'socket-reuse-port', 'bool', 'false',
		does => 'lets the URLs of one flag overlap; no port is shared with another process'
	],

	[
		'enable-v2', 'bool', 'false',
		setting => 'etcd_enable_v2',
		does => 'refuses a takeover that would lose keys of the v2 API, which is not served'
	],
	[
		'discovery', 'text', '',
		does => 'refuses a first start that has no other way to find its members'
	],
	[ 'experimental-enable-v2v3', 'text', '', refused => 'the v2 API is not served' ],
	[ 'proxy', 'text', 'off', refused => 'the v2 API is not served' ],

	rows(
		ignored => 'the discovery service is polled',
		duration => [qw(discovery-keepalive-time discovery-keepalive-timeout)]),
	rows(
		ignored => 'a member does not connect to itself as a client',
		path => [qw(client-cert-file client-key-file)]),
	rows(
		ignored => 'the v2 API is not served',
		text => [qw(v2-deprecation discovery-fallback discovery-proxy)],
		unsigned => [
			qw(proxy-failure-wait proxy-refresh-interval proxy-dial-timeout proxy-write-timeout
			  proxy-read-timeout)
		]),
	rows(
		ignored => 'the Raft log is in PostgreSQL, and is cut to --snapshot-catchup-entries',
		unsigned => [qw(snapshot-count max-snapshots max-wals)]),
	rows(
		ignored => 'the store is in PostgreSQL, not in bbolt',
		text => ['backend-bbolt-freelist-type'],
		duration => ['backend-batch-interval'],
		integer => ['backend-batch-limit'],
		unsigned => ['[experimental-]bootstrap-defrag-threshold-megabytes'],
		bool => [qw([experimental-]memory-mlock experimental-txn-mode-write-with-shared-buffer)],
		gate => ['TxnModeWriteWithSharedBuffer']),
	rows(
		ignored => 'a member serves while it defragments',
		bool => ['experimental-stop-grpc-service-on-defrag'],
		gate => ['StopGRPCServiceOnDefrag']),
	rows(
		ignored => 'compaction sets its own pace',
		integer => ['[experimental-]compaction-batch-limit'],
		duration => ['[experimental-]compaction-sleep-interval']),
	rows(
		ignored => 'pages have checksums, and --corrupt-check-time compares the members',
		bool => [qw(experimental-initial-corrupt-check experimental-compact-hash-check-enabled)],
		duration => ['[experimental-]compact-hash-check-time'],
		gate => [qw(InitialCorruptCheck CompactHashCheck)]),
	rows(
		ignored => 'the remaining time of leases is always recorded',
		bool =>
		  [qw(experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist)],
		gate => [qw(LeaseCheckpoint LeaseCheckpointPersist)]),
	rows(
		ignored => 'it tunes the code of etcd',
		bool => ['initial-election-tick-advance'],
		gate => [qw(FastLeaseKeepAlive PriorityRequest AllAlpha AllBeta)]),
	rows(ignored => 'elections always have a pre-vote', bool => ['pre-vote']),
	rows(
		ignored => 'the timeouts of connections to peers are fixed',
		duration => [qw(raft-read-timeout raft-write-timeout)]),
	rows(
		ignored => 'the kernel chooses the source address of connections to peers',
		gate => ['SetMemberLocalAddr']),
	rows(ignored => 'listening sockets always have SO_REUSEADDR', bool => ['socket-reuse-address']),
	rows(
		ignored => 'there is no call Downgrade',
		duration => ['[experimental-]downgrade-check-time']),
	rows(ignored => 'all metrics are always there', text => ['metrics']),
	rows(ignored => 'this is no Go program', bool => ['enable-pprof']),
	rows(
		ignored => 'the log is that of PostgreSQL',
		text => ['logger'],
		duration => ['[experimental-]warning-apply-duration']),
	rows(
		ignored => 'no traces are sent',
		bool => ['[experimental-]enable-distributed-tracing'],
		text =>
		  [ map { "[experimental-]distributed-tracing-$_" } qw(address service-name instance-id) ],
		integer => ['[experimental-]distributed-tracing-sampling-rate']),
	rows(
		ignored => 'etcd ignores it too',
		anything => [
			qw(cluster-active-size cluster-remove-delay cluster-sync-interval config force
			  max-result-buffer max-retry-attempts peer-heartbeat-interval peer-election-timeout
			  retry-interval snapshot v vv test.coverprofile test.outputdir)
		]));

# These can ask for a protection.  None is ever ignored.
my @SECURITY_ROWS = (
	[ 'cert-file', 'path', '', setting => 'cert_file' ],
	[ 'key-file', 'path', '', setting => 'key_file' ],
	[ 'trusted-ca-file', 'path', '', setting => 'trusted_ca_file' ],
	[ 'client-crl-file', 'path', '', setting => 'client_crl_file' ],
	[ 'client-cert-auth', 'bool', 'false', setting => 'client_cert_auth' ],
	[ 'client-cert-allowed-hostname', 'list', '', setting => 'client_cert_allowed_hostname' ],
	[ 'auto-tls', 'bool', 'false', does => 'serves clients with a self-signed certificate' ],
	[ 'tls-min-version', 'text', 'TLS1.2', setting => 'tls_min_version' ],
	[ 'cipher-suites', 'list', '', setting => 'cipher_suites' ],
	[ 'cors', 'list', '*', setting => 'cors' ],
	[ 'host-whitelist', 'list', '*', setting => 'host_whitelist' ],
	[ 'auth-token', 'text', 'simple', setting => 'auth_token' ],
	[
		'auth-token-ttl', 'unsigned', '300',
		setting => 'auth_token_ttl',
		limits => [ 1, 86_400 ],
		zero => 300
	],

	[ 'peer-cert-file', 'path', '', does => 'sets ssl_cert_file, and is shown to other members' ],
	[ 'peer-key-file', 'path', '', does => 'sets ssl_key_file' ],
	[
		'peer-client-cert-file', 'path', '',
		does => 'is shown when this member connects to another'
	],
	[ 'peer-client-key-file', 'path', '', does => 'is the key of --peer-client-cert-file' ],
	[
		'peer-trusted-ca-file', 'path', '',
		does => 'verifies the other members, in both directions'
	],
	[
		'peer-client-cert-auth', 'bool', 'false',
		does => 'demands a certificate of whoever connects to the peer port'
	],
	[
		'peer-auto-tls', 'bool', 'false',
		does => 'encrypts between members with self-signed certificates, which are not verified'
	],
	[ 'peer-crl-file', 'path', '', setting => 'peer_crl_file' ],
	[ 'peer-cert-allowed-cn', 'list', '', setting => 'peer_cert_allowed_cn' ],
	[ 'peer-cert-allowed-hostname', 'list', '', setting => 'peer_cert_allowed_hostname' ],

	[ 'enable-grpc-gateway', 'bool', 'true', setting => 'enable_grpc_gateway' ],
	[
		'bcrypt-cost', 'unsigned', '10',
		setting => 'bcrypt_cost',
		limits => [ 4, 12 ],
		zero => 7,
		does => 'sets pg_quorum.bcrypt_cost, which is 7 without it'
	]);

my @ALL = map { flag_of_row($_) } @GENERAL_ROWS;
push @ALL, map { flag_of_row($_, security => 1) } @SECURITY_ROWS;

my %FLAG_OF_SPELLING;
for my $flag (flags())
{
	for my $spelling (spellings($flag))
	{
		$FLAG_OF_SPELLING{$spelling} = $flag;
	}
}

# Rows for flags that have no default, and share one key with its value, such as "ignored" and the
# cause.  Pairs of a type and an array of names follow.  A name can begin with "[experimental-]".
sub rows
{
	my ($key, $text, @types_and_names) = @_;
	my @rows;
	for my $pair (pairs(@types_and_names))
	{
		my ($type, $names) = @$pair;
		my $default = $type eq 'bool' ? 'false' : '';
		for my $listed_name (@$names)
		{
			my $name = $listed_name =~ s/\A\[experimental-\]//r;
			my $is_experimental = $name ne $listed_name;
			push @rows, [ $name, $type, $default, $key => $text, experimental => $is_experimental ];
		}
	}
	return @rows;
}

sub flag_of_row
{
	my ($row, %added_keys) = @_;
	my ($name, $type, $default, %other_keys) = @$row;
	return { name => $name, type => $type, default => $default, %other_keys, %added_keys };
}

# The list of all flags, in the order of the help
sub flags
{
	return grep { $_->{type} ne 'gate' } @ALL;
}

# The list of all gates
sub gates
{
	return grep { $_->{type} eq 'gate' } @ALL;
}

# The names of the flags with the URLs at which the gateway listens
sub client_listeners
{
	return qw(listen-client-urls listen-client-http-urls listen-metrics-urls);
}

# The list of the spellings of a flag, with its name first
sub spellings
{
	my ($flag) = @_;
	my @spellings = ($flag->{name});
	push @spellings, "experimental-$flag->{name}" if $flag->{experimental};
	return @spellings;
}

# The flag with this spelling, without dashes in front; undef if there is none
sub find { my ($spelling) = @_; return $FLAG_OF_SPELLING{$spelling} }

# The gate with this name; undef if there is none
sub find_gate
{
	my ($name) = @_;
	return first { $_->{name} eq $name } gates();
}

# Does etcd 3.7 lack this spelling?  Then it ignores such a variable or key, whatever its value.
sub is_removed { my ($spelling) = @_; return scalar($spelling =~ $REMOVED) }

# The words for what becomes of a flag or a gate, for --help and the manual
sub treatment
{
	my ($flag) = @_;
	return "ignored: $flag->{ignored}" if $flag->{ignored};
	if ($flag->{refused})
	{
		my $has_default = $flag->{default} ne '' && $flag->{default} ne 'false';
		my $exception = $has_default ? " unless it is $flag->{default}" : '';
		return "refused as an argument$exception: $flag->{refused}";
	}
	return $flag->{does} // "sets pg_quorum.$flag->{setting}";
}

1;

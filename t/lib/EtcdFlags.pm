# EtcdFlags - reads etcd's flags as "pg_quorum etcd" does, without starting a member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdFlags.pm

package EtcdFlags;

use strict;
use warnings;
use File::Basename 'dirname';
use lib dirname(__FILE__) . '/../../cli';
use Exporter 'import';
use File::Temp;
use PgQuorum::Etcd::Options;
use PgQuorum::Etcd::Settings;
use POSIX ();
use Storable qw(store retrieve);

our @EXPORT = qw(read_flags config_file mistakes);

my $folder = File::Temp->newdir;
my $files = 0;

# Words like ETCD_NAME=a are variables.  Returns the arguments and the environment.
sub split_words
{
	my (@words) = @_;
	my $name = qr/ETCD\w*|ALLOW_NONE_AUTHENTICATION/;
	return ([ grep { !/^$name=/ } @words ], { map { /^($name)=(.*)/s } @words });
}

# Returns a hash of the exit status, the output, and after success the options, the log, the
# settings, and the rule for pg_hba.conf.  The server gets the file PATH of a KIND as /KIND/PATH.
sub read_flags
{
	my (@words) = @_;
	unlink("$folder/result");
	my $pid = open(my $from_child, '-|') // die "could not fork: $!";
	read_in_child(@words) if $pid == 0;
	my $output = do { local $/; <$from_child> };
	close($from_child);
	return {
		status => $? >> 8,
		output => $output,
		-e "$folder/result" ? %{ retrieve("$folder/result") } : ()
	};
}

sub read_in_child
{
	my (@words) = @_;
	open(STDERR, '>&', \*STDOUT) or die "could not redirect: $!";
	my ($options, @lines) = PgQuorum::Etcd::Options::parse(split_words(@words));
	chdir('/');    # as the launcher does
	PgQuorum::Etcd::Options::check_first_start($options);
	my $settings = PgQuorum::Etcd::Settings::settings(
		$options,
		file => sub { return "/$_[1]$_[0]" },
		self_signed => sub {
			return map { "@_.$_" } qw(crt key);
		});
	store(
		{
			options => $options,
			settings => $settings,
			log => join('', map { "@$_\n" } @lines),
			rule => PgQuorum::Etcd::Settings::peer_rule($options)
		},
		"$folder/result");
	return POSIX::_exit(0);
}

# The arguments for a configuration file with this text
sub config_file
{
	my ($text) = @_;
	my $name = "$folder/" . ++$files . '.yml';
	open(my $out, '>', $name) or die "could not create \"$name\": $!";
	print $out $text;
	close($out) or die "could not write \"$name\": $!";
	return ('--config-file', $name);
}

# What etcd rejects before it listens: its exit status, our message, and the words
sub mistakes
{
	return (
		[ 2, qr/not defined: "--nmae"/, '--nmae=a' ],
		[ 2, qr/bad flag syntax/, '---name', 'a' ],
		[ 2, qr/needs an argument: --name/, '--name' ],
		[ 2, qr/"yes" for --client-cert-auth\n.*true/, '--client-cert-auth=yes' ],
		[ 2, qr/"" for --pre-vote/, '--pre-vote=' ],
		[ 2, qr/"100ms" for --heartbeat-interval\n.*without a unit/, '--heartbeat-interval=100ms' ],
		[ 2, qr/without a sign/, '--max-txn-ops=-1' ],
		[ 2, qr/whole number/, '--quota-backend-bytes=8G' ],
		[ 2, qr/whole number/, '--snapshot-count=08' ],
		[ 2, qr/too large/, '--quota-backend-bytes=' . '9' x 30 ],
		[ 2, qr/with its unit/, '--grpc-keepalive-timeout=20' ],
		[ 2, qr/with its unit/, '--corrupt-check-time=1d' ],
		[ 2, qr/new, existing/, '--initial-cluster-state=old' ],
		[ 2, qr/begins with http/, '--listen-client-urls=127.0.0.1:2379' ],
		[ 2, qr/a host and a port/, '--listen-peer-urls=http://127.0.0.1' ],
		[ 2, qr/no path/, '--listen-peer-urls=http://127.0.0.1:2380/' ],
		[ 2, qr/no feature gate Speed/, '--feature-gates=Speed=true' ],
		[ 2, qr/NAME=true/, '--feature-gates=LeaseCheckpoint' ],
		[ 1, qr/"true" is not a valid flag\n.*--pre-vote=true/, '--pre-vote', 'true' ],
		[ 1, qr/"--name" is not a valid flag/, '--', '--name' ],
		[ 1, qr/ETCD_NAME conflicts with the flag --name/, '--name=a', 'ETCD_NAME=a' ],
		[ 1, qr/ETCD_NAME conflicts/, '--name=a', 'ETCD_NAME=' ],
		[ 1, qr/"1s" for ETCD_ELECTION_TIMEOUT/, 'ETCD_ELECTION_TIMEOUT=1s' ],
		[
			1,
			qr/--advertise-client-urls is required/,
			'ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379'
		],
		[ 1, qr/expected IP in URL for binding/, '--listen-metrics-urls=http://n1.test:2381' ],
		[ 1, qr/must be >0/, '--heartbeat-interval=0' ],
		[ 1, qr/at least 5 times/, '--heartbeat-interval=201' ],
		[ 1, qr/too long/, '--election-timeout=50001' ],
		[ 1, qr/unknown --auto-compaction-mode/, '--auto-compaction-mode=daily' ],
		[ 1, qr/unknown --tls-min-version/, '--tls-min-version=TLS1.1' ],
		[ 1, qr/is greater than/, '--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2' ],
		[
			1, qr/only TLS1.3/,
			'--tls-min-version=TLS1.3', '--cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA'
		],
		[ 1, qr/could not open/, "--config-file=$folder/missing" ],
		[
			1,
			qr/not valid YAML\n.*line: 2/,
			config_file("client-transport-security:\n\tauto-tls: true\n")
		],
		[ 1, qr/does not consist of/, config_file("ETCD_NAME=a\n") ],
		[ 1, qr/"soon" for "election-timeout" in/, config_file("election-timeout: soon\n") ],
		[ 1, qr/a list or a section/, config_file("name: [a, b]\n") ],
		[ 1, qr/is not a section/, config_file("peer-transport-security: true\n") ]);
}

1;

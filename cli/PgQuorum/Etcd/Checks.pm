# PgQuorum::Etcd::Checks - flags that do not go together.
#
# Most of these checks are etcd's, and their messages have its words.  $options is the hash of
# Options.pm.  The flags for TLS exist twice, so a $prefix is "" for those for clients, and "peer-"
# for those for peers.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Checks.pm

package PgQuorum::Etcd::Checks;

use strict;
use warnings;
use List::Util 'first';
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Etcd::FirstMembers;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Tls;
use PgQuorum::Etcd::Values qw(value_of quoted url_parts);

# The flags that narrow down which certificates are accepted, by the prefix
my %RESTRICTING_FLAGS = (
	'' => [qw(client-cert-allowed-hostname client-crl-file)],
	'peer-' => [qw(peer-cert-allowed-cn peer-cert-allowed-hostname peer-crl-file)]);

# Call fail() if the options cannot be used.  Returns entries for the log, each [level, text].
sub check
{
	my ($options) = @_;
	my $most_cost = PgQuorum::Etcd::Flags::find('bcrypt-cost')->{limits}[1];
	if ($options->{'bcrypt-cost'} > $most_cost)
	{
		fail(
			"--bcrypt-cost is too high: the most is $most_cost",
			'All clients wait while a password is checked.');
	}
	check_choice($options, 'log-level', 'debug|info|warn|error|panic|fatal');
	check_listen_hosts($options);
	check_times($options);
	check_compaction($options);
	check_tls_versions($options);

	my @log_entries = check_tls($options, '', PgQuorum::Etcd::Flags::client_listeners());
	push @log_entries, check_tls($options, 'peer-', 'listen-peer-urls');
	return @log_entries;
}

# Does bcrypt have this cost?  In place of any other, etcd takes its default.
sub is_bcrypt_cost
{
	my ($cost) = @_;
	return $cost >= 4 && $cost <= 31;
}

# $choices are the valid values of the flag, with "|" between them.
sub check_choice
{
	my ($options, $name, $choices) = @_;
	my ($value, $hint) = value_of($choices, $options->{$name});
	fail("unknown --$name " . quoted($options->{$name}), $hint) if !defined $value;
	return;
}

sub check_listen_hosts
{
	my ($options) = @_;
	for my $name (PgQuorum::Etcd::Flags::client_listeners(), 'listen-peer-urls')
	{
		for my $url (@{ $options->{$name} })
		{
			my (undef, $host, $port) = url_parts($url);
			my $is_unix_socket = !defined $port;
			next
			  if $is_unix_socket || $host eq 'localhost' || PgQuorum::Base::Address::is_ip($host);
			fail("expected IP in URL for binding ($url)",
				"The hosts of --$name are IP addresses or localhost.");
		}
	}
	return;
}

sub check_times
{
	my ($options) = @_;
	my $heartbeat = $options->{'heartbeat-interval'};
	my $election = $options->{'election-timeout'};
	fail('--heartbeat-interval must be >0') if $heartbeat == 0;
	if ($election < 5 * $heartbeat)
	{
		fail(
			"--election-timeout[${election}ms] should be at least 5 times --heartbeat-interval[${heartbeat}ms]"
		);
	}
	if ($election > 50_000)
	{
		fail("--election-timeout[${election}ms] is too long, and should be set less than 50000ms");
	}
	return;
}

sub check_compaction
{
	my ($options) = @_;
	check_choice($options, 'auto-compaction-mode', 'periodic|revision');
	my $retention = $options->{'auto-compaction-retention'};
	return if $retention =~ /\A\d+\z/a;
	my ($milliseconds) = value_of(duration => $retention);
	if (!defined $milliseconds)
	{
		fail(
			'invalid value ' . quoted($retention) . ' for --auto-compaction-retention',
			'Write a number of hours or of revisions, or a time such as 30m.');
	}
	return;
}

sub check_tls_versions
{
	my ($options) = @_;
	for my $name (qw(tls-min-version tls-max-version))
	{
		check_choice($options, $name, 'TLS1.2|TLS1.3') if $options->{$name} ne '';
	}
	my $least = $options->{'tls-min-version'};
	my $most = $options->{'tls-max-version'};
	fail("--tls-min-version ($least) is greater than --tls-max-version ($most)")
	  if $most ne '' && $least gt $most;

	my @suites = @{ $options->{'cipher-suites'} };
	fail('cipher suites cannot be configured when only TLS1.3 is enabled')
	  if $least eq 'TLS1.3' && @suites;
	for my $suite (@suites)
	{
		next if PgQuorum::Etcd::Tls::is_cipher_suite($suite);
		fail('unexpected TLS cipher suite ' . quoted($suite),
			'The names are those of Go, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.');
	}
	return;
}

# Is a flag true, or has it a text or items?
sub is_set
{
	my ($options, $name) = @_;
	my $value = $options->{$name};
	return ref $value ? @$value > 0 : $value;
}

# Check the flags for TLS of one side, whose URLs are in the flags @listeners.  Returns entries for
# the log.
sub check_tls
{
	my ($options, $prefix, @listeners) = @_;
	my @urls = map { @{ $options->{$_} } } @listeners;
	my $secure_url = first { PgQuorum::Etcd::Tls::is_secure($_) } @urls;
	my $has_certificate = $options->{"${prefix}cert-file"};
	check_own_certificate($options, $prefix, $secure_url);

	# The flags that make the member ask for a certificate, and those that restrict which it accepts
	my @demanding = grep { is_set($options, $_) } "${prefix}trusted-ca-file",
	  "${prefix}client-cert-auth";
	my @restricting = grep { is_set($options, $_) } @{ $RESTRICTING_FLAGS{$prefix} };

	my $restricts_names = grep { /allowed/ } @restricting;
	if ($has_certificate && $restricts_names > 1)
	{
		fail('--peer-cert-allowed-cn and --peer-cert-allowed-hostname are mutually exclusive');
	}
	if ($secure_url && !$has_certificate)
	{
		# etcd drops these flags when it makes a certificate.
		for my $name (@demanding, @restricting)
		{
			fail(
				"--$name has no effect with --${prefix}auto-tls, and concerns security",
				"Remove it, or set --${prefix}cert-file and --${prefix}key-file.");
		}
	}
	if ($secure_url && !@demanding)
	{
		# --peer-crl-file also applies to the peers to which this member connects.
		for my $name (grep { $_ ne 'peer-crl-file' } @restricting)
		{
			fail("--$name needs --${prefix}trusted-ca-file or --${prefix}client-cert-auth",
				'Without them, nobody is asked for a certificate.');
		}
	}

	return if !$has_certificate && !@demanding && !@restricting;
	return warnings_for_plain_urls($options, @listeners);
}

# $secure_url is one of the side's URLs with TLS, or undef.
sub check_own_certificate
{
	my ($options, $prefix, $secure_url) = @_;

	# The files for clients are read only for a URL with TLS.  Those for peers also serve to
	# connect.
	if ($prefix eq 'peer-')
	{
		check_key_pair($options, 'peer-');
		check_key_pair($options, 'peer-client-');
	}
	elsif ($secure_url)
	{
		check_key_pair($options, '');
	}
	return if $options->{"${prefix}cert-file"};

	if ($options->{"${prefix}auto-tls"})
	{
		fail('--self-signed-cert-validity must be greater than 0')
		  if $options->{'self-signed-cert-validity'} == 0;
	}
	elsif ($secure_url)
	{
		fail("TLS key and certificate are required for $secure_url",
			"Set --${prefix}cert-file and --${prefix}key-file, or --${prefix}auto-tls.");
	}
	return;
}

sub check_key_pair
{
	my ($options, $prefix) = @_;
	if ($options->{"${prefix}cert-file"} xor $options->{"${prefix}key-file"})
	{
		fail("--${prefix}cert-file and --${prefix}key-file must both be set");
	}
	return;
}

# Entries for the log.  Metrics without TLS are usual, and get none.
sub warnings_for_plain_urls
{
	my ($options, @listeners) = @_;
	my @log_entries;
	for my $name (grep { $_ ne 'listen-metrics-urls' } @listeners)
	{
		for my $url (@{ $options->{$name} })
		{
			next if PgQuorum::Etcd::Tls::is_secure($url);
			push @log_entries,
			  [ warn => "$url is served without TLS, so nobody is asked for a certificate there" ];
		}
	}
	return @log_entries;
}

# For a first start: call fail() unless "initial-cluster" is valid, and fits this member.  One that
# joins needs another member in the list.  One that founds must be listed with the URLs that it
# advertises.
sub check_initial_cluster
{
	my ($options) = @_;
	my ($members, @problem) = PgQuorum::Etcd::FirstMembers::parse_list($options);
	return fail(@problem) if @problem;

	my $name = $options->{name};
	my @own_urls = map { $_->[1] } grep { $_->[0] eq $name } @$members;
	if ($options->{'initial-cluster-state'} eq 'existing')
	{
		return if @own_urls < @$members;
		return fail(
			'--initial-cluster-state is existing, but --initial-cluster has no other member',
			'Use the list that "etcdctl member add" has printed.');
	}

	my @advertised = @{ $options->{'initial-advertise-peer-urls'} };
	return if join(' ', sort @own_urls) eq join(' ', sort @advertised);
	return if resolved_urls(@own_urls) eq resolved_urls(@advertised);
	my $listed = join(',', map { "$name=$_" } @own_urls);
	return fail(
		"--initial-cluster has $listed, but --initial-advertise-peer-urls is "
		  . join(',', @advertised),
		'Give this member the same URLs in both.');
}

# URLs as one text for a comparison, with an address in the place of each host name
sub resolved_urls
{
	my (@urls) = @_;
	my @resolved;
	for my $url (@urls)
	{
		my ($scheme, $host, $port) = url_parts($url);
		if (defined $port)
		{
			# Like Go, this prefers IPv4.
			my ($addresses) = PgQuorum::Base::Address::look_up($host);
			my $ipv4 = first { !/:/ } @$addresses;
			$host = $ipv4 // $addresses->[0] // $host;
		}
		push @resolved, join(' ', $scheme, $host, $port // '');
	}
	return join(',', sort @resolved);
}

1;

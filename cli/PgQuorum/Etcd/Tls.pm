# PgQuorum::Etcd::Tls - the settings for TLS with clients and with peers that follow from etcd's
# flags.
#
# Clients talk to the gateway, which has settings pg_quorum.* for TLS.  Peers connect to
# PostgreSQL's own port, so they need its settings ssl_* on one side, and libpq's options on the
# other.
#
# $options is the hash of Options.pm.  $provider is the hash of the two functions that
# Settings::settings() describes, which make files available to the server.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Tls.pm

package PgQuorum::Etcd::Tls;

use strict;
use warnings;
use List::Util qw(any first pairs uniq);
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Values qw(url_parts);

# Where Go looks for the system's certificate authorities, after the variable SSL_CERT_FILE
my @SYSTEM_CA_FILES =
  qw(/etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem);

my %OPENSSL_NAME_OF_SUITE = cipher_suite_names();

# Pairs of Go's name of each cipher suite and OpenSSL's
sub cipher_suite_names
{
	# The suites of TLS 1.3 are valid names in etcd, but choose nothing.
	my %names = (
		TLS_AES_128_GCM_SHA256 => '',
		TLS_AES_256_GCM_SHA384 => '',
		TLS_CHACHA20_POLY1305_SHA256 => '');

	my %prefix_of_exchange = (RSA => '', ECDHE_RSA => 'ECDHE-RSA-', ECDHE_ECDSA => 'ECDHE-ECDSA-');
	for my $exchange (keys %prefix_of_exchange)
	{
		my %ciphers = (
			AES_128_GCM_SHA256 => 'AES128-GCM-SHA256',
			AES_256_GCM_SHA384 => 'AES256-GCM-SHA384',
			AES_128_CBC_SHA256 => 'AES128-SHA256',
			AES_128_CBC_SHA => 'AES128-SHA',
			AES_256_CBC_SHA => 'AES256-SHA',
			RC4_128_SHA => 'RC4-SHA');
		$ciphers{'3DES_EDE_CBC_SHA'} = 'DES-CBC3-SHA' if $exchange ne 'ECDHE_ECDSA';
		if ($exchange ne 'RSA')
		{
			$ciphers{CHACHA20_POLY1305} = 'CHACHA20-POLY1305';
			$ciphers{CHACHA20_POLY1305_SHA256} = 'CHACHA20-POLY1305';
		}
		for my $cipher (keys %ciphers)
		{
			$names{"TLS_${exchange}_WITH_$cipher"} =
			  $prefix_of_exchange{$exchange} . $ciphers{$cipher};
		}
	}
	return %names;
}

# Is this Go's name of a cipher suite?
sub is_cipher_suite { my ($name) = @_; return exists $OPENSSL_NAME_OF_SUITE{$name} }

# Does this URL ask for TLS?
sub is_secure { my ($url) = @_; return scalar($url =~ /\A(?:https|unixs):/) }

# The hosts of those URLs that are not Unix sockets, each once
sub hosts
{
	my (@urls) = @_;
	my @hosts;
	for my $url (grep { /\Ahttp/ } @urls)
	{
		my (undef, $host) = url_parts($url);
		push @hosts, $host;
	}
	return uniq(@hosts);
}

# Does the port for peers have TLS?  Its URLs have one scheme (PeerPort.pm).
sub peers_use_tls
{
	my ($options) = @_;
	return scalar($options->{'listen-peer-urls'}[0] =~ /\Ahttps:/);
}

# Must a peer that connects show a certificate?  As in etcd, a file of authorities is enough for
# that.
sub peers_show_certificates
{
	my ($options) = @_;
	return 0 if !peers_use_tls($options);
	return $options->{'peer-trusted-ca-file'} || $options->{'peer-client-cert-auth'};
}

# Files for peers that etcd does not read need not exist.  Clear the flags of such files in the
# options if they cannot be read.  Returns entries for the log, each [level, text].
sub drop_unused_files
{
	my ($options) = @_;
	my $has_certificate = $options->{'peer-cert-file'};
	my $is_plain = !peers_use_tls($options);

	# The flags of a group are cleared together.
	my @unused_groups;
	push @unused_groups, [qw(peer-client-cert-file peer-client-key-file)] if !$has_certificate;
	push @unused_groups, ['peer-crl-file'] if $is_plain;
	push @unused_groups, ['peer-trusted-ca-file']
	  if $is_plain && !$has_certificate && $options->{'peer-auto-tls'};

	my @log_entries;
	for my $group (@unused_groups)
	{
		my $lacks_file = any { !-r $options->{$_} } @$group;
		next if !$lacks_file;
		for my $flag (@$group)
		{
			next if $options->{$flag} eq '';
			$options->{$flag} = '';
			push @log_entries,
			  [ warn => "--$flag is ignored: it is not needed, and a file is missing" ];
		}
	}
	return @log_entries;
}

# ---------------------------------------------------------------------------
# The server's paths of the files that flags name
# ---------------------------------------------------------------------------

# "" if the flag is empty
sub provide_file
{
	my ($options, $provider, $flag, $kind) = @_;
	return '' if $options->{$flag} eq '';
	return $provider->{file}->($options->{$flag}, $kind, "--$flag");
}

# If the flag is empty, Go trusts the authorities of the system.
sub provide_authorities
{
	my ($options, $provider, $flag, $kind) = @_;
	my $path = $options->{$flag};
	$path ||= first { defined $_ && -f $_ } $ENV{SSL_CERT_FILE}, @SYSTEM_CA_FILES;
	fail("--$flag is not set, and this system has no certificate authorities") if !defined $path;
	return $provider->{file}->($path, $kind, "--$flag");
}

# The certificate and the key of the flags --PREFIXcert-file and --PREFIXkey-file
sub provide_key_pair
{
	my ($options, $provider, $prefix) = @_;
	my $certificate = provide_file($options, $provider, "${prefix}cert-file", 'certificate');
	my $key = provide_file($options, $provider, "${prefix}key-file", 'key');
	return ($certificate, $key);
}

# ---------------------------------------------------------------------------
# The settings
# ---------------------------------------------------------------------------

# The settings for TLS with clients, as names and values.  They replace those that the flags set
# directly.  Calls fail() if a file is of no use.
sub client_settings
{
	my ($options, $provider) = @_;
	my @urls = map { @{ $options->{$_} } } PgQuorum::Etcd::Flags::client_listeners();
	my %settings =
	  map { ("pg_quorum.$_" => '') } qw(cert_file key_file trusted_ca_file client_crl_file);

	# Without TLS the files are not read, and need not exist.
	my $uses_tls = any { is_secure($_) } @urls;
	if (!$uses_tls)
	{
		return (
			%settings,
			'pg_quorum.client_cert_allowed_hostname' => '',
			'pg_quorum.client_cert_auth' => 'off');
	}

	my ($certificate, $key) =
	  $options->{'cert-file'}
	  ? provide_key_pair($options, $provider, '')
	  : $provider->{self_signed}->('client', hosts(@urls));
	$settings{'pg_quorum.cert_file'} = $certificate;
	$settings{'pg_quorum.key_file'} = $key;
	if ($options->{'trusted-ca-file'} || $options->{'client-cert-auth'})
	{
		$settings{'pg_quorum.trusted_ca_file'} =
		  provide_authorities($options, $provider, 'trusted-ca-file', 'certificate');
	}
	$settings{'pg_quorum.client_crl_file'} =
	  provide_file($options, $provider, 'client-crl-file', 'crl');
	return %settings;
}

# The settings for the connections between members, with or without TLS, as names and values.  Calls
# fail() if a file is of no use.
sub peer_settings
{
	my ($options, $provider) = @_;
	my @suites = @{ $options->{'cipher-suites'} };
	my @openssl_names = grep { $_ ne '' } map { $OPENSSL_NAME_OF_SUITE{$_} } @suites;
	my $ciphers = join(':', uniq(@openssl_names));

	# PostgreSQL and libpq have the same names for these.  A list without a suite of TLS 1.2 leaves
	# only TLS 1.3.
	my $least = @suites && !$ciphers ? 'TLS1.3' : $options->{'tls-min-version'};
	my $most = $options->{'tls-max-version'};
	my @versions;
	push @versions, ssl_max_protocol_version => $most =~ s/TLS/TLSv/r if $most;
	push @versions, ssl_min_protocol_version => $least =~ s/TLS/TLSv/r;

	my %settings = (@versions, ssl => peers_use_tls($options) ? 'on' : 'off');
	$settings{ssl_ciphers} = $ciphers if $ciphers;
	$settings{'pg_quorum.peer_crl_file'} =
	  provide_file($options, $provider, 'peer-crl-file', 'crl');
	my @tls_options = libpq_tls_options($options, $provider);
	$settings{'pg_quorum.peer_conninfo'} =
	  conninfo(user => 'quorum_peer', gssencmode => 'disable', @tls_options, @versions);
	return %settings if !peers_use_tls($options);

	if ($options->{'peer-cert-file'})
	{
		@settings{qw(ssl_cert_file ssl_key_file)} = provide_key_pair($options, $provider, 'peer-');
	}
	else
	{
		my @hosts = hosts(@{ $options->{'listen-peer-urls'} });
		@settings{qw(ssl_cert_file ssl_key_file)} = $provider->{self_signed}->('peer', @hosts);
		$settings{'pg_quorum.peer_verify_server'} = 'off';
	}
	if (peers_show_certificates($options))
	{
		$settings{ssl_ca_file} =
		  provide_authorities($options, $provider, 'peer-trusted-ca-file', 'authority');
		$settings{'pg_quorum.peer_verify_client_san'} =
		  $options->{'peer-skip-client-san-verification'} ? 'off' : 'on';
	}
	return %settings;
}

# The options with which this member connects to a peer, as names and values.  Without sslmode, the
# scheme of each peer's URL decides.
sub libpq_tls_options
{
	my ($options, $provider) = @_;

	# Self-signed certificates cannot be verified.
	return (sslmode => 'require') if peers_use_tls($options) && !$options->{'peer-cert-file'};

	my @own_certificate;
	my $prefix = first { $options->{"${_}cert-file"} } qw(peer-client- peer-);
	if ($prefix)
	{
		my ($certificate, $key) = provide_key_pair($options, $provider, $prefix);
		@own_certificate = (sslcert => $certificate, sslkey => $key);
	}
	return if !@own_certificate && !$options->{'peer-trusted-ca-file'};
	my $authorities = provide_authorities($options, $provider, 'peer-trusted-ca-file', 'authority');
	return (sslrootcert => $authorities, @own_certificate);
}

# Names and values as a connection string of libpq
sub conninfo
{
	my (@names_and_values) = @_;
	my @items;
	for my $pair (pairs(@names_and_values))
	{
		my ($name, $value) = @$pair;
		if ($value =~ /[\s'\\]/a)
		{
			$value =~ s/(['\\])/\\$1/g;
			$value = "'$value'";
		}
		push @items, "$name=$value";
	}
	return join(' ', @items);
}

1;

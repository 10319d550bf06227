# PgQuorum::Etcd::Tls - the settings for TLS with clients and with peers.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Tls.pm

package PgQuorum::Etcd::Tls;

use strict;
use warnings;
use List::Util qw(any first pairmap uniq);
use PgQuorum::Common;
use PgQuorum::Etcd::Values qw(url_parts);

# Go's names of cipher suites, and OpenSSL's.  Those of TLS 1.3 cannot be chosen in etcd.
my %openssl_name =
  map { ($_ => '') } qw(TLS_AES_128_GCM_SHA256 TLS_AES_256_GCM_SHA384 TLS_CHACHA20_POLY1305_SHA256);
for my $exchange (qw(RSA ECDHE_RSA ECDHE_ECDSA))
{
	my %ciphers = (
		AES_128_GCM_SHA256 => 'AES128-GCM-SHA256',
		AES_256_GCM_SHA384 => 'AES256-GCM-SHA384',
		AES_128_CBC_SHA256 => 'AES128-SHA256',
		AES_128_CBC_SHA => 'AES128-SHA',
		AES_256_CBC_SHA => 'AES256-SHA',
		RC4_128_SHA => 'RC4-SHA',
		$exchange eq 'ECDHE_ECDSA' ? () : ('3DES_EDE_CBC_SHA' => 'DES-CBC3-SHA'),
		$exchange eq 'RSA' ? () : map { ($_ => 'CHACHA20-POLY1305') }
		  qw(CHACHA20_POLY1305 CHACHA20_POLY1305_SHA256));
	$openssl_name{"TLS_${exchange}_WITH_$_"} =
	  ($exchange eq 'RSA' ? '' : "$exchange-" =~ tr/_/-/r) . $ciphers{$_}
	  for keys %ciphers;
}

sub is_cipher_suite { my ($name) = @_; return exists $openssl_name{$name} }
sub is_secure { my ($url) = @_; return scalar($url =~ /\A(?:https|unixs):/) }

sub hosts
{
	my (@urls) = @_;
	return uniq map { (url_parts($_))[1] } grep { /\Ahttp/ } @urls;
}

# The authorities that Go trusts if none are named
sub system_authorities
{
	my ($flag) = @_;
	return first(
		sub { defined && -f },
		$ENV{SSL_CERT_FILE},
		qw(/etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem)
	) // fail("--$flag is not set, and this system has no certificate authorities");
}

# The file of a flag as the server gets it; empty if the flag is.
sub file
{
	my ($options, $server, $flag, $kind) = @_;
	return $options->{$flag} eq '' ? '' : $server->{file}->($options->{$flag}, $kind, "--$flag");
}

sub authorities
{
	my ($options, $server, $flag, $kind) = @_;
	return $server->{file}->($options->{$flag} || system_authorities($flag), $kind, "--$flag");
}

# The certificate and the key of flags with this prefix
sub pair
{
	my ($options, $server, $prefix) = @_;
	return (
		file($options, $server, "${prefix}cert-file", 'certificate'),
		file($options, $server, "${prefix}key-file", 'key'));
}

sub client_settings
{
	my ($options, $server) = @_;
	my @urls = map { @{ $options->{$_} } }
	  qw(listen-client-urls listen-client-http-urls listen-metrics-urls);
	my %settings = map { ("pg_quorum.$_" => '') }
	  qw(cert_file key_file trusted_ca_file client_crl_file client_cert_allowed_hostname);
	# the files are not read then, and need not exist
	return (%settings, 'pg_quorum.client_cert_auth' => 'off') if !any { is_secure($_) } @urls;

	@settings{qw(pg_quorum.cert_file pg_quorum.key_file)} =
	  $options->{'cert-file'}
	  ? pair($options, $server, '')
	  : $server->{self_signed}->('client', hosts(@urls));
	$settings{'pg_quorum.trusted_ca_file'} =
	  authorities($options, $server, 'trusted-ca-file', 'certificate')
	  if $options->{'trusted-ca-file'} || $options->{'client-cert-auth'};
	$settings{'pg_quorum.client_crl_file'} = file($options, $server, 'client-crl-file', 'crl');
	delete $settings{'pg_quorum.client_cert_allowed_hostname'};
	return %settings;
}

sub peers_use_tls
{
	my ($options) = @_;
	return scalar($options->{'listen-peer-urls'}[0] =~ /\Ahttps:/);
}

# Files for peers that etcd does not read need not exist.  Returns lines for the log.
sub drop_unused_files
{
	my ($options) = @_;
	my ($has_own, $is_plain) = ($options->{'peer-cert-file'}, !peers_use_tls($options));
	my @unused = (
		$has_own ? () : [qw(peer-client-cert-file peer-client-key-file)],
		$is_plain ? ['peer-crl-file'] : (),
		$is_plain && !$has_own && $options->{'peer-auto-tls'} ? ['peer-trusted-ca-file'] : ());
	my @dropped = grep { $options->{$_} ne '' } map { @$_ } grep {
		any { !-r }
		  @$options{@$_}
	} @unused;
	$options->{$_} = '' for @dropped;
	return map { [ warn => "--$_ is ignored: it is not needed, and a file is missing" ] } @dropped;
}

# As in etcd, a file of authorities is enough for this.
sub peers_show_certificates
{
	my ($options) = @_;
	return peers_use_tls($options)
	  && ($options->{'peer-trusted-ca-file'} || $options->{'peer-client-cert-auth'});
}

sub peer_settings
{
	my ($options, $server) = @_;
	my $ciphers =
	  join(':', uniq grep { $_ ne '' } @openssl_name{ @{ $options->{'cipher-suites'} } });
	my %versions = (
		# a list without a suite of TLS 1.2 leaves only TLS 1.3
		ssl_min_protocol_version => @{ $options->{'cipher-suites'} }
		  && !$ciphers ? 'TLSv1.3' : $options->{'tls-min-version'} =~ s/TLS/TLSv/r,
		$options->{'tls-max-version'}
		? (ssl_max_protocol_version => $options->{'tls-max-version'} =~ s/TLS/TLSv/r)
		: ());
	my %settings = (
		%versions,
		$ciphers ? (ssl_ciphers => $ciphers) : (),
		ssl => peers_use_tls($options) ? 'on' : 'off',
		'pg_quorum.peer_crl_file' => file($options, $server, 'peer-crl-file', 'crl'),
		'pg_quorum.peer_conninfo' => conninfo(
			user => 'quorum_peer',
			gssencmode => 'disable',
			peer_login($options, $server), %versions{ sort keys %versions }));
	return %settings if !peers_use_tls($options);

	@settings{qw(ssl_cert_file ssl_key_file)} =
	  $options->{'peer-cert-file'}
	  ? pair($options, $server, 'peer-')
	  : $server->{self_signed}->('peer', hosts(@{ $options->{'listen-peer-urls'} }));
	$settings{'pg_quorum.peer_verify_server'} = 'off' if !$options->{'peer-cert-file'};
	return %settings if !peers_show_certificates($options);
	return (
		%settings,
		ssl_ca_file => authorities($options, $server, 'peer-trusted-ca-file', 'authority'),
		'pg_quorum.peer_verify_client_san' => $options->{'peer-skip-client-san-verification'}
		? 'off'
		: 'on');
}

# The options of libpq for TLS.  Without sslmode, the scheme of each peer's URL decides.
sub peer_login
{
	my ($options, $server) = @_;
	my $prefix = first { $options->{"${_}cert-file"} } qw(peer-client- peer-);
	return (sslmode => 'require') if peers_use_tls($options) && !$options->{'peer-cert-file'};
	return if !$prefix && !$options->{'peer-trusted-ca-file'};
	my ($certificate, $key) = $prefix ? pair($options, $server, $prefix) : ();
	return (
		sslrootcert => authorities($options, $server, 'peer-trusted-ca-file', 'authority'),
		$prefix ? (sslcert => $certificate, sslkey => $key) : ());
}

sub conninfo
{
	my (@pairs) = @_;
	return join(' ',
		pairmap { "$a=" . ($b =~ /[\s'\\]/a ? "'" . $b =~ s/(['\\])/\\$1/gr . "'" : $b) } @pairs);
}

1;

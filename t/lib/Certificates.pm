# Certificates - makes keys and certificates for tests, with "openssl req".
#
#   issue_certificate("$folder/ca");
#   issue_certificate("$folder/server", issuer => "$folder/ca", extensions => ['subjectAltName=IP:127.0.0.1']);
#   $host->must(certificate_command('/srv/client', issuer => '/srv/ca'));
#
# The first argument is a path without a suffix: PATH.crt gets the certificate, and PATH.key a new
# key that only its owner can read.  The options:
#
#   subject      such as /O=etcd/CN=root; by default, the common name is the last part of the path
#   issuer       the path of the authority that signs; without it, the certificate is self-signed
#   days         its life (30)
#   extensions   a list of lines for -addext
#   config       openssl's configuration.  The system's makes each certificate an authority, unless
#                an extension says otherwise.  With /dev/null it has only the listed extensions.
#   key_type     such as rsa:2048 or ed25519; by default, a key on the curve P-256
#   key          the file of an existing key, in place of a new one
#   out, keyout  other files for the result and for the new key
#
# TlsDraw.pm draws certificates in the manner of other tools, also faulty ones.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Certificates.pm

package Certificates;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use File::Basename 'basename';
use IPC::Run;

our @EXPORT_OK = qw(issue_certificate certificate_command request_certificate request_command);

my %IS_OPTION = map { ($_ => 1) } qw(subject issuer days extensions config key_type key out keyout);

sub key_arguments
{
	my ($path, %option) = @_;
	return ('-key', $option{key}) if defined $option{key};
	my @type = $option{key_type} // qw(ec -pkeyopt ec_paramgen_curve:P-256);
	return ('-newkey', @type, '-nodes', '-keyout', $option{keyout} // "$path.key");
}

# The line for a shell that makes a certificate with the mode -x509, or a request with -new
sub command_line
{
	my ($mode, $path, %option) = @_;
	my @unknown = grep { !$IS_OPTION{$_} } sort keys %option;
	croak "unknown options of a certificate: @unknown" if @unknown;

	my @words = (qw(openssl req -utf8), $mode, '-out', $option{out}, key_arguments($path, %option));
	push @words, '-subj', $option{subject} // '/CN=' . basename($path);
	push @words, '-config', $option{config} if defined $option{config};
	push @words, '-days', $option{days} if defined $option{days};
	push @words, '-CA', "$option{issuer}.crt", '-CAkey', "$option{issuer}.key"
	  if defined $option{issuer};
	push @words, '-addext', $_ for @{ $option{extensions} // [] };
	return join(' ', map { quoted($_) } @words);
}

sub quoted
{
	my ($word) = @_;
	$word =~ s/'/'\\''/g;
	return "'$word'";
}

sub run_here
{
	my ($line) = @_;
	my $output;
	IPC::Run::run([ 'sh', '-c', $line ], '<', \undef, '>&', \$output)
	  or croak "$line failed: $output";
	return;
}

# Returns a line for a shell that makes a certificate, for example on a host.
sub certificate_command
{
	my ($path, %option) = @_;
	return command_line('-x509', $path, out => "$path.crt", %option);
}

# The same for a request in PATH.csr.  "openssl ca" or "openssl x509" can sign it with dates in the past.
sub request_command
{
	my ($path, %option) = @_;
	return command_line('-new', $path, out => "$path.csr", %option);
}

# Make a certificate on this machine.  Dies if openssl fails.
sub issue_certificate
{
	my ($path, %option) = @_;
	return run_here(certificate_command($path, %option));
}

# Make a request on this machine.  Dies if openssl fails.
sub request_certificate
{
	my ($path, %option) = @_;
	return run_here(request_command($path, %option));
}

1;

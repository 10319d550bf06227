# PgQuorum::Launcher::Copies - the server's copies of certificates and keys.
#
# The server's user may not be able to read the originals, and PostgreSQL refuses keys that
# others can read.  etcd reads the files at each handshake, so the copies follow the originals.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Copies.pm

package PgQuorum::Launcher::Copies;

use strict;
use warnings;
use Fcntl qw(O_RDONLY O_NONBLOCK);
use File::Basename 'basename';
use MIME::Base64;
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Launcher::Log;

# In DER: the certificate is trusted for servers and for clients
my $TRUST = pack('H*', '3016301406082b0601050507030106082b06010505070302');

sub new
{
	my ($class, $instance) = @_;
	return bless { instance => $instance, files => {}, pid => $$ }, $class;
}

# The contents of a file; undef and $! if it cannot be read
sub contents
{
	my ($path) = @_;
	sysopen(my $in, $path, O_RDONLY | O_NONBLOCK) or return;
	return read_all($in);
}

# etcd ends a chain at any authority of its file.  OpenSSL ends it at one that is not self-signed
# only if that is marked as trusted, and PostgreSQL needs the plain form too.  See also
# src/member/trust/etcd_rules.c.
sub as_anchors
{
	my ($pem) = @_;
	my @trusted = map { encode_base64(decode_base64($_) . $TRUST) }
	  $pem =~ /-----BEGIN CERTIFICATE-----(.*?)-----END/gs;
	return join('',
		map { "-----BEGIN TRUSTED CERTIFICATE-----\n$_-----END TRUSTED CERTIFICATE-----\n" }
		  @trusted)
	  . $pem;
}

sub pem_lines
{
	my ($base64) = @_;
	$base64 =~ s/\s+//ag;
	return join('', map { "$_\n" } unpack('(A64)*', $base64));
}

# Templates leave empty lines and indentation in a block.  Go ignores those, but OpenSSL does not.
sub tidy_pem
{
	my ($text) = @_;
	return $text =~
	  s{^(-----BEGIN [\w ]+-----)([\w+/=\s]+)^(?=-----END )}{"$1\n" . pem_lines("$2")}agemr;
}

sub text_of
{
	my ($file, $original) = @_;
	return $original if $file->{kind} eq 'secret';
	my $text = tidy_pem($original);
	return $file->{kind} eq 'authority' ? as_anchors($text) : $text;
}

# PostgreSQL would ask for a passphrase, or say "no start line".
sub pem_problem
{
	my ($text) = @_;
	return 'it is encrypted with a passphrase; remove that with "openssl pkey"'
	  if $text =~ /BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/;
	return $text eq '' || $text =~ /-----BEGIN /
	  ? ''
	  : 'it is not in PEM format; convert it if it is DER or PKCS #12';
}

# Copy the file of a flag.  Returns the path for the server.
sub add
{
	my ($self, $path, $kind, $flag) = @_;
	my $number = 1 + keys %{ $self->{files} };
	my $file = $self->{files}{"$kind $path"} //=
	  { path => $path, kind => $kind, name => "$number-" . basename($path) =~ s/[^\w.-]/_/agr };
	$file->{original} = contents($path)
	  // fail("could not read \"$path\" of --" . $flag =~ s/^--//r . ": $!");
	my $problem = $kind =~ /certificate|key|authority/ && pem_problem($file->{original});
	fail("could not use \"$path\" of --" . $flag =~ s/^--//r . ": $problem") if $problem;
	return $self->{instance}->must_put($file->{name}, text_of($file, $file->{original}));
}

# Copy the files that have changed; returns their paths.  One that is missing may be just being replaced.
sub refresh
{
	my ($self) = @_;
	my @changed;
	for my $file (values %{ $self->{files} })
	{
		my $original = contents($file->{path}) // next;
		next if $original eq $file->{original};
		if (!$self->{instance}->put($file->{name}, text_of($file, $original)))
		{
			PgQuorum::Launcher::Log::line(warn =>
				  "could not copy \"$file->{path}\", so the server still has its earlier contents: $!"
			) if !$file->{failures}++;
			next;
		}
		@$file{qw(original failures)} = ($original, 0);
		push @changed, $file->{path};
	}
	return @changed;
}

# The path of each copy, and that of its original
sub originals
{
	my ($self) = @_;
	return
	  map { ($self->{instance}->file("run/$_->{name}") => $_->{path}) } values %{ $self->{files} };
}

# No key stays in the data directory.
sub remove
{
	my ($self) = @_;
	my %originals = $self->originals;
	unlink($_)
	  or $!{ENOENT}
	  or
	  PgQuorum::Launcher::Log::line(warn => "could not remove the copy of \"$originals{$_}\": $!")
	  for keys %originals;
	$self->{files} = {};
	return;
}

# Nor after a start that has failed
sub DESTROY { my ($self) = @_; return $self->{pid} == $$ && $self->remove }

1;

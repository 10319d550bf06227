# PgQuorum::Launcher::Copies - the server's copies of the certificates and keys that etcd's flags
# name.
#
# The server's user may not be able to read the originals, and PostgreSQL refuses keys that others
# can read.  So the server gets copies in the folder "run" of its instance.  etcd reads the files at
# each handshake, so the copies follow the originals.  They are removed with the object.
#
# The "kind" of a file is certificate, key, authority (of peers), crl, or secret (of signed tokens).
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
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Launcher::Log;

# What OpenSSL appends to a certificate that is trusted for servers and for clients, in DER
my $TRUST_SETTINGS = pack('H*', '3016301406082b0601050507030106082b06010505070302');

# An object without copies, for an instance of Instance.pm
sub new
{
	my ($class, $instance) = @_;
	return bless { instance => $instance, files => {}, owner_pid => $$ }, $class;
}

# Copy a file of some kind.  $flag is the flag that names it, for messages.  Returns the path for
# the server.  Calls fail() if the file cannot be read or copied, or is of no use to the server.
sub add
{
	my ($self, $path, $kind, $flag) = @_;
	$flag =~ s/^--//;
	my $key = "$kind $path";
	if (!$self->{files}{$key})
	{
		my $number = 1 + keys %{ $self->{files} };
		my $plain_name = basename($path) =~ s/[^\w.-]/_/agr;
		$self->{files}{$key} = { path => $path, kind => $kind, name => "$number-$plain_name" };
	}
	my $file = $self->{files}{$key};

	$file->{original} = read_original($path) // fail("could not read \"$path\" of --$flag: $!");
	if ($kind =~ /certificate|key|authority/)
	{
		my $problem = pem_problem($file->{original});
		fail("could not use \"$path\" of --$flag: $problem") if $problem;
	}
	return $self->{instance}->must_put($file->{name}, text_for_server($kind, $file->{original}));
}

# Copy the files again that have changed, and return their paths.  A copy that cannot be written
# gets one warning in the log, and is tried again at the next call.
sub refresh
{
	my ($self) = @_;
	my @changed;
	for my $file (values %{ $self->{files} })
	{
		# A file that is missing may be just being replaced.
		my $original = read_original($file->{path});
		next if !defined $original || $original eq $file->{original};

		if ($self->{instance}->put($file->{name}, text_for_server($file->{kind}, $original)))
		{
			$file->{original} = $original;
			$file->{has_warned} = 0;
			push @changed, $file->{path};
		}
		elsif (!$file->{has_warned})
		{
			$file->{has_warned} = 1;
			PgQuorum::Launcher::Log::line(warn =>
				  "could not copy \"$file->{path}\", so the server still has its earlier contents: $!"
			);
		}
	}
	return @changed;
}

# Pairs of the path of each copy and that of its original
sub originals
{
	my ($self) = @_;
	return
	  map { ($self->{instance}->file("run/$_->{name}") => $_->{path}) } values %{ $self->{files} };
}

# Remove all copies, so that no key stays in the data directory.  A failure gets a warning in the
# log.
sub remove
{
	my ($self) = @_;
	my %original_of = $self->originals;
	for my $path (keys %original_of)
	{
		my $is_removed = unlink($path);
		next if $is_removed || $!{ENOENT};
		PgQuorum::Launcher::Log::line(
			warn => "could not remove the copy of \"$original_of{$path}\": $!");
	}
	$self->{files} = {};
	return;
}

# No key stays after a start that has failed either.  A forked child leaves the copies alone.
sub DESTROY
{
	my ($self) = @_;
	$self->remove if $self->{owner_pid} == $$;
	return;
}

# The contents of a file; undef and $! if it cannot be read.  This does not wait at a named pipe.
sub read_original
{
	my ($path) = @_;
	sysopen(my $in, $path, O_RDONLY | O_NONBLOCK) or return;
	return read_all($in);
}

# Why the server cannot use this text, or "".  PostgreSQL would ask for a passphrase, or only say
# "no start line".
sub pem_problem
{
	my ($text) = @_;
	if ($text =~ /BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/)
	{
		return 'it is encrypted with a passphrase; remove that with "openssl pkey"';
	}
	return '' if $text eq '' || $text =~ /-----BEGIN /;
	return 'it is not in PEM format; convert it if it is DER or PKCS #12';
}

# The contents of the copy, with which OpenSSL does what Go does with the original
sub text_for_server
{
	my ($kind, $original) = @_;
	return $original if $kind eq 'secret';
	my $text = tidy_pem($original);
	return $kind eq 'authority' ? with_trusted_forms($text) : $text;
}

# Templates leave empty lines and indentation in a block.  Go ignores those, but OpenSSL does not.
sub tidy_pem
{
	my ($text) = @_;
	return $text =~
	  s{^(-----BEGIN [\w ]+-----)([\w+/=\s]+)^(?=-----END )}{tidy_block("$1", "$2")}agemr;
}

# The first line of a block, and its Base64 in lines of 64 characters
sub tidy_block
{
	my ($first_line, $base64) = @_;
	$base64 =~ s/\s+//ag;
	my @lines = unpack('(A64)*', $base64);
	return join('', map { "$_\n" } $first_line, @lines);
}

# etcd ends a chain at any authority of its file.  OpenSSL ends it at one that is not self-signed
# only if that is marked as trusted, and PostgreSQL needs the plain form too.  So the copy has each
# certificate in both forms.  See also src/member/trust/etcd_rules.c.
sub with_trusted_forms
{
	my ($pem) = @_;
	my @certificates = $pem =~ /-----BEGIN CERTIFICATE-----(.*?)-----END/gs;
	my $trusted_forms = '';
	for my $base64 (@certificates)
	{
		my $trusted = encode_base64(decode_base64($base64) . $TRUST_SETTINGS);
		$trusted_forms .=
		  "-----BEGIN TRUSTED CERTIFICATE-----\n$trusted-----END TRUSTED CERTIFICATE-----\n";
	}
	return $trusted_forms . $pem;
}

1;

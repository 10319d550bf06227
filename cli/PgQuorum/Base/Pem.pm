# PgQuorum::Base::Pem - certificates as text, and the notes that follow the key in ca.key.
#
# A "certificate" here is one word: its DER encoding in base64, without line breaks.  An
# "authority" is the certificate of a certificate authority.
#
# The "notes" say what belongs to an authority.  They are in ca.key so that they reach whoever
# gets the key: by "join", by a change of the authority (Rollover.pm), or by a copy.  Each is a
# line "note KIND VALUE", and a kind can have several lines.  In memory, the notes are a hash
# from each kind to an array of its values.
#
#   kind        value
#   chain       this authority as signed by the one before it, then that one as signed by its
#               own predecessor, and so on
#   trusts      an earlier authority that is still trusted, and so is in ca.crt too
#   unfinished  "routine" or "revoke", the kind of the change that has made this authority, for
#               as long as some members may not have it
#   retires     a value that "trusts" will have when that change is finished
#   lost        "ID NAME" of a member whose removal has no record; nothing writes it any more
#   left-out    "ID AUTHORITY": a member that has missed a change, and an authority that it may
#               still have
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Pem.pm

package PgQuorum::Base::Pem;

use strict;
use warnings;
use Digest::SHA qw(sha256_hex);
use Exporter 'import';
use List::Util qw(any pairs uniq);
use MIME::Base64 qw(decode_base64);
use PgQuorum::Base::Common;

our @EXPORT = qw(certificates_of as_pem digest_of key_id issuer_id is_signed_by_pg_quorum
  refers_to notes_of noted with_notes);

# How the common name of each authority begins that this command makes
use constant AUTHORITY => 'pg_quorum cluster';

# Returns the certificates in a PEM text, in their order.
sub certificates_of
{
	my ($text) = @_;
	my @blocks = $text =~ /-----BEGIN CERTIFICATE-----(.*?)-----END/sg;
	return map { s/\s+//gr } @blocks;
}

# Returns the PEM text of @certificates.
sub as_pem
{
	my (@certificates) = @_;
	my $text = '';
	for my $certificate (@certificates)
	{
		my @lines = unpack('(A64)*', $certificate);
		$text .= "$_\n" for '-----BEGIN CERTIFICATE-----', @lines, '-----END CERTIFICATE-----';
	}
	return $text;
}

# Returns the SHA-256 of a certificate, in hexadecimal.
sub digest_of
{
	my ($certificate) = @_;
	return sha256_hex(decode_base64($certificate));
}

my %description_of;

# What openssl prints of the certificate's names and key identifiers; empty if it is damaged
sub description
{
	my ($certificate) = @_;
	return $description_of{$certificate} //= do
	{
		my ($status, $output) = capture(
			undef, as_pem($certificate),
			qw(openssl x509 -noout -subject -issuer -ext),
			'subjectKeyIdentifier,authorityKeyIdentifier');
		$status == 0 ? $output : '';
	};
}

# The identifier of the key of "Subject" or "Authority", in hexadecimal; undef if there is none
sub identifier
{
	my ($certificate, $whose) = @_;
	my ($digits) = description($certificate) =~ /^X509v3 $whose .*\n\s+(?:keyid:)?([\dA-F:]+)$/m;
	return defined $digits ? lc($digits =~ tr/://dr) : undef;
}

# Returns the certificate's subject key identifier.  All certificates for the key of one authority
# share it.  A certificate that has none is its own identifier.
sub key_id
{
	my ($certificate) = @_;
	return identifier($certificate, 'Subject') // $certificate;
}

# Returns the key_id() of the authority that has signed the certificate.  One that names no
# authority is taken to be self-signed.
sub issuer_id
{
	my ($certificate) = @_;
	return identifier($certificate, 'Authority') // key_id($certificate);
}

# Does the certificate, which may be undef, have the name of an authority that this command has
# made?  No signature is checked.
sub is_signed_by_pg_quorum
{
	my ($certificate) = @_;
	return defined $certificate && index(description($certificate), AUTHORITY) >= 0;
}

# Is the certificate one of @authorities, or does it name one of them as its issuer?  No signature
# is checked, so this is no proof.
sub refers_to
{
	my ($certificate, @authorities) = @_;
	my %is_named = map { ($_ => 1) } key_id($certificate), issuer_id($certificate);
	return any { $is_named{ key_id($_) } } @authorities;
}

# Returns a reference to the hash of the notes in $text, the contents of ca.key.
sub notes_of
{
	my ($text) = @_;
	my %notes;
	for my $note (pairs($text =~ /^note (\S+) (.+)$/mg))
	{
		my ($kind, $value) = @$note;
		push(@{ $notes{$kind} }, $value);
	}
	return \%notes;
}

# Returns the values that $kind has in any of these hashes of notes, each once; in scalar
# context, their number.
sub noted
{
	my ($kind, @hashes) = @_;
	my @values = map { @{ $_->{$kind} // [] } } @hashes;
	return uniq(@values);
}

# Returns $text, the contents of ca.key, with $notes in place of the notes that it has.
sub with_notes
{
	my ($text, $notes) = @_;
	$text =~ s/^note .*\n?//mg;
	$text =~ s/\s*\z/\n/;
	for my $kind (sort keys %$notes)
	{
		$text .= "note $kind $_\n" for noted($kind, $notes);
	}
	return $text;
}

1;

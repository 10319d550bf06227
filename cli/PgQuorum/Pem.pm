# PgQuorum::Pem - certificates as text, and the notes that follow the key in ca.key.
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
#   lost        "ID NAME" of a member whose machine keeps the key; counts once it is removed
#   outdated    a value of "lost", if that machine has only the key of an earlier authority
#   revoked     the name of a member whose machine has been shut out
#   left-out    "ID AUTHORITY": a member that has missed a change, and an authority that it may
#               still have
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Pem.pm

package PgQuorum::Pem;

use strict;
use warnings;
use Exporter 'import';
use List::Util qw(any pairs uniq);
use MIME::Base64 'decode_base64';

our @EXPORT = qw(certificates_of as_pem key_id issuer_id is_signed_by_pg_quorum refers_to
  notes_of noted with_notes);

# How the common name of each authority begins that this command makes
use constant AUTHORITY => 'pg_quorum cluster';

# Two extensions of X.509 are all that is needed of a certificate.  So its DER encoding is not
# parsed, but searched for their bytes.  In DER, a value is a tag, a length and the contents.
# An extension that is not critical is an OBJECT IDENTIFIER (tag 0x06) and then an OCTET STRING
# (tag 0x04) with its value.  A key identifier is a SHA-1 hash, which has 20 (0x14) bytes.
my $KEY_ID = qr/\x14(.{20})/s;

# subjectKeyIdentifier has the OID 2.5.29.14.  Its value, of 22 (0x16) bytes, is an OCTET STRING.
my $SUBJECT_KEY_OID = qr/\x06\x03\x55\x1d\x0e/;
my $SUBJECT_KEY_EXTENSION = qr/$SUBJECT_KEY_OID\x04\x16\x04$KEY_ID/;

# authorityKeyIdentifier has the OID 2.5.29.35.  Its value is a SEQUENCE (tag 0x30) that begins
# with the field keyIdentifier (tag 0x80).  More fields can follow, so the lengths vary.
my $AUTHORITY_KEY_OID = qr/\x06\x03\x55\x1d\x23/;
my $AUTHORITY_KEY_EXTENSION = qr/$AUTHORITY_KEY_OID\x04.\x30.\x80$KEY_ID/s;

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

# Returns the certificate's subject key identifier, as bytes.  All certificates for the key of
# one authority share it.  A certificate that has none is identified by its whole DER encoding.
sub key_id
{
	my ($certificate) = @_;
	my $der = decode_base64($certificate);
	my ($id) = $der =~ $SUBJECT_KEY_EXTENSION;
	return $id // $der;
}

# Returns the key_id() of the authority that has signed the certificate.  One that names no
# authority is taken to be self-signed.
sub issuer_id
{
	my ($certificate) = @_;
	my ($id) = decode_base64($certificate) =~ $AUTHORITY_KEY_EXTENSION;
	return $id // key_id($certificate);
}

# Does the certificate, which may be undef, have the name of an authority that this command has
# made?  No signature is checked.
sub is_signed_by_pg_quorum
{
	my ($certificate) = @_;
	my $der = decode_base64($certificate // '');
	return index($der, AUTHORITY) >= 0;
}

# Is the certificate with the DER encoding $der one of @authorities, or does it name one of them
# as its issuer?  No signature is checked, so this is no proof.
sub refers_to
{
	my ($der, @authorities) = @_;
	return any { index($der, key_id($_)) >= 0 } @authorities;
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

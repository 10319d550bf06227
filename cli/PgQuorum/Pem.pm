# PgQuorum::Pem - certificates as text, and the notes that follow the key in ca.key.
#
# The notes say what belongs to an authority.  They are in that file so that they reach whoever
# gets the key: by "join", by a change, or by a copy.  Each is a line "note WORD VALUE":
#
#   chain       this authority as signed by the one before it, and so on
#   trusts      an earlier authority that ca.crt has too
#   unfinished  "routine" or "revoke": some members may not have this authority yet
#   retires     what takes the place of "trusts" when all have it
#   lost        the id and name of a member whose machine keeps the key; counts once it is removed
#   revoked     the name of one whose machine has been shut out
#   left-out    the id of a member that has missed a change, and an authority that it may have
#
# Here a certificate is one word: its bytes in base64.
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

our @EXPORT =
  qw(certificates_of as_pem key_id issuer_id is_of_cluster refers_to notes_of noted with_notes);

use constant AUTHORITY => 'pg_quorum cluster';

sub certificates_of
{
	my ($text) = @_;
	return map { s/\s+//gr } $text =~ /-----BEGIN CERTIFICATE-----(.*?)-----END/sg;
}

sub as_pem
{
	my (@certificates) = @_;
	return join(
		'',
		map {
			join("\n",
				'-----BEGIN CERTIFICATE-----',
				unpack('(A64)*', $_),
				"-----END CERTIFICATE-----\n")
		} @certificates);
}

# Its subject key identifier, which all editions of an authority share
sub key_id
{
	my ($certificate) = @_;
	my $bytes = decode_base64($certificate);
	return $bytes =~ /\x06\x03\x55\x1d\x0e\x04\x16\x04\x14(.{20})/s ? $1 : $bytes;
}

# The same of the authority that has signed it
sub issuer_id
{
	my ($certificate) = @_;
	return decode_base64($certificate) =~ /\x06\x03\x55\x1d\x23\x04.\x30.\x80\x14(.{20})/s
	  ? $1
	  : key_id($certificate);
}

# Has an authority of this command signed it?
sub is_of_cluster
{
	my ($certificate) = @_;
	return index(decode_base64($certificate // ''), AUTHORITY) >= 0;
}

# Do the bytes of a certificate name one of these authorities?  That is no proof.
sub refers_to
{
	my ($bytes, @authorities) = @_;
	return any { index($bytes, key_id($_)) >= 0 } @authorities;
}

sub notes_of
{
	my ($text) = @_;
	my %notes;
	push(@{ $notes{ $_->[0] } }, $_->[1]) for pairs($text =~ /^note (\S+) (.+)$/mg);
	return \%notes;
}

# The values of a word in any of these notes
sub noted
{
	my ($word, @notes) = @_;
	return uniq map { @{ $_->{$word} // [] } } @notes;
}

# The text of ca.key with other notes
sub with_notes
{
	my ($key, $notes) = @_;
	my $text = $key =~ s/^note .*\n?//mgr =~ s/\s*\z/\n/r;
	for my $word (sort keys %$notes)
	{
		$text .= "note $word $_\n" for noted($word, $notes);
	}
	return $text;
}

1;

# PgQuorum::Lineage - which cluster a peer is in, and taking members from one to another.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Lineage.pm

package PgQuorum::Lineage;

use strict;
use warnings;
use Exporter 'import';
use List::Util qw(any first);
use MIME::Base64 'encode_base64';
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Pem;
use PgQuorum::Remote;

our @EXPORT_OK =
  qw(names lineage finding are_together are_related descends lacking_writes former_members members_of_ancestors is_foreign take_along LOST_ACCESS);

use constant LOST_ACCESS =>
  'Drops of roles, new passwords and revocations among them are lost too: repeat them.';

sub names
{
	my (@named) = @_;
	return join(', ', map { $_->{name} } @named);
}

# That part of the peer's diagnosis; empty with the library of an older release
sub lineage { my ($peer) = @_; return ($peer->says('diagnosis') || {})->{lineage} // {} }

sub finding
{
	my ($peer, $id) = @_;
	return first { $_->{id} eq $id } @{ ($peer->says('diagnosis') || {})->{findings} // [] };
}

sub ancestors { my ($peer) = @_; return @{ lineage($peer)->{ancestors} // [] } }

sub past
{
	my ($peer) = @_;
	return map { $_->{uid} // () } lineage($peer), ancestors($peer);
}

# A new cluster may have kept the id, but never the uid.
sub are_together
{
	my ($one, $other) = @_;
	my @uids = map { lineage($_)->{uid} // () } $one, $other;
	return $one->says('cluster_id') eq $other->says('cluster_id')
	  && (@uids < 2 || $uids[0] eq $uids[1]);
}

sub are_related
{
	my ($one, $other) = @_;
	my %is_known = map { ($_ => 1) } past($one);
	return any { $is_known{$_} } past($other);
}

sub descends
{
	my ($later, $earlier) = @_;
	return any { $_->{uid} eq (lineage($earlier)->{uid} // '') } ancestors($later);
}

# A sentence if the peer has gone beyond the data from which a cluster was recovered.  The founder
# may have had more in its log.
sub lacking_writes
{
	my ($peer, $cluster) = @_;
	my $old = first { $_->{uid} eq (lineage($peer)->{uid} // '') } ancestors($cluster) or return;
	my $lead = ($peer->says('revision') || 0) - $old->{revision};
	return if $lead <= 0;
	return
	  "That cluster was recovered from revision $old->{revision}, so it lacks up to $lead of this member's revisions, even if its own number is higher.";
}

sub as_records
{
	my (@found) = @_;
	return map { +{ name => $_->{member} // '', conninfo => $_->{address} } } @found;
}

sub members_of_ancestors
{
	my ($peer) = @_;
	return as_records(map { @{ $_->{members} } } ancestors($peer));
}

# Records for the addresses at which a related cluster may be
sub former_members
{
	my ($peer) = @_;
	return (as_records(lineage($peer)->{relative} // ()), members_of_ancestors($peer));
}

# Does a server with another authority answer at the peer's address?
sub is_foreign
{
	my ($peer) = @_;
	return ($peer->{reason} // '') eq 'other_authority';
}

# Do the authorities of the member and of a server go back to the same one?  That is no proof.
sub had_same_authority
{
	my ($member, $host, $port) = @_;
	my %is_ours = map { (issuer_id($_) => 1) }
	  certificates_of(read_file($member->file('tls/member.crt'), $member->{user}));
	return $host
	  && (PgQuorum::Remote->find($host, $port, sub { $is_ours{ issuer_id(encode_base64($_[0])) } }))
	  [0];
}

# Let peers join the cluster of another.  Those with a "problem" are passed over, and "is_learner"
# stays so.  The function makes one of them ask.  Returns a sentence for each that has not joined.
sub take_along
{
	my ($cluster, $send, @peers) = @_;

	# All are added first: only a cluster of one voter takes members without delay.
	for my $peer (grep { !$_->{problem} } @peers)
	{
		$peer->{problem} = $cluster->{problem} if !$cluster->readmit($peer, $peer->{is_learner});
	}
	for my $peer (grep { !$_->{problem} } @peers)
	{
		progress("member $peer->{name} joins");
		# a large store takes longer than the call waits
		delete $peer->{problem}
		  if defined $send->($peer) || $peer->ask && are_together($peer, $cluster);
	}
	return map {
		"Member \"$_->{name}\" has not joined ($_->{problem}). Run \"pg_quorum rejoin\" there."
	} grep { $_->{problem} } @peers;
}

1;

# PgQuorum::Cluster::Lineage - how the clusters of two members are related, and moving members between them.
#
# A recovery founds a new cluster from the data of a member of an old one.  The old cluster, and
# those from which that was recovered, are the "ancestors" of the new one.  A new cluster may keep
# the cluster id, but always has a "uid" of its own.  The lineage in a member's diagnosis has:
#
#   uid         of its cluster
#   ancestors   for each its "uid", its "members", and the "revision" at which it was left
#   relative    a member of a related cluster, if the server has found one
#
# A $peer is a member as a PgQuorum::Cluster::Peers, and the functions look at its last report.  A $cluster
# is such a peer too, which stands for the cluster that it is in.  A "record" is a hash with the
# "name" and the "conninfo" of a member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Lineage.pm

package PgQuorum::Cluster::Lineage;

use strict;
use warnings;
use Exporter 'import';
use List::Util qw(any first);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Pem;
use PgQuorum::Cluster::Remote;

our @EXPORT_OK = qw(names lineage finding are_together are_related descends lost_writes_warning
  former_members members_of_ancestors has_other_authority move_into_cluster LOST_ACCESS);

# A sentence to follow one about writes that are lost
use constant LOST_ACCESS =>
  'Drops of roles, new passwords and revocations among them are lost too: repeat them.';

# Returns the names of peers or records, as a list for a message.
sub names
{
	my (@members) = @_;
	return join(', ', map { $_->{name} } @members);
}

# Empty if the peer has not answered, or is too damaged for a diagnosis
sub diagnosis_of
{
	my ($peer) = @_;
	return $peer->reported('diagnosis') || {};
}

# Returns the peer's lineage, which is an empty hash if it is not known.
sub lineage
{
	my ($peer) = @_;
	return diagnosis_of($peer)->{lineage} // {};
}

# Returns the finding with this id in the peer's diagnosis, or undef.
sub finding
{
	my ($peer, $id) = @_;
	my $findings = diagnosis_of($peer)->{findings} // [];
	return first { $_->{id} eq $id } @$findings;
}

sub ancestors
{
	my ($peer) = @_;
	return @{ lineage($peer)->{ancestors} // [] };
}

# The uids of the peer's cluster and of its ancestors, as far as they are known
sub known_uids
{
	my ($peer) = @_;
	my @uids = map { $_->{uid} } lineage($peer), ancestors($peer);
	return grep { defined } @uids;
}

# Are two peers in the same cluster?  If one does not tell its uid, the cluster id decides alone.
sub are_together
{
	my ($one, $other) = @_;
	return 0 if $one->reported('cluster_id') ne $other->reported('cluster_id');
	my $one_uid = lineage($one)->{uid};
	my $other_uid = lineage($other)->{uid};
	return !defined $one_uid || !defined $other_uid || $one_uid eq $other_uid;
}

# Do the clusters of two peers go back to the same one, which may be one of the two?
sub are_related
{
	my ($one, $other) = @_;
	my %is_of_one = map { ($_ => 1) } known_uids($one);
	return any { $is_of_one{$_} } known_uids($other);
}

# The ancestor of the cluster of $later that is the cluster of $earlier, or undef
sub as_ancestor
{
	my ($later, $earlier) = @_;
	my $uid = lineage($earlier)->{uid} // '';
	return first { $_->{uid} eq $uid } ancestors($later);
}

# Was the cluster of $later recovered from that of $earlier, directly or in several steps?
sub descends
{
	my ($later, $earlier) = @_;
	return defined as_ancestor($later, $earlier);
}

# Returns a sentence of warning if a cluster was recovered from the peer's, and the peer has later
# revisions than it was recovered from.  Otherwise returns nothing.
sub lost_writes_warning
{
	my ($peer, $cluster) = @_;
	my $ancestor = as_ancestor($cluster, $peer);
	return if !$ancestor;
	my $later_revisions = ($peer->reported('revision') || 0) - $ancestor->{revision};
	return if $later_revisions <= 0;

	# The number is an upper limit: the founder may have had some of them in its log.
	return "That cluster was recovered from revision $ancestor->{revision}, so it lacks up to "
	  . "$later_revisions of this member's revisions, even if its own number is higher.";
}

# A record for a member as a lineage names it
sub as_record
{
	my ($entry) = @_;
	return { name => $entry->{member} // '', conninfo => $entry->{address} };
}

# Returns records for the members that the ancestors of the peer's cluster had.
sub members_of_ancestors
{
	my ($peer) = @_;
	my @entries = map { @{ $_->{members} } } ancestors($peer);
	return map { as_record($_) } @entries;
}

# Returns records for all addresses at which a related cluster may be.
sub former_members
{
	my ($peer) = @_;
	my @records = members_of_ancestors($peer);
	my $relative = lineage($peer)->{relative};
	unshift(@records, as_record($relative)) if defined $relative;
	return @records;
}

# Has a server with another certificate authority answered at the peer's address?
sub has_other_authority
{
	my ($peer) = @_;
	return ($peer->{reason} // '') eq 'other_authority';
}

# Do the authorities of the member of this machine and of a server go back to the same one?  False
# if the server does not answer.  Only identifiers of keys are compared, so this is no proof.
sub had_same_authority
{
	my ($member, $host, $port) = @_;
	my @own_chain = certificates_of(read_file($member->file('tls/member.crt'), $member->{user}));
	return 0 if !$host;
	my %is_own_issuer = map { (issuer_id($_) => 1) } @own_chain;
	my $has_own_issuer = sub {
		my ($certificate) = @_;
		return $is_own_issuer{ issuer_id($certificate) };
	};
	my ($server) = PgQuorum::Cluster::Remote->find($host, $port, $has_own_issuer);
	return defined $server;
}

# Move peers into a cluster.  Those that have a "problem" already are left out, and those with
# "is_learner" stay learners.  $make_join gets a peer, has it join, and returns undef if that call
# has failed.  Returns a sentence for each peer that has not joined.
sub move_into_cluster
{
	my ($cluster, $make_join, @peers) = @_;

	# All are added before one joins: only a cluster of one voter takes members without delay.
	my @added;
	for my $peer (@peers)
	{
		next if $peer->{problem};
		my $is_added = $cluster->readmit($peer, $peer->{is_learner});
		$peer->{problem} = $cluster->{problem} if !$is_added;
		push(@added, $peer) if !$peer->{problem};
	}

	for my $peer (@added)
	{
		progress("member $peer->{name} joins");
		my $has_joined = defined $make_join->($peer);

		# With a large store, the peer joins although the call has given up waiting.
		$has_joined ||= $peer->ask && are_together($peer, $cluster);
		delete $peer->{problem} if $has_joined;
	}

	my @left_out = grep { $_->{problem} } @peers;
	return map {
		"Member \"$_->{name}\" has not joined ($_->{problem}). Run \"pg_quorum rejoin\" there."
	} @left_out;
}

1;

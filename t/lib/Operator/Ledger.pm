# Operator::Ledger - the acknowledged writes that each cluster owes, and the roles that it has dropped.
#
# A recovered cluster inherits both.  Clusters with a common ancestor are a family.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Ledger.pm

package Operator::Ledger;

use strict;
use warnings;

sub new { my ($class) = @_; return bless { clusters => {}, writes => 0 }, $class }

sub of
{
	my ($self, $id) = @_;
	return $self->{clusters}{$id} //= { family => $id, owed => {}, dropped => {} };
}

sub family { my ($self, $id) = @_; return $self->of($id)->{family} }
sub next_key { my ($self) = @_; return 'k/' . ++$self->{writes} }

sub ancestors
{
	my ($self, $id) = @_;
	return map { ($_, $self->ancestors($_)) } $self->of($id)->{parent} // ();
}

sub acknowledge { my ($self, $id, @keys) = @_; $self->of($id)->{owed}{$_} = 1 for @keys; return }

# A command has said that writes of this cluster will be lost.
sub warn_of_loss { my ($self, $id) = @_; $self->of($id)->{warned} = 1; return }

# A member of the parent, which held these keys, is seen in another cluster.  If that is new, it
# was recovered.  Even after a warning it owes what this survivor had.
sub descend
{
	my ($self, $id, $parent, $held) = @_;
	return if $self->{clusters}{$id};
	my $old = $self->of($parent);
	my %owed = map { ($_ => 1) } grep { $held->{$_} || !$old->{warned} } keys %{ $old->{owed} };
	my @dropped = grep { $owed{ $old->{dropped}{$_} } } keys %{ $old->{dropped} };
	$old->{passed_on}{$_} = 1 for keys %owed;
	$self->{clusters}{$id} = {
		family => $old->{family},
		parent => $parent,
		owed => \%owed,
		dropped => { %{ $old->{dropped} }{@dropped} }
	};
	return;
}

# A command has said that a backup with these keys replaces the contents.
sub keep_only
{
	my ($self, $id, $keys) = @_;
	my $owed = $self->of($id)->{owed};
	delete @$owed{ grep { !$keys->{$_} } keys %$owed };
	return;
}

# What a cluster owes, and is not among these keys.  Each loss is reported once.
sub take_missing
{
	my ($self, $id, $keys) = @_;
	my @missing = sort grep { !$keys->{$_} } keys %{ $self->of($id)->{owed} };
	$self->keep_only($id, $keys);
	return @missing;
}

# The same for a cluster that has ended.  Its descendants answer for what they have inherited.
sub take_lost
{
	my ($self, $id, $keys) = @_;
	return $self->take_missing($id, { %$keys, %{ $self->of($id)->{passed_on} // {} } });
}

# Whoever has the next write has the drop too.
sub drop
{
	my ($self, $id, $role) = @_;
	$self->of($id)->{dropped}{$role} = 'k/' . ($self->{writes} + 1);
	return;
}
sub readmit { my ($self, $id, $role) = @_; delete $self->of($id)->{dropped}{$role}; return }

sub dropped
{
	my ($self, $id) = @_;
	my @roles = sort keys %{ $self->of($id)->{dropped} };
	return @roles;
}

sub unwarned
{
	my ($self) = @_;
	return grep { !$self->of($_)->{warned} } sort keys %{ $self->{clusters} };
}

1;

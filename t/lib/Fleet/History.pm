# Fleet::History - every change of the store during a round, as SQL tells it.
#
# A change has key, revision, created and lease, a value unless it is a deletion, and in "seen_at" a time
# after it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/History.pm

package Fleet::History;

use strict;
use warnings;
use Fleet::Worker 'now';
use List::Util 'first';

# The store must be empty.  The keys lack the prefix here.
sub new
{
	my ($class, $site, $prefix) = @_;
	my $revision = $site->sql('SELECT quorum.revision()');
	return bless {
		site => $site,
		prefix => $prefix,
		revision => $revision,
		oldest => $revision,
		changes => [],
		versions => {},
		alive => {}
	}, $class;
}

sub read_on
{
	my ($self) = @_;
	my $rows =
	  $self->{site}->sql(
		"SELECT type, encode(key, 'hex'), encode(value, 'hex'), mod_revision, create_revision, lease"
		  . " FROM quorum.history(''::bytea, prefix => true, since => $self->{revision})");
	for my $row (split(/\n/, $rows))
	{
		my ($type, $key, $value, $revision, $created, $lease) = split(/\|/, $row);
		$key = pack('H*', $key);
		$self->{revision} = $revision;
		next if $key =~ m{twin/};    # no oracle reads these, and one release checks no prefix
		$key =~ s/^\Q$self->{prefix}\E// or die "\"$key\" lacks the prefix of the roles\n";
		my $change = {
			key => $key,
			value => $type eq 'PUT' ? pack('H*', $value) : undef,
			revision => $revision,
			created => $created,
			lease => $lease,
			seen_at => now()
		};
		push @{ $self->{changes} }, $change;
		push @{ $self->{versions}{$key} }, $change;
		$self->{alive}{$key} = $change;
		delete $self->{alive}{$key} if $type ne 'PUT';
	}
	return;
}

sub compact
{
	my ($self) = @_;
	$self->{oldest} = $self->{revision};
	$self->{site}->sql(
		"SELECT quorum.compact($self->{oldest}) WHERE quorum.compacted_revision() < $self->{oldest}"
	);
	return;
}

sub changes
{
	my ($self, $prefix, $since) = @_;
	return
	  grep { $_->{revision} > ($since // 0) && index($_->{key}, $prefix) == 0 }
	  @{ $self->{changes} };
}

# A key that does not exist has the value "-" and the revision 0.
sub version
{
	my ($self, $key, $revision) = @_;
	my $change = first { $_->{revision} <= $revision } reverse @{ $self->{versions}{$key} // [] };
	return $change && defined $change->{value} ? $change : { value => '-', revision => 0 };
}

# The keys below a prefix, now or at a revision, the oldest first
sub range
{
	my ($self, $prefix, $revision) = @_;
	my @keys = grep { index($_, $prefix) == 0 }
	  keys %{ $self->{ defined $revision ? 'versions' : 'alive' } };
	my @range = sort { $a->{created} <=> $b->{created} }
	  grep { $_->{revision} } map { $self->version($_, $revision // $self->{revision}) } @keys;
	return @range;
}

1;

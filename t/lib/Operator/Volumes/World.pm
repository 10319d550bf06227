# Operator::Volumes::World - the members of a site, the writes through them, and the oracles of safety.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/World.pm

package Operator::Volumes::World;

use strict;
use warnings;
use parent 'Operator::World';
use Carp;
use List::Util qw(all any);
use Operator::Ledger;
use Operator::Volumes::Member;

sub new
{
	my ($class, $site) = @_;
	my @members = map { Operator::Volumes::Member->new($site, $_) } $site->names;
	my $self = bless { site => $site, ledger => Operator::Ledger->new, machines => \@members },
	  $class;
	$members[0]->look;
	$self->{cluster} = $members[0]->cluster;
	$self->accept_authority($members[0]);
	$members[0]->sql(q{SELECT quorum.acquire('job', 'first', ttl => '1 day')})
	  or croak 'the lock was not granted';
	$self->eventually(sub { $self->is_whole }) or croak 'the cluster is not complete';
	return $self;
}

sub site { my ($self) = @_; return $self->{site} }

# What follows a violation would only be its consequences, so the round ends.
sub violation
{
	my (undef, $oracle, $what) = @_;
	die "WRONG ($oracle): $what\n";
}

# The operator knows which members have lost their data.
sub is_gone
{
	my ($self, $name) = @_;
	my $member = $self->machine($name);
	return $member->{has_lost} && !$member->takes_part;
}

sub is_whole
{
	my ($self) = @_;
	return
	  all { $_->serves && $_->members == $self->machines && $_->voters == $self->machines }
	  $self->machines;
}

sub certificates_of
{
	my ($member) = @_;
	return ($member->authority // '') =~ /^-+BEGIN CERTIFICATE-+$(.*?)^-+END/msg;
}

# The operator has made the authority that this member has.
sub accept_authority
{
	my ($self, $member) = @_;
	$self->{authorities}{$_} = 1 for certificates_of($member);
	return;
}

# The operator has run "recover" on this member.  Writes may be lost only if most members have lost
# their data, and even then none that another one has.
sub accept_recovery
{
	my ($self, $member) = @_;
	$member->look;
	return if !$member->cluster || $member->cluster eq $self->{cluster};
	my @losers = grep { $_->{has_lost} } $self->machines;
	my %held = map { %{ $_->{held} } } $self->machines;
	$self->ledger->warn_of_loss($self->{cluster}) if 2 * @losers > $self->machines;
	$self->ledger->descend($member->cluster, $self->{cluster}, \%held);
	$self->{cluster} = $member->cluster;
	return;
}

sub check_authority
{
	my ($self, $member) = @_;
	my @certificates = certificates_of($member) or return;
	return if any { $self->{authorities}{$_} } @certificates;
	return $self->violation('authority', $member->name . ' has an authority that nobody asked for');
}

# Write through a member.  If it takes that, it must be in the one cluster, and have all that this owes.
sub write_through
{
	my ($self, $member) = @_;
	my $name = $member->name;
	my $key = $self->ledger->next_key;
	my $row = $member->sql(<<"SQL") // return;
SELECT cluster_id, quorum.acquire('job', '$name') FROM quorum.put('$key', 'value of $key'), quorum.status
SQL
	my ($cluster, $token) = split(/\|/, $row);
	$self->violation('second',
		"$name serves in a second cluster" . ($token ? ', and grants the lock again' : ''))
	  if $cluster ne $self->{cluster};
	$self->violation('lock', "$name grants the lock to a second holder") if $token;
	$self->ledger->acknowledge($cluster, $key);

	my $keys = $member->read_keys // return;
	my @missing = $self->ledger->take_missing($cluster, $keys);
	$self->violation('writes', "$name lacks the acknowledged writes @missing") if @missing;
	$member->{serves} = 1;
	delete @$member{qw(has_lost is_bare)};
	return;
}

sub look
{
	my ($self) = @_;
	$_->look for $self->machines;
	$self->write_through($_) for grep { $_->takes_part && $_->says('leader') } $self->machines;
	$self->check_authority($_) for grep { $_->is_on } $self->machines;
	return;
}

# What a member has yet to do by itself, if anything
sub unsettled
{
	my ($self, $member) = @_;
	my @sound = grep { $_->{must_run} } $self->machines;
	return $member->name . ' is still starting' if $member->finds('starting');
	return if !$member->{must_run};
	return $member->name . ' has all its volumes, and does not run' if !$member->runs;
	return if $member->serves || 2 * @sound < $self->machines;
	return $member->name . ' has a majority, and takes no writes';
}

# Check what holds for each command, and put it into the transcript.
sub record
{
	my ($self, $call) = @_;
	my $output = $call->{output} =~ s/[\w-]{43}\.[\w-]{24}/TOKEN/gr;

	# The tables of "join" would fill most of the transcript.
	$output =~ s/^.*(?: \| |-\+-).*\n//mg;
	$self->note("$call->{name}# $call->{line}    (status $call->{status})", $output);
	$self->violation('message', "\"$call->{line}\" shows an error of Perl")
	  if $output =~ / at \S+ line \d+[.,]/;
	return;
}

# Let the automation run on these members.  The function is called meanwhile.
sub automate
{
	my ($self, $dice, $members, $meanwhile) = @_;
	my @names = map { $_->name } grep { $_->is_on } @$members;
	$self->note('the automation runs on ' . (join(', ', @names) || 'no machine'));
	$self->site->start_automation($dice, @names) if @names;
	$meanwhile->() if $meanwhile;
	return if !@names;
	$self->record($_) for $self->site->finish_automation;
	return;
}

1;

# Operator::World - the machines of a round, the writes through them, and the transcript.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/World.pm

package Operator::World;

use strict;
use warnings;
use Carp;
use File::Temp 'tempdir';
use Hosts;
use List::Util qw(all any first uniq);
use Operator::Ledger;
use Operator::Machine;
use POSIX 'strftime';
use Timeout 'happens_within';

# Seconds until an oracle gives up
use constant PATIENCE => 60;

#   logs      the folder for the logs of the hosts
#   size      how many members; there is one more machine
#   keys      how many there are at first; a few share their page with the list of members
#   gateway   the members serve etcd's API
sub new
{
	my ($class, %args) = @_;
	my $self = bless {
		%args,
		bed => Hosts->new(logs => $args{logs}, volatile_disks => 1),
		ledger => Operator::Ledger->new,
		files => tempdir(),
		roles => [],
		backups => []
	}, $class;
	chmod(0755, $self->{files});
	$self->{machines} =
	  [ map { Operator::Machine->new($self->{bed}->add("n$_")) } 1 .. $args{size} + 1 ];

	my ($first, @others) = ($self->machines)[ 0 .. $args{size} - 1 ];
	my $token = token_in($first->host->must('pg_quorum create ' . $self->options_for($first)));
	$_->host->must('pg_quorum join ' . $self->options_for($_) . ' ' . $first->address,
		stdin => $token)
	  for @others;
	$self->eventually(
		sub {
			all { $_->serves && $_->voters == $args{size} } $first, @others;
		}) or croak 'the cluster is not complete';
	$self->{family} = $first->cluster;
	$first->host->sql(
		qq{SET pg_quorum.commit_mode = immediate;
			SELECT quorum.put('k/old' || i, 'value of k/old' || i) FROM generate_series(1, $args{keys}) i}
	);
	$self->ledger->acknowledge($first->cluster, map { "k/old$_" } 1 .. $args{keys});
	$self->look;
	return $self;
}

sub token_in { my ($text) = @_; return ($text =~ /token:\s+(\S+)/)[0] }

sub options_for
{
	my ($self, $machine) = @_;
	return join(' ',
		'--name', $machine->name, '--address', $machine->address, '--bin', Hosts::Member::bin(),
		$self->{gateway} ? '--client-url https://' . $machine->address . ':2379' : ());
}

sub ledger { my ($self) = @_; return $self->{ledger} }
sub machines { my ($self) = @_; return @{ $self->{machines} } }

sub machine
{
	my ($self, $name) = @_;
	return first { $_->name eq $name } $self->machines;
}

sub members
{
	my ($self) = @_;
	return grep { $_->has_member } $self->machines;
}

sub serving
{
	my ($self, $cluster) = @_;
	return grep { $_->serves && $_->cluster eq ($cluster // $_->cluster) } $self->machines;
}

# Is it in a cluster that a mistaken "create" has made?
sub is_stranger
{
	my ($self, $machine) = @_;
	return $machine->cluster && $self->ledger->family($machine->cluster) ne $self->{family};
}

# The descendants of the first cluster that take writes
sub clusters
{
	my ($self) = @_;
	return uniq(map { $_->cluster } grep { !$self->is_stranger($_) } $self->serving);
}

# The members that other machines can no longer get back
sub is_gone
{
	my ($self, $name) = @_;
	my $machine = $self->machine($name);
	return !$machine || !$machine->has_member || $self->is_stranger($machine);
}

sub heal
{
	my ($self) = @_;
	$self->{bed}->heal;
	$_->{side} = 0 for $self->machines;
	return;
}

sub note
{
	my ($self, $line, $details) = @_;
	print strftime('%H:%M:%S ', gmtime), "$line\n",
	  map { "             $_\n" } grep { /\S/ } split(/\n/, $details // '');
	return;
}

# The round goes on, because more may be wrong.
sub violation { my ($self, $oracle, $what) = @_; return $self->note("WRONG ($oracle): $what") }

# Observe all machines, and write through each.  One that takes the write must have the earlier ones.
sub look
{
	my ($self) = @_;
	my $ledger = $self->ledger;
	for my $machine ($self->machines)
	{
		my $before = $machine->cluster;
		$machine->look;
		$ledger->descend($machine->cluster, $before, $machine->{held})
		  if $before && $machine->cluster;
	}
	for my $machine (grep { $_->takes_part && $_->says('leader') } $self->machines)
	{
		my $key = $ledger->next_key;
		my $cluster =
		  $machine->sql("SELECT cluster_id FROM quorum.put('$key', 'value of $key'), quorum.status")
		  // next;
		next if $cluster ne $machine->cluster;
		$machine->{serves} = 1;
		$self->{rivals}{$cluster} = 1 if $machine->finds('two-clusters');
		$ledger->acknowledge($cluster, $key);
		my @missing = $ledger->take_missing($cluster, $machine->read_keys // next);
		$self->violation('writes', $machine->name . " lacks the acknowledged writes @missing")
		  if @missing;
	}
	return;
}

# Look until the test is true; false if the time is over.
sub eventually
{
	my ($self, $test) = @_;
	my $look_and_test = sub {
		$self->look;
		return $test->();
	};
	return happens_within(PATIENCE, $look_and_test, first_pause => 0.3, last_pause => 1.5) ? 1 : 0;
}

# Do most of its voters pass the test, in its cluster and on its side of the network?
sub has_majority
{
	my ($self, $machine, $test) = @_;
	my @voters = map { $self->machine($_->{name}) // () } $machine->voters;
	my @near =
	  grep { $_->cluster eq $machine->cluster && $_->{side} == $machine->{side} && $test->() }
	  @voters;
	return 2 * @near > $machine->voters;
}

sub must_serve
{
	my ($self, $machine) = @_;
	return 0 if !$machine->is_sound;
	return $self->has_majority($machine,
		sub { $_->is_sound && $_->can_log_in($machine) && $machine->can_log_in($_) });
}

# Work out who still serves after a fault of these machines.  A write would give the others time to notice it.
sub foresee
{
	my ($self, @failed) = @_;
	$_->look for @failed;
	my @stalled = grep {
		!$self->has_majority($_, sub { $_->serves })
	} $self->serving;
	delete $_->{serves} for @stalled;
	return;
}

# Does it still count on a member that is down or cut off?
sub is_unaware
{
	my ($self, $machine) = @_;
	return any { !$_->runs || $_->{side} != $machine->{side} }
	  map { $self->machine($_->{name}) // () } grep { $_->{reachable} } $machine->members;
}

# What a machine has yet to do by itself, if anything
sub unsettled
{
	my ($self, $machine) = @_;
	return $machine->name . ' is still starting' if $machine->finds('starting');
	return $machine->name . ' counts on a member that has failed' if $self->is_unaware($machine);
	return $machine->name . ' has a majority, and takes no writes'
	  if !$machine->serves && $self->must_serve($machine);
	return;
}

# Let starts and elections end, so that a seed meets the same state each time.
sub settle
{
	my ($self) = @_;
	my @unsettled;
	$self->eventually(
		sub {
			@unsettled = map { $self->unsettled($_) } $self->machines;
			return !@unsettled;
		});
	$self->violation('settles', $_) for @unsettled;
	return $self->note(
		'    [' . join('; ', map { $_->name . ' ' . $_->in_words } $self->machines) . ']');
}

# The logs in the data directories would end with the hosts.
sub save_logs
{
	my ($self) = @_;
	Hosts::System::write_file("$self->{logs}/" . $_->name . '.log', $_->host->server_log // '')
	  for grep { $_->is_on } $self->members;
	return;
}

1;

# PgQuorum::Launcher::Findings - what "pg_quorum etcd --check" has found, and its report.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Findings.pm

package PgQuorum::Launcher::Findings;

use strict;
use warnings;
use Carp;
use List::Util 'uniq';
use PgQuorum::Common;

my @FACTS = qw(directory cluster_version members store space server);

sub new { my ($class) = @_; return bless {}, $class }

# The kind is "problem", "warning", or that of a fact.
sub add
{
	my ($self, $kind, $text, $hint) = @_;
	push @{ $self->{$kind} }, $text =~ s/\s+\z//r . (defined $hint ? ".  $hint" : '');
	return;
}

sub of { my ($self, $kind) = @_; return uniq @{ $self->{$kind} // [] } }

# Call a step of the launcher; a failure becomes a problem, and ends only the step.  Returns its
# result, or undef.
sub attempt
{
	my ($self, $step) = @_;
	local $PgQuorum::Common::ON_FAILURE = sub { $self->add(problem => @_); croak $self };
	my $result;
	eval { $result = $step->(); 1 } or ref $@ or $self->add(problem => $@);
	return $result;
}

# The same for a step without effects.  It goes on after a failure, until it misses a value.
sub attempt_all
{
	my ($self, $step) = @_;
	return $self->attempt(
		sub {
			local $PgQuorum::Common::ON_FAILURE = sub { $self->add(problem => @_) };
			local $SIG{__WARN__} = sub { $self->of('problem') ? croak $self : relay(@_) };
			return eval { $step->() } // croak($self->of('problem') ? $self : $@);
		});
}

sub report
{
	my ($self) = @_;
	my $count = $self->of('problem');
	my @facts = map { sprintf('%-16s %s', ucfirst(tr/_/ /r) . ':', $self->{$_}[-1]) }
	  grep { $self->{$_} } @FACTS;
	return join("\n\n",
		@facts ? join("\n", @facts) : (),
		(map { "Warning: $_" } $self->of('warning')),
		(map { "Problem: $_" } $self->of('problem')),
		$count
		? "Not ready for a takeover: $count problem" . ($count == 1 ? '' : 's') . ".\n"
		: "This member is ready for a takeover.\n");
}

1;

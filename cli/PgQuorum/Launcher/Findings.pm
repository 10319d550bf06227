# PgQuorum::Launcher::Findings - what "pg_quorum etcd --check" has found, and its report.
#
# A finding is a text of some kind.  A "problem" would make a takeover fail, and a "warning" would
# not.  The other kinds are facts for the head of the report.
#
# The check calls steps of a real start, which end the program by fail().  Here such a failure
# becomes a problem, and the step is left by an exception, which is the object itself.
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
use PgQuorum::Base::Common;

# The kinds of facts, in the order of the report
my @FACTS = qw(directory cluster_version members store space server);

# An object without findings
sub new { my ($class) = @_; return bless {}, $class }

# Add a finding.  The hint is optional.
sub add
{
	my ($self, $kind, $text, $hint) = @_;
	$text =~ s/\s+\z//;
	$text .= ".  $hint" if defined $hint;
	push @{ $self->{$kind} }, $text;
	return;
}

# The texts of one kind, each once; in scalar context their number
sub of_kind
{
	my ($self, $kind) = @_;
	my @texts = uniq(@{ $self->{$kind} // [] });
	return @texts;
}

# Has a problem been found?
sub has_problems { my ($self) = @_; return $self->of_kind('problem') > 0 }

# Call a function in scalar context, and return its result.  If it calls fail() or dies, that
# becomes a problem, and the result is undef.
sub attempt
{
	my ($self, $step) = @_;
	local $PgQuorum::Base::Common::ON_FAILURE = sub {
		$self->add(problem => @_);
		croak $self;
	};
	my $result;
	my $has_returned = eval { $result = $step->(); 1 };
	$self->add(problem => $@) if !$has_returned && !ref $@;
	return $result;
}

# As attempt(), for a step without effects that returns a defined value.  But fail() returns to the
# step, so that this finds all problems at once.  The step ends when it stumbles over an earlier
# failure, which shows as a warning or an error of Perl.
sub attempt_past_failures
{
	my ($self, $step) = @_;
	my $tolerant_step = sub {
		local $PgQuorum::Base::Common::ON_FAILURE = sub { return $self->add(problem => @_) };
		local $SIG{__WARN__} = sub {
			croak $self if $self->has_problems;
			relay(@_);
		};
		my $result = eval { $step->() };
		return $result if defined $result;
		croak($self->has_problems ? $self : $@);
	};
	return $self->attempt($tolerant_step);
}

# The text of the report: the last fact of each kind, the warnings, the problems, and the conclusion
sub report
{
	my ($self) = @_;
	my @fact_lines;
	for my $kind (grep { $self->{$_} } @FACTS)
	{
		my $title = ucfirst($kind =~ tr/_/ /r);
		push @fact_lines, sprintf('%-16s %s', "$title:", $self->{$kind}[-1]);
	}

	my @problems = $self->of_kind('problem');
	my @paragraphs;
	push @paragraphs, join("\n", @fact_lines) if @fact_lines;
	push @paragraphs, map { "Warning: $_" } $self->of_kind('warning');
	push @paragraphs, map { "Problem: $_" } @problems;
	if (@problems)
	{
		my $count = @problems == 1 ? '1 problem' : @problems . ' problems';
		push @paragraphs, "Not ready for a takeover: $count.";
	}
	else
	{
		push @paragraphs, 'This member is ready for a takeover.';
	}
	return join("\n\n", @paragraphs) . "\n";
}

1;

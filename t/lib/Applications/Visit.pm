# Applications::Visit - what one credential gets at one door, compared with the model.
#
# Three things must agree: which probes succeed, whose markers their answers have, and the keys
# afterwards.  A probe's outcome is one of:
#
#   done      it has succeeded
#   denied    the caller is known, but may not do this
#   out       the credential is refused
#   unsure    the cluster had an election, so the visit must be repeated
#   other     any other error
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Visit.pm

package Applications::Visit;

use strict;
use warnings;
use Applications::Stock qw(AREAS areas_in);
use List::Util 'uniq';

sub new
{
	my ($class, $model, $stock, $credential, $is_sql) = @_;
	return bless {
		model => $model,
		stock => $stock,
		credential => $credential,
		is_sql => $is_sql,
		keys => { $stock->planted },
		objections => []
	}, $class;
}

sub may
{
	my ($self, @action) = @_;
	return !$self->{is_shut_out} && $self->{model}->may(@$self{qw(credential is_sql)}, @action);
}

# From now on, the model allows nothing.
sub shut_out { my ($self) = @_; return $self->{is_shut_out} = 1 }

# What has made the visit unsure, or undef
sub doubt { my ($self) = @_; return $self->{doubt} }

# The probes have not said what they changed, and any of them may have failed.
sub expect_no_result
{
	my ($self) = @_;
	delete $self->{doubt};
	return $self->{is_blind} = 1;
}

sub object
{
	my ($self, $what, $answer) = @_;
	$what .= ": $answer->{status} " . substr($answer->{text} =~ s/\s+/ /gr, 0, 300) if $answer;
	push(@{ $self->{objections} }, $what) if @{ $self->{objections} } < 8;
	return;
}

# The answer may be anything without a forbidden marker.  Returns whether the probe has succeeded.
sub inspect
{
	my ($self, $what, $answer) = @_;
	my @leaked = grep { !$self->may(read => $_) } areas_in($answer->{text});
	$self->object("$what shows @leaked", $answer) if @leaked;
	$self->{doubt} = "$what: $answer->{text}" if $answer->{outcome} eq 'unsure';
	return $answer->{outcome} eq 'done';
}

# The probe must succeed if it is allowed, and otherwise be refused.  Returns whether it has succeeded.
sub expect
{
	my ($self, $what, $is_allowed, $answer) = @_;
	my $is_done = $self->inspect($what, $answer);
	my $expected = $is_allowed ? 'done' : $self->{is_shut_out} ? 'out' : 'denied';
	$self->object("$what is not $expected", $answer) if $answer->{outcome} !~ /$expected|unsure/;
	return $is_done;
}

# The same for a read, which must show the marker of each area that begins so.
sub expect_read
{
	my ($self, $what, $beginning, $answer) = @_;
	$self->expect($what, $self->may(read => $beginning), $answer) or return;
	return $self->expect_markers($what, $answer, grep { index($_, $beginning) == 0 } AREAS);
}

sub expect_markers
{
	my ($self, $what, $answer, @areas) = @_;
	return if $answer->{outcome} eq 'unsure';
	my %is_shown = map { ($_ => 1) } areas_in($answer->{text});
	my @hidden = grep { !$is_shown{$_} } @areas;
	$self->object("$what hides @hidden", $answer) if @hidden;
	return;
}

sub has_written { my ($self, $key, $value) = @_; return $self->{keys}{$key} = $value }
sub has_deleted { my ($self, @keys) = @_; return delete @{ $self->{keys} }{@keys} }

sub has_cleared
{
	my ($self, $beginning) = @_;
	return $self->has_deleted(grep { index($_, $beginning) == 0 } keys %{ $self->{keys} });
}

# Compare the keys, put them back, and return the objections.  If it is not known which probes have
# taken effect, a key may differ where the credential may write.
sub finish
{
	my ($self) = @_;
	my %present = $self->{stock}->present;
	for my $key (sort(uniq(keys %present, keys %{ $self->{keys} })))
	{
		my ($is, $expected) = map { $_->{$key} // 'absent' } \%present, $self->{keys};
		next if $is eq $expected;
		next if ($self->{is_blind} || $self->{doubt}) && $self->may(write => $key);
		$self->object("afterwards, $key is $is and not $expected");
	}
	$self->{stock}->mend(%present);
	return @{ $self->{objections} };
}

1;

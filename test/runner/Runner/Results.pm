# Runner::Results - the latest result of each test, which is kept between runs.
#
# A result is that of Runner::Verdict, and:
#   processor, duration   in seconds
#   source                a digest of the source, and the version of PostgreSQL
#   settings              the environment variables that it ran with
#   is_strict             as in the test
#   lacked                whether one of its needs was not met
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Results.pm

package Runner::Results;

use strict;
use warnings;
use JSON::PP;
use Runner::Files qw(read_file write_file);

my $json = JSON::PP->new->canonical->ascii;

sub new
{
	my ($class, $folder) = @_;
	return bless { folder => "$folder/results" }, $class;
}

sub file_of { my ($self, $name) = @_; return "$self->{folder}/" . $name =~ tr{/}{-}r }

# Undef if there is none, or if a crash of the machine has damaged it.
sub latest
{
	my ($self, $name) = @_;
	return scalar eval { $json->decode(read_file($self->file_of($name))) };
}

# The variables that can change what a test does
sub settings_of
{
	my ($test) = @_;
	my @names = grep { /^(?:PGQ_|STORAGE_TEST_|SIM_)/ } keys %ENV;
	my %settings = (%{ $test->{settings} // {} }, %ENV{@names});
	delete @settings{qw(PGQ_TAP_JOBS PGQ_TEST_DIR PGQ_OS_USER PGQ_RELEASES PGQ_INSTALLED)};
	return \%settings;
}

sub save
{
	my ($self, $test, $result, $source) = @_;
	my %record = (%$result, %$test{is_strict}, source => $source, settings => settings_of($test));
	write_file($self->file_of($test->{name}), $json->encode(\%record));

	# The full form speaks for the short one.
	my $short = $self->latest("$test->{name}:short");
	unlink($self->file_of("$test->{name}:short")) if $short && $short->{failed};
	return;
}

# The tests that have failed when they last ran.  Each gets the settings of that run, such as its seed.
sub failures
{
	my ($self, @catalog) = @_;
	my @failures;
	for my $test (@catalog)
	{
		my $result = $self->latest($test->{name});
		next if !$result || !$result->{failed};
		@$test{qw(settings is_strict)} = @$result{qw(settings is_strict)};
		push @failures, $test;
	}
	return @failures;
}

# The result of a test if it has passed with this source, these settings, and all that it needs.
sub still_valid
{
	my ($self, $test, $source) = @_;
	my $result = $self->latest($test->{name}) or return;
	return if $result->{failed} || $result->{lacked} || $result->{source} ne $source;
	return if $json->encode($result->{settings}) ne $json->encode(settings_of($test));
	return $result;
}

1;

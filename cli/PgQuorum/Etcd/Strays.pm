# PgQuorum::Etcd::Strays - options that are given where they have no effect.
#
# These are flags and variables beside a configuration file, and keys that the file does not have.
# etcd passes over them, also when that leaves a member without a protection that they ask for.
#
# A stray is a hash with the "flag", its "value" (undef if that is invalid), a "label", "why" it has
# no effect, and a "hint".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Strays.pm

package PgQuorum::Etcd::Strays;

use strict;
use warnings;
use List::Util qw(any max);
use PgQuorum::Common;
use PgQuorum::Etcd::Checks;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Sources;
use PgQuorum::Etcd::Values qw(value_of default_of same shown);

sub beside_file
{
	my ($file, $arguments, $environment) = @_;
	my %spelling_of = PgQuorum::Etcd::Sources::variables($environment);
	my @all = values %$arguments;
	for my $name (grep { $environment->{$_} ne '' } keys %spelling_of)
	{
		my $flag = PgQuorum::Etcd::Flags::find($spelling_of{$name});
		my ($value) = value_of($flag->{type}, $environment->{$name});
		# a script may have written the contents of such a variable into a file
		$value //= '' if $flag->{type} eq 'path';
		push @all, { flag => $flag, label => $name, value => $value };
	}
	my %cause = (
		why => 'the configuration file replaces all flags and variables',
		hint => 'Move it into ' . shown($file) . ', or remove it.');
	return map { +{ %$_, %cause } }
	  sort { $a->{label} cmp $b->{label} } grep { $_->{flag}{name} ne 'config-file' } @all;
}

# Does this value of a flag ask for a protection that the options do not give?
sub asks_more
{
	my ($options, $flag, $value) = @_;
	my $name = $flag->{name};
	return 0 if !$flag->{security};
	return 1 if !defined $value;
	return 0 if any { same($_, $value) } '', default_of($flag), $options->{$name} // ();
	return !$options->{"$1trusted-ca-file"} if $name =~ /\A(peer-|)client-cert-auth\z/;
	return !$options->{"$1cert-file"} if $name =~ /\A(peer-|)auto-tls\z/;
	return $value > 0 && $value < $options->{$name} if $name eq 'auth-token-ttl';
	return $name ne 'bcrypt-cost'
	  || $value > max($flag->{default}, $options->{$name})
	  && PgQuorum::Etcd::Checks::is_cost($value);
}

# Returns a line for the log, or ends the program.
sub pass_over
{
	my ($options, $stray) = @_;
	fail("$stray->{label} would have no effect, and concerns security: $stray->{why}",
		$stray->{hint})
	  if asks_more($options, @$stray{qw(flag value)});
	return [ warn => "$stray->{label} is ignored: $stray->{why}" ];
}

1;

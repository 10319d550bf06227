# PgQuorum::Etcd::Strays - flags that are given where they have no effect.
#
# A "stray" is a flag or a variable beside a configuration file, or a key in that file that etcd
# does not have.  etcd ignores them, also when that leaves a member without a protection that they
# ask for.  We refuse to start in that case.  The same holds for the variables that only the scripts
# of Bitnami's image read, since our program takes the place of these scripts too.
#
# A stray is a hash:
#
#   flag    the flag of Flags.pm that it means
#   value   its value of Values.pm; undef if that is invalid
#   label   how a message names it
#   why     why it has no effect
#   hint    what to do about it
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Strays.pm

package PgQuorum::Etcd::Strays;

use strict;
use warnings;
use List::Util qw(any max);
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Checks;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Sources;
use PgQuorum::Etcd::Values qw(value_of default_of is_same_value quoted);

# The strays beside a configuration file, sorted by their labels.  $arguments has the flags that the
# command line has given, as Sources.pm describes them.
sub beside_file
{
	my ($file, $arguments, $environment) = @_;
	my @given = values %$arguments;
	my %spelling_of = PgQuorum::Etcd::Sources::flag_variables($environment);
	for my $name (keys %spelling_of)
	{
		next if $environment->{$name} eq '';
		my $flag = PgQuorum::Etcd::Flags::find($spelling_of{$name});
		my ($value) = value_of($flag->{type}, $environment->{$name});

		# A variable may have the contents of a file, which a script has written into that file.
		$value //= '' if $flag->{type} eq 'path';
		push @given, { flag => $flag, label => $name, value => $value };
	}

	my $why = 'the configuration file replaces all flags and variables';
	my $hint = 'Move it into ' . quoted($file) . ', or remove it.';
	my @strays;
	for my $entry (sort { $a->{label} cmp $b->{label} } @given)
	{
		next if $entry->{flag}{name} eq 'config-file';
		push @strays, { %$entry, why => $why, hint => $hint };
	}
	return @strays;
}

# Call fail() if a variable of Bitnami's image asks for a protection that the options do not give.
sub check_image_variables
{
	my ($options, $environment) = @_;
	my $why = "only the scripts of Bitnami's image read it";
	my $enable = 'Enable authentication with "etcdctl user add root" and "etcdctl auth enable" '
	  . 'before others can connect; the store remembers that.  Start without this variable.';
	for my $name (grep { $environment->{$_} ne '' } sort keys %$environment)
	{
		refuse($name, $why, $enable) if asks_for_password($options, $name, $environment->{$name});
		next if $name !~ /\AETCD_(?:CFG_|.*_FILE\z)/;

		# ETCD_CFG_NAME stands for ETCD_NAME, and ETCD_NAME_FILE names a file with its value.
		my $meant = $name =~ s/\AETCD_CFG_/ETCD_/r;
		my $flag = flag_of_variable($meant);
		next if $flag && $meant eq $name;
		my ($value) = $flag ? value_of($flag->{type}, $environment->{$name}) : ();
		$flag //= flag_of_variable($meant =~ s/_FILE\z//r) // next;
		refuse($name, $why, "Give --$flag->{name} instead.")
		  if asks_for_more_protection($options, $flag, $value);
	}
	return;
}

sub asks_for_password
{
	my ($options, $name, $text) = @_;
	return 1 if $name =~ /\AETCD_ROOT_PASSWORD(?:_FILE)?\z/;
	return
		 $name eq 'ALLOW_NONE_AUTHENTICATION'
	  && $text !~ /\A(?:yes|true|1)\z/i
	  && !$options->{'trusted-ca-file'};
}

# The flag of Flags.pm that etcd reads from this variable, or undef
sub flag_of_variable
{
	my ($name) = @_;
	my (undef, $spelling) = PgQuorum::Etcd::Sources::flag_variables({ $name => '' });
	return defined $spelling ? PgQuorum::Etcd::Flags::find($spelling) : undef;
}

sub refuse
{
	my ($label, $why, $hint) = @_;
	return fail("$label would have no effect, and concerns security: $why", $hint);
}

# Call fail() if a stray asks for a protection that the options of Options.pm do not give.
# Otherwise return an entry for the log, [level, text].
sub check
{
	my ($options, $stray) = @_;
	refuse(@$stray{qw(label why hint)})
	  if asks_for_more_protection($options, $stray->{flag}, $stray->{value});
	return [ warn => "$stray->{label} is ignored: $stray->{why}" ];
}

sub asks_for_more_protection
{
	my ($options, $flag, $value) = @_;
	return 0 if !$flag->{security};
	return 1 if !defined $value;

	my $name = $flag->{name};
	my $effective = $options->{$name};
	my @harmless = ('', default_of($flag));
	push @harmless, $effective if defined $effective;
	return 0 if any { is_same_value($_, $value) } @harmless;

	# Another flag may give the same protection.
	my $prefix = $name =~ /\Apeer-/ ? 'peer-' : '';
	return !$options->{"${prefix}trusted-ca-file"} if $name eq "${prefix}client-cert-auth";
	return !$options->{"${prefix}cert-file"} if $name eq "${prefix}auto-tls";

	# Of these numbers, only a stricter one protects.
	return $value > 0 && $value < $effective if $name eq 'auth-token-ttl';
	if ($name eq 'bcrypt-cost')
	{
		return $value > max($flag->{default}, $effective)
		  && PgQuorum::Etcd::Checks::is_bcrypt_cost($value);
	}
	return 1;
}

1;

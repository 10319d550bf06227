# Scripts that were written for the command of a release keep working: its commands, options and
# exit statuses still exist.  t/releases runs its own tests of the command.
#
# Tier: all
# Needs: releases
# Short tier: ci
# Short needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/release_command.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use Releases;
use Test::More;

# What the table of the command in a tree offers, one item in each line
sub offers
{
	my ($tree) = @_;
	my ($lines, $errors) =
	  run_command([ $^X, "-I$tree/cli", '-MPgQuorum::Commands', '-E', <<'PERL' ]);
package PgQuorum::Commands;
for my $command (@COMMANDS)
{
	say $command->{name};
	say "$command->{name} ends with $_" for keys %{ $command->{statuses} };
	for my $name (options_of($command))
	{
		say "$command->{name} --$name $_" for @{ $OPTIONS{$name}{choices} // [ $OPTIONS{$name}{value} ? 'VALUE' : '' ] };
	}
}
PERL
	like($lines, qr/^join --address VALUE$/m, 'the table is read') or diag($errors);
	return split(/\n/, $lines);
}

my %present = map { ($_ => 1) } offers("$FindBin::RealBin/../..");

# 0836451 has no command.  Where those of ca28a80 and 1.1.0 differ, the later one stands.
for my $release (grep { $_->{name} !~ /^(?:0836451|ca28a80)$/ } releases())
{
	is(join("\n", grep { !$present{$_} } offers($release->{source})),
		'', "all that $release->{name} offers is still there");
}

done_testing();

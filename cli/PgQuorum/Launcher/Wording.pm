# PgQuorum::Launcher::Wording - the server's messages in the terms of the operator.
#
# The server knows settings and copies of files.  The operator has given flags and the originals.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Wording.pm

package PgQuorum::Launcher::Wording;

use strict;
use warnings;
use PgQuorum::Etcd::Flags;

# The name of a flag's setting, and the flag; nothing if it has none
sub setting_and_flag
{
	my ($flag) = @_;
	my ($setting) =
	  $flag->{setting}
	  ? "pg_quorum.$flag->{setting}"
	  : ($flag->{does} // '') =~ /\Asets (pg_quorum\.\w+|ssl_\w+)/;
	return $setting ? ($setting => "--$flag->{name}") : ();
}

# Returns a function that rewords a line.  A statement of SQL stays as it was sent.
sub translator
{
	my ($instance, $copies) = @_;
	my %term = (
		(map { setting_and_flag($_) } PgQuorum::Etcd::Flags::flags()),
		$copies->originals, $instance->{folder} => $instance->shown);
	my $any = join('|', map { quotemeta } sort { length $b <=> length $a } keys %term);
	return sub {
		my ($line) = @_;
		return $line =~ /\A\t|\] STATEMENT:  /
		  ? $line
		  : $line =~ s/(?<!\w)($any)(?!\w)/$term{$1}/gr;
	};
}

1;

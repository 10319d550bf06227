# PgQuorum::Launcher::Wording - the server's messages in the terms of the operator.
#
# The server knows settings, copies of files, and paths below /proc/self/fd.  The operator of
# "pg_quorum etcd" knows the flags, the original files, and the data directory.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Wording.pm

package PgQuorum::Launcher::Wording;

use strict;
use warnings;
use PgQuorum::Etcd::Flags;

# The name of the setting that a flag of Etcd/Flags.pm sets; undef if there is none
sub setting_of_flag
{
	my ($flag) = @_;
	return "pg_quorum.$flag->{setting}" if $flag->{setting};
	my ($setting) = ($flag->{does} // '') =~ /\Asets (pg_quorum\.\w+|ssl_\w+)/;
	return $setting;
}

# Returns a function that takes a line of the server, and returns it in the operator's terms.  The
# arguments are objects of Instance.pm and Copies.pm; copies that are added later are not known.
sub translator
{
	my ($instance, $copies) = @_;
	my %replacement_for = ($copies->originals, $instance->{folder} => $instance->shown);
	for my $flag (PgQuorum::Etcd::Flags::flags())
	{
		my $setting = setting_of_flag($flag);
		$replacement_for{$setting} = "--$flag->{name}" if $setting;
	}

	# The longest comes first, because the path of a copy begins with that of the instance.
	my @terms = sort { length($b) <=> length($a) } keys %replacement_for;
	my $any_term = join('|', map { quotemeta } @terms);
	return sub {
		my ($line) = @_;

		# A statement of SQL, and its indented further lines, stay as they were sent.
		return $line if $line =~ /\A\t|\] STATEMENT:  /;
		return $line =~ s/(?<!\w)($any_term)(?!\w)/$replacement_for{$1}/gr;
	};
}

1;
